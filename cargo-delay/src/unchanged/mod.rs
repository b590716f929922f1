//! Builds, lists and explores tests that know nothing of delay. See `docs/design/whole-programs.md`.

pub(crate) mod build;
mod code_map;
mod discover;
pub(crate) mod explore;
mod options;
mod own_code;
mod settings_file;
mod sometimes;
mod symbols;
mod unsafe_code;

pub(crate) use discover::find_tests;
pub(crate) use settings_file::{Findings, SettingsFile};
