//! Converts between `Result` and libc's way to report an error.

pub(crate) fn errno() -> i32 {
    std::io::Error::last_os_error().raw_os_error().unwrap_or(0)
}

pub(crate) fn set_errno(errno: i32) {
    // SAFETY: errno is this thread's.
    unsafe { *libc::__errno_location() = errno };
}

/// Fails as a function of libc does.
pub(crate) fn fail<T: From<i8>>(errno: i32) -> T {
    set_errno(errno);
    T::from(-1)
}

/// A result of the simulated kernel, as a function of libc gives it.
pub(crate) fn answer<T: From<i8>>(result: Result<T, i32>) -> T {
    result.unwrap_or_else(fail)
}

/// A result of a function of libc, as the simulated kernel gives it.
pub(crate) fn checked(result: isize) -> Result<usize, i32> {
    usize::try_from(result).map_err(|_| errno())
}
