//! The keys of std's maps, where they follow the seed.
//!
//! On a machine no two maps have the same keys. Here they are a function of the task, and of how many maps it has made since it
//! began or passed a checkpoint, so the order of steps does not change them.
//!
//! A sharded map therefore uses the same locks in each execution.

use super::context::Context;
use crate::{ids::Process, live::native::platform, world::op::Hint};
use delay_formats::coverage::Corner;

/// How many maps each task has made.
#[derive(Default)]
pub(crate) struct Hashers(Vec<u64>);

impl Hashers {
    /// A task begins, perhaps again.
    pub(crate) fn forget(&mut self, task: Process) {
        self.0.get_mut(task.index()).map(std::mem::take);
    }

    fn made_by(&self, task: Process) -> u64 {
        self.0.get(task.index()).copied().unwrap_or(0)
    }
}

impl Context {
    /// A task is about to run with the present thread-locals.
    #[inline]
    pub(crate) fn seed_hashers(&self, task: Process) {
        if let Some(hashers) = &self.threads.hashers {
            let name = if task == Process::BODY { 0 } else { self.world.ledger.names.process_short(task) };
            platform::set_hasher_keys([self.seed.wrapping_add(hashers.made_by(task)), name]);
        }
    }

    /// Counts the maps of a task that has just run. std has added one to the first key for each map.
    #[inline]
    pub(crate) fn count_hashers(&mut self, task: Process) {
        let Some(hashers) = &mut self.threads.hashers else { return };
        let made = platform::hasher_keys().map(|[first, _]| first.wrapping_sub(self.seed));
        if let Some(made) = made.filter(|made| *made != hashers.made_by(task)) {
            hashers.0.resize(hashers.0.len().max(task.index() + 1), 0);
            hashers.0[task.index()] = made;
            self.meets(Corner::Hashed);
            self.hint(Hint::TellApart(task));
        }
    }

    /// The actor passes a checkpoint: what it does from here on must not depend on its past.
    pub fn restart_hashers(&mut self) {
        let task = self.world.actor();
        if self.threads.hashers.is_some() && self.polling.is_poll {
            self.count_hashers(task);
            self.threads.hashers.iter_mut().for_each(|hashers| hashers.forget(task));
            self.seed_hashers(task);
        }
    }
}
