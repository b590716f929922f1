//! Decides which calls on files, pipes and programs conflict, once the test has started a program or has a partner.
//!
//! Threads mostly race in memory, so one word for all files and one for all sockets is exact enough for them. Programs share nothing
//! but the kernel, and would then race at every call. So here each file, name and pipe has a word of its own. Such a call still
//! *reads* the common word, and so conflicts with what may use any file, such as a foreign child.
//!
//! Reading from a pipe and writing to it do not conflict, since the reader gets the same bytes in either order.

use super::{Sim, shared::tells_files_apart};
use crate::{
    history::races::Use,
    kernel::descriptors::Inode,
    machine::frames,
    real::{descriptor, files::descriptor_of},
    wire::{FILES, Kind, SOCKETS, mix, mix_bytes},
};
use std::{
    os::unix::{ffi::OsStrExt as _, fs::MetadataExt as _},
    path::Path,
};

/// What a word stands for.
#[derive(Clone, Copy)]
pub(crate) enum Subject<'a> {
    /// The contents and the metadata of a file, or the existence of a directory.
    File(Inode),
    /// The list of a directory's entries. Changes of two entries do not conflict with each other.
    Listing(Inode),
    Entry(Inode, &'a [u8]),
    /// The offset of a descriptor, which the threads of one program share.
    Offset {
        program: usize,
        fd: i32,
    },
    /// One end of a pipe. A write also depends on whether the other end is still open.
    PipeEnd {
        pipe: Inode,
        is_for_writing: bool,
    },
    /// Whether a program still runs. Each of its calls on files, sockets and signals reads this, and a signal to the program writes it.
    Life(usize),
    /// The exit status of a program.
    Status(usize),
}

impl Subject<'_> {
    /// A number that is no address of memory.
    fn word(self) -> usize {
        let (kind, (first, second)) = match self {
            Self::File(inode) => (1, inode),
            Self::Listing(inode) => (2, inode),
            Self::Entry(inode, name) => (mix_bytes(3, name), inode),
            Self::Offset { program, fd } => (4, (program as u64, fd.cast_unsigned().into())),
            Self::PipeEnd { pipe, is_for_writing } => (5 + u64::from(is_for_writing), pipe),
            Self::Life(program) => (7, (program as u64, 0)),
            Self::Status(program) => (8, (program as u64, 0)),
        };
        mix(mix(mix(0, kind), first), second) as usize | 1 << 63
    }

    /// The running process uses this subject.
    pub(crate) fn touch(self, sim: &mut Sim, usage: Use) {
        sim.touch(self.word(), usage);
    }
}

fn inode_at(path: &Path) -> Option<Inode> {
    path.metadata().ok().map(|it| (it.dev(), it.ino()))
}

/// The running process reads or changes the file at `path`. An empty path stands for all files.
pub(crate) fn touch_file(sim: &mut Sim, path: impl FnOnce() -> std::path::PathBuf, usage: Use) {
    if !tells_files_apart(sim) || sim.scheduler.is_light {
        return sim.touch(FILES, Use::Write);
    }
    let path = path();
    if path.as_os_str().is_empty() {
        return sim.touch(FILES, usage);
    }
    sim.touch(FILES, Use::Read);
    if let Some(fd) = descriptor_of(&path) {
        Subject::Offset { program: sim.programs.running, fd }.touch(sim, Use::Write);
        return Subject::File(descriptor::identity(&sim.devices.kernel, fd).1).touch(sim, usage);
    }
    if let Some(inode) = inode_at(&path) {
        Subject::File(inode).touch(sim, usage);
        Subject::Listing(inode).touch(sim, Use::Read);
    }
    // If the directory is missing, the result depends on the first missing name on the way.
    let entry = path.ancestors().find_map(|it| Some((it.file_name()?, inode_at(it.parent()?)?)));
    if let Some((name, directory)) = entry {
        Subject::File(directory).touch(sim, Use::Read);
        Subject::Entry(directory, name.as_bytes()).touch(sim, usage);
        if usage == Use::Write {
            Subject::Listing(directory).touch(sim, Use::Count);
        }
    }
}

/// The step before a call that reads from the pipe `fd` or writes to it.
pub(crate) fn before_pipe_use(sim: &mut Sim, fd: i32, is_for_writing: bool) {
    if !sim.programs.are_in_use() {
        sim.before_socket_use();
        return;
    }
    sim.point(Kind::Write, Some(frames::site()).filter(|site| site.caller != 0), SOCKETS);
    touch_pipe(sim, fd, is_for_writing);
}

pub(crate) fn touch_pipe(sim: &mut Sim, fd: i32, is_for_writing: bool) {
    if !sim.scheduler.is_light {
        sim.touch(SOCKETS, Use::Read);
        Subject::PipeEnd { pipe: descriptor::identity(&sim.devices.kernel, fd).1, is_for_writing }
            .touch(sim, Use::Write);
    }
}

/// The running process closes `fd` in a test with programs, or ends the program that has `fd`.
pub(crate) fn touch_closed(sim: &mut Sim, fd: i32) {
    let kernel = &sim.devices.kernel;
    match descriptor::identity(kernel, fd) {
        (libc::S_IFSOCK, _) => sim.touch(SOCKETS, Use::Write),
        // After the end of file, nobody is left who could still write.
        (libc::S_IFIFO, pipe)
            if !sim.programs.drained_pipes.contains(&pipe)
                && descriptor::flags(kernel, fd) & libc::O_ACCMODE == libc::O_RDONLY =>
        {
            touch_pipe(sim, fd, true);
        }
        (_, inode) if kernel.descriptors.get(fd).is_some_and(|it| it.lock.is_some()) => {
            Subject::File(inode).touch(sim, Use::Write);
        }
        _ => {}
    }
}
