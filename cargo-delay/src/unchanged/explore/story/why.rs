//! Says how a failing schedule differs from one that passes.
//!
//! Any two schedules differ in which task runs next, and that explains nothing. A difference counts only if a `select!` begins with
//! another branch, if two conflicting accesses come in the other order, or if one task does something else.

use super::{
    Story,
    calls::Callee,
    causes::{Object, objects},
    lines::{Line, Weight},
    places::{Within, first_line, place},
    requests::is_request,
    timeline::fault_name,
};
use delay_driver::{execution::Failure, search::contrast::Without};
use delay_formats::report::Row;
use delay_sim::wire::{Effect, Event, FILES, Fact, FileAction, Injection, Kind, SOCKETS, Schedule, Trouble};
use std::collections::{HashMap, HashSet};

/// An access is compared with at most this many earlier ones to the same object.
const RIVALS_MAX: usize = 64;

/// The end of a report.
#[derive(Default)]
pub(crate) struct Why {
    pub(crate) rows: Vec<Row>,
    /// The indices of the lines that the rows are about, in the failing story and in the passing one.
    pub(super) failing: Vec<usize>,
    pub(super) passing: Vec<usize>,
}

/// What makes an event the same in two executions: its task, its calls, its text, and how many such events came before.
type Identity<'a> = ((&'a str, &'a [u32], u32, &'a str), usize);

/// An event, and the index of its line.
type Located<'a> = (&'a Event, usize);

/// How close to the user's code an access is.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Level {
    OtherTask,
    Dependency,
    Direct,
    /// A statement for a server, or a call on a file.
    Statement,
}

struct Comparison<'s, 'a> {
    failing: &'s Story<'a>,
    passing: &'s Story<'a>,
    /// The executions are equal before this step.
    from: u32,
}

/// Such as "without the crash of store at 7 ms".
fn without(faults: &[Injection]) -> String {
    let [fault] = faults else { return format!("without the {} faults", faults.len()) };
    format!("without the {} at {} ms", fault_name(fault).split_once(' ').unwrap_or_default().1, fault.at)
}

impl<'a> Story<'a> {
    /// `schedule` is the failing one, and `other` that of the `passing` story.
    pub(crate) fn why(&self, schedule: &Schedule, passing: &Self, other: &Schedule) -> Why {
        if self.explains_itself() {
            return Why::default();
        }
        if other.settings.scenario.as_ref().is_some_and(|scenario| scenario.serial.is_some()) {
            return Comparison { failing: self, passing, from: 0 }.overlap();
        }
        let is_gone = |fact| self.execution.has(fact) && !passing.execution.has(fact);
        let (has_order, has_seed) =
            (other.settings.explorer == schedule.settings.explorer, other.seed == schedule.seed);
        let removed = self.execution.taken.get(passing.execution.taken.len()..).unwrap_or_default();
        let comparison = Comparison { failing: self, passing, from: 0 };
        let (condition, difference) = match removed {
            _ if other == schedule => {
                ("if one `select!` polls its branches in another order".to_owned(), comparison.other_branch())
            }
            _ if has_seed
                && other.settings.incident.is_some()
                && let Some(faults @ [_, ..]) = schedule.injections().get(other.injections().len()..) =>
            {
                (without(faults), None)
            }
            _ if is_gone(Fact::IsConverted.name()) => ("on one thread".to_owned(), None),
            _ if other.settings.processors() != schedule.settings.processors() => {
                (format!("with {} processors", other.settings.processors()), comparison.divergence())
            }
            _ if is_gone(Fact::Crashes.name()) => ("without the crash".to_owned(), None),
            [first, later @ ..] if other.settings == schedule.settings && has_seed => {
                let comparison = Comparison { from: first.step, ..comparison };
                let (swap, divergence) = (|| comparison.swap(Level::OtherTask), || comparison.divergence());
                let condition = match later {
                    [] if passing.execution.taken.iter().all(|it| it.effect != first.effect) => {
                        format!("without the {}", first.effect)
                    }
                    [] => format!("without the last {}", first.effect),
                    _ => format!("without the {}", super::deviations(removed)),
                };
                match first.effect {
                    // The fault or the stale read is the difference.
                    Effect::Fault | Effect::StaleRead => (condition, None),
                    Effect::Delay if !self.execution.has(Fact::Cancels) => (condition, swap().or_else(divergence)),
                    _ => (condition, divergence().or_else(swap)),
                }
            }
            [] if has_order
                && has_seed
                && self.execution.timeline.is_empty()
                && other.deviations.len() == schedule.deviations.len() + 1
                && let Some(delay) = passing.lines.iter().rfind(|line| line.event.kind == Kind::Deviation) =>
            {
                let comparison = Comparison { from: delay.event.step, ..comparison };
                let preposition = if delay.near.is_some() { "" } else { " at" };
                let at = passing.place(delay).map_or_else(String::new, |place| format!("{preposition} {place}"));
                (
                    format!("if {} is delayed{at}", delay.event.task),
                    comparison.swap(Level::OtherTask).or_else(|| comparison.divergence()),
                )
            }
            // In a cluster, another seed or explorer changes almost everything, so no single difference is the cause.
            _ if !self.execution.timeline.is_empty() => return Why::default(),
            _ if has_order && other.deviations.is_empty() && !other.settings.explorer.is_random() => {
                // The seed also changes each `select!` that does not matter.
                let difference = comparison.divergence().filter(|_| !self.execution.has(Fact::Selects));
                (format!("with {} (seed {})", self.seeded_choices(), other.seed), difference)
            }
            _ => match comparison.swap(Level::Direct) {
                Some(swap) => ("with another order of its tasks".to_owned(), Some(swap)),
                None => return Why::default(),
            },
        };
        let is_in_set_up = |at: &usize| self.lines[*at].event.step <= self.set_up();
        let mut why = difference.filter(|why| !why.failing.iter().any(is_in_set_up)).unwrap_or_default();
        why.rows.insert(0, Row::sentence("why: ", format!("{} {condition}", self.good_end())));
        why
    }

    /// What the passing neighbour of this story shows. A trial does not run the rest of its test.
    fn good_end(&self) -> &'static str {
        if self.execution.damage.is_some() { "the files are right" } else { "the test passes" }
    }

    /// A schedule without a data race only hides that race. The report of an interrupted command names the interruption already.
    fn explains_itself(&self) -> bool {
        self.execution.failure() == Some(Failure::DataRace)
            || self.execution.runs.as_ref().is_some_and(|runs| runs.trouble != Trouble::Copy)
    }

    /// The `why:` of a cluster whose failure needs several faults. `without` says how the `schedule` ends without each of them.
    pub(super) fn conditions(&self, schedule: &Schedule, without: &[Without]) -> Option<Vec<Row>> {
        let of_fault = |fault: &Injection| {
            format!("the {} at {} ms", fault_name(fault).split_once(' ').unwrap_or_default().1, fault.at)
        };
        let deviations =
            self.lines.iter().filter(|line| line.event.kind == Kind::Deviation && !schedule.deviations.is_empty());
        let of_deviation = |line: &Line<'_>| {
            format!("{} {}{}", line.task, line.text, self.place(line).map_or_default(|it| format!(", at {it}")))
        };
        let names: Vec<String> =
            schedule.injections().iter().map(of_fault).chain(deviations.map(of_deviation)).collect();
        let needed: Vec<_> =
            names.iter().zip(without).filter(|(_, without)| **without != Without::FailsAlike).collect();
        if needed.len() < 2 || names.len() != without.len() || !self.is_about_hosts() {
            return None;
        }
        let row = |(name, without): (&String, &Without)| {
            Row::verbatim(format!(
                "  {name}{}",
                if *without == Without::Passes { "" } else { " (without this, it does not pass either)" }
            ))
        };
        Some(
            [Row::verbatim("why: the failure needs all of these, and the test passes without any one:")]
                .into_iter()
                .chain(needed.into_iter().map(row))
                .collect(),
        )
    }

    /// The last step before `explore_from_here`, or 0.
    fn set_up(&self) -> u32 {
        self.execution.value(Fact::SkipsSetUp).unwrap_or(0)
    }

    /// What another seed changes in this test.
    fn seeded_choices(&self) -> String {
        let has = |fact: Fact| self.execution.has(fact);
        // A test with timers reads the clock for those.
        let is_random = has(Fact::DrawsRandom) || has(Fact::ReadsClock) && !has(Fact::UsesTime);
        if is_random && !has(Fact::DrawsHashKeys) && !has(Fact::HasRuntime) {
            return "other random numbers".to_owned();
        }
        let selects = self.events.iter().filter(|event| event.kind == Kind::Selects).count();
        let random = is_random.then_some(", or other random numbers");
        let others: String = random
            .into_iter()
            .chain((selects > 1).then_some(", or other orders in several polls of `select!`"))
            .collect();
        format!("another order of its `HashMap`s and `HashSet`s{others}")
    }

    /// The accesses in their order, each with its identity.
    fn accesses(&self) -> Vec<(Identity<'a>, Located<'a>)> {
        let (lines, mut counts) = (self.lines.iter().enumerate(), HashMap::new());
        let mut accesses: Vec<_> =
            lines.flat_map(|(at, line)| line.accesses.iter().map(move |event| (*event, at))).collect();
        accesses.sort_by_key(|(event, _)| event.step);
        let identify = |(event, line): Located<'a>| {
            let key = (self.lines[line].task, self.execution.stack(event), event.site.own, event.text.as_str());
            ((key, *counts.entry(key).and_modify(|count| *count += 1).or_insert(0)), (event, line))
        };
        accesses.into_iter().map(identify).collect()
    }

    fn level(&self, access: &Event) -> Level {
        let call = self.calls.of(access);
        match call.callee {
            _ if access.exchange.connection > 0 || access.address == FILES => Level::Statement,
            _ if call.own.is_empty() => Level::OtherTask,
            Callee::Resource | Callee::Lock => Level::Direct,
            _ => Level::Dependency,
        }
    }

    /// A line as a sentence, with the place of one of its events.
    fn sentence(&self, (event, line): Located<'_>) -> String {
        let (line, call) = (&self.lines[line], self.calls.of(event));
        let (text, place) = match line.event.kind {
            _ if is_request(line) => {
                (format!("sends {} on connection {}", line.text, event.exchange.connection), self.place(line))
            }
            kind if kind.is_operation() && !line.drops_future => {
                let name = if call.name.is_empty() { &line.text } else { &call.name };
                (
                    format!("calls {}{}", self.placed(name, line), line.files()),
                    place(&self.names, first_line(&call.own), Within::of(event, &call).as_slice()),
                )
            }
            _ => (line.action().to_string(), self.place(line)),
        };
        format!("{} {text}{}", line.task, place.map_or_else(String::new, |place| format!(", at {place}")))
    }
}

/// Whether one pair of swapped accesses reads the contents of a file, where an `earlier` pair only looks at a file's metadata.
fn says_more(pair: [Located<'_>; 2], earlier: [Located<'_>; 2]) -> bool {
    let has = |pair: [Located<'_>; 2], action| pair.iter().any(|(event, _)| event.file.action == action);
    has(pair, FileAction::Reads) && has(earlier, FileAction::LooksUp)
}

impl<'a> Comparison<'_, 'a> {
    fn contrast(&self, here: Option<usize>, instead: usize) -> Why {
        let other = self.passing.lines[instead].event;
        let text = here.map_or_else(
            || format!("{} is still delayed when the test fails", other.task),
            |at| self.failing.sentence((self.failing.lines[at].event, at)),
        );
        let rows = vec![
            Row::sentence("  here:     ", text),
            Row::sentence("  instead:  ", self.passing.sentence((other, instead))),
        ];
        Why { rows, failing: Vec::from_iter(here), passing: vec![instead] }
    }

    /// How a race differs from a serial order of its calls.
    fn overlap(&self) -> Why {
        let mut why = self.swap(Level::Dependency).or_else(|| self.divergence()).unwrap_or_default();
        why.rows.insert(0, Row::sentence("why: ", "the outcome differs if each call ends before the next one begins"));
        why
    }

    /// The poll of a `select!` that begins with another branch. If it also takes another one, that says more.
    fn other_branch(&self) -> Option<Why> {
        let stories = [self.failing, self.passing];
        let [failing, passing] =
            stories.map(|it| it.lines.iter().enumerate().filter(|(_, line)| line.event.kind == Kind::Selects));
        let ((here, _), (instead, _)) = failing.zip(passing).find(|(here, instead)| here.1.text != instead.1.text)?;
        let taken = |story: &Story<'_>, poll: usize| {
            let is_same_select = |line: &Line<'_>| {
                matches!(line.event.kind, Kind::Selects | Kind::Branch)
                    && line.event.task == story.lines[poll].event.task
                    && story.place(line) == story.place(&story.lines[poll])
            };
            let next = poll + 1 + story.lines[poll + 1..].iter().position(is_same_select)?;
            (story.lines[next].event.kind == Kind::Branch).then_some(next)
        };
        let differ =
            |(here, instead): &(usize, usize)| self.failing.lines[*here].text != self.passing.lines[*instead].text;
        let (here, instead) =
            taken(self.failing, here).zip(taken(self.passing, instead)).filter(differ).unwrap_or((here, instead));
        Some(self.contrast(Some(here), instead))
    }

    /// Two conflicting accesses that come in the other order: the first such pair of the highest level, which is at `least` this one.
    fn swap(&self, least: Level) -> Option<Why> {
        let passing = self.passing.accesses().into_iter().enumerate();
        let passing: HashMap<_, _> =
            passing.map(|(position, (identity, (_, line)))| (identity, (position, line))).collect();
        let (mut uses, mut best) = (HashMap::<Object, Vec<(Located<'_>, bool, (usize, usize))>>::new(), None);
        let task = |(_, line): Located<'_>| self.failing.lines[line].task;
        let from = self.from.max(self.failing.set_up() + 1);
        for (identity, second @ (event, _)) in self.failing.accesses() {
            let Some(there) = passing.get(&identity).copied().filter(|_| event.step >= from) else { continue };
            // A read lock changes the word of its lock, but the order of two readers does not matter.
            let call = self.failing.calls.of(event);
            let is_reader = call.is_of("ReadGuard") || call.is_of("RwLock") && call.method().contains("read");
            for (object, changes) in objects(event).map(|(object, changes)| (object, changes && !is_reader)) {
                if matches!(object, Object::Connection(_) | Object::Memory(..=SOCKETS)) {
                    continue;
                }
                let earlier = uses.entry(object).or_default();
                let rivals = earlier.iter().rev().take(RIVALS_MAX).filter(|(it, ..)| task(*it) != task(second));
                let swapped = rivals.filter(|(_, has_changed, other)| (changes || *has_changed) && *other > there);
                // A read that sees another value says more than the order of two writes. Of the reads of a file, one of its contents
                // says more than one of its metadata.
                let is_lookup = |(event, _): &Located<'_>| event.file.action == FileAction::LooksUp;
                if let Some((first, _, other)) =
                    swapped.min_by_key(|(it, has_changed, _)| (*has_changed, is_lookup(it)))
                    && let level = self.failing.level(first.0).min(self.failing.level(event))
                    && best.map_or(level >= least, |(best, pair, _)| {
                        level > best || level == best && says_more([*first, second], pair)
                    })
                {
                    best = Some((level, [*first, second], [there.1, other.1]));
                }
                earlier.push((second, changes, there));
            }
        }
        let (_, pair, passing) = best?;
        let [first, second] = pair.map(|access| self.failing.sentence(access));
        let rows = [
            Row::sentence("  here:     ", first),
            Row::sentence("  and then: ", second),
            Row::sentence("  instead:  ", "these two come in the other order"),
        ];
        Some(Why { rows: rows.into(), failing: pair.map(|(_, line)| line).into(), passing: passing.into() })
    }

    /// The first line at which a task does something else in the user's code, or else the line that a delayed task never gets to.
    fn divergence(&self) -> Option<Why> {
        let key = |line: &Line<'a>| (line.event.task.as_str(), line.text.clone(), first_line(&line.frames));
        // Whether a line is shown depends on the rest of its execution, so a line counts if either story shows it.
        let is_shown = |line: &&Line<'_>| {
            line.weight > Weight::Hidden && !line.frames.is_empty() && (line.drops_future || !line.call.is_drop)
        };
        let shown: HashSet<_> =
            self.failing.lines.iter().chain(&self.passing.lines).filter(is_shown).map(key).collect();
        let counts = |line: &Line<'a>| {
            let is_news = !matches!(line.event.kind, Kind::Deviation | Kind::Starves | Kind::Blocks | Kind::Wakes)
                && !line.event.kind.is_evidence()
                && !line.is_resumed;
            is_news && line.event.step >= self.from && shown.contains(&key(line))
        };
        let [failing, passing] = [self.failing, self.passing].map(|story| {
            let mut tasks = HashMap::<&str, Vec<_>>::new();
            for (at, line) in story.lines.iter().enumerate().filter(|(_, line)| counts(line)) {
                tasks.entry(&line.event.task).or_default().push((key(line), at));
            }
            for lines in tasks.values_mut() {
                lines.dedup_by(|a, b| a.0 == b.0);
            }
            tasks
        });
        let first_difference = |(task, lines): (&&str, &Vec<(_, usize)>)| {
            lines
                .iter()
                .zip(passing.get(task)?)
                .find(|(here, instead)| here.0 != instead.0)
                .map(|(here, instead)| (here.1, instead.1))
        };
        // That the test fails is no explanation.
        let guard = self.failing.guard();
        let is_cause = |(here, instead): &(usize, usize)| {
            let events = [self.failing.lines[*here].event, self.passing.lines[*instead].event];
            events.iter().all(|event| event.kind != Kind::Panic)
                && guard.is_none_or(|guard| events[0].step < guard.step)
        };
        if let Some((here, instead)) = failing.iter().filter_map(first_difference).filter(is_cause).min() {
            return Some(self.contrast(Some(here), instead));
        }
        let delay = self.failing.events.iter().rfind(|event| event.kind == Kind::Deviation)?;
        let mut later = self.failing.events.iter().rev().take_while(|event| event.kind != Kind::Deviation);
        let goes_on = later.any(|event| event.task == delay.task && event.kind != Kind::Waits);
        let is_shown = |at: &usize| (Weight::Context..Weight::Decision).contains(&self.passing.lines[*at].weight);
        let next = passing.get(delay.task.as_str()).filter(|_| !goes_on)?.iter().map(|(_, at)| *at).filter(is_shown);
        next.min_by_key(|at| self.passing.lines[*at].weight == Weight::Context).map(|next| self.contrast(None, next))
    }
}
