//! Reuses our own libraries from the builds of other projects, through the user's cache.
//!
//! rustc accepts a library only with the very dependencies that it was compiled against, and each project resolves its own `serde`,
//! `libc` and so on. So an entry stands for one call of the compiler. Its key has the toolchain, the arguments, the variables, the sources,
//! and the metadata of each direct dependency, which includes a hash of every indirect one. Only the build's directory is left out.
//!
//! Apart from the solver, other people's crates are not cached, because their macros can read inputs that rustc does not report.
//!
//! To keep the target directory's path out of the libraries, the generated sources of a dependency from a registry or from git appear as
//! `/OUT_DIR/PACKAGE`.

use crate::build::{
    cache::Entry,
    toolchain::hash,
    wrapper::{is_local, output_stem, programs, read_stamp, value},
};
use delay_binaries::files::checksum;
use delay_formats::{profile::SOLVER, site::PACKAGES};
use std::{
    collections::BTreeMap,
    env,
    ffi::OsString,
    fs, io,
    path::{Path, PathBuf},
    process::ExitCode,
};

/// A call of the compiler whose outputs can be cached.
#[derive(PartialEq)]
struct Call {
    key: u64,
    /// The hash of each file in the directory of the crate's root, and below it.
    sources: BTreeMap<PathBuf, u64>,
    /// The dep-info file, the metadata and the library.
    outputs: [PathBuf; 3],
}

/// The flag that gives a dependency's generated sources the same path in all projects. Otherwise the path of the target directory
/// would be part of `serde`, for example, and no two projects would have the same key.
pub(super) fn generated_sources_flag(words: &[OsString]) -> Option<OsString> {
    let (generated, package) = (env::var("OUT_DIR").ok()?, env::var("CARGO_PKG_NAME").ok()?);
    (!is_local(words)).then(|| format!("--remap-path-prefix={generated}=/OUT_DIR/{package}").into())
}

/// Takes the outputs of the call `words` from the cache, or else has `compile` make them. `directory` is that of the build.
pub(super) fn or_compile(
    directory: &Path,
    words: &[OsString],
    compile: impl FnOnce() -> io::Result<ExitCode>,
) -> io::Result<ExitCode> {
    let Some(call) = Call::of(directory, words) else { return compile() };
    let Some(entry) = Entry::of("model", call.key) else { return compile() };
    if entry.load().and_then(|bytes| call.unpack(&bytes)).is_some() {
        return Ok(ExitCode::SUCCESS);
    }
    let code = compile()?;
    // A source may have been edited while the compiler ran.
    if code == ExitCode::SUCCESS && call.has_only_known_inputs() && Call::of(directory, words).as_ref() == Some(&call) {
        _ = call.pack().and_then(|bytes| entry.store(&bytes));
    }
    Ok(code)
}

impl Call {
    fn of(directory: &Path, words: &[OsString]) -> Option<Self> {
        let package = env::var("CARGO_PKG_NAME").ok()?;
        let texts: Vec<&str> = words.iter().map(|word| word.to_str()).collect::<Option<_>>()?;
        let is_ours = PACKAGES.into_iter().chain(SOLVER).any(|ours| ours == package);
        // The key knows neither what the user's wrapper adds, nor which processor this machine has.
        let is_opaque = programs(words).len() > 1 || texts.iter().any(|text| text.ends_with("=native"));
        if !is_ours || is_opaque || value(words, "--crate-type") != Some("lib") {
            return None;
        }
        let mut sources = BTreeMap::new();
        let root = texts.iter().map(Path::new).find(|path| path.ends_with("src/lib.rs"))?;
        hash_files(root.parent()?, &mut sources).ok()?;
        let externs = texts.windows(2).filter(|pair| pair[0] == "--extern");
        let dependencies: Vec<u64> = externs
            .map(|pair| fs::read(pair[1].split_once('=')?.1).ok().map(|it| checksum(&it)))
            .collect::<Option<_>>()?;
        let own_path = directory.to_str()?;
        let relevant = texts.iter().filter(|text| !text.starts_with("--diagnostic-width="));
        let arguments: Vec<String> = relevant.map(|text| text.replace(own_path, "")).collect();
        let variables: BTreeMap<_, _> =
            env::vars_os().filter(|(name, _)| name.to_str().is_some_and(is_in_key)).collect();
        let (toolchain, current) = (read_stamp(directory).ok()?, env::current_dir().ok()?);
        let (out, stem) = (Path::new(value(words, "--out-dir")?), output_stem(words));
        Some(Self {
            key: hash((toolchain, current, arguments, variables, &sources, dependencies)),
            sources,
            outputs: [format!("{stem}.d"), format!("lib{stem}.rmeta"), format!("lib{stem}.rlib")]
                .map(|name| out.join(name)),
        })
    }

    /// Whether the key covers every file and variable that the compiler says it has read.
    fn has_only_known_inputs(&self) -> bool {
        let is_known = |line: &str| match (line.strip_prefix("# env-dep:"), line.strip_suffix(':')) {
            (Some(variable), _) => variable.split('=').next().is_some_and(is_in_key),
            (None, Some(file)) => self.sources.contains_key(Path::new(&file.replace(r"\ ", " "))),
            (None, None) => true,
        };
        fs::read_to_string(&self.outputs[0]).is_ok_and(|text| text.lines().all(is_known))
    }

    /// The contents of the outputs, each after its length.
    fn pack(&self) -> io::Result<Vec<u8>> {
        let mut packed = Vec::new();
        for path in &self.outputs {
            let bytes = fs::read(path)?;
            packed.extend(bytes.len().to_le_bytes());
            packed.extend(bytes);
        }
        Ok(packed)
    }

    /// Writes the outputs. The dep-info file still names the outputs of the first project, but cargo reads only its inputs.
    fn unpack(&self, mut packed: &[u8]) -> Option<()> {
        for path in &self.outputs {
            let (length, rest) = packed.split_first_chunk()?;
            let (bytes, rest) = rest.split_at_checked(usize::from_le_bytes(*length))?;
            // An old output can be a hard link into rustc's incremental files.
            _ = fs::remove_file(path);
            fs::write(path, bytes).ok()?;
            packed = rest;
        }
        Some(())
    }
}

fn is_in_key(variable: &str) -> bool {
    variable.starts_with("CARGO_PKG_") || variable == "RUSTC_BOOTSTRAP"
}

fn hash_files(path: &Path, hashes: &mut BTreeMap<PathBuf, u64>) -> io::Result<()> {
    if path.is_dir() {
        return fs::read_dir(path)?.try_for_each(|entry| hash_files(&entry?.path(), hashes));
    }
    hashes.insert(path.to_owned(), checksum(&fs::read(path)?));
    Ok(())
}
