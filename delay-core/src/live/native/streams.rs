//! The standard streams of the process, turned to another place and back. On unix only; elsewhere nothing is turned.
//!
//! Invariants: one redirection at a time; std's own buffer is flushed at each turn, so that every byte goes where it
//! was meant to go; a stream that cannot be turned stays as it is, which costs tidiness and nothing else.

#[cfg(any(not(unix), delay_portable))]
pub use elsewhere::{Capture, Excerpt, Redirected, aloud};
#[cfg(all(unix, not(delay_portable)))]
pub use unix::{Capture, Excerpt, Redirected, aloud};

#[cfg(all(unix, not(delay_portable)))]
mod unix {
    use std::{
        fs::{self, File},
        io::{self, Read as _, Seek as _, Write as _},
        os::{
            fd::{AsFd, BorrowedFd, OwnedFd},
            unix::fs::FileExt as _,
        },
        sync::{Mutex, PoisonError},
    };

    /// Where the streams led before, and where they lead now.
    struct Turned {
        stdout: OwnedFd,
        stderr: OwnedFd,
        to: File,
        kept: Kept,
        /// The empty file of the last [`Excerpt`], for the next one.
        spare: Option<File>,
        has_excerpt: bool,
    }

    /// Whether what is written there is read.
    #[derive(Clone, Copy, PartialEq, Eq)]
    enum Kept {
        Yes,
        No,
    }

    /// The redirection there is.
    static TURNED: Mutex<Option<Turned>> = Mutex::new(None);

    fn with_turned<R>(f: impl FnOnce(&mut Option<Turned>) -> R) -> R {
        f(&mut TURNED.lock().unwrap_or_else(PoisonError::into_inner))
    }

    fn turn(stdout: BorrowedFd<'_>, stderr: BorrowedFd<'_>) -> io::Result<()> {
        // A stream that has no reader any more cannot be flushed, and need not be.
        let _ = io::stdout().flush();
        rustix::stdio::dup2_stdout(stdout)?;
        rustix::stdio::dup2_stderr(stderr)?;
        Ok(())
    }

    impl Turned {
        fn back(&self) -> io::Result<()> {
            turn(self.stdout.as_fd(), self.stderr.as_fd())
        }

        fn away(&self) -> io::Result<()> {
            turn(self.to.as_fd(), self.to.as_fd())
        }
    }

    /// Runs `f` so that what it prints is not lost: with the streams where they led at first, unless they are captured.
    pub fn aloud<R>(f: impl FnOnce() -> R) -> R {
        // The thread that holds the lock has turned them back already, or is this very one: a panic within `f`.
        let Ok(turned) = TURNED.try_lock() else { return f() };
        let Some(turned) = turned.as_ref().filter(|turned| turned.kept == Kept::No) else { return f() };
        let _ = turned.back();
        let result = f();
        let _ = turned.away();
        result
    }

    /// Both streams lead elsewhere until this is dropped.
    #[derive(Debug)]
    pub struct Redirected(());

    impl Redirected {
        /// To the null device. None if they are redirected already, or cannot be.
        pub fn to_null() -> Option<Self> {
            Self::to(fs::OpenOptions::new().write(true).open("/dev/null").ok()?, Kept::No)
        }

        fn to(file: File, kept: Kept) -> Option<Self> {
            with_turned(|turned| {
                if turned.is_some() {
                    return None;
                }
                let stdout = io::stdout().as_fd().try_clone_to_owned().ok()?;
                let stderr = io::stderr().as_fd().try_clone_to_owned().ok()?;
                let new = Turned { stdout, stderr, to: file, kept, spare: None, has_excerpt: false };
                if new.away().is_err() {
                    let _ = new.back();
                    return None;
                }
                *turned = Some(new);
                Some(Self(()))
            })
        }
    }

    impl Drop for Redirected {
        fn drop(&mut self) {
            with_turned(|turned| {
                if let Some(turned) = turned.take() {
                    let _ = turned.back();
                }
            });
        }
    }

    /// Keeps a part of the prints that would otherwise go to the null device.
    #[derive(Debug)]
    pub struct Excerpt(File);

    impl Excerpt {
        /// None unless the streams lead to the null device: they may be shared with other tests, or somebody reads them.
        pub fn begin() -> Option<Self> {
            let mut turned = TURNED.try_lock().ok()?;
            let turned = turned.as_mut().filter(|turned| turned.kept == Kept::No && !turned.has_excerpt)?;
            let file = turned.spare.take().or_else(|| tempfile::tempfile().ok())?;
            turn(file.as_fd(), file.as_fd()).ok()?;
            turned.has_excerpt = true;
            Some(Self(file))
        }

        /// The first `limit` bytes that were printed since the beginning.
        pub fn end(self, limit: u64) -> String {
            let (mut file, mut bytes) = (self.0, Vec::new());
            with_turned(|turned| {
                let turned = turned.as_mut()?;
                turned.has_excerpt = false;
                turned.away().ok()?;
                file.rewind().ok()?;
                (&file).take(limit).read_to_end(&mut bytes).ok()?;
                file.set_len(0).and_then(|()| file.rewind()).ok()?;
                turned.spare.replace(file)
            });
            String::from_utf8_lossy(&bytes).into_owned()
        }
    }

    /// Both streams go to a file that has no name, until this is dropped.
    #[derive(Debug)]
    pub struct Capture {
        file: File,
        taken: u64,
        kept: u64,
        limit: u64,
        _redirected: Redirected,
    }

    impl Capture {
        /// Captures from now on; [`Capture::take`] gives `limit` bytes at most in all. None if it cannot be.
        pub fn begin(limit: u64) -> Option<Self> {
            let file = tempfile::tempfile().ok()?;
            let redirected = Redirected::to(file.try_clone().ok()?, Kept::Yes)?;
            Some(Self { file, taken: 0, kept: 0, limit, _redirected: redirected })
        }

        /// What was printed since the last call.
        pub fn take(&mut self) -> String {
            let _ = io::stdout().flush();
            let end = self.file.metadata().map_or(self.taken, |metadata| metadata.len());
            let wanted = (end - self.taken).min(self.limit - self.kept);
            let mut bytes = vec![0; wanted as usize];
            let read = self.file.read_at(&mut bytes, self.taken).unwrap_or(0);
            bytes.truncate(read);
            (self.taken, self.kept) = (end, self.kept + wanted);
            String::from_utf8_lossy(&bytes).into_owned()
        }

        /// How many bytes were not given.
        pub fn left_out(&self) -> u64 {
            self.taken - self.kept
        }
    }
}

#[cfg(any(not(unix), delay_portable))]
mod elsewhere {
    /// Cannot be made here.
    #[derive(Debug)]
    pub enum Redirected {}

    /// Cannot be made here.
    #[derive(Debug)]
    pub enum Capture {}

    /// Cannot be made here.
    #[derive(Debug)]
    pub enum Excerpt {}

    pub fn aloud<R>(f: impl FnOnce() -> R) -> R {
        f()
    }

    impl Excerpt {
        pub fn begin() -> Option<Self> {
            None
        }

        pub fn end(self, _limit: u64) -> String {
            match self {}
        }
    }

    impl Redirected {
        pub fn to_null() -> Option<Self> {
            None
        }
    }

    impl Capture {
        pub fn begin(_limit: u64) -> Option<Self> {
            None
        }

        pub fn take(&mut self) -> String {
            match *self {}
        }

        pub fn left_out(&self) -> u64 {
            match *self {}
        }
    }
}
