//! Makes a sampled failure small. Taking out one deviation shifts all later ones, so this works on the list of who moves: it leaves out
//! steps, and then lets the explorer have its way wherever the failure stays.

use delay_core::live::Live;
use delay_explorers::{
    any::AnyExplorer,
    search::{
        budget::Budget,
        execution::{
            driven::{Driven, Position},
            script,
            script::{Cue, Played},
        },
        liveness::dead_end::Walks,
    },
};
use delay_formats::verdict::{Deviation, Finding, Goal, Violation};

/// Most steps of all candidates; a count, so that the result is the same on every machine that has the time.
const STEPS_MAX: u64 = 1 << 20;
/// Steps that the explorer makes after a list, for the failure to show.
const TAIL: u32 = 32;

/// A finding with no more delays.
pub(super) fn reorder(live: &mut Live<'_>, explorer: &AnyExplorer, finding: Finding, budget: &Budget<'_>) -> Finding {
    let Some(cues) = script::write(&mut Driven::begin(live, explorer), &Position::of(&finding)) else { return finding };
    let is_locked_out = live.world().fairness().is_body_locked_out();
    let mut trials = Trials { live, explorer, budget, like: &finding.violation, is_locked_out, steps: 0 };
    let Some(mut best) = trials.run(&cues) else { return finding };
    // The first round gives up steps for delays, which opens ways that the others would not take.
    for is_bold in [true, false, false] {
        let mut next = trials.leave_out(best.clone(), is_bold);
        next = trials.straighten(next);
        next = trials.leave_out(next, false);
        if next.size() < best.size() {
            best = next;
        } else if !is_bold {
            break;
        }
    }
    let smaller = match finding.violation {
        Violation::DeadEnd { at, .. } => {
            let meter = &mut budget.meter();
            Walks { live, explorer, meter }.locate(&best.at, at.goal, &mut None)
        }
        _ => best.finding,
    };
    smaller.filter(|smaller| smaller.delays() <= finding.delays()).unwrap_or(finding)
}

/// An execution that fails.
#[derive(Clone)]
struct Failing {
    played: Vec<Played>,
    at: Position,
    /// None for a dead end, which only seems one so far.
    finding: Option<Finding>,
}

impl Failing {
    fn size(&self) -> (u32, u32) {
        (Deviation::sum(&self.at.deviations), self.at.steps)
    }

    fn cues(&self) -> Vec<Cue> {
        self.played.iter().map(|(cue, _)| *cue).collect()
    }
}

struct Trials<'t, 'b> {
    live: &'t mut Live<'b>,
    explorer: &'t AnyExplorer,
    budget: &'t Budget<'t>,
    like: &'t Violation,
    is_locked_out: bool,
    steps: u64,
}

impl Trials<'_, '_> {
    fn is_spent(&self) -> bool {
        self.steps > STEPS_MAX || self.budget.is_spent()
    }

    fn run(&mut self, cues: &[Cue]) -> Option<Failing> {
        let mut driven = Driven::begin(self.live, self.explorer);
        let mut played = script::play(&mut driven, cues);
        self.steps += u64::from(driven.at.steps + TAIL);
        if let Violation::DeadEnd { at: dead_end, .. } = self.like {
            let is_alike = dead_end.goal != Goal::Body
                || !self.is_locked_out
                || driven.live.world().fairness().is_body_locked_out();
            let (at, meter) = (driven.at, &mut self.budget.meter());
            let is_dead =
                is_alike && Walks { live: self.live, explorer: self.explorer, meter }.seems_dead(&at, dead_end.goal);
            self.steps += u64::from(is_dead) << 11;
            return is_dead.then_some(Failing { played, at, finding: None });
        }
        for _ in 0..TAIL {
            let Some(first) = driven.first() else { break };
            let cue = Cue::of(driven.live.world(), first);
            played.push((cue, cue));
            driven.step(first)?;
        }
        let finding = driven.finding().filter(|found| found.violation.is_like(self.like))?;
        Some(Failing { played, at: driven.at, finding: Some(finding) })
    }

    /// Leaves out runs of steps, ever shorter ones.
    fn leave_out(&mut self, mut best: Failing, is_bold: bool) -> Failing {
        let mut chunk = best.played.len() / 2;
        while chunk > 0 {
            let mut at = 0;
            while at < best.played.len() && !self.is_spent() {
                let mut cues = best.cues();
                cues.drain(at..(at + chunk).min(cues.len()));
                let is_better =
                    |it: &Failing| if is_bold { it.at.steps < best.at.steps } else { it.size() < best.size() };
                match self.run(&cues).filter(is_better) {
                    Some(better) => best = better,
                    None => at += chunk,
                }
            }
            chunk /= 2;
        }
        best
    }

    /// At each deviation, has the explorer's own step come first.
    fn straighten(&mut self, mut best: Failing) -> Failing {
        let (mut at, longest) = (0, 2 * best.played.len() + 64);
        while let Some((made, first)) = best.played.get(at).copied().filter(|_| !self.is_spent()) {
            if made != first {
                let cues = best.cues();
                let later = (at..cues.len()).find(|later| cues[*later].has_mover_of(first));
                let candidates = [later, None].map(|moved| {
                    let mut cues = cues.clone();
                    moved.map(|moved| cues.remove(moved));
                    cues.insert(at, first);
                    cues
                });
                let is_better = |it: &Failing| it.size().0 <= best.size().0 && it.played.len() <= longest;
                let candidates = candidates.iter().skip(usize::from(later.is_none()));
                if let Some(better) = candidates.filter_map(|cues| self.run(cues)).find(is_better) {
                    best = better;
                }
            }
            at += 1;
        }
        best
    }
}
