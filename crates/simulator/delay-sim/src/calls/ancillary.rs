//! The control messages of datagrams.

use crate::{
    kernel::{Datagram, Socket},
    machine::real_time::to_timespec,
};
use libc::{IPPROTO_IP, IPPROTO_IPV6, SOL_SOCKET, msghdr};
use std::{iter, net::IpAddr};

/// The index of the loopback interface, and the hops that Linux gives a packet.
const INTERFACE: i32 = 1;
const HOPS: i32 = 64;

/// The type of service with which `socket` sends `message`.
///
/// # Safety
/// The control buffer of `message` holds well-formed control messages.
pub(crate) unsafe fn class(socket: &Socket, message: &msghdr, is_v4: bool) -> i32 {
    let wanted = if is_v4 { (IPPROTO_IP, libc::IP_TOS) } else { (IPPROTO_IPV6, libc::IPV6_TCLASS) };
    let mut headers =
        iter::successors(libc::CMSG_FIRSTHDR(message).as_ref(), |at| libc::CMSG_NXTHDR(message, *at).as_ref());
    match headers.find(|header| (header.cmsg_level, header.cmsg_type) == wanted) {
        // A byte or an int, whose low byte comes first on both architectures.
        Some(header) => libc::CMSG_DATA(header).read().into(),
        None => socket.option(wanted.0, wanted.1, 0).max(0),
    }
}

/// A datagram that a socket receives.
pub(crate) struct Arrival<'a> {
    pub(crate) socket: &'a Socket,
    pub(super) datagram: &'a Datagram,
    /// The date on the receiving host when the datagram arrived.
    pub(super) date: u64,
}

impl Arrival<'_> {
    /// The level, type and data of each message that the socket has asked for, in the kernel's order.
    fn messages(&self) -> Vec<(i32, i32, Vec<u8>)> {
        let Self { socket, datagram, date } = *self;
        let time = to_timespec(date);
        let mut all = vec![
            (
                SOL_SOCKET,
                libc::SO_TIMESTAMP,
                libc::SCM_TIMESTAMP,
                [time.tv_sec, time.tv_nsec / 1000].map(i64::to_ne_bytes).concat(),
            ),
            (
                SOL_SOCKET,
                libc::SO_TIMESTAMPNS,
                libc::SCM_TIMESTAMPNS,
                [time.tv_sec, time.tv_nsec].map(i64::to_ne_bytes).concat(),
            ),
        ];
        if let IpAddr::V6(to) = socket.shown(datagram.to).ip() {
            all.push((
                IPPROTO_IPV6,
                libc::IPV6_RECVPKTINFO,
                libc::IPV6_PKTINFO,
                [&to.octets()[..], &INTERFACE.to_ne_bytes()].concat(),
            ));
        }
        all.extend(match datagram.to.ip() {
            IpAddr::V4(to) => vec![
                (
                    IPPROTO_IP,
                    libc::IP_PKTINFO,
                    libc::IP_PKTINFO,
                    [INTERFACE.to_ne_bytes(), to.octets(), to.octets()].concat(),
                ),
                (IPPROTO_IP, libc::IP_RECVTTL, libc::IP_TTL, HOPS.to_ne_bytes().to_vec()),
                (IPPROTO_IP, libc::IP_RECVTOS, libc::IP_TOS, vec![datagram.class as u8]),
            ],
            IpAddr::V6(_) => vec![
                (IPPROTO_IPV6, libc::IPV6_RECVHOPLIMIT, libc::IPV6_HOPLIMIT, HOPS.to_ne_bytes().to_vec()),
                (IPPROTO_IPV6, libc::IPV6_RECVTCLASS, libc::IPV6_TCLASS, datagram.class.to_ne_bytes().to_vec()),
            ],
        });
        let asked = all.into_iter().filter(|(level, option, ..)| socket.option(*level, *option, 0) != 0);
        asked.map(|(level, _, kind, data)| (level, kind, data)).collect()
    }

    /// Fills the control buffer of `message`.
    ///
    /// # Safety
    /// That buffer is null, or can be written for its length.
    pub(super) unsafe fn write_ancillary(&self, message: &mut msghdr) {
        let room = if message.msg_control.is_null() { 0 } else { message.msg_controllen };
        let mut bytes = Vec::new();
        for (cmsg_level, cmsg_type, data) in self.messages() {
            let (whole, left) = (libc::CMSG_LEN(data.len() as u32) as usize, room - bytes.len());
            message.msg_flags |= if whole > left { libc::MSG_CTRUNC } else { 0 };
            if left >= size_of::<libc::cmsghdr>() {
                // These are the fields of a `cmsghdr`.
                bytes.extend(whole.min(left).to_ne_bytes());
                bytes.extend([cmsg_level, cmsg_type].map(i32::to_ne_bytes).concat());
                bytes.extend(data);
                bytes.resize(bytes.len().next_multiple_of(size_of::<usize>()).min(room), 0);
            }
        }
        if !bytes.is_empty() {
            message.msg_control.cast::<u8>().copy_from(bytes.as_ptr(), bytes.len());
        }
        message.msg_controllen = bytes.len();
    }
}
