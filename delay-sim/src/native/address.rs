//! IP addresses as the program passes them, the names that stand for them in the kernel, and looking up hosts.

use crate::{model::hosts::Hosts, wire::Fact};
use libc::{addrinfo, c_char, sockaddr, sockaddr_in, sockaddr_in6};
use std::{
    ffi::{CStr, CString},
    mem,
    net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr},
    ptr,
};

pub(super) unsafe fn read(address: *const sockaddr) -> Option<SocketAddr> {
    match i32::from(address.as_ref()?.sa_family) {
        libc::AF_INET => {
            let address = address.cast::<sockaddr_in>().read_unaligned();
            Some((address.sin_addr.s_addr.to_ne_bytes(), u16::from_be(address.sin_port)).into())
        }
        libc::AF_INET6 => {
            let address = address.cast::<sockaddr_in6>().read_unaligned();
            Some((address.sin6_addr.s6_addr, u16::from_be(address.sin6_port)).into())
        }
        _ => None,
    }
}

/// Copies as much of `value` as fits into `*size` bytes, and sets that to its full size.
pub(super) unsafe fn copy_out<T: ?Sized>(value: &T, to: *mut u8, size: *mut u32) -> i32 {
    if !to.is_null() {
        to.copy_from(ptr::from_ref(value).cast(), size_of_val(value).min(*size as usize));
        *size = size_of_val(value) as u32;
    }
    0
}

pub(super) unsafe fn write(address: SocketAddr, to: *mut sockaddr, size: *mut u32) -> i32 {
    let port = address.port().to_be();
    match address.ip() {
        IpAddr::V4(ip) => {
            let sin_addr = libc::in_addr { s_addr: u32::from_ne_bytes(ip.octets()) };
            copy_out(
                &sockaddr_in { sin_family: libc::AF_INET as u16, sin_port: port, sin_addr, ..mem::zeroed() },
                to.cast(),
                size,
            )
        }
        IpAddr::V6(ip) => {
            let mut address = sockaddr_in6 { sin6_family: libc::AF_INET6 as u16, sin6_port: port, ..mem::zeroed() };
            address.sin6_addr.s6_addr = ip.octets();
            copy_out(&address, to.cast(), size)
        }
    }
}

/// An address on a host.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct Endpoint {
    pub(super) host: usize,
    pub(super) address: SocketAddr,
}

impl Endpoint {
    pub(super) fn with_ip(self, ip: impl Into<IpAddr>) -> Self {
        Self { address: SocketAddr::new(ip.into(), self.address.port()), ..self }
    }

    /// Its address as the socket at `other` sees it.
    pub(super) fn seen_by(self, other: Self) -> SocketAddr {
        let ip = match self.address.ip() {
            ip if !ip.is_unspecified() => ip.to_canonical(),
            _ if self.host != other.host => Hosts::address(self.host),
            IpAddr::V6(_) if other.address.is_ipv6() => Ipv6Addr::LOCALHOST.into(),
            _ => Ipv4Addr::LOCALHOST.into(),
        };
        match ip {
            IpAddr::V4(ip) if other.address.is_ipv6() => self.with_ip(ip.to_ipv6_mapped()).address,
            ip => self.with_ip(ip).address,
        }
    }

    /// The names under which a socket that takes traffic for this address may be bound.
    pub(super) fn receivers(self) -> impl Iterator<Item = Name> {
        let exact = self.with_ip(self.seen_by(self).ip().to_canonical());
        let any_v4 = exact.address.is_ipv4().then(|| self.with_ip(Ipv4Addr::UNSPECIFIED));
        [Some(exact), any_v4, Some(self.with_ip(Ipv6Addr::UNSPECIFIED))].into_iter().flatten().map(Name::of)
    }
}

/// A `sockaddr_un` in Linux's abstract namespace. The process id keeps executions and tests apart.
#[repr(C)]
pub(super) struct Name {
    family: u16,
    path: [u8; 108],
}

impl Name {
    pub(super) const SIZE: u32 = size_of::<Self>() as u32;
    pub(super) const EMPTY: Self = Self { family: libc::AF_UNIX as u16, path: [0; 108] };

    pub(super) fn of(Endpoint { host, address }: Endpoint) -> Self {
        let (mut name, text) = (Self::EMPTY, format!("\0delay-{:08x} {host} {address} ", std::process::id()));
        name.path[..text.len()].copy_from_slice(text.as_bytes());
        name
    }

    pub(super) fn endpoint(&self) -> Option<Endpoint> {
        let mut words = str::from_utf8(&self.path).ok()?.split(' ').skip(1);
        Some(Endpoint { host: words.next()?.parse().ok()?, address: words.next()?.parse().ok()? })
    }

    pub(super) fn pointer(&mut self) -> *mut sockaddr {
        ptr::from_mut(self).cast()
    }
}

wrap! {
    // No query leaves the process: glibc only gets numbers.
    fn getaddrinfo(sim, name: *const c_char, service: *const c_char, hints: *const addrinfo, found: *mut *mut addrinfo) -> i32 {
        if name.is_null() {
            return libc::getaddrinfo(name, service, hints, found);
        }
        let name = CStr::from_ptr(name).to_string_lossy();
        let local = (name == "localhost").then(|| Ipv4Addr::LOCALHOST.into());
        let Some(ip) = sim.model.hosts.named(&name).map(Hosts::address).or(local).or(name.parse().ok()) else {
            sim.model.learn(Fact::Unreachable, &name);
            return libc::EAI_NONAME;
        };
        libc::getaddrinfo(CString::new(ip.to_string()).unwrap_or_default().as_ptr(), service, hints, found)
    }
}
