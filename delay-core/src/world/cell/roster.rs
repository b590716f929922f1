//! The handles that an object tells apart, and where each stands: receivers, or futures that listen.
//!
//! A handle is named by its creator and its *rank*: its position among the creator's remaining handles. Which handles remain is a
//! function of the histories of the tasks that hold them.

use super::{Cx, Look, Var, verb::Verb};
use crate::{
    name::Names,
    world::{
        assume::aspect::{CONTENTS, HANDLES, RECEIVERS},
        op::{Answer, Ticket},
        record::access::Kind,
    },
};
use delay_formats::hash::{Domain, Fingerprint};

/// Invariant: ascending by ticket. Which handles there are is the aspect of receivers, where they stand that of the contents. "Own" is
/// the handle that the op names.
#[derive(Clone, Debug, Hash)]
pub struct Roster<S>(Var<Vec<(Ticket, S)>, RECEIVERS>);

impl<S> Default for Roster<S> {
    fn default() -> Self {
        Self(Var::new(Vec::new()))
    }
}

impl<S: Copy> Roster<S> {
    /// Adds a handle that starts from nothing.
    pub fn join(&mut self, stand: S, cx: &mut Cx<'_>) -> Answer {
        self.0.give(cx);
        self.enter(stand, cx)
    }

    /// Adds one that starts at the present contents.
    pub fn subscribe(&mut self, stand: S, cx: &mut Cx<'_>) -> Answer {
        cx.report(&self.0, RECEIVERS, Verb::Subscribe);
        self.enter(stand, cx)
    }

    /// Adds one that stands where the own does.
    pub fn duplicate(&mut self, cx: &mut Cx<'_>) -> Answer {
        cx.report(&self.0, HANDLES, Verb::Give);
        self.enter(self.0.peek()[self.place(cx.ticket)].1, cx)
    }

    /// Removes the own, and says where it stood.
    pub fn leave(&mut self, cx: &mut Cx<'_>) -> Option<S> {
        self.0.give(cx);
        self.remove(cx.ticket)
    }

    /// The same for one that no other task counts, and that the contents no longer concern.
    pub fn retire(&mut self, cx: &mut Cx<'_>) {
        self.0.own(cx);
        self.remove(cx.ticket);
    }

    /// The same for one that they may.
    pub fn withdraw(&mut self, cx: &mut Cx<'_>) -> Option<(Ticket, S)> {
        cx.report(&self.0, CONTENTS, Verb::Withdraw);
        self.remove(cx.ticket).map(|stand| (cx.ticket, stand))
    }

    pub fn count(&self, cx: &mut Cx<'_>) -> u64 {
        cx.report(&self.0, RECEIVERS, Verb::Count);
        self.0.peek().len() as u64
    }

    /// How many there are, for an op to which clones make no difference.
    pub fn audience(&self, cx: &mut Cx<'_>) -> u64 {
        self.0.read(cx).len() as u64
    }

    /// An op has waited until there was none.
    pub fn awaited(&mut self, cx: &mut Cx<'_>) {
        self.0.take(cx);
    }

    /// Where the own stands.
    pub fn stand(&self, cx: &mut Cx<'_>) -> S {
        cx.report(&self.0, CONTENTS, Verb::Read);
        self.0.peek()[self.place(cx.ticket)].1
    }

    /// The same, to be changed.
    pub fn catch_up(&mut self, cx: &mut Cx<'_>) -> (Ticket, &mut S) {
        cx.report(&self.0, CONTENTS, Verb::CatchUp);
        let at = self.place(cx.ticket);
        (cx.ticket, &mut self.0.open()[at].1)
    }

    /// Where all stand, to be changed.
    pub fn tell(&mut self, cx: &mut Cx<'_>) -> impl Iterator<Item = (Ticket, &mut S)> {
        cx.report(&self.0, CONTENTS, Verb::Write);
        self.0.open().iter_mut().map(|(ticket, stand)| (*ticket, stand))
    }

    /// Where the own stands, for readiness.
    pub fn look(&self, look: &mut Look) -> S {
        look.at(CONTENTS, Kind::Write);
        self.0.peek()[self.place(look.ticket)].1
    }

    /// Whether there is none, for readiness.
    pub fn is_empty(&self, look: &mut Look) -> bool {
        self.0.look(look).is_empty()
    }

    /// The number of the own among its creator's; none if it has left.
    pub fn rank(&self, look: &Look) -> Option<u64> {
        self.find(look.ticket).map(|at| self.rank_at(at))
    }

    /// What names a handle in every execution.
    pub fn name(&self, ticket: Ticket, names: &Names) -> Fingerprint {
        self.find(ticket).map_or_else(Fingerprint::default, |at| self.name_at(at, names))
    }

    /// All of them, in no order.
    pub fn fingerprint(&self, names: &Names, word: impl Fn(S) -> u64) -> Fingerprint {
        let prints =
            self.0.peek().iter().enumerate().map(|(at, (_, stand))| self.name_at(at, names).with(word(*stand)));
        prints.fold(Fingerprint::default(), Fingerprint::plus)
    }

    fn enter(&mut self, stand: S, cx: &mut Cx<'_>) -> Answer {
        let (ticket, all) = (cx.ledger.next_ticket(), self.0.open());
        all.insert(all.partition_point(|(other, _)| *other < ticket), (ticket, stand));
        Answer::Ticket(ticket)
    }

    fn remove(&mut self, ticket: Ticket) -> Option<S> {
        self.find(ticket).map(|at| self.0.open().remove(at).1)
    }

    fn find(&self, ticket: Ticket) -> Option<usize> {
        self.0.peek().binary_search_by_key(&ticket, |(ticket, _)| *ticket).ok()
    }

    fn place(&self, ticket: Ticket) -> usize {
        self.find(ticket).unwrap_or_else(|| crate::bug!("{ticket:?} has left"))
    }

    fn rank_at(&self, at: usize) -> u64 {
        let all = self.0.peek();
        all[..at].iter().filter(|(ticket, _)| ticket.creator == all[at].0.creator).count() as u64
    }

    fn name_at(&self, at: usize, names: &Names) -> Fingerprint {
        Fingerprint::of(Domain::Shared).and(names.process_print(self.0.peek()[at].0.creator)).with(self.rank_at(at))
    }
}
