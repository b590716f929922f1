//! The control messages of datagrams.

use super::{repeatable::to_timespec, turns::Sim};
use crate::model::kernel::{Datagram, Socket};
use libc::{IPPROTO_IP, IPPROTO_IPV6, SOL_SOCKET, msghdr};
use std::{iter, net::IpAddr, ptr, slice};

/// The index of the loopback interface, and the hops that Linux gives a packet.
const INTERFACE: i32 = 1;
const HOPS: i32 = 64;

/// `T` has no padding.
unsafe fn bytes_of<T>(value: &T) -> Vec<u8> {
    slice::from_raw_parts(ptr::from_ref(value).cast(), size_of::<T>()).to_vec()
}

/// The type of service with which `socket` sends `message`.
pub(super) unsafe fn class(socket: &Socket, message: &msghdr, is_v4: bool) -> i32 {
    let wanted = if is_v4 { (IPPROTO_IP, libc::IP_TOS) } else { (IPPROTO_IPV6, libc::IPV6_TCLASS) };
    let mut headers =
        iter::successors(libc::CMSG_FIRSTHDR(message).as_ref(), |at| libc::CMSG_NXTHDR(message, *at).as_ref());
    match headers.find(|header| (header.cmsg_level, header.cmsg_type) == wanted) {
        // A byte or an int, whose low byte comes first on both architectures.
        Some(header) => libc::CMSG_DATA(header).read().into(),
        None => socket.option(wanted.0, wanted.1, 0).max(0),
    }
}

impl Sim {
    /// The level, type and data of each message that `socket` has asked for, in the kernel's order.
    unsafe fn messages(&self, socket: &Socket, datagram: &Datagram) -> Vec<(i32, i32, Vec<u8>)> {
        let time = to_timespec(self.epoch(libc::CLOCK_REALTIME) + datagram.time);
        let mut all = vec![
            (SOL_SOCKET, libc::SO_TIMESTAMP, libc::SCM_TIMESTAMP, bytes_of(&[time.tv_sec, time.tv_nsec / 1000])),
            (SOL_SOCKET, libc::SO_TIMESTAMPNS, libc::SCM_TIMESTAMPNS, bytes_of(&time)),
        ];
        if let IpAddr::V6(to) = socket.shown(datagram.to).ip() {
            all.push((
                IPPROTO_IPV6,
                libc::IPV6_RECVPKTINFO,
                libc::IPV6_PKTINFO,
                [&to.octets()[..], &bytes_of(&INTERFACE)].concat(),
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
                (IPPROTO_IP, libc::IP_RECVTTL, libc::IP_TTL, bytes_of(&HOPS)),
                (IPPROTO_IP, libc::IP_RECVTOS, libc::IP_TOS, vec![datagram.class as u8]),
            ],
            IpAddr::V6(_) => vec![
                (IPPROTO_IPV6, libc::IPV6_RECVHOPLIMIT, libc::IPV6_HOPLIMIT, bytes_of(&HOPS)),
                (IPPROTO_IPV6, libc::IPV6_RECVTCLASS, libc::IPV6_TCLASS, bytes_of(&datagram.class)),
            ],
        });
        let asked = all.into_iter().filter(|(level, option, ..)| socket.option(*level, *option, 0) != 0);
        asked.map(|(level, _, kind, data)| (level, kind, data)).collect()
    }

    /// Fills the control buffer of `message`.
    pub(super) unsafe fn write_ancillary(&self, socket: &Socket, datagram: &Datagram, message: &mut msghdr) {
        let room = if message.msg_control.is_null() { 0 } else { message.msg_controllen };
        let mut bytes = Vec::new();
        for (cmsg_level, cmsg_type, data) in self.messages(socket, datagram) {
            let (whole, left) = (libc::CMSG_LEN(data.len() as u32) as usize, room - bytes.len());
            message.msg_flags |= if whole > left { libc::MSG_CTRUNC } else { 0 };
            if left >= size_of::<libc::cmsghdr>() {
                bytes.extend(bytes_of(&libc::cmsghdr { cmsg_len: whole.min(left), cmsg_level, cmsg_type }));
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
