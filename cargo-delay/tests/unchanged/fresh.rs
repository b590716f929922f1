//! Tests that fail if an earlier schedule has left something in their process, or if threads are less than real ones.

use std::{
    cell::Cell,
    collections::HashSet,
    env, fs, hint, mem,
    os::fd::IntoRawFd,
    ptr,
    sync::{
        Mutex,
        atomic::{AtomicU32, Ordering::SeqCst},
    },
    thread,
};

/// Runs `check` after a race, so that the test has many schedules.
fn after_a_race(check: impl FnOnce()) {
    let count = AtomicU32::new(0);
    thread::scope(|scope| {
        scope.spawn(|| count.fetch_add(1, SeqCst));
        scope.spawn(|| count.fetch_add(1, SeqCst));
    });
    check();
}

#[test]
fn memory() {
    static LIST: Mutex<Vec<u8>> = Mutex::new(Vec::new());
    thread_local!(static IS_USED: Cell<bool> = const { Cell::new(false) });
    after_a_race(|| {
        assert!(LIST.lock().unwrap().is_empty() && !IS_USED.replace(true) && env::var_os("USED").is_none());
        let mut zeros = vec![0_u8; 1 << 20];
        assert!(!zeros.contains(&1));
        zeros.fill(1);
        *LIST.lock().unwrap() = zeros;
        unsafe { env::set_var("USED", "1") };
    });
}

#[test]
fn locks_directory_and_file_mask() {
    after_a_race(|| unsafe {
        let file = fs::File::open("Cargo.toml").unwrap().into_raw_fd();
        assert_eq!(libc::flock(file, libc::LOCK_EX | libc::LOCK_NB), 0);
        assert_ne!(libc::umask(0o123), 0o123);
        env::set_current_dir("/").unwrap();
    });
}

#[test]
fn signals() {
    after_a_race(|| assert_ne!(unsafe { libc::signal(libc::SIGUSR2, libc::SIG_IGN) }, libc::SIG_IGN));
}

#[test]
fn limits() {
    after_a_race(|| unsafe {
        let mut limit: libc::rlimit = mem::zeroed();
        libc::getrlimit(libc::RLIMIT_NOFILE, &mut limit);
        assert_ne!(mem::replace(&mut limit.rlim_cur, 123), 123);
        assert_eq!(libc::setrlimit(libc::RLIMIT_NOFILE, &limit), 0);
    });
}

#[test]
fn mappings() {
    after_a_race(|| unsafe {
        let (address, flags) = (0x1234_0000, libc::MAP_PRIVATE | libc::MAP_ANONYMOUS | libc::MAP_FIXED_NOREPLACE);
        assert_eq!(libc::mmap(address as _, 4096, libc::PROT_READ, flags, -1, 0) as usize, address);
        // An allocator such as jemalloc lets the kernel choose the address, and expects zeros.
        let (protection, flags) = (libc::PROT_READ | libc::PROT_WRITE, libc::MAP_PRIVATE | libc::MAP_ANONYMOUS);
        assert_eq!(libc::mmap(ptr::null_mut(), 4 << 20, protection, flags, -1, 0).cast::<u8>().replace(1), 0);
    });
}

#[test]
fn process_id() {
    after_a_race(|| {
        fs::create_dir_all("../process-ids").unwrap();
        fs::File::create_new(format!("../process-ids/{}", std::process::id())).unwrap();
    });
}

#[test]
fn threads_have_ids_stacks_and_destructors() {
    static DROPS: AtomicU32 = AtomicU32::new(0);
    struct Counted;
    impl Drop for Counted {
        fn drop(&mut self) {
            DROPS.fetch_add(1, SeqCst);
        }
    }
    thread_local!(static COUNTED: Counted = const { Counted });
    let look = || unsafe {
        COUNTED.with(|_| ());
        let (mut attributes, mut start, mut bytes) = (mem::zeroed(), ptr::null_mut(), 0);
        assert_eq!(libc::pthread_getattr_np(libc::pthread_self(), &mut attributes), 0);
        libc::pthread_attr_getstack(&attributes, &mut start, &mut bytes);
        assert!((start as usize..start as usize + bytes).contains(&(&raw const bytes as usize)));
        (libc::gettid(), libc::pthread_self())
    };
    // These are more than the pool has.
    let threads: Vec<_> = (0..40).map(|_| thread::spawn(look)).collect();
    let ids: HashSet<_> = threads.into_iter().map(|thread| thread.join().unwrap().0).collect();
    assert_eq!((ids.len(), DROPS.load(SeqCst)), (40, 40));
}

#[test]
fn threads_can_have_large_stacks() {
    let fill = || hint::black_box(&mut [1_u8; 20 << 20]).len();
    after_a_race(|| assert_eq!(thread::Builder::new().stack_size(64 << 20).spawn(fill).unwrap().join().unwrap(), 20 << 20));
}
