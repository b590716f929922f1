//! Sampling over threads: sample numbers are handed out in order, and the first finding by number wins. A shard hands out its own.
//!
//! Invariant: which finding is reported depends on the numbers only, never on how many threads there are. Only a dead end is an exception,
//! because each thread decides by itself which samples it can afford to check.

use crate::search::{
    budget::{Budget, Meter, Progress, Spent},
    context::{Context, Program, finding, lack_of_splits},
    execution::{cursor::Unsound, run, run::Positions},
    liveness::detector::Detector,
    saved::Numbers,
};
use delay_core::{
    live::{Live, Status, traced},
    name::Histories,
};
use delay_formats::{
    coverage::Coverage,
    settings::Settings,
    verdict::{
        Conclusion::{self, Finished},
        Deviation, Divergence, Stop,
    },
};
use std::sync::{
    Mutex, MutexGuard, PoisonError,
    atomic::{AtomicU64, Ordering},
};

/// Samples whose last execution is repeated: the first few, then one of so many.
const REPEATED_FIRST: u64 = 4;
const REPEATED_EVERY: u64 = 256;

/// One thread's part of a sampling search.
pub(crate) struct Worker<'b, 'm> {
    pub(crate) live: Live<'b>,
    pub(crate) meter: Meter<'m>,
    pub(crate) coverage: Coverage,
    /// Of the last run. Kept for the room it has.
    pub(crate) positions: Positions,
    /// A random execution is cut after so many choices.
    pub(crate) length: u32,
}

impl<'b, 'm> Worker<'b, 'm> {
    /// One that has taken no sample yet.
    pub(crate) fn new(program: Program<'b>, settings: &Settings, budget: &Budget<'m>) -> Self {
        let mut live = program.live();
        live.keep_histories(Histories::IfNeeded);
        Self {
            live,
            meter: budget.meter(),
            coverage: Coverage::new(settings),
            positions: Positions::default(),
            length: u32::MAX,
        }
    }

    /// A sample is over and went well. Now and then its last execution is repeated, to see that the program is a function
    /// of its choices.
    pub(crate) fn taken(&mut self, number: u64) -> Sample {
        // Pitfall B.9: sampling meets a prefix again without knowing what it did before.
        if number < REPEATED_FIRST || number.is_multiple_of(REPEATED_EVERY) {
            return run::again(&mut self.live).map_or_else(Sample::Uncontrolled, |()| Sample::Taken);
        }
        Sample::Taken
    }

    /// Why the search stops after this sample, if it does.
    pub(crate) fn stop(&self, sample: Sample) -> Option<Conclusion> {
        Some(match sample {
            Sample::Taken if self.live.wants_splits(0) => lack_of_splits(&self.live),
            Sample::Taken => return None,
            Sample::Found(deviations) => finding(&self.live, deviations).into(),
            Sample::Diverged(step) => {
                let here = self.live.divergence_here("another choice, as before", "no further choice");
                Stop::Nondeterministic(Divergence { step: step as usize + 1, ..here }).into()
            }
            Sample::Uncontrolled(divergence) => Stop::Nondeterministic(divergence).into(),
            Sample::Unsound(Unsound(process)) => Stop::Unsound(self.live.label(process)).into(),
            Sample::Spent(spent) => spent.into(),
        })
    }

    /// Counts an execution.
    pub(crate) fn note(&mut self, status: Status, choices: u32) {
        let coverage = &mut self.coverage;
        match status {
            Status::Truncated | Status::Running => coverage.truncated += 1,
            _ => coverage.executions += 1,
        }
        let steps = self.live.world().steps();
        coverage.transitions += steps;
        coverage.longest = coverage.longest.max(steps);
        coverage.choices = coverage.choices.max(choices);
        coverage.met_choice |= choices > 0;
    }
}

/// How one sample went.
pub(crate) enum Sample {
    /// The sample was taken, and is counted.
    Taken,
    /// The last execution violated something.
    Found(Vec<Deviation>),
    /// A prefix did not do what it did before, at this step.
    Diverged(u32),
    /// An execution that was repeated did something else.
    Uncontrolled(Divergence),
    /// The budget ran out.
    Spent(Spent),
    /// The explorer is unsound.
    Unsound(Unsound),
}

/// Takes the samples with these numbers. Says why to stop, if the search has to.
pub(crate) fn sample(
    context: &Context<'_, '_>,
    numbers: Numbers,
    sampler: &(impl Fn(&mut Worker<'_, '_>, u64) -> Sample + Sync),
) -> (Coverage, Option<Conclusion>) {
    let Context { program, explorer, settings, ref budget } = *context;
    let next = AtomicU64::new(numbers.shard.first_from(numbers.from));
    // Samples from this number on are not needed.
    let end = AtomicU64::new(numbers.to);
    let (coverage, stops) = (Mutex::new(Coverage::new(settings)), Mutex::new(Vec::new()));
    let (taken, steps) = (AtomicU64::new(numbers.before.executions), AtomicU64::new(numbers.before.steps));
    let work = || {
        let (mut worker, mut detector) = (Worker::new(program, settings, budget), Detector::default());
        loop {
            let number = next.fetch_add(numbers.shard.of().into(), Ordering::Relaxed);
            if number >= end.load(Ordering::Relaxed) {
                break;
            }
            let (executions, all_steps) = (taken.fetch_add(1, Ordering::Relaxed), steps.load(Ordering::Relaxed));
            worker.meter.report(Progress { executions, steps: all_steps, ..numbers.before });
            let sample = sampler(&mut worker, number);
            steps.fetch_add(worker.live.world().steps(), Ordering::Relaxed);
            let is_checked = settings.plan.probes && matches!(sample, Sample::Taken);
            let dead_end = is_checked.then(|| detector.check_path(&mut worker.live, explorer, &mut worker.meter));
            let Some(stop) = dead_end.flatten().map(Conclusion::from).or_else(|| worker.stop(sample)) else { continue };
            let is_spent = matches!(stop, Finished(Stop::Time | Stop::Memory | Stop::Interrupted));
            end.fetch_min(if is_spent { 0 } else { number }, Ordering::Relaxed);
            // Findings come before running out, whatever their number.
            locked(&stops).push((if is_spent { u64::MAX } else { number }, stop));
        }
        worker.coverage.absorb(&worker.live.totals());
        locked(&coverage).merge(&worker.coverage);
    };
    let jobs = u64::from(settings.jobs.max(1)).min(numbers.to - numbers.from);
    threads(jobs.saturating_sub(1) as u32, work, work);
    // Pitfall B.17: not the worker that was first.
    let first = locked(&stops).drain(..).min_by_key(|(number, _)| *number);
    (coverage.into_inner().unwrap_or_else(PoisonError::into_inner), first.map(|(_, stop)| stop))
}

/// What the workers share. One that panics leaves it as it was between two of its changes.
pub(crate) fn locked<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Works here, and on so many threads beside.
#[expect(clippy::disallowed_methods, reason = "the one place that starts workers; they are joined here")]
pub(crate) fn threads(beside: u32, work: impl Fn() + Sync, work_here: impl FnOnce()) {
    std::thread::scope(|scope| {
        for _ in 0..beside {
            let listener = traced::listener();
            scope.spawn(|| traced::silenced(listener, &work));
        }
        work_here();
    });
}
