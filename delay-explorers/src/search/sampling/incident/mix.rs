//! The parameters that each incident draws for itself. No single setting suits all bugs, so each has a few values that lie far apart.

use delay_core::{
    random::SplitMix64,
    world::{World, state::offers::Cause},
};
use std::ops::Range;

/// An incident usually begins within this many steps.
const START_MAX: u32 = 64;

/// The steps in which conditions begin, and the most steps for which they last after that.
const LENGTHS: [u32; 3] = [48, 96, 96];
const OVERHANGS: [u32; 3] = [8, 16, 64];

/// The steps that follow the last condition.
const AFTERMATH: u32 = 24;

/// Is added to the aftermath of every incident, so that the program has time to react to the incident's last fault.
const REACTION_STEPS: u32 = 48;

/// With one chance in so many, these numbers of steps are doubled, again and again.
const DOUBLED_ONE_IN: usize = 5;
const DOUBLINGS_MAX: usize = 6;

/// In a program that ends, one incident in so many begins at any step of the default schedule.
const ANYWHERE_ONE_IN: usize = 8;

/// How many conditions of each kind are attempted, on average. An attempt at a link or a message needs a step that receives one.
const PAUSES: [u32; 4] = [0, 3, 6, 12];
const SLOW_LINKS: [u32; 4] = [0, 12, 32, 32];
const MESSAGE_FAULTS: [u32; 2] = [4, 12];

/// Two in three incidents that are long enough have a rolling outage, which stays at one host for about this many steps.
const OUTAGE_STEPS: [u32; 2] = [8, 24];

/// The longest duration of a condition, in halves of one of the program's waits.
const HALF_WAITS: [u64; 3] = [1, 4, 8];

/// One incident in so many measures its conditions in steps, so that they can end while tasks are busy and no time passes.
const IN_STEPS_ONE_IN: usize = 8;

/// See the module.
#[derive(Clone, Debug)]
pub(super) struct Mix {
    /// The steps at which conditions begin.
    pub(super) window: Range<u32>,
    /// The step at which all conditions end at the latest.
    pub(super) last_step: u32,
    /// The steps that follow the last condition.
    pub(super) aftermath: u32,
    pub(super) pauses: u32,
    pub(super) slow_links: u32,
    pub(super) message_faults: u32,
    /// The steps for which a rolling outage stays at one host, if the incident has such an outage.
    pub(super) outage_steps: Option<u32>,
    /// `None` if conditions last for a number of steps.
    pub(super) half_waits: Option<u64>,
    /// Some of the first tasks begin with a pause.
    pub(super) starts_late: bool,
    /// Tasks run in any order, and not in the explorer's.
    pub(super) shuffles: bool,
    /// Explicit choices get random outcomes.
    pub(super) draws_outcomes: bool,
}

impl Mix {
    /// `length` is the length of the default schedule, if that schedule ends.
    pub(super) fn draw(length: Option<u32>, random: &mut SplitMix64) -> Self {
        let scale = 1 << (0..DOUBLINGS_MAX).take_while(|_| random.below(DOUBLED_ONE_IN) == 0).count();
        let latest = match length {
            Some(length) if random.below(ANYWHERE_ONE_IN) == 0 => length,
            Some(length) => (length / 2).min(START_MAX * scale),
            None => START_MAX * scale,
        };
        // A share of the incidents begins with the first step, where many bugs lie.
        let start = (random.below(latest as usize * 9 / 8 + 1) as u32).saturating_sub(latest / 8);
        let span = any(LENGTHS, random) * any([1, scale], random);
        let end = start + length.map_or(span, |length| span.min(LENGTHS[0] + 2 * length));
        let rolls = span > LENGTHS[0] && random.below(3) > 0;
        // Fewer pauses and slow links let the remaining hosts make progress during an outage.
        let divisor = if rolls { 2 } else { 1 };
        Self {
            window: start..end,
            last_step: end + any(OVERHANGS, random) * scale,
            aftermath: AFTERMATH * scale + REACTION_STEPS,
            pauses: any(PAUSES, random) / divisor,
            slow_links: any(SLOW_LINKS, random) / divisor,
            message_faults: any(MESSAGE_FAULTS, random),
            outage_steps: rolls.then(|| any(OUTAGE_STEPS, random) * scale),
            half_waits: (random.below(IN_STEPS_ONE_IN) > 0)
                .then(|| any(HALF_WAITS, random) * u64::from(any([1, scale], random))),
            starts_late: !rolls && random.below(4) == 0,
            shuffles: random.below(3) > 0,
            draws_outcomes: random.below(4) > 0,
        }
    }

    /// The mix for a bounded incident. Shuffling or many pauses would use up the bound before the first fault.
    pub(super) fn frugal(self) -> Self {
        Self {
            shuffles: false,
            outage_steps: None,
            starts_late: false,
            pauses: self.pauses / 2,
            slow_links: self.slow_links / 8,
            ..self
        }
    }
}

fn any<T: Copy, const N: usize>(values: [T; N], random: &mut SplitMix64) -> T {
    values[random.below(N)]
}

/// Reservoir sampling: the item with number n replaces the earlier ones with probability 1/n.
pub(super) fn any_of<T>(items: impl Iterator<Item = T>, random: &mut SplitMix64) -> Option<T> {
    items.zip(1..).filter(|(_, number)| random.below(*number) == 0).last().map(|(item, _)| item)
}

/// The durations for which the program has been seen to wait: the longest of each place in the code.
#[derive(Debug, Default)]
pub(crate) struct Waits(Vec<(u64, u64)>);

impl Waits {
    /// Notes the pending timers, and the longest wait, which may be a deadline that the program only compares.
    pub(super) fn learn(&mut self, world: &World) {
        let timers = world.fairness().timers().filter_map(|offer| match offer.cause {
            Cause::Timer { deadline, place } => Some((place, deadline.saturating_sub(world.state.clock.now()))),
            _ => None,
        });
        let longest = world.ledger.recorder.longest_wait.nanos;
        for (place, nanos) in timers.chain([(0, longest)]).filter(|(_, nanos)| (1..=longest).contains(nanos)) {
            match self.0.iter_mut().find(|(known, _)| *known == place) {
                Some((_, known)) => *known = nanos.max(*known),
                None => self.0.push((place, nanos)),
            }
        }
    }

    /// One of the waits in nanoseconds, unless the program has no timers.
    pub(super) fn draw(&self, random: &mut SplitMix64) -> Option<u64> {
        self.0.get(random.below(self.0.len())).map(|(_, nanos)| *nanos)
    }
}
