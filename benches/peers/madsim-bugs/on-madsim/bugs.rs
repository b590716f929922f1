//! What the shared table and programs need from the evaluation's module of this name.

use delay::{Checker, Time};
use std::pin::Pin;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Version {
    Buggy,
    Annotated,
    Correct,
}

#[derive(Clone, Copy, Debug)]
pub(crate) enum Family {
    Cluster,
    HeldOut,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Row {
    pub(crate) family: Family,
    pub(crate) mutation: &'static str,
    pub(crate) environment: Checker,
    pub(crate) body: fn(Version) -> Pin<Box<dyn Future<Output = ()>>>,
}

impl Row {
    pub(crate) fn name(&self) -> String {
        match self.family {
            Family::Cluster => format!("cluster/{}", self.mutation),
            Family::HeldOut => format!("held-out/{}", self.mutation),
        }
    }
}

pub(crate) const PLAIN: Checker = Checker::new();
pub(crate) const ORDERED: Checker = PLAIN.time(Time::Ordered);
