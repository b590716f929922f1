//! The request for one execution: a schedule, and the limits of that execution.
//!
//! An execution is *narrated* if it reports its events, instead of the deviations to try next ([`Limits::is_narrated`]).

use super::{
    hash::mix_bytes,
    incident::{Draw, Incident, Injection},
    memory::Culprit,
    settings::{Settings, Switch},
};
use crate::{
    scenario::Text,
    text::{named, record},
};

/// The alternatives of a [`Deviation`] at an operation. Traces hold these numbers.
pub mod delay {
    /// Until the others wait.
    pub const LONG: u32 = 1;
    pub const ONE_TURN: u32 = 2;
    pub const PAST_TIMER: u32 = 3;
    /// As [`LONG`], but after the operation: what comes next is a plain access, or other code that has no steps.
    pub const AFTER: u32 = 4;
    /// As [`LONG`], and for each other task that comes to the same call.
    pub const ALL: u32 = 5;
    /// Until another has used the same word, and no longer. If none does, as [`LONG`].
    pub const UNTIL_PASSED: u32 = 6;
    /// The same, and again whenever the task comes back to this call.
    pub const EACH_TIME: u32 = 7;
    /// A number above this: for so many milliseconds.
    pub const LATE: u32 = 1000;
}

named! {
    /// Which waits take real time once the test has a server or a child process. Waits for an answer always do.
    #[derive(Default)]
    Pace {
        #[default]
        Virtual = "virtual",
        /// Sleeps take real time, and the time of a slow request passes on the test's clock.
        Sleeps = "sleeps",
        /// So does the wait of a late task.
        All = "all",
    }
}

record! {
    /// What a step does and in which function, as the hashes of their names. Edits elsewhere leave it as it is.
    #[derive(Copy, Default)]
    Label ':' {
        operation: u32,
        function: u32,
    }
}

impl Label {
    /// Stands for any step but a [`Kind::Count`](super::Kind::Count). Traces that name no operation count these.
    pub const ANY: Self = Self { operation: 0, function: 0 };

    /// Of a text such as `at Mutex::lock in Cart::add`.
    pub fn of(text: &str) -> Self {
        let (operation, function) = text.split_once(" in ").unwrap_or((text, ""));
        Self { operation: mix_bytes(1, operation) as u32, function: mix_bytes(1, function) as u32 }
    }
}

record! {
    /// A departure from the explorer's order. It counts only its own task's steps with one label, so it stays valid
    /// when other deviations are removed, or the program is edited.
    Deviation ',' {
        process: String,
        label: Label,
        /// From 1.
        nth: u32,
        /// From 1.
        alternative: u32,
    }
}

record! {
    /// The `nth` step at a place, from 1.
    #[derive(Copy)]
    Visit ':' {
        place: u64,
        nth: u32,
    }
}

record! {
    /// Makes one poll of a `select!` begin with another branch, to learn whether a failure depends on that choice.
    #[derive(Copy, Default)]
    ForcedSelect ':' {
        /// Among the [`Kind::Selects`](super::Kind::Selects) events of a narrated execution, from 1; or 0 for none.
        nth: u32,
        branch: u32,
    }
}

record! {
    /// How far an execution may go, and what it tells.
    #[derive(Copy, Default)]
    Limits ',' {
        steps: u32,
        /// Of real time.
        milliseconds: u32,
        /// Resident bytes.
        memory: u64,
        /// The step before which a debugger is to stop, or 0.
        stop: u32,
        /// Events instead of candidates.
        is_narrated: bool,
        /// The most verbose log level that a narrated execution records, from 1 for `ERROR` to 5 for `TRACE`.
        /// Any level also records `observe` values and client calls. With 0, none of these is recorded.
        log_level: u8,
        /// Also [`Fact::Branches`](super::Fact::Branches) and, without deviations, the [`Relevance`](super::Relevance) of each candidate.
        is_proving: bool,
        /// Also [`Fact::Samples`](super::Fact::Samples).
        is_profiled: bool,
        forced_select: ForcedSelect,
        pace: Pace,
        /// In milliseconds, the longest silence that a paced execution waits through before its clock jumps.
        patience: u32,
        /// The scope of a [`Suspect`](super::Suspect), or 0. The first timer there expires before the work beside it has begun.
        probe: u64,
        /// Asks the simulator to pause at `explore_from_here`, and to fork from there for each following request (`server/start.rs`).
        keeps_start: bool,
        /// The access whose stack a narrated execution has to record, because an earlier run of the schedule has blamed that access.
        watched: Culprit,
    }
}

/// One execution.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub struct Schedule {
    pub settings: Settings,
    pub seed: u64,
    pub deviations: Vec<Deviation>,
    /// Further deviations, by place, since each changes the numbers of the steps after it. The reply tells what they came to.
    pub sweep: Vec<Visit>,
    /// Set if the simulator is to make up the incident of the settings. The reply tells what that incident came to.
    pub draw: Option<Draw>,
    /// The test's requests and responses by turns, as its default schedule has had them, up to the last request of the scenario.
    /// The test gets these responses in place of those that a race delays or changes. A trial has its command's input here.
    pub usual_messages: Vec<Text>,
}

impl Schedule {
    /// One without a sweep.
    pub fn new(settings: Settings, seed: u64, deviations: Vec<Deviation>) -> Self {
        Self { settings, seed, deviations, sweep: Vec::new(), draw: None, usual_messages: Vec::new() }
    }

    /// The same schedule with `switch` on.
    #[must_use]
    pub fn with(&self, switch: Switch) -> Self {
        Self { settings: self.settings.with(switch), ..self.clone() }
    }

    /// The faults of its incident, if it has one.
    pub fn injections(&self) -> &[Injection] {
        self.settings.incident.as_ref().map_or(&[], |incident| &incident.0)
    }

    /// The same schedule with another incident.
    #[must_use]
    pub fn with_injections(&self, injections: &[Injection]) -> Self {
        Self {
            settings: Settings { incident: Some(Incident(injections.to_vec())), ..self.settings.clone() },
            ..self.clone()
        }
    }

    /// Whether its execution can do without a log of steps (`scheduler/light.rs`).
    pub fn is_light(&self, limits: Limits) -> bool {
        let Self { settings, deviations, sweep, .. } = self;
        let has_choices =
            !deviations.is_empty() || !sweep.is_empty() || settings.has_lateness() || settings.has(Switch::Yields);
        settings.incident.is_some() && !limits.is_narrated && !limits.is_proving && !has_choices
    }

    /// Whether its execution looks at no stack, except to tell panics apart. Such an execution can run in a build with inlining.
    pub fn needs_no_stacks(&self, limits: Limits) -> bool {
        // The measurement tells timers apart by their stacks.
        self.is_light(limits) && self.draw != Some(Draw::Measure)
    }

    /// Whether this random incident belongs to a group whose executions are identical until the test calls `explore_from_here`.
    pub fn shares_start(&self) -> bool {
        matches!(self.draw, Some(Draw::Sample(sample)) if sample.branch != 0)
    }

    /// Whether both schedules belong to the same such group, so that one started cluster can serve both.
    pub fn shares_start_with(&self, other: &Self) -> bool {
        self.shares_start() && other.shares_start() && (self.seed, &self.settings) == (other.seed, &other.settings)
    }

    /// The line that asks for this execution.
    pub fn request(&self, limits: Limits) -> String {
        let mut fields = vec![limits.to_string(), self.settings.to_string(), self.seed.to_string()];
        fields.push(self.sweep.iter().map(|visit| visit.to_string() + " ").collect());
        fields.push(self.draw.map_or_default(|draw| draw.to_string()));
        fields.push(self.usual_messages.len().to_string());
        fields.extend(self.usual_messages.iter().map(ToString::to_string));
        fields.extend(self.deviations.iter().map(ToString::to_string));
        fields.join("\t") + "\n"
    }

    /// Reads such a line.
    pub fn from_request(line: &str) -> Option<(Self, Limits)> {
        let mut fields = line.trim_end_matches('\n').split('\t');
        let (limits, settings, seed) =
            (fields.next()?.parse().ok()?, fields.next()?.parse().ok()?, fields.next()?.parse().ok()?);
        let sweep = fields.next()?.split_whitespace().map(str::parse).collect::<Result<_, _>>().ok()?;
        let draw = fields.next()?.parse().ok();
        let messages = fields.next()?.parse().ok()?;
        let usual_messages = fields.by_ref().take(messages).map(str::parse).collect::<Result<_, _>>().ok()?;
        let deviations = fields.map(str::parse).collect::<Result<_, _>>().ok()?;
        Some((Self { settings, seed, deviations, sweep, draw, usual_messages }, limits))
    }
}
