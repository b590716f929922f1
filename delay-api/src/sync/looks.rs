//! What a look at a channel or a lock has found, in the words of a report. The object's name follows.

use delay_core::world::op::{BroadcastOp, MailboxOp, SemaphoreOp, SendersOp, WatchOp};

pub(super) fn mailbox(look: MailboxOp, found: u64) -> String {
    match look {
        MailboxOp::Room => number("capacity", found),
        MailboxOp::Len => number("len", found),
        MailboxOp::Senders => number("senders", found),
        MailboxOp::IsEmpty => flag("is_empty", found),
        MailboxOp::HasSenders => flag("has_senders", found),
        _ => flag("is_closed", found),
    }
}

pub(super) fn semaphore(look: SemaphoreOp, found: u64) -> String {
    if look == SemaphoreOp::Free { number("permits", found) } else { flag("is_closed", found) }
}

pub(super) fn watch(look: WatchOp, found: u64) -> String {
    match look {
        WatchOp::Receivers => number("receivers", found),
        WatchOp::Senders(SendersOp::Count) => number("senders", found),
        WatchOp::HasReceivers => flag("has_receivers", found),
        WatchOp::HasChanged if found < 2 => flag("has_changed", found),
        _ => flag("is_closed", found),
    }
}

pub(super) fn broadcast(look: BroadcastOp, found: u64) -> String {
    match look {
        BroadcastOp::Receivers => number("receivers", found),
        BroadcastOp::Senders(SendersOp::Count) => number("senders", found),
        BroadcastOp::Len | BroadcastOp::Behind => number("len", found),
        _ => flag("is_closed", found),
    }
}

fn number(what: &str, found: u64) -> String {
    format!("finds {what} = {found} in")
}

fn flag(what: &str, found: u64) -> String {
    format!("finds {what} = {} in", found != 0)
}
