//! Asks glibc's own loader about the shared libraries of the process.

use crate::wire::executable::Executable;
use libc::c_void;
use std::ffi::{CStr, CString};

/// The address for each import of an `executable`. `bind` gets the name of a symbol and its usual address, or 0, and returns the
/// address for a program. The error is the end of a sentence about the executable.
///
/// A failed lookup calls `malloc`. So each execution has to call this, even if its copies are mapped already, or the program's
/// addresses would depend on earlier executions.
pub(crate) fn resolve(
    executable: &Executable,
    mut bind: impl FnMut(&str, usize) -> usize,
) -> Result<Vec<usize>, String> {
    let text = |name: &str| CString::new(name).unwrap_or_default();
    // SAFETY: all arguments are C strings. The executable needs these libraries, so their constructors are meant to run.
    unsafe {
        for library in &executable.libraries {
            if libc::dlopen(text(library).as_ptr(), libc::RTLD_NOW | libc::RTLD_GLOBAL).is_null() {
                return Err(format!("needs {library}, which cannot be loaded"));
            }
        }
        let look_up = |name: &CStr, version: &str| {
            let first = libc::dlsym(libc::RTLD_DEFAULT, name.as_ptr());
            // The simulator's wrappers have no versions, and come before libc's functions.
            if version.is_empty() || first != libc::dlsym(libc::RTLD_NEXT, name.as_ptr()) {
                return first.expose_provenance();
            }
            libc::dlvsym(libc::RTLD_DEFAULT, name.as_ptr(), text(version).as_ptr()).expose_provenance()
        };
        let addresses = executable.imports.iter().map(|import| {
            match bind(&import.name, look_up(&text(&import.name), &import.version)) {
                0 if !import.is_weak => Err(format!("needs the symbol `{}`, which no library has", import.name)),
                address => Ok(address.wrapping_add_signed(import.addend)),
            }
        });
        addresses.collect()
    }
}

/// How many bytes below the thread pointer belong to the test binary and to the `padding` library alone.
pub(super) fn room_for_thread_locals(padding: &[u8]) -> usize {
    struct Search<'a> {
        padding: &'a [u8],
        /// The highest address at which the thread-locals of a library end, apart from those of the test binary and the padding.
        end: usize,
    }

    /// # Safety
    /// `info` and its headers can be read, and `search` points to a `Search`.
    unsafe extern "C" fn visit(info: *mut libc::dl_phdr_info, _: usize, search: *mut c_void) -> i32 {
        let (info, search) = (&*info, &mut *search.cast::<Search<'_>>());
        let headers = std::slice::from_raw_parts(info.dlpi_phdr, info.dlpi_phnum.into());
        // The test binary has no name.
        let name = CStr::from_ptr(info.dlpi_name).to_bytes();
        let tls = headers.iter().find(|it| it.p_type == libc::PT_TLS && !name.is_empty() && name != search.padding);
        let end = tls.map_or(0, |tls| info.dlpi_tls_data.addr() + tls.p_memsz as usize);
        // The thread-locals of a library from `dlopen` may lie anywhere in the heap.
        if end <= libc::pthread_self() as usize {
            search.end = search.end.max(end);
        }
        0
    }

    let mut search = Search { padding, end: 0 };
    // SAFETY: `visit` gets a pointer to that local.
    unsafe {
        libc::dl_iterate_phdr(Some(visit), (&raw mut search).cast());
        if search.end == 0 { 0 } else { libc::pthread_self() as usize - search.end }
    }
}
