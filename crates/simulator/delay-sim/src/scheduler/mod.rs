//! Decides which process (task or thread) runs next: who is ready, who waits for what, and what the schedule does at each step.
//! Start with [`Scheduler`] in this file, and then read `steps.rs`.
//!
//! The scheduler knows no device. A device calls it to take a step, to let the schedule choose an outcome, or to block and wake
//! processes. Of the simulated kernel it knows only the next deadline, to which the clock may have to jump.
//!
//! Invariant: a process is running, in the queue, in `blocked`, in `suspended`, or none of these because it is a task that waits for its waker.

mod body;
pub(crate) mod budgets;
pub(crate) mod clock;
pub(crate) mod lateness;
pub(crate) mod library_threads;
mod light;
pub(crate) mod node_clock;
mod overtime;
pub(crate) mod pair;
pub(crate) mod programs;
pub(crate) mod queue;
mod recording;
mod rivals;
pub(crate) mod signals;
pub(crate) mod sleepers;
mod steps;
#[cfg(test)]
pub(crate) mod tests;
mod workloads;

use crate::{
    history::{
        BODY, History, Who,
        labels::Functions,
        origins::Origin,
        races::{Past, Use},
        sweep::Sweep,
        table::Table,
    },
    kernel::timeline::Timeline,
    scenario::CALLER,
    wire::{
        End, Fact, Facts, Fault, Kind, LATENESS, Label, Limits, MAIN, MILLISECOND, NEVER, Schedule, Site, Switch, mix,
        mix_bytes,
    },
};
use body::Body;
use budgets::Budgets;
use clock::Clock;
use lateness::{Late, Timer};
use library_threads::Tie;
pub(crate) use light::ShortTurn;
use node_clock::NodeClock;
use queue::{Queue, Turn};
use signals::Signals;
use std::collections::BTreeSet;
use steps::Spin;
use workloads::Workloads;

/// After this many yields in a row a process is taken to spin.
const YIELDS_MAX: u32 = 32;

/// A task or a thread.
#[derive(Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent flags")]
pub(crate) struct Process {
    /// The same in every schedule, as far as possible.
    pub(crate) name: String,
    /// Of its name and the seed.
    pub(crate) hash: u64,
    pub(crate) steps: u32,
    turns: u32,
    /// The alternatives that the schedule has for its steps, by their labels and numbers.
    pub(crate) deviations: Table<(Label, u32), u32>,
    /// The site of the process's last operation, or where the process was spawned.
    pub(crate) site: Site,
    /// The user's line that has last spawned or woken it, directly or through other processes.
    client_site: Site,
    /// True if the process is at the step before a call on a file.
    pub(crate) is_at_file_call: bool,
    /// In a narrated execution, the index in the log of its last step on a named file.
    pub(crate) file_step: Option<usize>,
    /// The schedule has delayed it in the middle of its work, and it has not had a turn since.
    pub(crate) is_delayed: bool,
    /// The task has taken the step before its next poll, and has had to wait there.
    pub(crate) is_delayed_before_poll: bool,
    /// The calls that led there, if the execution is narrated.
    pub(crate) origin: Origin,
    pub(crate) yields: u32,
    spin: Spin,
    /// How many reads of sockets and pipes in a row have found nothing.
    pub(crate) empty_reads: u32,
    /// True if the process is to be delayed when its operation is done.
    pub(crate) pauses_after: bool,
    /// True if the process has been delayed at one of the [`Delays::barriers`].
    has_met_barrier: bool,
    /// The call at which it lets another pass each time.
    takes_turns_at: Option<Site>,
    /// True if the process's present call is one of those that a long execution does not log.
    is_thinned: bool,

    pub(crate) past: Past,
    /// The request whose answer has led to its present turn (`history/overlaps.rs`).
    pub(crate) cause: Option<usize>,
    /// True if the rival of this delayed process has passed. If the present call waits for the rival's lock, the process goes on as
    /// soon as that lock is free.
    is_hurried: bool,
    /// At how many more wake-ups it comes before its waker.
    favours: u32,
    /// The first process whose first call in the user's code was the same. The two are taken to run the same code.
    pub(crate) kind: u32,
    draws: u64,
    /// The process that has started it. The first one is its own parent.
    parent: usize,
    pub(crate) children: u32,
    /// The next thread that it starts is that of this caller of a scenario.
    pub(crate) next_caller: Option<usize>,
    /// The next poll of a task.
    pub(crate) job: Option<Poll>,
    /// The runtime of a task that is in the middle of a poll; 0 after `block_in_place`. Only the multi-threaded runtime sets it.
    pub(crate) polled_by: Option<usize>,
    /// The runtime whose worker the present poll has left through `block_in_place`.
    pub(crate) left_runtime: Option<usize>,
    /// The step at which its last poll began or ended.
    pub(crate) polled_at: u32,

    /// tokio's id of the task or the `spawn_blocking` closure that the process runs, or 0.
    pub(crate) task: u64,
    /// If the next timer that it polls is that of a `timeout` or a branch of a `select!`: the scope of that timer.
    pub(crate) next_timeout: Option<u64>,
    /// The address of the last `Sleep` that it has polled, and what is known of that timer.
    pub(crate) sleep: usize,
    pub(crate) timer: Option<Timer>,
    /// A timeout has expired in its present poll.
    pub(crate) has_hit_timeout: bool,
    /// When its present wait times out.
    pub(crate) timeout: Option<u64>,
    pub(crate) host: usize,
    /// The number of its program (`programs.rs`).
    pub(crate) program: usize,
    /// The number of the command that it is part of (`wire/commands.rs`), or 0.
    pub(crate) command: u32,
    /// True if the process belongs to the test's partner (`pair.rs`).
    pub(crate) is_partner: bool,
    pub(crate) signals: Signals,
    pub(crate) tie: Tie,
    pub(crate) has_ended: bool,
    /// What a thread has returned.
    pub(crate) result: usize,
    pub(crate) has_crashed: bool,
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
    /// Until a simulated child of this program ends.
    Program(usize),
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

/// The delays of the schedule that are in force.
#[derive(Default)]
pub(crate) struct Delays {
    /// The processes that are delayed until the clock has moved.
    pub(crate) stalled: Vec<usize>,
    pub(crate) late: Option<Late>,
    /// The deadlines of the timers of all tasks but the test's function, if a task may still be late.
    background_timers: BTreeSet<u64>,
    /// The step after which the clock has last jumped.
    last_jump: u32,
    /// The calls at which every process is delayed, once.
    barriers: Vec<Site>,
    /// The processes that are delayed until another has used a word, with that word and what they will do to it.
    watchers: Vec<(usize, usize, Use)>,
    /// The running process has ended such a delay, and gives way at its next step.
    has_passed: bool,
    pub(crate) sweep: Sweep,
}

pub(crate) struct Scheduler {
    pub(crate) schedule: Schedule,
    pub(crate) limits: Limits,
    /// See `light.rs`.
    pub(crate) is_light: bool,
    pub(crate) is_incident: bool,
    short_turn: ShortTurn,
    /// A hash of the process and the virtual time of each turn. Step counts are left out, because they can differ between builds.
    pub(crate) turns_digest: u64,
    pub(crate) processes: Vec<Process>,
    /// The index of the running process.
    pub(crate) current: usize,
    pub(crate) body: Body,
    pair: pair::Progress,
    pub(crate) steps: u32,
    /// See [`Fact::KernelWork`].
    pub(crate) kernel_work: u64,
    /// The time at which the execution used up its steps, if it has gone on from there.
    pub(crate) cut_at: Option<u64>,
    /// How many threads the program has started.
    threads: u32,
    /// By a line of the user's code: the first process that has begun there. See [`Process::kind`].
    kinds: Table<u32, u32>,
    pub(crate) queue: Queue,
    blocked: Vec<Blocked>,
    pub(crate) paused_hosts: Vec<usize>,
    /// The processes that would be ready, if their hosts were not paused or no signal handler held them.
    pub(crate) suspended: Vec<usize>,
    /// When the next fault of an incident begins or ends.
    pub(crate) alarm: Option<u64>,
    pub(crate) delays: Delays,
    pub(crate) budgets: Budgets,
    pub(crate) workloads: Workloads,
    pub(crate) clock: Clock,
    /// The clock of each host, by its index. A host without an entry has an exact clock.
    pub(crate) node_clocks: Vec<NodeClock>,
    /// When the kernel's next timer or packet is due (`devices/kernel.rs`).
    pub(crate) kernel_due: Option<u64>,
    /// Only a narrated execution has one.
    pub(crate) timeline: Option<Box<Timeline>>,
    pub(crate) history: History,
    pub(crate) facts: Facts,
    /// How the execution has ended. This is set just before the execution answers.
    pub(crate) end: End,
}

impl Scheduler {
    pub(crate) fn new(schedule: Schedule, limits: Limits, functions: &'static Functions) -> Self {
        let (current, body, steps, cut_at, threads, kinds, blocked, clock, facts, end) = Default::default();
        Self {
            queue: Queue::new(schedule.settings.explorer),
            delays: Delays { sweep: Sweep::new(&schedule.sweep), ..Delays::default() },
            budgets: Budgets::new(&schedule.settings),
            workloads: Workloads::new(&schedule.settings),
            history: History::new(functions),
            is_incident: schedule.settings.incident.is_some(),
            is_light: schedule.is_light(limits),
            short_turn: ShortTurn::default(),
            pair: pair::Progress::default(),
            turns_digest: 0,
            kernel_work: 0,
            processes: vec![Process::default()],
            paused_hosts: Vec::new(),
            suspended: Vec::new(),
            alarm: None,
            kernel_due: None,
            timeline: limits.is_narrated.then(Box::default),
            node_clocks: Vec::new(),
            schedule,
            limits,
            current,
            body,
            steps,
            cut_at,
            threads,
            kinds,
            blocked,
            clock,
            facts,
            end,
        }
    }

    pub(crate) fn me(&mut self) -> &mut Process {
        &mut self.processes[self.current]
    }

    /// Whether a timer or a retransmission of the kernel is due.
    pub(crate) fn has_kernel_news(&self) -> bool {
        self.kernel_due.is_some_and(|due| due <= self.clock.now())
    }

    pub(crate) fn has(&self, switch: Switch) -> bool {
        self.schedule.settings.has(switch)
    }

    fn add(&mut self, name: String, site: Site) -> usize {
        if site.caller != 0 {
            self.note(Kind::Spawns, site, 0, name.clone());
        }
        let own = self.schedule.deviations.iter().filter(|deviation| deviation.process == name);
        let deviations = own.map(|it| ((it.label, it.nth), it.alternative)).collect();
        let hash = mix_bytes(self.schedule.seed, &name);
        let Process { host, program, command, is_partner, tie, .. } = *self.me();
        let tie = if tie == Tie::Orphan { tie } else { Tie::Host };
        let parent = self.current;
        let signals = Signals { mask: self.me().signals.mask, ..Signals::default() };
        self.processes.push(Process {
            name,
            hash,
            deviations,
            site,
            parent,
            host,
            program,
            command,
            is_partner,
            signals,
            tie,
            ..Process::default()
        });
        self.processes.len() - 1
    }

    pub(crate) fn add_thread(&mut self, site: Site) -> usize {
        if let Some(test) = pair::add_test(self) {
            return test;
        }
        if let Some(caller) = self.me().next_caller.take() {
            let thread = self.add(format!("{CALLER}{caller}"), Site::default());
            self.make_ready(thread);
            return thread;
        }
        let me = &self.processes[self.current];
        if me.program != programs::TEST || me.is_partner {
            let name = programs::numbered(self, &format!("{}thread", programs::split_name(&me.name).0));
            return programs::add_thread(self, name, (me.program, me.host), site);
        }
        let name = if self.threads == 0 { MAIN.to_owned() } else { format!("thread {}", self.threads) };
        self.facts.learn(Fact::HasBody);
        // Threads of the body may race before it starts a runtime.
        self.history.log.is_open |= self.threads > 0 && !self.facts.has(Fact::HasRuntime);
        self.history.log.is_open |= self.threads == 0 && self.budgets.allows(Fault::IoError);
        self.threads += 1;
        let thread = self.add(name, site);
        self.make_ready(thread);
        thread
    }

    /// Whether the running process has started `process`, itself or through others.
    pub(crate) fn is_ancestor_of(&self, process: usize) -> bool {
        let parent = |child: &usize| (*child > 0).then(|| self.processes[*child].parent);
        std::iter::successors(parent(&process), parent).any(|ancestor| ancestor == self.current)
    }

    /// A random number of the running process, which does not depend on what others have drawn.
    pub(crate) fn draw(&mut self) -> u64 {
        let me = self.me();
        me.draws += 1;
        mix(me.hash, me.draws)
    }

    pub(crate) fn enqueue(&mut self, process: usize, turn: Turn) {
        let Process { hash, steps, turns, has_crashed, .. } = self.processes[process];
        let nth = if self.is_incident { turns } else { steps };
        if process != self.current {
            self.history.log.hand_over();
        }
        if !has_crashed {
            self.processes[process].cause = self.history.overlaps.cause;
            self.queue.push(process, turn, (hash, nth), self.steps);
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

    /// Whether the running process has yielded so often since its last wait that it counts as spinning.
    pub(crate) fn has_yielded_often(&self) -> bool {
        self.processes[self.current].yields > YIELDS_MAX
    }

    pub(crate) fn block(&mut self, wait: Wait, deadline: Option<u64>) {
        let me = self.me();
        (me.has_timed_out, me.is_backing_out, me.yields, me.empty_reads) = (false, false, 0, 0);
        let deadline = deadline.filter(|deadline| *deadline < NEVER);
        self.blocked.push(Blocked { process: self.current, wait, since: self.clock.now(), deadline });
    }

    pub(crate) fn waits(&self) -> impl Iterator<Item = &Wait> {
        self.blocked.iter().map(|blocked| &blocked.wait)
    }

    /// Makes up to `most` blocked processes ready, and returns how many.
    pub(crate) fn wake(&mut self, most: usize, mut is_over: impl FnMut(&Wait) -> bool) -> usize {
        let woken: Vec<_> = self.blocked.extract_if(.., |it| is_over(&it.wait)).take(most).collect();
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

    pub(crate) fn deadlines(&self) -> impl Iterator<Item = u64> {
        self.blocked.iter().filter_map(|blocked| blocked.deadline).chain(self.kernel_due).chain(self.alarm)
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
        for process in std::mem::take(&mut self.delays.stalled) {
            self.enqueue(process, Turn::Delayed);
        }
    }

    /// Begins the turn of the process that `pick` takes from the queue, if one is ready.
    pub(crate) fn next(&mut self, mut pick: impl FnMut(&mut Self) -> Option<usize>) -> Option<usize> {
        self.delays.has_passed = false;
        self.history.log.hand_over();
        self.history.log.last_step = None;
        self.expire();
        let mut next = pick(self)?;
        while self.paused_hosts.contains(&self.processes[next].host) || self.processes[next].signals.is_held {
            self.suspended.push(next);
            next = pick(self)?;
        }
        self.current = next;
        self.me().is_delayed = false;
        self.me().turns += 1;
        self.turns_digest = mix(self.turns_digest, mix(self.clock.now(), self.current as u64));
        self.short_turn = ShortTurn::begin(self);
        self.resume_cause();
        self.delays.sweep.begin_turn(self.current as u32, self.queue.len());
        Some(self.current)
    }

    /// Nobody is ready: moves the clock to the next deadline. Returns false if nothing can happen any more.
    pub(crate) fn idle(&mut self) -> bool {
        let is_quiet = self.delays.stalled.is_empty() && self.late_process().is_none();
        let is_soon = |deadline| deadline <= self.clock.after(u64::from(LATENESS) * MILLISECOND);
        let may_be_outlasted = !is_quiet || self.may_be_slow() && self.deadlines().any(is_soon);
        if !may_be_outlasted {
            self.history.settle_races();
        }
        if is_quiet && self.wake(usize::MAX, |wait| *wait == Wait::Idle) > 0 {
            return true;
        }
        match self.deadlines().min() {
            Some(first) => self.clock.jump_to(self.last_alike(first)),
            None if self.delays.stalled.is_empty() => return false,
            None => self.release_stalled(),
        }
        self.delays.last_jump = self.steps;
        if self.finds_overlaps() {
            self.history.overlaps.note_jump(self.steps, self.clock.now(), may_be_outlasted);
        }
        true
    }

    /// The host whose crash can undo the changes that the running process makes to files.
    pub(crate) fn disk_host(&self) -> usize {
        self.workloads.disk_host(self.processes[self.current].host)
    }

    /// The running task takes a step in the workspace's code, or sends a request to a real server.
    pub(crate) fn note_work(&mut self) {
        self.body.work_of_others += u64::from(self.who() != (BODY, 0));
    }

    pub(crate) fn who(&self) -> Who {
        (self.current, self.processes[self.current].task)
    }

    /// All processes wait. Returns how far the clock would jump, which is without end at a deadlock.
    pub(crate) fn next_jump(&self) -> u64 {
        match self.deadlines().min() {
            _ if self.blocked.iter().any(|blocked| blocked.wait == Wait::Idle) => 0,
            Some(deadline) => deadline.saturating_sub(self.clock.now()),
            None if self.delays.stalled.is_empty() => u64::MAX,
            None => 0,
        }
    }

    /// The nanoseconds until the next deadline, or `u64::MAX` if there is none.
    pub(crate) fn time_to_next_timer(&self) -> u64 {
        self.deadlines().min().map_or(u64::MAX, |deadline| deadline.saturating_sub(self.clock.now()))
    }

    /// The running process spawns a task. `task 2.1` is the first task that the body's second task spawns.
    pub(crate) fn add_task(&mut self, site: Site) -> usize {
        self.workloads.uses_runtime(self.processes[self.current].host, &mut self.facts);
        let count = self.processes.len();
        let me = self.me();
        me.children += 1;
        let (program, parent) = programs::split_name(&me.name);
        let name = match parent.split_once(' ') {
            Some((_, path)) if path.len() > 16 => format!("task #{count}"),
            Some(("task", path)) => format!("task {path}.{}", me.children),
            Some((_, thread)) => format!("task t{thread}.{}", me.children),
            None => format!("task {}", me.children),
        };
        let name = format!("{program}{name}");
        self.add(name, site)
    }
}

/// One poll of a task.
#[derive(Clone, Copy)]
pub(crate) struct Poll {
    pub(crate) runtime: usize,
    /// Takes `data`, and whether to poll the task or only let go of it.
    pub(crate) run: unsafe extern "C" fn(usize, bool),
    pub(crate) data: usize,
}
