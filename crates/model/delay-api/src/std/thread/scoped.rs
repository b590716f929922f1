//! Threads that borrow. `loan.rs` checks that none outlives its scope.

use super::{Builder, JoinHandle, Result, Scope, Thread, spawn::take_result};
use crate::std::gate::{Gate, Until, Usage, locked, surely, within};
use delay_core::world::op::GateOp;
use delay_formats::{event::Verb, site::Site};
use std::{
    fmt, io,
    sync::{
        Arc, Condvar, Mutex,
        atomic::{AtomicUsize, Ordering},
    },
    thread as theirs,
};

/// Mirrors [`std::thread::scope`].
#[track_caller]
pub fn scope<'env, F: for<'scope> FnOnce(&'scope Scope<'scope, 'env>) -> T, T>(f: F) -> T {
    let site = Site::caller();
    Scope::run(|scope| {
        let closing = Closing(&scope.members, site);
        let result = f(scope);
        closing.wait();
        assert!(scope.members.0.panics.load(Ordering::SeqCst) == 0, "a scoped thread panicked");
        result
    })
}

/// The threads of a scope.
#[derive(Debug, Default)]
pub(crate) struct Members(Arc<Counts>);

#[derive(Debug, Default)]
struct Counts {
    /// How many run: under test the word of the gate.
    gate: Gate,
    running: Mutex<usize>,
    has_ended: Condvar,
    /// Panics that no join has reported.
    panics: AtomicUsize,
}

/// One thread that runs.
struct Member(Arc<Counts>, Site);

impl Member {
    fn new(counts: &Arc<Counts>, site: Site) -> Self {
        // Only a member or the owner can spawn, so this never closes the gate on an owner that waits.
        let visit = counts.gate.visit_at("scope", Usage::Give, site);
        if let Some(visit) = &visit {
            visit.set_word(|word| word + 1);
        }
        *locked(&counts.running) += 1;
        let member = Self(Arc::clone(counts), site);
        // A crash may unwind from the end of the op.
        drop(visit);
        member
    }
}

impl Drop for Member {
    fn drop(&mut self) {
        surely(&self.0.gate, self.1, |visit| {
            if let Some(visit) = visit {
                // The thread may have written to what it borrows. The marks are summed, since the order in which threads end
                // tells nothing.
                let mark = within(|context| context.world.ledger.actors_mark());
                visit.change(visit.look(|gate| GateOp::Set(gate.word - 1, gate.version.plus(mark))));
            } else if theirs::panicking() {
                self.0.panics.fetch_add(1, Ordering::SeqCst);
            }
            *locked(&self.0.running) -= 1;
            self.0.has_ended.notify_all();
        });
    }
}

/// Waits for all members, during an unwind too.
struct Closing<'a>(&'a Members, Site);

impl Closing<'_> {
    fn wait(&self) {
        let counts = &self.0.0;
        if let Some(visit) = counts.gate.visit_at("scope", Usage::Take, self.1) {
            visit.try_wait(Until::Clear(u32::MAX), None);
            visit.read();
            visit.record(Verb::LeavesScope);
        } else {
            drop(counts.has_ended.wait_while(locked(&counts.running), |running| *running > 0));
        }
    }
}

impl Drop for Closing<'_> {
    fn drop(&mut self) {
        if theirs::panicking() {
            self.wait();
        }
    }
}

impl<'scope> Scope<'scope, '_> {
    /// Spawns a thread that ends before the scope does.
    #[track_caller]
    pub fn spawn<F: FnOnce() -> T + Send + 'scope, T: Send + 'scope>(
        &'scope self,
        f: F,
    ) -> ScopedJoinHandle<'scope, T> {
        Builder::new().spawn_scoped(self, f).expect("failed to spawn thread")
    }
}

impl Builder {
    /// Spawns the thread in a scope.
    #[track_caller]
    pub fn spawn_scoped<'scope, F: FnOnce() -> T + Send + 'scope, T: Send + 'scope>(
        self,
        scope: &'scope Scope<'scope, '_>,
        f: F,
    ) -> io::Result<ScopedJoinHandle<'scope, T>> {
        let member = Member::new(&scope.members.0, Site::caller());
        let result = Arc::new(Mutex::new(None));
        let place = Arc::clone(&result);
        let loan = scope.lend(Box::new(move || {
            let value = f();
            *locked(&place) = Some(value);
        }));
        // In this order, so that the loan ends first even if it is never called.
        let parts = (loan, member);
        let handle = self.spawn(move || {
            let parts = parts;
            parts.0.call();
        })?;
        Ok(ScopedJoinHandle { handle, result, members: &scope.members })
    }
}

/// Mirrors [`std::thread::ScopedJoinHandle`].
pub struct ScopedJoinHandle<'scope, T> {
    handle: JoinHandle<()>,
    result: Arc<Mutex<Option<T>>>,
    members: &'scope Members,
}

impl<T> ScopedJoinHandle<'_, T> {
    /// Blocks until the thread has ended.
    #[track_caller]
    pub fn join(self) -> Result<T> {
        self.handle.join().inspect_err(|_| _ = self.members.0.panics.fetch_sub(1, Ordering::SeqCst))?;
        take_result(&self.result)
    }

    /// Whether it has ended.
    #[track_caller]
    pub fn is_finished(&self) -> bool {
        self.handle.is_finished()
    }

    /// The thread.
    pub fn thread(&self) -> &Thread {
        self.handle.thread()
    }
}

impl<T> fmt::Debug for ScopedJoinHandle<'_, T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ScopedJoinHandle").finish_non_exhaustive()
    }
}
