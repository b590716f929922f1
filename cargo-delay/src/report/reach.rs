//! The table of `--reach`: the operations on each line of code, summed over the tests of a run.

use super::style::{COUNT, GOOD, WARNING};
use crate::report::printable::printable;
use delay_formats::{
    coverage::grouped,
    protocol::{Reach, ReachedLine},
};
use std::{
    collections::BTreeMap,
    fs,
    io::{self, Write},
    path::Path,
};

/// Code that never ran leaves no event, so the source is searched for calls of these functions.
const OPERATIONS: &[&str] = &[
    "send",
    "try_send",
    "recv",
    "try_recv",
    "acquire",
    "notified",
    "changed",
    "sleep",
    "spawn",
    "spawn_named",
    "announce",
    "choose",
    "flip",
];

const OUTCOMES_MAX: usize = 6;

#[derive(Debug, Default)]
pub(crate) struct ReachTable {
    /// For each test, which executions were counted.
    counted: Vec<String>,
    files: BTreeMap<String, BTreeMap<u32, ReachedLine>>,
}

impl ReachTable {
    pub(crate) fn add(&mut self, test: &str, reach: Option<&Reach>) {
        self.counted.push(format!("{test}: {}", reach.map_or("not counted", |reach| &reach.counted)));
        for line in reach.iter().flat_map(|reach| &reach.lines) {
            let sum = self.files.entry(line.file.clone()).or_default().entry(line.line).or_default();
            sum.executions += line.executions;
            for (sum, outcomes) in [(&mut sum.succeeded, &line.succeeded), (&mut sum.failed, &line.failed)] {
                for (name, executions) in outcomes {
                    *sum.entry(name.clone()).or_default() += executions;
                }
            }
        }
    }

    /// `root` is the workspace's directory.
    pub(crate) fn write(&self, out: &mut impl Write, root: &Path) -> io::Result<()> {
        writeln!(out, "\n{GOOD}{:>12}{GOOD:#} counted in these executions, run after each search:", "Reach")?;
        self.counted.iter().try_for_each(|counted| writeln!(out, "{:13}{counted}", ""))?;
        writeln!(out, "{:13}(many executions share a state, so they can outnumber states)", "")?;
        if self.files.is_empty() {
            return writeln!(out, "{:13}{WARNING}no operation of delay was reached{WARNING:#}", "");
        }
        for (file, lines) in &self.files {
            // Dependencies have absolute paths, and nobody expects to reach all of their code.
            let source = Path::new(file).is_relative().then(|| fs::read_to_string(root.join(file)).ok()).flatten();
            let never = |(line, name)| (line, (0, format!("{WARNING}never seen{WARNING:#}: {name}")));
            let mut rows: BTreeMap<_, _> = calls(&source.unwrap_or_default()).into_iter().map(never).collect();
            rows.extend(lines.iter().map(|(number, line)| (*number, (line.executions, outcomes(line)))));
            let width = file.chars().count() + 5;
            writeln!(out, "\n{COUNT}{:width$} executions  outcomes{COUNT:#}", "line")?;
            for (line, (executions, text)) in rows {
                writeln!(out, "{:width$} {:>10}  {text}", format!("{file}:{line}"), grouped(executions))?;
            }
        }
        Ok(())
    }
}

fn outcomes(line: &ReachedLine) -> String {
    let all = line.failed.iter().chain(&line.succeeded);
    let mut words: Vec<_> = all.map(|(name, times)| format!("{} ({})", printable(name), grouped(*times))).collect();
    if words.len() > OUTCOMES_MAX {
        let more = words.split_off(OUTCOMES_MAX).len();
        words.push(format!("{more} more"));
    }
    match (line.executions, line.succeeded.len()) {
        (0, _) => format!("{WARNING}never completed{WARNING:#}"),
        (_, 0) => format!("{WARNING}only failed{WARNING:#}: {}", words.join(", ")),
        _ => words.join(", "),
    }
}

/// The lines that seem to call an operation. Names that the file defines itself are left out.
fn calls(source: &str) -> Vec<(u32, &'static str)> {
    let is_own = |name: &&str| ['(', '<'].iter().any(|next| source.contains(&format!("fn {name}{next}")));
    let names: Vec<&str> = OPERATIONS.iter().copied().filter(|name| !is_own(name)).collect();
    let call = |(number, line): (u32, &str)| {
        let code: String = line.split('"').step_by(2).collect();
        let pieces = code.split("//").next()?.split_inclusive(|c: char| !c.is_alphanumeric() && c != '_');
        let mut called = pieces.filter_map(|piece| piece.strip_suffix('('));
        called.find_map(|called| names.iter().find(|name| **name == called)).map(|name| (number, *name))
    };
    (1..).zip(source.lines()).filter_map(call).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn comments_strings_and_own_functions_are_no_operations() {
        let source =
            "tx.send(1);\n// tx.send(2)\nlog(\"send(3)\");\nresend(4);\nfn recv() {}\nrecv();\nOk(time::sleep(t))";
        assert_eq!(calls(source), [(1, "send"), (7, "sleep")]);
    }

    #[test]
    fn tests_add_up_and_many_outcomes_are_cut() {
        let line = |succeeded, failed| ReachedLine { file: "a.rs".into(), line: 1, executions: 2, succeeded, failed };
        let many = (0..7).map(|number| (number.to_string(), 1)).collect();
        let mut table = ReachTable::default();
        for line in [line([].into(), [("closed".into(), 2)].into()), line(many, [("closed".into(), 1)].into())] {
            table.add("test", Some(&Reach { counted: String::new(), lines: vec![line] }));
        }
        let sum = &table.files["a.rs"][&1];
        assert_eq!((sum.executions, &*outcomes(sum)), (4, "closed (3), 0 (1), 1 (1), 2 (1), 3 (1), 4 (1), 2 more"));
    }
}
