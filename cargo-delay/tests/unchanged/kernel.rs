//! Seeded sequences of socket calls. Under `cargo test` the real kernel's answers are written down, and the simulator has to give the same.

use libc::*;
use std::{fmt::Write as _, fs, io, mem, ptr};

const SLOTS: usize = 6;
const CALLS: usize = 60;
const ANSWERS: &str = "answers.txt";

/// Nothing is sent to a port that no socket of this test holds.
#[derive(Clone, Copy, Default)]
struct Slot {
    fd: i32,
    is_tcp: bool,
    /// Set if a call has bound the socket, and the socket has not connected or been shut down since.
    port: Option<u16>,
    is_used: bool,
}

struct Run {
    random: u64,
    slots: [Option<Slot>; SLOTS],
    epoll: i32,
    sent: u8,
}

fn said(result: isize) -> String {
    if result < 0 { io::Error::last_os_error().to_string() } else { result.to_string() }
}

fn address(ip: [u8; 4], port: u16) -> sockaddr_in {
    let sin_addr = in_addr { s_addr: u32::from_ne_bytes(ip) };
    sockaddr_in { sin_family: AF_INET as u16, sin_port: port.to_be(), sin_addr, sin_zero: [0; 8] }
}

unsafe fn set<T>(fd: i32, level: i32, name: i32, value: T) -> isize {
    unsafe { setsockopt(fd, level, name, (&raw const value).cast(), size_of::<T>() as u32) as isize }
}

impl Run {
    fn below(&mut self, bound: usize) -> usize {
        self.random = self.random.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (self.random >> 33) as usize % bound
    }

    unsafe fn put(&mut self, at: usize, slot: Slot) {
        let wanted = if slot.is_tcp { EPOLLIN | EPOLLOUT | EPOLLRDHUP } else { EPOLLIN };
        let mut event = epoll_event { events: (wanted | EPOLLET) as u32, u64: at as u64 };
        assert_eq!(unsafe { epoll_ctl(self.epoll, EPOLL_CTL_ADD, slot.fd, &raw mut event) }, 0);
        // Nagle's delay depends on real time.
        slot.is_tcp.then(|| unsafe { set(slot.fd, IPPROTO_TCP, TCP_NODELAY, 1) });
        self.slots[at] = Some(slot);
    }

    /// The port of another socket of the same protocol.
    fn port(&mut self, me: Slot) -> Option<u16> {
        let others = self.slots.iter().flatten().filter(|it| it.is_tcp == me.is_tcp && it.port != me.port);
        let ports: Vec<u16> = others.filter_map(|it| it.port).collect();
        ports.get(self.below(ports.len().max(1))).copied()
    }

    unsafe fn bind(&mut self, at: usize, mut me: Slot) -> String {
        let (ip, reuses) = ([[0; 4], [127, 0, 0, 1], [127, 0, 0, 1], [127, 0, 0, 2]][self.below(4)], self.below(2));
        let port = self.port(me).filter(|_| self.below(3) == 0).unwrap_or(0);
        let (mut to, mut size) = (address(ip, port), 16);
        // With that option Linux may pick a port that another socket has.
        unsafe { set(me.fd, SOL_SOCKET, SO_REUSEADDR, i32::from(reuses == 1 && port != 0)) };
        let result = said(unsafe { bind(me.fd, (&raw const to).cast(), 16) } as isize);
        unsafe { set(me.fd, SOL_SOCKET, SO_REUSEADDR, reuses as i32) };
        unsafe { getsockname(me.fd, (&raw mut to).cast(), &raw mut size) };
        me.port = Some(u16::from_be(to.sin_port)).filter(|port| *port != 0);
        self.slots[at] = Some(me);
        format!("bind {ip:?} shared {} reuse {reuses}: {result}", port != 0)
    }

    unsafe fn set_up(&mut self, at: usize, me: Slot) -> Option<String> {
        let free = self.slots.iter().position(Option::is_none);
        Some(match self.below(4) {
            0 if me.port.is_none() && !me.is_used => unsafe { self.bind(at, me) },
            1 if me.port.is_some() => format!("listen: {}", said(unsafe { listen(me.fd, 16) } as isize)),
            2 if me.port.is_some() => {
                let (free, fd) = (free?, unsafe { accept4(me.fd, ptr::null_mut(), ptr::null_mut(), SOCK_NONBLOCK) });
                let result = format!("accept into {free}: {}", said(fd.min(0) as isize));
                (fd >= 0).then(|| unsafe { self.put(free, Slot { fd, is_tcp: true, port: None, is_used: true }) });
                result
            }
            // Of two sockets with the same two ends, kernels differ in which one hears.
            _ if me.port.is_some() && self.slots.iter().flatten().filter(|it| it.port == me.port).count() > 1 => return None,
            _ if me.port.is_none() && !me.is_used || !me.is_tcp => {
                let to = address([127, 0, 0, 1], self.port(me)?);
                self.slots[at] = Some(Slot { is_used: true, ..me });
                format!("connect: {}", said(unsafe { connect(me.fd, (&raw const to).cast(), 16) } as isize))
            }
            _ => return None,
        })
    }

    unsafe fn transfer(&mut self, me: Slot) -> Option<String> {
        let (length, mut bytes) = (self.below(6), [self.sent; 8]);
        let (data, flags) = (bytes.as_mut_ptr().cast(), [0, 0, 0, MSG_PEEK][self.below(4)]);
        self.sent = self.sent.wrapping_add(1);
        Some(match self.below(3) {
            // The peer of a UDP socket may be gone, and its port somebody else's.
            0 | 1 if !me.is_tcp && me.port.is_some() => {
                let to = address([127, 0, 0, 1], self.port(me)?);
                format!("sendto {length}: {}", said(unsafe { sendto(me.fd, data, length, 0, (&raw const to).cast(), 16) }))
            }
            0 if me.is_tcp => format!("send {length}: {}", said(unsafe { send(me.fd, data, length, MSG_NOSIGNAL) })),
            _ => {
                let result = unsafe { recv(me.fd, data, length + 1, flags) };
                format!("recv {} {flags}: {} {:?}", length + 1, said(result), &bytes[..result.max(0) as usize])
            }
        })
    }

    unsafe fn other(&mut self, at: usize, me: Slot) -> Option<String> {
        let (mut number, mut peer, mut size) = (0_i32, address([0; 4], 0), 16);
        Some(match self.below(8) {
            0 | 1 => {
                self.slots[at] = None;
                format!("close: {}", unsafe { close(me.fd) })
            }
            2 | 3 if me.is_used => {
                let how = self.below(3) as i32;
                format!("shutdown {how}: {}", said(unsafe { shutdown(me.fd, how) } as isize))
            }
            4 => {
                unsafe { getsockopt(me.fd, SOL_SOCKET, SO_ERROR, (&raw mut number).cast(), &mut 4) };
                format!("error: {number}")
            }
            5 => {
                let result = said(unsafe { getpeername(me.fd, (&raw mut peer).cast(), &raw mut size) } as isize);
                format!("peer: {result} {:?}", peer.sin_addr.s_addr.to_ne_bytes())
            }
            6 => format!("unread: {} {number}", said(unsafe { ioctl(me.fd, FIONREAD, &raw mut number) } as isize)),
            7 if self.below(2) == 0 => format!("copy and close: {}", unsafe { close(dup(me.fd)) }),
            7 => format!("no linger: {}", unsafe { set(me.fd, SOL_SOCKET, SO_LINGER, linger { l_onoff: 1, l_linger: 0 }) }),
            _ => return None,
        })
    }

    /// What `poll` says of each socket, and the edges that `epoll` has seen.
    unsafe fn readiness(&self) -> String {
        let mut fds = self.slots.map(|slot| pollfd { fd: slot.map_or(-1, |it| it.fd), events: POLLIN | POLLOUT | POLLRDHUP, revents: 0 });
        let mut events: [epoll_event; SLOTS] = unsafe { mem::zeroed() };
        unsafe { poll(fds.as_mut_ptr(), SLOTS as _, 0) };
        let count = unsafe { epoll_wait(self.epoll, events.as_mut_ptr(), SLOTS as i32, 0) };
        let mut edges: Vec<_> = events[..count as usize].iter().map(|event| (event.u64, event.events)).collect();
        edges.sort_unstable();
        format!("{:x?} {edges:x?}", fds.map(|fd| fd.revents))
    }
}

fn answers(seed: u64) -> String {
    let mut run = Run { random: seed, slots: [None; SLOTS], epoll: unsafe { epoll_create1(0) }, sent: 0 };
    let (mut text, mut calls) = (String::new(), 0);
    while calls < CALLS {
        let at = run.below(SLOTS);
        let call = match (run.slots[at], run.below(8)) {
            (None, 0..2) => {
                let is_tcp = seed % 4 != 0;
                let fd = unsafe { socket(AF_INET, SOCK_NONBLOCK | if is_tcp { SOCK_STREAM } else { SOCK_DGRAM }, 0) };
                unsafe { run.put(at, Slot { fd, is_tcp, ..Slot::default() }) };
                Some("socket".to_owned())
            }
            (None, _) => None,
            (Some(me), kind) if kind < 3 || !me.is_used && run.below(8) > 0 && me.is_tcp => unsafe { run.set_up(at, me) },
            (Some(me), 3..6) => unsafe { run.transfer(me) },
            (Some(me), _) => unsafe { run.other(at, me) },
        };
        if let Some(call) = call {
            writeln!(text, "seed {seed}, {at}: {call} -> {}", unsafe { run.readiness() }).unwrap();
            calls += 1;
        }
    }
    run.slots.iter().flatten().map(|slot| slot.fd).chain([run.epoll]).for_each(|fd| _ = unsafe { close(fd) });
    text
}

#[test]
fn sockets_answer_as_linux_does() {
    let seeds = 0..std::env::var("KERNEL_SEEDS").map_or(400, |seeds| seeds.parse().unwrap());
    if !cfg!(delay_sim) {
        // A busy kernel may leave a packet for later, so an answer counts when it repeats.
        let settled = |seed| std::iter::repeat_with(|| [answers(seed), answers(seed)]).find(|[a, b]| a == b).unwrap();
        return fs::write(ANSWERS, seeds.map(|seed| settled(seed)[0].clone()).collect::<String>()).unwrap();
    }
    let real = fs::read_to_string(ANSWERS).unwrap();
    for word in ["accept into", "reset by peer", "Broken pipe", "refused", "already in use", "not connected", "sendto"] {
        assert!(real.matches(word).count() > 10, "hardly a call has come to `{word}`");
    }
    let mut lines = real.lines();
    for simulated in seeds.map(answers) {
        for (nth, (ours, linux)) in simulated.lines().zip(&mut lines).enumerate() {
            let before: Vec<_> = simulated.lines().take(nth).collect();
            assert!(ours == linux, "they differ\nours:  {ours}\nLinux: {linux}\n\n{}", before.join("\n"));
        }
    }
}
