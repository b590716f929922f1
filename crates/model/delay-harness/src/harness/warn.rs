//! Warnings that show although the test passes and its output is captured.

use std::{
    collections::BTreeSet,
    io::{self, Write as _},
    sync::{Mutex, PoisonError},
};

/// Prints a line past the test runner's capture, unless this process has printed it already.
pub(super) fn once(text: &str) {
    static PRINTED: Mutex<BTreeSet<String>> = Mutex::new(BTreeSet::new());
    if !PRINTED.lock().unwrap_or_else(PoisonError::into_inner).insert(text.to_owned()) {
        return;
    }
    // libtest captures only the print macros. A warning that cannot be written must not fail a test.
    let _ = super::quiet::aloud(|| io::stderr().write_all(format!("{text}\n").as_bytes()));
    #[cfg(all(unix, not(delay_portable)))]
    let _ = past_nextest(text);
}

/// Prints advice once a run. Under nextest, where each test has its own process, it is left out.
pub(super) fn hint(text: &str) {
    if std::env::var_os("NEXTEST").is_none() {
        once(&format!("note: {text}"));
    }
}

/// nextest captures the streams themselves, which leaves the terminal.
#[cfg(all(unix, not(delay_portable)))]
fn past_nextest(text: &str) -> io::Result<()> {
    use rustix::termios::{LocalModes, isatty, tcgetattr};
    if std::env::var_os("NEXTEST").is_none() || isatty(io::stderr()) {
        return Ok(());
    }
    let mut terminal = std::fs::File::options().write(true).open("/dev/tty")?;
    // Tests run in the background, and this mode suspends a background process that writes.
    if tcgetattr(&terminal)?.local_modes.contains(LocalModes::TOSTOP) {
        return Ok(());
    }
    // The cursor may be in a progress bar.
    terminal.write_all(format!("\n{text}\n").as_bytes())
}
