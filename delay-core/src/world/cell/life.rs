//! The [cells](super) of a task that other tasks can see: how far it has come, and whether it was aborted.

use super::{Cx, Look, Var, verb::Verb};
use crate::world::{
    assume::aspect::{CONTENTS, HANDLES},
    record::access::Kind,
};

/// How far a task has come.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Hash)]
pub enum Status {
    /// Not spawned in this execution.
    #[default]
    Absent,
    Live,
    Finished,
    /// The task was aborted and dropped.
    Cancelled,
}

impl Status {
    pub fn is_over(self) -> bool {
        matches!(self, Self::Finished | Self::Cancelled)
    }
}

pub(in crate::world) type Life = Var<Status>;

impl Life {
    #[inline]
    pub(in crate::world) fn spawn(&mut self, cx: &mut Cx<'_>) {
        cx.report(self, CONTENTS, Verb::Spawn);
        *self.open() = Status::Live;
    }

    #[inline]
    pub(in crate::world) fn end(&mut self, status: Status, cx: &mut Cx<'_>) {
        cx.report(self, CONTENTS, Verb::End);
        *self.open() = status;
    }

    #[inline]
    pub(in crate::world) fn join(&self, cx: &mut Cx<'_>) -> Status {
        cx.report(self, CONTENTS, Verb::Join);
        *self.peek()
    }

    #[inline]
    pub(in crate::world) fn glance(&self, cx: &mut Cx<'_>) -> Status {
        cx.report(self, CONTENTS, Verb::Glance);
        *self.peek()
    }

    pub(in crate::world) fn forgo(&self, cx: &mut Cx<'_>) {
        cx.report(self, CONTENTS, Verb::Forgo);
    }

    /// For the readiness of a join.
    #[inline]
    pub(in crate::world) fn has_ended(&self, look: &mut Look) -> bool {
        look.at(CONTENTS, Kind::Look);
        *self.peek() != Status::Live
    }
}

pub(in crate::world) type Aborted = Var<bool, HANDLES>;

impl Aborted {
    /// An abort is asked for. Returns whether it is the first.
    pub(in crate::world) fn is_first(&self, cx: &mut Cx<'_>) -> bool {
        cx.report(self, HANDLES, Verb::Abort);
        !self.peek()
    }

    /// The abort takes effect, and the task's fingerprint becomes dirty.
    pub(in crate::world) fn set(&mut self, cx: &mut Cx<'_>) {
        self.conflict(cx);
        *self.open() = true;
    }

    /// Another task drops one of its futures.
    pub(in crate::world) fn take_away(&self, cx: &mut Cx<'_>) {
        cx.report(self, HANDLES, Verb::TakeAway);
    }
}
