//! The kinds of build that share the simulator's target directory.

use crate::cli::cargo::CargoArgs;
use std::{env, process::Command};

/// Tells the wrapper of rustc which kind it builds. Cargo compiles a crate again if this variable differs from that crate's last build.
pub(super) const KIND_ENV: &str = "CARGO_DELAY_BUILD_KIND";

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum BuildKind {
    Ordinary,
    /// All crates are optimised and inlined, for random incidents (`fast.rs`).
    Fast,
    /// No crate is optimised, and all plain accesses have hooks (`memory.rs`).
    Memory,
}

impl BuildKind {
    /// The kind that the present call of the wrapper builds.
    pub(super) fn of_this_call() -> Self {
        let name = env::var(KIND_ENV).unwrap_or_default();
        [Self::Fast, Self::Memory].into_iter().find(|kind| kind.name() == name).unwrap_or(Self::Ordinary)
    }

    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Ordinary => "ordinary",
            Self::Fast => "fast",
            Self::Memory => "memory",
        }
    }

    /// A number of codegen units that no real profile has. It only makes cargo keep this kind's files beside those of the others.
    /// Build scripts and macros do not inherit that key, so all kinds share them.
    fn distinct_units(self) -> Option<&'static str> {
        match self {
            Self::Ordinary => None,
            Self::Fast => Some("40503"),
            Self::Memory => Some("40504"),
        }
    }

    /// Makes a `cargo` command with these `arguments` build this kind.
    pub(super) fn select(self, cargo: &mut Command, arguments: &CargoArgs) {
        let profile = arguments.profile();
        cargo.env(KIND_ENV, self.name());
        cargo.args(self.distinct_units().map(|units| format!("--config=profile.{profile}.codegen-units={units}")));
    }
}
