//! The command end to end: the real `cargo-delay` on real packages that depend on this workspace.
//!
//! The packages are made for the occasion and share one target directory, so that their dependencies are built once.
//! Nothing is downloaded: the lock file is this workspace's. The first run builds for a minute or two.
#![expect(clippy::unwrap_used, reason = "in a test a panic is a failure, as it should be")]

#[cfg(all(target_os = "linux", target_env = "gnu", not(delay_portable)))]
mod bound;
mod cargo_config;
mod check;
mod checkpoints;
#[cfg(all(target_os = "linux", target_env = "gnu", not(delay_portable)))]
mod conditions;
#[cfg(all(target_os = "linux", target_env = "gnu", not(delay_portable)))]
mod disk;
mod export;
#[cfg(all(target_os = "linux", target_env = "gnu", not(delay_portable)))]
mod gate;
mod list;
mod optimised;
mod pins;
mod plain;
#[cfg(delay_portable)]
mod portable;
#[cfg(all(target_os = "linux", target_env = "gnu", not(delay_portable)))]
mod postgres;
mod project;
#[cfg(all(unix, not(delay_portable)))]
mod quiet;
#[cfg(all(target_os = "linux", target_env = "gnu", not(delay_portable)))]
mod races;
mod readme;
mod refused;
mod replay;
#[cfg(all(target_os = "linux", target_env = "gnu", not(delay_portable)))]
mod reports;
mod run;
#[cfg(all(target_os = "linux", target_env = "gnu", not(delay_portable)))]
mod schedules;
mod screen;
#[cfg(all(target_os = "linux", target_env = "gnu", not(delay_portable)))]
mod servers;
mod shards;
mod show;
#[cfg(all(target_os = "linux", target_env = "gnu", not(delay_portable)))]
mod speed;
mod stop;
#[cfg(all(target_os = "linux", target_env = "gnu", not(delay_portable)))]
mod timing;
#[cfg(all(target_os = "linux", target_env = "gnu", not(delay_portable)))]
mod unchanged;
mod verdicts;
#[cfg(all(target_os = "linux", target_env = "gnu", not(delay_portable)))]
mod watched;
