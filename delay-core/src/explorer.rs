//! The [`Explorer`] trait: a deterministic scheduler that decides which process (task) runs next by default.
//!
//! A search deviates from that order by *delays*: each delay skips the process that the explorer names, and the search bounds their
//! number. The engine orders everything else: the ready ops of a process by canonical name, and the messages of an op by
//! arrival. The type that implements [`Explorer`] is the explorer's whole state. The search clones that value into its stack and
//! frontier, so whatever decides the order must be part of the value, a random generator included.
//!
//! Source: Desai, Qadeer, Seshia, "Systematic testing of asynchronous reactive systems", FSE'15, sections 3 and 5. The trait is the
//! paper's delaying explorer (D, Next, Step, Delay, d0), with the interface of its Figure 8.

use crate::ids::Process;
use std::hash::Hash;

/// What happened in the execution, as told to [`Explorer::step`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Event {
    /// A process was spawned. Told through [`Explorer::start`].
    Start(Process),
    /// A process ended. Told through [`Explorer::finish`]; it was disabled before.
    Finish(Process),
    /// A process that could not run can run now. `by` is the process whose step made it so: a sender, a spawner.
    Enabled {
        /// The process that can run now.
        process: Process,
        /// The process whose step made it so.
        by: Process,
    },
    /// A process that could run cannot run any more.
    Blocked(Process),
    /// A message was sent, whether or not it enabled its receiver.
    Sent {
        /// The sender.
        from: Process,
        /// The process that receives from the mailbox the message went to.
        to: Process,
    },
    /// The program called `delay::task::Id::rank` or the like: the `Step` callback of the paper.
    Call {
        /// The process the call is about.
        process: Process,
        /// What the program said.
        value: u32,
    },
}

/// A delaying explorer.
///
/// A *process* is a task or a thread, and it is *enabled* while it can run. An explorer has to follow two rules, which
/// [`check_soundness`](crate::soundness::check) tests. [`Explorer::next`] returns an enabled process whenever there is one.
/// Repeated calls of [`Explorer::delay`] bring up every enabled process, each once before the first comes up again.
///
/// ```
/// # mod delay { pub mod explorer { pub use delay_core::{explorer::*, ids::Process}; } }
/// use delay::explorer::{Event, Explorer, Process};
///
/// /// Always the enabled process that was spawned last.
/// #[derive(Clone, Hash, Debug, Default)]
/// struct YoungestFirst {
///     enabled: Vec<Process>,
/// }
///
/// impl Explorer for YoungestFirst {
///     fn step(&mut self, event: Event) {
///         match event {
///             Event::Enabled { process, .. } => {
///                 self.enabled.push(process);
///                 self.enabled.sort();
///             }
///             Event::Blocked(process) => self.enabled.retain(|p| *p != process),
///             _ => {}
///         }
///     }
///     fn next(&self) -> Process {
///         self.enabled[self.enabled.len() - 1]
///     }
///     fn delay(&mut self) {
///         self.enabled.rotate_right(1);
///     }
/// }
/// ```
pub trait Explorer: Clone + Hash + Send + Sync + 'static {
    /// Whether the explorer uses [`Event::Sent`]. With `false`, executions are faster because they need not record that event. The
    /// explorer may still receive it and has to ignore it, which [`check_soundness`](crate::soundness::check) tests.
    const HEARS_SENT: bool = true;

    /// A process was created. It is told as enabled by [`Explorer::step`] once it can run.
    fn start(&mut self, _process: Process) {}
    /// A process has ended.
    fn finish(&mut self, _process: Process) {}
    /// Something the order may depend on happened.
    fn step(&mut self, event: Event);
    /// The process to run now. Only called while a process is enabled.
    fn next(&self) -> Process;
    /// Turns to another enabled process, at the cost of one delay.
    fn delay(&mut self);
    /// Return [`Process::FAULTS`] to inject a fault before any process runs, or [`Process::CLOCK`] to fire a timer first. With
    /// `None`, faults and timers come after all enabled processes.
    fn environment(&self) -> Option<Process> {
        None
    }
}

/// Passes the events of one step on.
#[inline]
pub fn tell<E: Explorer>(explorer: &mut E, events: &[Event]) {
    for event in events {
        match *event {
            Event::Start(process) => explorer.start(process),
            Event::Finish(process) => explorer.finish(process),
            Event::Enabled { .. } | Event::Blocked(_) | Event::Sent { .. } | Event::Call { .. } => {
                explorer.step(*event);
            }
        }
    }
}
