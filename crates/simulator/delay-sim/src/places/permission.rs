//! Asks the kernel whether the user may change a real file. The user owns every copy in the view, so a change that the kernel would
//! refuse has to fail before the file is copied.
#![expect(unsafe_code, reason = "std has no `access`")]

use std::{
    ffi::CString,
    io,
    os::unix::{ffi::OsStrExt as _, fs::MetadataExt as _},
    path::Path,
};

/// Returns the error number with which a write to the file at `path`, or to the names in that directory, would fail.
pub(super) fn to_write(path: &Path) -> Result<(), i32> {
    let path = CString::new(path.as_os_str().as_bytes()).map_err(|_| libc::EINVAL)?;
    // SAFETY: the string ends in a zero byte.
    match unsafe { libc::faccessat(libc::AT_FDCWD, path.as_ptr(), libc::W_OK, libc::AT_EACCESS) } {
        0 => Ok(()),
        _ => Err(io::Error::last_os_error().raw_os_error().unwrap_or(libc::EACCES)),
    }
}

/// The same for a change of the metadata, which the owner may make even if the file is read-only.
pub(super) fn to_change_metadata(path: &Path) -> Result<(), i32> {
    // SAFETY: the call has no preconditions.
    let is_own = path.symlink_metadata().is_ok_and(|it| it.uid() == unsafe { libc::geteuid() });
    match to_write(path) {
        Err(libc::EROFS) => Err(libc::EROFS),
        Err(_) if !is_own => Err(libc::EPERM),
        _ => Ok(()),
    }
}
