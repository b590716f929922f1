//! What a test does with an explorer at hand: confirm and minimise a finding, or replay a trace.

use super::{
    bound::{BeyondBound, Bound, Distance},
    checkpoint::{Assumptions, Checkpoint},
    config::Expect,
    quiet,
    quiet::Prints,
    stepper,
};
use crate::replay::{
    self, Replayed,
    minimise::{self, ExactSearch},
    story::Story,
};
use delay_core::{
    live::{Live, Status, event::Event, relies_on_waker, traced},
    world::Choice,
};
use delay_explorers::{
    any::AnyExplorer,
    search::{Context, Program, Ran, budget::Budget, run, saved::Saved},
};
use delay_formats::{
    settings::{
        Settings,
        fault::{Faults, Time},
        splits::Splits,
    },
    trace::{TestName, Trace, Verdict},
    verdict::{Divergence, Finding, Forever, Violation},
};
use std::time::Duration;

/// What is asked for.
#[derive(Debug, Clone, Copy)]
pub(super) enum Work<'t> {
    Explore,
    /// Explore, and leave a failure as it was found.
    Find,
    Replay(&'t Trace),
}

/// Whether a person is to see what a replayed execution prints.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Shown {
    Yes,
    No,
    /// As it happens, in the only execution: a debugger's breakpoints are hit once.
    Once,
    /// Step by step from this step or event on.
    Until(String),
}

/// A failing execution, confirmed and minimised.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Failure {
    /// What is saved.
    pub trace: Trace,
    /// The events with their places in the code.
    pub events: Vec<Event>,
    /// What was violated.
    pub violation: Violation,
    /// What the report shows. Its parts may change in any release.
    #[doc(hidden)]
    pub story: Story,
}

impl Failure {
    /// The failure of a replay, if it has one.
    pub(super) fn of(replayed: &Replayed) -> Option<Self> {
        let Replayed { trace, events, violation, story } = replayed.clone();
        Some(Self { trace, events, violation: violation?, story })
    }

    /// The failure must have been minimised or narrated, because only those count its deviations.
    pub(super) fn distance(&self) -> Distance {
        Distance { delays: self.trace.delays, deviations: self.story.deviation_count }
    }
}

/// What the user has already said about a failure.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Standing {
    New,
    /// A pin has recorded the failure, so it fails the test however many delays it has.
    Pinned,
    /// The settings file accepts the failure, so samples beyond `max_delays` ignore it.
    Accepted,
}

/// The failures beyond `max_delays` that samples have found.
#[derive(Clone, Debug, Default)]
pub(super) struct Risks {
    /// The failure with the fewest deviations, which is reported unless the test fails.
    pub(super) smallest: Option<Failure>,
    /// One violation for each distinct failure.
    pub(super) distinct: Vec<Violation>,
    /// How many samples were minimised.
    pub(super) minimised: u32,
}

/// A failure that the search has seen, and that could be neither confirmed nor ruled out. It leaves the test open.
#[derive(Clone, Debug)]
pub(super) struct Unconfirmed {
    pub(super) title: String,
    /// The execution, under the assumptions with which it has failed. `None` if it does not fail again even under those.
    pub(super) trace: Option<Trace>,
}

/// A finding, run once more.
pub(super) struct Recorded {
    pub(super) failure: Failure,
    pub(super) path: Vec<Choice>,
    /// For want of these splits it may be an execution that tokio cannot show.
    pub(super) doubts: Splits,
    /// A task that waits at its end, and would not on tokio.
    pub(super) relies_on_waker: Option<String>,
}

/// Everything that the work needs but the explorer.
#[derive(Clone)]
pub(super) struct Session<'s, 'b> {
    pub(super) program: Program<'b>,
    pub(super) settings: Settings,
    /// The search may end before its time is up.
    pub(super) may_end_early: bool,
    /// The test asks for a search that finishes.
    pub(super) wants_proof: bool,
    /// The time that the baseline may take before the budget begins; none if it counts against the budget.
    pub(super) baseline_time: Option<Duration>,
    /// The strategies and stages of the default search that run.
    pub(super) parts: delay_explorers::search::strategies::Parts,
    /// How often the searches that are over have started the body.
    pub(super) executions: &'s dyn Fn() -> u64,
    pub(super) test: TestName,
    pub(super) explorer: String,
    /// The other explorers of the portfolio.
    pub(super) others: Vec<AnyExplorer>,
    pub(super) budget: Budget<'s>,
    /// Called with each form of a failure, before it is minimised and after.
    pub(super) on_failure: &'s (dyn Fn(&Failure) + Sync),
    pub(super) beyond_bound: BeyondBound,
    /// Like `on_failure`, for a failure beyond `max_delays`. The search goes on afterwards.
    pub(super) on_risk: &'s (dyn Fn(&Failure) + Sync),
    /// Whether the user has pinned or accepted a failure.
    pub(super) standing: &'s (dyn Fn(&Violation) -> Standing + Sync),
    pub(super) risks: Risks,
    /// The failures that were seen, and that could be neither confirmed nor ruled out.
    pub(super) unconfirmed: Vec<Unconfirmed>,
    pub(super) work: Work<'s>,
    pub(super) expect: Expect,
    /// The faults that the test allows by itself, and those that `--faults` asks for.
    pub(super) own_faults: Faults,
    pub(super) requested_faults: Faults,
    pub(super) prints: Prints,
    /// Where the search is saved, and what it goes on from.
    pub(super) checkpoint: Option<&'s Checkpoint>,
}

impl<'b> Session<'_, 'b> {
    pub(super) fn bound(&self) -> Bound {
        Bound { max_delays: self.settings.max_delays, level: self.beyond_bound }
    }

    pub(super) fn replay(&self, explorer: &AnyExplorer, trace: &Trace, shown: &Shown) -> Replayed {
        let unlimited = self.budget.unlimited();
        let meter = &mut unlimited.meter();
        if *shown == Shown::Once {
            let once = traced::aloud(|| replay::replay(&mut self.narrator(trace), explorer, trace, meter));
            if once.trace.verdict == Verdict::Fail {
                return once;
            }
        }
        let silence = self.prints.silence();
        let mut replayed = self.replay_exactly(explorer, trace);
        let Replayed { trace, story, .. } = &mut replayed;
        let path = if *shown == Shown::No { Vec::new() } else { self.narrate(explorer, trace, story) };
        drop(silence);
        match shown {
            Shown::No | Shown::Once => {}
            Shown::Yes => self.prints.show(&mut self.narrator(trace), &path, "the execution once more"),
            Shown::Until(stop) => {
                traced::aloud(|| stepper::step_through(&mut self.narrator(trace), &path, story, stop));
            }
        }
        replayed
    }

    /// Follows the decisions of a trace, whatever events they lead to.
    pub(super) fn replay_exactly(&self, explorer: &AnyExplorer, trace: &Trace) -> Replayed {
        // Lazy initialisation uses atomics of its own, so it has to be over before a trace that watches memory is followed.
        if trace.splits.iter().any(|(class, _)| class.watches_memory()) {
            self.follow(explorer, trace);
        }
        self.follow(explorer, trace)
    }

    fn follow(&self, explorer: &AnyExplorer, trace: &Trace) -> Replayed {
        quiet::muted(|| replay::replay(&mut self.program.live(), explorer, trace, &mut self.budget.unlimited().meter()))
    }

    /// What a search of the present program is given.
    pub(super) fn context<'c>(&'c self, explorer: &'c AnyExplorer, budget: &Budget<'c>) -> Context<'c, 'b> {
        Context { program: self.program, explorer, settings: &self.settings, budget: *budget }
    }

    /// Writes a search to the checkpoint, if there is one.
    pub(super) fn save(&self, saved: &Saved) {
        let assumptions = Assumptions { premises: self.program.options.premises, splits: self.program.options.splits };
        if let Some(checkpoint) = self.checkpoint {
            checkpoint.save(&assumptions, saved);
        }
    }

    /// A narrated program that watches the trace's loop.
    pub(super) fn narrator(&self, trace: &Trace) -> Live<'b> {
        let mut live = self.program.live();
        live.narrate();
        live.tell_inputs(trace);
        live.watch(trace.forever());
        // A search knows its splits by their places, which also holds for other executions than this one.
        if matches!(self.work, Work::Replay(..)) {
            live.follow_splits(&trace.splits);
        }
        live
    }

    /// Replaces the story of a trace by a narrated and explained one. Returns the execution's choices.
    pub(super) fn narrate(&self, explorer: &AnyExplorer, trace: &Trace, story: &mut Story) -> Vec<Choice> {
        let (mut live, unlimited, deviations) =
            (self.narrator(trace), self.budget.unlimited(), replay::deviations(trace));
        quiet::muted(|| run(&mut live, explorer, &deviations, None, &mut unlimited.meter()));
        let path = live.path().to_vec();
        // Otherwise the program is not deterministic, and the report keeps what was recorded.
        if live.violation().map(Violation::kind) == story.violation.as_ref().map(Violation::kind) {
            *story = Story { deviation_count: story.deviation_count, ..Story::of(&live, &deviations) };
            quiet::muted(|| story.explain(&mut live, explorer, &mut self.budget.allowance().meter()));
        }
        story.unit = self.bound().unit(Distance { delays: trace.delays, deviations: story.deviation_count });
        path
    }

    /// Makes a confirmed finding smaller, and passes the failure to `on_failure` before and after that.
    pub(super) fn minimise(
        &mut self,
        explorer: &AnyExplorer,
        finding: &Finding,
        mut first: Failure,
        exact_search: ExactSearch,
    ) -> (Finding, Failure) {
        // The assumptions no longer change, since a replay has to find this execution under the same ones.
        (self.program.options.premises_are_given, self.program.options.patience) = (true, u64::MAX);
        first.story.deviation_count = quiet::muted(|| minimise::deviation_count(&self.program, explorer, finding));
        (self.on_failure)(&first);
        // In a program that never ends, each candidate that passes would run up to `max_steps`.
        let mut program = self.program;
        let enough = u32::try_from(2 * first.events.len().max(finding.steps as usize)).unwrap_or(u32::MAX);
        if finding.violation.forever().is_none() {
            program.options.max_steps = program.options.max_steps.min(enough.saturating_add(256));
        }
        let smallest = quiet::muted(|| {
            minimise::minimise(program, explorer, finding, self.settings.max_delays, exact_search, &self.budget)
        });
        if smallest == *finding {
            return (smallest, first);
        }
        match self.record(explorer, &smallest) {
            Ok(Recorded { mut failure, doubts, relies_on_waker: None, .. }) if doubts.is_empty() => {
                failure.story.deviation_count =
                    quiet::muted(|| minimise::deviation_count(&self.program, explorer, &smallest));
                (self.on_failure)(&failure);
                (smallest, failure)
            }
            _ => (finding.clone(), first),
        }
    }

    /// Runs a finding once more, with its events in words. A finding that does not show again is nondeterminism.
    pub(super) fn record(&self, explorer: &AnyExplorer, finding: &Finding) -> Result<Recorded, Divergence> {
        let mut live = self.program.live();
        let unlimited = self.budget.unlimited();
        live.set_recording(true);
        live.watch(finding.violation.forever());
        let ran = quiet::muted(|| run(&mut live, explorer, &finding.deviations, None, &mut unlimited.meter()));
        let violation = live.violation().filter(|_| ran == Ran::Through(Status::Violated)).cloned();
        let Some(violation) = violation.filter(|violation| violation.is_like(&finding.violation)) else {
            let seen = live.violation().map_or("no violation".to_owned(), ToString::to_string);
            return Err(live.divergence_here(&finding.violation.to_string(), &seen));
        };
        let options = self.program.options;
        let schedule = replay::name(&live, &finding.deviations);
        let trace = Trace {
            test: self.test.clone(),
            explorer: self.explorer.clone(),
            seed: self.settings.seed,
            granularity: options.granularity,
            end: options.end,
            waiting: options.waiting,
            max_steps: options.max_steps,
            faults: options.faults,
            premises: options.premises,
            splits: live.world().ledger.assumptions.splits.applied(),
            // All that real time adds to `any` is among the splits.
            time: if options.time.is_real() { Time::Any } else { options.time },
            skew: options.skew,
            clocks: options.clocks,
            verdict: Verdict::Fail,
            violation: violation.lines(),
            delays: u64::from(finding.delays()),
            steps: live.path().len() as u64,
            lasso: if let Some(Forever::Loop(lasso)) = violation.forever() { Some(lasso) } else { None },
            dead_end: if let Some(Forever::DeadEnd(at)) = violation.forever() { Some(at) } else { None },
            schedule,
            events: live.events().iter().map(Into::into).collect(),
        };
        let failure = Failure {
            trace,
            events: live.events().iter().map(Event::with_text).collect(),
            violation,
            story: Story::of(&live, &finding.deviations),
        };
        let (path, doubts) = (live.path().to_vec(), live.world().ledger.assumptions.splits.doubts());
        let is_waiting = matches!(
            failure.violation,
            Violation::Deadlock { .. }
                | Violation::Uncontrolled { .. }
                | Violation::Hot { .. }
                | Violation::Waiting { .. }
                | Violation::DeadEnd { .. }
        );
        let relies_on_waker = is_waiting.then(|| quiet::muted(|| relies_on_waker(&mut live))).flatten();
        Ok(Recorded { failure, path, doubts, relies_on_waker })
    }
}
