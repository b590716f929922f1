//! The seeded bugs of atomic commit.

/// Which bug the coordinator has.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Bug {
    /// None: the protocol as it should be.
    None,
    /// T3: it does not ask its last participant.
    SkipsLast,
    /// The coordinator tells the other participant its own opinion, instead of what was decided at the first participant.
    TrustsItself,
    /// If the first participant does not answer its decision, it takes the transaction for aborted.
    TakesSilenceForAbort,
    /// Whoever ends a transaction aborts it at the other participant, whatever was decided at the first.
    FinishesBlindly,
    /// Whoever ends a transaction asks the other participant for the decision, instead of the first.
    FinishesBackwards,
}
