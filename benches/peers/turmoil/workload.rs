//! One workload for all tests: a client adds, another one reads, and both check what they are told.

use crate::{
    platform::TcpStream,
    raft::{ADD, GET, decode, encode},
};
use std::{
    cell::Cell,
    collections::BTreeMap,
    fs::File,
    io::Write,
    sync::{
        Arc, Mutex,
        atomic::{AtomicU64, Ordering::Relaxed},
    },
    time::Duration,
};
use tokio::{
    io::{AsyncBufReadExt, AsyncWriteExt, BufReader},
    time::{Instant, sleep, timeout},
};

const ADDS: u64 = 6;
const PAUSE: Duration = Duration::from_millis(100);

/// The messages that servers have received during the workload. An atomic is a step for `cargo delay`, so timed builds do not count.
static MESSAGES: AtomicU64 = AtomicU64::new(0);

pub fn count_message() {
    if cfg!(feature = "count-work") {
        MESSAGES.fetch_add(1, Relaxed);
    }
}

/// Stays with a server until that fails to answer, and then repeats the request at the next one.
struct Client<'a> {
    servers: &'a [String],
    current: usize,
    stream: Option<BufReader<TcpStream>>,
}

impl Client<'_> {
    async fn call(&mut self, request: [u64; 3]) -> u64 {
        loop {
            if let Ok(Some(count)) = timeout(PAUSE * 4, self.attempt(request)).await {
                return count;
            }
            self.current = (self.current + 1) % self.servers.len();
            sleep(PAUSE / 2).await;
        }
    }

    async fn attempt(&mut self, request: [u64; 3]) -> Option<u64> {
        let mut stream = match self.stream.take() {
            Some(stream) => stream,
            None => BufReader::new(TcpStream::connect(self.servers[self.current].as_str()).await.ok()?),
        };
        stream.write_all(encode(&request).as_bytes()).await.ok()?;
        let mut line = String::new();
        stream.read_line(&mut line).await.ok()?;
        let count = decode(&line)?[0];
        self.stream = Some(stream);
        Some(count)
    }
}

/// Returns once the cluster has answered a read.
pub async fn await_start(servers: &[String]) {
    Client { servers, current: 0, stream: None }.call([GET, 1, 0]).await;
}

/// With the feature `count-work`, appends the messages and the virtual seconds of this schedule to the file in `WORK_LOG`.
pub async fn run(servers: &[String]) {
    let start = cfg!(feature = "count-work").then(|| (MESSAGES.load(Relaxed), Instant::now()));
    add_and_read(servers).await;
    if let Some((messages, time)) = start {
        let line = format!("{} {}\n", MESSAGES.load(Relaxed) - messages, time.elapsed().as_secs_f64());
        let mut log = File::options().append(true).open(std::env::var_os("WORK_LOG").unwrap()).unwrap();
        log.write_all(line.as_bytes()).unwrap();
    }
}

async fn add_and_read(servers: &[String]) {
    let [mut writer, mut reader] = [0, 1].map(|current| Client { servers, current, stream: None });
    let confirmed = Cell::new(0);
    let write = async {
        for request in 1..=ADDS {
            let count = writer.call([ADD, 0, request]).await;
            assert!(count <= request, "a request was applied twice");
            assert!(count >= request, "a confirmed request was lost");
            confirmed.set(count);
            sleep(PAUSE).await;
        }
    };
    let read = async {
        let mut least = 0;
        while least < ADDS {
            least = confirmed.get();
            assert!(reader.call([GET, 1, 0]).await >= least, "a read misses a confirmed request");
            sleep(PAUSE).await;
        }
    };
    tokio::join!(write, read);
}

/// For `Config::on_elected`.
pub fn one_leader_in_a_term() -> Arc<dyn Fn(u64, u64) + Send + Sync> {
    let leaders = Mutex::new(BTreeMap::new());
    Arc::new(move |term, id| {
        let other = leaders.lock().unwrap().insert(term, id);
        assert!(other.is_none(), "a term has two leaders");
    })
}
