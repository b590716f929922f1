//! The many calls that read and write, each led to a file, a socket or a pipe.

use super::{fail, frames, readiness::is_blocking, turns::Sim};
use crate::wire::{Fact, Kind, Site};
use libc::{c_void, iovec, msghdr, sockaddr};
use std::{mem, slice};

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

fn part(buffer: *const c_void, length: usize) -> iovec {
    iovec { iov_base: buffer.cast_mut(), iov_len: length }
}

unsafe fn message(parts: *const iovec, count: i32) -> msghdr {
    let mut message: msghdr = mem::zeroed();
    (message.msg_iov, message.msg_iovlen) = (parts.cast_mut(), count as usize);
    message
}

impl Sim {
    unsafe fn read(&mut self, fd: i32, parts: *const iovec, count: i32) -> isize {
        match status(fd).st_mode & libc::S_IFMT {
            libc::S_IFSOCK => return self.receive(fd, &mut message(parts, count), 0),
            libc::S_IFREG => self.before_file_use(),
            _ => _ = self.await_if_blocking(fd, libc::POLLIN, 0),
        }
        self.delivered(libc::readv(fd, parts, count))
    }

    unsafe fn write(&mut self, fd: i32, parts: *const iovec, count: i32) -> isize {
        match status(fd).st_mode & libc::S_IFMT {
            // Printing is no step, so a trace survives an added `println!`.
            _ if fd <= libc::STDERR_FILENO => {
                if String::from_utf8_lossy(&gather(&message(parts, count))).contains(" panicked at ") {
                    let offset = libc::lseek(fd, 0, libc::SEEK_CUR) as usize;
                    let site = Site { callee: 0, ..frames::site() };
                    self.model.learn(Fact::Panic, &site.caller.to_string());
                    self.model.note(Kind::Panic, site, offset, String::new());
                }
                return libc::writev(fd, parts, count);
            }
            libc::S_IFSOCK => return self.send(fd, &message(parts, count), 0),
            libc::S_IFREG => self.before_file_write(fd),
            libc::S_IFIFO if is_blocking(fd, 0) => {
                // A writable pipe takes this much without blocking.
                let bytes = gather(&message(parts, count));
                self.await_if_blocking(fd, libc::POLLOUT, 0);
                return self.delivered(libc::write(fd, bytes.as_ptr().cast(), bytes.len().min(libc::PIPE_BUF)));
            }
            _ => {}
        }
        self.delivered(libc::writev(fd, parts, count))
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
        if count == 0 {
            return fail(libc::EINVAL);
        }
        let Ok(length) = u32::try_from(sim.receive(fd, &mut (*messages).msg_hdr, flags)) else { return -1 };
        (*messages).msg_len = length;
        1
    }

    fn write(sim, fd: i32, buffer: *const c_void, length: usize) -> isize {
        sim.write(fd, &part(buffer, length), 1)
    }

    fn writev(sim, fd: i32, parts: *const iovec, count: i32) -> isize {
        sim.write(fd, parts, count)
    }

    fn send(sim, fd: i32, buffer: *const c_void, length: usize, flags: i32) -> isize {
        sim.send(fd, &message(&part(buffer, length), 1), flags)
    }

    fn sendto(sim, fd: i32, buffer: *const c_void, length: usize, flags: i32, to: *const sockaddr, size: u32) -> isize {
        let part = part(buffer, length);
        let mut message = message(&raw const part, 1);
        (message.msg_name, message.msg_namelen) = (to.cast_mut().cast(), size);
        sim.send(fd, &message, flags)
    }

    fn sendmsg(sim, fd: i32, message: *const msghdr, flags: i32) -> isize {
        sim.send(fd, &*message, flags)
    }

    fn close(sim, fd: i32) -> i32 {
        if status(fd).st_mode & libc::S_IFMT == libc::S_IFSOCK {
            sim.before_socket_use();
        }
        sim.net.forget(fd);
        sim.delivered(libc::close(fd))
    }
}
