//! A copy of this process, with statics of its own.

use super::alarm;
use rustix::process::{Pid, Signal, WaitOptions, kill_process, set_parent_process_death_signal, waitpid};
use std::{
    io::{Read, Write},
    net::Shutdown,
    os::unix::net::UnixStream,
    panic::{AssertUnwindSafe, catch_unwind},
    thread,
};

/// A copy that does one piece of work. It ends with this value, or with the thread that has made it.
pub struct Fork {
    id: Pid,
    socket: UnixStream,
}

impl Fork {
    /// Has a copy run `work`, and call `stop` beside that when it is asked to. None if the system refuses.
    ///
    /// The copy has none of the other threads. If it needs one, or a lock that one held, it never answers.
    ///
    /// # Safety
    /// `work` and `stop` use no memory that another thread may be changing now, unless a lock protects that memory.
    #[expect(clippy::disallowed_methods, reason = "the copy ends with these threads")]
    pub unsafe fn start(work: &(dyn Fn() -> Vec<u8> + Sync), stop: &(dyn Fn() + Sync)) -> Option<Self> {
        let ((socket, theirs), mut alarms) = (UnixStream::pair().ok()?, alarm::all());
        // SAFETY: glibc keeps its allocator and its threads usable in the copy, which never returns from this function.
        let id = unsafe { libc::fork() };
        if id != 0 {
            return Pid::from_raw(id.max(0)).map(|id| Self { id, socket });
        }
        *alarms = alarm::Alarms::default();
        drop((alarms, socket));
        _ = set_parent_process_death_signal(Some(Signal::KILL));
        // The seats of this thread have lost their lenders, so the work needs a new one.
        _ = catch_unwind(AssertUnwindSafe(|| {
            thread::scope(|scope| {
                scope.spawn(|| (&theirs).write_all(&work()).and_then(|()| theirs.shutdown(Shutdown::Both)));
                _ = (&theirs).read_to_end(&mut Vec::new());
                stop();
            });
        }));
        // SAFETY: it has no preconditions. Buffers and destructors are the original's to flush and run.
        unsafe { libc::_exit(0) }
    }

    /// Asks it to stop.
    pub fn stop(&self) {
        _ = self.socket.shutdown(Shutdown::Write);
    }

    /// Waits for what its work returns. That is cut short if it has crashed or was given up.
    pub fn answer(&self) -> Vec<u8> {
        let mut bytes = Vec::new();
        _ = (&self.socket).read_to_end(&mut bytes);
        bytes
    }

    /// Ends the wait for its answer.
    pub fn give_up(&self) {
        _ = self.socket.shutdown(Shutdown::Both);
    }
}

impl Drop for Fork {
    fn drop(&mut self) {
        _ = kill_process(self.id, Signal::KILL);
        _ = waitpid(Some(self.id), WaitOptions::empty());
    }
}
