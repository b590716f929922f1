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

/// Watches the tests of one worker, one after another, until it is dropped.
#[derive(Debug, Default)]
pub(crate) struct Watchdog(Option<Child>);

impl Watchdog {
    /// Watches the process that `test` will start. Without a shell there is no watchdog, and the test runs all the same.
    #[cfg(all(unix, not(delay_portable)))]
    pub(crate) fn watch(&mut self, test: &mut Command, scratch: &Path, grace: Duration) {
        use std::{os::unix::process::CommandExt as _, process::Stdio};
        // An earlier test may have signalled its whole process group.
        if self.0.as_mut().is_none_or(|shell| !matches!(shell.try_wait(), Ok(None))) {
            let mut shell = Command::new("/bin/sh");
            shell.args([
                "-c",
                r#"read -r line; rm -rf -- "$1"; sleep "$2"; kill -s KILL -- "-$$""#,
                "cargo-delay-watchdog",
            ]);
            shell.arg(scratch).arg(grace.as_secs().to_string());
            self.0 =
                shell.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null()).process_group(0).spawn().ok();
        }
        if let Some(shell) = &self.0 {
            test.process_group(shell.id().cast_signed());
        }
    }

    /// There is none on this system.
    #[cfg(any(not(unix), delay_portable))]
    pub(crate) fn watch(&mut self, _test: &mut Command, _scratch: &Path, _grace: Duration) {}
}

impl Drop for Watchdog {
    fn drop(&mut self) {
        // The shell has to end before its pipe closes, or it would act.
        let _ = self.0.as_mut().map(|shell| shell.kill().and_then(|()| shell.wait()));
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
        Watchdog::default().watch(test.arg("600"), scratch.path(), Duration::ZERO);
        assert!(scratch.path().exists(), "a dismissed watchdog does nothing");
        let mut watchdog = Watchdog::default();
        watchdog.watch(&mut test, scratch.path(), Duration::ZERO);
        let mut test = test.spawn().unwrap();
        watchdog.0.as_mut().unwrap().stdin = None;
        assert_eq!(test.wait().unwrap().code(), None, "ended by a signal");
        assert!(!scratch.path().exists());
    }
}
