//! No node is under test.

use super::LinkChange;
use crate::backend::{self, Absent, absent};
use delay_formats::{
    settings::fault::{Faults, Mail},
    site::Site,
};
use std::{
    borrow::Cow,
    future::Future,
    task::{Context, Poll},
};

absent! {
    struct Controlled[] = () {
        is_up() -> bool;
        down(site: Site) -> Downing;
        crash(site: Site) -> Changing;
        restart(site: Site) -> Changing;
        change_links(change: LinkChange<'_>, site: Site) -> Changing;
    }
    struct Changing[] = () {
        poll(cx: &Context<'_>) -> Poll<()>;
    }
    struct Downing[] = () {
        poll(cx: &Context<'_>) -> Poll<()>;
    }
}

impl Clone for Controlled {
    fn clone(&self) -> Self {
        self.0.never()
    }
}

impl Controlled {
    pub(super) fn start<F, Fut>(
        _name: Cow<'static, str>,
        _mail: Mail,
        _faults: Option<Faults>,
        _init: F,
        _site: Site,
    ) -> Self
    where
        F: Fn() -> Fut + Send + Sync + 'static,
        Fut: Future<Output = ()> + Send + 'static,
    {
        backend::misplaced()
    }
}
