//! What the kernel and libc keep once for each process, and each program needs for itself.
//!
//! Only one program runs at a time. So its environment, working directory, file mask and standard streams are simply made the real
//! ones whenever its turn begins. Functions without a wrapper and foreign children then see the right ones too.

use libc::c_char;
use std::{
    ffi::{CStr, CString},
    fs::File,
    io,
    os::{
        fd::{AsRawFd as _, OwnedFd},
        unix::fs::OpenOptionsExt as _,
    },
    path::Path,
    ptr,
    rc::Rc,
};

unsafe extern "C" {
    static mut environ: Strings;
    static mut stdout: *mut libc::FILE;
}

/// A list of C strings that ends in a null pointer, as `argv` does.
pub(crate) type Strings = *const *mut c_char;

/// # Safety
/// `list` is null, or ends in a null pointer.
pub(crate) unsafe fn items(list: Strings) -> impl Iterator<Item = *mut c_char> {
    (0..).map_while(move |at| Some(*list.as_ref().map(|_| list.add(at))?).filter(|it| !it.is_null()))
}

/// A copy of a `list` and of its strings, which lasts for the rest of the execution.
///
/// # Safety
/// `list` is null, or a list of C strings that ends in a null pointer.
pub(crate) unsafe fn copy_strings(list: Strings) -> Strings {
    leak(items(list).map(|item| CString::from(CStr::from_ptr(item)).into_raw()))
}

fn leak(items: impl Iterator<Item = *mut c_char>) -> Strings {
    items.chain([ptr::null_mut()]).collect::<Vec<_>>().leak().as_mut_ptr()
}

/// Opens a directory so that it can become the working directory.
pub(crate) fn open_directory(path: &Path) -> io::Result<Rc<OwnedFd>> {
    Ok(Rc::new(File::options().read(true).custom_flags(libc::O_PATH | libc::O_DIRECTORY).open(path)?.into()))
}

#[derive(Clone)]
pub(crate) struct Surroundings {
    pub(crate) environment: Strings,
    pub(crate) directory: Rc<OwnedFd>,
    pub(crate) file_mask: libc::mode_t,
    /// Descriptors that the program does not know, and of which its numbers 0, 1 and 2 are copies during its turns.
    pub(crate) streams: [i32; 3],
}

impl Surroundings {
    /// The present surroundings of the process.
    pub(crate) fn of_test() -> io::Result<Self> {
        // SAFETY: the calls take no pointers.
        let (file_mask, streams) = unsafe {
            let mask = libc::umask(0);
            libc::umask(mask);
            (mask, [0, 1, 2].map(|fd| libc::fcntl(fd, libc::F_DUPFD_CLOEXEC, 3)))
        };
        Ok(Self { environment: ptr::null(), directory: open_directory(".".as_ref())?, file_mask, streams })
    }

    /// Notes the changes that the running program has made to its environment.
    pub(crate) fn save(&mut self) {
        // SAFETY: only the running thread uses the environment. `setenv` may have allocated the list, and would reuse that memory for
        // the next program. It never frees a string.
        unsafe {
            if self.environment != environ {
                self.environment = leak(items(environ));
            }
        }
    }

    /// Makes these surroundings the real ones, in place of the `present` ones.
    pub(crate) fn enter(&self, present: &Self) {
        // SAFETY: the list lasts for the rest of the execution. The other calls replace only what `present` has put there.
        unsafe {
            environ = self.environment;
            if !Rc::ptr_eq(&self.directory, &present.directory) {
                libc::fchdir(self.directory.as_raw_fd());
            }
            if self.file_mask != present.file_mask {
                libc::umask(self.file_mask);
            }
            if self.streams[1] != present.streams[1] {
                libc::fflush(stdout);
            }
            for (fd, (new, _)) in
                (0..).zip(self.streams.iter().zip(present.streams)).filter(|(_, (new, old))| *new != old)
            {
                libc::dup2(*new, fd);
            }
        }
    }
}
