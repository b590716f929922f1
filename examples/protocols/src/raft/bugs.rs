//! The seeded bugs of Raft.

/// Which bug the servers have.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Bug {
    /// None: the protocol as it should be.
    None,
    /// R1: a candidate counts a vote as often as it arrives. It takes four servers to matter: of three, any one vote
    /// beside its own is a majority.
    CountsVotesTwice,
    /// R2: a candidate counts a vote that it was given in an earlier term.
    CountsStaleVotes,
    /// R3: a server forgets its vote whenever it submits to a leader, also within the term of that vote.
    ForgetsVote,
    /// R4: a leader commits an entry of an earlier term once a majority has it. A later leader may lack it (Figure 8).
    CommitsOldTerms,
    /// R6: a server votes for a candidate whose log is behind its own.
    VotesForAnyLog,
    /// R7: a server stores its term and its log, but not its vote.
    VoteNotStored,
}
