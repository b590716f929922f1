//! Borrowed bytes, as the hooks pass them.

/// Bytes that the caller lends for the time of one call. Only the hooks in tokio and `delay-testkit` make these.
#[repr(C)]
pub(super) struct Slice(*const u8, usize);

impl Slice {
    pub(super) fn as_bytes(&self) -> &[u8] {
        // SAFETY: the caller has made this value from a reference that outlives the call.
        unsafe { std::slice::from_raw_parts(self.0, self.1) }
    }

    /// Empty unless the bytes are UTF-8.
    pub(super) fn as_str(&self) -> &str {
        str::from_utf8(self.as_bytes()).unwrap_or_default()
    }
}
