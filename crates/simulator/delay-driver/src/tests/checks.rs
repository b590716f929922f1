//! A check that was asked for and not done leaves the test open, and one with nothing to apply to gets a note.

use super::fake::{Fake, settings, statement};
use crate::{
    driver::{Driver, budget::Budget},
    phases::explore,
    result::statement::Statement,
    risk::Risk,
    survey::Survey,
};
use delay_sim::wire::Fact;
use std::time::Duration;

const CLUSTER: [Fact; 3] = [Fact::HasNodes, Fact::AllowedFaults, Fact::UsesNetwork];

fn with_facts(facts: &[&[Fact]]) -> Fake {
    Fake { facts: facts.concat(), ..Fake::new(3) }
}

fn few_samples() -> Budget {
    Budget { samples: Some(30), ..Budget::default() }
}

#[test]
fn a_cluster_is_open_without_its_incidents() {
    let beside = |fact| Fake { outside_work: 1, ..with_facts(&[&CLUSTER, &[Fact::HasChildren, fact]]) };
    for fact in [Fact::HasLastingChild, Fact::UsesServer] {
        let (statement, _) = statement(beside(fact), few_samples());
        assert!(statement.doubts[0].starts_with("no random incident ran"), "{statement:?}");
    }
    let (after_a_child, _) = statement(beside(Fact::HasOrders), few_samples());
    assert!(after_a_child.summary().to_string().starts_with("30 incidents"), "{after_a_child:?}");
    assert_eq!(after_a_child.doubts, [""; 0]);
}

#[test]
fn a_cluster_is_open_if_the_time_ends_before_twenty_incidents() {
    for (milliseconds, is_open) in [(1_000, false), (2_000, true)] {
        let fake = Fake { cost: Duration::from_millis(milliseconds), ..with_facts(&[&CLUSTER]) };
        let (statement, _) = statement(fake, Budget::default());
        assert_eq!(
            statement.doubts.iter().any(|it| it.starts_with("the time ran out after")),
            is_open,
            "{statement:?}"
        );
    }
}

#[test]
fn nodes_without_faults_and_children_get_a_note() {
    for (fact, note) in [(Fact::HasNodes, "no random faults"), (Fact::HasChildren, "were not explored")] {
        let (statement, _) = statement(with_facts(&[&[fact]]), few_samples());
        let summary = statement.summary().to_string();
        assert!(summary.contains(note) && statement.doubts.is_empty(), "{statement:?}");
        assert_eq!(summary.contains("no other order"), fact == Fact::HasNodes, "{summary}");
    }
}

#[test]
fn the_checks_of_memory_count_only_if_executions_have_reported_accesses() {
    for (fact, obstacle, cause) in [
        (Fact::HasOrders, None, "no plain access has reached the checks"),
        (Fact::HasOtherAllocator, None, "an allocator of its own"),
        (Fact::RunsAssembly, None, "in assembly"),
        (Fact::HasOrders, Some("rust-lld is missing"), "rust-lld is missing"),
    ] {
        let mut driver = Driver::new(with_facts(&[&[fact]]), few_samples());
        let switches = Risk::switches(Risk::MEMORY).into_iter().filter(|_| obstacle.is_none());
        let requested = switches.fold(settings(), |settings, switch| settings.with(switch));
        let mut survey = Survey::begin(&mut driver, requested, [].into()).unwrap();
        explore(&mut driver, &mut survey).unwrap();
        survey.memory_obstacle = obstacle.map(str::to_owned);
        let statement = Statement::new(&survey, &driver, None);
        assert!(statement.doubts.iter().any(|doubt| doubt.contains(cause)), "{statement:?}");
    }
}
