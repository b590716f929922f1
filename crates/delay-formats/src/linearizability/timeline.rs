//! Draws the calls of a violation as text: a row for each call, and a column for each invocation and return.

use super::{
    Sequential,
    history::{Call, End},
    order::Order,
};
use crate::numbers::count;
use std::fmt::Write as _;

/// The maximum number of calls that are drawn, so that their bars fit a terminal.
const ROWS_MAX: usize = 12;

/// The timeline, and why no call can follow the order.
pub(super) fn draw<S: Sequential>(calls: &[&Call<S>], order: &Order<S>) -> String {
    let has_returned = |at: &usize| calls[*at].returned().is_some();
    let (explained, returned) =
        (order.calls.iter().copied().filter(has_returned).count(), (0..calls.len()).filter(has_returned).count());
    let mut text = format!(
        "the calls on a timeline, numbered in the longest legal order{} ({explained} of the {returned} that returned):\n",
        if order.is_longest { "" } else { " that a limited search found" }
    );
    let rows = rows(calls, order);
    if rows.len() < calls.len() {
        let _ = writeln!(text, "  .. {} not shown", count((calls.len() - rows.len()) as u64, "call"));
    }
    let mut times: Vec<usize> =
        rows.iter().flat_map(|at| [Some(calls[*at].invoked), end_time(calls[*at])]).flatten().collect();
    times.sort_unstable();
    let mark_width = order.calls.len().to_string().len();
    let client_width = rows.iter().map(|at| calls[*at].client.chars().count()).max().unwrap_or(0);
    for at in rows {
        let call @ Call { client, op, end, .. } = calls[at];
        let mark = match order.calls.iter().position(|other| *other == at) {
            Some(place) => (place + 1).to_string(),
            None if has_returned(&at) => "x".to_owned(),
            None => String::new(),
        };
        let outcome = match end {
            End::Pending => ", pending".to_owned(),
            End::Abandoned(_) => ", abandoned".to_owned(),
            End::Returned(_, result) => format!(" -> {result:?}"),
        };
        let _ = writeln!(text, "  {mark:>mark_width$}  {client:client_width$}  {}  {op:?}{outcome}", bar(call, &times));
    }
    let place = if order.calls.is_empty() { "at the start".to_owned() } else { format!("after {}", order.calls.len()) };
    for (at, result) in &order.blocked {
        if let Call { client, op, end: End::Returned(_, real), .. } = calls[*at] {
            let _ = writeln!(text, "{place}, {op:?} of {client} would return {result:?}, not {real:?}");
        }
    }
    text
}

/// The calls to draw, in the order of their invocations: those that cannot follow the order, and those that ended last.
fn rows<S: Sequential>(calls: &[&Call<S>], order: &Order<S>) -> Vec<usize> {
    let is_blocked = |at: usize| order.blocked.iter().any(|(other, _)| *other == at);
    let mut rows: Vec<usize> = (0..calls.len()).collect();
    rows.sort_by_key(|at| (is_blocked(*at), end_time(calls[*at]).unwrap_or(usize::MAX)));
    rows.drain(..calls.len().saturating_sub(ROWS_MAX));
    rows.sort_by_key(|at| calls[*at].invoked);
    rows
}

fn end_time<S: Sequential>(call: &Call<S>) -> Option<usize> {
    match call.end {
        End::Pending => None,
        End::Abandoned(time) | End::Returned(time, _) => Some(time),
    }
}

/// The span in which the call may take effect, over columns with these times. It goes on in dots after the call is abandoned.
fn bar<S: Sequential>(call: &Call<S>, times: &[usize]) -> String {
    let column_of = |time: usize| 2 * times.partition_point(|other| *other < time);
    let last = 2 * times.len();
    let (start, end) = (column_of(call.invoked), end_time(call).map_or(last, column_of));
    let symbol = |column: usize| match call.end {
        _ if column < start => ' ',
        _ if column == start => '[',
        _ if column < end => '-',
        End::Returned(..) if column == end => ']',
        End::Returned(..) => ' ',
        End::Abandoned(_) if column < last => '.',
        End::Abandoned(_) | End::Pending => '>',
    };
    (0..=last).map(symbol).collect()
}
