//! Builds, lists and explores tests that know nothing of delay. See `docs/design/whole-programs.md`.

pub(crate) mod build;
mod discover;
pub(crate) mod explore;
mod options;
mod own_crates;
mod settings_file;

pub(crate) use discover::find_tests;
pub(crate) use settings_file::{Findings, SettingsFile};
