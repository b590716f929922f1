//! How each op uses a shared object, for `split/race.rs`.

use super::{
    Ask,
    again::{SharedAct, SharedLook},
};
use crate::world::split::race::{
    Aspect::{self, Contents, Handles, Kept, Receivers, Senders},
    Use::{self, Give, Read, Take, Write},
};

type Uses = &'static [(Aspect, Use)];

impl SharedAct {
    pub(super) const fn uses(&self) -> Uses {
        match self {
            Self::CreateSemaphore(_)
            | Self::CreateLock(..)
            | Self::CreateNotify
            | Self::CreateWatch(_)
            | Self::CreateBroadcast(_)
            | Self::ReachValue(_)
            | Self::ForgetHeld(..)
            | Self::PassPermits(..)
            | Self::Heard(..) => &[],
            Self::ReleasePermits(..) | Self::AddPermits(..) => &[(Contents, Give)],
            Self::AcquireNow(..)
            | Self::ForgetFree(..)
            | Self::CloseSemaphore(_)
            | Self::AskNow(..)
            | Self::StopListening(..)
            | Self::Notify(..)
            | Self::ChangeWatched(..)
            | Self::ChangeQuietly(..) => &[(Contents, Write)],
            Self::NotifyAll(_) => &[(Contents, Write), (Receivers, Read)],
            Self::SendToAll(..) => &[(Contents, Write), (Receivers, Read), (Kept, Take)],
            Self::Listen(_) | Self::RemoveWatcher(..) => &[(Receivers, Give)],
            Self::RemoveListener(..) => &[(Receivers, Give), (Kept, Give)],
            Self::AddWatcher(..) | Self::AddListener(_) => &[(Contents, Read), (Receivers, Take)],
            Self::HoldWatched(..) => &[(Receivers, Take)],
            Self::SeeWatched(_) | Self::MarkWatcher(..) => &[(Contents, Read)],
            Self::TakeNext(..) => &[(Kept, Give)],
            Self::TakeNextNow(..) => &[(Contents, Read), (Senders, Read), (Kept, Give)],
            Self::AddSender(_) | Self::CloneWatcher(..) => &[(Handles, Give)],
            Self::ReviveSender(_) => &[(Senders, Write)],
            Self::DropSender(_) => &[(Senders, Give)],
            Self::LookAt(_, look) => match look {
                SharedLook::Free | SharedLook::IsClosed | SharedLook::Seen(_) | SharedLook::Behind(_) => {
                    &[(Contents, Read)]
                }
                SharedLook::Receivers => &[(Receivers, Read), (Handles, Read)],
                SharedLook::HasReceivers => &[(Receivers, Read)],
                SharedLook::Senders => &[(Senders, Read), (Handles, Read)],
                SharedLook::IsAbandoned => &[(Senders, Read)],
                SharedLook::News(_) => &[(Contents, Read), (Senders, Read)],
                SharedLook::Kept => &[(Kept, Read)],
            },
        }
    }
}

impl Ask {
    pub(super) const fn uses(self) -> (Aspect, Use) {
        match self {
            Self::Acquire(_) | Self::Queued(_) | Self::Woken(_) | Self::Notified(_) | Self::Until(_) => {
                (Contents, Take)
            }
            Self::Changed(_) | Self::Next(_) => (Contents, Read),
            Self::Deserted => (Receivers, Take),
        }
    }
}
