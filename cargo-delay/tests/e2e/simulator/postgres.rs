//! Unchanged tests with a real PostgreSQL. These need Debian's `postgresql`.

use crate::support::{
    project::{Outcome, Project},
    unchanged::package,
};
use std::{
    fs,
    net::TcpListener,
    os::unix::fs::MetadataExt as _,
    path::Path,
    process::Command,
    sync::{LazyLock, Mutex, MutexGuard, PoisonError},
};
use tempfile::TempDir;

/// The tests take turns, because one of them writes the settings file.
static CLIENTS: LazyLock<Mutex<Project>> = LazyLock::new(|| {
    let project = package("queries", "version = '1'", "mod postgres;");
    project.write("src/postgres.rs", include_str!("../../unchanged/postgres.rs"));
    Mutex::new(project)
});

/// The package, and a new PostgreSQL on loopback.
struct Setup {
    project: MutexGuard<'static, Project>,
    directory: TempDir,
    port: u16,
}

impl Setup {
    fn new() -> Self {
        let project = CLIENTS.lock().unwrap_or_else(PoisonError::into_inner);
        project.write(".config/delay.toml", "");
        let port = TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap().port();
        let setup = Self { project, directory: tempfile::tempdir().unwrap(), port };
        if is_root() {
            assert!(Command::new("chown").arg("postgres").arg(setup.directory.path()).status().unwrap().success());
        }
        setup.run("initdb", &["-D", "data", "-U", "postgres", "-A", "trust", "--no-sync"]);
        setup.run(
            "pg_ctl",
            &[
                "start",
                "-D",
                "data",
                "-l",
                "log",
                "-o",
                &format!("-h 127.0.0.1 -p {port} -k '' -F -c log_statement=ddl"),
            ],
        );
        setup
    }

    /// Runs one of PostgreSQL's programs, which refuse to run as root. Returns its output.
    fn run(&self, program: &str, words: &[&str]) -> String {
        let versions = fs::read_dir("/usr/lib/postgresql").expect("PostgreSQL is installed");
        let program = versions.flatten().map(|version| version.path()).max().unwrap().join("bin").join(program);
        let mut command = Command::new(if is_root() { "runuser" } else { "env" });
        command.args(if is_root() { &["-u", "postgres", "--"][..] } else { &[] }).arg(program);
        let output = command.args(words).current_dir(&self.directory).output().unwrap();
        assert!(output.status.success(), "{output:?}");
        String::from_utf8(output.stdout).unwrap()
    }

    fn count(&self, rows: &str) -> usize {
        let (port, sql) = (self.port.to_string(), format!("SELECT count(*) FROM {rows}"));
        self.run("psql", &["-h", "127.0.0.1", "-p", &port, "-U", "postgres", "-Atc", &sql]).trim().parse().unwrap()
    }

    fn explore(&self, words: &str) -> Outcome {
        let words = format!("test --server 127.0.0.1:{} {words}", self.port);
        let mut command = self.project.command(&words.split(' ').collect::<Vec<_>>());
        command.env("PGPORT", self.port.to_string());
        self.project.outcome(command)
    }
}

fn is_root() -> bool {
    Path::new("/proc/self").metadata().unwrap().uid() == 0
}

impl Drop for Setup {
    fn drop(&mut self) {
        self.run("pg_ctl", &["stop", "-D", "data", "-m", "immediate"]);
    }
}

/// The fixture's client does its own I/O, so these searches would have many places.
const WITHOUT_RISKS: &str = "--without risks";

#[test]
fn abandoned_queries_are_cancelled_and_slow_ones_take_time() {
    let setup = Setup::new();
    setup.explore(&format!("abandons takes_time --samples 3 {WITHOUT_RISKS}")).ends_with(0).says(&["2 passed"]);
    assert_eq!(setup.count("pg_stat_activity WHERE wait_event = 'PgSleep'"), 0);
}

#[test]
fn a_request_between_two_uses_of_a_mutex_belongs_to_the_baseline() {
    let told = Setup::new().explore(&format!("quota --samples 3 {WITHOUT_RISKS}")).ends_with(100);
    told.says(&["the quota is exceeded", "has its next request delayed", "INSERT INTO uploads"]);
}

#[test]
fn tests_with_databases_of_their_own_are_sequential_and_their_databases_are_counted() {
    let setup = Setup::new();
    for entry in [String::new(), format!("[[servers]]\naddress = '127.0.0.1:{}'\nparallel = true", setup.port)] {
        setup.project.write(".config/delay.toml", &entry);
        let before = setup.count("pg_database");
        let told = setup.explore(&format!("own_database:: --test-threads 3 --samples 3 {WITHOUT_RISKS}")).ends_with(0);
        let left = setup.count("pg_database") - before;
        told.says(&["3 passed (3 sequential)", &format!("the tests created {left} databases and did not drop them")]);
    }
}

#[test]
fn a_race_leaves_only_the_databases_that_the_default_schedule_leaves() {
    let setup = Setup::new();
    let told = setup.explore("cleans_up --race-requests --samples 1 --max-delays 0 --flavor as-written --without short-io,slow-tasks,cancellation,yields");
    let kept = setup.count("pg_database WHERE datname LIKE 'kept%'");
    told.ends_with(0).says(&["requests: 1 pair raced", &format!("the tests created {kept} databases and did not")]);
    assert_eq!(setup.count("pg_database WHERE datname LIKE 'test%'"), 0);
    let log = fs::read_to_string(setup.directory.path().join("log")).unwrap();
    assert!(log.contains("WITH (FORCE)") && log.matches("CREATE DATABASE kept").count() == kept, "{log}");
}
