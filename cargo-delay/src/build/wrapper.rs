//! What the builds of both engines share. In each, cargo calls this program as a wrapper of rustc, in a directory of its own.

use super::{cargo_config::CargoConfig, toolchain::Toolchain};
use delay_formats::site::PACKAGES;
use std::{
    env,
    ffi::OsString,
    fs::{self, File},
    io,
    path::{self, Path},
    process::{Command, ExitCode},
};

/// Names the user's own wrapper of rustc, if there is one.
const WRAPPER_ENV: &str = "CARGO_DELAY_RUSTC_WRAPPER";

/// Holds the major version of the compiler's LLVM.
pub(super) const LLVM_ENV: &str = "CARGO_DELAY_LLVM";

/// Is set while cargo builds the probe of `proof/mod.rs`, and names the root of the user's workspace.
pub(super) const PROBE_ENV: &str = "CARGO_DELAY_PROBE";

/// Turns all lints off, also those that are denied by default or by the user's flags. Unlike cargo's two words, this single word
/// leaves a package [local](is_local).
pub(crate) const NO_LINTS: &str = "--cap-lints=allow";

/// Our packages that a user's build can contain beside [`PACKAGES`].
const FACADES: [&str; 4] = ["delay-macros", "delay-test", "delay-testkit", "delay-tokio"];

/// The variables that make cargo call this program as its wrapper of rustc, and build in `directory`. The variable `role` tells the
/// wrapper which engine it builds for.
pub(super) fn variables(
    role: &'static str,
    directory: &Path,
    config: &CargoConfig,
    toolchain: &Toolchain,
) -> io::Result<Vec<(&'static str, OsString)>> {
    Ok(vec![
        ("RUSTC_WRAPPER", env::current_exe()?.into()),
        (role, directory.into()),
        (WRAPPER_ENV, config.rustc_wrapper.clone().unwrap_or_default().into()),
        (LLVM_ENV, toolchain.llvm_major().unwrap_or(0).to_string().into()),
        // A `build.build-dir` would mix these artifacts with ordinary ones.
        ("CARGO_BUILD_BUILD_DIR", directory.join("build").into()),
    ])
}

/// Makes a directory for a build through a wrapper, anew if its stamp has changed. Returns the lock that keeps other runs out.
pub(super) fn lock_build(targets: &Path, directory: &Path, stamp: &str) -> io::Result<File> {
    if !targets.exists() {
        write(&targets.join(".gitignore"), b"*\n")?;
    }
    fs::create_dir_all(directory)?;
    let lock = File::create(directory.join("lock"))?;
    if lock.try_lock().is_err() {
        eprintln!("    Blocking waiting for another `cargo delay` to finish its build");
        lock.lock()?;
    }
    // Cargo does not notice that a wrapper has changed.
    if read_stamp(directory).is_ok_and(|old| old != stamp) && directory.join("build").exists() {
        fs::remove_dir_all(directory.join("build"))?;
    }
    write(&directory.join("stamp"), stamp.as_bytes())?;
    Ok(lock)
}

/// The stamp that [`lock_build`] has left in `directory`.
pub(crate) fn read_stamp(directory: &Path) -> io::Result<String> {
    fs::read_to_string(directory.join("stamp"))
}

/// Makes the next [`lock_build`] discard what has been built in `directory`.
pub(super) fn distrust_build(directory: &Path) -> io::Result<()> {
    write(&directory.join("stamp"), b"")
}

/// Replaces a file at once, and leaves it alone if nothing changes: cargo goes by its time.
pub(crate) fn write(path: &Path, bytes: &[u8]) -> io::Result<()> {
    if fs::read(path).is_ok_and(|old| old == bytes) {
        return Ok(());
    }
    let mut file = delay_formats::trace::temporary::beside(path)?;
    io::Write::write_all(&mut file, bytes)?;
    file.persist(path)?;
    Ok(())
}

/// The argument that follows `flag` in a call of the compiler.
pub(crate) fn value<'a>(words: &'a [OsString], flag: &str) -> Option<&'a str> {
    words.windows(2).find(|pair| pair[0] == flag)?[1].to_str()
}

/// The value of the last `-C NAME=VALUE`, which is the one that counts. A flag without a value gives an empty text.
pub(crate) fn codegen_option<'a>(words: &'a [OsString], name: &str) -> Option<&'a str> {
    let option = |pair: &'a [OsString]| match (pair[0].to_str()?, pair[1].to_str()?) {
        ("-C" | "--codegen", option) => Some(option),
        (_, "-O") => Some("opt-level=3"),
        (_, word) => word.strip_prefix("-C").or_else(|| word.strip_prefix("--codegen=")),
    };
    let mut options = words.windows(2).filter_map(option).map(|option| option.split_once('=').unwrap_or((option, "")));
    options.rfind(|(key, _)| key.replace('_', "-") == name).map(|(_, value)| value)
}

/// Whether any argument in a call of the compiler contains `part`.
pub(crate) fn has(words: &[OsString], part: &str) -> bool {
    words.iter().any(|word| word.to_string_lossy().contains(part))
}

pub(crate) fn is_optimised(words: &[OsString]) -> bool {
    codegen_option(words, "opt-level").is_some_and(|level| level != "0")
}

/// Whether rustc will call the linker.
pub(crate) fn links(words: &[OsString]) -> bool {
    let mut kinds = words.windows(2).filter(|pair| pair[0] == "--crate-type").map(|pair| &pair[1]).peekable();
    kinds.peek().is_none() || kinds.any(|kind| kind != "lib" && kind != "rlib")
}

/// The name that a call of the compiler gives to its outputs, without `lib` and the extension.
pub(crate) fn output_stem(words: &[OsString]) -> String {
    [value(words, "--crate-name"), codegen_option(words, "extra-filename")].into_iter().flatten().collect()
}

/// Whether a call of the compiler is for a package that cargo has found by its path.
pub(crate) fn is_local(words: &[OsString]) -> bool {
    words.iter().all(|word| word != "--cap-lints")
}

/// The call that cargo has meant, behind the user's own wrapper. Our own code gets no lints, since the user cannot fix it.
pub(crate) fn compiler_words() -> io::Result<Vec<OsString>> {
    let wrapper = env::var_os(WRAPPER_ENV).filter(|wrapper| !wrapper.is_empty());
    let mut words: Vec<OsString> = wrapper.into_iter().chain(env::args_os().skip(1)).collect();
    expand_argument_file(&mut words)?;
    // When cargo asks about the target, it reads the compiler's warnings to learn which crate types are unsupported.
    if words.iter().any(|word| word == "--print=file-names") {
        return Ok(words);
    }
    let package = env::var("CARGO_PKG_NAME").unwrap_or_default();
    if let Some(root) = env::var_os(PROBE_ENV) {
        // Relative paths in the user's flags start from the user's workspace.
        for source in words.iter_mut().filter(|word| Path::new(word).extension().is_some_and(|it| it == "rs")) {
            *source = path::absolute(&source)?.into();
        }
        env::set_current_dir(root)?;
        // With these words the probe counts as a dependency, whose level of optimisation both engines respect.
        words.extend(["--cap-lints", "allow"].map(Into::into));
    } else if PACKAGES.into_iter().chain(FACADES).any(|ours| ours == package) {
        words.push(NO_LINTS.into());
    }
    Ok(words)
}

/// If a call is too long for the system, cargo passes only `@FILE`, with one argument on each line.
fn expand_argument_file(words: &mut Vec<OsString>) -> io::Result<()> {
    if programs(words).len() == words.len()
        && let Some(file) = words.last().and_then(|word| word.to_str()?.strip_prefix('@'))
    {
        let arguments = fs::read_to_string(file)?;
        words.pop();
        words.extend(arguments.lines().map(Into::into));
    }
    Ok(())
}

/// The words before the first option: the wrappers, and then the compiler.
pub(crate) fn programs(words: &[OsString]) -> &[OsString] {
    words.split(|word| word.as_encoded_bytes().starts_with(b"-")).next().unwrap_or_default()
}

/// The compiler of this call, without the wrappers before it.
pub(crate) fn compiler(words: &[OsString]) -> io::Result<&OsString> {
    Ok(programs(words).last().ok_or(io::ErrorKind::InvalidInput)?)
}

pub(crate) fn run_compiler(words: &[OsString], variables: &[(&str, &str)]) -> io::Result<ExitCode> {
    let (program, arguments) = words.split_first().ok_or(io::ErrorKind::InvalidInput)?;
    let run = |arguments: &[OsString]| Command::new(program).args(arguments).envs(variables.iter().copied()).status();
    let status = match run(arguments) {
        Err(error) if error.kind() == io::ErrorKind::ArgumentListTooLong => {
            let ((programs, options), file) =
                (arguments.split_at(programs(arguments).len()), tempfile::NamedTempFile::new()?);
            fs::write(&file, options.join("\n".as_ref()).as_encoded_bytes())?;
            run(&[programs, &[format!("@{}", file.path().display()).into()]].concat())
        }
        status => status,
    };
    let status = status.map_err(|error| io::Error::other(format!("cannot run {}: {error}", program.display())))?;
    Ok(if status.success() { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use super::*;

    #[test]
    fn a_call_that_is_too_long_arrives_in_a_file_and_leaves_in_one() {
        let directory = tempfile::tempdir().unwrap();
        let [compiler, given, received] = ["compiler", "given", "received"].map(|name| directory.path().join(name));
        // Linux allows one argument 32 pages.
        let arguments = format!("--target\nthe target\n--cfg={}", "x".repeat(4 << 20));
        fs::write(&given, &arguments).unwrap();
        fs::write(&compiler, format!("cp \"${{1#@}}\" '{}'", received.display())).unwrap();
        let mut words = vec!["sh".into(), compiler.into(), format!("@{}", given.display()).into()];
        expand_argument_file(&mut words).unwrap();
        assert_eq!(value(&words, "--target"), Some("the target"));
        assert_eq!(run_compiler(&words, &[]).unwrap(), ExitCode::SUCCESS);
        assert_eq!(fs::read_to_string(received).unwrap(), arguments);
    }
}
