//! The private view on small trees of real files, with `find` as the judge of what a tree holds.

use super::UserFiles;
use delay_driver::{execution::Execution, need::Need};
use delay_sim::{
    places::{
        Places, encode_path,
        view::{Extent, Node, Wanted},
    },
    wire::End,
};
use std::{
    fs,
    os::unix::fs::symlink,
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
        self.files.places.view.private(&self.real(path)).unwrap()
    }

    /// The paths whose contents are in the view.
    fn private(&self) -> Vec<String> {
        let nodes = self.files.places.view.nodes.iter().filter(|(_, node)| **node != Node::Hole);
        nodes.map(|(path, _)| self.files.places.shown(path)).collect()
    }

    /// Settles an execution that has ended before a change of `path`. Returns why the test is not explored, if it is not.
    fn want(&mut self, path: &str, extent: Extent) -> Option<String> {
        let end_text = Wanted { path: self.real(path), extent }.to_string();
        let mut execution = Execution { end: End::WantsCopy, end_text, ..Execution::default() };
        let is_granted = self.files.grant(&Need::of(&execution).unwrap(), &mut execution).unwrap();
        assert_eq!(is_granted, execution.end == End::WantsCopy);
        execution.ended_by(End::EndangersFiles).map(str::to_owned)
    }

    /// Settles an execution that has run a `script` in the view of `data`.
    fn execute(&mut self, script: &str) {
        shell(&self.copied("data"), script);
        assert_eq!(self.files.reset().unwrap(), None, "{script}");
    }
}

impl Drop for Run {
    fn drop(&mut self) {
        shell(self.root.path(), "chmod -R u+rwx .");
    }
}

#[test]
fn only_what_a_call_needs_is_copied() {
    let mut run = Run::new();
    assert_eq!(run.want("data/a", Extent::File), None);
    assert_eq!(run.private(), ["data/a"]);
    assert_eq!(run.want("data/new", Extent::Name), None);
    assert_eq!(shell(&run.copied("data"), "ls"), "a\n");
    assert_eq!(run.want("data", Extent::Listing), None);
    assert_eq!(shell(&run.copied("data"), "ls -F"), shell(&run.real("data"), "ls -F"));
    assert_eq!(run.private(), ["data", "data/a"]);
    assert_eq!(run.want("data/twin", Extent::File), None);
    assert_eq!(run.private(), ["data", "data/a", "data/deep/b", "data/twin"]);
    assert_eq!(run.want("data", Extent::Tree), None);
    assert_eq!(shell(&run.copied("data"), LISTING), shell(&run.real("data"), LISTING));
    assert!(run.files.places.view.private(&run.real("other/d")).is_none());
    let directory = run.files.file.parent().unwrap();
    assert_eq!(shell(directory, "find . -perm /077 -maxdepth 0; find v -maxdepth 1 -type f -perm /077"), "");
}

#[test]
fn every_change_is_reset_and_none_reaches_the_workspace() {
    let mut run = Run::new();
    assert_eq!(run.want("data", Extent::Tree), None);
    let root = run.files.places.view.root.clone();
    let (first, workspace) = (shell(&root, LISTING), shell(&run.real(""), LISTING));
    let link_out = format!("rm -r deep; ln -s '{}' deep", run.real("other").display());
    for script in [
        "true",
        "mv big aside; mv aside big; echo 1 >new; chmod 600 new; mv new a",
        "touch a",
        "cp -p a time; echo 9 >a; touch -r time a; rm time",
        "echo more >>twin",
        "rm twin; cp deep/b twin",
        "ln a deep/a",
        "mv deep moved; ln -s moved deep",
        &link_out,
        "rm a; mkdir -p a/b; touch a/b/c; chmod 0 a/b a",
        "chmod 700 sealed; rm -r sealed",
        "chmod 700 sealed",
        "chmod 644 a",
        "ln -sfn a link",
        "rm -r deep big; mkfifo deep",
    ] {
        run.execute(script);
        assert_eq!(shell(&root, LISTING), first, "{script}");
    }
    assert_eq!(shell(&run.real(""), LISTING), workspace);
}

#[test]
fn a_later_save_of_the_user_reaches_no_schedule() {
    let mut run = Run::new();
    run.want("data/a", Extent::Name);
    fs::write(run.real("data/a"), "saved").unwrap();
    run.execute("rm a");
    assert_eq!([run.copied("data/a"), run.real("data/a")].map(|it| fs::read_to_string(it).unwrap()), ["1\n", "saved"]);
}

#[test]
fn only_recorded_files_are_removed_from_a_released_directory() {
    let mut run = Run::new();
    let shared = run.real("other");
    run.files.places.shared.push(shared.clone());
    let mut execution = Execution { end: End::WantsRelease, end_text: encode_path(&shared), ..Execution::default() };
    assert!(run.files.grant(&Need::of(&execution).unwrap(), &mut execution).unwrap());
    run.files.begin().unwrap();
    shell(
        &shared,
        "mkdir own mixed moved; touch own/a mixed/a mixed/foreign moved/a; chmod 500 own; ln -s ../data link",
    );
    let paths = ["own", "own/a", "mixed", "mixed/a", "moved", "link", "link/a", "missing"];
    for (name, path) in ["0", "1", "2", "3", "4.tree", "5", "6", "7"].into_iter().zip(paths) {
        symlink(shared.join(path), run.files.places.records.join(name)).unwrap();
    }
    assert_eq!(run.files.reset().unwrap(), None);
    assert_eq!(shell(&shared, "find . ../data/a | LC_ALL=C sort"), ".\n../data/a\n./d\n./mixed\n./mixed/foreign\n");
}

#[test]
fn a_tree_of_many_files_takes_few_restarts() {
    let mut run = Run::new();
    shell(&run.real("other"), "for i in $(seq 200); do mkdir -p $i/inner; touch $i/inner/file; done");
    let mut restarts = 0;
    for path in (1..=200).map(|number| format!("other/{number}/inner/file")) {
        if run.files.places.view.private(&run.real(&path)).is_none() {
            assert_eq!(run.want(&path, Extent::File), None);
            restarts += 1;
        }
    }
    assert!(restarts < 15, "{restarts}");
    assert!(run.private().iter().all(|path| path.starts_with("other")));
}

#[test]
fn a_file_that_is_too_large_leaves_the_test_open_and_frees_the_view() {
    let mut run = Run::new();
    shell(&run.real(""), "truncate -s 3G data/big");
    assert_eq!([run.want("data/a", Extent::File), run.want("data/big", Extent::File)], [None, None]);
    let why = run.want("data/big", Extent::File).unwrap();
    assert!(["data/big", "`disposable-paths`", "more than 2 GiB"].iter().all(|part| why.contains(part)), "{why}");
    assert!(!run.files.has_view() && !run.files.places.view.root.exists());
}
