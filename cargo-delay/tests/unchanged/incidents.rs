//! Clusters whose failures are told as timelines, and pinned. The words of the variable `EDITS` stand for edits of the program.

use std::{env, fs, io::{self, Write as _}, time::Duration};
use tokio::{
    delay::{Fault, Node, explore_from_here, faults, limit_outages},
    io::{AsyncReadExt, AsyncWriteExt},
    net::{TcpListener, TcpStream, UdpSocket},
    time::sleep,
};

const TICK: Duration = Duration::from_millis(10);

fn has(edit: &str) -> bool {
    env::var("EDITS").is_ok_and(|edits| edits.contains(edit))
}

/// Counts the requests other than 0, and tells the other nodes of each new count.
async fn serve(name: &str) {
    if has("noise") {
        println!("{name} starts");
        tokio::spawn(std::future::pending::<()>());
    }
    let (listener, socket) = (TcpListener::bind("0.0.0.0:80").await.unwrap(), UdpSocket::bind("0.0.0.0:80").await.unwrap());
    let (mut count, mut last) = ([0], 0);
    while let Ok((mut client, _)) = listener.accept().await {
        let Ok(request) = client.read_u32().await else { continue };
        while socket.try_recv(&mut count).is_ok() {}
        if request > 0 && !(has("fix") && request == last) {
            (count, last) = ([count[0] + 1], request);
            for other in ["a", "b", "c"].into_iter().filter(|other| *other != name) {
                _ = socket.send_to(&count, (other, 80)).await;
            }
        }
        _ = client.write_u16(count[0].into()).await;
    }
}

async fn call(node: &str, request: u32) -> u16 {
    let attempt = async || {
        let mut stream = TcpStream::connect((node, 80)).await?;
        stream.write_u32(request).await?;
        stream.read_u16().await
    };
    loop {
        sleep(TICK).await;
        if let Ok(count) = attempt().await {
            return count;
        }
    }
}

/// Returns the leader and a follower.
async fn cluster(fault: Fault) -> [&'static str; 2] {
    for name in ["a", "b", "c"] {
        Node::start(name, move || serve(name));
    }
    faults(fault, (!has("calm")).into());
    limit_outages(10 * TICK, Duration::ZERO);
    if has("noise") {
        call("a", 0).await;
        sleep(50 * TICK).await;
    }
    if has("noise") { ["c", "a"] } else { ["a", "b"] }
}

#[tokio::test(flavor = "multi_thread")]
async fn pinned_retry() {
    if !has("gone") {
        let [leader, _] = cluster(Fault::Drop).await;
        assert!(call(leader, 7).await == 1, "a request counts twice");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn pinned_read() {
    if !has("gone") {
        let [leader, follower] = cluster(Fault::Partition).await;
        call(leader, 7).await;
        assert!(call(if has("fix") { leader } else { follower }, 0).await == 1, "a read is stale");
    }
}

/// Passes until the link in `FAST_BUILD` exists. Then a lost connection fails it: in both builds, or only in the fast one.
#[tokio::test(flavor = "multi_thread")]
async fn waits_for_its_fast_build() {
    let fast = env::var("FAST_BUILD").unwrap();
    let may_fail = if has("differ") { env::args().next().unwrap() == fast } else { fs::exists(fast).unwrap() };
    let [leader, _] = cluster(Fault::Drop).await;
    for _ in 0..20 {
        call(leader, 0).await;
    }
    let connected = TcpStream::connect((leader, 80)).await.is_ok();
    assert!(connected || !may_fail, "a connect fails");
}

/// Appends each request to a file that it keeps open and locked, and replaces another file. It takes long to start.
async fn journal() -> io::Result<()> {
    let [path, new, last] = ["journal", "new", "last"].map(|name| env::temp_dir().join(name));
    let mut file = fs::File::create_new(&path)?;
    file.lock()?;
    fs::write(&last, [0])?;
    file.sync_all().and_then(|()| fs::File::open(&last)?.sync_all())?;
    fs::File::open(env::temp_dir())?.sync_all()?;
    (0..10_000).for_each(|_| drop(std::sync::Mutex::new(0).lock()));
    let (listener, mut requests) = (TcpListener::bind("0.0.0.0:80").await?, Vec::new());
    loop {
        let mut client = listener.accept().await?.0;
        let Ok(request) = client.read_u32().await else { continue };
        if !has("read-only") {
            assert_eq!((fs::read(&path)?, fs::read(&last)?), (requests.clone(), vec![requests.len() as u8]));
            requests.push(request as u8);
            file.write_all(&[request as u8])?;
            fs::write(&new, [requests.len() as u8]).and_then(|()| fs::rename(&new, &last))?;
        }
        assert!(fs::File::open(&path)?.try_lock().is_err(), "the lock is gone");
        // Closing the file must release its lock, also in a fork whose parent still has the file open.
        drop(file);
        file = fs::File::options().append(true).open(&path)?;
        file.try_lock()?;
        _ = client.write_u16(0).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn shares_its_start() {
    Node::start("a", async || journal().await.unwrap());
    let modified = || fs::metadata(env::temp_dir().join("last")).unwrap().modified().unwrap();
    let before = modified();
    explore_from_here();
    assert!(!has("times") || modified() == before, "the file has changed");
    faults(Fault::Drop, 2);
    limit_outages(10 * TICK, TICK);
    for request in 1..5 {
        call("a", request).await;
    }
}

/// Has the long start of `shares_its_start`, and then exchanges two of the user's files.
#[tokio::test(flavor = "multi_thread")]
async fn swaps_files_after_its_start() {
    Node::start("a", async || journal().await.unwrap());
    let process = fs::read_link("/proc/self").unwrap();
    explore_from_here();
    faults(Fault::Drop, 2);
    limit_outages(10 * TICK, TICK);
    call("a", 1).await;
    // A fork of the kept start is the first to change the files. All incidents after it have private copies of those.
    let is_fork = fs::read_link("/proc/self").unwrap() != process;
    let inode = std::os::unix::fs::MetadataExt::ino(&fs::metadata("files").unwrap());
    if is_fork || inode.to_string() != fs::read_to_string("files/inode").unwrap() {
        assert_eq!(fs::read("files/a").unwrap(), b"a");
        for (from, to) in [("a", "spare"), ("b", "a"), ("spare", "b")] {
            fs::rename(format!("files/{from}"), format!("files/{to}")).unwrap();
        }
        assert!(!has("tell"), "the files are swapped");
    }
}

/// A node appends to a file of the user, which lies in the workspace or outside it, and crashes.
#[tokio::test]
async fn crashes_after_an_append() {
    fn path() -> &'static str {
        if has("outside") { "../incidents-log" } else { "files/a" }
    }
    let node = Node::start("a", async || fs::File::options().append(true).open(path()).unwrap().write_all(b"+").unwrap());
    sleep(TICK).await;
    node.crash();
    assert!(fs::read(path()).unwrap().ends_with(b"+"), "the append is lost");
}

async fn store() -> io::Result<()> {
    let path = env::temp_dir().join("log");
    assert!(!fs::read(&path).is_ok_and(|log| log == b"head"), "the entry is gone");
    let (mut log, mut entry) = (fs::File::create(path)?, [0; 5]);
    log.write_all(b"head").and_then(|()| log.sync_all())?;
    fs::File::open(env::temp_dir())?.sync_all()?;
    let (mut stream, _) = TcpListener::bind("0.0.0.0:80").await?.accept().await?;
    stream.read_exact(&mut entry).await?;
    log.write_all(&entry)?;
    stream.write_all(b"saved").await
}

async fn writer() -> io::Result<()> {
    let (mut stream, socket) = (TcpStream::connect("store:80").await?, UdpSocket::bind("0.0.0.0:80").await?);
    sleep(TICK).await;
    stream.write_all(b"entry").await?;
    loop {
        socket.send_to(b"beat", "store:80").await?;
        sleep(TICK).await;
    }
}

#[tokio::test]
async fn outlives_its_server() {
    let server = Node::start("server", async || {
        let listener = TcpListener::bind("0.0.0.0:7000").await.unwrap();
        loop {
            let mut stream = listener.accept().await.unwrap().0;
            eprintln!("accepted {}", stream.read_u16().await.unwrap());
        }
    });
    sleep(TICK).await;
    TcpStream::connect("server:7000").await.unwrap().write_u16(7).await.unwrap();
    sleep(TICK).await;
    server.crash();
    tokio::time::timeout(TICK, std::future::pending::<()>()).await.expect("nobody answers");
}

#[tokio::test(flavor = "multi_thread")]
async fn scripted() {
    let store = Node::start("store", async || store().await.unwrap());
    let writer = Node::start("writer", async || writer().await.unwrap());
    store.set_latency(&writer, TICK / 2);
    store.isolate();
    sleep(20 * TICK).await;
    store.rejoin();
    sleep(4 * TICK).await;
    store.restart();
    sleep(TICK).await;
}
