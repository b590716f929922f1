//! Stands between cargo and rustc: instruments the code under test, and compiles tokio from a copy with hooks.
//!
//! Cargo resolves and sees the same packages as always, so features, vendoring and `--locked` need no care. Only a tokio that is too old
//! for the hooks is updated first, in `lockfile.rs`.
//! It watches the copy, so it does not see edits to a tokio that is a path dependency.

use super::{LIBRARY, patch};
use std::{
    env,
    ffi::OsString,
    io,
    path::{Path, PathBuf},
    process::{Command, ExitCode},
};

pub(super) const FRAME_POINTERS: &str = "-Cforce-frame-pointers=yes";

/// From this minor version on, the multi-threaded runtime needs no further dependency, so it can be turned on here.
const SELF_CONTAINED_MINOR: u32 = 39;

/// What each crate under test is compiled with.
pub(super) fn flags(directory: &Path) -> Vec<String> {
    let wrapped: Vec<_> = delay_sim::WRAPPED.split_whitespace().collect();
    let fixed = [
        // Without `-Zsanitizer` the pass leaves plain memory accesses alone.
        "-Cpasses=tsan",
        "-Cllvm-args=-tsan-instrument-func-entry-exit=0",
        FRAME_POINTERS,
        "-Cdebuginfo=line-tables-only",
        "-Csplit-debuginfo=off",
        "-Cstrip=none",
        "--cfg=delay_sim",
    ];
    let mut flags = fixed.map(str::to_owned).to_vec();
    flags.push(format!("-Clink-arg=-Wl,--wrap={}", wrapped.join(",--wrap=")));
    flags.push(format!("-Clink-arg={}", directory.join(LIBRARY).display()));
    flags
}

pub(in crate::tokio) fn compile(directory: &Path) -> io::Result<ExitCode> {
    let mut words: Vec<OsString> = env::args_os().skip(1).collect();
    let value =
        |flag: &str| words.windows(2).find(|pair| pair[0] == flag).and_then(|pair| pair[1].to_str().map(str::to_owned));
    let (name, is_under_test) = (value("--crate-name").unwrap_or_default(), value("--target").is_some());
    let [major, minor] =
        ["MAJOR", "MINOR"].map(|part| env::var(format!("CARGO_PKG_VERSION_{part}")).ok()?.parse::<u32>().ok());
    let is_library = value("--crate-type").is_some_and(|kind| kind != "bin");
    let hooks = match (name.as_str(), major, minor) {
        ("tokio", Some(1), Some(minor)) if is_under_test && is_library => {
            if minor < patch::OLDEST_MINOR {
                return Err(io::Error::other(format!("--tokio needs tokio 1.{} or newer", patch::OLDEST_MINOR)));
            }
            if minor >= SELF_CONTAINED_MINOR && words.iter().any(|word| word == "feature=\"rt\"") {
                words.push("--cfg=feature=\"rt-multi-thread\"".into());
            }
            patch::TOKIO
        }
        ("tokio_macros", Some(2..), _) if is_library => patch::MACROS,
        _ => &[],
    };
    if let Some(root) = words.iter_mut().find(|word| !hooks.is_empty() && Path::new(word).ends_with("src/lib.rs")) {
        let package = format!("{name}-{}", env::var("CARGO_PKG_VERSION").unwrap_or_default());
        let copy = directory.join("build/patched").join(&package).join("src");
        patch::apply(&PathBuf::from(&root).with_file_name(""), &copy, hooks)
            .map_err(|error| io::Error::other(format!("cannot add delay's hooks to a copy of {package}: {error}")))?;
        *root = copy.join("lib.rs").into();
    }
    // Inlined into the runtime, a task's code would count as tokio's and get no delays. Other dependencies stay optimised.
    let is_local = words.iter().all(|word| word != "--cap-lints");
    let may_spawn = name == "tokio" || words.iter().any(|word| word.to_string_lossy().contains("/libtokio-"));
    if is_under_test && (is_local || may_spawn) && !words.is_empty() {
        // Assertions are on by default without optimisation. A later flag of the profile still wins.
        if words.iter().any(|word| word.to_string_lossy().starts_with("opt-level=")) {
            words.insert(1, "-Cdebug-assertions=off".into());
        }
        words.push("-Copt-level=0".into());
    }
    let mut rustc = Command::new(words.first().ok_or(io::ErrorKind::InvalidInput)?);
    rustc.args(&words[1..]).args(if is_under_test { flags(directory) } else { Vec::new() });
    Ok(if rustc.status()?.success() { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}
