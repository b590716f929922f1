//! The options of `cargo delay test` for tokio tests.

use crate::{cli::TestArgs, discover::Test, error::Error};
use clap::{Args, ValueEnum};
use delay_sim::wire::{Explorer, Fault, Settings, Switch, parse_fault};

// No doc comment: clap would take it for the command's.
#[derive(Debug, Default, PartialEq, Eq, Args)]
#[command(next_help_heading = "Options for --tokio")]
pub(crate) struct TokioArgs {
    /// The runtime that a `#[tokio::test]` is explored on.
    #[arg(long, value_enum, default_value_t)]
    flavor: Flavor,
    /// When timers may fire.
    #[arg(long, value_enum, default_value_t)]
    time: Time,
    /// The most faults in one execution, such as drop=1,crash=1; also duplicate and partition.
    #[arg(long, value_name = "KIND=N", value_delimiter = ',', value_parser = parse_fault)]
    faults: Vec<(Fault, u32)>,
    /// What to leave out.
    #[arg(long, value_enum, value_name = "WHAT", value_delimiter = ',')]
    without: Vec<Without>,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, ValueEnum)]
enum Flavor {
    /// The multi-threaded one, as in production.
    #[default]
    #[value(alias = "multi_thread")]
    MultiThread,
    /// The one that its attribute names.
    AsWritten,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, ValueEnum)]
enum Time {
    /// Only when all tasks wait.
    #[default]
    Ordered,
    /// Also while a task is delayed.
    Real,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Without {
    /// Short reads and writes on sockets.
    ShortIo,
    /// Failing for the panic of a task that nobody joins.
    TaskPanics,
}

impl TokioArgs {
    pub(super) fn settings(&self) -> Settings {
        let switches = [
            (Switch::AsWritten, self.flavor == Flavor::AsWritten),
            (Switch::RealTime, self.time == Time::Real),
            (Switch::NoShortIo, self.without.contains(&Without::ShortIo)),
            (Switch::NoTaskPanics, self.without.contains(&Without::TaskPanics)),
        ];
        let switches = switches.into_iter().filter_map(|(switch, is_on)| is_on.then_some(switch)).collect();
        Settings { explorer: Explorer::Rr, switches, faults: self.faults.clone() }
    }

    pub(crate) fn apply(&self, tests: &mut [Test]) {
        for job in tests.iter_mut().filter_map(|test| test.tokio.as_mut()) {
            job.settings = self.settings().to_string();
        }
    }

    /// Refuses options that would be ignored.
    pub(crate) fn check(TestArgs { search, runner, tokio, .. }: &TestArgs, has_tokio_tests: bool) -> Result<(), Error> {
        if !has_tokio_tests && *tokio != Self::default() {
            return Err(Error::Usage("--flavor, --time, --faults and --without need --tokio".to_owned()));
        }
        let options = [
            ("--mode", search.mode.as_ref().is_some_and(|mode| mode != "ss")),
            ("--explorer rtc-recv", search.explorer.as_ref().is_some_and(|name| name.parse::<Explorer>().is_err())),
            ("--reduction", search.reduction.is_some()),
            ("--max-states", search.max_states.is_some()),
            ("--max-cache", search.max_cache.is_some()),
            ("--fingerprints", search.fingerprints.is_some()),
            ("--shard", search.shard.is_some()),
            ("--checkpoint", search.checkpoint.is_some()),
            ("--reach", runner.reach),
        ];
        match options.into_iter().find(|(_, is_given)| *is_given && has_tokio_tests) {
            Some((name, _)) => {
                Err(Error::Usage(format!("{name} does not apply to tokio tests, whose schedules are sampled")))
            }
            None => Ok(()),
        }
    }
}
