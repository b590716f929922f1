//! What a look at a channel or a lock has found, in the words of a report. The object's name follows.

use delay_core::world::{look::MailboxQuery, shared::again::SharedLook};

pub(super) fn mailbox(look: MailboxQuery, found: u64) -> String {
    match look {
        MailboxQuery::Room => number("capacity", found),
        MailboxQuery::Queued => number("len", found),
        MailboxQuery::Senders => number("senders", found),
        MailboxQuery::IsEmpty => flag("is_empty", found),
        MailboxQuery::HasSenders => flag("has_senders", found),
        MailboxQuery::IsClosed | MailboxQuery::IsOver => flag("is_closed", found),
    }
}

pub(super) fn shared(look: SharedLook, found: u64) -> String {
    match look {
        SharedLook::Free => number("permits", found),
        SharedLook::Receivers => number("receivers", found),
        SharedLook::Senders => number("senders", found),
        SharedLook::Kept | SharedLook::Behind(_) => number("len", found),
        SharedLook::HasReceivers => flag("has_receivers", found),
        SharedLook::Seen(_) | SharedLook::News(_) if found < 2 => flag("has_changed", found),
        SharedLook::IsClosed | SharedLook::IsAbandoned | SharedLook::Seen(_) | SharedLook::News(_) => {
            flag("is_closed", found)
        }
    }
}

fn number(what: &str, found: u64) -> String {
    format!("finds {what} = {found} in")
}

fn flag(what: &str, found: u64) -> String {
    format!("finds {what} = {} in", found != 0)
}
