//! The task that stands still the longest. It costs a delay for each timer of the others, none of which tells that on its own.

use delay_core::{
    ids::Process,
    live::{Live, Status, event::Event},
};
use std::{collections::BTreeMap, time::Duration};

/// Time passes at least so often in a stall. One early timer is plain from its delay.
const TICKS_MIN: u32 = 2;

/// A task could move, and does not.
#[derive(Clone, Debug)]
pub struct Stall {
    /// Its name.
    pub process: String,
    /// The virtual time that passes meanwhile.
    pub lasts: Duration,
    /// Its last event before that.
    pub after: Option<Event>,
    /// Its next one.
    pub before: Option<Event>,
}

impl Stall {
    /// Executes the path of `live` again, which has these events.
    pub(super) fn longest(live: &mut Live<'_>, events: &[Event]) -> Option<Self> {
        let (path, mut longest) = (live.path().to_vec(), None);
        // Of each task that could move: how often time has passed since, and how much.
        let mut waiting = BTreeMap::<Process, (u32, u64)>::new();
        live.restart();
        for choice in path {
            let state = &live.world().state;
            let (then, can_move) = (state.clock.now(), |task: &Process| state.alternatives_of(*task) > 0);
            if choice.process == Process::CLOCK {
                let tasks = state.tasks.present().iter().copied().filter(can_move);
                waiting = tasks.map(|task| (task, waiting.get(&task).copied().unwrap_or_default())).collect();
            }
            if live.status() != Status::Running || live.step(choice) == Status::Diverged {
                return None;
            }
            let world = live.world();
            waiting.remove(&world.actor());
            let passed = world.state.clock.now().saturating_sub(then);
            for (task, (ticks, nanos)) in waiting.iter_mut().take_while(|_| passed > 0) {
                (*ticks, *nanos) = (*ticks + 1, *nanos + passed);
                longest = longest.max((*ticks >= TICKS_MIN).then_some((*nanos, world.choices(), *task)));
            }
        }
        let (nanos, step, task) = longest?;
        let (earlier, later) = events.split_at(events.partition_point(|event| event.step < step));
        let process = live.label(task);
        let is_own = |event: &&Event| event.process == process;
        let (after, before) = (earlier.iter().rfind(is_own).cloned(), later.iter().find(is_own).cloned());
        Some(Self { process, lasts: Duration::from_nanos(nanos), after, before })
    }
}
