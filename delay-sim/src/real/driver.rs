//! The answers to cargo-delay.

use crate::{
    devices::Devices,
    machine::samples,
    report,
    scheduler::Scheduler,
    wire::{Fact, Reply},
};
use std::{
    fs::File,
    io::{self, BufWriter, Write as _},
    os::fd::AsFd as _,
    sync::OnceLock,
};

const EARLY_ENDS: [Fact; 5] = [Fact::Deadlock, Fact::Cut, Fact::Unsupported, Fact::WantsCopy, Fact::EndangersFiles];

static REPLIES: OnceLock<File> = OnceLock::new();

/// Keeps the standard output, on which cargo-delay reads the answers, under another descriptor.
pub(crate) fn connect() -> io::Result<&'static File> {
    let replies = File::from(io::stdout().as_fd().try_clone_to_owned()?);
    Ok(REPLIES.get_or_init(|| replies))
}

/// Whether cargo-delay waits for an answer, which it does not under a debugger.
pub(super) fn has_driver() -> bool {
    REPLIES.get().is_some()
}

/// Sends one fact at once, because the execution may not live to answer.
pub(crate) fn tell(fact: Fact, text: &str) {
    // If the search is gone, nobody needs it.
    let _ =
        REPLIES.get().map(|mut file| file.write_all(format!("\n{}\n", Reply::Fact(fact, text.to_owned())).as_bytes()));
}

/// Answers the request. Under a debugger, stops there if the execution has ended early.
pub(crate) fn reply(scheduler: &mut Scheduler, devices: &mut Devices) {
    let Some(file) = REPLIES.get() else {
        if let Some((fact, text)) = scheduler.facts.iter().find(|(fact, _)| EARLY_ENDS.contains(fact)) {
            eprintln!("the schedule ends here: {fact} {text}");
            // SAFETY: it has no preconditions.
            unsafe { libc::raise(libc::SIGTRAP) };
        }
        return;
    };
    if scheduler.limits.is_profiled {
        scheduler.facts.learn(Fact::Samples, &samples::all().to_string());
    }
    let mut out = BufWriter::with_capacity(1 << 15, file);
    let _ = report::replies(scheduler, devices).try_for_each(|reply| writeln!(out, "{reply}"));
}
