//! The many calls that read and write, each led to a file, a socket or a pipe.

use super::{buffers, confined, descriptors::Descriptor, signals, transfer::Transfer};
use crate::{
    history::races::Use,
    kernel::{Counter, Object},
    machine::errno::{answer, fail},
    real::{
        descriptor::{self, at_once},
        files::{descriptor_path, narrate_result},
    },
    scheduler::programs::TEST,
    turns::{
        Sim,
        conflicts::{before_pipe_use, touch_pipe},
    },
    wire::FileAction,
};
use libc::{c_void, iovec, msghdr, sockaddr};

/// The maximum number of bytes that one `sendfile` moves. Callers have to expect less than they ask for.
const SENDFILE_BYTES_MAX: usize = 16 << 20;

impl Descriptor<'_> {
    /// # Safety
    /// The arguments are valid for `readv`.
    pub(super) unsafe fn read(&mut self, parts: *const iovec, count: i32) -> isize {
        self.fd = self.sim.programs.stream(self.fd);
        let fd = self.fd;
        match self.sim.devices.kernel.object(fd) {
            Some(Object::Timer(timer)) => {
                return self.read_count(&buffers::message(parts, count), |kernel| kernel.read_timer(timer));
            }
            Some(Object::Counter(index)) => {
                let result =
                    self.read_count(&buffers::message(parts, count), |kernel| Counter { kernel, index }.read());
                return self.sim.delivered_on(fd, result);
            }
            _ => {}
        }
        match self.file_type() {
            libc::S_IFSOCK if buffers::length(&buffers::message(parts, count)) == 0 => return 0,
            libc::S_IFSOCK => return Transfer::begin(self.sim, fd, 0).receive(&mut buffers::message(parts, count)),
            libc::S_IFREG => {
                if let Err(errno) = self.sim.before_file_read(fd) {
                    return narrate_result(self.sim.scheduler, FileAction::Reads, fail(errno));
                }
                let read = narrate_result(self.sim.scheduler, FileAction::Reads, libc::readv(fd, parts, count));
                self.sim.devices.kernel.table().advance(fd, read);
                return self.sim.outside.delivered_rechecking(self.sim.scheduler, &mut self.sim.devices.kernel, read);
            }
            libc::S_IFIFO => {
                before_pipe_use(self.sim, fd, false);
                let result = self.retry(libc::POLLIN, 0, |_| at_once(fd, || libc::readv(fd, parts, count)));
                if let Ok(length @ 1..) = result {
                    let pipe = || descriptor::identity(&self.sim.devices.kernel, fd).1;
                    let bytes = || buffers::gather(&buffers::message(parts, count))[..length].to_vec();
                    self.sim.programs.commands.reads_pipe(self.sim.scheduler.me().command, pipe, bytes);
                }
                if result == Ok(0) && self.sim.programs.are_in_use() {
                    self.sim.programs.drained_pipes.insert(descriptor::identity(&self.sim.devices.kernel, fd).1);
                }
                let result = self.sim.delivered(answer(result.map(|length| length as isize)));
                return self.sim.polled(result);
            }
            _ if self.is_blocking(0) => _ = self.await_events(libc::POLLIN),
            _ => {}
        }
        self.sim.delivered(libc::readv(fd, parts, count))
    }

    /// # Safety
    /// The arguments are valid for `writev`.
    unsafe fn write(&mut self, parts: *const iovec, count: i32) -> isize {
        let (Sim { scheduler, devices, output, programs, .. }, number) = (&mut *self.sim, self.fd);
        let bytes = || buffers::gather(&buffers::message(parts, count));
        if number == libc::STDERR_FILENO {
            programs.commands.prints_error(bytes);
        }
        if programs.is_test_output(number) {
            return output.print(scheduler, devices, number, &bytes());
        }
        // The parent may never show the panic of its child, so the report needs a copy.
        if number == libc::STDERR_FILENO && output.is_part_of_panic(scheduler, &bytes()) {
            output.print(scheduler, devices, programs.all[TEST].surroundings.streams[2], &bytes());
        }
        self.fd = programs.stream(number);
        let fd = self.fd;
        if let Some(Object::Counter(counter)) = self.sim.devices.kernel.object(fd) {
            return self.write_counter(counter, &buffers::gather(&buffers::message(parts, count)));
        }
        match self.file_type() {
            libc::S_IFSOCK => return Transfer::begin(self.sim, fd, 0).send(&buffers::message(parts, count)),
            libc::S_IFREG => {
                let written = self.write_parts(&buffers::message(parts, count), None, 0);
                return self.sim.outside.delivered_rechecking(
                    self.sim.scheduler,
                    &mut self.sim.devices.kernel,
                    written,
                );
            }
            libc::S_IFIFO => {
                // A program's print is no step either, so that a trace survives an added log line.
                if fd == number {
                    before_pipe_use(self.sim, fd, true);
                } else {
                    touch_pipe(self.sim, fd, true);
                }
                // A real child at the other end may exit before this write.
                self.sim.devices.children.may_race_with_child(self.sim.scheduler);
                let bytes = bytes();
                let write = |rest: &[u8]| at_once(fd, || libc::write(fd, rest.as_ptr().cast(), rest.len()));
                let result = self.write_all(0, bytes.len(), |_, written| write(&bytes[written..]));
                if result == Err(libc::EPIPE) && self.sim.programs.child().is_some() {
                    signals::raise(self.sim, libc::SIGPIPE);
                }
                return self.sim.delivered(answer(result));
            }
            // Discarded output makes no descriptor ready, so incidents can still be forked from a copy of the started cluster.
            libc::S_IFCHR if descriptor::status(fd).st_rdev == libc::makedev(1, 3) => {
                return libc::writev(fd, parts, count);
            }
            _ => {}
        }
        self.sim.delivered(libc::writev(fd, parts, count))
    }

    /// `sendfile` to a socket or a pipe is a read and a write, since the real call could block.
    ///
    /// # Safety
    /// `offset` is null, or can be read and written.
    unsafe fn send_file(&mut self, from: i32, offset: *mut i64, length: usize) -> isize {
        let fd = self.fd;
        if self.file_type() == libc::S_IFREG {
            let send = |length| sendfile64::real(fd, from, offset, length);
            return self.copy_to_file(std::ptr::null_mut(), (from, offset), length, send);
        }
        let start = offset.as_ref().copied().unwrap_or_else(|| descriptor::position(&self.sim.devices.kernel, from));
        if start < 0 {
            return fail(libc::EINVAL);
        }
        self.sim.before_file_use(Use::Read, || descriptor_path(from));
        let mut bytes = vec![0_u8; length.min(SENDFILE_BYTES_MAX)];
        let read = libc::pread64(from, bytes.as_mut_ptr().cast(), bytes.len(), start);
        let sent = if read > 0 { self.write(&buffers::part(bytes.as_ptr().cast(), read as usize), 1) } else { read };
        match offset.as_mut() {
            _ if sent <= 0 => {}
            Some(offset) => *offset += sent as i64,
            None => {
                let offset = libc::lseek64(from, sent as i64, libc::SEEK_CUR);
                self.sim.devices.kernel.table().set_offset(from, offset.try_into().ok());
            }
        }
        sent
    }
}

wrap! {
    @kernel

    fn read(sim, fd: i32, buffer: *mut c_void, length: usize) -> isize {
        Descriptor { sim, fd }.read(&buffers::part(buffer, length), 1)
    }

    fn readv(sim, fd: i32, parts: *const iovec, count: i32) -> isize {
        Descriptor { sim, fd }.read(parts, count)
    }

    fn recv(sim, fd: i32, buffer: *mut c_void, length: usize, flags: i32) -> isize {
        Transfer::begin(sim, fd, flags).receive(&mut buffers::message(&buffers::part(buffer, length), 1))
    }

    fn recvfrom(sim, fd: i32, buffer: *mut c_void, length: usize, flags: i32, from: *mut sockaddr, size: *mut u32) -> isize {
        let part = buffers::part(buffer, length);
        let mut message = buffers::message(&raw const part, 1);
        (message.msg_name, message.msg_namelen) = (from.cast(), size.as_ref().copied().unwrap_or(0));
        let result = Transfer::begin(sim, fd, flags).receive(&mut message);
        if !size.is_null() {
            *size = message.msg_namelen;
        }
        result
    }

    fn recvmsg(sim, fd: i32, message: *mut msghdr, flags: i32) -> isize {
        Transfer::begin(sim, fd, flags).receive(&mut *message)
    }

    fn recvmmsg(sim, fd: i32, messages: *mut libc::mmsghdr, count: u32, flags: i32, time: *mut libc::timespec) -> i32 {
        for got in 0..count as usize {
            let at_once = if got > 0 && flags & libc::MSG_WAITFORONE != 0 { libc::MSG_DONTWAIT } else { 0 };
            let message = &mut *messages.add(got);
            let length = Transfer::begin(sim, fd, flags & !libc::MSG_WAITFORONE | at_once).receive(&mut message.msg_hdr);
            let Ok(length) = u32::try_from(length) else { return if got == 0 { -1 } else { got as i32 } };
            message.msg_len = length;
        }
        count as i32
    }

    fn write(sim, fd: i32, buffer: *const c_void, length: usize) -> isize {
        Descriptor { sim, fd }.write(&buffers::part(buffer, length), 1)
    }

    fn writev(sim, fd: i32, parts: *const iovec, count: i32) -> isize {
        Descriptor { sim, fd }.write(parts, count)
    }

    fn sendfile(sim, to: i32, from: i32, offset: *mut i64, length: usize) -> isize {
        Descriptor { sim, fd: to }.send_file(from, offset, length)
    }

    fn sendfile64(sim, to: i32, from: i32, offset: *mut i64, length: usize) -> isize {
        Descriptor { sim, fd: to }.send_file(from, offset, length)
    }

    fn send(sim, fd: i32, buffer: *const c_void, length: usize, flags: i32) -> isize {
        Transfer::begin(sim, fd, flags).send(&buffers::message(&buffers::part(buffer, length), 1))
    }

    fn sendto(sim, fd: i32, buffer: *const c_void, length: usize, flags: i32, to: *const sockaddr, size: u32) -> isize {
        let part = buffers::part(buffer, length);
        let mut message = buffers::message(&raw const part, 1);
        (message.msg_name, message.msg_namelen) = (to.cast_mut().cast(), size);
        Transfer::begin(sim, fd, flags).send(&message)
    } else {
        confined::check_address(to, size);
    }

    fn sendmsg(sim, fd: i32, message: *const msghdr, flags: i32) -> isize {
        Transfer::begin(sim, fd, flags).send(&*message)
    } else {
        confined::check_message(&*message);
    }

    fn sendmmsg(sim, fd: i32, messages: *mut libc::mmsghdr, count: u32, flags: i32) -> i32 {
        for sent in 0..count as usize {
            let message = &mut *messages.add(sent);
            let Ok(length) = u32::try_from(Transfer::begin(sim, fd, flags).send(&message.msg_hdr)) else { return if sent == 0 { -1 } else { sent as i32 } };
            message.msg_len = length;
        }
        count as i32
    } else {
        (0..count as usize).for_each(|index| confined::check_message(&(*messages.add(index)).msg_hdr));
    }
}
