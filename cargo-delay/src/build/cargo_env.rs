//! The tables `[env]`, `[build]`, `[target]` and `[resolver]` of cargo's configuration, from all sources: the usual files, their `include`s, and `--config`.
//!
//! Stable cargo cannot print its configuration, and `cargo-config2` reads only the usual files.

use crate::exit::error::Error;
use serde::Deserialize;
use std::{
    collections::BTreeMap,
    env,
    ffi::OsString,
    fs, io,
    path::{Path, PathBuf},
};

/// One file, or one `--config KEY=VALUE`.
#[derive(Deserialize)]
struct Source {
    #[serde(default)]
    include: Vec<Include>,
    #[serde(default)]
    env: BTreeMap<String, Entry>,
    build: Option<toml::Value>,
    target: Option<toml::Value>,
    resolver: Option<toml::Value>,
}

#[derive(Deserialize)]
#[serde(untagged)]
enum Include {
    Path(PathBuf),
    Table { path: PathBuf },
}

/// The keys of one variable may come from different sources.
#[derive(Deserialize)]
#[serde(untagged)]
enum Entry {
    Value(String),
    Table { value: Option<String>, force: Option<bool>, relative: Option<bool> },
}

#[derive(Default)]
struct Variable {
    value: String,
    /// The directory that a relative value starts from.
    base: PathBuf,
    is_forced: bool,
    is_relative: bool,
}

/// What the sources say. A later source overrides an earlier one.
#[derive(Default)]
pub(crate) struct Tables {
    variables: BTreeMap<String, Variable>,
    /// Each `[build]` and `[target]`, which can hold flags for the compiler.
    pub(crate) compilation: Vec<toml::Value>,
    /// `resolver.lockfile-path`, or its variable.
    pub(crate) lockfile: Option<PathBuf>,
}

impl Tables {
    /// Reads what cargo reads when it runs in `directory` with these values of `--config`.
    ///
    /// Cargo has accepted the same configuration before, so it has no cycle of includes, and a file that is missing is optional.
    pub(crate) fn load(directory: &Path, overrides: &[String]) -> Result<Self, Error> {
        let mut tables = Self::default();
        let nearest_first: Vec<PathBuf> = cargo_config2::Walk::new(directory).collect();
        for file in nearest_first.iter().rev() {
            tables.add_file(file)?;
        }
        if let Some(path) = env::var_os("CARGO_RESOLVER_LOCKFILE_PATH") {
            tables.lockfile = Some(directory.join(path));
        }
        for text in overrides {
            let file = directory.join(text);
            if file.is_file() {
                tables.add_file(&file)?;
            } else {
                let source = toml::from_str(text).map_err(|error| Error::Usage(format!("--config {text}: {error}")))?;
                tables.add(source, directory, directory)?;
            }
        }
        Ok(tables)
    }

    /// The variables that cargo sets for a test.
    pub(crate) fn variables(self) -> Vec<(String, OsString)> {
        let applied =
            self.variables.into_iter().filter(|(name, variable)| variable.is_forced || env::var_os(name).is_none());
        let resolve = |it: Variable| if it.is_relative { it.base.join(it.value).into() } else { it.value.into() };
        applied.map(|(name, variable)| (name, resolve(variable))).collect()
    }

    fn add_file(&mut self, path: &Path) -> Result<(), Error> {
        let source = match fs::read_to_string(path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
            text => text.and_then(|text| toml::from_str(&text).map_err(io::Error::other)),
        };
        let source = source.map_err(|error| Error::File { path: path.to_owned(), error })?;
        let directory = path.parent().unwrap_or(path);
        self.add(source, directory, directory.parent().unwrap_or(directory))
    }

    /// The includes of `source` start from `directory`, and its relative values from `base`.
    fn add(&mut self, source: Source, directory: &Path, base: &Path) -> Result<(), Error> {
        for Include::Path(path) | Include::Table { path } in source.include {
            self.add_file(&directory.join(path))?;
        }
        self.compilation.extend(source.build.into_iter().chain(source.target));
        if let Some(path) = source.resolver.as_ref().and_then(|resolver| resolver.get("lockfile-path")?.as_str()) {
            self.lockfile = Some(base.join(path));
        }
        for (name, entry) in source.env {
            let (value, force, relative) = match entry {
                Entry::Value(value) => (Some(value), None, None),
                Entry::Table { value, force, relative } => (value, force, relative),
            };
            let variable = self.variables.entry(name).or_default();
            if let Some(value) = value {
                (variable.value, variable.base) = (value, base.to_owned());
            }
            variable.is_forced = force.unwrap_or(variable.is_forced);
            variable.is_relative = relative.unwrap_or(variable.is_relative);
        }
        Ok(())
    }
}
