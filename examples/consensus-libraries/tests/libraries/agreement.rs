//! The property of a replicated log: an entry that one member has committed never differs on any member.

use delay::monitor::Monitor;

/// The entries that a member has committed.
#[derive(Clone, Debug, Default)]
pub struct Committed(Vec<u8>);

impl Committed {
    /// Announces the log if it changed.
    #[track_caller]
    pub fn update(&mut self, log: Vec<u8>) {
        if self.0 != log {
            self.0 = log;
            delay::announce(self.clone());
        }
    }
}

/// The longest log committed so far.
#[derive(Hash, Default)]
pub struct Agreement(Vec<u8>);

impl Monitor for Agreement {
    type Event = Committed;

    fn on(&mut self, Committed(log): &Committed) -> Result<(), String> {
        if log.starts_with(&self.0) {
            self.0.clone_from(log);
        }
        if self.0.starts_with(log) { Ok(()) } else { Err(format!("both {:?} and {log:?} were committed", self.0)) }
    }
}

#[test]
fn a_log_may_lag_but_not_differ() {
    let mut agreement = Agreement::default();
    let results = [vec![1, 2], vec![1], vec![1, 3]].map(|log| agreement.on(&Committed(log)).is_ok());
    assert_eq!(results, [true, true, false]);
}
