//! The words for the rows of a timeline, and for the faults of an incident.

use super::{
    differences::Fields,
    logs::Header,
    payload::Payload,
    rows::{Row, continues, is_sync_of},
};
use delay_binaries::{code_map::short_name, names::Frame};
use delay_driver::execution::Execution;
use delay_formats::numbers::count;
use delay_sim::wire::{Act, Activity, Disruption, Effect, Fate, Injection, Site};
use std::{
    collections::{BTreeMap, BTreeSet, HashMap, HashSet},
    rc::Rc,
};

/// A list names at most this many hosts.
const NAMES_MAX: usize = 5;

fn names(hosts: &[String]) -> String {
    if hosts.len() <= NAMES_MAX {
        return hosts.join(", ");
    }
    format!("{} and {} more", hosts[..NAMES_MAX - 1].join(", "), hosts.len() + 1 - NAMES_MAX)
}

/// Such as "a crash of store".
pub(crate) fn fault_name(Injection { disruption, host, amount, groups, .. }: &Injection) -> String {
    let [near, far] = groups.each_ref().map(|group| names(group));
    match disruption {
        Disruption::Drop => format!("a dropped message or connection of {host}"),
        Disruption::NoAnswer => format!("an unanswered connect of {host}"),
        Disruption::LostWrite => format!("a lost write of {host}"),
        Disruption::FailedLookup => format!("a failed look-up on {host}"),
        Disruption::Duplicate => format!("a second copy of a datagram of {host}"),
        Disruption::Partition => format!("a partition {near} | {far}"),
        Disruption::Cut => format!("a cut between {near} and {far}"),
        Disruption::OneWayCut => format!("a one-way cut from {near} to {far}"),
        Disruption::Crash => format!("a crash of {host}"),
        Disruption::PowerCut => format!("a power cut of {host}"),
        Disruption::Pause => format!("a pause of {host}"),
        Disruption::Latency => format!("a latency of up to {amount} ms"),
        Disruption::SlowDisks => format!("a disk latency of up to {amount} ms"),
        Disruption::Unreachable => "a network that reports EHOSTUNREACH".to_owned(),
        Disruption::SmallBuffers => "a small initial size of socket buffers".to_owned(),
        Disruption::Skew => format!("a clock skew of {amount} ms on {host}"),
        Disruption::Drift => format!("a clock drift of {amount} ppm on {host}"),
    }
}

/// What follows the name of a `fault` in a timeline of these `activities`, which goes on until the millisecond `end`.
pub(super) fn duration(fault: &Injection, activities: &[Activity], end: u64) -> String {
    let ends_fault = |it: &Activity| it.act == Act::EndFaults && (fault.at..fault.at + fault.lasts).contains(&it.time);
    match (fault.disruption, fault.lasts) {
        (Disruption::Crash | Disruption::PowerCut, 0) => ", which restarts at once".to_owned(),
        (_, 0) => String::new(),
        (Disruption::Duplicate, lasts) => format!(", {lasts} ms later"),
        _ if activities.iter().any(ends_fault) => ", until `end_faults`".to_owned(),
        (_, lasts) if fault.at + lasts > end => ", until the end".to_owned(),
        (_, lasts) => format!(", for {lasts} ms"),
    }
}

pub(super) struct Wording<'a> {
    execution: &'a Execution,
    pub(super) hosts: Vec<String>,
    /// How much of a message is shown. With `None`, only its length is.
    columns: Option<usize>,
    /// Bytes that are no text are shown too.
    pub(super) shows_binary: bool,
    /// The numbers of the connections of the test's host, from 1. Only these numbers tell the test's clients apart.
    connections: HashMap<usize, usize>,
    /// The frame that has sent or written each message and record, by its stack and site.
    senders: HashMap<(u32, Site), Rc<Frame>>,
    /// The fields of the payloads that are shown.
    neighbours: Fields,
    /// The messages that their receivers have read.
    read: HashSet<&'a Activity>,
    /// The time of the last row.
    end: u64,
}

impl<'a> Wording<'a> {
    pub(super) fn new<'r>(
        execution: &'a Execution,
        senders: HashMap<(u32, Site), Rc<Frame>>,
        shown: impl IntoIterator<Item = &'r Row<'r>>,
        columns: Option<usize>,
    ) -> Self {
        let (mut connections, mut neighbours) = (HashMap::new(), Fields::default());
        for activity in execution.timeline.iter().filter(|it| it.connection > 0 && (it.host == 0 || it.peer == 0)) {
            let next = connections.len() + 1;
            connections.entry(activity.connection).or_insert(next);
        }
        let mut end = 0;
        for row in shown {
            end = row.parts[0].time;
            neighbours.add(&Payload::of(&row.message(&execution.timeline)));
        }
        let receipts = execution.timeline.iter().filter(|it| it.act == Act::Receive);
        let read = receipts.map(|it| &execution.timeline[it.source]).collect();
        Self {
            execution,
            hosts: execution.hosts(),
            columns,
            shows_binary: true,
            connections,
            senders,
            neighbours,
            read,
            end,
        }
    }

    pub(super) fn sender(&self, activity: &Activity) -> Option<&Frame> {
        let sender = self.senders.get(&(activity.stack, activity.site));
        sender.filter(|_| matches!(activity.act, Act::Send | Act::Write)).map(AsRef::as_ref)
    }

    pub(super) fn host(&self, activity: &Activity) -> &str {
        &self.hosts[activity.host]
    }

    /// The host at the other end. `is_numbered` adds the number of a connection of the test's host.
    fn peer(&self, activity: &Activity, is_numbered: bool) -> String {
        let Activity { host, peer, port, connection, .. } = activity;
        let name = if host == peer { format!("port {port}") } else { self.hosts[*peer].clone() };
        match self.connections.get(connection).filter(|_| is_numbered && self.connections.len() > 1) {
            Some(number) => format!("{name} on connection {number}"),
            None => name,
        }
    }

    /// Names the function that has made a message or a record, if the program has several such functions.
    fn maker(&self, activity: &Activity) -> String {
        let symbols: HashSet<_> = self.senders.values().map(|it| &it.symbol).collect();
        let sender = self.sender(activity).filter(|it| !it.symbol.is_empty() && symbols.len() > 1);
        sender.map_or_default(|it| format!(" (made by {})", short_name(&it.symbol)))
    }

    /// The bytes of some consecutive writes. Binary data also gets the name of the function that has written it.
    pub(super) fn payload(&self, parts: &[&Activity]) -> String {
        let payload = Payload::of(parts);
        match (self.columns.filter(|_| payload.length > 0), &payload.gist) {
            (None, _) => format!("{} {}", payload.length, if payload.length == 1 { "byte" } else { "bytes" }),
            (Some(columns), _) if !payload.is_binary => self.neighbours.preview(&payload, columns),
            (Some(columns), _) if self.shows_binary => {
                self.neighbours.preview(&payload, columns) + &self.maker(parts[0])
            }
            (Some(columns), Some(gist)) => console::truncate_str(gist, columns, "..`").into_owned(),
            (Some(_), None) => count(payload.length as u64, "byte") + &self.maker(parts[0]),
        }
    }

    /// The sentence for a row that sums up several messages or writes.
    fn sum(&self, Row { parts, repeats, .. }: &Row<'_>) -> String {
        let all: Vec<&Activity> =
            parts.iter().chain(repeats.iter().flatten()).copied().filter(|it| it.act == parts[0].act).collect();
        let (first, last, number) = (all[0], all[all.len() - 1], all.len() as u64);
        let (maker, until) = (
            self.maker(first),
            if last.time > first.time { format!(", until {} ms", last.time) } else { String::new() },
        );
        if first.act == Act::Write {
            let fate = if first.fate == Fate::Lost { ", and loses that later" } else { "" };
            return format!("writes {number} times to {}{maker}{until}{fate}", first.text.0);
        }
        let noun = |it: &Activity| count(number, if it.connection > 0 { "message" } else { "datagram" });
        if first.act == Act::Receive {
            let [oldest, newest] = [first, last].map(|it| &self.execution.timeline[it.source]);
            return format!(
                "reads {} that {} sent from {} to {} ms",
                noun(oldest),
                self.host(oldest),
                oldest.time,
                newest.time
            );
        }
        let peers: BTreeSet<String> = all.iter().map(|it| self.peer(it, false)).collect();
        let fate = match (first.fate, first.is_held) {
            (Fate::Lost, _) => " lost".to_owned(),
            (Fate::Unsent, _) => " whose writes fail".to_owned(),
            (Fate::Pending, true) => " held back for good".to_owned(),
            (Fate::Arrived, true) => {
                return format!(
                    "to {}: {}{maker} held back until {} ms",
                    names(&Vec::from_iter(peers)),
                    noun(first),
                    last.arrival
                );
            }
            (Fate::Pending | Fate::Arrived, false) => String::new(),
        };
        format!("to {}: {}{maker}{fate}{until}", names(&Vec::from_iter(peers)), noun(first))
    }

    /// The receivers of the `copies` of a message, each with what has become of its copy unless that has arrived at once.
    fn receivers(&self, copies: &[&Activity], is_numbered: bool) -> String {
        let mut groups = BTreeMap::<_, Vec<&Activity>>::new();
        let is_unread = |it: &Activity| {
            (it.act, it.fate) == (Act::Send, Fate::Arrived) && it.arrival < self.end && !self.read.contains(it)
        };
        for copy in copies {
            let arrival = if copies.len() > NAMES_MAX { 0 } else { copy.arrival };
            groups
                .entry((copy.fate != Fate::Arrived, copy.fate, copy.is_held, arrival, is_unread(copy)))
                .or_default()
                .push(copy);
        }
        let describe = |group: Vec<&Activity>| {
            let (first, last) = (group[0], group.iter().map(|it| it.arrival).max().unwrap_or(0));
            let fate = match (first.fate, first.is_held) {
                (Fate::Arrived, _) if first.needs_retransmission && last > first.time => {
                    format!(" (retransmitted, arrives at {last} ms)")
                }
                (Fate::Pending, _) if first.needs_retransmission => " (waits for a retransmission)".to_owned(),
                (Fate::Lost, _) if first.needs_retransmission => " (lost with its connection)".to_owned(),
                (Fate::Arrived, true) if last > first.time => format!(" (held until {last} ms)"),
                (Fate::Arrived, _) if last == first.time => String::new(),
                (Fate::Arrived, _) if group.iter().any(|it| it.arrival < last) => format!(" (arrives by {last} ms)"),
                (Fate::Arrived, _) => format!(" (arrives at {last} ms)"),
                (Fate::Pending, true) => " (held until the end)".to_owned(),
                (Fate::Pending, _) => " (still on its way)".to_owned(),
                (Fate::Lost, true) => " (held, then lost)".to_owned(),
                (Fate::Lost, _) => " (lost)".to_owned(),
                (Fate::Unsent, _) => " (the write fails)".to_owned(),
            };
            names(&group.iter().map(|it| self.peer(it, is_numbered)).collect::<Vec<_>>())
                + &fate
                + if is_unread(first) { " (never fully read)" } else { "" }
        };
        groups.into_values().map(describe).collect::<Vec<_>>().join(" and to ")
    }

    fn change(&self, change: &Activity, is_synced: bool) -> String {
        let text = match change.act {
            Act::Write => {
                format!("writes {} at offset {} to {}", self.payload(&[change]), change.source, change.text.0)
            }
            _ => change.text.0.clone(),
        };
        match change.fate {
            Fate::Lost => text + " (not synced, and lost later)",
            _ if is_synced => text + " and syncs",
            _ if change.act != Act::Write => text,
            _ => {
                let mut syncs = self.execution.timeline.iter().filter(|it| is_sync_of(it, change)).peekable();
                // A program that never syncs this file needs no remark on each write.
                match (syncs.peek().is_some(), syncs.find(|it| it.step > change.step)) {
                    (_, Some(sync)) if sync.time <= self.end => format!("{text} (synced at {} ms)", sync.time),
                    (true, _) => text + " (not synced yet)",
                    (false, _) => text,
                }
            }
        }
    }

    /// The sentence for the `parts` of a row. Only that of a turning point has a subject.
    pub(super) fn parts(&self, parts: &[&Activity], is_numbered: bool) -> String {
        let (first, last) = (parts[0], parts[parts.len() - 1]);
        let (host, text) = (self.host(first), &first.text.0);
        let is_fault = || {
            let taken = self.execution.taken.iter().rfind(|it| it.step <= first.step);
            taken.is_none_or(|it| it.effect == Effect::Fault)
        };
        match first.act {
            Act::Send if continues(first, last) => {
                format!("sends {} to {}", self.payload(parts), self.receivers(&[last], is_numbered))
            }
            Act::Send => format!("sends {} to {}", self.payload(&[first]), self.receivers(parts, is_numbered)),
            Act::Receive => {
                let sent = &self.execution.timeline[first.source];
                format!("reads {}, which {} sent at {} ms", self.payload(&[sent]), self.host(sent), sent.time)
            }
            Act::Close => format!("hangs up on {}", self.receivers(parts, is_numbered)),
            Act::Failure => {
                format!("{text} {}", names(&parts.iter().map(|it| self.peer(it, is_numbered)).collect::<Vec<_>>()))
            }
            Act::Write | Act::Change => self.change(first, last.act == Act::Sync),
            Act::Sync if parts.iter().any(|it| it.text.0.is_empty()) => "syncs all files".to_owned(),
            Act::Sync => format!("syncs {}", names(&parts.iter().map(|it| it.text.0.clone()).collect::<Vec<_>>())),
            Act::Loss if parts.len() > 1 => format!("loses {} unsynced changes, wholly or in part", parts.len()),
            Act::Loss => format!("loses {text}"),
            Act::Print => format!("prints {}", self.payload(parts)),
            Act::Log => format!("{} {}", Header::of(first).map_or("", |it| it.level_name()), Payload::of(parts).text),
            Act::Observe => format!("observes {}", Payload::of(parts).text),
            Act::Call => Payload::of(parts).text,
            Act::Timer => "has a call time out".to_owned(),
            Act::Start => format!("{host} starts again"),
            Act::Explore => "the set-up ends".to_owned(),
            Act::EndFaults => "the test ends all faults".to_owned(),
            Act::Crash | Act::Outage | Act::Recovery => text.clone(),
            Act::Deviation if is_fault() => format!("{host} {text}"),
            Act::Deviation => format!("a task of {host} {text}"),
            Act::Panic => format!("{host} panics"),
        }
    }

    /// The sentence for a `row` in at most so many `columns`.
    pub(super) fn row(&self, row @ Row { parts, repeats, .. }: &Row<'_>, columns: usize) -> String {
        if row.is_sum && !repeats.is_empty() {
            return self.sum(row);
        }
        // A row that stands for several connections names none of them.
        let has_one_connection = repeats.iter().all(|it| it[0].connection == parts[0].connection);
        let text = self.parts(parts, has_one_connection);
        let again = match repeats.iter().map(|it| it[0]).collect::<Vec<_>>()[..] {
            [] => String::new(),
            [.., Activity { time, .. }] if *time == parts[0].time => format!("; {} times", repeats.len() + 1),
            [Activity { time, .. }] => format!("; again at {time} ms"),
            [.., Activity { time, .. }] => format!("; {} more times until {time} ms", repeats.len()),
        };
        console::truncate_str(&text, columns.saturating_sub(again.len()), "..").into_owned() + &again
    }
}
