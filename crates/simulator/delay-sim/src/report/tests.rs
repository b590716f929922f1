//! What executions of scripted threads offer to the search, and tell a report.

use super::replies;
use crate::{
    devices::Devices,
    scheduler::tests::program::{
        Op::{self, Load, Park, Store},
        Outcome, X, Y, Z, run, schedule, start,
    },
    wire::{Fact, Facts, Kind, NEVER, Reply, Schedule, delay},
};
use std::collections::BTreeSet;

fn execute(schedule: Schedule, threads: &[&[Op]]) -> (Outcome, Vec<Reply>) {
    let mut scheduler = start(schedule);
    let mut devices = Devices::new(&scheduler.schedule, scheduler.limits);
    (run(&mut scheduler, threads), replies(&mut scheduler, &mut devices).collect())
}

#[test]
fn only_steps_that_race_are_offered_and_one_of_them_loses_an_update() {
    let threads: [&[Op]; 2] = [&[Store(Y), Load(Z), Load(X), Store(X)], &[Load(Z), Load(X), Store(X)]];
    for seed in 0..20 {
        let (mut steps, mut loses_update) = (BTreeSet::new(), false);
        for reply in execute(Schedule { seed, ..schedule("rr", &[]) }, &threads).1 {
            let Reply::Candidate(candidate) = reply else { continue };
            steps.insert(candidate.step);
            let next = Schedule { deviations: vec![candidate.deviation], ..schedule("rr", &[]) };
            loses_update |= execute(next, &threads).0.loads.values().all(Option::is_none);
        }
        assert_eq!((steps, loses_update), ([3, 4].into(), true), "seed {seed}");
    }
}

#[test]
fn the_branches_reach_every_outcome_of_one_delay() {
    let ops = [Load(X), Store(X), Load(Y), Store(Y)];
    for number in 0..4_usize.pow(4) {
        let program = [0, 2, 4, 6].map(|shift| ops[(number >> shift) % 4]);
        let threads = [&program[..2], &program[2..], &[Load(X), Store(Y)]];
        let steps = ["thread 1", "thread 2", "thread 3"]
            .into_iter()
            .flat_map(|name| [1, 2].map(|nth| (name, nth, delay::LONG)));
        let expected: BTreeSet<_> = steps.map(|step| execute(schedule("rr", &[step]), &threads).0.loads).collect();
        let (mut reached, mut seen, mut open) = (BTreeSet::new(), BTreeSet::new(), vec![Vec::new()]);
        while let Some(deviations) = open.pop() {
            let (outcome, replies) = execute(Schedule { deviations, ..schedule("rr", &[]) }, &threads);
            reached.insert(outcome.loads);
            let facts: Facts = replies
                .into_iter()
                .filter_map(|it| if let Reply::Fact(fact) = it { Some(fact) } else { None })
                .collect();
            let branches = facts.values(Fact::Branches);
            open.extend(
                branches.filter(|it| it.after == 0 && seen.insert(it.to_string())).map(|it| vec![it.deviation]),
            );
        }
        assert_eq!(reached, expected, "{threads:?}");
    }
}

#[test]
fn a_narrated_execution_is_the_same_and_says_who_waits_where() {
    let threads: [&[Op]; 2] = [&[Load(X), Park(Y, NEVER)], &[Store(X)]];
    let mut scheduler = start(schedule("rr", &[("thread 1", 1, delay::LONG)]));
    scheduler.limits.is_narrated = true;
    let mut devices = Devices::new(&scheduler.schedule, scheduler.limits);
    run(&mut scheduler, &threads);
    let narrated: Vec<_> = replies(&mut scheduler, &mut devices).collect();
    let events = narrated.iter().filter_map(|reply| if let Reply::Event(event) = reply { Some(event) } else { None });
    assert_eq!(
        events.map(|event| (&*event.process, event.kind, event.site.own)).collect::<Vec<_>>(),
        [
            ("thread 1", Kind::Deviation, 1),
            ("thread 2", Kind::Write, 1),
            ("thread 1", Kind::Read, 1),
            ("thread 1", Kind::Write, 2),
            ("thread 1", Kind::Waits, 2)
        ]
    );
    let totals = |schedule| execute(schedule, &threads).1.pop();
    assert_eq!(narrated.last(), totals(scheduler.schedule).as_ref());
    assert_ne!(narrated.last(), totals(schedule("rr", &[])).as_ref());
}
