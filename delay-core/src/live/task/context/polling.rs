//! The state of one poll.

use crate::world::op::Slots;

/// What has happened in the present poll.
#[derive(Clone, Copy, Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "facts that have nothing to do with each other")]
pub struct Polling {
    /// Granted ops of the execution when it began: tells it from other polls of its process.
    pub began: u64,
    /// The poll is under way.
    pub is_poll: bool,
    /// Ops have points before them: this is a poll, and no op is under way.
    pub has_points: bool,
    /// The slots of the futures that it has left pending. One that is dropped stays in, although another may get its slot.
    pub asked: Slots,
    pub left: Left,
    /// True in the first poll of a biased `select!`. A timer that runs out later can lose: the task may be slow between two
    /// branches.
    pub is_biased: bool,
    /// Ops that it has performed without waiting, and grants that it has seen.
    pub ops: u32,
    pub grants: u32,
    /// Looks and rounds of `select!` since it was last interrupted.
    pub(crate) spins: u32,
    /// Sends, signals and looks since it last gave the others a turn.
    pub(crate) streak: u16,
    /// A `timeout` has run out in it.
    pub has_timed_out: bool,
    /// Futures that were ready in it, which tokio counts against its cooperative budget.
    pub(crate) spent: u32,
    /// True if the task has no cooperative budget now.
    pub is_unconstrained: bool,
    /// True if the task is in `block_in_place`.
    pub is_in_place: bool,
    /// True if the task is in a branch of a `select!` that may poll any branch first.
    pub is_shuffled: bool,
    /// True while a `join!` polls a task's handle, so that no code of the user's runs before the handle's op.
    pub is_joining_handle: bool,
    /// A `yield_now` has returned in it.
    pub has_yielded: bool,
    /// How often it has waited in std, and yielded its thread.
    pub(crate) stalls: u8,
    pub(crate) yields: u8,

    /// True if the task's next atomic operation is a retry of the last one.
    pub(crate) retries: bool,
    /// Values are being shown, which only some executions do. What that does to memory is no op.
    pub(crate) is_showing: bool,
    /// The sum of the deadlines that it has fixed and that the World does not have.
    pub deadlines: u64,
}

impl Polling {
    /// Takes one from the cooperative budget; false if it is spent.
    pub fn spend(&mut self) -> bool {
        self.spent += u32::from(!self.is_unconstrained);
        self.is_unconstrained || self.spent <= delay_formats::limits::POLL_BUDGET
    }
}

/// What a poll has left pending so far.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub enum Left {
    #[default]
    Nothing,
    /// A future that had its chance to be ready.
    Waiting,
    /// A lazy future in its first poll, which tokio might have completed.
    Untried,
}
