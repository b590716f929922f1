//! Measures which search finds which bug of the examples, and writes the CSV files behind `docs/evaluation.md`.
//!
//! Source of the method: section 6 of Desai, Qadeer, Seshia, FSE 2015. Differs: every search is charged in the same unit too, steps, and for
//! all that it executes; runs that miss count in the quartiles.
//!
//! | file | contents |
//! |---|---|
//! | `ranking.csv` | how many bugs each search finds |
//! | `costs.csv` | the cost of each bug for each search |
//! | `claims.csv` | the bugs for which the paper's claims fail |
//! | `depths.csv` | the bugs that need many steps or delays |
//! | `hybrid.csv` | `ses+ss` beside its two halves |
//! | `protocols.csv`, `compositions.csv` | the largest configurations whose states were all visited |
//! | `inputs.csv` | the searches for symbolic inputs |
//! | `lines.csv` | the size of each protocol |
//! | `scoreboard.csv` | the scoreboard's result for each program |

mod bugs;
mod cell;
mod child;
mod columns;
mod curves;
mod inputs;
mod journal;
mod ladders;
mod lines;
mod measure;
mod output;
mod pins;
mod programs;
mod scoreboard;
mod tables;

use clap::{Parser, ValueEnum};
use journal::Journal;
use std::{
    env,
    error::Error,
    path::{Path, PathBuf},
    process::{Command, ExitCode},
    time::{Duration, Instant},
};

const TARGET: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../target/evaluation");

/// A short evaluation starts no run after this long. The last one has its deadline 150 s later, so it ends within 30 minutes.
const SHORT_TIME: Duration = Duration::from_mins(27);

/// Measures which search finds which bug, and writes the tables. If it is stopped, the same command goes on.
#[derive(Parser, Debug)]
struct Options {
    /// Only the bugs and protocols whose name contains this. The scoreboard runs `held-out` programs only if this begins with that word.
    #[arg(default_value = "")]
    filter: String,
    /// Only measure this part.
    #[arg(long, value_enum)]
    only: Option<Part>,
    /// Only the column with this name, or `correct`, or on the scoreboard `correct NAME` or `sometimes`; can be given several times.
    #[arg(long)]
    search: Vec<String>,
    /// The full evaluation, which takes hours: 20 seeds, a budget of 10 and a limit of 1800, unless they are given.
    ///
    /// Without it and without more than the defaults of those three, the evaluation stops within 30 minutes.
    #[arg(long)]
    long: bool,
    /// Runs of each random search on each bug.
    #[arg(long, default_value_t = 2, default_value_if("long", "true", "20"), value_parser = clap::value_parser!(u64).range(1..))]
    seeds: u64,
    /// Seconds for each search for a bug.
    #[arg(long, default_value = "1", default_value_if("long", "true", "10"), value_parser = seconds)]
    budget: Duration,
    /// Seconds for each exhaustive run.
    #[arg(long, default_value = "10", default_value_if("long", "true", "1800"), value_parser = seconds)]
    limit: Duration,
    /// Cores to use.
    #[arg(long, default_value_t = 2, value_parser = clap::value_parser!(u32).range(1..))]
    cores: u32,
    /// Memory for the searches that run at a time, such as 512MiB [default: DELAY_MAX_MEMORY, or half of the machine's and 4GiB a search].
    #[arg(long, value_parser = size)]
    max_memory: Option<u64>,
    /// Where the runs are kept. Delete it to measure anew.
    #[arg(long, default_value = TARGET, hide_default_value = true)]
    runs: PathBuf,
    /// Where the results go [default: beside the runs].
    #[arg(long)]
    out: Option<PathBuf>,
    #[arg(skip = Instant::now())]
    started: Instant,
}

impl Options {
    fn is_short(&self) -> bool {
        let usual = Self::parse_from([""]);
        !self.long && self.seeds <= usual.seeds && self.budget <= usual.budget && self.limit <= usual.limit
    }

    /// Whether another run may start.
    fn has_time(&self) -> bool {
        self.started.elapsed() < SHORT_TIME || !self.is_short()
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, ValueEnum)]
enum Part {
    /// The searches for bugs.
    Bugs,
    /// The exhaustive runs.
    Exhaustion,
    /// The protocols with symbolic inputs.
    Inputs,
    /// Nothing: write the results from the runs that there are.
    Pages,
    /// The bugs that each search finds in equal time, with programs that never end. It is made only if asked for.
    Scoreboard,
    /// How often the pin of a cluster catches its bug in other variants. It is made only if asked for, and prints its table.
    Pins,
}

fn seconds(text: &str) -> Result<Duration, String> {
    let duration = text.parse().ok().and_then(|seconds| Duration::try_from_secs_f64(seconds).ok());
    duration.filter(|duration| !duration.is_zero()).ok_or_else(|| "a positive number of seconds is expected".to_owned())
}

fn size(text: &str) -> Result<u64, String> {
    delay_formats::numbers::parse_bytes(text).ok_or_else(|| "a size such as 512MiB or 2GiB is expected".to_owned())
}

fn main() -> ExitCode {
    start(Options::parse()).map_or_else(
        |error| {
            eprintln!("error: {error}");
            ExitCode::FAILURE
        },
        |()| ExitCode::SUCCESS,
    )
}

fn start(mut options: Options) -> Result<(), Box<dyn Error>> {
    if let Ok(key) = env::var(child::KEY_ENV) {
        return child::serve(&key, &options);
    }
    if let Some(text) = env::var(child::MEMORY_ENV).ok().filter(|text| options.max_memory.is_none() && !text.is_empty())
    {
        options.max_memory = Some(size(&text).map_err(|why| format!("{}: {why}", child::MEMORY_ENV))?);
    }
    match options.only {
        Some(Part::Scoreboard) => scoreboard::evaluate(&options),
        Some(Part::Pins) => pins::evaluate(&options.filter),
        _ => evaluate(&options),
    }
}

fn evaluate(options: &Options) -> Result<(), Box<dyn Error>> {
    let mut rows = bugs::all();
    let mut ladders: Vec<_> = ladders::protocols().into_iter().chain(ladders::compositions()).collect();
    rows.retain(|row| row.name().contains(&options.filter));
    ladders.retain(|ladder| ladder.room.contains(&options.filter));
    if rows.is_empty() && ladders.is_empty() && inputs::rows(&options.filter).count() == 0 {
        return Err(format!("no bug or protocol has `{}` in its name", options.filter).into());
    }
    // Runs with other budgets or cores cannot stand in one table.
    let Options { budget, limit, cores, .. } = options;
    let mut journal = resume(&options.runs.join(format!("runs-{budget:?}-{limit:?}-{cores}.jsonl")))?;
    let is_wanted = |part| options.only.is_none_or(|only| only == part);
    if is_wanted(Part::Bugs) {
        measure::bugs(&rows, &mut journal, options)?;
    }
    if is_wanted(Part::Exhaustion) {
        measure::ladders(&ladders, &mut journal, options)?;
    }
    if is_wanted(Part::Inputs) {
        inputs::measure(&mut journal, options)?;
    }
    let results = tables::Results { rows: &rows, journal: &journal, options };
    let is_whole = results.is_whole()
        && ladders.iter().all(|ladder| ladder.climbed(&journal, options.limit).next.is_none())
        && inputs::is_whole(&journal, options);
    if !is_whole {
        eprintln!("warning: some runs are not made yet, and show as misses");
    }
    if !is_whole && !options.has_time() {
        eprintln!("note: the time of a short evaluation is over; the same command goes on");
    }
    let out = options.out.as_ref().unwrap_or(&options.runs);
    output::write(&results, out)?;
    eprintln!("wrote the results to {}", out.canonicalize()?.display());
    Ok(())
}

fn resume(path: &Path) -> Result<Journal, String> {
    let journal = Journal::open(path, commit()).map_err(|error| format!("{}: {error}", path.display()))?;
    if journal.commits.iter().any(|other| *other != commit()) {
        eprintln!("warning: going on from runs of another commit; delete {} to measure anew", path.display());
    }
    Ok(journal)
}

fn commit() -> String {
    let git =
        Command::new("git").args(["describe", "--always", "--dirty"]).current_dir(env!("CARGO_MANIFEST_DIR")).output();
    let name =
        git.ok().filter(|output| output.status.success()).and_then(|output| String::from_utf8(output.stdout).ok());
    name.map_or_else(|| "unknown".to_owned(), |name| name.trim().to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_who_asks_for_more_gets_a_long_evaluation() {
        let of = |line: &str| {
            let options = Options::parse_from(line.split(' '));
            (options.seeds, options.budget.as_secs(), options.limit.as_secs(), options.is_short())
        };
        assert_eq!(of("x"), (2, 1, 10, true));
        assert_eq!(of("x --limit 1800"), (2, 1, 1800, false));
        assert_eq!(of("x --long"), (20, 10, 1800, false));
        assert_eq!(of("x --long --seeds 4"), (4, 10, 1800, false));
    }

    #[test]
    fn the_last_run_of_a_short_evaluation_ends_within_half_an_hour() {
        let Options { budget, limit, .. } = Options::parse_from([""]);
        let longest = columns::Column::all().into_iter().map(|column| column.budget(budget)).fold(limit, Ord::max);
        let deadline = delay_formats::protocol::Terms::new(longest, 0).deadline_ms.unwrap();
        assert!(SHORT_TIME + Duration::from_millis(deadline) < Duration::from_mins(30));
    }
}
