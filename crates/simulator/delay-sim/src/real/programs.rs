//! The state of the test, and of each of its programs (`wire/executable.rs`). Here the test counts as a program too.
//!
//! `loader/` gives a program its code and statics, `turns/programs.rs` ends programs, and `calls/programs.rs` starts and awaits them.

use super::{commands::Commands, surroundings::Surroundings};
use crate::{
    kernel::descriptors::{Descriptors, Inode},
    loader::Image,
    machine::gates::Gate,
    scheduler::programs::TEST,
};
use std::{
    collections::{BTreeMap, BTreeSet},
    ffi::CString,
    ops::Range,
    path::PathBuf,
};

/// The process id of program 1, less one. Linux never gives such an id to a real process.
const ID_ORIGIN: i32 = 5_000_000;

/// What the `posix_spawn_file_actions_*` functions have recorded.
#[derive(Clone)]
pub(crate) enum FileAction {
    Copy { from: i32, to: i32 },
    ChangeDirectory(PathBuf),
}

pub(crate) struct Program {
    /// Such as `tool 2`. The test has no name.
    pub(crate) name: String,
    /// `None` for the test.
    pub(crate) image: Option<Image>,
    /// What `/proc/self/exe` leads to.
    pub(crate) path: CString,
    pub(crate) parent: usize,
    /// The program whose id is that of this program's process group.
    pub(crate) group: usize,
    pub(crate) host: usize,
    pub(crate) surroundings: Surroundings,
    /// As from `waitpid`, once the program has ended.
    pub(crate) status: Option<i32>,
    pub(crate) is_reaped: bool,
    pub(crate) resources: Resources,
}

impl Program {
    /// A program without a name or an executable, as the test is.
    pub(crate) fn bare(surroundings: Surroundings) -> Self {
        let (name, image, path, status, is_reaped, resources) = Default::default();
        Self { name, image, path, parent: TEST, group: TEST, host: 0, surroundings, status, is_reaped, resources }
    }
}

/// What a program holds until it ends. Its descriptors are in the table of the kernel.
#[derive(Default)]
pub(crate) struct Resources {
    pub(crate) gates: Vec<&'static Gate>,
    pub(crate) maps: Vec<Range<usize>>,
    pub(crate) keys: Vec<libc::pthread_key_t>,
    pub(crate) signal_actions: BTreeMap<i32, libc::sigaction>,
    /// The signals that no thread could take yet, as a mask.
    pub(crate) pending_signals: u64,
    /// The functions of `atexit`, each with its argument.
    pub(crate) exit_handlers: Vec<(usize, usize)>,
    /// The simulated eventfds that stand for the program's pidfds.
    pub(crate) pidfds: Vec<usize>,
    /// By file: the descriptor that holds the program's record locks (`calls/record_locks.rs`).
    pub(crate) record_locks: BTreeMap<Inode, i32>,
    /// The program whose record lock this program waits for.
    pub(crate) awaited_holder: Option<usize>,
    pub(crate) has_foreign_child: bool,
    /// The program has listened, or has bound a UDP socket to a port of its choice.
    pub(crate) is_server: bool,
}

impl Resources {
    /// The program has unmapped these `addresses`.
    pub(crate) fn unmap(&mut self, addresses: &Range<usize>) {
        let sides = |it: Range<usize>| [it.start..it.end.min(addresses.start), it.start.max(addresses.end)..it.end];
        self.maps = self.maps.drain(..).flat_map(sides).filter(|it| !it.is_empty()).collect();
    }
}

#[derive(Default)]
pub(crate) struct Programs {
    /// By number. This is empty until the test starts its first program.
    pub(crate) all: Vec<Program>,
    /// The program whose surroundings are the real ones.
    pub(crate) running: usize,
    /// By the index of an executable: the addresses of its imports.
    pub(crate) imports: BTreeMap<usize, Vec<usize>>,
    /// The names of the imported functions that need a real process (`calls/bindings.rs`).
    pub(crate) refused_functions: Vec<String>,
    /// By the address of a `posix_spawn_file_actions_t`.
    pub(crate) file_actions: BTreeMap<usize, Vec<FileAction>>,
    /// The pipes whose end of file somebody has read.
    pub(crate) drained_pipes: BTreeSet<Inode>,
    pub(crate) commands: Commands,
}

impl Programs {
    /// Whether the test has started a program.
    #[inline]
    pub(crate) fn are_in_use(&self) -> bool {
        !self.all.is_empty()
    }

    /// The running program, unless that is the test.
    pub(crate) fn child(&mut self) -> Option<&mut Program> {
        self.all.get_mut(self.running).filter(|_| self.running != TEST)
    }

    /// The process id of a `program`.
    pub(crate) fn id(program: usize) -> i32 {
        if program == TEST { std::process::id() as i32 } else { ID_ORIGIN + program as i32 }
    }

    /// Uses up a process id, as another process of the machine would.
    pub(crate) fn skip_id(&mut self) {
        let surroundings = self.all[TEST].surroundings.clone();
        self.all.push(Program { status: Some(0), is_reaped: true, ..Program::bare(surroundings) });
    }

    /// The simulated child that has this process `id`.
    pub(crate) fn with_id(&self, id: i32) -> Option<usize> {
        usize::try_from(id.checked_sub(ID_ORIGIN)?).ok().filter(|program| (1..self.all.len()).contains(program))
    }

    /// The descriptor that a call of the running program on `fd` has to use if the call can block. The numbers 0, 1 and 2 stand for
    /// other streams while other programs run.
    #[inline]
    pub(crate) fn stream(&self, fd: i32) -> i32 {
        self.all.get(self.running).and_then(|it| it.surroundings.streams.get(fd as usize)).copied().unwrap_or(fd)
    }

    /// Whether what the running program writes to `fd` is part of the test's own output.
    pub(crate) fn is_test_output(&self, fd: i32) -> bool {
        let is_inherited = || self.all[TEST].surroundings.streams[1..].contains(&self.stream(fd));
        matches!(fd, libc::STDOUT_FILENO | libc::STDERR_FILENO) && (self.running == TEST || is_inherited())
    }

    /// Makes the surroundings of `program` the real ones.
    #[inline]
    pub(crate) fn switch_to(&mut self, table: &mut Descriptors, program: usize) {
        if program != self.running {
            self.all[self.running].surroundings.save();
            self.all[program].surroundings.enter(&self.all[self.running].surroundings);
            (self.running, table.running_program) = (program, program);
        }
    }

    /// Notes that the thread of `gate` belongs to the running program.
    pub(crate) fn add_gate(&mut self, gate: &'static Gate) {
        self.child().into_iter().for_each(|it| it.resources.gates.push(gate));
    }

    /// Gives the calling thread the thread-locals of the running program.
    ///
    /// # Safety
    /// The calling thread is at its first turn, and belongs to that program.
    pub(crate) unsafe fn begin_thread(&mut self) {
        self.child().and_then(|it| it.image).inspect(|image| image.take_thread());
    }
}
