//! Finds the tests for `--all-tests`, without a build for a kind of test that is not selected.
//!
//! Each kind needs its own build, but either build lists the tests of both kinds. So one build shows whether the other is needed.

use super::model_tests::find;
use crate::{
    build::workspace::{Workspace, can_hold_tests},
    cli::{OutputArgs, cargo::CargoArgs},
    exit::error::Error,
    suite::discover::{Found, Test},
    unchanged,
};
use delay_formats::protocol::Kind;
use std::{fs, path::Path};

/// The usual ways to write the attribute.
const SPELLINGS: [&str; 2] = ["delay_test", "delay::test"];

/// Returns the delay tests, and then the ordinary ones. If `select` keeps no test of one kind, the tests of that kind may not be runnable.
pub(super) fn find_tests(
    workspace: &Workspace,
    arguments: &CargoArgs,
    output: &OutputArgs,
    select: &dyn Fn(&[Test]) -> Vec<Test>,
) -> Result<Found, Error> {
    let build = |for_model| {
        if for_model {
            find(Kind::Test, workspace, arguments, output)
        } else {
            unchanged::find_tests(workspace, &arguments.packages.words(), arguments, output)
        }
    };
    let is_model_first = seems_to_have_delay_tests(workspace, arguments);
    let Found { mut tests, other_kind, .. } = build(is_model_first)?;
    let selected = select(&[tests.as_slice(), &other_kind].concat());
    let needs_other_build = selected.iter().any(|test| test.unchanged.is_some() == is_model_first)
        || is_model_first && !model_lists_all_tests(workspace, arguments);
    tests.extend(if needs_other_build { build(!is_model_first)?.tests } else { other_kind });
    tests.sort_by_key(|test| test.unchanged.is_some());
    Ok(Found { tests, has_ordinary: true, ..Found::default() })
}

/// Whether the model's build shows every ordinary test. It leaves out the packages that cannot have delay tests, and a package with
/// `delay-tokio` may have tests that exist only in the simulator's build.
fn model_lists_all_tests(workspace: &Workspace, arguments: &CargoArgs) -> bool {
    let mut packages = workspace.possibly_meant(arguments).into_iter();
    packages.all(|package| can_hold_tests(package) && !workspace.has_delay_tokio(&package.name))
}

/// Guesses from the source files of the selected targets. The guess only decides which build comes first.
fn seems_to_have_delay_tests(workspace: &Workspace, arguments: &CargoArgs) -> bool {
    let packages = workspace.possibly_meant(arguments).into_iter().filter(|package| can_hold_tests(package));
    let mut targets = packages.flat_map(|package| &package.targets).filter(|target| arguments.may_select(target));
    targets.any(|target| mentions_attribute(target.src_path.with_file_name("").as_std_path()))
}

/// Whether a Rust file in the `directory` or below it mentions the attribute.
fn mentions_attribute(directory: &Path) -> bool {
    fs::read_dir(directory).into_iter().flatten().flatten().any(|entry| {
        let path = entry.path();
        if entry.file_type().is_ok_and(|kind| kind.is_dir()) {
            return entry.file_name() != "target" && mentions_attribute(&path);
        }
        path.extension().is_some_and(|extension| extension == "rs")
            && fs::read_to_string(path).is_ok_and(|source| SPELLINGS.iter().any(|word| source.contains(word)))
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::build::wrapper::write;

    #[test]
    fn only_the_sources_of_the_package_can_mention_the_attribute() {
        let directory = tempfile::tempdir().unwrap();
        for (file, source, expected) in [
            ("lib.rs", "#[tokio::test] async fn pays() { delay::sometimes!(true, \"paid\") }", false),
            ("notes.md", "#[delay_test]", false),
            ("target/copy.rs", "#[delay_test]", false),
            ("deep/below/tests.rs", "#[delay::test] async fn elects() {}", true),
        ] {
            write(&directory.path().join(file), source.as_bytes()).unwrap();
            assert_eq!(mentions_attribute(directory.path()), expected, "{file}");
        }
    }
}
