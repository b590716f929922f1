//! How an execution is run.

use delay_formats::{
    limits,
    settings::{
        Clocks, End, Granularity, Inputs, Panics, Premises, Waiting,
        fault::{Faults, Time},
        splits::Splits,
    },
};

/// How an execution is run.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[expect(clippy::struct_excessive_bools, reason = "independent settings")]
pub struct Options {
    /// Where scheduling points stand.
    pub granularity: Granularity,
    /// What ends an execution.
    pub end: End,
    /// Whether processes may be left waiting.
    pub waiting: Waiting,
    /// What the panic of a spawned task is.
    pub panics: Panics,
    /// The body is not meant to return.
    pub is_endless: bool,
    /// A loop that never waits gives the others a turn. Partial-order reduction has no place for that.
    pub preempts: bool,
    /// Memory is watched where the test binary has the hooks.
    pub watches: bool,
    /// After how many seconds a poll is cut off.
    pub poll_seconds: u32,
    /// What a branch on symbolic inputs costs.
    pub inputs: Inputs,
    /// The maximum number of steps in one execution.
    pub max_steps: u32,
    /// The maximum number of choices in one execution.
    pub max_choices: u64,
    /// Seed of `delay::rng`.
    pub seed: u64,
    /// std's maps have one order. They always have under `cargo delay`, and when a trace is replayed.
    pub seeds_hashers: bool,
    /// What may go wrong, and how often.
    pub faults: Faults,
    /// What is taken for granted of the program.
    pub premises: Premises,
    /// Where steps end besides.
    pub splits: Splits,
    /// For how many steps a search goes on although it lacks splits.
    pub patience: u64,
    /// Right or wrong: a path is executed that was found under them.
    pub premises_are_given: bool,
    /// Which timers may fire when.
    pub time: Time,
    /// How far the clocks of two nodes may differ, in nanoseconds.
    pub skew: u64,
    /// How fast clocks run, and how far.
    pub clocks: Clocks,
    /// For how many choices at most a monitor may be hot without a break; a heuristic.
    pub temperature: Option<u32>,
    /// What a test leaves out of the fingerprint.
    #[cfg(feature = "test-hooks")]
    pub masked: Option<crate::world::Mask>,
    /// The splits that a test has the search begin with.
    #[cfg(feature = "test-hooks")]
    pub first_splits: Option<&'static Splits>,
    /// How a test has messages carried.
    #[cfg(feature = "test-hooks")]
    pub wire: Option<crate::world::rules::Wire>,
}

impl Default for Options {
    fn default() -> Self {
        Self {
            granularity: Granularity::Send,
            end: End::Quiescent,
            waiting: Waiting::Allow,
            panics: Panics::Fail,
            is_endless: false,
            preempts: true,
            watches: true,
            poll_seconds: limits::POLL_SECONDS_DEFAULT,
            inputs: Inputs::Delays,
            max_steps: limits::STEPS_DEFAULT,
            max_choices: u64::MAX,
            seed: 0,
            seeds_hashers: false,
            faults: Faults::NONE,
            premises: Premises::default(),
            premises_are_given: false,
            splits: Splits::NONE,
            patience: u64::MAX,
            time: Time::Real,
            skew: 0,
            clocks: Clocks::default(),
            temperature: None,
            #[cfg(feature = "test-hooks")]
            masked: None,
            #[cfg(feature = "test-hooks")]
            first_splits: None,
            #[cfg(feature = "test-hooks")]
            wire: None,
        }
    }
}
