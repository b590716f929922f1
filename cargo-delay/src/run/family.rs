//! A process and all that it has started, as Linux's `/proc` shows them. On other systems they have no memory and no debugger.
//!
//! Not every kernel lists the children of a process, so this asks each process for its parent, once.
//!
//! Invariant: an id is forgotten at the first look that misses it, so the process that gets it next is not taken for a member.

use delay_formats::memory;
use delay_sim::procfs;
use std::{
    collections::BTreeSet,
    process::{Command, Stdio},
    time::{Duration, Instant},
};

const LOOK_EVERY: Duration = Duration::from_millis(40);

/// What the last look has seen.
#[derive(Debug)]
pub(crate) struct Family {
    members: BTreeSet<u32>,
    /// Every process of the system.
    known: BTreeSet<u32>,
    looked: Instant,
    resident: u64,
}

impl Family {
    /// That of a child which has not been waited for.
    pub(crate) fn of(child: u32) -> Self {
        Self { members: [child].into(), known: [child].into(), looked: Instant::now(), resident: 0 }
    }

    /// The resident bytes of all members, a moment ago.
    pub(crate) fn resident(&mut self) -> u64 {
        if self.looked.elapsed() >= LOOK_EVERY {
            // A new process counts from the next look on: until it executes its program, it shows its parent's memory.
            self.resident = self.members.iter().filter_map(|member| memory::resident_of(*member)).sum();
            self.look();
        }
        self.resident
    }

    /// Whether a debugger is attached to a member.
    pub(crate) fn is_debugged(&self) -> bool {
        self.members.iter().any(|member| procfs::is_traced(*member))
    }

    /// Kills the members, as far as the system lets us. The caller kills the child too.
    pub(crate) fn kill(&mut self) {
        self.look();
        let mut shell = Command::new("/bin/sh");
        shell.args(["-c", r#"kill -s KILL "$@""#, "sh"]).args(self.members.iter().map(u32::to_string));
        // Already gone is as good.
        let _ = shell.stderr(Stdio::null()).status();
    }

    fn look(&mut self) {
        let all: BTreeSet<u32> = procfs::processes().collect();
        let mut new: Vec<_> =
            all.difference(&self.known).filter_map(|id| Some((*id, procfs::status(*id, *id)?.parent))).collect();
        while let Some(at) = new.iter().position(|(_, parent)| self.members.contains(parent)) {
            self.members.insert(new.swap_remove(at).0);
        }
        self.members.retain(|member| all.contains(member));
        (self.known, self.looked) = (all, Instant::now());
    }
}
