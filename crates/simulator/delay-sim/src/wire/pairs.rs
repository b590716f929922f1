//! What a test shares with the other tests of its binary, and how two tests run in one process.
//!
//! The default schedule of a test reports its *footprint*: the things that it uses and that libtest's other threads could use too. If
//! another test changes one of those things, that test becomes a *partner*, and the two run as a [`Pair`].

use super::code::Site;
use crate::{
    scenario::Text,
    text::{named, record},
};

/// The name of the thread that runs the partner's function. The names of its tasks and threads begin in the same way.
pub const PARTNER: &str = "other test/main";

/// Stands for the id of the process in the name of a path.
pub const PROCESS_ID: &str = "$PID";

/// The extension of the file beside the map that names statics: a line `START NAME` for each, in the order of addresses. A line
/// without a name ends the static before it.
pub const STATICS_EXTENSION: &str = "statics";

/// In that file, this precedes the name of a static that belongs to a dependency.
pub const FOREIGN_MARK: &str = "*";

/// In that file, the name of the lock under which std reads and changes the environment.
pub const ENVIRONMENT_LOCK: &str = "(environment)";

named! {
    /// A kind of thing that the tests of one process share.
    SharedKind {
        Variable = "variable",
        Port = "port",
        Path = "path",
        /// The current directory.
        Directory = "directory",
        /// The numbers of descriptors. A test changes those when it opens a file or a socket.
        Descriptors = "descriptors",
        /// A static of the workspace.
        Static = "static",
        /// A static of a dependency.
        ForeignStatic = "foreign-static",
        /// The entry of one log line in `tracing`'s cache of call sites. Each test that comes to the line may change that entry.
        CallSite = "call-site",
        /// A static that configures logging for the whole process, such as the maximum level or the global subscriber.
        Logger = "logger",
    }
}

named! {
    /// What a test does to a shared thing.
    Usage {
        Reads = "reads",
        /// The test runs the initialiser of a static such as a `LazyLock`.
        Initialises = "initialises",
        Changes = "changes",
    }
}

record! {
    /// The first time that a test has used a shared thing in one way at one place.
    SharedUse '\t' {
        kind: SharedKind,
        /// Empty if there is only one thing of this kind.
        name: Text,
        usage: Usage,
        site: Site,
        /// The virtual time.
        milliseconds: u32,
    }
}

impl SharedUse {
    /// How likely the change in this use is to disturb another test. The most likely kinds have 0.
    pub fn rank(&self) -> u32 {
        match self.kind {
            SharedKind::Logger => 3,
            _ if self.usage == Usage::Initialises => 3,
            SharedKind::ForeignStatic => 2,
            SharedKind::Static | SharedKind::CallSite => 1,
            _ => 0,
        }
    }
}

named! {
    /// When a test starts, relative to its partner.
    Start {
        /// The partner has ended by then.
        InTurn = "in-turn",
        First = "first",
        Second = "second",
    }
}

record! {
    /// The partner of a test, and how the two begin. Only a failure of the test itself counts.
    Pair ',' {
        start: Start,
        /// The milliseconds by which the later test of the two starts after the earlier one.
        gap: u32,
        /// libtest's name of the partner.
        partner: String,
    }
}
