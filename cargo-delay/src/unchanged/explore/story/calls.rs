//! Reads a stack as a call in the user's code: which lines have led to it, and what it calls.

use crate::unchanged::{
    code_map::{crate_of, dropped_by, is_primitive, short_name},
    explore::names::{Frame, Names},
};
use delay_sim::wire::{Code, mix};
use std::rc::Rc;

const ARC: &str = "alloc::sync::";
/// Beginnings of the paths of functions that only count references or pass a wake-up on.
const BOOKKEEPING: [&str; 4] = [ARC, "core::task::", "futures_core::task::", "atomic_waker::"];
/// Beginnings of the paths of functions that start, join or time tasks.
const RUNTIME: [&str; 5] = ["tokio::time::", "tokio::task::", "tokio::runtime::", "std::thread::", "std::time::"];
/// A `Timeout` polls another future, which says more than the `Timeout` does.
const TIMEOUT: &str = "tokio::time::timeout::";
const TIMERS: [&str; 2] = ["tokio::time::", "tokio::runtime::time::"];
const LOCKS: [&str; 3] = ["Mutex", "RwLock", "Semaphore"];

/// What the user's code calls. A later variant says more about a failure.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Callee {
    /// A reference count, a waker or a logger.
    Bookkeeping,
    /// A spawn, a join or a timer.
    Runtime,
    Dependency,
    /// A channel, an atomic, a socket or a file.
    Resource,
    Lock,
}

#[expect(clippy::struct_excessive_bools, reason = "independent flags")]
pub(super) struct Call {
    /// The frames in the user's code, innermost first.
    pub(super) own: Vec<Rc<Frame>>,
    pub(super) callee: Callee,
    /// Such as `Mutex::lock` or `sqlx_core::Pool::begin`.
    pub(super) name: String,
    pub(super) is_drop: bool,
    /// The frames that drop a value of the program, innermost first.
    pub(super) drops: Vec<Rc<Frame>>,
    /// The innermost frame in a dependency, below the user's code.
    pub(super) within: Option<Rc<Frame>>,
    pub(super) is_async: bool,
    /// A hash of the calls below the user's code, which tells the operations of one call apart.
    pub(super) operation: u64,
    /// The operation only counts references, as any `clone` is taken to do, passes a wake-up on, or logs.
    pub(super) is_bookkeeping: bool,
    /// The operation is on a timer.
    pub(super) is_timer: bool,
    /// The operation is on the timer of a `Timeout`.
    pub(super) is_timeout: bool,
}

impl Call {
    /// `stack` has the innermost call first.
    pub(super) fn of(names: &Names, stack: &[u32]) -> Self {
        let frames: Vec<_> = stack.iter().map(|address| names.frame(*address)).collect();
        let with = |code| frames.iter().filter(move |frame| frame.code == code).cloned();
        let below: Vec<&Frame> = frames.iter().take_while(|frame| frame.code != Code::Own).map(AsRef::as_ref).collect();
        let (own, is_timeout): (Vec<_>, _) = (with(Code::Own).collect(), |frame: &&Frame| frame.is_in(TIMEOUT));
        // A task without the user's code begins in a dependency.
        let is_runtime = |frame: &&Frame| own.is_empty() && !matches!(frame.code, Code::Crate | Code::Drop);
        let called = || below.iter().rev().copied().skip_while(is_runtime).filter(|frame| !is_timeout(frame));
        let (callee, name) = called().find_map(describe).unwrap_or((Callee::Resource, String::new()));
        let primitives = || below.iter().copied().take_while(|frame| frame.code != Code::Crate);
        let is_timer = primitives().any(|frame| TIMERS.iter().any(|path| frame.is_in(path)) && !is_timeout(&frame));
        // The value that the last `Arc` drops may do more than count.
        let mut innermost = primitives().take_while(|frame| dropped_by(&frame.symbol).is_none());
        let is_counting = innermost.any(|frame| BOOKKEEPING.iter().any(|path| frame.is_in(path)));
        let reads_count = callee == Callee::Resource && called().next().is_some_and(|frame| frame.is_in(ARC));
        Self {
            is_drop: called().next().is_some_and(|frame| dropped_by(&frame.symbol).is_some()),
            is_async: called().next().is_some_and(|frame| frame.symbol.ends_with('}') || name.contains("::poll")),
            drops: with(Code::Drop).collect(),
            within: frames.iter().take(below.len()).find(|frame| frame.code == Code::Crate).cloned(),
            operation: below.iter().fold(0, |hash, frame| mix(hash, frame.address.into())),
            is_bookkeeping: callee == Callee::Bookkeeping
                || is_counting && !reads_count
                || below.iter().any(|frame| frame.code == Code::Logging || frame.symbol.ends_with("::clone")),
            is_timer,
            is_timeout: is_timer && primitives().any(|frame| is_timeout(&frame)),
            own,
            callee,
            name,
        }
    }

    /// Whether this call shows that `earlier` has returned. The futures of a `join!` are all polled at the place of that macro.
    pub(super) fn follows(&self, earlier: &Self) -> bool {
        let mut pairs = self.own.iter().rev().zip(earlier.own.iter().rev());
        let parting = pairs.find(|(mine, theirs)| mine.address != theirs.address);
        parting.is_some_and(|(mine, theirs)| mine.position != theirs.position || !self.is_async && !earlier.is_async)
    }

    /// Whether the same lines of the user's code have led to both.
    pub(super) fn is_same(&self, other: &Self) -> bool {
        self.own.iter().map(|frame| frame.address).eq(other.own.iter().map(|frame| frame.address))
    }
}

/// The kind and the name of a called function. The drop of a wrapper such as `Option` or of a future has none.
fn describe(frame: &Frame) -> Option<(Callee, String)> {
    let function = match dropped_by(&frame.symbol).map(|name| name.trim_start_matches([':', '<'])) {
        Some(dropped) if dropped.starts_with(ARC) => {
            return Some((Callee::Bookkeeping, "Arc::drop".into()));
        }
        Some(dropped) => {
            let path = dropped.split(['<', '>']).next().unwrap_or_default();
            let is_wrapper = path.starts_with(['(', '[']) || frame.code != Code::Drop && !is_primitive(path);
            (!is_wrapper && !dropped.trim_end_matches('>').ends_with('}')).then(|| format!("{path}::drop"))?
        }
        None => frame.symbol.clone(),
    };
    let (path, name) = (function.trim_start_matches(['<', '&']), short_name(&function));
    let is_among = |starts: &[&str]| starts.iter().any(|start| path.starts_with(start));
    let (owner, method) = name.split_once("::").unwrap_or_default();
    let callee = match frame.code {
        Code::Crate | Code::Drop if !path.starts_with("tokio::") => {
            return Some((Callee::Dependency, with_crate(&function, name)));
        }
        // The user's code may well depend on the value of a count.
        _ if path.starts_with(ARC) && !["clone", "drop", "downgrade"].contains(&method) => Callee::Resource,
        _ if is_among(&BOOKKEEPING) => Callee::Bookkeeping,
        _ if is_among(&RUNTIME) && !method.contains("park") => Callee::Runtime,
        _ if LOCKS.iter().any(|lock| owner.contains(lock)) => Callee::Lock,
        _ => Callee::Resource,
    };
    Some((callee, name.trim_start_matches(':').to_owned()))
}

/// Puts the crate of `function` before its short `name`.
fn with_crate(function: &str, name: String) -> String {
    match crate_of(function) {
        Some(krate) if !name.starts_with(&format!("{krate}::")) => format!("{krate}::{}", name.trim_start_matches(':')),
        _ => name,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_function_has_a_kind_and_a_name() {
        let glue = |name| format!("core::ptr::drop_in_place<{name}>");
        for (symbol, code, expected) in [
            (
                "tokio::sync::mutex::Mutex<T>::lock::{{closure}}".into(),
                Code::Primitive,
                Some((Callee::Lock, "Mutex::lock")),
            ),
            (glue("std::sync::poison::mutex::MutexGuard<u8>"), Code::Cleanup, Some((Callee::Lock, "MutexGuard::drop"))),
            (glue("core::option::Option<shop::Cart>"), Code::Cleanup, None),
            (glue("(shop::Cart,tokio::time::sleep::Sleep)"), Code::Drop, None),
            (glue("shop::pay::{{closure}}"), Code::Drop, None),
            (glue("alloc::sync::Arc<shop::Cart>"), Code::Cleanup, Some((Callee::Bookkeeping, "Arc::drop"))),
            ("alloc::sync::Weak<T,A>::upgrade".into(), Code::Primitive, Some((Callee::Resource, "Weak::upgrade"))),
            ("tokio::task::spawn::spawn".into(), Code::Primitive, Some((Callee::Runtime, "task::spawn"))),
            ("bb8::api::Pool<M>::get::{{closure}}".into(), Code::Crate, Some((Callee::Dependency, "bb8::Pool::get"))),
            ("<F as tower::Layer>::wrap".into(), Code::Crate, Some((Callee::Dependency, "tower::F::wrap"))),
        ] {
            let described = describe(&Frame { address: 0, code, symbol: symbol.clone(), line: None, position: (0, 0) });
            assert!(described.as_ref().map(|(callee, name)| (*callee, name.as_str())) == expected, "{symbol}");
        }
    }
}
