//! Takes over the test binary before its `main`, reads cargo-delay's requests to run a schedule, and writes the answers.
//! Start with this file, and then read `runner.rs`.
//!
//! `runner.rs` says why forking and reusing processes is sound. The other `unsafe` here sets up the process before the program
//! runs, and passes libc pointers to its own locals.
#![expect(unsafe_code, unsafe_op_in_unsafe_fn, reason = "see above")]
#![expect(clippy::cast_sign_loss, clippy::cast_possible_wrap, reason = "libc mixes signed and unsigned sizes")]

mod profile;
mod runner;
mod signals;
pub(crate) mod start;
mod watch;

use crate::{
    access::{ACCESS_ENV, Access, CONFINED_ENV},
    calls::{allocator, confined, wrap},
    history::labels::Functions,
    loader::{Loader, map_for_good},
    machine::{frames, gates, heap, processors, reuse, snapshot},
    places::{PLACES_ENV, Places, REPLIES_EXTENSION},
    real::{assembly, driver, guard},
    scheduler::{Scheduler, programs::TEST},
    turns::{Sim, programs, shared},
    wire::{
        ASSEMBLY_EXTENSION, End, FUNCTIONS_EXTENSION, Fact, Limits, MAP_ENV, OUTPUT_ENV, REQUEST_ENV,
        STATICS_EXTENSION, Schedule,
        executable::{EXECUTABLES_ENV, Executable},
        preload::{self, PRELOAD_ENV},
    },
};
use libc::c_char;
use runner::Server;
use std::{
    env,
    ffi::{CStr, OsStr},
    fs::{self, File},
    io::{self, BufRead as _, BufReader},
    mem,
    os::{
        fd::{AsFd as _, AsRawFd as _, IntoRawFd as _},
        unix::ffi::OsStrExt as _,
    },
    path::{Path, PathBuf},
};
use watch::Board;

#[used]
#[unsafe(link_section = ".init_array")]
static START: unsafe extern "C" fn(i32, *const *const c_char) = start;

/// glibc calls this when it loads the library.
///
/// # Safety
/// `arguments` is the `argv` of the process. No other thread uses the environment, which is assumed before `main`.
unsafe extern "C" fn start(_: i32, arguments: *const *const c_char) {
    allocator::prepare();
    let Some(map) = env::var_os(MAP_ENV) else { return };
    let result = match env::var_os(PRELOAD_ENV) {
        None => start_anew(arguments),
        Some(before) => {
            let preloaded = env::var_os("LD_PRELOAD").unwrap_or_default();
            if before.is_empty() {
                env::remove_var("LD_PRELOAD");
            } else {
                env::set_var("LD_PRELOAD", before);
            }
            env::remove_var(MAP_ENV);
            env::remove_var(PRELOAD_ENV);
            serve(&map, preloaded.as_bytes().split(|byte| *byte == b':').next().unwrap_or_default())
        }
    };
    if let Err(error) = result {
        eprintln!("the simulator cannot run: {error}");
        libc::_exit(1);
    }
}

/// A name of the `library` that can stand in `LD_PRELOAD`.
fn preloadable(library: &Path) -> io::Result<PathBuf> {
    if preload::can_be_listed(library) {
        return Ok(library.into());
    }
    // SAFETY: the call takes no pointer. Unlike the original, the copy stays open across `exec`.
    Ok(format!("/proc/{}/fd/{}", std::process::id(), unsafe { libc::dup(File::open(library)?.into_raw_fd()) }).into())
}

/// Executes the program again with this library before libc. That works alike with every linker, and reaches shared libraries too.
///
/// # Safety
/// `arguments` is the `argv` of the process. No other thread uses the environment, which is assumed before `main`.
unsafe fn start_anew(arguments: *const *const c_char) -> io::Result<()> {
    let mut library: libc::Dl_info = mem::zeroed();
    libc::dladdr(start as *const _, &raw mut library);
    let simulator = preloadable(OsStr::from_bytes(CStr::from_ptr(library.dli_fname).to_bytes()).as_ref())?;
    let padding = preload::padding(env::var_os(EXECUTABLES_ENV).as_deref().map(Path::new));
    for (name, value) in preload::variables(padding.as_deref().map(preloadable).transpose()?, simulator) {
        env::set_var(name, value);
    }
    // Addresses seed some hashers. A container may forbid this; then they are equal within one search only.
    libc::personality((libc::personality(0xffff_ffff) | libc::ADDR_NO_RANDOMIZE) as u64);
    let program = std::ffi::CString::new(env::current_exe()?.as_os_str().as_bytes())?;
    libc::execv(program.as_ptr(), arguments);
    Err(io::Error::last_os_error())
}

fn parse(request: &str) -> io::Result<(Schedule, Limits)> {
    Schedule::from_request(request).ok_or_else(|| io::ErrorKind::InvalidData.into())
}

/// Reads the list of the workspace's executables, if there is one, and returns those executables.
///
/// # Safety
/// The caller is the main thread, before `main`.
unsafe fn prepare_loader(padding: &[u8]) -> io::Result<&'static [Executable]> {
    let Some(list) = env::var_os(EXECUTABLES_ENV) else { return Ok(&[]) };
    env::remove_var(EXECUTABLES_ENV);
    let executables = Executable::parse_list(&fs::read_to_string(list)?).ok_or(io::ErrorKind::InvalidData)?;
    let loader = Loader::new(executables, &frames::image(), padding);
    frames::set_program_maps(loader.arena.start, files_of(&loader.executables, Executable::CODE_MAP));
    Ok(&loader.executables)
}

/// For each of the `executables`, its first site and its file with this `name`. One that cannot be loaded has no such file.
fn files_of(executables: &[Executable], name: &str) -> Vec<(u32, &'static [u8])> {
    executables.iter().map(|it| (it.origin.first_site, map_for_good(&it.file(name)).unwrap_or_default())).collect()
}

fn read_functions(map: &Path, executables: &[Executable]) -> io::Result<&'static Functions> {
    let has_map = !map.as_os_str().is_empty();
    let of_test = has_map.then(|| map_for_good(&map.with_extension(FUNCTIONS_EXTENSION))).transpose()?;
    let lists = [vec![(0, of_test.unwrap_or_default())], files_of(executables, Executable::FUNCTIONS)].concat();
    Ok(Box::leak(Box::new(Functions::new(lists))))
}

fn access() -> Access {
    let text = env::var_os(ACCESS_ENV).and_then(|path| fs::read_to_string(path).ok());
    text.as_deref().and_then(Access::parse).unwrap_or_default()
}

/// Returns at the start of each execution. `padding` is the name under which the loader's padding library was preloaded.
///
/// # Safety
/// The caller is the main thread, before `main`.
unsafe fn serve(map: &OsStr, padding: &[u8]) -> io::Result<()> {
    let refusal_file = env::var_os(CONFINED_ENV);
    if let Some(file) = env::var_os(PLACES_ENV) {
        guard::install(Places::parse(&fs::read(file)?).ok_or(io::ErrorKind::InvalidData)?, refusal_file.is_none())?;
    }
    if let Some(refusal_file) = refusal_file {
        driver::connect_to(
            File::options().append(true).open(Path::new(&refusal_file).with_extension(REPLIES_EXTENSION))?,
        );
        confined::begin(access(), refusal_file.into());
        guard::begin();
        return Ok(());
    }
    // A fast build has no map.
    frames::set_map(if map.is_empty() { Vec::new() } else { fs::read(map)? });
    let functions = read_functions(map.as_ref(), prepare_loader(padding)?)?;
    shared::set_statics(map_for_good(&Path::new(map).with_extension(STATICS_EXTENSION)).unwrap_or_default());
    // A snapshot relies on one arena, since it checks only the total size of the mappings. Threads take turns, so one is enough.
    libc::mallopt(libc::M_ARENA_MAX, 1);
    signals::catch();
    if let Ok(request) = env::var(REQUEST_ENV) {
        guard::begin();
        return parse(&request)
            .map(|(schedule, limits)| Sim::start(Scheduler::new(schedule, limits, functions), access()));
    }
    let output = env::var_os(OUTPUT_ENV).unwrap_or_default();
    let replies = driver::connect()?;
    // This stays open for the next execution.
    let requests = &*Box::leak(Box::new(File::from(io::stdin().as_fd().try_clone_to_owned()?)));
    libc::dup2(File::options().read(true).write(true).open("/dev/null")?.as_raw_fd(), 0);
    libc::setrlimit(libc::RLIMIT_CORE, &mem::zeroed());
    // This is the simulator's own std. It panics when it runs out of threads or descriptors, which is not the test's fault.
    std::panic::set_hook(Box::new(|panic| {
        driver::tell_end(
            End::Unsupported,
            &format!("the simulator has failed: {}", panic.to_string().replace('\n', " ")),
        );
    }));
    // std does this before `main`. A runner that has changed its signals is not used again.
    libc::signal(libc::SIGPIPE, libc::SIG_IGN);
    assembly::read(&fs::read_to_string(Path::new(map).with_extension(ASSEMBLY_EXTENSION)).unwrap_or_default());
    profile::prepare();
    wrap::find_all();
    frames::remember_main_stack();
    let board = Board::new()?;
    let server = start::SERVER.get_or_init(|| Server { requests, replies, board });
    server.serve();
    heap::begin_execution();
    let (schedule, limits) = next_request(server)?;
    begin(Scheduler::new(schedule, limits, functions), &output)
}

/// Ends this process if there is no further request, or if cargo-delay asks for a new process with an empty line.
fn next_request(&Server { requests, board, .. }: &Server) -> io::Result<(Schedule, Limits)> {
    let mut line = String::new();
    // cargo-delay waits for each answer, so the buffer holds no more than this line.
    let request = BufReader::new(requests).read_line(&mut line).and_then(|_| parse(&line));
    board.begin(request.as_ref().ok().map(|(_, limits)| *limits));
    if line.is_empty() {
        board.close();
    }
    if line.trim_end().is_empty() {
        board.set_has_start(false);
        // SAFETY: it has no preconditions.
        unsafe { libc::_exit(0) };
    }
    request
}

/// # Safety
/// The program has not begun to run, so nothing else owns the standard output and error, which this replaces.
unsafe fn begin(mut scheduler: Scheduler, output: &OsStr) -> io::Result<()> {
    let (output, access) =
        (scheduler.limits.is_narrated.then(|| File::options().write(true).open(output)).transpose()?, access());
    for fd in [libc::STDOUT_FILENO, libc::STDERR_FILENO] {
        libc::dup2(output.as_ref().map_or(0, File::as_raw_fd), fd);
    }
    // A server has to see the connections close before its `reset` command runs.
    if output.is_some() || !access.open.is_empty() {
        snapshot::spend();
    }
    if scheduler.limits.is_profiled {
        profile::set_running(true);
    }
    if scheduler.limits.keeps_start {
        snapshot::use_huge_pages();
    }
    if assembly::set_traps(scheduler.schedule.settings.checks_memory()).is_err() {
        // Without traps, any of those instructions may run.
        scheduler.facts.set_once(Fact::RunsAssembly, &assembly::place(None).unwrap_or_default().to_owned());
    }
    drop(output);
    guard::begin();
    if !gates::are_coroutines() {
        processors::bind_to_one();
    }
    on_exit(at_exit, 0);
    Sim::start(scheduler, access);
    Ok(())
}

unsafe extern "C" {
    /// glibc's `atexit` for handlers that need the status.
    fn on_exit(handler: unsafe extern "C" fn(i32, usize), argument: usize) -> i32;
}

/// # Safety
/// Only `exit` calls this, on the thread that has the turn.
unsafe extern "C" fn at_exit(status: i32, _: usize) {
    // The simulator stays entered, so that the runner's own calls go to libc.
    if let Some(mut sim) = Sim::enter() {
        if sim.scheduler.me().program != TEST {
            programs::needs_real_process(&mut sim, "exits through a library");
        }
        if sim.scheduler.limits.is_profiled {
            profile::set_running(false);
        }
        sim.answer();
        if status == 0 {
            reuse::go_on();
        }
    }
}
