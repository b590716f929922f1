//! A thread that saves the harness's own files for a session, whose threads may be confined.

use std::{
    io,
    sync::mpsc::{self, Sender},
    thread,
};

type Work = Box<dyn FnOnce() + Send>;

/// A thread with the rights of the one that has started it. It ends with this value.
#[derive(Debug)]
pub(super) struct Unconfined(Sender<Work>);

impl Unconfined {
    #[expect(clippy::disallowed_methods, reason = "the thread runs nothing of an execution")]
    pub(super) fn start() -> Self {
        let (sender, receiver) = mpsc::channel::<Work>();
        let serve = move || receiver.into_iter().for_each(|work| work());
        // Without the thread each save fails, which its caller reports.
        let _ = thread::Builder::new().name("delay-files".to_owned()).spawn(serve);
        Self(sender)
    }

    /// Runs `work` on the thread, and waits for its result.
    pub(super) fn run<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> io::Result<T> + Send + 'static,
    ) -> io::Result<T> {
        let (sender, result) = mpsc::channel();
        let _ = self.0.send(Box::new(move || drop(sender.send(work()))));
        result.recv().map_err(|_| io::Error::other("the thread that saves files is not running"))?
    }
}
