//! [`AnyExplorer`] holds any explorer, built-in or the user's, so that the searches are compiled once, here, and never in a
//! user's crate.
//!
//! Invariant: an `AnyExplorer` hashes as the explorer inside it does. Saved searches hold those hashes.

use crate::{
    ordered::Ordered,
    probabilistic::ProbabilisticRoundRobin,
    round_robin::RoundRobin,
    run_to_completion::{RunToCompletion, RunToReceiver},
};
use delay_core::{
    explorer::{self, Event, Explorer},
    ids::Process,
};
use std::{
    any::{Any, type_name},
    fmt,
    hash::{Hash, Hasher},
};

/// A built-in explorer, or one of the user's.
#[derive(Debug)]
pub enum AnyExplorer {
    /// `rtc`.
    Rtc(RunToCompletion),
    /// `rr`.
    Rr(RoundRobin),
    /// `prr`.
    Prr(ProbabilisticRoundRobin),
    /// `ordered`.
    Ordered(Ordered),
    /// `rtc-recv`.
    RtcRecv(RunToReceiver),
    /// Any other.
    Custom(Custom),
}

/// Evaluates an expression for the explorer inside, whichever it is.
macro_rules! each {
    ($any:expr, $explorer:ident => $expression:expr) => {
        match $any {
            Self::Rtc($explorer) => $expression,
            Self::Rr($explorer) => $expression,
            Self::Prr($explorer) => $expression,
            Self::Ordered($explorer) => $expression,
            Self::RtcRecv($explorer) => $expression,
            Self::Custom(Custom($explorer)) => $expression,
        }
    };
}

impl AnyExplorer {
    /// Wraps an explorer of the user's.
    pub fn custom(explorer: impl Explorer) -> Self {
        Self::Custom(Custom(Box::new(explorer)))
    }

    /// [`Explorer::HEARS_SENT`] of the explorer inside.
    pub fn hears_sent(&self) -> bool {
        each!(self, explorer => explorer.hears_sent())
    }

    /// Passes the events of one step on.
    #[inline]
    pub fn tell(&mut self, events: &[Event]) {
        each!(self, explorer => explorer.tell(events));
    }

    /// See [`Explorer::next`].
    #[inline]
    pub fn next(&self) -> Process {
        each!(self, explorer => explorer.first())
    }

    /// See [`Explorer::delay`].
    #[inline]
    pub fn delay(&mut self) {
        each!(self, explorer => explorer.pass_over());
    }

    /// See [`Explorer::environment`].
    #[inline]
    pub fn environment(&self) -> Option<Process> {
        each!(self, explorer => explorer.first_environment())
    }
}

impl Clone for AnyExplorer {
    fn clone(&self) -> Self {
        match self {
            Self::Rtc(explorer) => Self::Rtc(explorer.clone()),
            Self::Rr(explorer) => Self::Rr(explorer.clone()),
            Self::Prr(explorer) => Self::Prr(explorer.clone()),
            Self::Ordered(explorer) => Self::Ordered(explorer.clone()),
            Self::RtcRecv(explorer) => Self::RtcRecv(explorer.clone()),
            Self::Custom(Custom(explorer)) => Self::Custom(Custom(explorer.boxed())),
        }
    }

    /// A search copies its explorer at every step, into memory that it already has.
    #[inline]
    fn clone_from(&mut self, other: &Self) {
        match (self, other) {
            (Self::Rtc(to), Self::Rtc(from)) => to.clone_from(from),
            (Self::Rr(to), Self::Rr(from)) => to.clone_from(from),
            (Self::Prr(to), Self::Prr(from)) => to.clone_from(from),
            (Self::Ordered(to), Self::Ordered(from)) => to.clone_from(from),
            (Self::RtcRecv(to), Self::RtcRecv(from)) => to.clone_from(from),
            (Self::Custom(Custom(to)), Self::Custom(Custom(from))) => from.copy_to(to),
            (to, from) => *to = from.clone(),
        }
    }
}

impl Hash for AnyExplorer {
    fn hash<H: Hasher>(&self, state: &mut H) {
        match self {
            Self::Rtc(explorer) => explorer.hash(state),
            Self::Rr(explorer) => explorer.hash(state),
            Self::Prr(explorer) => explorer.hash(state),
            Self::Ordered(explorer) => explorer.hash(state),
            Self::RtcRecv(explorer) => explorer.hash(state),
            Self::Custom(Custom(explorer)) => explorer.hash_into(state),
        }
    }
}

/// An explorer of the user's, behind a pointer.
pub struct Custom(Box<dyn Erased>);

impl fmt::Debug for Custom {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.0.name())
    }
}

/// [`Explorer`] in a form that `dyn` allows.
trait Erased: Any + Send + Sync {
    fn name(&self) -> &'static str;
    fn hears_sent(&self) -> bool;
    fn tell(&mut self, events: &[Event]);
    fn first(&self) -> Process;
    fn pass_over(&mut self);
    fn first_environment(&self) -> Option<Process>;
    fn boxed(&self) -> Box<dyn Erased>;
    fn copy_to(&self, to: &mut Box<dyn Erased>);
    fn hash_into(&self, state: &mut dyn Hasher);
}

impl<E: Explorer> Erased for E {
    fn name(&self) -> &'static str {
        type_name::<E>()
    }

    fn hears_sent(&self) -> bool {
        E::HEARS_SENT
    }

    #[inline]
    fn tell(&mut self, events: &[Event]) {
        explorer::tell(self, events);
    }

    #[inline]
    fn first(&self) -> Process {
        self.next()
    }

    #[inline]
    fn pass_over(&mut self) {
        self.delay();
    }

    #[inline]
    fn first_environment(&self) -> Option<Process> {
        self.environment()
    }

    fn boxed(&self) -> Box<dyn Erased> {
        Box::new(self.clone())
    }

    fn copy_to(&self, to: &mut Box<dyn Erased>) {
        match (&mut **to as &mut dyn Any).downcast_mut::<E>() {
            Some(to) => to.clone_from(self),
            None => *to = self.boxed(),
        }
    }

    fn hash_into(&self, mut state: &mut dyn Hasher) {
        self.hash(&mut state);
    }
}
