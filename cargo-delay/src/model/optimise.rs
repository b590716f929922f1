//! Has cargo optimise the engine and the code under test in a debug build, once a search needs that.
//!
//! A user's first tests usually end in milliseconds, while optimising takes minutes. So a target directory starts with a
//! *provisional* build, which is not optimised. `run/provisional.rs` decides when that build is too slow. Once the optimised build
//! exists, a file tells all later builds.

use crate::{
    build::{kind::BuildKind, workspace::Workspace, wrapper::write},
    cli::cargo::CargoArgs,
    exit::error::Error,
};
use delay_formats::{
    profile::{ENGINE, KEYS, SOLVER},
    site::PACKAGES,
};
use std::{
    env,
    ffi::OsString,
    fs,
    path::{Path, PathBuf},
    time::Duration,
};
use toml::{Table, Value};

/// The file whose existence says that builds are optimised. No package can have this name.
fn marker(workspace: &Workspace) -> PathBuf {
    workspace.target_directory().join("delay/.optimised")
}

/// Whether the next build is provisional. That is never so if the user has chosen a level for the engine.
pub(crate) fn is_provisional(workspace: &Workspace, arguments: &CargoArgs) -> bool {
    let settings = Settings::load(workspace.root().as_std_path(), arguments);
    let is_open = |package| settings.leaves_open(arguments.profile(), package);
    ENGINE.into_iter().any(is_open) && !marker(workspace).exists()
}

/// Makes all later builds in this target directory optimised.
pub(crate) fn request(workspace: &Workspace) -> Result<(), Error> {
    let path = marker(workspace);
    write(&path, b"").map_err(|error| Error::File { path, error })
}

/// The file that holds how many milliseconds the runs of provisional builds have taken.
fn time_file(workspace: &Workspace) -> PathBuf {
    workspace.target_directory().join("delay/.provisional-time")
}

/// How long tests have run in the provisional builds of this target directory.
pub(crate) fn provisional_time(workspace: &Workspace) -> Duration {
    let milliseconds = fs::read_to_string(time_file(workspace)).ok().and_then(|text| text.parse().ok());
    Duration::from_millis(milliseconds.unwrap_or(0))
}

/// Saves a new [`provisional_time`]. If that fails, the optimised build merely starts later.
pub(crate) fn set_provisional_time(workspace: &Workspace, time: Duration) {
    _ = write(&time_file(workspace), time.as_millis().to_string().as_bytes());
}

/// For a build without hooks: the packages to optimise, and the arguments for cargo. Cargo ignores packages that the build lacks.
pub(super) fn unwatched(
    workspace: &Workspace,
    arguments: &CargoArgs,
    kind: BuildKind,
) -> (Vec<&'static str>, Vec<OsString>) {
    let settings = Settings::load(workspace.root().as_std_path(), arguments);
    let is_open = |package: &&str| kind == BuildKind::Optimised && settings.leaves_open(arguments.profile(), package);
    let packages: Vec<&str> = ENGINE.into_iter().chain(SOLVER).filter(is_open).collect();
    let words = packages.iter().flat_map(|package| settings.words(package)).collect();
    (packages, words)
}

/// The arguments for cargo in a build with hooks.
///
/// That build shares nothing with `cargo test`, so it has its own settings for the engine. The code under test is optimised
/// with the engine: the members of the workspace, and the API that they call at every step. Other dependencies keep their level,
/// because most of them never run in a search. A debugger needs the members unoptimised.
pub(super) fn watched(workspace: &Workspace, arguments: &CargoArgs, kind: BuildKind) -> Vec<OsString> {
    let settings = Settings::load(workspace.root().as_std_path(), arguments);
    let engine = || ENGINE.into_iter().chain(SOLVER);
    // Users neither edit nor debug our packages, even if cargo finds them by a path.
    let ours = PACKAGES.into_iter().flat_map(|package| ["debug", "incremental"].map(|key| word(package, key, "false")));
    let common = ours.chain(settings.build_script_word());
    if kind == BuildKind::Provisional {
        return common.chain(engine().map(|package| word(package, "opt-level", "0"))).collect();
    }
    let members = workspace.members().into_iter().filter(|member| !arguments.is_debugged && !PACKAGES.contains(member));
    let under_test = members.chain(["delay-api"]).filter(|package| settings.leaves_open(arguments.profile(), package));
    common
        .chain(engine().flat_map(|package| KEYS.map(|(key, value)| word(package, key, value))))
        .chain(under_test.map(|package| word(package, "opt-level", "2")))
        .collect()
}

/// Sets a key for a package, in every profile that inherits from `dev`.
fn word(package: &str, key: &str, value: &str) -> OsString {
    format!("--config=profile.dev.package.{package}.{key}={value}").into()
}

/// Every place where a profile can be set, the strongest first.
struct Settings {
    tables: Vec<Table>,
    variables: Vec<String>,
}

impl Settings {
    /// What cannot be read is left out: cargo will say what is wrong with it.
    fn load(root: &Path, arguments: &CargoArgs) -> Self {
        let read = |path: &Path| fs::read_to_string(path).ok()?.parse::<Table>().ok();
        let given = arguments.config().iter().rev().map(|text| read(Path::new(text)).or_else(|| text.parse().ok()));
        let directory = env::current_dir().unwrap_or_default();
        let files = cargo_config2::Walk::new(&directory).chain([root.join("Cargo.toml")]);
        Self {
            tables: given.chain(files.map(|path| read(&path))).flatten().collect(),
            variables: env::vars_os().filter_map(|(name, _)| name.into_string().ok()).collect(),
        }
    }

    fn get(&self, profile: &str, keys: &[&str]) -> Option<&Value> {
        let mut profiles = self.tables.iter().filter_map(|table| table.get("profile")?.get(profile));
        profiles.find_map(|profile| keys.iter().try_fold(profile, |value, key| value.get(key)))
    }

    /// Sets the keys that the user has not set for this package.
    fn words(&self, package: &str) -> impl Iterator<Item = OsString> {
        let open = KEYS.into_iter().filter(move |(key, _)| self.get("dev", &["package", package, key]).is_none());
        open.map(move |(key, value)| word(package, key, value))
    }

    /// Turns off the debug information of build scripts and macros, unless the user has set that key.
    /// That is cargo's default, but not in a build with `--target`.
    fn build_script_word(&self) -> Option<OsString> {
        let is_open = self.get("dev", &["build-override", "debug"]).is_none()
            && !self.variables.iter().any(|name| name == "CARGO_PROFILE_DEV_BUILD_OVERRIDE_DEBUG");
        is_open.then(|| "--config=profile.dev.build-override.debug=false".into())
    }

    /// Whether the profile is `dev` or inherits from it, and nothing on the way sets the package's level.
    fn leaves_open(&self, profile: &str, package: &str) -> bool {
        let mut line = vec![profile];
        while let Some(&profile) = line.last() {
            let variable = format!("CARGO_PROFILE_{}_OPT_LEVEL", profile.to_uppercase().replace('-', "_"));
            let places: [&[&str]; 3] =
                [&["opt-level"], &["package", "*", "opt-level"], &["package", package, "opt-level"]];
            if self.variables.contains(&variable) || places.iter().any(|keys| self.get(profile, keys).is_some()) {
                return false;
            }
            let parent = self.get(profile, &["inherits"]).and_then(Value::as_str);
            match parent.or((profile == "test").then_some("dev")) {
                Some(parent) if !line.contains(&parent) => line.push(parent),
                _ => break,
            }
        }
        line.last() == Some(&"dev")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn is_open(profile: &str, toml: &str, variables: &[&str]) -> bool {
        let variables = variables.iter().map(ToString::to_string).collect();
        Settings { tables: vec![toml.parse().unwrap()], variables }.leaves_open(profile, "delay-core")
    }

    #[test]
    fn debug_builds_without_a_level_are_optimised() {
        for toml in
            ["", "profile.dev.debug = 0", "profile.release.opt-level = 1", "profile.dev.package.other.opt-level = 3"]
        {
            assert!(is_open("test", toml, &["CARGO_PROFILE_RELEASE_OPT_LEVEL"]), "{toml}");
        }
        assert!(is_open("dev", "profile.test.opt-level = 1", &[]));
        assert!(is_open("ci", "profile.ci.inherits = 'test'", &[]));
    }

    #[test]
    fn a_level_that_the_user_chose_stays() {
        for place in ["dev", "test", "dev.package.'*'", "dev.package.delay-core", "test.package.delay-core"] {
            assert!(!is_open("test", &format!("profile.{place}.opt-level = 0"), &[]), "{place}");
        }
        assert!(!is_open("test", "", &["CARGO_PROFILE_DEV_OPT_LEVEL"]));
        assert!(!is_open("my-ci", "profile.my-ci.inherits = 'dev'", &["CARGO_PROFILE_MY_CI_OPT_LEVEL"]));
    }

    #[test]
    fn so_does_another_key() {
        let tables = vec![
            "profile.dev.package.batsat = { debug = true, incremental = true, codegen-units = 4 }".parse().unwrap(),
        ];
        let settings = Settings { tables, variables: Vec::new() };
        assert_eq!(settings.words("batsat").collect::<Vec<_>>(), ["--config=profile.dev.package.batsat.opt-level=2"]);
    }

    #[test]
    fn build_scripts_have_debug_information_only_on_request() {
        let is_turned_off = |toml: &str, variables: Vec<String>| {
            Settings { tables: vec![toml.parse().unwrap()], variables }.build_script_word().is_some()
        };
        assert!(is_turned_off("profile.dev.debug = true", Vec::new()));
        assert!(!is_turned_off("profile.dev.build-override.debug = true", Vec::new()));
        assert!(!is_turned_off("", vec!["CARGO_PROFILE_DEV_BUILD_OVERRIDE_DEBUG".to_owned()]));
    }

    #[test]
    fn other_profiles_are_left_alone() {
        let toml = "profile.fast.inherits = 'release'\nprofile.a.inherits = 'b'\nprofile.b.inherits = 'a'";
        for profile in ["release", "bench", "fast", "a", "unknown"] {
            assert!(!is_open(profile, toml, &[]), "{profile}");
        }
    }
}
