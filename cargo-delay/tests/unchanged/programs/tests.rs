//! Tests of the binary in `main.rs`. Those in `same` pass with real and with simulated children.

use std::{
    env, fs,
    io::{BufRead as _, BufReader, Read as _, Write as _},
    os::{
        fd::AsRawFd as _,
        unix::{
            fs::PermissionsExt as _,
            process::{CommandExt as _, ExitStatusExt as _},
        },
    },
    path::Path,
    process::{Child, ChildStdout, Command, Stdio},
};
use tempfile::TempDir;

const PROBE: &str = env!("CARGO_BIN_EXE_probe");

fn probe(words: &[&str]) -> Command {
    let mut command = Command::new(PROBE);
    command.args(words);
    command
}

/// The exit code or the negated signal, the standard output and the standard error.
fn outcome(command: &mut Command) -> (i32, String, String) {
    let output = command.output().unwrap();
    let [stdout, stderr] = [output.stdout, output.stderr].map(|bytes| String::from_utf8(bytes).unwrap());
    (output.status.code().unwrap_or_else(|| -output.status.signal().unwrap()), stdout, stderr)
}

/// A directory with the empty files `a` and `b`.
fn directory() -> TempDir {
    let directory = tempfile::tempdir().unwrap();
    ["a", "b"].iter().for_each(|name| fs::write(directory.path().join(name), "").unwrap());
    directory
}

fn add_to_both(directory: &TempDir, names: [&str; 2]) {
    let children = names.map(|name| probe(&["add", name]).current_dir(directory).spawn().unwrap());
    children.into_iter().for_each(|mut child| assert!(child.wait().unwrap().success()));
}

/// A running child that answers with lines.
struct Peer(Child, BufReader<ChildStdout>);

impl Peer {
    fn start(command: &mut Command) -> Self {
        let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
        let lines = BufReader::new(child.stdout.take().unwrap());
        Self(child, lines)
    }

    fn obeying(path: &Path) -> Self {
        Self::start(probe(&["obey"]).arg(path))
    }

    fn tell(&mut self, line: &str) {
        self.0.stdin.as_mut().unwrap().write_all(format!("{line}\n").as_bytes()).unwrap();
    }

    fn answer(&mut self) -> String {
        self.1.by_ref().lines().next().unwrap().unwrap()
    }

    fn ask(&mut self, line: &str) -> i32 {
        self.tell(line);
        self.answer().parse().unwrap()
    }

    fn signal(&self, signal: i32) -> i32 {
        unsafe { libc::kill(self.0.id() as i32, signal) }
    }
}

mod same {
    use super::*;

    #[test]
    fn statics_are_fresh() {
        for _ in 0..20 {
            assert_eq!(outcome(&mut probe(&["statics"])).1, "7 3000 0 3000\n");
        }
    }

    #[test]
    fn statuses_and_output() {
        assert_eq!(outcome(&mut probe(&["exit", "259"])).0, 3);
        assert_eq!(outcome(&mut probe(&["atexit"])), (0, "unfinished line".to_owned(), "last".to_owned()));
        assert_eq!(outcome(&mut probe(&["abort"])).0, -libc::SIGABRT);
        assert_eq!(outcome(&mut probe(&["catch"])).1, "true\n");
        let (code, _, stderr) = outcome(&mut probe(&["panic"]));
        assert!(code == 101 && stderr.contains("thread 'main'") && stderr.matches("long").count() == 50, "{stderr}");
        assert_eq!(probe(&[]).current_dir("/missing").status().unwrap_err().kind(), std::io::ErrorKind::NotFound);
    }

    #[test]
    fn a_link_and_a_file_as_output() {
        let directory = directory();
        std::os::unix::fs::symlink(PROBE, directory.path().join("linked")).unwrap();
        let log = fs::File::create(directory.path().join("a")).unwrap();
        let status = Command::new("./linked").arg("atexit").current_dir(&directory).stderr(log.try_clone().unwrap()).stdout(log).status();
        assert!(status.unwrap().success());
        assert_eq!(fs::read_to_string(directory.path().join("a")).unwrap(), "unfinished linelast");
    }

    #[test]
    fn signals() {
        let [mut handling, mut killed] = [(); 2].map(|()| Peer::start(probe(&["handle"]).process_group(0)));
        assert_eq!([handling.answer(), killed.answer()], ["ready"; 2]);
        assert_eq!([0, libc::SIGINT, libc::SIGTERM].map(|signal| handling.signal(signal)), [0; 3]);
        assert_eq!(handling.0.wait().unwrap().code(), Some(libc::SIGTERM));
        assert_eq!((handling.signal(0), killed.0.try_wait().unwrap()), (-1, None));
        assert_eq!(unsafe { libc::kill(-(killed.0.id() as i32), libc::SIGHUP) }, 0);
        assert_eq!(killed.0.wait().unwrap().signal(), Some(libc::SIGHUP));
        let Peer(mut flooding, lines) = Peer::start(&mut probe(&["flood"]));
        drop(lines);
        assert_eq!(flooding.wait().unwrap().signal(), Some(libc::SIGPIPE));
    }

    #[test]
    fn a_handler_runs_first_and_ends_a_wait() {
        let mut child = Peer::start(&mut probe(&["count-signals"]));
        assert_eq!((child.answer().as_str(), child.signal(libc::SIGUSR1), child.ask("count")), ("ready", 0, 1));
        for wait in ["poll", "sleep"] {
            child.tell(wait);
            let mut output = libc::pollfd { fd: child.1.get_ref().as_raw_fd(), events: libc::POLLIN, revents: 0 };
            // A signal can come before the wait has begun.
            while unsafe { libc::poll(&mut output, 1, 10) } == 0 {
                child.signal(libc::SIGUSR1);
            }
            assert_eq!(child.answer(), (-libc::EINTR).to_string());
        }
        assert!(child.0.wait().unwrap().success());
    }

    #[test]
    fn a_blocked_signal_to_a_group_stays_pending() {
        let directory = directory();
        let mut child = Peer::start(probe(&["mask", "a"]).current_dir(&directory).process_group(0));
        let id = child.0.id() as i32;
        assert_eq!(child.answer(), "ready");
        assert_eq!(unsafe { (libc::getpgid(id), libc::killpg(id, libc::SIGTERM)) }, (id, 0));
        child.tell("written");
        assert_eq!(child.0.wait().unwrap().signal(), Some(libc::SIGTERM));
        assert_eq!(fs::read_to_string(directory.path().join("a")).unwrap(), "written");
    }

    #[test]
    fn each_child_has_its_time_zone() {
        assert_eq!(["JST-9", "UTC0"].map(|zone| outcome(probe(&["zone"]).env("TZ", zone)).1), ["32400", "0"]);
    }

    #[test]
    fn locks() {
        let directory = directory();
        let [mut one, mut two] = [(); 2].map(|()| Peer::obeying(&directory.path().join("a")));
        assert_eq!([one.ask("write 0"), two.ask("read 5"), two.ask("write 10")], [0, -libc::EAGAIN, 0]);
        assert_eq!([one.ask("holder 15"), two.ask("holder 0"), one.ask("holder 0")], [two.0.id() as i32, one.0.id() as i32, 0]);
        assert_eq!([one.ask("read 0"), two.ask("read 0"), one.ask("write 0")], [0, 0, -libc::EAGAIN]);
        assert_eq!([two.ask("reopen"), one.ask("write 5"), one.ask("flock"), two.ask("flock")], [0, 0, 0, 1]);
        two.tell("wait 0");
        one.0.kill().unwrap();
        one.0.wait().unwrap();
        assert_eq!((two.answer(), two.ask("flock")), ("0".to_owned(), 0));
    }

    #[test]
    fn the_lock_of_the_test_outlasts_a_close_in_its_child() {
        let directory = directory();
        let file = fs::File::create(directory.path().join("a")).unwrap();
        let whole = libc::flock { l_type: libc::F_WRLCK as i16, ..unsafe { std::mem::zeroed() } };
        assert_eq!(unsafe { libc::fcntl(file.as_raw_fd(), libc::F_SETLK, &raw const whole) }, 0);
        let mut child = Peer::obeying(&directory.path().join("a"));
        assert_eq!([child.ask("reopen"), child.ask("write 0"), child.ask("holder 0")], [0, -libc::EAGAIN, std::process::id() as i32]);
        drop(file);
        assert_eq!(child.ask("write 0"), 0);
    }

    #[test]
    fn a_child_calls_the_test() {
        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let mut child = probe(&["call", &listener.local_addr().unwrap().to_string()]).spawn().unwrap();
        assert_eq!(std::io::read_to_string(listener.accept().unwrap().0).unwrap(), "hello");
        assert!(child.wait().unwrap().success());
    }

    #[test]
    fn no_race_for_different_files() {
        add_to_both(&directory(), ["a", "b"]);
    }

    #[test]
    fn no_race_in_a_sequence() {
        let directory = directory();
        (0..3).for_each(|_| assert_eq!(outcome(probe(&["add", "a"]).current_dir(&directory)).0, 0));
        assert_eq!(fs::read_to_string(directory.path().join("a")).unwrap(), "xxx");
    }
}

/// These pass too, and have real children in any case.
mod real {
    use super::*;

    #[test]
    fn surroundings_reach_a_foreign_child() {
        let (directory, before) = (directory(), env::current_dir().unwrap());
        fs::create_dir(directory.path().join("below")).unwrap();
        let mut command = probe(&["surroundings", &std::process::id().to_string()]);
        let mut child = Peer::start(command.env_clear().env("GIVEN", "g").current_dir(&directory));
        assert_eq!([child.answer(), child.answer()], [format!("{} \"probe\" true", child.0.id()), "g 1 private".to_owned()]);
        assert!(child.0.wait().unwrap().success());
        fs::write(directory.path().join("public"), "").unwrap();
        let mode = |name| directory.path().join(name).metadata().unwrap().permissions().mode();
        assert_eq!((mode("below/private") & 0o77, mode("public")), (0, mode("a")));
        assert_eq!((env::current_dir().unwrap(), env::var_os("ADDED")), (before, None));
    }

    #[test]
    fn forks() {
        assert_eq!(outcome(&mut probe(&["fork"])).0, 0);
    }

    #[test]
    fn makes_calls_that_are_not_listed() {
        assert_eq!(outcome(&mut probe(&["usage"])).0, 0);
    }

    #[test]
    fn passes_its_id_to_the_kernel() {
        assert_eq!(outcome(&mut probe(&["by-number"])).0, 0);
    }

    #[test]
    fn reads_its_command_line() {
        assert!(outcome(&mut probe(&["print", "/proc/self/cmdline"])).1.contains("print"));
    }

    #[test]
    fn is_asked_for_its_session() {
        let mut child = Peer::start(&mut probe(&["count-signals"]));
        assert_eq!(unsafe { libc::getsid(child.0.id() as i32) }, unsafe { libc::getsid(0) });
        assert!(child.0.wait().unwrap().success());
    }

    #[test]
    fn inherits_a_pipe() {
        let (mut fds, mut greeting) = ([0; 2], [0_u8; 2]);
        unsafe { libc::pipe(fds.as_mut_ptr()) };
        let mut child = probe(&["greet", &fds[1].to_string()]).spawn().unwrap();
        unsafe { libc::close(fds[1]) };
        assert!(child.wait().unwrap().success());
        assert_eq!((unsafe { libc::read(fds[0], greeting.as_mut_ptr().cast(), 2) }, &greeting), (2, b"hi"));
    }

    #[test]
    fn shares_a_semaphore() {
        let directory = directory();
        fs::write(directory.path().join("a"), [0; 4096]).unwrap();
        let start = |action| probe(&["semaphore", "a", action]).current_dir(&directory).spawn().unwrap();
        start("init").wait().unwrap();
        [start("wait"), start("post")].iter_mut().for_each(|child| assert!(child.wait().unwrap().success()));
    }

    #[test]
    fn connects() {
        assert_eq!(outcome(&mut probe(&["connect"])).0, 0);
    }

    #[test]
    fn replaces_malloc() {
        assert_eq!(outcome(&mut Command::new(env!("CARGO_BIN_EXE_own-malloc"))).0, 0);
    }

    #[test]
    fn by_the_setting() {
        assert_eq!(outcome(&mut probe(&["exit", "4"])).0, 4);
    }
}

mod fails {
    use super::*;

    #[test]
    fn lost_update() {
        let directory = directory();
        // An invocation can be added here.
        add_to_both(&directory, ["a", "a"]);
        assert_eq!(fs::read_to_string(directory.path().join("a")).unwrap(), "xx", "an update is lost");
    }

    #[test]
    fn kill_between_truncation_and_write() {
        let directory = directory();
        fs::write(directory.path().join("a"), "x").unwrap();
        let mut child = probe(&["add", "a"]).current_dir(&directory).spawn().unwrap();
        child.kill().unwrap();
        child.wait().unwrap();
        assert_ne!(fs::read_to_string(directory.path().join("a")).unwrap(), "");
    }

    fn looks_for_a_new_file(way: &str) {
        let directory = directory();
        let mut child = probe(&["look", way, "new"]).current_dir(&directory).spawn().unwrap();
        fs::write(directory.path().join("new"), "").unwrap();
        assert!(child.wait().unwrap().success(), "{way} comes first");
    }

    #[test]
    fn stat() {
        looks_for_a_new_file("stat");
    }

    #[test]
    fn access() {
        looks_for_a_new_file("access");
    }

    #[test]
    fn openat2() {
        looks_for_a_new_file("openat2");
    }

    #[test]
    fn unread_panic() {
        let directory = directory();
        let mut child = probe(&["add", "a"]).current_dir(&directory).stderr(Stdio::null()).spawn().unwrap();
        fs::rename(directory.path().join("a"), directory.path().join("b")).unwrap();
        fs::rename(directory.path().join("b"), directory.path().join("a")).unwrap();
        assert!(child.wait().unwrap().success());
    }
}

#[test]
fn data_race() {
    assert_eq!(outcome(&mut probe(&["data-race"])).0, 0);
}

/// Two copies of a command, whose reports have to say what happened to the files.
mod told {
    use super::*;

    fn race_copies(arguments: &[&str]) {
        let directory = directory();
        for name in ["shelf", "folder"] {
            fs::create_dir(directory.path().join(name)).unwrap();
        }
        for name in ["memo", "folder/page"] {
            fs::write(directory.path().join(name), "text").unwrap();
        }
        let run = || probe(arguments).current_dir(&directory).status().unwrap().code();
        delay_testkit::race((run, run)).then(|| delay_testkit::directory_contents(&directory)).check();
    }

    #[test]
    fn stale_read() {
        race_copies(&["replace", "folder/page"]);
    }

    #[test]
    fn shelved_file_has_another_status() {
        race_copies(&["shelve", "memo"]);
    }

    #[test]
    fn shelved_folder_is_lost() {
        race_copies(&["shelve", "folder"]);
    }
}
