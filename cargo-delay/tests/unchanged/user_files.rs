//! Tests that change the user's files: below `files` in their package, and below `HOME`, which lies outside the workspace.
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
            net::{UnixListener, UnixStream},
        },
    },
    path::{Path, PathBuf},
    process::Command,
    sync::{
        Mutex,
        atomic::{AtomicU32, Ordering::SeqCst},
    },
    thread,
    time::UNIX_EPOCH,
};

const HOME: &str = "../user-files-home";
const PATHS: [&str; 10] = ["a", "b", "c", "d", "d/a", "d/b", "d/e", "d/e/a", "link/a", "d/e/../../twin"];
const CALLS: u64 = 60;

unsafe extern "C" {
    fn fopen(path: *const c_char, mode: *const c_char) -> *mut c_void;
    fn fputs(text: *const c_char, stream: *mut c_void) -> i32;
    fn fclose(stream: *mut c_void) -> i32;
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
    Path::new(HOME).join(name)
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
    let _listener = UnixListener::bind(path)?;
    UnixStream::connect(path).and_then(|_| fs::remove_file(path))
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

/// Makes seeded random calls on a directory. Their results and the final tree have to be those that the kernel has given in a run with
/// `RECORD`. If two threads lose an update, some seeds end at a random call.
fn make_random_calls(seed: u64) {
    let (directory, mut state) = (PathBuf::from(format!("files/{seed}")), seed + 1);
    let mut random = || {
        state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        state >> 33
    };
    let (is_lost, last, mut lines) = (loses_an_update(), random() % CALLS, Vec::new());
    // The last seeds start a child process: as their first call, or after changes of their own.
    let child_call = [(14, 0), (15, CALLS / 2)].into_iter().find(|it| it.0 == seed).map(|it| it.1);
    for number in 0..CALLS {
        let [path, other] = [random(), random()].map(|it| directory.join(PATHS[it as usize % PATHS.len()]));
        let kind = if child_call == Some(number) { u64::MAX } else { random() % 19 };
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
    list(&directory, &mut lines);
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
fn always_fails() {
    fs::remove_file("files/0/a").unwrap();
    panic!("the real failure");
}

/// Counts its schedules in a log, exchanges two files and back, and changes a third one through a memory map and back.
#[test]
fn swaps_and_maps() {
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
fn at_home_sets_a_file_aside() {
    let _guard = SetAside::new(home("settings"));
    may_deadlock();
}

#[test]
fn at_home_appends_and_takes_that_back() {
    let length = home("profile").metadata().unwrap().len();
    let file = append(&home("profile"), "line").unwrap();
    assert!(fs::read_to_string(home("profile")).unwrap().ends_with("line"));
    may_deadlock();
    file.set_len(length).unwrap();
}

#[test]
fn at_home_appends_for_its_child() {
    let saved = fs::read(home("profile")).unwrap();
    append(&home("profile"), "line").unwrap();
    assert!(Command::new("grep").arg("line").arg(home("profile")).status().unwrap().success());
    fs::write(home("profile"), saved).unwrap();
}

#[test]
fn at_home_has_a_child_that_overwrites() {
    let saved = fs::read(home("tool")).unwrap();
    assert!(Command::new("env").args(["-i", "/bin/sh", "-c", r#"echo reset >"$0""#]).arg(home("tool")).status().unwrap().success());
    may_deadlock();
    fs::write(home("tool"), saved).unwrap();
}

/// A schedule that is stopped must not leave its lock to the plain run.
#[test]
fn at_home_takes_a_lock_first() {
    File::create_new(home("lock")).unwrap();
    drop(SetAside::new(home("settings")));
    fs::remove_file(home("lock")).unwrap();
}

/// A schedule that fails must not leave its directories to the next one.
#[test]
fn cleans_up_on_its_last_line() {
    let directories = [home("work"), env::current_exe().unwrap().with_file_name("work-of-user-files")];
    for directory in &directories {
        fs::create_dir(directory).and_then(|()| fs::write(directory.join("a"), "")).unwrap();
    }
    assert!(!loses_an_update(), "an update is lost");
    directories.iter().try_for_each(fs::remove_dir_all).unwrap();
}

/// The child has to see the new file, which stays.
#[test]
fn shows_a_new_file_to_its_child() {
    fs::write(home("new"), "").unwrap();
    assert!(Command::new("cat").arg(home("new")).status().unwrap().success());
    loses_an_update();
}
