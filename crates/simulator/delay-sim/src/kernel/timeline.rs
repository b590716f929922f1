//! Records the timeline (`wire/timeline.rs`) of a narrated execution (`wire/schedule.rs`). The kernel borrows the timeline during
//! each change, because only the kernel sees what becomes of a message.
//!
//! The timeline is separate from the log of steps, which lacks the end of a long execution.

use super::{Kernel, Link};
use crate::{
    scenario::Text,
    wire::{Act, Activity, Fate, MILLISECOND, Site},
};
use std::collections::{BTreeMap, VecDeque};

/// This many bytes of a message or a write are kept, which leaves room for a body after the headers of HTTP.
pub(crate) const BYTES_KEPT: usize = 768;

#[derive(Default)]
pub(crate) struct Timeline {
    pub(crate) activities: Vec<Activity>,
    step: u32,
    time: u64,
    site: Site,
    stack: u32,
    /// By sending socket: the indices of the messages and the close that have not arrived.
    travelling: BTreeMap<usize, VecDeque<usize>>,
    /// By receiving socket: the indices of the messages that have arrived, each with its number of unread bytes.
    unread: BTreeMap<usize, VecDeque<(usize, usize)>>,
}

impl Timeline {
    /// The next activities come at this step and time, and from this call.
    pub(crate) fn move_to(&mut self, step: u32, nanoseconds: u64, site: Site, stack: u32) {
        (self.step, self.time, self.site, self.stack) = (step, nanoseconds / MILLISECOND, site, stack);
    }

    pub(crate) fn add(&mut self, act: Act, (host, peer): Link, text: &str) -> &mut Activity {
        let (Self { step, time, site, stack, .. }, index) = (&*self, self.activities.len());
        let here = Activity { step: *step, time: *time, site: *site, stack: *stack, ..Activity::default() };
        self.activities.push(Activity { act, host, peer, text: Text(text.to_owned()), ..here });
        &mut self.activities[index]
    }

    /// Adds a message, and returns its index.
    pub(super) fn send(&mut self, link: Link, port: u16, bytes: &[u8], fate: Fate) -> usize {
        let sent = self.add_bytes(Act::Send, link, bytes);
        (sent.port, sent.fate) = (port, fate);
        self.activities.len() - 1
    }

    pub(crate) fn add_bytes(&mut self, act: Act, link: Link, bytes: &[u8]) -> &mut Activity {
        let activity = self.add(act, link, "");
        (activity.length, activity.bytes) = (bytes.len(), Text::of_bytes(&bytes[..bytes.len().min(BYTES_KEPT)]));
        activity
    }

    /// The message with this `index` arrives at the socket `receiver`, or is lost if there is none.
    pub(super) fn land(&mut self, index: usize, receiver: Option<usize>) {
        let message = &mut self.activities[index];
        (message.arrival, message.fate) = (self.time, if receiver.is_some() { Fate::Arrived } else { Fate::Lost });
        if let Some(receiver) = receiver.filter(|_| message.act == Act::Send) {
            self.unread.entry(receiver).or_default().push_back((index, message.length));
        }
    }

    /// The same for the oldest message of a connected socket.
    pub(super) fn land_next(&mut self, sender: usize, receiver: Option<usize>) {
        if let Some(index) = self.travelling.entry(sender).or_default().pop_front() {
            self.land(index, receiver);
        }
    }

    /// The last `count` messages of a connected socket never leave.
    pub(super) fn discard(&mut self, sender: usize, count: usize) {
        let travelling = self.travelling.entry(sender).or_default();
        for index in travelling.split_off(travelling.len().saturating_sub(count)) {
            self.land(index, None);
        }
    }

    /// The program reads so many `bytes` from a `socket`.
    pub(super) fn read(&mut self, socket: usize, mut bytes: usize) {
        while let Some((index, unread)) = self.unread.entry(socket).or_default().pop_front() {
            if unread > bytes {
                return self.unread.entry(socket).or_default().push_front((index, unread - bytes));
            }
            let Activity { host, peer, .. } = self.activities[index];
            self.add(Act::Receive, (peer, host), "").source = index;
            bytes -= unread;
            if bytes == 0 {
                return;
            }
        }
    }

    /// The disk of `host` loses what `text` names, which is all or a part of the activity with the index `change`.
    pub(crate) fn lose(&mut self, host: usize, change: Option<usize>, text: &str) -> &mut Activity {
        if let Some(change) = change {
            self.activities[change].fate = Fate::Lost;
        }
        self.add(Act::Loss, (host, host), text)
    }
}

impl Kernel {
    /// Records that `socket` sends `bytes` to the socket `other`. No bytes stand for a close. Returns the entry of the timeline.
    pub(super) fn record_segment(
        &mut self,
        [socket, other]: [usize; 2],
        bytes: &[u8],
        fate: Fate,
    ) -> Option<&mut Activity> {
        let (timeline, peer) = (self.timeline.as_mut()?, self.sockets[socket].peer?);
        let index = timeline.send((self.sockets[socket].host, peer.host), peer.address.port(), bytes, fate);
        let sent = &mut timeline.activities[index];
        sent.connection = 1 + socket.min(other);
        if bytes.is_empty() {
            (sent.act, sent.site) = (Act::Close, Site::default());
        }
        timeline.travelling.entry(socket).or_default().extend((fate == Fate::Pending).then_some(index));
        Some(sent)
    }

    /// Records an `error` of a connection. `EINPROGRESS` stands for a connect without an answer.
    pub(super) fn record_failure(&mut self, socket: usize, error: i32) {
        let (Some(timeline), Some(peer)) = (&mut self.timeline, self.sockets[socket].peer) else { return };
        let text = match error {
            libc::EINPROGRESS => "gets no answer to its connect from",
            libc::ECONNREFUSED => "is refused a connection to",
            libc::ETIMEDOUT => "gets ETIMEDOUT on its connection to",
            libc::EHOSTUNREACH => "gets EHOSTUNREACH on its connection to",
            _ => "gets a reset of its connection to",
        };
        let failure = timeline.add(Act::Failure, (self.sockets[socket].host, peer.host), text);
        (failure.port, failure.site) = (peer.address.port(), Site::default());
    }
}
