//! No choice is under test.

use crate::backend::{self, Absent};
use delay_formats::{event::Action, site::Site};
use std::task::{self, Poll};

#[derive(Debug)]
pub(super) struct Asking(Absent<()>);

impl Asking {
    pub(super) fn new(_count: u32, _is_fair: bool, _site: Site) -> Self {
        backend::misplaced()
    }

    pub(super) fn poll(&self, _cx: &task::Context<'_>, _words: impl Fn(u32) -> Action) -> Poll<u32> {
        self.0.never()
    }
}
