//! `mkstemp` and its relatives. libc makes their files without passing through the wrappers, and draws their names from real entropy.

use super::files::{self, Name};
use crate::{
    machine::errno::{errno, fail},
    real::guard,
    turns::Sim,
};
use libc::{AT_FDCWD, c_char};
use std::{
    hash::{BuildHasher as _, RandomState},
    ptr, slice,
};

const PLACEHOLDER: &[u8] = b"XXXXXX";
const LETTERS: &[u8] = b"abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789";

/// Writes random names into `template`, before a `suffix` of so many bytes, until `create` finds one that is not taken.
/// `sim` is `None` in a run outside the simulation.
///
/// # Safety
/// `template` is a C string that can be written.
unsafe fn create_unique(
    mut sim: Option<&mut Sim>,
    (template, suffix): (*mut c_char, i32),
    create: impl Fn(Option<Name<'_>>) -> i32,
) -> i32 {
    let end = usize::try_from(suffix).ok().and_then(|suffix| libc::strlen(template).checked_sub(suffix));
    let start = end.and_then(|end| end.checked_sub(PLACEHOLDER.len())).map(|at| template.cast::<u8>().add(at));
    let Some(start) = start.filter(|start| slice::from_raw_parts(*start, PLACEHOLDER.len()) == PLACEHOLDER) else {
        return fail(libc::EINVAL);
    };
    loop {
        for at in 0..PLACEHOLDER.len() {
            let random = sim.as_mut().map_or_else(|| RandomState::new().hash_one(at), |sim| sim.scheduler.draw());
            start.add(at).write(LETTERS[random as usize % LETTERS.len()]);
        }
        let result = create(sim.as_deref_mut().map(|sim| Name { sim, name: (AT_FDCWD, template) }));
        if result >= 0 || errno() != libc::EEXIST {
            return result;
        }
    }
}

/// # Safety
/// `template` is a C string that can be written.
unsafe fn make_file(sim: Option<&mut Sim>, template: *mut c_char, suffix: i32, flags: i32) -> i32 {
    let flags = flags & !libc::O_ACCMODE | libc::O_RDWR | libc::O_CREAT | libc::O_EXCL;
    create_unique(sim, (template, suffix), |name| {
        name.map_or_else(|| files::open::real(template, flags, 0o600), |mut name| name.open(flags, 0o600))
    })
}

/// # Safety
/// `template` is a C string that can be written.
unsafe fn make_directory(sim: Option<&mut Sim>, template: *mut c_char) -> *mut c_char {
    let call = || files::mkdir::real(template, 0o700);
    let result = create_unique(sim, (template, 0), |name| name.map_or_else(call, |mut name| name.create(call)));
    if result == 0 { template } else { ptr::null_mut() }
}

/// Defines wrappers that call a function of this file, both in the simulation and in a run outside it.
macro_rules! wrap_both {
    ($([$($name:ident),+] $parameters:tt -> $result:ty = $function:ident $arguments:tt;)*) => {
        $($(wrap_both!(@one $name $parameters -> $result = $function $arguments);)+)*
    };
    (@one $name:ident($($parameter:ident: $type:ty),*) -> $result:ty = $function:ident($($argument:expr),*)) => {
        wrap! {
            @kernel
            fn $name(sim $(, $parameter: $type)*) -> $result {
                $function(Some(sim) $(, $argument)*)
            } else {
                if guard::is_outside_simulation() { return $function(None $(, $argument)*); }
            }
        }
    };
}

wrap_both! {
    [mkstemp, mkstemp64] (template: *mut c_char) -> i32 = make_file(template, 0, 0);
    [mkostemp, mkostemp64] (template: *mut c_char, flags: i32) -> i32 = make_file(template, 0, flags);
    [mkstemps, mkstemps64] (template: *mut c_char, suffix: i32) -> i32 = make_file(template, suffix, 0);
    [mkostemps, mkostemps64] (template: *mut c_char, suffix: i32, flags: i32) -> i32 = make_file(template, suffix, flags);
    [mkdtemp] (template: *mut c_char) -> *mut c_char = make_directory(template);
}
