//! Spin loops. Each read makes a history longer, so a loop that waits by reading would have no end of states.
//!
//! A round ends at `spin_loop` or `yield_now`. After a round that has changed nothing and seen nothing new, the loop runs on alone. If it
//! is still going after [`SPINS_MAX`] rounds, it blocks until something that it reads changes. If it ends before, orders were
//! left out: the search begins anew with [`Class::Spin`] at that place.

use super::{
    block,
    gate::{state_of, within},
};
use delay_core::{
    ids::Object,
    live::context::Context,
    world::op::{Hint, Op, OwnOp, Turn},
};
use delay_formats::{
    event::Verb,
    hash::Fingerprint,
    limits::SPINS_MAX,
    settings::splits::{Class, Origin},
    site::Site,
};
use std::{mem, thread};

/// The maximum number of different reads in a loop that is recognised as spinning.
const READS_MAX: usize = 64;
/// The maximum number of reads and pauses in one round of such a loop.
const REPEATS_MAX: usize = 1 << 12;

/// Lets others move now and then, so that a loop of any kind has steps that can be counted.
fn take_turns(site: Site) {
    let is_due = within(Context::is_due_to_yield);
    if is_due && !thread::panicking() {
        block::on(&[Op::Turn(Turn::Yield)], site);
    }
}

/// Whether the op is a read of a loop that runs on alone.
pub(super) fn before_op(object: Option<Object>, site: Site) -> bool {
    take_turns(site);
    within(|context| {
        context.forget_older_reads();
        if context.threads.spins.alone.is_some() {
            let spin = context.spin();
            spin.repeats += 1;
            if spin.repeats > REPEATS_MAX || !spin.reads.iter().any(|read| (Some(read.0), read.1) == (object, site)) {
                context.stop_spinning();
            }
        }
        context.threads.spins.alone.is_some()
    })
}

pub(super) fn after_op(object: Object, site: Site, unchanged: Option<Fingerprint>) {
    within(|context| {
        let at = (context.polling.began, context.polling.ops);
        let spin = context.spin();
        let Some(found) = unchanged.filter(|_| spin.reads.len() < READS_MAX) else { return context.forget_reads() };
        (spin.at, spin.has_read) = (at, true);
        if !spin.reads.contains(&(object, site, found)) {
            spin.reads.push((object, site, found));
            spin.has_news = true;
        }
    });
}

/// A round of a loop is over.
pub(super) fn round(site: Site) {
    if !block::is_possible() {
        return;
    }
    block::meet_threads();
    if thread::panicking() {
        block::on(&[Op::Turn(Turn::Yield)], site);
        return;
    }
    let ops = within(|context| end_round(context, site));
    if ops.is_empty() {
        take_turns(site);
    } else {
        block::on(&ops, site);
        within(|context| {
            context.seat_spinner(false);
            context.forget_reads();
        });
    }
}

/// Returns what to block on, if anything.
fn end_round(context: &mut Context, site: Site) -> Vec<Op> {
    context.forget_older_reads();
    let Context { world, threads, polling, .. } = context;
    let spin = threads.spins.of.entry(world.actor()).or_default();
    if spin.reads.is_empty() {
        polling.ops += 1;
        return Vec::new();
    }
    if !mem::take(&mut spin.has_read) {
        // A pause within a round, unless it goes on and on: then the loop reads what the World does not see.
        spin.repeats += 1;
        if spin.repeats > REPEATS_MAX {
            context.forget_reads();
        }
        return Vec::new();
    }
    let is_current = spin.reads.iter().all(|(object, _, found)| state_of(world, *object).contents() == *found);
    world.apply(Op::Own(OwnOp::See(Fingerprint::default().with(u64::from(is_current)))), site);
    spin.repeats = 0;
    spin.rounds = if mem::take(&mut spin.has_news) { 0 } else { spin.rounds + 1 };
    let key = Class::Spin.at(Origin::of(site));
    if !is_current {
        context.forget_reads();
    } else if spin.rounds == SPINS_MAX {
        threads.spins.alone = None;
        context.record(site, |_| Verb::Spins);
        return context.seat_spinner(true);
    } else if spin.rounds == 1 && !world.apply(Op::Hint(Hint::Splits(key)), site).is_true() {
        threads.spins.alone = Some(key);
    }
    Vec::new()
}
