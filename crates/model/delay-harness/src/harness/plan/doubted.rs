//! Checks whether a failure that the model has found can also happen on tokio.
//!
//! For speed, a search first runs some of tokio's operations as one step. If a failure may depend on that, the harness splits those
//! operations into the steps that tokio takes (`refine.rs`), and this module looks for the failure again:
//!
//! 1. It repeats the events of the failing execution in their order.
//! 2. It minimises that execution under the old options, and repeats the events of the shorter one.
//! 3. It searches the schedules that resemble the shorter execution.
//! 4. It repeats the shorter execution with every operation split.
//!
//! If no attempt fails the test and tokio's rules do not exclude the failure, it is listed as [`Unconfirmed`] and the test cannot pass.
//! A small systematic search makes only the first attempt, because starting it again soon reaches any real failure.

use super::{Run, refine::Change};
use crate::{
    harness::{
        quiet,
        session::{Session, Unconfirmed, Work},
    },
    replay::{
        incident::Search,
        minimise::{ExactSearch, minimise},
    },
};
use delay_core::live::Options;
use delay_explorers::search::{
    Context, Outcome, Program,
    liveness::dead_end::is_tangled,
    surveys::{retrace::Lead, scout},
};
use delay_formats::{
    coverage::Coverage,
    settings::splits::{Class, Splits},
    trace::Trace,
    verdict::{Finding, Violation},
};

/// Up to this many states, repeating a systematic search is cheap enough to replace the later attempts.
const FEW_STATES: u64 = 1 << 12;

/// A finding that tokio may not be able to show, until it is found again with more splits.
pub(super) struct Doubted {
    pub(super) finding: Finding,
    /// The options under which it has failed.
    pub(super) options: Options,
    pub(super) coverage: Coverage,
}

impl<'b> Run<'_, '_, 'b> {
    /// Tries to reproduce the doubted failure directly, because a new search might take long to reach it.
    /// Returns `None` if that does not succeed, and the caller then starts the search again.
    pub(super) fn retrace(&mut self) -> Option<Outcome> {
        let Doubted { finding, options, coverage } = self.doubted.take()?;
        let before = Program { options, ..self.session.program };
        let mut found = quiet::muted(|| Lead::of(before, self.explorer, &finding)).and_then(|lead| self.follow(&lead));
        // An execution that deviates often from the default schedule is much cheaper to minimise before its operations are split.
        let is_worth_minimising = is_tangled(&finding.deviations) && matches!(self.session.work, Work::Explore);
        if (found.is_none() || is_worth_minimising) && (coverage.probed > 0 || coverage.states > FEW_STATES) {
            let options = Options { premises_are_given: true, patience: u64::MAX, ..options };
            let (before, budget) = (Program { options, ..before }, self.session.budget);
            let small = quiet::muted(|| minimise(before, self.explorer, &finding, None, ExactSearch::Skip, &budget));
            let lead = quiet::muted(|| Lead::of(before, self.explorer, &small));
            found = lead.as_ref().and_then(|lead| self.follow(lead)).or(found);
            found = found.or_else(|| self.confirm_or_rule_out(&before, &small, lead.as_ref()));
        }
        if found.is_none() && self.searched.is_none() {
            self.catch_up_on_survey();
            self.assume(&Change::Split(coverage.totals.lacks));
        }
        found.map(|finding| Outcome { coverage, stop: finding.into() })
    }

    /// Makes attempts 3 and 4 to reproduce `finding`. `before` is the program with the options under which it first failed.
    fn confirm_or_rule_out(&mut self, before: &Program<'b>, finding: &Finding, lead: Option<&Lead>) -> Option<Finding> {
        let recorded = Session { program: *before, ..self.session.clone() }.record(self.explorer, finding);
        let trace = recorded.ok().map(|recorded| recorded.failure.trace);
        if let Some(found) = trace.as_ref().and_then(|trace| self.search_around(trace)) {
            return Some(found);
        }
        // Only with a step for each op can every task be held where the failing execution has held it.
        let (explorer, budget, all) = (self.explorer, self.session.budget.allowance(), Change::Split(Splits::ALL));
        let options = self.changed(self.session.program.options, &all);
        let exact = Program { options: Options { premises_are_given: true, patience: u64::MAX, ..options }, ..*before };
        let found = quiet::muted(|| lead?.follow(exact, explorer, &budget));
        if found.is_some() {
            self.assume(&all);
        } else if !lead.is_some_and(|lead| quiet::muted(|| lead.is_ruled_out(exact, explorer, &budget))) {
            self.session.unconfirmed.push(Unconfirmed { title: finding.violation.title(), trace });
        }
        found
    }

    /// Searches the schedules that resemble `trace` under the current options, and returns the first failure of any kind.
    fn search_around(&self, trace: &Trace) -> Option<Finding> {
        let mut program = self.session.program;
        (program.options.premises_are_given, program.options.patience) = (true, u64::MAX);
        let (mut search, mut meter) = (Search::new(trace), self.session.budget.allowance().meter());
        loop {
            let finding = quiet::muted(|| search.find(&program, self.explorer, &mut meter))?;
            // Any other failure counts too, unless it only says that the execution has no verdict.
            if !matches!(finding.violation, Violation::Undecided { .. } | Violation::Unmodelled { .. }) {
                return Some(finding);
            }
        }
    }

    fn follow(&mut self, lead: &Lead) -> Option<Finding> {
        let (program, explorer, budget) = (self.session.program, self.explorer, self.session.budget.allowance());
        let follow = |program: Program<'_>| quiet::muted(|| lead.follow(program, explorer, &budget));
        // An eager future takes what is ready at once. Only a step before its poll keeps the order that lazy ones had.
        let (splits, mut stepwise) = (program.options.splits, program);
        stepwise.options.splits = splits.everywhere(Class::Attempt);
        let is_other = splits.has_class(Class::Poll) && stepwise.options.splits != splits;
        follow(program)
            .or_else(|| {
                let found = is_other.then(|| follow(stepwise))??;
                self.assume(&Change::Split(Splits::NONE.everywhere(Class::Attempt)));
                Some(found)
            })
            .or_else(|| {
                let context = Context { program, ..self.session.context(explorer, &budget) };
                scout::look_near(&context, &lead.path, &lead.violation)
            })
    }
}
