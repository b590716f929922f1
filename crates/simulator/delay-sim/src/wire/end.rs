//! Why an execution has ended.

use crate::text::named;

/// How many threads a program may keep at once. Each takes a thread of the real kernel, until it has ended and is joined or detached.
pub const THREADS_MAX: usize = 4_000;

named! {
    /// Why an execution has ended. If it reports several ends, the one that comes last in this list counts.
    #[derive(Default)]
    End {
        /// The program has exited or has died, as the status of its process shows. The simulator also exits once the rest of the
        /// program cannot change the result.
        #[default]
        Exit = "exit",
        /// The execution has reached its limit on steps.
        Cut = "cut",
        Deadlock = "deadlock",
        /// The program has used freed memory, or has freed a block twice. The text is the [`Culprit`](super::Culprit).
        FreedMemory = "freed-memory",
        /// The program connects to an allowed address that is not open yet. The text is that address.
        WantsServer = "wants-server",
        /// The program starts a child process, which may be meant to use a port that is free only in the simulation.
        WantsRealPorts = "wants-real-ports",
        /// A simulated program needs something that only a real process has. The text says what, and names the program.
        WantsRealChildren = "wants-real-children",
        /// The program listens beside a real child process, and another process has that port. The text says which port.
        PortIsTaken = "port-is-taken",
        /// An allowed address has refused the connection. The text is that address.
        ServerRefuses = "server-refuses",
        /// Connecting to a server that the user has named fails with an error other than a refusal. The text is the address
        /// and the error.
        ServerIsDown = "server-is-down",
        /// A real child needs a directory to be [released](crate::places). The text is that directory, from
        /// [`encode_path`](crate::places::encode_path).
        WantsRelease = "wants-release",
        /// A real child would start an executable at a path where only the view has the present build. The text is that path, encoded
        /// in the same way.
        WantsBuildPaths = "wants-build-paths",
        /// A call would change something that the view lacks. The text is the [`Wanted`](crate::places::view::Wanted).
        WantsCopy = "wants-copy",
        /// The program keeps more than [`THREADS_MAX`] threads. The text is the [`Site`](super::Site) that starts one more.
        TooManyThreads = "too-many-threads",
        OutOfMemory = "out-of-memory",
        /// The execution has reached its limit on real time.
        TimedOut = "timed-out",
        /// The program does something that cannot be simulated. The text says what.
        Unsupported = "unsupported",
        /// Going on would endanger the user's files. The text says how.
        EndangersFiles = "endangers-files",
    }
}

impl End {
    /// Whether the end comes from the program's own behaviour, and so can be a pass or a failure. Any other end comes from a limit of
    /// the machine, or from something that cargo-delay has to provide or cannot allow.
    pub fn is_programs_own(self) -> bool {
        self <= Self::FreedMemory
    }
}
