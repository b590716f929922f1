//! Makes the runs that the journal lacks.

use crate::{
    Options,
    bugs::{Row, Version},
    columns::Column,
    journal::{End, Journal, Key, Run},
    ladders::Ladder,
};
use indicatif::{ProgressBar, ProgressStyle};
use std::{error::Error, sync::Mutex, thread};

/// The search on a row's correct version.
pub(crate) const CORRECT: &str = "correct";

/// Runs every search on every bug, one run on each core. The first seed of all comes first, so that a part of the runs gives a whole table.
pub(crate) fn bugs(rows: &[Row], journal: &mut Journal, options: &Options) -> Result<(), Box<dyn Error>> {
    let mut jobs = Vec::new();
    for seed in 0..options.seeds {
        for row in rows {
            let columns = Column::all().into_iter().filter(|column| seed < column.seeds(options.seeds));
            jobs.extend(
                columns.map(|column| (Key::new(&row.name(), &column.name(), seed), row, column, Version::Buggy)),
            );
            jobs.extend(
                (seed == 0).then(|| (Key::new(&row.name(), CORRECT, 0), row, Column::Default, Version::Correct)),
            );
        }
    }
    jobs.retain(|(key, ..)| options.search.is_empty() || options.search.contains(&key.search));
    let progress = ProgressBar::new(jobs.len() as u64)
        .with_style(ProgressStyle::with_template("{pos}/{len} {elapsed} {wide_msg}")?);
    jobs.retain(|(key, ..)| journal.get(key).is_none());
    progress.set_position(progress.length().unwrap_or(0) - jobs.len() as u64);

    let shared = Mutex::new((jobs.into_iter(), journal));
    let locked = || shared.lock().expect("nobody panics with the lock");
    let work = || loop {
        let Some((key, row, column, version)) = locked().0.next() else { return Ok(()) };
        let name = format!("{}, {}, seed {}", key.program, key.search, key.seed);
        progress.set_message(name.clone());
        let added = Run::of(&column.measure(row, version, key.seed, options.budget))
            .and_then(|run| agrees(column, version, run))
            .and_then(|run| locked().1.add(key, run).map_err(|error| error.to_string()));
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
        while let Some(size) = ladder.climbed(journal, options.limit).next {
            let key = ladder.key(size);
            eprintln!("exhausting {}: {}", key.program, key.search);
            let checker = ladder.environment.mode(delay::Mode::Ses).jobs(options.cores).budget(options.limit);
            let measured = checker.measure(|| (ladder.body)(size));
            measured.report.assert_passed();
            journal.add(key, Run::of(&measured)?)?;
        }
    }
    Ok(())
}
