//! What nodes see of outages: of those that a test scripts, and of those that the search draws.

use std::{
    env, fs,
    io::{self, Write as _},
    os::fd::AsRawFd as _,
    time::Duration,
};
use tokio::{
    delay::{Fault, Node, faults, limit_outages},
    io::{AsyncReadExt, AsyncWriteExt},
    net::{TcpListener, TcpStream, UdpSocket},
    sync::mpsc,
    time::{Instant, sleep, timeout},
};

const SECOND: Duration = Duration::from_secs(1);

/// A node with a name of one letter. A request names the node to ask in turn, and the last node answers after 100 ms.
fn relay(name: &'static str) -> Node {
    Node::start(name, move || async move {
        let listener = TcpListener::bind("0.0.0.0:80").await.unwrap();
        while let Ok((mut stream, _)) = listener.accept().await {
            tokio::spawn(async move {
                match char::from(stream.read_u8().await?).to_string() {
                    next if next == name => sleep(SECOND / 10).await,
                    next => ask(&next, &next).await?,
                }
                stream.write_u8(0).await
            });
        }
    })
}

async fn request(mut stream: TcpStream, last: &str) -> io::Result<()> {
    stream.write_all(last.as_bytes()).await?;
    stream.read_u8().await.map(drop)
}

async fn ask(first: &str, last: &str) -> io::Result<()> {
    request(TcpStream::connect((first, 80)).await?, last).await
}

async fn reaches(first: &str, last: &str) -> bool {
    matches!(timeout(SECOND, ask(first, last)).await, Ok(Ok(())))
}

async fn time_until_answer(name: &str) -> Duration {
    let start = Instant::now();
    while !reaches(name, name).await {
        sleep(SECOND).await;
    }
    start.elapsed()
}

/// The first node sends the numbers below 6 to the second, one after each `period`. The second passes them on to the channel.
fn datagrams(period: Duration) -> (Node, Node, mpsc::UnboundedReceiver<u8>) {
    let (sender, received) = mpsc::unbounded_channel();
    let sink = Node::start("sink", move || {
        let sender = sender.clone();
        async move {
            let (socket, mut number) = (UdpSocket::bind("0.0.0.0:80").await.unwrap(), [0]);
            while socket.recv(&mut number).await.is_ok() && sender.send(number[0]).is_ok() {}
        }
    });
    let address = std::net::ToSocketAddrs::to_socket_addrs("sink:80").unwrap().next().unwrap();
    let source = Node::start("source", move || async move {
        let socket = UdpSocket::bind("0.0.0.0:80").await.unwrap();
        for number in 0..6 {
            sleep(period).await;
            socket.send_to(&[number], address).await.unwrap();
        }
    });
    (source, sink, received)
}

async fn received_within(time: Duration, received: &mut mpsc::UnboundedReceiver<u8>) -> Vec<u8> {
    sleep(time).await;
    std::iter::from_fn(|| received.try_recv().ok()).collect()
}

mod scripted {
    use super::*;

    #[tokio::test]
    async fn cuts_overlap_and_spare_the_test() {
        let [a, b] = ["a", "b"].map(relay);
        a.isolate();
        a.partition(&b);
        relay("c");
        let links = async || {
            [reaches("a", "a").await, reaches("a", "b").await, reaches("c", "a").await, reaches("b", "c").await]
        };
        assert_eq!(links().await, [true, false, false, true]);
        a.rejoin();
        assert_eq!(links().await, [true, false, true, true]);
        b.heal(&a);
        assert_eq!(links().await, [true; 4]);
    }

    #[tokio::test]
    async fn a_crashed_node_stays_down() {
        let a = relay("a");
        a.crash();
        a.crash();
        sleep(1000 * SECOND).await;
        assert_eq!(ask("a", "a").await.unwrap_err().kind(), io::ErrorKind::ConnectionRefused);
        a.restart();
        assert!(reaches("a", "a").await);
    }

    #[tokio::test]
    async fn a_hold_and_a_pause_lose_no_request() {
        let [a, b] = ["a", "b"].map(relay);
        let mut answer = Box::pin(ask("a", "b"));
        b.hold_messages_to(&a);
        assert!(timeout(SECOND, &mut answer).await.is_err());
        a.pause();
        b.release_messages_to(&a);
        assert!(timeout(SECOND, &mut answer).await.is_err());
        a.resume();
        timeout(SECOND / 100, answer).await.unwrap().unwrap();
    }

    #[tokio::test]
    async fn a_request_on_a_new_connection_takes_two_round_trips() {
        relay("a").set_latency(&relay("b"), 5 * SECOND);
        let start = Instant::now();
        ask("a", "b").await.unwrap();
        assert_eq!(start.elapsed().as_secs(), 20);
    }

    #[tokio::test]
    async fn a_cut_loses_datagrams_and_a_hold_keeps_them() {
        let (source, sink, mut received) = datagrams(SECOND);
        sink.partition_one_way(&source);
        assert_eq!(received_within(3 * SECOND / 2, &mut received).await, [0]);
        source.partition_one_way(&sink);
        sleep(SECOND).await;
        source.heal(&sink);
        source.hold_messages_to(&sink);
        assert_eq!(received_within(2 * SECOND, &mut received).await, [0_u8; 0]);
        source.release_messages_to(&sink);
        assert_eq!(received_within(SECOND, &mut received).await, [2, 3, 4]);
    }
}

/// Each of these tests passes under the faults of release 0.4.
mod risky {
    use super::*;

    #[tokio::test]
    async fn silent_power_cut() {
        relay("a");
        faults(Fault::Crash, 1);
        let _ = ask("a", "a").await;
    }

    #[tokio::test]
    async fn downtime() {
        relay("a");
        faults(Fault::Crash, 1);
        assert!(time_until_answer("a").await < 5 * SECOND, "the node stays down");
    }

    #[tokio::test]
    async fn long_partition() {
        relay("a");
        faults(Fault::Partition, 1);
        assert!(time_until_answer("a").await < 40 * SECOND, "the partition goes on");
    }

    #[tokio::test]
    async fn clients_reach_both_groups() {
        let _nodes = ["a", "b", "c"].map(relay);
        faults(Fault::Partition, 1);
        let is_isolated = !reaches("a", "b").await && reaches("a", "a").await && !reaches("a", "c").await;
        assert!(!is_isolated, "only the client reaches the node");
    }

    #[tokio::test]
    async fn pause() {
        relay("a");
        faults(Fault::Pause, 1);
        assert!(reaches("a", "a").await, "the node stands still");
    }

    #[tokio::test]
    async fn late_duplicate() {
        let (.., mut received) = datagrams(SECOND);
        faults(Fault::Duplicate, 1);
        assert!(received_within(9 * SECOND, &mut received).await.is_sorted(), "an old datagram returns");
    }
}

mod limited {
    use super::*;

    #[tokio::test]
    async fn overtaking() {
        let (.., mut received) = datagrams(SECOND / 100);
        faults(Fault::Drop, 1);
        limit_outages(Duration::ZERO, SECOND / 10);
        assert!(received_within(SECOND, &mut received).await.is_sorted(), "a datagram overtakes another");
    }

    #[tokio::test]
    async fn no_outage_outlasts_the_limit() {
        relay("a");
        for fault in [Fault::Partition, Fault::PartialPartition, Fault::Crash, Fault::Pause] {
            faults(fault, 1);
        }
        limit_outages(3 * SECOND, SECOND / 100);
        assert!(time_until_answer("a").await < 21 * SECOND);
    }

    #[tokio::test]
    async fn keepalive_notices_a_power_cut() {
        relay("a");
        let stream = TcpStream::connect("a:80").await.unwrap();
        unsafe {
            libc::setsockopt(stream.as_raw_fd(), libc::SOL_SOCKET, libc::SO_KEEPALIVE, [1_i32].as_ptr().cast(), 4)
        };
        faults(Fault::Crash, 1);
        limit_outages(Duration::MAX, SECOND / 100);
        let _ = request(stream, "a").await;
    }
}

/// The trace `instant-heal.trace` is a failure of this test. In that trace, a write arrives as soon as its partition heals.
#[tokio::test]
async fn a_write_waits_for_its_backoff() {
    relay("a");
    let (stream, start) = (TcpStream::connect("a:80").await.unwrap(), Instant::now());
    faults(Fault::Partition, 1);
    limit_outages(SECOND, Duration::ZERO);
    request(stream, "a").await.unwrap();
    assert!(!(1_050..1_200).contains(&start.elapsed().as_millis()), "no backoff");
}

#[tokio::test]
async fn has_ended_its_child() {
    assert!(std::process::Command::new("true").status().unwrap().success());
    relay("a");
    faults(Fault::Drop, 1);
    _ = timeout(SECOND, ask("a", "a")).await;
}

#[tokio::test]
async fn partition_on_loopback() {
    faults(Fault::Partition, 1);
    let socket = UdpSocket::bind("127.0.0.1:80").await.unwrap();
    socket.send_to(b"x", "127.0.0.1:80").await.unwrap();
}

/// Each execution appends the number of its lost datagrams to the file that `LOSSES` names.
#[tokio::test]
async fn counts_its_losses() {
    let (.., mut received) = datagrams(SECOND);
    faults(Fault::Drop, 2);
    let lost = 6 - received_within(9 * SECOND, &mut received).await.len();
    if let Ok(path) = env::var("LOSSES") {
        fs::File::options().append(true).open(path).unwrap().write_all(&[b'0' + lost as u8]).unwrap();
    }
}
