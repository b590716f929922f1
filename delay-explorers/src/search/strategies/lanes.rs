//! Samples on every core. Each further *lane* runs the strategies that sample, with another seed, for as long as the first does.
//!
//! A lane is a thread, or a copy of the process where executions would meet in statics.
//!
//! Invariant: the failure of a further lane counts only if it shows again in the first.

use super::{
    Ended, Judgement, Resources, Samplers, end_search, sampling,
    scheduler::{Scheduler, shares_statics},
    shared::{Grain, Shared},
};
use crate::search::{
    budget::Budget,
    context::finding,
    execution::run::{Ran, run as execute},
};
use delay_core::live::{Options, Status, native::platform::Fork, traced};
use delay_formats::{
    coverage::Conditions,
    hash::Fingerprint,
    settings::{Settings, splits::Splits},
    verdict::{DeadEnd, Deviation, Forever},
};
use serde::{Deserialize, Serialize};
use std::{
    cell::Cell,
    sync::{
        atomic::{AtomicU64, Ordering::Relaxed},
        mpsc,
    },
    thread,
    time::Duration,
};

/// For so long the first lane goes on whatever the others find, so that an easy bug has the same report in every run.
const HEAD_START: Duration = Duration::from_secs(1);

/// How long the copies of the process are given to answer.
const GRACE: Duration = Duration::from_secs(1);

/// How many further lanes there are.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Lanes {
    /// Each is a thread.
    Threads(u32),
    /// Each is a process, as far as there is memory.
    Processes(u32),
}

/// What a further lane has come to.
#[derive(Debug, Default, Serialize, Deserialize)]
struct Answer {
    samples: u64,
    /// A lane that is a process has told them only to its own copy of the body.
    conditions: Conditions,
    failure: Option<Failure>,
}

/// A failing execution.
#[derive(Debug, Serialize, Deserialize)]
struct Failure {
    /// The options in which the lane's strategy may differ from the search.
    splits: Vec<u32>,
    reads_clock: bool,
    premises_are_given: bool,
    /// The sample was free to exceed `max_delays`, so its failure does not end the other lanes.
    exceeds_bound: bool,
    deviations: Vec<Deviation>,
    dead_end: Option<DeadEnd>,
}

/// The further lanes of a search. It has none if the exhaustive search uses the cores, or if its result must not depend on them.
pub(super) fn count<'s, 'b: 's>(shared: &mut Shared<'s, 'b>) -> Option<Lanes> {
    let Settings { jobs, deterministic, limits, .. } = shared.settings;
    if jobs <= 1
        || shared.lead.is_some()
        || deterministic
        || limits.states.is_some()
        || shared.facts.samplers == Samplers::None && (!shared.facts.is_endless || sampling(shared, &[]).is_empty())
    {
        return None;
    }
    if Grain::ALL.into_iter().any(|grain| shares_statics(&shared.program_of(grain))) {
        return Some(Lanes::Processes(jobs - 1));
    }
    shared.facts.is_endless.then_some(Lanes::Threads(jobs - 1))
}

/// Runs the `first` lane here, and the others beside it. Setting `end` ends the budget of all.
pub(super) fn run<'s, 'b>(
    lanes: Lanes,
    shared: &mut Shared<'s, 'b>,
    end: &AtomicU64,
    resources: &Resources<'_>,
    first: impl FnOnce(&mut Shared<'s, 'b>) -> Box<Ended>,
) -> Box<Ended> {
    let resources = Resources { splitter: shared.splitter.clone(), samples: 0, ..resources.clone() };
    let (program, explorer, settings) = (shared.program, shared.explorer.clone(), shared.settings);
    let (facts, lacked, budget, tips) = (shared.facts, shared.lacked, shared.budget, shared.tips.clone());
    let further = |number: u32, budget: &Budget<'_>| {
        let seed = Fingerprint::default().with(settings.seed).with(number.into()).short();
        let exceeds_bound = Cell::new(false);
        let judge = |ended| {
            exceeds_bound.set(true);
            end_search(ended)
        };
        let mut own = Shared::new(program, &explorer, &Settings { seed, ..settings }, facts, &resources);
        (own.budget, own.lacked, own.is_further_lane) = (budget.silent(), lacked, true);
        own.judge = &judge;
        own.tips.clone_from(&tips);
        let Ended { outcome, options } = *Scheduler::new(sampling(&own, &resources.others), &resources).run(&mut own);
        let failure = outcome.stop.finding().map(|finding| Failure {
            splits: options.splits.to_words(),
            premises_are_given: options.premises_are_given,
            reads_clock: options.premises.reads_clock,
            exceeds_bound: exceeds_bound.get(),
            deviations: finding.deviations.clone(),
            dead_end: if let Some(Forever::DeadEnd(at)) = finding.violation.forever() { Some(at) } else { None },
        });
        Answer { samples: own.coverage.probed, conditions: program.body.conditions(), failure }
    };
    let (ended, answers) = side_by_side(lanes, &budget, end, &further, || first(shared));
    end.store(u64::MAX, Relaxed);
    shared.coverage.probed += answers.iter().map(|answer| answer.samples).sum::<u64>();
    for answer in &answers {
        program.body.note_conditions(&answer.conditions);
    }
    let failures = answers.into_iter().filter_map(|answer| answer.failure).filter(|_| ended.outcome.stop.is_open());
    failures.into_iter().find_map(|failure| confirm(failure, shared)).unwrap_or(ended)
}

/// Repeats the failure of a further lane in the first. Returns the end of the search, if the failure ends it.
fn confirm(failure: Failure, shared: &mut Shared<'_, '_>) -> Option<Box<Ended>> {
    let Failure { splits, premises_are_given, reads_clock, exceeds_bound, deviations, dead_end } = failure;
    let mut program = shared.program_of(Grain::Coarse);
    program.options = Options { splits: Splits::from_words(&splits)?, premises_are_given, ..program.options };
    program.options.premises.reads_clock = reads_clock;
    let mut live = program.live();
    live.watch(dead_end.map(Forever::DeadEnd));
    let ran = execute(&mut live, &shared.explorer, &deviations, None, &mut shared.budget.unlimited().meter());
    let ended = (ran == Ran::Through(Status::Violated))
        .then(|| shared.found(&program, finding(&live, deviations), &mut live))?;
    drop(live);
    if !exceeds_bound {
        return Some(ended);
    }
    if let Judgement::EndSearch(ended) = shared.judge(*ended) { Some(ended) } else { None }
}

#[expect(clippy::disallowed_methods, reason = "the lanes are joined here")]
fn side_by_side<T>(
    lanes: Lanes,
    budget: &Budget<'_>,
    end: &AtomicU64,
    further: &(dyn Fn(u32, &Budget<'_>) -> Answer + Sync),
    first: impl FnOnce() -> T,
) -> (T, Vec<Answer>) {
    let (listener, earliest) = (traced::listener(), (budget.elapsed() + HEAD_START).as_nanos() as u64);
    let lane = |number: u32, budget: &Budget<'_>| traced::silenced(listener.clone(), || further(number, budget));
    let stop = || end.store(0, Relaxed);
    let (threads, (copies, room)) = match lanes {
        Lanes::Threads(count) => (count, (0, *budget.room())),
        Lanes::Processes(count) => (0, budget.room().for_copies(count)),
    };
    let encoded = |number| postcard::to_allocvec(&lane(number, &budget.within(room))).unwrap_or_default();
    #[expect(unsafe_code, reason = "its argument is beside it")]
    // SAFETY: a lane builds its own executions, and the threads of this search start only below. That the program shares no
    // unprotected memory with other threads of the process is an assumption, which `docs/limits.md` states.
    let fork = |number| unsafe { Fork::start(&|| encoded(number), &stop) };
    let forks: Vec<Fork> = (0..copies).filter_map(fork).collect();
    let (sender, answers) = mpsc::channel();
    let tell = |answer: Answer| {
        end.fetch_min(
            if answer.failure.as_ref().is_some_and(|it| !it.exceeds_bound) { earliest } else { u64::MAX },
            Relaxed,
        );
        _ = sender.send(answer);
    };
    let (ended, mut all) = thread::scope(|scope| {
        let (lane, tell, budget) = (&lane, &tell, budget);
        for number in 0..threads {
            scope.spawn(move || tell(lane(number, budget)));
        }
        for fork in &forks {
            scope.spawn(move || tell(postcard::from_bytes(&fork.answer()).unwrap_or_default()));
        }
        let ended = first();
        stop();
        forks.iter().for_each(Fork::stop);
        let all: Vec<Answer> = forks.iter().map_while(|_| answers.recv_timeout(GRACE).ok()).collect();
        forks.iter().for_each(Fork::give_up);
        (ended, all)
    });
    all.extend(answers.try_iter());
    (ended, all)
}

#[cfg(test)]
mod tests {
    use super::*;
    use delay_formats::settings::Limits;
    use std::sync::atomic::AtomicBool;

    #[test]
    fn each_lane_has_its_own_number_and_ends_with_the_first() {
        let (end, interrupted) = (AtomicU64::new(u64::MAX), AtomicBool::new(false));
        let further = |number: u32, budget: &Budget<'_>| {
            while !budget.is_spent() {
                thread::yield_now();
            }
            Answer { samples: number.into(), ..Answer::default() }
        };
        let budget = Budget::start(Limits::default(), &interrupted, &|_, _| ()).ending_at(&end);
        let ((), answers) = side_by_side(Lanes::Threads(2), &budget, &end, &further, || ());
        assert!(matches!(&answers[..], [one, other] if one.samples != other.samples), "{answers:?}");
    }
}
