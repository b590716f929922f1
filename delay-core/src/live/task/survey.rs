//! What has to be known of tasks before their steps are split: which depend on their thread, and which futures are polled in random order.
//!
//! All tasks share one thread's thread-locals. A task that changes one, performs an op and changes it back (`task_local!`, a borrowed
//! `RefCell`) would show its value to others if it were interrupted there.
//!
//! Tasks cannot get copies of the thread-locals, because their bytes may own memory. So the survey compares those bytes
//! before, during and after each poll.

use super::context::Context;
use crate::{ids::Process, live::native::platform::thread_locals, world::op::Op};
use delay_formats::{
    settings::splits::{Class, Origin, Splits},
    site::Site,
};
use std::collections::{BTreeMap, BTreeSet};

/// What is noted of executions without splits.
#[derive(Debug, Default)]
pub(crate) struct Survey {
    /// The thread-locals when the poll began, and which words differed from that at an op.
    before: Vec<usize>,
    changed: BTreeSet<usize>,
    /// Of each task, its futures in the order of their first polls.
    pub(crate) polled: BTreeMap<Process, Vec<(Op, Site)>>,
    pub(crate) found: Splits,
    /// A task that may move to another thread has left thread-locals changed.
    pub(crate) changes_locals: bool,
}

impl Context {
    /// A poll begins.
    #[cold]
    pub fn survey_start(&mut self) {
        if let Some(survey) = &mut self.survey {
            survey.before = thread_locals();
            survey.changed.clear();
        }
    }

    /// The actor could be interrupted here.
    #[cold]
    pub(crate) fn survey_point(&mut self) {
        if let Some(Survey { before, changed, .. }) = &mut self.survey {
            let now = thread_locals();
            if now != *before {
                changed.extend((0..before.len()).filter(|at| before[*at] != now[*at]));
            }
        }
    }

    /// The actor polls a future for the first time.
    #[cold]
    pub(crate) fn survey_poll(&mut self, op: Op, site: Site) {
        self.survey_point();
        if let Some(survey) = &mut self.survey {
            survey.polled.entry(self.world.actor()).or_default().push((op, site));
        }
    }

    /// The poll has returned.
    #[cold]
    pub fn survey_end(&mut self) {
        let is_apart = self.is_apart();
        let Some(Survey { before, changed, changes_locals, .. }) = &mut self.survey else { return };
        let (after, actor, splits) = (thread_locals(), self.world.actor(), &self.world.ledger.assumptions.splits);
        let may_move = actor != Process::BODY && !splits.is_current_thread() && !self.world.task(actor).is_thread();
        *changes_locals |= may_move && *before != after;
        // A poll with thread-locals of its own shows them to nobody.
        if is_apart || splits.lacking().watches_memory() {
            return;
        }
        if changed.iter().any(|at| before[*at] == after[*at]) {
            self.pin(self.origin());
        }
    }

    /// Tasks that are spawned there depend on their thread.
    pub fn pin(&mut self, origin: Origin) {
        if !self.threads.pinned.contains(&origin) {
            self.threads.pinned.push(origin);
        }
        if let Some(survey) = &mut self.survey {
            survey.found.insert(Class::Pinned.at(origin));
            // Else what it spawns would be polled while a `select!` of it waits for its choice.
            survey.found.insert(Class::Start.at(origin));
        }
    }

    /// The actor registers a monitor or an invariant, which must not miss what tasks spawned before it do.
    pub fn specifies(&mut self) {
        let origin = self.origin();
        if let Some(survey) =
            self.survey.as_mut().filter(|_| self.world.choices() == 0 && self.world.state.tasks.present().len() > 1)
        {
            survey.found.insert(Class::SetUp.at(origin));
        }
    }
}
