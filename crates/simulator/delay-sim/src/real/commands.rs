//! Follows the commands of a test (`wire/commands.rs`), and reports those that may have changed files. `turns/trial.rs` tries one.

use super::{
    driver,
    guard::{
        self,
        journals::{self, CHANGES_OTHER_FILES},
    },
};
use crate::{
    kernel::descriptors::Inode,
    scenario::Text,
    wire::{Command, Reply, Trouble},
};

/// A trial puts the whole input into a pipe before the command starts, and by default Linux lets a pipe hold no more than this.
const INPUT_BYTES_MAX: usize = 1 << 20;

/// A report shows only the first lines of an error.
const ERROR_BYTES_MAX: usize = 1_024;

pub(crate) const DOES_NOT_END: &str = "it does not end by itself";

/// A command that has begun and not ended.
pub(crate) struct Followed {
    pub(crate) command: Command,
    /// `None` for a closure.
    pub(crate) program: Option<usize>,
    /// The pipe on its standard input, and what has been read from that.
    pub(crate) pipe: Option<Inode>,
    pub(crate) input: Vec<u8>,
}

/// How far a trial has got.
pub(crate) struct Progress {
    pub(crate) is_of_closure: bool,
    pub(crate) trouble: Trouble,
    /// As in [`Runs`](crate::wire::Runs).
    pub(crate) stop: u32,
    /// The first of two runs in turn is under way, so it can be killed or find the disk full.
    pub(crate) is_in_first_run: bool,
    /// The programs from this number on belong to the trial.
    pub(crate) first_program: usize,
    pub(crate) error: Vec<u8>,
}

#[derive(Default)]
pub(crate) struct Commands {
    /// How many commands the test has begun.
    pub(crate) count: u32,
    /// Only an execution that reports its commands follows them.
    pub(crate) followed: Vec<Followed>,
    pub(crate) trial: Option<Progress>,
}

impl Commands {
    /// Notes that the command which `is_meant` must not be tried, unless it has another obstacle already.
    pub(crate) fn hinder(&mut self, is_meant: impl Fn(&Followed) -> bool, why: &str) {
        if let Some(it) = self.followed.iter_mut().find(|it| is_meant(it) && it.command.obstacle.0.is_empty()) {
            why.clone_into(&mut it.command.obstacle.0);
        }
    }

    /// A process of a `command` has read some `bytes` from a `pipe`.
    pub(crate) fn reads_pipe(&mut self, command: u32, pipe: impl Fn() -> Inode, bytes: impl FnOnce() -> Vec<u8>) {
        let is_reader = |it: &&mut Followed| it.command.number == command && it.pipe == Some(pipe());
        if let Some(it) = self.followed.iter_mut().find(is_reader).filter(|it| it.input.len() <= INPUT_BYTES_MAX) {
            it.input.extend(bytes());
        }
    }

    /// The running process prints some `bytes` to its standard error.
    pub(crate) fn prints_error(&mut self, bytes: impl FnOnce() -> Vec<u8>) {
        if let Some(Progress { error, .. }) = &mut self.trial {
            error.extend(bytes().into_iter().take(ERROR_BYTES_MAX - error.len()));
        }
    }

    /// The command that `is_meant` has ended with a `status`. A closure is always reported, since the user has asked for its trial.
    pub(crate) fn end(&mut self, is_meant: impl Fn(&Followed) -> bool, status: i32) {
        for Followed { mut command, input, .. } in self.followed.extract_if(.., |it| is_meant(it)) {
            let journal = journals::take(command.number);
            if journal.has_other_changes {
                CHANGES_OTHER_FILES.clone_into(&mut command.obstacle.0);
            } else if input.len() > INPUT_BYTES_MAX {
                "it reads more than 1 MiB of input".clone_into(&mut command.obstacle.0);
            }
            if command.is_closure() || journal.has_other_changes || guard::exempt(|| journal.may_have_lasting_change())
            {
                driver::send(&Reply::Command(Command { status, input: Text::of_bytes(&input), ..command }));
            }
        }
    }

    /// The test exits, and leaves these commands running.
    pub(crate) fn end_all(&mut self) {
        for it in &mut self.followed {
            DOES_NOT_END.clone_into(&mut it.command.obstacle.0);
        }
        self.end(|_| true, 0);
    }
}
