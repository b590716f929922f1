//! Builds delay tests so that std's locks and atomics can be watched. See `docs/design/memory.md`.
//!
//! Cargo calls this program in place of rustc, which adds the flags. The build has a directory of its own.

use crate::{
    build::{self, Products},
    cargo_args::CargoArgs,
    cli::OutputArgs,
    error::Error,
    unchanged::{self, write},
    workspace::Workspace,
};
use delay_formats::profile::{ENGINE, SOLVER};
use object::{Object, ObjectSymbol};
use std::{
    env,
    ffi::OsString,
    fs, io,
    path::{self, Path},
    process::{Command, ExitCode},
};

/// Tells this program that cargo calls it as rustc, and where the hooks are.
pub(crate) const DIRECTORY_ENV: &str = "CARGO_DELAY_WATCH";

const HOOKS: &str = include_str!("hooks.rs");

/// For all crates under test. Frames tell the engine what an atomic operation is part of.
const FLAGS: [&str; 4] = ["-Cforce-frame-pointers=yes", "-Csplit-debuginfo=off", "-Cstrip=none", "--cfg=delay_watched"];

/// For those but the engine. Without `-Zsanitizer` the pass leaves plain memory accesses alone.
/// It has no hooks for `fetch_max` and `fetch_min`. So it runs again, once these have been turned into loops of compare-and-swap.
const INSTRUMENTED: [&str; 3] = [
    "-Cpasses=tsan atomic-expand tsan",
    "-Cllvm-args=-tsan-instrument-func-entry-exit=0",
    "-Cllvm-args=-tsan-instrument-memintrinsics=0",
];

/// Whether these tests are built for it.
pub(crate) fn applies(workspace: &Workspace, arguments: &CargoArgs) -> bool {
    !arguments.unwatched && unchanged::is_supported(workspace)
}

/// Builds them. `words` go to cargo too.
pub(crate) fn build(
    workspace: &Workspace,
    packages: &[OsString],
    arguments: &CargoArgs,
    output: &OutputArgs,
    words: Vec<OsString>,
) -> Result<Products, Error> {
    let targets = arguments.target_directory().unwrap_or(workspace.target_directory());
    let unusable = |error| Error::File { path: targets.to_owned(), error };
    // No package can have this name, and each has a directory beside it.
    let directory = path::absolute(targets.join("delay/.watched")).map_err(unusable)?;
    let stamp = format!("{FLAGS:?}{INSTRUMENTED:?}\n{HOOKS}");
    let _lock = unchanged::lock_build(targets, &directory, &stamp).map_err(unusable)?;
    write(&directory.join("hooks.rs"), HOOKS.as_bytes()).map_err(unusable)?;
    // With `--target` the wrapper can tell build scripts and macros from the code under test.
    let mut command =
        build::command(packages, &arguments.building_for(&workspace.config.target, &directory.join("build")), output);
    command.args(words).env("RUSTC_WRAPPER", env::current_exe().map_err(unusable)?).env(DIRECTORY_ENV, &directory);
    command.env(unchanged::WRAPPER_ENV, workspace.config.rustc_wrapper.clone().unwrap_or_default());
    command.env("CARGO_BUILD_BUILD_DIR", directory.join("build"));
    build::run_cargo(command)
}

/// The arguments of this process are the compiler, perhaps behind a wrapper for the workspace, and its own.
pub(crate) fn compile(directory: &Path) -> io::Result<ExitCode> {
    let mut words = unchanged::compiler_words();
    let has = |words: &[OsString], part: &str| words.iter().any(|word| word.to_string_lossy().contains(part));
    let Some(target) = unchanged::value(&words, "--target").map(str::to_owned) else {
        return unchanged::run_compiler(&words);
    };
    let package = env::var("CARGO_PKG_NAME").unwrap_or_default();
    let is_linked = unchanged::value(&words, "--crate-type").is_none_or(|kind| !["lib", "rlib"].contains(&kind))
        || has(&words, "cdylib");
    // Cargo also asks which `cfg`s hold.
    let hooks =
        (is_linked && !has(&words, "--print")).then(|| compile_hooks(&words, directory, &target)).transpose()?;
    words.extend(FLAGS.map(Into::into));
    if !is_linked && ENGINE.into_iter().chain(SOLVER).any(|engine| engine == package) {
        // Below this level a crate lends its generic code to others, which would then have no hooks.
        words.extend((!has(&words, "opt-level=3")).then(|| "-Copt-level=2".into()));
    } else {
        words.extend(INSTRUMENTED.map(Into::into));
        let has_lines = ["debuginfo=2", "debuginfo=line-tables-only"].iter().any(|level| has(&words, level));
        words.extend((!has_lines).then(|| "-Cdebuginfo=1".into()));
    }
    if let Some(hooks) = &hooks {
        words.extend([wrapped(hooks)?.into(), format!("-Clink-arg={}", hooks.display()).into()]);
    }
    let code = unchanged::run_compiler(&words);
    hooks.map(fs::remove_file);
    code
}

/// Has the linker put each `__wrap_` function of the hooks in the place of the one that it is named after.
fn wrapped(hooks: &Path) -> io::Result<String> {
    let bytes = fs::read(hooks)?;
    let object = object::File::parse(&*bytes).map_err(io::Error::other)?;
    let names = object.symbols().filter_map(|symbol| symbol.name().ok()?.strip_prefix("__wrap_"));
    Ok(names.fold("-Clink-arg=-Wl".to_owned(), |flag, name| flag + ",--wrap=" + name))
}

/// Makes an object of the hooks with the compiler of this call, which alone can be linked with what it compiles.
fn compile_hooks(words: &[OsString], directory: &Path, target: &str) -> io::Result<path::PathBuf> {
    let compiler = words.iter().take_while(|word| !word.to_string_lossy().starts_with('-')).last();
    let object = directory.join(format!("hooks-{}.o", std::process::id()));
    let mut command = Command::new(compiler.ok_or(io::ErrorKind::InvalidInput)?);
    command.args([
        "--crate-type=lib",
        "--edition=2024",
        "--emit=obj",
        "--cap-lints=allow",
        "-Copt-level=2",
        "-Ccodegen-units=1",
        FLAGS[0],
    ]);
    let status = command.args(["--target", target, "-o"]).arg(&object).arg(directory.join("hooks.rs")).status()?;
    if status.success() {
        Ok(object)
    } else {
        Err(io::Error::other("the hooks did not build; `--unwatched` does without them"))
    }
}
