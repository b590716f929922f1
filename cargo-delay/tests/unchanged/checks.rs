//! One test for each check that needs no special build. Each has a bug that only its check finds.

use std::{
    fs,
    process::Command,
    sync::atomic::{AtomicU32, Ordering::SeqCst},
    time::Duration,
};
use tokio::{
    delay::{Fault, Node, crash_test, faults, limit_outages},
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::{TcpListener, TcpStream, UnixStream},
    spawn,
    sync::{Mutex, oneshot},
    time::{sleep, timeout},
};

const MS: Duration = Duration::from_millis(1);

fn set_up() {
    if std::env::var_os("AFTER_A_CHILD").is_some() {
        Command::new("true").status().unwrap();
    }
}

async fn add_twice() {
    static COUNT: AtomicU32 = AtomicU32::new(0);
    set_up();
    let add = || spawn(async { COUNT.store(COUNT.load(SeqCst) + 1, SeqCst) });
    tokio::try_join!(add(), add()).unwrap();
    assert_eq!(COUNT.load(SeqCst), 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn baseline() {
    add_twice().await;
}

#[tokio::test]
async fn flavor() {
    add_twice().await;
}

#[tokio::test]
async fn short_io() {
    set_up();
    let (mut writer, mut reader) = UnixStream::pair().unwrap();
    writer.write_all(b"ping").await.unwrap();
    assert_eq!(reader.read(&mut [0; 4]).await.unwrap(), 4);
}

#[tokio::test]
async fn task_panics() {
    set_up();
    spawn(async { panic!("nobody awaits this") });
    sleep(MS).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn slow_tasks() {
    static DONE: AtomicU32 = AtomicU32::new(0);
    set_up();
    spawn(async { DONE.store(1, SeqCst) });
    sleep(5 * MS).await;
    assert_eq!(DONE.load(SeqCst), 1);
}

#[tokio::test(flavor = "current_thread")]
async fn cancellation() {
    static ACCOUNTS: [Mutex<i32>; 2] = [const { Mutex::const_new(0) }; 2];
    set_up();
    let transfer = async {
        *ACCOUNTS[0].lock().await -= 1;
        sleep(MS).await;
        *ACCOUNTS[1].lock().await += 1;
    };
    _ = timeout(50 * MS, transfer).await;
    assert_eq!(*ACCOUNTS[0].lock().await + *ACCOUNTS[1].lock().await, 0);
}

#[tokio::test(flavor = "current_thread")]
async fn yields() {
    static TOTAL: Mutex<u32> = Mutex::const_new(5);
    set_up();
    let (sender, mut receiver) = oneshot::channel();
    spawn(async move { sender.send(*TOTAL.lock().await) });
    spawn(async {}).await.unwrap();
    assert_eq!(receiver.try_recv(), Ok(5));
}

/// Answers each request with the number of `POST`s so far. Two of those can overwrite each other.
async fn count_posts(listener: TcpListener) {
    static POSTS: AtomicU32 = AtomicU32::new(0);
    while let Ok((mut stream, _)) = listener.accept().await {
        spawn(async move {
            let mut request = Vec::new();
            while !request.ends_with(b"\r\n\r\n") {
                request.push(stream.read_u8().await?);
            }
            let posts = POSTS.load(SeqCst) + u32::from(request.starts_with(b"POST"));
            tokio::task::yield_now().await;
            POSTS.store(posts, SeqCst);
            stream.write_all(format!("HTTP/1.1 200 OK\r\ncontent-length: 11\r\n\r\n{{\"posts\":{posts}}}").as_bytes()).await
        });
    }
}

#[tokio::test(flavor = "current_thread")]
async fn requests() {
    set_up();
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    spawn(count_posts(listener));
    for method in ["POST", "POST", "GET"] {
        let mut stream = TcpStream::connect(address).await.unwrap();
        stream.write_all(format!("{method} / HTTP/1.1\r\nhost: x\r\n\r\n").as_bytes()).await.unwrap();
        stream.read_to_end(&mut Vec::new()).await.unwrap();
    }
}

/// Starts a node that answers each connection with the number of its starts.
fn start_counter(name: &'static str) {
    let starts = &*Box::leak(Box::new(AtomicU32::new(0)));
    Node::start(name, move || async move {
        let (start, listener) = (starts.fetch_add(1, SeqCst) + 1, TcpListener::bind("0.0.0.0:7000").await.unwrap());
        loop {
            if let Ok((mut stream, _)) = listener.accept().await {
                _ = stream.write_u8(start as u8).await;
            }
        }
    });
}

async fn ask(name: &str, patience: Duration) -> Option<u8> {
    timeout(patience, async { TcpStream::connect((name, 7000)).await?.read_u8().await }).await.ok()?.ok()
}

#[tokio::test]
async fn outages() {
    set_up();
    start_counter("a");
    faults(Fault::Crash, 1);
    for _ in 0..10 {
        sleep(20 * MS).await;
        let mut tries = 0;
        while ask("a", 5_000 * MS).await.is_none() {
            tries += 1;
            assert!(tries < 20, "the node stays down");
            sleep(10 * MS).await;
        }
    }
}

#[tokio::test]
async fn incidents() {
    set_up();
    let names = ["a", "b", "c"];
    names.into_iter().for_each(start_counter);
    faults(Fault::Crash, 3);
    limit_outages(50 * MS, MS);
    let mut has_restarted = [false; 3];
    for round in 0..12 {
        has_restarted[round % 3] |= ask(names[round % 3], 100 * MS).await > Some(1);
        sleep(7 * MS).await;
    }
    assert!(has_restarted != [true; 3]);
}

#[test]
fn crash_points() {
    set_up();
    let file = std::env::temp_dir().join("entry");
    crash_test(
        |progress| {
            fs::write(&file, "entry").unwrap();
            progress.confirm(());
            fs::write(file.with_extension("next"), "next").unwrap();
        },
        |confirmed| assert!(confirmed.is_empty() || fs::read(&file).is_ok_and(|entry| entry == b"entry")),
    );
}

#[test]
fn children() {
    set_up();
    let file = std::env::temp_dir().join("ready");
    // A child is delayed by a signal just after its start. The loop keeps the child from being faster than that signal.
    let script = "i=0; while [ $i -lt 20000 ]; do i=$((i + 1)); done; : > $0";
    let mut child = Command::new("sh").args(["-c", script]).arg(&file).spawn().unwrap();
    let is_ready = file.exists();
    child.wait().unwrap();
    assert!(is_ready);
}
