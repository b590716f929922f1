//! The rules on a small tree of real files, and the resolution of random paths against the kernel's.

use super::{
    Place, Places, decode_path, encode_path,
    judge::{Caller, Denial, Judge},
    path_of,
    signatures::{Name, Signature, flags_of_stream},
    view::{Node, View},
};
use crate::wire::mix;
use libc::{AT_FDCWD, O_APPEND, O_CREAT, O_EXCL, O_RDONLY, O_RDWR, O_TMPFILE, O_TRUNC, O_WRONLY};
use std::{
    env,
    fs::{self, File},
    os::{
        fd::AsRawFd as _,
        unix::{ffi::OsStrExt as _, fs::symlink},
    },
    path::{Path, PathBuf},
    process,
};

const APPEND: i32 = O_WRONLY | O_APPEND | O_CREAT;

/// A workspace, a home directory, a shared temporary directory and that of the run, side by side.
struct Machine {
    root: PathBuf,
    judge: Judge,
}

impl Machine {
    fn new(name: &str) -> Self {
        let root = env::temp_dir().canonicalize().unwrap().join(format!("places-{name}-{}", process::id()));
        let directories =
            "work/data/deep work/target/built home/cache tmp/old run/records run/tmp run/view/0/data/deep";
        for directory in directories.split(' ') {
            fs::create_dir_all(root.join(directory)).unwrap();
        }
        let files =
            "work/data/a work/data/kept work/data/deep/b work/target/c work/target/built/tool home/rc home/cache/d";
        for file in files.split(' ').chain(["run/view/0/data/a"]) {
            fs::write(root.join(file), file).unwrap();
        }
        symlink(root.join("work/data/a"), root.join("run/tmp/to-work")).unwrap();
        symlink("../../home/rc", root.join("run/tmp/to-home")).unwrap();
        let outputs = [(root.join("work/target/debug"), root.join("work/target/built"))].into();
        let places = Places {
            workspace: root.join("work"),
            home: Some(root.join("home")),
            target: root.join("work/target"),
            scratch: root.join("run"),
            disposable: vec![root.join("home/cache")],
            shared: vec![root.join("tmp")],
            records: root.join("run/records"),
            view: View { root: root.join("run/view"), outputs, ..View::default() },
            ..Places::default()
        };
        Self { root, judge: Judge::new(places, || false, drop) }
    }

    /// Begins another execution, after a `change` to the places. `has_children` says whether a child that has started still runs.
    fn restart(&mut self, has_children: fn() -> bool, change: impl FnOnce(&mut Places, &Path)) {
        let mut places = self.judge.places.clone();
        change(&mut places, &self.root);
        self.judge = Judge::new(places, has_children, drop);
    }

    /// Makes `work/data` private, with a copy of `a`. The directory is a `Node::Sparse` or a `Node::Whole`.
    fn add_view(&mut self, directory: fn(PathBuf) -> Node) {
        self.restart(
            || false,
            |places, root| {
                let (data, private) = (root.join("work/data"), root.join("run/view/0/data"));
                let nodes = [(data.join("a"), Node::Whole(private.join("a"))), (data.join("deep"), Node::Hole)];
                places.view.nodes = nodes.into_iter().chain([(data, directory(private))]).collect();
            },
        );
    }

    fn describe(&self, verdict: Result<Option<PathBuf>, Denial>) -> String {
        let shown = |path: &Path| path.strip_prefix(&self.root).unwrap().display().to_string();
        match verdict {
            Ok(None) => "made".to_owned(),
            Ok(Some(real)) => format!("made on {}", shown(&real)),
            Err(Denial::NeedsCopy(wanted)) => format!("needs {:?} {}", wanted.extent, shown(&wanted.path)),
            Err(Denial::NeedsRelease(directory)) => format!("releases {}", shown(&directory)),
            Err(Denial::NeedsBuildPaths(path)) => format!("lacks {}", shown(&path)),
            Err(Denial::Unsafe(_)) => "refused".to_owned(),
            Err(Denial::Error(errno)) => format!("error {errno}"),
        }
    }

    /// Checks what becomes of the first path of each call. Paths are relative to the root of the machine.
    #[track_caller]
    fn expect(&self, caller: Caller, cases: &[(Signature, &str, i32, &str)]) {
        for (signature, path, flags, expected) in cases {
            let operand = signature.operands(&[0, flags.unsigned_abs() as usize, 0, 0, 0, 0])[0].unwrap();
            assert!(matches!(operand.name, Name::Path(0)));
            let absolute = self.root.join(path);
            let name = (AT_FDCWD, absolute.as_os_str().as_bytes());
            let verdict = match caller {
                Caller::Child(thread) => self.judge.check_child(thread, name, operand.access).map(|()| None),
                _ => self.judge.check(name, operand.access),
            };
            assert_eq!(self.describe(verdict), *expected, "{signature:?} {path} {flags:o}");
        }
    }

    fn start_child(&self) -> String {
        let verdict = self.judge.begin_start();
        self.judge.end_start();
        self.describe(verdict.map(|()| None))
    }
}

impl Drop for Machine {
    fn drop(&mut self) {
        fs::remove_dir_all(&self.root).unwrap();
    }
}

#[test]
fn every_change_needs_a_copy_by_whatever_path() {
    Machine::new("changes").expect(
        Caller::Test,
        &[
            (Signature::Open, "work/data/a", O_RDONLY, "made"),
            (Signature::Open, "work/data/a", O_RDWR, "needs File work/data/a"),
            (Signature::Open, "home/rc", APPEND, "needs File home/rc"),
            (Signature::Open, "home/rc", O_RDONLY | O_TRUNC, "needs File home/rc"),
            (Signature::Open, "home/rc", flags_of_stream(b"r+b"), "needs File home/rc"),
            (Signature::Open, "home/rc", O_WRONLY | O_CREAT | O_EXCL, "made"),
            (Signature::Open, "home", O_WRONLY | O_TMPFILE, "needs Name home/(unnamed)"),
            (Signature::Open, "run/tmp/to-home", O_WRONLY, "needs File home/rc"),
            (Signature::Open, "run/tmp/../../work/new", O_CREAT, "needs Name work/new"),
            (Signature::Mkdir, "tmp/new", 0, "needs Name tmp/new"),
            (Signature::Link, "work/data/a", 0, "needs File work/data/a"),
            (Signature::Unlink, "work/target/c", 0, "needs Name work/target/c"),
            (Signature::Rename, "work/data", 0, "needs Tree work/data"),
            (Signature::Rename, "work", 0, "refused"),
            (Signature::Rename, "home", 0, "refused"),
            (Signature::Unlink, "run/tmp/to-work", 0, "made"),
            (Signature::Mkdir, "work/data", 0, "made"),
            (Signature::Unlink, "work/missing", 0, "made"),
            (Signature::Open, "/dev/null", flags_of_stream(b"w"), "made"),
            (Signature::Unlink, "home/cache/d", 0, "made"),
            (Signature::Open, "work/data/a.proptest-regressions", O_RDONLY, "made"),
            (Signature::Open, "work/data/a.proptest-regressions", APPEND, "error 30"),
            (Signature::Mkdir, "work/proptest-regressions", 0, "error 30"),
            (Signature::Mkdir, "run/tmp/proptest-regressions", 0, "made"),
        ],
    );
}

#[test]
fn a_private_directory_shows_the_real_entries_that_it_lacks() {
    let mut machine = Machine::new("view");
    machine.add_view(Node::Sparse);
    machine.expect(
        Caller::Test,
        &[
            (Signature::Open, "run/tmp/to-work", O_RDWR, "made on run/view/0/data/a"),
            (Signature::Mkdir, "work/data/new", 0, "made on run/view/0/data/new"),
            (Signature::Stat, "work/data/kept", 0, "made on work/data/kept"),
            (Signature::Unlink, "work/data/kept", 0, "needs Name work/data/kept"),
            (Signature::Opendir, "work/data", 0, "needs Listing work/data"),
            (Signature::Chmod, "work/data/deep/../a", 0, "made on run/view/0/data/a"),
            (Signature::Chmod, "work/data/deep/b", 0, "needs File work/data/deep/b"),
            (Signature::Chmod, "run/view/0/data/../../home/rc", 0, "needs File home/rc"),
        ],
    );
    fs::remove_file(machine.root.join("run/view/0/data/a")).unwrap();
    machine.expect(Caller::Test, &[(Signature::Stat, "work/data/a", 0, "made on run/view/0/data/a")]);
    machine.add_view(Node::Whole);
    machine.expect(
        Caller::Test,
        &[
            (Signature::Opendir, "work/data", 0, "made on run/view/0/data"),
            (Signature::Stat, "work/data/deep/b", 0, "made on work/data/deep/b"),
            (Signature::Rename, "work/data", 0, "needs Tree work/data"),
        ],
    );
}

#[test]
fn a_descriptor_of_the_real_file_changes_nothing() {
    let mut machine = Machine::new("descriptor");
    machine.add_view(Node::Sparse);
    let access = Signature::Fchmod.operands(&[0; 6])[0].unwrap().access;
    for (path, expected) in
        [("work/data/a", "refused"), ("run/view/0/data/a", "made"), ("home/rc", "needs File home/rc")]
    {
        let file = File::open(machine.root.join(path)).unwrap();
        assert_eq!(machine.describe(machine.judge.check((file.as_raw_fd(), b""), access)), expected);
    }
}

#[test]
fn no_child_runs_beside_a_changed_view() {
    let mut machine = Machine::new("beside");
    machine.add_view(Node::Sparse);
    assert_eq!(machine.start_child(), "made");
    machine.expect(Caller::Test, &[(Signature::Creat, "work/data/a", 0, "made on run/view/0/data/a")]);
    assert_eq!(machine.start_child(), "refused");

    machine.restart(|| true, |_, _| {});
    assert_eq!(machine.start_child(), "made");
    machine.expect(
        Caller::Test,
        &[
            (Signature::Creat, "work/data/a", 0, "refused"),
            (Signature::Creat, "work/target/c", 0, "releases work/target"),
            (Signature::Creat, "tmp/new", 0, "releases tmp"),
            (Signature::Creat, "tmp/old/new", 0, "refused"),
        ],
    );
}

#[test]
fn a_child_changes_only_what_is_disposable_or_released() {
    let (mut machine, child) = (Machine::new("child"), Caller::Child(process::id()));
    let file = File::open(machine.root.join("work/data/a")).unwrap();
    fs::hard_link(machine.root.join("home/rc"), machine.root.join("work/target/twin")).unwrap();
    let always = [
        (Signature::Mkdir, "work/new", 0, "refused"),
        (Signature::Creat, &format!("/proc/self/fd/{}", file.as_raw_fd()), 0, "refused"),
        (Signature::Open, "home/rc", APPEND, "refused"),
        (Signature::Creat, "home/new", 0, "refused"),
        (Signature::Creat, "tmp/old/new", 0, "refused"),
        (Signature::Mkdir, "work/target/debug", 0, "refused"),
        (Signature::Execve, "work/target/debug/tool", 0, "lacks work/target/debug/tool"),
        (Signature::Execve, "work/target/built/tool", 0, "made"),
        (Signature::Creat, "run/tmp/new", 0, "made"),
        (Signature::Creat, "home/cache/d", 0, "made"),
    ];
    let releasable =
        |tmp, target| [(Signature::Mkdir, "tmp/new", 0, tmp), (Signature::Creat, "work/target/c", 0, target)];
    machine.expect(child, &[&always[..], &releasable("releases tmp", "releases work/target")].concat());
    machine.restart(|| true, |places, root| places.released = ["tmp", "work/target"].map(|it| root.join(it)).into());
    machine.expect(child, &[&always[..], &releasable("made", "made")].concat());

    fs::create_dir_all(machine.root.join("tmp/new/foreign")).unwrap();
    machine.expect(
        child,
        &[
            (Signature::Creat, "tmp/new/own", 0, "made"),
            (Signature::Unlink, "tmp/new/foreign", 0, "refused"),
            (Signature::Unlink, "tmp/old", 0, "refused"),
            (Signature::Creat, "work/target/twin", 0, "refused"),
        ],
    );
}

#[test]
fn the_build_appears_at_the_paths_of_cargo() {
    let mut machine = Machine::new("outputs");
    let built = machine.root.join("work/target/built/tool");
    machine.expect(
        Caller::Test,
        &[
            (Signature::Stat, "work/target/debug/tool", 0, "made on work/target/built/tool"),
            (Signature::Stat, "work/target/debug/../c", 0, "made on work/target/c"),
            (Signature::Creat, "work/target/debug/tool", 0, "needs File work/target/debug/tool"),
        ],
    );
    assert_eq!(machine.judge.own_path(built.clone()), machine.root.join("work/target/debug/tool"));
    machine.restart(|| false, |places, _| places.shows_build_paths = true);
    assert_eq!(machine.judge.own_path(built.clone()), built);
}

#[test]
fn the_workspace_and_the_home_directory_stay_protected_wherever_they_lie() {
    for target in ["/tmp/work", "/tmp/home", "/tmp", "/"] {
        let places = Places {
            workspace: "/tmp/work".into(),
            home: Some("/tmp/home".into()),
            target: target.into(),
            scratch: "/tmp/run".into(),
            shared: vec!["/tmp".into()],
            released: vec![target.into(), "/tmp".into()],
            ..Places::default()
        };
        for path in ["/tmp/work/a", "/tmp/home/a", "/tmp/work", "/tmp", "/etc/a"] {
            assert_eq!(places.of(path.as_ref()), Place::User, "{path} with {target}");
        }
        assert_eq!(places.of("/tmp/a".as_ref()), Place::Shared("/tmp".as_ref()));
    }
}

#[test]
fn random_paths_lead_where_the_kernel_says() {
    const NAMES: [&str; 8] = ["work", "data", "deep", "a", "x", "y", "..", "."];
    let random_path =
        |seed: u64| -> PathBuf { (0..=seed % 4).map(|at| NAMES[mix(seed, at) as usize % NAMES.len()]).collect() };
    let (mut resolved, mut errors) = (0, std::collections::BTreeSet::new());
    for seed in 0..60 {
        let machine = Machine::new("random");
        for (at, link) in (0..).zip(["work/x", "work/y", "work/data/x", "work/data/y", "x"]) {
            let (random, start) =
                (mix(seed, at), if mix(at, seed).is_multiple_of(3) { &machine.root } else { Path::new("") });
            symlink(start.join(random_path(random)), machine.root.join(link)).unwrap();
        }
        let directory = File::open(machine.root.join("work")).unwrap();
        for path in (0..200).map(|at| random_path(mix(seed, 100 + at))) {
            let walked = machine.judge.walk(Caller::Test, directory.as_raw_fd(), path.as_os_str().as_bytes(), true);
            let ours = walked.map(Option::unwrap).and_then(|it| it.kind.map(|_| it.path).ok_or(libc::ENOENT));
            let opened =
                File::open(machine.root.join("work").join(&path)).map_err(|error| error.raw_os_error().unwrap());
            let kernel = opened.map(|file| fs::read_link(format!("/proc/self/fd/{}", file.as_raw_fd())).unwrap());
            assert_eq!(ours, kernel, "seed {seed}: {}", path.display());
            resolved += u32::from(ours.is_ok());
            errors.extend(ours.err());
        }
    }
    assert!(resolved > 1_000, "{resolved}");
    assert_eq!(errors, [libc::ENOENT, libc::ENOTDIR, libc::ELOOP].into());
}

#[test]
fn places_and_paths_survive_their_encodings() {
    let (mut machine, odd) = (Machine::new("text"), path_of(b"/a\n\xff\tb"));
    machine.add_view(Node::Sparse);
    let places = Places { released: vec![odd.clone()], shows_build_paths: true, ..machine.judge.places.clone() };
    let bytes = places.to_bytes();
    assert_eq!(Places::parse(&bytes), Some(places));
    assert!((0..bytes.len()).all(|length| Places::parse(&bytes[..length]).is_none()));
    assert_eq!(decode_path(&encode_path(&odd)), Some(odd));
}

#[test]
fn a_path_is_shown_from_the_directory_of_the_test() {
    let places = Places { workspace: "/shop".into(), scratch: "/tmp/run".into(), ..Places::default() };
    let paths = ["/tmp/run/a", "/tmp/run/a/log", "/tmp/run/a/.tmpB/data/log", "/shop/data/log", "/etc/hosts"];
    let shown = paths.map(|path| places.shown_to_test(path.as_ref()));
    assert_eq!(shown, ["$TMPDIR", "log", "data/log", "data/log", "/etc/hosts"]);
}
