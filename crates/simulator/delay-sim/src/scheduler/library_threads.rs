//! Decides whether a background thread of a dependency stops when the node that has started it crashes.
//!
//! A real node has its own copy of a library's global thread, such as a timer thread or a pool. Nodes in one process share a single
//! copy, which the first node happens to start. The crash of that node must not stop the thread for the others. Nothing marks a
//! thread as global, so the simulator goes by what the thread does:
//!
//! - A thread that wakes another node, or is woken by another node, is global. The thread moves to the test's host.
//! - A thread that uses a socket belongs to its node.
//! - Any other library thread outlives the crash. The thread stops at its next call on a file or a socket, unless it has turned out
//!   to be global by then.

use super::Scheduler;
use crate::wire::Fact;

/// What the crash of a node does to a process.
#[derive(Clone, Copy, PartialEq, Eq, Default)]
pub(crate) enum Tie {
    /// The process stops with its host.
    #[default]
    Host,
    /// A library has started this thread, which may be global.
    Library,
    /// Such a thread, or one of its children, after the crash of its node.
    Orphan,
}

/// Moves the library threads of `host` to the test's host, because `host` is about to stop.
pub(crate) fn orphan(scheduler: &mut Scheduler, host: usize) {
    for thread in scheduler.processes.iter_mut().filter(|it| it.host == host && it.tie == Tie::Library && !it.has_ended)
    {
        (thread.host, thread.tie) = (0, Tie::Orphan);
        scheduler.facts.learn(Fact::OutlivesNode);
    }
}

/// One of a `pair` of processes wakes the other.
#[inline]
pub(super) fn meet(scheduler: &mut Scheduler, pair: [usize; 2]) {
    for [thread, other] in [pair, [pair[1], pair[0]]] {
        let (other_host, thread) = (scheduler.processes[other].host, &mut scheduler.processes[thread]);
        if thread.tie != Tie::Host && other_host != 0 && other_host != thread.host {
            (thread.host, thread.tie) = (0, Tie::Host);
            scheduler.facts.learn(Fact::OutlivesNode);
        }
    }
}
