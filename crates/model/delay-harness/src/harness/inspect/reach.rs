//! Counts the operations in recorded executions, by line of code and by task.
//!
//! `--reach` collects these counts in extra executions after the search, which get the same time budget again. It runs
//! the 1,000 executions with the fewest delays and 1,000 random ones, each within `max_delays` and for at most 4,096
//! steps. The search itself may therefore have reached more lines than the table shows.

use super::sampler::Sampler;
use delay_core::live::Status;
use delay_formats::{
    coverage::{count, grouped},
    event::{Setback, Verb},
    protocol::{Reach, ReachedLine},
    site::{Site, is_users},
    verdict::{Deviation, place},
};
use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// How many executions are counted in the order of their delays, and then how many at random.
const COUNTED_MAX: u64 = 1_000;

/// How long a task is given to get one message through.
const TRIES_MAX: u64 = 256;
const TRIED_STEPS_MAX: u64 = 1 << 14;

#[derive(Default)]
struct Tally {
    lines: BTreeMap<(&'static str, u32), ReachedLine>,
    executions: u64,
    cut: u64,
}

impl Tally {
    /// Adds the sampler's last execution.
    fn add(&mut self, sampler: &Sampler<'_, '_>) {
        self.executions += 1;
        self.cut += u64::from(sampler.live.status() == Status::Truncated);
        let key = |site: Site| is_users(site).then(|| (site.file(), site.line()));
        let mut outcomes: BTreeMap<_, BTreeSet<_>> =
            sampler.waits.iter().filter_map(|site| Some((key(*site)?, BTreeSet::new()))).collect();
        for event in sampler.live.events().iter().filter(|event| event.action.verb != Verb::Waits) {
            if let Some(key) = event.place.and_then(key) {
                outcomes
                    .entry(key)
                    .or_default()
                    .insert(event.action.verb.setback().map_or_else(|| Ok(event.action.outcome()), Err));
            }
        }
        for ((file, line), outcomes) in outcomes {
            let unreached = || ReachedLine { file: file.to_owned(), line, ..ReachedLine::default() };
            let line = self.lines.entry((file, line)).or_insert_with(unreached);
            line.executions += u64::from(!outcomes.is_empty());
            for outcome in outcomes {
                match outcome {
                    Ok(name) => *line.succeeded.entry(name).or_default() += 1,
                    Err(setback) => *line.failed.entry(setback.to_string()).or_default() += 1,
                }
            }
        }
    }

    /// Adds each execution once, those with fewer delays first. If it gives up, returns the delays of the first that it left out.
    fn enumerate(&mut self, sampler: &mut Sampler<'_, '_>) -> Option<u32> {
        let mut open = VecDeque::from([(0, Vec::<Deviation>::new())]);
        while let Some((delays, schedule)) = open.pop_front() {
            if self.executions == COUNTED_MAX || sampler.follow(&schedule).is_none() {
                return Some(delays);
            }
            self.add(sampler);
            if Some(delays) == sampler.max_delays {
                continue;
            }
            // One more delay, at the last deviation or after it: so each schedule has exactly one parent.
            let last = schedule.last().copied().unwrap_or(Deviation { step: 0, delays: 0 });
            for (step, choices) in (0..).zip(&sampler.choices).skip(last.step as usize) {
                let more = if step == last.step { last.delays + 1 } else { 1 };
                if more < *choices && open.len() as u64 <= COUNTED_MAX {
                    let before = schedule.iter().copied().filter(|deviation| deviation.step < step);
                    open.push_back((delays + 1, before.chain([Deviation { step, delays: more }]).collect()));
                }
            }
        }
        None
    }
}

pub(super) fn count_lines(mut sampler: Sampler<'_, '_>) -> Reach {
    let mut tally = Tally::default();
    let left_out = tally.enumerate(&mut sampler);
    let enumerated = tally.executions;
    while left_out.is_some() && tally.executions < enumerated + COUNTED_MAX && sampler.sample().is_some() {
        tally.add(&sampler);
    }
    let within = sampler.max_delays.map_or_default(|most| format!(" within {}", count(most.into(), "delay")));
    let mut counted = match left_out {
        None if enumerated == 1 => format!("the only execution{within}"),
        None => format!("all {}{within}", count(enumerated, "execution")),
        Some(0) => "no execution: stopped before the first ended".to_owned(),
        Some(delays) => format!(
            "the {} with the fewest delays (all within {}) and {} at random{within}",
            count(enumerated, "execution"),
            count(u64::from(delays - 1), "delay"),
            grouped(tally.executions - enumerated),
        ),
    };
    if tally.cut > 0 {
        counted = format!("{counted}, {} of them cut short", grouped(tally.cut));
    }
    Reach { counted, lines: tally.lines.into_values().collect() }
}

/// Looks for a task that tries to send and never sends or receives anything. A task that only sees a channel close may be waiting
/// for just that, so it is suspect only if no message is sent at all. For most tests one execution clears all tasks.
pub(super) fn only_failures(mut sampler: Sampler<'_, '_>) -> Option<String> {
    let (mut failed, mut cleared) = (BTreeMap::new(), BTreeSet::new());
    sampler.follow(&[])?;
    let mut executions = 1;
    loop {
        for event in sampler.live.events() {
            match (event.action.verb.setback(), event.place) {
                _ if event.action.verb.communicates() => {
                    cleared.insert(event.process.clone());
                }
                (Some(setback @ (Setback::Refused | Setback::Closed)), Some(site)) => {
                    let key = (setback == Setback::Closed, event.process.clone());
                    failed.entry(key).or_insert_with(|| format!("{} at {}", event.action, place(site)));
                }
                _ => {}
            }
        }
        failed
            .retain(|(only_listens, task), _| if *only_listens { cleared.is_empty() } else { !cleared.contains(task) });
        let ((_, task), example) = failed.first_key_value()?;
        if executions == TRIES_MAX || sampler.steps > TRIED_STEPS_MAX {
            return Some(format!(
                "{task} sent and received nothing in {}: it {example}",
                count(executions, "sampled execution")
            ));
        }
        sampler.sample()?;
        executions += 1;
    }
}
