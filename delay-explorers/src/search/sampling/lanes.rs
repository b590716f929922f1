//! Samples on every core. Each further *lane* takes the same kind of samples with another seed, for as long as the first does.
//!
//! A lane is a thread, or a copy of the process where executions would meet in statics.
//!
//! Invariant: the failure of a further lane counts only if it shows again in the first.

use crate::{
    any::AnyExplorer,
    search::{
        Program,
        budget::Budget,
        execution::run::{Ran, run},
        finding,
        mix::Learnt,
    },
};
use delay_core::live::{Status, native::platform::Fork, traced};
use delay_formats::{
    coverage::Coverage,
    hash::Fingerprint,
    settings::Settings,
    verdict::{DeadEnd, Deviation, Finding, Forever, Goal},
};
use std::{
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
pub enum Lanes {
    /// Each is a thread.
    Threads(u32),
    /// Each is a process, as far as there is memory.
    Processes(u32),
}

/// Takes samples, and counts them in the coverage.
type Work<'w> = &'w (dyn Fn(&Settings, &Budget<'_>, &mut Coverage) -> Learnt + Sync);

/// What a further lane has come to.
#[derive(PartialEq, Eq, Debug, Default)]
struct Answer {
    samples: u64,
    failure: Option<(Vec<Deviation>, Option<DeadEnd>)>,
}

/// Does the work in all lanes.
pub fn sample(
    lanes: Lanes,
    program: Program<'_>,
    explorer: &AnyExplorer,
    settings: &Settings,
    budget: &Budget<'_>,
    coverage: &mut Coverage,
    work: Work<'_>,
) -> Learnt {
    let (learnt, answers) = side_by_side(lanes, settings, budget, coverage, work);
    coverage.probed += answers.iter().map(|answer| answer.samples).sum::<u64>();
    let mut failures = answers.into_iter().filter_map(|answer| answer.failure).peekable();
    if matches!(learnt, Learnt::Found(_)) || failures.peek().is_none() {
        return learnt;
    }
    let confirm = |(deviations, dead_end): (Vec<Deviation>, Option<DeadEnd>)| {
        let mut live = program.live();
        live.watch(dead_end.map(Forever::DeadEnd));
        let ran = run(&mut live, explorer, &deviations, None, &mut budget.unlimited().meter());
        (ran == Ran::Through(Status::Violated)).then(|| finding(&live, deviations))
    };
    failures.find_map(confirm).map_or_else(|| work(settings, budget, coverage), Learnt::Found)
}

#[expect(clippy::disallowed_methods, reason = "the lanes are joined here")]
fn side_by_side(
    lanes: Lanes,
    settings: &Settings,
    budget: &Budget<'_>,
    coverage: &mut Coverage,
    work: Work<'_>,
) -> (Learnt, Vec<Answer>) {
    let (end, before, listener) = (AtomicU64::new(u64::MAX), coverage.clone(), traced::listener());
    let (budget, earliest) = (budget.ending_at(&end), (budget.elapsed() + HEAD_START).as_nanos() as u64);
    let lane = |number: u32, budget: &Budget<'_>| {
        let (seed, mut coverage) =
            (Fingerprint::default().with(settings.seed).with(number.into()).short(), before.clone());
        let learnt = traced::silenced(listener.clone(), || {
            work(&Settings { seed, ..*settings }, &budget.silent(), &mut coverage)
        });
        Answer::of(coverage.probed - before.probed, learnt)
    };
    let stop = || end.store(0, Relaxed);
    let (threads, (copies, room)) = match lanes {
        Lanes::Threads(count) => (count, (0, *budget.room())),
        Lanes::Processes(count) => (0, budget.room().for_copies(count)),
    };
    let forks: Vec<Fork> =
        (0..copies).filter_map(|number| Fork::start(&|| lane(number, &budget.within(room)).encode(), &stop)).collect();
    let (sender, answers) = mpsc::channel();
    let tell = |answer: Answer| {
        end.fetch_min(if answer.failure.is_some() { earliest } else { u64::MAX }, Relaxed);
        _ = sender.send(answer);
    };
    let (learnt, mut all) = thread::scope(|scope| {
        let (lane, tell, budget) = (&lane, &tell, &budget);
        for number in 0..threads {
            scope.spawn(move || tell(lane(number, budget)));
        }
        for fork in &forks {
            scope.spawn(move || tell(Answer::decode(&fork.answer()).unwrap_or_default()));
        }
        let learnt = work(settings, budget, coverage);
        stop();
        forks.iter().for_each(Fork::stop);
        let all: Vec<Answer> = forks.iter().map_while(|_| answers.recv_timeout(GRACE).ok()).collect();
        forks.iter().for_each(Fork::give_up);
        (learnt, all)
    });
    all.extend(answers.try_iter());
    (learnt, all)
}

impl Answer {
    fn of(samples: u64, learnt: Learnt) -> Self {
        let Learnt::Found(Finding { deviations, violation, .. }) = learnt else {
            return Self { samples, failure: None };
        };
        let dead_end = if let Some(Forever::DeadEnd(at)) = violation.forever() { Some(at) } else { None };
        Self { samples, failure: Some((deviations, dead_end)) }
    }

    /// Its numbers in a row. The goal is 0 for none, 1 for the body, and a monitor's number from 2.
    fn encode(&self) -> Vec<u8> {
        let mut words = Vec::new();
        if let Some((deviations, dead_end)) = &self.failure {
            words.extend(match *dead_end {
                None => [0, 0],
                Some(DeadEnd { step, goal: Goal::Body }) => [step, 1],
                Some(DeadEnd { step, goal: Goal::Monitor(number) }) => [step, number + 2],
            });
            words.extend(deviations.iter().flat_map(|deviation| [deviation.step, deviation.delays]));
        }
        self.samples.to_ne_bytes().into_iter().chain(words.into_iter().flat_map(u32::to_ne_bytes)).collect()
    }

    fn decode(bytes: &[u8]) -> Option<Self> {
        let (samples, rest) = bytes.split_first_chunk()?;
        let mut pairs = rest.as_chunks().0.as_chunks::<2>().0.iter().map(|pair| pair.map(u32::from_ne_bytes));
        let failure = pairs.next().map(|[step, goal]| {
            let dead_end =
                (goal > 0).then(|| DeadEnd { step, goal: goal.checked_sub(2).map_or(Goal::Body, Goal::Monitor) });
            (pairs.map(|[step, delays]| Deviation { step, delays }).collect(), dead_end)
        });
        Some(Self { samples: u64::from_ne_bytes(*samples), failure })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use delay_formats::settings::Limits;
    use std::sync::atomic::AtomicBool;

    #[test]
    fn an_answer_comes_through_whole() {
        let ends =
            [None, Some(Goal::Body), Some(Goal::Monitor(0))].map(|goal| goal.map(|goal| DeadEnd { step: 9, goal }));
        let failures = ends.map(|end| Some((vec![Deviation { step: 4, delays: 2 }], end)));
        for failure in failures.into_iter().chain([None, Some((Vec::new(), None))]) {
            let answer = Answer { samples: 1 << 40, failure };
            assert_eq!(Answer::decode(&answer.encode()), Some(answer));
        }
        assert_eq!(Answer::decode(&[]), None);
    }

    #[test]
    fn each_lane_has_its_own_seed_and_ends_with_the_first() {
        let (first, interrupted) = (Settings::default(), AtomicBool::new(false));
        let work = |settings: &Settings, budget: &Budget<'_>, coverage: &mut Coverage| {
            while settings.seed != first.seed && !budget.is_spent() {
                thread::yield_now();
            }
            coverage.probed += settings.seed;
            Learnt::Spent
        };
        let budget = Budget::start(Limits::default(), &interrupted, &|_, _| ());
        let (_, answers) = side_by_side(Lanes::Threads(2), &first, &budget, &mut Coverage::new(&first), &work);
        assert!(matches!(&answers[..], [one, other] if one.samples != other.samples), "{answers:?}");
    }
}
