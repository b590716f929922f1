//! `cargo delay test`: builds, finds, runs, reports.

use super::{find_tests, unused_pins, verbosity};
use crate::{
    cargo_config::CargoConfig,
    cli::{NoTests, OutputArgs, SearchArgs, TestArgs, parse_budget},
    error::Error,
    exit_code::Code,
    export::Export,
    filter::Filter,
    interrupt::Interrupt,
    report::{Report, Summary, progress::Meter, reach::ReachTable, style::WARNING, terminal::Terminal},
    run::{self, OnFailure, Plan, RunEvent},
    saved_report::SavedReport,
    saving::Saving,
    tokio::TokioArgs,
    workspace::Workspace,
};
use delay_formats::protocol::{Command, Overrides, Shard};
use std::{io::Write as _, thread};

/// The variables by which a person sets the threads of a search, its part and its time, without this command.
const JOBS_ENV: &str = "DELAY_JOBS";
const SHARD_ENV: &str = "DELAY_SHARD";
const BUDGET_ENV: &str = "DELAY_BUDGET";

/// Runs the tests that the filter admits.
pub(crate) fn test(arguments: &TestArgs, output: &OutputArgs) -> Result<Code, Error> {
    let TestArgs { filter, search, tokio, runner, export, cargo } = arguments;
    let filter = Filter::new(filter)?;
    // Before anything is built and run: to lose the report of a long run helps nobody.
    let saving = runner.report.as_deref().map(Saving::begin).transpose()?;
    let workspace = Workspace::load(cargo)?;
    let shard = shard(search, &workspace.config)?;
    let mut export = Export::new(export, workspace.root().as_std_path())?;
    if cargo.tokio {
        TokioArgs::check(arguments, true)?;
    }
    let mut built = find_tests(&workspace, cargo, output)?;
    tokio.apply(&mut built);
    let unused_pins = unused_pins::all(&workspace, cargo, &built);
    let (tests, skipped) = filter.select(built);
    export.begin(&tests)?;
    if tests.is_empty() {
        export.finish(&tests, &Summary { skipped, ..Summary::default() })?;
        return without_tests(runner.no_tests, skipped, cargo.tokio);
    }
    TokioArgs::check(arguments, tests.iter().any(|test| test.tokio.is_some()))?;
    let interrupt = Interrupt::listen()?;
    // A delay test searches on all cores, a tokio test on one.
    let are_tokio = tests.iter().all(|test| test.tokio.is_some());
    let usual = if are_tokio { search.jobs.map_or_else(cores, |jobs| jobs as usize) } else { 1 };
    // A suite that passes on tokio is surveyed whole: one flaky test must not hide the others.
    let goes_on = runner.no_fail_fast || are_tokio && !runner.fail_fast;
    let threads = runner.test_threads.map_or(usual, |threads| threads as usize);
    let plan = Plan {
        tests: &tests,
        request: if runner.reach { Command::Reach } else { Command::Test },
        overrides: overrides(search, &workspace.config, threads.min(tests.len())),
        threads,
        on_failure: if goes_on { OnFailure::GoOn } else { OnFailure::Stop },
        interrupt: &interrupt,
    };
    let terminal = Terminal::stderr(verbosity(output));
    let meter = Meter::new(runner.show_progress, tests.len());
    let budget = search.budget.or_else(|| parse_budget(workspace.config.variable(BUDGET_ENV)?.to_str()?).ok());
    let mut report = Report::new(&tests, skipped, terminal, meter).with_budget(budget);
    report.begin()?;
    let mut saved = SavedReport::of(shard, &tests);
    let mut reach = ReachTable::default();
    let result = run::run(&plan, |happening| {
        if let RunEvent::Ended(index, run) = &happening {
            saved.tests[*index].end(run);
            reach.add(&tests[*index].label(), run.story.reach.as_ref());
        }
        export.tell(&tests, &happening)?;
        report.tell(happening)
    });
    if let Some(saving) = saving {
        saving.finish(&saved.to_json())?;
    }
    let summary = report.finish()?;
    export.finish(&tests, &summary)?;
    result?;
    for advice in unused_pins {
        writeln!(anstream::stderr(), "{WARNING}warning{WARNING:#}: unused pin {advice}").map_err(Error::Output)?;
    }
    if runner.reach {
        reach.write(&mut anstream::stderr(), workspace.root().as_std_path()).map_err(Error::Output)?;
    }
    Ok(if summary.failures.is_empty() && summary.run() == summary.meant { Code::Ok } else { Code::TestFailed })
}

/// Which part of the run this is, if somebody divided it.
fn shard(search: &SearchArgs, config: &CargoConfig) -> Result<Option<Shard>, Error> {
    let variable = config.variable(SHARD_ENV).and_then(|text| text.into_string().ok()).filter(|text| !text.is_empty());
    match (search.shard, variable) {
        (Some(shard), _) => Ok(Some(shard)),
        (None, Some(text)) => {
            let shard = text.parse().map_err(|error| Error::Usage(format!("the variable {SHARD_ENV}: {error}")))?;
            Ok(Some(shard))
        }
        (None, None) => Ok(None),
    }
}

/// What is said and done if the filter admits nothing.
fn without_tests(action: NoTests, skipped: usize, is_tokio: bool) -> Result<Code, Error> {
    let text = match skipped {
        0 if is_tokio => "no tests to run: the selected packages have none".to_owned(),
        0 => "no delay tests to run: is `delay-test` a (dev-)dependency of the selected packages?\n\
              (--tokio explores ordinary tokio tests)"
            .to_owned(),
        skipped => format!("no delay tests to run: the filter leaves out all {skipped}"),
    };
    match action {
        NoTests::Fail => return Err(Error::NoTests(format!("{text}\n(use --no-tests=pass to allow this)"))),
        NoTests::Warn => {
            writeln!(anstream::stderr(), "{WARNING}warning{WARNING:#}: {text}").map_err(Error::Output)?;
        }
        NoTests::Pass => {}
    }
    Ok(Code::Ok)
}

/// The overrides, with the cores shared between `tests_at_a_time` unless somebody has said how many to use.
fn overrides(search: &SearchArgs, config: &CargoConfig, tests_at_a_time: usize) -> Overrides {
    let mut overrides = search.overrides();
    if overrides.jobs.is_none() && config.variable(JOBS_ENV).is_none() {
        overrides.jobs = u32::try_from((cores() / tests_at_a_time.max(1)).max(1)).ok();
    }
    overrides
}

fn cores() -> usize {
    thread::available_parallelism().map_or(1, usize::from)
}
