//! Answers the requests that a test makes itself. `wire/control.rs` says what each means.

use super::{libraries::add_statement, script::follow_script, slice::Slice};
use crate::{
    devices::{fault_points::Before, hosts::NodeEnd},
    machine::frames,
    scheduler::{Wait, budgets::OutageLimits},
    server::start,
    turns::{Sim, crashes::Node, incident::Faults, nodes},
    wire::{Act, Control, End, Fact, Fault, Kind, parse_fault},
};

const OTHER_RELEASE: &str =
    "its delay-tokio or delay-testkit is from another release than cargo-delay; update them together";

#[unsafe(no_mangle)]
extern "C" fn delay_sim_control(request: Slice, text: Slice) -> bool {
    let (request, text) = (request.as_str(), text.as_str());
    Sim::enter().is_some_and(|mut sim| match request.parse() {
        Ok(request) => {
            let answer = sim.hear_test(request, text);
            // The test may have waited for a node to crash or settle, and relies on all that the node has done.
            sim.memory.acquire_all();
            answer
        }
        Err(_) => match request.parse() {
            Ok(hook) => super::libraries::hear_library(&mut sim, hook, text),
            Err(_) => sim.end(End::Unsupported, OTHER_RELEASE),
        },
    })
}

fn parse_limits(text: &str) -> Option<OutageLimits> {
    let [longest, latency] = <[&str; 2]>::from(text.split_once(' ')?).map(|it| it.parse().unwrap_or(u64::MAX));
    Some(OutageLimits { longest, latency })
}

impl Sim {
    fn hear_test(&mut self, request: Control, text: &str) -> bool {
        match (request, self.devices.hosts.named(text)) {
            (Control::IsExplored, _) => {}
            (Control::Faults, _) => {
                if let Ok((fault, most)) = parse_fault(text) {
                    self.scheduler.budgets.set(fault, most);
                }
                // A test with one thread has had nothing to log so far.
                self.scheduler.history.log.is_open |= self.scheduler.budgets.allows(Fault::IoError);
                nodes::give_hosts_to_servers(self);
            }
            (Control::NeedsCrash, _) => self.scheduler.budgets.set_default(Fault::Crash, 1),
            (Control::BeginWorkload, Some(host)) => Node { sim: self, host }.begin_workload(),
            (Control::HasCrashed, _) => return self.files.has_deferred_crash(),
            (Control::EndWorkload, Some(host)) => return Node { sim: self, host }.end_workload(),
            (Control::Explore, _) => end_set_up(self),
            (Control::ConditionHolds, _) => self.devices.conditions.note_condition(self.scheduler, text, true),
            (Control::ConditionIsFalse, _) => self.devices.conditions.note_condition(self.scheduler, text, false),
            (Control::WantsValues, _) => return self.scheduler.limits.log_level > 0,
            (Control::Observe, _) => _ = add_statement(self, Act::Observe, text),
            (Control::Call, _) => _ = add_statement(self, Act::Call, text),
            (Control::Undecided, _) => self.end(End::Unsupported, text),
            (Control::Settle, _) => return self.block(Wait::Idle, None),
            (Control::AddNode, _) => return add_node(self, text),
            (Control::ShareLoopback, _) => {
                self.devices.kernel.as_it_is(self.scheduler).shares_ports |= !self.devices.hosts.has_nodes();
                return self.devices.kernel.shares_ports;
            }
            (Control::EnterNode, Some(host)) => {
                self.devices.hosts.enter_node(self.scheduler, host);
                Faults::of(self).set_clocks();
            }
            (Control::LeaveNode, _) => self.devices.hosts.leave_node(self.scheduler),
            (Control::AwaitCrash, Some(host)) => {
                while !self.devices.hosts.ends.contains_key(&host) || self.devices.outages.is_down(host) {
                    self.block(Wait::Crash(host), None);
                }
                return self.devices.hosts.ends.remove(&host) == Some(NodeEnd::Crashed);
            }
            (Control::MayCrash, _) => self.crash_point(Before::Output),
            (Control::Script, _) => return follow_script(self, text).is_some(),
            (Control::LimitOutages, _) => self.scheduler.budgets.outage_limits = parse_limits(text),
            (Control::Skew, _) => {
                self.scheduler.budgets.skew = text.parse().unwrap_or(u32::MAX);
                Faults::of(self).set_clocks();
            }
            (Control::Drift, _) => {
                self.scheduler.budgets.drift = text.parse().unwrap_or(0);
                Faults::of(self).set_clocks();
            }
            (Control::EndFaults, _) => Faults::of(self).end_all(),
            (Control::Crash, Some(host)) => restart_node(self, host, text),
            (
                Control::EnterNode
                | Control::AwaitCrash
                | Control::Crash
                | Control::BeginWorkload
                | Control::EndWorkload,
                None,
            ) => return false,
        }
        true
    }
}

/// The test calls `explore_from_here`.
fn end_set_up(sim: &mut Sim) {
    sim.scheduler.facts.set(Fact::SkipsSetUp, &sim.scheduler.steps);
    sim.scheduler.narrate_act(Act::Explore, 0, frames::site(), String::new);
    sim.scheduler.history.log.explore_from_here();
    sim.scheduler.budgets.applicable.clear();
    sim.files.record_stores(sim.scheduler);
    sim.files.disk.sync_all_hosts();
    start::reach(sim);
    sim.devices.injector.iter_mut().for_each(|it| it.end_set_up(&sim.scheduler.schedule));
}

fn restart_node(sim: &mut Sim, host: usize, name: &str) {
    if sim.devices.outages.is_down(host) {
        sim.devices.outages.end(sim.scheduler, &mut sim.devices.kernel, &sim.devices.hosts, frames::site(), |it, _| {
            it.keeps_down(host)
        });
    } else {
        sim.scheduler.note(Kind::Note, frames::site(), 0, format!("restarts {name}"));
        sim.scheduler.narrate_act(Act::Crash, host, frames::site(), || format!("{name} crashes"));
        Node { sim, host }.restart();
    }
}

/// Returns false if the `name` is taken.
fn add_node(sim: &mut Sim, name: &str) -> bool {
    let is_new = sim.devices.hosts.add(name);
    if is_new {
        sim.files.make_room_for_node();
        sim.scheduler.facts.push_new(Fact::HasNodes, &name.to_owned());
        sim.devices.outages.apply(sim.scheduler, &mut sim.devices.kernel, &sim.devices.hosts);
    }
    is_new
}
