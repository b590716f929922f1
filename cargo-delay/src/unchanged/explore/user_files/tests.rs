//! The private copy on small trees of real files, with `find` as the judge of what a tree holds.

use super::{Next, UserFiles};
use delay_driver::execution::Execution;
use delay_sim::{
    places::{Places, encode_path},
    wire::{End, Fact},
};
use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
};
use tempfile::TempDir;

const LISTING: &str = "find . -printf '%p %y %m %l\\n' -type f -printf '%p %n %T@\\n' -exec cksum {} \\; | sort";

const WORKSPACE: &str = "mkdir -p data/deep/er other target; echo 1 >data/a; echo 2 >data/deep/b; echo 3 >data/deep/er/c; \
    chmod 600 data/a; ln data/deep/b data/twin; ln -s deep/b data/link; truncate -s 1M data/big; echo 4 >other/d; \
    mkdir data/sealed; echo 5 >data/sealed/e; chmod 500 data/sealed";

fn shell(directory: &Path, script: &str) -> String {
    let output = Command::new("sh").args(["-ec", script]).current_dir(directory).output().unwrap();
    assert!(output.status.success(), "{script}: {output:?}");
    String::from_utf8(output.stdout).unwrap()
}

struct Run {
    root: TempDir,
    files: UserFiles,
}

impl Run {
    fn new() -> Self {
        let root = tempfile::tempdir().unwrap();
        let [workspace, scratch] = ["work", "run"].map(|name| root.path().canonicalize().unwrap().join(name));
        fs::create_dir(&workspace).unwrap();
        shell(&workspace, WORKSPACE);
        let places = Places { target: workspace.join("target"), workspace, scratch, ..Places::default() };
        Self { root, files: UserFiles::new("test", places).unwrap() }
    }

    fn real(&self, path: &str) -> PathBuf {
        self.files.places.workspace.join(path)
    }

    fn copied(&self, path: &str) -> PathBuf {
        self.files.places.copy.as_ref().unwrap().root.join(path)
    }

    fn holes(&self) -> Vec<String> {
        self.files.places.copy.as_ref().unwrap().holes.iter().map(|hole| self.files.places.shown(hole)).collect()
    }

    /// Settles an execution that has ended before a change of `path`. Returns why the test is not explored, if it is not.
    fn want(&mut self, path: &str) -> Option<String> {
        let end_text = encode_path(&self.real(path));
        let mut execution = Execution { end: End::WantsCopy, end_text, ..Execution::default() };
        let next = self.files.settle(&mut execution).unwrap();
        assert_eq!(next == Next::Restart, execution.end == End::WantsCopy);
        execution.ended_by(End::EndangersFiles).map(str::to_owned)
    }

    /// Settles an execution that has run a `script` in the copy. Returns whether the script counts as a change.
    fn has_changed(&mut self, script: &str) -> bool {
        shell(&self.copied("data"), script);
        assert_eq!(self.files.settle(&mut Execution::default()).unwrap(), Next::GoOn, "{script}");
        self.files.has_changed_copy
    }
}

impl Drop for Run {
    fn drop(&mut self) {
        shell(self.root.path(), "chmod -R u+rwx .");
    }
}

#[test]
fn only_the_way_to_a_change_is_copied_until_a_directory_moves() {
    let mut run = Run::new();
    assert_eq!(run.want("data/new"), None);
    assert_eq!(run.holes(), ["data/big", "data/deep", "data/sealed", "data/twin", "other", "target"]);
    assert_eq!(run.want("data/twin"), None);
    assert_eq!(run.holes(), ["data/big", "data/deep/er", "data/sealed", "other", "target"]);
    assert_eq!(run.want("data"), None);
    assert_eq!(run.holes(), ["other", "target"]);
    assert_eq!(shell(&run.copied("data"), LISTING), shell(&run.real("data"), LISTING));
    assert_eq!(
        shell(&run.files.directory, "find . -perm /077 -maxdepth 0; find copy -maxdepth 1 -type f -perm /077"),
        ""
    );
}

#[test]
fn every_change_is_reset_and_none_reaches_the_workspace() {
    let mut run = Run::new();
    assert_eq!([run.want("data"), run.want("data")], [None, None]);
    let (first, workspace) = (shell(&run.copied(""), LISTING), shell(&run.real(""), LISTING));
    let link_out = format!("rm -r deep; ln -s '{}' deep", run.real("other").display());
    for (script, is_change) in [
        ("true", false),
        ("mv big aside; mv aside big; echo 1 >new; chmod 600 new; mv new a", false),
        ("touch a", false),
        ("cp -p a time; echo 9 >a; touch -r time a; rm time", true),
        ("echo more >>twin", true),
        ("rm twin; cp deep/b twin", true),
        ("ln a deep/a", true),
        ("mv deep moved; ln -s moved deep", true),
        (&link_out, true),
        ("rm a; mkdir -p a/b; touch a/b/c; chmod 0 a/b a", true),
        ("chmod 700 sealed; rm -r sealed", true),
        ("chmod 700 sealed", true),
        ("chmod 644 a", true),
        ("ln -sfn a link", true),
        ("rm -r deep big; mkfifo deep", true),
    ] {
        assert_eq!(run.has_changed(script), is_change, "{script}");
        assert_eq!(shell(&run.copied(""), LISTING), first, "{script}");
    }
    assert_eq!(shell(&run.real(""), LISTING), workspace);
}

#[test]
fn a_later_save_of_the_user_reaches_no_schedule() {
    let mut run = Run::new();
    run.want("data/a");
    fs::write(run.real("data/a"), "saved").unwrap();
    assert!(run.has_changed("rm a"));
    assert_eq!([run.copied("data/a"), run.real("data/a")].map(|it| fs::read_to_string(it).unwrap()), ["1\n", "saved"]);
}

#[test]
fn records_of_removed_files_do_not_pile_up() {
    let mut run = Run::new();
    let records = run.files.places.records.clone();
    std::os::unix::fs::symlink(run.real("data/a"), records.join("kept")).unwrap();
    for number in 0..3 * super::PRUNE_EVERY {
        std::os::unix::fs::symlink(run.real(&format!("gone-{number}")), records.join(number.to_string())).unwrap();
        let mut execution = Execution { facts: [(Fact::LeavesFiles, String::new())].into(), ..Execution::default() };
        run.files.settle(&mut execution).unwrap();
    }
    assert_eq!(run.files.records().collect::<Vec<_>>(), [records.join("kept")]);
}

#[test]
fn a_tree_of_many_directories_takes_few_restarts() {
    let mut run = Run::new();
    shell(&run.real("other"), "for i in $(seq 50); do mkdir -p $i/inner; done");
    let mut restarts = 0;
    for path in (1..=50).map(|number| format!("other/{number}/inner/new")) {
        if run.files.places.copy.as_ref().is_none_or(|copy| copy.lacks(&run.real(&path))) {
            assert_eq!(run.want(&path), None);
            restarts += 1;
        }
    }
    assert!(restarts < 15, "{restarts}");
    assert_eq!(run.holes(), ["data", "target"]);
}

#[test]
fn a_file_that_is_too_large_leaves_the_test_open_and_frees_the_copy() {
    let mut run = Run::new();
    shell(&run.real(""), "truncate -s 3G data/big");
    assert_eq!([run.want("data/a"), run.want("data/big")], [None, None]);
    let why = run.want("data/big").unwrap();
    assert!(["data/big", "`disposable-paths`", "more than 2 GiB"].iter().all(|part| why.contains(part)), "{why}");
    assert!(!run.files.has_copy() && !run.files.directory.join("copy").exists());
}
