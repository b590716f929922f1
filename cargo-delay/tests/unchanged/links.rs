//! The same programs on the real kernel and in the simulator, with a link that is cut and healed.
//!
//! Under `cargo test`, a socket filter that drops all packets stands for the cut, and each result is written down with its time.
//! The simulator has to give the same results at about the same times. With `SLOW_LINKS=1` the programs that wait for Linux to give
//! up run too, which takes 16 minutes.

use libc::*;
use std::{
    env, fs,
    io::{self, Read as _, Write as _},
    mem::ManuallyDrop,
    net::{Shutdown, TcpListener, TcpStream},
    os::fd::{AsRawFd, FromRawFd as _},
    sync::{Arc, Mutex, mpsc},
    thread,
    time::{Duration, Instant},
};
use tokio::delay::{Node, is_explored};

const ANSWERS: &str = "links.txt";

/// A run on the real kernel is repeated if a busy machine has delayed one of its threads by this much.
const LAG_MAX: Duration = Duration::from_millis(60);

/// Linux's timers fire up to an eighth late, and its first RTO depends on the kernel's tick.
fn is_close(ours: f64, linux: f64) -> bool {
    (ours - linux).abs() <= 0.15 + 0.15 * ours
}

type Job = Box<dyn FnOnce() + Send>;

/// One end of the link.
struct Host {
    node: Node,
    jobs: mpsc::Sender<Job>,
    /// The descriptors of its open sockets.
    sockets: Vec<i32>,
}

impl Host {
    fn start(name: &str) -> Self {
        let (jobs, queue) = mpsc::channel::<Job>();
        let queue = Arc::new(Mutex::new(queue));
        let node = Node::start(name, move || {
            let queue = queue.clone();
            thread::spawn(move || queue.lock().unwrap().iter().for_each(|job| job()));
            async {}
        });
        Self { node, jobs, sockets: Vec::new() }
    }

    /// Creates a socket on this host. Any thread can then use it.
    fn open<T: AsRawFd + Send + 'static>(&mut self, create: impl FnOnce() -> T + Send + 'static) -> T {
        let (sender, created) = mpsc::channel();
        self.jobs.send(Box::new(move || sender.send(create()).unwrap())).unwrap();
        let socket = created.recv().unwrap();
        self.sockets.push(socket.as_raw_fd());
        socket
    }

    fn drop_incoming_packets(&self, drops: bool) {
        let mut drop_all = sock_filter { code: (BPF_RET | BPF_K) as u16, jt: 0, jf: 0, k: 0 };
        let (program, option) = (sock_fprog { len: 1, filter: &raw mut drop_all }, if drops { SO_ATTACH_FILTER } else { SO_DETACH_FILTER });
        for fd in &self.sockets {
            unsafe { setsockopt(*fd, SOL_SOCKET, option, (&raw const program).cast(), size_of_val(&program) as u32) };
        }
    }
}

struct Link {
    client: Host,
    server: Host,
    listener: TcpListener,
    start: Instant,
    /// The results so far, each with its time in seconds.
    results: Vec<(String, f64)>,
}

impl Link {
    fn new(name: &str) -> Self {
        let (client, mut server) = (Host::start(&format!("{name} client")), Host::start(&format!("{name} server")));
        let listener = server.open(|| TcpListener::bind("127.0.0.1:0").unwrap());
        Self { client, server, listener, start: Instant::now(), results: Vec::new() }
    }

    /// Begins a connect without waiting for it.
    fn begin_connect(&mut self, prepare: fn(&TcpStream)) -> TcpStream {
        let stream = self.client.open(|| unsafe { TcpStream::from_raw_fd(socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0)) });
        prepare(&stream);
        let (sin_port, sin_addr) = (self.listener.local_addr().unwrap().port().to_be(), in_addr { s_addr: INADDR_LOOPBACK.to_be() });
        let to = sockaddr_in { sin_family: AF_INET as u16, sin_port, sin_addr, sin_zero: [0; 8] };
        unsafe { connect(stream.as_raw_fd(), (&raw const to).cast(), size_of_val(&to) as u32) };
        stream
    }

    fn await_connect(&mut self, stream: &TcpStream) {
        unsafe { poll(&mut pollfd { fd: stream.as_raw_fd(), events: POLLOUT, revents: 0 }, 1, -1) };
        stream.set_nonblocking(false).unwrap();
        self.note("connect", stream.take_error().unwrap().map_or(Ok(()), Err));
    }

    /// The client's and the server's end. A closed descriptor could be reused while it is listed, so only `close` closes them.
    fn connect(&mut self) -> [ManuallyDrop<TcpStream>; 2] {
        let client = self.begin_connect(|_| {});
        self.await_connect(&client);
        let server = self.listener.accept().unwrap().0;
        self.server.sockets.push(server.as_raw_fd());
        [client, server].map(ManuallyDrop::new)
    }

    /// On the real kernel, a closed socket keeps its filter. So only the other end's incoming packets should be cut then.
    fn close(&mut self, stream: ManuallyDrop<TcpStream>) {
        [&mut self.client, &mut self.server].into_iter().for_each(|host| host.sockets.retain(|fd| *fd != stream.as_raw_fd()));
        drop(ManuallyDrop::into_inner(stream));
    }

    fn cut_to_server(&self) {
        if is_explored() { self.client.node.partition_one_way(&self.server.node) } else { self.server.drop_incoming_packets(true) }
    }

    fn cut_to_client(&self) {
        if is_explored() { self.server.node.partition_one_way(&self.client.node) } else { self.client.drop_incoming_packets(true) }
    }

    fn cut(&self) {
        self.cut_to_server();
        self.cut_to_client();
    }

    fn wait_until(&self, seconds: f64) {
        thread::sleep(Duration::from_secs_f64(seconds).saturating_sub(self.start.elapsed()));
    }

    fn heal_at(&self, seconds: f64) {
        self.wait_until(seconds);
        if is_explored() {
            self.client.node.heal(&self.server.node);
        } else {
            [&self.client, &self.server].into_iter().for_each(|host| host.drop_incoming_packets(false));
        }
    }

    fn note(&mut self, call: &str, result: io::Result<impl std::fmt::Debug>) {
        self.results.push((format!("{call}: {:?}", result.map_err(|error| error.kind())), self.start.elapsed().as_secs_f64()));
    }

    fn write(&mut self, mut stream: &TcpStream, text: &str) {
        self.note("write", stream.write(text.as_bytes()));
    }

    /// Reads what arrives within so many `seconds`.
    fn read_within(&mut self, mut stream: &TcpStream, seconds: f64) {
        let mut bytes = [0; 16];
        stream.set_read_timeout(Some(Duration::from_secs_f64(seconds))).unwrap();
        let result = stream.read(&mut bytes).map(|length| String::from_utf8_lossy(&bytes[..length]).into_owned());
        self.note("read", result);
    }

    fn read(&mut self, stream: &TcpStream) {
        self.read_within(stream, 1200.0);
    }
}

fn set(stream: &TcpStream, level: i32, name: i32, values: &[i32]) {
    assert_eq!(unsafe { setsockopt(stream.as_raw_fd(), level, name, values.as_ptr().cast(), size_of_val(values) as u32) }, 0);
}

/// The first probe comes after a second of silence, and one more each second.
fn keep_alive(stream: &TcpStream, probes: i32) {
    for (name, value) in [(TCP_KEEPIDLE, 1), (TCP_KEEPINTVL, 1), (TCP_KEEPCNT, probes)] {
        set(stream, IPPROTO_TCP, name, &[value]);
    }
    set(stream, SOL_SOCKET, SO_KEEPALIVE, &[1]);
}

fn connect_until_heal(link: &mut Link, heals: f64, prepare: fn(&TcpStream)) {
    link.cut();
    let stream = link.begin_connect(prepare);
    link.heal_at(heals);
    link.await_connect(&stream);
}

/// The client aborts while its reset cannot pass. Returns the server's end after the heal.
fn abort_unnoticed(link: &mut Link, prepare: fn(&TcpStream)) -> ManuallyDrop<TcpStream> {
    let [client, server] = link.connect();
    prepare(&server);
    link.cut_to_server();
    link.write(&client, "discarded");
    set(&client, SOL_SOCKET, SO_LINGER, &[1, 0]);
    link.close(client);
    link.heal_at(0.3);
    server
}

const PROGRAMS: &[(&str, fn(&mut Link))] = &[
    // Linux before 6.5 sends no SYN after two seconds, so no heal falls between the first and the second.
    ("a connect is sent again", |link| connect_until_heal(link, 0.5, |_| {})),
    ("a connect is sent a third time", |link| connect_until_heal(link, 2.5, |_| {})),
    ("the user timeout ends a connect", |link| {
        link.cut();
        let stream = link.begin_connect(|stream| set(stream, IPPROTO_TCP, TCP_USER_TIMEOUT, &[1500]));
        link.await_connect(&stream);
    }),
    ("a write arrives after its backoff", |link| {
        let [client, server] = link.connect();
        link.cut();
        link.write(&client, "late");
        link.heal_at(1.2);
        link.read(&server);
    }),
    ("a new connection overtakes a closed one", |link| {
        let [old_client, old_server] = link.connect();
        link.cut_to_server();
        link.write(&old_client, "old");
        link.close(old_client);
        link.heal_at(2.3);
        let [client, server] = link.connect();
        link.write(&client, "new");
        [&server, &old_server].into_iter().for_each(|stream| link.read(stream));
        link.read(&old_server);
    }),
    ("a write without an acknowledgement holds back the next", |link| {
        let [client, server] = link.connect();
        link.cut_to_client();
        link.write(&client, "first");
        link.read(&server);
        link.wait_until(1.0);
        link.write(&client, "second");
        link.heal_at(1.2);
        link.read(&server);
    }),
    ("without Nagle, writes pass until the first RTO", |link| {
        let [client, server] = link.connect();
        client.set_nodelay(true).unwrap();
        link.cut_to_client();
        for text in ["first", "second", "third"] {
            link.write(&client, text);
            link.read_within(&server, 1.0);
        }
    }),
    ("a shutdown is retransmitted", |link| {
        let [client, server] = link.connect();
        link.cut();
        client.shutdown(Shutdown::Write).unwrap();
        link.heal_at(1.2);
        link.read(&server);
    }),
    ("the user timeout ends retransmission, and the peer finds out by writing", |link| {
        let [client, server] = link.connect();
        set(&client, IPPROTO_TCP, TCP_USER_TIMEOUT, &[2000]);
        link.cut();
        link.write(&client, "lost");
        link.read(&client);
        link.write(&client, "refused");
        link.heal_at(0.0);
        link.read_within(&server, 0.2);
        link.write(&server, "unheard");
        link.read(&server);
    }),
    ("keepalive gives up", |link| {
        let [client, _] = link.connect();
        keep_alive(&client, 2);
        link.cut();
        link.read(&client);
    }),
    ("the user timeout replaces the number of probes", |link| {
        let [client, _] = link.connect();
        keep_alive(&client, 9);
        set(&client, IPPROTO_TCP, TCP_USER_TIMEOUT, &[2500]);
        link.cut();
        link.read(&client);
    }),
    ("keepalive outlasts a short cut", |link| {
        let [client, _] = link.connect();
        keep_alive(&client, 2);
        link.cut();
        link.heal_at(1.5);
        link.read_within(&client, 2.0);
    }),
    ("an abort discards its bytes, and its reset is not repeated", |link| {
        let server = abort_unnoticed(link, |_| {});
        link.read_within(&server, 2.0);
        link.write(&server, "accepted");
        link.wait_until(3.0);
        link.write(&server, "refused");
    }),
    ("keepalive finds a peer that is gone", |link| {
        let server = abort_unnoticed(link, |stream| keep_alive(stream, 2));
        link.read(&server);
    }),
];

const SLOW_PROGRAMS: &[(&str, fn(&mut Link))] = &[
    ("a connect gives up", |link| connect_until_heal(link, 100.0, |_| {})),
    ("a closed socket gives up", |link| {
        let [client, server] = link.connect();
        link.cut_to_server();
        link.write(&client, "lost");
        link.close(client);
        link.heal_at(120.0);
        link.read_within(&server, 150.0);
    }),
    ("a closed socket outlasts a shorter cut", |link| {
        let [client, server] = link.connect();
        link.cut_to_server();
        link.write(&client, "late");
        link.close(client);
        link.heal_at(40.0);
        link.read(&server);
    }),
    ("retransmission gives up", |link| {
        let [client, _] = link.connect();
        link.cut();
        link.write(&client, "lost");
        link.read(&client);
    }),
];

fn run(name: &str, program: fn(&mut Link)) -> Vec<(String, f64)> {
    let mut link = Link::new(name);
    program(&mut link);
    link.results
}

/// Repeats the program until the machine never stalls for [`LAG_MAX`] during a run. If the program `is_slow`, its first run counts.
fn run_on_linux(name: &'static str, program: fn(&mut Link), is_slow: bool) -> String {
    loop {
        let running = thread::spawn(move || {
            Node::share_loopback();
            run(name, program)
        });
        let (mut lag, mut last) = (Duration::ZERO, Instant::now());
        while !running.is_finished() {
            thread::sleep(Duration::from_millis(5));
            (lag, last) = (lag.max(last.elapsed()), Instant::now());
        }
        let results = running.join().unwrap();
        if lag < LAG_MAX || is_slow {
            return results.iter().map(|(result, time)| format!("{name}\t{result}\t{time:.3}\n")).collect();
        }
    }
}

#[test]
fn broken_links_behave_as_on_linux() {
    let slow = SLOW_PROGRAMS.iter().filter(|_| env::var("SLOW_LINKS").is_ok());
    let programs = PROGRAMS.iter().map(|it| (it, false)).chain(slow.map(|it| (it, true)));
    if !is_explored() {
        let runs: Vec<_> = programs.map(|(&(name, program), is_slow)| thread::spawn(move || run_on_linux(name, program, is_slow))).collect();
        return fs::write(ANSWERS, runs.into_iter().map(|run| run.join().unwrap()).collect::<String>()).unwrap();
    }
    Node::share_loopback();
    let answers = fs::read_to_string(ANSWERS).unwrap();
    let (mut answers, mut table, mut are_equal) = (answers.lines(), String::new(), true);
    for (&(name, program), _) in programs {
        for (result, time) in run(name, program) {
            let linux = answers.next().unwrap();
            let (expected, expected_time) = linux.rsplit_once('\t').unwrap();
            let is_equal = expected == format!("{name}\t{result}") && is_close(time, expected_time.parse().unwrap());
            table += &format!("{} {linux}\tours: {result}\t{time:.3}\n", if is_equal { "  " } else { "!!" });
            are_equal &= is_equal;
        }
    }
    println!("{table}");
    assert!(are_equal && answers.next().is_none(), "the simulator differs from Linux");
}
