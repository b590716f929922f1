//! The portfolio: SES with the test's explorer, the *lead*, takes turns with other explorers and with samplers, the *arms*.
//!
//! Each round gives the lead four times as many states, so it ends on any program that SES can exhaust. Only its coverage is claimed.
//! An arm's turn is measured against the lead's, and shrinks if its last turn found few new states.
//!
//! Invariant: turns are counted in states and steps, and their results are read in a fixed order. The result therefore depends on
//! neither the machine nor the number of threads, unless the time runs out.

use crate::{
    any::AnyExplorer,
    search::{
        Outcome, Program,
        budget::Budget,
        deepen,
        execution::run::{adopt, run},
        exhaustive::round::locked,
        sampling::{
            baselines::Sampler,
            parallel,
            parallel::{Sample, Worker},
            ss,
        },
    },
};
use delay_core::name::Histories;
use delay_formats::{
    coverage::Coverage,
    hash::IdSet,
    settings::{Algorithm, Settings},
    verdict::{
        Conclusion::{self, Finished},
        Finding, Stop,
    },
};
use std::sync::{
    Mutex,
    atomic::{AtomicBool, Ordering},
};

const STATES_MIN: u64 = 4_096;
const GROWTH: u64 = 4;
/// The smallest part of a full turn that an arm gets.
const SHARE_MIN: f64 = 0.125;
/// About this many learned steps take as long as a live one.
const LEARNED_PER_LIVE: u64 = 16;
/// Stratified samples have up to this many delays.
const DELAYS_MAX: u64 = 8;
/// No sample is cut before this many steps, however short the turn.
const LENGTH_MIN: u32 = 4_096;
/// The novelty of a turn is judged by this many of its samples.
const ENDS_MAX: usize = 1 << 14;

/// Runs the portfolio. A finding deviates from `lead`, whichever arm made it.
pub fn search(
    program: Program<'_>,
    lead: &AnyExplorer,
    others: &[AnyExplorer],
    settings: &Settings,
    budget: &Budget<'_>,
) -> Outcome {
    let others = || others.iter();
    let samplers =
        [Algorithm::Ss, Algorithm::Random, Algorithm::Pct, Algorithm::Pos, Algorithm::Urw, Algorithm::Sparse];
    let mut arms: Vec<Arm<'_>> = samplers.map(|algorithm| Arm::new(algorithm, lead)).into();
    arms.extend(others().map(|other| Arm::new(Algorithm::Ss, other)));
    arms.extend(others().map(|other| Arm::new(Algorithm::Ses, other)));

    let alone = Settings { jobs: 1, ..settings.with_movers(false) };
    let mut round = Round { program, lead, settings: alone, budget, states: STATES_MIN.min(budget.states_max()) };
    let mut outcome = round.exhaust(lead, 1.0);
    let mut ends = IdSet::default();
    while matches!(outcome.stop, Finished(Stop::States | Stop::Memory)) {
        round.play(&mut arms, &outcome.coverage, settings.jobs);
        for arm in &mut arms {
            if arm.settle(&mut outcome, &mut ends) {
                return outcome;
            }
        }
        // The caller starts again with the splits that were missing, after as many states as in `deepen.rs`.
        let wants_splits = !outcome.coverage.totals.lacks.is_empty() && round.states >= program.options.patience / 8;
        if round.states == budget.states_max() || wants_splits || ends_all(&outcome.stop) {
            break;
        }
        if outcome.stop == Stop::Memory {
            if budget.room().stays_full() {
                break;
            }
            arms.retain(|arm| arm.algorithm != Algorithm::Ses);
            ends.clear();
            continue;
        }
        round.states = round.states.saturating_mul(GROWTH).min(budget.states_max());
        round.settings.plan.movers = settings.plan.movers && outcome.coverage.totals.beyond_learning == 0;
        let mut next = round.exhaust(lead, 1.0);
        if matches!(next.stop, Finished(Stop::Time | Stop::Interrupted))
            && next.coverage.states < outcome.coverage.states
        {
            next.coverage = outcome.coverage;
        } else if next.stop.is_open() {
            next.coverage.probed = outcome.coverage.probed;
        }
        outcome = next;
    }
    outcome
}

struct Arm<'a> {
    algorithm: Algorithm,
    explorer: &'a AnyExplorer,
    /// The part of a full turn that it gets next.
    share: f64,
    /// The number of its next sample.
    number: u64,
    /// The result of its last turn, and the states in which the samples ended.
    turn: Option<Outcome>,
    ends: Vec<u64>,
}

impl<'a> Arm<'a> {
    fn new(algorithm: Algorithm, explorer: &'a AnyExplorer) -> Self {
        Self { algorithm, explorer, share: 1.0, number: 0, turn: None, ends: Vec::new() }
    }

    /// Adds its last turn to the lead's outcome, and sets its next share. Returns true if the search is over.
    fn settle(&mut self, lead: &mut Outcome, ends: &mut IdSet<u64>) -> bool {
        let Some(Outcome { coverage, stop }) = self.turn.take() else { return false };
        let novelty = if self.algorithm == Algorithm::Ses {
            let rate = |of: &Coverage| of.states.max(1) as f64 / cost(of) as f64;
            rate(&coverage) / rate(&lead.coverage)
        } else {
            let samples = self.ends.len().max(1);
            self.ends.drain(..).filter(|end| ends.insert(*end)).count() as f64 / samples as f64
        };
        self.share = novelty.clamp(SHARE_MIN, 2.0);
        lead.coverage.probed += coverage.probed;
        lead.coverage.totals.lacks.extend(&coverage.totals.lacks);
        if self.algorithm == Algorithm::Ses && stop.finding().is_some() {
            lead.coverage = coverage;
        }
        if !ends_all(&stop) {
            return false;
        }
        lead.stop = stop;
        // If the time is up, a later arm may still have found something on another thread.
        !lead.stop.is_open()
    }
}

fn ends_all(stop: &Conclusion) -> bool {
    !stop.is_end() && !matches!(stop, Finished(Stop::States | Stop::Memory))
}

/// Estimates the work of an exhaustive search, in live steps.
fn cost(coverage: &Coverage) -> u64 {
    let steps = coverage.totals.steps;
    let live = coverage.totals.executions.saturating_mul(coverage.longest);
    live.saturating_add(steps / LEARNED_PER_LIVE).min(steps).max(1)
}

struct Round<'a, 'b> {
    program: Program<'b>,
    lead: &'a AnyExplorer,
    settings: Settings,
    budget: &'a Budget<'a>,
    /// The lead's quota.
    states: u64,
}

impl Round<'_, '_> {
    /// Gives each arm a turn. A full turn is a quarter of the lead's.
    fn play(&self, arms: &mut [Arm<'_>], lead: &Coverage, jobs: u32) {
        let beside = jobs.clamp(1, arms.len() as u32) - 1;
        let (waiting, is_over) = (Mutex::new(arms.iter_mut()), AtomicBool::new(false));
        let next = || if is_over.load(Ordering::Relaxed) { None } else { locked(&waiting).next() };
        let work = || {
            while let Some(arm) = next() {
                let part = arm.share / 4.0;
                let mut turn = match arm.algorithm {
                    Algorithm::Ses => self.exhaust(arm.explorer, part),
                    _ => self.sample(arm, scaled(cost(lead).max(self.states), part)),
                };
                if let Finished(Stop::Found(finding)) = turn.stop {
                    turn.stop = self.adopt(arm.explorer, finding).into();
                }
                is_over.fetch_or(ends_all(&turn.stop), Ordering::Relaxed);
                arm.turn = Some(turn);
            }
        };
        parallel::threads(beside, work, work);
    }

    fn exhaust(&self, explorer: &AnyExplorer, part: f64) -> Outcome {
        deepen::search(
            self.program,
            explorer,
            &self.settings,
            &self.budget.up_to(scaled(self.states, part)),
            &mut false,
        )
    }

    fn sample(&self, arm: &mut Arm<'_>, steps: u64) -> Outcome {
        let (mut program, settings) = (self.program, &self.settings);
        let length = u32::try_from(steps / DELAYS_MAX).unwrap_or(u32::MAX).max(LENGTH_MIN);
        program.options.max_steps = program.options.max_steps.min(length);
        let mut worker = Worker::new(program, settings, self.budget);
        let last = match Sampler::new(arm.algorithm, arm.explorer, settings, &mut worker) {
            Err(trial) => trial,
            Ok(sampler) => loop {
                // Fingerprints need histories, and a worker that has repeated a sample stops keeping them.
                worker.live.keep_histories(Histories::Kept);
                let (number, delays) = (arm.number, 1 + arm.number % DELAYS_MAX);
                let sample = match arm.algorithm {
                    Algorithm::Ss => {
                        ss::sample(&mut worker, arm.explorer, settings, &[ss::Start::default()], delays as u32, number)
                    }
                    _ => sampler.sample(&mut worker, number),
                };
                arm.number += 1;
                if matches!(sample, Sample::Taken) && arm.ends.len() < ENDS_MAX {
                    arm.ends.push(worker.live.fingerprint().short());
                }
                if !matches!(sample, Sample::Taken) || worker.coverage.transitions + worker.coverage.executions >= steps
                {
                    break sample;
                }
            },
        };
        worker.coverage.probed = worker.coverage.executions + worker.coverage.truncated;
        worker.outcome(last)
    }

    /// Rewrites an arm's finding as deviations from the lead.
    fn adopt(&self, finder: &AnyExplorer, finding: Finding) -> Stop {
        let mut live = self.program.live();
        live.watch(finding.violation.forever());
        run(&mut live, finder, &finding.deviations, None, &mut self.budget.unlimited().meter());
        adopt(&mut live, self.lead)
            .map_or_else(Stop::Nondeterministic, |deviations| Stop::Found(Finding { deviations, ..finding }))
    }
}

#[expect(clippy::cast_sign_loss, reason = "both factors are positive")]
fn scaled(count: u64, part: f64) -> u64 {
    (count as f64 * part).ceil() as u64
}
