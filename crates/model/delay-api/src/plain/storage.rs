//! No store is under test.

use super::{Stored, handle::Contents};
use crate::{
    backend::{self, Absent, absent},
    payload::Payload,
};
use delay_formats::{settings::Keeps, site::Site};
use std::task::{Context, Poll};

absent! {
    struct Controlled[T] = T {
        write(value: T, site: Site) -> Asking<T>;
        sync(site: Site) -> Asking<T>;
        read(site: Site) -> Asking<T>;
    }
    struct Asking[T] = T {
        poll(cx: &Context<'_>) -> Poll<Contents<T>>;
    }
}

impl<T: Stored> Controlled<T> {
    pub(super) fn open(_name: &str, _keeps: Keeps, _payload: Payload<T>) -> Self {
        backend::misplaced()
    }
}
