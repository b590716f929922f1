//! All outcomes of a program, by tokio's documentation: every op a step, every order tried. It shares no code with the engine.

use super::program::{By, CLOSED, DONE, Line, Logs, NOT_NOW, Now, Program, TASKS, Wait};
use fxhash::FxHashSet;
use std::collections::{BTreeSet, VecDeque};

/// A future: its task, and which of its line it is.
type Who = (usize, usize);

/// Permits and a fair queue: the first `free` of those who wait have theirs.
#[derive(Clone, Default, PartialEq, Eq, Hash)]
struct Permits {
    free: usize,
    queue: Vec<Who>,
}

impl Permits {
    fn take(&mut self, who: Option<Who>) -> bool {
        let place = self.queue.iter().position(|other| Some(*other) == who);
        let has = place.unwrap_or(self.queue.len()) < self.free;
        if has {
            self.free -= 1;
            self.queue.retain(|other| Some(*other) != who);
        } else if place.is_none() {
            self.queue.extend(who);
        }
        has
    }
}

#[derive(Clone, Copy, Default, PartialEq, Eq, Hash)]
enum Listener {
    #[default]
    None,
    Made,
    Queued,
    Chosen,
    Reached,
}

#[derive(Clone, Copy, Default, PartialEq, Eq, Hash)]
enum At {
    /// Between polls, and runnable.
    #[default]
    Scheduled,
    Line,
    /// The task began with this future, and has polled so many.
    Polling(usize, usize),
    Dropping,
    Parked,
    /// The task was aborted, and its futures are dropped.
    Ending,
    Over,
}

#[derive(Clone, Default, PartialEq, Eq, Hash)]
struct Task {
    line: usize,
    at: At,
    results: [Option<u8>; 2],
    listeners: [Listener; 2],
    has_news: bool,
    is_aborted: bool,
    /// The hours until its timer fires, once it is set.
    timer: Option<Timer>,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum Timer {
    In(u8),
    Fired,
}

#[derive(Clone, Default, PartialEq, Eq, Hash)]
struct State {
    tasks: [Task; TASKS],
    logs: Logs,
    queues: [VecDeque<u8>; 2],
    senders: [usize; 2],
    closed: [bool; 2],
    room: Permits,
    permits: Permits,
    listening: VecDeque<Who>,
    is_notified: bool,
    value: u8,
}

/// The outcome in which a task blocks the only thread for good.
pub(crate) fn blocked() -> Logs {
    std::array::from_fn(|_| vec![u8::MAX])
}

/// What the tasks have seen once nothing can happen any more.
pub(crate) fn outcomes(program: &Program, is_one_thread: bool) -> BTreeSet<Logs> {
    let one = Permits { free: 1, queue: Vec::new() };
    let mut open = vec![State { senders: [TASKS; 2], room: one.clone(), permits: one, ..State::default() }];
    let (mut seen, mut outcomes) = (FxHashSet::default(), BTreeSet::new());
    while let Some(state) = open.pop() {
        let is_polled = |task: &usize| match state.tasks[*task].at {
            At::Scheduled | At::Over => false,
            At::Parked => state.by(program, *task) == Some(By::Blocking),
            At::Line | At::Polling(..) | At::Dropping | At::Ending => true,
        };
        let running = (0..TASKS).find(is_polled).filter(|_| is_one_thread);
        let moves = (0..TASKS).filter(|task| running.is_none_or(|running| running == *task));
        let mut next: Vec<State> =
            moves.flat_map(|task| [0, 1].map(|first| state.clone().step(program, task, first))).flatten().collect();
        let is_idle = next.is_empty();
        // A thread that is blocked drives no timers.
        next.extend((0..TASKS).filter(|_| running.is_none()).filter_map(|task| state.clone().fire(task, is_idle)));
        if next.is_empty() {
            outcomes.insert(if running.is_some() { blocked() } else { state.logs });
        }
        open.extend(next.into_iter().filter(|next| seen.insert(next.clone())));
    }
    outcomes
}

impl State {
    fn by(&self, program: &Program, task: usize) -> Option<By> {
        if let Line::Poll(by, _) = program[task].get(self.tasks[task].line)? { Some(*by) } else { None }
    }

    /// Time passes only while no task can move, up to the first timer.
    fn fire(mut self, me: usize, is_idle: bool) -> Option<Self> {
        let Some(Timer::In(passed)) = self.tasks[me].timer else { return None };
        for task in &mut self.tasks {
            if let Some(Timer::In(hours)) = &mut task.timer {
                *hours = hours.checked_sub(passed)?;
            }
        }
        self.tasks[me].timer = Some(Timer::Fired);
        (is_idle || passed == 0).then_some(self)
    }

    fn step(mut self, program: &Program, me: usize, first: usize) -> Option<Self> {
        let Task { line, at, results, is_aborted, .. } = self.tasks[me];
        let by = self.by(program, me);
        let is_blocked = at == At::Parked && by == Some(By::Blocking);
        self.tasks[me].at = match (at, program[me].get(line)) {
            (At::Line, Some(Line::Poll(By::Select, _))) => At::Polling(first, 0),
            _ if first > 0 || at == At::Over => return None,
            (At::Scheduled | At::Parked, _) if is_aborted && !is_blocked => {
                self.leave_line(me);
                At::Ending
            }
            (At::Parked, _) if by == Some(By::Deaf) => return None,
            (At::Scheduled, _) => At::Line,
            (At::Ending, _) | (_, None) => At::Over,
            (_, Some(Line::Yield)) => {
                self.leave_line(me);
                At::Scheduled
            }
            (_, Some(Line::Now(now))) => {
                let seen = self.now(me, *now);
                self.logs[me].push(seen);
                self.leave_line(me);
                At::Line
            }
            (At::Parked, Some(Line::Poll(_, waits))) => {
                let is_ready = |at: usize| results[at].is_none() && self.clone().poll((me, at), waits[at]).is_some();
                (0..waits.len()).any(is_ready).then_some(At::Line)?
            }
            (At::Polling(first, count), Some(Line::Poll(by, waits))) => self.poll_next(me, *by, waits, first, count),
            (At::Dropping, _) => {
                self.logs[me].extend(results.map(|result| result.unwrap_or(NOT_NOW)));
                self.leave_line(me);
                if by == Some(By::Spent) { At::Scheduled } else { At::Line }
            }
            (At::Line | At::Over, _) => At::Polling(0, 0),
        };
        Some(self)
    }

    fn poll_next(&mut self, me: usize, by: By, waits: &[Wait], first: usize, count: usize) -> At {
        let at = (first + count) % waits.len();
        let has_budget = by != By::Spent || matches!(waits[at], Wait::Ready | Wait::Notified);
        if has_budget && self.tasks[me].results[at].is_none() {
            if waits[at] == Wait::Notified && self.tasks[me].listeners[at] == Listener::None {
                self.tasks[me].listeners[at] = Listener::Made;
                return At::Polling(first, count);
            }
            self.tasks[me].results[at] = self.poll((me, at), waits[at]);
        }
        let done = self.tasks[me].results.iter().flatten().count();
        match by {
            By::Once | By::Spent => At::Dropping,
            _ if done > usize::from(by == By::Join) => At::Dropping,
            _ if count + 1 == waits.len() => At::Parked,
            _ => At::Polling(first, count + 1),
        }
    }

    fn leave_line(&mut self, me: usize) {
        self.room.queue.retain(|who| who.0 != me);
        self.permits.queue.retain(|who| who.0 != me);
        self.listening.retain(|who| who.0 != me);
        if std::mem::take(&mut self.tasks[me].listeners).contains(&Listener::Chosen) {
            self.now(me, Now::NotifyOne);
        }
        (self.tasks[me].results, self.tasks[me].timer) = ([None; 2], None);
        self.tasks[me].line += 1;
    }

    fn send(&mut self, channel: usize, value: u8, who: Option<Who>) -> Option<u8> {
        if self.closed[channel] {
            return Some(CLOSED);
        }
        (channel == 0 || self.room.take(who)).then(|| {
            self.queues[channel].push_back(value);
            DONE
        })
    }

    fn poll(&mut self, who: Who, wait: Wait) -> Option<u8> {
        match wait {
            Wait::Ready => Some(DONE),
            Wait::Forever => None,
            Wait::Sleep(hours) => {
                (*self.tasks[who.0].timer.get_or_insert(Timer::In(hours)) == Timer::Fired).then_some(DONE)
            }
            Wait::Send(value) => self.send(1, value, Some(who)),
            Wait::Recv => {
                let message = self.queues[who.0 - 1].pop_front();
                self.room.free += usize::from(who.0 == 2 && message.is_some());
                message.or((self.senders[who.0 - 1] == 0).then_some(CLOSED))
            }
            Wait::Acquire => self.permits.take(Some(who)).then_some(DONE),
            Wait::Changed => std::mem::take(&mut self.tasks[who.0].has_news).then_some(DONE),
            Wait::Notified => {
                let listener = &mut self.tasks[who.0].listeners[who.1];
                if *listener == Listener::Made && !std::mem::take(&mut self.is_notified) {
                    *listener = Listener::Queued;
                    self.listening.push_back(who);
                }
                (*listener != Listener::Queued).then(|| {
                    *listener = Listener::None;
                    DONE
                })
            }
        }
    }

    fn now(&mut self, me: usize, now: Now) -> u8 {
        match now {
            Now::TrySend(channel, value) => return self.send(channel, value, None).unwrap_or(NOT_NOW),
            Now::TryRecv => return self.poll((me, 0), Wait::Recv).unwrap_or(NOT_NOW),
            Now::IsClosed(channel) => return self.closed[channel].into(),
            Now::TryAcquire => return self.permits.take(None).into(),
            Now::Get => return self.value,
            Now::IsFinished(task) => return (self.tasks[task].at == At::Over).into(),
            Now::DropSender(channel) => self.senders[channel] -= 1,
            Now::DropReceiver => self.closed[me - 1] = true,
            Now::AddPermit => self.permits.free += 1,
            Now::Abort(task) => self.tasks[task].is_aborted = true,
            Now::NotifyOne => match self.listening.pop_front() {
                Some((task, at)) => self.tasks[task].listeners[at] = Listener::Chosen,
                None => self.is_notified = true,
            },
            Now::NotifyAll => {
                self.listening.clear();
                for listener in self.tasks.iter_mut().flat_map(|task| &mut task.listeners) {
                    if matches!(listener, Listener::Made | Listener::Queued) {
                        *listener = Listener::Reached;
                    }
                }
            }
            Now::Set(value) => {
                self.value = value;
                self.tasks.iter_mut().for_each(|task| task.has_news = true);
            }
        }
        DONE
    }
}
