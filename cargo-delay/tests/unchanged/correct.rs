//! Tests that pass on tokio under every schedule. They run both plainly and explored, so each also compares the simulator with the kernel.

use std::{
    cell::RefCell,
    collections::HashSet,
    io::{ErrorKind, Read, Write},
    rc::Rc,
    sync::{Arc, Condvar, Mutex, OnceLock, atomic::*},
    thread,
};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::*,
    runtime::{Builder, Handle},
    sync::{mpsc, oneshot},
    task::{self, JoinSet, LocalSet},
    time::{self, Duration, Instant},
};

#[test]
fn no_runtime() {
    assert_eq!(thread::spawn(|| 1).join().unwrap(), 1);
}

#[tokio::test]
async fn statics_start_fresh() {
    static ONCE: OnceLock<u8> = OnceLock::new();
    ONCE.set(1).unwrap();
}

#[tokio::test]
async fn locks_and_locals_are_held_across_sends() {
    thread_local!(static SCRATCH: RefCell<u8> = const { RefCell::new(0) });
    tokio::task_local!(static ID: u8);
    let (sum, (tx, _rx), mut tasks) = (Arc::new(Mutex::new(0)), mpsc::unbounded_channel(), JoinSet::new());
    for id in HashSet::from([1, 2, 3]) {
        let (sum, tx) = (sum.clone(), tx.clone());
        let add = async move {
            SCRATCH.with_borrow_mut(|_| {
                let mut sum = sum.lock().unwrap();
                tx.send(()).unwrap();
                *sum += ID.get();
            });
        };
        tasks.spawn_on(ID.scope(id, add), &Handle::current());
    }
    while tasks.join_next().await.transpose().unwrap().is_some() {}
    assert_eq!(*sum.lock().unwrap(), 6);
}

#[tokio::test]
async fn a_handled_panic_is_a_join_error() {
    assert!(tokio::spawn(async { panic!("expected") }).await.unwrap_err().is_panic());
}

#[tokio::test]
async fn a_server_may_panic_when_the_test_is_over() {
    let (tx, mut rx) = mpsc::channel::<()>(1);
    tokio::spawn(async move {
        loop {
            rx.recv().await.unwrap();
        }
    });
    tx.send(()).await.unwrap();
}

#[tokio::test]
#[should_panic(expected = "as it should")]
async fn should_panic() {
    panic!("as it should");
}

#[tokio::test(flavor = "multi_thread")]
async fn threads_block() {
    let ((tx, rx), flag) = (oneshot::channel(), Arc::new((Mutex::new(false), Condvar::new())));
    let theirs = flag.clone();
    let blocking = task::spawn_blocking(move || {
        *theirs.0.lock().unwrap() = rx.blocking_recv().unwrap();
        theirs.1.notify_all();
    });
    tokio::spawn(async { task::block_in_place(|| Handle::current().block_on(async { tx.send(true) })) });
    assert!(*flag.1.wait_while(flag.0.lock().unwrap(), |is_set| !*is_set).unwrap());
    blocking.await.unwrap();
}

#[test]
fn runtimes_built_by_hand() {
    for mut builder in [Builder::new_current_thread(), Builder::new_multi_thread(), Builder::new_multi_thread()] {
        let sum = LocalSet::new().block_on(&builder.build().unwrap(), async {
            let one = Rc::new(1);
            task::spawn_local(async move { *one }).await.unwrap() + tokio::spawn(async { 2 }).await.unwrap()
        });
        assert_eq!(sum, 3);
    }
}

#[tokio::test(start_paused = true)]
async fn a_paused_clock_is_exact() {
    let start = Instant::now();
    tokio::spawn(time::sleep(Duration::from_secs(3600))).await.unwrap();
    time::advance(Duration::from_secs(1)).await;
    assert_eq!(start.elapsed(), Duration::from_secs(3601));
}

#[tokio::test]
async fn a_loop_that_yields_sees_a_timer() {
    static IS_DONE: AtomicBool = AtomicBool::new(false);
    let start = Instant::now();
    tokio::spawn(async {
        time::sleep(Duration::from_millis(2)).await;
        IS_DONE.store(true, Ordering::SeqCst);
    });
    while !IS_DONE.load(Ordering::SeqCst) {
        task::yield_now().await;
    }
    assert!(start.elapsed() >= Duration::from_millis(2));
}

#[tokio::test]
async fn tcp_echoes_and_half_closes() {
    let listener = TcpListener::bind("0.0.0.0:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    assert_eq!(TcpListener::bind(address).await.unwrap_err().kind(), ErrorKind::AddrInUse);
    let server = tokio::spawn(async move {
        let (stream, peer) = listener.accept().await.unwrap();
        let (mut from, mut to) = stream.into_split();
        tokio::io::copy(&mut from, &mut to).await.unwrap();
        peer
    });
    let (mut client, mut echo) = (TcpStream::connect(("localhost", address.port())).await.unwrap(), Vec::new());
    client.set_nodelay(true).unwrap();
    assert!(client.nodelay().unwrap());
    client.write_all(&vec![7; 600_000]).await.unwrap();
    client.shutdown().await.unwrap();
    assert_eq!(client.read_to_end(&mut echo).await.unwrap(), 600_000);
    assert_eq!(server.await.unwrap(), client.local_addr().unwrap());
    assert_eq!(TcpStream::connect(address).await.unwrap_err().kind(), ErrorKind::ConnectionRefused);
}

#[tokio::test]
async fn a_blocking_server_closes() {
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let mut client = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
    thread::spawn(move || {
        let (mut stream, mut word) = (listener.accept().unwrap().0, [0; 4]);
        stream.read_exact(&mut word).and_then(|()| stream.write_all(&word)).unwrap();
    });
    client.write_u32(77).await.unwrap();
    assert_eq!(client.read_u32().await.unwrap(), 77);
    assert_eq!(client.read(&mut [0]).await.unwrap(), 0);
    client.write_u8(1).await.expect("the first write to a closed peer succeeds");
    while client.write_u8(1).await.is_ok() {}
}

#[tokio::test]
async fn datagrams_wait_in_order() {
    let (a, b) = (UdpSocket::bind("127.0.0.1:0").await.unwrap(), UdpSocket::bind("127.0.0.1:0").await.unwrap());
    for n in 0..20 {
        a.send_to(&[n], b.local_addr().unwrap()).await.unwrap();
    }
    for n in 0..20 {
        let mut byte = [0];
        assert_eq!((b.recv_from(&mut byte).await.unwrap().1, byte), (a.local_addr().unwrap(), [n]));
    }
}

#[tokio::test]
async fn files_unix_sockets_and_signals() {
    let directory = std::env::temp_dir().join(format!("delay-{:010}", std::process::id()));
    tokio::fs::create_dir(&directory).await.unwrap();
    tokio::fs::write(directory.join("file"), "text").await.unwrap();
    let listener = UnixListener::bind(directory.join("socket")).unwrap();
    let mut client = UnixStream::connect(directory.join("socket")).await.unwrap();
    let mut file = tokio::fs::File::open(directory.join("file")).await.unwrap();
    tokio::spawn(async move { tokio::io::copy(&mut file, &mut listener.accept().await.unwrap().0).await });
    let mut text = String::new();
    tokio::select! {
        _ = tokio::signal::ctrl_c() => {}
        _ = client.read_to_string(&mut text) => {}
    }
    tokio::fs::remove_dir_all(directory).await.unwrap();
    assert_eq!(text, "text");
}

#[tokio::test]
async fn many_small_writes_need_no_reader() {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let mut client = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
    for _ in 0..300 {
        client.write_all(b"hello").await.unwrap();
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn one_worker_runs_one_task_at_a_time() {
    static COUNT: AtomicU8 = AtomicU8::new(0);
    let add = || tokio::spawn(async { COUNT.store(COUNT.load(Ordering::SeqCst) + 1, Ordering::SeqCst) });
    tokio::try_join!(add(), add()).unwrap();
    assert_eq!(COUNT.load(Ordering::SeqCst), 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn shutdown_releases_a_task_that_blocks_in_place() {
    let (tx, rx) = std::sync::mpsc::channel::<()>();
    tokio::spawn(async move { task::block_in_place(|| rx.recv()) });
    tokio::spawn(async move { tx.send(std::future::pending().await) });
    time::sleep(Duration::from_millis(1)).await;
}

#[tokio::test]
async fn a_supervisor_may_be_late() {
    let (alive, died) = oneshot::channel::<()>();
    let worker = tokio::spawn(async move {
        let _alive = alive;
        panic!("supervised");
    });
    tokio::spawn(async { worker.await.is_err() });
    assert!(died.await.is_err());
}

#[tokio::test]
async fn closing_with_bytes_unread_resets() {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let mut client = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
    let (server, _) = listener.accept().await.unwrap();
    client.write_all(b"x").await.unwrap();
    server.readable().await.unwrap();
    drop(server);
    client.readable().await.unwrap();
    assert_eq!(client.peer_addr().unwrap_err().kind(), ErrorKind::NotConnected);
    assert_eq!(client.write_all(b"y").await.unwrap_err().kind(), ErrorKind::ConnectionReset);
}

#[tokio::test(flavor = "local")]
async fn time_passes_on_a_local_runtime() {
    let start = Instant::now();
    time::sleep(Duration::from_millis(1)).await;
    let awake = Instant::now();
    while Instant::now() == awake {}
    assert!(awake > start);
}

#[test]
fn the_date_is_today() {
    // The times of files are real.
    let path = std::env::temp_dir().join(format!("delay-date-{:010}", std::process::id()));
    let written = std::fs::File::create(&path).unwrap().metadata().unwrap().modified().unwrap();
    std::fs::remove_file(path).unwrap();
    let apart = written.elapsed().unwrap_or_else(|error| error.duration());
    assert!(apart < Duration::from_secs(3 * 3600), "{apart:?}");
}

#[cfg(target_arch = "x86_64")]
#[test]
fn the_processors_counter_jitters() {
    let readings = [(); 1000].map(|()| unsafe { std::arch::x86_64::_rdtsc() });
    assert!(HashSet::<u64>::from_iter(readings.windows(2).map(|pair| pair[1].wrapping_sub(pair[0]))).len() > 1);
}

#[test]
fn a_signal_handler_wakes_a_thread() {
    static mut SIGNALS: libc::sem_t = unsafe { std::mem::zeroed() };
    extern "C" fn count(_: i32) {
        unsafe { libc::sem_post(&raw mut SIGNALS) };
    }
    unsafe { libc::sem_init(&raw mut SIGNALS, 0, 0) };
    unsafe { libc::signal(libc::SIGUSR2, count as *const () as usize) };
    let waiter = thread::spawn(|| while unsafe { libc::sem_wait(&raw mut SIGNALS) } != 0 {});
    thread::sleep(Duration::from_millis(1));
    unsafe { libc::kill(libc::getpid(), libc::SIGUSR2) };
    waiter.join().unwrap();
}

#[test]
fn pthread_once_holds_back_a_second_caller() {
    static mut ONCE: libc::pthread_once_t = libc::PTHREAD_ONCE_INIT;
    static CALLS: AtomicU8 = AtomicU8::new(0);
    extern "C" fn slowly() {
        thread::sleep(Duration::from_millis(1));
        CALLS.fetch_add(1, Ordering::SeqCst);
    }
    let call = || (unsafe { libc::pthread_once(&raw mut ONCE, slowly) }, CALLS.load(Ordering::SeqCst));
    let other = thread::spawn(call);
    assert_eq!([call(), other.join().unwrap()], [(0, 1); 2]);
}

#[test]
fn a_file_is_sent_under_a_range_lock() {
    use std::os::fd::AsRawFd;
    let path = std::env::temp_dir().join(format!("delay-sent-{:010}", std::process::id()));
    std::fs::write(&path, "abcd").unwrap();
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let socket = std::net::TcpStream::connect(listener.local_addr().unwrap()).unwrap();
    let send = || unsafe {
        let file = std::fs::File::options().read(true).write(true).open(&path).unwrap();
        let whole = libc::flock { l_type: libc::F_WRLCK as i16, ..std::mem::zeroed() };
        assert_eq!(libc::fcntl(file.as_raw_fd(), libc::F_OFD_SETLKW, &raw const whole), 0);
        let mut last = 3;
        for (offset, length) in [(std::ptr::null_mut(), 1), (&raw mut last, 9), (std::ptr::null_mut(), 1)] {
            assert_eq!(libc::sendfile(socket.as_raw_fd(), file.as_raw_fd(), offset, length), 1);
            thread::sleep(Duration::from_millis(1));
        }
    };
    thread::scope(|scope| drop([scope.spawn(send), scope.spawn(send)]));
    let mut received = [0; 6];
    listener.accept().unwrap().0.read_exact(&mut received).unwrap();
    std::fs::remove_file(&path).unwrap();
    assert_eq!(&received, b"adbadb");
}

#[test]
fn finished_threads_are_used_again_with_fresh_thread_locals() {
    thread_local!(static VALUES: RefCell<Vec<u8>> = const { RefCell::new(Vec::new()) });
    let mut ids = HashSet::new();
    for round in 0..120 {
        let (sender, receiver) = std::sync::mpsc::channel();
        let builder = thread::Builder::new().name(format!("round {round}"));
        let handle = builder.spawn(move || {
            assert_eq!(VALUES.replace(vec![round]), []);
            let mut name = [0; 16];
            assert_eq!(unsafe { libc::pthread_getname_np(libc::pthread_self(), name.as_mut_ptr(), name.len()) }, 0);
            assert_eq!(unsafe { std::ffi::CStr::from_ptr(name.as_ptr()) }.to_str().ok(), thread::current().name());
            sender.send(unsafe { libc::pthread_self() }).unwrap();
        });
        // Every other thread is detached.
        handle.ok().filter(|_| round % 2 == 0).into_iter().for_each(|handle| handle.join().unwrap());
        ids.insert(receiver.recv().unwrap());
    }
    // The simulator begins with up to 64 threads, and glibc shares its cache of stacks among the tests.
    assert!(ids.len() < 100, "{} different threads", ids.len());
}

#[test]
fn sockets_have_their_own_options_and_flags() {
    use std::os::fd::AsRawFd;
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let connect = || std::net::TcpStream::connect(listener.local_addr().unwrap()).unwrap();
    let (one, other) = (connect(), connect());
    let copy = one.try_clone().unwrap();
    one.set_nodelay(true).unwrap();
    one.set_nonblocking(true).unwrap();
    one.set_ttl(7).unwrap();
    let state = |socket: &std::net::TcpStream| {
        let is_nonblocking = unsafe { libc::fcntl(socket.as_raw_fd(), libc::F_GETFL) } & libc::O_NONBLOCK != 0;
        (socket.nodelay().unwrap(), is_nonblocking, socket.ttl().unwrap() == 7)
    };
    assert_eq!([&copy, &other].map(state), [(true, true, true), (false, false, false)]);
    drop((one, copy));
    assert_eq!(state(&connect()), (false, false, false));
}

#[test]
fn dropping_a_runtime_waits_for_the_poll_that_blocks_in_place() {
    for is_patient in [true, false] {
        let runtime = Builder::new_multi_thread().worker_threads(2).build().unwrap();
        let ((began, begins), (go, goes)) = (std::sync::mpsc::channel(), std::sync::mpsc::channel::<()>());
        let (done, is_done) = std::sync::mpsc::channel();
        runtime.spawn(async move {
            task::block_in_place(|| {
                began.send(()).unwrap();
                _ = goes.recv();
                thread::sleep(Duration::from_millis(5));
            });
            _ = done.send(());
        });
        begins.recv().unwrap();
        if is_patient {
            drop((go, runtime));
            is_done.try_recv().unwrap();
        } else {
            runtime.shutdown_timeout(Duration::from_millis(1));
            is_done.try_recv().unwrap_err();
        }
    }
}

#[test]
fn a_loop_that_yields_under_its_lock_starves_nobody() {
    let is_busy = Mutex::new(true);
    thread::scope(|scope| {
        scope.spawn(|| {
            while let guard = is_busy.lock().unwrap()
                && *guard
            {
                thread::yield_now();
            }
        });
        scope.spawn(|| *is_busy.lock().unwrap() = false);
    });
}

#[test]
fn file_times_agree_with_the_clock() {
    use std::{fs, time::SystemTime};
    // The kernel stamps files with a coarse clock.
    const TICK: Duration = Duration::from_millis(20);
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("file");
    let modified = || path.metadata().unwrap().modified().unwrap();
    let before = SystemTime::now() - TICK;
    fs::write(&path, "1").unwrap();
    let after = SystemTime::now();
    thread::sleep(2 * TICK);
    let first = modified();
    assert!((before..=after).contains(&first));
    fs::write(&path, "2").unwrap();
    assert!((after + TICK..=SystemTime::now()).contains(&modified()));
    fs::File::open(&path).unwrap().set_modified(SystemTime::UNIX_EPOCH + TICK).unwrap();
    assert_eq!(modified(), SystemTime::UNIX_EPOCH + TICK);
}
