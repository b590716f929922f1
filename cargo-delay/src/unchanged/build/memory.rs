//! The build for `--check-memory`: hooks on plain accesses, and on the atomic operations in std's compiled code.
//!
//! Without the hooks in std, the checks would miss how `Once`, `Condvar` or a contended lock orders two threads. The rlibs of std and
//! libtest hold LLVM bitcode beside their machine code. The toolchain's own `rust-lld` compiles that bitcode again with the hooks. The
//! resulting object precedes std in the link, so the linker takes nothing from the original libraries.
//!
//! rustc reuses the instances of generic functions that std and its dependencies have compiled, such as `copy_from_slice` for bytes.
//! Those instances get hooks on their plain accesses in the same object.
//!
//! No crate is optimised, whatever its profile says. The optimiser removes accesses, and adds loads that would look like data races.

use crate::build::{
    cache,
    cargo_config::CargoConfig,
    instrument::{HOOKED, ONLY_ATOMICS, OPERATIONS},
    toolchain::Toolchain,
    wrapper::{is_local, links, write},
};
use delay_binaries::files::Rlib;
use std::{
    collections::BTreeSet,
    env,
    ffi::OsString,
    fs, io,
    path::{Path, PathBuf},
    process::Command,
};

/// The object with hooks, in the directory `build`, which is emptied when the toolchain changes.
const STD_OBJECT: &str = "hooked-std.o";

/// These packages fence in assembly, except under Miri. They are compiled with `--cfg=miri`, so that the hooks see their fences.
const PORTABLE_UNDER_MIRI: [&str; 2] = ["concurrent-queue", "event-listener"];

/// The linker sends calls of these functions of libc to the simulator (`crates/simulator/delay-sim/src/hooks/plain.rs`).
const WRAP_BYTE_FUNCTIONS: &str = "-Clink-arg=-Wl,--wrap=memcpy,--wrap=memmove,--wrap=memset,--wrap=memcmp,--wrap=bcmp";

/// Sequence locks race on purpose, with volatile accesses. With this flag, those accesses get hooks of their own.
const VOLATILE_HOOKS: &str = "-Cllvm-args=-tsan-distinguish-volatile";

/// LLVM's pass hooks plain accesses only in functions that are marked `sanitize_thread`. The mark is added between the two runs of the
/// pass, so each access gets one hook. `dce` removes the loads whose values nothing uses: rustc loads the payload of a small enum along
/// with its tag.
const PLAIN_HOOKS: [&str; 5] = [
    "-Cpasses=function(tsan,atomic-expand,dce) forceattrs function(tsan)",
    "-Cllvm-args=-force-attribute=sanitize_thread",
    VOLATILE_HOOKS,
    ONLY_ATOMICS[0],
    WRAP_BYTE_FUNCTIONS,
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
    let cached = cache::Entry::of("std", (&toolchain.version, &config.target, OPERATIONS, PLAIN_HOOKS));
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

/// Writes the bitcode that needs hooks from the rlibs in `libraries` to files in `scratch`. Returns those files, and the symbols of the
/// generic functions in them.
fn extract_bitcode(libraries: &Path, scratch: &Path) -> io::Result<(Vec<PathBuf>, Vec<String>)> {
    let (mut files, mut generics) = (Vec::new(), Vec::new());
    let paths: BTreeSet<PathBuf> = fs::read_dir(libraries)?.flatten().map(|entry| entry.path()).collect();
    for path in paths.iter().filter(|path| path.extension().is_some_and(|it| it == "rlib")) {
        let (contents, name) = (fs::read(path)?, path.file_name().unwrap_or_default().to_string_lossy());
        let rlib = Rlib::parse(&contents).unwrap_or_default();
        let has_atomics = name.starts_with("libstd-") || name.starts_with("libtest-");
        if has_atomics && rlib.modules.is_empty() {
            return Err(io::Error::other("its libraries have no bitcode"));
        }
        // Only macros use `proc_macro`, which is large.
        if has_atomics || !rlib.generics.is_empty() && !name.starts_with("libproc_macro-") {
            generics.extend(rlib.generics.into_iter().map(str::to_owned));
            for module in rlib.modules {
                files.push(scratch.join(format!("{}.bc", files.len())));
                fs::write(&files[files.len() - 1], module)?;
            }
        }
    }
    Ok((files, generics))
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
    let (modules, generics) = extract_bitcode(&libraries, scratch.path())?;
    let flags = [VOLATILE_HOOKS, ONLY_ATOMICS[0]].map(|flag| flag.replace("-Cllvm-args", "--mllvm"));
    let marks = generics.iter().map(|symbol| format!("--mllvm=-force-attribute={symbol}:sanitize_thread"));
    let options = ["--lto-newpm-passes=forceattrs,function(tsan)".to_owned()].into_iter().chain(flags).chain(marks);
    link(&modules, &hooked, options.collect())?;
    // The simulator must tell std's hooks from the others, because they take no step. Renaming them needs a second link, since
    // `--wrap` misses the symbols that the pass adds during the first.
    let wraps = [8, 16, 32, 64]
        .iter()
        .flat_map(|bits| OPERATIONS.map(move |name| format!("--wrap=__tsan_atomic{bits}_{name}")));
    link(&[hooked], &renamed, wraps.collect())?;
    fs::read(renamed)
}
