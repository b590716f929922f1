//! Decides which address a program gets for a symbol of a shared library, by the symbol's class (`catalogue/functions.rs`).

use crate::{
    catalogue::{Class, functions},
    real::programs::Programs,
    turns::{Sim, programs::needs_real_process},
};
use libc::c_void;
use std::{ffi::CStr, mem, ptr};

/// The beginnings of the file names of glibc's libraries. libm is left out, because all of it is harmless.
const GLIBC: [&str; 6] = ["libc.so", "libpthread.so", "librt.so", "libdl.so", "libutil.so", "libanl.so"];

/// Asks `dladdr1` for the entry of the symbol table.
const RTLD_DL_SYMENT: i32 = 1;
/// The type of a symbol that stands for a variable.
const STT_OBJECT: u8 = 1;

/// Stands in for the function with this index in [`Programs::refused_functions`].
extern "C" fn refuse<const INDEX: usize>() -> ! {
    refuse_by_index(INDEX)
}

fn refuse_by_index(index: usize) -> ! {
    let mut sim = Sim::enter().expect("a program runs inside the simulation");
    let name = sim.programs.refused_functions.get(index);
    let what =
        name.map_or("calls a function of libc that is not simulated".to_owned(), |name| format!("calls `{name}`"));
    needs_real_process(&mut sim, &what)
}

macro_rules! refusals {
    ($($row:literal)*) => { [$(refusals!(@row $row: 0 1 2 3 4 5 6 7 8 9 10 11 12 13 14 15)),*] };
    (@row $row:literal: $($column:literal)*) => { [$(refuse::<{ 16 * $row + $column }>),*] };
}

/// A program often imports such a function without calling it, so each needs a stand-in that knows its name.
const REFUSALS: [[extern "C" fn() -> !; 16]; 8] = refusals!(0 1 2 3 4 5 6 7);

fn refusal(programs: &mut Programs, name: &str) -> usize {
    let (names, refusals) = (&mut programs.refused_functions, REFUSALS.as_flattened());
    let index = names.iter().position(|known| known == name).unwrap_or(names.len());
    if index == names.len() && index < refusals.len() {
        names.push(name.to_owned());
    }
    refusals.get(index).copied().unwrap_or(refuse::<{ usize::MAX }>) as usize
}

/// Whether `address` is that of one of glibc's functions.
fn is_function_of_glibc(address: usize) -> bool {
    // SAFETY: the call writes only these locals. If it succeeds, they point to a C string and to a symbol or nothing.
    unsafe {
        let (mut info, mut symbol) = (mem::zeroed::<libc::Dl_info>(), ptr::null_mut::<c_void>());
        libc::dladdr1(ptr::without_provenance(address), &raw mut info, &raw mut symbol, RTLD_DL_SYMENT) != 0
            && symbol.cast::<libc::Elf64_Sym>().as_ref().is_none_or(|it| it.st_info & 0xf != STT_OBJECT)
            && CStr::from_ptr(info.dli_fname)
                .to_string_lossy()
                .rsplit('/')
                .next()
                .is_some_and(|file| GLIBC.iter().any(|it| file.starts_with(it)))
    }
}

/// The address that a program gets for the symbol with this `name`, whose `usual` address is 0 if no library has it.
pub(super) fn bind(programs: &mut Programs, name: &str, usual: usize) -> usize {
    let is_refused = usual != 0
        && functions::class(name) == Class::NeedsRealProcess
        && (functions::is_listed(name) || is_function_of_glibc(usual));
    if is_refused { refusal(programs, name) } else { usual }
}
