//! The many calls that read and write, each led to a file, a socket or a pipe.

use super::{
    answer, fail, frames,
    readiness::{at_once, is_blocking},
    turns::Sim,
};
use crate::{
    model::{guards::FailurePlace, kernel::Object},
    wire::{Kind, Site},
};
use libc::{c_void, iovec, msghdr, sockaddr};
use std::{mem, slice};

/// What a narrated execution may print, and beyond that after each panic. Any other prints to no file.
const OUTPUT_BYTES_MAX: usize = 1 << 20;
const PANIC_BYTES_MAX: usize = 16 << 10;

/// The most that one `sendfile` moves. Callers have to expect less than they ask for.
const SENDFILE_BYTES_MAX: usize = 16 << 20;

/// All zeros if `fd` is not open.
pub(super) fn status(fd: i32) -> libc::stat {
    // SAFETY: zeros are a valid value, and the call writes only that.
    unsafe {
        let mut status = mem::zeroed();
        libc::fstat(fd, &raw mut status);
        status
    }
}

pub(super) unsafe fn parts(message: &msghdr) -> &[iovec] {
    if message.msg_iovlen == 0 { &[] } else { slice::from_raw_parts(message.msg_iov, message.msg_iovlen) }
}

pub(super) unsafe fn gather(message: &msghdr) -> Vec<u8> {
    let parts = parts(message).iter().filter(|part| part.iov_len > 0);
    parts.map(|part| slice::from_raw_parts(part.iov_base.cast::<u8>(), part.iov_len)).collect::<Vec<_>>().concat()
}

pub(super) unsafe fn length(message: &msghdr) -> usize {
    parts(message).iter().map(|part| part.iov_len).sum()
}

/// Copies what fits of `bytes` into the parts of `message`, and returns how much that is.
pub(super) unsafe fn scatter(bytes: &[u8], message: &msghdr) -> usize {
    let mut rest = bytes;
    for part in parts(message).iter().filter(|part| part.iov_len > 0) {
        let piece = rest.split_off(..part.iov_len.min(rest.len())).unwrap_or_default();
        part.iov_base.cast::<u8>().copy_from(piece.as_ptr(), piece.len());
    }
    bytes.len() - rest.len()
}

pub(super) fn part(buffer: *const c_void, length: usize) -> iovec {
    iovec { iov_base: buffer.cast_mut(), iov_len: length }
}

pub(super) unsafe fn message(parts: *const iovec, count: i32) -> msghdr {
    let mut message: msghdr = mem::zeroed();
    (message.msg_iov, message.msg_iovlen) = (parts.cast_mut(), count as usize);
    message
}

impl Sim {
    unsafe fn read(&mut self, fd: i32, parts: *const iovec, count: i32) -> isize {
        if let Some(Object::Timer(timer)) = self.model.kernel.object(fd) {
            return self.read_timer(fd, timer, &message(parts, count));
        }
        match status(fd).st_mode & libc::S_IFMT {
            libc::S_IFSOCK if length(&message(parts, count)) == 0 => return 0,
            libc::S_IFSOCK => return self.receive(fd, &mut message(parts, count), 0),
            libc::S_IFREG => {
                if let Err(errno) = self.before_file_read(fd) {
                    return fail(errno);
                }
            }
            libc::S_IFIFO => {
                self.before_socket_use();
                let result = self.retry(fd, libc::POLLIN, 0, |_| at_once(fd, || libc::readv(fd, parts, count)));
                let result = self.delivered(answer(result.map(|length| length as isize)));
                return self.polled(result);
            }
            _ if is_blocking(fd, 0) => _ = self.await_events(fd, libc::POLLIN),
            _ => {}
        }
        self.delivered(libc::readv(fd, parts, count))
    }

    /// Printing is no step, so a trace survives an added `println!`.
    unsafe fn print(&mut self, fd: i32, bytes: &[u8]) -> isize {
        let offset = if self.model.limits.is_narrated { libc::lseek(fd, 0, libc::SEEK_CUR) } else { -1 };
        let offset = usize::try_from(offset).ok();
        if bytes.windows(13).any(|words| words == b" panicked at ") {
            let site = Site { caller: frames::panicking(), ..Site::default() };
            self.model.note(Kind::Panic, site, offset.unwrap_or(0), String::new());
            let calls = frames::panicking_calls();
            self.model.may_fail(FailurePlace { depth: calls.len().max(1), is_outermost: calls == [site.caller] });
            self.model.judge_io_error_at_panic(&calls);
            self.printable = offset.unwrap_or(0).min(2 * OUTPUT_BYTES_MAX) + PANIC_BYTES_MAX;
        }
        let room = offset.map_or(bytes.len(), |offset| self.printable.max(OUTPUT_BYTES_MAX).saturating_sub(offset));
        let kept = bytes.len().min(room);
        let written = write::real(fd, bytes.as_ptr().cast(), kept);
        if let Some(offset) = offset.filter(|_| kept > 0) {
            self.model.note(Kind::Print, Site::default(), offset + kept, String::new());
        }
        if written == kept as isize { bytes.len() as isize } else { written }
    }

    unsafe fn write(&mut self, fd: i32, parts: *const iovec, count: i32) -> isize {
        if matches!(fd, libc::STDOUT_FILENO | libc::STDERR_FILENO) {
            return self.print(fd, &gather(&message(parts, count)));
        }
        match status(fd).st_mode & libc::S_IFMT {
            libc::S_IFSOCK => return self.send(fd, &message(parts, count), 0),
            libc::S_IFREG => {
                let written = self.write_parts(fd, &message(parts, count), None, 0);
                return self.delivered(written);
            }
            libc::S_IFIFO => {
                self.before_socket_use();
                let bytes = gather(&message(parts, count));
                let write = |rest: &[u8]| at_once(fd, || libc::write(fd, rest.as_ptr().cast(), rest.len()));
                let result = self.write_all(fd, 0, bytes.len(), |_, written| write(&bytes[written..]));
                return self.delivered(answer(result));
            }
            _ => {}
        }
        self.delivered(libc::writev(fd, parts, count))
    }

    /// `sendfile` to a socket or a pipe is a read and a write, since the real call could block.
    unsafe fn send_file(&mut self, to: i32, from: i32, offset: *mut i64, length: usize) -> isize {
        if status(to).st_mode & libc::S_IFMT == libc::S_IFREG {
            let send = |length| sendfile64::real(to, from, offset, length);
            let has_step = self.model.schedule.settings.has_power_cuts();
            return if has_step {
                self.copy_to_file([(from, offset), (to, std::ptr::null_mut())], length, send)
            } else {
                send(length)
            };
        }
        let start = offset.as_ref().copied().unwrap_or_else(|| libc::lseek64(from, 0, libc::SEEK_CUR));
        if start < 0 || self.model.is_legacy() {
            return fail(libc::EINVAL);
        }
        self.before_file_use();
        let mut bytes = vec![0_u8; length.min(SENDFILE_BYTES_MAX)];
        let read = libc::pread64(from, bytes.as_mut_ptr().cast(), bytes.len(), start);
        let sent = if read > 0 { self.write(to, &part(bytes.as_ptr().cast(), read as usize), 1) } else { read };
        match offset.as_mut() {
            _ if sent <= 0 => {}
            Some(offset) => *offset += sent as i64,
            None => _ = libc::lseek64(from, sent as i64, libc::SEEK_CUR),
        }
        sent
    }
}

wrap! {
    fn read(sim, fd: i32, buffer: *mut c_void, length: usize) -> isize {
        sim.read(fd, &part(buffer, length), 1)
    }

    fn readv(sim, fd: i32, parts: *const iovec, count: i32) -> isize {
        sim.read(fd, parts, count)
    }

    fn recv(sim, fd: i32, buffer: *mut c_void, length: usize, flags: i32) -> isize {
        sim.receive(fd, &mut message(&part(buffer, length), 1), flags)
    }

    fn recvfrom(sim, fd: i32, buffer: *mut c_void, length: usize, flags: i32, from: *mut sockaddr, size: *mut u32) -> isize {
        let part = part(buffer, length);
        let mut message = message(&raw const part, 1);
        (message.msg_name, message.msg_namelen) = (from.cast(), size.as_ref().copied().unwrap_or(0));
        let result = sim.receive(fd, &mut message, flags);
        if !size.is_null() {
            *size = message.msg_namelen;
        }
        result
    }

    fn recvmsg(sim, fd: i32, message: *mut msghdr, flags: i32) -> isize {
        sim.receive(fd, &mut *message, flags)
    }

    fn recvmmsg(sim, fd: i32, messages: *mut libc::mmsghdr, count: u32, flags: i32, time: *mut libc::timespec) -> i32 {
        for got in 0..count as usize {
            let at_once = if got > 0 && flags & libc::MSG_WAITFORONE != 0 { libc::MSG_DONTWAIT } else { 0 };
            let message = &mut *messages.add(got);
            let length = sim.receive(fd, &mut message.msg_hdr, flags & !libc::MSG_WAITFORONE | at_once);
            let Ok(length) = u32::try_from(length) else { return if got == 0 { -1 } else { got as i32 } };
            message.msg_len = length;
        }
        count as i32
    }

    fn write(sim, fd: i32, buffer: *const c_void, length: usize) -> isize {
        sim.write(fd, &part(buffer, length), 1)
    }

    fn writev(sim, fd: i32, parts: *const iovec, count: i32) -> isize {
        sim.write(fd, parts, count)
    }

    fn sendfile(sim, to: i32, from: i32, offset: *mut i64, length: usize) -> isize {
        sim.send_file(to, from, offset, length)
    }

    fn sendfile64(sim, to: i32, from: i32, offset: *mut i64, length: usize) -> isize {
        sim.send_file(to, from, offset, length)
    }

    fn send(sim, fd: i32, buffer: *const c_void, length: usize, flags: i32) -> isize {
        sim.send(fd, &message(&part(buffer, length), 1), flags)
    }

    fn sendto(sim, fd: i32, buffer: *const c_void, length: usize, flags: i32, to: *const sockaddr, size: u32) -> isize {
        let part = part(buffer, length);
        let mut message = message(&raw const part, 1);
        (message.msg_name, message.msg_namelen) = (to.cast_mut().cast(), size);
        sim.send(fd, &message, flags)
    } else {
        super::confined::check_address(to, size);
    }

    fn sendmsg(sim, fd: i32, message: *const msghdr, flags: i32) -> isize {
        sim.send(fd, &*message, flags)
    } else {
        super::confined::check_message(&*message);
    }

    fn sendmmsg(sim, fd: i32, messages: *mut libc::mmsghdr, count: u32, flags: i32) -> i32 {
        for sent in 0..count as usize {
            let message = &mut *messages.add(sent);
            let Ok(length) = u32::try_from(sim.send(fd, &message.msg_hdr, flags)) else { return if sent == 0 { -1 } else { sent as i32 } };
            message.msg_len = length;
        }
        count as i32
    } else {
        (0..count as usize).for_each(|index| super::confined::check_message(&(*messages.add(index)).msg_hdr));
    }
}
