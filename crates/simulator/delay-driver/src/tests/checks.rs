//! A check that was asked for and not done leaves the test open, and one with nothing to apply to gets a note.

use super::fake::{Fake, nodes_with_faults, settings, statement};
use crate::{
    driver::{Driver, budget::Budget},
    phases::explore,
    result::statement::Statement,
    risk::Risk,
    survey::Survey,
};
use delay_sim::wire::{Fact, Learned};
use std::time::Duration;

fn with_facts(values: Vec<Learned>) -> Fake {
    Fake { facts: Vec::new(), values, ..Fake::new(3) }
}

fn cluster(further: &[Learned]) -> Fake {
    with_facts([&nodes_with_faults(), further, &[Fact::UsesNetwork.into()]].concat())
}

fn few_samples() -> Budget {
    Budget { samples: Some(30), ..Budget::default() }
}

#[test]
fn a_cluster_is_open_without_its_incidents() {
    let beside = |fact: Fact| Fake { outside_work: 1, ..cluster(&[Fact::HasChildren.with(&Vec::new()), fact.into()]) };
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
        let fake = Fake { cost: Duration::from_millis(milliseconds), ..cluster(&[]) };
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
    let (nodes, children) = (Fact::HasNodes.with(&Vec::new()), Fact::HasChildren.with(&Vec::new()));
    for (fact, note) in [(&nodes, "no random faults"), (&children, "were not explored")] {
        let (statement, _) = statement(with_facts(vec![fact.clone()]), few_samples());
        let summary = statement.summary().to_string();
        assert!(summary.contains(note) && statement.doubts.is_empty(), "{statement:?}");
        assert_eq!(summary.contains("no other order"), *fact == nodes, "{summary}");
    }
}

#[test]
fn the_checks_of_memory_count_only_if_executions_have_reported_accesses() {
    for (fact, obstacle, cause) in [
        (Fact::HasOrders.into(), None, "no plain access has reached the checks"),
        (Fact::HasOtherAllocator.into(), None, "an allocator of its own"),
        (Fact::RunsAssembly.with(&"src/lib.rs:1".to_owned()), None, "in assembly"),
        (Fact::HasOrders.into(), Some("rust-lld is missing"), "rust-lld is missing"),
    ] {
        let mut driver = Driver::new(with_facts(vec![fact]), few_samples());
        let switches = Risk::switches(Risk::MEMORY).into_iter().filter(|_| obstacle.is_none());
        let requested = switches.fold(settings(), |settings, switch| settings.with(switch));
        let mut survey = Survey::begin(&mut driver, requested, [].into()).unwrap();
        explore(&mut driver, &mut survey).unwrap();
        survey.memory_obstacle = obstacle.map(str::to_owned);
        let statement = Statement::new(&survey, &driver, None);
        assert!(statement.doubts.iter().any(|doubt| doubt.contains(cause)), "{statement:?}");
    }
}
