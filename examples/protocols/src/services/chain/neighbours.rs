//! What a replica knows of its neighbours in the chain, and what it owes them.

/// What is to be said once all is stored.
#[derive(PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct Owes {
    /// To the predecessor: how far this one is.
    pub(super) has: bool,
    /// To the predecessor: that this one is here.
    pub(super) hello: bool,
    /// To the master: which view this one is in.
    pub(super) pong: bool,
}

/// What is known of the successor in this view.
#[derive(PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct Successor {
    /// So many entries were sent to it, or it has them.
    pub(super) sent: usize,
    /// So many it has said it has.
    pub(super) has: usize,
    /// For how many ticks nothing has come of what was sent.
    pub(super) stalled: u32,
    /// True if the successor must be asked how many entries it has.
    pub(super) probe: bool,
    /// True if the successor has said something.
    pub(super) is_heard: bool,
}
