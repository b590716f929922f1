//! An interpreter of random programs with threads, statics, thread-locals, files and sockets.
//!
//! The file `seed` chooses the program. Each operation changes some state and returns what it has found there, and those results
//! go to the file `observations`. A program never fails or deadlocks, and it cleans nothing up: descriptors stay open, locks stay
//! held, messages stay unread, and threads stay parked. So a simulator that fails to reset any of this changes a later result.

use std::{
    cell::{Cell, RefCell},
    collections::HashSet,
    env,
    fmt::Debug,
    fs::{self, File},
    io::{self, Read as _, Write as _},
    mem,
    net::{TcpListener, TcpStream, UdpSocket},
    os::fd::IntoRawFd as _,
    sync::{
        Mutex, OnceLock,
        atomic::{AtomicU64, Ordering::SeqCst},
    },
    thread,
    time::{Duration, SystemTime},
};

/// How many objects of each kind there are. With few, threads often meet at the same one.
const SLOTS: usize = 2;

static COUNTERS: [AtomicU64; SLOTS] = [const { AtomicU64::new(0) }; SLOTS];
static LISTS: [Mutex<Vec<usize>>; SLOTS] = [const { Mutex::new(Vec::new()) }; SLOTS];
static FIRST_THREADS: [OnceLock<usize>; SLOTS] = [const { OnceLock::new() }; SLOTS];
static ABANDONED_LOCKS: [Mutex<()>; SLOTS] = [const { Mutex::new(()) }; SLOTS];

/// Adds its length to a counter when its thread ends.
struct History(RefCell<Vec<usize>>);

impl Drop for History {
    fn drop(&mut self) {
        COUNTERS[0].fetch_add(self.0.get_mut().len() as u64, SeqCst);
    }
}

thread_local! {
    static LOCAL_COUNTER: Cell<u64> = const { Cell::new(0) };
    static HISTORY: History = History(RefCell::default());
}

/// The sockets that all threads share. None of them blocks on a read.
struct Sockets {
    datagrams: UdpSocket,
    listener: TcpListener,
    client: TcpStream,
    server: TcpStream,
}

impl Sockets {
    fn open() -> io::Result<Self> {
        let (datagrams, listener) = (UdpSocket::bind("127.0.0.1:0")?, TcpListener::bind("127.0.0.1:0")?);
        let (client, (server, _)) = (TcpStream::connect(listener.local_addr()?)?, listener.accept()?);
        datagrams.set_nonblocking(true)?;
        listener.set_nonblocking(true)?;
        server.set_nonblocking(true)?;
        Ok(Self { datagrams, listener, client, server })
    }
}

/// What an operation works on.
#[derive(Clone, Copy)]
struct Context {
    thread: usize,
    slot: usize,
    sockets: &'static Sockets,
}

impl Context {
    fn path(self) -> std::path::PathBuf {
        env::temp_dir().join(self.slot.to_string())
    }

    fn open(self) -> io::Result<File> {
        File::options().create(true).append(true).open(self.path())
    }
}

type Operation = (&'static str, fn(Context) -> io::Result<String>);

fn seen(value: impl Debug) -> io::Result<String> {
    Ok(format!("{value:?}"))
}

const OPERATIONS: &[Operation] = &[
    ("static-atomic", |it| seen(COUNTERS[it.slot].fetch_add(1, SeqCst))),
    ("static-mutex", |it| {
        let mut list = LISTS[it.slot].lock().unwrap();
        list.push(it.thread);
        seen(&*list)
    }),
    ("static-once", |it| seen(FIRST_THREADS[it.slot].get_or_init(|| it.thread))),
    ("static-held-lock", |it| seen(ABANDONED_LOCKS[it.slot].try_lock().map(mem::forget).is_ok())),
    ("static-heap", |it| seen(vec![1_u8; 24 << (8 * it.slot)].leak().as_ptr())),
    ("static-environment", |it| {
        let name = format!("RANDOM_PROGRAM_{}", it.slot);
        let before = env::var(&name);
        // SAFETY: only std reads the environment here, and std takes a lock for that.
        unsafe { env::set_var(name, it.thread.to_string()) };
        seen(before)
    }),
    ("local-counter", |_| seen(LOCAL_COUNTER.replace(LOCAL_COUNTER.get() + 1))),
    ("local-destructor", |it| {
        HISTORY.with(|history| {
            history.0.borrow_mut().push(it.slot);
            seen(history.0.borrow())
        })
    }),
    ("local-hash-keys", |_| seen((0..6).collect::<HashSet<u8>>())),
    ("thread-joined", |_| {
        let look = || (thread::current().id(), LOCAL_COUNTER.replace(100));
        seen(thread::spawn(look).join().unwrap())
    }),
    ("thread-parked", |it| {
        let park = move || loop {
            LOCAL_COUNTER.set(COUNTERS[it.slot].fetch_add(10, SeqCst) + 1);
            thread::park();
        };
        seen(thread::spawn::<_, ()>(park).thread().id())
    }),
    ("thread-sleep", |it| {
        thread::sleep(Duration::from_millis(1 + it.slot as u64));
        seen(SystemTime::now())
    }),
    ("file-append", |it| {
        it.open()?.write_all(&[it.thread as u8; 3])?;
        seen(fs::read(it.path())?)
    }),
    ("file-rename", |it| seen(fs::rename(it.path(), Context { slot: (it.slot + 1) % SLOTS, ..it }.path())?)),
    ("file-held-lock", |it| {
        let file = it.open()?;
        seen((file.try_lock().is_ok(), file.into_raw_fd()))
    }),
    ("socket-fixed-port", |it| seen(TcpListener::bind(("127.0.0.1", 4000 + it.slot as u16))?.into_raw_fd())),
    ("socket-free-port", |_| seen(Box::leak(Box::new(UdpSocket::bind("127.0.0.1:0")?)).local_addr()?)),
    ("socket-datagram", |Context { thread, slot, sockets }| {
        for _ in 0..2 * slot {
            sockets.datagrams.send_to(&[thread as u8], sockets.datagrams.local_addr()?)?;
        }
        let mut message = [0];
        sockets.datagrams.recv(&mut message)?;
        seen(message)
    }),
    ("socket-stream", |Context { thread, sockets, .. }| {
        (&sockets.client).write_all(&[thread as u8; 3])?;
        let mut bytes = [0; 2];
        let length = (&sockets.server).read(&mut bytes)?;
        seen(&bytes[..length])
    }),
    ("socket-backlog", |Context { slot, sockets, .. }| {
        for _ in 0..2 * slot {
            mem::forget(TcpStream::connect(sockets.listener.local_addr()?)?);
        }
        seen(sockets.listener.accept()?.1)
    }),
];

/// The operations of each thread, with their slots.
fn generate(mut seed: u64) -> Vec<Vec<(Operation, usize)>> {
    let mut below = |limit: usize| {
        seed = seed.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (seed >> 33) as usize % limit
    };
    let threads = 2 + below(3);
    let thread = |_| (0..4 + below(8)).map(|_| (OPERATIONS[below(OPERATIONS.len())], below(SLOTS))).collect();
    (0..threads).map(thread).collect()
}

/// Returns a line `OPERATION SLOT: RESULT` for each operation.
fn interpret(thread: usize, operations: Vec<(Operation, usize)>, sockets: &'static Sockets) -> String {
    let line = |((name, operation), slot): (Operation, usize)| {
        let result = operation(Context { thread, slot, sockets }).unwrap_or_else(|error| error.kind().to_string());
        format!("{name} {slot}: {result}\n")
    };
    operations.into_iter().map(line).collect()
}

#[test]
fn random_program() {
    let mut threads = generate(fs::read_to_string("seed").unwrap().parse().unwrap());
    let sockets = &*Box::leak(Box::new(Sockets::open().unwrap()));
    let own = threads.remove(0);
    let spawn = |(operations, number)| thread::spawn(move || interpret(number, operations, sockets));
    let others: Vec<_> = threads.into_iter().zip(1..).map(spawn).collect();
    let mut observations = interpret(0, own, sockets);
    observations.extend(others.into_iter().map(|other| other.join().unwrap()));
    fs::write("observations", observations).unwrap();
    // After a call of `getpid`, the simulator would not reuse this process.
    fs::write("process", format!("{:>10}", fs::read_link("/proc/self").unwrap().display())).unwrap();
}
