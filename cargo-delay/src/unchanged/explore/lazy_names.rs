//! Reads the debug information of the test binary only if a report needs it.

use crate::suite::job::Job;
use delay_binaries::names::Names;
use std::{cell::OnceCell, io, rc::Rc};

/// The names in the test binary, once they have been needed. Clones share them.
#[derive(Default, Clone)]
pub(super) struct LazyNames(Rc<OnceCell<Rc<Names>>>);

impl LazyNames {
    pub(super) fn get(&self, job: &Job) -> io::Result<Rc<Names>> {
        let names = self
            .0
            .get()
            .cloned()
            .map_or_else(|| Names::read(&job.binary, &job.map, &job.root, job.is_verbose).map(Rc::new), Ok)?;
        Ok(Rc::clone(self.0.get_or_init(|| names)))
    }
}
