//! The pipes to a test binary that runs schedules, and the temporary directory of those schedules.

use super::{saved_directory::SavedDirectory, user_files::remove_tree};
use delay_driver::execution::Execution;
use delay_sim::wire::{Fact, Limits, OUTPUT_ENV, Schedule};
use std::{
    fs,
    io::{self, BufReader, Write as _},
    path::{Path, PathBuf},
    process::{Child, ChildStdin, ChildStdout, Command, Stdio},
};
use tempfile::TempDir;

/// A started cluster that the test binary keeps, in order to run several incidents from there.
struct Start {
    /// The first of those incidents.
    schedule: Schedule,
    /// `None` if the directory could not be saved.
    directory: Option<SavedDirectory>,
}

pub(super) struct Connection {
    requests: ChildStdin,
    replies: BufReader<ChildStdout>,
    /// The file to which a narrated execution prints.
    output: PathBuf,
    /// The test's `TMPDIR`.
    temporary: TemporaryDirectory,
    /// Those with which that directory was created.
    permissions: fs::Permissions,
    start: Option<Start>,
}

/// A `TMPDIR` for the test. It is removed with this value, even if the test has left read-only directories in it.
pub(super) struct TemporaryDirectory(TempDir);

impl TemporaryDirectory {
    /// All have names of one length, so that executions have the same addresses.
    pub(super) fn new(scratch: &Path) -> io::Result<Self> {
        tempfile::Builder::new().prefix("").disable_cleanup(true).tempdir_in(scratch).map(Self)
    }

    pub(super) fn path(&self) -> &Path {
        self.0.path()
    }
}

impl Drop for TemporaryDirectory {
    fn drop(&mut self) {
        // What is left goes with the run's temporary directory.
        let _ = remove_tree(self.path());
    }
}

/// A process that is killed when this value is dropped.
pub(super) struct Process(pub(super) Child);

impl Drop for Process {
    fn drop(&mut self) {
        let _ = self.0.kill().and_then(|()| self.0.wait());
    }
}

/// Starts a process without random addresses, which would seed some hashers. A container may forbid that, and the addresses are then
/// equal within one search only.
fn spawn_at_fixed_addresses(command: &mut Command) -> io::Result<Child> {
    cfg_select! {
        target_os = "linux" => {
            use nix::sys::personality::{self, Persona};
            let before = personality::get().and_then(|it| personality::set(it | Persona::ADDR_NO_RANDOMIZE));
            let child = command.spawn();
            _ = before.and_then(personality::set);
            child
        }
        _ => { command.spawn() }
    }
}

impl Connection {
    /// Starts the test binary, which stops before its `main`. `scratch` is the temporary directory of the run.
    pub(super) fn open(command: &mut Command, scratch: &Path) -> io::Result<(Process, Self)> {
        let temporary = TemporaryDirectory::new(scratch)?;
        let permissions = temporary.path().metadata()?.permissions();
        let output = temporary.path().with_extension("output");
        command.env("TMPDIR", temporary.path()).env(OUTPUT_ENV, &output);
        let mut child = spawn_at_fixed_addresses(command.stdin(Stdio::piped()).stdout(Stdio::piped()))?;
        let (requests, replies) = child.stdin.take().zip(child.stdout.take()).expect("both are piped");
        Ok((
            Process(child),
            Self { requests, replies: BufReader::new(replies), output, temporary, permissions, start: None },
        ))
    }

    /// Runs a `schedule` from a kept start if the `limits` and the test allow that, and otherwise from `main`. Returns `None` if the
    /// test binary has ended.
    pub(super) fn ask(&mut self, schedule: &Schedule, mut limits: Limits) -> io::Result<Option<Execution>> {
        limits.keeps_start &= schedule.shares_start() && schedule.is_light(limits);
        let start = self.start.as_ref().filter(|it| limits.keeps_start && it.schedule.shares_start_with(schedule));
        if start.and_then(|start| start.directory.as_ref()).is_some_and(|it| it.restore().is_ok()) {
            return self.send(&schedule.request(limits));
        }
        // An empty request makes the test binary continue in a fresh process. That discards a kept start, and it keeps a narrated
        // execution, from which a report is written, independent of earlier executions.
        if self.start.take().is_some() || limits.is_narrated {
            self.send("\n")?;
        }
        self.empty_directory()?;
        let execution = self.send(&schedule.request(limits))?;
        let Some(paused) = execution.as_ref().filter(|it| it.has(Fact::KeepsStart)) else { return Ok(execution) };
        let in_use = paused.values(Fact::KeepsStart).collect();
        let directory = SavedDirectory::save(self.temporary.path(), &in_use).ok();
        self.start = Some(Start { schedule: schedule.clone(), directory });
        self.send(&schedule.request(limits))
    }

    /// Creates an empty file for the output of a narrated execution.
    pub(super) fn new_output(&self) -> io::Result<fs::File> {
        // Truncating would make ext4 write the old contents out.
        let _ = fs::remove_file(&self.output);
        fs::File::create_new(&self.output)
    }

    /// Empties the test's `TMPDIR`. What cannot be removed shows as a difference between executions.
    fn empty_directory(&self) -> io::Result<()> {
        // Removing a directory is the slowest call of a short execution, so `TMPDIR` itself stays unless the test has changed it.
        let is_intact = fs::symlink_metadata(self.temporary.path())
            .is_ok_and(|it| it.is_dir() && it.permissions() == self.permissions);
        if !is_intact || remove_contents(self.temporary.path()).is_err() {
            let _ = remove_tree(self.temporary.path());
            fs::create_dir_all(self.temporary.path())?;
        }
        Ok(())
    }

    fn send(&mut self, request: &str) -> io::Result<Option<Execution>> {
        // If the test binary has ended, the missing answer reports that.
        let _ = self.requests.write_all(request.as_bytes());
        Execution::read(&mut self.replies)
    }
}

fn remove_contents(directory: &Path) -> io::Result<()> {
    fs::read_dir(directory)?.try_for_each(|entry| {
        let entry = entry?;
        if entry.file_type()?.is_dir() { fs::remove_dir_all(entry.path()) } else { fs::remove_file(entry.path()) }
    })
}
