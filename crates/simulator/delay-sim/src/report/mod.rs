//! Builds the reply that cargo-delay gets after an execution: the events for a report, or the deviations that the search may
//! try next. Start with [`replies`] in this file. `offers.rs` chooses the deviations.

mod branches;
mod nodes;
mod offers;
#[cfg(test)]
mod tests;

use crate::{
    devices::{Devices, handlers},
    history::{
        History,
        log::{ENTRIES_MAX, Entry},
    },
    scheduler::{Scheduler, programs, sleepers},
    wire::{End, Event, Fact, FileCall, Kind, Reply, ServerExchange, Totals, mix},
};
use offers::Offers;

/// The answer to the request.
pub(crate) fn replies(scheduler: &mut Scheduler, devices: &mut Devices) -> impl Iterator<Item = Reply> + use<> {
    judge(scheduler, devices);
    learn_from_log(scheduler);
    let of_entry =
        |entry: &Entry| mix(entry.step.into(), u64::from(entry.site.caller) << 32 | u64::from(entry.process));
    let is_in_any_execution = |entry: &&Entry| !entry.kind.is_narration();
    let digest = if scheduler.is_incident {
        scheduler.turns_digest
    } else {
        scheduler.history.log.entries.iter().filter(is_in_any_execution).map(of_entry).fold(0, mix)
    };
    // This list can hold a million events. Appending to it would double its capacity, and exhaust the simulator's heap.
    let mut from_log = if scheduler.limits.is_narrated {
        events(scheduler, devices)
    } else if scheduler.is_light {
        Vec::new()
    } else {
        Offers::new(scheduler).offers()
    };
    let activities = nodes::tell_of_nodes(scheduler, &devices.hosts, &mut from_log);
    let mut replies = devices.race.race_replies(scheduler, &devices.kernel);
    replies.extend(scheduler.delays.sweep.done.iter().copied().map(Reply::Swept));
    replies.extend(scheduler.history.taken.iter().cloned().map(Reply::Taken));
    replies.extend(scheduler.facts.all().map(Reply::Fact));
    let (steps, nanoseconds) =
        scheduler.cut_at.map_or((scheduler.steps, scheduler.clock.now()), |time| (scheduler.limits.steps, time));
    replies.push(Reply::Totals(Totals { steps, nanoseconds, digest }));
    from_log.into_iter().chain(activities.into_iter().map(Reply::Activity)).chain(replies)
}

/// Collects the facts that the history and the devices can tell only at the end.
fn judge(scheduler: &mut Scheduler, devices: &Devices) {
    devices.tasks.judge_panics(scheduler);
    devices.hosts.judge_exits(scheduler);
    devices.footprint.report(&scheduler.history.taken, &mut scheduler.facts);
    sleepers::races_with_background_timers(scheduler);
    let Scheduler { history: History { log, overlaps, io_errors, .. }, facts, schedule, end, .. } = scheduler;
    io_errors.judge_at_end(*end, facts);
    log.hand_over();
    if overlaps.mark_overlaps(log, &schedule.settings) {
        facts.learn(Fact::Overlaps);
    }
    if let Some(injector) = &devices.injector {
        injector.report(scheduler);
    }
    scheduler.facts.replace(Fact::AllowedFaults, scheduler.budgets.allowed_faults());
    scheduler.facts.replace(Fact::KernelWork, Some(scheduler.kernel_work).filter(|work| *work > 0));
    scheduler.facts.replace(Fact::OwnData, devices.servers.own_data());
    scheduler.facts.replace(Fact::Disposable, devices.servers.created.disposable());
    scheduler.facts.replace(Fact::Branches, Offers::new(scheduler).branches());
    scheduler.facts.replace(Fact::FaultPoints, devices.fault_points.fault_points(scheduler));
    scheduler.facts.replace(Fact::CrashPoints, devices.fault_points.crash_points(scheduler));
    scheduler.facts.replace(Fact::Conditions, devices.conditions.evaluations());
    if scheduler.budgets.states_environment() && devices.hosts.has_nodes() {
        scheduler.facts.learn(Fact::StatesEnvironment);
    }
    if scheduler.budgets.allows_wrong_clocks() {
        scheduler.facts.learn(Fact::AllowsWrongClocks);
    }
    if scheduler.deadlines().next().is_some() {
        scheduler.facts.learn(Fact::HasTimer);
    }
}

fn learn_from_log(scheduler: &mut Scheduler) {
    let needs_rival = programs::are_single_threaded(scheduler);
    let Scheduler { history: History { log, .. }, facts, .. } = scheduler;
    if log.entries.len() >= ENTRIES_MAX {
        facts.learn(Fact::IsTooLong);
    }
    let matters = |entry: &Entry| !needs_rival || entry.kind == Kind::Choice || entry.rival > 0;
    if log.entries[log.set_up..].iter().any(|entry| entry.alternatives > 0 && matters(entry)) {
        facts.learn(Fact::HasOrders);
    }
    if !log.panics.0.is_empty() {
        facts.set_once(Fact::Panic, &log.panics);
    }
}

/// The stacks and the events of a narrated execution. Each process that has not ended gets a last event, which says where it waits.
fn events(scheduler: &mut Scheduler, devices: &Devices) -> Vec<Reply> {
    if scheduler.end == End::Cut {
        scheduler.history.log.drop_repetitions();
    }
    if handlers::needs_names(scheduler) {
        scheduler.facts.learn(Fact::NamesHandlers);
    }
    let mut held = devices.tasks.workers.held_tasks(scheduler);
    for process in 0..scheduler.processes.len() {
        scheduler.current = process;
        let site = scheduler.me().site;
        if !scheduler.me().has_ended && site.caller != 0 {
            scheduler.note(Kind::Waits, site, 0, held.remove(&process).unwrap_or_default());
        }
    }
    let Scheduler { history: History { log, origins, .. }, processes, .. } = scheduler;
    let local_tasks = origins.local_task_names(&processes.iter().map(|it| it.name.as_str()).collect());
    let event = |entry: &Entry, text: Option<&String>, exchange: Option<&ServerExchange>| {
        let &Entry { kind, step, nth, label, visit, site, address, origin, .. } = entry;
        let process = processes[entry.process as usize].name.clone();
        let of_program = |task: u32| format!("{}{}", programs::split_name(&process).0, local_tasks[task as usize]);
        let task = origin.local_task.checked_sub(1).map_or_else(|| process.clone(), of_program);
        let (text, exchange, stack) =
            (text.cloned().unwrap_or_default(), exchange.cloned().unwrap_or_default(), origin.stack);
        Event {
            kind,
            step,
            process,
            task,
            nth,
            label,
            visit,
            site,
            address,
            stack,
            exchange,
            file: FileCall::default(),
            text,
        }
    };
    let logged = |(index, entry)| Event {
        file: log.file_calls.get(&index).copied().unwrap_or_default(),
        ..event(entry, log.texts.get(&index), log.exchanges.get(&index))
    };
    let mut events: Vec<Event> = log.entries.iter().enumerate().map(logged).collect();
    devices.handlers.rename(&log.entries, &mut events);
    let mut evidence = Vec::from_iter(&log.evidence);
    evidence.sort_by_key(|(position, ..)| *position);
    for (position, entry, text) in evidence.into_iter().rev().filter(|(position, ..)| *position <= log.entries.len()) {
        events.insert(*position, event(entry, Some(text), None));
    }
    origins.stacks().chain(events.into_iter().map(Reply::Event)).collect()
}
