//! The calls that have led to a hook, each with the package that its code belongs to.

use delay_formats::{
    memory::resident,
    site::{is_our_file, is_std_file},
    watched::{Map, Package},
};
use std::{
    backtrace::Backtrace,
    env,
    sync::{
        LazyLock,
        atomic::{AtomicU64, Ordering},
    },
};

/// That of this executable; none if it was built without one, or moved.
pub(super) fn map() -> Option<&'static Map> {
    static MAP: LazyLock<Option<Map>> = LazyLock::new(|| env::current_exe().and_then(|path| Map::load(&path)).ok());
    MAP.as_ref()
}

static SYMBOL_BYTES: AtomicU64 = AtomicU64::new(0);

/// The memory that std has taken to read the executable's debug information. It stays, and is no leak of the program's.
pub fn symbol_bytes() -> u64 {
    SYMBOL_BYTES.load(Ordering::Relaxed)
}

/// The present calls, as text for [`parse`]. std has no other stable form, and `trial.rs` checks this one.
pub(super) fn capture() -> String {
    let before = resident().unwrap_or(0);
    let text = format!("{:#}", Backtrace::force_capture());
    SYMBOL_BYTES.fetch_add(resident().unwrap_or(0).saturating_sub(before), Ordering::Relaxed);
    text
}

/// Whose a source file is.
#[derive(Clone, Copy, Debug, Default)]
pub(super) enum Owner<'t> {
    /// The standard library's, or of code without debug information.
    #[default]
    Std,
    Delay,
    Package(&'t Package),
    /// The file lies outside all packages, as a module with `#[path]` can.
    Loose,
}

#[derive(Debug, Default)]
pub(super) struct Frame<'t> {
    /// The same for the functions that were inlined into one.
    pub(super) address: &'t str,
    function: &'t str,
    pub(super) file: &'t str,
    pub(super) line: u32,
    pub(super) owner: Owner<'t>,
    /// The file's path, relative to the directory of its package or to std's `library`.
    pub(super) within: &'t str,
}

impl Frame<'_> {
    pub(super) fn is_stds(&self) -> bool {
        matches!(self.owner, Owner::Std)
    }

    /// Whether it is in this file or directory of std.
    pub(super) fn is_in_std(&self, path: &str) -> bool {
        self.is_stds() && self.within.starts_with(path)
    }

    /// Whether it is in this file or directory of a package.
    pub(super) fn is_in(&self, name: &str, path: &str) -> bool {
        matches!(self.owner, Owner::Package(package) if package.name == name) && self.within.starts_with(path)
    }

    pub(super) fn is_users(&self) -> bool {
        matches!(self.owner, Owner::Loose | Owner::Package(Package { is_local: true, .. }))
    }

    /// The name of the function, without its path, its generic arguments and its hash.
    pub(super) fn name(&self) -> String {
        let (mut depth, mut path) = (0, self.function.replace("->", ""));
        path.retain(|c| {
            depth += i32::from(c == '<') - i32::from(c == '>');
            depth == 0 && c != '>'
        });
        let is_name =
            |part: &&str| !(part.is_empty() || part.len() == 17 && part[1..].bytes().all(|c| c.is_ascii_hexdigit()));
        path.rsplit("::").find(is_name).unwrap_or_default().to_owned()
    }
}

/// The innermost directory decides: a registry or a toolchain may lie within the user's package.
fn owner<'t>(file: &'t str, packages: &'t [Package]) -> (Owner<'t>, &'t str) {
    const LIBRARY: &str = "/library/";
    let of_packages = packages.iter().filter_map(|package| {
        let within = file.strip_prefix(&package.directory)?.strip_prefix('/')?;
        Some((if is_our_file(file) { Owner::Delay } else { Owner::Package(package) }, within))
    });
    let of_std = file.rsplit_once(LIBRARY).map(|(_, within)| (Owner::Std, within));
    let of_std =
        of_std.filter(|(_, within)| ["core/src/", "alloc/src/", "std/src/"].iter().any(|it| within.starts_with(it)));
    // What std itself depends on.
    let outside = if is_std_file(file) { Owner::Std } else { Owner::Loose };
    of_packages.chain(of_std).min_by_key(|(_, within)| within.len()).unwrap_or((outside, file))
}

/// The frames from the hook to the start of the poll, innermost first.
pub(super) fn parse<'t>(text: &'t str, packages: &'t [Package]) -> Vec<Frame<'t>> {
    // A hook that stands in for a function of std has two symbols.
    let is_hook = |line: &&str| line.contains("__tsan_atomic") || line.contains("__wrap_");
    let mut frames: Vec<Frame<'_>> = Vec::new();
    for line in text.lines().map(str::trim).skip_while(|line| !is_hook(line)).skip(1) {
        let Some(place) = line.strip_prefix("at ") else {
            if line.contains("corosensei") {
                break;
            }
            let (head, function) = line.split_once("- ").unwrap_or(("", line));
            let address = head.split_whitespace().nth(1).unwrap_or_default();
            frames.push(Frame { address, function, ..Frame::default() });
            continue;
        };
        if let Some(frame) = frames.last_mut() {
            let mut parts = place.rsplitn(3, ':').collect::<Vec<_>>();
            frame.file = parts.pop().unwrap_or_default();
            frame.line = parts.pop().and_then(|line| line.parse().ok()).unwrap_or(0);
            (frame.owner, frame.within) = owner(frame.file, packages);
        }
    }
    frames
}
