//! The build for `--check-memory`: hooks on plain accesses, and on the atomic operations in std's compiled code.
//!
//! Without the hooks in std, the checks would miss how `Once`, `Condvar` or a contended lock orders two threads. The rlibs of std and
//! libtest hold LLVM bitcode beside their machine code. The toolchain's own `rust-lld` compiles that bitcode again with the hooks. The
//! resulting object precedes std in the link, so the linker takes nothing from the original libraries.
//!
//! No crate is optimised, whatever its profile says. The optimiser removes accesses, and adds loads that would look like data races.

use crate::build::{
    cache,
    cargo_config::CargoConfig,
    instrument::{HOOKED, ONLY_ATOMICS, OPERATIONS},
    toolchain::Toolchain,
    wrapper::{is_local, links, write},
};
use delay_binaries::{files::bitcode, unsafe_code::PORTABLE_UNDER_MIRI};
use std::{
    env,
    ffi::OsString,
    fs, io,
    path::{Path, PathBuf},
    process::Command,
};

/// The object with hooks, in the directory `build`, which is emptied when the toolchain changes.
const STD_OBJECT: &str = "hooked-std.o";

/// LLVM's pass hooks plain accesses only in functions that are marked `sanitize_thread`. The mark is added between the two runs of the
/// pass, so each access gets one hook.
const PLAIN_HOOKS: [&str; 4] = [
    "-Cpasses=function(tsan,atomic-expand) forceattrs function(tsan)",
    "-Cllvm-args=-force-attribute=sanitize_thread",
    "-Cllvm-args=-tsan-distinguish-volatile",
    ONLY_ATOMICS[0],
];

/// Adds what each crate of this build needs to its `words`: cargo's usual codegen units, and the object of std if the crate is linked.
pub(super) fn adapt(words: &mut Vec<OsString>, directory: &Path) {
    words.push(if is_local(words) { "-Ccodegen-units=256" } else { "-Ccodegen-units=16" }.into());
    if env::var("CARGO_PKG_NAME").is_ok_and(|name| PORTABLE_UNDER_MIRI.contains(&&*name)) && !is_local(words) {
        words.push("--cfg=miri".into());
    }
    let build = directory.join("build");
    if links(words) && build.join(STD_OBJECT).exists() {
        // A native library of the crate itself comes before all Rust libraries.
        words.extend(
            [format!("-Lnative={}", build.display()), format!("-lstatic:+verbatim,-bundle={STD_OBJECT}")]
                .map(Into::into),
        );
    }
}

/// Changes the simulator's `flags` for a crate to hook its plain accesses too.
pub(super) fn hook_plain_accesses(flags: &mut Vec<String>) {
    flags.retain(|flag| !HOOKED.contains(&flag.as_str()) && flag != "-Cpasses=forceattrs");
    flags.extend(PLAIN_HOOKS.map(str::to_owned));
}

/// Puts std with hooks into `directory`, unless it is there. The error says why this toolchain cannot do that, as the end of a sentence.
pub(super) fn prepare_std(directory: &Path, config: &CargoConfig, toolchain: &Toolchain) -> Result<(), String> {
    let path = directory.join("build").join(STD_OBJECT);
    if path.exists() {
        return Ok(());
    }
    let cached = cache::Entry::of("std", (&toolchain.version, &config.target, OPERATIONS, ONLY_ATOMICS));
    let compile = || compile_std(config).inspect(|object| _ = cached.as_ref().map(|entry| entry.store(object)));
    let object = cached.as_ref().and_then(cache::Entry::load).map_or_else(compile, Ok);
    object
        .and_then(|object| write(&path, &object))
        .map_err(|error| format!("std cannot get hooks with this toolchain: {error}"))
}

fn run(command: &mut Command) -> io::Result<String> {
    let program = Path::new(command.get_program()).file_name().unwrap_or_default().display().to_string();
    let output = command.output().map_err(|error| io::Error::other(format!("cannot run {program}: {error}")))?;
    if !output.status.success() {
        let stderr = String::from_utf8_lossy(&output.stderr);
        return Err(io::Error::other(format!("{program} has failed: {}", stderr.lines().next().unwrap_or_default())));
    }
    Ok(String::from_utf8_lossy(&output.stdout).trim().to_owned())
}

/// Writes the bitcode of std and libtest in `libraries` to files in `scratch`, and returns those files.
fn extract_bitcode(libraries: &Path, scratch: &Path) -> io::Result<Vec<PathBuf>> {
    let mut files = Vec::new();
    for library in ["libstd-", "libtest-"] {
        let is_it =
            |name: &str| name.starts_with(library) && Path::new(name).extension().is_some_and(|it| it == "rlib");
        let rlib = fs::read_dir(libraries)?.flatten().find(|entry| entry.file_name().to_str().is_some_and(is_it));
        let rlib = fs::read(rlib.ok_or(io::ErrorKind::NotFound)?.path())?;
        let modules = bitcode(&rlib).filter(|modules| !modules.is_empty());
        for module in modules.ok_or_else(|| io::Error::other("its libraries have no bitcode"))? {
            files.push(scratch.join(format!("{}.bc", files.len())));
            fs::write(&files[files.len() - 1], module)?;
        }
    }
    Ok(files)
}

/// Returns the contents of the object.
fn compile_std(config: &CargoConfig) -> io::Result<Vec<u8>> {
    let print = |arguments: &[&str]| run(Command::new(&config.rustc).args(arguments)).map(PathBuf::from);
    let libraries = print(&["--print=target-libdir", "--target", &config.target])?;
    let linker = print(&["--print=target-libdir"])?.with_file_name("bin/rust-lld");
    let scratch = tempfile::tempdir()?;
    let [hooked, renamed] = ["hooked.o", "renamed.o"].map(|name| scratch.path().join(name));
    let link = |inputs: &[PathBuf], output: &Path, options: Vec<String>| {
        run(Command::new(&linker).args(["-flavor", "gnu", "-r"]).args(inputs).args(options).arg("-o").arg(output))
    };
    let only_atomics = ONLY_ATOMICS.map(|flag| flag.replace("-Cllvm-args", "--mllvm"));
    let options = ["--lto-newpm-passes=function(tsan)".to_owned()].into_iter().chain(only_atomics);
    link(&extract_bitcode(&libraries, scratch.path())?, &hooked, options.collect())?;
    // The simulator must tell std's hooks from the others, because they take no step. Renaming them needs a second link, since
    // `--wrap` misses the symbols that the pass adds during the first.
    let wraps = [8, 16, 32, 64]
        .iter()
        .flat_map(|bits| OPERATIONS.map(move |name| format!("--wrap=__tsan_atomic{bits}_{name}")));
    link(&[hooked], &renamed, wraps.collect())?;
    fs::read(renamed)
}
