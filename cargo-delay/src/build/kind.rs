//! The kinds of build. Those of one engine share a target directory.

use crate::cli::{OutputArgs, cargo::CargoArgs};
use std::{
    env,
    io::{IsTerminal as _, stderr},
    process::Command,
    sync::mpsc::{self, RecvTimeoutError},
    thread,
    time::Duration,
};

/// How often a line shows that a long build is alive.
const HEARTBEAT: Duration = Duration::from_secs(30);

/// Tells the wrapper of rustc which kind it builds. Cargo compiles a crate again if this variable differs from that crate's last build.
pub(crate) const KIND_ENV: &str = "CARGO_DELAY_BUILD_KIND";

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum BuildKind {
    /// Delay tests whose engine is not optimised (`model/optimise.rs`).
    Provisional,
    /// Delay tests whose engine is optimised.
    Optimised,
    /// Unchanged tests, in which only the dependencies that take much of the time are optimised.
    Ordinary,
    /// All crates are optimised and inlined, for random incidents (`unchanged/build/fast.rs`).
    Fast,
    /// No crate is optimised, and all plain accesses have hooks (`unchanged/build/memory.rs`).
    Memory,
}

impl BuildKind {
    /// The kind that the present call of the wrapper builds.
    pub(crate) fn of_this_call() -> Self {
        let name = env::var(KIND_ENV).unwrap_or_default();
        [Self::Fast, Self::Memory].into_iter().find(|kind| kind.name() == name).unwrap_or(Self::Ordinary)
    }

    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Provisional => "provisional",
            Self::Optimised => "optimised",
            Self::Ordinary => "ordinary",
            Self::Fast => "fast",
            Self::Memory => "memory",
        }
    }

    /// A number of codegen units that no real profile has. It only makes cargo keep this kind's files beside those of the others.
    /// Build scripts and macros do not inherit that key, so all kinds share them.
    fn distinct_units(self) -> Option<&'static str> {
        match self {
            Self::Provisional | Self::Optimised | Self::Ordinary => None,
            Self::Fast => Some("40503"),
            Self::Memory => Some("40504"),
        }
    }

    /// Makes a `cargo` command with these `arguments` build this kind.
    pub(crate) fn select(self, cargo: &mut Command, arguments: &CargoArgs) {
        let profile = arguments.profile();
        cargo.env(KIND_ENV, self.name());
        cargo.args(self.distinct_units().map(|units| format!("--config=profile.{profile}.codegen-units={units}")));
    }

    /// Runs a `build` of this kind. Cargo shows no progress without a terminal, so a line now and then says that the build goes on.
    pub(crate) fn with_heartbeat<T>(self, output: &OutputArgs, build: impl FnOnce() -> T) -> T {
        self.with_lines(!output.quiet && !stderr().is_terminal(), build)
    }

    /// Runs `build`. If `is_shown` is true, it prints progress lines that name this kind of build meanwhile.
    pub(crate) fn with_lines<T>(self, is_shown: bool, build: impl FnOnce() -> T) -> T {
        let work = match self {
            Self::Provisional | Self::Ordinary => "compiling your tests with delay's hooks",
            Self::Optimised => "compiling your tests and delay with optimisation",
            Self::Fast => "compiling your tests with optimisation, for random incidents",
            Self::Memory => "compiling your tests with checks of memory accesses",
        };
        let say = |seconds| eprintln!("    Building: {work}, {seconds} s so far");
        every(if is_shown { HEARTBEAT } else { Duration::MAX }, |time| say(time.as_secs()), build)
    }
}

/// Does some `work`, and meanwhile calls `beat` after each `period` with the time so far.
fn every<T>(period: Duration, beat: impl Fn(Duration) + Send, work: impl FnOnce() -> T) -> T {
    thread::scope(|scope| {
        let (_is_working, end) = mpsc::channel::<()>();
        let goes_on = move |_: &u32| end.recv_timeout(period) == Err(RecvTimeoutError::Timeout);
        scope.spawn(move || (1..u32::MAX).take_while(goes_on).for_each(|beats| beat(period * beats)));
        work()
    })
}

#[test]
fn beats_come_until_the_work_ends() {
    let (sender, beats) = mpsc::channel();
    let first =
        every(Duration::from_millis(1), |time| _ = sender.send(time.as_millis()), || [beats.recv(), beats.recv()]);
    assert_eq!(first, [Ok(1), Ok(2)]);
    every(Duration::MAX, |_| unreachable!(), || ());
}
