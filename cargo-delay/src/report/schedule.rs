//! Colours the schedule in a test's report: delays, faults, and the event that fails.

use crate::report::style::{ERROR, FAULT, WARNING};
use delay_formats::trace::action::{FAULTS, LOOP};

/// `report` with colours and otherwise as it is. Only the report of a failure has a line `schedule:`.
pub(crate) fn coloured(report: &str) -> String {
    let lines: Vec<&str> = report.lines().collect();
    let Some(start) = lines.iter().rposition(|line| line.starts_with("schedule: ")) else { return report.to_owned() };
    let last = lines.iter().rposition(|line| actor(line).is_some());
    let colour = |(at, line): (usize, &&str)| {
        let style = match actor(line) {
            _ if at <= start => None,
            Some(FAULTS) => Some(FAULT),
            Some(LOOP) => Some(WARNING),
            Some(_) => (Some(at) == last).then_some(ERROR),
            None => line.trim_start().starts_with("-- ").then_some(WARNING),
        };
        let style = style.unwrap_or_default();
        format!("{style}{line}{style:#}")
    };
    lines.iter().enumerate().map(colour).collect::<Vec<_>>().join("\n")
}

/// The second column of a line that begins with a step.
fn actor(line: &str) -> Option<&str> {
    let mut columns = line.trim_start_matches(['>', ' ']).split("  ");
    columns.next()?.parse::<u64>().ok()?;
    columns.next()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn delays_faults_and_the_last_event_stand_out() {
        let expected = format!(
            "-- a panic's text\nschedule: 3 steps\n  1  a  sends 1 to b\n{WARNING}     -- 1 delay: now faults{WARNING:#}\n\
             {FAULT}  2  faults  crashes b{FAULT:#}\n{ERROR}> 3  a  panics{ERROR:#}\n\nreplay it"
        );
        assert_eq!(coloured(&anstream::adapter::strip_str(&expected).to_string()), expected);
    }
}
