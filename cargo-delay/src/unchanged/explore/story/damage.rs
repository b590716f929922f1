//! Shows what a trial has done to a file, beside what clean runs of its command leave there.

use super::{
    Story,
    page::Part,
    violation::{Explained, Violation},
};
use delay_driver::execution::{
    Execution,
    damage::{Damage, Harm, Related},
};
use delay_formats::{numbers::count, protocol::quoted};
use delay_sim::wire::{Command, Contents, FileKind, Kind, Runs, Trouble};

/// A report shows this much of each state of a text file, and of the command line.
const LINES_MAX: usize = 3;
const TEXT_COLUMNS_MAX: usize = 72;
const COMMAND_COLUMNS_MAX: usize = 200;

/// The parts of an `execution` that has damaged its files.
fn parts(execution: &Execution) -> Option<(&Damage, &Command, &Runs)> {
    Some((execution.damage.as_deref()?, execution.commands.first()?, execution.runs.as_ref()?))
}

/// The title in a trace. Pins are matched by it, so it must never change. It names no file, because that name may be random.
pub(super) fn saved_title(execution: &Execution) -> Option<String> {
    let (_, command, runs) = parts(execution)?;
    let trouble = if runs.trouble == Trouble::Copy { "a second copy" } else { "an interruption" };
    Some(format!("{trouble} of {} leaves other files than clean runs do", command.name()))
}

fn title(Damage { harm, file, .. }: &Damage, command: &Command, trouble: Trouble) -> String {
    let file = &file.name.0;
    let effect = match harm {
        Harm::Destroyed => format!("destroys `{file}`"),
        Harm::Emptied => format!("empties `{file}`"),
        Harm::Damaged => format!("damages `{file}`"),
        Harm::Unrepaired if trouble == Trouble::Copy => format!("leaves `{file}` in a wrong state"),
        Harm::Unrepaired => format!("does not repair `{file}`"),
    };
    let condition = match (trouble, harm) {
        (Trouble::Copy, _) => "if it runs beside a copy of itself",
        (Trouble::FullDisk, Harm::Unrepaired) => "after the disk was full",
        (Trouble::FullDisk, _) => "if the disk is full",
        (_, Harm::Unrepaired) => "after it was killed",
        _ => "if it is killed",
    };
    format!("{} {effect} {condition}", command.name())
}

/// Such as `9 bytes: "pear\nfig\n"`. The text begins after so many `skipped` lines.
fn state(contents: &Contents, skipped: usize) -> String {
    let size = count(contents.length, "byte");
    let lines: String = contents.text.0.split_inclusive('\n').skip(skipped).take(LINES_MAX).collect();
    match contents.kind {
        FileKind::Missing => "missing".to_owned(),
        FileKind::Directory => "a directory".to_owned(),
        FileKind::Link => "a symbolic link".to_owned(),
        FileKind::Special => "a special file".to_owned(),
        FileKind::File if lines.is_empty() => size,
        FileKind::File => {
            let from = if skipped > 0 { format!(", from line {}", skipped + 1) } else { String::new() };
            let rest = if skipped == 0 && (lines.len() as u64) < contents.length { " .." } else { "" };
            format!("{size}{from}: {}", console::truncate_str(&format!("{lines:?}{rest}"), TEXT_COLUMNS_MAX, " .."))
        }
    }
}

/// A row for each state of the damaged file. The excerpts include the first line that is wrong.
fn states(Damage { file, expected, clean_runs, .. }: &Damage, trouble: Trouble) -> Vec<String> {
    let [actual, right] = [&file.after, expected].map(|it| it.text.0.split_inclusive('\n'));
    let equal = actual.zip(right).take_while(|(actual, right)| actual == right).count();
    let skipped = if equal < LINES_MAX { 0 } else { equal - 1 };
    let tried: &[_] = match trouble {
        Trouble::Copy => &[("after both copies", &file.after)],
        Trouble::FullDisk => &[("after the full disk", &file.halfway), ("after the next run", &file.after)],
        Trouble::Kill | Trouble::None => &[("after the kill", &file.halfway), ("after the next run", &file.after)],
    };
    let clean = [None, Some("after one clean run"), Some("after two clean runs")][*clean_runs as usize];
    let rows = [("before the command", &file.before)].into_iter().chain(tried.iter().copied());
    let rows = rows.chain(clean.map(|moment| (moment, expected)));
    rows.map(|(moment, contents)| format!("    {moment:21} {}", state(contents, skipped))).collect()
}

/// How the run that has come last, or a copy, has failed.
fn failure(Runs { trouble, first, second, error, .. }: &Runs) -> Option<String> {
    let (who, status) = match trouble {
        Trouble::Copy => ("a copy", if *second == 0 { *first } else { *second }),
        _ => ("the next run", *second),
    };
    let end = match status {
        0 => return None,
        Runs::NO_END => format!("has not ended after {} minutes", Runs::MINUTES_MAX),
        ..256 => format!("is ended by signal {status}"),
        _ => format!("exits with code {}", status >> 8),
    };
    let lines: Vec<_> = error.0.lines().map(str::trim).filter(|line| !line.is_empty()).take(2).collect();
    let message = console::truncate_str(&lines.join(" "), 2 * TEXT_COLUMNS_MAX, " ..").into_owned();
    Some(format!("  {who} {end}{}{message}", if message.is_empty() { "" } else { ": " }))
}

fn relation(Damage { related, clean_runs, .. }: &Damage) -> Option<String> {
    let other = if *clean_runs == 1 { "two clean runs" } else { "one clean run" };
    related.as_ref().map(|related| match related {
        Related::Source(name) => format!("  that data was in `{name}` before the command, and is no longer there"),
        Related::Conflict(name) => format!("  the file is as after {other}, but `{name}` is not"),
        Related::Leftover(name) => format!("  the interrupted run has left `{name}` behind"),
    })
}

fn remedy(Damage { file, expected, related, ignores_error, .. }: &Damage, trouble: Trouble) -> &'static str {
    if trouble == Trouble::Copy {
        "hold a lock, such as one from `File::lock`, from the first look at the files to the last change"
    } else if *ignores_error {
        "check that all bytes are written before the rename, with `write_all` and with `flush` on a `BufWriter`"
    } else if matches!(related, Some(Related::Source(_))) {
        "rename the file, or complete the new copy before the old one is removed"
    } else if file.halfway.is_same(&file.before) || file.halfway.is_same(expected) || related.is_some() {
        "let the next run finish or undo an interrupted one; a lock from `File::lock` ends with its process"
    } else if file.halfway.kind == FileKind::Missing {
        "rename the new file over the old one, without removing or moving the old one first"
    } else {
        "write a temporary file in the same directory, check each write for errors, and rename it to its final name"
    }
}

impl Story<'_> {
    pub(super) fn explain_damage(&self) -> Option<Explained> {
        let (damage @ Damage { file, others, cause, .. }, command, runs) = parts(self.execution)?;
        let quoted =
            |word: &str| word.strip_prefix('$').map_or_else(|| quoted(word), |rest| format!("${}", quoted(rest)));
        let words: Vec<_> = command.words.0.split('\0').map(quoted).collect();
        let command_line = console::truncate_str(&words.join(" "), COMMAND_COLUMNS_MAX, " ..").replace('\n', r"\n");
        let stop = self.lines.iter().find(|line| line.event.kind == Kind::Deviation && runs.trouble != Trouble::Copy);
        let stop = stop.map(|line| {
            let call = if line.call.name.is_empty() { "a change of a file" } else { &line.call.name };
            let what = if runs.trouble == Trouble::Kill { "killed:  in" } else { "no room: for" };
            format!("  {what} {call}{}", self.place(line).map_or_default(|place| format!(", at {place}")))
        });
        let [cause, caller] = [("cause:  ", cause.site), ("  from: ", cause.caller)].map(|(label, site)| {
            let place = self.names.frame(site).line.clone().filter(|_| site != 0)?;
            Some(format!(
                "  {label} {place}{}",
                self.names.source(&place).map_or_default(|source| format!(": {source}"))
            ))
        });
        let others = if *others > 0 { format!(", and {} too", count(*others, "other path")) } else { String::new() };
        let heading = format!("  `{}` differs from what clean runs leave{others}:", file.name.0);
        let head =
            [(!command.is_closure()).then(|| format!("  command: {command_line}")), stop, cause, caller, Some(heading)];
        let tail = [relation(damage), failure(runs), Some(format!("  remedy:  {}", remedy(damage, runs.trouble)))];
        let rows = head.into_iter().flatten().chain(states(damage, runs.trouble)).chain(tail.into_iter().flatten());
        Some((Violation::Described(title(damage, command, runs.trouble)), rows.map(Part::from).collect()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use delay_sim::{
        scenario::Text,
        wire::{Change, ChangedFile},
    };

    #[test]
    fn the_excerpts_include_the_first_wrong_line() {
        let file = |text: &str| Contents {
            kind: FileKind::File,
            length: text.len() as u64,
            digest: 0,
            text: Text(text.to_owned()),
        };
        let damage = Damage {
            harm: Harm::Damaged,
            file: ChangedFile { before: file("a\nb\n"), after: file("a\nb\nc\n"), ..ChangedFile::default() },
            expected: file("a\nb\nc\nd\ne\nf\n"),
            clean_runs: 1,
            related: None,
            others: 0,
            cause: Change::default(),
            ignores_error: false,
        };
        assert_eq!(
            states(&damage, Trouble::Kill),
            [
                "    before the command    4 bytes",
                "    after the kill        missing",
                r#"    after the next run    6 bytes, from line 3: "c\n""#,
                r#"    after one clean run   12 bytes, from line 3: "c\nd\ne\n""#,
            ]
        );
    }
}
