//! Tests which resources a node owns, the random conditions of incidents, and cluster-wide calls such as `end_faults`.

use std::{
    env, fs,
    io::{self, Write as _},
    os::fd::AsRawFd as _,
    panic,
    sync::{Arc, Mutex},
    time::{Duration, SystemTime},
};
use tokio::{
    delay::{Fault, Node, drift, end_faults, faults, invariant, limit_outages, observe, skew, sometimes},
    io::{AsyncReadExt, AsyncWriteExt},
    net::{TcpListener, TcpStream, UdpSocket, lookup_host},
    runtime::Handle,
    sync::mpsc,
    time::{Instant, sleep, timeout},
};

const MILLISECOND: Duration = Duration::from_millis(1);
const SECOND: Duration = Duration::from_secs(1);

async fn echo(listener: TcpListener) {
    while let Ok((stream, _)) = listener.accept().await {
        let (mut input, mut output) = stream.into_split();
        tokio::spawn(async move { tokio::io::copy(&mut input, &mut output).await });
    }
}

fn start_echo(name: &str, address: &'static str) -> Node {
    Node::start(name, move || async move { echo(TcpListener::bind(address).await.unwrap()).await })
}

async fn ping(address: impl tokio::net::ToSocketAddrs) -> io::Result<u8> {
    let exchange = async {
        let mut stream = TcpStream::connect(address).await?;
        stream.write_u8(1).await?;
        stream.read_u8().await
    };
    timeout(5 * SECOND, exchange).await?
}

/// Runs `work` on a new node, and returns its result.
async fn on_node<T: Send + 'static, F: Future<Output = T> + Send + 'static>(name: &str, work: fn() -> F) -> T {
    let (sender, mut results) = mpsc::unbounded_channel();
    Node::start(name, move || {
        let sender = sender.clone();
        async move { _ = sender.send(work().await) }
    });
    results.recv().await.unwrap()
}

/// Returns how long a sync has taken, and whether another task of the node has run meanwhile.
async fn timed_sync() -> (Duration, bool) {
    sleep(SECOND).await;
    let mut file = fs::File::create(env::temp_dir().join("log")).unwrap();
    file.write_all(b"entry").unwrap();
    let (start, other) = (Instant::now(), tokio::spawn(sleep(MILLISECOND)));
    // tokio keeps a task that was just spawned on the thread of its parent.
    tokio::task::yield_now().await;
    file.sync_data().unwrap();
    (start.elapsed(), other.is_finished())
}

/// Each of these tests passes, and each of its `sometimes!` lines holds.
mod right {
    use super::*;

    #[tokio::test]
    async fn a_crash_ends_what_the_closure_has_opened_and_spawned() {
        let (sender, mut handles) = mpsc::unbounded_channel();
        let node = Node::start("store", move || {
            let lock = fs::File::create(env::temp_dir().join("lock")).unwrap();
            lock.try_lock().expect("the crash has released the lock");
            let listener = std::net::TcpListener::bind("0.0.0.0:80").expect("the crash has released the port");
            sender.send(Handle::current()).unwrap();
            async move {
                let _open = (lock, listener);
                std::future::pending().await
            }
        });
        let runtime = handles.recv().await.unwrap();
        let before = runtime.spawn(async { sleep(SECOND).await });
        node.restart();
        let after = runtime.spawn(async {});
        sleep(2 * SECOND).await;
        assert!(handles.try_recv().is_ok() && !before.is_finished() && !after.is_finished());
    }

    #[tokio::test]
    async fn a_name_has_no_case_and_resolves_before_its_node_starts() {
        let early = on_node("first", || async { lookup_host("second.:80").await.unwrap().next().unwrap() }).await;
        assert_eq!(ping(early).await.unwrap_err().kind(), io::ErrorKind::ConnectionRefused);
        start_echo("Second", "0.0.0.0:80");
        ping(early).await.and(ping("SECOND:80").await).unwrap();
        assert!(lookup_host("third.invalid:80").await.is_err());
    }

    #[tokio::test]
    async fn a_lookup_can_fail() {
        start_echo("a", "0.0.0.0:80");
        faults(Fault::Drop, 1);
        sometimes!(lookup_host("a:80").await.is_err(), "a look-up fails");
    }

    #[tokio::test]
    async fn stated_latency_slows_packets_and_syncs_without_a_fault() {
        start_echo("a", "0.0.0.0:80");
        limit_outages(Duration::ZERO, 50 * MILLISECOND);
        let start = Instant::now();
        ping("a:80").await.unwrap();
        assert!(start.elapsed() < 201 * MILLISECOND);
        sometimes!(start.elapsed() > 50 * MILLISECOND, "packets take time");
        let (time, has_other_run) = on_node("store", timed_sync).await;
        assert!(time < 51 * MILLISECOND && (has_other_run || time < 3 * MILLISECOND), "{time:?}");
        sometimes!(time > 20 * MILLISECOND, "a sync takes time");
    }

    #[tokio::test]
    async fn buffers_can_be_small_and_then_grow() {
        start_echo("a", "0.0.0.0:80");
        limit_outages(Duration::ZERO, Duration::ZERO);
        let (mut stream, mut bytes) = (TcpStream::connect("a:80").await.unwrap(), vec![0; 200 << 10]);
        stream.writable().await.unwrap();
        let first = stream.try_write(&bytes).unwrap();
        sometimes!(first < bytes.len(), "a new connection has small buffers");
        stream.read_exact(&mut bytes[..first]).await.unwrap();
        for _ in 0..6 {
            stream.write_all(&bytes[..64 << 10]).await.and(stream.read_exact(&mut bytes[..64 << 10]).await).unwrap();
        }
        assert_eq!(stream.write(&bytes).await.unwrap(), bytes.len());
    }

    #[tokio::test]
    async fn clocks_are_wrong_only_as_far_as_the_test_allows() {
        let measure = || async {
            sleep(100 * SECOND).await;
            SystemTime::now()
        };
        let errors = async |name| {
            let (start, date) = (Instant::now(), on_node(name, measure).await);
            let ahead = date.duration_since(SystemTime::now()).unwrap_or_default();
            [ahead, (100 * SECOND).saturating_sub(start.elapsed())].map(|time| time.as_secs_f64().round() as u64)
        };
        limit_outages(SECOND, MILLISECOND);
        assert_eq!(errors("exact").await, [0, 0]);
        skew(7 * SECOND);
        drift(250_000);
        let errors = errors("wrong").await;
        assert!([[0, 0], [7, 0], [20, 20], [27, 20]].contains(&errors), "{errors:?}");
        sometimes!(errors == [7, 0], "a date is ahead");
        sometimes!(errors == [20, 20], "a clock runs fast");
    }

    #[tokio::test]
    async fn end_faults_heals_everything_at_once() {
        let [a, b] = ["a", "b"].map(|name| start_echo(name, "0.0.0.0:80"));
        for fault in [Fault::Drop, Fault::Partition, Fault::PartialPartition, Fault::Crash, Fault::Pause] {
            faults(fault, 2);
        }
        limit_outages(1000 * SECOND, SECOND);
        sometimes!(ping("a:80").await.is_err(), "a fault comes");
        a.pause();
        b.crash();
        end_faults();
        let start = Instant::now();
        ping("a:80").await.and(ping("b:80").await).unwrap();
        assert!(start.elapsed() < MILLISECOND);
    }

    #[tokio::test]
    async fn servers_on_loopback_are_cut_off_and_crash() {
        Node::share_loopback();
        let a = start_echo("a", "127.0.0.1:7001");
        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let (address, _) = (listener.local_addr().unwrap(), listener.set_nonblocking(true));
        let b = Node::start("b", move || echo(TcpListener::from_std(listener.try_clone().unwrap()).unwrap()));
        let relay = Node::start("relay", move || async move {
            let (socket, mut byte) = (UdpSocket::bind("127.0.0.1:7002").await.unwrap(), [0]);
            while let Ok((_, client)) = socket.recv_from(&mut byte).await {
                let reached = [ping("127.0.0.1:7001").await, ping(address).await].map(|it| u8::from(it.is_ok()));
                socket.send_to(&reached, client).await.unwrap();
            }
        });
        let reached = async || {
            let (socket, mut reached) = (UdpSocket::bind("127.0.0.1:0").await.unwrap(), [0; 2]);
            socket.connect("127.0.0.1:7002").await.and(socket.send(&[0]).await).unwrap();
            socket.recv(&mut reached).await.map(|_| reached).unwrap()
        };
        assert_eq!(reached().await, [1, 1]);
        relay.partition(&b);
        assert_eq!(reached().await, [1, 0]);
        a.crash();
        b.restart();
        relay.heal(&b);
        assert_eq!(reached().await, [0, 1]);
    }

    #[tokio::test]
    async fn a_truncation_keeps_a_record_lock() {
        let lock_after_truncation = || async {
            let mut file = tempfile::NamedTempFile::new().unwrap();
            file.write_all(b"entry").unwrap();
            let mut whole = libc::flock { l_type: libc::F_WRLCK as i16, ..unsafe { std::mem::zeroed() } };
            assert_eq!(unsafe { libc::fcntl(file.as_raw_fd(), libc::F_SETLK, &raw const whole) }, 0);
            file.as_file().set_len(0).unwrap();
            // Unlike `F_GETLK`, this command also reports the locks of the calling process.
            assert_eq!(unsafe { libc::fcntl(file.as_raw_fd(), libc::F_OFD_GETLK, &raw mut whole) }, 0);
            i32::from(whole.l_type)
        };
        assert_eq!(on_node("store", lock_after_truncation).await, libc::F_WRLCK);
    }
}

/// Passes under plain `cargo test` too.
#[tokio::test]
async fn a_node_on_loopback_also_runs_plainly() {
    Node::share_loopback();
    let address = Arc::new(Mutex::new(None));
    let bound = address.clone();
    Node::start("a", move || {
        let bound = bound.clone();
        async move {
            let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
            *bound.lock().unwrap() = listener.local_addr().ok();
            echo(listener).await;
        }
    });
    let address = address.lock().unwrap().expect("the server has bound its port");
    ping(address).await.unwrap();
}

#[tokio::test]
async fn a_name_that_no_node_gets() {
    on_node("a", || async { _ = ping("database:5432").await }).await;
}

#[tokio::test]
async fn a_clock_that_no_node_gets() {
    skew(SECOND);
}

/// Each of these tests has a finding.
mod wrong {
    use super::*;

    #[tokio::test]
    async fn lost_write() {
        start_echo("a", "0.0.0.0:80");
        let mut stream = TcpStream::connect("a:80").await.unwrap();
        faults(Fault::Drop, 1);
        let result = stream.write_u8(1).await;
        faults(Fault::Drop, 0);
        stream.ready(tokio::io::Interest::READABLE).await.unwrap();
        assert!(result.is_err() || stream.read_u8().await.is_ok(), "a write succeeds and is lost");
    }

    #[tokio::test]
    async fn unreachable() {
        start_echo("a", "0.0.0.0:80");
        faults(Fault::Partition, 1);
        let error = ping("a:80").await.err().map(|error| error.kind());
        assert_ne!(error, Some(io::ErrorKind::HostUnreachable), "the neighbour does not answer");
    }

    #[tokio::test]
    async fn slow_sync_without_stated_limits() {
        start_echo("a", "0.0.0.0:80");
        faults(Fault::Drop, 1);
        _ = ping("a:80").await;
        assert!(on_node("store", timed_sync).await.0 < MILLISECOND, "the sync takes time");
    }

    #[tokio::test]
    async fn second_round_of_faults() {
        start_echo("a", "0.0.0.0:80");
        faults(Fault::Pause, 1);
        limit_outages(1000 * SECOND, Duration::ZERO);
        _ = ping("a:80").await;
        end_faults();
        faults(Fault::Pause, 1);
        ping("a:80").await.expect("the second round strikes");
    }

    #[tokio::test]
    async fn panic_in_a_closure() {
        Node::start("a", || -> std::future::Ready<()> { panic!("the store does not open") });
    }

    #[tokio::test]
    async fn broken_invariant_whose_panic_is_caught() {
        invariant("one leader", |seen| match seen.under::<bool>("leads/").filter(|(_, leads)| **leads).count() {
            0 | 1 => Ok(()),
            leaders => Err(format!("{leaders} leaders")),
        });
        for name in ["a", "b"] {
            Node::start(name, move || async move { _ = panic::catch_unwind(|| observe(format!("leads/{name}"), true)) });
        }
    }
}
