//! Hosts, their partitions and crashes, and errors of the disk.

use super::{offered, start};
use crate::{
    devices::{
        Devices,
        disk::{Call, Disk, Image},
        fault_points::Before,
        hosts::{Hosts, NodeEnd, offer_partition},
    },
    history::BODY,
    kernel::address_of,
    scheduler::{
        Scheduler, Wait,
        tests::program::{X, line, switch},
    },
    wire::{Kind, MILLISECOND, delay},
};

/// `main` runs on the first of two nodes.
fn on_node(settings: &str, deviations: &[(&str, u32, u32)]) -> (Scheduler, Devices) {
    let (mut scheduler, mut devices) = start(settings, deviations);
    devices.hosts.nodes = vec!["a".to_owned(), "b".to_owned()];
    devices.hosts.enter_node(&mut scheduler, 1);
    (scheduler, devices)
}

#[test]
fn loopback_is_the_senders_host_and_only_nodes_have_other_addresses() {
    let (_, Devices { hosts, .. }) = on_node("rr", &[]);
    for ip in ["127.0.0.1", "::1", "::ffff:127.0.0.1", "0.0.0.0"] {
        assert_eq!(hosts.route(2, ip.parse().unwrap()), hosts.named("b"), "{ip}");
    }
    assert_eq!([0, 1, 2, 3].map(|host| hosts.route(1, address_of(host))), [Some(0), Some(1), Some(2), None]);
}

#[test]
fn a_partition_cuts_one_pair_of_hosts_for_30_seconds() {
    let (mut scheduler, Devices { mut kernel, .. }) = on_node("rr partition=1", &[("main", 1, 1)]);
    for (milliseconds, is_cut) in [(0, true), (29_999, true), (30_001, false)] {
        scheduler.clock.jump_to(milliseconds * MILLISECOND);
        let cuts = [(1, 1), (1, 2), (2, 1), (0, 1)].map(|(from, to)| {
            offer_partition(&mut scheduler, &mut kernel, from, to, line(1));
            kernel.now(&mut scheduler).cut_until(from, to).is_some()
        });
        assert_eq!(cuts, [false, is_cut, is_cut, false]);
    }
}

#[test]
fn a_partial_partition_cuts_one_direction_or_both() {
    for (alternative, expected) in [(0, [false, false]), (1, [true, false]), (2, [true, true])] {
        let (mut scheduler, mut devices) = on_node("rr partial-partition=1", &[("main", 1, alternative)]);
        devices.hosts.offer_partial_partition(&mut scheduler, &mut devices.kernel, 1, 2, line(1));
        assert_eq!([(1, 2), (2, 1)].map(|(from, to)| devices.kernel.cut_until(from, to).is_some()), expected);
    }
}

#[test]
fn a_crash_stops_all_processes_of_its_node_and_wakes_the_test() {
    let (mut scheduler, Devices { mut hosts, .. }) = on_node("rr", &[]);
    let [_sleeping, _running, _ready] = [(); 3].map(|()| scheduler.add_thread(line(1)));
    let task = scheduler.add_task(line(1));
    scheduler.me().host = 0;
    for (wait, deadline) in [(Wait::Crash(1), None), (Wait::Time, Some(MILLISECOND))] {
        scheduler.block(wait, deadline);
        switch(&mut scheduler);
    }
    hosts.crash(&mut scheduler, 1);
    assert_eq!(switch(&mut scheduler), Some(BODY));
    assert!(hosts.ends[&1] == NodeEnd::Crashed);
    scheduler.make_ready(task);
    assert_eq!((switch(&mut scheduler), scheduler.clock.now()), (None, 0));
}

#[test]
fn a_node_does_not_crash_while_a_delayed_thread_may_hold_a_lock_or_after_its_work() {
    let (mut scheduler, Devices { mut hosts, .. }) = on_node("rr", &[("main", 1, delay::LONG)]);
    let may_crash = |hosts: &Hosts, scheduler: &Scheduler| [0, 1, 2].map(|host| hosts.may_crash(scheduler, host));
    assert!(scheduler.point(Kind::Write, Some(line(1)), X));
    assert_eq!(may_crash(&hosts, &scheduler), [false, false, true]);
    scheduler.me().is_at_file_call = true;
    assert_eq!(may_crash(&hosts, &scheduler), [false, true, true]);
    switch(&mut scheduler);
    hosts.leave_node(&mut scheduler);
    assert_eq!(may_crash(&hosts, &scheduler), [false, false, true]);
}

#[test]
fn a_crash_offers_lost_writes_only_before_a_sync_or_an_output() {
    let (mut scheduler, Devices { hosts, mut fault_points, .. }) = on_node("rr crash=1", &[]);
    let (mut disk, image) = (Disk::default(), |byte| Image { length: 1, blocks: [(0, vec![byte])].into() });
    for file in [1, 2] {
        disk.change_contents(Call { host: 1, ..Call::default() }, (0, file), &image(1), &image(2));
    }
    for before in [Before::FileCall, Before::Output, Before::Sync(Some((0, 1))), Before::Output] {
        assert_eq!(fault_points.chooses_crash(&mut scheduler, &hosts, &disk, line(1), 1, before), None);
        if let Before::Sync(Some(file)) = before {
            disk.sync(file);
        }
    }
    assert_eq!(offered(&scheduler), [1, 4, 4, 2]);
    assert_eq!(fault_points.crash_points(&scheduler), Some(4));
}

#[test]
fn crashes_and_errors_come_where_the_schedule_says_while_their_budgets_last() {
    let deviations = [("main", 2, 2), ("main", 3, 1), ("main", 4, 1)];
    let (mut scheduler, Devices { hosts, mut fault_points, .. }) = on_node("rr io-error=1 crash=1", &deviations);
    assert_eq!(
        [(); 3].map(|()| fault_points.chooses_io_error(&mut scheduler, line(1), "write", 3)),
        [None, Some(1), None]
    );
    let crash = |()| fault_points.chooses_crash(&mut scheduler, &hosts, &Disk::default(), line(2), 2, Before::Output);
    assert_eq!([(); 2].map(crash), [Some(0), None]);
}
