//! What Raft guarantees at all times: one monitor for each property of the paper's Figure 3.

use super::{Entry, Index, Term, message::Mark};
use delay::{
    monitor::{Monitor, register},
    net::Address,
};
use std::collections::BTreeMap;

/// What servers announce.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum Progress {
    /// A server is elected, or its log has changed while it leads.
    Leads {
        /// Which server.
        server: Address,
        /// In which term.
        term: Term,
        /// The leader's log.
        log: Vec<Entry>,
    },
    /// A follower's log has changed.
    Follows {
        /// Which server.
        server: Address,
        /// The follower's log.
        log: Vec<Entry>,
    },
    /// A server knows that an entry is committed, and applies it. After a crash it does so again.
    Applied {
        /// Which server.
        server: Address,
        /// The server's term: the entry was committed in this term or an earlier one.
        term: Term,
        /// Where the entry is.
        index: Index,
        /// The entry.
        entry: Entry,
    },
}

/// Election Safety: no term has two leaders.
#[derive(Clone, Hash, Debug, Default)]
pub struct ElectionSafety {
    leaders: BTreeMap<Term, Address>,
}

impl Monitor for ElectionSafety {
    type Event = Progress;

    fn on(&mut self, event: &Progress) -> Result<(), String> {
        let Progress::Leads { server, term, .. } = event else { return Ok(()) };
        let first = self.leaders.entry(*term).or_insert(*server);
        if first == server { Ok(()) } else { Err(format!("both {first} and {server} lead in term {term}")) }
    }
}

/// Leader Append-Only: while a server leads, its log only grows at the end.
#[derive(Clone, Hash, Debug, Default)]
pub struct LeaderAppendOnly {
    logs: BTreeMap<(Term, Address), Vec<Entry>>,
}

impl Monitor for LeaderAppendOnly {
    type Event = Progress;

    fn on(&mut self, event: &Progress) -> Result<(), String> {
        let Progress::Leads { server, term, log } = event else { return Ok(()) };
        match self.logs.insert((*term, *server), log.clone()) {
            Some(before) if !log.starts_with(&before) => {
                Err(format!("{server} leads in term {term} and turns its log {before:?} into {log:?}"))
            }
            _ => Ok(()),
        }
    }
}

/// Log Matching: logs that agree on the term at an index agree on everything up to there, whenever they were held.
#[derive(Clone, Hash, Debug, Default)]
pub struct LogMatching {
    /// For each entry, the log that ends with it.
    prefixes: BTreeMap<Mark, Vec<Entry>>,
}

impl Monitor for LogMatching {
    type Event = Progress;

    fn on(&mut self, event: &Progress) -> Result<(), String> {
        let (Progress::Leads { server, log, .. } | Progress::Follows { server, log }) = event else { return Ok(()) };
        for (index, entry) in (1..).zip(log) {
            let prefix = &log[..index];
            let other = self.prefixes.entry((entry.term, index)).or_insert_with(|| prefix.to_vec());
            if other != prefix {
                return Err(format!("the log of {server} begins with {prefix:?}, another with {other:?}"));
            }
        }
        Ok(())
    }
}

/// Leader Completeness: what is committed in a term, the leader of each later term has in its log.
#[derive(Clone, Hash, Debug, Default)]
pub struct LeaderCompleteness {
    /// Each committed entry, with the earliest term in which a server knew so.
    committed: BTreeMap<Index, (Term, Entry)>,
    /// The logs with which leaders were elected. They are kept because an earlier leader may commit after that.
    elected: BTreeMap<Term, Vec<Entry>>,
}

impl Monitor for LeaderCompleteness {
    type Event = Progress;

    fn on(&mut self, event: &Progress) -> Result<(), String> {
        match event {
            Progress::Leads { term, log, .. } => {
                self.elected.entry(*term).or_insert_with(|| log.clone());
            }
            Progress::Applied { term, index, entry, .. } => {
                let (earliest, _) = self.committed.entry(*index).or_insert((*term, *entry));
                *earliest = *term.min(earliest);
            }
            Progress::Follows { .. } => {}
        }
        for (index, (term, entry)) in &self.committed {
            let mut later = self.elected.range(term + 1..);
            if let Some((later, _)) = later.find(|(_, log)| log.get(index - 1) != Some(entry)) {
                let of = entry.term;
                return Err(format!(
                    "the leader of term {later} lacks entry {index} of term {of}, committed in term {term}"
                ));
            }
        }
        Ok(())
    }
}

/// State Machine Safety: all servers apply the same entry at an index.
#[derive(Clone, Hash, Debug, Default)]
pub struct StateMachineSafety {
    applied: BTreeMap<Index, Entry>,
}

impl Monitor for StateMachineSafety {
    type Event = Progress;

    fn on(&mut self, event: &Progress) -> Result<(), String> {
        let Progress::Applied { server, index, entry, .. } = event else { return Ok(()) };
        let first = self.applied.entry(*index).or_insert(*entry);
        if first == entry { Ok(()) } else { Err(format!("{server} applies {entry:?} at {index}, another {first:?}")) }
    }
}

/// Registers all five.
pub fn register_all() {
    register(ElectionSafety::default());
    register(LeaderAppendOnly::default());
    register(LogMatching::default());
    register(LeaderCompleteness::default());
    register(StateMachineSafety::default());
}
