//! The binary of the tests in `tests.rs`. Each command uses one thing that a process has for itself.

use std::{
    cell::Cell,
    env,
    fs::{self, File},
    io::{self, BufRead as _, Write as _},
    mem,
    os::{fd::AsRawFd as _, unix::process::parent_id},
    process::{self, Command},
    ptr,
    sync::atomic::{AtomicU32, Ordering::SeqCst},
    thread,
};

static STARTS: AtomicU32 = AtomicU32::new(7);
static mut PLAIN: u32 = 0;

thread_local! {
    /// Larger than all thread-locals of the test binary.
    static LARGE: Cell<[u8; 3000]> = const { Cell::new([1; 3000]) };
}

fn main() {
    let words: Vec<String> = env::args().skip(1).collect();
    match words.iter().map(String::as_str).collect::<Vec<_>>()[..] {
        ["statics"] => {
            let sum = || LARGE.replace([0; 3000]).iter().map(|byte| u32::from(*byte)).sum::<u32>();
            println!("{} {} {} {}", STARTS.fetch_add(1, SeqCst), sum(), sum(), thread::spawn(sum).join().unwrap());
        }
        ["surroundings", parent] => surroundings(parent),
        ["exit", code] => thread::spawn({
            let code = code.parse().unwrap();
            move || process::exit(code)
        })
        .join()
        .unwrap(),
        ["atexit"] => {
            extern "C" fn last_words() {
                eprint!("last");
            }
            unsafe { libc::atexit(last_words) };
            print!("unfinished line");
        }
        ["abort"] => process::abort(),
        ["panic"] => panic!("{}", "a long message ".repeat(50)),
        ["catch"] => println!("{}", std::panic::catch_unwind(|| panic!("caught")).is_err()),
        ["flood"] => {
            unsafe { libc::signal(libc::SIGPIPE, libc::SIG_DFL) };
            while writeln!(io::stdout(), "{}", "x".repeat(4000)).is_ok() {}
        }
        ["handle"] => handle_signal(),
        ["count-signals"] => count_signals(),
        ["mask", path] => write_under_mask(path),
        ["look", way, path] => process::exit(i32::from(!is_there(way, path))),
        ["print", path] => print!("{}", fs::read_to_string(path).unwrap()),
        ["greet", fd] => assert_eq!(unsafe { libc::write(fd.parse().unwrap(), c"hi".as_ptr().cast(), 2) }, 2),
        ["zone"] => print!("{}", unsafe { *libc::localtime_r(&0, &mut mem::zeroed()) }.tm_gmtoff),
        ["usage"] => assert_eq!(unsafe { libc::getrusage(libc::RUSAGE_SELF, &mut mem::zeroed()) }, 0),
        ["by-number"] => assert_eq!(unsafe { libc::syscall(libc::SYS_tgkill, process::id(), process::id(), 0) }, 0),
        ["semaphore", path, action] => use_semaphore(path, action),
        ["obey", path] => obey(path),
        ["add", path] => fs::write(path, fs::read_to_string(path).unwrap() + "x").unwrap(),
        ["replace", path] => {
            let (text, scratch) = (fs::read_to_string(path).unwrap() + "x", format!("{path}.{}", process::id()));
            fs::write(&scratch, text).unwrap();
            fs::set_permissions(&scratch, fs::metadata(path).unwrap().permissions()).unwrap();
            fs::rename(scratch, path).unwrap();
        }
        ["shelve", name] => {
            let place = format!("shelf/{name}");
            if !fs::exists(name).unwrap() {
                process::exit(3);
            } else if fs::rename(name, &place).is_err() {
                _ = fs::remove_dir_all(place);
                process::exit(if name == "memo" { 4 } else { 3 });
            }
        }
        ["data-race"] => thread::scope(|scope| (0..2).for_each(|_| _ = scope.spawn(|| unsafe { PLAIN += 1 }))),
        ["fork"] => unsafe {
            if libc::fork() == 0 {
                libc::_exit(0);
            }
            libc::wait(ptr::null_mut());
        },
        ["connect"] => assert!(std::net::TcpStream::connect("127.0.0.1:1").is_err()),
        ["call", address] => std::net::TcpStream::connect(address).unwrap().write_all(b"hello").unwrap(),
        _ => process::exit(2),
    }
}

fn surroundings(parent: &str) {
    unsafe {
        env::set_var("ADDED", "1");
        libc::umask(0o077);
    }
    env::set_current_dir("below").unwrap();
    fs::write("private", "").unwrap();
    let name = env::current_exe().unwrap().file_name().unwrap().to_owned();
    println!("{} {name:?} {}", process::id(), parent_id().to_string() == parent);
    Command::new("/bin/sh").args(["-c", "echo $GIVEN $ADDED *"]).status().unwrap();
}

/// Says when it is ready, and then when `SIGTERM` has come.
/// Makes the wait that each line names, and prints its result and the number of signals so far.
fn count_signals() {
    static SIGNALS: AtomicU32 = AtomicU32::new(0);
    extern "C" fn count(_: i32) {
        SIGNALS.fetch_add(1, SeqCst);
    }
    unsafe { libc::signal(libc::SIGUSR1, count as *const () as usize) };
    println!("ready");
    for line in io::stdin().lines() {
        let result = match line.unwrap().as_str() {
            "poll" => unsafe { libc::poll(ptr::null_mut(), 0, -1) },
            "sleep" => unsafe { libc::usleep(u32::MAX) },
            _ => 0,
        };
        println!("{}", if result == 0 { SIGNALS.load(SeqCst) as i32 } else { -io::Error::last_os_error().raw_os_error().unwrap() });
    }
}

/// Blocks `SIGTERM` until it has read a line and written the file at `path`.
fn write_under_mask(path: &str) {
    let mut set = unsafe { mem::zeroed() };
    unsafe {
        libc::sigaddset(&mut set, libc::SIGTERM);
        libc::pthread_sigmask(libc::SIG_BLOCK, &set, ptr::null_mut());
    }
    println!("ready");
    fs::write(path, io::stdin().lines().next().unwrap().unwrap()).unwrap();
    unsafe { libc::sigprocmask(libc::SIG_UNBLOCK, &set, ptr::null_mut()) };
}

fn is_there(way: &str, path: &str) -> bool {
    let (name, options) = (std::ffi::CString::new(path).unwrap(), [0_u64; 3]);
    unsafe {
        match way {
            "stat" => libc::stat(name.as_ptr(), &mut mem::zeroed()) == 0,
            "access" => libc::access(name.as_ptr(), libc::F_OK) == 0,
            _ => libc::syscall(libc::SYS_openat2, libc::AT_FDCWD, name.as_ptr(), &options, size_of_val(&options)) >= 0,
        }
    }
}

fn use_semaphore(path: &str, action: &str) {
    let file = File::options().read(true).write(true).open(path).unwrap();
    unsafe {
        let access = libc::PROT_READ | libc::PROT_WRITE;
        let semaphore = libc::mmap(ptr::null_mut(), 4096, access, libc::MAP_SHARED, file.as_raw_fd(), 0).cast();
        match action {
            "init" => libc::sem_init(semaphore, 1, 0),
            "wait" => libc::sem_wait(semaphore),
            _ => libc::sem_post(semaphore),
        };
    }
}

fn handle_signal() {
    extern "C" fn handle(signal: i32) {
        unsafe { libc::_exit(signal) }
    }
    unsafe {
        libc::signal(libc::SIGTERM, handle as *const () as usize);
        libc::signal(libc::SIGINT, libc::SIG_IGN);
        // Under `nohup`, the process would inherit an ignored `SIGHUP`.
        libc::signal(libc::SIGHUP, libc::SIG_DFL);
    }
    println!("ready");
    loop {
        thread::park();
    }
}

/// Does what each line of the standard input says to the file at `path`, and prints the result.
fn obey(path: &str) {
    let file = File::options().read(true).write(true).open(path).unwrap();
    for line in io::stdin().lock().lines() {
        let line = line.unwrap();
        let (verb, start) = line.split_once(' ').map_or((&*line, 0), |(verb, start)| (verb, start.parse().unwrap()));
        let fcntl = |command, kind: i32| {
            let mut range = libc::flock { l_type: kind as i16, l_start: start, l_len: 10, ..unsafe { mem::zeroed() } };
            match unsafe { libc::fcntl(file.as_raw_fd(), command, &raw mut range) } {
                0 => range.l_pid,
                _ => -io::Error::last_os_error().raw_os_error().unwrap(),
            }
        };
        let result = match verb {
            "write" => fcntl(libc::F_SETLK, libc::F_WRLCK),
            "read" => fcntl(libc::F_SETLK, libc::F_RDLCK),
            "wait" => fcntl(libc::F_SETLKW, libc::F_WRLCK),
            "unlock" => fcntl(libc::F_SETLK, libc::F_UNLCK),
            "holder" => fcntl(libc::F_GETLK, libc::F_WRLCK),
            "reopen" => File::open(path).map_or(-1, |_| 0),
            _ => i32::from(file.try_lock().is_err()),
        };
        println!("{result}");
    }
}
