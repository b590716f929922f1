//! Samples on every core. Each further *lane* runs the strategies that sample, with another seed, for as long as the first does.
//!
//! A lane is a thread, or a copy of the process where executions would meet in statics.
//!
//! A further lane ends at its first failure. The first lane repeats that failure between two turns, and goes on unless the failure
//! ends the search. A failure that does not repeat is named in the result.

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
    verdict::{Conclusion, Deviation, Forever},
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
    /// The sample was free to exceed `max_delays`, so the harness has to judge its failure.
    exceeds_bound: bool,
    deviations: Vec<Deviation>,
    forever: Option<Forever>,
    title: String,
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

/// Runs the `first` lane here, and the others beside it.
pub(super) fn run<'s, 'b>(
    lanes: Lanes,
    shared: &mut Shared<'s, 'b>,
    resources: &Resources<'_>,
    first: &mut Scheduler<'s, 'b>,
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
        let Ended { outcome, options } =
            *Scheduler::new(sampling(&own, &resources.others), &resources).run(&mut own, &mut |_| Ok(()));
        let failure = outcome.stop.finding().map(|finding| Failure {
            splits: options.splits.to_words(),
            premises_are_given: options.premises_are_given,
            reads_clock: options.premises.reads_clock,
            exceeds_bound: exceeds_bound.get(),
            deviations: finding.deviations.clone(),
            forever: finding.violation.forever(),
            title: finding.violation.title(),
        });
        Answer { samples: own.coverage.probed, conditions: program.body.conditions(), failure }
    };
    let earliest = budget.elapsed() + HEAD_START;
    let (mut ended, answers) = side_by_side(lanes, &budget, &further, |next_answer| {
        first.run(shared, &mut |shared| {
            let answer = (budget.elapsed() >= earliest).then(&mut *next_answer).flatten();
            answer.and_then(|answer| count_answer(answer, shared)).map_or(Ok(()), |failure| confirm(failure, shared))
        })
    });
    for answer in answers {
        let failure = count_answer(answer, shared);
        let has_no_result = ended.outcome.stop.is_open() || matches!(ended.outcome.stop, Conclusion::Refuted(_));
        if let Some(Err(found)) = failure.filter(|_| has_no_result).map(|failure| confirm(failure, shared)) {
            ended = found;
        }
    }
    ended
}

/// Adds the samples and conditions from another core's `answer` to the totals of the search. Returns that core's failure, if any.
fn count_answer(answer: Answer, shared: &mut Shared<'_, '_>) -> Option<Failure> {
    shared.coverage.probed += answer.samples;
    shared.program.body.note_conditions(&answer.conditions);
    answer.failure
}

/// Repeats the failure of a further lane in the first. Returns an error if the failure ends the search.
fn confirm(failure: Failure, shared: &mut Shared<'_, '_>) -> Result<(), Box<Ended>> {
    let Some(ended) = repeat(&failure, shared) else {
        shared.unconfirmed.push(failure.title);
        return Ok(());
    };
    let judgement = if failure.exceeds_bound { shared.judge(*ended) } else { Judgement::EndSearch(ended) };
    if let Judgement::EndSearch(ended) = judgement { Err(ended) } else { Ok(()) }
}

fn repeat(failure: &Failure, shared: &mut Shared<'_, '_>) -> Option<Box<Ended>> {
    let Failure { premises_are_given, reads_clock, forever, .. } = *failure;
    let mut program = shared.program_of(Grain::Coarse);
    program.options = Options { splits: Splits::from_words(&failure.splits)?, premises_are_given, ..program.options };
    program.options.premises.reads_clock = reads_clock;
    let mut live = program.live();
    live.watch(forever);
    let ran = execute(&mut live, &shared.explorer, &failure.deviations, None, &mut shared.budget.unlimited().meter());
    (ran == Ran::Through(Status::Violated))
        .then(|| shared.found(&program, finding(&live, failure.deviations.clone()), &mut live))
}

/// Runs the `further` lanes until `first` returns. `first` can poll for their answers, and the remaining answers are returned.
#[expect(clippy::disallowed_methods, reason = "the lanes are joined here")]
fn side_by_side<T>(
    lanes: Lanes,
    budget: &Budget<'_>,
    further: &(dyn Fn(u32, &Budget<'_>) -> Answer + Sync),
    first: impl FnOnce(&mut dyn FnMut() -> Option<Answer>) -> T,
) -> (T, Vec<Answer>) {
    let (listener, end) = (traced::listener(), &AtomicU64::new(u64::MAX));
    let budget = &budget.ending_at(end);
    let lane = |number: u32, budget: &Budget<'_>| traced::silenced(listener.clone(), || further(number, budget));
    let stop = || end.store(0, Relaxed);
    let (threads, (copies, room)) = match lanes {
        Lanes::Threads(count) => (count, (0, *budget.room())),
        Lanes::Processes(count) => (0, budget.room().for_copies(count)),
    };
    let encoded = |number| postcard::to_vec(&lane(number, &budget.within(room))).unwrap_or_default();
    #[expect(unsafe_code, reason = "its argument is beside it")]
    // SAFETY: a lane builds its own executions, and the threads of this search start only below. That the program shares no
    // unprotected memory with other threads of the process is an assumption, which `docs/limits.md` states.
    let fork = |number| unsafe { Fork::start(&|| encoded(number), &stop) };
    let forks: Vec<Fork> = (0..copies).filter_map(fork).collect();
    let (sender, answers) = mpsc::channel();
    let tell = |answer: Answer| _ = sender.send(answer);
    let (ended, mut all) = thread::scope(|scope| {
        let (lane, tell, budget) = (&lane, &tell, budget);
        for number in 0..threads {
            scope.spawn(move || tell(lane(number, budget)));
        }
        for fork in &forks {
            scope.spawn(move || tell(postcard::from_bytes(&fork.answer()).unwrap_or_default()));
        }
        let mut taken = 0;
        let ended = first(&mut || answers.try_recv().ok().inspect(|_| taken += 1));
        stop();
        forks.iter().for_each(Fork::stop);
        let all: Vec<Answer> = forks.iter().skip(taken).map_while(|_| answers.recv_timeout(GRACE).ok()).collect();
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
        let interrupted = AtomicBool::new(false);
        let further = |number: u32, budget: &Budget<'_>| {
            while !budget.is_spent() {
                thread::yield_now();
            }
            Answer { samples: number.into(), ..Answer::default() }
        };
        let budget = Budget::start(Limits::default(), &interrupted, &|_, _| ());
        let ((), answers) = side_by_side(Lanes::Threads(2), &budget, &further, |_| ());
        assert!(matches!(&answers[..], [one, other] if one.samples != other.samples), "{answers:?}");
    }
}
