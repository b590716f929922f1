//! The options that are cargo's: taken here and handed on to `cargo test` and `cargo metadata` as they are.
//!
//! Invariant: what cargo nextest hands on is handed on, with its names; only `-j` is renamed, to `--build-jobs`.

use cargo_metadata::{Target, TargetKind};
use clap::{ArgAction, Args};
use std::{collections::BTreeSet, ffi::OsString, path::Path};

/// The code that postponed tests want to have optimised.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Slow {
    /// The crates in which tests spend their time.
    pub(crate) crates: BTreeSet<String>,
    /// The ids of the binaries that need a fast build for their random incidents.
    pub(crate) binaries: BTreeSet<String>,
}

/// cargo's options.
#[derive(Debug, Clone, Default, Args)]
#[expect(clippy::struct_excessive_bools, reason = "independent options")]
pub(crate) struct CargoArgs {
    /// Explore both the `#[delay_test]`s and the ordinary tests.
    #[arg(long, help_heading = None::<&str>, conflicts_with = "unchanged")]
    pub(crate) all_tests: bool,
    /// Explore only the ordinary tests [default if there are no `#[delay_test]`s].
    #[arg(long, help_heading = None::<&str>)]
    pub(crate) unchanged: bool,
    /// Do not watch std's locks and atomics in delay tests, and share the build of `cargo test`.
    #[arg(long, help_heading = None::<&str>)]
    pub(crate) unwatched: bool,
    /// The tests are built for a debugger.
    #[arg(skip)]
    pub(crate) is_debugged: bool,
    /// Whether to build the ordinary tests with the extra hooks of `--check-memory`: on plain accesses, and in std.
    #[arg(skip)]
    pub(crate) checks_memory: bool,
    #[arg(skip)]
    pub(crate) slow: Slow,
    #[command(flatten)]
    pub(crate) packages: PackageArgs,
    #[command(flatten)]
    targets: TargetArgs,
    #[command(flatten)]
    features: FeatureArgs,
    #[command(flatten)]
    compilation: CompilationArgs,
    #[command(flatten)]
    pub(crate) manifest: ManifestArgs,
    #[command(flatten)]
    other: OtherArgs,
}

/// Which packages.
#[derive(Debug, Clone, Default, Args)]
#[command(next_help_heading = "Package selection")]
pub(crate) struct PackageArgs {
    /// Packages to test.
    #[arg(short, long = "package", value_name = "SPEC", action = ArgAction::Append)]
    pub(crate) packages: Vec<String>,
    /// Test all packages in the workspace.
    #[arg(long)]
    pub(crate) workspace: bool,
    /// Exclude packages from the test.
    #[arg(long, value_name = "SPEC", action = ArgAction::Append)]
    pub(crate) exclude: Vec<String>,
    /// Alias of --workspace (deprecated).
    #[arg(long, hide = true)]
    pub(crate) all: bool,
}

/// Which targets.
#[derive(Debug, Clone, Default, Args)]
#[command(next_help_heading = "Target selection")]
#[expect(clippy::struct_excessive_bools, reason = "each is one of cargo's flags")]
struct TargetArgs {
    /// Test only the package's library.
    #[arg(long)]
    lib: bool,
    /// Test only the given binary.
    #[arg(long, value_name = "NAME", action = ArgAction::Append)]
    bin: Vec<String>,
    /// Test all binaries.
    #[arg(long)]
    bins: bool,
    /// Test only the given example.
    #[arg(long, value_name = "NAME", action = ArgAction::Append)]
    example: Vec<String>,
    /// Test all examples.
    #[arg(long)]
    examples: bool,
    /// Test only the given test target.
    #[arg(long, value_name = "NAME", action = ArgAction::Append)]
    test: Vec<String>,
    /// Test all targets that have `test = true`.
    #[arg(long)]
    tests: bool,
    /// Test only the given bench target.
    #[arg(long, value_name = "NAME", action = ArgAction::Append)]
    bench: Vec<String>,
    /// Test all targets that have `bench = true`.
    #[arg(long)]
    benches: bool,
    /// Test all targets.
    #[arg(long)]
    all_targets: bool,
}

/// Which features.
#[derive(Debug, Clone, Default, Args)]
#[command(next_help_heading = "Feature selection")]
struct FeatureArgs {
    /// Features to activate, separated by spaces or commas.
    #[arg(short = 'F', long, value_name = "FEATURES", action = ArgAction::Append)]
    features: Vec<String>,
    /// Activate all features.
    #[arg(long)]
    all_features: bool,
    /// Do not activate the default feature.
    #[arg(long)]
    no_default_features: bool,
}

/// How to compile.
#[derive(Debug, Clone, Default, Args)]
#[command(next_help_heading = "Compilation options")]
struct CompilationArgs {
    /// Build jobs to run in parallel.
    #[arg(long, value_name = "N", allow_negative_numbers = true)]
    build_jobs: Option<String>,
    /// Build in release mode.
    #[arg(short, long)]
    release: bool,
    /// Build with the given cargo profile.
    #[arg(long, alias = "cargo-profile", value_name = "NAME")]
    profile: Option<String>,
    /// Build for the given target triple.
    #[arg(long, value_name = "TRIPLE")]
    target: Option<String>,
    /// Directory of all generated artifacts.
    #[arg(long, value_name = "DIR")]
    target_dir: Option<OsString>,
    /// Have cargo report how long each compilation takes.
    #[arg(long)]
    timings: bool,
}

/// Which manifest, and how strictly.
#[derive(Debug, Clone, Default, Args)]
#[command(next_help_heading = "Manifest options")]
pub(crate) struct ManifestArgs {
    /// Path to Cargo.toml.
    #[arg(long, value_name = "PATH")]
    pub(crate) manifest_path: Option<std::path::PathBuf>,
    /// Require Cargo.lock and cache to be up to date.
    #[arg(long)]
    frozen: bool,
    /// Require Cargo.lock to be up to date.
    #[arg(long)]
    locked: bool,
    /// Run without accessing the network.
    #[arg(long)]
    offline: bool,
}

/// The rest.
#[derive(Debug, Clone, Default, Args)]
#[command(next_help_heading = "Other Cargo options")]
struct OtherArgs {
    /// Override a configuration value of cargo.
    #[arg(long, value_name = "KEY=VALUE", action = ArgAction::Append)]
    config: Vec<String>,
    /// Unstable flags of cargo, see `cargo -Z help`.
    #[arg(short = 'Z', value_name = "FLAG", action = ArgAction::Append)]
    unstable_flags: Vec<String>,
    /// Ignore `rust-version` in packages.
    #[arg(long)]
    ignore_rust_version: bool,
}

/// Collects words for cargo's command line.
#[derive(Debug, Default)]
struct Words(Vec<OsString>);

impl Words {
    fn flag(&mut self, name: &str, given: bool) {
        if given {
            self.0.push(name.into());
        }
    }

    fn values<V: Into<OsString> + Clone>(&mut self, name: &str, values: impl IntoIterator<Item = V>) {
        for value in values {
            self.0.extend([name.into(), value.into()]);
        }
    }
}

impl CargoArgs {
    /// The value of `--target`.
    pub(crate) fn target(&self) -> Option<&str> {
        self.compilation.target.as_deref()
    }

    /// The profile that tests are built with.
    pub(crate) fn profile(&self) -> &str {
        self.compilation.profile.as_deref().unwrap_or(if self.compilation.release { "release" } else { "test" })
    }

    /// The values of `--config`.
    pub(crate) fn config(&self) -> &[String] {
        &self.other.config
    }

    /// The value of `--target-dir`.
    pub(crate) fn target_directory(&self) -> Option<&Path> {
        self.compilation.target_dir.as_deref().map(Path::new)
    }

    /// The same options with this `--target` and `--target-dir`.
    pub(crate) fn building_for(&self, target: &str, directory: &Path) -> Self {
        let mut arguments = self.clone();
        arguments.compilation.target = Some(target.to_owned());
        arguments.compilation.target_dir = Some(directory.into());
        arguments
    }

    /// Whether the options select targets of this `target`'s kind. The names of targets are ignored.
    pub(crate) fn may_select(&self, target: &Target) -> bool {
        let TargetArgs { lib, bin, bins, example, examples, test, tests, bench, benches, all_targets } = &self.targets;
        let is_named = match target.kind[..] {
            [TargetKind::CustomBuild] => return false,
            [TargetKind::Test] => !test.is_empty(),
            [TargetKind::Bin] => *bins || !bin.is_empty(),
            [TargetKind::Example] => *examples || !example.is_empty(),
            [TargetKind::Bench] => *benches || !bench.is_empty(),
            _ => *lib,
        };
        is_named || *all_targets || target.test && (*tests || !self.narrows_targets())
    }

    /// These options with only the examples that `--example` and `--examples` select, if there are any. The profile is named, because
    /// `cargo build` has another default.
    pub(crate) fn only_examples(&self) -> Option<Self> {
        let (TargetArgs { example, examples, .. }, mut only) = (&self.targets, self.clone());
        only.targets = TargetArgs { example: example.clone(), examples: *examples, ..TargetArgs::default() };
        (only.compilation.profile, only.compilation.release) = (Some(self.profile().to_owned()), false);
        (*examples || !example.is_empty()).then_some(only)
    }

    /// Replaces the selection of targets.
    pub(crate) fn select(&mut self, targets: &[&Target]) {
        self.targets = TargetArgs::default();
        for Target { name, kind, .. } in targets {
            match kind[..] {
                [TargetKind::Test] => self.targets.test.push(name.clone()),
                [TargetKind::Bin] => self.targets.bin.push(name.clone()),
                [TargetKind::Example] => self.targets.example.push(name.clone()),
                [TargetKind::Bench] => self.targets.bench.push(name.clone()),
                _ => self.targets.lib = true,
            }
        }
    }

    /// `--offline`, if the network is not to be used.
    pub(crate) fn offline_words(&self) -> Vec<OsString> {
        let mut words = Words::default();
        words.flag("--offline", self.manifest.offline || self.manifest.frozen);
        words.0
    }

    /// The words for a cargo command that has to write a lockfile.
    pub(crate) fn unlocked_words(&self) -> Vec<OsString> {
        let mut words = Words(self.offline_words());
        self.other.add(&mut words);
        words.0
    }

    /// Whether any option selects targets.
    pub(crate) fn selects_targets(&self) -> bool {
        let mut words = Words::default();
        self.targets.add(&mut words);
        !words.0.is_empty()
    }

    /// Whether options such as `--lib` leave targets out.
    pub(crate) fn narrows_targets(&self) -> bool {
        self.selects_targets() && !self.targets.all_targets
    }

    /// The words for `cargo test`, but for the packages.
    pub(crate) fn build_words(&self) -> Vec<OsString> {
        let Self {
            all_tests: _,
            unchanged: _,
            unwatched: _,
            is_debugged: _,
            checks_memory: _,
            slow: _,
            packages: _,
            targets,
            features,
            compilation,
            manifest,
            other,
        } = self;
        let mut words = Words::default();
        targets.add(&mut words);
        features.add(&mut words);
        compilation.add(&mut words);
        words.values("--manifest-path", &manifest.manifest_path);
        manifest.add(&mut words);
        other.add(&mut words);
        words.flag("--ignore-rust-version", other.ignore_rust_version);
        words.0
    }

    /// The options that another command needs to build the same tests, for a shell.
    pub(crate) fn to_repeat(&self) -> String {
        let Self {
            all_tests: _,
            unchanged: _,
            unwatched,
            is_debugged: _,
            checks_memory: _,
            slow: _,
            packages,
            targets,
            features,
            compilation,
            manifest,
            other,
        } = self;
        // A trace names its package, but the others may turn features on.
        let mut words = Words(packages.words());
        words.flag("--unwatched", *unwatched);
        targets.add(&mut words);
        features.add(&mut words);
        CompilationArgs { build_jobs: None, timings: false, ..compilation.clone() }.add(&mut words);
        words.values("--manifest-path", &manifest.manifest_path);
        other.add(&mut words);
        words
            .0
            .iter()
            .map(|word| delay_formats::protocol::quoted(&word.to_string_lossy()))
            .collect::<Vec<_>>()
            .join(" ")
    }

    /// The words for `cargo metadata`, but for the manifest's path.
    pub(crate) fn metadata_words(&self) -> Vec<String> {
        let mut words = Words::default();
        self.manifest.add(&mut words);
        self.other.add(&mut words);
        words.0.into_iter().map(|word| word.to_string_lossy().into_owned()).collect()
    }
}

impl PackageArgs {
    /// Whether the command line names packages itself, one by one.
    pub(crate) fn is_explicit(&self) -> bool {
        let Self { packages, workspace: _, exclude, all: _ } = self;
        !packages.is_empty() || !exclude.is_empty()
    }

    /// The words for `cargo test`.
    pub(crate) fn words(&self) -> Vec<OsString> {
        let Self { packages, workspace, exclude, all } = self;
        let mut words = Words::default();
        words.values("--package", packages);
        words.flag("--workspace", *workspace || *all);
        words.values("--exclude", exclude);
        words.0
    }
}

impl TargetArgs {
    fn add(&self, words: &mut Words) {
        let Self { lib, bin, bins, example, examples, test, tests, bench, benches, all_targets } = self;
        words.flag("--lib", *lib);
        words.values("--bin", bin);
        words.flag("--bins", *bins);
        words.values("--example", example);
        words.flag("--examples", *examples);
        words.values("--test", test);
        words.flag("--tests", *tests);
        words.values("--bench", bench);
        words.flag("--benches", *benches);
        words.flag("--all-targets", *all_targets);
    }
}

impl FeatureArgs {
    fn add(&self, words: &mut Words) {
        let Self { features, all_features, no_default_features } = self;
        words.values("--features", features);
        words.flag("--all-features", *all_features);
        words.flag("--no-default-features", *no_default_features);
    }
}

impl CompilationArgs {
    fn add(&self, words: &mut Words) {
        let Self { build_jobs, release, profile, target, target_dir, timings } = self;
        words.values("--jobs", build_jobs);
        words.flag("--release", *release);
        words.values("--profile", profile);
        words.values("--target", target);
        words.values("--target-dir", target_dir);
        words.flag("--timings", *timings);
    }
}

impl ManifestArgs {
    fn add(&self, words: &mut Words) {
        let Self { manifest_path: _, frozen, locked, offline } = self;
        words.flag("--frozen", *frozen);
        words.flag("--locked", *locked);
        words.flag("--offline", *offline);
    }
}

impl OtherArgs {
    fn add(&self, words: &mut Words) {
        let Self { config, unstable_flags, ignore_rust_version: _ } = self;
        words.values("--config", config);
        words.values("-Z", unstable_flags);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use clap::Parser;

    #[derive(Debug, Parser)]
    struct Only {
        #[command(flatten)]
        cargo: CargoArgs,
    }

    fn parse(line: &str) -> CargoArgs {
        Only::try_parse_from(format!("x {line}").trim_end().split(' ')).unwrap().cargo
    }

    #[test]
    fn everything_is_handed_on_in_cargos_words() {
        let line = "--lib --bin b --bins --example e --examples --test t --tests --bench n --benches --all-targets -F a -F b,c \
                    --all-features --no-default-features --build-jobs 3 -r --target x --target-dir d --timings \
                    --manifest-path m/Cargo.toml --frozen --locked --offline --config k=1 -Z z --ignore-rust-version";
        let words: Vec<_> = parse(line).build_words().into_iter().map(|word| word.into_string().unwrap()).collect();
        let expected = line.replace("-F", "--features").replace("--build-jobs", "--jobs").replace("-r ", "--release ");
        assert_eq!(words.join(" "), expected);
    }

    #[test]
    fn packages_are_separate_and_the_old_alias_still_works() {
        let packages = parse("-p a -p b@1.0.0").packages;
        assert_eq!(packages.words(), ["--package", "a", "--package", "b@1.0.0"]);
        assert!(packages.is_explicit());
        let packages = parse("--all --exclude c").packages;
        assert_eq!(packages.words(), ["--workspace", "--exclude", "c"]);
        assert_eq!(parse("--workspace --lib").build_words(), ["--lib"]);
        assert!(!parse("").packages.is_explicit());
    }

    #[test]
    fn only_what_changes_the_tests_is_repeated() {
        assert_eq!(parse("--workspace --offline --timings").to_repeat(), "--workspace");
        assert_eq!(
            parse("-p a -F b -r --config k='v'").to_repeat(),
            r"--package a --features b --release --config 'k='\''v'\'''"
        );
    }

    #[test]
    fn metadata_gets_what_it_understands() {
        assert_eq!(
            parse("--locked -Z z --config k=1 --lib -r").metadata_words(),
            ["--locked", "--config", "k=1", "-Z", "z"]
        );
        assert_eq!(parse("--cargo-profile ci").build_words(), ["--profile", "ci"]);
    }
}
