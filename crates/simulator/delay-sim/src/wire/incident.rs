//! An *incident*: the faults of one execution. Saved traces hold the text of an incident.
//! The *anchor* of a fault says when the fault comes: at a virtual time, or before a certain call of its host from that time on.
//!
//! Unlike a deviation, a fault of an incident names no step. So an execution can follow an incident without knowing its stacks.

use super::settings::Fault;
use crate::text::{named, record};
use std::{fmt, str::FromStr};

/// The name of the host that runs the test's function.
pub const TEST_HOST: &str = "the test";

/// A long outage lasts at least this many milliseconds, since a program may compare times without ever waiting for that long.
const LONG_OUTAGE_MIN: u64 = 120_000;

named! {
    /// What an [`Injection`] does.
    Disruption {
        /// A datagram is lost, or a connection is refused or reset.
        Drop = "drop",
        /// A request for a connection gets no answer.
        NoAnswer = "no-answer",
        /// A write succeeds, but its bytes are lost and its connection is reset.
        LostWrite = "lost-write",
        /// The look-up of a node's name fails.
        FailedLookup = "failed-lookup",
        /// A copy of a datagram arrives when the injection ends.
        Duplicate = "duplicate",
        /// The two groups cannot reach each other. All other hosts reach both.
        Partition = "partition",
        /// The same for the two ends of one link.
        Cut = "cut",
        OneWayCut = "one-way-cut",
        /// The node's connections are closed, and its ports refuse new ones while it is down.
        Crash = "crash",
        /// The node closes no connection, and answers nothing while it is down.
        PowerCut = "power-cut",
        /// No task or thread of the node runs. Its kernel and its clock go on.
        Pause = "pause",
        /// Each packet between two hosts takes up to [`Injection::amount`] milliseconds.
        Latency = "latency",
        /// A node's write or sync of a file takes up to [`Injection::amount`] milliseconds.
        SlowDisks = "slow-disks",
        /// TCP reports `EHOSTUNREACH` on a cut link. This one and those below last until the end.
        Unreachable = "unreachable",
        /// The connections between hosts begin with small buffers.
        SmallBuffers = "small-buffers",
        /// The node's date is [`Injection::amount`] milliseconds ahead.
        Skew = "skew",
        /// The node's clocks run fast by [`Injection::amount`] parts per million.
        Drift = "drift",
    }
}

impl Disruption {
    /// The kind of fault whose budget this disruption spends. `None` marks a part of the incident's *environment*, such as latency.
    pub fn fault(self) -> Option<Fault> {
        Some(match self {
            Self::Drop | Self::NoAnswer | Self::LostWrite | Self::FailedLookup => Fault::Drop,
            Self::Duplicate => Fault::Duplicate,
            Self::Partition => Fault::Partition,
            Self::Cut | Self::OneWayCut => Fault::PartialPartition,
            Self::Crash | Self::PowerCut => Fault::Crash,
            Self::Pause => Fault::Pause,
            Self::Latency | Self::SlowDisks | Self::Unreachable | Self::SmallBuffers | Self::Skew | Self::Drift => {
                return None;
            }
        })
    }

    /// Whether this slows down packets or disks. The `latency` argument of `limit_outages` limits both.
    pub fn is_slowness(self) -> bool {
        matches!(self, Self::Latency | Self::SlowDisks)
    }

    /// Whether it concerns a node's clock. Such an injection begins as soon as the node exists and the test has asked for it.
    pub fn is_of_clock(self) -> bool {
        matches!(self, Self::Skew | Self::Drift)
    }
}

/// One fault of an incident. Times are virtual milliseconds.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Injection {
    pub disruption: Disruption,
    /// The host whose calls are counted. A crash, a pause or a wrong clock strikes this host.
    pub host: String,
    pub at: u64,
    /// The fault comes before this call of the host on a socket or a file, counted from 1 at the time `at`. With 0, the fault
    /// comes at that time as soon as all tasks wait.
    pub call: u32,
    pub lasts: u64,
    /// For a crash, the index of the state of the disk. Otherwise see [`Disruption`].
    pub amount: u32,
    /// The two sides of a partition. A one-way cut stops what the first side sends.
    pub groups: [Vec<String>; 2],
}

impl Injection {
    /// A fault without a duration.
    pub fn new(disruption: Disruption, host: &str, at: u64, call: u32) -> Self {
        Self { disruption, host: host.to_owned(), at, call, lasts: 0, amount: 0, groups: Default::default() }
    }

    /// Whether a failure that needs it is the risk `outages`, unless the test has called `limit_outages`.
    pub fn is_outage(&self) -> bool {
        match self.disruption.fault() {
            Some(fault) => {
                !fault.can_be_instant() || self.disruption == Disruption::PowerCut || self.lasts > 0 || self.call == 0
            }
            None => self.disruption.is_slowness() || self.disruption == Disruption::Unreachable,
        }
    }
}

/// Faults in the order in which they begin.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Incident(pub Vec<Injection>);

fn escaped(name: &str) -> String {
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte);
    name.bytes()
        .map(|byte| if is_plain(byte) { char::from(byte).to_string() } else { format!("%{byte:02x}") })
        .collect()
}

fn unescaped(text: &str) -> Option<String> {
    let mut parts = text.split('%');
    let mut bytes = parts.next()?.as_bytes().to_vec();
    for part in parts {
        let (code, rest) = part.split_at_checked(2)?;
        bytes.push(u8::from_str_radix(code, 16).ok()?);
        bytes.extend(rest.bytes());
    }
    String::from_utf8(bytes).ok()
}

impl fmt::Display for Incident {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for Injection { disruption, host, at, call, lasts, amount, groups } in &self.0 {
            write!(f, "{disruption},host:{}", escaped(host))?;
            let numbers = [("at", *at), ("call", (*call).into()), ("for", *lasts), ("amount", (*amount).into())];
            numbers.iter().filter(|it| it.1 > 0).try_for_each(|(key, number)| write!(f, ",{key}:{number}"))?;
            for (key, group) in ["from", "to"].iter().zip(groups).filter(|it| !it.1.is_empty()) {
                write!(f, ",{key}:{}", group.iter().map(|name| escaped(name)).collect::<Vec<_>>().join("+"))?;
            }
            f.write_str(";")?;
        }
        Ok(())
    }
}

fn parse_injection(text: &str) -> Option<Injection> {
    let mut fields = text.split(',');
    let mut injection = Injection::new(fields.next()?.parse().ok()?, TEST_HOST, 0, 0);
    // Longer times would overflow the clock.
    let time = |value: &str| value.parse().ok().filter(|time| *time <= super::NEVER / super::MILLISECOND);
    for field in fields {
        match field.split_once(':')? {
            ("host", name) => injection.host = unescaped(name)?,
            ("at", value) => injection.at = time(value)?,
            ("call", value) => injection.call = value.parse().ok()?,
            ("for", value) => injection.lasts = time(value)?,
            ("amount", value) => injection.amount = value.parse().ok()?,
            (side @ ("from" | "to"), names) => {
                injection.groups[usize::from(side == "to")] = names.split('+').map(unescaped).collect::<Option<_>>()?;
            }
            _ => return None,
        }
    }
    Some(injection)
}

impl FromStr for Incident {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let parse = |text| parse_injection(text).ok_or_else(|| format!("`{text}` is not a fault of an incident"));
        text.split_terminator(';').map(parse).collect::<Result<_, _>>().map(Self)
    }
}

record! {
    /// The size of an execution without faults, to which random incidents are fitted. Times are virtual milliseconds.
    #[derive(Copy, Default)]
    Scale ':' {
        /// The calls on sockets and files at which a fault could have come.
        calls: u32,
        /// Those of them that are of a rare kind, or near a write to a file.
        notable_calls: u32,
        /// The messages that are their host's first after such a write.
        announcements: u32,
        /// The time from the first of the calls to the end.
        span: u64,
        /// The shortest and the longest of the program's sleeps and timeouts, or 0.
        shortest_wait: u64,
        longest_wait: u64,
        /// A bit for each [`Fault`] that has applied to some call.
        faults: u32,
        /// The test calls `explore_from_here`.
        skips_set_up: bool,
        /// The steps before that call, if several incidents can begin from there; or else 0.
        start_steps: u32,
    }
}

impl Scale {
    /// The length of an outage that outlasts all waits of the program.
    pub fn long_outage(self) -> u64 {
        LONG_OUTAGE_MIN.max(3 * self.longest_wait.max(self.span))
    }
}

record! {
    /// The limits of one random incident.
    #[derive(Copy)]
    Sample ',' {
        scale: Scale,
        /// After this step all outages end, and no further fault comes.
        steps: u32,
        most_faults: u32,
        has_environment: bool,
        /// The first outage is to outlast all waits of the program.
        is_long: bool,
        /// The seed of the faults, or 0 to use the schedule's seed. It is first used at `explore_from_here`, so incidents with one
        /// schedule seed and different values here can share a started cluster.
        branch: u64,
    }
}

/// Asks the simulator to make up the incident of an execution.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Draw {
    /// The incident is empty, and the execution reports its [`Scale`].
    Measure,
    Sample(Sample),
}

impl fmt::Display for Draw {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Measure => f.write_str("measure"),
            Self::Sample(sample) => sample.fmt(f),
        }
    }
}

impl FromStr for Draw {
    type Err = ();

    fn from_str(text: &str) -> Result<Self, ()> {
        if text == "measure" { Ok(Self::Measure) } else { text.parse().map(Self::Sample) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_incident_keeps_its_text_whatever_its_hosts_are_called() {
        let text = "partition,host:a,at:7,call:2,for:30,from:a,to:the%20test+%c3%a9%2c%3b;crash,host:b,amount:1;";
        let incident: Incident = text.parse().unwrap();
        assert_eq!(incident.0[0].groups[1], [TEST_HOST, "é,;"]);
        assert_eq!(incident.to_string(), text);
        for damaged in ["flood,host:a;", "crash,at:soon;", "crash,host:%4;", "crash,for:18446744073709551615;"] {
            assert!(damaged.parse::<Incident>().is_err(), "{damaged}");
        }
    }
}
