//! The settings of a schedule, whose text saved traces hold.

use super::{commands::Trial, incident::Incident, pairs::Pair};
use crate::{scenario::Scenario, text::named};
use std::{fmt, str::FromStr};

/// The revision of the simulator that a new trace records. Each release raises it, so a lower one marks an old trace, which
/// `cargo-delay/src/unchanged/explore/migration.rs` migrates. The simulator never looks at it. A trace without one has the first.
pub const REVISION: u32 = 8;

named! {
    /// The order of ready tasks that costs no delay.
    Explorer {
        /// In the order in which they were woken.
        Rr = "rr",
        /// The last one woken first.
        Rtc = "rtc",
        /// By a random rank for each wake.
        Prr = "prr",
        /// By a random rank for each task.
        Ordered = "ordered",
    }
}

impl Explorer {
    /// Whether its order depends on the seed.
    pub fn is_random(self) -> bool {
        matches!(self, Self::Prr | Self::Ordered)
    }
}

named! {
    /// A kind of fault with a budget.
    Fault {
        Drop = "drop",
        Duplicate = "duplicate",
        Partition = "partition",
        Crash = "crash",
        IoError = "io-error",
        PartialPartition = "partial-partition",
        Pause = "pause",
        Kill = "kill",
    }
}

impl Fault {
    /// Whether an incident can have it without an outage.
    pub fn can_be_instant(self) -> bool {
        matches!(self, Self::Drop | Self::Duplicate | Self::Crash)
    }
}

named! {
    /// A setting that is on or off.
    Switch {
        /// `#[tokio::test]` keeps its flavor.
        AsWritten = "as-written",
        /// A delay may last until the next timer.
        RealTime = "real-time",
        /// Reads and writes are never cut short.
        NoShortIo = "no-short-io",
        /// A panic of a task that nobody joins is no failure.
        NoTaskPanics = "no-task-panics",
        /// An execution goes on after such a panic, and reports all of them. The driver knows which ones are accepted.
        AllTaskPanics = "all-task-panics",
        /// When the body has returned, its tasks and threads run until they wait.
        Lingers = "lingers",
        /// One task may be late by a span of time.
        SlowTasks = "slow-tasks",
        /// One timer may expire while the work beside it waits.
        Cancellation = "cancellation",
        /// A task waits for one of its runtime's workers, or in the LIFO slot of one.
        Workers = "workers",
        /// A task may use up its cooperative budget at any of tokio's resources. No task is delayed.
        Yields = "yields",
        /// The failure was found with real sleeps, so its replay needs them too. The simulator itself goes by [`Pace`](super::Pace).
        RealSleeps = "real-sleeps",
        /// The simulator follows the test's HTTP requests, so that a [`Scenario`] can race them.
        RaceRequests = "race-requests",
        /// The race of two requests begins at the first one. The second one is made from that of the default schedule.
        EarlyRequest = "early-request",
        /// A delayed child process goes on as soon as the test sleeps.
        NoLateChildren = "no-late-children",
        /// The crash of a `crash_test` stops no thread. The workload runs to its end, and then its later changes are undone.
        DeferredCrash = "deferred-crash",
        /// The driver sets no failure aside. The trace of a failure that was set aside has this switch.
        NoExcuses = "no-excuses",
        /// A random incident has no outage, unless the test states the limits of those.
        NoOutages = "no-outages",
        /// The execution does not report the programs that change files, so none of them gets a [`Trial`].
        NoCommands = "no-commands",
        /// The execution does not report what the test shares, so the test gets no [`Pair`].
        NoOtherTests = "no-other-tests",
        /// Plain accesses are checked for data races. This needs a build for `--check-memory`.
        DataRaces = "data-races",
        /// An atomic load may return an older value, where its ordering allows that. This needs the same build.
        StaleReads = "stale-reads",
        /// The execution ends at its first data race, so that a report of a long test needs only the events up to that race.
        EndsAtRace = "ends-at-race",
        /// Freed memory keeps its bytes while it is in quarantine. A test that passes only with this switch reads freed memory.
        NoPoison = "no-poison",
        /// Freed memory goes back to the allocator at once, for a test that relies on the addresses that the allocator returns.
        NoQuarantine = "no-quarantine",
        /// The test gets the real date, for a test that passes only if its date is that of a real child process.
        RealDate = "real-date",
        /// The machine has fewer or more processors than usual. See [`Settings::processors`].
        OneProcessor = "one-processor",
        ManyProcessors = "many-processors",
    }
}

/// Everything that decides an execution but its seed and deviations.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Settings {
    pub explorer: Explorer,
    pub switches: Vec<Switch>,
    pub faults: Vec<(Fault, u32)>,
    /// See [`REVISION`].
    pub revision: u32,
    /// The Unix time at which the clock starts, in seconds. Without one, it starts on 2027-01-01.
    pub date: Option<u64>,
    pub scenario: Option<Scenario>,
    pub trial: Option<Trial>,
    pub pair: Option<Pair>,
    /// A schedule with an incident has no deviations.
    pub incident: Option<Incident>,
    /// The names of the executables that run as real processes, or [`Self::ALL_BINARIES`].
    pub real_binaries: Vec<String>,
}

impl Default for Settings {
    fn default() -> Self {
        Self::new(Vec::new(), Vec::new())
    }
}

impl Settings {
    /// What the text begins with. Saved traces hold it, also those of tests without tokio.
    pub const PREFIX: &str = "tokio ";

    /// Stands for every executable in [`Self::real_binaries`].
    pub const ALL_BINARIES: &str = "*";

    /// With one processor, some crates would take paths without synchronisation.
    pub const USUAL_PROCESSORS: u32 = 2;

    /// Whether the executable with this `name` has to run as a real process.
    pub fn keeps_real(&self, name: &str) -> bool {
        self.real_binaries.iter().any(|real| real == name || real == Self::ALL_BINARIES)
    }

    /// Settings for a new search, still without a date.
    pub fn new(switches: Vec<Switch>, faults: Vec<(Fault, u32)>) -> Self {
        Self {
            explorer: Explorer::Rr,
            switches,
            faults,
            revision: REVISION,
            date: None,
            scenario: None,
            trial: None,
            pair: None,
            incident: None,
            real_binaries: Vec::new(),
        }
    }

    pub fn has(&self, switch: Switch) -> bool {
        self.switches.contains(&switch)
    }

    /// The same settings with `switch` on.
    #[must_use]
    pub fn with(&self, switch: Switch) -> Self {
        let mut settings = self.clone();
        settings.switches.extend((!self.has(switch)).then_some(switch));
        settings
    }

    /// The same settings with `switch` off.
    #[must_use]
    pub fn without(&self, switch: Switch) -> Self {
        Self { switches: self.switches.iter().copied().filter(|it| *it != switch).collect(), ..self.clone() }
    }

    /// Whether a schedule with these settings needs a build for `--check-memory`.
    pub fn checks_memory(&self) -> bool {
        self.has(Switch::DataRaces) || self.has(Switch::StaleReads)
    }

    /// The number of processors that the program sees.
    pub fn processors(&self) -> u32 {
        match (self.has(Switch::OneProcessor), self.has(Switch::ManyProcessors)) {
            (true, _) => 1,
            (_, true) => 16,
            _ => Self::USUAL_PROCESSORS,
        }
    }

    /// The same settings with the usual number of processors.
    #[must_use]
    pub fn with_usual_processors(&self) -> Self {
        self.without(Switch::OneProcessor).without(Switch::ManyProcessors)
    }

    /// Whether the driver has made up a race or a trial, so that the test does not run as it is written.
    pub fn is_generated(&self) -> bool {
        self.scenario.is_some() || self.trial.is_some()
    }

    /// Whether the driver forces a collision, which must not reach a server, a real child process or a real file.
    pub fn is_confined(&self) -> bool {
        self.trial.is_some() || self.pair.is_some()
    }

    /// Whether a task may be late, in either way.
    pub fn has_lateness(&self) -> bool {
        self.has(Switch::SlowTasks) || self.has(Switch::Cancellation)
    }
}

/// Reads `drop=1` and the like.
pub fn parse_fault(text: &str) -> Result<(Fault, u32), String> {
    let (kind, most) = text.split_once('=').ok_or("expected a fault and a number, such as drop=1")?;
    Ok((kind.trim().parse()?, most.trim().parse().map_err(|_| format!("`{most}` is not a number"))?))
}

impl fmt::Display for Settings {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}", Self::PREFIX, self.explorer)?;
        self.switches.iter().try_for_each(|switch| write!(f, " {switch}"))?;
        self.faults.iter().try_for_each(|(fault, most)| write!(f, " {fault}={most}"))?;
        // A text without a revision stands for the first.
        if self.revision > 1 {
            write!(f, " revision={}", self.revision)?;
        }
        self.date.map_or(Ok(()), |date| write!(f, " date={date}"))?;
        self.real_binaries.iter().try_for_each(|name| write!(f, " real={name}"))?;
        self.incident.as_ref().map_or(Ok(()), |incident| write!(f, " incident={incident}"))?;
        self.trial.map_or(Ok(()), |trial| write!(f, " trial={trial}"))?;
        self.pair.as_ref().map_or(Ok(()), |pair| write!(f, " pair={pair}"))?;
        self.scenario.as_ref().map_or(Ok(()), |scenario| write!(f, " race={scenario}"))
    }
}

impl FromStr for Settings {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let mut words = text.strip_prefix(Self::PREFIX).ok_or("it does not belong to an unchanged test")?.split(' ');
        let explorer = words.next().unwrap_or_default().parse()?;
        let mut settings = Self { explorer, revision: 1, ..Self::new(Vec::new(), Vec::new()) };
        for word in words {
            let invalid = |_| format!("`{word}` does not end in a number");
            match word.split_once('=') {
                None => settings.switches.push(word.parse()?),
                Some(("revision", number)) => settings.revision = number.parse().map_err(invalid)?,
                Some(("date", seconds)) => settings.date = Some(seconds.parse().map_err(invalid)?),
                Some(("real", name)) => settings.real_binaries.push(name.to_owned()),
                Some(("race", scenario)) => settings.scenario = Some(scenario.parse()?),
                Some(("trial", trial)) => {
                    settings.trial = Some(trial.parse().map_err(|()| format!("`{trial}` is not a trial"))?);
                }
                Some(("pair", pair)) => {
                    settings.pair = Some(pair.parse().map_err(|()| format!("`{pair}` is not a pair of tests"))?);
                }
                Some(("incident", incident)) => settings.incident = Some(incident.parse()?),
                Some(_) => settings.faults.push(parse_fault(word)?),
            }
        }
        if settings.revision > REVISION {
            return Err("it was saved by a newer cargo-delay".to_owned());
        }
        Ok(settings)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn settings_of_each_revision_keep_their_text() {
        for (text, revision, date) in [
            ("tokio rr workers drop=1", 1, None),
            ("tokio prr yields drop=1 revision=2 date=1800000000", 2, Some(1_800_000_000)),
            ("tokio rr crash=2 io-error=1 revision=3", 3, None),
            ("tokio rr real-sleeps revision=4", 4, None),
            ("tokio rr race-requests revision=4 race=0/1/1|2/", 4, None),
            ("tokio rr revision=5 incident=crash,host:a,at:3;", 5, None),
            ("tokio rr revision=6 incident=slow-disks,host:a,call:1,for:9,amount:2;", 6, None),
            ("tokio rr revision=8 trial=2:in-turn:0:", 8, None),
            ("tokio rr revision=8 pair=second,20,cart::pays,", 8, None),
        ] {
            let settings: Settings = text.parse().unwrap();
            assert_eq!((settings.revision, settings.date, settings.to_string().as_str()), (revision, date, text));
        }
        assert!(format!("tokio rr revision={}", REVISION + 1).parse::<Settings>().is_err());
        assert!("tokio rr date=today".parse::<Settings>().is_err());
    }
}
