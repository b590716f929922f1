//! Notes the requests that no race can hold, so that their test is not called passed.

use crate::{
    http::{self, Message},
    scenario::{Obstacle, Text},
    scheduler::Scheduler,
    wire::{Fact, UnracedRequest},
};

/// The test sends `bytes` past an `obstacle`. They count if they begin a writing request.
pub(crate) fn note_request(scheduler: &mut Scheduler, bytes: &[u8], obstacle: Obstacle) {
    let line = bytes.split(|byte| *byte == b'\n').next().filter(|line| http::begins_request(line));
    if let Some(request) = line.and_then(|line| Message::request(&[line, b"\n\n"].concat())).filter(Message::is_writing)
    {
        scheduler.facts.push_new(Fact::Unraced, &UnracedRequest { name: Text(request.name()), obstacle });
    }
}

/// The test may send requests that an `obstacle` hides.
pub(crate) fn note_hidden(scheduler: &mut Scheduler, obstacle: Obstacle) {
    scheduler.facts.push_new(Fact::HidesRequests, &obstacle);
}

/// The test sends `bytes` to a socket of its own, or to one `outside` its process.
pub(crate) fn note_bytes(scheduler: &mut Scheduler, bytes: &[u8], outside: Option<Obstacle>) {
    let offers = |protocol: &[u8]| bytes.windows(protocol.len()).any(|it| it == protocol);
    let is_https = matches!(bytes, [0x16, 3, _, _, _, 1, ..]) && (offers(b"\x08http/1.1") || offers(b"\x03\x02h2"));
    if is_https || bytes.starts_with(b"PRI * HTTP/2.0") {
        note_hidden(scheduler, outside.unwrap_or(Obstacle::Encoding));
    } else if let Some(obstacle) = outside {
        note_request(scheduler, bytes, obstacle);
    }
}
