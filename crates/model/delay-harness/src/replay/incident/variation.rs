//! How closely one execution follows the script.
//!
//! Some bugs depend on the order of events alone, and come back if every cue is followed. Others depend on time: with another
//! heartbeat period, a stall has to last for another number of heartbeats. Those come back if only the rare cues are followed, and
//! the program's timers fill the gaps.

use super::{
    script::{Cue, Script, Stall},
    signs::Signs,
};
use delay_core::random::SplitMix64;

/// A *landmark*: an event of the pin (a cue) that the execution waits for.
#[derive(Clone, Copy)]
pub(super) struct Landmark {
    /// The index of the cue.
    pub(super) at: usize,
    /// Only an event with the same values counts.
    pub(super) is_literal: bool,
    /// The steps that pass before the cue is looked for. They move a fault to a later event, or lengthen a stall.
    pub(super) lag: u32,
    /// The further steps after which the cue is given up.
    pub(super) patience: u32,
}

/// See the module.
pub(super) struct Variation {
    /// In the order of the script.
    pub(super) landmarks: Vec<Landmark>,
    pub(super) stalls: Vec<Stall>,
    /// The timer of the next landmark fires ahead of earlier timers.
    pub(super) hurries: bool,
    /// Time may pass while the event of a later landmark waits for its turn.
    pub(super) is_strict: bool,
    /// A bit for each role, modulo 64. Such a task puts off its steps without events, and so may set its next timer late.
    pub(super) tardy: u64,
    /// Of 64 choices that the script leaves open, so many are random.
    pub(super) noise: usize,
    /// The maximum number of steps up to the last landmark.
    pub(super) steps: u32,
    /// The steps after the last landmark for which the stalls that the pin never ends go on.
    pub(super) overhang: u32,
    /// The steps after those, in which the failure can show.
    pub(super) aftermath: u32,
}

impl Variation {
    /// Follows every cue of a pin that has so many steps.
    pub(super) fn faithful(script: &Script<'_>, steps: u32) -> Self {
        let landmark = |at| Landmark { at, is_literal: false, lag: 0, patience: 16 };
        Self {
            landmarks: (0..script.cues.len()).map(landmark).collect(),
            stalls: script.stalls.clone(),
            hurries: true,
            is_strict: true,
            tardy: 0,
            noise: 0,
            steps: 3 * steps,
            overhang: 8,
            aftermath: steps,
        }
    }

    pub(super) fn draw(script: &Script<'_>, signs: &Signs, steps: u32, random: &mut SplitMix64) -> Self {
        let (cues, repeats) = (&script.cues, any(random, [0, 1, 1, 2, 3, u32::MAX, u32::MAX]));
        let mut stalls = script.stalls.clone();
        stalls.truncate(any(random, [1, 2, 4, 8, 16]));
        stalls.retain(|_| random.below(4) > 0);

        let (is_literal, context) = (random.below(3) == 0, any(random, [0, 1, 1, 2, 6]));
        let is_rare = |cue: &Cue<'_>| cue.repeats < repeats || is_literal && cue.is_new;
        let mut is_kept: Vec<bool> = cues.iter().map(is_rare).collect();
        let mut turns: Vec<usize> = (0..cues.len()).filter(|at| cues[*at].is_forced()).collect();
        for at in &turns {
            is_kept[at.saturating_sub(context)..=*at].fill(true);
        }
        for stall in &stalls {
            is_kept[stall.from.saturating_sub(context.max(1))..stall.from].fill(true);
            is_kept[stall.until - 1..cues.len().min(stall.until + 1)].fill(true);
            turns.extend([stall.from.saturating_sub(1), stall.until - 1]);
        }

        let some_roles = random.below(usize::MAX) as u64;
        let patience = any(random, [8, steps / 4, steps, 4 * steps]);
        let (skips_unseen, lags) = (random.below(2) == 0, any(random, [0, 1, 2]));
        let landmarks = (0..cues.len()).filter(|at| is_kept[*at]).map(|at| {
            let cue = &cues[at];
            let is_hopeless = skips_unseen && !cue.is_forced() && !signs.has_seen(cue.sign.shape);
            let is_late = turns.contains(&at) && random.below(turns.len() + 1) < lags;
            let values = cue.sent.map_or(cue, |sent| &cues[sent]).sign.text;
            Landmark {
                at,
                is_literal: is_literal && signs.has_seen(values),
                lag: if is_late { span(random, 2 * steps) } else { 0 },
                patience: if is_hopeless { 2 } else { patience },
            }
        });
        Self {
            landmarks: landmarks.collect(),
            stalls,
            hurries: random.below(2) == 0,
            is_strict: random.below(2) == 0,
            tardy: any(random, [0, 0, some_roles, u64::MAX]),
            noise: any(random, [0, 0, 4, 32]),
            steps: 2 * steps + patience,
            overhang: span(random, 2 * steps),
            aftermath: any(random, [16, steps / 2, steps / 2, steps, 4 * steps]),
        }
    }
}

fn any<T: Copy, const N: usize>(random: &mut SplitMix64, among: [T; N]) -> T {
    among[random.below(N)]
}

/// A number of steps up to `most`. Short spans are likelier.
fn span(random: &mut SplitMix64, most: u32) -> u32 {
    let most = most >> random.below(5);
    1 + random.below(most as usize) as u32
}
