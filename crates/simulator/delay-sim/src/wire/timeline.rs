//! The *timeline* of a narrated execution (`schedule.rs`): what its hosts have sent and written, and the faults that they have met.

use super::code::Site;
use crate::{
    scenario::Text,
    text::{named, record},
};

named! {
    /// What an [`Activity`] is.
    #[derive(Default)]
    Act {
        /// A datagram, or the bytes of one write to a connection.
        #[default]
        Send = "send",
        /// The receiver has read the last byte of a message.
        Receive = "receive",
        Close = "close",
        /// A connection fails, or gets no answer. The text goes before the name of the peer.
        Failure = "failure",
        /// A write to the file that the text names.
        Write = "write",
        /// Any other change of a file or a directory. The text is a sentence without its subject.
        Change = "change",
        /// The text names the file. It is empty if all files are synced.
        Sync = "sync",
        /// A crash or a failed sync loses the change that the text names.
        Loss = "loss",
        /// One write to stdout or stderr.
        Print = "print",
        /// An event of `log` or `tracing`. The text is its level, its target and its place, with spaces between them.
        Log = "log",
        /// A call of `observe`, with the name and the value as its bytes.
        Observe = "observe",
        /// A client begins or ends a call. The bytes are a sentence without its subject.
        Call = "call",
        /// A timer fires.
        Timer = "timer",
        Start = "start",
        /// The test calls `explore_from_here`.
        Explore = "explore",
        /// The test calls `end_faults`.
        EndFaults = "end-faults",
        /// An event of the kind `Crash`, `Outage` or `Recovery` has a whole sentence as its text.
        Crash = "crash",
        Outage = "outage",
        Recovery = "recovery",
        /// A delay, or a fault that strikes one call. The text is a sentence without its subject.
        Deviation = "deviation",
        Panic = "panic",
    }
}

named! {
    /// What has become of a message, or of a change on the disk, by the end of the execution.
    #[derive(Default)]
    Fate {
        #[default]
        Pending = "pending",
        Arrived = "arrived",
        Lost = "lost",
        /// The call that was to send it has returned an error.
        Unsent = "unsent",
    }
}

record! {
    /// One entry of the timeline. Times are virtual milliseconds, and hosts are indices of [`Fact::Hosts`](super::Fact::Hosts).
    #[derive(Default)]
    Activity '\t' {
        act: Act,
        step: u32,
        time: u64,
        host: usize,
        /// The same as `host` if no other host is involved.
        peer: usize,
        /// The port to which a message goes.
        port: u16,
        /// The same number at both ends of a connection; or 0.
        connection: usize,
        fate: Fate,
        /// A partition or the test has held the message back.
        is_held: bool,
        /// The message is held back because TCP has to retransmit it, or an earlier one.
        needs_retransmission: bool,
        arrival: u64,
        /// The index of the send that is received. For a panic, the position of its message in the output. For a write, its offset.
        source: usize,
        site: Site,
        /// As in an [`Event`](super::Event).
        stack: u32,
        /// The number of bytes that are sent, written or printed, and the first of those bytes.
        length: usize,
        bytes: Text,
        text: Text,
    }
}

impl Activity {
    /// Whether the program has written it for people to read.
    pub fn is_statement(&self) -> bool {
        matches!(self.act, Act::Print | Act::Log | Act::Observe | Act::Call)
    }

    /// Whether it is a fault, or another departure from the usual schedule.
    pub fn is_disruption(&self) -> bool {
        matches!(self.act, Act::Crash | Act::Outage | Act::Deviation)
    }
}
