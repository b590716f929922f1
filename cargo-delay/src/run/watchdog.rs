//! Ends a test whose `cargo delay` was killed and could not do so itself. On unix only.
//!
//! A shell waits for the end of a pipe that only this process holds open. It then removes the run's directory, which asks the
//! test to stop and save its checkpoint, and after a time kills what is left.
//!
//! Invariant: the shell leads the test's process group and signals only that, so a reused process id is never hit.

use std::{
    path::Path,
    process::{Child, Command},
    time::Duration,
};

/// Watches until it is dropped.
#[derive(Debug)]
pub(crate) struct Watchdog(Child);

impl Watchdog {
    /// Watches the process that `test` will start. Without a shell there is no watchdog, and the test runs all the same.
    #[cfg(all(unix, not(delay_portable)))]
    pub(crate) fn over(test: &mut Command, scratch: &Path, grace: Duration) -> Option<Self> {
        use std::{os::unix::process::CommandExt as _, process::Stdio};
        let mut shell = Command::new("/bin/sh");
        shell.args([
            "-c",
            r#"read -r line; rm -rf -- "$1"; sleep "$2"; kill -s KILL -- "-$$""#,
            "cargo-delay-watchdog",
        ]);
        shell.arg(scratch).arg(grace.as_secs().to_string());
        shell.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null()).process_group(0);
        let shell = shell.spawn().ok()?;
        test.process_group(shell.id().cast_signed());
        Some(Self(shell))
    }

    /// There is none on this system.
    #[cfg(any(not(unix), delay_portable))]
    pub(crate) fn over(_test: &mut Command, _scratch: &Path, _grace: Duration) -> Option<Self> {
        None
    }
}

impl Drop for Watchdog {
    fn drop(&mut self) {
        // Before the pipe closes, or it would act. Already gone is as good.
        let _ = self.0.kill().and_then(|()| self.0.wait());
    }
}

#[cfg(test)]
#[cfg(all(unix, not(delay_portable)))]
mod tests {
    use super::*;

    #[test]
    fn a_test_that_does_not_stop_is_killed_when_the_pipe_closes() {
        let scratch = tempfile::tempdir().unwrap();
        let mut test = Command::new("sleep");
        drop(Watchdog::over(test.arg("600"), scratch.path(), Duration::ZERO));
        assert!(scratch.path().exists(), "a dismissed watchdog does nothing");
        let mut watchdog = Watchdog::over(&mut test, scratch.path(), Duration::ZERO).unwrap();
        let mut test = test.spawn().unwrap();
        watchdog.0.stdin = None;
        assert_eq!(test.wait().unwrap().code(), None, "ended by a signal");
        assert!(!scratch.path().exists());
    }
}
