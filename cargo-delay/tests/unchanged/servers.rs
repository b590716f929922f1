//! Tests against the real Redis whose address is in `REDIS`, and tests with child processes.

use std::{env, fs, io::Read, os::unix::process::CommandExt, process::Stdio};
use tokio::{
    io::{self, AsyncBufReadExt, AsyncRead, AsyncWrite, AsyncWriteExt, BufReader},
    net::{TcpListener, TcpStream, UnixStream},
    process::Command,
    time::{self, Duration},
};

trait Stream: AsyncRead + AsyncWrite + Unpin + Send {}
impl<T: AsyncRead + AsyncWrite + Unpin + Send> Stream for T {}

struct Redis(BufReader<Box<dyn Stream>>);

impl Redis {
    async fn at(address: &str) -> io::Result<Self> {
        Ok(Self(BufReader::new(match address.starts_with('/') {
            true => Box::new(UnixStream::connect(address).await?),
            false => Box::new(TcpStream::connect(address).await?),
        })))
    }

    async fn named() -> Self {
        Self::at(&env::var("REDIS").unwrap()).await.unwrap()
    }

    /// Sends the commands between semicolons as one pipeline. Returns the last line of the answers.
    async fn try_call(&mut self, commands: &str) -> io::Result<String> {
        let encode = |command: &str| {
            let words: Vec<_> = command.split(' ').map(|word| format!("${}\r\n{word}\r\n", word.len())).collect();
            format!("*{}\r\n{}", words.len(), words.concat())
        };
        self.0.write_all(commands.split("; ").map(encode).collect::<String>().as_bytes()).await?;
        let (mut line, mut left) = (String::new(), commands.split("; ").count() as i32);
        while left > 0 {
            line.clear();
            self.0.read_line(&mut line).await?;
            left += match line.trim_end().split_at_checked(1).ok_or(io::ErrorKind::UnexpectedEof)? {
                ("*", count) => count.parse::<i32>().unwrap() - 1,
                ("$", length) if length != "-1" => 0,
                _ => -1,
            };
        }
        Ok(line.trim_end().to_owned())
    }

    async fn call(&mut self, command: &str) -> String {
        self.try_call(command).await.unwrap()
    }

    async fn read_and_write(&mut self) {
        let count: u32 = self.call("GET secret-key").await.parse().unwrap();
        self.call(&format!("SET secret-key {}", count + 1)).await;
    }
}

async fn two_increments(mut first: Redis, mut second: Redis) {
    first.call("SET secret-key 4700").await;
    tokio::join!(first.read_and_write(), async {
        for _ in 0..3 {
            second.call("PING").await;
        }
        second.read_and_write().await;
    });
    assert_eq!(first.call("GET secret-key").await, "4702", "an update is lost");
}

#[tokio::test]
async fn loses_an_update() {
    two_increments(Redis::named().await, Redis::named().await).await;
}

/// The sale comes long after its check, and long before the assertion.
#[tokio::test]
async fn oversells_amid_other_commands() {
    let sell = async |mut redis: Redis| {
        if redis.call("GET stock").await == "1" {
            redis.call("MULTI; DECR stock; INCR sales; INCR sales; EXEC").await;
        }
    };
    let (mut admin, first, second) = (Redis::named().await, Redis::named().await, Redis::named().await);
    admin.call("SET stock 1").await;
    let sale = tokio::spawn(sell(first));
    for _ in 0..30 {
        admin.call("INCR visits").await;
    }
    tokio::spawn(sell(second)).await.and(sale.await).unwrap();
    for _ in 0..30 {
        admin.call("INCR visits").await;
    }
    assert_eq!(admin.call("GET stock").await, "0", "oversold");
}

#[tokio::test]
async fn skips_itself() {
    if let Ok(mut redis) = Redis::at(&env::var("REDIS").unwrap()).await {
        assert_eq!(redis.call("PING").await, "+PONG");
    }
}

/// The simulator ends this test at its first line, so only the run outside the simulator comes to the connection.
#[tokio::test]
async fn connects_after_an_unsimulated_call() {
    unsafe extern "C" {
        fn select(count: i32, read: usize, write: usize, error: usize, timeout: *mut [i64; 2]) -> i32;
    }
    assert_eq!(unsafe { select(0, 0, 0, 0, &mut [0, 0]) }, 0);
    let own = TcpListener::bind("127.0.0.1:0").await.unwrap();
    TcpStream::connect(own.local_addr().unwrap()).await.unwrap();
    assert_eq!(Redis::named().await.call("PING").await, "+PONG");
}

#[test]
fn reads_before_its_child_has_written() {
    let file = env::temp_dir().join("written");
    let script = format!("i=0; while [ $i -lt 50000 ]; do i=$((i+1)); done; : > {}", file.display());
    let mut child = std::process::Command::new("sh").args(["-c", &script]).spawn().unwrap();
    assert!(file.exists(), "the child has not written yet");
    child.wait().unwrap();
}

fn sleeps_for_its_child(milliseconds: u64) {
    let script = "i=0; while [ $i -lt 20000 ]; do i=$((i+1)); done";
    let mut child = std::process::Command::new("sh").args(["-c", script]).spawn().unwrap();
    std::thread::sleep(Duration::from_millis(milliseconds));
    assert!(child.try_wait().unwrap().is_some(), "the child still runs");
}

#[test]
fn sleeps_briefly_for_its_child() {
    sleeps_for_its_child(50);
}

#[test]
fn sleeps_long_for_its_child() {
    sleeps_for_its_child(200);
}

#[test]
fn waits_for_its_child_at_once() {
    assert_eq!(std::process::Command::new("echo").arg("done").output().unwrap().stdout, b"done\n");
}

#[tokio::test]
async fn leaves_its_key() {
    assert_eq!(Redis::named().await.call("SETNX left 1").await, ":1");
}

#[tokio::test]
async fn retries_an_increment() {
    let mut redis = Redis::named().await;
    let mut call = async |command| loop {
        match redis.try_call(command).await {
            Ok(answer) => break answer,
            Err(_) => redis = Redis::named().await,
        }
    };
    call("DEL charges").await;
    assert_eq!(call("INCR charges").await, ":1", "charged twice");
}

#[tokio::test]
async fn starts_its_own_redis() {
    let address = TcpListener::bind("127.0.0.1:0").await.unwrap().local_addr().unwrap();
    let mut redis = Command::new("redis-server");
    redis.args(["--bind", "127.0.0.1", "--save", "", "--port", &address.port().to_string()]);
    let _child = redis.stdout(Stdio::null()).spawn().unwrap();
    let connect = async || loop {
        match Redis::at(&address.to_string()).await {
            Ok(redis) => break redis,
            Err(_) => time::sleep(Duration::from_millis(10)).await,
        }
    };
    two_increments(connect().await, connect().await).await;
}

#[test]
fn differs_from_its_snapshot() {
    insta::assert_snapshot!("baked".to_owned(), @"raw");
}

/// This fails in every run of `cargo test`.
#[tokio::test]
async fn outlives_its_lease() {
    let mut redis = Redis::named().await;
    redis.call("SET short-lease 1 PX 200").await;
    time::sleep(Duration::from_millis(400)).await;
    assert_eq!(redis.call("EXISTS short-lease").await, ":1", "the lease has run out");
}

/// So does this, after more time than one schedule gets from a small budget.
#[tokio::test]
async fn fails_after_a_slow_request() {
    assert_eq!(Redis::named().await.call("BLPOP nothing 3").await, "a job", "no job has come");
}

/// Only the first schedule waits, for longer than any silence that would count as a deadlock.
#[tokio::test]
async fn polls_for_long() {
    let mut redis = Redis::named().await;
    if redis.call("SETNX polled 1").await == ":1" {
        assert_eq!(redis.call("BLPOP nothing 12").await, "*-1");
    }
}

/// A late task makes the simulated clock jump, and the server's clock does not follow.
#[tokio::test]
async fn compares_its_date_with_the_servers() {
    let mut redis = Redis::named().await;
    _ = time::timeout(Duration::from_millis(1500), Redis::named().await.call("PING")).await;
    let now = std::time::UNIX_EPOCH.elapsed().unwrap().as_millis();
    redis.call(&format!("SET due 1 PXAT {}", now + 1)).await;
    assert!(redis.call("PTTL due").await[1..].parse::<i64>().unwrap() < 500, "the date is ahead of the server's");
}

#[tokio::test]
async fn panics_before_it_connects() {
    let task = tokio::spawn(async {});
    tokio::task::yield_now().await;
    assert!(task.is_finished(), "not ready for redis://:secret@db");
    Redis::named().await;
}

#[tokio::test]
async fn probes_a_closed_port() {
    assert_eq!(TcpStream::connect("127.0.0.1:1").await.unwrap_err().kind(), io::ErrorKind::ConnectionRefused);
    assert_eq!(Redis::named().await.call("PING").await, "+PONG");
}

/// Two tests of a helper that expects a whole answer from one read.
mod one_read {
    use super::*;
    use tokio::io::AsyncReadExt;

    async fn ping() {
        let (mut stream, mut answer) = (TcpStream::connect(env::var("REDIS").unwrap()).await.unwrap(), [0; 7]);
        stream.write_all(b"*1\r\n$4\r\nPING\r\n").await.unwrap();
        assert_eq!(stream.read(&mut answer).await.unwrap(), answer.len(), "half an answer");
    }

    #[tokio::test]
    async fn once() {
        ping().await;
    }

    #[tokio::test]
    async fn after_a_yield() {
        tokio::task::yield_now().await;
        ping().await;
    }
}

mod passes {
    use super::*;

    #[tokio::test]
    async fn one_request_waits_for_another() {
        let (mut consumer, mut producer) = (Redis::named().await, Redis::named().await);
        consumer.call("DEL jobs").await;
        let take = async { time::timeout(Duration::from_secs(60), consumer.call("BLPOP jobs 0")).await.unwrap() };
        let (job, _) = tokio::join!(take, async {
            time::sleep(Duration::from_millis(5)).await;
            producer.call("RPUSH jobs bake").await
        });
        assert_eq!(job, "bake");
    }

    #[tokio::test]
    async fn a_key_expires_during_a_sleep() {
        let mut redis = Redis::named().await;
        redis.call("SET lease 1 PX 30").await;
        time::sleep(Duration::from_millis(60)).await;
        assert_eq!(redis.call("EXISTS lease").await, ":0");
    }

    #[test]
    fn a_child_takes_time() {
        let start = std::time::Instant::now();
        std::process::Command::new("sleep").arg("0.05").status().unwrap();
        assert!(start.elapsed() >= Duration::from_millis(50));
    }

    #[tokio::test]
    async fn a_random_name_is_new() {
        let mut name = 0_u64;
        assert_eq!(unsafe { libc::getrandom((&raw mut name).cast(), 8, 0) }, 8);
        assert_eq!(Redis::named().await.call(&format!("SETNX {name} 1")).await, ":1");
    }

    #[tokio::test]
    async fn a_closed_port_of_its_own_refuses() {
        let address = TcpListener::bind("127.0.0.1:0").await.unwrap().local_addr().unwrap();
        assert!(TcpStream::connect(address).await.is_err());
    }

    #[tokio::test]
    async fn a_slow_child_is_in_time() {
        let output = Command::new("sh").args(["-c", "sleep 0.02; echo done"]).output();
        assert_eq!(time::timeout(Duration::from_secs(60), output).await.unwrap().unwrap().stdout, b"done\n");
    }

    #[test]
    fn a_forked_child_reads_and_writes_pipes() {
        let mut cat = std::process::Command::new("cat");
        let mut cat = unsafe { cat.pre_exec(|| Ok(())) }.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
        let (mut input, mut echo) = (cat.stdin.take().unwrap(), Vec::new());
        std::thread::spawn(move || std::io::Write::write_all(&mut input, &[7; 100_000]).unwrap());
        assert_eq!(cat.stdout.take().unwrap().read_to_end(&mut echo).unwrap(), 100_000);
        assert!(cat.wait().unwrap().success());
    }

    /// Each schedule finds that the daemon of the one before is gone.
    #[tokio::test]
    async fn a_daemon_is_left_behind() {
        let earlier = fs::read_to_string("../daemon").unwrap_or_default();
        assert!(fs::read(format!("/proc/{}/cmdline", earlier.trim())).is_err() || earlier.is_empty());
        Command::new("sh").args(["-c", "setsid sleep 600 & echo $! > ../daemon"]).status().await.unwrap();
    }
}
