//! Each strategy has random numbers of its own.

use crate::{
    driver::budget::Budget,
    execution::Execution,
    search::strategies::{Sampler, shared::Strategy},
};
use delay_sim::wire::{Candidate, Deviation, Label, Relevance, Schedule, Settings, Stream};

fn candidate(place: u32) -> Candidate {
    let label = Label { operation: place, function: 0 };
    let deviation = Deviation { process: "task 1".to_owned(), label, nth: 1, alternative: 1 };
    Candidate {
        place: place.into(),
        weight: 8,
        steps: 100,
        after: 0,
        is_choice: false,
        relevance: Relevance::Baseline,
        step: place,
        deviation,
    }
}

/// A sweep and some samples, after the bounded strategy has had so many schedules.
fn drawn_after(schedules: u64) -> Vec<Schedule> {
    let mut sampler = Sampler::new(Settings::new(Vec::new(), Vec::new()), &Budget::default());
    let first = sampler.next_schedule();
    sampler.learn(&first, &Execution { candidates: (0..40).map(candidate).collect(), ..Execution::default() });
    sampler.hurry();
    let Sampler { shared, sweeps, stratified, .. } = &mut sampler;
    shared.coverage.schedules += schedules;
    shared.bounded_schedules += schedules;
    let mut drawn = vec![sweeps.next(shared).unwrap()];
    drawn.extend((0..10).filter_map(|_| stratified.next(shared)));
    drawn
}

#[test]
fn the_turns_of_one_strategy_do_not_redraw_another() {
    assert_eq!(drawn_after(0), drawn_after(5));
}

#[test]
fn both_the_seed_and_the_name_matter() {
    let first = |seed, name| Stream::new(seed, name).draw();
    assert_ne!(first(0, "guided"), first(1, "guided"));
    assert_ne!(first(0, "guided"), first(0, "sweeps"));
}
