//! Tests against the real PostgreSQL whose port is in `PGPORT`, with a client that knows only simple queries.

use std::{env, sync::Mutex};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::TcpStream,
    time::{self, Duration, Instant},
};

struct Client(TcpStream);

impl Client {
    async fn connect(database: &str) -> Self {
        let port = env::var("PGPORT").unwrap().parse().unwrap();
        let mut client = Self(TcpStream::connect(("127.0.0.1", port)).await.unwrap());
        client.send("", &format!("\0\x03\0\0user\0postgres\0database\0{database}\0")).await;
        client
    }

    /// Creates a database with a random name, and returns that name.
    async fn new_database() -> String {
        let mut number = 0_u64;
        assert_eq!(unsafe { libc::getrandom((&raw mut number).cast(), 8, 0) }, 8);
        let name = format!("test_{number:016x}");
        Self::connect("postgres").await.query(&format!("CREATE DATABASE {name}")).await;
        name
    }

    /// Returns the first column of the last row.
    async fn query(&mut self, sql: &str) -> String {
        self.send("Q", sql).await
    }

    async fn send(&mut self, tag: &str, text: &str) -> String {
        let length = (text.len() as u32 + 5).to_be_bytes();
        self.0.write_all(&[tag.as_bytes(), &length, text.as_bytes(), b"\0"].concat()).await.unwrap();
        let mut value = String::new();
        loop {
            let tag = self.0.read_u8().await.unwrap();
            let mut body = vec![0; self.0.read_u32().await.unwrap() as usize - 4];
            self.0.read_exact(&mut body).await.unwrap();
            match tag {
                b'D' => value = String::from_utf8_lossy(&body[6..]).into_owned(),
                b'E' => panic!("{}", String::from_utf8_lossy(&body)),
                b'Z' => return value,
                _ => {}
            }
        }
    }
}

/// Each schedule checks that the query of the one before is gone.
#[tokio::test]
async fn abandons_a_query() {
    let mut client = Client::connect("postgres").await;
    assert_eq!(client.query("SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'PgSleep'").await, "0");
    assert!(time::timeout(Duration::from_millis(20), client.query("SELECT pg_sleep(3600)")).await.is_err());
}

#[tokio::test]
async fn a_query_takes_time() {
    let (mut client, start) = (Client::connect("postgres").await, Instant::now());
    client.query("SELECT pg_sleep(0.05)").await;
    assert!(start.elapsed() >= Duration::from_millis(50));
}

/// The tables differ, so only the mutex makes the two futures overlap.
#[tokio::test]
async fn checks_a_quota_before_a_request_and_charges_it_afterwards() {
    let (name, used) = (Client::new_database().await, Mutex::new(0));
    let (mut first, mut second) = (Client::connect(&name).await, Client::connect(&name).await);
    first.query("CREATE TABLE uploads (n int); CREATE TABLE sessions (n int)").await;
    let upload = async |client: &mut Client| {
        if *used.lock().unwrap() == 0 {
            client.query("INSERT INTO uploads VALUES (1)").await;
            *used.lock().unwrap() += 1;
        }
    };
    tokio::join!(upload(&mut first), async {
        for _ in 0..3 {
            second.query("SELECT count(*) FROM sessions").await;
        }
        upload(&mut second).await;
    });
    assert_eq!(*used.lock().unwrap(), 1, "the quota is exceeded");
}

mod own_database {
    use super::*;

    async fn counts_rows() {
        let mut client = Client::connect(&Client::new_database().await).await;
        client.query("CREATE TABLE rows (n int); INSERT INTO rows VALUES (1)").await;
        assert_eq!(client.query("SELECT count(*) FROM rows").await, "1");
    }

    #[tokio::test]
    async fn first() {
        counts_rows().await;
    }

    #[tokio::test]
    async fn second() {
        counts_rows().await;
    }

    #[tokio::test]
    async fn is_dropped() {
        let name = Client::new_database().await;
        Client::connect("postgres").await.query(&format!("DROP DATABASE {name}")).await;
    }
}

/// After two copies of its request, the test fails before it has dropped the first of its databases.
#[tokio::test]
async fn cleans_up_after_a_request() {
    static VISITS: Mutex<u32> = Mutex::new(0);
    let dropped = Client::new_database().await;
    let mut admin = Client::connect("postgres").await;
    admin.query(&format!("CREATE DATABASE kept_{dropped}")).await;
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let mut client = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
    tokio::spawn(async move {
        while let Ok((mut stream, _)) = listener.accept().await {
            tokio::spawn(async move {
                if stream.read(&mut [0; 99]).await.is_ok_and(|length| length > 0) {
                    *VISITS.lock().unwrap() += 1;
                    stream.write_all(b"HTTP/1.0 204\r\n\r\n").await.unwrap();
                }
            });
        }
    });
    client.write_all(b"POST /visits HTTP/1.0\r\n\r\n").await.unwrap();
    client.read_to_end(&mut Vec::new()).await.unwrap();
    assert_eq!(*VISITS.lock().unwrap(), 1);
    admin.query(&format!("DROP DATABASE {dropped}")).await;
}
