//! Unchanged tests, which the simulator runs.

mod accepted;
mod builds;
mod causes;
mod checks;
mod clusters;
#[cfg(target_arch = "x86_64")]
mod commands;
mod delay_bound;
mod disk;
mod exports;
mod guide;
mod incidents;
mod memory;
#[cfg(target_arch = "x86_64")]
mod node_processes;
mod optimiser;
mod options;
mod pairs;
mod postgres;
mod process_reuse;
#[cfg(target_arch = "x86_64")]
mod programs;
mod races;
// On other processors, each schedule has a fresh process.
#[cfg(target_arch = "x86_64")]
mod random_programs;
mod reports;
mod schedules;
mod servers;
mod sometimes;
mod strict;
mod timing;
mod tokio_programs;
mod user_files;
mod verdicts;
