//! A blocking channel under test: a queue behind a gate (`std/gate.rs`) whose word says who can go on.

use crate::{
    backend,
    std::gate::{Gate, Until, Usage, Visit, locked, see, see_number, within},
};
use delay_core::{live::prints, world::op::GateOp};
use delay_formats::{
    event::Verb,
    hash::{Domain, Fingerprint},
};
use std::{
    collections::VecDeque,
    mem,
    sync::{
        Arc, Mutex,
        mpsc::{RecvTimeoutError, SendError, TryRecvError, TrySendError},
    },
    time::Duration,
};

const CAN_RECEIVE: u32 = 1;
const CAN_SEND: u32 = 2;
const OFFER_IS_OVER: u32 = 4;

pub(super) struct Channel<T> {
    gate: Gate,
    bound: usize,
    state: Mutex<State<T>>,
}

struct State<T> {
    /// Each message with what it is a function of.
    queue: VecDeque<(T, Fingerprint)>,
    senders: usize,
    is_closed: bool,
    /// With a bound of 0: a sender waits beside its message; the receiver waits for one.
    is_offered: bool,
    is_awaited: bool,
}

impl<T> Channel<T> {
    pub(super) fn open(bound: usize) -> (Sending<T>, Receiving<T>) {
        let state =
            State { queue: VecDeque::new(), senders: 1, is_closed: false, is_offered: false, is_awaited: false };
        let channel = Arc::new(Self { gate: Gate::new(), bound, state: Mutex::new(state) });
        channel.change(&channel.visit(Usage::Give), |_| ());
        (Sending(Arc::clone(&channel)), Receiving(channel))
    }

    #[track_caller]
    fn visit(&self, usage: Usage) -> Visit {
        self.gate.visit("channel", usage).unwrap_or_else(|| backend::misplaced())
    }

    fn change<R>(&self, visit: &Visit, change: impl FnOnce(&mut State<T>) -> R) -> R {
        let mut state = locked(&self.state);
        let result = change(&mut state);
        let State { queue, senders, is_closed, is_offered, is_awaited } = &*state;
        let flags = prints::of(Domain::Version, &(senders, is_closed, is_offered, is_awaited));
        let bit = |bit, is_set| if is_set { bit } else { 0 };
        let version = queue.iter().fold(flags, |print, (_, mark)| print.and(*mark));
        let word = bit(CAN_RECEIVE, !queue.is_empty() || *senders == 0)
            | bit(CAN_SEND, *is_closed || !is_offered && queue.len() < self.bound.max(1))
            | bit(OFFER_IS_OVER, *is_closed || queue.is_empty());
        visit.change(GateOp::Set(word, version));
        result
    }

    fn push(&self, visit: &Visit, value: T) -> Result<(), T> {
        let is_closed = locked(&self.state).is_closed;
        see_number(u64::from(is_closed));
        visit.record(if is_closed { Verb::FindsNoReceiver } else { Verb::SendsUnseen });
        if is_closed {
            return Err(value);
        }
        let mark = within(|context| context.world.ledger.actors_mark());
        self.change(visit, |state| state.queue.push_back((value, mark)));
        Ok(())
    }

    fn pop(&self, visit: &Visit, verb: Verb) -> Option<T> {
        let first = self.change(visit, |state| state.queue.pop_front());
        see(first.as_ref().map_or(Fingerprint::default(), |(_, mark)| *mark));
        visit.record(if first.is_some() { verb } else { Verb::IsDoneWith });
        first.map(|(value, _)| value)
    }
}

pub(super) struct Sending<T>(Arc<Channel<T>>);

impl<T> Sending<T> {
    #[track_caller]
    pub(super) fn send(&self, value: T) -> Result<(), SendError<T>> {
        let (channel, visit) = (&self.0, self.0.visit(Usage::Write));
        visit.wait(Until::Set(CAN_SEND), None);
        channel.push(&visit, value).map_err(SendError)?;
        if channel.bound > 0 {
            return Ok(());
        }
        channel.change(&visit, |state| state.is_offered = true);
        visit.wait(Until::Set(OFFER_IS_OVER), None);
        channel.change(&visit, |state| state.is_offered = false);
        channel.pop(&visit, Verb::TakesBack).map_or(Ok(()), |value| Err(SendError(value)))
    }

    #[track_caller]
    pub(super) fn try_send(&self, value: T) -> Result<(), TrySendError<T>> {
        let (channel, visit) = (&self.0, self.0.visit(Usage::Try));
        let needs_no_offer = channel.bound > 0 || channel.change(&visit, |state| state.is_awaited || state.is_closed);
        if needs_no_offer && visit.is(Until::Set(CAN_SEND)) {
            return channel.push(&visit, value).map_err(TrySendError::Disconnected);
        }
        visit.record(Verb::FindsNoRoom);
        Err(TrySendError::Full(value))
    }
}

impl<T> Clone for Sending<T> {
    fn clone(&self) -> Self {
        self.0.change(&self.0.visit(Usage::Give), |state| state.senders += 1);
        Self(Arc::clone(&self.0))
    }
}

impl<T> Drop for Sending<T> {
    fn drop(&mut self) {
        if let Some(visit) = self.0.gate.visit("channel", Usage::Give) {
            self.0.change(&visit, |state| state.senders -= 1);
        }
    }
}

pub(super) struct Receiving<T>(Arc<Channel<T>>);

impl<T> Receiving<T> {
    #[track_caller]
    pub(super) fn receive(&self, timeout: Option<Duration>) -> Result<T, RecvTimeoutError> {
        let channel = &self.0;
        let visit = channel.visit(if timeout.is_some() { Usage::Write } else { Usage::Take });
        channel.change(&visit, |state| state.is_awaited = channel.bound == 0);
        let is_ready = visit.wait(Until::Set(CAN_RECEIVE), timeout);
        channel.change(&visit, |state| state.is_awaited = false);
        if !is_ready {
            visit.record(Verb::TimesOutOn);
            return Err(RecvTimeoutError::Timeout);
        }
        channel.pop(&visit, Verb::ReceivesUnseen).ok_or(RecvTimeoutError::Disconnected)
    }

    #[track_caller]
    pub(super) fn try_recv(&self) -> Result<T, TryRecvError> {
        let visit = self.0.visit(Usage::Try);
        if !visit.is(Until::Set(CAN_RECEIVE)) {
            visit.record(Verb::FindsNothing);
            return Err(TryRecvError::Empty);
        }
        self.0.pop(&visit, Verb::ReceivesUnseen).ok_or(TryRecvError::Disconnected)
    }
}

impl<T> Drop for Receiving<T> {
    fn drop(&mut self) {
        // The dropping thread sees the queue, because it runs the destructors of the messages.
        let Some(visit) = self.0.gate.visit("channel", Usage::Try) else { return };
        let unread = self.0.change(&visit, |state| {
            state.is_closed = true;
            (!state.is_offered).then(|| mem::take(&mut state.queue))
        });
        drop(visit);
        drop(unread);
    }
}
