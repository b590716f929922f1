//! Places in the code, and which of them are ours. Reports blame the user's lines only.

use std::{panic::Location, path::Path};

/// Where in the user's code an op was asked for. Data for people; and it tells equal ops of one process apart, which the
/// order of asking may not: `tokio::select!` polls its branches in random order.
pub type Site = &'static Location<'static>;

/// The packages whose code runs in a test, besides the facade. A test compares them with `cargo tree`.
pub const PACKAGES: [&str; 6] =
    ["delay-api", "delay-core", "delay-explorers", "delay-formats", "delay-harness", "delay-symbolic"];

/// Whether a site is outside our packages and the standard library.
pub fn is_users(site: Site) -> bool {
    let is_stds = site.file().starts_with("/rustc/") || site.file().contains("/lib/rustlib/src/rust/library/");
    !is_stds && !is_our_file(site.file())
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
