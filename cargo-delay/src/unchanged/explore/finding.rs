//! A failing schedule is saved and reported.

use super::{Ended, Session, execution::Execution, story::Story};
use crate::unchanged::{risk::Risk, settings_file};
use delay_formats::protocol::{Event, Finding, Verdict, quoted, suggested};
use delay_sim::wire::Schedule;
use std::{collections::BTreeSet, io, rc::Rc};

const REPORT_LINES: usize = 40;

/// A failing schedule that is minimal and repeats.
pub(super) struct Confirmed {
    pub(super) schedule: Schedule,
    /// It is narrated.
    pub(super) execution: Rc<Execution>,
    pub(super) how: String,
    /// What it needs that the test does not promise to bear.
    pub(super) risks: BTreeSet<Risk>,
    pub(super) is_pinned: bool,
}

impl Confirmed {
    pub(super) fn new(schedule: Schedule, execution: Rc<Execution>, how: &str) -> Self {
        Self { schedule, execution, how: how.to_owned(), risks: BTreeSet::new(), is_pinned: false }
    }

    /// Its risks, as `--deny` takes them.
    pub(super) fn kinds(&self) -> String {
        self.risks.iter().map(ToString::to_string).collect::<Vec<_>>().join(",")
    }
}

impl Session<'_> {
    /// Ends the test with a schedule that needs no risk.
    pub(super) fn report(&mut self, schedule: &Schedule, failure: &Execution, how: &str) -> io::Result<Ended> {
        self.confirm(schedule, failure, how)?.map_or_else(Ok, |found| self.fail(&found))
    }

    pub(super) fn fail(&mut self, found: &Confirmed) -> io::Result<Ended> {
        self.tell(found, 0)?;
        found.execution.print(self.job, ..)?;
        Ok((self.failure_verdict(), found.how.clone()))
    }

    pub(super) fn failure_verdict(&self) -> Verdict {
        if self.job.policy.expects_failure { Verdict::ExpectedFailure } else { Verdict::Failed }
    }

    /// Saves the `nth` finding of the test, and reports it.
    pub(super) fn tell(&mut self, found: &Confirmed, nth: usize) -> io::Result<()> {
        let story = Story::of(self.names()?, &found.execution, &self.usual_panics());
        let path =
            self.save(&found.schedule, &story, &if nth == 0 { String::new() } else { format!(".{}", found.kinds()) })?;
        let shown = quoted(&self.job.shown(&path));
        let [replay, pin] = ["replay", "pin"].map(|verb| suggested(&format!("{verb} {shown}")));
        let mut parts = vec![story.report(&found.schedule, REPORT_LINES)];
        parts.extend(found.risks.iter().map(|risk| format!("risk `{risk}`: {}", risk.assumption())));
        parts.extend(
            self.job
                .replaced_tokio
                .iter()
                .map(|version| format!("note: this ran on a newer tokio than the locked {version}")),
        );
        parts.extend((!self.job.policy.expects_failure).then(|| self.advice(found)));
        let keep = if found.is_pinned { String::new() } else { format!("keep it with:   {pin}\n") };
        parts.push(format!("replay it with: {replay}\n{keep}"));
        let (title, trace_path) = (story.title(), Some(path.display().to_string()));
        self.emitter.send(Event::Finding(Finding { title, report: parts.join("\n\n"), trace_path, replay }));
        Ok(())
    }

    /// How to have the run judge the finding otherwise.
    fn advice(&self, found: &Confirmed) -> String {
        let lines = |setting: &str| settings_file::lines_to_paste(&self.job.binary_id, &self.job.path, setting);
        let (file, kinds) = (settings_file::FILE, found.kinds());
        let Some(risk) = found.risks.last().filter(|risk| Risk::LATE.contains(risk)).or(found.risks.first()) else {
            return format!(
                "until it is fixed, these lines in {file} make it a known failure:\n{}",
                lines("expect = \"fail\"")
            );
        };
        let denial = if found.risks.is_subset(&self.job.policy.denied) {
            "It fails the run because it is denied.".to_owned()
        } else {
            format!("`--deny {kinds}` makes it fail the run.")
        };
        format!(
            "{denial} `--without {risk}` accepts it, and so do\nthese lines in {file}:\n{}",
            lines(&format!("accept = [\"{risk}\"]"))
        )
    }

    /// One line on how `schedule` ends.
    pub(super) fn title(&mut self, schedule: &Schedule) -> io::Result<String> {
        let execution = self.narrate(schedule)?;
        Ok(Story::of(self.names()?, &execution, &self.usual_panics()).title())
    }
}
