//! Tells a test that stops at an injected I/O error from one that goes on as if all were well.
//!
//! Nearly every test fails if a call on a file does, so that alone is no finding. Take the innermost function of the user's code
//! that is on the stack both at the error and at the failure. The test has *gone on* if that function has since made another
//! call, and that call has read from the disk. The read may happen on a thread that the call has woken, as with `tokio::fs`.
//! Cleanup below that function and drops do not count. Nor has a test gone on if it has formatted the error after its last read.
//!
//! Only the first panic after an error is judged, since later ones may follow from it. A hang without a panic is always a finding.

use super::{BODY, Model, guards::Who, table::Table};
use crate::wire::{Fact, Fault, Site};
use std::collections::BTreeMap;

/// Stacks hold the calls in the user's code, outermost first. A *depth* is the length of a common beginning of two stacks.
#[derive(Default)]
struct Caller {
    stack: Vec<u32>,
    /// The depth that all its stacks share. The function below is the test's own.
    base: Option<usize>,
    stack_at_error: Vec<u32>,
    /// The least depth that a later stack shares with that one.
    left_at: Option<usize>,
    /// The value of `left_at` at its last read from the disk.
    read_at: Option<usize>,
}

#[derive(Default)]
pub(super) struct IoErrors {
    callers: Table<Who, Caller>,
    /// By process: the callers that have woken it since the error, directly or not, each with its `left_at` at that time.
    clients: Table<usize, BTreeMap<Who, usize>>,
    /// The last injected error, until the test is judged.
    errno: Option<i32>,
}

fn shared_depth(a: &[u32], b: &[u32]) -> usize {
    a.iter().zip(b).take_while(|(a, b)| a == b).count()
}

impl Model {
    /// Whether this execution may have an injected error to judge.
    pub(crate) fn follows_io_errors(&self) -> bool {
        self.allows(Fault::IoError) && !(self.schedule.deviations.is_empty() && self.schedule.sweep.is_empty())
    }

    /// The running task is at this `stack`.
    pub(crate) fn moves_to(&mut self, stack: Vec<u32>) {
        let (has_error, caller) =
            (self.io_errors.errno.is_some(), self.io_errors.callers.entry(self.who()).or_default());
        if stack.is_empty() {
            return;
        }
        caller.base = Some(caller.base.map_or(stack.len() - 1, |base| base.min(shared_depth(&stack, &caller.stack))));
        if has_error && stack != caller.stack_at_error {
            let depth = shared_depth(&stack, &caller.stack_at_error);
            caller.left_at = Some(caller.left_at.map_or(depth, |before| before.min(depth)));
        }
        caller.stack = stack;
    }

    /// A call of the running task fails with `errno`, or has done only a part of its work.
    pub(crate) fn injects_error(&mut self, errno: i32, stack: Vec<u32>) {
        self.moves_to(stack);
        for caller in self.io_errors.callers.values_mut() {
            (caller.stack_at_error, caller.left_at, caller.read_at) = (caller.stack.clone(), None, None);
        }
        self.io_errors.clients.clear();
        self.io_errors.errno = Some(errno);
    }

    /// The callers for which the running process works. Wake-ups within one process are not seen, so all its tasks count.
    fn clients(&self) -> BTreeMap<Who, usize> {
        let own = self.io_errors.callers.iter().filter(|(who, _)| who.0 == self.current);
        let mut clients = self.io_errors.clients.get(&self.current).cloned().unwrap_or_default();
        clients.extend(own.filter_map(|(who, caller)| Some((*who, caller.left_at?))));
        clients
    }

    /// `site`, or if that has no line of the user's code, the line for which the running process works.
    pub(crate) fn user_site(&self, site: Site) -> Site {
        let client = self.processes[self.current].client_site;
        match site {
            Site { own: 1.., .. } => site,
            Site { caller: 0, .. } => client,
            _ => Site { own: client.own, ..site },
        }
    }

    /// The running process spawns or wakes another, which may make file calls for it.
    pub(super) fn delegates_to(&mut self, process: usize) {
        self.processes[process].client_site = self.user_site(self.processes[self.current].site);
        if self.io_errors.errno.is_some() {
            let clients = self.clients();
            self.io_errors.clients.insert(process, clients);
        }
    }

    /// The running process looks at a file or a directory, and not within a drop.
    pub(crate) fn reads_disk(&mut self) {
        for (who, depth) in self.clients() {
            let read_at = &mut self.io_errors.callers.entry(who).or_default().read_at;
            *read_at = Some(read_at.map_or(depth, |before| before.min(depth)));
        }
    }

    /// The running task asks for the message of `errno`.
    pub(crate) fn formats_error(&mut self, errno: i32) {
        if self.io_errors.errno == Some(errno) {
            self.io_errors.callers.entry(self.who()).or_default().read_at = None;
        }
    }

    /// The running task panics at `stack`.
    pub(crate) fn judge_io_error_at_panic(&mut self, stack: &[u32]) {
        self.judge_io_error(self.who(), |caller| shared_depth(stack, &caller.stack_at_error));
    }

    /// The execution is over. If the test has failed without a panic, it has returned an error or ended its process.
    pub(super) fn judge_io_error_at_end(&mut self) {
        if !self.facts.contains_key(&Fact::Deadlock) && !self.facts.contains_key(&Fact::Cut) {
            self.judge_io_error((BODY, 0), |caller| caller.base.unwrap_or(0));
        }
    }

    fn judge_io_error(&mut self, who: Who, failing_depth: impl Fn(&Caller) -> usize) {
        let caller = self.io_errors.callers.get(&who);
        let has_gone_on = caller.is_some_and(|it| it.read_at.is_some_and(|depth| depth <= failing_depth(it)));
        if self.io_errors.errno.take().is_some() && !has_gone_on {
            self.learn(Fact::StopsAtIoError, "");
        }
    }
}
