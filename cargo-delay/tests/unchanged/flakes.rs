//! Tests whose results depend on a child process, a hash map or the simulator itself, and not on a race between threads.

use std::{
    collections::HashSet,
    io::{Read, Write},
    net::TcpListener,
    process::{Command, Stdio},
    sync::{Arc, Barrier, mpsc},
    thread,
    time::{Duration, Instant, UNIX_EPOCH},
};

#[test]
fn a_child_exits_before_the_write() {
    let mut child = Command::new("sh").args(["-c", "i=0; while [ $i -lt 20000 ]; do i=$((i+1)); done"]).stdin(Stdio::piped()).spawn().unwrap();
    let written = child.stdin.take().unwrap().write_all(b"x");
    child.wait().unwrap();
    assert!(written.is_ok(), "the child is gone");
}

#[test]
fn children_take_time() {
    let start = Instant::now();
    for _ in 0..3 {
        Command::new("true").status().unwrap();
    }
    assert!(start.elapsed() >= Duration::from_millis(3));
}

#[test]
fn a_child_calls_a_server_of_the_test() {
    const BYTES: usize = 300_000;
    let listener = TcpListener::bind("0.0.0.0:0").unwrap();
    let port = listener.local_addr().unwrap().port();
    let server = thread::spawn(move || {
        let (mut stream, mut request) = (listener.accept().unwrap().0, vec![1; BYTES]);
        stream.read_exact(&mut request).unwrap();
        stream.write_all(&request).unwrap();
    });
    // Another loopback address is refused, although the test listens on all addresses.
    let script = format!("! : </dev/tcp/127.0.0.2/{port} && exec 3<>/dev/tcp/127.0.0.1/{port} && head -c {BYTES} /dev/zero >&3 && cat <&3");
    assert!(Command::new("bash").args(["-c", &script]).output().unwrap().stdout == [0; BYTES]);
    server.join().unwrap();
}

#[test]
fn a_child_has_the_date_of_the_test() {
    let date = || {
        let output = Command::new("date").arg("+%s%3N").output().unwrap().stdout;
        Duration::from_millis(String::from_utf8(output).unwrap().trim().parse().unwrap())
    };
    let first = date();
    thread::sleep(Duration::from_millis(300));
    let second = date();
    assert!(second - first >= Duration::from_millis(250));
    assert!(UNIX_EPOCH.elapsed().unwrap().abs_diff(second) < Duration::from_secs(20));
}

#[test]
fn a_child_connects_before_the_test_listens() {
    let address = TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap();
    let script = format!("i=0; while [ $i -lt 20000 ]; do i=$((i+1)); done; : </dev/tcp/127.0.0.1/{}", address.port());
    let mut child = Command::new("bash").args(["-c", &script]).spawn().unwrap();
    let _listener = TcpListener::bind(address).unwrap();
    assert!(child.wait().unwrap().success(), "the child is too early");
}

#[test]
fn the_port_is_taken() {
    let _listener = TcpListener::bind(std::env::var("TAKEN_ADDRESS").unwrap_or("127.0.0.1:0".to_owned())).unwrap();
    Command::new("true").status().unwrap();
}

#[test]
fn the_metrics_differ() {
    let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(2).build().unwrap();
    let barrier = Arc::new(Barrier::new(3));
    for _ in 0..2 {
        let (barrier, (began, begins)) = (barrier.clone(), mpsc::channel());
        runtime.spawn(async move { (began.send(()), barrier.wait()) });
        begins.recv().unwrap();
    }
    // Both workers are blocked, so the third task waits in a queue that the simulator replaces.
    runtime.spawn(async {});
    let queued = runtime.metrics().global_queue_depth();
    barrier.wait();
    assert_eq!(queued, 1);
}

#[test]
fn the_order_of_a_set_matters() {
    assert!(HashSet::from([1, 2]).into_iter().eq([1, 2]), "the set has another order");
}

#[test]
fn the_order_of_a_set_does_not_matter() {
    assert_eq!(HashSet::from([1, 2]).into_iter().sum::<u32>(), 3);
}
