//! The protocols with symbolic inputs under each exhaustive search, as in Table 1 of Sen and Agha, FASE 2006.
//!
//! The cells are the executions and time to visit all inputs and schedules, or to reach the bug. All searches run on
//! one thread, with the paper's steps (`granularity = "macro"`) and deadlocks (`waiting = "deny"`). `>` marks a run
//! that was stopped after three budgets. `ses` merges states, so its executions are not classes of schedules. Branches
//! are the outcomes of comparisons on inputs that were taken, out of all.
//!
//! The paper prints none of its programs, so our counts differ from its own, except for the efficient search on
//! sorting.

use crate::{
    Options,
    bugs::Body,
    cell::{Cost, short},
    child::{self, Answer},
    journal::{End, Journal, Key, Run},
    tables::csv,
};
use delay::{Algorithm, Checker, Granularity, Mode, Reduction, Waiting, net::Delivery};
use delay_examples::symbolic::{commit, election, shortest_paths, sorting};
use std::error::Error;

/// A run gets so many times the budget of a search for a bug.
const BUDGETS: u32 = 3;

/// The paper's steps and deadlocks, on one thread and without random executions beside the search.
const PAPER: Checker = Checker::new().granularity(Granularity::Macro).waiting(Waiting::Deny).jobs(1).probes(false);
const CONCOLIC: Checker = PAPER.algorithm(Algorithm::Concolic);
const SEARCHES: [(&str, Checker); 4] = [
    ("simple", CONCOLIC.reduction(Reduction::None)),
    ("efficient", CONCOLIC),
    ("dpor", CONCOLIC.reduction(Reduction::Dpor)),
    ("ses", PAPER.mode(Mode::Ses)),
];

/// A name, the numbers of processes, and the program.
type Study = (&'static str, &'static [usize], fn(usize) -> Body);

const STUDIES: [Study; 6] = [
    ("symbolic/election, FIFO", &[3, 4, 5, 6], |n| Box::pin(async move { election::ring(n, Delivery::PerSender) })),
    ("symbolic/election, any order", &[3], |n| Box::pin(async move { election::ring(n, Delivery::Unordered) })),
    ("symbolic/sorting", &[4, 5, 6, 7], |n| Box::pin(sorting::pipeline(n))),
    ("symbolic/shortest_paths", &[3, 4, 5], |n| Box::pin(shortest_paths::graph(n))),
    ("symbolic/commit", &[3, 4], |n| Box::pin(commit::transaction(n - 1, commit::Bug::None))),
    ("symbolic/commit, with its bug", &[3], |n| {
        Box::pin(commit::transaction(n - 1, commit::Bug::GivesUpAtTheDeadline))
    }),
];

/// Each study whose name contains the filter, at each size.
pub(crate) fn rows(filter: &str) -> impl Iterator<Item = (&'static str, usize, fn(usize) -> Body)> {
    let studies = STUDIES.into_iter().filter(move |(name, ..)| name.contains(filter));
    studies.flat_map(|(name, sizes, body)| sizes.iter().map(move |size| (name, *size, body)))
}

fn key(name: &str, size: usize, search: &str) -> Key {
    Key::new(name, &format!("{size} processes, {search}"), 0)
}

pub(crate) fn measure(journal: &mut Journal, options: &Options) -> Result<(), Box<dyn Error>> {
    for (name, size, _) in rows(&options.filter) {
        for (search, _) in SEARCHES {
            let key = key(name, size, search);
            if journal.get(&key).is_none() && options.has_time() {
                eprintln!("exhausting {name}: {}", key.search);
                let run = child::run(&key, BUDGETS * options.budget, 1, options)?;
                journal.add(key, run)?;
            }
        }
    }
    Ok(())
}

/// Makes the run in this process, if it is one of these.
pub(crate) fn study(wanted: &Key, options: &Options) -> Option<Answer> {
    let mut all = rows("").flat_map(|row| SEARCHES.map(|search| (row, search)));
    let ((_, size, body), (_, checker)) =
        all.find(|((name, size, _), (search, _))| key(name, *size, search) == *wanted)?;
    let measured = checker.budget(BUDGETS * options.budget).measure(|| body(size));
    let coverage = &measured.report.coverage;
    let branches = coverage.totals.inputs.as_ref().map_or((0, 0), |inputs| inputs.taken());
    Some(Run::of(&measured).map(|run| Run { schedules: coverage.executions, branches, ..run }))
}

pub(crate) fn is_whole(journal: &Journal, options: &Options) -> bool {
    let is_run = |(name, size, _)| SEARCHES.iter().all(|(search, _)| journal.get(&key(name, size, search)).is_some());
    rows(&options.filter).all(is_run)
}

pub(crate) fn results(journal: &Journal, options: &Options) -> String {
    let line = |(name, size, _): (&str, usize, _)| {
        let runs = SEARCHES.map(|(search, _)| journal.get(&key(name, size, search)));
        let cell = |run: Run| {
            let more = if matches!(run.end, End::Time | End::Memory | End::Died) { "> " } else { "" };
            let mishap = run.mishap().map_or_default(|words| format!(", {words}"));
            format!("{more}{}, {}{mishap}", short(Cost::Tries, run.schedules as f64), short(Cost::Seconds, run.seconds))
        };
        let mut branches: Vec<_> =
            runs.iter().flatten().map(|run| format!("{}/{}", run.branches.0, run.branches.1)).collect();
        if branches.iter().all(|taken| *taken == branches[0]) {
            branches.truncate(1);
        }
        let found = runs.iter().flatten().filter(|run| run.end == End::Found).count();
        let bug = if found == 0 { "none".to_owned() } else { format!("by {found} of {}", runs.len()) };
        let cells = runs.map(|run| run.map_or_else(String::new, cell));
        [name.to_owned(), size.to_string()].into_iter().chain(cells).chain([branches.join(", "), bug]).collect()
    };
    let head =
        ["program", "processes"].into_iter().chain(SEARCHES.map(|(name, _)| name)).chain(["branches", "bug found"]);
    csv(head, rows(&options.filter).map(line))
}
