//! Says who waits for what: in a deadlock, in a test that does not end, and when a timeout has ended a hang.
//!
//! A task *waits in* a call if its thread is blocked there, or if it has left its waker there in its last poll. Of any other task,
//! only its last operation is known.

use super::{
    Story,
    calls::{Call, Callee},
    holders, outcome,
    page::Page,
    places::{Within, first_line, place},
    requests::is_request,
};
use delay_driver::execution::Failure;
use delay_formats::report::Row;
use delay_sim::{
    scenario::Status,
    wire::{Event, Fact, Kind, MAIN},
};
use std::{
    collections::{BTreeMap, HashMap, HashSet},
    rc::Rc,
};

/// A sleep that has ended this often is taken for that of a loop which polls for a result.
const POLLING_ROUNDS: usize = 3;

/// A row names at most this many of the tasks that wait in the same way.
const NAMES_MAX: usize = 4;

/// What a task has done last.
#[derive(Default)]
struct Task<'a> {
    /// The operations of its last poll that had any.
    poll: Vec<&'a Event>,
    /// True if the task has been polled or resumed since those operations.
    is_resumed: bool,
    has_ended: bool,
    /// Why it does not run although it is woken.
    obstacle: &'a str,
}

/// The tasks that have not ended.
#[derive(Default)]
struct Tasks<'a> {
    by_name: BTreeMap<&'a str, Task<'a>>,
    /// tokio counts the wakers of a task in the word that the task's `JoinHandle` polls.
    by_waker: HashMap<usize, &'a str>,
}

struct Wait<'a> {
    event: &'a Event,
    call: Rc<Call>,
    is_certain: bool,
}

impl<'a> Story<'a> {
    /// The timeout whose expiry has ended a hang and failed the test.
    pub(super) fn guard(&self) -> Option<&'a Event> {
        let failure = self.events.last().filter(|it| it.kind == Kind::Panic).map_or(MAIN, |panic| &panic.task);
        // The failing task has not waited again since the timeout, apart from the wait that the timeout has ended.
        let is_poll = |it: &Event| it.task == failure && it.kind == Kind::Poll;
        let is_turn = |it: &Event| it.task == failure && it.kind == Kind::Resume;
        let polls = self.events.iter().any(is_poll);
        let mut turns = self.events.iter().enumerate().filter(|(_, it)| if polls { is_poll(it) } else { is_turn(it) });
        let last = turns.next_back().map_or(0, |(at, _)| at);
        let previous = turns.next_back().map_or(0, |(at, _)| at);
        let is_recent =
            |at: usize| at > last || self.events[at].task != failure || !self.calls.of(&self.events[at]).is_timer;
        let at = (previous..self.events.len()).rfind(|at| self.is_timeout(*at) && is_recent(*at))?;
        // The timer that a late task has missed shows no hang.
        let before = self.events[..at].iter().rfind(|it| matches!(it.kind, Kind::Fires | Kind::Deviation));
        let is_forced = self.execution.has(Fact::IsLate) && before.is_some_and(|it| it.kind == Kind::Deviation);
        let is_failed = matches!(self.execution.failure(), Some(Failure::Test | Failure::UnjoinedPanic));
        (is_failed && !is_forced && !self.execution.has(Fact::IsTooLong)).then(|| &self.events[at])
    }

    /// Whether the event at this index is the expiry of a timer that has limited a wait of the user's code.
    fn is_timeout(&self, at: usize) -> bool {
        let (event, later) = (&self.events[at], &self.events[at + 1..]);
        if event.kind != Kind::Fires || event.site.own == 0 {
            return false;
        }
        let call = self.calls.of(event);
        let is_last = self.events.last().is_some_and(|last| last.task == event.task);
        let selects = || later.iter().find(|it| !it.kind.is_operation()).is_some_and(|it| it.kind == Kind::Branch);
        let rounds = || self.events.iter().filter(|it| (it.kind, it.stack) == (Kind::Fires, event.stack)).count();
        // Beside faults, a loop with a sleep is most often a workload, and the timeline says more than the waits do.
        let polls = || rounds() >= POLLING_ROUNDS && !self.is_about_faults();
        call.is_timeout || !call.is_timer || is_last && (call.callee != Callee::Runtime || selects() || polls())
    }

    /// Adds the waits, if the failure is a hang. Their ranks are multiples of `rank_step`.
    pub(super) fn push_waits(&self, page: &mut Page, rank_step: usize) {
        let is_race_stuck = self.execution.calls.iter().any(|call| call.status == Status::Pending);
        let (events, first) = match (self.execution.failure(), self.guard()) {
            (Some(Failure::Deadlock | Failure::Endless), _) => (&self.execution.events[..], MAIN),
            (Some(Failure::NotSerial), _) if is_race_stuck => {
                page.push("the race does not end:", 0);
                (&self.execution.events[..], MAIN)
            }
            (_, Some(guard)) => {
                page.push_paragraph("when the time ran out:");
                let fires = self.events.iter().position(|it| std::ptr::eq(it, guard)).unwrap_or(0);
                // The poll that finds the timer expired is no part of the wait.
                let is_turn = |it: &Event| it.task == guard.task && matches!(it.kind, Kind::Poll | Kind::Resume);
                let poll = self.events[..fires].iter().rposition(is_turn).filter(|_| self.calls.of(guard).is_timer);
                (&self.events[..poll.unwrap_or(fires)], guard.task.as_str())
            }
            _ => return,
        };
        let (tasks, end) = (self.tasks_after(events), events.last().map_or(0, |event| event.step));
        let is_idle =
            |name| self.execution.mismatch.as_ref().is_some_and(|it| outcome::is_idle(it, &self.execution.calls, name));
        let mut waits: Vec<Wait<'_>> = tasks.by_name.values().filter_map(|task| self.wait_of(task)).collect();
        waits.retain(|wait| !is_idle(&wait.event.process));
        waits.sort_by_key(|Wait { event, call, .. }| (event.task != first, call.own.is_empty(), call.is_timer));
        let mut groups: Vec<(Vec<String>, Vec<&Wait<'_>>)> = Vec::new();
        for wait in &waits {
            let text = self.describe_wait(wait, &tasks, &waits, end);
            match groups.iter_mut().find(|(known, all)| *known == text && all[0].is_certain == wait.is_certain) {
                Some((_, all)) => all.push(wait),
                None => groups.push((text, vec![wait])),
            }
        }
        for (rank, (text, all)) in (0..).step_by(rank_step).zip(&groups) {
            page.push(&format!("  {} in {}", subject(all), text[0]), rank);
            let Wait { call, .. } = all[0];
            page.push_callers(|text| Row::Verbatim(format!("   {text}")), &call.library, &call.own, rank);
            for row in &text[1..] {
                page.push(&format!("    {row}"), rank);
            }
        }
    }

    fn tasks_after(&self, events: &'a [Event]) -> Tasks<'a> {
        let (mut tasks, mut steps, mut exited) = (Tasks::default(), HashMap::new(), HashSet::new());
        for event in events {
            let task = tasks.by_name.entry(&event.task).or_default();
            // The log of a long execution lacks its end.
            let is_news = steps.insert(&event.process, event.nth) != Some(event.nth) || task.poll.is_empty();
            match event.kind {
                Kind::Poll | Kind::Resume => task.is_resumed = true,
                Kind::End if event.task != MAIN => task.has_ended = true,
                Kind::Exits => _ = exited.insert(&event.process),
                Kind::Waits => {
                    task.obstacle = &event.text;
                    task.poll.extend(is_news.then_some(event));
                }
                Kind::Read | Kind::Write | Kind::Count | Kind::Blocks if event.site.caller != 0 => {
                    let call = self.calls.of(event);
                    if std::mem::take(&mut task.is_resumed) {
                        task.poll.clear();
                    }
                    task.poll.push(event);
                    // A thread of the blocking pool has begun its next closure.
                    task.has_ended &= event.site.own == 0 || !call.drops.is_empty();
                    tasks.by_waker.extend(
                        (call.registers_waker && call.callee != Callee::Bookkeeping)
                            .then_some((event.address, &*event.task)),
                    );
                }
                _ => {}
            }
        }
        let is_alive = |process: &String| {
            events.iter().rev().take_while(|it| it.kind == Kind::Waits).any(|it| it.process == *process)
        };
        let has_list = events.last().is_some_and(|event| event.kind == Kind::Waits);
        let is_waiting = |it: &&Event| !exited.contains(&it.process) && (!has_list || is_alive(&it.process));
        tasks.by_name.retain(|_, task| !task.has_ended && task.poll.last().is_some_and(is_waiting));
        tasks
    }

    fn wait_of(&self, task: &Task<'a>) -> Option<Wait<'a>> {
        let wait = |event: &&'a Event| {
            let call = self.calls.of(event);
            Wait { event, is_certain: call.registers_waker || event.kind == Kind::Blocks && !task.is_resumed, call }
        };
        let latest = || task.poll.iter().rev().map(wait);
        let last = latest().find(|it| it.is_certain || !it.call.is_bookkeeping).or_else(|| latest().next())?;
        if last.call.method() == "block_on" && last.is_certain {
            let future = latest()
                .take_while(|it| it.call.own.iter().any(|it| it.address == last.event.site.own))
                .find(|it| it.call.registers_waker);
            return Some(future.unwrap_or(last));
        }
        if last.event.kind == Kind::Blocks || last.call.is_testkit {
            return Some(last).filter(|it| !it.call.is_testkit);
        }
        // The future under a timeout says more than the timer does, and so does one under any other wrapper.
        let same_call = || latest().take_while(|it| it.call.is_same(&last.call)).filter(|it| !it.call.is_timeout);
        let better = same_call()
            .filter(|it| it.is_certain)
            .reduce(|outer, it| if it.call.is_inside(&outer.call) { it } else { outer });
        let better = better.or_else(|| same_call().find(|it| !it.call.is_bookkeeping));
        Some(better.map(|it| Wait { is_certain: it.is_certain || last.is_certain, ..it }).unwrap_or(last))
    }

    /// The call and the place of a `wait`, and on further lines what it waits for. Events count up to the step `end`.
    fn describe_wait(
        &self,
        wait @ Wait { event, call, .. }: &Wait<'_>,
        tasks: &Tasks<'_>,
        all: &[Wait<'_>],
        end: u32,
    ) -> Vec<String> {
        let (task, own) = (&tasks.by_name[&*event.task], first_line(&call.own));
        let at_line = || {
            task.poll
                .iter()
                .map(|it| (*it, self.calls.of(it)))
                .filter(|(_, it)| own.is_some() && first_line(&it.own) == own)
        };
        let mut names = vec![match &call.library_callee {
            Some(name) if own.is_none() && !name.contains("Waker") => name.clone(),
            _ if call.name.is_empty() => self.names.operation(event.site, true),
            _ => call.name.clone(),
        }];
        // The other branches of a `select!` or a `join!`.
        for (_, other) in
            at_line().filter(|(_, other)| wait.call.registers_waker && other.registers_waker && !other.is_timeout)
        {
            names.extend((!names.contains(&other.name)).then(|| other.name.clone()));
        }
        let at = place(&self.names, own.clone(), Within::deepest(call).as_slice()).map(|it| format!(" at {it}"));
        let mut rows = vec![names.join(" and ") + &at.unwrap_or_default()];
        let joins = at_line().rev().filter(|(_, call)| call.is_of("JoinHandle") && !call.is_drop);
        let mut joined = joins.filter_map(|(it, _)| tasks.by_waker.get(&it.address).copied());
        rows.extend(
            joined
                .find(|name| *name != event.task && tasks.by_name.contains_key(name))
                .map(|name| format!("for {name} to end")),
        );
        let lines = &self.lines[..self.lines.partition_point(|line| line.event.step <= end)];
        let request = lines.iter().rfind(|line| line.event.task == event.task && is_request(line));
        if let Some(line) =
            request.filter(|line| line.event.kind == Kind::Unanswered && first_line(&line.frames) == own)
        {
            rows.push(format!("for the answer to {} on connection {}", line.text, line.event.exchange.connection));
        }
        let waiters: Vec<_> = all.iter().map(|it| (it.event.task.as_str(), &*it.call)).collect();
        rows.extend(holders::rows((&event.task, call), lines, &waiters));
        let shares_thread = all.iter().any(|it| it.event.process == event.process && it.event.task != event.task);
        if shares_thread && wait.is_certain && event.kind == Kind::Blocks {
            rows.push("it blocks the only thread of its runtime, so no other task or timer runs there".to_owned());
        }
        rows.extend((!task.obstacle.is_empty()).then(|| format!("it is ready to run, but {}", task.obstacle)));
        rows
    }
}

/// Such as "task 1, task 2 wait".
fn subject(waits: &[&Wait<'_>]) -> String {
    let mut names: Vec<String> = waits.iter().map(|wait| wait.event.task.clone()).collect();
    if names.len() > NAMES_MAX {
        names.splice(NAMES_MAX - 1.., [format!("{} more", waits.len() + 1 - NAMES_MAX)]);
    }
    let verbs = if waits[0].is_certain { ["waits", "wait"] } else { ["was last", "were last"] };
    format!("{} {}", super::listed(&names), verbs[usize::from(waits.len() > 1)])
}
