//! Sends log events to the simulator. The command inserts this file into its copies of `log` and `tracing-core`, and does not compile it itself.
//!
//! Older versions of `log` have the 2015 edition, in which `use core::..` does not compile.

unsafe extern "C" {
    fn delay_sim_log_level(filter: usize) -> usize;
}

/// The most detailed level that this execution records, from 1 for errors to 5 for traces. Searches get 0.
#[inline]
pub(crate) fn level() -> usize {
    // SAFETY: the call takes no pointer.
    unsafe { delay_sim_log_level(0) }
}

/// The same level, for a caller that is about to read the logger's own `filter`. That read is inlined into the user's code,
/// so only this call tells the simulator that the read belongs to a log line.
#[inline]
pub(crate) fn level_before<T>(filter: &'static T) -> usize {
    // SAFETY: the simulator only compares the address.
    unsafe { delay_sim_log_level(filter as *const T as usize) }
}

/// The beginning of an event's text. Both libraries also work without an allocator.
pub(crate) struct Line([u8; 1024], usize);

impl Line {
    pub(crate) fn new(level: usize, target: &str, file: Option<&str>, line: Option<u32>) -> Self {
        let mut text = Line([0; 1024], 0);
        let _ = core::fmt::write(&mut text, format_args!("{} {} {}:{}\n", level, target, file.unwrap_or(""), line.unwrap_or(0)));
        text
    }

    pub(crate) fn send(&self) {
        super::tell("log", core::str::from_utf8(&self.0[..self.1]).unwrap_or(""));
    }
}

impl core::fmt::Write for Line {
    fn write_str(&mut self, text: &str) -> core::fmt::Result {
        for character in text.chars() {
            let room = self.0.get_mut(self.1..self.1 + character.len_utf8()).ok_or(core::fmt::Error)?;
            self.1 += character.encode_utf8(room).len();
        }
        Ok(())
    }
}
