//! Reads the debug information of the test binary only if a report needs it.

use crate::suite::job::Job;
use delay_binaries::names::Names;
use delay_sim::wire::executable::Executable;
use std::{cell::OnceCell, fs, io, rc::Rc};

/// The names in the test binary, once they have been needed. Clones share them.
#[derive(Default, Clone)]
pub(super) struct LazyNames(Rc<OnceCell<Rc<Names>>>);

impl LazyNames {
    pub(super) fn get(&self, job: &Job) -> io::Result<Rc<Names>> {
        if let Some(names) = self.0.get() {
            return Ok(Rc::clone(names));
        }
        let list = job.executables.as_ref().map(fs::read_to_string).transpose()?.unwrap_or_default();
        let executables = Executable::parse_list(&list).ok_or(io::ErrorKind::InvalidData)?;
        let names = Rc::new(Names::read(&job.binary, &job.map, &executables, &job.root, job.is_verbose)?);
        Ok(Rc::clone(self.0.get_or_init(|| names)))
    }
}
