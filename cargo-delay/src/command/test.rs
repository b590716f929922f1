//! `cargo delay test`: builds, finds, runs, reports.

use super::{background_build::BackgroundBuild, find_selected_tests, unused_pins, verbosity};
use crate::{
    build::workspace::Workspace,
    cli::{
        MessageFormat, NoTests, OutputArgs, TestArgs, UnchangedArgs,
        cargo::{CargoArgs, Slow},
    },
    exit::{code::Code, error::Error},
    model::optimise,
    report::{
        Report, Summary, export::Export, progress::Meter, reach::ReachTable, saved_report::SavedReport, saving::Saving,
        style::WARNING, terminal::Terminal,
    },
    run::{
        OnFailure, Plan, RunEvent,
        interrupt::Interrupt,
        provisional, rounds,
        strict::{self, Allowed},
    },
    suite::{
        discover::{Found, Test},
        filter::Filter,
        partition,
        trace_header::TraceHeader,
    },
    unchanged::{Findings, SettingsFile},
};
use delay_formats::{
    numbers::count,
    protocol::{Command, Overrides},
};
use std::{io::Write as _, thread, time::Instant};

const DEEPER: &str =
    "note: this was a quick search; `--run-budget 30m --seed random` searches deeper, for example each night";

/// Runs the tests that the filter admits.
pub(crate) fn test(mut arguments: TestArgs, output: &OutputArgs) -> Result<Code, Error> {
    let filter = Filter::new(&arguments.filter)?;
    // Before anything is built and run: to lose the report of a long run helps nobody.
    let saving = arguments.runner.report.as_deref().map(Saving::begin).transpose()?;
    let workspace = Workspace::load(&arguments.cargo)?;
    let file = SettingsFile::load(&workspace)?;
    file.select_kinds(&mut arguments.cargo);
    arguments.cargo.checks_memory =
        arguments.unchanged.checks_memory() || file.checks_memory() || TraceHeader::any_pin_checks_memory(&workspace);
    let arguments @ TestArgs { search, unchanged, runner, export, cargo, .. } = &arguments;
    let settings = &settings(arguments, &workspace)?;
    let mut export = Export::new(export, workspace.root().as_std_path())?;
    if cargo.unchanged {
        UnchangedArgs::refuse_exhaustive_options(arguments)?;
    }
    let is_provisional = starts_provisionally(&workspace, cargo, settings)?;
    let select = |tests: &[Test]| filter.select_in(&workspace, tests);
    let found = find_selected_tests(&workspace, cargo, output, &select)?;
    let remarks = |findings: &Findings| remarks(&workspace, cargo, settings, &file, &found, findings, output);
    let mut tests = select(&found.tests);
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
    let plans = plans(&tests, arguments, settings, &interrupt);
    let terminal = Terminal::stderr(verbosity(output));
    let meter = Meter::new(runner.show_progress, tests.len());
    let mut report = Report::new(&tests, skipped, terminal, meter);
    runner.partition.inspect(|_| report.set_partition());
    say(search.seed_announcement().as_slice())?;
    report.begin()?;
    let mut saved = SavedReport::of(settings.shard, &tests);
    saved.partition = runner.partition.map(|partition| (partition, whole));
    let (mut reach, mut findings, mut has_more_to_search) = (ReachTable::default(), Findings::default(), false);
    let result = run_plans(&plans, is_provisional, &workspace, arguments, output, |happening| {
        if let RunEvent::Ended(index, run) = &happening {
            saved.tests[*index].end(run);
            reach.add(&tests[*index].label(), run.story.reach.as_ref());
            findings.add(&tests[*index], run);
        }
        has_more_to_search |= matches!(happening, RunEvent::Postponed(index) if is_unchanged(&tests[index]));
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
    let is_quick = unchanged.run_budget.or(settings.budget_ms).or(settings.samples).is_none();
    say((has_more_to_search && is_quick && !output.quiet).then(|| DEEPER.to_owned()).as_slice())?;
    if runner.reach {
        reach.write(&mut anstream::stderr(), workspace.root().as_std_path()).map_err(Error::Output)?;
    }
    Ok(if !summary.fails() && summary.run() == summary.meant { Code::Ok } else { Code::TestFailed })
}

/// The settings of the flags, and then those of the `DELAY_*` variables.
fn settings(
    TestArgs { search, unchanged, research, .. }: &TestArgs,
    workspace: &Workspace,
) -> Result<Overrides, Error> {
    // An invalid variable is an error only for the tests that use it, and those tests report it.
    let variable =
        |name: &str| workspace.config.variable(name)?.into_string().ok().filter(|text| Overrides::is_valid(name, text));
    let faults = unchanged.faults.iter().filter_map(|it| Some((it.model?.name().to_owned(), it.most))).collect();
    Overrides { faults, ..search.overrides(research) }
        .or_variables(variable)
        .map_err(|error| Error::Usage(error.to_string()))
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
fn starts_provisionally(workspace: &Workspace, cargo: &CargoArgs, settings: &Overrides) -> Result<bool, Error> {
    if settings.checkpoint.is_some() {
        optimise::request(workspace)?;
    }
    Ok(optimise::is_provisional(workspace, cargo))
}

/// Runs the tests, and builds them again with more optimisation when they need that. Events number the tests across all plans.
fn run_plans(
    plans: &[Plan<'_>],
    is_provisional: bool,
    workspace: &Workspace,
    TestArgs { strict, unchanged, cargo, .. }: &TestArgs,
    output: &OutputArgs,
    mut tell: impl FnMut(RunEvent) -> Result<(), Error>,
) -> Result<(), Error> {
    let rebuild = |(crates, binaries)| {
        let slow = Slow { crates, binaries };
        let parts = [(&slow.crates, ", where tests spend their time"), (&slow.binaries, " for random incidents")];
        let parts = parts.iter().filter(|(names, _)| !names.is_empty());
        let what = parts
            .map(|(names, why)| names.iter().cloned().collect::<Vec<_>>().join(", ") + why)
            .collect::<Vec<_>>()
            .join(", and ");
        if !output.quiet {
            say(&[format!("  Optimising {what}; this can take minutes, and later runs keep this build")])?;
        }
        let mut cargo = cargo.clone();
        cargo.slow = slow;
        let only_unchanged = |tests: &[Test]| tests.iter().filter(|test| is_unchanged(test)).cloned().collect();
        Ok(find_selected_tests(workspace, &cargo, output, &only_unchanged)?.tests)
    };
    let mut tell = |mut event| {
        if *strict && let RunEvent::Ended(_, run) = &mut event {
            let open = run.story.finished.as_ref().is_some_and(strict::allows_open);
            strict::judge(run, Allowed { risk: unchanged.accept_risks, open });
        }
        tell(event)
    };
    let mut first = 0;
    for plan @ Plan { tests, overrides, interrupt, .. } in plans {
        let flow = if is_provisional && !tests.iter().any(is_unchanged) {
            let build = BackgroundBuild { workspace, arguments: cargo, output, interrupt, cargo: None };
            let (earlier, started) = (optimise::provisional_time(workspace), Instant::now());
            let flow = provisional::run(plan, first, (build, provisional::patience(earlier)), &mut tell)?;
            optimise::set_provisional_time(workspace, earlier + started.elapsed());
            flow
        } else {
            let budget = unchanged.shared_budget(tests, overrides.budget_ms.or(overrides.samples).is_some());
            rounds::run(plan, first, budget, rebuild, &mut tell)?
        };
        if flow.is_break() {
            break;
        }
        first += tests.len();
    }
    Ok(())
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
    settings: &Overrides,
    interrupt: &'a Interrupt,
) -> Vec<Plan<'a>> {
    let cores = search.jobs.map_or_else(cores, |jobs| jobs as usize);
    // A suite that passes under `cargo test` is surveyed whole: one flaky test must not hide the others.
    let goes_on = runner.no_fail_fast || (cargo.all_tests || tests.iter().all(is_unchanged)) && !runner.fail_fast;
    let plan = |tests: &'a [Test]| {
        // A delay test searches on all cores, an unchanged test on one and on those that are idle.
        let are_unchanged = tests.iter().all(is_unchanged);
        let threads = runner.test_threads.map_or(if are_unchanged { cores } else { 1 }, |threads| threads as usize);
        // The tests that run at a time share the memory, and the cores too unless the user has said how many each one gets.
        let processes = threads.min(tests.len()).max(1);
        let jobs = settings.jobs.or(u32::try_from((self::cores() / processes).max(1)).ok());
        Plan {
            tests,
            request: if runner.reach && !are_unchanged { Command::Reach } else { Command::Test },
            overrides: Overrides { processes: u32::try_from(processes).ok(), jobs, ..settings.clone() },
            threads,
            cores,
            on_failure: if goes_on { OnFailure::GoOn } else { OnFailure::Stop },
            interrupt,
            provisional: None,
        }
    };
    tests.chunk_by(|one, next| is_unchanged(one) == is_unchanged(next)).map(plan).collect()
}

/// What the run did not look at, and what names a test that is not there.
fn remarks(
    workspace: &Workspace,
    cargo: &CargoArgs,
    settings: &Overrides,
    file: &SettingsFile<'_>,
    found: &Found,
    findings: &Findings,
    output: &OutputArgs,
) -> Vec<String> {
    let mut warnings: Vec<_> =
        unused_pins::all(workspace, cargo, &found.tests).iter().map(|it| format!("unused pin {it}")).collect();
    // An entry may be for a test that was not built.
    let is_whole = !cargo.narrows_targets() && workspace.meant(cargo).len() == workspace.members().len();
    if is_whole && found.left_out.is_empty() {
        warnings.extend(file.unused(&found.tests));
    }
    // A shard has only a part of each search.
    if settings.shard.is_none() {
        warnings.extend(file.outdated(findings, &found.tests, is_whole && found.left_out.is_empty()));
    }
    let mut remarks: Vec<_> = warnings.iter().map(|text| format!("{WARNING}warning{WARNING:#}: {text}")).collect();
    if !found.left_out.is_empty() && !output.quiet {
        let packages: Vec<&str> = found.left_out.iter().map(String::as_str).collect();
        let packages = if packages.len() > 3 { format!("{} packages", packages.len()) } else { packages.join(", ") };
        remarks.push(format!("note: the ordinary tests of {packages} were left out; --all-tests explores them too"));
    }
    let delay_tests_left_out = found.other_kind.iter().filter(|test| !is_unchanged(test)).count();
    if delay_tests_left_out > 0 && !output.quiet {
        let tests = count(delay_tests_left_out as u64, "delay test");
        remarks.push(format!("note: this run leaves out {tests}; --all-tests explores both kinds of test"));
    }
    remarks
}

fn say(lines: &[String]) -> Result<(), Error> {
    lines.iter().try_for_each(|line| writeln!(anstream::stderr(), "{line}")).map_err(Error::Output)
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

fn cores() -> usize {
    thread::available_parallelism().map_or(1, usize::from)
}
