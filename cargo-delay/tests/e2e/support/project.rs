//! Packages made for a test, and what the command does in them.

use std::{
    env, fs,
    path::{Path, PathBuf},
    process::{Command, Stdio},
    sync::LazyLock,
};

/// Shared by all packages, so that what they depend on is built once.
static TARGET: LazyLock<PathBuf> = LazyLock::new(|| Path::new(env!("CARGO_TARGET_TMPDIR")).join("e2e"));

/// The workspace that holds `delay-test`.
static WORKSPACE: LazyLock<PathBuf> =
    LazyLock::new(|| Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap().to_owned());

/// The package that most tests look at; nobody writes to it.
static VOTES: LazyLock<Project> = LazyLock::new(|| {
    let project = Project::new("votes", include_str!("../fixtures/votes.rs"));
    project.write("tests/more.rs", include_str!("../fixtures/votes_more.rs"));
    project
});

/// The package whose searches are long enough to be divided or resumed. No test changes its sources.
pub(crate) static LONG: LazyLock<Project> = LazyLock::new(|| Project::new("long", include_str!("../fixtures/long.rs")));

/// A package in a directory of its own, which stays: what did not change since is not built again.
pub(crate) struct Project {
    directory: PathBuf,
}

impl Project {
    /// A package whose library is `library`, without pins. One test a name.
    pub(crate) fn new(name: &str, library: &str) -> Self {
        Self::depending(name, library, "")
    }

    /// A package that depends on something else too, by lines of its manifest.
    pub(crate) fn depending(name: &str, library: &str, dependencies: &str) -> Self {
        Self::without_delay(
            name,
            library,
            &format!("delay-test = {{ path = '{}' }}\n{dependencies}", WORKSPACE.display()),
        )
    }

    /// A package that depends on these alone.
    pub(crate) fn without_delay(name: &str, library: &str, dependencies: &str) -> Self {
        let directory = Path::new(env!("CARGO_TARGET_TMPDIR")).join("e2e-packages").join(name);
        fs::create_dir_all(&directory).unwrap();
        let project = Self { directory: directory.canonicalize().unwrap() };
        if project.path("delay-snapshots").exists() {
            fs::remove_dir_all(project.path("delay-snapshots")).unwrap();
        }

        // Debug information and incremental files would cost more time than they save here. With a level in the profile, the
        // command optimises only the engine, which the searches of these tests more than pay for.
        let manifest = format!(
            "[package]\nname = \"{name}\"\nversion = \"0.1.0\"\nedition = \"2024\"\n\n[workspace]\n\n\
             [dependencies]\n{dependencies}\n\
             [lints.cargo]\nunused_dependencies = \"allow\"\n\n\
             [profile.dev]\nopt-level = 0\ndebug = 0\nincremental = false\n"
        );
        project.write("Cargo.toml", &manifest);
        project.write("src/lib.rs", library);
        fs::copy(WORKSPACE.join("Cargo.lock"), project.path("Cargo.lock")).unwrap();
        project
    }

    /// The shared one.
    pub(crate) fn votes() -> &'static Self {
        &VOTES
    }

    pub(crate) fn path(&self, file: &str) -> PathBuf {
        self.directory.join(file)
    }

    pub(crate) fn write(&self, file: &str, text: &str) {
        let path = self.path(file);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        if fs::read_to_string(&path).ok().as_deref() != Some(text) {
            fs::write(path, text).unwrap();
        }
    }

    pub(crate) fn read(&self, file: &str) -> String {
        fs::read_to_string(self.path(file)).unwrap()
    }

    /// The names of the pins, sorted.
    pub(crate) fn pins(&self) -> Vec<String> {
        let Ok(entries) = fs::read_dir(self.path("delay-snapshots")) else { return Vec::new() };
        let mut names: Vec<String> = entries.map(|entry| entry.unwrap().file_name().into_string().unwrap()).collect();
        names.sort();
        names
    }

    #[cfg(all(target_os = "linux", target_env = "gnu", not(delay_portable)))]
    pub(crate) fn target() -> &'static Path {
        &TARGET
    }

    /// The executable of the first test that the command lists.
    #[cfg(all(target_os = "linux", target_env = "gnu", not(delay_portable)))]
    pub(crate) fn binary(&self) -> PathBuf {
        let listed = self.delay(&["list", "--message-format=json"]).ends_with(0).stdout;
        let listed: serde_json::Value = serde_json::from_str(&listed).unwrap();
        listed["tests"][0]["binary-path"].as_str().unwrap().replace("TARGET", &TARGET.to_string_lossy()).into()
    }

    /// Downloads the package's dependencies. The tests build offline, so a package needs this call if it depends on a crate
    /// that is not in the workspace's `Cargo.lock`.
    #[cfg(all(target_os = "linux", target_env = "gnu", not(delay_portable)))]
    pub(crate) fn fetch(&self) {
        let mut command = self.in_place(env!("CARGO"));
        command.args(["fetch", "--quiet"]);
        self.outcome(command).ends_with(0);
    }

    /// Where the test `name` saves its trace.
    pub(crate) fn trace(package: &str, name: &str) -> PathBuf {
        TARGET.join("delay").join(package).join(format!("{name}.trace"))
    }

    /// `cargo delay WORDS`, not started.
    pub(crate) fn command(&self, words: &[&str]) -> Command {
        let mut command = self.in_place(env!("CARGO_BIN_EXE_cargo-delay"));
        let (before, behind) = words.split_at(words.iter().position(|word| *word == "--").unwrap_or(words.len()));
        command.arg("delay").args(before).arg("--offline").args(behind);
        command
    }

    /// Runs `cargo delay WORDS`, a command that builds nothing.
    pub(crate) fn delay_alone(&self, words: &[&str]) -> Outcome {
        let mut command = self.in_place(env!("CARGO_BIN_EXE_cargo-delay"));
        command.arg("delay").args(words);
        self.outcome(command)
    }

    /// Runs `cargo delay WORDS`.
    pub(crate) fn delay(&self, words: &[&str]) -> Outcome {
        self.outcome(self.command(words))
    }

    /// Runs `cargo delay WORDS` as in CI.
    pub(crate) fn delay_in_ci(&self, words: &[&str]) -> Outcome {
        let mut command = self.command(words);
        command.env("CI", "1");
        self.outcome(command)
    }

    /// Runs plain `cargo test WORDS` with variables set.
    pub(crate) fn cargo_test(&self, variables: &[(&str, &str)], words: &[&str]) -> Outcome {
        let mut command = self.in_place(&env::var("CARGO").unwrap_or_else(|_| "cargo".to_owned()));
        command.args(["test", "--offline", "--quiet"]).args(words).envs(variables.iter().copied());
        self.outcome(command)
    }

    /// A command in the package's directory, without what the caller's environment would change.
    pub(crate) fn in_place(&self, program: &str) -> Command {
        let mut command = Command::new(program);
        command.current_dir(&self.directory).stdin(Stdio::null());
        let foreign = |name: &str| {
            ["DELAY_", "INSTA_", "CARGO_DELAY_", "GITHUB_", "NEXTEST", "RUST_BACKTRACE", "RUST_TEST_"]
                .iter()
                .any(|start| name.starts_with(start))
                || ["CI", "COLUMNS", "TF_BUILD", "RUSTFLAGS", "NO_COLOR", "CLICOLOR_FORCE"].contains(&name)
        };
        for (name, _) in env::vars_os() {
            if name.to_str().is_some_and(foreign) {
                command.env_remove(name);
            }
        }
        command
            .env("CARGO_TARGET_DIR", &*TARGET)
            .env("XDG_CACHE_HOME", TARGET.join("cache"))
            .env("CARGO_TERM_COLOR", "never");
        if cfg!(delay_portable) {
            command.env("RUSTFLAGS", "--cfg delay_portable");
        }
        command
    }

    pub(crate) fn outcome(&self, mut command: Command) -> Outcome {
        let output = command.output().unwrap();
        let text = |bytes: Vec<u8>| self.stable(&String::from_utf8(bytes).unwrap());
        Outcome { code: output.status.code(), stdout: text(output.stdout), stderr: text(output.stderr) }
    }

    /// The text without what differs from run to run and from machine to machine.
    fn stable(&self, text: &str) -> String {
        text.replace(&*TARGET.to_string_lossy(), "TARGET").replace(&*self.directory.to_string_lossy(), "DIR")
    }
}

/// How a command ended.
#[derive(Debug)]
pub(crate) struct Outcome {
    pub(crate) code: Option<i32>,
    pub(crate) stdout: String,
    pub(crate) stderr: String,
}

impl Outcome {
    /// The entries for the settings file that the reports offer.
    pub(crate) fn entries_to_paste(&self) -> String {
        // An entry ends with its list of names, which may take several lines.
        let entries = self.stderr.split("[[overrides]]").skip(1).filter_map(|entry| entry.split_once("]\n"));
        entries.flat_map(|(entry, _)| ["[[overrides]]", entry, "]\n"]).collect()
    }

    /// That the command ended with this code.
    #[track_caller]
    pub(crate) fn ends_with(self, code: i32) -> Self {
        assert_eq!(self.code, Some(code), "{}\n{}", self.stdout, self.stderr);
        self
    }

    /// That standard error holds these texts, in this order.
    #[track_caller]
    pub(crate) fn says(self, texts: &[&str]) -> Self {
        let mut rest = self.stderr.as_str();
        for text in texts {
            let Some(at) = rest.find(text) else { panic!("{text:?} is not in\n{}\nof\n{}", rest, self.stderr) };
            rest = &rest[at + text.len()..];
        }
        self
    }

    /// That standard error holds these texts, in any order.
    #[track_caller]
    pub(crate) fn says_each(self, texts: &[&str]) -> Self {
        texts.iter().fold(self, |outcome, text| outcome.says(&[text]))
    }

    /// That standard error does not hold this text.
    #[track_caller]
    pub(crate) fn does_not_say(self, text: &str) -> Self {
        assert!(!self.stderr.contains(text), "{}", self.stderr);
        self
    }

    /// What the command itself says, after what cargo says about the build, with times blotted out.
    pub(crate) fn report(&self) -> String {
        let text = if cfg!(delay_portable) { &without_repeated_panic(&self.stderr) } else { &self.stderr };
        let lines = text.lines();
        let own: Vec<String> =
            lines.skip_while(|line| !line.starts_with("    Finished ")).skip(1).map(without_time).collect();
        own.join("\n")
    }
}

/// `        PASS [   0.007s] ..` with the digits of the time replaced.
pub(crate) fn without_time(line: &str) -> String {
    let timed = line.split_once(" [").and_then(|(label, rest)| Some((label, rest.split_once("s] ")?)));
    match timed {
        Some((label, (time, rest))) if time.trim().parse::<f64>().is_ok() => format!("{label} [TIME] {rest}"),
        _ => line.to_owned(),
    }
}

/// Where prints are not kept back, a failure is followed by the output of its execution, even if that is only the panic.
fn without_repeated_panic(text: &str) -> String {
    let mut lines: Vec<&str> = text.split_inclusive('\n').collect();
    let begins = |pair: &[&str]| pair[0].contains("--- OUTPUT") && pair[1].contains("execution once more:");
    while let Some(start) = lines.windows(2).position(begins) {
        let length = lines[start..].iter().take_while(|line| !line.contains("------------")).count();
        lines.drain(start..start + length);
    }
    lines.concat()
}
