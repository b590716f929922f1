//! Connects the test to real servers and child processes, and wakes the processes that wait for those.
//!
//! `admission.rs` decides which connections leave the test. `servers.rs` relays them, and `inbound.rs` relays those of children.
//! `children.rs` follows the children themselves. When no process of the test can run, `idle.rs` waits for all of these.

mod abandoned;
mod activity;
mod admission;
pub(crate) mod children;
mod idle;
mod inbound;
mod leftovers;
mod links;
mod pace;
mod pump;
mod servers;

use super::{descriptor::simulated_events_of, placeholders, quiet_epolls::QuietEpolls};
use crate::{
    access::Access,
    devices::{Devices, kernel::KernelDevice},
    kernel::{ERR, HUP, Object, descriptors::FdKind},
    machine::errno::{errno, set_errno},
    scheduler::{Scheduler, Wait},
    wire::{End, Limits},
};
use activity::Activity;
use admission::Admission;
use children::{RealChildren, is_wait_over};
use inbound::Inbound;
use servers::RealServers;
use std::{mem, time::Duration};

/// The real side of the test's servers and child processes.
pub(crate) struct Outside {
    pub(crate) access: Access,
    pub(crate) admission: Admission,
    pub(crate) servers: RealServers,
    pub(crate) children: RealChildren,
    pub(crate) quiet_epolls: QuietEpolls,
    inbound: Inbound,
    activity: Activity,
}

impl Outside {
    pub(crate) fn new(access: Access, limits: Limits) -> Self {
        let activity = Activity::of_servers(access.open.values().flatten().copied(), access.is_shared);
        let servers = RealServers::new(&access, limits);
        let (admission, children, quiet_epolls, inbound) = Default::default();
        Self { access, admission, servers, children, quiet_epolls, inbound, activity }
    }

    /// Has a server work on the next request, and lets the program see the answers. Returns whether anything has happened.
    pub(crate) fn serve(&mut self, scheduler: &mut Scheduler, devices: &mut Devices) -> bool {
        let (errno, delivery) = (errno(), devices.servers.next_delivery(scheduler, &mut devices.kernel, &devices.race));
        let is_served = delivery.is_some();
        if let Some(delivery) = delivery {
            self.servers.forward(scheduler, devices, &mut self.activity, &delivery);
            self.servers.settle(scheduler, devices, &mut self.activity, delivery.connection, Some(&delivery));
            devices.servers.after_delivery(scheduler, &mut devices.race, delivery);
        }
        let has_news = devices.servers.pass_on_answers(scheduler, &mut devices.kernel);
        if has_news {
            self.deliver(scheduler, &mut devices.kernel);
        }
        set_errno(errno);
        is_served || has_news
    }

    /// The program has been busy for long, perhaps in a loop that waits for an answer.
    pub(crate) fn serve_beside_busy_tasks(&mut self, scheduler: &mut Scheduler, devices: &mut Devices) {
        let errno = errno();
        self.servers.exchange(scheduler, devices, &mut self.activity);
        self.serve(scheduler, devices);
        scheduler.resume_cause();
        set_errno(errno);
    }

    /// Sends what the program has written just before it exits.
    pub(crate) fn send_last_requests(&mut self, scheduler: &mut Scheduler, devices: &mut Devices) {
        for delivery in devices.servers.last_deliveries(scheduler, &mut devices.kernel, &devices.race) {
            self.servers.forward(scheduler, devices, &mut self.activity, &delivery);
        }
    }

    /// Ends what the execution has left on its servers.
    pub(crate) fn clean_up(&mut self, scheduler: &mut Scheduler, devices: &mut Devices) {
        self.servers.clean_up(scheduler, devices, &mut self.activity);
    }

    /// Ends the execution and this process.
    pub(crate) fn end(&mut self, scheduler: &mut Scheduler, devices: &mut Devices, end: End, text: &str) -> ! {
        self.servers.end(scheduler, devices, &mut self.activity, end, text)
    }

    /// Wakes those whose descriptors are ready, or whose children have ended. Returns whether there were any.
    pub(crate) fn deliver(&mut self, scheduler: &mut Scheduler, kernel: &mut KernelDevice) -> bool {
        self.quiet_epolls.clear();
        self.deliver_simulated(scheduler, kernel)
    }

    /// The same when all processes wait, or after a call on a file. Either can change a real descriptor that is in use.
    pub(crate) fn deliver_rechecking(&mut self, scheduler: &mut Scheduler, kernel: &mut KernelDevice) -> bool {
        if self.children.has_started {
            self.quiet_epolls.note_real_use();
        }
        self.quiet_epolls.clear_if_in_use();
        self.deliver_simulated(scheduler, kernel)
    }

    /// Passes on the result of such a call.
    pub(crate) fn delivered_rechecking<T>(
        &mut self,
        scheduler: &mut Scheduler,
        kernel: &mut KernelDevice,
        result: T,
    ) -> T {
        self.deliver_rechecking(scheduler, kernel);
        result
    }

    /// The same after an event that has changed no real descriptor.
    pub(crate) fn deliver_simulated(&mut self, scheduler: &mut Scheduler, kernel: &mut KernelDevice) -> bool {
        let errno = errno();
        let needs_real_epolls = self.quiet_epolls.has_real_use() && mem::take(&mut self.quiet_epolls.has_unreal_watch);
        let mut present = kernel.now(scheduler);
        if needs_real_epolls {
            // This fails only if the process has no free descriptor, and the program's own calls then fail too.
            _ = placeholders::make_all_real(&mut present, |kind| matches!(kind, FdKind::Simulated(Object::Epoll(_))));
        }
        drop(present);
        self.activity.settle_children();
        while self.inbound.relay(scheduler, kernel, self.activity.has_children) {
            self.activity.silence = Duration::ZERO;
            self.activity.settle_children();
        }
        let awaited = scheduler.waits().flat_map(|wait| if let Wait::Io(fds) = wait { &fds[..] } else { &[] });
        let is_quiet = self.quiet_epolls.are_quiet(scheduler, kernel, awaited);
        let woken = scheduler.wake(usize::MAX, |wait| match wait {
            Wait::Io(fds) if is_quiet => fds.iter().any(|&(fd, events)| simulated_events_of(kernel, fd, events) != 0),
            Wait::Io(fds) => self.quiet_epolls.is_any_ready(kernel, fds),
            Wait::Socket(socket, events) => kernel.events(Object::Socket(*socket)) & (events | ERR | HUP) != 0,
            Wait::Child(kind, id, options) => is_wait_over(*kind, *id, *options),
            _ => false,
        });
        set_errno(errno);
        woken > 0
    }

    /// Lets real children reach the test's listeners. Ends the execution if a port cannot be opened.
    pub(crate) fn open_ports(&mut self, scheduler: &mut Scheduler, devices: &mut Devices) {
        if let Err((end, text)) = self.inbound.open_ports(&devices.kernel, self.access.has_real_ports) {
            self.end(scheduler, devices, end, &text);
        }
    }

    /// The test has begun to listen, so a child that the test has not waited for may connect before or after that.
    pub(crate) fn has_new_listener(&mut self, scheduler: &mut Scheduler, devices: &mut Devices) {
        devices.children.may_race_with_child(scheduler);
        if self.activity.has_children {
            self.open_ports(scheduler, devices);
        }
    }

    /// The test has started a child.
    pub(crate) fn has_new_child(&mut self, scheduler: &mut Scheduler) {
        self.children.add(scheduler);
        self.activity.add_child();
    }

    /// Lets the children go on that the schedule has stopped. Returns whether there were any.
    pub(crate) fn continue_children(&mut self, scheduler: &mut Scheduler, devices: &mut Devices) -> bool {
        let had_stopped = self.children.continue_stopped();
        devices.children.end_lateness_of_children();
        if had_stopped {
            self.deliver(scheduler, &mut devices.kernel);
        }
        had_stopped
    }
}
