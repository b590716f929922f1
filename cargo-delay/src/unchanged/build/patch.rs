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
    /// Only in the versions that have the file, and this text in it.
    If(&'static str, &'static Self),
}

const WORKER: &str = "runtime/scheduler/multi_thread/worker.rs";
const SLEEP: &str = "time/sleep.rs";

const BLOCK_ON: &str = "pub fn block_on<";
const WATCH: &str = "let future = crate::__delay::watch(future);";

const POLL_PROCEED: At = At::If("fn poll_proceed(", &At::Body("fn poll_proceed("));
const USE_UP_BUDGET: &str = "let _ = context::budget(|cell| \
    if matches!(cell.get().0, Some(1..)) && crate::__delay::tell_waker(\"budget\", cx) { cell.set(Budget(Some(0))) });";

/// Polls a task between the hooks that `tokio_unstable` offers, which take `$argument`. This method hides the default one below.
macro_rules! with_poll_hooks {
    ($value:literal, $argument:literal) => {
        concat!(
            "#[cfg(tokio_unstable)] impl Handle { fn __delay_poll(&self, task: task::LocalNotified<Arc<Handle>>) { let value = ",
            $value,
            "; self.task_hooks.poll_start_callback(",
            $argument,
            "); task.run(); self.task_hooks.poll_stop_callback(",
            $argument,
            "); } }"
        )
    };
}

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
                crate::runtime::context::enter_runtime(&entered, true, |_| { \
                    let (task, config) = (handle.shared.owned.assert_owner(task), &handle.shared.config); \
                    if !crate::__delay::tell(\"runs hooks\", 0) { return coop::budget(|| task.run()); } \
                    if let Some(hook) = &config.after_unpark { hook() } \
                    coop::budget(|| handle.__delay_poll(task)); \
                    if let Some(hook) = &config.before_park { hook() } \
                }) \
            })); \
        }",
    ),
    (
        WORKER,
        At::Body("fn launch("),
        "if let Some(worker) = self.0.first() { \
            let (runtime, threads) = (&*worker.handle as *const Handle as u64, self.0.len() as u64); \
            crate::__delay::tell(\"threads\", threads); \
            crate::__delay::tell(\"open\", runtime); \
            if worker.handle.blocking_spawner.__delay_has_hooks() && crate::__delay::tell(\"divert\", threads) { \
                crate::__delay::tell(\"has thread hooks\", runtime); \
            } \
        }",
    ),
    (
        WORKER,
        At::Body("fn run(worker: "),
        "let runtime = &*worker.handle as *const Handle as usize; \
         if crate::__delay::must_lend_thread(runtime) { return crate::__delay::lend_thread(runtime, move || run(worker)); }",
    ),
    (
        "runtime/blocking/pool.rs",
        At::End,
        "impl Spawner { #[allow(warnings)] pub(crate) fn __delay_has_hooks(&self) -> bool { \
            self.inner.after_start.is_some() || self.inner.before_stop.is_some() \
        } }",
    ),
    (WORKER, At::If("poll_start_callback(task_id)", &At::End), with_poll_hooks!("task.task_id()", "value")),
    (WORKER, At::If("task_meta = task.task_meta()", &At::End), with_poll_hooks!("task.task_meta()", "&value")),
    (WORKER, At::If("task_meta(_task_schedule_latency)", &At::End), with_poll_hooks!("task.task_meta(None)", "&value")),
    (
        WORKER,
        At::End,
        "#[allow(warnings)] trait DelayPoll { fn __delay_poll(&self, task: task::LocalNotified<Arc<Handle>>) { task.run() } } \
         impl DelayPoll for Handle {}",
    ),
    (
        "runtime/scheduler/multi_thread/handle/metrics.rs",
        At::If("fn num_workers(", &At::Body("fn num_workers(")),
        "crate::__delay::tell(\"count workers\", self as *const Self as u64);",
    ),
    (
        "runtime/mod.rs",
        At::If("context::worker_index()", &At::After("context::worker_index()")),
        ".or_else(crate::__delay::worker_index)",
    ),
    // In a few versions other workers can steal from the LIFO slot.
    (WORKER, At::Count("lifo_slot: Option<"), "const OWN_SLOTS: usize = "),
    // From 1.50 on there is a second call, in `block_in_place`.
    (WORKER, At::Count("cx.defer.wake()"), "const DEFERRED_WAKES: usize = "),
    (WORKER, At::Body("fn block_in_place<"), "crate::__delay::tell(\"block in place\", (DEFERRED_WAKES != 1).into());"),
    (
        WORKER,
        At::Body("fn pre_shutdown("),
        "crate::__delay::tell(\"drop tasks\", &*worker.handle as *const Handle as u64);",
    ),
    (WORKER, At::Body("fn shutdown_core("), "crate::__delay::tell(\"stop drivers\", self as *const Self as u64);"),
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
    ("runtime/task/harness.rs", At::Body("fn poll_future<"), "crate::__delay::tell_waker(\"waker\", &cx);"),
    ("runtime/task/harness.rs", At::Body("fn try_read_output("), "let _joining = crate::__delay::Joining;"),
    ("runtime/task/error.rs", At::Body("fn panic("), "crate::__delay::tell_of(\"panic\", id);"),
    ("runtime/task/core.rs", At::Body("fn take_output("), "crate::__delay::tell_of(\"join\", self.task_id);"),
    ("runtime/runtime.rs", At::Body(BLOCK_ON), WATCH),
    ("runtime/handle.rs", At::Body(BLOCK_ON), WATCH),
    ("runtime/local_runtime/runtime.rs", At::If(BLOCK_ON, &At::Body(BLOCK_ON)), WATCH),
    // The module has moved in 1.44.
    ("runtime/coop.rs", POLL_PROCEED, USE_UP_BUDGET),
    ("task/coop/mod.rs", POLL_PROCEED, USE_UP_BUDGET),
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
    (
        "macros/select.rs",
        At::Before("let out = match "),
        "if $crate::__delay::skips_branch(&fut) { is_pending = true; continue; } ",
    ),
    (
        "time/timeout.rs",
        At::Before("me.value.poll(cx)"),
        "if crate::__delay::tell(\"timed work\", 0) { Poll::Pending } else { ",
    ),
    ("time/timeout.rs", At::After("me.value.poll(cx)"), " }"),
    ("time/timeout.rs", At::After("return Poll::Ready(Ok(v));"), "} else { crate::__delay::tell(\"timeout\", 0);"),
    (SLEEP, At::Body("fn new_timeout("), "crate::__delay::tell(\"new sleep\", 0);"),
    (
        SLEEP,
        At::Body("fn poll_elapsed("),
        "if crate::__delay::expires(self.inner.address(), self.deadline()) { return Poll::Ready(Ok(())); }",
    ),
    (
        SLEEP,
        At::Body("pub fn is_elapsed("),
        "if crate::__delay::tell(\"is elapsed\", self.inner.address()) { return true; }",
    ),
    (SLEEP, At::Body("pub fn reset("), "crate::__delay::tell(\"sleep ends\", self.inner.address());"),
    // `Sleep` cannot have a `Drop` beside its `pin_project!`, but each has a field of this type.
    (
        SLEEP,
        At::End,
        "impl Inner { fn address(&self) -> u64 { self as *const Self as u64 } } \
         impl Drop for Inner { fn drop(&mut self) { crate::__delay::tell(\"sleep ends\", self.address()); } }",
    ),
    (
        SLEEP,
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
    match hooks.iter().find(|(file, at, _)| !matches!(at, At::If(..)) && !from.join(file).exists()) {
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
            if matches!(at, At::If(part, _) if !text.contains(part)) {
                continue;
            }
            let count =
                if let At::Count(part) = at { format!("{};", text.matches(part).count()) } else { String::new() };
            text.insert_str(at.offset(&text)?, &format!("{addition}{count}"));
        }
        crate::build::wrapper::write(&to.join(&file), text.as_bytes())?;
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
            Self::If(_, at) => at.offset(text),
        }
    }
}
