//! The text of a trace: grammar, writing, reading. `docs/trace-format.md` has an example.
//!
//! Invariants:
//! - `parse(print(t)) == t`, for any names and texts in `t`; the printed text has no trailing spaces, and no line that
//!   insta's header could be confused with.
//! - Reading never panics, and never takes a truncated file for a whole one: a trace closes with a line of its own.
//! - A change of the grammar is a new version. A reader looks at the version first.
//!
//! # Lines
//!
//! The lines come in this order, each at most once. Blank lines, trailing spaces, Windows line endings and a byte-order
//! mark are ignored. `quote.rs` says which names and texts are quoted.
//!
//! - `delay trace 1` gives the version of the format. It is 3 if there is a line `dead end`, 2 if there is a line
//!   `drift`, `horizon` or `splits`, and otherwise 1.
//! - `test: PACKAGE CRATE PATH` names the test's package, its crate (the package's library or one of its test
//!   binaries), and its modules and function joined by `::`. This line stands second in every version.
//! - `explorer: NAME` names the explorer from whose order the schedule deviates.
//! - `seed: N` is the seed of the explorer and of `delay::rng`.
//! - `granularity:`, `end:`, `waiting:` and `max_steps:` hold the test's options of the same names.
//! - `faults: KIND N, ..` gives the limit for each kind of fault, if any is allowed. The kinds are `drop`, `duplicate`,
//!   `reorder`, `delay`, `partition`, `crash`, `restart` and `partial_partition`.
//! - `time: ordered`, `skew: N`, `drift: N` and `horizon: N` appear only if those options are set. `drift` is in parts
//!   per million, and the other two numbers are in nanoseconds.
//! - `fates: at_send` appears only if a message's fault was chosen at the send instead of the receive, because the
//!   program looks for messages without waiting.
//! - `clock: read` appears only if the program looked at the clock.
//! - `splits: CLASS FROM-TO, ..` appears only if steps were split. It says at which occasions of each class that
//!   happened, counted from 1 over the execution.
//! - `verdict:` is `fail`, `pass`, or `diverged at step K: expected WHAT, saw WHAT`.
//! - `violation:` is followed by the lines of the violation's text, if any, each indented and behind a bar.
//! - `delays: N` is the sum of the schedule's delays, and `steps: N` is the number of steps.
//! - `loop: L after step S` appears only if the execution goes around a loop. After S steps, L steps lead back to the
//!   same state. They are made twice, and the execution ends there.
//! - `dead end: GOAL after step S` appears only if the execution ends in a dead end. GOAL is `body` or `monitor N`,
//!   counted from 0 in order of registration.
//! - `schedule:` is followed by the deviations from the explorer's order, if any, in the order of their steps.
//! - `events:` is followed by the events.
//! - `end of trace` shows that the file is complete.
//!
//! The deviation `delay D @ step S: PROCESS.N` means that D delays were spent at choice S, counted from 0, so that
//! PROCESS took its step N. All other choices take the first alternative. D and S steer a replay, while PROCESS and N
//! detect a changed program.
//!
//! An event `STEP  PROCESS  WHAT` has two or more spaces between its columns. Step 0 is the set-up before the first
//! choice. In a trace with a loop, the events of the process `--` say where the loop starts and where it is back. A
//! replay ends after the second time around. It fails if the state was the same each time, a monitor was hot all along,
//! and the loop was fair.
//!
//! # Unchanged tests
//!
//! The trace of an unchanged test has the same grammar. Its line `explorer:` holds all its settings, as in
//! `tokio rr real-time drop=1`, and `granularity`, `end` and `waiting` mean nothing there. D says what happens to a
//! task, and PROCESS and N say where. `task 1, at Mutex::lock in Cart::add.2` is the second step of task 1 within that
//! function's calls of `Mutex::lock`. If PROCESS is a task alone, N counts all its steps.

use super::{
    Deviation, Line, TestName, Trace,
    error::{TraceError, TraceErrorKind},
    quote::{self, Place},
    reader::Lines,
    value::{
        end_word, faults_text, granularity_word, read_dead_end, read_deviation, read_event, read_faults, read_lasso,
        read_rest, read_splits, read_test, read_u32, read_u64, read_verdict, read_violation, read_word, waiting_word,
        write_process, write_splits,
    },
};
use crate::{
    settings::{
        Clocks, End, Fates, Granularity, Premises, Waiting,
        fault::{Faults, Time},
    },
    verdict::{DeadEnd, Goal, Lasso},
};
use std::{
    fmt::{self, Write},
    str,
};

/// The version of the grammar.
///
/// Version 2 adds the lines `drift`, `horizon` and `splits`, and version 3 `dead end`. A trace is written in the first version that has its lines, so that older pins stay as they are.
pub const VERSION: u32 = 3;

/// The value of `clock`.
const READ: &str = "read";

pub(super) const CLOSING: &str = "end of trace";

/// Longer names do not push the texts of all other events to the right.
const NAME_COLUMN_MAX: usize = 24;

/// The text of `trace`.
pub fn print(trace: &Trace) -> String {
    let mut text = String::new();
    write_trace(&mut text, trace).expect("writing to a String cannot fail");
    text
}

/// What decides which execution it is: everything but what came of it.
pub(super) fn print_decisions(trace: &Trace) -> String {
    let mut text = String::new();
    write_decisions(&mut text, trace).expect("writing to a String cannot fail");
    text
}

fn write_trace(out: &mut impl Write, trace: &Trace) -> fmt::Result {
    let Trace {
        test,
        explorer,
        seed,
        granularity,
        end,
        waiting,
        max_steps,
        faults,
        premises,
        splits,
        time,
        skew,
        clocks,
        verdict,
        violation,
        delays,
        steps,
        lasso,
        dead_end,
        schedule,
        events,
    } = trace;
    let TestName { package, krate, path } = test;
    let is_first = splits.is_empty() && *clocks == Clocks::default();
    writeln!(out, "delay trace {}", if dead_end.is_some() { 3 } else { 2 - u32::from(is_first) })?;
    writeln!(
        out,
        "test: {} {} {}",
        quote::write(package, Place::Word),
        quote::write(krate, Place::Word),
        quote::write(path, Place::Rest)
    )?;
    writeln!(out, "explorer: {}", quote::write(explorer, Place::Rest))?;
    writeln!(out, "seed: {seed}")?;
    writeln!(out, "granularity: {}", granularity_word(*granularity))?;
    writeln!(out, "end: {}", end_word(*end))?;
    writeln!(out, "waiting: {}", waiting_word(*waiting))?;
    writeln!(out, "max_steps: {max_steps}")?;
    write_environment(out, *faults, *time, *skew)?;
    write_clocks(out, *clocks)?;
    write_premises(out, *premises)?;
    write_splits(out, splits)?;
    writeln!(out, "verdict: {verdict}")?;
    writeln!(out, "violation:")?;
    for line in violation {
        let line = quote::write(line, Place::Indented);
        writeln!(out, "  |{}{line}", if line.is_empty() { "" } else { " " })?;
    }
    writeln!(out, "delays: {delays}")?;
    writeln!(out, "steps: {steps}")?;
    write_lasso(out, *lasso)?;
    write_dead_end(out, *dead_end)?;
    write_schedule(out, schedule)?;
    write_events(out, events)?;
    writeln!(out, "{CLOSING}")
}

fn write_decisions(out: &mut impl Write, trace: &Trace) -> fmt::Result {
    // `waiting` and `max_steps` judge or cut an execution, they do not steer it.
    let Trace {
        test: _,
        explorer,
        seed,
        granularity,
        end,
        waiting: _,
        max_steps: _,
        faults,
        premises,
        splits,
        time,
        skew,
        clocks,
        verdict: _,
        violation: _,
        delays: _,
        steps: _,
        lasso,
        dead_end,
        schedule,
        events: _,
    } = trace;
    writeln!(out, "{} {seed}", quote::write(explorer, Place::Word))?;
    writeln!(out, "{} {}", granularity_word(*granularity), end_word(*end))?;
    write_environment(out, *faults, *time, *skew)?;
    write_clocks(out, *clocks)?;
    write_premises(out, *premises)?;
    write_splits(out, splits)?;
    write_lasso(out, *lasso)?;
    write_dead_end(out, *dead_end)?;
    write_schedule(out, schedule)
}

/// What most traces do not have stands on lines that most traces do not have.
fn write_environment(out: &mut impl Write, faults: Faults, time: Time, skew: u64) -> fmt::Result {
    if faults.is_any() {
        writeln!(out, "faults: {}", faults_text(faults))?;
    }
    if time == Time::Ordered {
        writeln!(out, "time: {}", time.name())?;
    }
    if skew > 0 {
        writeln!(out, "skew: {skew}")?;
    }
    Ok(())
}

fn write_clocks(out: &mut impl Write, Clocks { drift, horizon }: Clocks) -> fmt::Result {
    if drift > 0 {
        writeln!(out, "drift: {drift}")?;
    }
    horizon.map_or(Ok(()), |horizon| writeln!(out, "horizon: {horizon}"))
}

fn write_premises(out: &mut impl Write, premises: Premises) -> fmt::Result {
    let Premises { fates, reads_clock } = premises;
    if fates != Fates::AtReceive {
        writeln!(out, "fates: {}", fates.name())?;
    }
    if reads_clock {
        writeln!(out, "clock: {READ}")?;
    }
    Ok(())
}

fn write_lasso(out: &mut impl Write, lasso: Option<Lasso>) -> fmt::Result {
    match lasso {
        Some(Lasso { start, length }) => writeln!(out, "loop: {length} after step {start}"),
        None => Ok(()),
    }
}

fn write_dead_end(out: &mut impl Write, dead_end: Option<DeadEnd>) -> fmt::Result {
    match dead_end {
        Some(DeadEnd { step, goal: Goal::Body }) => writeln!(out, "dead end: body after step {step}"),
        Some(DeadEnd { step, goal: Goal::Monitor(number) }) => {
            writeln!(out, "dead end: monitor {number} after step {step}")
        }
        None => Ok(()),
    }
}

fn write_schedule(out: &mut impl Write, schedule: &[Deviation]) -> fmt::Result {
    writeln!(out, "schedule:")?;
    for deviation in schedule {
        writeln!(out, "  {deviation}")?;
    }
    Ok(())
}

fn write_events(out: &mut impl Write, events: &[Line]) -> fmt::Result {
    let digits = events.iter().map(|line| line.step).max().unwrap_or(0).to_string().len();
    let names = events.iter().map(|line| write_process(&line.process).chars().count());
    let column = names.filter(|chars| *chars <= NAME_COLUMN_MAX).max().unwrap_or(0);
    writeln!(out, "events:")?;
    for Line { step, process, text } in events {
        let (process, text) = (write_process(process), quote::write(text, Place::Rest));
        writeln!(out, "  {step:>digits$}  {process:<column$}  {text}")?;
    }
    Ok(())
}

/// Reads a file's bytes: [`parse`], for what may not even be text.
pub fn parse_bytes(bytes: &[u8]) -> Result<Trace, TraceError> {
    match str::from_utf8(bytes) {
        Ok(text) => parse(text),
        Err(error) => {
            let lines = bytes[..error.valid_up_to()].split(|byte| *byte == b'\n').count();
            Err(TraceErrorKind::NotUtf8.at(lines as u32))
        }
    }
}

/// Reads a trace, or an insta snapshot of one, whose header is skipped. Line numbers in errors are those of `text`.
pub fn parse(text: &str) -> Result<Trace, TraceError> {
    let mut lines = Lines::new(text);
    lines.skip_header()?;
    lines.version(VERSION)?;
    let test = lines.field("test", read_test)?;
    let explorer = lines.field("explorer", read_rest)?;
    let seed = lines.field("seed", read_u64)?;
    let granularity = lines.field("granularity", |value| {
        read_word(value, &[Granularity::Send, Granularity::Op, Granularity::Macro], granularity_word)
    })?;
    let end = lines.field("end", |value| read_word(value, &[End::Quiescent, End::Body], end_word))?;
    let waiting = lines.field("waiting", |value| read_word(value, &[Waiting::Allow, Waiting::Deny], waiting_word))?;
    let max_steps = lines.field("max_steps", read_u32)?;
    let faults = lines.field_if("faults", read_faults)?.unwrap_or_default();
    let time = lines.field_if("time", |value| read_word(value, &[Time::Any, Time::Ordered], Time::name))?;
    let skew = lines.field_if("skew", read_u64)?.unwrap_or_default();
    let clocks = Clocks {
        drift: lines.field_if("drift", read_u32)?.unwrap_or_default(),
        horizon: lines.field_if("horizon", read_u64)?,
    };
    let fates = lines.field_if("fates", |value| read_word(value, &[Fates::AtReceive, Fates::AtSend], Fates::name))?;
    let reads_clock = lines.field_if("clock", |value| read_word(value, &[true], |_| READ))?;
    let splits = lines.field_if("splits", read_splits)?.unwrap_or_default();
    let verdict = lines.field("verdict", read_verdict)?;
    let violation = lines.section("violation", read_violation)?.into_iter().map(|(_, line)| line).collect();
    let delays = lines.field("delays", read_u64)?;
    let delays_at = lines.last();
    let steps = lines.field("steps", read_u64)?;
    let lasso = lines.field_if("loop", read_lasso)?;
    let dead_end = lines.field_if("dead end", read_dead_end)?;
    let schedule = check_schedule(lines.section("schedule", read_deviation)?, delays, delays_at)?;
    let events = lines.section("events", read_event)?.into_iter().map(|(_, line)| line).collect();
    lines.closing(CLOSING)?;
    Ok(Trace {
        test,
        explorer,
        seed,
        granularity,
        end,
        waiting,
        max_steps,
        faults,
        premises: Premises { fates: fates.unwrap_or_default(), reads_clock: reads_clock.unwrap_or_default() },
        splits,
        time: time.unwrap_or(Time::Any),
        skew,
        clocks,
        verdict,
        violation,
        delays,
        steps,
        lasso,
        dead_end,
        schedule,
        events,
    })
}

/// The deviations, if they add up and stand in order: a schedule that lost a line must not pass for another one.
fn check_schedule(lines: Vec<(u32, Deviation)>, stated: u64, stated_at: u32) -> Result<Vec<Deviation>, TraceError> {
    let mut schedule: Vec<Deviation> = Vec::with_capacity(lines.len());
    for (at, deviation) in lines {
        if let Some(before) = schedule.last().filter(|before| before.step >= deviation.step) {
            let expected = format!("a step after {}", before.step);
            return Err(TraceErrorKind::unexpected(&format!("step {}", deviation.step), expected).at(at));
        }
        schedule.push(deviation);
    }
    let sum = schedule.iter().map(|deviation| u64::from(deviation.delays)).sum();
    if sum == stated { Ok(schedule) } else { Err(TraceErrorKind::Delays { sum, stated }.at(stated_at)) }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::trace::samples;
    use proptest::prelude::*;

    const SNAPSHOT_HEADER: &str =
        "---\nsource: tests/two_phase.rs\ndescription: \"3 delays --- rtc\"\ninfo:\n  delays: 3\n---\n";

    fn error(text: &str) -> String {
        parse(text).unwrap_err().to_string()
    }

    /// The sample's text with `from` replaced by `to`.
    fn edited(from: &str, to: &str) -> String {
        let text = print(&samples::lost_vote());
        assert!(text.contains(from), "{from}");
        text.replacen(from, to, 1)
    }

    #[test]
    fn the_page_on_the_format_shows_traces_that_read_and_print_back() {
        let page = include_str!("../../../../docs/trace-format.md").replace("\r\n", "\n");
        assert!(page.contains(&format!("```text\ndelay trace {VERSION}\n")), "show the present version");
        for rest in page.split("```text\n").skip(1) {
            let (example, _) = rest.split_once("```").unwrap();
            assert_eq!(print(&parse(example).unwrap()), example);
        }
        for word in ["send", "op", "macro", "quiescent", "body", "allow", "deny", "fail", "pass"] {
            assert!(page.contains(&format!("`{word}`")), "docs/trace-format.md lacks `{word}`");
        }
    }

    #[test]
    fn a_trace_reads_well() {
        let text = print(&samples::lost_vote());
        let (_, shown) = text.split_once("verdict").unwrap();
        let expected = "\
: fail
violation:
  | panic in coordinator: votes differ
  |   left: 1
delays: 3
steps: 14
schedule:
  delay 1 @ step 3: p1.2
  delay 2 @ step 12: coordinator.4
events:
   0  main         spawns coordinator
   1  coordinator  sends Prepare to p1
  14  coordinator  panics: votes differ
end of trace
";
        assert_eq!(shown, expected);
    }

    #[test]
    fn a_loop_has_a_line_of_its_own_and_decides_which_execution_it_is() {
        let trace = samples::lost_vote();
        let around = Trace { lasso: Some(Lasso { start: 4, length: 5 }), ..trace.clone() };
        let text = print(&around);
        assert!(text.contains("steps: 14\nloop: 5 after step 4\nschedule:\n"), "{text}");
        assert_eq!(parse(&text).as_ref(), Ok(&around));
        assert_ne!(print_decisions(&trace), print_decisions(&around));
        for (to, expected) in [
            ("loop: 0 after step 4", "line 15: expected `length after step k`, found \"0 after step 4\""),
            ("loop: 5", "line 15: expected `length after step k`, found \"5\""),
            ("loops: 5 after step 4", "line 15: expected `schedule:`"),
        ] {
            let error = error(&text.replace("loop: 5 after step 4", to));
            assert!(error.starts_with(expected), "{to}: {error}");
        }
    }

    #[test]
    fn a_dead_end_has_a_line_of_version_3() {
        for (goal, words) in [(Goal::Body, "body"), (Goal::Monitor(2), "monitor 2")] {
            let trace = Trace { dead_end: Some(DeadEnd { step: 14, goal }), ..samples::lost_vote() };
            let text = print(&trace);
            assert!(
                text.starts_with("delay trace 3\n") && text.contains(&format!("dead end: {words} after step 14\n")),
                "{text}"
            );
            assert_eq!(parse(&text), Ok(trace));
            assert!(error(&text.replace(" after step 14", "")).starts_with("line 15: expected `body after step k`"));
        }
    }

    #[test]
    fn a_trace_is_read_out_of_a_log() {
        let text = print(&samples::lost_vote());
        let befores: [fn(usize) -> String; 3] =
            [|_| "    ".to_owned(), |_| "job\t2026-01-02T03:04:05.6Z ".to_owned(), |line| format!("[{line}s] | ")];
        for before in befores {
            let lines: Vec<String> = text.lines().enumerate().map(|(at, line)| before(at) + line).collect();
            for log in [format!("earlier\n{}\nlater", lines.join("\r\n")), lines.join("\n").trim().to_owned()] {
                assert_eq!(parse(&log).unwrap(), samples::lost_vote(), "{log}");
            }
        }
    }

    #[test]
    fn what_is_no_trace_is_said_with_its_line() {
        let snapshot = |body: &str| format!("{SNAPSHOT_HEADER}\n{body}");
        for (text, expected) in [
            ("", "line 1: not a delay trace: it is empty"),
            ("\n\n", "line 1: not a delay trace: it is empty"),
            ("fn main() {}\n", "line 1: not a delay trace: it begins with \"fn main() {}\""),
            ("delay trace one\n", "line 1: not a delay trace"),
            ("delay trace 0\n", "line 1: not a delay trace"),
            ("delay trace 4\nanything", "line 1: written by a newer delay: version 4; this one reads 3"),
            ("---\nsource: a.rs\n", "line 1: the snapshot's header has no second line"),
            (&snapshot("fn main() {}"), "line 8: not a delay trace: it begins with"),
            (&snapshot("delay trace 7"), "line 8: written by a newer delay: version 7"),
            (&snapshot("delay trace 1"), "line 8: the file ends here, expected `test: ..`: it is truncated"),
        ] {
            assert!(error(text).starts_with(expected), "{text:?}: {}", error(text));
        }
        let bytes = parse_bytes(b"delay trace 1\ntest: a \xff\n").unwrap_err();
        assert_eq!(bytes.to_string(), "line 2: not a delay trace: this line is not UTF-8");
    }

    /// Each edit of the sample's text must be refused in these words.
    #[track_caller]
    fn refuses(edits: &[(&str, &str, &str)]) {
        for (from, to, expected) in edits {
            let error = error(&edited(from, to));
            assert!(error.starts_with(expected), "{from:?} -> {to:?}: {error}");
        }
    }

    #[test]
    fn a_damaged_line_is_named_with_what_should_stand_there() {
        refuses(&[
            ("test: delay-examples ", "test: ", "line 2: expected a package, a crate and a test's path, found"),
            ("explorer: rtc", "explorer:", "line 3: expected a name or a text, found \"\""),
            ("seed: 0", "seed: -1", "line 4: expected a number up to 18446744073709551615, found \"-1\""),
            ("seed: 0\n", "", "line 4: expected `seed: ..`, found \"granularity: send\""),
            ("send", "sent", "line 5: expected `send` or `op` or `macro`, found \"sent\""),
            ("max_steps: 100000", "max_steps: 4294967296", "line 8: expected a number up to 4294967295"),
            ("verdict: fail", "verdict: diverged", "line 9: expected `fail`, `pass` or `diverged at step k"),
        ]);
    }

    #[test]
    fn a_damaged_block_is_named_with_what_should_stand_there() {
        refuses(&[
            ("  | panic", "  panic", "line 11: expected `| ` and a line of the violation's text"),
            (
                "delays: 3",
                "<<<<<<< HEAD",
                "line 13: expected `delays: ..`, found \"<<<<<<< HEAD\" (an unresolved merge",
            ),
            ("delays: 3", "delays: 4", "line 13: the schedule's delays add up to 3, the line `delays:` says 4"),
            ("  delay 1 @ step 3: p1.2\n", "", "line 13: the schedule's delays add up to 2"),
            ("delay 1 @ step 3", "delay 1 @ step 12", "line 17: expected a step after 12, found \"step 12\""),
            ("delay 1 @ step 3", "delay 0 @ step 3", "line 16: expected `delay n @ step k: process.nth`"),
            ("p1.2", "p1", "line 16: expected `delay n @ step k: process.nth`"),
            ("p1.2", "\"p1.2", "line 16: expected a closing `\"`"),
            ("main         spawns", "main spawns", "line 19: expected `step  process  text`"),
            ("end of trace", "  end of trace", "line 22: expected `step  process  text`"),
            ("end of trace", "end of trace\nmore", "line 23: expected nothing after `end of trace`"),
        ]);
    }

    proptest! {
        #![proptest_config(samples::config(1_000))]

        #[test]
        fn parse_undoes_print(trace in samples::any_trace()) {
            let text = print(&trace);
            prop_assert!(text.lines().all(|line| line != "---" && line == line.trim_end()));
            let as_windows = text.replace('\n', "\r\n");
            let as_snapshot = format!("\u{feff}{SNAPSHOT_HEADER}{}\n\n\n", text.trim_end());
            for written in [text, as_windows, as_snapshot] {
                let read = parse(&written);
                prop_assert_eq!(read.as_ref(), Ok(&trace));
            }
        }

        #[test]
        fn no_truncated_trace_passes_for_a_whole_one(trace in samples::any_trace(), at in any::<prop::sample::Index>()) {
            let text = print(&trace);
            let end = (0..=at.index(text.len() - 1)).rev().find(|end| text.is_char_boundary(*end)).unwrap_or(0);
            prop_assert_eq!(parse(&text[..end]).is_ok(), text.trim_end().len() == end);
        }

        #[test]
        fn any_bytes_and_any_damage_are_read_without_a_panic(
            bytes in prop::collection::vec(any::<u8>(), 0..200),
            trace in samples::any_trace(),
            at in any::<prop::sample::Index>(),
            until in any::<prop::sample::Index>(),
        ) {
            let text = print(&trace).into_bytes();
            let (at, until) = (at.index(text.len()), until.index(text.len()));
            let mut damaged = text.clone();
            damaged.splice(at.min(until)..at.max(until), bytes.iter().copied());
            for input in [&bytes[..], &damaged] {
                if let Err(error) = parse_bytes(input) {
                    let lines = input.split(|byte| *byte == b'\n').count();
                    prop_assert!((1..=lines).contains(&(error.line as usize)), "{error}");
                }
            }
        }
    }
}
