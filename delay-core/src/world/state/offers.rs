//! The choices of a state that inject no fault, listed in one pass for a sampler that looks at all of them in every step.

use super::fair::Fairness;
use crate::{
    ids::Process,
    world::op::{Choice, MailboxOp, Op},
};

/// Something that a task can do now.
#[derive(Clone, Copy, Debug)]
pub struct Offer {
    /// The choice that does it.
    pub choice: Choice,
    /// The task that runs, or whose timer fires.
    pub task: Process,
    pub cause: Cause,
}

/// What lets a task go on.
#[derive(Clone, Copy, Debug)]
pub enum Cause {
    /// A timer, with a number for its place in the code.
    Timer { deadline: u64, place: u64 },
    /// A message of a network.
    Message { sender: Process },
    /// Any other op that is ready.
    Other,
}

impl Cause {
    /// The virtual time from which it is due; 0 unless it is a timer.
    #[inline]
    pub fn deadline(self) -> u64 {
        if let Self::Timer { deadline, .. } = self { deadline } else { 0 }
    }
}

impl Fairness<'_> {
    /// Calls `each` with the offers of a task, apart from its timers.
    #[inline]
    pub fn offers_of(self, task: Process, mut each: impl FnMut(Offer)) {
        let (state, mut first) = (self.state, 0);
        let choice = |alternative| Choice { process: task, alternative };
        while let Some((slot, _)) = state.locate(choice(first), &self.ledger.names) {
            let (waiter, pending) = (&state.tasks[task], &state.tasks[task].pending[slot.index()]);
            let is_only_op = waiter.in_use == 1 || waiter.alternatives == 1;
            let count = if is_only_op { waiter.alternatives } else { state.ready(task, pending) };
            let mut offer = |at, cause| each(Offer { choice: choice(at), task, cause });
            match pending.op {
                Op::Mailbox(from, MailboxOp::Receive)
                    if state.mailboxes[from].is_networked
                        && !state.mailboxes[from].queue.peek().messages.is_empty() =>
                {
                    let buffer = state.mailboxes[from].queue.peek();
                    for (alternative, head) in (first..first + count.min(buffer.takeable())).zip(buffer.heads()) {
                        offer(alternative, Cause::Message { sender: buffer.messages[head].sender });
                    }
                }
                _ => (first..first + count)
                    .take_while(|alternative| *alternative == first || self.fault_of(choice(*alternative)).is_none())
                    .for_each(|alternative| offer(alternative, Cause::Other)),
            }
            first += count;
        }
    }

    /// The node of a task or of a message's sender. A task outside all nodes is its own host.
    #[inline]
    pub fn host_of(self, process: Process) -> Process {
        let host = match process.endpoint().map(|endpoint| &self.state.mailboxes[endpoint]) {
            Some(mailbox) => mailbox.host.peek().1.or(mailbox.reader),
            None => self.state.tasks.node_of(process),
        };
        host.unwrap_or(process)
    }

    /// The timers that may fire now, by deadline.
    #[inline]
    pub fn timers(self) -> impl Iterator<Item = Offer> {
        let state = self.state;
        let waits_for_tasks = !state.environment.plan.lets_time_pass() && state.enabled() > 0;
        let count = if waits_for_tasks { state.clock.ties(&state.tasks, &state.environment) } else { u32::MAX };
        state.clock.due(&state.tasks, &state.environment).zip(0..count).map(|(timer, alternative)| Offer {
            choice: Choice { process: Process::CLOCK, alternative },
            task: timer.task,
            cause: Cause::Timer {
                deadline: timer.deadline,
                place: state.tasks[timer.task].pending[timer.slot.index()].mark(),
            },
        })
    }
}
