//! Lists the tests of instrumented binaries. Whether a test uses tokio shows only when it runs, so all but delay tests are taken.

use super::{Job, TokioArgs, build, code_map};
use crate::{
    build::TestBinary,
    cargo_args::CargoArgs,
    cli::OutputArgs,
    discover::{self, Test},
    error::Error,
    workspace::Workspace,
};
use delay_formats::protocol::{Kind, TestRecord};
use std::{ffi::OsString, fs, io, sync::Arc};

/// Builds the `packages` for the simulator and returns their tests.
pub(crate) fn find_tests(
    workspace: &Workspace,
    packages: &[OsString],
    arguments: &CargoArgs,
    output: &OutputArgs,
) -> Result<Vec<Test>, Error> {
    let (binaries, replaced_tokio) = build::build(workspace, packages, arguments, output)?;
    let tests: Result<Vec<_>, _> =
        binaries.into_iter().map(|binary| tests_of(&Arc::new(binary), workspace, replaced_tokio.as_deref())).collect();
    Ok(tests?.concat())
}

fn tests_of(binary: &Arc<TestBinary>, workspace: &Workspace, replaced_tokio: Option<&str>) -> Result<Vec<Test>, Error> {
    let unreadable = |error| Error::Binary { path: binary.path.clone(), error };
    let bytes = fs::read(&binary.path).map_err(unreadable)?;
    let functions = code_map::functions(&bytes).map_err(unreadable)?;
    // With `harness = false`, `--list` would run the program.
    if !functions.iter().any(|function| function.name.starts_with("test::test_main")) {
        return Ok(Vec::new());
    }
    let map = binary.path.with_extension("code-map").into_std_path_buf();
    build::write(&map, &code_map::map(&functions, &workspace.crates())).map_err(unreadable)?;
    let lines =
        addr2line::Loader::new(&binary.path).map_err(|error| unreadable(io::Error::other(error.to_string())))?;
    let delay_tests = if discover::section(&bytes).is_some() { discover::records(binary)? } else { Vec::new() };
    let ignored = discover::list(binary, &["--ignored"])?;
    let (krate, _hash) = binary.path.file_name().and_then(|name| name.rsplit_once('-')).unwrap_or_default();
    let test = |path: String| {
        let name = format!("{krate}::{path}");
        let function = functions.iter().find(|function| function.name == name);
        let place = function.and_then(|function| lines.find_location(function.addresses.start).ok()?);
        let (file, line) = place.and_then(|place| place.file.zip(place.line)).unwrap_or_default();
        let file = code_map::short_path(file, workspace.root().as_str());
        let (package, krate) = (binary.package.clone(), krate.to_owned());
        let job = Job {
            binary: binary.path.clone().into(),
            map: map.clone(),
            root: workspace.root().to_string(),
            traces: workspace.trace_directory(&package),
            package: package.clone(),
            krate: krate.clone(),
            path: path.clone(),
            file: file.clone(),
            line,
            settings: TokioArgs::default().settings().to_string(),
            replaced_tokio: replaced_tokio.map(str::to_owned),
        };
        let record = TestRecord { package, krate, path, file, line, config: String::new(), kind: Kind::Test };
        Test { binary: Arc::clone(binary), ignored: ignored.contains(&record.path), record, tokio: Some(job) }
    };
    let names = discover::list(binary, &[])?.into_iter();
    Ok(names.filter(|name| delay_tests.iter().all(|record| record.path != *name)).map(test).collect())
}
