//! Ties the simulated kernel to the scheduler's clock.
//!
//! Anyone may read the kernel. A change goes through a [`Change`], which afterwards tells the scheduler when the kernel's next timer
//! or packet is due. So the scheduler knows that time, and nothing else of the kernel.

use crate::{
    kernel::{Kernel, descriptors::Descriptors},
    scheduler::Scheduler,
};
use std::{
    mem,
    ops::{Deref, DerefMut},
};

#[derive(Default)]
pub(crate) struct KernelDevice(Kernel);

impl KernelDevice {
    /// The kernel, brought up to the present.
    #[inline]
    pub(crate) fn now<'a>(&'a mut self, scheduler: &'a mut Scheduler) -> Change<'a> {
        scheduler.timeline();
        let now = scheduler.clock.now();
        let mut kernel = self.as_it_is(scheduler);
        kernel.advance(now);
        kernel
    }

    /// The kernel as of its last call, without the timers and packets that have become due since.
    #[inline]
    pub(crate) fn as_it_is<'a>(&'a mut self, scheduler: &'a mut Scheduler) -> Change<'a> {
        mem::swap(&mut self.0.timeline, &mut scheduler.timeline);
        Change { kernel: &mut self.0, scheduler }
    }

    /// The table of descriptors. Its own changes set no timer.
    pub(crate) fn table(&mut self) -> &mut Descriptors {
        &mut self.0.descriptors
    }
}

impl Deref for KernelDevice {
    type Target = Kernel;

    fn deref(&self) -> &Kernel {
        &self.0
    }
}

/// The kernel during a change. It borrows the scheduler's timeline meanwhile.
pub(crate) struct Change<'a> {
    kernel: &'a mut Kernel,
    scheduler: &'a mut Scheduler,
}

impl Deref for Change<'_> {
    type Target = Kernel;

    fn deref(&self) -> &Kernel {
        self.kernel
    }
}

impl DerefMut for Change<'_> {
    fn deref_mut(&mut self) -> &mut Kernel {
        self.kernel
    }
}

impl Drop for Change<'_> {
    #[inline]
    fn drop(&mut self) {
        mem::swap(&mut self.kernel.timeline, &mut self.scheduler.timeline);
        self.scheduler.kernel_due = self.kernel.next_due();
    }
}
