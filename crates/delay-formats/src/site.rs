//! Source locations, and whether a location is in `delay`'s own code. Reports blame only the user's lines.

use std::{
    cmp::Ordering,
    fmt,
    hash::{Hash, Hasher},
    panic::Location,
    path::Path,
    ptr,
};

/// Where in the user's code an op was asked for. Data for people; and it tells equal ops of one process apart, which the
/// order of asking may not: `tokio::select!` polls its branches in random order.
#[derive(Clone, Copy, Debug)]
pub enum Site {
    /// The caller of one of our functions.
    Caller(&'static Location<'static>),
    /// A file and a line that the debug information names.
    Line(&'static (String, u32)),
}

impl Site {
    /// Where the present function was called, as [`Location::caller`] has it.
    #[inline]
    #[track_caller]
    pub const fn caller() -> Self {
        Self::Caller(Location::caller())
    }

    /// The path of its file.
    #[inline]
    pub fn file(self) -> &'static str {
        match self {
            Self::Caller(location) => location.file(),
            Self::Line((file, _)) => file,
        }
    }

    /// The line number, from 1.
    #[inline]
    pub fn line(self) -> u32 {
        match self {
            Self::Caller(location) => location.line(),
            Self::Line((_, line)) => *line,
        }
    }

    /// The column number, from 1; 0 if it is not known.
    #[inline]
    pub fn column(self) -> u32 {
        self.location().map_or(0, Location::column)
    }

    /// The compiler's own value for it, if there is one.
    #[inline]
    pub fn location(self) -> Option<&'static Location<'static>> {
        if let Self::Caller(location) = self { Some(location) } else { None }
    }
}

impl PartialEq for Site {
    #[inline]
    fn eq(&self, other: &Self) -> bool {
        self.line() == other.line()
            && self.column() == other.column()
            && (ptr::eq(self.file(), other.file()) || self.file() == other.file())
    }
}

impl Eq for Site {}

impl Ord for Site {
    #[inline]
    fn cmp(&self, other: &Self) -> Ordering {
        (self.file(), self.line(), self.column()).cmp(&(other.file(), other.line(), other.column()))
    }
}

impl PartialOrd for Site {
    #[inline]
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Hash for Site {
    #[inline]
    fn hash<H: Hasher>(&self, state: &mut H) {
        state.write_u64(u64::from(self.line()) << 16 ^ u64::from(self.column()));
    }
}

impl fmt::Display for Site {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}:{}", self.file(), self.line(), self.column())
    }
}

/// The packages whose code runs in a test, besides the facade. A test compares them with `cargo tree`.
pub const PACKAGES: [&str; 6] =
    ["delay-api", "delay-core", "delay-explorers", "delay-formats", "delay-harness", "delay-symbolic"];

/// Whether a site is outside our packages and the standard library.
pub fn is_users(site: Site) -> bool {
    !is_std_file(site.file()) && !is_our_file(site.file())
}

/// Whether a source file belongs to the standard library or to one of its dependencies.
pub fn is_std_file(file: &str) -> bool {
    // A distribution such as Debian builds std itself, and names its sources `../rustc-1.VERSION/library/..`.
    let within_release = file.split_once("/rustc-1.").and_then(|(_, rest)| rest.split_once('/'));
    within_release.is_some_and(|(_, path)| path.starts_with("library/"))
        || file.starts_with("/rustc/")
        || file.starts_with("/rust/deps/")
        || file.contains("/lib/rustlib/")
}

/// Whether a source file belongs to one of [`PACKAGES`], in a checkout or as a registry unpacks it.
pub fn is_our_file(file: &str) -> bool {
    let is_package = |directory: &str| {
        let mut versions = PACKAGES.iter().filter_map(|package| directory.strip_prefix(package));
        versions.any(|version| version.is_empty() || version.strip_prefix('-') == Some(env!("CARGO_PKG_VERSION")))
    };
    let is_sources = |path: &Path| {
        let package = path.parent().and_then(Path::file_name).and_then(|name| name.to_str());
        path.ends_with("src") && package.is_some_and(is_package)
    };
    Path::new(file).ancestors().any(is_sources)
}

/// Whether a crate, named as in the path of a type or function, is one of [`PACKAGES`].
pub fn is_our_crate(name: &str) -> bool {
    PACKAGES.contains(&name.replace('_', "-").as_str())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_files_of_std_are_known_with_each_kind_of_toolchain() {
        // This caller is `FnOnce::call_once`, in the std of the toolchain that builds the test.
        let in_std = std::iter::once_with(Location::caller).next().unwrap().file();
        for file in [
            in_std,
            "/rustc/59807616e/library/core/src/option.rs",
            "/rust/deps/hashbrown-0.16.1/src/map.rs",
            "/toolchains/stable/lib/rustlib/src/rust/library/core/src/option.rs",
            "/usr/src/rustc-1.96.0/library/core/src/option.rs",
        ] {
            assert!(is_std_file(file), "{file}");
        }
        for file in [file!(), "/app/library/core/src/lib.rs", "/ci/rustc-1.96.0/app/src/lib.rs", "/app/src/rustc/a.rs"]
        {
            assert!(!is_std_file(file), "{file}");
        }
    }

    #[test]
    fn our_files_are_known_wherever_the_packages_lie() {
        let unpacked = concat!("/registry/src/index/delay-api-", env!("CARGO_PKG_VERSION"), "/src/sync/mod.rs");
        for file in [file!(), "../delay/delay-api/src/sync/mod.rs", "vendor/delay-core/src/lib.rs", unpacked] {
            assert!(is_our_file(file), "{file}");
        }
        for file in ["src/lib.rs", "tests/delay-core.rs", "delay-api-client/src/lib.rs", "delay-core/tests/a.rs"] {
            assert!(!is_our_file(file), "{file}");
        }
    }
}
