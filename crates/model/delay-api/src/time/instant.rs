//! Points in time: virtual ones inside a controlled execution, tokio's outside.

use super::{Duration, NEVER};
use delay_core::{
    ids::Process,
    live::{context, point},
    world::op::{ClockOp, Hint, Op},
};
use delay_formats::{event::Verb, limits::NEVER_NANOS, settings::splits::Class, site::Site};
use std::{
    cmp::Ordering,
    fmt,
    hash::{Hash, Hasher},
    ops,
};

/// How far from the start a virtual instant can lie, in nanoseconds: as far as std's can on Linux.
const RANGE: i128 = i64::MAX as i128 * 1_000_000_000;

/// A point in time. Mirrors `tokio::time::Instant`.
///
/// A virtual instant and a real one cannot be compared.
///
/// ```
/// use delay::time::{self, Duration, Instant};
/// async fn body() {
///     let start = Instant::now();
///     time::sleep(Duration::from_secs(5)).await;
///     assert!(start.elapsed() >= Duration::from_secs(5));
/// }
/// ```
#[derive(Clone, Copy)]
pub struct Instant(At);

#[derive(Clone, Copy)]
enum At {
    /// Virtual nanoseconds since the start. Invariant: nobody can tell what `unseen` ones are without
    /// it being an observation.
    Virtual {
        nanos: i128,
        seen: bool,
        /// True if the instant is a sum or a difference, and so may be a deadline.
        is_computed: bool,
        /// Who has read it from the clock, and in which poll.
        reading: Option<(Process, u64)>,
    },
    Real(tokio::time::Instant),
}

impl Instant {
    /// The present. Inside a controlled execution an observation.
    #[must_use]
    #[track_caller]
    pub fn now() -> Self {
        let _op = point::op(Class::Clock);
        let site = Site::caller();
        let read = context::with(|context| {
            let now = context.apply(Op::Clock(ClockOp::Now)).number();
            context.note(site, |_| Verb::ReadsClock.with(format!("{:?}", Duration::from_nanos(now))));
            At::Virtual {
                nanos: now.into(),
                seen: true,
                is_computed: false,
                reading: Some((context.world.actor(), context.polling.began)),
            }
        });
        Self(read.unwrap_or_else(|| At::Real(tokio::time::Instant::now())))
    }

    /// A virtual time since the start of which nothing is known until somebody looks.
    pub(super) fn unseen(since_start: u64) -> Self {
        Self(At::Virtual { nanos: since_start.into(), seen: false, is_computed: false, reading: None })
    }

    /// When a timer is due: the clock may pass it before the timer is seen to fire.
    pub(super) fn deadline(since_start: u64) -> Self {
        Self::computed(since_start.into(), true)
    }

    fn computed(nanos: i128, seen: bool) -> Self {
        context::with(|context| context.apply(Op::Clock(ClockOp::Compute(on_clock(nanos)))));
        Self(At::Virtual { nanos, seen, is_computed: true, reading: None })
    }

    /// Two instants that are compared. Equal readings of two tasks can be in either order on a real clock, unless one was just taken.
    fn compared_with(self, other: Self) -> (At, At) {
        if let (
            At::Virtual { nanos: one, reading: Some(first), .. },
            At::Virtual { nanos: two, reading: Some(second), .. },
        ) = (self.0, other.0)
            && one == two
            && first.0 != second.0
        {
            context::with(|context| {
                ![first, second].contains(&(context.world.actor(), context.polling.began)) && context.hint(Hint::Tie)
            });
        }
        (self.compared(), other.compared())
    }

    /// Like `look`, and tells the World if a possible deadline is being compared.
    fn compared(self) -> At {
        if let At::Virtual { nanos, is_computed: true, .. } = self.0 {
            context::with(|context| context.hint(Hint::Compare(on_clock(nanos))));
        }
        self.look()
    }

    pub(super) fn of_tokio(instant: tokio::time::Instant) -> Self {
        Self(At::Real(instant))
    }

    /// The tokio instant.
    ///
    /// # Panics
    /// If it is virtual.
    #[track_caller]
    pub(super) fn tokio(self) -> tokio::time::Instant {
        match self.0 {
            At::Real(instant) => instant,
            At::Virtual { .. } => panic!(
                "a virtual instant stands for no real time: it cannot be converted to std's `Instant`, or leave its controlled execution"
            ),
        }
    }

    /// Virtual nanoseconds since the start; 0 if it lies before.
    #[track_caller]
    pub(super) fn since_start(self) -> u64 {
        match self.look() {
            At::Virtual { nanos, .. } => on_clock(nanos),
            At::Real(_) => panic!(
                "a real instant is used inside a controlled execution: call `Instant::now()` inside the execution"
            ),
        }
    }

    /// What it is, for somebody who is going to know it.
    fn look(self) -> At {
        if let At::Virtual { nanos, seen: false, is_computed, reading } = self.0 {
            context::with(|context| context.apply(Op::Clock(ClockOp::See(nanos.cast_unsigned() as u64))));
            return At::Virtual { nanos, seen: true, is_computed, reading };
        }
        self.0
    }

    /// The instant of a standard one. It is real.
    #[must_use]
    pub fn from_std(std: std::time::Instant) -> Self {
        Self(At::Real(tokio::time::Instant::from_std(std)))
    }

    /// The standard instant.
    ///
    /// # Panics
    /// If it is virtual: it stands for no time of this machine.
    #[must_use]
    #[track_caller]
    pub fn into_std(self) -> std::time::Instant {
        self.tokio().into_std()
    }

    /// How long after `earlier` it is; nothing if it is not.
    #[must_use]
    #[track_caller]
    pub fn duration_since(&self, earlier: Self) -> Duration {
        self.saturating_duration_since(earlier)
    }

    /// How long after `earlier` it is, if it is.
    #[must_use]
    #[track_caller]
    pub fn checked_duration_since(&self, earlier: Self) -> Option<Duration> {
        match self.compared_with(earlier) {
            (At::Virtual { nanos: to, is_computed, .. }, At::Virtual { nanos: from, reading, .. }) => {
                if is_computed && reading.is_some() {
                    context::with(|context| context.hint(Hint::Remains(on_clock(to))));
                } else {
                    context::with(|context| context.measures_time());
                }
                u128::try_from(to - from).ok().map(Duration::from_nanos_u128)
            }
            (At::Real(to), At::Real(from)) => to.checked_duration_since(from),
            (At::Virtual { .. }, At::Real(_)) | (At::Real(_), At::Virtual { .. }) => mixed(),
        }
    }

    /// How long after `earlier` it is; nothing if it is not.
    #[must_use]
    #[track_caller]
    pub fn saturating_duration_since(&self, earlier: Self) -> Duration {
        self.checked_duration_since(earlier).unwrap_or_default()
    }

    /// How long ago it was.
    #[must_use]
    #[track_caller]
    pub fn elapsed(&self) -> Duration {
        Self::now().saturating_duration_since(*self)
    }

    /// The instant so much later, if there is one.
    #[must_use]
    pub fn checked_add(&self, duration: Duration) -> Option<Self> {
        match self.0 {
            At::Virtual { nanos: at, seen, .. } => {
                Some(at + duration.as_nanos().cast_signed()).filter(|at| *at < RANGE).map(|at| Self::computed(at, seen))
            }
            At::Real(at) => at.checked_add(duration).map(Self::of_tokio),
        }
    }

    /// The instant so much earlier, if there is one.
    #[must_use]
    pub fn checked_sub(&self, duration: Duration) -> Option<Self> {
        match self.0 {
            At::Virtual { nanos: at, seen, .. } => Some(at - duration.as_nanos().cast_signed())
                .filter(|at| *at > -RANGE)
                .map(|at| Self::computed(at, seen)),
            At::Real(at) => at.checked_sub(duration).map(Self::of_tokio),
        }
    }
}

/// A time since the start as the World's clock has it.
fn on_clock(since_start: i128) -> u64 {
    u64::try_from(since_start.max(0)).ok().filter(|time| *time < NEVER_NANOS).unwrap_or(NEVER)
}

#[cold]
#[track_caller]
fn mixed() -> ! {
    panic!("a virtual instant is compared with a real one: take both inside the same execution")
}

impl PartialEq for Instant {
    fn eq(&self, other: &Self) -> bool {
        match (self.look(), other.look()) {
            (At::Virtual { nanos: one, .. }, At::Virtual { nanos: two, .. }) => one == two,
            (At::Real(one), At::Real(two)) => one == two,
            (At::Virtual { .. }, At::Real(_)) | (At::Real(_), At::Virtual { .. }) => false,
        }
    }
}

impl Eq for Instant {}

impl PartialOrd for Instant {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Instant {
    fn cmp(&self, other: &Self) -> Ordering {
        match self.compared_with(*other) {
            (At::Virtual { nanos: one, .. }, At::Virtual { nanos: two, .. }) => one.cmp(&two),
            (At::Real(one), At::Real(two)) => one.cmp(&two),
            (At::Virtual { .. }, At::Real(_)) | (At::Real(_), At::Virtual { .. }) => mixed(),
        }
    }
}

impl Hash for Instant {
    fn hash<H: Hasher>(&self, state: &mut H) {
        match self.look() {
            At::Virtual { nanos, .. } => nanos.hash(state),
            At::Real(at) => at.hash(state),
        }
    }
}

impl fmt::Debug for Instant {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.look() {
            At::Virtual { nanos, .. } => write!(
                f,
                "{:?} {} the start",
                Duration::from_nanos_u128(nanos.unsigned_abs()),
                if nanos < 0 { "before" } else { "after" }
            ),
            At::Real(at) => at.fmt(f),
        }
    }
}

impl From<std::time::Instant> for Instant {
    fn from(std: std::time::Instant) -> Self {
        Self::from_std(std)
    }
}

impl From<Instant> for std::time::Instant {
    fn from(instant: Instant) -> Self {
        instant.into_std()
    }
}

impl ops::Add<Duration> for Instant {
    type Output = Self;

    fn add(self, later: Duration) -> Self {
        self.checked_add(later).expect("overflow when adding duration to instant")
    }
}

impl ops::AddAssign<Duration> for Instant {
    fn add_assign(&mut self, later: Duration) {
        *self = *self + later;
    }
}

impl ops::Sub<Duration> for Instant {
    type Output = Self;

    fn sub(self, earlier: Duration) -> Self {
        self.checked_sub(earlier).expect("overflow when subtracting duration from instant")
    }
}

impl ops::SubAssign<Duration> for Instant {
    fn sub_assign(&mut self, earlier: Duration) {
        *self = *self - earlier;
    }
}

impl ops::Sub for Instant {
    type Output = Duration;

    #[track_caller]
    fn sub(self, earlier: Self) -> Duration {
        self.saturating_duration_since(earlier)
    }
}
