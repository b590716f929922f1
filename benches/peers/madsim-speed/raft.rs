//! Election and replication among three nodes, without I/O. Every tester runs this same state machine for five virtual seconds.
use std::time::Duration;

pub const NODES: usize = 3;
pub const HEARTBEAT: Duration = Duration::from_millis(50);
pub const LENGTH: Duration = Duration::from_secs(5);

/// A kind, a term and an index.
pub type Message = [u32; 3];
const VOTE: u32 = 0;
const GRANTED: u32 = 1;
const APPEND: u32 = 2;
const ACK: u32 = 3;

/// Messages and timers handled by this process. It is no atomic, so that no tester takes it for shared state.
static mut EVENTS: u64 = 0;

#[derive(Default)]
pub struct Raft {
    id: usize,
    term: u32,
    voted_in: u32,
    is_leader: bool,
    index: u32,
    matched: [u32; NODES],
    pub outbox: Vec<(usize, Message)>,
}

impl Raft {
    pub fn new(id: usize) -> Self {
        Self { id, ..Self::default() }
    }

    pub fn patience(&self) -> Duration {
        Duration::from_millis(170 + 60 * self.id as u64)
    }

    fn broadcast(&mut self, kind: u32) {
        let (id, message) = (self.id, [kind, self.term, self.index]);
        self.outbox.extend((0..NODES).filter(|to| *to != id).map(|to| (to, message)));
    }

    pub fn on_heartbeat(&mut self) {
        unsafe { EVENTS += 1 };
        if self.is_leader {
            self.index += 1;
            self.broadcast(APPEND);
        }
    }

    pub fn on_silence(&mut self) {
        unsafe { EVENTS += 1 };
        (self.term, self.voted_in, self.is_leader) = (self.term + 1, self.term + 1, false);
        self.broadcast(VOTE);
    }

    /// Whether the election timer starts anew.
    pub fn on_message(&mut self, from: usize, [kind, term, index]: Message) -> bool {
        unsafe { EVENTS += 1 };
        if term > self.term {
            (self.term, self.is_leader) = (term, false);
        }
        match kind {
            _ if term < self.term => return false,
            VOTE if self.voted_in < term => {
                self.voted_in = term;
                self.outbox.push((from, [GRANTED, term, 0]));
            }
            GRANTED => self.is_leader = true,
            APPEND => {
                assert!(!self.is_leader, "two leaders in one term");
                self.index = index;
                self.outbox.push((from, [ACK, term, index]));
            }
            ACK => self.matched[from] = index,
            _ => return false,
        }
        true
    }
}

/// Calls `batch` with ever new seeds for three seconds.
pub fn measure(name: &str, mut batch: impl FnMut(u64)) {
    let (start, mut seed) = (std::time::Instant::now(), 0);
    while start.elapsed() < Duration::from_secs(3) {
        batch(seed);
        seed += 1;
    }
    println!("{name}: {:.0} events a second", unsafe { EVENTS } as f64 / start.elapsed().as_secs_f64());
}

/// For a search that the command drives: call it after each execution. After two seconds it writes the rate to the file `RATE_FILE`, once.
#[cfg(test)]
pub fn record_rate(name: &str) {
    static mut FIRST: Option<(std::time::Instant, u64)> = None;
    static mut IS_WRITTEN: bool = false;
    let (start, before) = unsafe { FIRST }.unwrap_or((std::time::Instant::now(), unsafe { EVENTS }));
    unsafe { FIRST = Some((start, before)) };
    if start.elapsed() >= Duration::from_secs(2) && !unsafe { IS_WRITTEN } {
        unsafe { IS_WRITTEN = true };
        let rate = (unsafe { EVENTS } - before) as f64 / start.elapsed().as_secs_f64();
        std::fs::write(std::env::var("RATE_FILE").expect("`run` sets it"), format!("{name}: {rate:.0} events a second\n")).unwrap();
    }
}
