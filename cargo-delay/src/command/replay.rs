//! `cargo delay replay`: finds the test of a saved trace and has it follow the trace.
//!
//! Invariant: whether the program follows the trace is judged by the test alone.

use super::{attach, find, find_tests, verbosity};
use crate::{
    build::workspace::Workspace,
    cli::{OutputArgs, ReplayArgs, attach::AttachArgs, cargo::CargoArgs},
    exit::{code::Code, error::Error},
    report::terminal::Terminal,
    run::{
        interrupt::Interrupt,
        outcome::{Story, TestRun},
        pool,
    },
    suite::{
        discover::{Found, Test},
        filter::{near_test, nearest},
        trace_header::TraceHeader,
    },
};
use cargo_metadata::Target;
use delay_formats::{
    protocol::{Command, ErrorKind, Finished, Kind, ReplayOutcome, TestRecord, Verdict, quoted},
    trace::pin,
};
use std::path::{self, Path, PathBuf};

/// Replays the trace named on the command line.
pub(crate) fn replay(arguments: &ReplayArgs, output: &OutputArgs) -> Result<Code, Error> {
    let ReplayArgs { trace, attach, servers, cargo } = arguments;
    let Some(trace) = trace else {
        return Err(Error::Usage(nothing_to_replay(&Workspace::load(cargo)?)));
    };
    let workspace = Workspace::load(cargo)?;
    let trace = &found(trace, Some(&workspace))?;
    let header = TraceHeader::load_in(&workspace, trace)?;
    let trace = path::absolute(trace).map_err(|error| Error::File { path: trace.clone(), error })?;
    if !workspace.has_package(&header.package) {
        let TraceHeader { package, test, .. } = header;
        let text =
            format!("the trace belongs to the test `{test}` of package `{package}`, which is not in this workspace");
        return Err(Error::TraceTest(text));
    }
    let mut cargo = cargo.clone();
    cargo.is_debugged = attach.debugger()?.is_some();
    let mut tests = build_for(&header, &workspace, &cargo, output)?.tests;
    servers.load_and_apply(&workspace, &mut tests)?;
    let test = the_test(&tests, &header)?;
    if *attach != AttachArgs::default() {
        return attach::attach(test, &trace, attach);
    }
    let run = pool::one(test, Command::Replay { trace: trace.to_string_lossy().into_owned() }, &Interrupt::listen()?)?;
    let mut terminal = Terminal::stderr(verbosity(output));
    match &run.story.replayed {
        Some(replayed) => terminal.replayed(test, replayed, &run),
        None => terminal.ended(test, &run),
    }
    .map_err(Error::Output)?;
    Ok(code(&run))
}

/// The file meant by `trace`: a test names its trace from the workspace's directory, and a person may be in another.
pub(super) fn found(trace: &Path, workspace: Option<&Workspace>) -> Result<PathBuf, Error> {
    let from_root = workspace.map(|workspace| workspace.root().as_std_path().join(trace));
    if let Some(path) = [trace.to_owned()].into_iter().chain(from_root).find(|path| path.exists()) {
        return Ok(path);
    }
    let beside = Path::new(".").join(trace).with_file_name("").read_dir().into_iter().flatten().flatten();
    let saved =
        workspace.into_iter().flat_map(|workspace| [workspace.fresh_traces(), workspace.pinned_traces()].concat());
    let name = |path: &Path| path.file_name().unwrap_or_default().to_string_lossy().into_owned();
    let known = saved.chain(beside.map(|entry| trace.with_file_name(entry.file_name())));
    match (pin::load(trace), nearest(&name(trace), known.map(|path| (name(&path), path)))) {
        (Err(error), Some(near)) => {
            Err(Error::TraceTest(format!("{error}\n  did you mean {}?", quoted(&shown(&near)))))
        }
        (loaded, _) => Ok(loaded.map(|_| trace.to_owned())?),
    }
}

/// What to say to `cargo delay replay` without a trace.
fn nothing_to_replay(workspace: &Workspace) -> String {
    let traces = [workspace.fresh_traces(), workspace.pinned_traces()].concat();
    if traces.is_empty() {
        return "which trace? `cargo delay test` saves one for each failure and names it; there is none yet".to_owned();
    }
    let line = |trace: &PathBuf| format!("\n  cargo delay replay {}", quoted(&shown(trace)));
    format!("which trace? These can be replayed:{}", traces.iter().map(line).collect::<String>())
}

/// The path from the current directory, if it lies below that.
pub(super) fn shown(path: &Path) -> String {
    path.strip_prefix(std::env::current_dir().unwrap_or_default()).unwrap_or(path).display().to_string()
}

/// Builds only the crate that a trace names, and only for the trace's engine.
pub(super) fn build_for(
    header: &TraceHeader,
    workspace: &Workspace,
    arguments: &CargoArgs,
    output: &OutputArgs,
) -> Result<Found, Error> {
    let mut arguments = for_trace(arguments, header);
    let in_package = workspace.targets().filter(|(package, _)| *package == header.package).map(|(_, target)| target);
    let mut targets: Vec<&Target> = in_package.filter(|target| target.name.replace('-', "_") == header.krate).collect();
    if targets.len() == 1 {
        arguments.select(&targets);
    } else if !arguments.selects_targets() {
        // Targets can share a name, as a library and its program do. Cargo refuses a named target whose features are off.
        targets.retain(|target| target.test);
        if targets.iter().all(|target| target.required_features.is_empty()) {
            arguments.select(&targets);
        }
    }
    if header.is_unchanged {
        find_tests(workspace, &arguments, output)
    } else {
        find(Kind::Test, workspace, &arguments, output)
    }
}

/// `arguments`, changed to build the package of a trace.
pub(super) fn for_trace(arguments: &CargoArgs, header: &TraceHeader) -> CargoArgs {
    let mut arguments = in_package(arguments, &header.package);
    (arguments.unchanged, arguments.all_tests) = (header.is_unchanged, false);
    arguments.checks_memory = header.checks_memory;
    arguments
}

/// `arguments`, narrowed to `package` unless they name packages themselves.
fn in_package(arguments: &CargoArgs, package: &str) -> CargoArgs {
    let mut arguments = arguments.clone();
    if !arguments.packages.is_explicit() && !arguments.packages.workspace && !arguments.packages.all {
        arguments.packages.packages = vec![package.to_owned()];
    }
    arguments
}

/// The one test that the header names.
pub(super) fn the_test<'a>(tests: &'a [Test], header: &TraceHeader) -> Result<&'a Test, Error> {
    let TraceHeader { package, krate, test: name, source, .. } = header;
    let named = |test: &&Test| {
        let TestRecord { package: of, krate: its_crate, path, .. } = &test.record;
        (of, its_crate, path) == (package, krate, name)
    };
    let mut found: Vec<&Test> = tests.iter().filter(named).collect();
    if found.len() > 1 {
        let in_source = |test: &&Test| source.as_ref().is_some_and(|source| same_file(source, &test.record.file));
        let narrowed: Vec<&Test> = found.iter().copied().filter(in_source).collect();
        if !narrowed.is_empty() {
            found = narrowed;
        }
    }
    match found.as_slice() {
        [test] => Ok(test),
        [] => Err(Error::TraceTest(format!(
            "the trace belongs to the test `{krate}::{name}` of package `{package}`, and there is no such test (renamed, or \
             left out by the target and feature options?){}",
            near_test(name, tests)
        ))),
        several => {
            let labels: Vec<String> = several.iter().map(|test| format!("\n  {}", test.label())).collect();
            let text = format!("the trace fits several tests; choose with --lib, --bin or --test:{}", labels.concat());
            Err(Error::TraceTest(text))
        }
    }
}

/// Whether two paths to source files, relative to different directories perhaps, mean the same file.
fn same_file(a: &str, b: &str) -> bool {
    let (a, b) = (a.replace('\\', "/"), b.replace('\\', "/"));
    Path::new(&a).ends_with(&b) || Path::new(&b).ends_with(&a)
}

/// The exit code of a replay.
fn code(run: &TestRun) -> Code {
    let Story { replayed, finished, broken, .. } = &run.story;
    let diverged =
        |finished: &Finished| matches!(finished.verdict, Verdict::Error { kind: ErrorKind::Diverged, message: _ });
    match (broken, replayed, finished) {
        (None, Some(replayed), _) => match replayed.outcome {
            ReplayOutcome::AsRecorded => Code::Ok,
            ReplayOutcome::VerdictDiffers => Code::TestFailed,
            ReplayOutcome::Diverged => Code::Diverged,
        },
        (None, None, Some(finished)) if diverged(finished) => Code::Diverged,
        (Some(_), _, _) | (None, None, _) => Code::TestFailed,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        run::outcome::{
            End,
            tests::{exit_101, finished, run},
        },
        suite::discover::tests::test,
    };
    use delay_formats::protocol::{Event, Replayed};

    fn header(krate: &str, test: &str, source: Option<&str>) -> TraceHeader {
        TraceHeader {
            package: "ex".to_owned(),
            krate: krate.to_owned(),
            test: test.to_owned(),
            source: source.map(str::to_owned),
            is_unchanged: false,
            checks_memory: false,
            is_old: false,
        }
    }

    #[test]
    fn a_trace_finds_its_test_by_package_crate_and_name() {
        let tests = [
            test("ex::ring", "correct", false),
            test("ex::paxos", "correct", false),
            test("ex", "correct", false),
            test("ex::bin/ex", "correct", false),
            test("other", "lone", false),
        ];
        let found = |krate: &str, source: Option<&str>| match the_test(&tests, &header(krate, "correct", source)) {
            Ok(test) => test.label(),
            Err(error) => error.to_string(),
        };
        assert_eq!(found("paxos", None), "ex::paxos correct");
        assert_eq!(found("ring", Some("moved/since.rs")), "ex::ring correct");
        assert_eq!(
            found("ex", Some("ex/tests/bin/ex.rs")),
            "ex::bin/ex correct",
            "a program may share its library's name"
        );
        let several =
            "the trace fits several tests; choose with --lib, --bin or --test:\n  ex correct\n  ex::bin/ex correct";
        assert_eq!(found("ex", None), several);
        assert!(
            found("other", None)
                .starts_with("the trace belongs to the test `other::correct` of package `ex`, and there is no")
        );
    }

    #[test]
    fn the_exit_code_goes_by_the_outcome() {
        let replayed = |outcome| {
            Event::Replayed(Replayed { outcome, recorded: String::new(), seen: String::new(), report: "".into() })
        };
        let of = |outcome| code(&run(vec![replayed(outcome), finished(Verdict::Failed)], exit_101()));
        assert_eq!(of(ReplayOutcome::AsRecorded), Code::Ok);
        assert_eq!(of(ReplayOutcome::VerdictDiffers), Code::TestFailed);
        assert_eq!(of(ReplayOutcome::Diverged), Code::Diverged);
        let diverged = Verdict::Error { kind: ErrorKind::Diverged, message: String::new() };
        assert_eq!(code(&run(vec![finished(diverged)], exit_101())), Code::Diverged);
        assert_eq!(code(&run(vec![finished(Verdict::Passed)], End::Success)), Code::TestFailed);
        assert_eq!(code(&run(vec![], End::Success)), Code::TestFailed);
    }

    #[test]
    fn replay_builds_only_the_traces_package() {
        let narrowed = in_package(&CargoArgs::default(), "ex");
        assert_eq!(narrowed.packages.words(), ["--package", "ex"]);
        assert_eq!(in_package(&narrowed, "other").packages.words(), ["--package", "ex"]);
    }
}
