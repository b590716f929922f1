//! Lists the tests of instrumented binaries. Whether a test has threads or tasks shows only when it runs, so each is taken unless it is a delay test.

use super::{
    build::{self, Built},
    code_map::{self, Function},
    own_code::{OwnCode, OwnCrate},
    sometimes, unsafe_code,
};
use crate::{
    build::{binary::TestBinary, workspace::Workspace, wrapper::write},
    cli::{OutputArgs, UnchangedArgs, cargo::CargoArgs},
    exit::error::Error,
    suite::{
        discover::{self, Found, Test},
        job::Job,
    },
};
use cargo_metadata::Target;
use delay_formats::protocol::{Kind, TestRecord};
use delay_sim::wire::{Code, FUNCTIONS_EXTENSION};
use std::{
    collections::{BTreeSet, HashMap},
    ffi::OsString,
    fs, io,
    path::PathBuf,
    sync::Arc,
};

/// Builds the `packages` for the simulator and returns their ordinary tests.
pub(crate) fn find_tests(
    workspace: &Workspace,
    packages: &[OsString],
    arguments: &CargoArgs,
    output: &OutputArgs,
) -> Result<Found, Error> {
    let built = build::build(workspace, packages, arguments, output)?;
    let mut all = Found { has_ordinary: true, ..Found::default() };
    for binary in &built.binaries {
        let denies_all = arguments.tokio || workspace.has_delay_tokio(&binary.package);
        let Some(found) = tests_of(&Arc::new(binary.clone()), workspace, denies_all, &built, output)? else {
            if !output.quiet {
                eprintln!("note: {} has a harness of its own, and is left out", binary.id);
            }
            continue;
        };
        all.tests.extend(found.tests);
        all.delay_tests_left_out += found.delay_tests_left_out;
    }
    Ok(all)
}

/// The crates of the workspace that can be part of `binary`: the libraries of the members, and its own crate `krate`.
fn own_crates(workspace: &Workspace, binary: &TestBinary, krate: &str, libraries: &[String]) -> Vec<OwnCrate> {
    let crate_name = |name: &str| name.replace('-', "_");
    let foreign = workspace.dependencies(&binary.package).filter(|name| !workspace.has_package(name));
    let foreign: Vec<String> = foreign.map(crate_name).collect();
    let own_crate = |(package, target): (&str, &Target)| {
        let name = crate_name(&target.name);
        let is_library = !(target.is_bin()
            || target.is_test()
            || target.is_example()
            || target.is_bench()
            || target.is_custom_build());
        let is_linked = is_library || package == binary.package && name == krate;
        // `libraries` includes the dependencies of dependencies.
        let is_ambiguous = code_map::is_known_crate(&name)
            || foreign.contains(&name)
            || !is_library && is_linked && libraries.contains(&name);
        is_linked.then(|| OwnCrate { name, directory: target.src_path.with_file_name("").into(), is_ambiguous })
    };
    workspace.targets().filter_map(own_crate).collect()
}

/// Finds the user's functions by their source files. Also returns why `--check-memory` cannot be trusted with the binary, if so.
fn read_sources(
    functions: &[Function],
    crates: &[OwnCrate],
    lines: &addr2line::Loader,
    built: &Built,
    root: &str,
) -> (OwnCode, Option<String>) {
    let file_at = |address| Some(PathBuf::from(lines.find_location(address).ok()??.file?));
    let mut own = OwnCode::new(crates, functions.iter().map(|it| (it.name.as_str(), it.addresses.start)), file_at);
    let files = |own: &OwnCode, least: Code| -> BTreeSet<PathBuf> {
        let wanted = functions.iter().filter(|function| code_map::classify(&function.name, own) >= least);
        wanted.filter_map(|function| file_at(function.addresses.start)).collect()
    };
    // A closure from a dependency's macro counts as the user's function, but its file is the dependency's. Such files are skipped.
    let is_own = |file: &PathBuf| crates.iter().any(|krate| file.starts_with(&krate.directory));
    own.has_unsafe = files(&own, Code::Own).into_iter().filter(is_own).any(|file| unsafe_code::is_in(&file));
    let obstacle = match &built.memory_hooks {
        Some(Ok(())) => unsafe_code::find_assembly(&files(&own, Code::Crate), root),
        Some(Err(why)) => Some(why.clone()),
        None => None,
    };
    (own, obstacle)
}

/// `None` if the binary is not libtest's.
fn tests_of(
    binary: &Arc<TestBinary>,
    workspace: &Workspace,
    denies_all: bool,
    built: &Built,
    output: &OutputArgs,
) -> Result<Option<Found>, Error> {
    let unreadable = |error| Error::Binary { path: binary.path.clone(), error };
    let bytes = fs::read(&binary.path).map_err(unreadable)?;
    let functions = code_map::functions(&bytes).map_err(unreadable)?;
    build::check::hooks(&bytes, &functions).map_err(|why| Error::Hooks { binary: binary.id.clone(), why })?;
    if !discover::has_libtest(&bytes) {
        return Ok(None);
    }
    let names = discover::list(binary, &[])?;
    if names.is_empty() {
        return Ok(Some(Found::default()));
    }
    let map = binary.path.with_extension("code-map").into_std_path_buf();
    let lines =
        addr2line::Loader::new(&binary.path).map_err(|error| unreadable(io::Error::other(error.to_string())))?;
    let (krate, _hash) = binary.path.file_name().and_then(|name| name.rsplit_once('-')).unwrap_or_default();
    let crates = own_crates(workspace, binary, krate, &built.libraries);
    let (own, memory_obstacle) = read_sources(&functions, &crates, &lines, built, workspace.root().as_str());
    let (owners, short_names) = code_map::map(&functions, &own);
    write(&map, &owners).map_err(unreadable)?;
    write(&map.with_extension(FUNCTIONS_EXTENSION), short_names.as_bytes()).map_err(unreadable)?;
    // Looking for records means reading all of the binary, if it has none.
    let has_delay = functions.iter().any(|function| function.name.starts_with("delay_harness::"));
    let delay_tests = if has_delay { discover::records(binary, &bytes)? } else { Vec::new() };
    let ignored = discover::list(binary, &["--ignored"])?;
    let starts: HashMap<&str, u64> = functions.iter().map(|it| (it.name.as_str(), it.addresses.start)).collect();
    let conditions = sometimes::Lines::read(&bytes).map_err(unreadable)?;
    let test = |path: String| {
        let place = starts.get(&*format!("{krate}::{path}")).and_then(|start| lines.find_location(*start).ok()?);
        let (file, line) = place.and_then(|place| place.file.zip(place.line)).unwrap_or_default();
        let file = code_map::short_path(file, workspace.root().as_str());
        let (package, krate) = (binary.package.clone(), krate.to_owned());
        let job = Job {
            binary: binary.path.clone().into(),
            binary_id: binary.id.clone(),
            runner: workspace.config.runner(),
            map: map.clone(),
            root: workspace.root().to_string(),
            traces: workspace.trace_directory(&package),
            package: package.clone(),
            krate: krate.clone(),
            path: path.clone(),
            file: file.clone(),
            line,
            conditions: conditions.written_in(&format!("{krate}::{path}")),
            denies_all,
            policy: UnchangedArgs::default().policy(denies_all, &[]),
            servers: Vec::new(),
            server_flags: Vec::new(),
            shows_details: false,
            is_verbose: output.verbose,
            turn: None,
            optimised: Some(built.optimised.clone()),
            attach: None,
            replaced_tokio: built.replaced_tokio.clone(),
            has_unsafe: own.has_unsafe,
            memory_obstacle: memory_obstacle.clone(),
        };
        let record = TestRecord { package, krate, path, file, line, config: String::new(), kind: Kind::Test };
        Test {
            binary: Arc::clone(binary),
            ignored: ignored.contains(&record.path),
            record,
            unchanged: Some(job),
            beyond_bound: None,
            accepted_findings: Vec::new(),
        }
    };
    let ordinary = names.into_iter().filter(|name| delay_tests.iter().all(|record| record.path != *name));
    let delay_tests_left_out = delay_tests.iter().filter(|record| record.kind == Kind::Test).count();
    Ok(Some(Found { tests: ordinary.map(test).collect(), delay_tests_left_out, ..Found::default() }))
}
