//! Stops a child process before it changes one of the user's files.
//!
//! A child may be linked statically or clear its environment, so wrappers of libc cannot reach it. Before its first child, the test's
//! thread therefore installs a seccomp filter, which all descendants inherit. The kernel holds each system call that may change a
//! file until a *supervisor* thread has judged that call (`man 2 seccomp_unotify`). That needs Linux 5.5 and no privileges.
//! This guards against mistakes. A hostile program could change a path after the supervisor has read it.
//!
//! The supervisor runs beside the simulation. It opens no descriptor and never calls `malloc`, so the program's descriptors and
//! addresses do not depend on its timing.

use super::{deny, exempt, exempt_thread, judge, landlock, slow_child};
use crate::{
    machine::errno::{errno, set_errno},
    places::{
        SETTING,
        judge::{Denial, Judge},
        signatures::{self, Arguments, Name, Signature, WRITING_FLAGS, socket_path},
    },
    real::descendants::adopt_orphans,
};
use libc::{BPF_ABS, BPF_JEQ, BPF_JMP, BPF_JSET, BPF_K, BPF_LD, BPF_RET, BPF_W, c_long, c_void, sock_filter};
use std::{
    env, io, mem, ptr,
    sync::{
        Mutex, MutexGuard, OnceLock, PoisonError,
        atomic::{AtomicBool, AtomicU64, Ordering::SeqCst},
    },
};

// From `linux/seccomp.h` and `linux/audit.h`. Older versions of the crate libc lack these.
const SET_MODE_FILTER: usize = 1;
const FLAG_SPEC_ALLOW: usize = 1 << 2;
const FLAG_NEW_LISTENER: usize = 1 << 3;
const FLAG_WAIT_KILLABLE_RECV: usize = 1 << 5;
const RET_USER_NOTIF: u32 = 0x7fc0_0000;
const RESPONSE_CONTINUE: u32 = 1;
const IOCTL_RECEIVE: libc::c_ulong = 0xc050_2100;
const IOCTL_SEND: libc::c_ulong = 0xc018_2101;
const ARCHITECTURE: u32 = if cfg!(target_arch = "x86_64") { 0xc000_003e } else { 0xc000_00b7 };

/// These calls could change files unseen. They fail with `ENOSYS`, and programs then do as on an older kernel.
const HIDDEN: [c_long; 2] = [libc::SYS_openat2, libc::SYS_io_uring_setup];

/// Another process's memory is read in aligned pieces of this size, because the page after a string may be unmapped.
const PIECE_BYTES: usize = 1 << 10;

/// `struct seccomp_notif`.
#[repr(C)]
#[derive(Default)]
struct Notification {
    id: u64,
    thread: u32,
    flags: u32,
    number: i32,
    architecture: u32,
    instruction: u64,
    arguments: Arguments,
}

/// `struct seccomp_notif_resp`.
#[repr(C)]
struct Response {
    id: u64,
    value: i64,
    error: i32,
    flags: u32,
}

/// The supervisor of one kernel thread of the test, and of all that this thread starts.
struct Supervisor {
    watched_thread: i32,
    /// The descriptor that delivers the calls. `None` if the filter could not be installed.
    listener: OnceLock<Option<i32>>,
    /// Counts up before and after each call, so it is odd while a call is being judged.
    progress: AtomicU64,
}

/// True if a signal waits until the call that is being judged has returned.
static DEFERS_SIGNALS: AtomicBool = AtomicBool::new(false);

static SUPERVISORS: Mutex<Vec<&Supervisor>> = Mutex::new(Vec::new());

fn supervisors() -> MutexGuard<'static, Vec<&'static Supervisor>> {
    SUPERVISORS.lock().unwrap_or_else(PoisonError::into_inner)
}

/// The view cannot change while this value lives.
pub(crate) struct Start(());

impl Drop for Start {
    fn drop(&mut self) {
        // In the child of a `fork`, another thread may have held the judge's lock.
        judge().filter(|_| !super::IS_EXEMPT.get()).inspect(|judge| judge.end_start());
    }
}

/// Prepares for the start of a child. If that would not be safe, [`super::refusal`] says so afterwards.
pub(crate) fn prepare() -> Start {
    // The judge has to know of every descendant that still runs.
    adopt_orphans();
    let Some(judge) = judge() else { return Start(()) };
    let unwatched = |error| {
        Denial::Unsafe(format!(
            "its child process could change your files, since this system cannot watch it ({error}); \
             to allow that, add \"/\" to the {SETTING}"
        ))
    };
    let watch = |()| if judge.is_all_disposable() { Ok(()) } else { watch_this_thread().map_err(unwatched) };
    let before = errno();
    _ = exempt(|| judge.begin_start().and_then(watch).and_then(|()| leave_view(judge)).map_err(deny));
    set_errno(before);
    Start(())
}

/// Moves a working directory that lies in the view to the real directory, where a child finds all files.
fn leave_view(judge: &Judge) -> Result<(), Denial> {
    let Some(private) = env::current_dir().ok().filter(|it| it.starts_with(&judge.places.view.root)) else {
        return Ok(());
    };
    env::set_current_dir(judge.places.view.source(&judge.visible(private)))
        .map_err(|error| Denial::Unsafe(format!("its child process cannot enter the working directory: {error}")))
}

/// A number that changes whenever a call is judged. `None` while a child waits for its supervisor, which looks like a sleep.
pub(crate) fn progress() -> Option<u64> {
    let progress = |supervisor: &&Supervisor| {
        let has_call = supervisor.listener.get().copied().flatten().is_some_and(|listener| await_call(listener, 0));
        Some(supervisor.progress.load(SeqCst)).filter(|count| !has_call && count % 2 == 0)
    };
    supervisors().iter().map(progress).sum()
}

pub(super) fn watch_this_thread() -> io::Result<()> {
    // SAFETY: the call has no preconditions.
    let (mut supervisors, watched_thread) = (supervisors(), unsafe { libc::syscall(libc::SYS_gettid) } as i32);
    if supervisors.iter().any(|it| it.watched_thread == watched_thread) {
        return Ok(());
    }
    let supervisor =
        &*Box::leak(Box::new(Supervisor { watched_thread, listener: OnceLock::new(), progress: 0.into() }));
    // The supervisor starts first, or it would inherit the filter.
    supervisor.start()?;
    let listener = install_filter();
    supervisor.listener.get_or_init(|| listener.as_ref().ok().copied());
    match listener {
        // This thread has inherited the filter of another one.
        Err(error) if error.raw_os_error() == Some(libc::EBUSY) && !supervisors.is_empty() => {}
        listener => _ = listener?,
    }
    supervisors.push(supervisor);
    Ok(())
}

/// The BPF program that selects the calls for the supervisor.
fn filter() -> Vec<sock_filter> {
    let instruction = |code: u32, k: u32, jt, jf| sock_filter { code: code as u16, jt, jf, k };
    let load = |offset: usize| {
        instruction(BPF_LD | BPF_W | BPF_ABS, (offset - mem::offset_of!(Notification, number)) as u32, 0, 0)
    };
    let unless_equal_skip = |value: u32, count| instruction(BPF_JMP | BPF_JEQ | BPF_K, value, 0, count);
    let [allow, notify, fail] =
        [libc::SECCOMP_RET_ALLOW, RET_USER_NOTIF, libc::SECCOMP_RET_ERRNO | libc::ENOSYS as u32]
            .map(|action| instruction(BPF_RET | BPF_K, action, 0, 0));
    let mut program = vec![
        load(mem::offset_of!(Notification, architecture)),
        instruction(BPF_JMP | BPF_JEQ | BPF_K, ARCHITECTURE, 1, 0),
        notify,
        load(mem::offset_of!(Notification, number)),
    ];
    program.extend(HIDDEN.iter().flat_map(|number| [unless_equal_skip(*number as u32, 1), fail]));
    for (number, signature) in signatures::watched_system_calls() {
        let flags = match signature {
            Signature::Open => 1,
            Signature::Openat => 2,
            _ => {
                program.extend([unless_equal_skip(number as u32, 1), notify]);
                continue;
            }
        };
        let load_flags = load(mem::offset_of!(Notification, arguments) + flags * size_of::<usize>());
        let unless_writing_skip = instruction(BPF_JMP | BPF_JSET | BPF_K, WRITING_FLAGS as u32, 0, 1);
        program.extend([unless_equal_skip(number as u32, 4), load_flags, unless_writing_skip, notify, allow]);
    }
    program.push(allow);
    program
}

/// Returns the listener.
fn install_filter() -> io::Result<i32> {
    let mut filter = filter();
    let program = libc::sock_fprog { len: filter.len() as u16, filter: filter.as_mut_ptr() };
    let install = |flags: usize| {
        // SAFETY: the call only reads the program.
        let listener = unsafe { libc::syscall(libc::SYS_seccomp, SET_MODE_FILTER, flags, &raw const program) };
        if listener < 0 { Err(io::Error::last_os_error()) } else { Ok(listener as i32) }
    };
    // SAFETY: the call takes no pointer. Without this setting, only root may install a filter.
    unsafe { libc::prctl(libc::PR_SET_NO_NEW_PRIVS, 1_usize, 0_usize, 0_usize, 0_usize) };
    // The optional flag keeps a signal from interrupting a call that is being judged. It needs Linux 5.19.
    let flags = FLAG_NEW_LISTENER | FLAG_SPEC_ALLOW;
    install(flags | FLAG_WAIT_KILLABLE_RECV).inspect(|_| DEFERS_SIGNALS.store(true, SeqCst)).or_else(|_| install(flags))
}

/// Whether a call waits at the `listener` within this many `milliseconds`. A negative number stands for no limit.
fn await_call(listener: i32, milliseconds: i32) -> bool {
    let mut wanted = libc::pollfd { fd: listener, events: libc::POLLIN, revents: 0 };
    // SAFETY: the call gets one entry.
    while unsafe { libc::poll(&raw mut wanted, 1, milliseconds) } < 0 && errno() == libc::EINTR {}
    wanted.revents & libc::POLLIN != 0
}

impl Supervisor {
    fn start(&'static self) -> io::Result<()> {
        extern "C" fn run(supervisor: *mut c_void) -> *mut c_void {
            exempt_thread();
            // SAFETY: the argument points to a leaked `Supervisor`.
            unsafe { &*supervisor.cast::<Supervisor>() }.serve();
            ptr::null_mut()
        }
        // SAFETY: the calls write only locals. The new thread has all signals blocked, so no handler of the program runs on it.
        let error = unsafe {
            let (mut all, mut before, mut thread) = (mem::zeroed(), mem::zeroed(), 0);
            libc::sigfillset(&raw mut all);
            libc::pthread_sigmask(libc::SIG_SETMASK, &raw const all, &raw mut before);
            let error = libc::pthread_create(&raw mut thread, ptr::null(), run, ptr::from_ref(self).cast_mut().cast());
            libc::pthread_sigmask(libc::SIG_SETMASK, &raw const before, ptr::null_mut());
            error
        };
        if error == 0 { Ok(()) } else { Err(io::Error::from_raw_os_error(error)) }
    }

    fn serve(&self) {
        let Some((listener, judge)) = self.listener.wait().zip(judge()) else { return };
        while await_call(listener, -1) {
            self.progress.fetch_add(1, SeqCst);
            let mut call = Notification::default();
            // SAFETY: the call writes one notification. It fails if a signal has interrupted the child in the meantime.
            if unsafe { libc::ioctl(listener, IOCTL_RECEIVE, &raw mut call) } == 0 {
                let (error, flags) = match call.check(judge) {
                    Ok(()) => (0, RESPONSE_CONTINUE),
                    Err(Denial::Error(errno)) => (-errno, 0),
                    Err(denial) => {
                        deny(denial);
                        // SAFETY: the call has no preconditions. Without a listener, every filtered call of a child fails.
                        unsafe { libc::_exit(0) }
                    }
                };
                let (response, is_stopped) = (Response { id: call.id, value: 0, error, flags }, call.stop_slow_child());
                // SAFETY: the call reads one response.
                unsafe { libc::ioctl(listener, IOCTL_SEND, &raw const response) };
                if is_stopped {
                    slow_child::await_start(call.thread);
                }
            }
            self.progress.fetch_add(1, SeqCst);
        }
    }
}

impl Notification {
    fn check(&self, judge: &Judge) -> Result<(), Denial> {
        // SAFETY: signal 0 only asks whether the thread belongs to this process.
        let is_own = unsafe { libc::syscall(libc::SYS_tgkill, std::process::id(), self.thread, 0) } == 0;
        if is_own && !landlock::allows_too_much(&judge.places) {
            return Ok(());
        }
        let signature = signatures::of_system_call(self.number.into()).filter(|_| self.architecture == ARCHITECTURE);
        for operand in signature.ok_or_else(unreadable)?.operands(&self.arguments).into_iter().flatten() {
            let path = match operand.name {
                // An execution changes no file, so one that cannot be checked may go on.
                Name::Path(index) if !operand.access.may_change() => {
                    self.read_string(self.arguments[index]).unwrap_or_default()
                }
                Name::Path(index) if self.arguments[index] != 0 => self.read_string(self.arguments[index])?,
                Name::Socket(index) => {
                    let size = (self.arguments[index + 1] as u32 as usize).min(size_of::<libc::sockaddr_un>());
                    socket_path(&self.read(self.arguments[index], size)?).unwrap_or_default().to_vec()
                }
                Name::Path(_) | Name::Descriptor => Vec::new(),
            };
            let name = (operand.directory, &*path);
            match () {
                () if path.is_empty() && operand.directory == libc::AT_FDCWD => {}
                () if !is_own => judge.check_child(self.thread, name, operand.access)?,
                () if judge.allows_system_call(self.thread, name, operand.access) => {}
                // The call has passed no wrapper. It fails as it would under a narrower rule of Landlock.
                () => return Err(Denial::Error(libc::EACCES)),
            }
        }
        Ok(())
    }

    /// Returns whether this call starts a child that the schedule delays, and has stopped that child.
    fn stop_slow_child(&self) -> bool {
        let read = |address, length| self.read(address, length).ok();
        c_long::from(self.number) == libc::SYS_execve
            && DEFERS_SIGNALS.load(SeqCst)
            && self.read_string(self.arguments[0]).is_ok_and(|path| slow_child::stop(self.thread, &path, read))
    }

    fn read(&self, address: usize, length: usize) -> Result<Vec<u8>, Denial> {
        let mut bytes = vec![0_u8; length];
        let local = libc::iovec { iov_base: bytes.as_mut_ptr().cast(), iov_len: length };
        let remote = libc::iovec { iov_base: ptr::without_provenance_mut(address), iov_len: length };
        // SAFETY: the call writes no more than `bytes` holds.
        match unsafe { libc::process_vm_readv(self.thread as i32, &raw const local, 1, &raw const remote, 1, 0) } {
            0.. => Ok(bytes),
            _ if matches!(errno(), libc::EFAULT | libc::ESRCH) => Err(Denial::Error(libc::EFAULT)),
            _ => Err(unreadable()),
        }
    }

    fn read_string(&self, start: usize) -> Result<Vec<u8>, Denial> {
        let mut bytes = Vec::new();
        while bytes.len() < libc::PATH_MAX as usize {
            let address = start.wrapping_add(bytes.len());
            bytes.extend(self.read(address, PIECE_BYTES - address % PIECE_BYTES)?);
            if let Some(end) = bytes.iter().position(|byte| *byte == 0) {
                bytes.truncate(end);
                return Ok(bytes);
            }
        }
        Err(Denial::Error(libc::ENAMETOOLONG))
    }
}

/// The denial of a call that the supervisor cannot judge, such as one of a 32-bit program or of a process that forbids debugging.
fn unreadable() -> Denial {
    Denial::Unsafe(format!(
        "a child process may change a file that cannot be checked; to allow that, add \"/\" to the {SETTING}"
    ))
}
