//! The test's own function, as opposed to the tasks and threads that it starts.

use super::{Scheduler, programs::TEST};
use crate::history::BODY;

#[derive(Default)]
pub(crate) struct Body {
    /// The thread whose `block_on` is taken for the test. Under a timeout attribute it is not the thread that libtest has started.
    process: Option<usize>,
    /// How many calls of `block_on` the body is in.
    pub(crate) depth: u32,
    /// The last step at which the body ran or was polled.
    pub(crate) moved_at: u32,
    /// Counts the steps in the workspace's code, and the requests to real servers, of all tasks but the body.
    pub(crate) work_of_others: u64,
}

impl Scheduler {
    /// The running process takes a step. Within `block_on` that may be a task's, so there only polls count.
    pub(super) fn watch_body(&mut self) {
        if self.current == BODY && !(self.is_body() && self.body.depth > 0) {
            self.body.moved_at = self.steps;
        }
    }

    /// Whether the running process is the thread whose `block_on` is taken for the test.
    pub(crate) fn is_body(&self) -> bool {
        self.body.process == Some(self.current)
    }

    /// The running process calls `block_on`.
    pub(crate) fn blocks_on(&mut self) {
        self.workloads.uses_runtime(self.processes[self.current].host, &mut self.facts);
        let is_of_test = self.me().program == TEST && !self.me().is_partner;
        let is_first = self.body.process.is_none() && self.me().polled_by.is_none() && is_of_test;
        if is_first || self.current == BODY && !self.is_body() {
            (self.body.process, self.body.depth) = (Some(self.current), 0);
        }
        self.body.depth += u32::from(self.is_body());
    }
}
