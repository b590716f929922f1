//! Finds who holds the lock for which a task waits, from the lines that take and release locks in the user's code.

use super::{
    calls::{Call, Callee},
    lines::Line,
    places::first_line,
};
use delay_sim::wire::Kind;
use std::ptr;

/// At most this many holders of a shared lock are named.
const HOLDERS_MAX: usize = 4;

/// The name of a task, and the call in which it waits.
type Waiter<'w> = (&'w str, &'w Call);

/// A lock that is taken and not yet released.
struct Guard<'l, 'a> {
    line: &'l Line<'a>,
    /// Where it may have been taken. There are several places if its task has released one of several guards of that lock.
    places: Vec<String>,
}

/// The line at which a `waiter` has begun to wait for a lock.
fn attempt<'l, 'a>((task, call): Waiter<'_>, lines: &'l [Line<'a>]) -> Option<&'l Line<'a>> {
    let is_attempt = |line: &&Line<'_>| {
        line.event.task == task && line.call.is_same(call) && line.lock.is_some() && !line.is_resumed
    };
    lines.iter().rfind(is_attempt).filter(|_| call.callee == Callee::Lock && !call.is_drop)
}

/// The guards after `lines`, oldest first. An attempt that still waits is among them.
fn guards<'l, 'a>(lines: &'l [Line<'a>]) -> Vec<Guard<'l, 'a>> {
    let mut guards: Vec<Guard<'_, '_>> = Vec::new();
    for line in lines {
        let is_own = |guard: &Guard<'_, '_>| guard.line.event.task == line.event.task;
        let has_lock = |guard: &Guard<'_, '_>| guard.line.lock == line.lock;
        // Whether a `try_lock` succeeds is not known.
        let uses_lock = line.lock.is_some() && !line.is_resumed && !line.call.method().starts_with("try_");
        if line.drops_future {
            // A dropped future gives up its attempt, and releases its guards.
            let is_dropped = |symbol: &String| line.frames.iter().any(|dropped| dropped.symbol == *symbol);
            guards.retain(|guard| !is_own(guard) || !guard.line.frames.iter().any(|it| is_dropped(&it.symbol)));
        } else if line.event.kind == Kind::Fires {
            guards.retain(|guard| !is_own(guard) || !guard.line.call.is_same(&line.call));
        } else if uses_lock && !line.call.is_drop {
            guards.push(Guard { line, places: Vec::from_iter(first_line(&line.frames)) });
        } else if uses_lock {
            // An owned guard may have moved to another task.
            let own = guards.iter().rposition(|guard| has_lock(guard) && is_own(guard));
            let Some(released) = own.or_else(|| guards.iter().position(has_lock)).map(|at| guards.remove(at)) else {
                continue;
            };
            for guard in guards.iter_mut().filter(|guard| has_lock(guard) && is_own(guard)) {
                let new: Vec<_> =
                    released.places.iter().filter(|place| !guard.places.contains(place)).cloned().collect();
                guard.places.extend(new);
            }
        }
    }
    guards
}

/// A row for each holder of the lock of a `waiter`, which is one of `all`.
pub(super) fn rows(waiter: Waiter<'_>, lines: &[Line<'_>], all: &[Waiter<'_>]) -> Vec<String> {
    let Some(wanted) = attempt(waiter, lines) else { return Vec::new() };
    let mut guards = guards(lines);
    for other @ (task, call) in all.iter().copied() {
        if let Some(pending) = attempt(other, lines) {
            guards.retain(|guard| !ptr::eq(guard.line, pending));
        } else if call.is_of("Condvar")
            && let Some(last) = guards.iter().rposition(|it| it.line.event.task == task)
        {
            guards.remove(last);
        }
    }
    guards.retain(|guard| guard.line.lock == wanted.lock);
    let most = if waiter.1.is_of("Mutex") { 1 } else { HOLDERS_MAX };
    let row =
        |guard: &Guard<'_, '_>| format!("{} took that lock at {}", guard.line.event.task, guard.places.join(" or "));
    guards[guards.len().saturating_sub(most)..].iter().map(row).collect()
}
