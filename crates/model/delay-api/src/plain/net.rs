//! No network is under test.

use super::{Address, Delivery, Envelope, Link, SendError};
use crate::{
    backend::{self, Absent, absent},
    payload::Payload,
};
use delay_formats::site::Site;
use std::task::{Context, Poll};

absent! {
    struct Controlled[M] = M {
        name(address: Address);
        watch(peer: Address, site: Site) -> Watching;
        bind(address: Address) -> Option<Bound<M>>;
        send(to: Address, envelope: Envelope<M>, site: Site) -> Sending<M>;
    }
    struct Bound[M] = M {
        unbind();
        recv(address: Address, site: Site) -> Receiving<'_, M>;
        try_recv(address: Address, site: Site) -> Option<Envelope<M>>;
    }
    struct Watching[] = () {
        poll(cx: &Context<'_>) -> Poll<()>;
    }
    struct Sending[M] = M {
        poll(cx: &Context<'_>) -> Poll<Result<(), SendError<M>>>;
    }
    struct Receiving['a, M] = &'a M {
        poll(cx: &Context<'_>) -> Poll<Option<Envelope<M>>>;
    }
}

impl<M> Controlled<M> {
    pub(super) fn new(_delivery: Delivery, _payload: Payload<M>, _links: Vec<Link<M>>) -> Self {
        backend::misplaced()
    }
}
