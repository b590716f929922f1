//! The order of requests and answers, with a scripted server that echoes. No real socket is used.

use super::{offered, start};
use crate::{
    devices::Devices,
    history::races::Use,
    kernel::{Endpoint, Socket},
    scheduler::{
        Scheduler,
        tests::program::{X, line},
    },
    wire::{Kind, Site},
};
use std::net::Ipv4Addr;

/// A call of a library at a line of the user's code, and the library's task that drives a connection.
const CLIENT: Site = Site { own: 7, ..line(99) };
const DRIVER: Site = Site { own: 0, ..line(98) };

/// A client passes a `request` through a channel to the driver of a new connection. Returns the socket.
fn send(scheduler: &mut Scheduler, devices: &mut Devices, request: &str) -> Result<usize, i32> {
    let socket = devices.kernel.as_it_is(scheduler).add_socket(Socket::new(0, Ipv4Addr::UNSPECIFIED.into(), true));
    let server = Endpoint::destination(0, (Ipv4Addr::LOCALHOST, 7).into());
    let connection = devices.servers.add_connection(scheduler, &mut devices.kernel, socket, server).unwrap();
    scheduler.point(Kind::Write, None, X);
    for (task, site, usage) in [(1, CLIENT, Use::Write), (2, DRIVER, Use::Read)] {
        scheduler.me().task = task;
        devices.servers.senders.trace_sender(scheduler, site, task, X, usage);
    }
    let arrives = devices.servers.before_request(scheduler, &mut devices.kernel, connection, DRIVER, 2);
    devices.kernel.as_it_is(scheduler).send_bytes(socket, request.as_bytes(), arrives).map(|_| socket)
}

/// Sends all `requests` at once. Returns each as the server gets it, each answer in capitals as it is read, and `!` for a reset.
fn serve(scheduler: &mut Scheduler, devices: &mut Devices, requests: &[&str]) -> String {
    let mut sockets: Vec<_> = requests.iter().map(|it| send(scheduler, devices, it)).collect();
    let (Devices { servers, race, kernel, .. }, mut events) = (devices, Vec::new());
    loop {
        if let Some(delivery) = servers.next_delivery(scheduler, kernel, race) {
            events.extend(&delivery.bytes);
            servers.receive_answer(scheduler, delivery.connection, &delivery.bytes.to_ascii_uppercase());
            servers.after_delivery(scheduler, race, delivery);
        } else if !servers.end_hold() {
            return String::from_utf8(events).unwrap();
        }
        servers.pass_on_answers(scheduler, kernel);
        sockets.retain(|socket| {
            let answer = socket.and_then(|socket| kernel.as_it_is(scheduler).receive_bytes(socket, usize::MAX, false));
            match &answer {
                Err(libc::ECONNRESET) => events.push(b'!'),
                answer => events.extend(answer.iter().flatten()),
            }
            answer == Err(libc::EAGAIN)
        });
    }
}

#[test]
fn a_request_or_its_answer_can_be_slow_or_lost() {
    for (nth, expected) in (0..).zip(["aAbB", "bBaA", "abBA", "!bB", "a!bB"]) {
        let (mut scheduler, mut devices) = start("rr drop=1", &[("main", nth, 1)]);
        assert_eq!(serve(&mut scheduler, &mut devices, &["a", "b"]), expected);
    }
}

#[test]
fn a_hold_is_offered_only_beside_a_rival_and_a_loss_only_with_a_budget() {
    let offers = |settings, requests: &[&str]| {
        let (mut scheduler, mut devices) = start(settings, &[]);
        serve(&mut scheduler, &mut devices, requests);
        offered(&scheduler)
    };
    assert_eq!(offers("rr", &["a"]), [0, 0]);
    assert_eq!(offers("rr", &["a", "b"]), [1, 1, 0, 0]);
    assert_eq!(offers("rr drop=1", &["a"]), [0, 0, 1, 1]);
}

#[test]
fn a_request_is_reported_at_the_line_of_its_client() {
    let (mut scheduler, mut devices) = start("rr", &[]);
    scheduler.limits.is_narrated = true;
    serve(&mut scheduler, &mut devices, &["a"]);
    let event = scheduler.history.log.entries.last().unwrap();
    assert_eq!((event.kind, event.site.own), (Kind::Request, CLIENT.own));
}

#[test]
fn the_data_of_a_test_is_its_own_only_if_all_its_keys_are_known() {
    let keys = |request| {
        let (mut scheduler, mut devices) = start("rr", &[]);
        serve(&mut scheduler, &mut devices, &["*2\r\n$3\r\nGET\r\n$1\r\na\r\n", request]);
        devices.servers.own_data().map(|keys| keys.len())
    };
    assert_eq!(keys("*2\r\n$4\r\nINCR\r\n$1\r\na\r\n"), Some(1));
    assert_eq!(keys("*2\r\n$4\r\nINCR\r\n$1\r\nb\r\n"), Some(2));
    assert_eq!(["*1\r\n$7\r\nFLUSHDB\r\n", "another protocol"].map(keys), [None, None]);
}
