//! The binary of the tests in `tests.rs`. Each subcommand changes the file `data` in its own way.

use std::{
    collections::HashSet,
    env,
    fs::{self, File},
    io::{self, BufWriter, Write as _},
    process::{self, Command},
};

/// Replaces the file at once.
fn replace(text: &str) -> io::Result<()> {
    let scratch = format!("data.{}", process::id());
    fs::write(&scratch, text)?;
    fs::rename(scratch, "data")
}

fn rewrite(text: &str) -> io::Result<()> {
    let mut file = File::create("data")?;
    text.lines().try_for_each(|line| writeln!(file, "{line}"))
}

/// Takes a lock that names its holder.
fn lock() -> io::Result<File> {
    let mut lock = File::options().create(true).write(true).open("lock")?;
    lock.lock()?;
    lock.set_len(0)?;
    write!(lock, "{}", process::id()).map(|()| lock)
}

/// Does `work` only if an earlier run has left its marker.
fn after_an_earlier_run(work: impl FnOnce()) -> io::Result<()> {
    if fs::exists("marker")? {
        work();
    }
    fs::write("marker", "")
}

fn main() -> io::Result<()> {
    let words: Vec<String> = env::args().skip(1).collect();
    let old = || fs::read_to_string("data");
    match words.iter().map(String::as_str).collect::<Vec<_>>()[..] {
        ["show"] => old().map(|text| print!("{text}")),
        ["careful"] => {
            let _lock = lock()?;
            replace(&(old()? + &io::read_to_string(io::stdin())?))?;
            writeln!(File::options().create(true).append(true).open("log")?, "{} has added", process::id())
        }
        ["shuffle"] => replace(&HashSet::<&str>::from_iter(old()?.split_inclusive('\n')).into_iter().collect::<String>()),
        ["names-its-holder"] => {
            while std::os::unix::fs::symlink(process::id().to_string(), "holder").is_err() {
                let holder = fs::read_link("holder")?.to_string_lossy().parse().unwrap();
                assert_eq!(unsafe { libc::kill(holder, 0) }, -1, "another copy is running");
                fs::remove_file("holder")?;
            }
            replace(&old()?.to_uppercase())?;
            fs::remove_file("holder")
        }
        ["init"] => File::create_new("new")?.write_all(b"first"),
        ["upper", ..] => rewrite(&old()?.to_uppercase()),
        ["lower"] => rewrite(&old()?.to_lowercase()),
        ["stamp"] => rewrite(&format!("{}{}", old()?, process::id())),
        ["unlocked"] => replace(&(old()? + &io::read_to_string(io::stdin())?)),
        ["unflushed"] => {
            let scratch = format!("data.{}", process::id());
            BufWriter::new(File::create(&scratch)?).write_all(old()?.to_uppercase().as_bytes())?;
            fs::rename(&scratch, "data")
        }
        ["stale-lock"] => {
            File::create_new("busy")?;
            replace(&old()?.to_uppercase())?;
            fs::remove_file("busy")
        }
        ["shell", path] => after_an_earlier_run(|| _ = Command::new("touch").arg(path).status()),
        ["outside", path] => after_an_earlier_run(|| _ = fs::write(path, "")),
        ["signal"] => after_an_earlier_run(|| _ = unsafe { libc::kill(i32::MAX, libc::SIGTERM) }),
        ["serve"] => {
            rewrite("up")?;
            println!("ready");
            loop {
                std::thread::park();
            }
        }
        _ => process::exit(2),
    }
}
