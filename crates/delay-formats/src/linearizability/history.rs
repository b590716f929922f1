//! The calls that a checker has heard, kept for the report of a violation.
//!
//! Invariants: times count the events, so no two are equal; nothing is added after the first refused return.

use super::Sequential;

/// The maximum number of calls that are kept. A longer history is forgotten, and its violation has no timeline.
const CALLS_MAX: usize = 1 << 10;

#[derive(Clone)]
pub(super) struct History<S: Sequential> {
    /// In the order of their invocations.
    calls: Vec<Call<S>>,
    now: usize,
    status: Status,
}

#[derive(Clone)]
pub(super) struct Call<S: Sequential> {
    pub(super) client: String,
    part: u64,
    pub(super) op: S::Op,
    pub(super) invoked: usize,
    pub(super) end: End<S::Ret>,
}

/// How a call has ended, and when.
#[derive(Clone)]
pub(super) enum End<R> {
    Pending,
    Abandoned(usize),
    Returned(usize, R),
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Status {
    Recording,
    TooLong,
    /// The last return, of a call on this part, was not linearizable.
    Refused(u64),
}

impl<S: Sequential> History<S> {
    pub(super) fn new() -> Self {
        Self { calls: Vec::new(), now: 0, status: Status::Recording }
    }

    pub(super) fn invoke(&mut self, client: &str, part: u64, op: &S::Op) {
        if self.status != Status::Recording {
            return;
        }
        if self.calls.len() == CALLS_MAX {
            (self.calls, self.status) = (Vec::new(), Status::TooLong);
            return;
        }
        self.now += 1;
        self.calls.push(Call { client: client.to_owned(), part, op: op.clone(), invoked: self.now, end: End::Pending });
    }

    /// Ends the client's last call. `end` is given the time.
    pub(super) fn end(&mut self, client: &str, end: impl FnOnce(usize) -> End<S::Ret>) {
        if self.status == Status::Recording
            && let Some(call) = self.calls.iter_mut().rfind(|call| call.client == client)
        {
            self.now += 1;
            call.end = end(self.now);
        }
    }

    /// The last return, of a call on this part, is not linearizable.
    pub(super) fn refuse(&mut self, part: u64) {
        if self.status == Status::Recording {
            self.status = Status::Refused(part);
        }
    }

    /// The calls on the part with the violation: those that returned in the order of their returns, then the others.
    pub(super) fn refused_calls(&self) -> Option<Vec<&Call<S>>> {
        let Status::Refused(part) = self.status else { return None };
        let mut calls: Vec<_> = self.calls.iter().filter(|call| call.part == part).collect();
        calls.sort_by_key(|call| call.returned().map_or(usize::MAX, |(time, _)| time));
        Some(calls)
    }
}

impl<S: Sequential> Call<S> {
    /// When it returned, and what.
    pub(super) fn returned(&self) -> Option<(usize, &S::Ret)> {
        if let End::Returned(time, result) = &self.end { Some((*time, result)) } else { None }
    }
}
