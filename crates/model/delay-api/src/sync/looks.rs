//! What a look at a channel or a lock has found, as the event of a report.

use delay_core::world::op::{BroadcastOp, MailboxOp, SemaphoreOp, SendersOp, WatchOp};
use delay_formats::event::{Action, Verb};

pub(super) fn mailbox(look: MailboxOp, found: u64) -> Action {
    match look {
        MailboxOp::Room => number("capacity", found),
        MailboxOp::Len => number("len", found),
        MailboxOp::Senders => number("senders", found),
        MailboxOp::IsEmpty => flag("is_empty", found),
        MailboxOp::HasSenders => flag("has_senders", found),
        _ => flag("is_closed", found),
    }
}

pub(super) fn semaphore(look: SemaphoreOp, found: u64) -> Action {
    if look == SemaphoreOp::Free { number("permits", found) } else { flag("is_closed", found) }
}

pub(super) fn watch(look: WatchOp, found: u64) -> Action {
    match look {
        WatchOp::Receivers => number("receivers", found),
        WatchOp::Senders(SendersOp::Count) => number("senders", found),
        WatchOp::HasReceivers => flag("has_receivers", found),
        WatchOp::HasChanged if found < 2 => flag("has_changed", found),
        _ => flag("is_closed", found),
    }
}

pub(super) fn broadcast(look: BroadcastOp, found: u64) -> Action {
    match look {
        BroadcastOp::Receivers => number("receivers", found),
        BroadcastOp::Senders(SendersOp::Count) => number("senders", found),
        BroadcastOp::Len | BroadcastOp::Behind => number("len", found),
        _ => flag("is_closed", found),
    }
}

fn number(what: &str, found: u64) -> Action {
    Verb::Finds.with(format!("{what} = {found}"))
}

fn flag(what: &str, found: u64) -> Action {
    Verb::Finds.with(format!("{what} = {}", found != 0))
}
