//! Wakers of processes, and the wakes that come from outside.
//!
//! The engine knows which process to poll, so its own ops need no waker. A process's waker exists for what the engine
//! does not control: a call of it makes the process ready and the test "partly uncontrolled".

use super::context;
use crate::ids::{Process, Slot};
use delay_formats::limits;
use std::{
    cell::Cell,
    rc::Rc,
    sync::{
        Arc, Condvar, Mutex, MutexGuard, PoisonError, atomic,
        atomic::{AtomicBool, Ordering},
    },
    task::Waker,
    time::Duration,
};

/// The wakers that an execution holds.
#[derive(Default)]
pub(crate) struct Wakers {
    /// The one that each process is polled with.
    pub(crate) own: Vec<Waker>,
    /// Those of leaf futures that are polled by a combinator with a waker of its own.
    pub(crate) of_leaves: Vec<(Process, Slot, Waker)>,
    /// Such wakers that nothing needs any more. Their destructors are user code, and run with the rest of the execution's.
    pub(crate) spent: Vec<Waker>,
    /// That of the leaf whose op was just granted, if it is not its task's.
    pub(crate) due: Option<Waker>,
    /// In a recorded execution: the tasks whose last poll has left a waker behind that tokio would keep.
    pub(crate) kept: Vec<Process>,
    /// Wakes by code the engine does not control, and the process that was woken first.
    pub(crate) foreign: u64,
    pub(crate) woken_first: Option<String>,
}

/// Wakes by code the engine does not control, from any thread.
#[derive(Debug, Default)]
pub(crate) struct Inbox {
    woken: Mutex<Vec<Process>>,
    any: AtomicBool,
    arrived: Condvar,
}

impl Inbox {
    fn lock(&self) -> MutexGuard<'_, Vec<Process>> {
        self.woken.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn push(&self, process: Process) {
        self.lock().push(process);
        self.any.store(true, Ordering::Release);
        self.arrived.notify_one();
    }

    #[inline]
    pub(crate) fn has_any(&self) -> bool {
        self.any.load(Ordering::Relaxed)
    }

    /// The same, after a waker was seen to be dropped: a wake that came before that drop is seen too.
    pub(crate) fn has_arrived(&self) -> bool {
        atomic::fence(Ordering::Acquire);
        self.has_any()
    }

    pub(crate) fn take(&self) -> Vec<Process> {
        let mut woken = self.lock();
        self.any.store(false, Ordering::Release);
        std::mem::take(&mut *woken)
    }

    /// Waits until a process is woken from another thread, but not for ever.
    pub(crate) fn wait(&self) -> bool {
        thread_local! {
        /// After a wait in vain the test has failed, and is only executed again to be reported.
        static WAS_IN_VAIN: Cell<bool> = const { Cell::new(false) };
        }
        let limit = Duration::from_millis(limits::FOREIGN_WAIT_MS / if WAS_IN_VAIN.get() { 20 } else { 1 });
        let waited = self.arrived.wait_timeout_while(self.lock(), limit, |woken| woken.is_empty());
        let (woken, _) = waited.unwrap_or_else(PoisonError::into_inner);
        WAS_IN_VAIN.set(WAS_IN_VAIN.get() || woken.is_empty());
        !woken.is_empty()
    }
}

/// What a process is polled with.
pub(crate) struct ProcessWaker {
    process: Process,
    inbox: Arc<Inbox>,
    /// The execution this waker belonged to is over.
    dead: AtomicBool,
}

impl std::task::Wake for ProcessWaker {
    fn wake(self: Arc<Self>) {
        self.wake_by_ref();
    }

    fn wake_by_ref(self: &Arc<Self>) {
        if !self.dead.load(Ordering::Relaxed) && context::woken(self.process) {
            self.inbox.push(self.process);
        }
    }
}

/// A process's waker, twice: to poll with, and to ask who else holds it.
pub(crate) struct Handle {
    /// A poll on a stack takes a clone, which so needs no atomic operation.
    pub(crate) waker: Rc<Waker>,
    pub(crate) inner: Arc<ProcessWaker>,
}

impl Handle {
    pub(crate) fn new(process: Process, inbox: &Arc<Inbox>) -> Self {
        let inner = Arc::new(ProcessWaker { process, inbox: Arc::clone(inbox), dead: AtomicBool::new(false) });
        Self { waker: Rc::new(Waker::from(Arc::clone(&inner))), inner }
    }

    pub(crate) fn retire(&self) {
        self.inner.dead.store(true, Ordering::Relaxed);
    }
}
