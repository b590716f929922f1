//! Lists the tests of instrumented binaries. Whether a test has threads or tasks shows only when it runs, so each is taken unless it is a delay test.

use super::{
    build::{self, Built, rustc::LIBRARY},
    own_crates::own_crates,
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
use delay_binaries::{code_map, files::has_libtest, hooks, sometimes, sources::Sources, statics};
use delay_formats::protocol::{Kind, TestRecord};
use delay_sim::wire::{ASSEMBLY_EXTENSION, FUNCTIONS_EXTENSION, STATICS_EXTENSION};
use std::{ffi::OsString, fs, io, path::Path, sync::Arc};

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
        let Some(found) = tests_of(&Arc::new(binary.clone()), workspace, &built, output)? else {
            if !output.quiet {
                eprintln!("note: {} has a harness of its own, and is left out", binary.id);
            }
            continue;
        };
        all.tests.extend(found.tests);
        all.other_kind.extend(found.other_kind);
    }
    Ok(all)
}

/// Writes the files that tell the simulator about a binary. Their paths differ from that of the `map` in their extensions.
fn write_maps(map: &Path, (owners, functions): (Vec<u8>, String), assembly: &str, statics: &str) -> io::Result<()> {
    write(map, &owners)?;
    let lists = [(FUNCTIONS_EXTENSION, &*functions), (ASSEMBLY_EXTENSION, assembly), (STATICS_EXTENSION, statics)];
    lists.into_iter().try_for_each(|(extension, text)| write(&map.with_extension(extension), text.as_bytes()))
}

/// `None` if the binary is not libtest's.
fn tests_of(
    binary: &Arc<TestBinary>,
    workspace: &Workspace,
    built: &Built,
    output: &OutputArgs,
) -> Result<Option<Found>, Error> {
    let unreadable = |error| Error::Binary { path: binary.path.clone(), error };
    let bytes = fs::read(&binary.path).map_err(unreadable)?;
    let functions = code_map::functions(&bytes).map_err(unreadable)?;
    hooks::check(&bytes, &functions, LIBRARY).map_err(|why| Error::Hooks { binary: binary.id.clone(), why })?;
    if !has_libtest(&bytes) {
        return Ok(None);
    }
    let names = discover::list(binary, &[])?;
    if names.is_empty() {
        return Ok(Some(Found::default()));
    }
    let map = binary.path.with_extension("code-map").into_std_path_buf();
    let sources = Sources::read(binary.path.as_std_path(), &functions).map_err(unreadable)?;
    let krate = binary.crate_name();
    let own = sources.own_code(&own_crates(workspace, &binary.package, krate, &built.libraries));
    let memory_obstacle = built.memory_hooks.clone().and_then(Result::err);
    let assembly = (built.memory_hooks == Some(Ok(()))).then(|| sources.atomic_assembly(workspace.root().as_str()));
    let statics = statics::list(&bytes, &own).map_err(unreadable)?;
    write_maps(&map, code_map::map(&functions, &own), &assembly.unwrap_or_default(), &statics).map_err(unreadable)?;
    // Looking for records means reading all of the binary, if it has none.
    let has_delay = functions.iter().any(|function| function.name.starts_with("delay_harness::"));
    let delay_tests = if has_delay { discover::records(binary, &bytes)? } else { Vec::new() };
    let may_start_nodes = functions.iter().any(|function| function.name.contains("delay_tokio::"));
    let ignored = discover::list(binary, &["--ignored"])?;
    let conditions = sometimes::Lines::read(&bytes).map_err(unreadable)?;
    let test = |path: String| {
        let (file, line) = sources.place_of(&format!("{krate}::{path}")).unwrap_or_default();
        let file = code_map::short_path(file, workspace.root().as_str());
        let (package, krate) = (binary.package.clone(), krate.to_owned());
        let job = Job {
            binary: binary.path.clone().into(),
            binary_id: binary.id.clone(),
            runner: workspace.config.runner(),
            map: map.clone(),
            executables: built.executables.clone(),
            outputs: built.outputs.clone(),
            root: workspace.root().to_string(),
            traces: workspace.trace_directory(&package),
            package: package.clone(),
            krate: krate.clone(),
            path: path.clone(),
            file: file.clone(),
            line,
            conditions: conditions.written_in(&format!("{krate}::{path}")),
            may_start_nodes,
            policy: UnchangedArgs::default().policy(&[]),
            servers: Vec::new(),
            server_flags: Vec::new(),
            disposable_paths: Vec::new(),
            shows_details: false,
            is_verbose: output.verbose,
            turn: None,
            partners: Vec::new(),
            hot_crates: built.hot_crates.clone(),
            was_postponed: false,
            attach: None,
            replaced_tokio: built.replaced_tokio.clone(),
            has_unsafe: own.has_unsafe,
            memory_obstacle: memory_obstacle.clone(),
        };
        let record = TestRecord { package, krate, path, file, line, config: String::new(), kind: Kind::Test };
        Test { unchanged: Some(job), ..Test::new(binary, record, &ignored) }
    };
    let ordinary = names.iter().filter(|name| delay_tests.iter().all(|record| record.path != **name));
    let tests = ordinary.cloned().map(test).collect();
    let left_out = delay_tests.into_iter().filter(|record| record.kind == Kind::Test && names.contains(&record.path));
    let other_kind = left_out.map(|record| Test::new(binary, record, &ignored)).collect();
    Ok(Some(Found { tests, other_kind, ..Found::default() }))
}
