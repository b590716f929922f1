//! Keeps the runs of one test away from the user's files. `delay_sim::places` has the rules that the simulator enforces.
//!
//! This module tells the simulator where the test may change files, provides what an execution asks for, and prepares the files for the
//! next execution. It only ever reads the user's files.

mod records;
mod reset;
#[cfg(test)]
#[cfg(unix)]
mod tests;
mod view;

use super::sharing::{Mode, lock_file, wait_for_lock};
use crate::{suite::job::Job, unchanged::build::fast};
use delay_driver::{execution::Execution, need::Need};
use delay_formats::settings_file::shows_refused_change;
use delay_sim::{
    places::{
        Places, SETTING, moved,
        view::{View, Wanted},
    },
    wire::{End, mix_bytes},
};
pub(super) use reset::remove_tree;
use std::{
    collections::BTreeMap,
    env,
    fs::{self, DirBuilder, File},
    io, mem,
    path::{Path, PathBuf},
};
use view::PrivateView;

/// The temporary directories that all programs use, beside `$XDG_RUNTIME_DIR`.
const SHARED_DIRECTORIES: [&str; 3] = ["/tmp", "/var/tmp", "/dev/shm"];

/// The places of one test, and its view.
pub(super) struct UserFiles {
    /// The file through which the test binary learns the `places`.
    pub(super) file: PathBuf,
    places: Places,
    view: Option<PrivateView>,
    /// Why the test cannot have a view, once an attempt has failed.
    view_error: Option<String>,
}

/// Makes the tests of one workspace take turns at what they share on the real machine.
///
/// Under `cargo test`, such tests often share a static mutex. Here each test has a process of its own, so the lock is a file.
/// A test takes its locks on servers first, and never waits for a server while it holds this lock.
pub(super) fn take_turn(job: &Job, on_wait: &dyn Fn() -> io::Result<()>) -> io::Result<File> {
    let file = lock_file(&job.traces.with_file_name(".workspaces"), &job.root)?;
    wait_for_lock(&file, Mode::Exclusive, on_wait).map(|()| file)
}

/// A note for the report of a failure, if the test's `output` shows an error that Landlock may have caused.
pub(super) fn permission_note(output: &[u8]) -> Option<String> {
    shows_refused_change(&String::from_utf8_lossy(output))
        .then(|| format!("delay may have refused a call that would change a file outside TMPDIR and the {SETTING}"))
}

/// The canonical form of a `path` whose end need not exist.
fn canonical(path: &Path) -> PathBuf {
    let with_existing = |start: &Path| moved(path, start, &start.canonicalize().ok()?);
    path.ancestors().find_map(with_existing).unwrap_or_else(|| path.to_owned())
}

/// Maps the path that each file of the build has under `cargo test` to the file that we have built. If a directory on that path does
/// not exist, maps that whole directory instead.
fn outputs(job: &Job) -> BTreeMap<PathBuf, PathBuf> {
    let output = |built: &Path, root: &Path| {
        let cargos = moved(built, &canonical(&job.outputs.built), &canonical(root))?;
        let has_parent = |(path, _): &(&Path, &Path)| path.parent().is_some_and(Path::is_dir);
        let (path, built) = cargos.ancestors().zip(built.ancestors()).find(has_parent)?;
        // The executable itself is not resolved, since it may be an outdated link.
        Some((canonical(path.parent()?).join(path.file_name()?), built.to_owned()))
    };
    let tests = [job.binary.clone()].into_iter().chain(fast::find(&job.binary, job.executables.as_deref()));
    let tests = tests.filter_map(|path| output(&canonical(&path), &job.outputs.for_tests));
    let programs = job.outputs.programs.iter().filter_map(|path| output(&canonical(path), &job.outputs.for_programs));
    let lockfile = job.outputs.new_lockfile.iter().map(|(path, copy)| (canonical(path), canonical(copy)));
    tests.chain(programs).chain(lockfile).collect()
}

fn create_private_directory(path: &Path) -> io::Result<()> {
    let mut builder = DirBuilder::new();
    #[cfg(unix)]
    std::os::unix::fs::DirBuilderExt::mode(&mut builder, 0o700);
    builder.recursive(true).create(path)
}

impl UserFiles {
    pub(super) fn of(job: &Job, scratch: &Path) -> io::Result<Self> {
        let runtime_directory = env::var_os("XDG_RUNTIME_DIR").map(PathBuf::from).filter(|it| it.is_absolute());
        let shared = SHARED_DIRECTORIES.map(PathBuf::from).into_iter().chain(runtime_directory);
        let places = Places {
            workspace: canonical(job.root.as_ref()),
            home: env::home_dir().map(|home| canonical(&home)),
            // Traces lie in `delay/PACKAGE` of the target directory.
            target: canonical(job.traces.ancestors().nth(2).unwrap_or(&job.traces)),
            scratch: canonical(scratch),
            disposable: job.disposable_paths.iter().map(|path| canonical(path)).collect(),
            shared: shared.filter_map(|path| path.canonicalize().ok()).collect(),
            view: View { outputs: outputs(job), ..View::default() },
            ..Places::default()
        };
        Self::new(&format!("{} {}", job.binary_id, job.path), places)
    }

    fn new(test: &str, mut places: Places) -> io::Result<Self> {
        // The simulator copies this path into memory. A name of fixed length keeps the memory layout the same for every test and run.
        let directory = places.scratch.join(format!("{:016x}", mix_bytes(0, test)));
        // All tests of the run share the records, so that none takes the new file of another for the user's.
        (places.records, places.view.root) = (places.scratch.join("records"), directory.join("v/t"));
        create_private_directory(&directory)?;
        let files = Self { file: directory.join("places"), places, view: None, view_error: None };
        files.save().map(|()| files)
    }

    fn save(&self) -> io::Result<()> {
        fs::write(&self.file, self.places.to_bytes())
    }

    pub(super) fn has_view(&self) -> bool {
        self.view.is_some()
    }

    /// Whether the test really creates files in a directory such as `/tmp`. It then has to [`take_turn`] for each execution.
    pub(super) fn uses_shared_directory(&self) -> bool {
        self.places.released_shared().next().is_some()
    }

    /// Prepares for an execution. If the test [uses a shared directory](Self::uses_shared_directory), it has taken its turn.
    pub(super) fn begin(&self) -> io::Result<()> {
        if self.uses_shared_directory() { records::forget(&self.places.records) } else { Ok(()) }
    }

    /// Undoes what the last execution has done to the files. If that fails for the view, the test needs to do without one.
    pub(super) fn reset(&mut self) -> io::Result<Option<Need>> {
        if self.uses_shared_directory() {
            records::remove_created(&self.places.records)?;
        }
        let Some(Err(error)) = self.view.as_mut().map(PrivateView::reset) else { return Ok(None) };
        self.give_up_view(&error);
        Ok(Some(Need::NoView))
    }

    /// Grants the `need` of an `execution` for files, and returns whether that was possible. If nothing can make the test safe, ends
    /// the execution with `End::EndangersFiles`, which makes the result `OPEN`.
    pub(super) fn grant(&mut self, need: &Need, execution: &mut Execution) -> io::Result<bool> {
        let granted = match need {
            Need::PrivateCopy(wanted) => self.extend_view(wanted),
            Need::NoView => Ok(()),
            Need::RealDirectory(directory) => {
                self.places.released.push(directory.clone());
                self.drop_view();
                Ok(())
            }
            Need::BuildPaths(_) if !mem::replace(&mut self.places.shows_build_paths, true) => Ok(()),
            Need::BuildPaths(path) => Err(format!(
                "a child process would start {}, and find no build there or an outdated one; let the test start it, or use `CARGO_BIN_EXE_<name>` for a binary",
                self.places.shown(path)
            )),
            _ => return Ok(false),
        };
        let Err(why) = granted else { return self.save().map(|()| true) };
        (execution.end, execution.end_text) = (End::EndangersFiles, why);
        Ok(false)
    }

    fn extend_view(&mut self, wanted: &Wanted) -> Result<(), String> {
        if let Some(error) = &self.view_error {
            return Err(format!(
                "it changes {}, which is not among the {SETTING}, and {error}",
                self.places.shown(&wanted.path)
            ));
        }
        let view = self.view.take().map_or_else(|| PrivateView::new(&self.places), Ok);
        match view.and_then(|mut view| Ok((view.extend(wanted)?, view))) {
            Ok((nodes, view)) => (self.places.view.nodes, self.view) = (nodes, Some(view)),
            // The test has to start anew in any case, because its process still has the old map.
            Err(error) => self.give_up_view(&error),
        }
        Ok(())
    }

    fn drop_view(&mut self) {
        (self.view, self.places.view.nodes) = Default::default();
    }

    fn give_up_view(&mut self, error: &io::Error) {
        self.drop_view();
        self.view_error = Some(format!("no private copy can be made: {error}"));
    }
}
