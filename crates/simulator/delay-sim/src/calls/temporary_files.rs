//! `mkstemp` and its relatives. libc makes their files without passing through the wrappers, and draws their names from real entropy.

use super::files::Name;
use crate::{
    machine::errno::{errno, fail},
    real::guard,
    turns::Sim,
    wire::Rule,
};
use libc::{AT_FDCWD, c_char};
use std::{ffi::CStr, ptr, slice};

const PLACEHOLDER: &[u8] = b"XXXXXX";
const LETTERS: &[u8] = b"abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789";

/// Whether libc makes the file, as in an old trace. The guard would not see that call, so it is only made in `TMPDIR`.
///
/// # Safety
/// `template` is a C string.
unsafe fn leaves_to_libc(sim: &Sim, template: *const c_char) -> bool {
    !sim.scheduler.follows(Rule::TemporaryFiles) && guard::is_private(CStr::from_ptr(template))
}

impl Sim {
    /// Writes random names into `template`, before a `suffix` of so many bytes, until `create` finds one that is not taken.
    ///
    /// # Safety
    /// `template` is a C string that can be written.
    unsafe fn create_unique(&mut self, template: *mut c_char, suffix: i32, create: impl Fn(&mut Self) -> i32) -> i32 {
        let end = usize::try_from(suffix).ok().and_then(|suffix| libc::strlen(template).checked_sub(suffix));
        let start = end.and_then(|end| end.checked_sub(PLACEHOLDER.len())).map(|at| template.cast::<u8>().add(at));
        let Some(start) = start.filter(|start| slice::from_raw_parts(*start, PLACEHOLDER.len()) == PLACEHOLDER) else {
            return fail(libc::EINVAL);
        };
        loop {
            for at in 0..PLACEHOLDER.len() {
                start.add(at).write(LETTERS[self.scheduler.draw() as usize % LETTERS.len()]);
            }
            let result = create(self);
            if result >= 0 || errno() != libc::EEXIST {
                return result;
            }
        }
    }

    /// # Safety
    /// `template` is a C string that can be written.
    unsafe fn make_temporary(&mut self, template: *mut c_char, suffix: i32, flags: i32) -> i32 {
        if leaves_to_libc(self, template) {
            return mkostemps::real(template, suffix, flags);
        }
        let flags = flags & !libc::O_ACCMODE | libc::O_RDWR | libc::O_CREAT | libc::O_EXCL;
        self.create_unique(template, suffix, |sim| Name { sim, name: (AT_FDCWD, template) }.open(flags, 0o600))
    }
}

wrap! {
    @kernel

    fn mkstemp(sim, template: *mut c_char) -> i32 {
        sim.make_temporary(template, 0, 0)
    }

    fn mkstemp64(sim, template: *mut c_char) -> i32 {
        sim.make_temporary(template, 0, 0)
    }

    fn mkostemp(sim, template: *mut c_char, flags: i32) -> i32 {
        sim.make_temporary(template, 0, flags)
    }

    fn mkostemp64(sim, template: *mut c_char, flags: i32) -> i32 {
        sim.make_temporary(template, 0, flags)
    }

    fn mkstemps(sim, template: *mut c_char, suffix: i32) -> i32 {
        sim.make_temporary(template, suffix, 0)
    }

    fn mkstemps64(sim, template: *mut c_char, suffix: i32) -> i32 {
        sim.make_temporary(template, suffix, 0)
    }

    fn mkostemps(sim, template: *mut c_char, suffix: i32, flags: i32) -> i32 {
        sim.make_temporary(template, suffix, flags)
    }

    fn mkostemps64(sim, template: *mut c_char, suffix: i32, flags: i32) -> i32 {
        sim.make_temporary(template, suffix, flags)
    }

    fn mkdtemp(sim, template: *mut c_char) -> *mut c_char {
        if leaves_to_libc(sim, template) {
            return mkdtemp::real(template);
        }
        let create = |sim: &mut Sim| Name { sim, name: (AT_FDCWD, template) }.create(|| libc::mkdir(template, 0o700));
        if sim.create_unique(template, 0, create) == 0 { template } else { ptr::null_mut() }
    }
}
