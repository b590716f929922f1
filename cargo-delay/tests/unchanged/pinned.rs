//! Bugs whose pins have to survive edits. A test turns the comments that begin with `edit:` or `fix:` into code.

use std::{
    net::SocketAddr,
    sync::{Arc, Mutex},
    time::Duration,
};
use tokio::{
    io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader},
    net::{TcpListener, TcpStream},
    time::sleep,
};

#[derive(Default)]
struct Counters([Mutex<u8>; 2], Mutex<()>);

impl Counters {
    fn next(&self, is_ticket: bool) -> u8 {
        // fix: let _turn = self.1.lock().unwrap();
        let counter = &self.0[usize::from(is_ticket)];
        // edit: println!("the counter is at {}", *counter.lock().unwrap());
        let next = *counter.lock().unwrap() + 1;
        *counter.lock().unwrap() = next;
        next
    }
}

async fn start() -> SocketAddr {
    // edit: tokio::spawn(std::future::pending::<()>());
    let (listener, counters) = (TcpListener::bind("127.0.0.1:0").await.unwrap(), Arc::new(Counters::default()));
    let address = listener.local_addr().unwrap();
    tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            let (counters, mut stream, mut head) = (Arc::clone(&counters), BufReader::new(stream), String::new());
            tokio::spawn(async move {
                while !head.ends_with("\r\n\r\n") && stream.read_line(&mut head).await.is_ok_and(|length| length > 0) {}
                let number = counters.next(head.contains("/tickets"));
                _ = stream.write_all(format!("HTTP/1.1 200 \r\ncontent-length: 2\r\n\r\n{number:02}").as_bytes()).await;
            });
        }
    });
    // edit: post(address, "/visits").await;
    address
}

async fn post(address: SocketAddr, path: &str) -> [u8; 38] {
    let (mut stream, mut response) = (TcpStream::connect(address).await.unwrap(), [0; 38]);
    stream.write_all(format!("POST {path} HTTP/1.1\r\ncontent-length: 0\r\n\r\n").as_bytes()).await.unwrap();
    stream.read_exact(&mut response).await.unwrap();
    response
}

#[tokio::test]
async fn two_clients() {
    let address = start().await;
    let (first, second) = tokio::join!(post(address, "/tickets"), post(address, "/tickets"));
    assert!(first != second, "a ticket is sold twice");
}

#[tokio::test]
async fn raced_request() {
    post(start().await, "/tickets").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn late_writer() {
    static ROWS: Mutex<u8> = Mutex::new(0);
    // edit: start().await;
    let _writer = tokio::spawn(async { *ROWS.lock().unwrap() += 1 });
    sleep(Duration::from_millis(20)).await;
    // edit: sleep(Duration::from_millis(30)).await;
    // fix: _writer.await.unwrap();
    assert!(*ROWS.lock().unwrap() == 1, "the row is missing");
}

#[tokio::test]
async fn ignored_error() {
    let path = std::env::temp_dir().join("state");
    let save = |text: &str| {
        let _result = std::fs::write(&path, text);
        // fix: _result.or_else(|_| std::fs::write(&path, text)).unwrap();
    };
    save("old");
    // edit: for _ in 0..40 { save("old"); }
    save("new");
    assert!(std::fs::read(&path).ok().is_none_or(|text| text == b"new"), "the state is lost");
}

/// With the log, a crash can leave so many states of the disk that the saved number means another one.
#[test]
fn unsynced_rename() {
    let directory = std::env::temp_dir();
    let (draft, path) = (directory.join("draft"), directory.join("settings"));
    let sync = |path: &std::path::Path| std::fs::File::open(path).unwrap().sync_all().unwrap();
    delay_testkit::crash_test(
        |progress| {
            for text in ["one", "two"] {
                // edit: std::fs::write(directory.join("log"), text).unwrap();
                std::fs::write(&draft, text).unwrap();
                // fix: sync(&draft);
                std::fs::rename(&draft, &path).unwrap();
                sync(&directory);
                progress.confirm(text);
            }
        },
        |confirmed| {
            let text = std::fs::read_to_string(&path).unwrap_or_default();
            assert!(confirmed.is_empty() || text == "one" || text == "two", "the settings are damaged");
        },
    );
}
