//! Stands between cargo and rustc: instruments the code under test, and compiles tokio from a copy with hooks.
//!
//! Cargo resolves and sees the same packages as always, so features, vendoring and `--locked` need no care. Only a tokio that is too old
//! for the hooks is updated first, in `lockfile.rs`.
//! It watches the copy, so it does not see edits to a tokio that is a path dependency.

use super::{LIBRARY, patch};
use crate::instrument::{HOOKED, READABLE};
use std::{
    env,
    ffi::OsString,
    io,
    path::{Path, PathBuf},
    process::{Command, ExitCode},
};

/// From this minor version on, the multi-threaded runtime needs no further dependency, so it can be turned on here.
const SELF_CONTAINED_MINOR: u32 = 39;

/// Names the user's own wrapper of rustc, if there is one.
pub(crate) const WRAPPER_ENV: &str = "CARGO_DELAY_RUSTC_WRAPPER";

/// What each crate under test is compiled with. Cargo also asks through this wrapper which `cfg`s hold.
pub(super) fn flags(directory: &Path) -> Vec<String> {
    let fixed = [
        "-Cprefer-dynamic=no",
        "--cfg=delay_sim",
        // Or rustix would make its system calls without libc.
        "--cfg=rustix_use_libc",
        // A test without any atomic operation needs the simulator too.
        "-Clink-arg=-Wl,--no-as-needed",
    ];
    let fixed = READABLE.into_iter().chain(HOOKED).chain(fixed);
    fixed.map(str::to_owned).chain([format!("-Clink-arg={}", directory.join(LIBRARY).display())]).collect()
}

pub(crate) fn value<'a>(words: &'a [OsString], flag: &str) -> Option<&'a str> {
    words.windows(2).find(|pair| pair[0] == flag)?[1].to_str()
}

/// Puts a copy with hooks in the place of the sources, if they are tokio's.
fn add_hooks(words: &mut Vec<OsString>, directory: &Path, is_under_test: bool) -> io::Result<()> {
    let name = value(words, "--crate-name").unwrap_or_default().to_owned();
    let [major, minor] =
        ["MAJOR", "MINOR"].map(|part| env::var(format!("CARGO_PKG_VERSION_{part}")).ok()?.parse::<u32>().ok());
    let (hooks, copy) = match (name.as_str(), major, minor) {
        ("tokio", Some(1), _) if !is_under_test => (patch::HOST_TOKIO, "host"),
        ("tokio", Some(1), Some(minor)) => {
            if minor < patch::OLDEST_MINOR {
                return Err(io::Error::other(format!("the simulator needs tokio 1.{} or newer", patch::OLDEST_MINOR)));
            }
            if minor >= SELF_CONTAINED_MINOR && words.iter().any(|word| word == "feature=\"rt\"") {
                words.push("--cfg=feature=\"rt-multi-thread\"".into());
            }
            (patch::TOKIO, "patched")
        }
        ("tokio_macros", Some(2..), _) => (patch::MACROS, "patched"),
        _ => return Ok(()),
    };
    if let Some(root) = words.iter_mut().find(|word| Path::new(word).ends_with("src/lib.rs")) {
        let package = format!("{name}-{}", env::var("CARGO_PKG_VERSION").unwrap_or_default());
        let copy = directory.join("build").join(copy).join(&package).join("src");
        patch::apply(&PathBuf::from(&root).with_file_name(""), &copy, hooks)
            .map_err(|error| io::Error::other(format!("cannot add delay's hooks to a copy of {package}: {error}")))?;
        *root = copy.join("lib.rs").into();
    }
    Ok(())
}

fn instrument(words: &mut Vec<OsString>, directory: &Path) {
    let has = |words: &[OsString], part: &str| words.iter().any(|word| word.to_string_lossy().contains(part));
    let is_local = words.iter().all(|word| word != "--cap-lints");
    // Inlined into the runtime, a task's code would count as tokio's and get no delays. Other dependencies stay optimised.
    if is_local || value(words, "--crate-name") == Some("tokio") || has(words, "/libtokio-") {
        // Assertions are on by default without optimisation. A flag of the profile still wins.
        if has(words, "opt-level=") && !has(words, "debug-assertions") {
            words.push("-Cdebug-assertions=off".into());
        }
        words.push("-Copt-level=0".into());
    }
    // Reports need lines. A debugger needs more, but only of the user's own code.
    if !(is_local && has(words, "debuginfo=2")) {
        words.push("-Cdebuginfo=line-tables-only".into());
    }
    words.extend(flags(directory).into_iter().map(Into::into));
}

/// The arguments of this process are the compiler, perhaps behind a wrapper for the workspace, and its own.
pub(in crate::unchanged) fn compile(directory: &Path) -> io::Result<ExitCode> {
    let mut words = compiler_words();
    let is_under_test = value(&words, "--target").is_some();
    if value(&words, "--crate-type").is_some_and(|kind| kind != "bin") {
        add_hooks(&mut words, directory, is_under_test)?;
    }
    if is_under_test {
        instrument(&mut words, directory);
    }
    run_compiler(&words)
}

/// The call that cargo has meant, behind the user's own wrapper.
pub(crate) fn compiler_words() -> Vec<OsString> {
    let wrapper = env::var_os(WRAPPER_ENV).filter(|wrapper| !wrapper.is_empty());
    wrapper.into_iter().chain(env::args_os().skip(1)).collect()
}

pub(crate) fn run_compiler(words: &[OsString]) -> io::Result<ExitCode> {
    let (program, arguments) = words.split_first().ok_or(io::ErrorKind::InvalidInput)?;
    let status = Command::new(program).args(arguments).status();
    let status = status.map_err(|error| io::Error::other(format!("cannot run {}: {error}", program.display())))?;
    Ok(if status.success() { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}
