//! A test binary under the simulator, without the command in between. The caller decides which schedules share a process.

use super::project::Project;
use delay_sim::wire::{Facts, Limits, MAP_ENV, OUTPUT_ENV, Reply, Schedule};
use std::{
    fs,
    io::{BufRead as _, BufReader, Lines, Write as _},
    path::PathBuf,
    process::{Child, ChildStdout, Command, Stdio},
    thread,
    time::Duration,
};

/// One test of a package, waiting for schedules.
pub(crate) struct Simulator {
    child: Child,
    replies: Lines<BufReader<ChildStdout>>,
    /// The test's `TMPDIR`.
    temporary: PathBuf,
    /// Receives what a narrated execution prints.
    output: PathBuf,
    /// How long to sleep between sending a request and reading its replies. This imitates cargo-delay on a busy machine.
    pub(crate) pause: Duration,
}

impl Simulator {
    /// Builds `project` and starts its test.
    pub(crate) fn start(project: &Project) -> Self {
        Self::start_matching(project, "")
    }

    /// The same for the first test whose name contains `filter`.
    pub(crate) fn start_matching(project: &Project, filter: &str) -> Self {
        Self::start_with(project, filter, |ordinary| project.in_place(ordinary))
    }

    /// The same with the `command` for the path of the test's binary.
    pub(crate) fn start_with(project: &Project, filter: &str, command: impl FnOnce(&str) -> Command) -> Self {
        let listed = project.delay(&["list", filter, "--message-format=json"]).ends_with(0).stdout;
        let test = &serde_json::from_str::<serde_json::Value>(&listed).unwrap()["tests"][0];
        let binary = test["binary-path"].as_str().unwrap().replace("TARGET", &Project::target().to_string_lossy());
        let (temporary, output) = (project.path("temporary"), project.path("output"));
        let mut command = command(&binary);
        command.args(["--exact", test["name"].as_str().unwrap(), "--nocapture", "--test-threads=1", "--quiet"]);
        // A fast build has no map.
        let map = (command.get_program() == binary.as_str()).then(|| PathBuf::from(binary).with_extension("code-map"));
        command.env(MAP_ENV, map.unwrap_or_default());
        command.env(OUTPUT_ENV, &output).env("TMPDIR", &temporary).env_remove("TERM");
        let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
        let replies = BufReader::new(child.stdout.take().unwrap()).lines();
        Self { child, replies, temporary, output, pause: Duration::ZERO }
    }

    /// Runs `schedule` with an empty `TMPDIR`, as the command does. The simulator reuses the previous process if it can.
    pub(crate) fn run(&mut self, schedule: &Schedule, limits: Limits) -> Vec<Reply> {
        if self.temporary.exists() {
            fs::remove_dir_all(&self.temporary).unwrap();
        }
        fs::create_dir(&self.temporary).unwrap();
        fs::write(&self.output, "").unwrap();
        self.ask(&schedule.request(limits))
    }

    /// Ends the current process, so that the next schedule gets a fresh one.
    pub(crate) fn end_process(&mut self) {
        self.ask("\n");
    }

    /// Sends a request, and leaves `TMPDIR` as it is.
    pub(crate) fn ask(&mut self, request: &str) -> Vec<Reply> {
        self.child.stdin.as_ref().unwrap().write_all(request.as_bytes()).unwrap();
        thread::sleep(self.pause);
        let mut replies = Vec::new();
        while !matches!(replies.last(), Some(Reply::Exit(_))) {
            let line = self.replies.next().expect("the simulator answers").unwrap();
            if !line.is_empty() {
                replies.push(Reply::parse(&line).unwrap_or_else(|| panic!("`{line}` is no reply")));
            }
        }
        replies
    }
}

impl Drop for Simulator {
    fn drop(&mut self) {
        let _ = self.child.kill().and_then(|()| self.child.wait());
    }
}

/// The facts among the `replies` to one schedule.
pub(crate) fn facts(replies: &[Reply]) -> Facts {
    replies.iter().filter_map(|it| if let Reply::Fact(fact) = it { Some(fact.clone()) } else { None }).collect()
}
