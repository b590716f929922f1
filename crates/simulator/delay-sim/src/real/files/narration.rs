//! Records for a report which file a step uses, what the call has done to that file, and its result.

use super::opened_path;
use crate::{
    machine::errno::errno,
    places::moved,
    real::guard,
    scheduler::Scheduler,
    wire::{Addresses, FILES, FileAction, FileCall, ServerExchange, mix_bytes},
};
use std::path::{self, Component, Path, PathBuf};

/// The absolute path by which the test knows a file. `path` may be relative, or begin with that of a descriptor.
///
/// Links are not resolved, because `realpath` would call `malloc` and so shift the program's later addresses.
pub(crate) fn absolute(path: &Path) -> Option<PathBuf> {
    let below_descriptor = |start| moved(path, start, &opened_path(start)?);
    let path = guard::exempt(|| path.ancestors().find_map(below_descriptor).or_else(|| path::absolute(path).ok()))?;
    let mut direct = PathBuf::new();
    for component in guard::visible(path).components() {
        if component == Component::ParentDir {
            direct.pop();
        } else {
            direct.push(component);
        }
    }
    Some(direct)
}

/// The name of the file at `path` in a report, and the number by which the report finds the other calls on that file.
fn name_and_topic(scheduler: &Scheduler, path: &Path) -> Option<(String, u32)> {
    let path = absolute(path).filter(|_| path.file_name().is_some() && path != Path::new("/dev/null"))?;
    let topic = mix_bytes(scheduler.disk_host() as u64, path.as_os_str().as_encoded_bytes()) as u32;
    Some((format!("`{}`", guard::shown(&path).trim_end_matches(" (deleted)").escape_debug()), topic))
}

/// The running process has just taken the step before a call on the file at `path`, which may be empty.
///
/// A report names that file, and compares the order of the calls on it. The call counts as a read until [`narrate_file_change`].
pub(crate) fn narrate_file(scheduler: &mut Scheduler, path: impl FnOnce() -> PathBuf) {
    if !scheduler.limits.is_narrated {
        return;
    }
    scheduler.me().file_step = None;
    let entries = &scheduler.history.log.entries;
    let is_logged = entries.last().is_some_and(|it| (it.process as usize, it.address) == (scheduler.current, FILES));
    let Some((name, topic)) = is_logged.then(|| name_and_topic(scheduler, &path())).flatten() else { return };
    let at = entries.len() - 1;
    let exchange = ServerExchange { topics: Addresses(vec![topic]), only_reads: true, ..ServerExchange::default() };
    scheduler.history.log.exchanges.insert(at, exchange);
    scheduler.history.log.texts.insert(at, name);
    scheduler.me().file_step = Some(at);
}

/// The call of [`narrate_file`] may change its file.
pub(crate) fn narrate_file_change(scheduler: &mut Scheduler) {
    if let Some(exchange) = scheduler.me().file_step.and_then(|at| scheduler.history.log.exchanges.get_mut(&at)) {
        exchange.only_reads = false;
    }
}

/// The call of [`narrate_file`] moves a file away from its `old` path.
pub(crate) fn narrate_old_name(scheduler: &mut Scheduler, old: impl FnOnce() -> PathBuf) {
    let Some(at) = scheduler.me().file_step else { return };
    let Some((name, topic)) = name_and_topic(scheduler, &old()) else { return };
    let log = &mut scheduler.history.log;
    log.texts.entry(at).and_modify(|new| *new = format!("{name} to {new}"));
    log.exchanges.entry(at).and_modify(|exchange| exchange.topics.0.push(topic));
}

/// The call of [`narrate_file`] has tried an `action`. Returns its `result`, which is -1 or a number, as in libc.
pub(crate) fn narrate_result<T: Copy + TryInto<u64>>(scheduler: &mut Scheduler, action: FileAction, result: T) -> T {
    if let Some(at) = scheduler.me().file_step {
        let (value, error) = result.try_into().map_or_else(|_| (0, errno()), |value| (value, 0));
        scheduler.history.log.file_calls.insert(at, FileCall { action, value, error });
    }
    result
}
