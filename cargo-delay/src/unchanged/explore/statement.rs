//! What is said of a test that has no failure: how far the search reaches, and what it leaves open.

use super::{
    Ended, Session,
    execution::Execution,
    sampler::Sampler,
    search::{OtherFlavor, Searched, Survey},
};
use crate::{
    outcome::NO_CHOICE,
    unchanged::{risk::Risk, settings_file},
};
use delay_formats::{
    coverage::{count, grouped},
    protocol::{ErrorKind, Verdict},
};
use delay_sim::wire::{Fact, Settings, Switch};
use std::{collections::BTreeSet, io};

const SAMPLED: &str = "\"complete\" is for one seed, and delays until the others wait; other schedules are sampled, \
                       so a pass is no proof";

fn reach(Searched { sampler, unknown, .. }: &Searched) -> String {
    if sampler.places.is_empty() && !unknown.is_empty() {
        return count(sampler.samples, "schedule");
    }
    if sampler.places.is_empty() {
        return format!("{}, in which no two tasks or threads raced", count(sampler.samples, "schedule"));
    }
    let (schedules, places) = (count(sampler.samples, "schedule"), count(sampler.places.len() as u64, "place"));
    let (delays, tried) = (count(sampler.most_delays as u64, "delay"), grouped(sampler.tried.len() as u64));
    let bound = sampler.bound.complete.map_or_else(String::new, |(delays, schedules)| {
        format!("; complete up to {} ({})", count(delays as u64, "delay"), count(schedules, "schedule"))
    });
    format!("{schedules} with up to {delays}, at {tried} of {places}{bound}")
}

fn remarks(is_sampled: bool, asked: &Settings, first: &Execution) -> impl Iterator<Item = String> {
    let is_punctual = !asked.has(Switch::RealTime) && !asked.has_lateness();
    let remarks = [
        (is_sampled, SAMPLED),
        (is_sampled && is_punctual, "timers fired only when all tasks waited (see --time)"),
        (
            first.has(Fact::CannotConvert) && first.has(Fact::HasTasks) && !asked.has(Switch::AsWritten),
            "warning: explored on current_thread only; update tokio or enable its feature `rt-multi-thread`",
        ),
        (first.has(Fact::HasLeapt), "past --max-steps the clock was set forward, and no task was delayed"),
        (first.has(Fact::SkipsSetUp), "no delays or faults before `explore_from_here`"),
    ];
    remarks.into_iter().filter(|(applies, _)| *applies).map(|(_, text)| text.to_owned())
}

impl Session<'_> {
    fn doubts(&self, Searched { sampler, unknown, .. }: &Searched) -> Vec<String> {
        let option = if self.budget.max_delays == Some(0) { "--max-delays" } else { self.budget.option() };
        let early = (!sampler.has_tried_all() || sampler.has_tried_none())
            .then(|| format!("the search ended before each call that races had a delay (see {option})"));
        early.into_iter().chain(unknown.iter().map(|why| format!("under some schedules {why}"))).collect()
    }

    fn tell_lateness(&self, Survey { late, .. }: &Survey, lines: &mut Vec<String>, doubts: &mut Vec<String>) {
        let sum = |of: fn(&Sampler) -> u64| late.iter().map(|searched| of(&searched.sampler)).sum();
        let places @ 1.. = sum(|it| it.places.len() as u64) else { return };
        let (schedules, tried) = (count(sum(|it| it.samples), "schedule"), grouped(sum(|it| it.tried.len() as u64)));
        lines.push(format!("with a slow task or a timeout: {schedules}, at {tried} of {}", count(places, "place")));
        // The test as it is written has its claim without these.
        if Risk::LATE.iter().any(|risk| self.job.policy.denied.contains(risk)) {
            let open: BTreeSet<_> = late.iter().flat_map(|searched| self.doubts(searched)).collect();
            doubts.extend(open.iter().map(|doubt| format!("with a slow task, {doubt}")));
        }
    }

    pub(super) fn conclude(&mut self, mut survey: Survey, asked: &Settings, first: &Execution) -> io::Result<Ended> {
        let (mut doubts, mut lines) = (Vec::new(), Vec::new());
        lines.push(match (&survey.written, first.has(Fact::HasTasks)) {
            (Some(searched), _) => reach(searched),
            (None, true) => format!("{NO_CHOICE}: its tasks run on one thread"),
            (None, false) => NO_CHOICE.to_owned(),
        });
        doubts.extend(survey.written.iter().flat_map(|searched| self.doubts(searched)));
        match &survey.other {
            OtherFlavor::NotTried => {}
            OtherFlavor::Breaks(title) => {
                lines.push(format!("(it needs its flavor: on several threads every schedule ends with {title})"));
            }
            OtherFlavor::Searched(searched) => {
                lines[0] = match &survey.written {
                    Some(_) => format!("{}; on several threads {}", lines[0], reach(searched)),
                    None => format!("no choice on its own thread; on several threads {}", reach(searched)),
                };
                // The test as it is written has its claim without these.
                let is_asked = self.job.policy.denied.contains(&Risk::Flavor);
                let open = self.doubts(searched).into_iter().map(|doubt| format!("on several threads, {doubt}"));
                let has_no_claim = survey.written.as_ref().is_none_or(|it| it.sampler.places.is_empty());
                if is_asked || has_no_claim && searched.sampler.has_tried_none() { &mut doubts } else { &mut lines }
                    .extend(open);
            }
        }
        self.tell_lateness(&survey, &mut lines, &mut doubts);
        let is_sampled = survey.written.is_some() || matches!(survey.other, OtherFlavor::Searched(_));
        lines.extend(remarks(is_sampled, asked, first));
        let accepted = self.job.policy.accepted.iter();
        lines.extend(accepted.map(|risk| format!("`{risk}` was not looked for: {} accepts it", settings_file::FILE)));
        doubts.extend(
            first
                .has(Fact::IsTooLong)
                .then(|| "only the first million operations of an execution had delays".to_owned()),
        );
        if self.job.policy.expects_failure && survey.risks.is_empty() {
            doubts.push(format!(
                "the failure that {} expects was not found; if it is fixed, remove that entry",
                settings_file::FILE
            ));
        }
        lines.extend(doubts.iter().map(|doubt| format!("inconclusive: {doubt}")));
        let statement = lines.join("\n  ");
        if !doubts.is_empty() && (survey.risks.is_empty() || self.budget.denies_inconclusive) {
            return Ok(self.inconclusive(&statement));
        }
        survey.risks.sort_by(|a, b| a.risks.cmp(&b.risks));
        let Some(foremost) = survey.risks.first() else { return Ok((Verdict::Passed, statement)) };
        for (nth, found) in survey.risks.iter().enumerate() {
            self.tell(found, nth)?;
        }
        let verdict =
            if self.job.policy.expects_failure { Verdict::ExpectedFailure } else { Verdict::Risk(foremost.kinds()) };
        Ok((verdict, format!("{}\napart from this risk, {statement}", foremost.how)))
    }

    pub(super) fn inconclusive(&self, statement: &str) -> Ended {
        let message = format!("{statement}\n  this is an error because `inconclusive` is \"deny\"");
        let is_denied = self.budget.denies_inconclusive && !self.is_interrupted();
        (
            if is_denied { Verdict::Error { kind: ErrorKind::Inconclusive, message } } else { Verdict::Unfinished },
            statement.to_owned(),
        )
    }
}
