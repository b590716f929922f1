//! The backtrace of a task's panic, without the frames of the engine and of std.

use delay_formats::site::{is_our_crate, is_our_file, is_std_file};
use std::{backtrace::Backtrace, env, panic::PanicHookInfo, thread};

/// The crates besides ours whose frames are left out.
const HIDDEN: [&str; 7] = ["std", "core", "alloc", "__rustc", "delay", "corosensei", "tracing_core"];
/// The directories of the hidden crates outside std, because the name of an inlined function may lack its crate.
const HIDDEN_DIRECTORIES: [&str; 2] = ["/corosensei-", "/tracing-core-"];

/// What to print for a panic. `None` leaves it to the usual hook: no short backtrace is wanted, or no task has panicked.
pub(super) fn of_task(panic: &PanicHookInfo<'_>) -> Option<String> {
    env::var("RUST_BACKTRACE").ok().filter(|style| style != "0" && style != "full")?;
    let frames = users_frames(&Backtrace::force_capture().to_string())?;
    let thread = thread::current();
    let name = thread.name().unwrap_or("<unnamed>");
    Some(format!("thread '{name}' {panic}\nstack backtrace:\n{frames}\nnote: RUST_BACKTRACE=full shows all frames"))
}

fn users_frames(backtrace: &str) -> Option<String> {
    let lines: Vec<&str> = backtrace.lines().collect();
    let is_engine =
        |line: &&str| line.contains("delay_core::live::") || line.contains("delay-core") && line.contains("/live/");
    let frames = lines[..lines.iter().rposition(is_engine)?].chunk_by(|_, next| next.trim_start().starts_with("at "));
    let kept: Vec<&str> = frames.filter(|frame| is_users(frame)).flatten().copied().collect();
    (!kept.is_empty()).then(|| kept.join("\n"))
}

/// `frame` is a function and, with debug information, its place.
fn is_users(frame: &[&str]) -> bool {
    let krate = frame[0].split_once("::").and_then(|(start, _)| start.rsplit([' ', '<', '&']).next());
    match frame.get(1) {
        Some(place) => {
            let file = place.trim_start().trim_start_matches("at ");
            !is_our_file(file)
                && !is_std_file(file)
                && !HIDDEN_DIRECTORIES.iter().any(|directory| file.contains(directory))
        }
        None => krate.is_some_and(|krate| !is_our_crate(krate) && !HIDDEN.contains(&krate)),
    }
}
