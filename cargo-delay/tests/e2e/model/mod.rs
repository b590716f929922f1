//! Delay tests and observers, which the model runs.

mod attribute_errors;
mod beyond_bound;
mod checkpoints;
mod optimised_engine;
mod pins;
mod plain_cargo_test;
#[cfg(all(unix, not(delay_portable)))]
mod program_output;
mod recordings;
mod replay;
#[cfg(all(target_os = "linux", target_env = "gnu", not(delay_portable)))]
mod shared_engine;
#[cfg(all(target_os = "linux", target_env = "gnu", not(delay_portable)))]
mod user_files;
mod verdicts;
#[cfg(all(target_os = "linux", target_env = "gnu", not(delay_portable)))]
mod watched_memory;
