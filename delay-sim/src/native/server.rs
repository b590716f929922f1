//! Forks the test binary once for each schedule, before its `main`.
//!
//! So each execution begins with fresh statics and thread-locals, and one that deadlocks or aborts costs nothing more.

use super::{frames, turns::Sim};
use crate::{
    model::Model,
    wire::{Fact, MAP_ENV, OUTPUT_ENV, Reply, Schedule},
};
use std::{
    env,
    ffi::{OsStr, c_char},
    fs::{self, File},
    io::{self, BufRead as _, BufReader, BufWriter, Write as _},
    mem,
    os::fd::{AsFd as _, AsRawFd as _},
    sync::OnceLock,
};

static REPLIES: OnceLock<File> = OnceLock::new();

#[used]
#[unsafe(link_section = ".init_array")]
static START: unsafe extern "C" fn(i32, *const *const c_char) = start;

/// glibc calls this while the process has one thread, which makes `fork` and changing the environment sound.
unsafe extern "C" fn start(_: i32, arguments: *const *const c_char) {
    let (Some(map), Some(output)) = (env::var_os(MAP_ENV), env::var_os(OUTPUT_ENV)) else { return };
    // Addresses seed some hashers. A container may forbid this; then they are equal within one search only.
    let persona = libc::personality(0xffff_ffff);
    if persona & libc::ADDR_NO_RANDOMIZE == 0 && libc::personality((persona | libc::ADDR_NO_RANDOMIZE) as u64) >= 0 {
        libc::execv(c"/proc/self/exe".as_ptr(), arguments);
    }
    env::remove_var(MAP_ENV);
    if let Err(error) = serve(&map, &output) {
        eprintln!("the simulator cannot run: {error}");
        libc::_exit(1);
    }
}

/// Returns in each child.
unsafe fn serve(map: &OsStr, output: &OsStr) -> io::Result<()> {
    frames::set_map(fs::read(map)?);
    let replies = File::from(io::stdout().as_fd().try_clone_to_owned()?);
    let mut replies = REPLIES.get_or_init(|| replies);
    let mut requests = BufReader::new(File::from(io::stdin().as_fd().try_clone_to_owned()?));
    libc::dup2(File::open("/dev/null")?.as_raw_fd(), 0);
    // Threads take turns, so more arenas would only cost page faults.
    libc::mallopt(libc::M_ARENA_MAX, 1);
    libc::setrlimit(libc::RLIMIT_CORE, &mem::zeroed());
    let mut line = String::new();
    while requests.read_line(&mut line)? > 0 {
        let mut status = 0;
        match libc::fork() {
            -1 => return Err(io::Error::last_os_error()),
            0 => return begin(&line, output),
            child => libc::waitpid(child, &raw mut status, 0),
        };
        // A child that was killed may have left half a line.
        replies.write_all(format!("\n{}\n", Reply::Exit(status)).as_bytes())?;
        line.clear();
    }
    libc::_exit(0)
}

unsafe fn begin(request: &str, output: &OsStr) -> io::Result<()> {
    extern "C" fn at_exit() {
        if let Some(mut sim) = Sim::enter() {
            reply(&mut sim.model);
        }
    }
    extern "C" fn at_abort(_: i32) {
        at_exit();
    }
    let (schedule, limits) = Schedule::from_request(request).ok_or(io::ErrorKind::InvalidData)?;
    let output = File::options().write(true).open(output)?;
    libc::dup2(output.as_raw_fd(), 1);
    libc::dup2(output.as_raw_fd(), 2);
    libc::prctl(libc::PR_SET_PDEATHSIG, libc::SIGKILL);
    libc::alarm(limits.seconds);
    // Handing a turn to another processor takes ten times as long.
    let mut processors = mem::zeroed();
    libc::CPU_SET(libc::sched_getcpu().max(0) as usize, &mut processors);
    libc::sched_setaffinity(0, size_of_val(&processors), &raw const processors);
    // This is the simulator's own std. It panics when it runs out of threads or descriptors, which is not the test's fault.
    std::panic::set_hook(Box::new(|panic| {
        let why = format!(
            "the simulator has failed: {}",
            panic.payload().downcast_ref::<String>().map_or("a bug in delay", String::as_str)
        );
        let _ = REPLIES.get().map(|mut replies| writeln!(replies, "\n{}", Reply::Fact(Fact::Unsupported, why)));
    }));
    libc::atexit(at_exit);
    libc::signal(libc::SIGABRT, at_abort as *const () as usize);
    Sim::start(Model::new(schedule, limits));
    Ok(())
}

pub(super) fn reply(model: &mut Model) {
    let Some(file) = REPLIES.get() else { return };
    let mut out = BufWriter::with_capacity(1 << 15, file);
    // If the search is gone, nobody needs the answer.
    let _ = model.replies().iter().try_for_each(|reply| writeln!(out, "{reply}"));
}
