//! The last round of unchanged tests, in which those that share something run together (`delay_driver::pairs`).
//!
//! The pairs are known only once every test has reported its footprint. So the `PASS` of a test that shares something is *held* until
//! then. A test with partners starts once more, and what it finds beside them is added to the held result.

use super::{
    OnFailure, Plan, RunEvent,
    interrupt::Wish,
    outcome::{Status, TestRun},
    pool,
};
use crate::{exit::error::Error, suite::discover::Test};
use delay_driver::{
    pairs::choice::{self, Chosen, Member},
    result::statement::add_partners,
};
use delay_formats::protocol::{Footprint, Partners};
use std::{
    collections::{BTreeMap, HashMap},
    mem,
    ops::ControlFlow,
};

/// The footprints and the held results of a plan. Tests are named by their place in that plan.
pub(super) struct Pairing<'a> {
    plan: &'a Plan<'a>,
    /// The place in the run of the plan's first test.
    first: usize,
    /// How many tests of each binary the plan has.
    sizes: HashMap<&'a str, usize>,
    footprints: BTreeMap<usize, Footprint>,
    held: BTreeMap<usize, Box<TestRun>>,
    /// About how much work the tests have taken on their own.
    work: u64,
}

impl<'a> Pairing<'a> {
    pub(super) fn new(plan: &'a Plan<'a>, first: usize) -> Self {
        let mut sizes = HashMap::new();
        plan.tests.iter().for_each(|test| *sizes.entry(test.binary.id.as_str()).or_default() += 1);
        Self { plan, first, sizes, footprints: BTreeMap::new(), held: BTreeMap::new(), work: 0 }
    }

    /// Learns from an `event` of an earlier round, and returns the event to report in its place.
    pub(super) fn hold(&mut self, event: RunEvent) -> RunEvent {
        let RunEvent::Ended(index, mut run) = event else { return event };
        let at = index - self.first;
        let has_others = self.sizes[self.plan.tests[at].binary.id.as_str()] > 1;
        let has_no_failure = matches!(run.status(), Status::Passed | Status::Risk(_) | Status::Unfinished);
        if let Some(footprint) = run.story.footprint.take().filter(|_| has_others && has_no_failure) {
            self.work += footprint.work * run.story.finished.as_ref().map_or(0, |it| it.executions);
            self.footprints.insert(at, footprint);
            if run.status() == Status::Passed {
                self.held.insert(at, run);
                return RunEvent::Held(index);
            }
        }
        RunEvent::Ended(index, run)
    }

    fn choose(&self) -> impl Iterator<Item = (usize, Chosen)> {
        let member = |(at, footprint)| {
            let Test { binary, unchanged, .. } = self.plan.tests.get::<usize>(at)?;
            let (job, wants_partners) = (unchanged.as_ref()?, self.held.contains_key(&at));
            Some(Member {
                binary: &binary.id,
                name: &job.path,
                footprint,
                isolation: &job.policy.isolation,
                wants_partners,
            })
        };
        let members: Vec<_> = self.footprints.iter().filter_map(|(at, footprint)| member((*at, footprint))).collect();
        self.footprints.keys().copied().zip(choice::choose(&members, self.work))
    }

    /// Runs the pairs, and reports all held results. Returns whether the run goes on.
    pub(super) fn run(mut self, mut tell: impl FnMut(RunEvent) -> Result<(), Error>) -> Result<ControlFlow<()>, Error> {
        let (mut tests, mut places) = (Vec::new(), Vec::new());
        for (at, Chosen { partners, left_out }) in Vec::from_iter(self.choose()) {
            if !partners.is_empty() {
                let mut test = self.plan.tests[at].clone();
                places.push((at, Partners { undecided: partners.len() as u64, ..left_out }));
                test.unchanged.iter_mut().for_each(|job| job.partners.clone_from(&partners));
                tests.push(test);
            } else if let Some(mut run) = self.held.remove(&at) {
                count(&mut run, left_out);
                tell(RunEvent::Ended(self.first + at, run))?;
            }
        }
        let mut has_failed = false;
        let mut hear = |event| match event {
            RunEvent::Ended(nth, beside) if let Some(alone) = self.held.remove(&places[nth].0) => {
                let run = merged(alone, *beside, places[nth].1);
                has_failed |= !run.status().is_success();
                tell(RunEvent::Ended(self.first + places[nth].0, run))
            }
            _ => tell(RunEvent::Quiet),
        };
        if !tests.is_empty() {
            pool::run(&self.plan.with(&tests), &mut hear)?;
        }
        let stops = self.plan.interrupt.wish() != Wish::GoOn || has_failed && self.plan.on_failure == OnFailure::Stop;
        self.release(tell).map(|()| if stops { ControlFlow::Break(()) } else { ControlFlow::Continue(()) })
    }

    /// Reports the held results as they are, because the run ends.
    pub(super) fn release(self, mut tell: impl FnMut(RunEvent) -> Result<(), Error>) -> Result<(), Error> {
        self.held.into_iter().try_for_each(|(at, run)| tell(RunEvent::Ended(self.first + at, run)))
    }
}

fn count(run: &mut TestRun, partners: Partners) {
    if let Some(finished) = run.story.finished.as_mut().filter(|_| partners != Partners::default()) {
        add_partners(finished, partners);
    }
}

/// The result of a test that has passed `alone`, and has then run `beside` its partners. `planned` counts all of those as undecided.
fn merged(mut alone: Box<TestRun>, mut beside: TestRun, planned: Partners) -> Box<TestRun> {
    alone.elapsed += beside.elapsed;
    alone
        .story
        .accepted
        .extend(beside.story.accepted.iter().filter(|(_, is_found)| **is_found).map(|(name, _)| (name.clone(), true)));
    if matches!(beside.status(), Status::Risk(_) | Status::Failed) {
        let (story, found) = (&mut alone.story, &mut beside.story);
        (story.findings, story.causes, story.risks) =
            (mem::take(&mut found.findings), mem::take(&mut found.causes), mem::take(&mut found.risks));
        (story.finished, alone.end, alone.output) = (found.finished.take(), beside.end, beside.output);
    } else {
        let Partners { tried, undecided, .. } = beside.story.partners.unwrap_or(planned);
        count(&mut alone, Partners { tried, undecided, ..planned });
    }
    alone
}
