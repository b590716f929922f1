//! The stand-in for systems without Landlock, where no test is confined.

use super::Confined;

pub(in crate::harness) enum Confinement {}

impl Confinement {
    pub(in crate::harness) fn new(_test: &Confined<'_>) -> Option<Self> {
        None
    }

    pub(in crate::harness) fn confine_this_thread(&self) {
        match *self {}
    }

    pub(in crate::harness) fn remedy(&self) -> &str {
        match *self {}
    }
}
