//! Tells a test that stops at an injected I/O error from one that goes on as if all were well.
//!
//! Nearly every test fails if a call on a file does, so that alone is no finding. Take the innermost function of the user's code
//! that is on the stack both at the error and at the failure. The test has *gone on* if that function has since made another
//! call, and that call has read from the disk. The read may happen on a thread that the call has woken, as with `tokio::fs`.
//! Cleanup below that function and drops do not count. Nor has a test gone on if it has formatted the error after its last read.
//!
//! Only the first panic after an error is judged, since later ones may follow from it. A hang without a panic is always a finding.

use super::{BODY, Who, table::Table};
use crate::wire::{End, Fact, Facts};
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
pub(crate) struct IoErrors {
    callers: Table<Who, Caller>,
    /// By process: the callers that have woken it since the error, directly or not, each with its `left_at` at that time.
    clients: Table<usize, BTreeMap<Who, usize>>,
    /// The last injected error, until the test is judged.
    errno: Option<i32>,
}

fn shared_depth(a: &[u32], b: &[u32]) -> usize {
    a.iter().zip(b).take_while(|(a, b)| a == b).count()
}

impl IoErrors {
    /// The task `who` is at this `stack`.
    pub(crate) fn moves_to(&mut self, who: Who, stack: Vec<u32>) {
        let (has_error, caller) = (self.errno.is_some(), self.callers.entry(who).or_default());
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

    /// A call of `who` fails with `errno`, or has done only a part of its work.
    pub(crate) fn injects_error(&mut self, who: Who, errno: i32, stack: Vec<u32>) {
        self.moves_to(who, stack);
        for caller in self.callers.values_mut() {
            (caller.stack_at_error, caller.left_at, caller.read_at) = (caller.stack.clone(), None, None);
        }
        self.clients.clear();
        self.errno = Some(errno);
    }

    /// The callers for which `process` works. Wake-ups within one process are not seen, so all its tasks count.
    fn clients(&self, process: usize) -> BTreeMap<Who, usize> {
        let own = self.callers.iter().filter(|(who, _)| who.0 == process);
        let mut clients = self.clients.get(&process).cloned().unwrap_or_default();
        clients.extend(own.filter_map(|(who, caller)| Some((*who, caller.left_at?))));
        clients
    }

    /// `process` looks at a file or a directory, and not within a drop.
    pub(crate) fn reads_disk(&mut self, process: usize) {
        for (who, depth) in self.clients(process) {
            let read_at = &mut self.callers.entry(who).or_default().read_at;
            *read_at = Some(read_at.map_or(depth, |before| before.min(depth)));
        }
    }

    /// The task `who` asks for the message of `errno`.
    pub(crate) fn formats_error(&mut self, who: Who, errno: i32) {
        if self.errno == Some(errno) {
            self.callers.entry(who).or_default().read_at = None;
        }
    }

    /// The process `waker` spawns or wakes another, which may make file calls for it.
    pub(crate) fn delegates(&mut self, waker: usize, woken: usize) {
        if self.errno.is_some() {
            self.clients.insert(woken, self.clients(waker));
        }
    }

    /// The task `who` panics at `stack`.
    pub(crate) fn judge_at_panic(&mut self, who: Who, stack: &[u32], facts: &mut Facts) {
        self.judge(who, facts, |caller| shared_depth(stack, &caller.stack_at_error));
    }

    /// The execution is over. If the test has failed without a panic, it has returned an error or ended its process.
    pub(crate) fn judge_at_end(&mut self, end: End, facts: &mut Facts) {
        if !matches!(end, End::Deadlock | End::Cut) {
            self.judge((BODY, 0), facts, |caller| caller.base.unwrap_or(0));
        }
    }

    fn judge(&mut self, who: Who, facts: &mut Facts, failing_depth: impl Fn(&Caller) -> usize) {
        let caller = self.callers.get(&who);
        let has_gone_on = caller.is_some_and(|it| it.read_at.is_some_and(|depth| depth <= failing_depth(it)));
        if self.errno.take().is_some() && !has_gone_on {
            facts.learn(Fact::StopsAtIoError);
        }
    }
}
