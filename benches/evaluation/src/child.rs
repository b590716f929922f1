//! Makes each run in a process of its own, under the limit on memory.
//!
//! The child is this program with the same options and the key of the run. Its last line of output is its answer.
//!
//! Invariants: a child that dies or is ended has a run too, so that it is never repeated; no child outlives the evaluation.

use crate::{
    Options, inputs,
    journal::{End, Key, Run},
    measure, scoreboard,
};
use delay_formats::{memory, protocol::Terms, settings::Limits};
use std::{
    env,
    error::Error,
    io::{self, BufRead as _, BufReader},
    process::{self, Command, Stdio},
    sync::mpsc::{self, RecvTimeoutError},
    thread,
    time::{Duration, Instant},
};

/// Holds the key of a child's run, as JSON.
pub(crate) const KEY_ENV: &str = "EVALUATION_RUN";
pub(crate) const MEMORY_ENV: &str = "DELAY_MAX_MEMORY";

const LOOK_EVERY: Duration = Duration::from_millis(20);

/// A run, or why it has no verdict.
pub(crate) type Answer = Result<Run, String>;

/// Has a child make the run, as one of so many `processes` that share the memory.
pub(crate) fn run(key: &Key, budget: Duration, processes: u32, options: &Options) -> Answer {
    let limits = Limits { run_memory: options.max_memory, processes: Some(processes), ..Limits::default() };
    let memory_max = limits.process_memory().min(limits.test_memory());
    let watched = command(key, memory_max).and_then(|mut command| watch(&mut command, &Terms::new(budget, memory_max)));
    let run = watched.map_err(|error| format!("cannot run the search: {error}"))??;
    if run.end == End::Died {
        eprintln!("warning: the process of {}, {}, seed {} died", key.program, key.search, key.seed);
    }
    Ok(Run { memory_max: Some(memory_max), ..run })
}

/// Makes the run in this process, which is the child.
pub(crate) fn serve(key: &str, options: &Options) -> Result<(), Box<dyn Error>> {
    thread::spawn(|| {
        // The parent holds the other end and never writes.
        let _ = io::stdin().read_line(&mut String::new());
        process::exit(1)
    });
    let key: Key = serde_json::from_str(key)?;
    let makers = [scoreboard::search, measure::bug, measure::rung, inputs::study];
    let answer = makers.iter().find_map(|make| make(&key, options)).unwrap_or(Err("there is no such run".to_owned()));
    println!("\n{}", serde_json::to_string(&answer)?);
    Ok(())
}

fn command(key: &Key, memory_max: u64) -> io::Result<Command> {
    let mut command = Command::new(env::current_exe()?);
    command.args(env::args_os().skip(1)).env(KEY_ENV, serde_json::to_string(key)?);
    // Under nextest the child would divide its share again.
    command.env(MEMORY_ENV, format!("{}KiB", (memory_max >> 10).max(1))).env_remove("NEXTEST");
    Ok(command)
}

/// Waits for the answer, and ends a child that does not keep to its limits.
fn watch(command: &mut Command, terms: &Terms) -> io::Result<Answer> {
    let (started, mut child) = (Instant::now(), command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn()?);
    let lines = BufReader::new(child.stdout.take().expect("it is piped")).split(b'\n');
    let (sender, receiver) = mpsc::channel();
    thread::spawn(move || lines.map_while(Result::ok).last().map(|line| sender.send(line)));
    let deadline = terms.deadline_ms.map_or(Duration::MAX, Duration::from_millis);
    let answer = loop {
        match receiver.recv_timeout(LOOK_EVERY) {
            Ok(line) => break serde_json::from_slice(&line).map_err(|_| End::Died),
            Err(RecvTimeoutError::Disconnected) => break Err(End::Died),
            Err(_) if memory::resident_of(child.id()) > Some(terms.memory_bytes) => break Err(End::Memory),
            Err(_) if started.elapsed() > deadline => break Err(End::Time),
            Err(RecvTimeoutError::Timeout) => {}
        }
    };
    child.kill().and_then(|()| child.wait())?;
    Ok(answer.unwrap_or_else(|end| Ok(Run::without_counts(end, started.elapsed()))))
}

#[cfg(test)]
#[cfg(all(target_os = "linux", not(delay_portable)))]
mod tests {
    use super::*;

    #[test]
    fn a_child_without_an_answer_has_a_run_too() {
        let end = |script, terms| watch(Command::new("sh").args(["-c", script]), &terms).unwrap().map(|run| run.end);
        let free = || Terms::new(Duration::MAX, u64::MAX);
        assert_eq!(end("kill -s KILL $$", free()), Ok(End::Died));
        assert_eq!(end("echo half; exit 101", free()), Ok(End::Died));
        assert_eq!(end("read line", Terms { memory_bytes: 1, ..free() }), Ok(End::Memory));
        assert_eq!(end("read line", Terms { deadline_ms: Some(1), ..free() }), Ok(End::Time));
        assert_eq!(end(r#"echo noise; echo '{"Err":"wrong"}'"#, free()), Err("wrong".to_owned()));
    }
}
