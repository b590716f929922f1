//! Notices an execution that restarts too often, and names the splits that avoid it.
//!
//! An execution restarts for each start or ready op that turns out to need a step of its own. That takes quadratic time where each
//! request has a task, or waits in a backlog. With the splits, those starts and ops are steps from the beginning.

use delay_core::{explorer::Event, live::Live};
use delay_formats::settings::splits::{Class, Splits};

/// The restarts that one execution may have.
pub(crate) const RESTARTS_MAX: u64 = 32;

/// The restarts of one execution.
#[derive(Debug)]
pub struct Restarts {
    /// The count of executions when this one began, and after its latest step.
    first: u64,
    latest: u64,
    needed: Splits,
}

impl Restarts {
    /// For the execution that has just begun.
    pub fn new(live: &Live<'_>) -> Self {
        Self { first: live.executions(), latest: live.executions(), needed: Splits::NONE }
    }

    /// Looks at the step that was just made. Returns the further splits, once there were too many restarts.
    pub fn check(&mut self, live: &Live<'_>) -> Option<&Splits> {
        if std::mem::replace(&mut self.latest, live.executions()) < self.latest {
            let (world, is_new) = (live.world(), |key: &_| !live.options().splits.contains(*key));
            let start = |event: &Event| match event {
                Event::Start(task) => Some(Class::Begin.at(world.task(*task).origin())),
                _ => None,
            };
            let mut keys: Vec<_> = world.events().iter().filter_map(start).filter(is_new).collect();
            if keys.is_empty() && !world.actor().is_environment() {
                keys.extend(Some(Class::Ready.at(world.task(world.actor()).origin())).filter(is_new));
            }
            for key in keys {
                self.needed.insert(key);
            }
        }
        (self.latest - self.first > RESTARTS_MAX && !self.needed.is_empty()).then_some(&self.needed)
    }
}
