//! Unchanged tests with a real Redis and with child processes. These need `redis-server` and `redis-cli`.

use crate::support::{
    browser,
    project::{Outcome, Project},
    unchanged::package,
};
use std::{
    fs,
    io::ErrorKind,
    net::{TcpListener, TcpStream},
    os::unix::net::UnixListener,
    process::{Child, Command, Stdio},
    sync::{LazyLock, Mutex, MutexGuard, PoisonError},
    thread,
    time::Duration,
};
use tempfile::TempDir;

/// The tests take turns, because they write its settings file and its pins.
static CLIENTS: LazyLock<Mutex<Project>> = LazyLock::new(|| {
    let project = package("clients", "version = '1'", "mod servers;");
    project.write("src/servers.rs", include_str!("../../unchanged/servers.rs"));
    let insta = "[dependencies]\ninsta = { version = '1', default-features = false }";
    project.write("Cargo.toml", &project.read("Cargo.toml").replace("[dependencies]", insta));
    Mutex::new(project)
});

/// The package, and a Redis on loopback and on a Unix socket.
struct Setup {
    project: MutexGuard<'static, Project>,
    redis: Child,
    port: u16,
    directory: TempDir,
}

impl Setup {
    fn new() -> Self {
        let project = CLIENTS.lock().unwrap_or_else(PoisonError::into_inner);
        project.write(".config/delay.toml", "");
        let _ = fs::remove_file(project.path("../daemon"));
        let _ = fs::remove_dir_all(project.path("delay-snapshots"));
        let port = TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap().port();
        let (directory, mut redis) = (tempfile::tempdir().unwrap(), Command::new("redis-server"));
        redis.args(["--bind", "127.0.0.1", "--save", "", "--unixsocket", "redis.sock", "--port", &port.to_string()]);
        let mut redis = redis.current_dir(&directory).stdout(Stdio::null()).spawn().expect("redis-server is installed");
        while !directory.path().join("redis.sock").exists() || TcpStream::connect(("127.0.0.1", port)).is_err() {
            assert!(redis.try_wait().unwrap().is_none(), "Redis has not started");
            thread::sleep(Duration::from_millis(10));
        }
        Self { project, redis, port, directory }
    }

    fn address(&self) -> String {
        format!("localhost:{}", self.port)
    }

    fn path(&self, file: &str) -> String {
        self.directory.path().join(file).display().to_string()
    }

    /// Runs `cargo delay WORDS` for tests that connect to `address`.
    fn delay(&self, address: &str, words: &str) -> Outcome {
        let mut command = self.project.command(&words.split(' ').collect::<Vec<_>>());
        command.env("REDIS", address);
        self.project.outcome(command)
    }

    fn explore(&self, words: &str) -> Outcome {
        self.delay(&self.address(), &format!("test --server {} {words}", self.address()))
    }

    fn reset_with(&self, command: &str) {
        let entry = format!("[[servers]]\naddress = '{}'\nreset = '{command}'", self.address());
        self.project.write(".config/delay.toml", &entry);
    }
}

impl Drop for Setup {
    fn drop(&mut self) {
        let _ = self.redis.kill().and_then(|()| self.redis.wait());
    }
}

#[test]
fn an_address_that_is_not_named_gets_no_connection() {
    let setup = Setup::new();
    let (tcp, unix) = (TcpListener::bind("127.0.0.1:0").unwrap(), UnixListener::bind(setup.path("other")).unwrap());
    for address in [tcp.local_addr().unwrap().to_string(), setup.path("other")] {
        let advice = format!("not explored: it connects to {address}; `--server {address}` allows that");
        let told =
            setup.delay(&address, &format!("test skips_itself loses_an connects_after --server {}", setup.address()));
        told.ends_with(0).says(&["OPEN", &advice, "OPEN", &advice, "OPEN", &advice, "3 inconclusive"]);
    }
    setup.explore("connects_after").ends_with(0).says(&["OPEN", "it passes outside the simulator"]);
    tcp.set_nonblocking(true).and_then(|()| unix.set_nonblocking(true)).unwrap();
    assert_eq!([tcp.accept().unwrap_err().kind(), unix.accept().unwrap_err().kind()], [ErrorKind::WouldBlock; 2]);
}

#[test]
fn a_race_under_join_is_found_replayed_and_pinned_without_values() {
    let setup = Setup::new();
    let (socket, trace) = (setup.path("redis.sock"), Project::trace("clients", "clients__servers__loses_an_update"));
    let told = setup.delay(&socket, &format!("test loses_an --samples 60 --server {socket}")).ends_with(100);
    told.says(&["FAIL", "an update is lost", "delayed", "SET", "src/servers.rs:", "SET", "--server"]);
    let on_trace = |verb: &str, flag: &str| setup.delay(&socket, &format!("{verb} {}{flag}", trace.display()));
    on_trace("replay", "").ends_with(100).says(&["allows that"]);
    on_trace("replay", &format!(" --server {socket}")).ends_with(0).says(&["as recorded"]);
    setup.project.write(".config/delay.toml", &format!("[[servers]]\naddress = '{socket}'"));
    on_trace("pin", "").ends_with(0).says(&["it still fails"]);
    setup.delay(&socket, "test loses_an").ends_with(100).says(&["found by a pin"]);
    let pin = setup.project.read(&format!("delay-snapshots/{}", setup.project.pins()[0]));
    assert!(pin.contains("SET") && !pin.contains("secret") && !pin.contains("\"470"), "{pin}");
    let diagram = setup.project.delay_alone(&["show", trace.to_str().unwrap(), "--format", "mermaid"]).stdout;
    assert!(diagram.contains("GET") && diagram.contains("SET"), "{diagram}");
}

#[test]
fn the_statements_that_matter_are_reported_and_drawn_with_their_connections() {
    let setup = Setup::new();
    let sale = |connection| format!("MULTI; DECR; INCR x2; EXEC (connection {connection}, key 1, key 3)");
    setup.explore("oversells --samples 100").ends_with(100).says(&[
        "GET (connection 2, key 1)",
        "GET (connection 3, key 1)",
        &sale(3),
        &sale(2),
        "GET (connection 1, key 1)",
        "lines left out",
        "here:     task 2 sends GET on connection 3",
        "and then: task 1 sends MULTI",
    ]);
    let trace = Project::trace("clients", "clients__servers__oversells_amid_other_commands");
    let trace = trace.to_str().unwrap();
    // A replay keeps the passing schedule.
    setup.delay(&setup.address(), &format!("replay {trace} --server {}", setup.address())).ends_with(0);
    let page = setup.project.delay_alone(&["show", trace, "-o", "-"]).ends_with(0).stdout;
    let seen = browser::evaluate(&page, include_str!("diagram.js"));
    let lanes = ["main", "task 1", "task 2", "connection 1", "connection 2", "connection 3", "Redis"];
    let expected = serde_json::json!({
        "lanes": [lanes, lanes],
        "isSideBySide": true,
        "sales": [2, 1],
        "arrow": ["task 2", "connection 3", "Redis"],
        "source": "self.0.write_all(commands.split(\"; \").map(encode).collect::<String>().as_bytes()).await?;",
        "afterRightKey": ["This schedule passes", "task 2", true],
    });
    assert_eq!(seen, expected);
}

#[test]
fn correct_tests_pass_with_waits_random_names_and_children() {
    let setup = Setup::new();
    setup
        .project
        .write(".config/delay.toml", "[[overrides]]\nfilter = 'test(a_daemon)'\ndisposable-paths = ['../daemon']");
    setup
        .explore("passes:: --samples 30 --without slow-tasks,cancellation,yields")
        .ends_with(0)
        .says(&["8 tests run: 8 passed"]);
    assert!(!fs::exists(format!("/proc/{}", setup.project.read("../daemon").trim())).unwrap());
}

#[test]
fn a_server_that_the_test_starts_needs_no_flag() {
    Setup::new().delay("", "test its_own_redis --samples 60").ends_with(100).says(&["an update is lost", "SET"]);
}

#[test]
fn a_child_that_is_not_awaited_can_be_late() {
    let setup = Setup::new();
    setup.delay("", "test child_at_once").ends_with(0).says(&["1 schedule; sequential"]);
    let told = setup.delay("", "test before_its_child --samples 10").ends_with(100);
    told.says(&["the child has not written yet", "child process delayed"]);
    let told = setup.delay("", "test sleeps_briefly --samples 10").ends_with(0);
    told.says(&["RISK", "the child still runs", "the child process stays delayed", "risk `slow-tasks`"]);
    setup.delay("", "test sleeps_briefly --samples 5 --without slow-tasks").ends_with(0).says(&["PASS"]);
    setup.delay("", "test sleeps_long --samples 5 --deny risks").ends_with(0).says(&["PASS"]);
}

#[test]
fn the_diff_of_a_snapshot_is_shown() {
    Setup::new().delay("", "test its_snapshot --samples 2").ends_with(100).says(&["FINDING", "-raw", "+baked"]);
}

#[test]
fn a_lost_answer_shows_a_retry_that_is_not_idempotent() {
    let setup = Setup::new();
    setup.explore("retries --samples 10").ends_with(0).says(&["1 passed"]);
    let told = setup.explore("retries --samples 60 --faults drop=1").ends_with(100);
    told.says(&["charged twice", "after the server has executed", "INCR", "INCR"]);
}

#[test]
fn data_that_a_test_leaves_needs_a_reset() {
    let setup = Setup::new();
    setup.explore("leaves_its_key").ends_with(0).says(&["OPEN", "fails when run again", "a `reset` command"]);
    setup.reset_with(&format!("redis-cli -p {} flushall", setup.port));
    setup.explore("leaves_its_key --samples 10").ends_with(0).says(&["1 passed"]);
    setup.reset_with("echo no such table >&2; false");
    setup.explore("leaves_its_key").ends_with(100).says(&["ERROR", "`reset` command", "no such table"]);
}

#[test]
fn a_server_that_ends_during_the_search_is_an_error() {
    let setup = Setup::new();
    let cli = format!("redis-cli -p {}", setup.port);
    setup.reset_with(&format!("[ $({cli} incr schedules) != 4 ] || {cli} shutdown nosave"));
    let told = setup.explore("one_request_waits --samples 25").ends_with(100);
    told.says(&["ERROR", "cannot connect to the server at 127.0.0.1:"]).does_not_say("FINDING");
}

#[test]
fn a_test_that_always_fails_in_real_time_fails_and_replays() {
    let setup = Setup::new();
    setup.explore("outlives --samples 1").ends_with(100).says(&["with real sleeps", "the lease has run out"]);
    let trace = Project::trace("clients", "clients__servers__outlives_its_lease");
    let replay = format!("replay {} --server {}", trace.display(), setup.address());
    setup.delay(&setup.address(), &replay).ends_with(0).says(&["as recorded"]);
    setup.explore("after_a_slow --budget 1s").ends_with(100).says(&["FAIL", "FINDING", "no job has come", "BLPOP"]);
}

#[test]
fn neither_a_long_poll_nor_the_date_after_a_late_task_is_a_finding() {
    let setup = Setup::new();
    setup.explore("polls_for_long --samples 1 --without risks").ends_with(0).says(&["1 passed"]);
    setup
        .explore("its_date --samples 4 --without short-io,yields,flavor --deny risks")
        .ends_with(0)
        .does_not_say("FINDING");
}

#[test]
fn no_trace_or_error_repeats_a_password() {
    let setup = Setup::new();
    setup.explore("before_it_connects --samples 40 --deny flavor").ends_with(100).says(&["not ready for"]);
    let trace = Project::trace("clients", "clients__servers__panics_before_it_connects");
    assert!(!fs::read_to_string(&trace).unwrap().contains("secret"));
    setup.delay("", &format!("replay {}", trace.display())).ends_with(0).says(&["as recorded"]);
    let url = "redis://app:secret@localhost:6379/0";
    setup.delay("", &format!("test --server {url}")).ends_with(2).says(&["app:***@localhost"]).does_not_say("secret");
    setup.project.write(".config/delay.toml", &format!("[[servers]]\naddress = '{url}'"));
    setup.delay("", "test").says(&["app:***@localhost", "expected HOST:PORT"]).does_not_say("secret");
}

#[test]
fn a_closed_port_of_a_named_host_refuses() {
    let setup = Setup::new();
    let words = "test probes_a_closed --samples 3 --without risks --server 127.0.0.1";
    setup.delay(&format!("127.0.0.1:{}", setup.port), words).ends_with(0).says(&["1 passed"]);
}

#[test]
fn a_risk_of_two_tests_is_shown_once_and_can_be_accepted() {
    let setup = Setup::new();
    let explore = |flags: &str| setup.explore(&format!("one_read:: --samples 20 --deny risks{flags}"));
    explore("").ends_with(100);
    let told = explore(" --accept-risks").ends_with(0);
    assert_eq!(told.stderr.matches("--- FINDING").count(), 1, "{}", told.stderr);
    told.says(&["the baseline is complete", "the same finding as in", "now accepts 2 risks in 2 tests"]);
    explore("").ends_with(0).says(&["2 passed"]);
    explore(" --accept-risks").ends_with(0).says(&["no new risk was found"]);
}
