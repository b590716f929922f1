//! The start and the exit of a program, and the functions of libc that only programs see in another form.
//!
//! The loader binds a program's imports to these functions. The test and the shared libraries keep libc's own.

use super::{bindings, descriptors, signals};
use crate::{
    loader::Loader,
    machine::{
        errno::{fail, set_errno},
        frames,
    },
    real::{
        programs::Programs,
        surroundings::{Strings, items},
    },
    turns::{
        Sim,
        programs::{end_running, needs_real_process},
    },
    wire::{Kind, SOCKETS},
};
use libc::{c_char, c_void};
use std::{ffi::CStr, mem, ptr};

/// A constructor or `main`, with the arguments that glibc passes.
type Entry = extern "C" fn(i32, Strings, Strings) -> i32;

/// The simulator, for a thread of a program. Only such a thread calls the functions of this file.
fn sim() -> Sim {
    Sim::enter().expect("a program runs inside the simulation")
}

/// The body of a program's first thread. `arguments` is its `argv`.
pub(super) extern "C" fn run_main(arguments: *mut c_void) -> *mut c_void {
    let (image, environment) =
        sim().programs.child().and_then(|it| Some((it.image?, it.surroundings.environment))).expect("a program");
    let arguments: Strings = arguments.cast();
    // SAFETY: the loader has prepared the image for this program, and these are its entry points.
    unsafe {
        let call =
            |address| mem::transmute::<usize, Entry>(address)(items(arguments).count() as i32, arguments, environment);
        image.constructors_and_destructors()[0].iter().for_each(|address| _ = call(*address));
        exit(call(image.base + image.executable.layout.main))
    }
}

/// # Safety
/// As for libc's function.
unsafe extern "C" fn exit(code: i32) -> ! {
    // glibc first drops the thread-locals of the calling thread.
    let drop_thread_locals = libc::dlsym(libc::RTLD_DEFAULT, c"__call_tls_dtors".as_ptr());
    mem::transmute::<*mut c_void, Option<extern "C" fn()>>(drop_thread_locals).inspect(|function| function());
    let next_handler = || sim().programs.child()?.resources.exit_handlers.pop();
    while let Some((handler, argument)) = next_handler() {
        mem::transmute::<usize, extern "C" fn(usize)>(handler)(argument);
    }
    let image = sim().programs.child().and_then(|it| it.image);
    for destructor in image.iter().flat_map(|it| it.constructors_and_destructors()[1].iter().rev()) {
        mem::transmute::<usize, extern "C" fn()>(*destructor)();
    }
    libc::fflush(ptr::null_mut());
    exit_at_once(code)
}

extern "C" fn exit_at_once(code: i32) -> ! {
    let (mut sim, site) = (sim(), frames::site());
    // The exit races with the program's other threads, whose further steps it prevents. After `main` there is no caller to name.
    let site = if site.caller == 0 { sim.scheduler.me().site } else { site };
    sim.point(Kind::End, Some(site), SOCKETS);
    let program = sim.programs.running;
    signals::race_with_ready_threads(&mut sim, program);
    end_running(&mut sim, (code & 0xff) << 8, (code != 0).then(|| format!("exits with code {}", code & 0xff)))
}

extern "C" fn abort() -> ! {
    signals::abort(&mut sim())
}

extern "C" fn add_exit_handler(handler: usize, argument: usize) -> i32 {
    sim().programs.child().into_iter().for_each(|it| it.resources.exit_handlers.push((handler, argument)));
    0
}

extern "C" fn getppid() -> i32 {
    let sim = sim();
    let parent = sim.programs.all[sim.programs.running].parent;
    if sim.programs.all[parent].status.is_some() { 1 } else { Programs::id(parent) }
}

extern "C" fn setsid() -> i32 {
    let sim = sim();
    let me = sim.programs.running;
    if mem::replace(&mut sim.programs.all[me].group, me) == me { fail(libc::EPERM) } else { Programs::id(me) }
}

extern "C" fn raise(signal: i32) -> i32 {
    signals::raise(&mut sim(), signal)
}

/// # Safety
/// As for libc's function.
unsafe extern "C" fn pthread_sigmask(how: i32, new: *const libc::sigset_t, old: *mut libc::sigset_t) -> i32 {
    signals::change_mask(&mut sim(), how, new, old).err().unwrap_or(0)
}

/// # Safety
/// As for libc's function.
unsafe extern "C" fn sigprocmask(how: i32, new: *const libc::sigset_t, old: *mut libc::sigset_t) -> i32 {
    signals::change_mask(&mut sim(), how, new, old).map_or_else(fail, |()| 0)
}

/// # Safety
/// As for libc's function.
unsafe extern "C" fn prctl(option: i32, a2: usize, a3: usize, a4: usize, a5: usize) -> i32 {
    // Thread libraries and allocators use these, and do not depend on their effects.
    const HARMLESS: [i32; 5] =
        [libc::PR_SET_NAME, libc::PR_GET_NAME, libc::PR_SET_VMA, libc::PR_GET_THP_DISABLE, libc::PR_SET_THP_DISABLE];
    /// rustix reads the auxiliary vector with this option.
    const PR_GET_AUXV: i32 = 0x4155_5856;
    if !HARMLESS.contains(&option) && option != PR_GET_AUXV {
        needs_real_process(&mut sim(), &format!("calls `prctl` with the option {option}"));
    }
    libc::prctl(option, a2, a3, a4, a5)
}

/// A function that a program looks up while it runs is bound like an import.
///
/// # Safety
/// As for libc's function.
unsafe extern "C" fn dlsym(library: *mut c_void, name: *const c_char) -> usize {
    // For an executable, the next library is the first one.
    let usual = libc::dlsym(if library == libc::RTLD_NEXT { libc::RTLD_DEFAULT } else { library }, name);
    if usual.is_null() {
        0
    } else {
        address(sim().programs, &CStr::from_ptr(name).to_string_lossy(), usual.expose_provenance())
    }
}

extern "C" fn sigaction(
    signal: i32,
    new: Option<&libc::sigaction>,
    old: Option<&mut mem::MaybeUninit<libc::sigaction>>,
) -> i32 {
    let result = signals::exchange_action(&mut sim(), signal, new.copied());
    result.map_or_else(fail, |action| old.map_or(0, |old| (old.write(action), 0).1))
}

extern "C" fn signal(signal: i32, handler: usize) -> usize {
    // SAFETY: zeros are a valid action.
    let new = libc::sigaction { sa_sigaction: handler, sa_flags: libc::SA_RESTART, ..unsafe { mem::zeroed() } };
    let result = signals::exchange_action(&mut sim(), signal, Some(new));
    result.inspect_err(|errno| set_errno(*errno)).map_or(libc::SIG_ERR, |old| old.sa_sigaction)
}

/// # Safety
/// As for libc's function.
unsafe extern "C" fn pthread_key_create(
    key: *mut libc::pthread_key_t,
    destructor: Option<unsafe extern "C" fn(*mut c_void)>,
) -> i32 {
    let (sim, result) = (sim(), libc::pthread_key_create(key, destructor));
    sim.programs.child().into_iter().filter(|_| result == 0).for_each(|it| it.resources.keys.push(*key));
    result
}

/// # Safety
/// As for libc's function.
unsafe extern "C" fn pthread_key_delete(key: libc::pthread_key_t) -> i32 {
    sim().programs.child().into_iter().for_each(|it| it.resources.keys.retain(|known| *known != key));
    libc::pthread_key_delete(key)
}

/// glibc's own version would bypass `fcntl`.
extern "C" fn lockf(fd: i32, command: i32, length: i64) -> i32 {
    let (command, kind) = match command {
        libc::F_LOCK => (libc::F_SETLKW, libc::F_WRLCK),
        libc::F_TLOCK => (libc::F_SETLK, libc::F_WRLCK),
        libc::F_ULOCK => (libc::F_SETLK, libc::F_UNLCK),
        libc::F_TEST => (libc::F_GETLK, libc::F_RDLCK),
        _ => return fail(libc::EINVAL),
    };
    let mut range =
        libc::flock { l_type: kind as i16, l_whence: libc::SEEK_CUR as i16, l_start: 0, l_len: length, l_pid: 0 };
    // SAFETY: the range outlives the call.
    let result = unsafe { descriptors::fcntl(fd, command, (&raw mut range).expose_provenance()) };
    if result == 0 && command == libc::F_GETLK && i32::from(range.l_type) != libc::F_UNLCK {
        fail(libc::EACCES)
    } else {
        result
    }
}

extern "C" fn nothing() -> usize {
    0
}

/// The address that a program gets for the import with this `name`, whose `usual` address is 0 if no library has it.
pub(super) fn address(programs: &mut Programs, name: &str, usual: usize) -> usize {
    let function: *const () = match name {
        "exit" => exit as _,
        "_exit" | "_Exit" | "quick_exit" => exit_at_once as _,
        "abort" => abort as _,
        "__cxa_atexit" => add_exit_handler as _,
        "getppid" => getppid as _,
        "setsid" => setsid as _,
        "raise" => raise as _,
        "sigaction" => sigaction as _,
        "pthread_sigmask" => pthread_sigmask as _,
        "sigprocmask" => sigprocmask as _,
        "prctl" => prctl as _,
        "dlsym" => dlsym as _,
        "signal" | "bsd_signal" => signal as _,
        "pthread_key_create" => pthread_key_create as _,
        "pthread_key_delete" => pthread_key_delete as _,
        "lockf" | "lockf64" => lockf as _,
        "__cxa_finalize" | "__register_atfork" | "sigaltstack" => nothing as _,
        _ => return bindings::bind(programs, name, usual),
    };
    function as usize
}

// libgcc's unwinder asks this for each frame, and knows only the libraries that glibc has loaded. The last of the `bases` is the function.
wrap! {
    fn _Unwind_Find_FDE(_sim, instruction: usize, bases: *mut [usize; 3]) -> *const c_void where false => {
        ptr::null()
    } else {
        if let Some((function, entry)) = Loader::get().and_then(|it| it.image_at(instruction)?.unwind_entry(instruction)) {
            *bases = [0, 0, function];
            return entry;
        }
    }
}
