//! The calls of generated races, and the HTTP requests from which they are made.

use super::start;
use crate::{
    devices::{Devices, race::Race},
    scenario::{Form, Part, Role, Status, Text},
    scheduler::Scheduler,
    wire::Reply,
};

const POST: &[u8] = b"POST /orders/17 HTTP/1.1\r\ncontent-length: 0\r\n\r\n";
const GET: &[u8] = b"GET /orders HTTP/1.1\r\n\r\n";
const OK: &[u8] = b"HTTP/1.1 200 OK\r\ncontent-length: 0\r\n\r\n";
const CONFLICT: &[u8] = b"HTTP/1.1 409 Conflict\r\ncontent-length: 0\r\n\r\n";

/// The test comes to a race of two operations. Returns the number of racing callers.
fn begin_race(race: &mut Race, scheduler: &mut Scheduler) -> usize {
    for name in ["push", "pop"] {
        race.add_callable(Role::Cancellable, 0, name.to_owned(), String::new());
    }
    race.begin_race(scheduler, Form::Operations)
}

/// Two callers begin one call each.
fn begin_calls(race: &mut Race, scheduler: &mut Scheduler) {
    race.start_racing(scheduler);
    for slot in [0, 1] {
        assert_eq!(race.begin_call(scheduler, slot + 1), None, "a call waits for its release");
        let caller = race.release_call(scheduler, slot);
        race.begin_call(scheduler, caller).unwrap();
    }
}

#[test]
fn a_scenario_runs_only_in_its_own_race_and_if_its_calls_exist() {
    for (settings, callers) in [("rr", [0, 0]), ("rr race=2//0|1|1/", [0, 3]), ("rr race=1//0|2/", [0, 0])] {
        let (mut scheduler, Devices { mut race, .. }) = start(settings, &[]);
        assert_eq!([(); 2].map(|()| begin_race(&mut race, &mut scheduler)), callers, "{settings}");
    }
}

#[test]
fn the_calls_of_a_race_are_reported_with_their_overlap_and_their_ends() {
    let (mut scheduler, Devices { mut race, kernel, .. }) = start("rr race=1//0|1/1", &[("main", 2, 1)]);
    begin_race(&mut race, &mut scheduler);
    begin_calls(&mut race, &mut scheduler);
    for (caller, result) in [(2, "None"), (1, "")] {
        assert!(race.has_open_call(None));
        race.cancels_call(&mut scheduler, caller);
        race.end_call(&mut scheduler, caller, result.as_bytes());
    }
    assert!(!race.has_open_call(None));
    let replies = race.race_replies(&scheduler, &kernel);
    let calls = replies.iter().filter_map(|reply| if let Reply::Call(call) = reply { Some(call) } else { None });
    assert_eq!(
        calls.map(|it| (&*it.name.0, it.status, it.began..it.ended, &*it.result.0)).collect::<Vec<_>>(),
        [
            ("push", Status::Cancelled, 1..4, ""),
            ("pop", Status::Returned, 2..3, "None"),
            ("pop", Status::NotBegun, 0..0, "")
        ]
    );
}

#[test]
fn only_answered_writes_of_the_test_itself_can_race() {
    let (scheduler, Devices { mut race, kernel, .. }) = start("rr race-requests", &[]);
    for (request, response) in [(POST, OK), (GET, OK), (POST, &[])] {
        race.begin_exchange(&scheduler, &kernel, None, request).unwrap();
        assert_eq!(race.begin_exchange(&scheduler, &kernel, None, request), None, "this request is a handler's");
        race.end_exchange(&scheduler, response);
    }
    let role = |reply| if let Reply::Callable(callable) = reply { Some(callable.role) } else { None };
    assert!(race.race_replies(&scheduler, &kernel).into_iter().filter_map(role).eq([
        Role::Call,
        Role::Read,
        Role::Unraced
    ]));
}

#[test]
fn a_write_beside_a_long_poll_can_race_and_a_streamed_body_counts() {
    let (scheduler, Devices { mut race, kernel, .. }) = start("rr race-requests", &[]);
    assert_eq!(
        [GET, POST].map(|it| race.begin_exchange(&scheduler, &kernel, None, it)),
        [Some((0, false)), Some((1, false))]
    );
    for (index, part, bytes) in
        [(0, Part::Response, CONFLICT), (1, Part::Response, OK), (1, Part::ResponseBody, b"late")]
    {
        race.passes_layer(&scheduler, index, part, bytes);
    }
    let [Reply::Callable(poll), Reply::Callable(write)] = &race.race_replies(&scheduler, &kernel)[..] else { panic!() };
    assert_eq!((poll.response.to_bytes(), write.role), (CONFLICT.to_vec(), Role::Call));
    assert!(write.response.0.ends_with("late"));
}

#[test]
fn the_test_gets_the_raced_response_that_is_like_its_usual_one() {
    let fresh: &[u8] = b"HTTP/1.1 200 OK\r\ncontent-length: 5\r\n\r\nfresh";
    for responses in [[fresh, CONFLICT], [CONFLICT, fresh]] {
        let (mut scheduler, Devices { mut race, mut kernel, .. }) = start("rr race-requests race=0//0|0/", &[]);
        scheduler.schedule.usual_messages = vec![Text::of_bytes(POST), Text::of_bytes(OK)];
        assert_eq!(race.begin_exchange(&scheduler, &kernel, None, POST), Some((0, true)));
        assert_eq!(race.hold_request(&mut scheduler, &mut kernel), 2);
        begin_calls(&mut race, &mut scheduler);
        (1..).zip(responses).for_each(|(caller, response)| race.end_call(&mut scheduler, caller, response));
        assert!(race.held_response(&scheduler).ends_with(b"fresh"));
    }
}

#[test]
fn usual_messages_get_the_ids_of_the_present_execution() {
    let usual: [&[u8]; 4] = [
        b"POST /orders/9 HTTP/1.1\r\n\r\n",
        b"HTTP/1.1 200 OK\r\ncontent-length: 7\r\n\r\norder 9",
        b"DELETE /orders/9 HTTP/1.1\r\n\r\n",
        OK,
    ];
    for (switch, callers) in [("", 0), (" early-request", 2)] {
        let (mut scheduler, Devices { mut race, mut kernel, .. }) =
            start(&format!("rr race-requests{switch} race=0//0|1/"), &[]);
        scheduler.schedule.usual_messages = usual.map(Text::of_bytes).into();
        race.begin_exchange(&scheduler, &kernel, None, POST);
        assert_eq!(race.hold_request(&mut scheduler, &mut kernel), callers);
        assert!(race.held_response(&scheduler).ends_with(b"content-length: 8\r\n\r\norder 17"));
        assert_eq!(race.held_request(1).is_some_and(|it| it.bytes.starts_with(b"DELETE /orders/17 ")), callers > 0);
    }
}
