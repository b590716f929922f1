//! Finds the memory that tasks share, and the memory for which a delayed task races.

use super::calls::Call;
use delay_sim::wire::{Event, Kind, SOCKETS};
use std::{
    collections::{HashMap, HashSet},
    rc::Rc,
};

/// How many operations of a delayed task, before and after the delay, show what it races for.
const NEAR: u32 = 6;

pub(super) struct Contention {
    /// The addresses that two tasks use and one changes.
    pub(super) shared: HashSet<usize>,
    /// The shared addresses that a task uses next to its delay. Also those that its interrupted call has changed, and that another
    /// task uses during the delay.
    pub(super) contested: HashSet<usize>,
}

pub(super) fn is_access(event: &Event, call: &Call) -> bool {
    matches!(event.kind, Kind::Read | Kind::Write) && event.address != 0 && !call.is_bookkeeping && !call.is_timer
}

impl Contention {
    pub(super) fn of(events: &[(&Event, Rc<Call>)]) -> Self {
        let accesses: Vec<&Event> =
            events.iter().filter(|(event, call)| is_access(event, call)).map(|it| it.0).collect();
        let mut uses = HashMap::new();
        for event in &accesses {
            let (first, has_others, is_written) = uses.entry(event.address).or_insert((&event.task, false, false));
            *has_others |= **first != event.task;
            *is_written |= event.kind == Kind::Write;
        }
        let is_shared = |(address, (_, has_others, is_written))| (has_others && is_written).then_some(address);
        let shared: HashSet<usize> = uses.into_iter().filter_map(is_shared).collect();
        // A request that is held back races for the server's data, and not for the memory of its client.
        let delays = events.iter().filter(|(it, _)| it.kind == Kind::Deviation && it.exchange.connection == 0);
        let contested = delays.flat_map(|(delay, _)| contested_at(delay, &accesses));
        Self { contested: contested.filter(|address| *address > SOCKETS && shared.contains(address)).collect(), shared }
    }
}

fn contested_at(delay: &Event, accesses: &[&Event]) -> Vec<usize> {
    let is_own = |event: &&&Event| event.task == delay.task;
    let is_near = |it: &&&Event| delay.nth.abs_diff(it.nth) <= NEAR && (delay.site.own == 0 || it.site.own != 0);
    let (before, after) = accesses.split_at(accesses.partition_point(|event| event.step <= delay.step));
    let call = before.iter().rev().take_while(|it| is_own(it) && it.site.own == delay.site.own);
    let changed: HashSet<usize> = call.filter(|it| it.kind == Kind::Write).map(|it| it.address).collect();
    let meanwhile = after.iter().take_while(|it| !is_own(it)).filter(|it| changed.contains(&it.address));
    accesses.iter().filter(is_own).filter(is_near).chain(meanwhile).map(|event| event.address).collect()
}
