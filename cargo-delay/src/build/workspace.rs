//! The workspace as `cargo metadata` describes it: which packages are meant, and which of them can hold delay tests.
//!
//! Invariant: a package that does not name `delay-test` among its dependencies is not built unless the command line names it or
//! the whole workspace; it cannot hold a delay test. Dependencies are not resolved for that, which keeps this at a few milliseconds.

use crate::{
    build::cargo_config::CargoConfig,
    cli::cargo::{CargoArgs, PackageArgs},
    exit::error::Error,
};
use cargo_metadata::{Metadata, MetadataCommand, Package, Target, camino::Utf8Path};
use std::{
    cmp::Reverse,
    env,
    ffi::OsString,
    path::{Path, PathBuf},
};

/// The package whose attribute makes a delay test.
const FACADE: &str = "delay-test";

/// The directory in which the tests of a package pin their traces.
const SNAPSHOTS: &str = "delay-snapshots";

/// A workspace.
#[derive(Debug)]
pub(crate) struct Workspace {
    metadata: Metadata,
    /// How its tests are started.
    pub(crate) config: CargoConfig,
}

/// The cargo that called us.
pub(crate) fn cargo() -> OsString {
    env::var_os("CARGO").unwrap_or_else(|| "cargo".into())
}

impl Workspace {
    /// Asks cargo.
    pub(crate) fn load(arguments: &CargoArgs) -> Result<Self, Error> {
        let mut command = MetadataCommand::new();
        command.cargo_path(cargo()).no_deps().other_options(arguments.metadata_words());
        if let Some(path) = &arguments.manifest.manifest_path {
            command.manifest_path(path);
        }
        // `cargo metadata` lacks this option.
        if let Some(directory) = arguments.target_directory() {
            command.env("CARGO_TARGET_DIR", directory);
        }
        let metadata = command.exec().map_err(Error::Metadata)?;
        Ok(Self { metadata, config: CargoConfig::load(arguments.target(), arguments.config())? })
    }

    /// The workspace's directory.
    pub(crate) fn root(&self) -> &Utf8Path {
        &self.metadata.workspace_root
    }

    /// Where cargo puts what it builds.
    pub(crate) fn target_directory(&self) -> &Path {
        self.metadata.target_directory.as_std_path()
    }

    /// Where cargo keeps test binaries and intermediate files. That is the target directory, unless `build.build-dir` is set.
    pub(crate) fn build_directory(&self) -> &Path {
        self.metadata.build_directory.as_ref().map_or(self.target_directory(), |it| it.as_std_path())
    }

    /// The member with the identity `id`.
    pub(crate) fn package(&self, id: &cargo_metadata::PackageId) -> Option<&Package> {
        self.metadata.packages.iter().find(|package| package.id == *id)
    }

    /// Whether a member is called `name`.
    pub(crate) fn has_package(&self, name: &str) -> bool {
        self.metadata.packages.iter().any(|package| package.name == name)
    }

    /// The words that select packages for `cargo test`; `None` if none of those meant can hold a delay test.
    pub(crate) fn package_words(&self, arguments: &CargoArgs) -> Option<Vec<OsString>> {
        let packages = &arguments.packages;
        if packages.is_explicit() || packages.workspace || packages.all {
            // Fewer packages would resolve other features, and rebuild what `cargo test --workspace` has built.
            return self.metadata.packages.iter().any(can_hold_tests).then(|| packages.words());
        }
        words_for(self.default_packages(arguments).into_iter().filter(|package| can_hold_tests(package)))
    }

    /// The members that the command line means. A name that is a pattern or a URL counts for none.
    pub(crate) fn meant(&self, arguments: &CargoArgs) -> Vec<&Package> {
        let PackageArgs { packages, workspace, exclude, all } = &arguments.packages;
        let is_in = |specs: &[String], package: &Package| {
            specs.iter().any(|spec| spec.split('@').next() == Some(&package.name))
        };
        let mut meant = if *workspace || *all || !packages.is_empty() {
            self.metadata.workspace_packages()
        } else {
            self.default_packages(arguments)
        };
        meant.retain(|package| (packages.is_empty() || is_in(packages, package)) && !is_in(exclude, package));
        meant
    }

    /// Like [`Self::meant`], but returns all members if the command line names a package by a pattern or a URL.
    pub(crate) fn possibly_meant(&self, arguments: &CargoArgs) -> Vec<&Package> {
        let meant = self.meant(arguments);
        if meant.len() < arguments.packages.packages.len() { self.metadata.workspace_packages() } else { meant }
    }

    /// The words that select those of the meant members which depend on `delay-tokio`, if there are any.
    pub(crate) fn delay_tokio_words(&self, arguments: &CargoArgs) -> Option<Vec<OsString>> {
        words_for(self.meant(arguments).into_iter().filter(|package| self.has_delay_tokio(&package.name)))
    }

    /// Whether the member `name` asks for its ordinary tests to be explored always.
    pub(crate) fn has_delay_tokio(&self, name: &str) -> bool {
        self.dependencies(name).any(|dependency| dependency == "delay-tokio")
    }

    /// The packages that the member `name` depends on directly.
    pub(crate) fn dependencies(&self, name: &str) -> impl Iterator<Item = &str> {
        let package = self.metadata.packages.iter().find(|package| package.name == name);
        package.into_iter().flat_map(|package| &package.dependencies).map(|dependency| dependency.name.as_str())
    }

    /// Whether the member `user` is `used`, or needs it through other members.
    pub(crate) fn depends(&self, user: &str, used: &str) -> bool {
        let (mut reached, mut next) = (vec![user], 0);
        while let Some(member) = reached.get(next) {
            let new: Vec<&str> = self.dependencies(member).filter(|name| !reached.contains(name)).collect();
            reached.extend(new);
            next += 1;
        }
        reached.contains(&used)
    }

    /// The names of the members.
    pub(crate) fn members(&self) -> Vec<&str> {
        self.metadata.packages.iter().map(|package| package.name.as_str()).collect()
    }

    /// The targets of all members, each with the name of its package.
    pub(crate) fn targets(&self) -> impl Iterator<Item = (&str, &Target)> {
        self.metadata
            .packages
            .iter()
            .flat_map(|package| package.targets.iter().map(|target| (package.name.as_str(), target)))
    }

    /// What cargo means without package options: the package of the nearest manifest, or the default members if that
    /// manifest is the workspace's.
    fn default_packages(&self, arguments: &CargoArgs) -> Vec<&Package> {
        let nearest = match &arguments.manifest.manifest_path {
            Some(path) => Some(path.clone()),
            None => env::current_dir().ok().and_then(|directory| nearest_manifest(&directory)),
        };
        let nearest = nearest.and_then(|path| path.canonicalize().ok());
        let is_nearest = |path: &Utf8Path| nearest.is_some() && path.canonicalize().ok() == nearest;
        if is_nearest(&self.root().join("Cargo.toml")) {
            return self.metadata.workspace_default_packages();
        }
        let packages = self.metadata.workspace_packages();
        packages.into_iter().filter(|package| is_nearest(&package.manifest_path)).collect()
    }

    /// The pins of all members, accepted or pending, sorted.
    pub(crate) fn pinned_traces(&self) -> Vec<PathBuf> {
        files(self.metadata.packages.iter().map(pin_directory), &[".snap", ".snap.new"])
    }

    /// Those that are accepted.
    pub(crate) fn accepted_pins(&self) -> Vec<PathBuf> {
        files(self.metadata.packages.iter().map(pin_directory), &[".snap"])
    }

    /// The last failure of each test, newest first.
    pub(crate) fn fresh_traces(&self) -> Vec<PathBuf> {
        let directories = self.metadata.packages.iter().map(|package| self.trace_directory(&package.name));
        let mut traces = files(directories, &[".trace"]);
        traces.sort_by_cached_key(|path| Reverse(path.metadata().and_then(|file| file.modified()).ok()));
        traces
    }

    /// Where the tests of `package` save their failures.
    pub(crate) fn trace_directory(&self, package: &str) -> PathBuf {
        self.target_directory().join("delay").join(package)
    }

    /// The member that has `file` among its pins.
    pub(crate) fn owner(&self, file: &Path) -> Option<&str> {
        let file = file.canonicalize().ok()?;
        let holds = |package: &&Package| pin_directory(package).canonicalize().is_ok_and(|pins| file.starts_with(pins));
        self.metadata.packages.iter().find(holds).map(|package| package.name.as_str())
    }
}

fn words_for<'a>(packages: impl Iterator<Item = &'a Package>) -> Option<Vec<OsString>> {
    let words: Vec<OsString> =
        packages.flat_map(|package| ["--package".into(), package.id.repr.clone().into()]).collect();
    (!words.is_empty()).then_some(words)
}

fn pin_directory(package: &Package) -> PathBuf {
    package.manifest_path.with_file_name(SNAPSHOTS).into()
}

/// The files in `directories` that have one of these endings, sorted.
fn files(directories: impl Iterator<Item = PathBuf>, endings: &[&str]) -> Vec<PathBuf> {
    let entries = directories.filter_map(|directory| directory.read_dir().ok()).flatten().flatten();
    let mut files: Vec<PathBuf> = entries.map(|entry| entry.path()).collect();
    files.retain(|path| endings.iter().any(|ending| path.to_string_lossy().ends_with(ending)));
    files.sort();
    files
}

/// Whether a delay test can be in `package`.
pub(crate) fn can_hold_tests(package: &Package) -> bool {
    package.name == FACADE || package.dependencies.iter().any(|dependency| dependency.name == FACADE)
}

/// The `Cargo.toml` in `directory` or the nearest one above.
fn nearest_manifest(directory: &Path) -> Option<PathBuf> {
    directory.ancestors().map(|ancestor| ancestor.join("Cargo.toml")).find(|path| path.is_file())
}
