//! The answers to cargo-delay.

use crate::{
    devices::Devices,
    machine::samples,
    report,
    scheduler::Scheduler,
    wire::{End, Fact, Learned, Reply},
};
use std::{
    fs::File,
    io::{self, BufWriter, Write as _},
    os::fd::{AsFd as _, AsRawFd as _, RawFd},
    sync::OnceLock,
};

static REPLIES: OnceLock<File> = OnceLock::new();

/// Keeps the standard output, on which cargo-delay reads the answers, under another descriptor.
pub(crate) fn connect() -> io::Result<&'static File> {
    let replies = File::from(io::stdout().as_fd().try_clone_to_owned()?);
    Ok(REPLIES.get_or_init(|| replies))
}

/// Sends the answers of a run outside the simulation to a `file`.
pub(crate) fn connect_to(file: File) {
    REPLIES.get_or_init(|| file);
}

/// Whether cargo-delay waits for an answer, which it does not under a debugger.
pub(crate) fn has_driver() -> bool {
    REPLIES.get().is_some()
}

/// The file descriptor of the pipe to cargo-delay. `server/watch.rs` uses it to tell a full pipe from a test that is stuck.
pub(crate) fn descriptor() -> Option<RawFd> {
    REPLIES.get().map(File::as_raw_fd)
}

/// Sends one fact at once, because the execution may not live to answer.
pub(crate) fn tell(fact: Learned) {
    send(&Reply::Fact(fact));
}

/// The same for a `fact` that the execution has learned already.
pub(crate) fn tell_known<T>(scheduler: &Scheduler, fact: Fact<T>) {
    scheduler.facts.learned(fact).into_iter().for_each(tell);
}

/// Says why the execution is about to end. Under a debugger, stops the program there.
pub(crate) fn tell_end(end: End, text: &str) {
    send(&Reply::End(end, text.to_owned()));
    if !has_driver() && end != End::Exit {
        eprintln!("the schedule ends here: {end} {text}");
        // SAFETY: it has no preconditions.
        unsafe { libc::raise(libc::SIGTRAP) };
    }
}

/// Sends one line, unless the search is gone.
pub(crate) fn send(reply: &Reply) {
    let _ = REPLIES.get().map(|mut file| file.write_all(format!("\n{reply}\n").as_bytes()));
}

/// Answers the request.
pub(crate) fn reply(scheduler: &mut Scheduler, devices: &mut Devices) {
    let Some(file) = REPLIES.get() else { return };
    if scheduler.limits.is_profiled {
        scheduler.facts.set_once(Fact::Samples, &samples::all());
    }
    let mut out = BufWriter::with_capacity(1 << 15, file);
    let _ = report::replies(scheduler, devices).try_for_each(|reply| writeln!(out, "{reply}"));
}
