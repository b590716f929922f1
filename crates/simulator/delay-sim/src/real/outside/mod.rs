//! Waits in real time for servers and child processes.
//!
//! After each request the simulator waits until the server has *settled*: until PostgreSQL says so, until all the server's processes
//! sleep, or, if they cannot be watched, until it has been silent for a while. The test's clock moves by a fixed step, however long that
//! takes. A request without an answer by then may be waiting for a lock, so the other tasks go on. Its answer is picked up when the server has settled
//! after a later request, or when all tasks wait.
//!
//! While all tasks wait for an answer or a child's end, the test's clock keeps up with real time. So a timeout expires only if it would
//! under `cargo test`. Other jumps of the clock take no real time, unless the execution has another [`Pace`]. An execution says if the
//! two clocks have parted, and the driver then repeats the default schedule and each failing one in real time.

mod abandoned;
mod activity;
mod admission;
pub(crate) mod children;
mod inbound;
mod leftovers;
mod links;
mod pump;

use super::{descriptor::simulated_events_of, driver, placeholders, quiet_epolls::QuietEpolls};
use crate::{
    access::Access,
    devices::{
        Devices,
        kernel::KernelDevice,
        servers::{Delivery, Servers},
    },
    kernel::{ERR, HUP, Object, descriptors::FdKind},
    machine::{
        errno::{errno, set_errno},
        real_time::{self, Mark},
    },
    scheduler::{Scheduler, Wait},
    wire::{End, Fact, Limits, MILLISECOND, Pace},
};
use activity::ServerActivity;
use children::is_wait_over;
use inbound::Inbound;
use links::Link;
use pump::Pump;
use std::{collections::BTreeSet, mem, time::Duration};

/// The silence after which a server has settled, without an answer and with one. A watched server may still pass the request on
/// to a process that is not watched, as a proxy does.
const SILENCE_IF_WATCHED: [Duration; 2] = [milliseconds(20), Duration::ZERO];
const SILENCE_IF_UNWATCHED: [Duration; 2] = [milliseconds(100), milliseconds(2)];

/// A server that is not watched gets this long for what it does not answer itself, such as the request that waited for a lock.
const SILENCE_FOR_SIDE_EFFECTS: Duration = milliseconds(15);

/// An answer usually comes within this time, and then a look at the server's processes may not be needed.
const QUICK_ANSWER: Duration = milliseconds(1);

/// Processes that stay busy for longer without a word have other work, and are no longer waited for.
const BUSY_MAX: Duration = milliseconds(1_000);
const BUSY_MAX_WITHOUT_ANSWER: Duration = milliseconds(10_000);

/// The silence after which the clock of an unpaced execution jumps without further waits: usually, and while a task is late.
const PATIENCE: Duration = milliseconds(1_500);
const PATIENCE_IF_LATE: Duration = milliseconds(100);

/// Work that takes less than this never passes on the test's clock. A fast machine could have done it in no time to speak of.
const SLOW_WORK: Duration = milliseconds(10);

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

    fn nap(&self, time: Duration) {
        real_time::nap(&mut self.links.iter().filter_map(Link::interest).collect::<Vec<_>>(), time);
    }

    /// Whether the processes that work for a `connection` are known. A shared server may have others for each client.
    fn is_watched(&self, devices: &Devices, connection: usize) -> bool {
        let reader = &devices.servers.connections[connection].reader;
        let is_known = !self.access.is_shared
            || !self.links[connection].is_named
            || reader.is_redis()
            || reader.postgres().is_some_and(|session| session.process().is_some());
        self.links[connection].is_watched && is_known && !self.is_restless && !self.has_hidden_work
    }

    /// Moves the bytes that the real sockets can take or give. Returns whether there were any.
    fn exchange(&mut self, scheduler: &mut Scheduler, devices: &mut Devices) -> bool {
        let mut has_moved = false;
        for index in 0..self.links.len() {
            has_moved |= self.links[index].flush();
            while let Some(bytes) = self.links[index].read() {
                self.receive_from_server(scheduler, devices, index, &bytes);
                has_moved |= !self.links[index].is_abandoned;
            }
            // A query that the program has given up has to be ended first (`abandoned.rs`).
            if !self.is_running_request(devices, index) {
                self.links[index].close_if_abandoned();
            }
        }
        if has_moved {
            self.silence = Duration::ZERO;
        }
        has_moved
    }

    fn receive_from_server(
        &mut self,
        scheduler: &mut Scheduler,
        devices: &mut Devices,
        connection: usize,
        bytes: &[u8],
    ) {
        let process = |servers: &Servers| servers.connections[connection].reader.postgres()?.process();
        let before = process(&devices.servers);
        devices.servers.receive_answer(scheduler, connection, bytes);
        if let Some(process) = process(&devices.servers).filter(|_| before.is_none()) {
            self.activity.add_session(process);
        }
        if devices.servers.note_databases(scheduler, connection) {
            // The execution may be killed before it answers.
            driver::tell(Fact::Databases, scheduler.facts.text(Fact::Databases));
        }
    }

    /// Ends an execution that is about to be killed for its time. Under a debugger there is no limit.
    fn check_deadline(&mut self, scheduler: &mut Scheduler, devices: &mut Devices) {
        if !self.links.is_empty() && driver::has_driver() && real_time::now() > self.deadline {
            self.end(scheduler, devices, End::TimedOut, "");
        }
    }

    /// The test has seen a child end, so the time of that child has passed.
    pub(crate) fn account_for_children(&mut self, scheduler: &mut Scheduler) {
        let lag = self.child_start.take().map_or(Duration::ZERO, |start| start.lag(scheduler.clock.now()));
        if mem::take(&mut self.has_awaited_child) {
            pass_real_time(scheduler, lag);
        } else {
            account_for(scheduler, lag);
        }
    }

    /// The unanswered requests that have time limits, each with the moment at which it was sent.
    fn timed_requests(&self, devices: &Devices) -> Vec<(usize, Mark)> {
        let links = self.links.iter().zip(&devices.servers.connections).enumerate();
        let timed = links.filter(|(_, (link, it))| link.is_open() && it.is_awaited && it.reader.has_time_limit);
        timed.map(|(index, (link, _))| (index, link.sent)).collect()
    }

    /// Waits until the server of a `connection` has done what it can, after a `delivery` that has just gone out if there is one.
    fn settle(
        &mut self,
        scheduler: &mut Scheduler,
        devices: &mut Devices,
        connection: usize,
        delivery: Option<&Delivery>,
    ) {
        let (start, wants_answer) = (real_time::now(), delivery.is_some_and(|it| !it.bytes.is_empty()));
        // In real time, a timeout can expire while the server works.
        let is_paced = scheduler.limits.pace != Pace::Virtual;
        let time_max = Duration::from_nanos(if is_paced { scheduler.time_to_next_timer() } else { u64::MAX });
        let (mut last_byte, mut last_work, mut has_rested) = (start, start, false);
        if wants_answer {
            self.nap(QUICK_ANSWER);
            self.exchange(scheduler, devices);
            last_byte = real_time::now();
        }
        while !delivery.is_some_and(|it| devices.servers.is_done_with(it))
            && real_time::since(start) < time_max.max(SLOW_WORK)
        {
            self.check_deadline(scheduler, devices);
            // The processes are looked at first, so that all they have sent before their rest is read.
            let is_busy = !self.is_restless && self.is_busy();
            if self.exchange(scheduler, devices) {
                (last_byte, last_work) = (real_time::now(), real_time::now());
                self.has_hidden_work |= has_rested && self.is_watched(devices, connection);
                // A server that has waited for room in its socket goes on now.
                if real_time::since(start) < BUSY_MAX_WITHOUT_ANSWER {
                    continue;
                }
            }
            let connections = &devices.servers.connections;
            let is_done = !wants_answer || !connections[connection].is_awaited;
            let has_side_effects = connections.iter().enumerate().any(|(at, it)| at != connection && it.is_awaited);
            let silence = match self.is_watched(devices, connection) {
                true => SILENCE_IF_WATCHED[usize::from(is_done)],
                false if is_done && has_side_effects => SILENCE_FOR_SIDE_EFFECTS,
                false => SILENCE_IF_UNWATCHED[usize::from(is_done)],
            };
            if is_busy {
                last_work = real_time::now();
                let limit = if is_done { BUSY_MAX } else { BUSY_MAX_WITHOUT_ANSWER };
                self.is_restless |= real_time::since(last_byte) > limit;
                self.nap(real_time::backoff(real_time::since(start)));
            } else if let Some(left) = silence.checked_sub(real_time::since(last_work)).filter(|it| !it.is_zero()) {
                has_rested = true;
                self.nap(left.min(time_max.max(SLOW_WORK)));
            } else {
                break;
            }
        }
        if wants_answer && devices.servers.connections[connection].is_awaited {
            self.unanswered_for = real_time::since(start);
        } else if wants_answer {
            self.unanswered_for = Duration::ZERO;
            let lag = self.links[connection].sent.lag(scheduler.clock.now());
            account_for(scheduler, lag.saturating_sub(real_time::since(last_byte)));
        }
    }

    /// Waits until the test's child processes have ended or wait for something.
    fn settle_children(&mut self) {
        if !self.activity.has_children {
            return;
        }
        let start = real_time::now();
        while self.is_busy() && !self.is_restless {
            self.is_restless = real_time::since(start) > BUSY_MAX;
            real_time::nap(&mut [], real_time::backoff(real_time::since(start)));
        }
    }

    fn forward(
        &mut self,
        scheduler: &mut Scheduler,
        devices: &mut Devices,
        delivery @ Delivery { connection, bytes, shuts, closes, .. }: &Delivery,
    ) {
        self.keep_closing_session(scheduler, devices, delivery);
        devices.children.may_race_with_child(scheduler);
        let sent = Mark::new(scheduler.clock.now());
        let link = &mut self.links[*connection];
        link.sent = sent;
        link.write(bytes, *shuts);
        link.is_abandoned = *closes;
        self.silence = Duration::ZERO;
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

    /// Sends what the program has written just before it exits.
    pub(crate) fn send_last_requests(&mut self, scheduler: &mut Scheduler, devices: &mut Devices) {
        for delivery in devices.servers.last_deliveries(scheduler, &mut devices.kernel, &devices.race) {
            self.forward(scheduler, devices, &delivery);
        }
    }

    /// How long the servers and children may be silent before the clock makes a `jump` without them.
    fn patience(&mut self, scheduler: &Scheduler, devices: &Devices, jump: u64) -> Duration {
        let (connections, Limits { pace, patience, .. }) = (&devices.servers.connections, scheduler.limits);
        let open = (0..connections.len()).filter(|it| self.links[*it].is_open() && !self.links[*it].is_abandoned);
        let (is_late, is_stuck) = (scheduler.late_process().is_some(), jump == u64::MAX);
        let is_expected = self.activity.has_children || open.clone().any(|it| connections[it].is_awaited || is_stuck);
        let is_unwatched = open.clone().any(|it| !self.is_watched(devices, it) && connections[it].may_be_notified());
        // An incident's children have all ended during the set-up, so no outside clock is left to wait for.
        let is_alone = scheduler.is_incident && !self.activity.has_children && self.links.is_empty();
        let is_paced = !is_alone && (pace == Pace::All || pace == Pace::Sleeps && !is_late);
        match is_expected {
            // A wait that ends by itself is no deadlock, however long it takes.
            true if is_stuck && (!self.timed_requests(devices).is_empty() || self.activity.has_sleeping_child()) => {
                Duration::MAX
            }
            _ if is_paced && (is_expected || !is_stuck) => milliseconds(patience.into()),
            true if is_late => PATIENCE_IF_LATE,
            true => PATIENCE,
            false if is_unwatched => SILENCE_FOR_SIDE_EFFECTS,
            false => Duration::ZERO,
        }
    }

    /// All processes wait, and no request is due. Returns whether something has happened that may let one go on.
    pub(crate) fn await_outside(&mut self, scheduler: &mut Scheduler, devices: &mut Devices) -> bool {
        if self.links.is_empty() && !self.has_started_child {
            return false;
        }
        if devices.servers.end_hold()
            || !devices.children.keeps_children_late(scheduler) && self.continue_children(scheduler, devices)
        {
            return true;
        }
        let jump = scheduler.next_jump();
        let start = real_time::now().saturating_sub(mem::take(&mut self.unanswered_for));
        let timed = self.timed_requests(devices);
        loop {
            self.check_deadline(scheduler, devices);
            if self.exchange(scheduler, devices) {
                // A request that has waited for the server's clock has taken all the real time since it was sent.
                let answered = timed.iter().filter(|(index, _)| !devices.servers.connections[*index].is_awaited);
                let lags = answered.map(|(_, sent)| sent.lag(scheduler.clock.now()));
                pass_real_time(scheduler, lags.fold(real_time::since(start), Duration::max));
                self.settle(scheduler, devices, self.links.len() - 1, None);
                return true;
            }
            if self.has_started_child && self.deliver(scheduler, &mut devices.kernel) {
                pass_real_time(scheduler, real_time::since(start));
                (self.silence, self.has_awaited_child) = (Duration::ZERO, true);
                return true;
            }
            let left = Duration::from_nanos(jump).saturating_sub(real_time::since(start));
            if left.is_zero() {
                return false;
            }
            if self.patience(scheduler, devices, jump) <= self.silence {
                if self.activity.has_children || !self.links.is_empty() {
                    scheduler.facts.learn(Fact::SkipsRealTime, "");
                }
                self.has_skipped_time = true;
                return false;
            }
            let before = real_time::now();
            self.nap(left.min(real_time::backoff(real_time::since(start))));
            if !(self.activity.has_children && self.is_busy()) {
                self.silence += real_time::since(before);
            }
        }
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

    pub(crate) fn has_new_child(&mut self, scheduler: &mut Scheduler) {
        if self.has_skipped_time {
            scheduler.facts.learn(Fact::SkipsTimeBeforeChild, "");
        }
        (self.has_started_child, self.activity.has_children, self.silence) = (true, true, Duration::ZERO);
    }
}

/// Lets real `time` pass on the test's clock, but not beyond its next timer. Whole milliseconds keep the phase of tokio's ticks.
fn pass_real_time(scheduler: &mut Scheduler, time: Duration) {
    let time = (time.as_nanos() as u64).next_multiple_of(MILLISECOND).min(scheduler.time_to_next_timer());
    scheduler.clock.pass(time);
}

/// A server or child has worked for this long while the test's clock stood still.
fn account_for(scheduler: &mut Scheduler, work: Duration) {
    match scheduler.limits.pace {
        _ if work < SLOW_WORK => {}
        Pace::Virtual => scheduler.facts.learn(Fact::SkipsRealTime, ""),
        Pace::Sleeps | Pace::All => pass_real_time(scheduler, work),
    }
}
