//! Shows that a run is alive: a bar on a terminal, else a line now and then, in CI nothing.
//!
//! Invariant: only a bar redraws; whatever else is written goes through [`Meter::hidden`], so that it never lands in one.

use crate::{cli::ShowProgress, report::summary::Summary, run::outcome::Position, suite::discover::Test};
use delay_formats::{coverage::count, protocol::Progress};
use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};
use std::{
    collections::BTreeMap,
    env,
    io::{IsTerminal as _, stderr},
    time::Duration,
};

/// How often a line shows that a long test is alive; programs that kill silent builds wait minutes.
const HEARTBEAT: Duration = Duration::from_secs(30);

/// How progress is shown.
#[derive(Debug)]
pub(crate) enum Meter {
    /// By a bar.
    Bar(ProgressBar),
    /// By lines; the last came at this time of the run.
    Lines(Duration),
    /// Not.
    Silent,
}

impl Meter {
    /// The meter that `how` means here, for `total` tests.
    pub(crate) fn new(how: ShowProgress, total: usize) -> Self {
        let how = match how {
            ShowProgress::Auto if is_ci() => ShowProgress::None,
            ShowProgress::Auto if stderr().is_terminal() => ShowProgress::Bar,
            ShowProgress::Auto => ShowProgress::Counter,
            asked => asked,
        };
        match how {
            ShowProgress::Bar | ShowProgress::Auto => Self::Bar(bar(total)),
            ShowProgress::Counter => Self::Lines(Duration::ZERO),
            ShowProgress::None => Self::Silent,
        }
    }

    /// Does `write` while no bar is drawn.
    pub(crate) fn hidden<T>(&self, write: impl FnOnce() -> T) -> T {
        match self {
            Self::Bar(bar) => bar.suspend(write),
            Self::Lines(_) | Self::Silent => write(),
        }
    }

    /// Shows `line`, with `ended` tests done, `elapsed` after the start. Returns the line if it is due to be printed.
    pub(crate) fn show(&mut self, line: String, ended: usize, elapsed: Duration) -> Option<String> {
        match self {
            Self::Bar(bar) => {
                bar.set_position(ended as u64);
                bar.set_message(line);
                None
            }
            Self::Lines(last) if !line.is_empty() && elapsed.saturating_sub(*last) >= HEARTBEAT => {
                *last = elapsed;
                Some(line)
            }
            Self::Lines(_) | Self::Silent => None,
        }
    }

    /// Draws the bar again after [`Meter::end`], for `total` tests.
    pub(crate) fn resume(&mut self, total: usize) {
        if let Self::Bar(ended) = self {
            *ended = bar(total);
        }
    }

    /// Removes the bar.
    pub(crate) fn end(&self) {
        match self {
            Self::Bar(bar) => bar.finish_and_clear(),
            Self::Lines(_) | Self::Silent => {}
        }
    }
}

fn bar(total: usize) -> ProgressBar {
    let style = ProgressStyle::with_template("     Running {wide_msg} [{bar:8}]");
    let bar = ProgressBar::with_draw_target(Some(total as u64), ProgressDrawTarget::stderr());
    bar.set_style(style.expect("the template is fixed and valid").progress_chars("=> "));
    bar.enable_steady_tick(Duration::from_millis(250));
    bar
}

/// Where the oldest running test is. What matters most comes first, because the end is cut to fit.
pub(crate) fn line(tests: &[Test], running: &BTreeMap<usize, Option<Position>>, summary: &Summary) -> String {
    let Some((index, progress)) = running.first_key_value() else { return String::new() };
    let test = &tests[*index];
    let mut parts = Vec::new();
    if let Some(Position { progress: Progress { executions, states, delays, elapsed_ms, .. }, budget_ms }) = *progress {
        parts.push(match budget_ms.filter(|it| *it > elapsed_ms) {
            Some(budget) => format!("searching, {} left", time(budget - elapsed_ms)),
            None => format!("searching for {} so far", time(elapsed_ms)),
        });
        parts.extend((delays > 0).then(|| format!("at {}", count(delays.into(), "delay"))));
        parts.push(if states > 0 { count(states, "state") } else { count(executions, "execution") });
    }
    parts.push(format!("{}/{} {}", summary.run() + 1, summary.meant, test.record.path));
    if running.len() > 1 {
        parts.push(format!("{} more", running.len() - 1));
    }
    parts.join(", ")
}

fn time(milliseconds: u64) -> String {
    match milliseconds.div_ceil(1_000) {
        seconds @ ..60 => format!("{seconds}s"),
        seconds @ 60..3_600 => format!("{}m{:02}s", seconds / 60, seconds % 60),
        seconds => format!("{}h{:02}m", seconds / 3_600, seconds / 60 % 60),
    }
}

/// insta's rule, so that both tools agree on where they are.
fn is_ci() -> bool {
    let ci = env::var("CI").is_ok_and(|value| !matches!(value.as_str(), "" | "0" | "false"));
    ci || env::var_os("TF_BUILD").is_some()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::suite::discover::tests::test;

    #[test]
    fn no_line_is_printed_while_no_test_runs() {
        let mut meter = Meter::new(ShowProgress::Counter, 1);
        assert_eq!(meter.show(String::new(), 0, HEARTBEAT), None);
        assert_eq!(meter.show("1/1 votes".to_owned(), 0, HEARTBEAT).as_deref(), Some("1/1 votes"));
    }

    #[test]
    fn the_line_says_what_goes_on_and_for_how_long() {
        let tests = [test("ex::ring", "elects", false), test("ex", "votes", false)];
        let progress =
            Progress { executions: 1_234_567, steps: 999, states: 1_000, frontier: 12, delays: 2, elapsed_ms: 5 };
        let summary = Summary { meant: 5, passed: 3, ..Summary::default() };
        let with = |budget_ms| line(&tests, &[(0, Some(Position { progress, budget_ms })), (1, None)].into(), &summary);
        assert_eq!(with(Some(10_000)), "searching, 10s left, at 2 delays, 1,000 states, 4/5 elects, 1 more");
        assert!([Some(1), None].map(with).iter().all(|line| line.contains("s so far")));
        for (budget, left) in [(65_000, "1m05s"), (7_260_000, "2h01m")] {
            assert!(with(Some(budget)).starts_with(&format!("searching, {left} left")));
        }
    }

    #[test]
    fn a_line_comes_now_and_then() {
        let due = |mut meter: Meter| {
            [29, 31, 60, 61].map(|at| meter.show("votes".to_owned(), 0, Duration::from_secs(at)).is_some())
        };
        assert_eq!(due(Meter::Lines(Duration::ZERO)), [false, true, false, true]);
        assert_eq!(due(Meter::Silent), [false; 4]);
    }
}
