//! Holds what the simulator reports after running one schedule, and decides whether that execution has passed or failed.

pub mod damage;
pub mod mismatch;
pub(crate) mod outcome;
pub(crate) mod request_names;
pub mod secrets;
pub(crate) mod signature;

use crate::execution::{
    damage::Damage,
    mismatch::{Mismatch, Severity},
    outcome::observed::Observations,
};
use delay_formats::{memory::KILLED, numbers};
use delay_sim::{
    scenario::{Call, Callable, Source},
    wire::{
        Activity, Addresses, Candidate, ChangedFile, Command, Culprit, End, Evaluation, Event, Fact, FactName, Facts,
        Injection, Item, LATENESS, Limits, MILLISECOND, Reply, Runs, Schedule, Settings, Switch, Taken, Totals, Value,
    },
};
use std::{
    io::{self, BufRead},
    time::Duration,
};

const MINUTE: u64 = 60_000 * MILLISECOND;

/// The body may be waiting for a ticker that ends in time, but no test is meant to wait this much virtual time for one.
const STUCK_AFTER: u64 = 10 * MINUTE;

/// An execution is endless if it takes this many times the steps and the virtual time of a passing one.
const ENDLESS_FACTOR: u32 = 10;
/// Without a pending timer, virtual time says nothing, and this many times the steps are required.
const ENDLESS_FACTOR_WITHOUT_TIMER: u32 = 100;

/// A timeout that expires within twice the time of a passing execution, plus this much, is too short and shows no hang.
const GUARD_SLACK: u64 = 10 * MILLISECOND;

/// The cost of a schedule apart from its steps, such as the start of libtest, counted in steps.
const WORK_PER_PROCESS: u64 = 4_000;

const MESSAGE_LINES_MAX: usize = 20;

/// The bits of a status from `waitpid` that hold the fatal signal.
const SIGNAL_MASK: i32 = 0x7f;
const SIGKILL: i32 = 9;

/// How an execution fails.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Failure {
    /// libtest reports the test as failed.
    Test,
    Signal(i32),
    /// The program has used freed memory, or has freed memory twice.
    FreedMemory,
    /// The execution has had a data race, and no other failure.
    DataRace,
    /// A task or a thread has panicked, and nobody has awaited it.
    UnjoinedPanic,
    /// A node has exited with an error, and the test has not read the status.
    NodeExit,
    Deadlock,
    /// The execution was cut off far beyond the length of a passing one, or nothing wakes the test's body any more.
    Endless,
    /// No serial order of the racing calls has the same outcome.
    NotSerial,
    /// The trial of a command has left other files than clean runs do.
    Damage,
}

/// The verdict on one execution.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub enum Outcome {
    #[default]
    Passed,
    Failed(Failure),
    /// The execution has failed in a way that does not count (`judge/set_aside.rs`).
    SetAside,
    /// The execution has a finding that the user has accepted (`accepted.rs`).
    Accepted,
    /// There is no verdict, for this reason.
    Unknown(String),
}

/// A quicker way to run a random incident. An execution that has used several is repeated without them in this order (`driver/shortcuts.rs`).
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Shortcut {
    /// A fork of a cluster that has started already (`crates/simulator/delay-sim/src/server/start.rs`). The restored files have
    /// other times and inodes, which a test may notice.
    KeptStart,
    /// A further process on an idle core, beside other executions of the same test.
    Cores,
    /// The optimised binary (`cargo-delay/src/unchanged/build/fast.rs`). A program that depends on addresses, such as the seeds of
    /// a hash map, can behave differently there.
    FastBuild,
}

impl Shortcut {
    pub(crate) const ALL: [Self; 3] = [Self::KeptStart, Self::Cores, Self::FastBuild];
}

/// The result of running one schedule.
#[derive(Default, Debug)]
pub struct Execution {
    /// The driver derives this from the other fields.
    pub outcome: Outcome,
    pub end: End,
    /// What the simulator says about that end.
    pub end_text: String,
    /// The status from `waitpid`.
    pub status: i32,
    pub facts: Facts,
    pub totals: Totals,
    /// The shortcuts that the runner has used, in their order.
    pub shortcuts: Vec<Shortcut>,
    /// The real time that it has taken.
    pub time: Duration,
    /// The deviations that could be added to the schedule.
    pub candidates: Vec<Candidate>,
    /// The places at which a sweep has deviated.
    pub swept: Vec<u64>,
    /// The deviations that took place.
    pub taken: Vec<Taken>,
    /// What a scenario could call. Only the first execution of a search without a scenario says this.
    pub callables: Vec<Callable>,
    /// The calls of its scenario by slot, and then what else has happened since a race of requests began.
    pub calls: Vec<Call>,
    /// The driver derives these typed values from the calls.
    pub observations: Observations,
    /// The driver fills this in with [`Failure::NotSerial`].
    pub mismatch: Option<Box<Mismatch>>,
    /// The commands that may have changed files. Only the first execution of a search says this. A trial has just its own command.
    pub commands: Vec<Command>,
    /// How the runs of a trial have ended, and the files that they have changed.
    pub runs: Option<Runs>,
    pub files: Vec<ChangedFile>,
    /// The driver fills this in with [`Failure::Damage`].
    pub damage: Option<Box<Damage>>,
    /// Empty unless the execution was narrated.
    pub events: Vec<Event>,
    /// The stacks of those events.
    pub stacks: Vec<Addresses>,
    /// Empty unless the execution was narrated, and has an incident or nodes that use the network.
    pub timeline: Vec<Activity>,
    /// What the test has printed. Empty unless the execution was narrated.
    pub output: Vec<u8>,
}

impl Execution {
    /// Reads the simulator's `replies` to one schedule. Returns `None` if the replies end before the execution does.
    pub fn read(replies: &mut dyn BufRead) -> io::Result<Option<Self>> {
        let (mut execution, mut bytes) = (Self::default(), Vec::new());
        while replies.read_until(b'\n', &mut bytes)? > 0 {
            // `from_utf8` is quicker than the lossy conversion, and nearly all lines are valid.
            let line = str::from_utf8(&bytes).map_or_else(|_| String::from_utf8_lossy(&bytes), Into::into);
            match Reply::parse(line.trim_end_matches('\n')) {
                Some(Reply::Candidate(candidate)) => execution.candidates.push(candidate),
                Some(Reply::Swept(swept)) => execution.swept.push(swept),
                Some(Reply::Taken(taken)) => execution.taken.push(taken),
                Some(Reply::Event(event)) => execution.events.push(event),
                Some(Reply::Activity(activity)) => execution.timeline.push(activity),
                Some(Reply::Stack(stack)) => execution.stacks.push(stack),
                Some(Reply::Callable(callable)) => execution.callables.push(callable),
                Some(Reply::Call(call)) => execution.calls.push(call),
                Some(Reply::Command(command)) => execution.commands.push(command),
                Some(Reply::File(file)) => execution.files.push(file),
                Some(Reply::Runs(runs)) => execution.runs = Some(runs),
                Some(Reply::Fact(fact)) => execution.facts.extend([fact]),
                Some(Reply::End(end, text)) if end > execution.end => (execution.end, execution.end_text) = (end, text),
                Some(Reply::Totals(totals)) => execution.totals = totals,
                Some(Reply::Exit(status)) => return Ok(Some(Self { status, ..execution })),
                Some(Reply::End(..)) | None => {}
            }
            bytes.clear();
        }
        Ok(None)
    }

    pub fn has(&self, fact: impl Into<FactName>) -> bool {
        self.facts.has(fact)
    }

    /// The text of the execution's end, if that is `end`.
    pub fn ended_by(&self, end: End) -> Option<&str> {
        (self.end == end).then_some(&self.end_text)
    }

    /// Whether the program has exited with success, and no task or node has failed unnoticed.
    pub fn has_succeeded(&self) -> bool {
        self.end == End::Exit && self.status == 0 && !self.has(Fact::UnjoinedPanic) && !self.has(Fact::NodeExits)
    }

    /// Whether two tasks or threads were ready at once, or a `select!` has had branches to choose from.
    pub(crate) fn offers_choices(&self) -> bool {
        self.has(Fact::HasOrders) || self.has(Fact::Selects)
    }

    /// Whether another seed may give the program other hash orders or random numbers.
    pub(crate) fn depends_on_seed(&self) -> bool {
        [Fact::DrawsHashKeys, Fact::Draws, Fact::ReadsClock].into_iter().any(|fact| self.has(fact))
    }

    /// The number of processors that the program has seen, unless that is the usual one.
    pub fn unusual_processors(&self) -> Option<u32> {
        self.value(Fact::Processors).filter(|processors| *processors != Settings::USUAL_PROCESSORS)
    }

    /// Whether the test has called `Node::start`, or a program that listens has become a node.
    pub(crate) fn has_any_nodes(&self) -> bool {
        self.has(Fact::HasNodes) || self.has(Fact::HasServerNodes)
    }

    /// Whether the execution has failed only after its clock was set forward, for lack of steps.
    pub(crate) fn fails_after_leaps(&self) -> bool {
        self.has(Fact::HasLeapt) && (self.status != 0 || self.end == End::Deadlock)
    }

    /// Decodes the value of `fact`, if the execution has reported that fact.
    pub fn value<T: Value>(&self, fact: Fact<T>) -> Option<T> {
        self.facts.value(fact)
    }

    /// Decodes the items of a `list` one by one. A fact that was not reported has none.
    pub fn values<T: Item>(&self, list: Fact<Vec<T>>) -> impl Iterator<Item = T> {
        self.facts.values(list)
    }

    /// The calls that have led to `event`, innermost first.
    pub fn stack(&self, event: &Event) -> &[u32] {
        self.numbered_stack(event.stack)
    }

    /// The names of the hosts of the timeline.
    pub fn hosts(&self) -> Vec<String> {
        self.values(Fact::Hosts).collect()
    }

    /// The faults of its incident that took place.
    pub fn injections(&self) -> Vec<Injection> {
        self.value(Fact::Incident).unwrap_or_default().0
    }

    /// The stack with this `number`, from 1.
    pub fn numbered_stack(&self, number: u32) -> &[u32] {
        number.checked_sub(1).and_then(|index| self.stacks.get(index as usize)).map_or(&[], |stack| &stack.0)
    }

    /// Whether it has run to its end without a failure that counts.
    pub fn passes(&self) -> bool {
        matches!(self.outcome, Outcome::Passed | Outcome::SetAside | Outcome::Accepted)
    }

    /// Whether it has come to a race of HTTP requests.
    pub fn races_requests(&self) -> bool {
        self.calls.first().is_some_and(|call| call.source == Source::Request)
    }

    /// The `sometimes!` lines that it has evaluated.
    pub(crate) fn evaluations(&self) -> impl Iterator<Item = Evaluation> {
        self.values(Fact::Conditions)
    }

    /// What its servers and child processes have cost, in steps.
    pub fn outside_work(&self) -> u64 {
        self.value(Fact::OutsideWork).unwrap_or(0)
    }

    /// The work of the execution, counted in steps. Unlike time, work is the same on every machine.
    pub(crate) fn work(&self) -> u64 {
        WORK_PER_PROCESS + u64::from(self.totals.steps) + self.outside_work()
    }

    /// Its work together with that of its simulated programs and its calls on files. A suite pays this for the execution.
    pub fn price(&self) -> u64 {
        self.work() + self.value(Fact::KernelWork).unwrap_or(0)
    }

    pub fn virtual_time(&self) -> Duration {
        Duration::from_nanos(self.totals.nanoseconds)
    }

    /// Whether both executions took the same steps. The time of a server or a child process differs from run to run.
    pub(crate) fn repeats(&self, other: &Self) -> bool {
        let nanoseconds = if self.has(Fact::OutsideWork) { self.totals } else { other.totals }.nanoseconds;
        self.totals == Totals { nanoseconds, ..other.totals }
    }

    pub fn failure(&self) -> Option<Failure> {
        if let Outcome::Failed(failure) = self.outcome { Some(failure) } else { None }
    }

    /// Whether its failure comes from a comparison with other executions, so that its panics are only consequences.
    pub fn is_compared(&self) -> bool {
        self.mismatch.is_some() || self.damage.is_some()
    }

    pub(crate) fn severity(&self) -> Option<Severity> {
        self.mismatch.as_ref().map(|mismatch| mismatch.severity())
    }

    /// The earlier access of its use after free, or else of its data race.
    pub(crate) fn culprit(&self) -> Option<Culprit> {
        self.ended_by(End::FreedMemory).map_or_else(|| self.value(Fact::DataRace), |text| text.parse().ok())
    }

    /// A `schedule` with this execution's failure, without what follows that failure if it is a data race.
    pub(crate) fn up_to_failure(&self, schedule: Schedule) -> Schedule {
        if self.failure() == Some(Failure::DataRace) { schedule.with(Switch::EndsAtRace) } else { schedule }
    }

    /// The code addresses of the first few panics.
    pub fn panics(&self) -> Vec<u32> {
        self.value(Fact::Panic).unwrap_or_default().0
    }

    /// The `file:line` and the message of a `panic`, from what std has printed.
    pub fn panic_text(&self, panic: &Event) -> (String, String) {
        let text = String::from_utf8_lossy(self.output.get(panic.address..).unwrap_or_default());
        let mut lines = text.split_once("panicked at ").unwrap_or_default().1.lines();
        let place = lines.next().unwrap_or_default().rsplitn(3, ':').last().unwrap_or_default();
        let goes_on = |line: &&str| {
            !line.is_empty()
                && !line.starts_with("note: run with")
                // libtest's marks for a test that has passed or failed.
                && *line != "."
                && *line != "stack backtrace:"
                && !line.ends_with("FAILED")
                && !line.starts_with("thread '")
        };
        (place.to_owned(), lines.take_while(goes_on).take(MESSAGE_LINES_MAX).collect::<Vec<_>>().join("\n"))
    }

    /// What libtest says of a test that has failed without a panic.
    pub fn returned_error(&self) -> Option<String> {
        let is_reason = |line: &&str| line.starts_with("Error: ") || line.starts_with("note: test did not");
        // A line before a panic comes from a child process.
        let output = String::from_utf8_lossy(&self.output);
        output.rsplit(" panicked at ").next()?.lines().rfind(is_reason).map(str::to_owned)
    }

    /// The code address of the panic that nobody has awaited, if that panic is the failure.
    pub fn unjoined_panic(&self) -> Option<u32> {
        self.unjoined_panics().next().filter(|_| self.failure() == Some(Failure::UnjoinedPanic))
    }

    /// The code addresses of the reported panics that nobody has awaited.
    pub fn unjoined_panics(&self) -> impl Iterator<Item = u32> {
        self.values(Fact::UnjoinedPanic)
    }

    /// The code address of the first panic that is none of the `expected` ones.
    pub(crate) fn first_panic(&self, expected: &[u32]) -> Option<u32> {
        self.panics().into_iter().find(|panic| !expected.contains(panic))
    }

    /// Whether both executions have the same outcome and the same first panic, apart from the `expected_panics`.
    pub(crate) fn ends_like(&self, other: &Self, expected_panics: &[u32]) -> bool {
        let first_panic = |execution: &Self| execution.first_panic(expected_panics);
        let cause = |execution: &Self| execution.damage.as_ref().map(|damage| damage.cause);
        // After a race, the test's own assertions may fail too. A command may panic at a damaged file.
        self.outcome == other.outcome
            && self.severity() == other.severity()
            && cause(self) == cause(other)
            && (self.is_compared() || first_panic(self) == first_panic(other))
    }

    /// The `requested` schedule, with the incident or the deviations of a sweep that took place.
    pub fn resolved(&self, requested: &Schedule) -> Schedule {
        if let Some(incident) = self.value(Fact::Incident) {
            let settings = Settings { incident: Some(incident), ..requested.settings.clone() };
            return Schedule { settings, draw: None, ..requested.clone() };
        }
        if requested.sweep.is_empty() {
            return requested.clone();
        }
        let deviations = self.taken.iter().map(|taken| taken.deviation.clone()).collect();
        Schedule::new(requested.settings.clone(), requested.seed, deviations)
    }

    /// Whether a timer in `scope` has fired. Only an execution that allows a late task reports this.
    pub(crate) fn has_fired(&self, scope: u64) -> bool {
        self.values(Fact::Fired).any(|fired| fired == scope)
    }

    /// The scopes of the expired timers that may only guard against a hang.
    pub(crate) fn suspected_guards(&self, passing: Option<Totals>) -> Vec<u64> {
        let suspects = self.values(Fact::Suspects);
        suspects.filter(|suspect| is_early(suspect.nanoseconds, passing)).map(|suspect| suspect.scope).collect()
    }

    /// Whether a task was later than on a loaded machine, only to make a timeout expire.
    pub(crate) fn has_long_pause(&self) -> bool {
        self.value(Fact::IsLate).is_some_and(|milliseconds| milliseconds > LATENESS)
    }

    /// Whether the test has failed right after a timeout that was merely too short.
    pub(crate) fn gives_up(&self, passing: Option<Totals>) -> bool {
        self.value(Fact::GivesUp).is_some_and(|expiry| is_early(expiry, passing))
    }

    /// Whether an execution that was cut off would never have ended.
    fn is_endless(&self, passing: Option<Totals>) -> bool {
        let Totals { steps, nanoseconds, digest: _ } = self.totals;
        let is_far_beyond = |passing: Totals| {
            let waits_longer = nanoseconds.saturating_sub(MINUTE) / u64::from(ENDLESS_FACTOR) > passing.nanoseconds;
            steps / ENDLESS_FACTOR > passing.steps && waits_longer
                || steps / ENDLESS_FACTOR_WITHOUT_TIMER > passing.steps && !self.has(Fact::HasTimer)
        };
        let longest_wait = passing.map_or(0, |it| it.nanoseconds.saturating_mul(ENDLESS_FACTOR.into()));
        passing.is_some_and(is_far_beyond) || self.has(Fact::IsStuck) && nanoseconds > STUCK_AFTER.max(longest_wait)
    }

    /// The verdict before any excuse. `passing` is the size of a passing execution of the same test, if one is known.
    pub(crate) fn judge(&self, limits: Limits, passing: Option<Totals>) -> Outcome {
        match self.judge_end(limits, passing) {
            // The race has happened, whatever has become of the execution afterwards.
            Outcome::Passed | Outcome::Unknown(_) if self.has(Fact::DataRace) => Outcome::Failed(Failure::DataRace),
            outcome => outcome,
        }
    }

    fn judge_end(&self, limits: Limits, passing: Option<Totals>) -> Outcome {
        let too_long = || Outcome::Unknown("it takes more steps than --max-steps allows".to_owned());
        Outcome::Failed(match (self.end, self.status & SIGNAL_MASK) {
            _ if self.has(Fact::FailsInPair) => Failure::Test,
            // What becomes of the partner afterwards does not count.
            _ if self.has(Fact::EndsInPair) && self.end.is_programs_own() => return Outcome::Passed,
            // The test's usual length says nothing about that of its partner.
            (End::Cut, _) if self.has(Fact::HasPartner) => return too_long(),
            (End::TimedOut, _) => {
                return Outcome::Unknown(format!(
                    "a schedule takes over {} s (see --budget)",
                    limits.milliseconds / 1000
                ));
            }
            (End::OutOfMemory, _) => return Outcome::Unknown(out_of_memory(limits.memory)),
            (end, _) if !end.is_programs_own() => return Outcome::Unknown(self.end_text.clone()),
            (_, SIGKILL) => return Outcome::Unknown(KILLED.to_owned()),
            (End::FreedMemory, _) => Failure::FreedMemory,
            // The leaps of the clock may have caused such a failure.
            _ if self.fails_after_leaps() => return too_long(),
            (_, signal @ 1..) => Failure::Signal(signal),
            _ if self.status != 0 => Failure::Test,
            _ if self.has(Fact::UnjoinedPanic) => Failure::UnjoinedPanic,
            _ if self.has(Fact::NodeExits) => Failure::NodeExit,
            (End::Deadlock, _) => Failure::Deadlock,
            (End::Cut, _) if self.is_endless(passing) => Failure::Endless,
            (End::Cut, _) => return too_long(),
            _ => return Outcome::Passed,
        })
    }
}

/// Whether a timeout was merely too short. One whose `expiry` is long after the end of a `passing` execution shows a hang.
fn is_early(expiry: u64, passing: Option<Totals>) -> bool {
    expiry <= 2 * passing.map_or(0, |it| it.nanoseconds) + GUARD_SLACK
}

/// The message for an execution that has exceeded a `limit` on its memory.
pub fn out_of_memory(limit: u64) -> String {
    // A share of the run's memory is seldom a round number, so show whole MiB.
    let limit = if limit < 1 << 20 { limit } else { limit >> 20 << 20 };
    format!("it takes more than {} of memory (see --max-memory)", numbers::bytes(limit))
}
