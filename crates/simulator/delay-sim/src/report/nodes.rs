//! What a narrated execution (`wire/schedule.rs`) reports about its nodes: the timeline, and names for their tasks.

use crate::{
    devices::hosts::Hosts,
    scheduler::{Scheduler, programs},
    wire::{Act, Activity, Fact, Kind, Reply},
};
use std::collections::BTreeMap;

/// Renames the tasks of nodes in the `replies`. Returns the timeline if the execution has an incident, or nodes that use the network.
pub(super) fn tell_of_nodes(scheduler: &mut Scheduler, hosts: &Hosts, replies: &mut [Reply]) -> Vec<Activity> {
    let Some(timeline) = scheduler.timeline.take() else { return Vec::new() };
    rename_tasks(scheduler, hosts, replies);
    let talks = |it: &Activity| {
        matches!(it.act, Act::Send | Act::Failure) && (hosts.is_node(it.host) || hosts.is_node(it.peer))
    };
    if scheduler.is_incident || timeline.activities.iter().any(talks) {
        let names = (0..=hosts.nodes.len()).map(|host| hosts.name(host).to_owned());
        scheduler.facts.set(Fact::Hosts, &names.collect());
        return timeline.activities;
    }
    Vec::new()
}

/// `store/task 3` is the third task of the node `store`. The numbers go on after a restart.
fn rename_tasks(scheduler: &Scheduler, hosts: &Hosts, replies: &mut [Reply]) {
    let (mut names, mut counts) = (BTreeMap::new(), BTreeMap::new());
    for process in scheduler.processes.iter().filter(|it| hosts.is_started_node(it.host)) {
        let kind = programs::split_name(&process.name).1.split(' ').next().unwrap_or_default();
        let number = counts.entry((process.host, kind)).and_modify(|count| *count += 1).or_insert(1);
        names.insert(process.name.as_str(), format!("{}/{kind} {number}", hosts.name(process.host).escape_debug()));
    }
    for reply in replies {
        let Reply::Event(event) = reply else { continue };
        if let Some(name) = names.get(&*event.task) {
            event.task.clone_from(name);
        }
        if let Some(child) = names.get(&*event.text).filter(|_| event.kind == Kind::Spawns) {
            event.text.clone_from(child);
        } else if event.kind == Kind::Waits && !event.text.is_empty() {
            // The reason for a wait can name other tasks. In reverse order, `task t1.12` comes before `task t1.1`.
            let tasks = names.iter().rev().filter(|(old, _)| old.starts_with("task"));
            event.text = tasks.fold(event.text.clone(), |text, (old, new)| text.replace(old, new));
        }
    }
}
