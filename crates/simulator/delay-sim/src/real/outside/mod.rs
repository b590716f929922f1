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
    machine::{
        errno::{errno, set_errno},
        real_time::{self, Mark},
    },
    scheduler::{Scheduler, Wait},
    wire::Limits,
};
use activity::ServerActivity;
use children::is_wait_over;
use inbound::Inbound;
use links::Link;
use pump::Pump;
use std::{collections::BTreeSet, mem, time::Duration};

/// An execution that waits for a server ends this long before it would be killed, so that it can end its requests.
const TIME_TO_END: Duration = milliseconds(300);

const fn milliseconds(count: u64) -> Duration {
    Duration::from_millis(count)
}

/// The real side of the test's servers and child processes.
#[derive(Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent flags")]
pub(crate) struct Outside {
    pub(crate) access: Access,
    /// In the order of the connections of [`Servers`].
    pub(crate) links: Vec<Link>,
    /// The sessions that have databases to drop (`leftovers.rs`), each with its index among the links.
    kept_sessions: Vec<(usize, Pump)>,
    inbound: Inbound,
    pub(crate) quiet_epolls: QuietEpolls,
    activity: ServerActivity,
    pub(crate) has_started_child: bool,
    /// The children that the schedule delays, each with the step of its start.
    pub(crate) stopped_children: Vec<(i32, u32)>,
    /// The watched processes do not come to rest.
    is_restless: bool,
    /// An answer has come after all watched processes had gone to sleep.
    has_hidden_work: bool,
    /// The real time for which all tasks have waited since anything last came from outside.
    silence: Duration,
    /// The real time that the server has had for the latest request, if that is unanswered and the clock has stood still.
    unanswered_for: Duration,
    /// When the latest child was started, until a child has ended.
    pub(crate) child_start: Option<Mark>,
    /// All tasks have had to wait for a child since then.
    has_awaited_child: bool,
    /// The clock has jumped without a real wait, after the first child or connection.
    has_skipped_time: bool,
    /// When the execution has had its real time.
    pub(crate) deadline: Duration,
    /// The Unix sockets that the test has bound, by device and inode or by their abstract names.
    own_sockets: BTreeSet<String>,
    /// How many connections were refused, and the virtual time of the first.
    refusals: (u32, u64),
}

impl Outside {
    pub(crate) fn new(access: Access, limits: Limits) -> Self {
        let activity = ServerActivity::of_servers(access.open.values().flatten().copied(), access.is_shared);
        let deadline = real_time::now() + milliseconds(limits.milliseconds.into()).saturating_sub(TIME_TO_END);
        Self { access, activity, deadline, ..Self::default() }
    }

    /// Whether a watched process has work to do.
    fn is_busy(&mut self) -> bool {
        (self.has_started_child || self.links.iter().any(|link| link.is_watched)) && !self.activity.is_at_rest()
    }

    /// Has a server work on the next request, and lets the program see the answers. Returns whether anything has happened.
    pub(crate) fn serve(&mut self, scheduler: &mut Scheduler, devices: &mut Devices) -> bool {
        let (errno, delivery) = (errno(), devices.servers.next_delivery(scheduler, &mut devices.kernel, &devices.race));
        let is_served = delivery.is_some();
        if let Some(delivery) = delivery {
            self.forward(scheduler, devices, &delivery);
            self.settle(scheduler, devices, delivery.connection, Some(&delivery));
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
        self.exchange(scheduler, devices);
        self.serve(scheduler, devices);
        scheduler.resume_cause();
        set_errno(errno);
    }

    /// Wakes those whose descriptors are ready, or whose children have ended. Returns whether there were any.
    pub(crate) fn deliver(&mut self, scheduler: &mut Scheduler, kernel: &mut KernelDevice) -> bool {
        self.quiet_epolls.clear();
        self.deliver_simulated(scheduler, kernel)
    }

    /// The same when all processes wait, or after a call on a file. Either can change a real descriptor that is in use.
    pub(crate) fn deliver_rechecking(&mut self, scheduler: &mut Scheduler, kernel: &mut KernelDevice) -> bool {
        if self.has_started_child {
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
        self.settle_children();
        while self.inbound.relay(scheduler, kernel, self.activity.has_children) {
            self.silence = Duration::ZERO;
            self.settle_children();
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
}
