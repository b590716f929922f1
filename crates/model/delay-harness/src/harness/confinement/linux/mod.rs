//! Confines threads with [Landlock](https://docs.kernel.org/userspace-api/landlock.html), and says where they may still write.
//!
//! A rule of Landlock allows everything below a directory, and no rule can take a part of that away. So a temporary or target directory
//! that contains the workspace or the home directory gets no rule.

mod package;
mod placeholders;
mod private_temp_dir;
mod settings;

use super::Confined;
use delay_formats::{
    settings_file::{FILE, filterset::Filterset},
    trace::TestName,
};
use landlock::{
    ABI, AccessFs, CompatLevel, Compatible, Ruleset, RulesetAttr, RulesetCreated, RulesetCreatedAttr,
    path_beneath_rules,
};
use placeholders::Placeholders;
use std::{
    env,
    path::{Path, PathBuf},
};
use tempfile::TempDir;

/// The first version that can refuse to truncate a file.
const VERSION: ABI = ABI::V3;

/// The system's temporary directories and devices. Some are below others, which may have to stay protected.
const SYSTEM: [&str; 10] = [
    "/tmp",
    "/var/tmp",
    "/dev",
    "/dev/shm",
    "/dev/null",
    "/dev/zero",
    "/dev/full",
    "/dev/tty",
    "/dev/ptmx",
    "/dev/pts",
];

/// The rules of one test, and the files that exist only for their sake.
pub(in crate::harness) struct Confinement {
    rules: RulesetCreated,
    remedy: String,
    _placeholders: Option<Placeholders>,
    _temp_dir: Option<TempDir>,
}

impl Confinement {
    /// `None` if the kernel has no Landlock, or one that is too old.
    pub(in crate::harness) fn new(test: &Confined<'_>) -> Option<Self> {
        // These rights include `Refer`, without which no file could move between two writable directories.
        let changes = AccessFs::from_write(VERSION);
        let rules = Ruleset::default().set_compatibility(CompatLevel::HardRequirement);
        let rules = rules.handle_access(changes).and_then(Ruleset::create).ok()?;

        let workspace = package::workspace(test.package);
        let protected = [Some(test.package.to_owned()), Some(workspace.clone()), env::home_dir()];
        let protected: Vec<_> = protected.into_iter().filter_map(|path| path?.canonicalize().ok()).collect();
        let holds_user_files =
            |path: &Path| path.canonicalize().is_ok_and(|path| protected.iter().any(|it| it.starts_with(&path)));
        let temp_dir = holds_user_files(&env::temp_dir()).then(|| private_temp_dir::create(test)).flatten();
        let remedy = remedy(test.name, Some(env::temp_dir()).filter(|path| holds_user_files(path)));

        let disposable = settings::disposable_paths(&workspace, test).unwrap_or_else(|why| {
            (test.warn)(format!("delay tests have no `disposable-paths`, because {FILE} cannot be read: {why}"));
            Vec::new()
        });
        let placeholders = Placeholders::new(&disposable, test);
        let scratch = temporary_directories().chain(target_directories(&workspace, test));
        let writable = scratch.filter(|path| !holds_user_files(path)).chain(disposable);
        // A path that cannot be opened gets no rule.
        let rules = rules.add_rules(path_beneath_rules(writable, changes));
        let rules = rules.unwrap_or_else(|error| panic!("cannot protect your files from the test: {error}"));
        Some(Self { rules, remedy, _placeholders: placeholders, _temp_dir: temp_dir })
    }

    /// Confines the calling thread, and all that it starts from now on. That cannot be undone.
    pub(in crate::harness) fn confine_this_thread(&self) {
        let confine = || Ok::<_, Box<dyn std::error::Error>>(self.rules.try_clone()?.restrict_self()?);
        if let Err(error) = confine() {
            panic!("cannot protect your files from the test: {error}");
        }
    }

    /// What to tell a user whose test has failed with a permission error.
    pub(in crate::harness) fn remedy(&self) -> &str {
        &self.remedy
    }
}

fn temporary_directories() -> impl Iterator<Item = PathBuf> {
    let named = [Some(env::temp_dir()), env::var_os("XDG_RUNTIME_DIR").map(PathBuf::from)];
    SYSTEM.into_iter().map(PathBuf::from).chain(named.into_iter().flatten())
}

/// With cargo's `build-dir`, the test binary lies outside the target directory, and both are writable. So is `CARGO_TARGET_TMPDIR`,
/// even if the directory above it is not.
fn target_directories(workspace: &Path, test: &Confined<'_>) -> impl Iterator<Item = PathBuf> {
    let binary = env::current_exe().unwrap_or_default();
    let build = binary.ancestors().find(|directory| directory.join(".rustc_info.json").exists()).map(Path::to_owned);
    // Cargo resolves a relative path from where it was started, which a test does not know. So only cargo's tag confirms a guess.
    let named = ["CARGO_TARGET_DIR", "CARGO_BUILD_TARGET_DIR"].into_iter().filter_map(env::var_os);
    let guessed = named.chain(["target".into()]).map(|path| workspace.join(path));
    let tagged = guessed.filter(|directory| directory.join("CACHEDIR.TAG").exists());
    tagged.chain(build).chain([test.target.to_owned()]).flat_map(|directory| [directory.join("tmp"), directory])
}

fn remedy(test: &TestName, protected_temp_dir: Option<PathBuf>) -> String {
    let (package, test) = (&test.package, Filterset::escaped(&test.path));
    let temp_dir = protected_temp_dir.map_or_default(|path| {
        format!(
            "{} contains your workspace or home directory, so it is protected too. Set TMPDIR to a directory that does not.\n",
            path.display()
        )
    });
    format!(
        "note: delay may have refused this call. A `#[delay_test]` runs many times, so it cannot change your files.\n\
         {temp_dir}Use a temporary directory, or name the paths whose contents may be lost in {FILE}:\n\
         [[overrides]]\nfilter = 'package(={package}) & test(={test})'\ndisposable-paths = [\"path/from/the/workspace\"]"
    )
}
