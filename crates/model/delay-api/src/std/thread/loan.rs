//! Lends closures that borrow to threads that could outlive them.
//!
//! Invariant: [`Scope::run`] neither returns nor unwinds while a loan exists.
//!
//! The only `unsafe` of this crate. `CONTRIBUTING.md` has the command that runs it under AddressSanitizer.

#![expect(unsafe_code, reason = "it has its argument beside it")]

use crate::std::thread::scoped::Members;
use std::{
    marker::PhantomData,
    mem,
    sync::{
        Arc,
        atomic::{Ordering, fence},
    },
};

/// Spawns threads that may borrow. Mirrors [`std::thread::Scope`].
#[derive(Debug)]
pub struct Scope<'scope, 'env: 'scope> {
    pub(crate) members: Members,
    loans: Arc<()>,
    /// Invariant in both, as std's: a shorter `'scope` would admit borrows that end within the scope.
    lifetimes: PhantomData<(&'scope mut &'scope (), &'env mut &'env ())>,
}

/// A closure without its lifetime. Fields are dropped in order, so it is counted until it is gone.
pub(crate) struct Loan {
    call: Box<dyn FnOnce() + Send>,
    _counted: Arc<()>,
}

impl Loan {
    pub(crate) fn call(self) {
        (self.call)();
    }
}

struct NoLoans<'a>(&'a Arc<()>);

impl Drop for NoLoans<'_> {
    fn drop(&mut self) {
        if Arc::strong_count(self.0) > 1 {
            delay_core::live::panics::abort("a scope ends where it cannot wait for its threads");
        }
        fence(Ordering::Acquire);
    }
}

impl<'scope, 'env> Scope<'scope, 'env> {
    /// Calls `f`, which has to wait for what it lends.
    pub(crate) fn run<T>(f: impl for<'s> FnOnce(&'s Scope<'s, 'env>) -> T) -> T {
        let scope = Scope { members: Members::default(), loans: Arc::new(()), lifetimes: PhantomData };
        let _check = NoLoans(&scope.loans);
        f(&scope)
    }

    pub(crate) fn lend(&'scope self, call: Box<dyn FnOnce() + Send + 'scope>) -> Loan {
        // SAFETY: only the lifetime changes. What outlives `'scope` outlives the check in `run`, and by the invariant the loan does not.
        let call = unsafe { mem::transmute::<Box<dyn FnOnce() + Send + 'scope>, Box<dyn FnOnce() + Send>>(call) };
        Loan { call, _counted: Arc::clone(&self.loans) }
    }
}
