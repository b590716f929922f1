//! The buffers that a call reads or writes, as the parts of a `msghdr`.

use libc::{c_void, iovec, msghdr};
use std::{mem, slice};

/// # Safety
/// `message` points to as many parts as it says.
pub(crate) unsafe fn parts(message: &msghdr) -> &[iovec] {
    if message.msg_iovlen == 0 { &[] } else { slice::from_raw_parts(message.msg_iov, message.msg_iovlen) }
}

/// # Safety
/// The parts of `message` can be read.
pub(super) unsafe fn gather(message: &msghdr) -> Vec<u8> {
    let parts = parts(message).iter().filter(|part| part.iov_len > 0);
    parts.map(|part| slice::from_raw_parts(part.iov_base.cast::<u8>(), part.iov_len)).collect::<Vec<_>>().concat()
}

/// # Safety
/// `message` points to as many parts as it says.
pub(crate) unsafe fn length(message: &msghdr) -> usize {
    parts(message).iter().map(|part| part.iov_len).sum()
}

/// Copies what fits of `bytes` into the parts of `message`, and returns how much that is.
///
/// # Safety
/// The parts of `message` can be written.
pub(super) unsafe fn scatter(bytes: &[u8], message: &msghdr) -> usize {
    let mut rest = bytes;
    for part in parts(message).iter().filter(|part| part.iov_len > 0) {
        let piece = rest.split_off(..part.iov_len.min(rest.len())).unwrap_or_default();
        part.iov_base.cast::<u8>().copy_from(piece.as_ptr(), piece.len());
    }
    bytes.len() - rest.len()
}

pub(crate) fn part(buffer: *const c_void, length: usize) -> iovec {
    iovec { iov_base: buffer.cast_mut(), iov_len: length }
}

pub(crate) fn message(parts: *const iovec, count: i32) -> msghdr {
    // SAFETY: zeros are a valid value.
    let mut message: msghdr = unsafe { mem::zeroed() };
    (message.msg_iov, message.msg_iovlen) = (parts.cast_mut(), count as usize);
    message
}
