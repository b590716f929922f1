//! Compares searches by the number of bugs that they find in equal time.
//!
//! Invariants: every search has the same budget and runs with every seed; a bug that is found after the budget is a miss.
//!
//! The default search keeps a strategy only if a bug or a claim is lost without it. `docs/evaluation.md` has that table.
//!
//! | `--search` | what it runs |
//! |---|---|
//! | `only NAME`, `without NAME` | One strategy of the default search alone, or the search without one strategy or stage. |
//! | `correct`, `correct NAME` | The default search, or another, on the fixed programs. A failure is an error. |
//! | `ses rtc 3` | `explorer = "rtc", mode = "ses", max_delays = 3`. Only a `FAIL` counts as found, so the time includes minimising. |
//! | `sometimes` | The default search with the `sometimes!` lines of `cluster/zookeeper`, on which that guidance was tuned. |

use crate::{
    Options, Part,
    bugs::{self, Family, Row, Version},
    cell::quantile,
    child::{self, Answer},
    columns::Column,
    journal::{Claim, End, Journal, Key, Run},
    measure::{self, CORRECT},
    programs, resume,
    tables::table,
};
use std::{error::Error, fs, iter::once};

/// The name of the default search on the programs with their `sometimes!` lines.
const ANNOTATED: &str = "sometimes";

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Group {
    Protocols,
    Clusters,
    Hangs,
}

impl Group {
    const NAMED: [(Self, &str); 3] =
        [(Self::Protocols, "protocols"), (Self::Clusters, "clusters"), (Self::Hangs, "hangs")];

    fn of(row: &Row) -> Self {
        match row.family {
            Family::Cluster | Family::HeldOut => Self::Clusters,
            Family::Hang => Self::Hangs,
            _ => Self::Protocols,
        }
    }
}

#[derive(Debug)]
struct Board<'a> {
    rows: &'a [Row],
    /// The names of the searches on the buggy versions.
    searches: &'a [String],
    journal: &'a Journal,
    options: &'a Options,
}

impl Board<'_> {
    fn runs(&self, row: &Row, search: &str) -> Vec<Run> {
        (0..self.options.seeds).filter_map(|seed| self.journal.get(&Key::new(&row.name(), search, seed))).collect()
    }

    /// One for each run, in rising order; infinite for a miss.
    fn seconds(&self, row: &Row, search: &str) -> Vec<f64> {
        let is_found = |run: &Run| run.end == End::Found && run.seconds <= self.options.budget.as_secs_f64();
        let of = |run: &Run| if is_found(run) { run.seconds } else { f64::INFINITY };
        let mut seconds: Vec<f64> = self.runs(row, search).iter().map(of).collect();
        seconds.sort_by(f64::total_cmp);
        seconds
    }

    fn found(&self, row: &Row, search: &str) -> usize {
        self.seconds(row, search).into_iter().filter(|seconds| seconds.is_finite()).count()
    }

    /// For each search, the runs that found the bug, of those that were made.
    fn totals(&self) -> String {
        let score = |search: &str, rows: Vec<&Row>| {
            let found: usize = rows.iter().map(|row| self.found(row, search)).sum();
            let made: usize = rows.iter().map(|row| self.runs(row, search).len()).sum();
            format!("{found} of {made}")
        };
        let line = |search: &String| {
            let groups =
                Group::NAMED.map(|(group, _)| self.rows.iter().filter(|row| Group::of(row) == group).collect());
            let scores = groups.into_iter().chain([self.rows.iter().collect()]).map(|rows| score(search, rows));
            once(search.clone()).chain(scores).collect()
        };
        let head = once("search").chain(Group::NAMED.map(|(_, name)| name)).chain(["total"]);
        table(head, self.searches.iter().map(line))
    }

    /// The rows whose bug some search finds more often than another, if there are any.
    fn differences(&self) -> Option<String> {
        let line = |row: &Row| {
            let counts: Vec<_> = self.searches.iter().map(|search| self.found(row, search).to_string()).collect();
            counts.iter().any(|count| *count != counts[0]).then(|| once(row.name()).chain(counts).collect())
        };
        let lines: Vec<_> = self.rows.iter().filter_map(line).collect();
        (!lines.is_empty()).then(|| table(once("program").chain(self.searches.iter().map(String::as_str)), lines))
    }

    /// Misses count in a median, which is `inf` if most runs miss.
    fn csv(&self) -> String {
        let head = self.searches.iter().flat_map(|search| [format!("{search} found"), format!("{search} seconds")]);
        let line = |row: &Row| {
            let cells = self.searches.iter().flat_map(|search| {
                [self.found(row, search).to_string(), format!("{:.4}", quantile(&self.seconds(row, search), 2))]
            });
            once(format!("\"{}\"", row.name())).chain(cells).collect()
        };
        let lines = once(once("program".to_owned()).chain(head).collect()).chain(self.rows.iter().map(line));
        lines.map(|cells: Vec<String>| cells.join(",") + "\n").collect()
    }

    /// What a search says about the correct versions. A failure is an error, however late it comes.
    fn verdict(&self, search: &str) -> Result<String, String> {
        let programs = |is_listed: fn(&Run) -> bool| {
            let rows = self.rows.iter().filter(|row| self.runs(row, search).iter().any(is_listed));
            rows.map(Row::name).reduce(|names, name| format!("{names}; {name}"))
        };
        if let Some(failing) = programs(|run| run.end == End::Found) {
            return Err(format!("the correct version fails: {failing}"));
        }
        let open = programs(|run| matches!(run.claim, None | Some(Claim::Open)));
        let unbounded = programs(|run| run.claim == Some(Claim::Baseline));
        let [open, unbounded] = [open, unbounded].map(|names| names.unwrap_or_else(|| "none".to_owned()));
        Ok(format!("No correct version has failed.\nNot a PASS: {open}\nA PASS without a bounded claim: {unbounded}"))
    }
}

/// Makes the runs that are missing, prints the tables and writes `scoreboard.csv`.
pub(crate) fn evaluate(options: &Options) -> Result<(), Box<dyn Error>> {
    let Options { filter, budget, cores, .. } = options;
    let rows = selected(filter);
    if rows.is_empty() {
        return Err(format!("no program has `{filter}` in its name").into());
    }
    let usual = || Column::scored().into_iter().map(Column::name).collect();
    let searches: Vec<String> = if options.search.is_empty() { usual() } else { options.search.clone() };
    let jobs = jobs(&rows, &searches, options.seeds)?;
    // The other parts give some searches more time, so their runs cannot stand here.
    let mut journal = resume(&options.runs.join(format!("scoreboard-{budget:?}-{cores}.jsonl")))?;
    measure::missing(jobs.clone(), &mut journal, options, |(key, ..)| child::run(key, *budget, *cores, options))?;
    if jobs.iter().any(|(key, ..)| journal.get(key).is_none()) {
        eprintln!(
            "warning: the time of a short evaluation is over, and some runs are not made; the same command goes on"
        );
    }
    let (checks, searches): (Vec<_>, Vec<_>) = searches.into_iter().partition(|search| search.starts_with(CORRECT));
    let board = Board { rows: &rows, searches: &searches, journal: &journal, options };
    if !searches.is_empty() {
        publish(&board)?;
    }
    for search in checks {
        println!("{search}:\n{}", board.verdict(&search)?);
    }
    Ok(())
}

/// Makes the run in this process, if it is one of the scoreboard.
pub(crate) fn search(key: &Key, options: &Options) -> Option<Answer> {
    let row = rows().find(|row| options.only == Some(Part::Scoreboard) && row.name() == key.program)?;
    let (column, version) = meaning(&key.search)?;
    let measured = column.measure(&row, version, key.seed, options.budget);
    let warn = |problem: &str| eprintln!("warning: {}, {}, seed {}: {problem}", key.program, key.search, key.seed);
    let run = Run::of(&measured).unwrap_or_else(|problem| {
        warn(&format!("no verdict: {problem}"));
        Run::without_counts(End::Undecided, measured.time)
    });
    match (version, &measured.report.failure) {
        (Version::Correct, Some(failure)) => warn(&failure.violation.to_string()),
        (Version::Buggy | Version::Annotated, None) if run.end == End::Exhausted => {
            warn("the search came to its end without the bug");
        }
        _ => {}
    }
    let claim = measured.report.failure.is_none().then(|| Claim::of(&measured.report));
    Some(Ok(Run { claim, ..run }))
}

fn rows() -> impl Iterator<Item = Row> {
    bugs::all().into_iter().chain(programs::all())
}

/// The held-out programs never share a total with the others.
fn selected(filter: &str) -> Vec<Row> {
    let wants_held_out = filter.starts_with(Family::HeldOut.name());
    rows().filter(|row| row.name().contains(filter) && (row.family == Family::HeldOut) == wants_held_out).collect()
}

fn meaning(search: &str) -> Option<(Column, Version)> {
    let column = |name: &str| Column::selectable().find(|column| column.name() == name);
    match search {
        CORRECT => Some((Column::Default, Version::Correct)),
        ANNOTATED => Some((Column::Default, Version::Annotated)),
        _ => match search.split_once(' ') {
            Some((CORRECT, name)) => Some((column(name)?, Version::Correct)),
            _ => Some((column(search)?, Version::Buggy)),
        },
    }
}

/// The first seed of all comes first, so that a part of the runs gives a whole table.
fn jobs(rows: &[Row], searches: &[String], seeds: u64) -> Result<Vec<measure::Job>, String> {
    let unknown = |search| {
        let names: Vec<_> = Column::selectable().map(Column::name).collect();
        format!("there is no search `{search}`; name `{CORRECT}`, `{ANNOTATED}` or one of: {}", names.join(", "))
    };
    let mut jobs = Vec::new();
    for seed in 0..seeds {
        for row in rows {
            for search in searches {
                let (column, version) = meaning(search).ok_or_else(|| unknown(search))?;
                jobs.push((Key::new(&row.name(), search, seed), column, version));
            }
        }
    }
    Ok(jobs)
}

fn publish(board: &Board<'_>) -> Result<(), String> {
    let Options { budget, out, runs, .. } = board.options;
    println!("Runs that found the bug within {budget:?}:\n\n{}", board.totals());
    if let Some(differences) = board.differences() {
        println!("Where the searches differ:\n\n{differences}");
    }
    let out = out.as_ref().unwrap_or(runs);
    let path = out.join("scoreboard.csv");
    let written = fs::create_dir_all(out).and_then(|()| fs::write(&path, board.csv()));
    written.map_err(|error| format!("{}: {error}", path.display()))?;
    eprintln!("wrote {}", path.display());
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use clap::Parser;
    use std::{collections::BTreeSet, time::Duration};

    #[test]
    fn no_two_rows_have_one_name() {
        assert_eq!(rows().map(|row| row.name()).collect::<BTreeSet<_>>().len(), rows().count());
        assert_eq!(rows().filter(|row| Group::of(row) == Group::Protocols).count(), bugs::all().len());
    }

    #[test]
    fn held_out_programs_run_only_if_the_filter_names_their_family() {
        assert_eq!(
            ["", "elasticsearch", "held-out", "held-out/ccf"].map(|filter| selected(filter).len()),
            [115, 1, 4, 1]
        );
    }

    #[test]
    fn a_search_is_known_by_its_name() {
        for column in Column::scored() {
            assert_eq!(meaning(&column.name()), Some((column, Version::Buggy)));
        }
        assert_eq!(meaning("ses rtc 3"), Some((Column::Bounded, Version::Buggy)));
        assert_eq!(meaning("correct ses rtc 3"), Some((Column::Bounded, Version::Correct)));
        assert!(jobs(&bugs::all(), &["pcx".to_owned()], 1).unwrap_err().starts_with("there is no search `pcx`"));
    }

    #[test]
    fn only_a_bug_that_is_found_in_time_counts() {
        let (protocol, cluster, hang) = ("ring/TrustsOrder", "cluster/foca, reversed", "hang/lock_order");
        let folder = tempfile::tempdir().unwrap();
        let mut journal = Journal::open(&folder.path().join("runs.jsonl"), String::new()).unwrap();
        for (program, search, runs) in [
            (protocol, "default", [(End::Found, 100), (End::Found, 300)]),
            (protocol, "pct", [(End::Found, 400), (End::Found, 200)]),
            (cluster, "default", [(End::Time, 1000), (End::Found, 500)]),
            (cluster, "pct", [(End::Undecided, 10), (End::Found, 1500)]),
            (hang, "default", [(End::Exhausted, 10), (End::Died, 10)]),
            (hang, CORRECT, [(End::Time, 1000), (End::Found, 1500)]),
        ] {
            for (seed, (end, millis)) in (0..).zip(runs) {
                let run = Run::without_counts(end, Duration::from_millis(millis));
                journal.add(Key::new(program, search, seed), run).unwrap();
            }
        }
        let rows: Vec<_> = rows().filter(|row| [protocol, cluster, hang].contains(&row.name().as_str())).collect();
        let (searches, options) = (["default", "pct"].map(str::to_owned), Options::parse_from([""]));
        let board = Board { rows: &rows, searches: &searches, journal: &journal, options: &options };
        let body = |table: String| table.lines().skip(2).map(str::to_owned).collect::<Vec<_>>();
        assert_eq!(
            body(board.totals()),
            ["| default | 2 of 2 | 1 of 2 | 0 of 2 | 3 of 6 |", "| pct | 2 of 2 | 0 of 2 | 0 of 0 | 2 of 4 |"]
        );
        assert_eq!(body(board.differences().unwrap()), ["| cluster/foca, reversed | 1 | 0 |"]);
        assert_eq!(board.csv().lines().nth(2), Some("\"cluster/foca, reversed\",1,0.5000,0,inf"));
        assert_eq!(board.verdict(CORRECT), Err(format!("the correct version fails: {hang}")));
    }

    #[test]
    fn correct_versions_without_a_pass_or_a_bound_are_listed() {
        let (folder, rows) = (tempfile::tempdir().unwrap(), selected("held-out"));
        let mut journal = Journal::open(&folder.path().join("runs.jsonl"), String::new()).unwrap();
        for (row, claim) in rows.iter().zip([None, Some(Claim::Open), Some(Claim::Bounded), Some(Claim::Baseline)]) {
            let run = Run { claim, ..Run::without_counts(End::Time, Duration::ZERO) };
            journal.add(Key::new(&row.name(), CORRECT, 0), run).unwrap();
        }
        let board = Board { rows: &rows, searches: &[], journal: &journal, options: &Options::parse_from([""]) };
        assert_eq!(
            board.verdict(CORRECT).unwrap().lines().skip(1).collect::<Vec<_>>(),
            ["Not a PASS: held-out/ccf; held-out/cockroach", "A PASS without a bounded claim: held-out/redisraft"]
        );
    }
}
