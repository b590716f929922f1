//! Makes the runs that the journal lacks.

use crate::{
    Options,
    bugs::{self, Row, Version},
    child::{self, Answer},
    columns::Column,
    journal::{End, Journal, Key, Run},
    ladders::{self, Ladder},
};
use indicatif::{ProgressBar, ProgressStyle};
use std::{error::Error, sync::Mutex, thread};

/// The search on a row's correct version.
pub(crate) const CORRECT: &str = "correct";

/// A run, and the search and the version that its key stands for.
pub(crate) type Job = (Key, Column, Version);

/// Runs every search on every bug. The first seed of all comes first, so that a part of the runs gives a whole table.
pub(crate) fn bugs(rows: &[Row], journal: &mut Journal, options: &Options) -> Result<(), Box<dyn Error>> {
    let mut jobs = Vec::new();
    for seed in 0..options.seeds {
        for row in rows {
            let columns = Column::all().into_iter().filter(|column| seed < column.seeds(options.seeds));
            jobs.extend(columns.map(|column| (Key::new(&row.name(), &column.name(), seed), column, Version::Buggy)));
            jobs.extend((seed == 0).then(|| (Key::new(&row.name(), CORRECT, 0), Column::Default, Version::Correct)));
        }
    }
    jobs.retain(|(key, ..)| options.search.is_empty() || options.search.contains(&key.search));
    missing(jobs, journal, options, |(key, column, version)| {
        let run = child::run(key, column.budget(options.budget), options.cores, options)?;
        agrees(*column, *version, run)
    })
}

/// Makes those of the runs that the journal lacks, one on each core, up to the first error.
pub(crate) fn missing(
    mut jobs: Vec<Job>,
    journal: &mut Journal,
    options: &Options,
    make: impl Fn(&Job) -> Answer + Sync,
) -> Result<(), Box<dyn Error>> {
    let progress = ProgressBar::new(jobs.len() as u64)
        .with_style(ProgressStyle::with_template("{pos}/{len} {elapsed} {wide_msg}")?);
    jobs.retain(|(key, ..)| journal.get(key).is_none());
    progress.set_position(progress.length().unwrap_or(0) - jobs.len() as u64);

    let shared = Mutex::new((jobs.into_iter(), journal));
    let locked = || shared.lock().expect("nobody panics with the lock");
    let work = || loop {
        let Some(job) = locked().0.next().filter(|_| options.has_time()) else { return Ok(()) };
        let key = &job.0;
        let name = format!("{}, {}, seed {}", key.program, key.search, key.seed);
        progress.set_message(name.clone());
        let added = make(&job).and_then(|run| locked().1.add(job.0, run).map_err(|error| error.to_string()));
        if let Err(problem) = added {
            locked().0.by_ref().for_each(drop);
            return Err(format!("{name}: {problem}"));
        }
        progress.inc(1);
        if progress.is_hidden() && progress.position().is_multiple_of(500) {
            eprintln!("{} of {} runs", progress.position(), progress.length().unwrap_or(0));
        }
    };
    thread::scope(|scope| {
        let workers: Vec<_> = (0..options.cores).map(|_| scope.spawn(work)).collect();
        workers.into_iter().try_for_each(|worker| worker.join().expect("a search does not panic"))
    })?;
    progress.finish_and_clear();
    Ok(())
}

/// Makes the run in this process, if it is a search for a bug.
pub(crate) fn bug(key: &Key, options: &Options) -> Option<Answer> {
    let row = bugs::all().into_iter().find(|row| row.name() == key.program)?;
    let (column, version) = match key.search.as_str() {
        CORRECT => (Column::Default, Version::Correct),
        name => (Column::all().into_iter().find(|column| column.name() == name)?, Version::Buggy),
    };
    Some(Run::of(&column.measure(&row, version, key.seed, column.budget(options.budget))))
}

/// A wrong verdict must not become a number in a table.
fn agrees(column: Column, version: Version, run: Run) -> Result<Run, String> {
    match (version, run.end) {
        (Version::Correct, End::Found) => Err("the correct version fails".to_owned()),
        (Version::Buggy, End::Exhausted) if !matches!(column, Column::Depth(_)) => {
            Err("everything was visited, and the bug was not found".to_owned())
        }
        _ => Ok(run),
    }
}

/// Exhausts ever larger configurations, each on all cores.
pub(crate) fn ladders(ladders: &[Ladder], journal: &mut Journal, options: &Options) -> Result<(), Box<dyn Error>> {
    for ladder in ladders {
        while let Some(size) = ladder.climbed(journal, options.limit).next
            && options.has_time()
        {
            let key = ladder.key(size);
            eprintln!("exhausting {}: {}", key.program, key.search);
            let run = child::run(&key, options.limit, 1, options)?;
            journal.add(key, run)?;
        }
    }
    Ok(())
}

/// Makes the run in this process, if it is one size of a ladder.
pub(crate) fn rung(key: &Key, options: &Options) -> Option<Answer> {
    let with_size = |ladder: Ladder| Some((*ladder.sizes.iter().find(|size| ladder.key(**size) == *key)?, ladder));
    let (size, ladder) = ladders::protocols().into_iter().chain(ladders::compositions()).find_map(with_size)?;
    let checker = ladder.environment.mode(delay::Mode::Ses).jobs(options.cores).budget(options.limit);
    let measured = checker.measure(|| (ladder.body)(size));
    Some(match &measured.report.failure {
        Some(failure) => Err(format!("the correct version fails: {}", failure.violation)),
        None => Run::of(&measured),
    })
}
