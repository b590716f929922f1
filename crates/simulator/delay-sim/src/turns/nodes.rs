//! What makes a node behave like a process: servers that become nodes, exits, and threads that have lost their node.

use super::Sim;
use crate::{
    devices::hosts::Exit,
    kernel::move_socket,
    machine::frames,
    scheduler::{
        library_threads::Tie,
        programs::{self, TEST},
    },
    wire::{Act, Fact, Fault, Kind, MILLISECOND},
};

/// The faults that need a link between two hosts, or a node that they can strike without restarting it.
const FAULTS_OF_SERVERS: [Fault; 5] =
    [Fault::Drop, Fault::Duplicate, Fault::Partition, Fault::PartialPartition, Fault::Pause];

/// The running process listens, or binds a UDP socket to a port of its choice.
pub(crate) fn serves(sim: &mut Sim) {
    if let Some(program) = sim.programs.child() {
        program.resources.is_server = true;
        give_hosts_to_servers(sim);
    }
}

/// If the test allows faults, moves each program that listens on the test's host to a host of its own.
pub(crate) fn give_hosts_to_servers(sim: &mut Sim) {
    let Sim { scheduler, devices, programs, .. } = sim;
    // The servers keep their addresses only if the hosts share loopback.
    let can_share = devices.kernel.shares_ports || devices.hosts.nodes.is_empty();
    if !can_share || !FAULTS_OF_SERVERS.iter().any(|it| scheduler.budgets.has_left(*it)) {
        return;
    }
    let servers = programs.all.iter_mut().enumerate().filter(|(_, it)| it.resources.is_server && it.host == 0);
    for (number, program) in servers {
        program.host = devices.hosts.add_server(&program.name);
        scheduler.processes.iter_mut().filter(|it| it.program == number).for_each(|it| it.host = program.host);
        scheduler.facts.learn(Fact::HasServerNodes);
        let mut kernel = devices.kernel.as_it_is(scheduler);
        kernel.shares_ports = true;
        let own = kernel.descriptors.iter().filter(|(_, it)| it.program == number);
        for socket in own.filter_map(|(fd, _)| kernel.socket(fd)).collect::<Vec<_>>() {
            move_socket(&mut kernel, socket, program.host);
        }
        drop(kernel);
        devices.outages.apply(scheduler, &mut devices.kernel, &devices.hosts);
    }
}

/// Whether the running process is on a node that fails as a process does.
pub(crate) fn is_on_node(sim: &mut Sim) -> bool {
    sim.devices.hosts.is_node(sim.scheduler.me().host)
}

/// Tells reports that the running program ends, in a sentence without its subject. If that `is_error` of a node, the test has
/// to read the status.
pub(super) fn note_exit(sim: &mut Sim, text: String, is_error: bool) {
    let (site, host, program) = (frames::site(), sim.scheduler.me().host, sim.programs.running);
    let site = if site.caller == 0 {
        sim.scheduler.me().site
    } else {
        sim.keep_stack();
        site
    };
    if is_on_node(sim) && (program == TEST || sim.programs.all[program].parent == TEST) {
        sim.scheduler.narrate_act(Act::Crash, host, site, || format!("{} {text}", sim.devices.hosts.name(host)));
        let exit = Exit {
            counts_from: sim.scheduler.clock.after(MILLISECOND),
            entry: sim.scheduler.history.log.entries.len(),
        };
        sim.devices.hosts.unread_exits.extend(is_error.then_some((program, exit)));
    }
    sim.scheduler.note(Kind::Note, site, 0, text);
}

/// The running thread never runs again.
pub(super) fn stop_thread(sim: &mut Sim) -> ! {
    sim.scheduler.me().has_crashed = true;
    programs::stop(sim.scheduler, |process| process.has_crashed);
    sim.switch();
    unreachable!("a stopped thread gets no turn")
}

/// The running thread is about to use a file or a socket. Does not return if that thread has outlived its node.
pub(crate) fn stop_if_orphan(sim: &mut Sim) {
    if sim.scheduler.me().tie == Tie::Orphan {
        stop_thread(sim);
    }
}

/// The same for a socket, whose use shows that the thread belongs to its node.
pub(crate) fn uses_socket(sim: &mut Sim) {
    stop_if_orphan(sim);
    sim.scheduler.me().tie = Tie::Host;
}
