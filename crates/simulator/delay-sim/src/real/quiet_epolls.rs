//! Saves most of the system calls that ask whether a real descriptor is ready.
//!
//! Each runtime waits in an epoll, which watches simulated sockets and a few real descriptors, such as the one for signals. Traffic
//! on a simulated socket cannot make a real descriptor ready. So an incident remembers which epolls have had no real event, until
//! the program uses a real descriptor.
//!
//! A real descriptor can also become ready in ways that the simulator does not see, as inotify does. So once the program has used
//! any real descriptor other than a file, the real kernel is asked again after each call on a file, and whenever all processes wait.

use super::descriptor::{has_real_events, is_ready, simulated_events_of};
use crate::{history::table::Table, kernel::Kernel, scheduler::Scheduler};
use libc::pollfd;

#[derive(Default)]
pub(crate) struct QuietEpolls {
    /// By descriptor: the events for which the real kernel had nothing to report.
    asked: Table<u32, i16>,
    /// The program has used a real descriptor that can have events.
    has_real_use: bool,
    /// A placeholder of an epoll watches a real socket, which cannot become ready before the first such use.
    pub(crate) has_unreal_watch: bool,
}

impl QuietEpolls {
    pub(crate) fn clear(&mut self) {
        self.asked.clear();
    }

    pub(crate) fn note_real_use(&mut self) {
        self.has_real_use = true;
    }

    pub(crate) fn has_real_use(&self) -> bool {
        self.has_real_use
    }

    pub(crate) fn clear_if_in_use(&mut self) {
        if self.has_real_use {
            self.clear();
        }
    }

    pub(crate) fn contains(&self, fd: i32, events: i16) -> bool {
        self.asked.get(&fd.cast_unsigned()) == Some(&events)
    }

    /// Whether the real kernel has no event for any of `fds`. This takes at most one system call.
    pub(super) fn are_quiet<'a>(
        &mut self,
        scheduler: &Scheduler,
        kernel: &Kernel,
        fds: impl Iterator<Item = &'a (i32, i16)>,
    ) -> bool {
        let unknown = fds.filter(|(fd, events)| has_real_events(kernel, *fd) && !self.contains(*fd, *events));
        let mut asked: Vec<_> = unknown.map(|&(fd, events)| pollfd { fd, events, revents: 0 }).collect();
        if asked.is_empty() {
            return true;
        }
        // SAFETY: it gets as many entries as there are.
        let ready = unsafe { libc::poll(asked.as_mut_ptr(), asked.len() as libc::nfds_t, 0) };
        if ready >= 0 && scheduler.is_incident {
            let quiet = asked.iter().filter(|it| it.revents == 0 && kernel.object(it.fd).is_some());
            self.asked.extend(quiet.map(|it| (it.fd.cast_unsigned(), it.events)));
        }
        ready == 0
    }

    /// Whether one of `fds` has one of its events, in either kernel.
    pub(crate) fn is_any_ready(&self, kernel: &Kernel, fds: &[(i32, i16)]) -> bool {
        fds.iter().any(|&(fd, events)| {
            if self.contains(fd, events) {
                simulated_events_of(kernel, fd, events) != 0
            } else {
                is_ready(kernel, fd, events)
            }
        })
    }
}
