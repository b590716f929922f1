//! Tests whose verdict depends on options, on nodes, or on what cannot be simulated.

use std::{collections::HashSet, env, fs, io::Write, os::unix::fs::FileExt, sync::Mutex, time::SystemTime};
use tokio::{
    delay::{self, Fault, Node},
    io::{AsyncReadExt, AsyncWriteExt},
    net::{TcpListener, TcpStream, UdpSocket},
    runtime::{Handle, Runtime, RuntimeFlavor},
    time::{self, Duration},
};

fn store(syncs: bool) -> Node {
    Node::start("store", move || async move {
        let listener = TcpListener::bind("0.0.0.0:80").await.unwrap();
        let mut log = fs::File::options().create(true).append(true).open(env::temp_dir().join("log")).unwrap();
        fs::File::open(env::temp_dir()).unwrap().sync_all().unwrap();
        while let Ok((mut client, _)) = listener.accept().await {
            log.write_all(b"x").unwrap();
            if syncs {
                log.sync_all().unwrap();
            }
            let _ = client.write_u64(log.metadata().unwrap().len()).await;
        }
    })
}

async fn ask() -> std::io::Result<u64> {
    TcpStream::connect("store:80").await?.read_u64().await
}

async fn ticket() -> u64 {
    loop {
        match ask().await {
            Ok(ticket) => return ticket,
            Err(_) => time::sleep(Duration::from_secs(1)).await,
        }
    }
}

#[tokio::test]
async fn node_syncs() {
    let node = store(true);
    for fault in [Fault::Crash, Fault::Drop, Fault::Partition, Fault::PartialPartition] {
        delay::faults(fault, 1);
    }
    let first = ticket().await;
    node.restart();
    assert!(ticket().await > first);
}

#[tokio::test]
async fn node_does_not_sync() {
    store(false);
    delay::faults(Fault::Crash, 1);
    assert!(ticket().await < ticket().await, "a ticket is given twice");
}

#[tokio::test]
async fn one_request() {
    store(true);
    time::timeout(Duration::from_secs(5), ask()).await.expect("in time").ok();
}

#[tokio::test]
async fn one_datagram() {
    let socket = UdpSocket::bind("127.0.0.1:4000").await.unwrap();
    socket.send_to(b"x", "127.0.0.1:4000").await.unwrap();
    socket.recv(&mut [0]).await.unwrap();
    socket.try_recv(&mut [0]).expect_err("only one");
}

/// A peer sends a heartbeat each second, and stops once the test tells it to.
#[tokio::test]
async fn a_peer_that_is_heard_can_hear() {
    let socket = UdpSocket::bind("0.0.0.0:4000").await.unwrap();
    Node::start("peer", || async {
        let socket = UdpSocket::bind("0.0.0.0:4000").await.unwrap();
        let mut bytes = [0];
        let (_, test) = socket.recv_from(&mut bytes).await.unwrap();
        while time::timeout(Duration::from_secs(1), socket.recv(&mut bytes)).await.is_err() {
            socket.send_to(b"beat", test).await.unwrap();
        }
    });
    socket.send_to(b"start", "peer:4000").await.unwrap();
    time::sleep(Duration::from_millis(500)).await;
    socket.send_to(b"stop", "peer:4000").await.unwrap();
    let beat = time::timeout(Duration::from_secs(5), socket.recv(&mut [0])).await;
    assert!(beat.is_err(), "the peer is heard, but has not heard");
}

#[tokio::test]
async fn races_only_while_booting() {
    static ORDER: Mutex<Vec<u8>> = Mutex::new(Vec::new());
    let task = tokio::spawn(async { ORDER.lock().unwrap().push(2) });
    ORDER.lock().unwrap().push(1);
    task.await.unwrap();
    delay::explore_from_here();
    assert_eq!(*ORDER.lock().unwrap(), [1, 2]);
}

#[tokio::test]
async fn needs_its_flavor() {
    let flavor = tokio::spawn(async { Handle::current().runtime_flavor() });
    assert_eq!(flavor.await.unwrap(), RuntimeFlavor::CurrentThread);
}

#[test]
fn waits_in_select() {
    let (none, mut at_once) = (std::ptr::null_mut(), libc::timeval { tv_sec: 0, tv_usec: 0 });
    assert_eq!(unsafe { libc::select(0, none, none, none, &mut at_once) }, 0);
}

#[test]
fn keeps_many_threads() {
    let start = || std::thread::Builder::new().stack_size(64 << 10).spawn(std::thread::park).unwrap();
    let parked: Vec<_> = std::iter::repeat_with(start).take(4_001).collect();
    parked.iter().for_each(|handle| handle.thread().unpark());
}

#[tokio::test]
async fn hash_order() {
    let order: Vec<u8> = (0..8).collect::<HashSet<_>>().into_iter().collect();
    assert!(order[0] != 3, "{order:?} at {:?}", SystemTime::now());
}

#[tokio::test]
async fn maps_are_made_by_tokio_alone() {}

#[tokio::test]
async fn maps_are_made_by_the_test() {
    assert_eq!(HashSet::from([1, 2]).len(), 2);
}

#[tokio::test]
async fn reads_its_own_past() {
    static RUNS: Mutex<u8> = Mutex::new(0);
    if fs::remove_file("../past").is_err() {
        fs::write("../past", "").unwrap();
    }
    // Without a second task there would be only one schedule, which has nothing to differ from.
    let runs = tokio::spawn(async { *RUNS.lock().unwrap() });
    assert_eq!(runs.await.unwrap(), 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn node_panics_after_a_nested_runtime() {
    tokio::task::block_in_place(|| tokio::runtime::Runtime::new().unwrap().block_on(async {}));
    Node::start("broken", async || panic!("cannot start"));
}

#[test]
fn early_threads() {
    let count = Mutex::new(0);
    let increment = || {
        let seen = *count.lock().unwrap();
        *count.lock().unwrap() = seen + 1;
    };
    std::thread::scope(|scope| drop([scope.spawn(increment), scope.spawn(increment)]));
    Runtime::new().unwrap().block_on(async { assert!(*count.lock().unwrap() == 2, "an update is lost") });
}

#[test]
fn panic_beside_a_handle() {
    let runtime = Runtime::new().unwrap();
    runtime.spawn(async { panic!("nobody looks") });
    runtime.handle().block_on(async { time::sleep(Duration::from_millis(5)).await });
}

#[tokio::test]
async fn truncated_beside_a_read() {
    let path = env::temp_dir().join("truncated");
    fs::write(&path, [0, 0]).unwrap();
    let (reader, writer) = (fs::File::open(&path).unwrap(), fs::File::options().write(true).open(&path).unwrap());
    tokio::task::spawn_blocking(move || writer.set_len(0));
    let mut all = vec![0; reader.metadata().unwrap().len() as usize];
    reader.read_exact_at(&mut all, 0).expect("the file has shrunk");
}

#[tokio::test]
async fn fails_as_written() {
    tokio::task::block_in_place(|| ());
}

#[tokio::test]
async fn before_its_end() {
    use std::sync::atomic::{AtomicBool, Ordering::SeqCst};
    static IS_DONE: AtomicBool = AtomicBool::new(false);
    let task = tokio::spawn(async { IS_DONE.store(true, SeqCst) });
    tokio::task::yield_now().await;
    assert!(!IS_DONE.load(SeqCst) || task.is_finished());
}
