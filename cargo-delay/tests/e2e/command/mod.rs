//! The command itself: its subcommands, its output, and how it starts and stops tests.

mod cargo_config;
mod explorer;
mod exports;
mod guide;
mod interrupts;
mod list;
#[cfg(delay_portable)]
mod other_platforms;
mod reworded;
mod screen_width;
mod shards;
mod show;
mod test;
mod toolchains;
