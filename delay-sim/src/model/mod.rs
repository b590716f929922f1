//! The state of one execution: who is ready, and who waits for what. All of it is safe code.
//!
//! Invariant: a process is running, in the queue, in `blocked`, or none of these because it is a task that waits for its waker.

mod branches;
mod children;
pub(crate) mod clock;
mod conditions;
pub(crate) mod disk;
pub(crate) mod fault_points;
pub(crate) mod guards;
pub(crate) mod hosts;
mod io_errors;
pub(crate) mod kernel;
pub(crate) mod labels;
mod lateness;
pub(crate) mod log;
mod offers;
mod origins;
mod overlaps;
mod overtime;
pub(crate) mod queue;
pub(crate) mod races;
pub(crate) mod requests;
mod rivals;
pub(crate) mod scenario;
mod senders;
mod server_data;
mod sleeps;
mod statements;
mod steps;
mod sweep;
mod table;
pub(crate) mod tasks;
mod workers;
mod workloads;
mod yields;

use crate::{
    scenario::CALLER,
    wire::{
        Fact, Fault, Kind, LATENESS, Label, Limits, MAIN, MILLISECOND, SPAWNS, Schedule, Site, Switch, Taken, mix,
        mix_bytes,
    },
};
use clock::Clock;
use hosts::Hosts;
use kernel::Kernel;
use labels::{Functions, Labels};
use log::Log;
use queue::{Queue, Turn};
use races::{Past, Races};
use std::collections::BTreeMap;
use steps::Spin;
use tasks::{Poll, Tasks};

/// After this many yields in a row a process is taken to spin.
const YIELDS_MAX: u32 = 32;

/// The index of libtest's own thread is 0; the first that it starts runs the test.
pub(crate) const BODY: usize = 1;

/// A task or a thread.
#[derive(Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent flags")]
pub(crate) struct Process {
    /// The same in every schedule, as far as possible.
    pub(crate) name: String,
    /// Of its name and the seed.
    hash: u64,
    steps: u32,
    /// The alternatives that the schedule has for its steps, by their labels and numbers.
    deviations: table::Table<(Label, u32), u32>,
    /// Its last operation, or where it was spawned.
    pub(crate) site: Site,
    /// The user's line that has last spawned or woken it, directly or through other processes.
    client_site: Site,
    /// It is at the step before a call on a file.
    pub(crate) is_at_file_call: bool,
    /// The schedule has delayed it in the middle of its work, and it has not had a turn since.
    is_delayed: bool,
    /// The calls that led there, if the execution is narrated.
    origin: origins::Origin,
    yields: u32,
    spin: Spin,
    /// How many reads of sockets and pipes in a row have found nothing.
    pub(crate) empty_reads: u32,
    /// It is to be delayed when its operation is done.
    pub(crate) pauses_after: bool,
    /// It has been delayed at one of the model's `barriers`.
    has_met_barrier: bool,
    /// The call at which it lets another pass each time.
    takes_turns_at: Option<Site>,
    /// Its present call is one of those that a long execution does not log.
    is_thinned: bool,

    past: Past,
    /// The request whose answer has led to its present turn (`overlaps.rs`).
    cause: Option<usize>,
    /// Its rival has passed. If its present call waits for that one's lock, it goes on as soon as that is free.
    is_hurried: bool,
    /// At how many more wake-ups it comes before its waker.
    favours: u32,
    /// The first process whose first call in the user's code was the same. The two are taken to run the same code.
    kind: u32,
    draws: u64,
    children: u32,
    /// The next thread that it starts is that of this caller of a scenario.
    pub(crate) next_caller: Option<usize>,
    /// The next poll of a task.
    job: Option<Poll>,
    /// The runtime of a task that is in the middle of a poll; 0 after `block_in_place`.
    polled_by: Option<usize>,
    /// The step at which its last poll began or ended.
    polled_at: u32,
    seat: workers::Seat,
    /// tokio's id of the task that it polls, or 0.
    task: u64,
    /// If the next timer that it polls is that of a `timeout` or a branch of a `select!`: the scope of that timer.
    pub(crate) next_timeout: Option<u64>,
    /// The address of the last `Sleep` that it has polled, and what is known of that timer.
    pub(crate) sleep: usize,
    pub(crate) timer: Option<guards::Timer>,
    /// A timeout has expired in its present poll.
    has_hit_timeout: bool,
    /// When its present wait times out.
    pub(crate) timeout: Option<u64>,
    pub(crate) host: usize,
    pub(crate) has_ended: bool,
    /// What a thread has returned.
    pub(crate) result: usize,
    has_crashed: bool,
    pub(crate) has_timed_out: bool,
    /// A timeout of the program has ended its wait, and that call has not returned yet.
    pub(crate) is_backing_out: bool,
}

/// Why a thread, or a task in the middle of a poll, cannot go on.
#[derive(Clone, PartialEq, Eq)]
pub(crate) enum Wait {
    Futex(usize),
    End(usize),
    /// File descriptors and their events for `poll`.
    Io(Vec<(i32, i16)>),
    /// Until another has received, accepted, unlocked or closed something: `poll` does not show all that the real kernel waits for.
    Release,
    Time,
    /// The schedule holds it up.
    Late,
    /// Until nobody else is ready.
    Idle,
    /// Until a task of this runtime leaves its worker.
    Worker(usize),
    /// This thread runs the polls of tasks, until its runtime shuts down.
    Lent(usize),
    Crash(usize),
    /// The arguments of `waitid`.
    Child(u32, u32, i32),
    /// A caller of a scenario waits for its next call.
    Turn(usize),
    /// Until a racing caller has made its calls.
    Calls,
    /// A socket that has no descriptor, and its events.
    Socket(usize, u32),
}

struct Blocked {
    process: usize,
    wait: Wait,
    since: u64,
    deadline: Option<u64>,
}

pub(crate) struct Model {
    pub(crate) schedule: Schedule,
    pub(crate) limits: Limits,
    pub(crate) processes: Vec<Process>,
    pub(crate) current: usize,
    pub(crate) steps: u32,
    /// The time at which it used up its steps, if it has gone on from there.
    cut_at: Option<u64>,
    threads: u32,
    queue: Queue,
    blocked: Vec<Blocked>,
    /// Delayed until the clock has moved.
    stalled: Vec<usize>,
    late: Option<lateness::Late>,
    guards: guards::Guards,
    pub(crate) sleeps: sleeps::Sleeps,
    yields: yields::Yields,
    pub(crate) workers: workers::Workers,
    /// The calls at which every process is delayed, once.
    barriers: Vec<Site>,
    sweep: sweep::Sweep,
    taken: Vec<Taken>,
    labels: Labels,
    origins: origins::Origins,
    /// The kinds of processes, by that call.
    kinds: table::Table<u32, u32>,
    races: Races,
    overlaps: overlaps::Overlaps,
    /// The processes that are delayed until another has used a word, with that word and what they will do to it.
    watchers: Vec<(usize, usize, races::Use)>,
    /// The running process has ended such a delay, and gives way at its next step.
    has_passed: bool,
    pub(crate) clock: Clock,
    pub(crate) kernel: Kernel,
    pub(crate) tasks: Tasks,
    pub(crate) hosts: Hosts,
    pub(crate) disk: disk::Disk,
    fault_points: fault_points::FaultPoints,
    io_errors: io_errors::IoErrors,
    pub(crate) requests: requests::Requests,
    pub(crate) race: scenario::Race,
    senders: senders::Senders,
    server_data: server_data::ServerData,
    children: children::Children,
    workloads: workloads::Workloads,
    /// By the text of a `sometimes!` line: the last step before it first held.
    conditions: BTreeMap<String, Option<u32>>,
    pub(crate) log: Log,
    pub(crate) budgets: BTreeMap<Fault, u32>,
    pub(crate) facts: BTreeMap<Fact, String>,
}

impl Model {
    pub(crate) fn new(schedule: Schedule, limits: Limits, functions: &'static Functions) -> Self {
        Self {
            queue: Queue::new(schedule.settings.explorer),
            budgets: schedule.settings.faults.iter().copied().collect(),
            sweep: sweep::Sweep::new(&schedule.sweep),
            disk: disk::Disk::new(schedule.settings.has_strict_disk()),
            taken: Vec::new(),
            races: Races::new(),
            overlaps: overlaps::Overlaps::default(),
            watchers: Vec::new(),
            has_passed: false,
            labels: Labels::new(functions),
            origins: origins::Origins::default(),
            kinds: table::Table::default(),
            schedule,
            limits,
            processes: vec![Process::default()],
            current: 0,
            steps: 0,
            cut_at: None,
            threads: 0,
            blocked: Vec::new(),
            stalled: Vec::new(),
            late: None,
            guards: guards::Guards::default(),
            sleeps: sleeps::Sleeps::default(),
            yields: yields::Yields::default(),
            workers: workers::Workers::default(),
            barriers: Vec::new(),
            clock: Clock::default(),
            kernel: Kernel::default(),
            tasks: Tasks::default(),
            hosts: Hosts::default(),
            fault_points: fault_points::FaultPoints::default(),
            io_errors: io_errors::IoErrors::default(),
            requests: requests::Requests::default(),
            race: scenario::Race::default(),
            senders: senders::Senders::default(),
            server_data: server_data::ServerData::default(),
            children: children::Children::default(),
            workloads: workloads::Workloads::default(),
            conditions: BTreeMap::new(),
            log: Log::default(),
            facts: BTreeMap::new(),
        }
    }

    pub(crate) fn me(&mut self) -> &mut Process {
        &mut self.processes[self.current]
    }

    /// The kernel, brought up to the present.
    pub(crate) fn kernel_now(&mut self) -> &mut Kernel {
        self.kernel.advance(self.clock.now());
        &mut self.kernel
    }

    /// Whether a timer or a retransmission of the kernel is due.
    pub(crate) fn has_kernel_news(&self) -> bool {
        self.kernel.next_due().is_some_and(|due| due <= self.clock.now())
    }

    pub(crate) fn has(&self, switch: Switch) -> bool {
        self.schedule.settings.has(switch)
    }

    /// Whether this execution replays a trace from before the second revision of the rules.
    pub(crate) fn is_legacy(&self) -> bool {
        self.schedule.settings.is_legacy()
    }

    pub(crate) fn learn(&mut self, fact: Fact, text: &str) {
        self.facts.entry(fact).or_insert_with(|| text.to_owned());
    }

    /// Adds an `item` to a fact that is a list. Returns whether the item is new.
    pub(crate) fn learn_item(&mut self, fact: Fact, item: &str) -> bool {
        let (list, item) = (self.facts.entry(fact).or_default(), item.escape_debug().to_string());
        let is_new = list.split_terminator('\t').all(|known| known != item);
        if is_new {
            list.extend([&item, "\t"]);
        }
        is_new
    }

    fn add(&mut self, name: String, site: Site) -> usize {
        if site.caller != 0 {
            self.note(Kind::Note, site, 0, format!("{SPAWNS}{name}"));
        }
        let own = self.schedule.deviations.iter().filter(|deviation| deviation.process == name);
        let deviations = own.map(|it| ((it.label, it.nth), it.alternative)).collect();
        let hash = mix_bytes(self.schedule.seed, &name);
        let host = self.me().host;
        self.processes.push(Process { name, hash, deviations, site, host, ..Process::default() });
        self.processes.len() - 1
    }

    pub(crate) fn add_thread(&mut self, site: Site) -> usize {
        if let Some(caller) = self.me().next_caller.take() {
            let thread = self.add(format!("{CALLER}{caller}"), Site::default());
            self.make_ready(thread);
            return thread;
        }
        let name = if self.threads == 0 { MAIN.to_owned() } else { format!("thread {}", self.threads) };
        self.learn(Fact::HasBody, "");
        // Threads of the body may race before it starts a runtime.
        self.log.is_open |= self.threads > 0 && !self.facts.contains_key(&Fact::HasRuntime);
        self.log.is_open |= self.threads == 0 && self.allows(Fault::IoError);
        self.threads += 1;
        let thread = self.add(name, site);
        self.make_ready(thread);
        thread
    }

    /// A random number of the running process, which does not depend on what others have drawn.
    pub(crate) fn draw(&mut self) -> u64 {
        let me = self.me();
        me.draws += 1;
        mix(me.hash, me.draws)
    }

    fn enqueue(&mut self, process: usize, turn: Turn) {
        let Process { hash, steps, has_crashed, .. } = self.processes[process];
        if process != self.current {
            self.log.hand_over();
        }
        if !has_crashed {
            self.processes[process].cause = self.overlaps.cause;
            self.queue.push(process, turn, (hash, steps), self.steps);
        }
    }

    /// Puts the running process back in the queue, behind the delayed ones if it seems to wait for them.
    pub(crate) fn give_way(&mut self) {
        self.me().yields += 1;
        let yields = self.me().yields;
        if yields > YIELDS_MAX {
            self.clock.spin(yields);
            self.release_stalled();
            self.wake(usize::MAX, |wait| *wait == Wait::Idle);
        }
        self.enqueue(self.current, if yields > YIELDS_MAX { Turn::Delayed } else { Turn::Last });
    }

    pub(crate) fn block(&mut self, wait: Wait, deadline: Option<u64>) {
        let me = self.me();
        (me.has_timed_out, me.is_backing_out, me.yields, me.empty_reads) = (false, false, 0, 0);
        let deadline = deadline.filter(|deadline| *deadline < clock::NEVER);
        self.blocked.push(Blocked { process: self.current, wait, since: self.clock.now(), deadline });
    }

    /// Makes up to `most` blocked processes ready, and returns how many.
    pub(crate) fn wake(&mut self, most: usize, mut is_over: impl FnMut(&Wait) -> bool) -> usize {
        let woken: Vec<_> = self.blocked.extract_if(.., |blocked| is_over(&blocked.wait)).take(most).collect();
        for blocked in &woken {
            match blocked.wait {
                Wait::Futex(_) | Wait::End(_) => self.make_ready(blocked.process),
                // Who notices that these waits are over need not be who has ended them.
                _ => self.enqueue(blocked.process, Turn::Ranked),
            }
        }
        woken.len()
    }

    fn expire(&mut self) {
        let now = self.clock.now();
        let mut due: Vec<_> = self.blocked.extract_if(.., |it| it.deadline.is_some_and(|at| at <= now)).collect();
        due.sort_by_key(|it| it.deadline);
        for Blocked { process, wait, .. } in due {
            if wait == Wait::Late {
                self.enqueue(process, Turn::Delayed);
                continue;
            }
            if self.may_be_slow() {
                // tokio's driver is woken by each who sets a timer, and would order them before all whose timers fire.
                self.processes[process].past = Past::default();
            }
            self.processes[process].has_timed_out = true;
            self.enqueue(process, Turn::Ranked);
        }
    }

    fn deadlines(&self) -> impl Iterator<Item = u64> {
        self.blocked.iter().filter_map(|blocked| blocked.deadline).chain(self.kernel.next_due())
    }

    /// The end of the last wait that is as good as equal to one that ends at `first`. A wait of another length keeps its place:
    /// tests count on a sleep of two seconds to outlast two of one.
    fn last_alike(&self, first: u64) -> u64 {
        let Some(one) = self.blocked.iter().find(|it| it.deadline == Some(first)) else { return first };
        let alike = self.blocked.iter().filter(|it| it.since.abs_diff(one.since) <= clock::SLACK);
        alike.filter_map(|it| it.deadline).filter(|deadline| deadline - first <= clock::SLACK).fold(first, u64::max)
    }

    /// The running process wakes another. tokio's driver also times out for nothing, so only this shows that a timer has fired.
    pub(crate) fn causes_work(&mut self) {
        if self.me().has_timed_out {
            self.release_stalled();
        }
    }

    fn release_stalled(&mut self) {
        for process in std::mem::take(&mut self.stalled) {
            self.enqueue(process, Turn::Delayed);
        }
    }

    /// The process that runs next, if one is ready.
    pub(crate) fn next(&mut self) -> Option<usize> {
        self.has_passed = false;
        self.log.hand_over();
        self.log.last_step = None;
        self.expire();
        self.current = self.next_with_worker()?;
        self.me().is_delayed = false;
        self.resume_cause();
        self.sweep.begin_turn(self.current as u32, self.queue.len());
        Some(self.current)
    }

    /// Nobody is ready: moves the clock to the next deadline. Returns false if nothing can happen any more.
    pub(crate) fn idle(&mut self) -> bool {
        let is_quiet = self.stalled.is_empty() && self.late_process().is_none();
        let is_soon = |deadline| deadline <= self.clock.after(u64::from(LATENESS) * MILLISECOND);
        let may_be_outlasted = !is_quiet || self.may_be_slow() && self.deadlines().any(is_soon);
        if !may_be_outlasted {
            self.settle_races();
        }
        if is_quiet && self.wake(usize::MAX, |wait| *wait == Wait::Idle) > 0 {
            return true;
        }
        match self.deadlines().min() {
            Some(first) => self.clock.jump_to(self.last_alike(first)),
            None if self.stalled.is_empty() => return false,
            None => self.release_stalled(),
        }
        self.note_jump(may_be_outlasted);
        true
    }
}
