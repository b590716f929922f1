//! What a search has met and could not look into.

use super::{Coverage, Doubt, Limit, LimitKind};
use crate::verdict::Unsupported;

/// What helps where a static outlives an execution.
pub const FRESH_STATICS: &str =
    "create that state in the test body, or use `#[tokio::test]`, which `cargo delay test` runs with fresh statics";

/// One gap in a claim. The numbers stand in saved reports.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Corner {
    /// The test binary has no hooks on its atomic operations.
    Unwatched,
    /// The binary cannot have hooks here, the hooks are not reached, or allocations are not seen.
    Unhooked,
    /// Tasks write memory that the execution has not allocated.
    Lasting,
    /// Watched memory made executions differ, and was given up.
    Unsteady,

    /// A task spins on memory that nobody changes.
    Spinning,
    /// A poll does not return, or blocks where it cannot be set aside.
    Stuck,
    /// Tasks change a static of the user's.
    Statics,
    /// A task sleeps in std.
    Sleeps,
    /// A thread of std spawns a task.
    NoRuntime,
    /// A closed channel is found empty beside a sender that waits.
    Served,
    /// A task polls lazy futures side by side, of which one is ready in a poll at most.
    Together,
    /// What takes several steps on a machine is one here, and the program could tell.
    Coarse,
    /// The search has ended at a [`Violation::Unmodelled`](crate::verdict::Violation::Unmodelled).
    Unmodelled,
    /// A task makes one of std's maps, whose keys follow the seed.
    Hashed,
    /// A poll of a task leaves a thread-local changed.
    Locals,
    /// The body has returned in no execution.
    NoReturn,
    /// The same, and nothing says that the body is meant to run for ever.
    LongBody,
    /// std or a lock crate is not as watching assumes.
    Unfamiliar,
    /// A task sets a static `OnceLock`.
    SetOnce,
    /// A destructor at a crash changes memory outside its node, and could not be stopped.
    Survives,
    /// The search has ended at a [`Violation::Undecided`](crate::verdict::Violation::Undecided).
    Undecided,
    /// An execution has ended while a scripted link held a message.
    StillHeld,
    /// A schedule has failed, and tokio's exact rules have neither confirmed nor ruled out that failure.
    Unconfirmed,
}

impl Corner {
    const ALL: [Self; 23] = [
        Self::Unwatched,
        Self::Unhooked,
        Self::Lasting,
        Self::Unsteady,
        Self::Spinning,
        Self::Stuck,
        Self::Statics,
        Self::Sleeps,
        Self::NoRuntime,
        Self::Served,
        Self::Together,
        Self::Coarse,
        Self::Unmodelled,
        Self::Hashed,
        Self::Locals,
        Self::NoReturn,
        Self::LongBody,
        Self::Unfamiliar,
        Self::SetOnce,
        Self::Survives,
        Self::Undecided,
        Self::StillHeld,
        Self::Unconfirmed,
    ];

    /// The bit of this corner in a bit set.
    #[inline]
    pub const fn bit(self) -> u32 {
        1 << self as u32
    }

    /// The kind of limit that this corner puts on a result, which decides the label before its line.
    const fn kind(self) -> LimitKind {
        match self {
            Self::StillHeld => LimitKind::Warning,
            Self::Unwatched
            | Self::Unhooked
            | Self::Lasting
            | Self::Unsteady
            | Self::Unfamiliar
            | Self::NoReturn
            | Self::LongBody => LimitKind::Remark,
            _ => LimitKind::StillOpen,
        }
    }

    pub(super) fn line(self) -> &'static str {
        match self {
            Self::Unwatched => {
                "not watched: memory shared through std's locks and atomics; `cargo delay test` covers it"
            }
            Self::Unhooked => {
                "not watched: memory shared through std's locks and atomics; that needs Linux with glibc, LLVM as the back end, and the system's allocator"
            }
            Self::Lasting => {
                "not watched: std's locks and atomics on a stack, or on the heap from before the test body"
            }
            Self::Unsteady => {
                "not watched: memory shared through std's locks and atomics; two runs of one schedule accessed that memory differently"
            }

            Self::Spinning => {
                "a task keeps reading memory that no other task changes, so the execution was stopped there"
            }
            Self::Unfamiliar => {
                "not watched: memory shared through std's locks and atomics; delay does not recognise this build of std or of a lock crate"
            }
            Self::Statics | Self::SetOnce => {
                "tasks change a static, so only the first execution sees the initial value"
            }
            Self::Survives => "after a crash within a poll, a destructor changes memory outside its node",
            Self::Sleeps => "`std::thread::sleep` takes no virtual time; `delay::stdlib::thread::sleep` does",
            Self::NoRuntime => "a thread of std spawns a task, which panics on tokio unless it has entered the runtime",
            Self::Served => "after `close`, tokio's `try_recv` returns `Empty` while a waiting sender holds a permit",
            Self::Together => {
                "polls in which several futures of a task are ready at once were only sampled; spawn those futures as tasks to cover them"
            }
            Self::Unconfirmed => Doubt::Unconfirmed.reason(),
            Self::Coarse => "some operations ran as one step, although another thread could run in the middle of them",
            Self::Unmodelled => "the search stopped where delay behaves differently from tokio",
            Self::Hashed => "std's `HashMap` was only tried in the iteration order of this seed",
            Self::Locals => "tasks change thread-locals, and no task was moved to another thread",
            Self::Undecided => "a monitor could not decide",
            Self::StillHeld => "some executions ended before a scripted link had released its message",
            Self::NoReturn => "the body never returned",
            Self::LongBody => "it may hang, or need more steps",
            Self::Stuck => "a task spins or blocks in code that delay does not control, and was cut off",
        }
    }
}

impl Coverage {
    /// Whether the search has met this.
    pub fn has_met(&self, corner: Corner) -> bool {
        self.totals.corners & corner.bit() != 0
    }

    /// Whether an execution was cut off in the user's code.
    pub(super) fn has_cut_off(&self) -> bool {
        self.has_met(Corner::Spinning) || self.is_cut_off()
    }

    /// Whether the search has stopped because the program is [unsupported](Self::unsupported).
    pub fn is_cut_off(&self) -> bool {
        self.unsupported().is_some()
    }

    /// What the program has done that no search can follow, if the search has stopped for that reason.
    pub fn unsupported(&self) -> Option<Unsupported> {
        let reason = if self.has_met(Corner::Stuck) {
            Unsupported::Stuck
        } else if self.has_met(Corner::Unmodelled) {
            Unsupported::Unmodelled
        } else if self.has_met(Corner::Undecided) {
            Unsupported::Undecided
        } else {
            return None;
        };
        Some(reason(self.totals.still_running.clone().unwrap_or_default()))
    }

    /// Records why the search has stopped, so that the statement and a saved report can name it.
    #[doc(hidden)]
    pub fn record_unsupported(&mut self, reason: Unsupported) {
        let (corner, detail) = match reason {
            Unsupported::Stuck(task) => (Corner::Stuck, task),
            Unsupported::Unmodelled(what) => (Corner::Unmodelled, what),
            Unsupported::Undecided(why) => (Corner::Undecided, why),
        };
        self.totals.corners |= corner.bit();
        self.totals.still_running = Some(detail);
    }

    /// The limits that the met corners put on a claim. Some matter only if the statement says that all of something was visited.
    pub(super) fn corners(&self, is_claimed: bool) -> impl Iterator<Item = (Corner, Limit)> {
        Corner::ALL.into_iter().filter(|corner| self.has_met(*corner)).filter_map(move |corner| {
            let text = match (corner, &self.totals.still_running) {
                (Corner::Undecided, Some(cause)) => cause.clone(),
                (Corner::Stuck | Corner::Unmodelled, Some(cause)) => format!("{}: {cause}", corner.line()),
                (Corner::StillHeld, _) if self.unreleased_link().is_some() => return None,
                (Corner::Unwatched | Corner::Together | Corner::Hashed | Corner::Locals, _) if !is_claimed => {
                    return None;
                }
                (Corner::Statics, _) if let Some(statics) = &self.totals.statics => {
                    format!(
                        "tasks change {statics}, so only the first execution sees the initial value; {FRESH_STATICS}"
                    )
                }
                (Corner::SetOnce | Corner::LongBody | Corner::Unconfirmed, _) => return None,
                (Corner::Unsteady, _) if self.has_met(Corner::Unfamiliar) => return None,
                _ => corner.line().to_owned(),
            };
            Some((corner, corner.kind().of(text)))
        })
    }
}
