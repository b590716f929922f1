//! Defines the command line with clap: each subcommand and option, with its help. Start with this file, which has the subcommands.
//!
//! Invariants: each option is defined once. Cargo calls this program as `cargo-delay delay ..`, and for `cargo help delay` as
//! `cargo-delay delay --help`, so that help is complete. An option that cargo also has means the same here, or is renamed as
//! cargo nextest renames it (`-j`, `--build-jobs`). `reference.rs` copies the help into the book.

pub(crate) mod attach;
pub(crate) mod cargo;
mod faults;
pub(crate) mod named_server;
pub(crate) mod partition;
#[cfg(test)]
mod reference;
pub(crate) mod screen;
mod search;
mod unchanged;

use crate::cli::{attach::AttachArgs, cargo::CargoArgs};
use anstyle::{AnsiColor, Effects};
use clap::{Arg, ArgAction, Args, Parser, ValueEnum, builder::Styles};
use delay_formats::settings_file::filterset::Filterset;
pub(crate) use search::{ResearchArgs, SearchArgs, parse_size};
use std::path::PathBuf;
pub(crate) use unchanged::{Flavor, RiskName, ServerArgs, Time, UnchangedArgs};

/// The styles of cargo's own help.
const STYLES: Styles = Styles::styled()
    .header(AnsiColor::Green.on_default().effects(Effects::BOLD))
    .usage(AnsiColor::Green.on_default().effects(Effects::BOLD))
    .literal(AnsiColor::Cyan.on_default().effects(Effects::BOLD))
    .placeholder(AnsiColor::Cyan.on_default());

const STRICT: &str = "Also fail the run on RISK, OPEN and stale pins. Use this in CI";

/// The arguments that `cargo delay test -h` shows, by the names of their fields. `--help` shows all.
const EVERYDAY: [&str; 12] = [
    "filters",
    "filtersets",
    "all_tests",
    "strict",
    "budget",
    "seed",
    "accept_risks",
    "no_fail_fast",
    "packages",
    "workspace",
    "test",
    "features",
];

const TEST_EXAMPLES: &str = "\
Examples:
  cargo delay test                                   Explore the tests of this package
  cargo delay test checkout --budget 1m              Search the matching tests for a minute each
  cargo delay test --workspace --all-tests --strict  Run in CI

`cargo delay test --help` shows all options.";

fn hide_unless_everyday(argument: Arg) -> Arg {
    let is_everyday = EVERYDAY.contains(&argument.get_id().as_str());
    argument.hide_short_help(!is_everyday)
}

/// For the commands whose files say which kind of test to build.
fn hide_kind_of_test(argument: Arg) -> Arg {
    if ["all_tests", "unchanged"].contains(&argument.get_id().as_str()) {
        argument.hide_short_help(true)
    } else {
        argument
    }
}

/// What cargo passes on.
#[derive(Debug, Parser)]
#[command(name = "cargo", bin_name = "cargo", styles = STYLES, max_term_width = 100, disable_help_subcommand = true)]
pub(crate) enum Cargo {
    /// Find bugs that appear only under rare orders of tasks, timeouts and faults.
    Delay(Arguments),
}

/// Find bugs that appear only under rare orders of tasks, timeouts and faults.
///
/// `cargo delay test` runs each test many times, each time under another schedule, which is an order of its tasks. It
/// explores delay tests, which are marked `#[delay_test]`, and unchanged tests, which are your ordinary `#[test]`s and
/// `#[tokio::test]`s.
#[derive(Debug, Args)]
#[command(version, styles = STYLES, max_term_width = 100, disable_help_subcommand = true)]
#[command(after_help = "Exit codes: `cargo delay help exit-codes`.")]
pub(crate) struct Arguments {
    #[command(flatten)]
    pub(crate) output: OutputArgs,
    #[command(subcommand)]
    pub(crate) command: Subcommand,
}

/// The commands.
#[derive(Debug, clap::Subcommand)]
pub(crate) enum Subcommand {
    /// List the tests that `test` would explore, without running them.
    List(ListArgs),
    /// Build the tests, and run each one under many schedules in a process of its own.
    #[command(visible_alias = "t", visible_alias = "run", mut_args(hide_unless_everyday))]
    #[command(after_help = TEST_EXAMPLES, after_long_help = "")]
    Test(Box<TestArgs>),
    /// Combine the reports of a run that was divided with --shard or --partition.
    ///
    /// The summary and the exit code are those of `cargo delay test`. The exit code is 96 if a report is unreadable,
    /// missing, given twice or from another run.
    Merge(MergeArgs),
    /// Run a test again under the schedule in a trace.
    ///
    /// The exit code is 0 if the replay went as recorded, even if that is a failure. It is 100 if the verdict differs,
    /// 120 if the program no longer follows the trace, and 96 if the file is damaged.
    #[command(mut_args(hide_kind_of_test))]
    Replay(ReplayArgs),
    /// Draw a trace as a diagram, without building or running anything.
    Show(ShowArgs),
    /// Keep a failure as a regression test, or bring pins up to date.
    ///
    /// A pin is a trace in the package's delay-snapshots directory. Its test replays it before every search. The exit
    /// code is 96 if a trace cannot be pinned, or if a file cannot be read or written.
    #[command(mut_args(hide_kind_of_test))]
    Pin(PinArgs),
    /// Check recordings of production against the monitors of each `#[delay::observer]`.
    ///
    /// The exit code is 100 if a monitor reports a violation or still waits for an event at the end, 96 if a recording
    /// is damaged, and 4 if no monitor received any event.
    #[command(mut_args(hide_kind_of_test))]
    Check(CheckArgs),
    /// Print a script that completes `cargo delay` in a shell.
    ///
    /// Load it at the end of the shell's startup file. In bash and zsh: `eval "$(cargo delay completions SHELL)"`; zsh also needs
    /// cargo's own completions. In fish: `cargo delay completions fish | source`.
    Completions {
        /// The shell.
        shell: Shell,
    },
    /// Show help for a command or a topic.
    Help {
        /// A command, or `exit-codes`.
        topic: Option<Topic>,
    },
}

/// The shells in which our completions can stand beside cargo's.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum Shell {
    Bash,
    Fish,
    Zsh,
}

/// What `cargo delay help` knows about.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum Topic {
    /// `cargo delay list`.
    List,
    /// `cargo delay test`.
    Test,
    /// `cargo delay merge`.
    Merge,
    /// `cargo delay replay`.
    Replay,
    /// `cargo delay show`.
    Show,
    /// `cargo delay pin`.
    Pin,
    /// `cargo delay check`.
    Check,
    /// `cargo delay completions`.
    Completions,
    /// What the exit codes mean.
    ExitCodes,
}

/// Options of every command.
#[derive(Debug, Clone, Args)]
pub(crate) struct OutputArgs {
    /// When to colour the output.
    #[arg(
        long,
        value_enum,
        default_value_t,
        value_name = "WHEN",
        env = "CARGO_TERM_COLOR",
        global = true,
        hide_env = true,
        hide_short_help = true
    )]
    pub(crate) color: Color,
    /// Show only failures and the summary.
    #[arg(short, long, global = true, conflicts_with = "verbose")]
    pub(crate) quiet: bool,
    /// Also show the full statistics, the schedules of expected failures and the output of passing tests.
    #[arg(short, long, global = true)]
    pub(crate) verbose: bool,
}

/// When to colour.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, ValueEnum)]
pub(crate) enum Color {
    #[default]
    Auto,
    Always,
    Never,
}

impl Color {
    /// The word as cargo knows it.
    pub(crate) fn as_str(self) -> &'static str {
        match self {
            Self::Auto => "auto",
            Self::Always => "always",
            Self::Never => "never",
        }
    }

    /// Makes the choice hold for everything printed from now on.
    pub(crate) fn apply(self) {
        let choice = match self {
            Self::Auto => anstream::ColorChoice::Auto,
            Self::Always => anstream::ColorChoice::Always,
            Self::Never => anstream::ColorChoice::Never,
        };
        choice.write_global();
    }
}

/// `cargo delay list`.
#[derive(Debug, Args)]
pub(crate) struct ListArgs {
    #[command(flatten)]
    pub(crate) filter: FilterArgs,
    /// The format of the list on standard output.
    #[arg(long, value_enum, default_value_t, value_name = "FORMAT")]
    pub(crate) message_format: MessageFormat,
    #[command(flatten)]
    pub(crate) cargo: CargoArgs,
}

/// The form of standard output.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, ValueEnum)]
pub(crate) enum MessageFormat {
    #[default]
    Human,
    Json,
}

/// `cargo delay test`.
#[derive(Debug, Args)]
pub(crate) struct TestArgs {
    #[arg(long, help = STRICT, conflicts_with = "inconclusive")]
    pub(crate) strict: bool,
    #[command(flatten)]
    pub(crate) filter: FilterArgs,
    #[command(flatten)]
    pub(crate) search: SearchArgs,
    #[command(flatten)]
    pub(crate) unchanged: UnchangedArgs,
    #[command(flatten)]
    pub(crate) runner: RunnerArgs,
    #[command(flatten)]
    pub(crate) export: ExportArgs,
    #[command(flatten)]
    pub(crate) cargo: CargoArgs,
    #[command(flatten)]
    pub(crate) research: ResearchArgs,
}

/// `cargo delay merge`.
#[derive(Debug, Args)]
pub(crate) struct MergeArgs {
    /// The files that --report wrote, in any order.
    #[arg(value_name = "REPORT", required = true)]
    pub(crate) reports: Vec<PathBuf>,
    #[arg(long, help = STRICT)]
    pub(crate) strict: bool,
    #[command(flatten)]
    pub(crate) export: ExportArgs,
}

/// `cargo delay replay`.
#[derive(Debug, Args)]
pub(crate) struct ReplayArgs {
    /// The trace or pin to replay.
    pub(crate) trace: Option<PathBuf>,
    #[command(flatten)]
    pub(crate) attach: AttachArgs,
    #[command(flatten)]
    pub(crate) servers: ServerArgs,
    #[command(flatten)]
    pub(crate) cargo: CargoArgs,
}

/// `cargo delay show`.
#[derive(Debug, Args)]
pub(crate) struct ShowArgs {
    /// The trace or pin to draw.
    pub(crate) trace: PathBuf,
    /// The format of the diagram.
    #[arg(long, value_enum, default_value_t, value_name = "FORMAT")]
    pub(crate) format: DiagramFormat,
    /// The file to write, or `-` for standard output [default: target/delay/TRACE.html for html, else `-`].
    #[arg(short, long, value_name = "PATH")]
    pub(crate) output: Option<PathBuf>,
}

/// The form of a diagram.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, ValueEnum)]
pub(crate) enum DiagramFormat {
    /// One self-contained page, to step through in a browser.
    #[default]
    Html,
    /// A Mermaid sequence diagram, for issues and pull requests.
    Mermaid,
    /// Text for a terminal.
    Text,
}

/// `cargo delay pin`.
#[derive(Debug, Args)]
#[command(group = clap::ArgGroup::new("action").required(true))]
pub(crate) struct PinArgs {
    /// The trace to keep. The report of a failure ends with its path.
    #[arg(group = "action")]
    pub(crate) trace: Option<PathBuf>,
    /// Move the pin to this test, after you have renamed the test.
    #[arg(long, value_name = "TEST", conflicts_with_all = ["update", "prune", "check"])]
    pub(crate) to: Option<String>,
    /// Rewrite the changed pins and those of earlier releases, except those of fixed bugs.
    #[arg(long, group = "action")]
    pub(crate) update: bool,
    /// Delete stale pins, which their test can no longer follow.
    #[arg(long, group = "action")]
    pub(crate) prune: bool,
    /// List the pins that are changed, stale or unused, and exit with 100 if there are any.
    #[arg(long, group = "action")]
    pub(crate) check: bool,
    #[command(flatten)]
    pub(crate) servers: ServerArgs,
    #[command(flatten)]
    pub(crate) cargo: CargoArgs,
}

/// `cargo delay check`.
#[derive(Debug, Args)]
pub(crate) struct CheckArgs {
    /// The recordings of one run, one file for each process.
    #[arg(value_name = "RECORDING", required = true)]
    pub(crate) recordings: Vec<PathBuf>,
    /// Use only the `#[delay::observer]` function with this name.
    #[arg(long, value_name = "NAME")]
    pub(crate) observer: Option<String>,
    /// Allow monitors to wait at the end, because the recordings cover only part of the run.
    #[arg(long)]
    pub(crate) part: bool,
    #[command(flatten)]
    pub(crate) cargo: CargoArgs,
}

/// Which tests.
#[derive(Debug, Clone, Default, Args)]
#[command(next_help_heading = "Filter options")]
pub(crate) struct FilterArgs {
    /// Select the tests whose binary or name contains one of these words.
    ///
    /// You can paste a name in any printed form: `shop::orders pays`, `orders::pays` or `orders__pays`.
    #[arg(value_name = "FILTER", help_heading = None::<&str>)]
    pub(crate) filters: Vec<String>,
    /// Select the tests that match a nextest filterset, such as 'test(cart) & package(shop)'; may be repeated.
    #[arg(short = 'E', long = "filterset", alias = "filter-expr", value_name = "EXPR", action = ArgAction::Append)]
    pub(crate) filtersets: Vec<Filterset>,
    /// Match each FILTER against the whole name of a test.
    #[arg(long)]
    pub(crate) exact: bool,
    /// Leave out the tests that match this word; may be repeated.
    #[arg(long, value_name = "FILTER", action = ArgAction::Append)]
    pub(crate) skip: Vec<String>,
    /// Whether to run the tests that are marked `#[ignore]`.
    #[arg(long, value_enum, default_value_t, value_name = "WHICH")]
    pub(crate) run_ignored: RunIgnored,
    /// After `--`, you can select tests as for `cargo test`: with words, --exact, --skip, --ignored and
    /// --include-ignored.
    #[arg(last = true, value_name = "FILTERS", allow_hyphen_values = true, help_heading = None::<&str>)]
    pub(crate) behind: Vec<String>,
}

/// What to do with ignored tests.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, ValueEnum)]
pub(crate) enum RunIgnored {
    /// Skip ignored tests.
    #[default]
    Default,
    /// Run only ignored tests.
    Only,
    /// Run all tests.
    All,
}

/// How the tests are run.
#[derive(Debug, Clone, Args)]
#[command(next_help_heading = "Runner options")]
pub(crate) struct RunnerArgs {
    /// How many tests run at a time [default: 1; for unchanged tests, one for each core].
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    pub(crate) test_threads: Option<u32>,
    /// Stop at the first failing test [default for delay tests, without --all-tests].
    #[arg(long, overrides_with = "no_fail_fast")]
    pub(crate) fail_fast: bool,
    /// Run all tests, even after one has failed.
    #[arg(long, overrides_with = "fail_fast")]
    pub(crate) no_fail_fast: bool,
    /// What to do if there is no test to run.
    #[arg(long, value_enum, default_value_t, value_name = "ACTION")]
    pub(crate) no_tests: NoTests,
    /// Run one part of the tests, as nextest does: slice:2/3, hash:2/3 or count:2/3.
    #[arg(long, value_name = "KIND:M/N", conflicts_with = "shard")]
    pub(crate) partition: Option<partition::Partition>,
    /// Write the results to this file, for `cargo delay merge`.
    #[arg(long, value_name = "PATH")]
    pub(crate) report: Option<PathBuf>,
    /// List the source lines at which delay tests performed operations, with their outcomes.
    #[arg(long)]
    pub(crate) reach: bool,
    /// How to show progress.
    #[arg(long, value_enum, default_value_t, value_name = "HOW")]
    pub(crate) show_progress: ShowProgress,
}

/// What is written for other programs.
#[derive(Debug, Clone, Args)]
#[command(next_help_heading = "Output for other programs")]
pub(crate) struct ExportArgs {
    /// With json, write one object per line to standard output as tests start and end.
    #[arg(long, value_enum, default_value_t, value_name = "FORMAT")]
    pub(crate) message_format: MessageFormat,
    /// Write a JUnit report to this file.
    #[arg(long, value_name = "PATH")]
    pub(crate) junit: Option<PathBuf>,
    /// Print annotations, with which a CI system shows each failure at its test. With auto, only in GitHub Actions.
    #[arg(long, value_enum, default_value_t, value_name = "KIND")]
    pub(crate) annotations: Annotations,
}

/// Which annotations to print.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, ValueEnum)]
pub(crate) enum Annotations {
    #[default]
    Auto,
    Github,
    None,
}

/// What to do without tests.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, ValueEnum)]
pub(crate) enum NoTests {
    /// Exit with code 4.
    #[default]
    Fail,
    /// Warn, and exit with code 0.
    Warn,
    /// Exit with code 0.
    Pass,
}

/// How to show progress.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, ValueEnum)]
pub(crate) enum ShowProgress {
    /// Show a bar on a terminal, nothing in CI, and lines elsewhere.
    #[default]
    Auto,
    /// Show a bar.
    Bar,
    /// Print a line at intervals.
    Counter,
    /// Show nothing.
    None,
}

#[cfg(test)]
mod tests;
