//! Liveness: what must happen at last. At an end, in a loop that is fair, and, as a heuristic, for too long.

mod answers;
mod baseline;
mod ending;
mod endless;
mod events;
mod lasso;
mod recovery;
mod reports;
mod stalls;
mod temperature;

use crate::verdicts::{exhaustive, finds, passes};
use delay::monitor::Monitor;

/// What the programs here announce.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
enum Said {
    Asked,
    Answered,
}

/// Whoever asks is answered at last.
#[derive(Hash, Default)]
struct Answers {
    owed: u32,
}

impl Monitor for Answers {
    type Event = Said;

    fn on(&mut self, said: &Said) -> Result<(), String> {
        match said {
            Said::Asked => self.owed += 1,
            Said::Answered => self.owed = self.owed.checked_sub(1).ok_or("nobody had asked")?,
        }
        Ok(())
    }

    fn is_hot(&self) -> bool {
        self.owed > 0
    }
}
