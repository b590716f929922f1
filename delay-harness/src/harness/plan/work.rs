//! What each kind of phase does.

use super::{
    Run,
    facts::Fact,
    table::{DRY_STEPS, EAGER_STATES, GLANCE_SHARE, SIMPLER_SHARE, SIMPLER_STATES, Work},
};
use crate::harness::session;
use delay_explorers::{
    search,
    search::{
        Outcome, Program, bounded,
        budget::Budget,
        deepen,
        execution::scout,
        exhaustive::concolic,
        horizon,
        liveness::hang,
        mix,
        mix::Learnt,
        portfolio,
        sampling::{lanes, lanes::Lanes},
        saved::Keep,
        stalls,
    },
};
use delay_formats::{
    coverage::{Corner, Coverage},
    limits::LONG_STEPS,
    settings::{Algorithm, Reduction, Settings},
    verdict::{Conclusion, Stop},
};

/// What a phase has come to.
pub(super) enum Came {
    /// Nothing that has to be judged.
    Nothing,
    /// The search that the test reports, unless it has refuted an assumption.
    Main(Outcome),
    /// Another search, or a sample that has failed.
    Other(Outcome),
}

impl<'b> Run<'_, '_, 'b> {
    pub(super) fn perform(&mut self, work: Work, budget: &Budget<'_>) -> Came {
        let (program, explorer, settings) = (self.session.program, self.explorer, self.session.settings);
        let alone = |stop| Came::Other(Outcome { coverage: Coverage::new(&settings), stop });
        match work {
            Work::FirstSchedule => {
                let found = deepen::without_delays(program, explorer, budget);
                self.facts.set(Fact::Tried, found.is_none());
                found.map(Conclusion::from).map_or(Came::Nothing, alone)
            }
            Work::Hang => hang::search(program, explorer, budget).map_or(Came::Nothing, alone),
            Work::Small(states) => self.small(&budget.up_to(states)),
            Work::UntilLong => {
                let outcome =
                    self.deepen(&Settings { depth_max: LONG_STEPS, ..settings.with_movers(self.has_movers()) }, budget);
                if self.facts.has(Fact::Long) { Came::Nothing } else { Came::Main(outcome) }
            }
            Work::Search => Came::Main(self.search(budget)),
            Work::Bound { delays, idle } => {
                let delays = delays.unwrap_or(self.session.passing_delays(self.first));
                let outcome = bounded::search(program, explorer, &settings, budget, delays, idle);
                self.note_bound(&outcome.coverage);
                Came::Other(outcome)
            }
            Work::Deep { delays, idle, states } => self.deep(delays, idle, &budget.up_to(states)),
            Work::Sweep(steps) => mix::sweep(program, explorer, &settings, budget, steps)
                .map_or(Came::Nothing, |finding| self.sampled(finding.into())),
            Work::Stalls(steps) => match stalls::search(program, explorer, &settings, budget, steps) {
                Outcome { stop, .. } if !stop.is_open() => self.sampled(stop),
                outcome => Came::Other(outcome),
            },
            Work::Guided(steps) => {
                // Where no number of states ends the test, more samples follow.
                let is_timed = self.facts.has(Fact::Endless) && settings.limits.states.is_none();
                let patience = (is_timed || self.facts.has(Fact::Ticks)).then_some(DRY_STEPS);
                let learnt = self.in_lanes(true, budget, |settings, budget, coverage| {
                    mix::learn(program, explorer, settings, budget, steps, patience, coverage)
                });
                self.facts.set(Fact::Dry, learnt == Learnt::Dry);
                if let Learnt::Found(finding) = learnt { self.sampled(finding.into()) } else { Came::Nothing }
            }
            Work::Samples(mix) => {
                let learnt = self.in_lanes(mix.guided > 0, budget, |settings, budget, coverage| {
                    mix::sample(program, explorer, settings, budget, mix, coverage).map_or(Learnt::Spent, Learnt::Found)
                });
                self.facts.set(Fact::Sampled, true);
                if let Learnt::Found(finding) = learnt { self.sampled(finding.into()) } else { Came::Nothing }
            }
            Work::Eager => self.eager(&budget.up_to(EAGER_STATES)),
            Work::Locals => {
                if scout::changes_locals(program, explorer, &settings, budget) {
                    self.outcome.coverage.totals.corners |= Corner::Locals.bit();
                }
                Came::Nothing
            }
            Work::Horizons => self.horizons(budget),
        }
    }

    /// Takes samples on all cores, if they are many and the test is ended by time and not by a count.
    fn in_lanes(
        &mut self,
        are_many: bool,
        budget: &Budget<'_>,
        work: impl Fn(&Settings, &Budget<'_>, &mut Coverage) -> Learnt + Sync,
    ) -> Learnt {
        let (settings, coverage, more) =
            (&self.session.settings, &mut self.outcome.coverage, self.jobs.saturating_sub(1));
        if more == 0 || !are_many || settings.deterministic || settings.limits.states.is_some() {
            return work(settings, budget, coverage);
        }
        let lanes = if settings.jobs > 1 { Lanes::Threads(more) } else { Lanes::Processes(more) };
        lanes::sample(lanes, self.session.program, self.explorer, settings, budget, coverage, &work)
    }

    fn small(&mut self, budget: &Budget<'_>) -> Came {
        let outcome = self.deepen(&self.plain_settings(), budget);
        self.facts.set(Fact::Outgrown, outcome.stop == Stop::States);
        if outcome.stop != Stop::States {
            return Came::Main(outcome);
        }
        let ticks = || bounded::ticks_for_ever(self.session.program, self.explorer, &self.budget(GLANCE_SHARE));
        let ticks = self.facts.has(Fact::Default)
            && self.facts.has(Fact::Hurried)
            && (self.facts.has(Fact::Endless) || ticks());
        self.facts.set(Fact::Ticks, ticks);
        self.facts.set(Fact::Live, outcome.coverage.totals.beyond_learning != 0);
        self.outcome = outcome;
        Came::Nothing
    }

    fn search(&mut self, budget: &Budget<'_>) -> Outcome {
        let (session, explorer) = (&*self.session, self.explorer);
        let (program, settings) = (session.program, session.settings);
        match settings.variant {
            Some(Algorithm::Portfolio) => {
                let settings = settings.with_movers(session.takes_movers());
                return portfolio::search(program, explorer, &session.others, &settings, budget);
            }
            Some(Algorithm::Concolic) if settings.reduction == Reduction::None => {
                return concolic::search(program, explorer, &settings, budget);
            }
            _ if !session.may_begin_anew() => return session.search(explorer, self.from.take()),
            _ => {}
        }
        let mut large = self.deepen(&settings.with_movers(self.has_movers()), budget);
        if large.stop == Stop::Time {
            let small = &self.outcome.coverage;
            large.coverage.probed += small.probed;
            if small.states > large.coverage.states
                && (self.facts.has(Fact::Sampled) || large.coverage.completed_bound.is_none())
            {
                large.coverage = small.clone();
            }
        }
        if large.coverage.has_movers { self.simpler(large) } else { large }
    }

    fn has_movers(&self) -> bool {
        let is_large = self.facts.has(Fact::Outgrown) || self.session.settings.plan.is_large;
        is_large && self.session.takes_movers() && !self.facts.has(Fact::Live)
    }

    fn deepen(&mut self, settings: &Settings, budget: &Budget<'_>) -> Outcome {
        let mut is_long = self.facts.has(Fact::Long);
        let outcome = deepen::search(self.session.program, self.explorer, settings, budget, &mut is_long);
        self.facts.set(Fact::Long, is_long);
        outcome
    }

    /// If so many delays add so few states, they add little but rounds of a timer, and the search is over.
    fn deep(&mut self, delays: u32, idle: u32, budget: &Budget<'_>) -> Came {
        let (program, settings) = (self.session.program, &self.session.settings);
        let Some(mut outcome) = bounded::deep(program, self.explorer, settings, budget, delays, idle) else {
            return Came::Nothing;
        };
        let is_quiet = outcome.stop.is_end() && outcome.coverage.totals.lacks.is_empty();
        self.facts.set(Fact::Quiet, is_quiet);
        if !is_quiet {
            return Came::Other(outcome);
        }
        (outcome.stop, outcome.coverage.probed) = (Stop::Delays.into(), self.outcome.coverage.probed);
        Came::Main(outcome)
    }

    /// Something beside the search has failed. It is told with the search's numbers.
    fn sampled(&mut self, stop: Conclusion) -> Came {
        let mut outcome = Outcome { stop, coverage: self.outcome.coverage.clone() };
        outcome.coverage.probed += 1;
        Came::Other(if self.facts.has(Fact::Searched) { outcome } else { self.simpler(outcome) })
    }

    /// Samples and movers spend needless delays. Where executions are long, minimising gets rid of them sooner.
    fn simpler(&mut self, found: Outcome) -> Outcome {
        let is_wanted = self.facts.has(Fact::Staged) && !matches!(self.session.work, session::Work::Find);
        if !is_wanted || found.stop.finding().is_none() || self.facts.has(Fact::Long) {
            return found;
        }
        let budget = self.budget(SIMPLER_SHARE).up_to(found.coverage.states + SIMPLER_STATES);
        Some(self.deepen(&self.plain_settings(), &budget))
            .filter(|plain| plain.stop.finding().is_some())
            .unwrap_or(found)
    }

    /// Closes what lazy futures have left open.
    fn eager(&mut self, budget: &Budget<'_>) -> Came {
        let eager = search::search(self.checked(), self.explorer, &self.plain_settings(), budget, &Keep::nowhere());
        if !is_whole(&eager) || eager.coverage.truncated > 0 {
            return self.left_open(eager);
        }
        let corners = &mut self.outcome.coverage.totals.corners;
        *corners = (*corners | eager.coverage.totals.corners) & !Corner::Together.bit();
        Came::Nothing
    }

    /// Visits all states up to one virtual time after another, and notes the last in the coverage.
    fn horizons(&mut self, budget: &Budget<'_>) -> Came {
        let settings = self.session.settings.with_movers(self.session.takes_movers());
        let proved = self.outcome.coverage.proved.map_or(0, |(time, _)| time);
        for time in horizon::times(self.session.program, self.explorer).into_iter().filter(|time| *time > proved) {
            let until = horizon::search(self.checked(), time, self.explorer, &settings, budget);
            self.outcome.coverage.totals.corners |= until.coverage.totals.corners;
            if !is_whole(&until) {
                return self.left_open(until);
            }
            self.outcome.coverage.proved = Some((time, until.coverage.states));
        }
        Came::Nothing
    }

    /// A late search has proved nothing. It may have failed, or get there with more splits.
    fn left_open(&mut self, late: Outcome) -> Came {
        match late.stop {
            Conclusion::Finished(Stop::Found(_)) | Conclusion::Unsupported(_) => self.sampled(late.stop),
            Conclusion::Finished(Stop::Exhausted) => Came::Other(late),
            Conclusion::Finished(_) | Conclusion::Refuted(_) => Came::Nothing,
        }
    }

    /// The program for a late search, which proves nothing if it breaks the premises.
    fn checked(&self) -> Program<'b> {
        let mut program = self.session.program;
        (program.options.patience, program.options.premises_are_given) = (u64::MAX, false);
        program
    }

    fn plain_settings(&self) -> Settings {
        Settings { jobs: 1, ..self.session.settings.with_movers(false) }
    }
}

fn is_whole(Outcome { coverage, stop }: &Outcome) -> bool {
    *stop == Stop::Exhausted
        && coverage.has_no_gaps()
        && !coverage.totals.merged_ops
        && coverage.totals.lacks.is_empty()
}
