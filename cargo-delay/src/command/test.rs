//! `cargo delay test`: builds, finds, runs, reports.

use super::{find_tests, unused_pins, verbosity};
use crate::{
    build::{cargo_config::CargoConfig, workspace::Workspace},
    cli::{MessageFormat, NoTests, OutputArgs, SearchArgs, TestArgs, UnchangedArgs},
    exit::{code::Code, error::Error},
    model::optimise,
    report::{
        Report, Summary, export::Export, progress::Meter, reach::ReachTable, saved_report::SavedReport, saving::Saving,
        style::WARNING, terminal::Terminal,
    },
    run::{
        OnFailure, Plan, RunEvent,
        interrupt::Interrupt,
        rounds::{self, Slow},
        strict::{self, Allowed},
    },
    suite::{
        discover::{Found, Test},
        filter::{self, Filter},
        partition,
    },
    unchanged::{Findings, SettingsFile},
};
use delay_formats::{
    numbers::count,
    protocol::{self, Command, Shard},
    variables::{BUDGET, SAMPLES},
};
use std::{io::Write as _, thread, time::Instant};

/// The variables by which a person sets the threads of a search, its part and its checkpoint, without this command.
const JOBS_ENV: &str = "DELAY_JOBS";
const SHARD_ENV: &str = "DELAY_SHARD";
const CHECKPOINT_ENV: &str = "DELAY_CHECKPOINT";

/// Runs the tests that the filter admits.
pub(crate) fn test(mut arguments: TestArgs, output: &OutputArgs) -> Result<Code, Error> {
    let filter = Filter::new(&arguments.filter)?;
    // Before anything is built and run: to lose the report of a long run helps nobody.
    let saving = arguments.runner.report.as_deref().map(Saving::begin).transpose()?;
    let workspace = Workspace::load(&arguments.cargo)?;
    let file = SettingsFile::load(&workspace)?;
    file.select_kinds(&mut arguments.cargo);
    let arguments @ TestArgs { search, unchanged, runner, export, cargo, .. } = &arguments;
    let shard = shard(search, &workspace.config)?;
    let mut export = Export::new(export, workspace.root().as_std_path())?;
    if cargo.is_unchanged() {
        UnchangedArgs::refuse_exhaustive_options(arguments)?;
    }
    let is_provisional = starts_provisionally(&workspace, arguments)?;
    let found = find_tests(&workspace, cargo, output)?;
    let remarks = |findings: &Findings| remarks(&workspace, arguments, &file, &found, findings, output);
    let mut tests = filter.select(&found.tests);
    filter::retain_matching(&arguments.filter.filtersets, &workspace, &mut tests);
    unchanged.apply(&file, &mut tests, shows_details(arguments, output));
    let (is_empty, whole) = (tests.is_empty(), partition::digest(&tests));
    runner.partition.inspect(|partition| partition::narrow(*partition, &mut tests));
    let skipped = found.tests.len() - tests.len();
    export.begin(&tests)?;
    if is_empty {
        export.finish(&tests, &Summary { skipped, ..Summary::default() })?;
        say(&remarks(&Findings::default()))?;
        return without_tests(runner.no_tests, &found, &filter);
    }
    refuse_idle_options(arguments, &found.tests, &tests)?;
    let interrupt = Interrupt::listen()?;
    let plans = plans(&tests, arguments, &workspace.config, &interrupt, is_provisional);
    let terminal = Terminal::stderr(verbosity(output));
    let meter = Meter::new(runner.show_progress, tests.len());
    let mut report = Report::new(&tests, skipped, terminal, meter).with_budget(budget(search, &workspace.config));
    report.begin()?;
    let mut saved = SavedReport::of(shard, &tests);
    saved.partition = runner.partition.map(|partition| (partition, whole));
    let (mut reach, mut findings) = (ReachTable::default(), Findings::default());
    let result = run_plans(&plans, &workspace, arguments, output, |happening| {
        if let RunEvent::Ended(index, run) = &happening {
            saved.tests[*index].end(run);
            reach.add(&tests[*index].label(), run.story.reach.as_ref());
            findings.add(&tests[*index], run);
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
    if unchanged.accept_risks {
        say(&[file.accept(&findings)?])?;
    }
    say(&remarks(&findings))?;
    if runner.reach {
        reach.write(&mut anstream::stderr(), workspace.root().as_std_path()).map_err(Error::Output)?;
    }
    Ok(if !summary.fails() && summary.run() == summary.meant { Code::Ok } else { Code::TestFailed })
}

/// Refuses the options that no test of the run would heed.
fn refuse_idle_options(arguments: &TestArgs, built: &[Test], selected: &[Test]) -> Result<(), Error> {
    // The command line of a whole run also has to work for a part of it.
    let tests = if arguments.runner.partition.is_some() || arguments.cargo.all_tests { built } else { selected };
    if tests.iter().all(is_unchanged) {
        UnchangedArgs::refuse_exhaustive_options(arguments)
    } else if tests.iter().any(is_unchanged) || arguments.cargo.all_tests {
        Ok(())
    } else {
        arguments.unchanged.refuse_if_given()
    }
}

/// Whether the run begins with a provisional build. A checkpoint belongs to one binary, so its search is optimised from the start.
fn starts_provisionally(workspace: &Workspace, arguments: &TestArgs) -> Result<bool, Error> {
    if arguments.search.checkpoint.is_some() || is_set(CHECKPOINT_ENV, &workspace.config) {
        optimise::request(workspace)?;
    }
    Ok(optimise::is_provisional(workspace, &arguments.cargo))
}

/// Runs the tests, and builds them again with more optimisation when they need that.
fn run_plans(
    plans: &[Plan<'_>],
    workspace: &Workspace,
    TestArgs { strict, search, unchanged, cargo, .. }: &TestArgs,
    output: &OutputArgs,
    mut tell: impl FnMut(RunEvent) -> Result<(), Error>,
) -> Result<(), Error> {
    let rebuild = |slow| {
        let mut cargo = cargo.clone();
        let what = match slow {
            Slow::Model => {
                optimise::request(workspace)?;
                "the search, because the tests take long and the profile sets no `opt-level`".to_owned()
            }
            Slow::Unchanged { crates, binaries } => {
                let parts = [(&crates, ", where tests spend their time"), (&binaries, " for random incidents")];
                let parts = parts.iter().filter(|(names, _)| !names.is_empty());
                let what: Vec<String> = parts.map(|(names, why)| names.join(", ") + why).collect();
                cargo.fast_binaries = binaries;
                what.join(", and ")
            }
        };
        if !output.quiet {
            say(&[format!("  Optimising {what}; this can take minutes, and later runs keep this build")])?;
        }
        Ok(find_tests(workspace, &cargo, output)?.tests)
    };
    let is_bounded =
        budget(search, &workspace.config).or(search.samples).is_some() || is_set(SAMPLES.name, &workspace.config);
    rounds::run(
        plans,
        |plan| unchanged.shared_budget(plan.tests, is_bounded),
        rebuild,
        |mut event| {
            if *strict && let RunEvent::Ended(_, run) = &mut event {
                let open = run.story.finished.as_ref().is_some_and(strict::allows_open);
                strict::judge(run, Allowed { risk: unchanged.accept_risks, open });
            }
            tell(event)
        },
    )
}

/// The milliseconds that the user has given to each test.
fn budget(search: &SearchArgs, config: &CargoConfig) -> Option<u64> {
    search.budget.or_else(|| BUDGET.parse(config.variable(BUDGET.name)?.to_str()?).ok())
}

fn is_set(variable: &str, config: &CargoConfig) -> bool {
    config.variable(variable).is_some_and(|value| !value.is_empty())
}

/// Whether the run prints or saves the details of each result.
fn shows_details(TestArgs { runner, export, .. }: &TestArgs, output: &OutputArgs) -> bool {
    output.verbose || export.message_format == MessageFormat::Json || runner.report.is_some()
}

fn is_unchanged(test: &Test) -> bool {
    test.unchanged.is_some()
}

/// One plan for each kind of test.
fn plans<'a>(
    tests: &'a [Test],
    TestArgs { search, runner, cargo, .. }: &TestArgs,
    config: &CargoConfig,
    interrupt: &'a Interrupt,
    is_provisional: bool,
) -> Vec<Plan<'a>> {
    let cores = search.jobs.map_or_else(cores, |jobs| jobs as usize);
    // A suite that passes under `cargo test` is surveyed whole: one flaky test must not hide the others.
    let goes_on = runner.no_fail_fast || (cargo.all_tests || tests.iter().all(is_unchanged)) && !runner.fail_fast;
    let plan = |tests: &'a [Test]| {
        // A delay test searches on all cores, an unchanged test on one and on those that are idle.
        let are_unchanged = tests.iter().all(is_unchanged);
        let threads = runner.test_threads.map_or(if are_unchanged { cores } else { 1 }, |threads| threads as usize);
        Plan {
            tests,
            request: if runner.reach && !are_unchanged { Command::Reach } else { Command::Test },
            overrides: overrides(search, config, threads.min(tests.len())),
            threads,
            cores,
            on_failure: if goes_on { OnFailure::GoOn } else { OnFailure::Stop },
            interrupt,
            cutoff: is_provisional.then(|| Instant::now() + optimise::PATIENCE),
        }
    };
    tests.chunk_by(|one, next| is_unchanged(one) == is_unchanged(next)).map(plan).collect()
}

/// What the run did not look at, and what names a test that is not there.
fn remarks(
    workspace: &Workspace,
    arguments: &TestArgs,
    file: &SettingsFile<'_>,
    found: &Found,
    findings: &Findings,
    output: &OutputArgs,
) -> Vec<String> {
    let cargo = &arguments.cargo;
    let mut warnings: Vec<_> =
        unused_pins::all(workspace, cargo, &found.tests).iter().map(|it| format!("unused pin {it}")).collect();
    // An entry may be for a test that was not built.
    let is_whole = !cargo.narrows_targets() && workspace.meant(cargo).len() == workspace.members().len();
    if is_whole && found.left_out.is_empty() {
        warnings.extend(file.unused(&found.tests));
    }
    // A shard has only a part of each search.
    if matches!(shard(&arguments.search, &workspace.config), Ok(None)) {
        warnings.extend(file.outdated(findings, &found.tests, is_whole && found.left_out.is_empty()));
    }
    let mut remarks: Vec<_> = warnings.iter().map(|text| format!("{WARNING}warning{WARNING:#}: {text}")).collect();
    if !found.left_out.is_empty() && !output.quiet {
        let packages: Vec<&str> = found.left_out.iter().map(String::as_str).collect();
        let packages = if packages.len() > 3 { format!("{} packages", packages.len()) } else { packages.join(", ") };
        remarks.push(format!("note: the ordinary tests of {packages} were left out; --all-tests explores them too"));
    }
    if found.delay_tests_left_out > 0 && !output.quiet {
        let tests = count(found.delay_tests_left_out as u64, "delay test");
        remarks.push(format!("note: this run leaves out {tests}; --all-tests explores both kinds of test"));
    }
    remarks
}

fn say(lines: &[String]) -> Result<(), Error> {
    lines.iter().try_for_each(|line| writeln!(anstream::stderr(), "{line}")).map_err(Error::Output)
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
fn without_tests(action: NoTests, found: &Found, filter: &Filter) -> Result<Code, Error> {
    let built = &found.tests;
    let text = match built.len() {
        0 if found.has_ordinary => "no tests to run: the selected packages have no ordinary tests".to_owned(),
        0 => "no delay tests to run: is `delay-test` a (dev-)dependency of the selected packages?".to_owned(),
        all if built.iter().any(is_unchanged) => {
            format!(
                "no tests to run: the filter or `skip` in the settings file leaves out all {all}{}",
                filter.suggestions(built)
            )
        }
        all => format!("no delay tests to run: the filter leaves out all {all}{}", filter.suggestions(built)),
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

/// The overrides, with the memory shared between `tests_at_a_time`, and the cores too unless somebody has said how many to use.
fn overrides(search: &SearchArgs, config: &CargoConfig, tests_at_a_time: usize) -> protocol::Overrides {
    let mut overrides = search.overrides();
    overrides.processes = u32::try_from(tests_at_a_time.max(1)).ok();
    if overrides.jobs.is_none() && config.variable(JOBS_ENV).is_none() {
        overrides.jobs = u32::try_from((cores() / tests_at_a_time.max(1)).max(1)).ok();
    }
    overrides
}

fn cores() -> usize {
    thread::available_parallelism().map_or(1, usize::from)
}
