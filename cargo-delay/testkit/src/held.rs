//! Stores the requests that do not go through a socket until they are raced, in a form that is independent of their web framework.

use crate::{
    scenario::{self, Catalog, Pending},
    simulator::{delay_sim_held_request, delay_sim_held_response, delay_sim_hold_request, delay_sim_pass_part},
};
use std::{
    collections::BTreeMap,
    mem, ptr,
    sync::{Arc, Mutex, PoisonError},
};

/// The parts of an exchange, as `crates/simulator/delay-sim/src/scenario.rs` names them.
pub(crate) const REQUEST_BODY: &str = "request-body";
const RESPONSE: &str = "response";
pub(crate) const RESPONSE_BODY: &str = "response-body";

/// A stream may always have more to give, so no more frames than this are read before the test asks for them.
pub(crate) const READY_FRAMES_MAX: usize = 1_024;

/// Sends a copy of one request to its service, or else the request that is given. The output is the message of the response, which
/// is empty after an error.
pub(crate) type Sender = Arc<dyn Fn(Option<Message<'_>>) -> Pending<'static> + Send + Sync>;

/// The requests that wait for their race, by their indices among those of the test.
static HELD: Mutex<BTreeMap<usize, Sender>> = Mutex::new(BTreeMap::new());

/// A message from the simulator.
pub(crate) struct Message<'a> {
    /// The method and the target, or the version and the status.
    pub(crate) start: [&'a [u8]; 2],
    pub(crate) headers: Vec<(&'a [u8], &'a [u8])>,
    pub(crate) body: &'a [u8],
}

impl<'a> Message<'a> {
    pub(crate) fn parse(bytes: &'a [u8]) -> Option<Self> {
        let (head, body) = bytes.split_at(bytes.windows(4).position(|it| it == b"\r\n\r\n")? + 4);
        let mut lines = head.split(|byte| *byte == b'\n').map(<[u8]>::trim_ascii_end).filter(|line| !line.is_empty());
        let mut words = lines.next()?.split(|byte| *byte == b' ');
        let header = |line: &'a [u8]| {
            let (name, value) = line.split_at(line.iter().position(|byte| *byte == b':')?);
            Some((name, value[1..].trim_ascii()))
        };
        Some(Self { start: [words.next()?, words.next()?], headers: lines.map(header).collect::<Option<_>>()?, body })
    }
}

/// Tells the simulator the response of an exchange, also if there is none because the request has failed or was dropped.
pub(crate) struct Ended(pub(crate) usize, pub(crate) Vec<u8>);

impl Drop for Ended {
    fn drop(&mut self) {
        delay_sim_pass_part(self.0, RESPONSE.into(), (&self.1).into());
    }
}

/// The bytes that `copy` writes. Without a buffer, it returns their number.
fn fetch(copy: impl Fn(*mut u8, usize) -> usize) -> Vec<u8> {
    let mut bytes = vec![0; copy(ptr::null_mut(), 0)];
    copy(bytes.as_mut_ptr(), bytes.len());
    bytes
}

impl Catalog for BTreeMap<usize, Sender> {
    fn begin(&self, call: usize) -> Pending<'_> {
        if let Some(sender) = self.get(&call) {
            return sender(None);
        }
        // The test has not got to this request. It goes to the same service as its rival.
        let request = fetch(|buffer, capacity| delay_sim_held_request(call, buffer, capacity));
        let (sender, request) = self.values().next().zip(Message::parse(&request)).expect("a race has two requests");
        sender(Some(request))
    }
}

/// Keeps a request for its race, and runs the race if this is its last request. Returns the response that the test gets.
pub(crate) async fn hold<R>(index: usize, sender: Sender, read: impl FnOnce(&Message<'_>) -> Option<R>) -> R {
    let held = || HELD.lock().unwrap_or_else(PoisonError::into_inner);
    held().insert(index, sender);
    let callers = delay_sim_hold_request();
    if callers > 0 {
        let requests = mem::take(&mut *held());
        scenario::run_async(&requests, callers).await;
    }
    #[cfg_attr(not(delay_sim), expect(clippy::redundant_closure, reason = "the simulator's function is no `Fn`"))]
    let response = fetch(|buffer, capacity| delay_sim_held_response(buffer, capacity));
    Message::parse(&response)
        .as_ref()
        .and_then(read)
        .expect("the simulator has a response for each request that it holds")
}
