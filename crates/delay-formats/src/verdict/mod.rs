//! The possible results of a search: the violation that it has found, or why it has stopped. They are plain data, not error
//! types. Read [`Violation`] in this file first, then `stop.rs`.

mod conclusion;
mod forever;
mod saved;
mod stop;

use crate::{settings::Premises, site::Site};
pub use conclusion::Conclusion;
pub use forever::{DeadEnd, Forever, Goal, Lasso};
use std::fmt;
pub use stop::{Deviation, Finding, NONDETERMINISM, Stop, Unsupported, problem};

/// Something the program must not do.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Violation {
    /// A process panicked.
    Panic {
        /// Which process.
        process: String,
        /// The panic's message.
        message: String,
        /// `file:line` of the panic, if it was seen.
        place: Option<String>,
    },
    /// The test body returned an error.
    Error {
        /// The error, by its `Debug`.
        message: String,
    },
    /// A monitor refused an event.
    Monitor {
        /// The monitor's type.
        monitor: String,
        /// The process that announced the event.
        process: String,
        /// What the monitor said.
        message: String,
    },
    /// An invariant over observed values does not hold.
    Invariant {
        /// The invariant's name.
        name: String,
        /// The process whose step broke it.
        process: String,
        /// What the invariant said.
        message: String,
    },
    /// A process received what its state neither handles, defers nor ignores.
    Unhandled {
        /// The process.
        process: String,
        /// The state it was in.
        state: String,
        /// The message, by its `Debug`.
        message: String,
    },
    /// The execution has ended, and a monitor is hot: what it waits for has not happened.
    Hot {
        /// The monitor's type.
        monitor: String,
        /// The choice in which it became hot; 0 is the set-up.
        since: u64,
    },
    /// The execution can go around a loop for ever, it is fair, and a monitor stays hot.
    Lasso {
        /// The monitor's type.
        monitor: String,
        /// Choices before the loop.
        start: u32,
        /// Choices of the loop.
        length: u32,
    },
    /// From some state on, no fair random walk reaches a goal.
    DeadEnd {
        /// That state, and the goal.
        at: DeadEnd,
        /// The monitor's type, if the goal is that it cools.
        monitor: Option<String>,
        /// Who waits for what there.
        waits: Vec<Wait>,
    },
    /// A monitor was hot for more choices than the test allows. A heuristic.
    Temperature {
        /// The monitor's type.
        monitor: String,
        /// The choice in which it became hot; 0 is the set-up.
        since: u64,
        /// How many choices the test allows.
        most: u32,
    },
    /// Nothing can happen any more and the test body has not returned.
    Deadlock {
        /// Who waits for what.
        waits: Vec<Wait>,
    },
    /// A process is left waiting at the end, and the test forbids it.
    Waiting {
        /// Who waits for what.
        waits: Vec<Wait>,
    },
    /// A process waits for something the engine does not control, and nothing woke it.
    Uncontrolled {
        /// The process, and where it was spawned.
        process: String,
    },
    /// A process keeps waking itself without any controlled op.
    Spinning {
        /// The process.
        process: String,
    },
    /// A poll does not return. No failure: it may wait for what the search cannot let happen.
    Stuck {
        /// The process, and where it was spawned.
        process: String,
    },
    /// tokio would go on in a way that the model does not have. No failure.
    Unmodelled {
        /// What the program does.
        what: String,
    },
    /// A monitor has reached a limit of its own, and cannot tell whether the events are allowed. No failure.
    Undecided {
        /// The monitor's type.
        monitor: String,
        /// The limit, and what to do.
        message: String,
    },
    /// The search took something wrong for granted, and begins anew with these. No violation a user ever sees.
    Premises(Premises),
    /// The program asked for something this configuration cannot do.
    Refused {
        /// What, and what to do.
        message: String,
    },
}

/// One process and what it waits for.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Wait {
    /// The process.
    pub process: String,
    /// Each op it waits for, in words.
    pub ops: Vec<String>,
    /// `file:line` of each op.
    pub sites: Vec<String>,
}

impl Violation {
    /// What to say if this is a mistake of `delay` itself, and so no failure of the test.
    pub fn own_mistake(&self) -> Option<String> {
        // Our code also panics on purpose, where tokio does. These messages are never meant.
        const SLIPS: [&str; 4] =
            ["index out of bounds", "RefCell already", "called `Option::unwrap()`", "internal error:"];
        let is_slip = matches!(self, Self::Panic { message, place: Some(place), .. }
            if crate::site::is_our_file(place) && SLIPS.iter().any(|slip| message.starts_with(slip)));
        (is_slip || crate::panics::is_bug(&self.saved()))
            .then(|| format!("this is a bug in delay, not in the test: {self}"))
    }

    /// The kind in one word: the failure signature, together with the message.
    pub fn kind(&self) -> &'static str {
        match self {
            Self::Panic { .. } => "panic",
            Self::Error { .. } => "error",
            Self::Monitor { .. } => "monitor",
            Self::Invariant { .. } => "invariant",
            Self::Unhandled { .. } => "unhandled",
            Self::Hot { .. } => "hot",
            Self::Lasso { .. } => "lasso",
            Self::DeadEnd { .. } => "dead-end",
            Self::Temperature { .. } => "temperature",
            Self::Deadlock { .. } => "deadlock",
            Self::Waiting { .. } => "waiting",
            Self::Uncontrolled { .. } => "uncontrolled",
            Self::Spinning { .. } => "spinning",
            Self::Stuck { .. } => "stuck",
            Self::Unmodelled { .. } => "unmodelled",
            Self::Undecided { .. } => "undecided",
            Self::Premises(_) => "premises",
            Self::Refused { .. } => "refused",
        }
    }

    /// What an execution has to be watched for to show it.
    pub fn forever(&self) -> Option<Forever> {
        match self {
            Self::Lasso { monitor: _, start, length } => Some(Forever::Loop(Lasso { start: *start, length: *length })),
            Self::DeadEnd { at, .. } => Some(Forever::DeadEnd(*at)),
            _ => None,
        }
    }

    /// The first line of the violation's text.
    pub fn title(&self) -> String {
        self.to_string().lines().next().unwrap_or_default().to_owned()
    }

    /// Whether a minimised execution shows the same failure: same kind, and same place or speaker.
    pub fn is_like(&self, other: &Self) -> bool {
        match (self, other) {
            (Self::Panic { place: a, .. }, Self::Panic { place: b, .. })
            | (Self::DeadEnd { monitor: a, .. }, Self::DeadEnd { monitor: b, .. }) => a == b,
            (Self::Error { message: a }, Self::Error { message: b })
            | (Self::Monitor { monitor: a, .. }, Self::Monitor { monitor: b, .. })
            | (Self::Invariant { name: a, .. }, Self::Invariant { name: b, .. })
            | (Self::Unhandled { state: a, .. }, Self::Unhandled { state: b, .. })
            | (Self::Hot { monitor: a, .. }, Self::Hot { monitor: b, .. })
            | (Self::Temperature { monitor: a, .. }, Self::Temperature { monitor: b, .. })
            | (Self::Lasso { monitor: a, .. }, Self::Lasso { monitor: b, .. }) => a == b,

            _ => self.kind() == other.kind(),
        }
    }
}

/// A re-execution that did not do what the program did before.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Divergence {
    /// The step, from 1.
    pub step: usize,
    /// Whose step it was.
    pub process: String,
    /// What the program did before, in words.
    pub expected: String,
    /// What it did this time.
    pub seen: String,
}

impl fmt::Display for Divergence {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { step, process, expected, seen } = self;
        write!(f, "step {step}, process {process}: expected {expected}, saw {seen}")
    }
}

/// `file:line` of a place in the user's code.
pub fn place(site: Site) -> String {
    format!("{}:{}", site.file(), site.line())
}
