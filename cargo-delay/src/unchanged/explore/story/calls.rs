//! Reads a stack as a call in the user's code: which lines have led to it, and what it calls.

use delay_binaries::{
    code_map::{crate_of, dropped_by, is_primitive, short_name},
    names::{Frame, Names},
};
use delay_driver::execution::Execution;
use delay_sim::wire::{Code, Event, Fact, Kind, Site, SocketType, mix};
use std::{
    cell::RefCell,
    collections::{HashMap, HashSet},
    rc::Rc,
};

const ARC: &str = "alloc::sync::";
const ATOMICS: &str = "core::sync::atomic::";
/// Beginnings of the paths of functions that only count references or pass a wake-up on.
const BOOKKEEPING: [&str; 4] = [ARC, "core::task::", "futures_core::task::", "atomic_waker::"];
/// Beginnings of the paths of functions that start, join or time tasks.
const RUNTIME: [&str; 5] = ["tokio::time::", "tokio::task::", "tokio::runtime::", "std::thread::", "std::time::"];
/// A `Timeout` polls another future, which says more than the `Timeout` does.
const TIMEOUT: &str = "tokio::time::timeout::";
const TIMERS: [&str; 2] = ["tokio::time::", "tokio::runtime::time::"];
const LOCKS: [&str; 3] = ["Mutex", "RwLock", "Semaphore"];
/// Beginnings of the paths of our own packages.
const TESTKIT: [&str; 2] = ["delay_testkit::", "delay_tokio::"];
/// The crates whose combinators only pass a poll on to the crate that the user means.
const ADAPTERS: [&str; 3] = ["futures_util", "futures_lite", "tokio_stream"];
/// Beginnings of the directories of the packages whose macros log.
const LOGGERS: [&str; 3] = ["tracing-0", "tracing-core-", "log-0"];
/// Ends the name of an executor's function, which also only passes polls on.
const BLOCK_ON: &str = "::block_on";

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
    /// The symbol of the called function, from which `name` is made. It is empty if that function is not known.
    symbol: String,
    pub(super) is_drop: bool,
    /// The frames that drop a value of the program, innermost first.
    pub(super) drops: Vec<Rc<Frame>>,
    /// The frames in the crate that the user's code calls, innermost first.
    pub(super) library: Vec<Rc<Frame>>,
    /// The frames of the crates that the library calls in turn, innermost first.
    pub(super) deeper: Vec<Rc<Frame>>,
    /// What the library's innermost frame calls.
    pub(super) library_callee: Option<String>,
    /// That frame's function does nothing else in the whole execution, as the getter of a counter does.
    pub(super) is_in_wrapper: bool,
    /// The operation belongs to `crash_test`, `confirm` or another function of ours.
    pub(super) is_testkit: bool,
    /// The operation stores the task's waker, so the task is about to wait.
    pub(super) registers_waker: bool,
    pub(super) is_async: bool,
    /// A hash of the calls below the user's code, which tells the operations of one call apart.
    pub(super) operation: u64,
    /// The operation only counts references, as any `clone` is taken to do, passes a wake-up on, logs, or manages threads.
    pub(super) is_bookkeeping: bool,
    /// The operation is on a timer.
    pub(super) is_timer: bool,
    /// The operation is on the timer of a `Timeout`.
    pub(super) is_timeout: bool,
}

/// The calls of one execution.
pub(super) struct Calls<'a> {
    names: Rc<Names>,
    execution: &'a Execution,
    /// For each function of a dependency, its lines that are in any stack.
    lines: HashMap<String, HashSet<Option<String>>>,
    /// By the number of a stack that uses a socket: std's type for that socket.
    socket_types: HashMap<u32, SocketType>,
    known: RefCell<HashMap<(u32, Site), Rc<Call>>>,
}

impl<'a> Calls<'a> {
    pub(super) fn new(names: Rc<Names>, execution: &'a Execution) -> Self {
        let addresses: HashSet<&u32> = execution.stacks.iter().flat_map(|stack| &stack.0).collect();
        let mut lines = HashMap::<_, HashSet<_>>::new();
        for frame in addresses.into_iter().map(|it| names.frame(*it)).filter(|frame| frame.code == Code::Crate) {
            lines.entry(frame.symbol.clone()).or_default().insert(frame.line.clone());
        }
        let socket_types = execution.values(Fact::SocketTypes).map(|it| (it.stack, it.socket_type)).collect();
        Self { names, execution, lines, socket_types, known: RefCell::default() }
    }

    /// An event that is no operation may have the stack of another call. Its call is then read from its site alone.
    pub(super) fn of(&self, event: &Event) -> Rc<Call> {
        self.at(event.stack, event.site, event.kind == Kind::Fires)
    }

    /// The call at `site`, with the stack of this `number`. That stack always belongs to the call if a timer `fires`.
    pub(super) fn at(&self, number: u32, site: Site, fires: bool) -> Rc<Call> {
        let read = || {
            let stack = self.execution.numbered_stack(number);
            let mut of_site: Vec<u32> =
                [site.callee, site.caller, site.own].into_iter().filter(|it| *it != 0).collect();
            of_site.dedup();
            let is_own_stack = fires || site.caller != 0 && of_site.iter().all(|it| stack.contains(it));
            let mut call = Call::of(&self.names, if is_own_stack { stack } else { &of_site });
            if let Some(name) =
                self.socket_types.get(&number).filter(|_| is_own_stack).and_then(|it| on_socket(*it, &call.name))
            {
                call.name = name;
            }
            let has_one_line = |frame: &Frame| self.lines.get(&frame.symbol).is_some_and(|lines| lines.len() == 1);
            call.is_in_wrapper = matches!(&call.library[..], [inner, _, ..] if has_one_line(inner));
            Rc::new(call)
        };
        Rc::clone(self.known.borrow_mut().entry((number, site)).or_insert_with(read))
    }
}

/// The `name` of a function of some socket, for a socket of the type `actual`. The linker merges such functions if their code is equal.
fn on_socket(actual: SocketType, name: &str) -> Option<String> {
    let (_, method) =
        name.split_once("::").filter(|(owner, _)| owner.parse().is_ok_and(|it: SocketType| it != actual))?;
    let method = match (matches!(actual, SocketType::TcpStream | SocketType::UnixStream), method) {
        (true, "recv") => "read",
        (true, "send") => "write",
        (false, "read") => "recv",
        (false, "write") => "send",
        _ => method,
    };
    Some(format!("{actual}::{method}"))
}

/// Splits the frames `below` the user's code at the innermost frame of the crate that the user's code calls. Returns that crate's
/// frames, the frames inside them, and the called function.
fn split_at_library(below: &[Rc<Frame>]) -> (Vec<Rc<Frame>>, &[Rc<Frame>], Option<&Frame>) {
    let crates = || below.iter().filter(|frame| frame.code == Code::Crate && frame.line.is_some());
    let executor = crates().next_back().filter(|frame| frame.symbol.ends_with(BLOCK_ON)).map(|frame| frame.package());
    let is_adapter = |frame: &Frame| {
        Some(frame.package()) == executor || crate_of(&frame.symbol).is_some_and(|name| ADAPTERS.contains(&name))
    };
    let called = crates().rfind(|frame| !is_adapter(frame)).or_else(|| crates().next_back());
    // A function that the macro of an adapter has written has its line in that adapter, but is named after the crate that it is part of.
    let is_at_home = |frame: &&Rc<Frame>| {
        let package = frame.package().and_then(|it| it.split('.').next()?.rsplit_once('-'));
        package.is_some_and(|(name, _)| Some(&*name.replace('-', "_")) == called.and_then(|it| crate_of(&it.symbol)))
    };
    let names_one_crate =
        called.is_some_and(|it| it.symbol.split_once(" as ").is_none_or(|(_, of_trait)| crate_of(of_trait).is_none()));
    let home = crates().rfind(is_at_home).filter(|_| names_one_crate).or(called);
    let is_called = |frame: &Rc<Frame>| home.is_some_and(|home| home.package() == frame.package());
    (
        crates().filter(|frame| is_called(frame)).cloned().collect(),
        &below[..below.iter().position(is_called).unwrap_or(0)],
        called.map(AsRef::as_ref),
    )
}

/// Whether an operation belongs to a macro of `tracing` or `log`, but lies outside the functions that [`Code::Logging`] covers.
fn is_in_log_macro(innermost: Option<&Rc<Frame>>, glue: Option<&Rc<Frame>>) -> bool {
    let inlined = innermost.and_then(|frame| frame.inlined_line.as_ref());
    glue.is_some_and(|glue| glue.is_in("tracing") && !glue.is_in("tracing::instrument::"))
        || inlined.is_some_and(|line| LOGGERS.iter().any(|package| line.starts_with(package)))
}

/// Whether the operation in these `frames` of a primitive stores the waker of its task.
fn registers_waker<'f>(mut frames: impl Iterator<Item = &'f Frame>) -> bool {
    frames.any(|frame| {
        let name = short_name(&frame.symbol);
        name.starts_with("Waker::clone") || name.starts_with("AtomicWaker::register") || name.ends_with("::clone_waker")
    })
}

/// The function of std or of ours that the user's code calls, unless a dependency or a drop lies below that function.
fn called_glue(frames: &[Rc<Frame>]) -> Option<&Rc<Frame>> {
    frames.iter().take_while(|it| it.code < Code::Crate && it.code != Code::Drop).find(|it| it.code == Code::Glue)
}

impl Call {
    /// `stack` has the innermost call first.
    fn of(names: &Names, stack: &[u32]) -> Self {
        let mut frames: Vec<_> = stack.iter().map(|address| names.frame(*address)).collect();
        let glue = called_glue(&frames);
        let is_testkit = glue.is_some_and(|glue| TESTKIT.iter().any(|path| glue.is_in(path)));
        let manager =
            glue.filter(|glue| is_testkit || glue.is_in("std::thread::") && !glue.is_in("std::thread::local"));
        let manager = manager.map(|glue| (Callee::Runtime, short_name(&glue.symbol.replace("scoped::", ""))));
        // The methods of `Path` that look at files are glue, and the calls below them are private to std.
        let of_path =
            glue.filter(|glue| glue.is_in("std::path::")).map(|glue| (Callee::Resource, short_name(&glue.symbol)));
        // For a call such as `Child::wait`, the stack shows no lock, channel or atomic. Name the std function that the user has called.
        let of_std = glue.filter(|glue| glue.is_in("std::")).map(|glue| short_name(&glue.symbol));
        let has_glue = glue.is_some();
        let logs = is_in_log_macro(frames.first(), glue);
        frames.retain(|frame| frame.code != Code::Glue);
        let with = |code| frames.iter().filter(move |frame| frame.code == code).cloned();
        let below: Vec<&Frame> = frames.iter().take_while(|frame| frame.code != Code::Own).map(AsRef::as_ref).collect();
        let (own, is_timeout): (Vec<_>, _) = (with(Code::Own).collect(), |frame: &&Frame| frame.is_in(TIMEOUT));
        // A task without the user's code begins in a dependency.
        let is_runtime = |frame: &&Frame| own.is_empty() && !matches!(frame.code, Code::Crate | Code::Drop);
        let called = || below.iter().rev().copied().skip_while(is_runtime).filter(|frame| !is_timeout(frame));
        let is_manager = manager.is_some();
        let symbol = called().find(|frame| describe(frame).is_some()).map_or_default(|frame| frame.symbol.clone());
        let (callee, name) = manager
            .or(of_path)
            .or_else(|| called().find_map(describe))
            .unwrap_or_else(|| (Callee::Resource, of_std.unwrap_or_default()));
        let (mut library, inner, outermost) = split_at_library(&frames[..below.len()]);
        // The outermost function of a dependency's own task says little about an operation.
        let named = if own.is_empty() {
            library.first().map(AsRef::as_ref)
        } else {
            outermost.filter(|_| !name.ends_with("::drop"))
        };
        let name = named.filter(|_| callee == Callee::Dependency).and_then(describe).map_or(name, |(_, name)| name);
        if library.is_empty() {
            library.extend(own.first().and_then(|frame| frame.inlined()).map(Rc::new));
        }
        let primitives = || below.iter().copied().take_while(|frame| frame.code != Code::Crate);
        let is_timer = primitives().any(|frame| TIMERS.iter().any(|path| frame.is_in(path)) && !is_timeout(&frame));
        // The value that the last `Arc` drops may do more than count.
        let mut innermost = primitives().take_while(|frame| dropped_by(&frame.symbol).is_none());
        let is_counting = innermost.any(|frame| BOOKKEEPING.iter().any(|path| frame.is_in(path)));
        let reads_count = callee == Callee::Resource && called().next().is_some_and(|frame| frame.is_in(ARC));
        let is_drop = called().next().is_some_and(|frame| dropped_by(&frame.symbol).is_some());
        // A bare atomic below glue or a drop is not the user's. An example is the count of a `Bytes`.
        let is_foreign_atomic =
            (has_glue || is_drop) && called().find(|it| describe(it).is_some()).is_some_and(|it| it.is_in(ATOMICS));
        let drops_thread_local = own.is_empty() && frames.last().is_some_and(|it| dropped_by(&it.symbol).is_some());
        Self {
            is_drop,
            is_async: called().next().is_some_and(|frame| frame.symbol.ends_with('}') || name.contains("::poll")),
            drops: with(Code::Drop).collect(),
            library,
            deeper: inner.iter().filter(|frame| frame.code == Code::Crate).cloned().collect(),
            library_callee: inner.iter().rev().find_map(|frame| describe(frame)).map(|(_, name)| name),
            is_in_wrapper: false,
            is_testkit,
            registers_waker: registers_waker(primitives()),
            operation: below.iter().fold(0, |hash, frame| mix(hash, frame.address.into())),
            is_bookkeeping: callee == Callee::Bookkeeping
                || is_manager
                || logs
                || is_foreign_atomic
                || drops_thread_local
                || is_counting && !reads_count
                || below.iter().any(|frame| frame.code == Code::Logging || frame.symbol.ends_with("::clone")),
            is_timer,
            is_timeout: is_timer && primitives().any(|frame| is_timeout(&frame)),
            own,
            callee,
            name,
            symbol,
        }
    }

    /// The name of the called method or function, without its type.
    pub(super) fn method(&self) -> &str {
        self.symbol.rsplit("::").find(|part| !part.starts_with(['{', '<'])).unwrap_or_default()
    }

    /// Whether the call is on a type whose name contains `owner`, or drops such a value.
    pub(super) fn is_of(&self, owner: &str) -> bool {
        let function = dropped_by(&self.symbol)
            .map_or_else(|| short_name(&self.symbol), |it| it.trim_start_matches('<').to_owned());
        function.split('<').next().is_some_and(|path| path.contains(owner))
    }

    /// Whether this call shows that `earlier` has returned. The futures of a `join!` are all polled at the place of that macro.
    pub(super) fn follows(&self, earlier: &Self) -> bool {
        let mut pairs = self.own.iter().rev().zip(earlier.own.iter().rev());
        let parting = pairs.find(|(mine, theirs)| mine.address != theirs.address);
        parting.is_some_and(|(mine, theirs)| mine.position != theirs.position || !self.is_async && !earlier.is_async)
    }

    /// Whether the library has got from the place of the `outer` call to this one by further calls.
    pub(super) fn is_inside(&self, outer: &Self) -> bool {
        let mut pairs = self.library.iter().rev().zip(outer.library.iter().rev());
        self.library.len() > outer.library.len() && pairs.all(|(mine, theirs)| mine.address == theirs.address)
    }

    /// Whether the same lines of the user's code have led to both.
    pub(super) fn is_same(&self, other: &Self) -> bool {
        self.own.iter().map(|frame| frame.address).eq(other.own.iter().map(|frame| frame.address))
    }
}

/// The kind and the name of a called function. The drop of a wrapper such as `Option` or of a future has none.
fn describe(frame: &Frame) -> Option<(Callee, String)> {
    let function = match dropped_by(&frame.symbol).map(|name| name.trim_start_matches('<')) {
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
    fn a_function_from_the_macro_of_an_adapter_belongs_to_its_own_crate() {
        let frames = [
            ("event_listener::Listener::poll", "event-listener-5.4.2"),
            ("<async_lock::RawRead as strategy::Strategy>::poll", "async-lock-3.5.0"),
            ("<strategy::Wrapper<F> as core::future::Future>::poll", "strategy-0.5.4"),
            ("<async_lock::Read<T> as core::future::Future>::poll", "strategy-0.5.4"),
        ];
        let frames = frames.map(|(symbol, package)| {
            let (symbol, line) = (symbol.to_owned(), Some(format!("{package}/src/lib.rs:1")));
            Rc::new(Frame { address: 0, code: Code::Crate, symbol, line, inlined_line: None, position: (0, 0) })
        });
        let (library, inner, called) = split_at_library(&frames);
        assert!(library.iter().map(|it| it.package()).eq([Some("async-lock-3.5.0")]));
        assert_eq!((inner.len(), &called.unwrap().symbol), (1, &frames[3].symbol));
    }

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
            let described = describe(&Frame {
                address: 0,
                code,
                symbol: symbol.clone(),
                line: None,
                inlined_line: None,
                position: (0, 0),
            });
            assert!(described.as_ref().map(|(callee, name)| (*callee, name.as_str())) == expected, "{symbol}");
        }
    }
}
