//! Stands between cargo and rustc: instruments the code under test, and compiles tokio from a copy with hooks.
//!
//! Cargo resolves and sees the same packages as always, so features, vendoring and `--locked` need no care. Only a tokio that is too old
//! for the hooks is updated first, in `lockfile.rs`.

use super::{
    dep_info::{self, Correction},
    fast,
    libraries::{self, Library},
    memory, optimise, patch,
};
use crate::build::{
    instrument::{HOOKED, READABLE, is_debuggable, required_analysis},
    kind::{BuildKind, KIND_ENV},
    wrapper::{
        NO_LINTS, codegen_option, compiler_words, has, is_local, is_optimised, links, output_stem, run_compiler, value,
    },
};
use std::{
    env,
    ffi::OsString,
    fs::{self, File},
    io,
    path::{Path, PathBuf},
    process::ExitCode,
};

/// Tells this program that cargo calls it as rustc, and where the simulator is.
pub(crate) const DIRECTORY_ENV: &str = "CARGO_DELAY_RUSTC";

/// Holds the user's `rustflags`. Cargo keeps them from build scripts and macros because of the `--target` that we add.
pub(super) const HOST_FLAGS_ENV: &str = "CARGO_DELAY_HOST_RUSTFLAGS";
pub(super) const FLAG_SEPARATOR: &str = "\x1f";

/// The file of the simulator.
pub(crate) const LIBRARY: &str = "libdelay_sim.so";

/// The file that is locked while the simulator is built.
pub(super) const SIMULATOR_LOCK: &str = "sim/lock";

/// Raise this when the wrapper builds differently with the same flags and hooks, so that earlier builds are discarded.
pub(super) const REVISION: u32 = 9;

/// From this minor version on, the multi-threaded runtime needs no further dependency, so it can be turned on here.
const SELF_CONTAINED_MINOR: u32 = 39;

/// Makes calls between codegen units bypass the GOT. LLVM needs this module pass before the function passes of [`HOOKED`].
const DIRECT_CALLS: [&str; 2] = ["-Cpasses=forceattrs", "-Cllvm-args=-force-remove-attribute=nonlazybind"];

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
    let fixed = READABLE.into_iter().chain(DIRECT_CALLS).chain(HOOKED).chain(fixed);
    // The loader finds the simulator by its soname, in the run path. `-Wl,` would split a path that has a comma.
    let (library, run_path) =
        (directory.join(LIBRARY).display().to_string(), format!("-rpath={}", directory.display()));
    let linking = [&library, "-Xlinker", &run_path].map(|argument| format!("-Clink-arg={argument}"));
    fixed.map(str::to_owned).chain(linking).collect()
}

/// Where rustc tells cargo which files it has read. `None` if the call only asks the compiler something.
fn dep_info_file(words: &[OsString]) -> Option<PathBuf> {
    has(words, "--emit=dep-info").then_some(Path::new(value(words, "--out-dir")?).join(output_stem(words) + ".d"))
}

/// Puts a copy with hooks in the place of the sources, if they are tokio's. Returns the original directory and the copy.
fn add_hooks(words: &mut Vec<OsString>, directory: &Path, is_under_test: bool) -> io::Result<Option<[PathBuf; 2]>> {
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
        _ => return Ok(None),
    };
    let Some(root) = words.iter_mut().find(|word| Path::new(word).ends_with("src/lib.rs")) else { return Ok(None) };
    let package = format!("{name}-{}", env::var("CARGO_PKG_VERSION").unwrap_or_default());
    let (original, copy) =
        (Path::new(root).with_file_name(""), directory.join("build").join(copy).join(&package).join("src"));
    let warnings = patch::apply(&original, &copy, hooks)
        .map_err(|error| io::Error::other(format!("cannot add delay's hooks to a copy of {package}: {error}")))?;
    for warning in warnings {
        eprintln!("warning: one of delay's hooks does not fit {package}, so {warning}");
    }
    *root = copy.join("lib.rs").into();
    // A tokio that cargo finds by its path has lints, which the hooks could trigger.
    words.push(NO_LINTS.into());
    Ok(Some([original, copy]))
}

/// Builds an rlib beside each `dylib`, and links that instead. The simulator knows only the code in the test binary itself.
fn link_statically(words: &mut Vec<OsString>) {
    let has_type = |kind: &str| words.windows(2).any(|pair| pair[0] == "--crate-type" && pair[1] == kind);
    if has_type("dylib") && !has_type("rlib") && !has_type("lib") {
        words.push("--crate-type=rlib".into());
    }
    for at in 1..words.len() {
        let library = words[at].to_str().and_then(|word| word.strip_suffix(".so")?.split_once('='));
        if let Some((name, stem)) = library.filter(|_| words[at - 1] == "--extern")
            && Path::new(&format!("{stem}.rlib")).exists()
        {
            words[at] = format!("{name}={stem}.rlib").into();
        }
    }
}

/// Settles the optimisation, the assertions and the libraries of a crate under test. Returns the flags that have to come last.
fn instrument(words: &mut Vec<OsString>, directory: &Path, kind: BuildKind) -> Vec<String> {
    // Inlined into the runtime, a task's code would count as tokio's and get no delays. Other dependencies stay optimised.
    let has_tasks = is_local(words) || value(words, "--crate-name") == Some("tokio") || has(words, "/libtokio-");
    if has_tasks || kind == BuildKind::Memory {
        keep_assertions(words);
        words.push("-Copt-level=0".into());
    }
    link_statically(words);
    words.extend(required_analysis());
    let lines = (!is_debuggable(words)).then(|| "-Cdebuginfo=line-tables-only".to_owned());
    lines.into_iter().chain(flags(directory)).collect()
}

/// By default, assertions depend on the level of optimisation. This keeps them as they are when the level changes.
fn keep_assertions(words: &mut Vec<OsString>) {
    if codegen_option(words, "debug-assertions").is_none() {
        words.push(if is_optimised(words) { "-Cdebug-assertions=off" } else { "-Cdebug-assertions=on" }.into());
    }
}

/// Lists a dependency that only computes as a hot crate, so that later builds set its variable. Returns whether it is one.
fn is_hot_from_the_start(words: &[OsString], directory: &Path) -> io::Result<bool> {
    let package = env::var_os("CARGO_MANIFEST_DIR").map_or_default(PathBuf::from);
    let is_hot =
        fs::read_to_string(package.join("Cargo.toml")).is_ok_and(|manifest| optimise::only_computes(&manifest));
    if is_hot {
        optimise::add_to_list(directory, value(words, "--crate-name").unwrap_or_default())?;
    }
    Ok(is_hot)
}

/// The arguments of this process are the compiler, perhaps behind a wrapper for the workspace, and its own.
pub(crate) fn compile(directory: &Path) -> io::Result<ExitCode> {
    let mut words = compiler_words()?;
    let (is_under_test, dep_info) = (value(&words, "--target").is_some(), dep_info_file(&words));
    let is_library = value(&words, "--crate-type").is_some_and(|kind| kind != "bin");
    let copied = if is_library { add_hooks(&mut words, directory, is_under_test)? } else { None };
    let library = Library::of(&words).filter(|_| is_under_test && is_library && dep_info.is_some());
    let (hooked, stamp) = (library.and_then(|it| it.copy(&words, directory)), library.map(Library::variable));
    let mut corrections: Vec<_> =
        copied.iter().chain(&hooked).map(|[original, copy]| Correction::Copied { original, copy }).collect();
    corrections.extend(stamp.iter().map(|(name, value)| Correction::Variable { name, value: Some(value) }));
    let (host_flags, kind_value) = (env::var(HOST_FLAGS_ENV).unwrap_or_default(), env::var(KIND_ENV).ok());
    let hot_variable = optimise::variable(value(&words, "--crate-name").unwrap_or_default());
    let (mut hot_value, mut is_compiled, mut fallback) = (env::var(&hot_variable).ok(), false, None);
    if is_under_test {
        let kind = BuildKind::of_this_call();
        corrections.push(Correction::Variable { name: KIND_ENV, value: kind_value.as_deref() });
        let mut flags = instrument(&mut words, directory, kind);
        if dep_info.is_some() && links(&words) {
            File::open(directory.join(SIMULATOR_LOCK)).map_or(Ok(()), |lock| lock.lock_shared())?;
        }
        if kind == BuildKind::Memory {
            memory::adapt(&mut words, directory);
            memory::hook_plain_accesses(&mut flags);
        } else if kind == BuildKind::Fast {
            if !is_optimised(&words) {
                keep_assertions(&mut words);
                flags.splice(..0, fast::flags(is_local(&words)));
            }
        } else if is_library && dep_info.is_some() && !is_optimised(&words) {
            if hot_value.is_none() && !is_local(&words) && is_hot_from_the_start(&words, directory)? {
                hot_value = Some(optimise::HOT.to_owned());
            }
            corrections.push(Correction::Variable { name: &hot_variable, value: hot_value.as_deref() });
            keep_assertions(&mut words);
            if hot_value.is_some() {
                let words = hooked.as_ref().map_or_else(|| words.clone(), |it| libraries::with_copy(&words, it));
                fallback = optimise::compile(&words, &flags)?.err();
                is_compiled = fallback.is_none();
            }
        }
        words.extend(flags.into_iter().map(Into::into));
    } else if dep_info.is_some() {
        words.extend(host_flags.split_terminator(FLAG_SEPARATOR).map(Into::into));
        corrections.push(Correction::Variable { name: HOST_FLAGS_ENV, value: Some(&host_flags) });
    }
    if let Some((library, hooked)) = library.zip(hooked.as_ref()).filter(|_| !is_compiled) {
        is_compiled = library.compile(&words, hooked)?;
    }
    let code = if is_compiled { ExitCode::SUCCESS } else { run_compiler(&words, &[])? };
    // If the plain build fails too, the fault is the crate's, and rustc has said so.
    if let Some(warning) = fallback.filter(|_| code == ExitCode::SUCCESS) {
        eprintln!("warning: {warning}");
    }
    if let Some(file) = dep_info {
        corrections.iter().try_for_each(|correction| dep_info::correct(&file, correction))?;
    }
    Ok(code)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_flags_decide_about_assertions() {
        for (flags, turns_off) in [
            ("", false),
            ("-C opt-level=3", true),
            ("-O", true),
            ("-Copt-level=0", false),
            ("-C opt-level=3 --codegen opt_level=0", false),
            ("-C opt-level=0 -Copt-level=s", true),
            ("-C opt-level=3 -C debug-assertions", false),
            ("-C opt-level=3 --cfg feature=debug-assertions", true),
        ] {
            let mut words: Vec<OsString> = format!("rustc {flags}").split_whitespace().map(Into::into).collect();
            instrument(&mut words, Path::new("sim"), BuildKind::Ordinary);
            assert_eq!(words.contains(&"-Cdebug-assertions=off".into()), turns_off, "{flags}");
        }
    }
}
