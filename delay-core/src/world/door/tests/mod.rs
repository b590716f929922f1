//! The access test: what a rule touches is what the engine thinks it touches. Pairs of ops of two tasks are tried on random states.

mod program;

use crate::{
    random::SplitMix64,
    world::{
        assume::Use,
        cell::{Effects, Meaning, Verb, spy},
        op::{MailboxOp, Op, Place, TaskOp, Ticket},
        record::undo::Undo,
        rules::shared::Wait,
    },
};
use program::{Program, QUEUED, Ran};
use std::collections::BTreeSet;

const SEEDS: u64 = 30_000;

macro_rules! law {
    ($holds:expr, $($what:tt)*) => {
        if !$holds {
            return Err(format!($($what)*));
        }
    };
}

fn reports_change(ran: &Ran, cell: usize) -> bool {
    ran.reports.iter().any(|(of, report)| *of == cell && report.source.1.meaning().effects != Effects::NONE)
}

/// The laws of one op.
fn run(program: &mut Program, task: usize, op: Op) -> Result<Option<Ran>, String> {
    let Some(ran) = program.run(task, op) else { return Ok(None) };
    for cell in &ran.changed {
        law!(reports_change(&ran, *cell), "(a) {op:?} changes cell {cell}, and reports no change of it");
    }
    law!(!ran.has_changed_outside, "(a) {op:?} changes a field that is no cell");
    law!(program.is_current(), "(a) after {op:?} a waiter was not woken, or a print is not dirty");
    let concerns_others = ran.seen.iter().any(Option::is_some)
        || matches!(op, Op::Task(other, TaskOp::GiveUp(_)) if other != program.tasks[task]);
    law!(!concerns_others || !ran.reports.is_empty(), "(b) {op:?} concerns other tasks, and reports nothing");
    Ok(Some(ran))
}

/// The uses that an op has put into the table of races; none if it commutes with nothing.
fn uses(ran: &Ran) -> Option<Vec<(Place, u8, Use)>> {
    let mut uses = Vec::new();
    for (_, spy::Report { source: (_, verb), place, aspect, .. }) in &ran.reports {
        let meaning = Some(verb.meaning()).filter(|meaning| !meaning.is_alone)?;
        let own = meaning.races.into_iter().chain(meaning.for_movers).map(|how| (*aspect, how));
        uses.extend(own.chain(meaning.also).map(|(aspect, how)| (*place, aspect, how)));
    }
    Some(uses)
}

fn races(first: &Ran, later: &Ran) -> bool {
    let (Some(first), Some(later)) = (uses(first), uses(later)) else { return true };
    first.iter().any(|one| later.iter().any(|other| (one.0, one.1) == (other.0, other.1) && one.2.races_with(other.2)))
}

fn check(seed: u64) -> Result<(), String> {
    let mut random = SplitMix64::new(seed);
    let [mut one, mut other] = [(); 2].map(|()| Program::at_random(seed));
    for _ in 0..random.below(9) {
        let task = random.below(Program::TASKS);
        if let Some(op) = one.draw(task, &mut random) {
            run(&mut one, task, op)?;
            other.run(task, op);
        }
    }
    let first = random.below(Program::TASKS);
    let second = (first + 1 + random.below(Program::TASKS - 1)) % Program::TASKS;
    let (Some(x), Some(y)) = (one.draw(first, &mut random), one.draw(second, &mut random)) else { return Ok(()) };

    let before = one.world.fingerprint();
    one.world.undo(Undo::Begin);
    let has = one.has.clone();
    one.run(first, x);
    one.world.undo(Undo::StepBack);
    one.world.undo(Undo::Forget);
    one.has = has;
    law!(one.world.fingerprint() == before && one.is_current(), "(d) {x:?} is not taken back");

    let (x_first, y_later) = (run(&mut one, first, x)?, run(&mut one, second, y)?);
    let Some(y_first) = run(&mut other, second, y)? else { return Ok(()) };
    let x_later = run(&mut other, first, x)?;
    let has_read = |ran: &Ran| ran.reports.iter().any(|(cell, _)| y_first.changed.contains(cell));
    // What takes an op away from its task, or drops the task, is ordered by the search itself.
    let takes_away = |op| matches!(op, Op::Task(_, TaskOp::Abort | TaskOp::GiveUp(_)) | Op::Node(..));
    match (&x_first, &x_later) {
        (None, Some(later)) => {
            let is_met = later.reports.iter().any(|(cell, _)| reports_change(&y_first, *cell));
            law!(is_met || takes_away(y), "(b) {x:?} waits for {y:?}, and reports no cell that it changes");
        }
        (Some(first), None) => {
            let is_news = matches!(first.op, Op::Shared(_, op) if op.waits() == Some(Wait::News));
            law!(!is_news, "(c) {y:?} makes {x:?} wait again, so it does not wait for `News`");
        }
        (Some(first), Some(later)) if !has_read(first) => {
            law!(
                first.seen == later.seen && first.written == later.written,
                "(b) {x:?} depends on {y:?} by a cell that it does not report"
            );
        }
        _ => {}
    }
    let Some(x_first) = x_first.filter(|_| !takes_away(x) && !takes_away(y)) else { return Ok(()) };
    let has_movers = one.world.ledger.assumptions.has_movers();
    let Some(y_later) = y_later else {
        law!(!has_movers || races(&x_first, &y_first), "(c) {x:?} makes {y:?} wait, and they do not race");
        return Ok(());
    };
    let Some(x_later) = x_later else { return Ok(()) };
    let commute = (&x_first.seen, &y_later.seen) == (&x_later.seen, &y_first.seen)
        && one.world.fingerprint() == other.world.fingerprint();
    if commute { Ok(()) } else { check_order(&x_first, &y_first, &y_later, has_movers) }
}

/// The laws of two ops that do not commute.
fn check_order(x_first: &Ran, y_first: &Ran, y_later: &Ran, has_movers: bool) -> Result<(), String> {
    let (x, y) = (x_first.op, y_first.op);
    let ends_step = |meaning: Meaning| meaning.commits || meaning.is_alone || meaning.races.is_some();
    let ends_step = x_first.reports.iter().any(|(_, report)| ends_step(report.source.1.meaning()));
    // A monitor is told in the step that it watches, and the destructor of a result reports its own ops.
    let belongs_to_step = matches!(x_first.op, Op::Monitor(_) | Op::Task(_, TaskOp::AbandonResult));
    law!(ends_step || belongs_to_step, "(c) {x:?} does not commute with a later {y:?}, and commits nothing");
    if has_movers {
        // A give only spares a request its time in the queue. And a wait for room begins its step, and is never a mover.
        if y_first.seen == QUEUED || matches!(x_first.op, Op::Mailbox(_, MailboxOp::Reserve)) {
            return Ok(());
        }
        law!(races(x_first, y_later), "(c) {x:?} does not race with a later {y:?}, and they do not commute");
    } else if let (Some(first), Some(later)) = (&x_first.accesses, &y_later.accesses) {
        let depends = first.iter().any(|access| {
            later.iter().any(|other| {
                access.is_dependent_on(other) || access.message.is_some() && access.message == other.message
            })
        });
        law!(depends, "(c) {x:?} and {y:?} are independent, and do not commute");
    }
    Ok(())
}

#[test]
fn rules_touch_what_they_report() {
    for seed in 0..2_000 {
        assert_eq!(check(seed), Ok(()), "a verb promises too much, or a field is no cell; try `read` and `write`");
    }
}

#[test]
#[ignore = "long tier"]
fn rules_touch_what_they_report_and_no_report_can_be_spared() {
    let mut sources = BTreeSet::new();
    let (mut problems, no_handle) = (BTreeSet::new(), format!(", ticket: {:?}", Ticket::NONE));
    for seed in 0..SEEDS {
        problems.extend(check(seed).err().map(|problem| problem.replace(&no_handle, "")));
        sources.append(&mut program::SOURCES.take());
    }
    assert!(
        problems.is_empty(),
        "a verb promises too much, or a field is no cell; try `read` and `write`: {problems:#?}"
    );
    let unused: Vec<_> = Verb::ALL.iter().filter(|verb| sources.iter().all(|(_, used)| used != *verb)).collect();
    assert!(unused.is_empty(), "no op of `program.rs` reports {unused:?}");
    let fails = |source, seed| {
        spy::TAKEN_OUT.set(source);
        check(seed).is_err()
    };
    sources.retain(|source| !(0..10 * SEEDS).any(|seed| fails(Some(*source), seed) && !fails(None, seed)));
    assert!(sources.is_empty(), "the laws hold without these reports: {sources:#?}");
}
