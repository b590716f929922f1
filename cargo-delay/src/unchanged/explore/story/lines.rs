//! Turns the thousands of operations of an execution into lines about the user's code.
//!
//! The operations of one call that follow each other make one line. Each line has a weight, by which a report chooses among them.

use super::{
    calls::{Call, Callee, Calls},
    contention::{Contention, is_access},
    futures::{Dropped, Futures},
    open_calls::{OpenCalls, Position},
    places::Within,
};
use delay_binaries::{
    code_map::short_name,
    names::{Frame, Names},
};
use delay_driver::execution::Execution;
use delay_formats::{
    event::{Action, Verb},
    numbers::count,
};
use delay_sim::wire::{Act, Event, FILES, Fact, Kind, SOCKETS};
use std::{collections::HashMap, rc::Rc};

/// A line names at most this many places in a dependency.
const WITHIN_MAX: usize = 3;

/// How much a line says about the failure.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Weight {
    /// No report shows it.
    Hidden,
    /// A spawn, a join or a sleep.
    Context,
    /// A call into a dependency that shares something with another task.
    Dependency,
    /// Such a call races with a delayed task.
    RacingDependency,
    /// The user's code uses a lock, a channel, an atomic or a socket.
    Direct,
    /// Such a use races with a delayed task. Or it is a timeout, or a future that is dropped.
    Cause,
    /// A deviation or a panic.
    Decision,
}

#[expect(clippy::struct_excessive_bools, reason = "independent flags")]
pub(super) struct Line<'a> {
    /// The first of its events.
    pub(super) event: &'a Event,
    /// The task of that event, or the one for which a worker executes a statement.
    pub(super) task: &'a str,
    pub(super) call: Rc<Call>,
    pub(super) weight: Weight,
    /// The name of the called function, a statement, or a sentence without its subject. For a spawn, the name of the child.
    pub(super) text: String,
    /// The lines of the user's code, innermost first.
    pub(super) frames: Vec<Rc<Frame>>,
    /// The places in a dependency at which it races or is delayed.
    pub(super) within: Vec<Within>,
    /// The line's operations on memory, files and sockets, or the line's statements.
    pub(super) accesses: Vec<&'a Event>,
    /// A report also shows the calls that have led to it.
    pub(super) shows_callers: bool,
    /// The index of the line with which it is shown or left out, as the commands of a `MULTI` are.
    pub(super) group: Option<usize>,
    /// The user's nearest line, for a delay in a task that runs only dependencies.
    pub(super) near: Option<Rc<Frame>>,
    /// The address of the lock that it takes or releases.
    pub(super) lock: Option<usize>,
    /// True if the line takes that lock and releases it again, before anything else is shown.
    pub(super) unlocks: bool,
    /// True if the line continues a call that an earlier line has begun.
    pub(super) is_resumed: bool,
    /// True if the line touches the same memory as a delayed task.
    pub(super) races: bool,
    pub(super) drops_future: bool,
}

#[derive(Default)]
struct Task {
    last_call: Option<Rc<Call>>,
    is_dropping_future: bool,
    futures: Futures,
    /// The task's last line in the user's code, or the line that has spawned the task.
    near: Option<Rc<Frame>>,
}

struct Reader<'a, 'b> {
    names: &'b Names,
    contention: Contention,
    open_calls: OpenCalls<'a>,
    tasks: HashMap<&'a str, Task>,
    last_own: Option<Rc<Frame>>,
    /// Whether the last line takes further operations of its call.
    is_line_open: bool,
    lines: Vec<Line<'a>>,
}

/// The lines of `events`, which are those of `execution` or the first of them. Hidden lines are among them.
pub(super) fn lines<'a>(names: &Names, calls: &Calls<'_>, execution: &Execution, events: &'a [Event]) -> Vec<Line<'a>> {
    let events: Vec<(&Event, Rc<Call>)> = events.iter().map(|event| (event, calls.of(event))).collect();
    let (open_calls, tasks, last_own, is_line_open, lines) = Default::default();
    let mut reader =
        Reader { names, contention: Contention::of(&events), open_calls, tasks, last_own, is_line_open, lines };
    for (event, call) in events {
        reader.read(event, call);
    }
    let mut lines = merge_neighbours(reader.lines);
    // What the first task does before any other has begun is mostly set-up. The events of a generated race have none.
    let set_up = lines.iter().position(|line| line.event.task != lines[0].event.task);
    let set_up = set_up.filter(|_| !execution.has(Fact::Raced)).unwrap_or(0);
    for line in lines[..set_up].iter_mut().filter(|line| line.weight == Weight::Direct && line.lock.is_none()) {
        line.weight = Weight::Context;
    }
    if execution.has(Fact::Crashes) || execution.timeline.iter().any(|it| it.act == Act::Crash) {
        show_last_file_call(&mut lines, calls);
    }
    lines
}

impl<'a> Reader<'a, '_> {
    fn read(&mut self, event: &'a Event, call: Rc<Call>) {
        let task = self.tasks.entry(&event.task).or_default();
        if let Some(frame) = call.own.first().filter(|_| event.kind.is_operation()) {
            (task.near, self.last_own) = (Some(Rc::clone(frame)), Some(Rc::clone(frame)));
        }
        let is_unseen = call.callee == Callee::Resource
            && event.site.is_direct()
            && !task.last_call.as_ref().is_some_and(|last| last.is_same(&call));
        match event.kind {
            Kind::Resume | Kind::Poll => self.open_calls.begin_poll(&event.task),
            Kind::Fires if (call.is_timeout || !call.is_timer) && !call.own.is_empty() => {
                self.push(event, call, Weight::Cause, "times out");
            }
            // The calls of a `Condvar` have no operations.
            Kind::Blocks if is_unseen && !call.name.is_empty() => {
                self.push(event, Rc::clone(&call), Weight::Direct, &format!("blocks in {}", call.name));
            }
            Kind::Wakes if is_unseen => {
                self.push(
                    event,
                    call,
                    Weight::Cause,
                    &format!("wakes {}", count(event.address as u64, "waiting thread")),
                );
            }
            // A look at the clock is a read without an address.
            Kind::Read if event.address == 0 => {}
            Kind::Fires if call.callee == Callee::Runtime && !call.own.is_empty() => {
                self.push(event, call, Weight::Context, "ends its sleep");
            }
            Kind::Fires
            | Kind::End
            | Kind::Choice
            | Kind::Waits
            | Kind::Print
            | Kind::Blocks
            | Kind::Wakes
            | Kind::Exits
            | Kind::Lost
            | Kind::Kept
            | Kind::Disk
            | Kind::Intact => {}
            Kind::Selects => {
                self.push(event, call, Weight::Hidden, &format!("polls branch {} of select! first", event.address + 1));
            }
            Kind::Branch => {
                let weight = if event.site.is_direct() { Weight::Direct } else { Weight::Hidden };
                self.push(event, call, weight, &format!("takes branch {} of select!", event.address + 1));
            }
            Kind::Starves => {
                let resource = call.library_callee.as_ref().unwrap_or(&call.name).clone();
                self.push(event, call, Weight::Cause, &format!("has no budget left, so {resource} is Pending"));
            }
            Kind::HangsUp => {
                self.push(event, call, Weight::Cause, &format!("closes connection {}", event.exchange.connection));
            }
            Kind::Deviation | Kind::Panic | Kind::Fatal | Kind::Conflict | Kind::WeakOrdering | Kind::MissedStore => {
                self.push(event, call, Weight::Decision, &event.text);
            }
            Kind::Request | Kind::Unanswered | Kind::Note | Kind::Begins => {
                self.push(event, call, Weight::Direct, &event.text);
            }
            Kind::Spawns => self.read_spawn(event, call),
            Kind::Read | Kind::Count | Kind::Write => self.read_operation(event, &call),
        }
    }

    fn push(&mut self, event: &'a Event, call: Rc<Call>, weight: Weight, text: &str) {
        let frames = call.own.clone();
        let shows_callers =
            matches!(event.kind, Kind::Deviation | Kind::Starves | Kind::Panic) || event.kind.is_evidence();
        let is_placed_exactly =
            shows_callers || matches!(event.kind, Kind::Selects | Kind::Branch) || frames.is_empty();
        let near = self.tasks.get(event.task.as_str()).and_then(|task| task.near.clone()).or(self.last_own.clone());
        self.lines.push(Line {
            event,
            task: &event.task,
            weight,
            text: text.to_owned(),
            within: Within::of(event, &call).filter(|_| is_placed_exactly).into_iter().collect(),
            accesses: Vec::from_iter((event.exchange.connection > 0).then_some(event)),
            shows_callers,
            group: None,
            near: near.filter(|_| frames.is_empty() && event.kind == Kind::Deviation),
            frames,
            call,
            lock: None,
            unlocks: false,
            is_resumed: false,
            races: false,
            drops_future: false,
        });
        self.is_line_open = false;
    }

    fn read_spawn(&mut self, event: &'a Event, call: Rc<Call>) {
        self.tasks.entry(&event.text).or_default().near =
            call.own.first().or(self.tasks[&*event.task].near.as_ref()).cloned();
        let weight = if call.own.is_empty() || call.is_testkit { Weight::Hidden } else { Weight::Context };
        // The name of the child says more than the name of the function that spawns.
        self.lines.pop_if(|last| self.is_line_open && last.call.is_same(&call) && last.call.callee == Callee::Runtime);
        self.push(event, call, weight, &event.text);
    }

    fn read_operation(&mut self, event: &'a Event, call: &Rc<Call>) {
        let task = self.tasks.entry(&event.task).or_default();
        let dropped = task.futures.dropped_in(self.names, call);
        let was_dropping = std::mem::replace(&mut task.is_dropping_future, dropped.is_some());
        if let Some(dropped) = dropped.as_ref().filter(|_| !was_dropping) {
            self.push_dropped(event, call, dropped);
        }
        let task = self.tasks.entry(&event.task).or_default();
        if !task.last_call.replace(Rc::clone(call)).is_some_and(|last| last.is_same(call)) {
            task.futures.learn(call);
        } else if event.address == FILES && event.text.is_empty() {
            // After a failed `statx`, std calls it once more without a path, to learn whether the kernel has that call.
            return;
        }
        // Of what such a drop does, only the user's own `Drop`s get lines.
        if call.is_bookkeeping
            || event.kind == Kind::Count
            || dropped.is_some() && (call.own.is_empty() || call.is_drop)
        {
            return;
        }
        let Position { goes_on, lock } = self.open_calls.locate(event, call);
        let is_same_line = |last: &Line<'_>| last.event.task == event.task && last.call.is_same(call);
        if !(goes_on && self.is_line_open && self.lines.last().is_some_and(is_same_line)) {
            self.push(event, Rc::clone(call), Weight::Hidden, &call.name);
        }
        let is_new = !std::mem::replace(&mut self.is_line_open, true);
        let Contention { shared, contested } = &self.contention;
        let [is_shared, races] = [shared, contested].map(|it| is_access(event, call) && it.contains(&event.address));
        let Some(line) = self.lines.last_mut() else { return };
        line.accesses.extend((is_access(event, call) && call.callee > Callee::Runtime).then_some(event));
        line.is_resumed |= is_new && goes_on && !call.own.is_empty();
        line.lock = lock.or(line.lock);
        if call.callee > line.call.callee {
            (line.call, line.text) = (Rc::clone(call), call.name.clone());
        }
        if line.text.is_empty() {
            line.text = self.names.operation(event.site, [FILES, SOCKETS].contains(&event.address));
        }
        if races && !std::mem::replace(&mut line.races, true) {
            line.within.clear();
            if call.own.is_empty() && !call.name.is_empty() {
                line.text.clone_from(&call.name);
            }
        }
        line.add_within(Within::of(event, call).filter(|_| races));
        line.weight =
            line.weight.max(if races { racing_weight(call) } else { weight(call, line.is_resumed, is_shared) });
    }

    fn push_dropped(&mut self, event: &'a Event, call: &Rc<Call>, Dropped { frames, is_at_await }: &Dropped) {
        let function = short_name(&frames[0].symbol);
        let place = if *is_at_await { "at its await" } else { "somewhere after" };
        self.push(event, Rc::clone(call), Weight::Cause, &format!("drops the future of {function} {place}"));
        if let Some(line) = self.lines.last_mut() {
            (line.frames, line.within, line.near) = (frames.clone(), Vec::new(), None);
            (line.drops_future, line.shows_callers) = (true, true);
        }
    }
}

fn racing_weight(call: &Call) -> Weight {
    if call.own.is_empty() || call.callee <= Callee::Dependency { Weight::RacingDependency } else { Weight::Cause }
}

/// The weight that an operation gives to its line, if that operation does not race with a delayed task.
fn weight(call: &Call, is_resumed: bool, is_shared: bool) -> Weight {
    match call.callee {
        _ if call.own.is_empty() || call.is_timeout => Weight::Hidden,
        Callee::Lock => Weight::Direct,
        Callee::Resource if is_shared || call.is_async => Weight::Direct,
        Callee::Resource if !call.is_drop => Weight::Context,
        Callee::Dependency if is_shared && !is_resumed && call.is_drop => Weight::Context,
        Callee::Dependency if is_shared && !is_resumed => Weight::Dependency,
        Callee::Runtime if !call.is_drop && !is_resumed => Weight::Context,
        _ => Weight::Hidden,
    }
}

/// Hides a line that only finishes the visible line before it, such as the drop of a temporary or the release of its lock.
fn merge_neighbours(mut lines: Vec<Line<'_>>) -> Vec<Line<'_>> {
    let (mut before, mut guards): (Option<usize>, HashMap<_, u32>) = Default::default();
    for at in 0..lines.len() {
        let (earlier, [line, ..]) = lines.split_at_mut(at) else { break };
        if line.weight == Weight::Hidden {
            continue;
        }
        // Of several guards that a task has of one `RwLock`, it is not known which one it drops.
        let held = guards.entry((&line.event.task, line.lock)).or_default();
        let is_ambiguous = line.call.is_drop && line.call.is_of("ReadGuard") && *held > 1;
        if line.lock.is_some() && !line.is_resumed {
            *held = if line.call.is_drop { held.saturating_sub(1) } else { *held + 1 };
        }
        match before.map(|before| &mut earlier[before]).filter(|last| !is_ambiguous && last.is_finished_by(line)) {
            Some(last) => {
                (last.weight, last.races) = (last.weight.max(line.weight), last.races || line.races);
                last.unlocks |=
                    !last.call.is_drop && line.call.is_drop && line.lock.is_some() && last.lock == line.lock;
                last.lock = last.lock.or(line.lock.filter(|_| !line.call.is_drop));
                last.add_within(line.within.drain(..));
                last.accesses.append(&mut line.accesses);
                line.weight = Weight::Hidden;
            }
            None => before = Some(at),
        }
    }
    lines
}

/// After a crash, the recovery often fails in a dependency and returns an error. Its last call on a file shows how far it has got.
fn show_last_file_call(lines: &mut [Line<'_>], calls: &Calls<'_>) -> Option<()> {
    let (panic, earlier) =
        lines.split_last_mut().filter(|(last, _)| last.event.kind == Kind::Panic && last.within.is_empty())?;
    let since_crash = earlier.iter_mut().rev().take_while(|line| line.event.kind != Kind::Deviation);
    let (event, line) = since_crash.filter(|line| line.event.task == panic.event.task).find_map(|line| {
        Some((*line.accesses.iter().rfind(|it| it.address == FILES && calls.of(it).drops.is_empty())?, line))
    })?;
    line.within = vec![Within::of(event, &calls.of(event))?];
    line.text.push_str(", its last call on a file");
    (line.weight, line.shows_callers) = (Weight::Cause, true);
    Some(())
}

impl Line<'_> {
    /// What the line says, without remarks.
    pub(super) fn action(&self) -> Action {
        match self.event.kind {
            Kind::Spawns => Verb::Spawns.on(&self.text),
            Kind::Begins => Verb::Begins.with(&self.text),
            _ => Verb::Other.with(&self.text),
        }
    }

    /// Adds the places that are new. If there are too many, the first and the latest stay.
    fn add_within(&mut self, places: impl IntoIterator<Item = Within>) {
        for place in places {
            if self.within.iter().all(|known| known.line() != place.line()) {
                self.within.push(place);
            }
            if self.within.len() > WITHIN_MAX {
                self.within.remove(1);
            }
        }
    }

    fn is_finished_by(&self, next: &Self) -> bool {
        let source_line = |line: &Self| line.frames.first().map(|frame| frame.line.clone());
        let is_spawn =
            self.event.kind == Kind::Spawns && next.call.callee == Callee::Runtime && self.call.is_same(&next.call);
        let is_awaited = next.call.method() == "poll" && next.call.callee == self.call.callee;
        let is_repetition = self.text == next.text && self.lock.is_none_or(|lock| next.lock == Some(lock));
        let is_tail = self.event.kind.is_operation()
            && !self.drops_future
            && (next.call.is_drop || !self.call.is_drop)
            && (next.call.is_drop || next.is_resumed || is_awaited || is_repetition);
        let is_release = next.call.is_drop && self.lock.is_some() && self.lock == next.lock;
        self.event.task == next.event.task
            && next.event.kind.is_operation()
            && !next.drops_future
            && (is_release || source_line(self) == source_line(next) && (is_spawn || is_tail))
    }
}
