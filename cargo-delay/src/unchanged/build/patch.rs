//! Copies tokio's sources from the user's machine and adds a module of hooks, which a few of its functions call first.

use delay_sim::wire::HOOK_SOURCE;
use std::{collections::BTreeSet, fs, io, path::Path};

/// tokio 1.32 is the oldest version that the hooks are known to fit.
pub(super) const OLDEST_MINOR: u32 = 32;

/// A file, where in it, and what to add.
pub(super) type Hook = (&'static str, At, &'static str);

#[derive(Clone, Copy, Debug)]
pub(super) enum At {
    /// After the first `{` that follows this text.
    Body(&'static str),
    Before(&'static str),
    After(&'static str),
    End,
    /// At the end, followed by how often the file has this text, and a semicolon.
    Count(&'static str),
    /// Only in the versions that have the file, and this text in it. The hook serves a feature that other versions lack, or have
    /// in another place.
    If(Feature, &'static str, &'static Self),
    /// At the end, if the file has this text.
    EndIf(&'static str),
}

/// A part of tokio that needs one of several hooks, depending on the version.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) struct Feature {
    /// A version has the feature if this text is anywhere in its sources.
    sign: &'static str,
    /// What the user loses if none of the hooks applies.
    loss: &'static str,
}

const BUDGET: Feature = Feature { sign: "coop::", loss: "the risk `yields` is not searched" };
const WORKER_COUNT: Feature =
    Feature { sign: "num_workers", loss: "more tasks may run at once than `num_workers` says" };
const WORKER_INDEX: Feature = Feature { sign: "pub fn worker_index(", loss: "`worker_index` returns `None` in tasks" };
const METRICS: Feature =
    Feature { sign: "pub fn metrics(", loss: "an `OPEN` result does not name the runtime's metrics as a cause" };
const LOCAL_RUNTIME: Feature =
    Feature { sign: "pub struct LocalRuntime", loss: "the `block_on` of a `LocalRuntime` is not followed" };
const POLL_HOOKS: Feature =
    Feature { sign: "poll_start_callback", loss: "the runtime's hooks before and after a poll do not run" };

const WORKER: &str = "runtime/scheduler/multi_thread/worker.rs";
const SLEEP: &str = "time/sleep.rs";

const BLOCK_ON: &str = "pub fn block_on<";
const WATCH: &str = "let future = crate::__delay::watch(future);";

const POLL_PROCEED: At = At::If(BUDGET, "fn poll_proceed(", &At::Body("fn poll_proceed("));
const USE_UP_BUDGET: &str = "let _ = context::budget(|cell| \
    if cell.get().0 == Some(0) { crate::__delay::tell!(Task::LacksBudget); } \
    else if cell.get().0.is_some() && crate::__delay::tell!(Task::UsesBudget(crate::__delay::waker(cx))) { cell.set(Budget(Some(0))) });";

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
        concat!(
            "#[doc(hidden)] #[allow(warnings)] pub mod __delay {\n",
            include_str!("hooks.rs"),
            "pub(crate) mod hook {\n"
        ),
    ),
    ("lib.rs", At::End, HOOK_SOURCE),
    ("lib.rs", At::End, "} }"),
    (
        WORKER,
        At::Body("fn schedule_task("),
        "if crate::__delay::tell!(self as *const Self as usize, Pool::MayDivert { workers: self.shared.remotes.len() }) { \
            let (id, handle) = task.__delay_parts(); \
            let has_slot = OWN_SLOTS > 0 && !self.shared.config.disable_lifo_slot; \
            return crate::__delay::schedule(self as *const Self as usize, id, has_slot, Box::new(move || { \
                let entered = crate::runtime::scheduler::Handle::MultiThread(handle.clone()); \
                crate::runtime::context::enter_runtime(&entered, true, |_| { \
                    let (task, config) = (handle.shared.owned.assert_owner(task), &handle.shared.config); \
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
            let (runtime, workers) = (&*worker.handle as *const Handle as usize, self.0.len()); \
            crate::__delay::tell!(runtime, Pool::Opens { workers }); \
            if worker.handle.blocking_spawner.__delay_has_hooks() && crate::__delay::tell!(runtime, Pool::MayDivert { workers }) { \
                crate::__delay::tell!(runtime, Pool::HasThreadHooks); \
            } \
        }",
    ),
    (
        WORKER,
        At::Body("fn run(worker: "),
        "let runtime = &*worker.handle as *const Handle as usize; \
         if crate::__delay::must_lend_thread(runtime) { return crate::__delay::lend_thread(runtime, move || run(worker)); } \
         let _working = crate::__delay::Working(runtime);",
    ),
    (
        "runtime/blocking/pool.rs",
        At::End,
        "impl Spawner { #[allow(warnings)] pub(crate) fn __delay_has_hooks(&self) -> bool { \
            self.inner.after_start.is_some() || self.inner.before_stop.is_some() \
        } }",
    ),
    (WORKER, At::If(POLL_HOOKS, "poll_start_callback(task_id)", &At::End), with_poll_hooks!("task.task_id()", "value")),
    (
        WORKER,
        At::If(POLL_HOOKS, "task_meta = task.task_meta()", &At::End),
        with_poll_hooks!("task.task_meta()", "&value"),
    ),
    (
        WORKER,
        At::If(POLL_HOOKS, "task_meta(_task_schedule_latency)", &At::End),
        with_poll_hooks!("task.task_meta(None)", "&value"),
    ),
    (
        WORKER,
        At::End,
        "#[allow(warnings)] trait DelayPoll { fn __delay_poll(&self, task: task::LocalNotified<Arc<Handle>>) { task.run() } } \
         impl DelayPoll for Handle {}",
    ),
    (
        "runtime/scheduler/multi_thread/handle/metrics.rs",
        At::If(WORKER_COUNT, "fn num_workers(", &At::Body("fn num_workers(")),
        "crate::__delay::tell!(self as *const Self as usize, Pool::IsCounted);",
    ),
    (
        "runtime/mod.rs",
        At::If(WORKER_INDEX, "context::worker_index()", &At::After("context::worker_index()")),
        ".or_else(crate::__delay::worker_index)",
    ),
    (
        "runtime/handle.rs",
        At::If(METRICS, "pub fn metrics(", &At::Body("pub fn metrics(")),
        "crate::__delay::tell!(Runtime::IsMeasured);",
    ),
    // In a few versions other workers can steal from the LIFO slot.
    (WORKER, At::Count("lifo_slot: Option<"), "const OWN_SLOTS: usize = "),
    // From 1.50 on there is a second call, in `block_in_place`.
    (WORKER, At::Count("cx.defer.wake()"), "const DEFERRED_WAKES: usize = "),
    (
        WORKER,
        At::Body("fn block_in_place<"),
        "crate::__delay::tell!(Task::BlocksInPlace { wakes_yielded: DEFERRED_WAKES != 1 });",
    ),
    (
        WORKER,
        At::Body("fn pre_shutdown("),
        "crate::__delay::tell!(&*worker.handle as *const Handle as usize, Pool::DropsTasks);",
    ),
    (WORKER, At::Body("fn shutdown_core("), "crate::__delay::tell!(self as *const Self as usize, Pool::StopsDrivers);"),
    (
        "runtime/task/mod.rs",
        At::End,
        "impl<S: Clone + 'static> Notified<S> { pub(crate) fn __delay_parts(&self) -> (Id, S) { \
            let header = self.0.raw.header_ptr(); \
            unsafe { (Header::get_id(header), Header::get_scheduler::<S>(header).as_ref().clone()) } \
        } }",
    ),
    (
        "runtime/task/harness.rs",
        At::Body("fn complete(self"),
        "crate::__delay::tell!(Task::Ends(crate::__delay::number(self.core().task_id)));",
    ),
    (
        "runtime/task/harness.rs",
        At::Body("fn poll_inner("),
        "crate::__delay::tell!(Task::Runs(crate::__delay::number(self.core().task_id)));",
    ),
    (
        "runtime/task/harness.rs",
        At::Body("fn poll_future<"),
        "crate::__delay::tell!(Task::GetsWaker(crate::__delay::waker(&cx)));",
    ),
    ("runtime/task/harness.rs", At::Body("fn try_read_output("), "let _joining = crate::__delay::Joining;"),
    (
        "runtime/task/error.rs",
        At::Body("fn panic("),
        "crate::__delay::tell!(Task::Panics(crate::__delay::number(id)));",
    ),
    (
        "runtime/task/core.rs",
        At::Body("fn take_output("),
        "crate::__delay::tell!(Task::IsJoined(crate::__delay::number(self.task_id)));",
    ),
    (
        "runtime/task/core.rs",
        At::Body("fn drop_future_or_output("),
        "crate::__delay::tell!(Task::IsDropped(crate::__delay::number(self.task_id)));",
    ),
    ("runtime/runtime.rs", At::Body(BLOCK_ON), WATCH),
    ("runtime/handle.rs", At::Body(BLOCK_ON), WATCH),
    ("runtime/local_runtime/runtime.rs", At::If(LOCAL_RUNTIME, BLOCK_ON, &At::Body(BLOCK_ON)), WATCH),
    // The module has moved in 1.44.
    ("runtime/coop.rs", POLL_PROCEED, USE_UP_BUDGET),
    ("task/coop/mod.rs", POLL_PROCEED, USE_UP_BUDGET),
    ("runtime/driver.rs", At::Body("fn new(cfg: Cfg"), "crate::__delay::tell!(Runtime::IsBuilt);"),
    (
        "runtime/builder.rs",
        At::Body("pub fn build(&mut self)"),
        "let (stack_bytes, workers) = (self.thread_stack_size.unwrap_or(0), self.worker_threads.unwrap_or(0)); \
         crate::__delay::tell!(Runtime::IsConfigured { stack_bytes, workers });",
    ),
    (
        "runtime/builder.rs",
        At::End,
        "impl Builder { #[doc(hidden)] pub fn __delay_test(&mut self, may_convert: bool) -> &mut Self { \
            crate::__delay::tell!(Runtime::IsForTest { cannot_convert: may_convert && !cfg!(feature = \"rt-multi-thread\") }); \
            #[cfg(feature = \"rt-multi-thread\")] \
            if may_convert && crate::__delay::tell!(Runtime::MayConvert) { self.worker_threads(1).kind = Kind::MultiThread; } \
            self \
        } }",
    ),
    ("task/yield_now.rs", At::Body("pub async fn yield_now("), "crate::__delay::tell!(Task::Yields);"),
    (
        "macros/support.rs",
        At::Body("pub fn thread_rng_n("),
        "if n > 0 { return crate::__delay::first_branch(crate::runtime::context::thread_rng_n(n), n); }",
    ),
    (
        "macros/select.rs",
        At::Before("let out = match "),
        "if $crate::__delay::skips_branch(&fut) { is_pending = true; continue; } ",
    ),
    ("macros/select.rs", At::After("_ => continue,"), "} { $crate::__delay::takes_branch(branch);"),
    (
        "time/timeout.rs",
        At::Before("me.value.poll(cx)"),
        "if crate::__delay::tell!(Timer::GuardsWork) { Poll::Pending } else { ",
    ),
    ("time/timeout.rs", At::After("me.value.poll(cx)"), " }"),
    ("time/timeout.rs", At::After("return Poll::Ready(Ok(v));"), "} else { crate::__delay::tell!(Timer::IsTimeout);"),
    (SLEEP, At::Body("fn new_timeout("), "crate::__delay::tell!(Timer::IsMade);"),
    (
        SLEEP,
        At::Body("fn poll_elapsed("),
        "if crate::__delay::expires(self.inner.address(), self.deadline()) { return Poll::Ready(Ok(())); }",
    ),
    (
        SLEEP,
        At::Body("pub fn is_elapsed("),
        "if crate::__delay::tell!(Timer::IsElapsed(self.inner.address())) { return true; }",
    ),
    (SLEEP, At::Body("pub fn reset("), "crate::__delay::tell!(Timer::Ends(self.inner.address()));"),
    // `Sleep` cannot have a `Drop` beside its `pin_project!`, but each has a field of this type.
    (
        SLEEP,
        At::End,
        "impl Inner { fn address(&self) -> usize { self as *const Self as usize } } \
         impl Drop for Inner { fn drop(&mut self) { crate::__delay::tell!(Timer::Ends(self.address())); } }",
    ),
    (
        SLEEP,
        At::Before("Ok(()) => Poll::Ready(())"),
        "Ok(()) if crate::__delay::tell!(Timer::Fires) => Poll::Ready(()), ",
    ),
    ("time/clock.rs", At::Body("pub(crate) fn pause(&self)"), "crate::__delay::tell!(Runtime::IsPaused);"),
    ("time/clock.rs", At::Body("pub fn pause("), "crate::__delay::tell!(Runtime::WillPause);"),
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

/// Copies the directory `from` to `to`, with the hooks. Returns a warning for each feature of those sources that no hook fits.
/// Any other hook that does not fit is an error.
pub(super) fn apply(from: &Path, to: &Path, hooks: &[Hook]) -> io::Result<Vec<String>> {
    if let Some((file, ..)) = hooks.iter().find(|(file, at, _)| !matches!(at, At::If(..)) && !from.join(file).exists())
    {
        return Err(unknown(file));
    }
    let mut features = Features::default();
    copy(from, to, Path::new(""), hooks, &mut features)?;
    let warning = |feature: &Feature| format!("{}; {OUTDATED}", feature.loss);
    Ok(features.present.difference(&features.hooked).map(warning).collect())
}

/// The features that the sources have, and those that have got a hook.
#[derive(Default)]
struct Features {
    present: BTreeSet<Feature>,
    hooked: BTreeSet<Feature>,
}

const OUTDATED: &str = "this version needs a newer cargo-delay";

fn unknown(what: &str) -> io::Error {
    io::Error::other(format!("it has no `{what}`; {OUTDATED}"))
}

fn copy(from: &Path, to: &Path, below: &Path, hooks: &[Hook], features: &mut Features) -> io::Result<()> {
    for entry in fs::read_dir(from.join(below))? {
        let file = below.join(entry?.file_name());
        if fs::metadata(from.join(&file))?.is_dir() {
            copy(from, to, &file, hooks, features)?;
            continue;
        }
        let mut text = String::from_utf8_lossy(&fs::read(from.join(&file))?).into_owned();
        for (_, at, _) in hooks {
            if let At::If(feature, ..) = at
                && !features.present.contains(feature)
                && text.contains(feature.sign)
            {
                features.present.insert(*feature);
            }
        }
        for (_, at, addition) in hooks.iter().filter(|(path, ..)| file == Path::new(path)) {
            if let At::If(feature, part, _) = at {
                if !text.contains(part) {
                    continue;
                }
                features.hooked.insert(*feature);
            }
            if matches!(at, At::EndIf(part) if !text.contains(part)) {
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
            Self::End | Self::EndIf(_) | Self::Count(_) => Ok(text.len()),
            Self::If(_, _, at) => at.offset(text),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOOKS: &[Hook] = &[("lib.rs", At::Body("fn run("), " hook();"), ("coop.rs", POLL_PROCEED, " budget();")];

    /// The warnings for sources with these `files`, and the patched `lib.rs`.
    fn patch(files: &[(&str, &str)]) -> io::Result<(Vec<String>, String)> {
        let (from, to) = (tempfile::tempdir()?, tempfile::tempdir()?);
        files.iter().try_for_each(|(name, text)| fs::write(from.path().join(name), text))?;
        Ok((apply(from.path(), to.path(), HOOKS)?, fs::read_to_string(to.path().join("lib.rs"))?))
    }

    #[test]
    fn a_hook_that_every_version_needs_is_an_error_if_it_does_not_fit() {
        for (files, missing) in
            [([("lib.rs", "fn start() {}")], "`fn run(`"), ([("main.rs", "fn run() {}")], "`lib.rs`")]
        {
            assert_eq!(patch(&files).unwrap_err().to_string(), format!("it has no {missing}; {OUTDATED}"));
        }
    }

    #[test]
    fn a_feature_that_no_hook_fits_gets_a_warning() {
        let (plain, with_budget) = (("lib.rs", "fn run() {}"), ("lib.rs", "fn run() { coop::go(); }"));
        assert_eq!(patch(&[plain]).unwrap(), (Vec::new(), "fn run() { hook();}".to_owned()));
        assert_eq!(patch(&[with_budget, ("coop.rs", "fn poll_proceed() {}")]).unwrap().0, [""; 0]);
        for moved in [("coop.rs", "fn poll_budget() {}"), ("budget.rs", "fn poll_proceed() {}")] {
            assert_eq!(
                patch(&[with_budget, moved]).unwrap().0,
                [format!("the risk `yields` is not searched; {OUTDATED}")]
            );
        }
    }
}
