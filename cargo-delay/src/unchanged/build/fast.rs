//! The *fast build*: a second binary of a test, in which all crates are optimised and inlined. It runs random incidents.
//!
//! The hooks on atomic operations are inserted before any optimisation, so both binaries call the same hooks. The stacks differ,
//! so the fast build runs only the schedules that need no stack. Reports, traces and pins always come from the ordinary build.

use super::executables::Executables;
use crate::{
    build::{self, binary::TestBinary, instrument, wrapper::NO_LINTS},
    cli::cargo::CargoArgs,
    exit::error::Error,
};
use std::{
    fs, io,
    path::{Path, PathBuf},
    process::Command,
    time::UNIX_EPOCH,
};

/// The flags with which the fast build optimises a crate. A dependency gets one codegen unit, which allows the most inlining.
/// A local crate gets several units, so that an edit recompiles only some of them.
pub(super) fn flags(is_local: bool) -> Vec<String> {
    let fixed = [
        "-Copt-level=2",
        "-Cno-prepopulate-passes",
        "-Clto=off",
        "-Cdebuginfo=0",
        if is_local { "-Ccodegen-units=16" } else { "-Ccodegen-units=1" },
        // Panics are told apart by their return addresses.
        "-Cllvm-args=-enable-tail-merge=false",
        // The ordinary build has shown the warnings.
        NO_LINTS,
    ];
    let passes = format!("-Cpasses=always-inline function({}) default<O2>", instrument::hook_passes());
    fixed.map(str::to_owned).into_iter().chain([passes]).collect()
}

/// The link to the fast build of the `ordinary` binary.
fn link(ordinary: &Path) -> PathBuf {
    ordinary.with_extension("fast")
}

/// The fast build of the `ordinary` binary, unless there is none or the code has changed since. `executables` is the file that lists
/// the workspace's binaries. Its time counts too, because cargo does not rebuild a test when only such a binary changes.
pub(crate) fn find(ordinary: &Path, executables: Option<&Path>) -> Option<PathBuf> {
    let (link, modified) = (link(ordinary), |path: &Path| path.symlink_metadata().and_then(|it| it.modified()).ok());
    let built = modified(ordinary)?.max(executables.and_then(modified).unwrap_or(UNIX_EPOCH));
    (modified(&link)? >= built && link.exists()).then_some(link)
}

/// The link to the list of the workspace's executables that belongs to the fast build of a `binary`.
fn executables_link(binary: &Path) -> PathBuf {
    binary.with_extension("fast-executables")
}

/// The list of the workspace's optimised executables, if `binary` is a fast build that has any.
pub(crate) fn executables(binary: &Path) -> Option<PathBuf> {
    fs::read_link(executables_link(binary)).ok().filter(|_| link(binary) == binary)
}

fn replace_link(link: PathBuf, fast: &Path) -> io::Result<()> {
    let _ = fs::remove_file(&link);
    #[cfg(unix)]
    return std::os::unix::fs::symlink(fast, link);
    #[cfg(not(unix))]
    return fs::copy(fast, link).map(drop);
}

/// Compiles a fast build of each `ordinary` test binary, and links it beside that binary. `cargo` turns arguments into a build command.
pub(super) fn build(
    executables @ &Executables { workspace, .. }: &Executables<'_>,
    ordinary: &[&TestBinary],
    arguments: &CargoArgs,
    cargo: impl FnOnce(&CargoArgs) -> Command,
) -> Result<(), Error> {
    let is_wanted = |id: String| ordinary.iter().any(|binary| binary.id == id);
    let targets = workspace.targets().filter(|(package, it)| is_wanted(build::binary_id(package, &it.name, &it.kind)));
    let mut arguments = arguments.clone();
    arguments.select(&targets.map(|(_, target)| target).collect::<Vec<_>>());
    let products = build::run_cargo(cargo(&arguments))?;
    let list = executables.prepare(&products.programs)?;
    for fast in build::binaries(workspace, &products, &arguments, |_| true) {
        if let Some(TestBinary { path, .. }) = ordinary.iter().find(|binary| binary.id == fast.id) {
            let linked = if *path == fast.path {
                Err(io::ErrorKind::AlreadyExists.into())
            } else {
                list.iter()
                    .try_for_each(|list| replace_link(executables_link(path.as_ref()), list))
                    .and_then(|()| replace_link(link(path.as_ref()), fast.path.as_ref()))
            };
            linked.map_err(|error| Error::File { path: path.into(), error })?;
        }
    }
    Ok(())
}
