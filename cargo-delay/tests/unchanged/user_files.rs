//! Each test makes seeded random calls on its own directory below `TREE`. If two threads lose an update, it ends at a random call.

use std::{
    env,
    ffi::{CString, c_char, c_void},
    fs::{self, File},
    io::{self, Write as _},
    os::unix::{fs::PermissionsExt as _, net::UnixListener},
    path::{Path, PathBuf},
    sync::atomic::{AtomicU32, Ordering::SeqCst},
    thread,
    time::UNIX_EPOCH,
};

const PATHS: [&str; 7] = ["a", "b", "c", "d", "d/a", "d/b", "d/c"];
const CALLS: u64 = 40;

unsafe extern "C" {
    fn fopen(path: *const c_char, mode: *const c_char) -> *mut c_void;
    fn fputs(text: *const c_char, stream: *mut c_void) -> i32;
    fn fclose(stream: *mut c_void) -> i32;
}

fn append_with_libc(path: &Path) -> io::Result<()> {
    let path = CString::new(path.as_os_str().as_encoded_bytes())?;
    // SAFETY: the strings end in a zero byte, and the stream is open until `fclose`.
    unsafe {
        let stream = fopen(path.as_ptr(), c"a".as_ptr());
        if !stream.is_null() {
            fputs(c"libc".as_ptr(), stream);
            fclose(stream);
        }
    }
    Ok(())
}

fn call(kind: u64, path: &Path, other: &Path) -> io::Result<()> {
    match kind % 13 {
        0 => fs::write(path, kind.to_string()),
        1 => File::options().append(true).open(path)?.write_all(b"+"),
        2 => fs::remove_file(path),
        3 => fs::create_dir(path),
        4 => fs::remove_dir_all(path),
        5 => fs::rename(path, other),
        6 => fs::copy(path, other).map(drop),
        7 => fs::set_permissions(path, fs::Permissions::from_mode(0o750)),
        8 => File::options().write(true).open(path)?.set_len(1),
        9 => File::open(path)?.set_modified(UNIX_EPOCH),
        10 => std::os::unix::fs::symlink("b", path),
        11 => UnixListener::bind(path).and_then(|_| fs::remove_file(path)),
        _ => append_with_libc(path),
    }
}

fn loses_an_update() -> bool {
    let count = AtomicU32::new(0);
    let add = || count.store(count.load(SeqCst) + 1, SeqCst);
    thread::scope(|scope| drop([scope.spawn(add), scope.spawn(add)]));
    count.into_inner() == 1
}

fn run(seed: u64) {
    let tree = env::var("TREE").unwrap();
    let (directory, mut state) = (PathBuf::from(format!("{tree}/{seed}")), seed + 1);
    let mut random = || {
        state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        state >> 33
    };
    // The plain run has to be complete, also if its threads really lose an update.
    let (is_lost, last) = (loses_an_update() && tree != "plain", random() % CALLS);
    for number in 0..CALLS {
        let [path, other] = [random(), random()].map(|it| directory.join(PATHS[it as usize % PATHS.len()]));
        _ = call(random(), &path, &other);
        match seed % 4 {
            _ if !is_lost || number != last => {}
            0 => panic!("an update is lost"),
            1 => std::process::abort(),
            2 => loop {
                thread::park();
            },
            _ => {}
        }
    }
}

/// A second run would fail in another way.
#[test]
fn always_fails() {
    fs::remove_file("explored/0/foreign").unwrap();
    panic!("the real failure");
}

macro_rules! tests {
    ($($name:ident $seed:literal)*) => {$(
        #[test]
        fn $name() {
            run($seed);
        }
    )*};
}

tests!(s0 0 s1 1 s2 2 s3 3 s4 4 s5 5 s6 6 s7 7);
