//! Copies tokio's sources from the user's machine and adds a module of hooks, which a few of its functions call first.

use std::{fs, io, path::Path};

/// tokio 1.32 is the oldest version that the hooks are known to fit.
pub(super) const OLDEST_MINOR: u32 = 32;

/// A file, where in it, and what to add.
type Hook = (&'static str, At, &'static str);

#[derive(Debug)]
pub(super) enum At {
    /// After the first `{` that follows this text.
    Body(&'static str),
    Before(&'static str),
    After(&'static str),
    End,
    /// At the end, followed by how often the file has this text, and a semicolon.
    Count(&'static str),
}

const WORKER: &str = "runtime/scheduler/multi_thread/worker.rs";

pub(super) const TOKIO: &[Hook] = &[
    (
        "lib.rs",
        At::End,
        concat!("#[doc(hidden)] #[allow(warnings)] pub mod __delay {\n", include_str!("hooks.rs"), "}"),
    ),
    (
        WORKER,
        At::Body("fn schedule_task("),
        "if crate::__delay::tell(\"divert\", self.shared.remotes.len() as u64) { \
            let (id, handle) = task.__delay_parts(); \
            let has_slot = OWN_SLOTS > 0 && !self.shared.config.disable_lifo_slot; \
            return crate::__delay::schedule(self as *const Self as usize, id, has_slot, Box::new(move || { \
                let entered = crate::runtime::scheduler::Handle::MultiThread(handle.clone()); \
                crate::runtime::context::enter_runtime(&entered, true, |_| coop::budget(|| handle.shared.owned.assert_owner(task).run())) \
            })); \
        }",
    ),
    (
        WORKER,
        At::Body("fn launch("),
        "for worker in &self.0 { crate::__delay::tell(\"open\", &*worker.handle as *const Handle as u64); }",
    ),
    // In a few versions other workers can steal from the LIFO slot.
    (WORKER, At::Count("lifo_slot: Option<"), "const OWN_SLOTS: usize = "),
    // From 1.50 on there is a second call, in `block_in_place`.
    (WORKER, At::Count("cx.defer.wake()"), "const DEFERRED_WAKES: usize = "),
    (WORKER, At::Body("fn block_in_place<"), "crate::__delay::tell(\"block in place\", (DEFERRED_WAKES != 1).into());"),
    (WORKER, At::Body("fn pre_shutdown("), "crate::__delay::tell(\"close\", &*worker.handle as *const Handle as u64);"),
    (
        "runtime/task/mod.rs",
        At::End,
        "impl<S: Clone + 'static> Notified<S> { pub(crate) fn __delay_parts(&self) -> (Id, S) { \
            let header = self.0.raw.header_ptr(); \
            unsafe { (Header::get_id(header), Header::get_scheduler::<S>(header).as_ref().clone()) } \
        } }",
    ),
    ("runtime/task/harness.rs", At::Body("fn complete(self"), "crate::__delay::tell_of(\"end\", self.core().task_id);"),
    ("runtime/task/harness.rs", At::Body("fn poll_inner("), "crate::__delay::tell_of(\"run\", self.core().task_id);"),
    ("runtime/task/harness.rs", At::Body("fn try_read_output("), "let _joining = crate::__delay::Joining;"),
    ("runtime/task/error.rs", At::Body("fn panic("), "crate::__delay::tell_of(\"panic\", id);"),
    ("runtime/task/core.rs", At::Body("fn take_output("), "crate::__delay::tell_of(\"join\", self.task_id);"),
    ("runtime/runtime.rs", At::Body("pub fn block_on<"), "let future = crate::__delay::watch(future);"),
    ("runtime/handle.rs", At::Body("pub fn block_on<"), "let future = crate::__delay::watch(future);"),
    ("runtime/driver.rs", At::Body("fn new(cfg: Cfg"), "crate::__delay::tell(\"runtime\", 0);"),
    (
        "runtime/builder.rs",
        At::Body("pub fn build(&mut self)"),
        "crate::__delay::tell(\"stack\", self.thread_stack_size.unwrap_or(0) as u64); \
         crate::__delay::tell(\"workers\", self.worker_threads.unwrap_or(0) as u64);",
    ),
    (
        "runtime/builder.rs",
        At::End,
        "impl Builder { #[doc(hidden)] pub fn __delay_test(&mut self, may_convert: bool) -> &mut Self { \
            crate::__delay::tell(\"test\", (may_convert && !cfg!(feature = \"rt-multi-thread\")).into()); \
            #[cfg(feature = \"rt-multi-thread\")] \
            if may_convert && crate::__delay::tell(\"convert\", 0) { self.worker_threads(1).kind = Kind::MultiThread; } \
            self \
        } }",
    ),
    ("task/yield_now.rs", At::Body("pub async fn yield_now("), "crate::__delay::tell(\"yield\", 0);"),
    ("macros/support.rs", At::Body("pub fn thread_rng_n("), "crate::__delay::tell(\"select\", 0);"),
    ("macros/select.rs", At::Before("let out = match "), "$crate::__delay::branch(&fut); "),
    ("time/timeout.rs", At::After("return Poll::Ready(Ok(v));"), "} else { crate::__delay::tell(\"timeout\", 0);"),
    ("time/sleep.rs", At::Body("fn new_timeout("), "crate::__delay::tell(\"time\", 0);"),
    (
        "time/sleep.rs",
        At::Body("fn poll_elapsed("),
        "if crate::__delay::expires(self.deadline()) { return Poll::Ready(Ok(())); }",
    ),
    (
        "time/sleep.rs",
        At::Before("Ok(()) => Poll::Ready(())"),
        "Ok(()) if crate::__delay::tell(\"fired\", 0) => Poll::Ready(()), ",
    ),
    ("time/clock.rs", At::Body("pub(crate) fn pause(&self)"), "crate::__delay::tell(\"paused\", 0);"),
    ("time/clock.rs", At::Body("pub fn pause("), "crate::__delay::tell(\"pause\", 0);"),
];

/// For the unit tests of procedural macros, which are built without the simulator but by the same `#[tokio::test]`.
pub(super) const HOST_TOKIO: &[Hook] = &[(
    "runtime/builder.rs",
    At::End,
    "impl Builder { #[doc(hidden)] pub fn __delay_test(&mut self, _: bool) -> &mut Self { self } }",
)];

/// Only a `#[tokio::test]` that leaves its flavor open gets another: a runtime that the program builds is the same in production.
pub(super) const MACROS: &[Hook] = &[
    ("entry.rs", At::Body("fn build(&self)"), "NAMES_FLAVOR.with(|it| it.set(self.flavor.is_some()));"),
    (
        "entry.rs",
        At::Before("if let Some(v) = config.start_paused"),
        "if is_test { \
            let may_convert = !NAMES_FLAVOR.with(|it| it.get()) && config.start_paused != Some(true); \
            rt = quote! { #rt.__delay_test(#may_convert) }; \
        } ",
    ),
    ("entry.rs", At::End, "thread_local!(static NAMES_FLAVOR: std::cell::Cell<bool> = std::cell::Cell::new(false));"),
];

/// Changes whenever the hooks do.
pub(super) fn stamp() -> String {
    format!("{TOKIO:?}{HOST_TOKIO:?}{MACROS:?}")
}

/// Copies the directory `from` to `to`, with the hooks.
pub(super) fn apply(from: &Path, to: &Path, hooks: &[Hook]) -> io::Result<()> {
    match hooks.iter().find(|(file, ..)| !from.join(file).exists()) {
        Some((file, ..)) => Err(unknown(file)),
        None => copy(from, to, Path::new(""), hooks),
    }
}

fn unknown(what: &str) -> io::Error {
    io::Error::other(format!("it has no `{what}`; this version needs a newer cargo-delay"))
}

fn copy(from: &Path, to: &Path, below: &Path, hooks: &[Hook]) -> io::Result<()> {
    for entry in fs::read_dir(from.join(below))? {
        let file = below.join(entry?.file_name());
        if fs::metadata(from.join(&file))?.is_dir() {
            copy(from, to, &file, hooks)?;
            continue;
        }
        let mut text = String::from_utf8_lossy(&fs::read(from.join(&file))?).into_owned();
        for (_, at, addition) in hooks.iter().filter(|(path, ..)| file == Path::new(path)) {
            let count =
                if let At::Count(part) = at { format!("{};", text.matches(part).count()) } else { String::new() };
            text.insert_str(at.offset(&text)?, &format!("{addition}{count}"));
        }
        super::files::write(&to.join(&file), text.as_bytes())?;
    }
    Ok(())
}

impl At {
    fn offset(&self, text: &str) -> io::Result<usize> {
        match self {
            Self::Body(head) => {
                text.find(head).and_then(|at| Some(at + text[at..].find('{')? + 1)).ok_or_else(|| unknown(head))
            }
            Self::Before(line) => text.find(line).ok_or_else(|| unknown(line)),
            Self::After(line) => Ok(Self::Before(line).offset(text)? + line.len()),
            Self::End | Self::Count(_) => Ok(text.len()),
        }
    }
}
