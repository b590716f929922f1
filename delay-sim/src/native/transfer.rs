//! Sending and receiving on sockets, with what the search may do to it: short reads and writes, losses, resets, partitions.

use super::{
    address::{self, Endpoint, Name},
    errno, fail, io,
    readiness::is_blocking,
    sockets::{Net, Socket},
    turns::Sim,
};
use crate::wire::{Fact, Fault, Site, Switch};
use libc::{iovec, msghdr};
use std::{
    collections::VecDeque,
    mem,
    os::fd::{AsRawFd as _, BorrowedFd, OwnedFd},
};

/// About what TCP buffers on loopback. A Unix socket takes much less, and only ten datagrams.
const HELD_BYTES_MAX: usize = 2 << 20;
const DATAGRAM_BYTES_MAX: usize = 65_507;
const AT_ONCE: i32 = libc::MSG_DONTWAIT | libc::MSG_NOSIGNAL;

pub(super) enum Pending {
    Bytes(Vec<u8>),
    Datagram(Vec<u8>, Endpoint),
    Shutdown(i32),
}

/// What a socket has sent and the kernel does not have yet.
pub(super) struct Outbox {
    pub(super) host: usize,
    inode: u64,
    fd: i32,
    /// Keeps the connection open until all is sent.
    copy: OwnedFd,
    /// The virtual time before which nothing is sent.
    release: u64,
    pending: VecDeque<Pending>,
    bytes: usize,
}

impl Pending {
    /// Hands the kernel what it takes. Returns whether something is left for later.
    unsafe fn send(&mut self, fd: i32, held_bytes: &mut usize) -> bool {
        match self {
            Self::Bytes(bytes) => {
                let sent = match libc::send(fd, bytes.as_ptr().cast(), bytes.len(), AT_ONCE) {
                    -1 if errno() == libc::EAGAIN => 0,
                    -1 => bytes.len(),
                    sent => sent as usize,
                };
                *held_bytes -= bytes.drain(..sent).len();
                !bytes.is_empty()
            }
            Self::Datagram(bytes, to) => {
                let send = |mut name: Name| {
                    libc::sendto(fd, bytes.as_ptr().cast(), bytes.len(), AT_ONCE, name.pointer(), Name::SIZE)
                };
                to.receivers().map(send).find(|sent| *sent >= 0 || errno() == libc::EAGAIN).is_some_and(|sent| sent < 0)
            }
            Self::Shutdown(how) => {
                libc::shutdown(fd, *how);
                false
            }
        }
    }
}

impl Net {
    fn outbox(&mut self, fd: i32) -> Option<&mut Outbox> {
        self.outboxes.iter_mut().find(|outbox| outbox.inode == io::status(fd).st_ino)
    }

    pub(super) unsafe fn hold(&mut self, fd: i32, host: usize, release: u64, pending: Pending) {
        if self.outbox(fd).is_none() {
            let copy =
                BorrowedFd::borrow_raw(fd).try_clone_to_owned().expect("the simulator is out of file descriptors");
            self.outboxes.push(Outbox {
                host,
                inode: io::status(fd).st_ino,
                fd,
                copy,
                release,
                pending: VecDeque::new(),
                bytes: 0,
            });
        }
        let outbox = self.outbox(fd).expect("it was just added");
        outbox.release = outbox.release.max(release);
        outbox.bytes += if let Pending::Bytes(bytes) = &pending { bytes.len() } else { 0 };
        outbox.pending.push_back(pending);
    }

    pub(super) fn next_release(&self, now: u64) -> Option<u64> {
        self.outboxes.iter().map(|outbox| outbox.release).filter(|release| *release > now).min()
    }

    pub(super) fn flush(&mut self, now: u64) {
        let mut outboxes = mem::take(&mut self.outboxes);
        for Outbox { fd, copy, pending, bytes, .. } in outboxes.iter_mut().filter(|outbox| outbox.release <= now) {
            let (was_full, mut is_stuck) = (*bytes >= HELD_BYTES_MAX, false);
            pending.retain_mut(|pending| {
                // SAFETY: the descriptor is the outbox's own.
                let is_left = is_stuck || unsafe { pending.send(copy.as_raw_fd(), bytes) };
                // A full receiver does not hold up the datagrams for others.
                is_stuck = is_left && !matches!(pending, Pending::Datagram(..));
                is_left
            });
            if was_full && *bytes < HELD_BYTES_MAX {
                self.signal_again(*fd, libc::EPOLLOUT);
            }
        }
        outboxes.retain(|outbox| !outbox.pending.is_empty());
        self.outboxes = outboxes;
    }
}

unsafe fn is_stream(fd: i32) -> bool {
    let mut kind = 0_i32;
    libc::getsockopt(fd, libc::SOL_SOCKET, libc::SO_TYPE, (&raw mut kind).cast(), &mut 4);
    kind == libc::SOCK_STREAM
}

impl Sim {
    /// The buffer to use instead of those of `message`, if the schedule moves fewer than the `available` bytes.
    unsafe fn shortened(
        &mut self,
        fd: i32,
        message: &msghdr,
        available: usize,
        site: Site,
        outcomes: [&str; 3],
    ) -> Option<iovec> {
        let first = io::parts(message).iter().find(|part| part.iov_len > 0)?;
        let whole = first.iov_len.min(available);
        if whole < 2 || site.caller == 0 || self.model.has(Switch::NoShortIo) || !is_stream(fd) {
            return None;
        }
        let iov_len = [whole / 2, 1, whole - 1][self.model.choose(site, &outcomes).checked_sub(1)? as usize];

        self.model.learn(Fact::HasShortIo, "");
        Some(iovec { iov_len, ..*first })
    }

    /// The error that an IP socket has to report once.
    fn take_error(&mut self, fd: i32) -> Option<i32> {
        self.net.socket(fd).map(|socket| mem::take(&mut socket.error)).filter(|error| *error != 0)
    }

    pub(super) unsafe fn receive(&mut self, fd: i32, message: &mut msghdr, flags: i32) -> isize {
        let site = self.before_socket_use();
        if !self.await_if_blocking(fd, libc::POLLIN, flags) {
            return fail(libc::EAGAIN);
        }
        if let Some(error) = self.take_error(fd) {
            return fail(error);
        }
        let (mut available, mut name, mut asked) = (0_i32, Name::EMPTY, *message);
        libc::ioctl(fd, libc::FIONREAD, &raw mut available);
        let outcomes = ["reads only half of the bytes", "reads only one byte", "reads one byte less"];
        let mut short = self.shortened(fd, message, available as usize, site, outcomes);
        if let Some(short) = &mut short {
            (asked.msg_iov, asked.msg_iovlen) = (short, 1);
            self.net.signal_again(fd, libc::EPOLLIN);
        }
        let socket = self.net.socket(fd).copied();
        if socket.is_some() {
            (asked.msg_name, asked.msg_namelen) = (name.pointer().cast(), Name::SIZE);
        }
        let result = self.delivered(libc::recvmsg(fd, &raw mut asked, flags));
        match (socket, name.endpoint()) {
            // A connected UDP socket hears only its peer.
            (Some(Socket { is_stream: false, peer: Some(peer), local, .. }), Some(from))
                if from.seen_by(local) != peer.seen_by(local) =>
            {
                if flags & libc::MSG_PEEK != 0 {
                    libc::recvmsg(fd, &raw mut asked, 0);
                }
                return self.receive(fd, message, flags);
            }
            (Some(socket), Some(from)) => {
                _ = address::write(from.seen_by(socket.local), message.msg_name.cast(), &raw mut message.msg_namelen);
            }
            (Some(_), None) => {}
            (None, _) => message.msg_namelen = asked.msg_namelen,
        }
        (message.msg_flags, message.msg_controllen) = (asked.msg_flags, asked.msg_controllen);
        result
    }

    pub(super) unsafe fn send(&mut self, fd: i32, message: &msghdr, flags: i32) -> isize {
        let site = self.before_socket_use();
        self.crash_point();
        let (mut asked, blocks) = (*message, is_blocking(fd, flags));
        let outcomes = ["writes only half of the bytes", "writes only one byte", "writes one byte less"];
        let mut short = self.shortened(fd, message, if blocks { 0 } else { usize::MAX }, site, outcomes);
        if let Some(short) = &mut short {
            (asked.msg_iov, asked.msg_iovlen) = (short, 1);
            self.net.signal_again(fd, libc::EPOLLOUT);
        }
        let result = match self.net.bound(fd) {
            Some(socket) if socket.is_stream => self.send_bytes(fd, &socket, &asked, blocks, site),
            Some(socket) => self.send_datagram(fd, &socket, &asked, site),
            None if self.await_if_blocking(fd, libc::POLLOUT, flags) => {
                libc::sendmsg(fd, &raw const asked, flags | libc::MSG_DONTWAIT)
            }
            None => fail(libc::EAGAIN),
        };
        self.delivered(result)
    }

    unsafe fn send_bytes(&mut self, fd: i32, socket: &Socket, message: &msghdr, blocks: bool, site: Site) -> isize {
        let Some(peer) = socket.peer.filter(|_| !socket.is_broken) else {
            return fail(self.take_error(fd).unwrap_or(libc::EPIPE));
        };
        if self.net.is_reset(fd) || self.model.choose_fault(Fault::Drop, site, &["finds its connection reset"]) > 0 {
            self.net.reset(fd, socket);
            return fail(self.take_error(fd).unwrap_or(libc::EPIPE));
        }
        let room = HELD_BYTES_MAX.saturating_sub(self.net.outbox(fd).map_or(0, |outbox| outbox.bytes));
        if room == 0 && !(blocks && self.await_if_blocking(fd, libc::POLLOUT, 0)) {
            return fail(libc::EAGAIN);
        }
        let mut bytes = io::gather(message);
        bytes.truncate(if blocks { usize::MAX } else { room });
        if let (-1, Some(socket)) = (libc::send(fd, bytes.as_ptr().cast(), 0, AT_ONCE), self.net.socket(fd)) {
            socket.is_broken = true;
        }
        let (length, release) = (bytes.len(), self.model.partition(socket.local.host, peer.host, site));
        self.net.hold(fd, socket.local.host, release.unwrap_or(0), Pending::Bytes(bytes));
        length as isize
    }

    unsafe fn send_datagram(&mut self, fd: i32, socket: &Socket, message: &msghdr, site: Site) -> isize {
        let address = address::read(message.msg_name.cast()).or(socket.peer.map(|peer| peer.address));
        let Some(address) = address else { return fail(libc::EDESTADDRREQ) };
        let Some(to) = self.route(socket, address) else { return fail(libc::ENETUNREACH) };
        let bytes = io::gather(message);
        if bytes.len() > DATAGRAM_BYTES_MAX {
            return fail(libc::EMSGSIZE);
        }
        if self.model.partition(socket.local.host, to.host, site).is_none()
            && self.model.choose_fault(Fault::Drop, site, &["loses a datagram"]) == 0
        {
            for _ in 0..=self.model.choose_fault(Fault::Duplicate, site, &["has a datagram duplicated"]) {
                self.net.hold(fd, socket.local.host, 0, Pending::Datagram(bytes.clone(), to));
            }
        }
        bytes.len() as isize
    }
}
