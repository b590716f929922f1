//! Tells from its symbol whose code each function of a binary is. That decides where delays may go, and what reports show.

pub use super::symbols::demangle;
use super::{own_code::OwnCode, symbols::DROP_GLUE};
use delay_sim::wire::{ATOMIC, CODE_BYTES, Code, HOUSEKEEPING, RUST, UNSAFE};
use object::{Object as _, ObjectSymbol as _, SymbolKind};
use std::{collections::BTreeMap, io, ops::Range, sync::LazyLock};

/// Beginnings of paths. The first match counts.
const CLASSES: [(Code, &str); 7] = [
    (
        Code::Logging,
        "log:: tracing_log:: tracing_subscriber:: tracing_core::callsite:: tracing_core::metadata:: \
         tracing_core::event:: tracing_core::dispatcher::get_default tracing::__macro_support::",
    ),
    (Code::Parking, "parking_lot_core::"),
    (
        Code::Runtime,
        "tokio::runtime::runtime:: tokio::runtime::builder:: tokio::runtime::task::raw::poll tokio::runtime::task::raw::shutdown test::",
    ),
    // Only the functions above call these. Naming them ends the walk of the stack sooner.
    (
        Code::Runtime,
        "tokio::runtime::scheduler::multi_thread::worker::Context::run \
         tokio::runtime::scheduler::multi_thread::worker::Context::park tokio::runtime::time::Driver::park \
         tokio::runtime::io::driver::Driver::turn tokio::runtime::metrics::batch::MetricsBatch::submit \
         tokio::signal::registry::EventInfo",
    ),
    (Code::Glue, "tokio::macros:: tokio::future:: tokio::task::coop:: tokio::runtime::coop::"),
    (
        Code::Primitive,
        "tokio:: std::sync:: std::thread::join std::thread::functions::park std::thread::thread::Thread::park \
         std::time:: std::net:: std::fs:: std::os:: core::sync:: core::task::wake:: alloc::sync:: \
         parking_lot lock_api:: mio:: socket2:: rustix:: futures_core::task:: atomic_waker::",
    ),
    (
        Code::Glue,
        "std:: core:: alloc:: __rustc:: hashbrown:: bytes:: futures_core:: futures_util::future:: tracing \
         delay_testkit:: delay_tokio::",
    ),
];

#[derive(Debug)]
pub struct Function {
    pub name: String,
    pub addresses: Range<u64>,
}

pub fn functions(executable: &[u8]) -> io::Result<Vec<Function>> {
    let file = object::File::parse(executable).map_err(io::Error::other)?;
    let function = |symbol: object::Symbol<'_, '_>| Function {
        name: demangle(symbol.name().unwrap_or_default()),
        addresses: symbol.address()..symbol.address() + symbol.size(),
    };
    Ok(file.symbols().filter(|symbol| symbol.kind() == SymbolKind::Text).map(function).collect())
}

/// The two files that the simulator reads: whose code is where, and the names of the functions that a site can be in.
pub fn map(functions: &[Function], own: &OwnCode) -> (Vec<u8>, String) {
    let (mut map, mut names) = (Vec::new(), BTreeMap::new());
    for Function { name, addresses } in functions {
        let (start, end) = (addresses.start as usize / CODE_BYTES, (addresses.end as usize).div_ceil(CODE_BYTES));
        let code = classify(name, own);
        map.resize(map.len().max(end), Code::Glue as u8);
        let is_in = |module| name.trim_start_matches('<').starts_with(module);
        let is_unsafe = code == Code::Crate || code == Code::Own && own.has_unsafe;
        let marks = [
            (HOUSEKEEPING, is_in("tokio::runtime::")),
            (ATOMIC, is_in("core::sync::atomic::")),
            (UNSAFE, is_unsafe),
            (RUST, name.contains("::")),
        ];
        map[start..end]
            .fill(marks.iter().filter(|(_, applies)| *applies).fold(code as u8, |byte, (mark, _)| byte | mark));
        if code > Code::Logging {
            names.insert(addresses.start, format!("{} {}\n", addresses.start, short_name(name)));
        }
    }
    (map, names.into_values().collect())
}

/// What follows the name, if the function is one that the compiler writes to drop a value.
pub fn dropped_by(name: &str) -> Option<&str> {
    name.strip_prefix(DROP_GLUE)
}

/// The crate of a function. Of a type and a trait, as in `<Vec<u8> as bytes::BufMut>::put`, the one outside std counts.
pub fn crate_of(function: &str) -> Option<&str> {
    let mut crates = function.split(['<', '&', ' ', '(']).filter_map(|path| Some(path.split_once("::")?.0));
    crates.find(|krate| !["core", "alloc", "std"].contains(krate) && !krate.contains('>'))
}

/// Whether the classes give a meaning to a crate of this name, as they do to std's crates and to tokio.
pub fn is_known_crate(name: &str) -> bool {
    CLASSES.iter().flat_map(|(_, starts)| starts.split(' ')).any(|start| start.split("::").next() == Some(name))
}

/// Whether this is the path of a lock, channel, atomic or socket, or of another part of tokio.
pub fn is_primitive(path: &str) -> bool {
    class_of(path) == Some(Code::Primitive)
}

fn class_of(path: &str) -> Option<Code> {
    static STARTS: LazyLock<Vec<(Code, &str)>> = LazyLock::new(|| {
        CLASSES.iter().flat_map(|(code, starts)| starts.split(' ').map(|start| (*code, start))).collect()
    });
    // Our hooks in any library.
    if path.split("::").nth(1) == Some("__delay") {
        return Some(Code::Glue);
    }
    STARTS.iter().find(|(_, start)| path.starts_with(start)).map(|(code, _)| *code)
}

pub fn classify(name: &str, own: &OwnCode) -> Code {
    if let Some(dropped) = dropped_by(name) {
        let dropped = dropped.trim_start_matches('<');
        // Of tokio's own types only a `Stage` counts: it is a task's future or its output.
        let is_programs =
            dropped.starts_with("tokio::runtime::task::core::Stage<") || classify(dropped, own) >= Code::Crate;
        return if is_programs { Code::Drop } else { Code::Cleanup };
    }
    if own.has_function(name) {
        return Code::Own;
    }
    let path = name.trim_start_matches(['<', '&']).trim_start_matches("mut ").trim_start_matches("dyn ");
    if path.starts_with("alloc::sync::") && (path.ends_with("::clone") || path.ends_with("::drop")) {
        return Code::Refcount;
    }
    // In `<Type as Trait>::method` either may be of the crate that has the code.
    let of_trait = path.rsplit_once(" as ").filter(|_| name.starts_with('<')).map(|(_, path)| path);
    let of_path = |path: &str| {
        let Some((krate, _)) = path.split_once("::").filter(|(krate, _)| !krate.contains(' ')) else {
            return Code::Glue;
        };
        if own.has_crate(krate) { Code::Own } else { class_of(path).unwrap_or(Code::Crate) }
    };
    of_path(path).max(of_trait.map_or(Code::Glue, of_path))
}

/// `Mutex::lock` for `std::sync::poison::mutex::Mutex<T>::lock`.
pub fn short_name(name: &str) -> String {
    // `module::_::<impl Drop for Sleep>::drop`, as macros write it.
    let name = name.split_once("<impl ").and_then(|(_, rest)| rest.split_once(" for ")).map_or(name, |(_, rest)| rest);
    let mut depth = 0_u32;
    let outside_brackets = |c: &char| {
        depth += u32::from(*c == '<');
        let is_outside = depth == 0 && *c != '>';
        depth = depth.saturating_sub(u32::from(*c == '>'));
        is_outside
    };
    let bare: String = name.trim_start_matches('<').chars().filter(outside_brackets).collect();
    let last = |path: &'_ str, nth| {
        // Users know `thread::functions::park` and `task::spawn::spawn` without the private module.
        let is_known = |part: &&str| !part.is_empty() && !part.starts_with('{') && *part != "functions";
        let mut parts: Vec<&str> = path.rsplit("::").filter(is_known).collect();
        parts.dedup();
        parts.get(nth).map_or_else(String::new, |part: &&str| (*part).to_owned())
    };
    let owner = bare.split_once(" as ").map_or_else(|| last(&bare, 1), |(owner, _)| last(owner, 0));
    format!("{owner}::{}", last(&bare, 0))
}

/// A source file from the workspace's `root`, or from the directory of its package.
pub fn short_path(file: &str, root: &str) -> String {
    let of_package = || Some(&file[file[..file.rfind("/src/")?].rfind('/')? + 1..]);
    // The target directory is often within the workspace, and holds the copy of tokio.
    let own =
        file.strip_prefix(root).and_then(|rest| rest.strip_prefix('/')).filter(|rest| !rest.contains("delay/.tokio/"));
    own.or_else(of_package).unwrap_or(file).to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::own_code::OwnCrate;

    fn own_crate(name: &str) -> OwnCrate {
        OwnCrate { name: name.to_owned(), directory: "/w/tests".into(), is_ambiguous: is_known_crate(name) }
    }

    #[test]
    fn a_target_with_the_name_of_another_crate_owns_only_its_functions() {
        let functions = [
            ("tokio::pays", "/w/tests/tokio.rs", Code::Own),
            ("tokio::pays::{{closure}}::{{closure}}", "/c/tokio/src/macros/select.rs", Code::Own),
            ("<tokio::Cart as core::ops::drop::Drop>::drop", "/w/tests/tokio.rs", Code::Own),
            ("tokio::sync::mutex::Mutex<T>::lock", "/c/tokio/src/sync/mutex.rs", Code::Primitive),
        ];
        let names = functions.iter().map(|(name, ..)| *name).zip(0..);
        let own = OwnCode::new(&[own_crate("tokio")], names, |address| Some(functions[address as usize].1.into()));
        for (name, _, code) in functions {
            assert_eq!(classify(name, &own), code, "{name}");
        }
    }

    #[test]
    fn symbols_have_an_owner_and_a_short_name() {
        let cases = [
            ("std::sync::poison::mutex::Mutex<T>::lock", Code::Primitive, "Mutex::lock"),
            ("<tokio::sync::mutex::Mutex<shop::Cart>>::lock::{closure#0}", Code::Primitive, "Mutex::lock"),
            ("<alloc::sync::Arc<T,A> as core::ops::drop::Drop>::drop", Code::Refcount, "Arc::drop"),
            ("<alloc::sync::Arc<T> as shop::Store>::put::{{closure}}", Code::Own, "Arc::put"),
            ("<F as core::future::into_future::IntoFuture>::into_future", Code::Glue, "F::into_future"),
            ("core::ptr::drop_in_place<shop::Cart>", Code::Drop, "ptr::drop_in_place"),
            ("web::<impl web::Handler for shop::Cart>::call", Code::Crate, "Cart::call"),
            ("core::ptr::drop_in_place<tokio::runtime::driver::Driver>", Code::Cleanup, "ptr::drop_in_place"),
            ("__rustc::rust_begin_unwind", Code::Glue, "__rustc::rust_begin_unwind"),
            ("std::thread::functions::park", Code::Primitive, "thread::park"),
            ("std::thread::thread::Thread::park", Code::Primitive, "Thread::park"),
            ("tokio::task::spawn::spawn", Code::Primitive, "task::spawn"),
            ("tokio_util::sync::CancellationToken::cancel", Code::Crate, "CancellationToken::cancel"),
        ];
        let own = OwnCode::new(&[own_crate("shop")], [].into_iter(), |_| None);
        for (name, code, short) in cases {
            assert_eq!((classify(name, &own), short_name(name).as_str()), (code, short), "{name}");
        }
    }

    #[test]
    fn paths_do_not_depend_on_the_machine() {
        assert_eq!(short_path("/w/shop/cart/src/lib.rs", "/w/shop"), "cart/src/lib.rs");
        assert_eq!(short_path("/w/shop/src/delay/mod.rs", "/w/shop"), "src/delay/mod.rs");
        assert_eq!(
            short_path("/w/target/delay/.tokio/build/patched/tokio-1.55.1/src/lib.rs", "/w"),
            "tokio-1.55.1/src/lib.rs"
        );
        assert_eq!(short_path("/c/registry/src/index/bb8-0.9.1/src/inner.rs", "/w/shop"), "bb8-0.9.1/src/inner.rs");
    }
}
