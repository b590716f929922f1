//! IP addresses as the program passes them, and looking up hosts.

use crate::{model::hosts::Hosts, wire::Fact};
use libc::{addrinfo, c_char, sockaddr, sockaddr_in, sockaddr_in6};
use std::{
    ffi::{CStr, CString},
    mem,
    net::{IpAddr, Ipv4Addr, SocketAddr},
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

wrap! {
    // No query leaves the process: glibc only gets numbers.
    fn getaddrinfo(sim, name: *const c_char, service: *const c_char, hints: *const addrinfo, found: *mut *mut addrinfo) -> i32 {
        if name.is_null() {
            return libc::getaddrinfo(name, service, hints, found);
        }
        let name = CStr::from_ptr(name).to_string_lossy();
        let local = name.eq_ignore_ascii_case("localhost").then(|| Ipv4Addr::LOCALHOST.into());
        let Some(ip) = sim.model.hosts.named(&name).map(Hosts::address).or(local).or(name.parse().ok()) else {
            sim.model.learn(Fact::Unreachable, &name);
            return libc::EAI_NONAME;
        };
        libc::getaddrinfo(CString::new(ip.to_string()).unwrap_or_default().as_ptr(), service, hints, found)
    }
}
