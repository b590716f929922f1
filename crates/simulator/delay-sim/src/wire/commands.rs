//! The types for *trials*, in which a command of a test is interrupted or runs beside a copy of itself.
//!
//! A *command* is a simulated program that the test starts, or a closure that it passes to `delay_testkit::check_command`. The default
//! schedule reports each [`Command`] that may have changed files. A schedule with a [`Trial`] runs the test up to one of those, runs only
//! that command twice, and reports the [`Runs`] and each [`ChangedFile`].

use crate::{
    scenario::Text,
    text::{named, record},
};

named! {
    /// How the two runs of a trial follow each other.
    Order {
        /// The second run begins when the first has ended. A deviation may kill the first run, or fill the disk during it.
        InTurn = "in-turn",
        /// Both runs begin at once.
        Together = "together",
    }
}

record! {
    /// The part of a schedule's settings that asks for a trial. Traces hold its text.
    #[derive(Copy)]
    Trial ':' {
        /// The number of the command, from 1.
        command: u32,
        order: Order,
        /// Each number gives the runs other process ids, random numbers, times and orders of threads, without changing what the test has done before.
        variant: u32,
    }
}

record! {
    /// A command of the test.
    #[derive(Default)]
    Command '\t' {
        /// From 1, in the order in which the test starts its commands.
        number: u32,
        /// The last step before its start.
        step: u32,
        /// The name of the binary and the arguments, with a zero byte between them. This is empty for a closure.
        words: Text,
        /// As from `waitpid`.
        status: i32,
        /// Why the command must not be tried, as a clause. This is empty if it may be.
        obstacle: Text,
        /// The bytes that it has read from a pipe on its standard input. They may hold secrets, so no report shows them.
        input: Text,
    }
}

impl Command {
    pub fn is_closure(&self) -> bool {
        self.words.0.is_empty()
    }

    /// How a sentence names the command.
    pub fn name(&self) -> String {
        let binary = self.words.0.split_terminator('\0').next();
        binary.map_or_else(|| "the closure".to_owned(), |binary| format!("`{binary}`"))
    }
}

named! {
    /// What has happened to the first run of a trial.
    Trouble {
        None = "none",
        Kill = "kill",
        FullDisk = "full-disk",
        Copy = "copy",
    }
}

record! {
    /// How the two runs of a trial have ended.
    Runs '\t' {
        trouble: Trouble,
        /// The place in the workspace's code at which the first run was killed or has found the disk full, or 0.
        stop: u32,
        /// The statuses, as from `waitpid`, or [`Runs::NO_END`].
        first: i32,
        second: i32,
        /// The beginning of what the second run, or either of two copies, has printed to its standard error.
        error: Text,
    }
}

impl Runs {
    /// The status of a run that had not ended after [`Self::MINUTES_MAX`] of virtual time.
    pub const NO_END: i32 = -1;
    pub const MINUTES_MAX: u64 = 10;
}

named! {
    /// What a path leads to.
    #[derive(Default)]
    FileKind {
        #[default]
        Missing = "missing",
        File = "file",
        Directory = "directory",
        Link = "link",
        /// A socket, a pipe or a device.
        Special = "special",
    }
}

record! {
    /// The state of a path at one moment. Times and permissions are left out.
    #[derive(Default)]
    Contents '\x1f' {
        kind: FileKind,
        /// The number of bytes in a file or in the target of a link, and a hash of those bytes.
        length: u64,
        digest: u64,
        /// The beginning of a text file in `TMPDIR` or `CARGO_TARGET_TMPDIR`. This is empty for any other file, which may be the user's.
        text: Text,
    }
}

impl Contents {
    pub fn is_same(&self, other: &Self) -> bool {
        (self.kind, self.length, self.digest) == (other.kind, other.length, other.digest)
    }

    pub fn is_empty_file(&self) -> bool {
        self.kind == FileKind::File && self.length == 0
    }
}

record! {
    /// Where the workspace's code has changed a file.
    #[derive(Copy, Default)]
    Change ':' {
        site: u32,
        is_rename: bool,
        /// For a rename, the call that has led to the site, or else 0. A rename cannot be half done, so it is often part of a correct
        /// helper that many callers share.
        caller: u32,
    }
}

record! {
    /// A path that a run of a trial has changed, or has opened for writing.
    #[derive(Default)]
    ChangedFile '\t' {
        /// A hash of the path that is the same in all executions of the test.
        key: u64,
        /// The path as a report shows it.
        name: Text,
        /// How many other paths were changed before this one.
        rank: u32,
        /// The first call that has created, truncated, moved or removed the file, or else has opened it.
        change: Change,
        is_only_appended: bool,
        before: Contents,
        /// After the first run, or after both if they run together.
        halfway: Contents,
        after: Contents,
    }
}
