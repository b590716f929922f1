//! Lists the kinds of *risk*: conditions that a test was not written for, and that the simulator tries all the same.
//!
//! The searches, the reports, the flags and the settings file all read the one table in this file. To add a kind of risk:
//!
//! 1. In `crates/simulator/delay-sim/src/wire/`, add a `Switch` that turns the condition on, a `Fact` that says that it has happened, and an `Effect` for
//!    reports. Saved traces lack the switch, so they stay as they are.
//! 2. Where the condition applies, call `Scheduler::choose`, as `Transfer::shortened` in `calls/transfer.rs` does.
//! 3. Append a row to the table, and one in `result/checks.rs`. Only `Search::Side` and `Search::Generated` need a phase of their own.
//! 4. Update the help snapshots, the reference and the guide. Add a program that breaks under the condition to
//!    `cargo-delay/tests/unchanged/`. The program has to start a runtime or a second thread.

use crate::execution::{Execution, Failure};
use delay_sim::wire::{Command, Fact, Settings, Switch};
use serde::{Deserialize, Serialize};
use std::fmt;

/// One row of the table.
struct Row {
    name: &'static str,
    help: &'static str,
    assumption: &'static str,
    control: Control,
    search: Search,
    occurs_in: fn(&Execution) -> bool,
}

/// The switch that tells the simulator whether to try a condition.
enum Control {
    OnWith(Switch),
    OffWith(Switch),
}

/// Which searches try a condition.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Search {
    /// The main searches choose the condition at single steps. Side searches and generated races leave the condition out.
    Main,
    /// The condition has a phase of its own, and all other searches leave it out.
    Side,
    /// The condition holds for whole executions, in any search.
    Any,
    /// The condition needs a scenario, a trial, a pair of tests or an incident, so its switch means nothing to the other searches.
    Generated,
}

macro_rules! risks {
    ($($risk:ident $row:tt)*) => {
        /// A kind of `RISK`. Those that show the most real bugs come first. A finding that needs several is named after the last.
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
        pub enum Risk {
            $($risk),*
        }

        impl Risk {
            pub const ALL: [Self; [$(Risk::$risk),*].len()] = [$(Self::$risk),*];

            fn row(self) -> Row {
                match self {
                    $(Self::$risk => Row $row),*
                }
            }
        }
    };
}

risks! {
    Commands {
        name: "commands",
        help: "A command that changes files is killed, finds the disk full, or runs beside a copy of itself",
        assumption: "the test lets its command run undisturbed, but a user's command can be killed, find the disk full, or run twice at once",
        control: Control::OffWith(Switch::NoCommands),
        search: Search::Generated,
        occurs_in: |it| it.damage.is_some() && !it.commands.iter().any(Command::is_closure),
    }
    OtherTests {
        name: "other-tests",
        help: "A test fails beside or after another one that changes a static, a variable, a port or a file",
        assumption: "the test passes alone, but `cargo test` runs the tests of a binary on threads of one process",
        control: Control::OffWith(Switch::NoOtherTests),
        search: Search::Generated,
        occurs_in: |it| it.has(Fact::HasPartner),
    }
    Flavor {
        name: "flavor",
        help: "A test that was written for one thread runs on several, or the machine has 1 or 16 processors",
        assumption: "the test runs on one thread (current_thread), but this schedule needs several threads, as under `#[tokio::main]`",
        control: Control::OffWith(Switch::AsWritten),
        search: Search::Any,
        occurs_in: |it| it.has(Fact::IsConverted) || it.unusual_processors().is_some(),
    }
    ShortIo {
        name: "short-io",
        help: "A socket reads or writes fewer bytes than it could",
        assumption: "a socket may move fewer bytes than asked, though on loopback it seldom does",
        control: Control::OffWith(Switch::NoShortIo),
        search: Search::Main,
        occurs_in: |it| it.has(Fact::HasShortIo),
    }
    TaskPanics {
        name: "task-panics",
        help: "A task or thread that nobody awaits always panics, or the result of `join` is ignored",
        assumption: "a task or thread panics whenever it gets that far, and nobody awaits it; the test may intend that",
        control: Control::OffWith(Switch::NoTaskPanics),
        search: Search::Any,
        occurs_in: |it| it.unjoined_panic().is_some(),
    }
    SlowTasks {
        name: "slow-tasks",
        help: "A task is late, and a sleep or timeout ends meanwhile",
        assumption: "a task is late, as on a loaded machine, and a sleep or a timeout ends meanwhile",
        control: Control::OnWith(Switch::SlowTasks),
        search: Search::Side,
        occurs_in: |it| it.has(Fact::IsLate) && !it.has(Fact::Cancels) || it.has(Fact::HasLateChild),
    }
    Cancellation {
        name: "cancellation",
        help: "A timeout drops a future at one of its awaits",
        assumption: "a timeout drops a future halfway; the test goes on, and breaks later",
        control: Control::OnWith(Switch::Cancellation),
        search: Search::Side,
        occurs_in: |it| it.has(Fact::Cancels),
    }
    Yields {
        name: "yields",
        help: "tokio forces a busy task to yield",
        assumption: "a busy task uses up its cooperative budget, and tokio makes it yield at this `await`",
        control: Control::OnWith(Switch::Yields),
        search: Search::Side,
        occurs_in: |it| it.has(Fact::Yields),
    }
    Requests {
        name: "requests",
        help: "Two HTTP requests of a sequential test overlap. Only --race-requests searches for this",
        assumption: "the test sends its requests one at a time, but two clients can send these at once",
        control: Control::OnWith(Switch::RaceRequests),
        search: Search::Generated,
        occurs_in: Execution::races_requests,
    }
    Outages {
        name: "outages",
        help: "A test that allows faults meets latency, downtime or a partition of any length",
        assumption: "real networks have latency and outages of any length; `limit_outages` states which ones the test has to survive",
        control: Control::OffWith(Switch::NoOutages),
        search: Search::Generated,
        occurs_in: |it| it.has(Fact::HasUnstatedOutage),
    }
    DataRace {
        name: "data-race",
        help: "Two threads access the same memory, and nothing orders them. Denying this kind by name implies --check-memory",
        assumption: "the test has passed, but a data race is undefined behaviour, so another compiler or processor may break it",
        control: Control::OnWith(Switch::DataRaces),
        search: Search::Side,
        occurs_in: |it| it.failure() == Some(Failure::DataRace),
    }
    WeakMemory {
        name: "weak-memory",
        help: "An atomic load returns an older value, as its ordering allows. Denying this kind by name implies --check-memory",
        assumption: "a load returns an older value; the orderings allow that, although it may be rare or impossible on your processor",
        control: Control::OnWith(Switch::StaleReads),
        search: Search::Side,
        occurs_in: |it| it.has(Fact::ReadsStale),
    }
}

impl Risk {
    /// The risks in which a task is late.
    pub const LATE: [Self; 2] = [Self::SlowTasks, Self::Cancellation];

    /// The risks that `--check-memory` turns on.
    pub const MEMORY: [Self; 2] = [Self::DataRace, Self::WeakMemory];

    /// The risks that this kind of `search` tries.
    pub fn of(search: Search) -> impl Iterator<Item = &'static Self> {
        Self::ALL.iter().filter(move |risk| risk.search() == search)
    }

    /// The switches that a run without options needs.
    pub fn default_switches() -> Vec<Switch> {
        Self::switches(
            Self::ALL.into_iter().filter(|risk| risk.search() != Search::Generated && !Self::MEMORY.contains(risk)),
        )
    }

    /// The switches that turn these `risks` on.
    pub fn switches(risks: impl IntoIterator<Item = Self>) -> Vec<Switch> {
        let controls = risks.into_iter().map(|risk| risk.row().control);
        controls.filter_map(|control| if let Control::OnWith(switch) = control { Some(switch) } else { None }).collect()
    }

    /// `settings`, changed so that no schedule has one of the `risks`.
    pub fn excluded<'a>(risks: impl IntoIterator<Item = &'a Self>, settings: &Settings) -> Settings {
        risks.into_iter().fold(settings.clone(), |settings, risk| match risk.row().control {
            Control::OnWith(switch) => settings.without(switch),
            Control::OffWith(switch) if *risk == Self::Flavor => settings.with(switch).with_usual_processors(),
            Control::OffWith(switch) => settings.with(switch),
        })
    }

    /// `settings` without the risks of the main and the side searches, except for those that are `kept`.
    pub(crate) fn only(kept: &[Self], settings: &Settings) -> Settings {
        Self::excluded(Self::of(Search::Main).chain(Self::of(Search::Side)).filter(|it| !kept.contains(it)), settings)
    }

    /// The name in flags, reports and the settings file.
    pub fn name(self) -> &'static str {
        self.row().name
    }

    /// The text for `--help`.
    pub fn help(self) -> &'static str {
        self.row().help
    }

    /// The harsher condition that an `execution` has had, as a report explains it.
    pub fn assumption(self, execution: &Execution) -> String {
        match self {
            Self::Flavor if let Some(processors) = execution.unusual_processors() => {
                format!(
                    "the program asks for the number of processors, and this schedule needs a machine with {processors}"
                )
            }
            Self::TaskPanics if execution.has(Fact::IgnoresJoin) => {
                "a thread panics, and the result of its `join` is ignored; the test may intend that".to_owned()
            }
            _ => self.row().assumption.to_owned(),
        }
    }

    pub(crate) fn search(self) -> Search {
        self.row().search
    }

    /// Whether schedules with these `settings` may have the condition.
    pub fn is_allowed_by(self, settings: &Settings) -> bool {
        Self::excluded([&self], settings) != *settings
    }

    /// Whether an `execution` has had the condition.
    pub(crate) fn occurs_in(self, execution: &Execution) -> bool {
        (self.row().occurs_in)(execution)
    }
}

impl fmt::Display for Risk {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}
