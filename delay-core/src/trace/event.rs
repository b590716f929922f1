//! What happened in an execution, in people's names.

use super::action::{Action, FAULTS};
use crate::{
    ids::{Message, Object},
    world::{op::Site, store::Store},
};
use std::path::Path;

/// One thing that happened.
#[derive(Clone, Debug)]
pub struct Event {
    /// Number of the step it happened in; 0 is the set-up.
    pub step: u64,
    /// Virtual nanoseconds since the start.
    pub now: u64,
    /// The process.
    pub process: String,
    /// What it did.
    pub text: String,
    /// Where in the user's code.
    pub site: Option<Site>,
    /// What it touches. Only known in a narrated execution.
    pub subject: Subject,
}

impl Event {
    pub(crate) fn action(&self) -> Action<'_> {
        Action::of(&self.text)
    }

    pub(crate) fn is_fault(&self) -> bool {
        self.process == FAULTS || self.action().node().is_some()
    }

    /// Its site, if that is in the user's code.
    pub(crate) fn user_site(&self) -> Option<Site> {
        self.site.filter(|site| is_users(site))
    }
}

/// What an event touches, to find the event that caused it.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Subject {
    pub(crate) object: Option<Object>,
    pub(crate) store: Option<Store>,
    pub(crate) message: Option<Message>,
}

/// Whether a site is outside this crate and the standard library.
pub(crate) fn is_users(site: Site) -> bool {
    let file = Path::new(site.file());
    let is_ours = Path::new(file!()).ancestors().nth(2).is_some_and(|sources| file.starts_with(sources));
    let is_stds = site.file().starts_with("/rustc/") || site.file().contains("/lib/rustlib/src/rust/library/");
    !is_ours && !is_stds
}
