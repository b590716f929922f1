//! The rules on a small tree of real files, and the resolution of random paths against the kernel's.

use super::{
    PartialCopy, Place, Places, decode_path, encode_path,
    judge::{Caller, Denial, Judge},
    path_of,
    signatures::{Name, Signature, flags_of_stream},
};
use crate::wire::mix;
use libc::{AT_FDCWD, O_APPEND, O_CREAT, O_EXCL, O_RDONLY, O_RDWR, O_TRUNC, O_WRONLY};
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

/// A workspace, a home directory and the run's temporary directory, side by side.
struct Machine {
    root: PathBuf,
    judge: Judge,
}

impl Machine {
    fn new(name: &str) -> Self {
        let root = env::temp_dir().canonicalize().unwrap().join(format!("places-{name}-{}", process::id()));
        for directory in ["work/data/deep", "work/target", "home/cache", "run/records", "run/tmp", "run/copy/data/deep"]
        {
            fs::create_dir_all(root.join(directory)).unwrap();
        }
        for file in ["work/data/a", "work/data/deep/b", "work/target/c", "home/rc", "home/cache/d", "run/copy/data/a"] {
            fs::write(root.join(file), file).unwrap();
        }
        symlink(root.join("work/data/a"), root.join("run/tmp/to-work")).unwrap();
        symlink("../../home/rc", root.join("run/tmp/to-home")).unwrap();
        let places = Places {
            workspace: root.join("work"),
            target: root.join("work/target"),
            scratch: root.join("run"),
            disposable: vec![root.join("home/cache")],
            records: root.join("run/records"),
            stand_ins: root.join("run/stand-ins"),
            may_create: true,
            ..Places::default()
        };
        Self { root, judge: Judge::new(places) }
    }

    fn add_copy(&mut self) {
        let holes = ["work/data/deep", "work/target"].map(|hole| self.root.join(hole)).into();
        self.judge.places.copy =
            Some(PartialCopy { root: self.root.join("run/copy"), cause: self.root.join("work/data/a"), holes });
    }

    /// What becomes of the first path of a call. Paths are relative to the root of the machine.
    fn verdict(&self, caller: Caller, signature: Signature, path: &str, flags: i32) -> String {
        let operand = signature.operands(&[0, flags.unsigned_abs() as usize, 0, 0, 0, 0])[0].unwrap();
        assert!(matches!(operand.name, Name::Path(0)));
        let shown = |path: &Path| path.strip_prefix(&self.root).unwrap().display().to_string();
        match self.judge.check(caller, (AT_FDCWD, self.root.join(path).as_os_str().as_bytes()), operand.access) {
            Ok(None) => "made".to_owned(),
            Ok(Some(real)) => format!("made on {}", shown(&real)),
            Err(Denial::NeedsCopy(path)) => format!("needs {}", shown(&path)),
            Err(Denial::NeedsRealFiles) => "needs real files".to_owned(),
            Err(Denial::Unsafe(_)) => "refused".to_owned(),
            Err(Denial::Error(errno)) => format!("error {errno}"),
        }
    }

    #[track_caller]
    fn expect(&self, caller: Caller, cases: &[(Signature, &str, i32, &str)]) {
        for (signature, path, flags, expected) in cases {
            assert_eq!(self.verdict(caller, *signature, path, *flags), *expected, "{signature:?} {path} {flags:o}");
        }
    }
}

impl Drop for Machine {
    fn drop(&mut self) {
        fs::remove_dir_all(&self.root).unwrap();
    }
}

#[test]
fn a_change_of_the_workspace_needs_a_copy_by_whatever_path() {
    Machine::new("workspace").expect(
        Caller::Test,
        &[
            (Signature::Open, "work/data/a", O_RDONLY, "made"),
            (Signature::Open, "work/data/a", O_RDWR, "needs work/data/a"),
            (Signature::Open, "work/data/a", APPEND, "needs work/data/a"),
            (Signature::Open, "run/tmp/to-work", O_WRONLY, "needs work/data/a"),
            (Signature::Open, "run/tmp/../../work/new", O_CREAT, "needs work/new"),
            (Signature::Link, "work/data/a", 0, "needs work/data/a"),
            (Signature::Unlink, "run/tmp/to-work", 0, "made"),
            (Signature::Mkdir, "work/data", 0, "made"),
            (Signature::Unlink, "work/missing", 0, "made"),
            (Signature::Unlink, "work/target/c", 0, "made"),
            (Signature::Unlink, "work/target/../data/a", 0, "needs work/data/a"),
            (Signature::Rename, "work", 0, "refused"),
        ],
    );
}

#[test]
fn the_copy_stands_for_the_workspace_except_in_its_holes() {
    let mut machine = Machine::new("copy");
    machine.add_copy();
    machine.expect(
        Caller::Test,
        &[
            (Signature::Open, "work/data/a", O_RDWR, "made on run/copy/data/a"),
            (Signature::Open, "run/tmp/to-work", O_RDWR, "made on run/copy/data/a"),
            (Signature::Stat, "work/data/deep/b", 0, "made on work/data/deep/b"),
            (Signature::Chmod, "work/data/deep/../a", 0, "made on run/copy/data/a"),
            (Signature::Chmod, "work/data/deep/b", 0, "needs work/data/deep/b"),
            (Signature::Rename, "work/data", 0, "needs work/data"),
            (Signature::Chmod, "run/copy/../work/data/a", 0, "made on run/copy/data/a"),
            (Signature::Chmod, "run/copy/../home/rc", 0, "refused"),
            (Signature::Unlink, "work/target/c", 0, "made on work/target/c"),
        ],
    );
    assert!(machine.judge.check_start_of_child().is_err());
}

#[test]
fn outside_the_workspace_only_new_files_can_be_changed() {
    let machine = Machine::new("outside");
    machine.expect(
        Caller::Test,
        &[
            (Signature::Open, "home/rc", O_RDONLY, "made"),
            (Signature::Open, "home/rc", O_WRONLY | O_CREAT | O_EXCL, "made"),
            (Signature::Open, "home/rc", flags_of_stream(b"r+b"), "refused"),
            (Signature::Open, "home/rc", APPEND | O_TRUNC, "refused"),
            (Signature::Open, "run/tmp/to-home", O_WRONLY, "refused"),
            (Signature::Rename, "home", 0, "refused"),
            (Signature::Link, "home/rc", 0, "refused"),
            (Signature::Open, "/dev/null", flags_of_stream(b"w"), "made"),
            (Signature::Unlink, "/dev/null", 0, "refused"),
            (Signature::Unlink, "home/cache/d", 0, "made"),
            (Signature::Mkdir, "home/new", 0, "made"),
        ],
    );
    for directory in ["home/new/inner", "home/foreign"] {
        fs::create_dir_all(machine.root.join(directory)).unwrap();
    }
    let removals =
        [(Signature::Unlink, "home/new/inner", 0, "made"), (Signature::Unlink, "home/foreign", 0, "refused")];
    machine.expect(Caller::Test, &removals);
}

#[test]
fn an_append_goes_to_a_copy_until_a_rehearsal_has_shown_no_other_change() {
    let mut machine = Machine::new("append");
    let appended = machine.verdict(Caller::Test, Signature::Open, "home/rc", APPEND);
    assert_eq!(machine.verdict(Caller::Test, Signature::Stat, "home/rc", 0), appended);
    let copy = File::open(machine.root.join(appended.strip_prefix("made on ").unwrap())).unwrap();
    let truncation = Signature::Fchmod.operands(&[0; 6])[0].unwrap().access;
    let denial = machine.judge.check(Caller::Test, (copy.as_raw_fd(), b""), truncation);
    assert!(matches!(&denial, Err(Denial::Unsafe(why)) if why.contains("home/rc")), "{denial:?}");

    machine.judge = Judge::new(Places { may_append: true, ..machine.judge.places.clone() });
    machine.expect(Caller::Test, &[(Signature::Open, "home/rc", APPEND, "made")]);
}

#[test]
fn new_files_are_rehearsed_until_a_real_file_changes() {
    let mut machine = Machine::new("creations");
    machine.judge = Judge::new(Places { may_create: false, ..machine.judge.places.clone() });
    machine.expect(Caller::Test, &[(Signature::Mkdir, "home/new", 0, "made on run/stand-ins/0/new")]);
    fs::create_dir(machine.root.join("run/stand-ins/0/new")).unwrap();
    machine.expect(
        Caller::Test,
        &[
            (Signature::Creat, "home/new/a", 0, "made on run/stand-ins/0/new/a"),
            (Signature::Creat, "run/stand-ins/0/new/../rc", 0, "refused"),
            (Signature::Opendir, "home", 0, "needs real files"),
            (Signature::Creat, "work/target/new", 0, "made on run/stand-ins/1/new"),
            (Signature::Rename, "work/target/c", 0, "needs real files"),
        ],
    );
    assert_eq!(machine.judge.check_start_of_child(), Err(Denial::NeedsRealFiles));

    machine.judge = Judge::new(machine.judge.places.clone());
    let calls = [(Signature::Rename, "work/target/c", 0, "made"), (Signature::Creat, "work/target/moved", 0, "made")];
    machine.expect(Caller::Test, &calls);
}

#[test]
fn a_child_cannot_be_redirected_so_it_may_not_change_the_workspace() {
    let machine = Machine::new("child");
    let file = File::open(machine.root.join("work/data/a")).unwrap();
    machine.expect(
        Caller::Child(process::id()),
        &[
            (Signature::Mkdir, "work/new", 0, "refused"),
            (Signature::Creat, &format!("/proc/self/fd/{}", file.as_raw_fd()), 0, "refused"),
            (Signature::Open, "home/rc", APPEND, "refused"),
            (Signature::Creat, "run/tmp/new", 0, "made"),
            (Signature::Creat, "home/new", 0, "made"),
        ],
    );
}

#[test]
fn a_target_directory_around_the_workspace_makes_no_file_disposable() {
    for target in ["/work", "/"] {
        let places =
            Places { workspace: "/work".into(), target: target.into(), scratch: "/tmp".into(), ..Places::default() };
        assert_eq!(["/work/a", "/home"].map(|path| places.of(path.as_ref())), [Place::Workspace, Place::Outside]);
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
    machine.add_copy();
    let places = Places { disposable: vec![odd.clone()], may_append: true, ..machine.judge.places.clone() };
    let bytes = places.to_bytes();
    assert_eq!(Places::parse(&bytes), Some(places));
    assert!((0..bytes.len()).all(|length| Places::parse(&bytes[..length]).is_none()));
    assert_eq!(decode_path(&encode_path(&odd)), Some(odd));
}
