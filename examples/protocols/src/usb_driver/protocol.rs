//! The device's driver, as a state machine: each state says what it handles, defers and ignores.
//!
//! Messages of one sender arrive in order and are not lost. Invariant: without power, and after a removal, no transfer is
//! under way and the timer is at rest.

use super::{Bug, Lights, Message, Request, Status, Switches, Transfer};
use delay::{
    checkpoint,
    inbox::Inbox,
    net::{Address, Endpoint, Envelope},
    receive,
};
use std::collections::VecDeque;

/// Whom the driver talks to.
#[derive(Clone, Copy, Hash, Debug)]
pub struct Peers {
    /// Gives the orders about power and removal.
    pub system: Address,
    /// Submits and cancels requests.
    pub application: Address,
    /// The board.
    pub device: Address,
    /// The debounce timer.
    pub timer: Address,
}

/// The driver of one board.
#[derive(Hash, Debug)]
pub struct Fx2 {
    inbox: Inbox<Endpoint<Message>>,
    peers: Peers,
    /// The requests that wait for their transfer, oldest first.
    queue: VecDeque<Request>,
    /// Switches that are not shown yet. Invariant: with power, the timer is started exactly if there are any.
    bouncing: Option<Switches>,
    bug: Bug,
}

/// The states that last. Those that only wait for an answer of device or timer are functions.
#[derive(Clone, Copy, Hash, Debug)]
enum State {
    PoweredDown,
    Idle,
    Transferring(Request),
    Removed,
}

/// Matches a message from anybody.
macro_rules! any {
    ($message:pat) => {
        Envelope { message: $message, .. }
    };
}

impl Fx2 {
    /// The driver of a board that has no power yet.
    pub fn new(endpoint: Endpoint<Message>, peers: Peers, bug: Bug) -> Self {
        Self { inbox: Inbox::new(endpoint), peers, queue: VecDeque::new(), bouncing: None, bug }
    }

    /// Serves the system and the application.
    ///
    /// # Panics
    /// On a message that its state does not expect.
    pub async fn serve(mut self) {
        let mut state = State::PoweredDown;
        loop {
            checkpoint(&(state, &self));
            state = match state {
                State::PoweredDown => self.powered_down().await,
                State::Idle => self.idle().await,
                State::Transferring(request) => self.transferring(request).await,
                State::Removed => self.removed().await,
            };
        }
    }

    async fn powered_down(&mut self) -> State {
        receive!(self.inbox, "powered down", {
            any!(Message::D0Entry) => return self.power_up().await,
            any!(Message::SurpriseRemoval) => return self.release().await,
            any!(Message::Submit(request)) => self.queue.push_back(request),
            any!(Message::Cancel(request)) => self.dequeue(request).await,
            any!(Message::Switched(switches)) => self.bouncing = Some(switches),
        });
        State::PoweredDown
    }

    async fn idle(&mut self) -> State {
        // What was deferred comes first, or a busy application would keep the bar graph waiting.
        if self.inbox.deferred().next().is_none()
            && let Some(request) = self.queue.pop_front()
        {
            self.send(self.peers.device, Message::Begin(Transfer::Data(request))).await;
            return State::Transferring(request);
        }
        receive!(self.inbox, "idle", {
            any!(Message::D0Exit) => return self.power_down(None).await,
            any!(Message::SurpriseRemoval) => return self.remove(None).await,
            any!(Message::Submit(request)) => self.queue.push_back(request),
            any!(Message::Cancel(request)) => self.dequeue(request).await,
            any!(Message::Switched(switches)) => self.debounce(switches).await,
            any!(Message::Expired) if self.bouncing.is_some() => self.settle().await,
        });
        State::Idle
    }

    async fn transferring(&mut self, current: Request) -> State {
        receive!(self.inbox, "transferring", {
            any!(Message::Ended(status)) => {
                self.complete(current, status).await;
                return State::Idle;
            }
            any!(Message::D0Exit) => return self.power_down(Some(current)).await,
            any!(Message::SurpriseRemoval) => return self.remove(Some(current)).await,
            any!(Message::Submit(request)) => self.queue.push_back(request),
            any!(Message::Cancel(request)) if request == current => return self.cancel(current).await,
            any!(Message::Cancel(request)) => self.dequeue(request).await,
            defer any!(Message::Switched(_) | Message::Expired),
        });
        State::Transferring(current)
    }

    async fn removed(&mut self) -> State {
        receive!(self.inbox, "removed", {
            any!(Message::Submit(request)) => self.complete(request, Status::NoDevice).await,
            ignore any!(Message::Cancel(_) | Message::Switched(_)),
        });
        State::Removed
    }

    async fn power_up(&mut self) -> State {
        self.send(self.peers.system, Message::Obeyed).await;
        if self.bouncing.is_some() {
            self.send(self.peers.timer, Message::StartTimer).await;
        }
        State::Idle
    }

    async fn power_down(&mut self, current: Option<Request>) -> State {
        if self.bug == Bug::PowersDownEarly {
            self.send(self.peers.system, Message::Obeyed).await;
        }
        self.quiesce(current).await;
        if self.bug != Bug::PowersDownEarly {
            self.send(self.peers.system, Message::Obeyed).await;
        }
        State::PoweredDown
    }

    async fn remove(&mut self, current: Option<Request>) -> State {
        if self.bug == Bug::PurgesEarly {
            self.purge().await;
            self.quiesce(current).await;
            self.send(self.peers.system, Message::Obeyed).await;
            return State::Removed;
        }
        self.quiesce(current).await;
        self.release().await
    }

    /// Gives up a device that is at rest.
    async fn release(&mut self) -> State {
        self.purge().await;
        self.send(self.peers.system, Message::Obeyed).await;
        State::Removed
    }

    /// Brings device and timer to rest. A request that is interrupted is the first to be served again.
    async fn quiesce(&mut self, current: Option<Request>) {
        if let Some(request) = current {
            match self.abort().await {
                Status::Cancelled => self.queue.push_front(request),
                status @ (Status::Done | Status::NoDevice) => self.complete(request, status).await,
            }
        }
        if self.bouncing.is_some() {
            self.stop_timer().await;
        }
    }

    /// Cancels the request whose transfer is under way.
    async fn cancel(&mut self, request: Request) -> State {
        let is_hasty = self.bug == Bug::CompletesOnCancel;
        if is_hasty {
            self.complete(request, Status::Cancelled).await;
        }
        let status = self.abort().await;
        if !is_hasty || status != Status::Cancelled {
            self.complete(request, status).await;
        }
        State::Idle
    }

    /// Cancels a request that waits. One that does not is complete already.
    async fn dequeue(&mut self, request: Request) {
        if let Some(place) = self.queue.iter().position(|queued| *queued == request) {
            self.queue.remove(place);
            self.complete(request, Status::Cancelled).await;
        }
    }

    async fn purge(&mut self) {
        while let Some(request) = self.queue.pop_front() {
            self.complete(request, Status::NoDevice).await;
        }
    }

    /// The switches have moved, so the wait for them to rest begins anew.
    async fn debounce(&mut self, switches: Switches) {
        if self.bouncing.replace(switches).is_some() {
            self.stop_timer().await;
        } else {
            self.show(Lights::Blinking).await;
        }
        self.send(self.peers.timer, Message::StartTimer).await;
    }

    async fn settle(&mut self) {
        if let Some(switches) = self.bouncing.take() {
            self.show(Lights::Steady(switches)).await;
        }
    }

    /// When this returns, no message of the timer is left.
    async fn stop_timer(&mut self) {
        self.send(self.peers.timer, Message::StopTimer).await;
        let has_expired = receive!(self.inbox, "stopping the timer", {
            any!(Message::Stopped) => false,
            any!(Message::TooLate) => true,
            defer any!(Message::Expired) if self.bug != Bug::NoExpiryWhileStopping,
            defer any!(Message::Switched(_)) if self.bug != Bug::NoChangeWhileStopping,
            defer any!(Message::D0Entry | Message::D0Exit | Message::SurpriseRemoval),
            defer any!(Message::Submit(_) | Message::Cancel(_)),
        });
        if has_expired && self.bug != Bug::LeavesExpiry {
            receive!(self.inbox, "flushing the timer", {
                any!(Message::Expired) => {}
                defer any!(Message::D0Entry | Message::D0Exit | Message::SurpriseRemoval),
                defer any!(Message::Submit(_) | Message::Cancel(_) | Message::Switched(_)),
            });
        }
    }

    async fn show(&mut self, lights: Lights) {
        self.send(self.peers.device, Message::Begin(Transfer::Show(lights))).await;
        // The transfer fails only without a device, and the system will say so.
        self.end_of_transfer().await;
    }

    /// How the transfer under way has ended: the abort may come too late.
    async fn abort(&mut self) -> Status {
        self.send(self.peers.device, Message::Abort).await;
        self.end_of_transfer().await
    }

    async fn end_of_transfer(&mut self) -> Status {
        receive!(self.inbox, "waiting for the device", {
            any!(Message::Ended(status)) => status,
            defer any!(Message::D0Entry | Message::D0Exit | Message::SurpriseRemoval),
            defer any!(Message::Submit(_) | Message::Cancel(_) | Message::Switched(_) | Message::Expired),
        })
    }

    async fn complete(&self, request: Request, status: Status) {
        self.send(self.peers.application, Message::Completed(request, status)).await;
    }

    async fn send(&self, to: Address, message: Message) {
        // Only the application may be gone, and then it does not need to know.
        let _ = self.inbox.source().send(to, message).await;
    }
}
