//! Puts the statements that go to a server before the calls of the client library that sends them.

use super::{
    calls::Callee,
    lines::{Line, Weight},
};
use delay_sim::wire::{Event, FILES, Kind, SOCKETS, ServerExchange};
use std::collections::{HashMap, HashSet};

/// So many statements of a delayed task, before and after the delay, show which tables or keys it races for.
const NEAR: usize = 2;

/// A line of Redis commands names at most this many keys.
const KEYS_MAX: usize = 4;

pub(super) fn is_request(line: &Line<'_>) -> bool {
    matches!(line.event.kind, Kind::Request | Kind::Unanswered)
}

fn is_redis(line: &Line<'_>) -> bool {
    is_request(line) && line.event.exchange.server.starts_with(ServerExchange::REDIS)
}

fn topics<'a>(line: &'a Line<'_>) -> impl Iterator<Item = u32> + 'a {
    line.accesses.iter().filter(|it| it.address != FILES).flat_map(|event| &event.exchange.topics.0).copied()
}

/// The tables and keys that a task uses close to one of its deviations.
fn contested(lines: &[Line<'_>]) -> HashSet<u32> {
    let mut contested = HashSet::new();
    for (at, delay) in lines.iter().enumerate().filter(|(_, line)| line.event.kind == Kind::Deviation) {
        let is_own = |line: &&Line<'_>| line.task == delay.task && topics(line).next().is_some();
        let near =
            lines[..at].iter().rev().filter(is_own).take(NEAR).chain(lines[at..].iter().filter(is_own).take(NEAR));
        contested.extend(near.flat_map(topics));
    }
    contested
}

/// The tables and keys that one task or connection changes and another one uses.
fn shared(lines: &[Line<'_>]) -> HashSet<u32> {
    let mut uses = HashMap::<u32, (HashSet<_>, bool)>::new();
    for (task, Event { exchange, .. }) in lines.iter().flat_map(|line| line.accesses.iter().map(|it| (line.task, it))) {
        for topic in &exchange.topics.0 {
            let (users, is_changed) = uses.entry(*topic).or_default();
            users.insert((task, exchange.connection));
            *is_changed |= !exchange.only_reads;
        }
    }
    uses.into_iter().filter(|(_, (users, is_changed))| users.len() > 1 && *is_changed).map(|it| it.0).collect()
}

/// Makes one line of each Redis pipeline, and one group of the lines of each `MULTI`.
fn join_commands(lines: &mut Vec<Line<'_>>) {
    lines.dedup_by(|next, first| {
        let [a, b] = [next.event, first.event].map(|it| (it.step, &it.task, it.site, it.exchange.connection));
        let is_joined = is_redis(next) && is_redis(first) && a == b;
        first.accesses.extend(is_joined.then_some(next.event));
        is_joined
    });
    let mut transactions = HashMap::new();
    for (at, line) in lines.iter_mut().enumerate().filter(|(_, line)| is_redis(line)) {
        let runs = line.accesses.chunk_by(|a, b| a.text == b.text);
        let name = |run: &[&Event]| {
            if run.len() > 1 { format!("{} x{}", run[0].text, run.len()) } else { run[0].text.clone() }
        };
        line.text = runs.map(name).collect::<Vec<_>>().join("; ");
        let open = transactions.entry(line.event.exchange.connection).or_insert(None);
        line.group = *open;
        for command in &line.accesses {
            match command.text.as_str() {
                "MULTI" => *open = Some(at),
                "EXEC" | "DISCARD" => *open = None,
                _ => {}
            }
        }
    }
}

/// The numbers of the keys of Redis by their hashes, from 1.
pub(super) fn number_keys(lines: &[Line<'_>]) -> HashMap<u32, usize> {
    let mut keys = HashMap::new();
    for key in lines.iter().filter(|line| is_redis(line)).flat_map(topics) {
        let next = keys.len() + 1;
        keys.entry(key).or_insert(next);
    }
    keys
}

/// What follows the text of a request: its connection, its keys, and whether the server has let it wait.
pub(super) fn remarks(line: &Line<'_>, keys: &HashMap<u32, usize>) -> Vec<String> {
    let mut seen = HashSet::new();
    let numbers =
        topics(line).filter_map(|key| keys.get(&key)).filter(|it| is_redis(line) && keys.len() > 1 && seen.insert(*it));
    let mut remarks = vec![format!("connection {}", line.event.exchange.connection)];
    remarks.extend(numbers.map(|number| format!("key {number}")));
    if remarks.len() > 1 + KEYS_MAX {
        remarks.splice(KEYS_MAX.., [format!("{} more keys", remarks.len() - KEYS_MAX)]);
    }
    remarks.extend((line.event.kind == Kind::Unanswered).then(|| "waits".to_owned()));
    remarks
}

/// Gives the requests among `lines` their weights, and lowers those of the calls that only carry requests.
pub(super) fn weigh(lines: &mut Vec<Line<'_>>) {
    join_commands(lines);
    let frames = |is_wanted: fn(&Line<'_>) -> bool| {
        lines.iter().filter(move |it| is_wanted(it)).filter_map(|it| it.frames.first())
    };
    let functions: HashSet<_> = frames(is_request).map(|frame| frame.symbol.clone()).collect();
    // A client of the user's own reads its answers at other lines of the function that sends.
    let transfers = frames(|line| line.accesses.iter().any(|it| it.address == SOCKETS && it.site.is_direct()));
    let transfers = transfers.filter(|frame| functions.contains(&frame.symbol));
    let places: HashSet<_> = frames(is_request).chain(transfers).map(|frame| frame.line.clone()).collect();
    let is_call =
        |line: &Line<'_>| line.event.kind.is_operation() && !line.drops_future && line.call.callee != Callee::Lock;
    let is_carrier = |line: &Line<'_>| is_call(line) && line.frames.first().is_some_and(|it| places.contains(&it.line));
    let package = |line: &Line<'_>| Some(line.call.library.first()?.package()?.to_owned());
    let clients: HashSet<String> = lines.iter().filter(|line| is_carrier(line)).filter_map(package).collect();
    let (contested, shared) = (contested(lines), shared(lines));
    for line in lines {
        if is_request(line) {
            let [is_contested, is_shared] = [&contested, &shared].map(|set| topics(line).any(|it| set.contains(&it)));
            line.races = is_contested;
            line.weight = match (is_contested || is_shared, line.frames.is_empty()) {
                (true, _) => Weight::Cause,
                (false, false) => Weight::Direct,
                (false, true) => Weight::Context,
            };
        } else if is_carrier(line) || is_call(line) && package(line).is_some_and(|it| clients.contains(&it)) {
            // The memory of a pool would link every statement with every other.
            line.accesses.clear();
            let is_shown = line.races && !is_carrier(line) && !line.frames.is_empty();
            (line.weight, line.races) =
                (if is_shown { line.weight.min(Weight::Context) } else { Weight::Hidden }, false);
        } else if is_call(line)
            && line.weight < Weight::Cause
            && line.frames.first().is_some_and(|it| functions.contains(&it.symbol))
        {
            (line.weight, line.races) = (line.weight.min(Weight::Context), false);
        }
    }
}
