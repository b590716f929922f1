//! A cell whose value only the engine that created it can access. The engine's `Context` is the key, so no lock is needed:
//! handles can be sent to other threads and shared with them, but code without that context cannot reach the value.
//!
//! Handles must be `Send` and `Sync`, but one thread runs an execution, and a lock would be most of the cost of a send.
//!
//! Invariant: a borrow of the value ends before user code runs, as a borrow of the context does.

use delay_core::live::context::Context;
use qcell::{QCell, QCellOwner, QCellOwnerID};
use std::{
    fmt,
    panic::{RefUnwindSafe, UnwindSafe},
};
use sync_wrapper::SyncWrapper;

/// See the module.
pub(crate) struct Owned<T> {
    owner: QCellOwnerID,
    /// The value is only ever reached through `&mut`, so it can be shared whether or not its type is `Sync`.
    value: QCell<SyncWrapper<T>>,
}

// Nothing can be seen half changed: no user code runs while it is borrowed.
impl<T> RefUnwindSafe for Owned<T> {}
impl<T> UnwindSafe for Owned<T> {}

impl<T> fmt::Debug for Owned<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Owned").finish_non_exhaustive()
    }
}

impl<T> Owned<T> {
    pub(crate) fn new(context: &Context, value: T) -> Self {
        let owner = context.owner.id();
        Self { owner, value: owner.cell(SyncWrapper::new(value)) }
    }

    /// The value, for who has its execution at hand.
    #[inline]
    pub(crate) fn of<'a>(&'a self, context: &'a mut Context) -> &'a mut T {
        self.open(&mut context.owner)
    }

    /// The same for a caller that also needs other parts of the execution.
    #[inline]
    pub(crate) fn open<'a>(&'a self, owner: &'a mut QCellOwner) -> &'a mut T {
        owner.rw(&self.value).get_mut()
    }

    /// Whether it was made in an execution of the same engine.
    #[inline]
    pub(crate) fn is_owned_by(&self, context: &Context) -> bool {
        context.owner.id() == self.owner
    }
}
