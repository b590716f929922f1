//! Addresses as the program passes them, and looking up hosts.

use libc::{addrinfo, sockaddr, sockaddr_in, sockaddr_in6};
use std::{
    mem,
    net::{IpAddr, SocketAddr},
    ptr,
};

/// # Safety
/// `address` is null, or points to a socket address of its family's size.
pub(crate) unsafe fn read(address: *const sockaddr) -> Option<SocketAddr> {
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

/// The path of a Unix socket, or `@` and its abstract name.
///
/// # Safety
/// `address` is null, or points to a whole socket address of `size` bytes.
pub(crate) unsafe fn read_unix(address: *const sockaddr, size: u32) -> Option<String> {
    address.as_ref().filter(|address| i32::from(address.sa_family) == libc::AF_UNIX)?;
    let bytes = std::slice::from_raw_parts(address.cast::<u8>(), size as usize);
    match bytes.get(mem::offset_of!(libc::sockaddr_un, sun_path)..)? {
        [] => None,
        [0, name @ ..] => Some(format!("@{}", String::from_utf8_lossy(name))),
        path => Some(String::from_utf8_lossy(path.split(|byte| *byte == 0).next()?).into_owned()),
    }
}

/// Copies as much of `value` as fits into `*size` bytes, and sets that to its full size.
///
/// # Safety
/// `to` is null, or `size` is valid and `to` can be written for `*size` bytes.
pub(crate) unsafe fn copy_out<T: ?Sized>(value: &T, to: *mut u8, size: *mut u32) -> i32 {
    if !to.is_null() {
        to.copy_from(ptr::from_ref(value).cast(), size_of_val(value).min(*size as usize));
        *size = size_of_val(value) as u32;
    }
    0
}

/// # Safety
/// `to` is null, or `size` is valid and `to` can be written for `*size` bytes.
pub(crate) unsafe fn write(address: SocketAddr, to: *mut sockaddr, size: *mut u32) -> i32 {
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

/// Whether a real lookup of `name` would ask a name server, and could succeed. RFC 6761 reserves `invalid` for names that fail.
///
/// # Safety
/// `hints` is null, or can be read.
pub(crate) unsafe fn needs_query(name: &str, hints: *const addrinfo) -> bool {
    let is_name = !name.is_empty() && name.chars().all(|it| it.is_alphanumeric() || "-._".contains(it));
    let is_known = name.eq_ignore_ascii_case("localhost") || name.parse::<IpAddr>().is_ok();
    let is_reserved = name.trim_end_matches('.').rsplit('.').next() == Some("invalid");
    is_name
        && !is_known
        && !is_reserved
        && hints.as_ref().is_none_or(|hints| hints.ai_flags & libc::AI_NUMERICHOST == 0)
}
