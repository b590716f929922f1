//! Storage code under power cuts and under disk errors. In each module, the tests in `wrong` must fail and those in `right` must pass.

use std::{
    ffi::CString,
    fs::{self, File},
    io::{self, Write},
    os::{
        fd::{AsRawFd, FromRawFd},
        unix::fs::{FileExt, OpenOptionsExt},
    },
    path::Path,
    sync::{LazyLock, mpsc},
    thread,
};
use tokio::delay::{self, Fault, Node, crash_test};

const SECTOR: usize = 512;
const BLOCK: usize = 4096;

fn sync(path: &Path) {
    File::open(path).unwrap().sync_all().unwrap();
}

fn open(path: &Path) -> File {
    File::options().read(true).write(true).open(path).unwrap()
}

fn text(path: &Path) -> String {
    fs::read_to_string(path).unwrap_or_default()
}

/// Defines a test in `wrong` and one in `right` for each function, whose argument says whether to be careful.
macro_rules! pairs {
    ($($name:ident)*) => {
        mod wrong { $(#[test] fn $name() { super::$name(false) })* }
        mod right { $(#[test] fn $name() { super::$name(true) })* }
    };
}

mod cuts {
    use super::*;

    pairs! {
        file_sync directory_sync new_directory removal hard_link moved_directory torn_write synchronous_writes vectored_append
        truncation allocation memory_map copy async_files background_thread group_commit recovery restart
        rename_between_directories path_descriptor temporary_file raw_rename yielding_worker
        older_thread older_map older_runtime older_runtime_on_one_thread static_runtime
    }

    /// Runs `update` in a directory in which `state` holds "old". After a crash, `is_done` must hold if the update had returned.
    fn updates(update: impl Fn(&Path) + Sync, is_done: impl Fn(&Path) -> bool + Sync) {
        let dir = tempfile::tempdir().unwrap();
        fs::write(dir.path().join("state"), "old").unwrap();
        crash_test(
            |progress| {
                update(dir.path());
                progress.confirm(());
            },
            |confirmed| assert!(is_done(dir.path()) || confirmed.is_empty(), "a confirmed update is lost"),
        );
    }

    fn is_new(dir: &Path) -> bool {
        let state = text(&dir.join("state"));
        assert!(state == "old" || state == "new", "the state is {state:?}");
        state == "new"
    }

    fn replace(dir: &Path, syncs_file: bool, syncs_directory: bool) {
        fs::write(dir.join("next"), "new").unwrap();
        if syncs_file {
            sync(&dir.join("next"));
        }
        fs::rename(dir.join("next"), dir.join("state")).unwrap();
        if syncs_directory {
            sync(dir);
        }
    }

    fn file_sync(is_careful: bool) {
        updates(|dir| replace(dir, is_careful, true), is_new);
    }

    fn directory_sync(is_careful: bool) {
        updates(|dir| replace(dir, true, is_careful), is_new);
    }

    fn new_directory(is_careful: bool) {
        let update = |dir: &Path| {
            fs::create_dir(dir.join("shard")).unwrap();
            replace(&dir.join("shard"), true, true);
            sync(&dir.join(if is_careful { "." } else { "shard" }));
        };
        updates(update, |dir| text(&dir.join("shard/state")) == "new");
    }

    fn removal(is_careful: bool) {
        let update = |dir: &Path| {
            fs::create_dir(dir.join("jobs")).unwrap();
            std::os::unix::fs::symlink("../state", dir.join("jobs/first")).unwrap();
            sync(&dir.join("jobs"));
            sync(dir);
            fs::remove_dir_all(dir.join("jobs")).unwrap();
            sync(&dir.join(if is_careful { "." } else { "state" }));
        };
        updates(update, |dir| {
            assert!(!dir.join("jobs/first").is_symlink() || text(&dir.join("jobs/first")) == "old");
            !dir.join("jobs").exists()
        });
    }

    fn hard_link(is_careful: bool) {
        let update = |dir: &Path| {
            fs::hard_link(dir.join("state"), dir.join("archive")).unwrap();
            if is_careful {
                sync(dir);
            }
            fs::remove_file(dir.join("state")).unwrap();
            sync(dir);
        };
        updates(update, |dir| {
            assert!(["state", "archive"].iter().any(|name| text(&dir.join(name)) == "old"), "both names are gone");
            !dir.join("state").exists()
        });
    }

    fn moved_directory(is_careful: bool) {
        let update = |dir: &Path| {
            fs::create_dir(dir.join("staging")).unwrap();
            replace(&dir.join("staging"), true, is_careful);
            fs::rename(dir.join("staging"), dir.join("snapshot")).unwrap();
            sync(dir);
        };
        updates(update, |dir| dir.join("snapshot").exists() && is_new(&dir.join("snapshot")));
    }

    fn torn_write(is_careful: bool) {
        let (dir, length) = (tempfile::tempdir().unwrap(), if is_careful { SECTOR } else { 2 * SECTOR });
        let path = dir.path().join("page");
        fs::write(&path, vec![1; length]).unwrap();
        crash_test::<()>(
            |_| File::options().write(true).custom_flags(libc::O_SYNC).open(&path).unwrap().write_all(&vec![2; length]).unwrap(),
            |_| assert!(fs::read(&path).unwrap().windows(2).all(|pair| pair[0] == pair[1]), "the page is torn"),
        );
    }

    fn synchronous_writes(is_careful: bool) {
        let flags = if is_careful { libc::O_DSYNC } else { 0 };
        let open = |dir: &Path| File::options().write(true).custom_flags(flags).open(dir.join("state")).unwrap();
        updates(|dir| open(dir).write_all_at(b"new", 0).unwrap(), is_new);
    }

    fn vectored_append(is_careful: bool) {
        let update = |dir: &Path| {
            let log = File::options().append(true).open(dir.join("state")).unwrap();
            assert_eq!(log.try_clone().unwrap().write_vectored(&[b"e", b"r"].map(|it| io::IoSlice::new(it))).unwrap(), 2);
            if is_careful {
                log.sync_data().unwrap();
            }
        };
        updates(update, |dir| text(&dir.join("state")) == "older");
    }

    fn truncation(is_careful: bool) {
        let update = |dir: &Path| {
            let mut file = if is_careful { open(&dir.join("state")) } else { File::create(dir.join("state")).unwrap() };
            file.write_all(b"new").and_then(|()| file.sync_all()).unwrap();
        };
        updates(update, is_new);
    }

    fn allocation(is_careful: bool) {
        let update = |dir: &Path| {
            let file = open(&dir.join("state"));
            assert_eq!(unsafe { libc::fallocate(file.as_raw_fd(), 0, 0, 3 * BLOCK as i64) }, 0);
            if is_careful {
                file.sync_data().unwrap();
            }
        };
        updates(update, |dir| text(&dir.join("state")).len() == 3 * BLOCK);
    }

    /// The map keeps the lock alive, and the crash has to release it all the same.
    fn memory_map(is_careful: bool) {
        let update = |dir: &Path| unsafe {
            let file = open(&dir.join("state"));
            file.lock().unwrap();
            let map = libc::mmap(std::ptr::null_mut(), 3, libc::PROT_WRITE, libc::MAP_SHARED, file.as_raw_fd(), 0);
            map.cast::<[u8; 3]>().write(*b"new");
            assert_eq!(libc::msync(map, 3, if is_careful { libc::MS_SYNC } else { libc::MS_ASYNC }), 0);
            libc::munmap(map, 3);
        };
        updates(update, |dir| {
            open(&dir.join("state")).try_lock().unwrap();
            is_new(dir)
        });
    }

    fn copy(is_careful: bool) {
        let update = |dir: &Path| {
            fs::copy(dir.join("state"), dir.join("backup")).unwrap();
            sync(&dir.join(if is_careful { "backup" } else { "state" }));
            sync(dir);
        };
        updates(update, |dir| text(&dir.join("backup")) == "old");
    }

    fn async_files(is_careful: bool) {
        let update = async |dir: &Path| {
            tokio::fs::write(dir.join("state"), "new").await.unwrap();
            if is_careful {
                tokio::fs::File::open(dir.join("state")).await.unwrap().sync_all().await.unwrap();
            }
        };
        let runtime = || tokio::runtime::Builder::new_current_thread().build().unwrap();
        updates(|dir| runtime().block_on(update(dir)), |dir| text(&dir.join("state")) == "new");
    }

    /// A thread of the crashed workload must not finish its work afterwards.
    fn background_thread(is_careful: bool) {
        let update = |dir: &Path| {
            let dir = dir.to_owned();
            let flusher = thread::spawn(move || {
                thread::sleep(std::time::Duration::from_millis(5));
                replace(&dir, true, true);
            });
            if is_careful {
                flusher.join().unwrap();
            }
        };
        updates(update, |dir| {
            thread::sleep(std::time::Duration::from_secs(1));
            is_new(dir)
        });
    }

    fn rename_between_directories(is_careful: bool) {
        let update = |dir: &Path| {
            fs::create_dir(dir.join("done")).unwrap();
            sync(dir);
            fs::rename(dir.join("state"), dir.join("done/state")).unwrap();
            sync(&dir.join(if is_careful { "done" } else { "." }));
        };
        updates(update, |dir| text(&dir.join("done/state")) == "old");
    }

    fn path_descriptor(is_careful: bool) {
        let update = |dir: &Path| {
            replace(dir, true, false);
            let directory = File::options().read(true).custom_flags(if is_careful { 0 } else { libc::O_PATH }).open(dir);
            assert_eq!(directory.unwrap().sync_all().err().and_then(|it| it.raw_os_error()), (!is_careful).then_some(libc::EBADF));
        };
        updates(update, is_new);
    }

    fn c_path(dir: &Path, name: &str) -> CString {
        CString::new(dir.join(name).to_str().unwrap()).unwrap()
    }

    fn temporary_file(is_careful: bool) {
        let update = |dir: &Path| {
            unsafe { File::from_raw_fd(libc::mkstemp(c_path(dir, "job-XXXXXX").into_raw())) }.sync_all().unwrap();
            sync(&dir.join(if is_careful { "." } else { "state" }));
        };
        updates(update, |dir| dir.read_dir().unwrap().count() == 2);
    }

    fn raw_rename(is_careful: bool) {
        let update = |dir: &Path| unsafe {
            let (from, to) = (c_path(dir, "state"), c_path(dir, "archive"));
            #[cfg(target_arch = "x86_64")]
            assert_eq!(libc::syscall(libc::SYS_rename, from.as_ptr(), to.as_ptr()), 0);
            #[cfg(target_arch = "aarch64")]
            assert_eq!(libc::syscall(38 /* renameat */, libc::AT_FDCWD, from.as_ptr(), libc::AT_FDCWD, to.as_ptr()), 0);
            sync(&dir.join(if is_careful { "." } else { "archive" }));
        };
        updates(update, |dir| dir.join("archive").exists());
    }

    /// The bug shows only at a crash while an idle worker is ready to run.
    fn yielding_worker(is_careful: bool) {
        let update = |dir: &Path| {
            let worker = thread::spawn(|| (0..3).for_each(|_| thread::yield_now()));
            thread::yield_now();
            replace(dir, is_careful, false);
            sync(&dir.join("state"));
            sync(dir);
            worker.join().unwrap();
        };
        updates(update, is_new);
    }

    /// The check needs the writer too, and finds none of its writes from after the crash.
    fn older_thread(is_careful: bool) {
        let (dir, (jobs, inbox)) = (tempfile::tempdir().unwrap(), mpsc::channel::<(u8, mpsc::Sender<()>)>());
        let path = dir.path().join("log");
        let mut log = File::create(&path).unwrap();
        let writer = thread::spawn(move || {
            for (record, _done) in inbox {
                log.write_all(&[record]).unwrap();
                is_careful.then(|| log.sync_data().unwrap());
            }
        });
        let append = |record| {
            let (done, end) = mpsc::channel();
            jobs.send((record, done)).unwrap();
            end.recv().unwrap_err();
        };
        crash_test(
            |progress| (1..=3).for_each(|record| (append(record), progress.confirm(record)).1),
            |confirmed| {
                let found = fs::read(&path).unwrap();
                assert!(found.starts_with(confirmed) && found.len() <= confirmed.len() + 1, "{found:?} after {confirmed:?}");
                append(4);
            },
        );
        drop(jobs);
        writer.join().unwrap();
    }

    fn older_map(is_careful: bool) {
        let file = tempfile::NamedTempFile::new().unwrap();
        fs::write(&file, "old").unwrap();
        let map = unsafe { libc::mmap(std::ptr::null_mut(), 3, libc::PROT_WRITE, libc::MAP_SHARED, file.as_raw_fd(), 0) } as usize;
        crash_test(
            |progress| unsafe {
                (map as *mut [u8; 3]).write(*b"new");
                assert_eq!(libc::msync(map as _, 3, if is_careful { libc::MS_SYNC } else { libc::MS_ASYNC }), 0);
                progress.confirm(());
            },
            |confirmed| assert!(text(file.path()) == "new" || confirmed.is_empty(), "a confirmed update is lost"),
        );
    }

    fn shares_runtime<'a>(runtime: impl Fn() -> &'a tokio::runtime::Runtime + Sync, is_careful: bool) {
        let update = async |dir: &Path| {
            tokio::fs::write(dir.join("next"), "new").await.unwrap();
            if is_careful {
                tokio::fs::File::open(dir.join("next")).await.unwrap().sync_all().await.unwrap();
            }
            tokio::fs::rename(dir.join("next"), dir.join("state")).await.unwrap();
            sync(dir);
        };
        let check = async |dir: &Path| tokio::fs::metadata(dir.join("state")).await.is_ok() && is_new(dir);
        updates(|dir| runtime().block_on(update(dir)), |dir| runtime().block_on(check(dir)));
    }

    fn older_runtime(is_careful: bool) {
        let runtime = tokio::runtime::Runtime::new().unwrap();
        shares_runtime(|| &runtime, is_careful);
    }

    fn older_runtime_on_one_thread(is_careful: bool) {
        let runtime = tokio::runtime::Builder::new_current_thread().build().unwrap();
        shares_runtime(|| &runtime, is_careful);
    }

    /// The workload builds the runtime.
    fn static_runtime(is_careful: bool) {
        static RUNTIME: LazyLock<tokio::runtime::Runtime> = LazyLock::new(|| tokio::runtime::Runtime::new().unwrap());
        shares_runtime(|| &RUNTIME, is_careful);
    }

    /// The bug needs a delay and a crash: the sync comes before the other thread's write.
    fn group_commit(is_careful: bool) {
        let update = |dir: &Path| {
            let (file, (written, has_written)) = (open(&dir.join("state")), mpsc::channel());
            thread::scope(|scope| {
                scope.spawn(|| {
                    file.write_all_at(b"new", 0).unwrap();
                    written.send(()).unwrap();
                });
                scope.spawn(|| {
                    let has_written = has_written;
                    if is_careful {
                        has_written.recv().unwrap();
                    }
                    file.sync_data().unwrap();
                    std::mem::forget(has_written);
                });
            });
        };
        updates(update, is_new);
    }

    /// The bug needs two crashes: the second comes while the check rewrites the state.
    fn recovery(is_careful: bool) {
        delay::faults(Fault::Crash, 2);
        let recover = |dir: &Path| {
            is_new(dir);
            if is_careful { replace(dir, true, true) } else { fs::write(dir.join("state"), "new").unwrap() }
            true
        };
        updates(|_| (), recover);
    }

    #[tokio::main(flavor = "current_thread")]
    async fn restart(is_careful: bool) {
        let dir = tempfile::tempdir().unwrap();
        let (path, is_first) = (dir.path().to_owned(), std::sync::Once::new());
        let node = Node::start("store", move || {
            let mut updates = false;
            is_first.call_once(|| updates = true);
            let path = path.clone();
            async move { updates.then(|| replace(&path, true, is_careful)).unwrap_or_default() }
        });
        node.restart();
        assert_eq!(text(&dir.path().join("state")), "new");
    }
}

mod errors {
    use super::*;

    pairs! { dropped_writer retried_sync short_write torn_append ignored_rename async_files returned_error }

    pub(super) fn dropped_writer(is_careful: bool) {
        let dir = tempfile::tempdir().unwrap();
        let save = |path: &Path| {
            let mut out = io::BufWriter::new(File::create(path)?);
            out.write_all(b"settings")?;
            if is_careful { out.flush() } else { Ok(()) }
        };
        assert!(save(&dir.path().join("saved")).is_ok());
        assert_eq!(text(&dir.path().join("saved")), "settings");
    }

    fn retried_sync(is_careful: bool) {
        let file = tempfile::NamedTempFile::new().unwrap();
        let write = || file.as_file().write_all_at(b"entry", 0).unwrap();
        write();
        while file.as_file().sync_data().is_err() {
            is_careful.then(write);
        }
        assert_eq!(text(file.path()), "entry");
    }

    fn short_write(is_careful: bool) {
        let mut file = tempfile::NamedTempFile::new().unwrap();
        if is_careful { file.write_all(b"entry") } else { file.write(b"entry").map(drop) }.unwrap();
        assert_eq!(text(file.path()), "entry");
    }

    fn torn_append(is_careful: bool) {
        let path = tempfile::NamedTempFile::new().unwrap().into_temp_path();
        let (mut log, mut stored) = (File::options().append(true).open(&path).unwrap(), String::new());
        for record in ["first\n", "second\n"] {
            match log.write_all(record.as_bytes()) {
                Ok(()) => stored += record,
                Err(_) if is_careful => log.set_len(stored.len() as u64).unwrap(),
                Err(_) => {}
            }
        }
        assert_eq!(text(&path), stored);
    }

    /// The cleanup reads the disk, and the error loses its message. The test still only stops at that error.
    fn ignored_rename(is_careful: bool) {
        let dir = tempfile::tempdir().unwrap();
        let publish = |staging: &Path| {
            fs::create_dir(staging).map_err(|_| "cannot stage")?;
            let result = fs::rename(staging, dir.path().join("public"));
            if result.is_err() && is_careful {
                fs::remove_dir_all(staging).unwrap();
                return Err("cannot publish");
            }
            Ok(())
        };
        publish(&dir.path().join("staging")).unwrap();
        assert!(dir.path().join("public").exists());
    }

    #[tokio::main(flavor = "current_thread")]
    async fn async_files(is_careful: bool) {
        use tokio::io::AsyncWriteExt;
        let path = tempfile::NamedTempFile::new().unwrap().into_temp_path();
        let mut file = tokio::fs::File::create(&path).await.map_err(drop).unwrap();
        file.write_all(b"entry").await.map_err(drop).unwrap();
        let flushed = file.flush().await;
        assert!(flushed.is_ok() || !is_careful);
        assert_eq!(tokio::fs::read(&path).await.map_err(drop).unwrap(), b"entry");
    }

    /// The test looks at its results only at the end.
    fn returned_error(is_careful: bool) {
        let dir = tempfile::tempdir().unwrap();
        let saved = thread::scope(|scope| scope.spawn(|| fs::write(dir.path().join("saved"), "entry")).join().unwrap());
        let loaded = fs::read(dir.path().join("saved"));
        if is_careful {
            saved.unwrap();
        }
        assert_eq!(loaded.unwrap(), b"entry");
    }

    #[test]
    fn stops_by_returning() -> Result<(), &'static str> {
        let dir = tempfile::tempdir().map_err(|_| "no directory")?;
        fs::write(dir.path().join("saved"), "entry").map_err(|_| "cannot save")
    }
}

#[test]
fn writes_a_c_stream() {
    let dir = tempfile::tempdir().unwrap();
    let path = CString::new(format!("{}/stream", dir.path().display())).unwrap();
    crash_test::<()>(|_| _ = unsafe { libc::fclose(libc::fopen(path.as_ptr(), c"w".as_ptr())) }, |_| ());
}

/// A crash can come before the `open`, before each of the six calls in the loop, and at the end.
#[test]
fn has_eight_crash_points() {
    let file = tempfile::NamedTempFile::new().unwrap();
    crash_test(
        |progress| {
            let mut log = open(file.path());
            for record in ["a", "b"] {
                log.write_all(record.as_bytes()).and_then(|()| log.sync_data()).unwrap();
                progress.confirm(record);
            }
        },
        |confirmed| assert!(text(file.path()).starts_with(&confirmed.concat())),
    );
}

#[test]
fn has_its_faults_in_the_file() {
    errors::dropped_writer(false);
}

#[test]
fn has_nothing_to_crash() {
    tempfile::tempfile().unwrap().write_all(b"entry").unwrap();
}

/// Only a crash of an earlier release cuts a write within a block. `tests/traces/half-a-write.trace` has one.
#[tokio::test]
async fn half_a_write() {
    let (done, mut contents) = tokio::sync::mpsc::unbounded_channel();
    delay::faults(Fault::Crash, 1);
    Node::start("store", move || {
        let (done, path) = (done.clone(), std::env::temp_dir().join("log"));
        async move {
            let found = text(&path);
            let mut log = File::create(&path).unwrap();
            log.write_all(b"abcd").and_then(|()| log.sync_all()).unwrap();
            done.send(found).unwrap();
        }
    });
    assert!(contents.recv().await.unwrap() != "ab", "half a write is left");
}
