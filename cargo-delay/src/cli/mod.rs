//! The command line: every option once, with its help.
//!
//! Invariants: cargo calls this program as `cargo-delay delay ..`, and for `cargo help delay` as `cargo-delay delay --help`, so
//! the help is whole; an option that cargo also has means the same here, or is renamed as cargo nextest renames it (`-j`,
//! `--build-jobs`).

mod search;
mod unchanged;

use crate::{attach_args::AttachArgs, cargo_args::CargoArgs, filterset::Filterset};
use anstyle::{AnsiColor, Effects};
use clap::{ArgAction, Args, Parser, ValueEnum, builder::Styles};
pub(crate) use search::{SearchArgs, parse_size};
use std::path::PathBuf;
pub(crate) use unchanged::{Flavor, RiskName, ServerArgs, Time, UnchangedArgs};

/// The styles of cargo's own help.
const STYLES: Styles = Styles::styled()
    .header(AnsiColor::Green.on_default().effects(Effects::BOLD))
    .usage(AnsiColor::Green.on_default().effects(Effects::BOLD))
    .literal(AnsiColor::Cyan.on_default().effects(Effects::BOLD))
    .placeholder(AnsiColor::Cyan.on_default());

/// What cargo passes on.
#[derive(Debug, Parser)]
#[command(name = "cargo", bin_name = "cargo", styles = STYLES, max_term_width = 100, disable_help_subcommand = true)]
pub(crate) enum Cargo {
    /// Explore, list and replay delay tests; check recordings of production.
    Delay(Arguments),
}

/// Explore, list and replay delay tests; check recordings of production.
///
/// A delay test is a `#[delay_test]`: an async test whose message orders, choices and timers are explored instead of left to
/// chance. It also runs under plain `cargo test`; this command adds the overview, overrides and replay.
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
    /// List the tests that `test` would explore.
    ///
    /// The tests are built and found by the records in their binaries; none is run.
    List(ListArgs),
    /// Build and explore delay tests, or ordinary tests as they are.
    #[command(visible_alias = "t", visible_alias = "run")]
    Test(Box<TestArgs>),
    /// Put the reports of the shards or partitions of one run together.
    ///
    /// Each shard of a run (`cargo delay test --shard 1/3 --report one.json`, and so on) tells of its part. This command reads all their reports and says what
    /// they come to: the summary and the exit code are those of `cargo delay test`. The exit code is 96 if a report cannot be read, is missing, is there twice, or
    /// is of another run.
    Merge(MergeArgs),
    /// Execute a saved trace again and compare.
    ///
    /// Re-executes the test along the saved schedule (`cargo nextest replay`, by contrast, prints a recorded run). The exit
    /// code is 0 if the replay did as recorded, 100 if it ended with another verdict, 120 if the program no longer follows
    /// the trace.
    Replay(ReplayArgs),
    /// Draw a saved trace as a diagram.
    ///
    /// Each task and node has a lane, messages are arrows, and delays and faults are marked. Only the file is read: nothing is
    /// built or run. The exit code is 96 if the trace cannot be read.
    Show(ShowArgs),
    /// Keep a failure as a regression test, or bring pins up to date.
    ///
    /// A pin is a trace in the package's delay-snapshots directory. Its test replays it before every search. The exit code is 96
    /// if a file cannot be read or written or a trace cannot be pinned, and 100 if --check finds something to do.
    Pin(PinArgs),
    /// Check recordings of production against the monitors of the tests.
    ///
    /// Takes the recordings of all processes of one run (`delay::record` writes them), merges them by their clocks, and tells what was
    /// recorded to the monitors of every `#[delay::observer]` of the selected packages. The exit code is 0 if no monitor objects, 100 if one
    /// does or is hot at the end, 96 if a recording cannot be used, 4 if no monitor heard anything.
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
        hide_env = true
    )]
    pub(crate) color: Color,
    /// Show failures and the summary only.
    #[arg(short, long, global = true, conflicts_with = "verbose")]
    pub(crate) quiet: bool,
    /// Also show the schedules of expected failures and the output of passing tests.
    #[arg(short, long, global = true)]
    pub(crate) verbose: bool,
}

/// When to colour.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, ValueEnum)]
pub(crate) enum Color {
    /// On a terminal that can.
    #[default]
    Auto,
    /// Always.
    Always,
    /// Never.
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
    /// The form of the list on standard output.
    #[arg(long, value_enum, default_value_t, value_name = "FORMAT")]
    pub(crate) message_format: MessageFormat,
    #[command(flatten)]
    pub(crate) cargo: CargoArgs,
}

/// The form of standard output.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, ValueEnum)]
pub(crate) enum MessageFormat {
    /// For people.
    #[default]
    Human,
    /// For programs.
    Json,
}

/// `cargo delay test`.
#[derive(Debug, Args)]
pub(crate) struct TestArgs {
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
}

/// `cargo delay merge`.
#[derive(Debug, Args)]
pub(crate) struct MergeArgs {
    /// The reports of all shards or partitions of one run, in any order.
    #[arg(value_name = "REPORT", required = true)]
    pub(crate) reports: Vec<PathBuf>,
    #[command(flatten)]
    pub(crate) export: ExportArgs,
}

/// `cargo delay replay`.
#[derive(Debug, Args)]
pub(crate) struct ReplayArgs {
    /// The file of the trace: a plain one, or a snapshot such as delay-snapshots/NAME.snap.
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
    /// The file of the trace: a plain one, or a snapshot such as delay-snapshots/NAME.snap.
    pub(crate) trace: PathBuf,
    /// The form of the diagram.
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
    /// Lanes for a terminal.
    Text,
}

/// `cargo delay pin`.
#[derive(Debug, Args)]
#[command(group = clap::ArgGroup::new("action").required(true))]
pub(crate) struct PinArgs {
    /// The trace to keep; the report of a failure ends with its path.
    #[arg(group = "action")]
    pub(crate) trace: Option<PathBuf>,
    /// Move the pin to this test, after a rename.
    #[arg(long, value_name = "TEST", conflicts_with_all = ["update", "prune", "check"])]
    pub(crate) to: Option<String>,
    /// Rewrite the pins whose steps or events have changed; those of fixed bugs stay as they are.
    #[arg(long, group = "action")]
    pub(crate) update: bool,
    /// Delete the pins that their test can no longer follow.
    #[arg(long, group = "action")]
    pub(crate) prune: bool,
    /// List the pins that are changed, stale or without a test, and fail if there are any.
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
    /// The recordings of one run: one file for each process.
    #[arg(value_name = "RECORDING", required = true)]
    pub(crate) recordings: Vec<PathBuf>,
    /// The name of the function with `#[delay::observer]` to check with [default: all].
    #[arg(long, value_name = "NAME")]
    pub(crate) observer: Option<String>,
    /// The recordings are of a part of the run: a monitor that is hot at the end is no violation.
    #[arg(long)]
    pub(crate) part: bool,
    #[command(flatten)]
    pub(crate) cargo: CargoArgs,
}

/// Which tests.
#[derive(Debug, Clone, Default, Args)]
#[command(next_help_heading = "Filter options")]
pub(crate) struct FilterArgs {
    /// Tests whose `BINARY NAME` contains one of these words [default: all].
    #[arg(value_name = "FILTER", help_heading = None::<&str>)]
    pub(crate) filters: Vec<String>,
    /// Only the tests that match this filterset of cargo nextest, such as 'test(cart) & package(shop)'; may be repeated.
    #[arg(short = 'E', long = "filterset", alias = "filter-expr", value_name = "EXPR", action = ArgAction::Append)]
    pub(crate) filtersets: Vec<Filterset>,
    /// Compare the filters with whole test names.
    #[arg(long)]
    pub(crate) exact: bool,
    /// Leave out the tests that match this word; may be repeated.
    #[arg(long, value_name = "FILTER", action = ArgAction::Append)]
    pub(crate) skip: Vec<String>,
    /// What to do with tests marked `#[ignore]`.
    #[arg(long, value_enum, default_value_t, value_name = "WHICH")]
    pub(crate) run_ignored: RunIgnored,
    /// Filters and options as the test binary takes them: words, --exact, --skip, --ignored, --include-ignored.
    #[arg(last = true, value_name = "FILTERS", allow_hyphen_values = true, help_heading = None::<&str>)]
    pub(crate) behind: Vec<String>,
}

/// What to do with ignored tests.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, ValueEnum)]
pub(crate) enum RunIgnored {
    /// Leave them out.
    #[default]
    Default,
    /// Nothing but them.
    Only,
    /// Them too.
    All,
}

/// How the tests are run.
#[derive(Debug, Clone, Args)]
#[command(next_help_heading = "Runner options")]
pub(crate) struct RunnerArgs {
    /// How many tests to run at a time, each in a process of its own [default: 1; for unchanged tests, one for each core].
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    pub(crate) test_threads: Option<u32>,
    /// Stop at the first failing test [default, except for unchanged tests].
    #[arg(long, overrides_with = "no_fail_fast")]
    pub(crate) fail_fast: bool,
    /// Run all tests, whatever fails.
    #[arg(long, overrides_with = "fail_fast")]
    pub(crate) no_fail_fast: bool,
    /// What to do if there is no test to run.
    #[arg(long, value_enum, default_value_t, value_name = "ACTION")]
    pub(crate) no_tests: NoTests,
    /// Run one part of the tests, as cargo nextest does: slice:2/3, hash:2/3 or count:2/3.
    #[arg(long, value_name = "KIND:M/N", conflicts_with = "shard")]
    pub(crate) partition: Option<crate::partition::Partition>,
    /// Write what was covered and found to this file, for `cargo delay merge`.
    #[arg(long, value_name = "PATH")]
    pub(crate) report: Option<PathBuf>,
    /// List the operations that the tests reach, by file and line, with their outcomes.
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
    /// With json, write one object a line to standard output as tests start and end.
    #[arg(long, value_enum, default_value_t, value_name = "FORMAT")]
    pub(crate) message_format: MessageFormat,
    /// Write a JUnit report to this file.
    #[arg(long, value_name = "PATH")]
    pub(crate) junit: Option<PathBuf>,
    /// Have the CI system show failures beside their tests.
    #[arg(long, value_enum, default_value_t, value_name = "KIND")]
    pub(crate) annotations: Annotations,
}

/// Which annotations to print.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, ValueEnum)]
pub(crate) enum Annotations {
    /// GitHub's in GitHub Actions, else none.
    #[default]
    Auto,
    /// GitHub's.
    Github,
    /// None.
    None,
}

/// What to do without tests.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, ValueEnum)]
pub(crate) enum NoTests {
    /// Exit with code 4.
    #[default]
    Fail,
    /// Say so and exit with code 0.
    Warn,
    /// Exit with code 0.
    Pass,
}

/// How to show progress.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, ValueEnum)]
pub(crate) enum ShowProgress {
    /// A bar on a terminal, nothing in CI, else lines.
    #[default]
    Auto,
    /// A bar.
    Bar,
    /// A line now and then.
    Counter,
    /// Nothing.
    None,
}

#[cfg(test)]
mod tests;
