//! Tells when a call has run for too long.
//!
//! One thread looks at all alarms each second. It sends a signal only to a call that is overdue, since a signal also ends the
//! program's timed reads with `EINTR`.

use super::{is_debugged, signals};
use delay_formats::memory;
use std::{
    sync::{
        Mutex, MutexGuard, PoisonError,
        atomic::{AtomicBool, AtomicI32, AtomicU32, AtomicU64, Ordering::Relaxed},
    },
    thread,
    time::Duration,
};

/// How many times its seconds a patient alarm gives.
const PATIENCE: u32 = 3;

/// The highest limit of all tests in this process; 0 for none.
static RESIDENT_MAX: AtomicU64 = AtomicU64::new(0);

/// A poll that has run for a second is cut off if the process holds more bytes than this. No search can look while it runs.
pub fn limit_polls(resident: u64) {
    RESIDENT_MAX.fetch_max(resident, Relaxed);
}

/// The alarm of one thread. It has a cache line of its own, since each poll writes it.
#[derive(Default)]
#[repr(align(128))]
pub(in crate::live) struct Alarm {
    /// 0 if no thread has it.
    thread: AtomicI32,
    /// One more than the ticks since it was set; 0 if it is not set.
    age: AtomicU32,
    seconds: AtomicU32,
    is_patient: AtomicBool,
}

/// The alarms of this process. They are used again, and never freed.
#[derive(Default)]
pub(super) struct Alarms {
    all: Vec<&'static Alarm>,
    is_ticking: bool,
}

pub(super) fn all() -> MutexGuard<'static, Alarms> {
    static ALL: Mutex<Alarms> = Mutex::new(Alarms { all: Vec::new(), is_ticking: false });
    ALL.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Ticks for as long as a thread has an alarm.
#[expect(clippy::disallowed_methods, reason = "it takes real time")]
fn tick_all() {
    loop {
        thread::sleep(Duration::from_secs(1));
        let mut alarms = all();
        alarms.all.iter().for_each(|alarm| alarm.tick());
        alarms.is_ticking = alarms.all.iter().any(|alarm| alarm.thread.load(Relaxed) != 0);
        if !alarms.is_ticking {
            return;
        }
    }
}

impl Alarm {
    /// One for this thread. Under a debugger, where a person holds calls up, it never rings.
    #[expect(clippy::disallowed_methods, reason = "the thread runs nothing of an execution")]
    pub(in crate::live) fn take() -> &'static Self {
        let mut alarms = all();
        if !alarms.is_ticking && !is_debugged() {
            // Without the thread no call is cut off, which leaves the command's own limit.
            alarms.is_ticking = thread::Builder::new().name("delay-alarm".to_owned()).spawn(tick_all).is_ok();
        }
        let free = alarms.all.iter().copied().find(|alarm| alarm.thread.load(Relaxed) == 0);
        let alarm = free.unwrap_or_else(|| alarms.all.push_mut(Box::leak(Box::default())));
        alarm.thread.store(signals::thread_id(), Relaxed);
        alarm
    }

    /// Frees the alarm for reuse, because its thread ends.
    pub(in crate::live) fn give_back(&self) {
        let _no_tick = all();
        self.clear();
        self.thread.store(0, Relaxed);
    }

    #[inline]
    pub(in crate::live) fn set(&self, seconds: u32, is_patient: bool) {
        self.seconds.store(seconds, Relaxed);
        self.is_patient.store(is_patient, Relaxed);
        self.age.store(1, Relaxed);
    }

    #[inline]
    pub(in crate::live) fn clear(&self) {
        self.age.store(0, Relaxed);
    }

    /// If the alarm was patient, makes it an ordinary one whose seconds count from now.
    pub(in crate::live) fn end_patience(&self) {
        if self.is_patient.load(Relaxed) {
            self.set(self.seconds.load(Relaxed), false);
        }
    }

    /// Gives the running call at least so many seconds in all.
    pub(in crate::live) fn extend_to(&self, seconds: u32) {
        self.seconds.fetch_max(seconds, Relaxed);
    }

    /// For how many ticks it has been ringing.
    pub(super) fn overdue(&self) -> u32 {
        let seconds = self.seconds.load(Relaxed) * if self.is_patient.load(Relaxed) { PATIENCE } else { 1 };
        self.age.load(Relaxed).saturating_sub(seconds + 1)
    }

    fn tick(&self) {
        let Ok(ticks) = self.age.try_update(Relaxed, Relaxed, |age| (age > 0).then(|| age + 1)) else { return };
        if ticks > 1 && memory::resident().is_some_and(|bytes| (1..bytes).contains(&RESIDENT_MAX.load(Relaxed))) {
            self.is_patient.store(false, Relaxed);
            self.seconds.fetch_min(ticks - 1, Relaxed);
        }
        if self.overdue() > 0 {
            signals::ring(self.thread.load(Relaxed));
        }
    }
}
