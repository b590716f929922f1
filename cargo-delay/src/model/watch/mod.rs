//! Builds delay tests with hooks, so that the search sees std's locks and atomics. Start with `prepare` and `compile` in this file.
//!
//! Cargo calls `cargo-delay` in place of rustc, and `cargo-delay` adds the flags for the hooks. The build has a directory of its own.
//!
//! LLVM's `tsan` pass turns each atomic operation into a call of a hook, and the linker does the same for each
//! allocation. `delay-core/src/live/memory/` handles the calls, and checks that both kinds of hook are reached.
//!
//! Watched code is built with line tables, and without LTO or the user's remapped paths. A crate that cargo wants optimised gets
//! the passes of `passes.rs`. Coverage stays on, and the hooks skip its counters. The engine itself has no hooks, so it must not share
//! instances of generic functions with other crates. By default, rustc shares them below optimisation level 2.

mod engine;
mod map;
mod passes;
mod probe;
mod reuse;

use crate::{
    build::{
        instrument::{FRAME_POINTERS, READABLE, is_debuggable, is_supported, required_analysis},
        toolchain::hash,
        workspace::Workspace,
        wrapped::Wrapped,
        wrapper::{self, NO_LINTS, compiler, has, is_optimised, links, write},
    },
    cli::cargo::CargoArgs,
    exit::error::Error,
};
use delay_binaries::files::wrapped_functions;
use delay_formats::profile::{ENGINE, SOLVER};
use std::{
    env,
    ffi::OsString,
    fs, io,
    path::{self, Path},
    process::{Command, ExitCode},
};

/// Tells this program that cargo calls it as rustc, and where the hooks are.
pub(crate) const DIRECTORY_ENV: &str = "CARGO_DELAY_WATCH";

/// For all crates under test. The hooks are an object of their own, which link-time optimisation would not see.
const FLAGS: [&str; 2] = ["--cfg=delay_watched", "-Cprefer-dynamic=no"];
const OVERRULED: [&str; 3] = ["-Clto", "-Clinker-plugin-lto", "--remap-path-prefix"];

/// The paths and texts of the hooks. Two of the files are the simulator's.
fn sources() -> Vec<(&'static str, &'static str)> {
    let shared = delay_sim::SOURCES.iter().filter(|(path, _)| ["hooks/tsan.rs", "machine/stack.rs"].contains(path));
    let by_name = shared.filter_map(|(path, text)| Some((path.split_once('/')?.1, *text)));
    by_name.chain([("hooks.rs", include_str!("hooks.rs"))]).collect()
}

/// Whether these tests are built for it.
pub(crate) fn applies(workspace: &Workspace, arguments: &CargoArgs) -> bool {
    !arguments.unwatched && is_supported(workspace)
}

/// Locks and prepares the directory of the build. The result makes the call of cargo.
pub(super) fn prepare<'w>(workspace: &'w Workspace, arguments: &CargoArgs) -> Result<Wrapped<'w>, Error> {
    let passes: Vec<String> = passes::unoptimised().chain(passes::optimised()).collect();
    let engine = (engine::UNOPTIMISED, engine::OPTIMISED);
    let stamp = |_: &Path| format!("{:?}", (FLAGS, engine, OVERRULED, READABLE, &passes, sources()));
    let wrapped = Wrapped::lock(workspace, ".watched", DIRECTORY_ENV, stamp)?;
    for (name, text) in sources() {
        let path = wrapped.directory.join(name);
        write(&path, text.as_bytes()).map_err(|error| Error::File { path, error })?;
    }
    wrapped.prove(&probe::PROBE, arguments, &[])?;
    Ok(wrapped)
}

/// The arguments of this process are the compiler, perhaps behind a wrapper for the workspace, and its own.
pub(crate) fn compile(directory: &Path) -> io::Result<ExitCode> {
    let mut words = wrapper::compiler_words()?;
    let Some(target) = wrapper::value(&words, "--target").map(str::to_owned) else {
        return wrapper::run_compiler(&words, &[]);
    };
    let package = env::var("CARGO_PKG_NAME").unwrap_or_default();
    let is_linked = links(&words);
    // Cargo also asks which `cfg`s hold.
    let hooks =
        (is_linked && !has(&words, "--print")).then(|| compile_hooks(&words, directory, &target)).transpose()?;
    if !has(&words, "--print") {
        map::note_package(directory, &words)?;
    }
    overrule(&mut words);
    words.extend(FLAGS.into_iter().chain(READABLE).map(Into::into));
    words.extend(reuse::generated_sources_flag(&words));
    if !is_linked && ENGINE.into_iter().chain(SOLVER).any(|engine| engine == package) {
        return reuse::or_compile(directory, &words, || engine::compile(words.clone(), &package));
    }
    if is_optimised(&words) {
        words.extend(required_analysis().into_iter().chain(passes::optimised().map(Into::into)));
        // rustc's own inliner runs before the hooks exist, except in an incremental build.
        if !has(&words, "incremental=") {
            words.push(format!("-Cincremental={}", directory.join("build/incremental").display()).into());
        }
    } else {
        words.extend(required_analysis().into_iter().chain(passes::unoptimised().map(Into::into)));
        words.extend((!is_debuggable(&words)).then(|| "-Cdebuginfo=1".into()));
    }
    if let Some(hooks) = &hooks {
        words.extend([wrapped(hooks)?.into(), format!("-Clink-arg={}", hooks.display()).into()]);
    }
    let code = reuse::or_compile(directory, &words, || wrapper::run_compiler(&words, &[]));
    if hooks.is_some() {
        map::save(directory, &words)?;
    }
    code
}

/// Takes out the flags that no later one can undo, whether their values are words of their own or not.
fn overrule(words: &mut Vec<OsString>) {
    let mut given = std::mem::take(words).into_iter();
    while let Some(word) = given.next() {
        let value = (word == "-C" || word == "--remap-path-prefix").then(|| given.next()).flatten();
        let whole = word.to_string_lossy() + value.as_deref().unwrap_or_default().to_string_lossy();
        if !OVERRULED.iter().any(|flag| whole.starts_with(flag)) {
            words.extend([word].into_iter().chain(value));
        }
    }
}

/// Has the linker put each `__wrap_` function of the hooks in the place of the one that it is named after.
fn wrapped(hooks: &Path) -> io::Result<String> {
    let bytes = fs::read(hooks)?;
    let names = wrapped_functions(&bytes)?.into_iter();
    Ok(names.fold("-Clink-arg=-Wl".to_owned(), |flag, name| flag + ",--wrap=" + name))
}

/// Returns the object file of the hooks, and compiles it on first use. The hooks use Rust's ABI, so each compiler needs its own object.
fn compile_hooks(words: &[OsString], directory: &Path, target: &str) -> io::Result<path::PathBuf> {
    let object = directory.join(format!("build/hooks-{:016x}.o", hash((compiler(words)?, target))));
    if object.exists() {
        return Ok(object);
    }
    // Cargo can link several binaries at once.
    let scratch = tempfile::tempdir_in(directory.join("build"))?;
    let unfinished = scratch.path().join("hooks.o");
    let mut command = Command::new(compiler(words)?);
    command.args([
        "--crate-type=lib",
        "--edition=2024",
        "--emit=obj",
        NO_LINTS,
        "-Copt-level=2",
        "-Ccodegen-units=1",
        FRAME_POINTERS,
    ]);
    // On AArch64, atomic operations would call helper functions in an archive. This object comes last in the linker's
    // command, and GNU ld does not search earlier archives again.
    command.args(target.starts_with("aarch64-").then_some("-Ctarget-feature=-outline-atomics"));
    let status = command.args(["--target", target, "-o"]).arg(&unfinished).arg(directory.join("hooks.rs")).status()?;
    if status.success() {
        fs::rename(unfinished, &object).map(|()| object)
    } else {
        Err(io::Error::other(
            "the hooks for std's locks and atomics did not build; `--unwatched` runs the tests without them",
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_level_decides_whether_a_crate_is_optimised() {
        let lines = ["rustc", "rustc -C opt-level=s", "rustc -C opt-level=3 -Copt-level=0", "rustc -Copt-level=1"];
        let verdicts = lines.map(|line| is_optimised(&line.split(' ').map(OsString::from).collect::<Vec<_>>()));
        assert_eq!(verdicts, [false, true, false, true]);
    }

    #[test]
    fn flags_are_overruled_however_they_are_written() {
        let given = "rustc -C lto=fat -C opt-level=3 -Clto --remap-path-prefix a=b --remap-path-prefix=a=b -C linker-plugin-lto lto.rs";
        let mut words = given.split(' ').map(OsString::from).collect();
        overrule(&mut words);
        assert_eq!(words, ["rustc", "-C", "opt-level=3", "lto.rs"]);
    }
}
