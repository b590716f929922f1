//! Finds in the manifests what cargo does not tell a test binary: its workspace, and which target it was built from.

use delay_formats::trace::TestName;
use serde::Deserialize;
use std::{
    fs,
    path::{Path, PathBuf},
};

#[derive(Default, Deserialize)]
#[serde(default)]
struct Manifest {
    package: Package,
    workspace: Option<Workspace>,
    lib: Option<Target>,
    bin: Vec<Target>,
    test: Vec<Target>,
    example: Vec<Target>,
    bench: Vec<Target>,
}

#[derive(Default, Deserialize)]
struct Package {
    workspace: Option<PathBuf>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Workspace {
    members: Vec<PathBuf>,
    exclude: Vec<PathBuf>,
}

#[derive(Deserialize)]
struct Target {
    name: Option<String>,
}

impl Manifest {
    /// An empty one if the directory has none that can be read.
    fn of(directory: &Path) -> Self {
        let text = fs::read_to_string(directory.join("Cargo.toml")).unwrap_or_default();
        toml::from_str(&text).unwrap_or_default()
    }
}

/// The directory of the workspace of the `package` in this directory, by cargo's rules.
pub(super) fn workspace(package: &Path) -> PathBuf {
    let root = package.ancestors().find_map(|directory| {
        let manifest = Manifest::of(directory);
        let Some(Workspace { members, exclude }) = manifest.workspace else {
            return manifest.package.workspace.map(|root| directory.join(root));
        };
        let is_in = |list: &[PathBuf]| list.iter().any(|path| package.starts_with(directory.join(path)));
        (is_in(&members) || !is_in(&exclude)).then(|| directory.to_owned())
    });
    root.unwrap_or_else(|| package.to_owned())
}

/// The ids, as filters know them, of the binaries that may hold a `test`. Several targets can have the same name of a crate, as
/// `src/lib.rs` and `src/main.rs` do. If no target is found, the binary may be of any kind.
pub(super) fn binary_ids(directory: &Path, test: &TestName) -> Vec<String> {
    let (Manifest { lib, bin, test: tests, example, bench, .. }, package) = (Manifest::of(directory), &test.package);
    let is_crate = |name: &String| name.replace('-', "_") == test.krate;
    let has_lib = lib.is_some() || directory.join("src/lib.rs").exists();
    let lib = has_lib.then(|| lib.and_then(|lib| lib.name).unwrap_or_else(|| package.clone()));
    let main = directory.join("src/main.rs").exists().then(|| Target { name: Some(package.clone()) });
    let kinds = [
        ("bin/", "src/bin", bin.into_iter().chain(main).collect()),
        ("", "tests", tests),
        ("example/", "examples", example),
        ("bench/", "benches", bench),
    ];
    let mut ids = Vec::from_iter(lib.filter(is_crate).map(|_| package.clone()));
    for (kind, folder, declared) in &kinds {
        let files = fs::read_dir(directory.join(folder)).into_iter().flatten().flatten().map(|entry| entry.path());
        let roots = files.filter(|path| path.extension() == Some("rs".as_ref()) || path.join("main.rs").exists());
        let found = roots.filter_map(|path| Some(path.file_stem()?.to_str()?.to_owned()));
        let names = found.chain(declared.iter().filter_map(|target| target.name.clone()));
        ids.extend(names.filter(is_crate).map(|name| format!("{package}::{kind}{name}")));
    }
    if ids.is_empty() {
        ids.extend(kinds.map(|(kind, ..)| format!("{package}::{kind}{}", test.krate)));
        ids.push(package.clone());
    }
    ids
}

#[cfg(test)]
mod tests {
    use super::*;

    fn tree(files: &[(&str, &str)]) -> tempfile::TempDir {
        let root = tempfile::tempdir().unwrap();
        for (file, text) in files {
            let path = root.path().join(file);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, text).unwrap();
        }
        root
    }

    #[test]
    fn the_workspace_is_the_one_that_cargo_finds() {
        let root = tree(&[
            ("Cargo.toml", "[workspace]\nmembers = ['apart/member']\nexclude = ['apart']"),
            ("nested/Cargo.toml", "[workspace]"),
            ("pointing/Cargo.toml", "[package]\nworkspace = '../nested'"),
        ]);
        for (package, expected) in [
            ("crates/a", ""),
            ("apart/member", ""),
            ("apart/other", "apart/other"),
            ("nested/a", "nested"),
            ("pointing", "pointing/../nested"),
        ] {
            assert_eq!(workspace(&root.path().join(package)), root.path().join(expected), "{package}");
        }
    }

    #[test]
    fn each_target_with_the_name_of_the_crate_may_be_the_binary() {
        let root = tree(&[
            ("Cargo.toml", "[[bench]]\nname = 'load'\npath = 'other.rs'"),
            ("src/lib.rs", ""),
            ("src/main.rs", ""),
            ("tests/web-cart.rs", ""),
            ("examples/tour/main.rs", ""),
        ]);
        let ids = |krate: &str| {
            binary_ids(root.path(), &TestName { package: "my-shop".into(), krate: krate.into(), path: "a".into() })
        };
        assert_eq!(ids("my_shop"), ["my-shop", "my-shop::bin/my-shop"]);
        assert_eq!(ids("web_cart"), ["my-shop::web-cart"]);
        assert_eq!(ids("tour"), ["my-shop::example/tour"]);
        assert_eq!(ids("load"), ["my-shop::bench/load"]);
        assert_eq!(ids("unknown").len(), 5);
    }
}
