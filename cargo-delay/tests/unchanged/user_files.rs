//! Tests that change the user's files: below `files` in their package, and in their home directory.
#![cfg(test)]

use std::{
    env,
    ffi::{CString, c_char, c_void},
    fs::{self, File},
    io::{self, Write as _},
    os::{
        fd::AsRawFd as _,
        unix::{
            fs::{MetadataExt as _, PermissionsExt as _, symlink},
            net::{UnixDatagram, UnixListener, UnixStream},
        },
    },
    path::{Path, PathBuf},
    process::{Command, Stdio},
    sync::{
        Mutex,
        atomic::{AtomicU32, Ordering::SeqCst},
    },
    thread,
    time::UNIX_EPOCH,
};

const PATHS: [&str; 10] = ["a", "b", "c", "d", "d/a", "d/b", "d/e", "d/e/a", "link/a", "d/e/../../twin"];
const CALLS: u64 = 60;

/// The kinds of call that start a child. The others are numbered from 0.
const READING_CHILD: u64 = 21;
const WRITING_CHILD: u64 = 22;

unsafe extern "C" {
    fn fopen(path: *const c_char, mode: *const c_char) -> *mut c_void;
    fn fputs(text: *const c_char, stream: *mut c_void) -> i32;
    fn fclose(stream: *mut c_void) -> i32;
    fn mkstemp(template: *mut c_char) -> i32;
    fn shm_open(name: *const c_char, flags: i32, mode: u32) -> i32;
    fn system(command: *const c_char) -> i32;
    fn alarm(seconds: u32) -> u32;
    fn mmap(address: usize, length: usize, protection: i32, flags: i32, fd: i32, offset: i64) -> *mut u8;
}

#[link(name = "libsqlite3.so.0", modifiers = "+verbatim")]
unsafe extern "C" {
    fn sqlite3_open(path: *const c_char, database: *mut usize) -> i32;
    fn sqlite3_exec(database: usize, statements: *const c_char, callback: usize, argument: usize, error: usize) -> i32;
    fn sqlite3_close(database: usize) -> i32;
}

fn c_string(path: &Path) -> CString {
    CString::new(path.as_os_str().as_encoded_bytes()).unwrap()
}

fn home(name: &str) -> PathBuf {
    env::home_dir().unwrap().join(name)
}

fn append(path: &Path, text: &str) -> io::Result<File> {
    let mut file = File::options().append(true).open(path)?;
    file.write_all(text.as_bytes()).map(|()| file)
}

/// A run outside the simulator has to be complete, so its threads take turns.
fn both(first: impl FnOnce() + Send, second: impl FnOnce() + Send) {
    thread::scope(|scope| {
        let first = scope.spawn(first);
        if ["CARGO_DELAY_SIM_CONFINED", "RECORD"].iter().any(|name| env::var_os(name).is_some()) {
            first.join().unwrap();
        }
        scope.spawn(second);
    });
}

fn loses_an_update() -> bool {
    let count = AtomicU32::new(0);
    let add = || count.store(count.load(SeqCst) + 1, SeqCst);
    both(add, add);
    count.into_inner() == 1
}

fn may_deadlock() {
    let (a, b) = (Mutex::new(()), Mutex::new(()));
    both(|| drop((a.lock(), b.lock())), || drop((b.lock(), a.lock())));
}

fn append_with_libc(path: &Path) -> io::Result<()> {
    // SAFETY: the strings end in a zero byte, and the stream is open until `fclose`.
    unsafe {
        let stream = fopen(c_string(path).as_ptr(), c"a".as_ptr());
        if stream.is_null() {
            return Err(io::Error::last_os_error());
        }
        fputs(c"libc".as_ptr(), stream);
        fclose(stream);
    }
    Ok(())
}

fn bind_and_connect(path: &Path) -> io::Result<()> {
    let listener = UnixListener::bind(path)?;
    UnixStream::connect(path).and_then(|_| fs::remove_file(path))?;
    drop(listener);
    let receiver = UnixDatagram::bind(path)?;
    UnixDatagram::unbound()?.send_to(b"!", path).and_then(|_| receiver.recv(&mut [0])).and_then(|_| fs::remove_file(path))
}

fn write_in_directory(path: &Path) -> io::Result<PathBuf> {
    let before = env::current_dir()?;
    env::set_current_dir(path)?;
    let (inside, written) = (env::current_dir(), fs::write("a", "inside"));
    env::set_current_dir(before).and(written).and(inside)
}

/// Makes one call, and returns what the test can see of its result.
fn call(kind: u64, path: &Path, other: &Path) -> io::Result<String> {
    let done = |()| String::new();
    match kind {
        0 => fs::write(path, "written").map(done),
        1 => append(path, "+").map(|_| String::new()),
        2 => fs::remove_file(path).map(done),
        3 => fs::create_dir(path).map(done),
        4 => fs::remove_dir_all(path).map(done),
        5 | 6 => fs::rename(path, other).map(done),
        7 => fs::copy(path, other).map(|bytes| bytes.to_string()),
        8 => fs::set_permissions(path, fs::Permissions::from_mode(0o750)).map(done),
        9 => File::options().write(true).open(path)?.set_len(1).map(done),
        10 => File::open(path)?.set_modified(UNIX_EPOCH).map(done),
        11 => symlink("b", path).map(done),
        12 => symlink(env::current_dir()?.join(other), path).map(done),
        13 => fs::hard_link(other, path).map(done),
        14 => bind_and_connect(path).map(done),
        15 => append_with_libc(path).map(done),
        16 => write_in_directory(path).map(|it| it.display().to_string()),
        17 => path.canonicalize().map(|it| it.display().to_string()),
        18 => fs::read_to_string(path),
        19 => File::options().append(true).create(true).open(path)?.write_all(b"line").map(done),
        20 => fs::remove_dir(path).map(done),
        READING_CHILD => Ok(String::from_utf8(Command::new("cat").arg(path).output()?.stdout).unwrap()),
        _ => {
            let mut shell = Command::new("sh");
            Ok(shell.args(["-c", r#"mv -f "$0" "$1"; echo child >"$0""#]).args([path, other]).output()?.status.to_string())
        }
    }
}

fn list(path: &Path, lines: &mut Vec<String>) {
    let metadata = path.symlink_metadata().unwrap();
    let (links, contents) = (metadata.is_file().then(|| metadata.nlink()), metadata.is_file().then(|| fs::read(path).ok()));
    lines.push(format!("{} {:o} {links:?} {contents:?} {:?}", path.display(), metadata.mode(), path.read_link().ok()));
    if metadata.is_dir() {
        let mut entries: Vec<PathBuf> = fs::read_dir(path).unwrap().map(|entry| entry.unwrap().path()).collect();
        entries.sort();
        entries.iter().for_each(|entry| list(entry, lines));
    }
}

/// Adds a byte to a file in the run's temporary directory, which is real. So its length tells how many executions have begun.
fn count_execution() {
    if env::var_os("RECORD").is_none() {
        File::options().append(true).create(true).open(env::temp_dir().join("../executions")).unwrap().write_all(b".").unwrap();
    }
}

/// Makes seeded random calls on two directories, of which one lies in the home directory. Their results and the final trees have to be
/// those that the kernel has given in a run with `RECORD`. If two threads lose an update, some seeds end at a random call.
fn make_random_calls(seed: u64) {
    count_execution();
    // A relative path keeps the address of a socket short.
    let (directories, mut state) = (["files", "../user-files-home/files"].map(|it| Path::new(it).join(seed.to_string())), seed + 1);
    let mut random = || {
        state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        state >> 33
    };
    let (is_lost, last, mut lines) = (loses_an_update(), random() % CALLS, Vec::new());
    // The last seeds start a child process: as their first call, or after changes of their own.
    let child = [(13, 0, READING_CHILD), (14, 0, WRITING_CHILD), (15, CALLS / 2, READING_CHILD)].into_iter().find(|it| it.0 == seed);
    for number in 0..CALLS {
        let [path, other] = [random(), random()].map(|it| directories[it as usize / PATHS.len() % 2].join(PATHS[it as usize % PATHS.len()]));
        let kind = child.filter(|it| it.1 == number).map_or_else(|| random() % READING_CHILD, |it| it.2);
        lines.push(format!("{kind} {path:?} {other:?}: {:?}", call(kind, &path, &other).map_err(|error| error.kind())));
        match seed {
            _ if !is_lost || number != last => {}
            0 | 3 => panic!("an update is lost"),
            1 | 4 => std::process::abort(),
            2 | 5 => loop {
                thread::park();
            },
            _ => {}
        }
    }
    directories.iter().for_each(|directory| list(directory, &mut lines));
    let answers = home(&format!("answers-{seed}"));
    if env::var_os("RECORD").is_some() {
        return fs::write(answers, lines.join("\n")).unwrap();
    }
    for (line, expected) in lines.iter().zip(fs::read_to_string(answers).unwrap().lines()) {
        assert_eq!(line, expected, "not the kernel's answer");
    }
}

macro_rules! tests {
    ($($name:ident $seed:literal)*) => {$(
        #[test]
        fn $name() {
            make_random_calls($seed);
        }
    )*};
}

tests!(random_0 0 random_1 1 random_2 2 random_3 3 random_4 4 random_5 5 random_6 6 random_7 7);
tests!(random_8 8 random_9 9 random_10 10 random_11 11 random_12 12 random_13 13 random_14 14 random_15 15);

/// A second run on the same files would fail in another way.
#[test]
fn always_fails_after_a_change() {
    fs::remove_file("files/0/a").unwrap();
    panic!("the real failure");
}

/// Looks for a file as if from `CARGO_BIN_EXE_*`, which lies deeper than under `cargo test`.
#[test]
fn always_fails_in_our_build_directory() {
    let build = Path::new(&env::var("CARGO_TARGET_DIR").unwrap()).canonicalize().unwrap().join("delay/.tokio/build");
    assert!(build.join("../delay").exists());
}

#[test]
fn always_fails_by_itself() {
    fs::write(env::temp_dir().join("a"), "").unwrap();
    panic!("the plain failure");
}

/// Exchanges two files and back, and changes a third one through a memory map and back.
#[test]
fn swaps_and_maps() {
    count_execution();
    append(&home("log"), ".").unwrap();
    let swap = || {
        for (from, to) in [("a", "spare"), ("d/a", "a"), ("spare", "d/a")] {
            fs::rename(format!("files/0/{from}"), format!("files/0/{to}")).unwrap();
        }
    };
    let file = File::options().read(true).write(true).open("files/0/b").unwrap();
    // SAFETY: the file is not empty, and the map is shared and writable.
    let byte = unsafe { &mut *mmap(0, 1, 3, 1, file.as_raw_fd(), 0) };
    let before = std::mem::replace(byte, b'!');
    assert_eq!(before, b'b');
    swap();
    loses_an_update();
    swap();
    *byte = before;
}

fn query(path: &Path) {
    let mut database = 0;
    // SAFETY: the strings end in a zero byte, and the database is open until it is closed.
    unsafe {
        sqlite3_open(c_string(path).as_ptr(), &raw mut database);
        assert_eq!(sqlite3_exec(database, c"PRAGMA busy_timeout = 60000; SELECT count(*) FROM rows".as_ptr(), 0, 0, 0), 0);
        loses_an_update();
        sqlite3_close(database);
    }
}

#[test]
fn database_in_the_workspace() {
    query("files/live.db".as_ref());
}

#[test]
fn database_at_home() {
    query(&home("live.db"));
}

struct SetAside(PathBuf);

impl SetAside {
    fn new(path: PathBuf) -> Self {
        fs::rename(&path, path.with_extension("aside")).unwrap();
        Self(path)
    }
}

impl Drop for SetAside {
    fn drop(&mut self) {
        fs::rename(self.0.with_extension("aside"), &self.0).unwrap();
    }
}

#[test]
fn sets_a_large_file_aside() {
    let _guard = SetAside::new("files/large".into());
    may_deadlock();
}

#[test]
fn finds_a_deadlock_with_a_file_set_aside() {
    File::create_new(home("lock")).unwrap();
    let _guard = SetAside::new(home("settings"));
    may_deadlock();
    fs::remove_file(home("lock")).unwrap();
}

/// A schedule must not find the directories of the one before.
#[test]
fn finds_a_lost_update_in_new_directories() {
    let shared = ["/tmp", "/dev/shm"].map(|it| Path::new(it).join(shared_name()));
    for directory in [home("work"), env::current_exe().unwrap().with_file_name("work")].iter().chain(&shared) {
        fs::create_dir(directory).and_then(|()| fs::write(directory.join("a"), "")).unwrap();
    }
    assert!(!loses_an_update(), "an update is lost");
}

/// The name of the tests' files in the temporary directories of the machine.
fn shared_name() -> String {
    env::var("SHARED_NAME").unwrap()
}

fn succeeds(script: &str, argument: impl AsRef<Path>) -> bool {
    Command::new("env").args(["-i", "/bin/sh", "-ec", script]).arg(argument.as_ref()).status().unwrap().success()
}

#[test]
fn is_open_as_its_child_would_miss_an_append() {
    append(&home("profile"), "line").unwrap();
    assert!(succeeds(r#"grep line "$0""#, home("profile")));
}

#[test]
fn is_open_as_its_child_is_still_running() {
    let mut child = Command::new("cat").stdin(Stdio::piped()).spawn().unwrap();
    fs::write(home("settings"), "test").unwrap();
    child.wait().unwrap();
}

#[test]
fn is_open_as_its_child_creates_a_file() {
    assert!(succeeds(r#"echo >"$0""#, home("lock")));
}

#[test]
fn is_open_as_its_child_overwrites() {
    let saved = fs::read(home("tool")).unwrap();
    assert!(succeeds(r#"echo reset >"$0""#, home("tool")));
    may_deadlock();
    fs::write(home("tool"), saved).unwrap();
}

/// Makes the simulator give up, so that only the run outside the simulator goes on.
fn leave_simulator() {
    // SAFETY: the call takes no pointer.
    unsafe { alarm(600) };
}

#[test]
fn is_open_and_its_plain_run_is_private() {
    leave_simulator();
    let mut template = c_string(&home("XXXXXX")).into_bytes_with_nul();
    // SAFETY: the strings end in a zero byte. The flags are `O_RDWR` and `O_CREAT`.
    unsafe {
        assert!(mkstemp(template.as_mut_ptr().cast()) >= 0);
        assert!(shm_open(c_string(shared_name().as_ref()).as_ptr(), 0o102, 0o600) >= 0);
    }
    append_with_libc(&home("log")).unwrap();
    fs::rename(home("log"), "files/log").unwrap();
    assert_eq!(fs::read_to_string("files/log").unwrap(), "log\nlibc");
    assert_eq!(write_in_directory("files/0/d".as_ref()).unwrap(), Path::new("files/0/d").canonicalize().unwrap());
}

#[test]
fn is_open_and_the_child_of_its_plain_run_is_stopped() {
    leave_simulator();
    assert!(succeeds(r#"echo >>"$0""#, home("log")));
}

/// Empties a file by a system call that no wrapper sees.
fn truncate_in_assembly(path: &Path) -> io::Result<()> {
    let path = c_string(path);
    let result: isize;
    // SAFETY: the call reads a string that ends in a zero byte.
    unsafe {
        #[cfg(target_arch = "x86_64")]
        std::arch::asm!("syscall", inout("rax") 76_isize => result, in("rdi") path.as_ptr(), in("rsi") 0, out("rcx") _, out("r11") _);
        #[cfg(target_arch = "aarch64")]
        std::arch::asm!("svc 0", in("x8") 45, inout("x0") path.as_ptr() => result, in("x1") 0);
    }
    if result == 0 { Ok(()) } else { Err(io::Error::from_raw_os_error(-result as i32)) }
}

#[test]
fn in_assembly_always_writes() {
    truncate_in_assembly(&home("settings")).unwrap();
}

#[test]
fn in_assembly_rarely_writes() {
    if loses_an_update() {
        truncate_in_assembly(&home("settings")).unwrap();
    }
}

/// A child needs real files, and each schedule has to begin without those in `/tmp`.
#[test]
fn passes_with_a_child_and_temporary_files() {
    let directory = Path::new("/tmp").join(shared_name());
    fs::create_dir(&directory).and_then(|()| fs::write(directory.join("a"), "a")).unwrap();
    assert!(succeeds(r#"cd "$0"; mkdir b; mv a b; mv b c; echo >>c/a"#, &directory));
    assert!(succeeds(r#"echo >"$0/user-files-output""#, env::var("CARGO_TARGET_DIR").unwrap()));
    loses_an_update();
}

#[test]
fn passes_with_a_change_after_its_child() {
    env::set_current_dir("files/0").unwrap();
    assert!(succeeds(r#"grep b "$0""#, "b"));
    // SAFETY: the string ends in a zero byte.
    assert_eq!(unsafe { system(c"grep -q b b".as_ptr()) }, 0);
    fs::write("new", "").unwrap();
    loses_an_update();
}

#[test]
fn passes_with_the_paths_of_cargo() {
    let profile = Path::new(&env::var("CARGO_TARGET_DIR").unwrap()).canonicalize().unwrap().join("debug");
    assert!(env::current_exe().unwrap().canonicalize().unwrap().starts_with(&profile));
    let (example, link) = (profile.join("examples/user-files-example"), env::temp_dir().join("link"));
    symlink(&example, &link).unwrap();
    for path in [example, link] {
        assert_eq!(Command::new(path).output().unwrap().stdout, b"present\n");
    }
}

#[test]
fn passes_when_a_shell_starts_its_own_path() {
    assert!(succeeds(r#""$0" --list"#, env::current_exe().unwrap()));
}

/// The command runs this without root's right to ignore permissions.
#[test]
fn without_privileges() {
    let sealed = env::temp_dir().join("sealed");
    fs::create_dir(&sealed).and_then(|()| fs::write(sealed.join("a"), "")).unwrap();
    fs::set_permissions(sealed, fs::Permissions::from_mode(0o500)).unwrap();
    assert_eq!(fs::write(home("sealed/new"), "").unwrap_err().kind(), io::ErrorKind::PermissionDenied);
    fs::set_permissions(home("sealed"), fs::Permissions::from_mode(0o700)).unwrap();
    File::create_new(home("sealed/new")).unwrap();
    fs::set_permissions(home("sealed"), fs::Permissions::from_mode(0o000)).unwrap();
    loses_an_update();
}
