//! Starts one of the workspace's executables as a program, in place of a real child process.

use super::{files::own_path, imports, programs::copy_stream, record_locks};
use crate::{
    kernel::descriptors::Descriptor,
    loader::{self, Image, Loader},
    machine::frames,
    real::{
        guard::{
            self,
            executables::{self, candidates, is_executable, present_build},
        },
        programs::{FileAction, Program, Programs, Resources},
        surroundings::{Strings, Surroundings, copy_strings, items, open_directory},
    },
    scheduler::programs::TEST,
    turns::{
        Sim,
        memory::announce_checks,
        programs::needs_real_process,
        threads,
        trial::{self, Run},
    },
    wire::{
        End, Fact, MILLISECOND,
        executable::{COPIES_MAX, Executable},
    },
};
use libc::{c_char, posix_spawn_file_actions_t, posix_spawnattr_t};
use std::{
    env,
    ffi::{CStr, OsStr},
    io,
    os::{fd::AsRawFd, unix::ffi::OsStrExt as _},
    path::{Path, PathBuf},
};

/// The virtual time that the start of a program takes. A loop that runs commands for a while would otherwise never end.
const START_TIME: u64 = MILLISECOND;

/// Loading a small program takes about as long as this many steps.
const START_WORK: u64 = 3_000;

/// A large program does more before its first step, such as parsing its arguments. So many bytes of its code count as one further step.
const BYTES_PER_WORK: u64 = 800;

/// The arguments of `posix_spawn`, or of `posix_spawnp` if it `searches_path`.
pub(super) struct Request {
    pub(super) id: *mut i32,
    pub(super) path: *const c_char,
    pub(super) searches_path: bool,
    pub(super) actions: *const posix_spawn_file_actions_t,
    pub(super) attributes: *const posix_spawnattr_t,
    pub(super) arguments: Strings,
    pub(super) variables: Strings,
}

/// # Safety
/// `path` is a C string, which outlives the result.
unsafe fn as_path<'a>(path: *const c_char) -> &'a Path {
    OsStr::from_bytes(CStr::from_ptr(path).to_bytes()).as_ref()
}

impl Request {
    /// Starts a program, and returns the result of `posix_spawn`. The error says why the child has to be a real process.
    ///
    /// # Safety
    /// The fields are valid arguments of that function.
    pub(super) unsafe fn start(&self, sim: &mut Sim) -> Result<i32, String> {
        let shown = as_path(self.path).file_name().unwrap_or_default().to_string_lossy();
        let foreign = || format!("`{shown}` is none of the workspace's binaries");
        let loader = Loader::get().ok_or_else(foreign)?;
        let actions = sim.programs.file_actions.get(&self.actions.addr()).cloned().unwrap_or_default();
        let directory = self.directory(sim);
        let path = self.find(sim, directory.as_deref().unwrap_or(".".as_ref())).ok_or_else(foreign)?;
        let index = loader.identify(&path).ok_or_else(foreign)?;
        let executable = &loader.executables[index];
        let obstacle = |why: &str| format!("`{}` {why}", executable.origin.name);
        self.check(sim, executable, &actions).map_err(obstacle)?;
        if !sim.programs.imports.contains_key(&index) {
            let addresses = loader::resolve(executable, |name, usual| imports::address(sim.programs, name, usual));
            sim.programs.imports.insert(index, addresses.map_err(|why| obstacle(&why))?);
        }
        let cannot_load = |error| obstacle(&format!("cannot be loaded: {error}"));
        let image = free_copy(sim, loader, index).map_err(cannot_load)?;
        let surroundings = match self.surroundings(sim, directory.as_deref(), &actions) {
            Ok(surroundings) => surroundings,
            Err(error) => return Ok(error.raw_os_error().unwrap_or(libc::EINVAL)),
        };
        let command = trial::next_command(sim, || self.words(executable));
        if let Some((command, trial)) = command.clone().and_then(|it| trial::of(sim, &it).map(|trial| (it, trial))) {
            let start = |sim: &mut Sim| {
                let Ok(usual) = self.surroundings(sim, directory.as_deref(), &actions) else { return Run::Unstarted };
                let prepared =
                    trial::streams(sim, usual.streams[0]).and_then(|it| Ok((it, free_copy(sim, loader, index)?)));
                let (streams, image) = prepared.unwrap_or_else(|error| sim.end(End::Unsupported, &cannot_load(error)));
                let streams = streams.each_ref().map(AsRawFd::as_raw_fd);
                Run::Program(self.launch(sim, image, &path, Surroundings { streams, ..usual }))
            };
            trial::run(sim, trial, command, start);
        }
        let program = self.launch(sim, image, &path, surroundings);
        if let Some(command) = command {
            trial::follow(sim, command, sim.scheduler.processes.len() - 1, Some(program));
        }
        Ok(0)
    }

    /// The name of the `executable` and the arguments, as [`Command::words`](crate::wire::Command) holds them.
    ///
    /// # Safety
    /// As for [`Self::start`].
    unsafe fn words(&self, executable: &Executable) -> String {
        let arguments = items(self.arguments).skip(1).map(|it| CStr::from_ptr(it).to_string_lossy());
        let words: Vec<_> = [executable.origin.name.as_str().into()].into_iter().chain(arguments).collect();
        words.join("\0").replace(&*env::temp_dir().to_string_lossy(), "$TMPDIR")
    }

    /// The working directory of the child, if the request changes that.
    pub(super) fn directory(&self, sim: &Sim) -> Option<PathBuf> {
        let change =
            |it: &FileAction| if let FileAction::ChangeDirectory(path) = it { Some(path.clone()) } else { None };
        sim.programs
            .file_actions
            .get(&self.actions.addr())?
            .iter()
            .filter_map(change)
            .reduce(|first, next| first.join(next))
    }

    /// The canonical path of the executable file, for a child that begins in `directory`.
    ///
    /// # Safety
    /// As for [`Self::start`].
    unsafe fn find(&self, sim: &mut Sim, directory: &Path) -> Option<PathBuf> {
        let name = as_path(own_path(sim, self.path));
        if let Some(built) = present_build(CStr::from_ptr(own_path(sim, self.path)), self.searches_path, directory) {
            return Some(as_path(built.as_ptr()).to_owned());
        }
        candidates(name, self.searches_path, directory).iter().find(|path| is_executable(path))?.canonicalize().ok()
    }

    /// Fails with the end of a sentence if this start of the `executable` cannot be simulated.
    ///
    /// # Safety
    /// As for [`Self::start`].
    unsafe fn check<'a>(&self, sim: &Sim, executable: &'a Executable, actions: &[FileAction]) -> Result<(), &'a str> {
        // glibc's header shows that the second field counts the actions.
        let count = if self.actions.is_null() { 0 } else { *self.actions.cast::<i32>().add(1) as usize };
        let is_known = |it: &FileAction| !matches!(it, FileAction::Copy { to: 3.., .. });
        match &executable.obstacle {
            _ if sim.scheduler.schedule.settings.keeps_real(&executable.origin.name) => {
                Err("is among the `real-binaries`")
            }
            Some(why) => Err(why),
            None if count != actions.len() || !actions.iter().all(is_known) || has_inheritable_descriptor(sim) => {
                Err("gets more descriptors than its three streams")
            }
            None => Ok(()),
        }
    }

    /// The surroundings of the new program. Its streams are still those of its parent.
    ///
    /// # Safety
    /// As for [`Self::start`].
    unsafe fn surroundings(
        &self,
        sim: &mut Sim,
        directory: Option<&Path>,
        actions: &[FileAction],
    ) -> io::Result<Surroundings> {
        add_test(sim)?;
        let mut new = sim.programs.all[sim.programs.running].surroundings.clone();
        new.environment = copy_strings(self.variables);
        if let Some(path) = directory {
            new.directory = open_directory(path)?;
        }
        for action in actions {
            if let FileAction::Copy { from, to } = *action {
                new.streams[to as usize] = new.streams.get(from as usize).copied().unwrap_or(from);
            }
        }
        Ok(new)
    }

    /// Adds the program with its first thread, and returns the number of that program.
    ///
    /// # Safety
    /// As for [`Self::start`], and the `image` is ready for a new program.
    unsafe fn launch(&self, sim: &mut Sim, image: Image, path: &Path, mut surroundings: Surroundings) -> usize {
        let (number, parent, executable) = (sim.programs.all.len(), sim.programs.running, image.executable);
        surroundings.streams = surroundings.streams.map(|fd| copy_stream(sim, fd, number));
        let (mut flags, mut group) = (0, 0);
        if !self.attributes.is_null() {
            libc::posix_spawnattr_getflags(self.attributes, &raw mut flags);
            libc::posix_spawnattr_getpgroup(self.attributes, &raw mut group);
        }
        let changes_group = i32::from(flags) & (libc::POSIX_SPAWN_SETPGROUP | i32::from(libc::POSIX_SPAWN_SETSID)) != 0;
        let is_same = |it: &&Program| it.image.is_some_and(|it| it.executable.origin.name == executable.origin.name);
        let name = format!("{} {}", executable.origin.name, sim.programs.all.iter().filter(is_same).count() + 1);
        sim.programs.all.push(Program {
            name: name.clone(),
            image: Some(image),
            path: executables::own_path(path.to_owned()),
            parent,
            group: if changes_group {
                sim.programs.with_id(group).unwrap_or(number)
            } else {
                sim.programs.all[parent].group
            },
            host: sim.scheduler.me().host,
            surroundings,
            status: None,
            is_reaped: false,
            resources: Resources::default(),
        });
        sim.scheduler.facts.push_new(Fact::HasPrograms, &executable.origin.name);
        sim.scheduler.history.log.is_open |= !sim.scheduler.facts.has(Fact::HasRuntime);
        sim.scheduler.clock.pass(START_TIME);
        sim.scheduler.kernel_work += START_WORK + executable.end() as u64 / BYTES_PER_WORK;
        prepare_checks_of_memory(sim, image);
        sim.keep_stack();
        threads::start_in(
            sim,
            number,
            format!("{name}/main"),
            imports::run_main,
            copy_strings(self.arguments).cast_mut().cast(),
        );
        self.id.as_mut().into_iter().for_each(|id| *id = Programs::id(number));
        number
    }
}

/// Whether the running program has a descriptor without `FD_CLOEXEC`, apart from its streams. A child would get a copy with the same number.
fn has_inheritable_descriptor(sim: &Sim) -> bool {
    let table = &sim.devices.kernel.descriptors;
    let is_own = |(fd, it): &(i32, &Descriptor)| *fd > libc::STDERR_FILENO && it.program == sim.programs.running;
    // The table does not know the flags of every real descriptor.
    // SAFETY: the call takes no pointer.
    let is_inherited = |fd| table.is_placeholder(fd) || unsafe { libc::fcntl(fd, libc::F_GETFD) } == 0;
    table.iter().filter(is_own).any(|(fd, it)| !it.closes_on_exec && is_inherited(fd))
}

/// Makes the test the first program, unless it is that already.
pub(crate) fn add_test(sim: &mut Sim) -> io::Result<()> {
    if sim.programs.are_in_use() {
        return Ok(());
    }
    let surroundings = Surroundings::of_test()?;
    sim.devices.kernel.table().null = surroundings.streams[0];
    sim.files.make_room_for_node();
    sim.programs.all.push(Program::bare(surroundings));
    sim.programs.all[TEST].resources.has_foreign_child = sim.outside.children.has_started;
    record_locks::take_over(sim);
    Ok(())
}

/// A copy of the executable with this `index` that no program uses, with fresh statics.
fn free_copy(sim: &mut Sim, loader: &'static Loader, index: usize) -> io::Result<Image> {
    let running = || sim.programs.all.iter().filter(|it| it.status.is_none()).filter_map(|it| it.image);
    let mut copies = (0..COPIES_MAX).map(|copy| loader.image(index, copy));
    let Some(image) = copies.find(|copy| running().all(|used| used.base != copy.base)) else {
        needs_real_process(sim, &format!("runs one binary more than {COPIES_MAX} times at once"))
    };
    // SAFETY: all programs that have used this copy have ended.
    guard::exempt(|| unsafe { image.reset(&sim.programs.imports[&index]) })?;
    sim.threads.running_onces.retain(|once| !image.range().contains(once));
    if !crate::real::driver::has_driver() {
        let path = image.executable.file(Executable::IMAGE);
        eprintln!("to debug this child process in gdb: add-symbol-file {} -o {:#x}", path.display(), image.base);
    }
    Ok(image)
}

fn prepare_checks_of_memory(sim: &mut Sim, image: Image) {
    sim.memory.forget(image.statics_range());
    if image.executable.layout.has_own_allocator {
        sim.memory.distrust_heap(sim.scheduler);
    }
    sim.memory.trust(|| image.range());
    sim.memory.trust(frames::image);
    if let Some(place) = image.executable.assembly.as_ref().filter(|_| sim.memory.has_model()) {
        sim.scheduler.facts.set_once(Fact::RunsAssembly, place);
        sim.memory.stop_model();
        announce_checks(sim.memory);
    }
}

// These only record what libc keeps in a private form.
wrap! {
    fn posix_spawn_file_actions_init(sim, actions: *mut posix_spawn_file_actions_t) -> i32 {
        sim.programs.file_actions.insert(actions.addr(), Vec::new());
        posix_spawn_file_actions_init::real(actions)
    }

    fn posix_spawn_file_actions_adddup2(sim, actions: *mut posix_spawn_file_actions_t, from: i32, to: i32) -> i32 {
        sim.programs.file_actions.entry(actions.addr()).or_default().push(FileAction::Copy { from, to });
        posix_spawn_file_actions_adddup2::real(actions, from, to)
    }

    fn posix_spawn_file_actions_addchdir_np(sim, actions: *mut posix_spawn_file_actions_t, path: *const c_char) -> i32 {
        sim.programs.file_actions.entry(actions.addr()).or_default().push(FileAction::ChangeDirectory(as_path(path).into()));
        posix_spawn_file_actions_addchdir_np::real(actions, path)
    }
}

/// POSIX's name of the last function, which std prefers. Not a wrapper, because older versions of glibc lack this function.
///
/// # Safety
/// As for libc's function.
#[unsafe(no_mangle)]
unsafe extern "C" fn posix_spawn_file_actions_addchdir(
    actions: *mut posix_spawn_file_actions_t,
    path: *const c_char,
) -> i32 {
    posix_spawn_file_actions_addchdir_np(actions, path)
}
