//! Builds, lists and explores *unchanged tests*: ordinary `#[test]`s and `#[tokio::test]`s, which run in the simulator.
//!
//! Start with `explore/mod.rs`, which explores one test. `build/` compiles the tests with the simulator, and `discover.rs`
//! lists them. `docs/design/whole-programs.md` describes the design.

pub(crate) mod build;
mod discover;
pub(crate) mod explore;
mod isolation;
mod options;
mod own_crates;
mod settings_file;

pub(crate) use discover::find_tests;
pub(crate) use settings_file::{Findings, SettingsFile};
