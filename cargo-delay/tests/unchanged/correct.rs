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
