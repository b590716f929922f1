//! Runs schedules in the quickest way that is available, and confirms their failures in a plainer way.
//!
//! A [`Shortcut`] can change what a test does. Executions with shortcuts are still real ones, but reports and replays use none.
//! So the first execution with each distinct [`Ending`] runs again with one shortcut less, until none is left. If two of those
//! executions differ, the shortcut between them is retired, and the test's result says so (`result/checks.rs`).

use crate::{
    execution::{Execution, Shortcut},
    need::Halt,
};
use delay_sim::wire::{End, Fact, FactName, Learned, Limits, Schedule};
use std::collections::{BTreeMap, HashMap};

/// A repetition with one shortcut less gets this many times as long for its execution.
const SLOWDOWN_MAX: u32 = 10;

/// The facts that hold the code addresses of panics. Those addresses differ in the fast build.
type Panics = [Option<Learned>; 2];

/// Runs a schedule with some shortcuts, as `Runner::run_quickly` does.
type RunQuickly<'a> = dyn FnMut(&Schedule, Limits, &[Shortcut]) -> Result<Execution, Halt> + 'a;

/// How an execution has differed from its repetition without a shortcut.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Difference {
    /// The tasks have taken other turns, or only the repetition has failed.
    OtherTurns,
    /// The execution has failed, and its repetition has not failed in the same way.
    FailureDoesNotRepeat,
}

/// How an execution has ended. The default value is a pass without any panic.
#[derive(PartialEq, Eq, Hash, Default, Debug)]
struct Ending {
    end: End,
    status: i32,
    node_exits: bool,
    panics: Panics,
}

impl Ending {
    fn of(execution: &Execution) -> Self {
        let panics = [execution.facts.learned(Fact::Panic), execution.facts.learned(Fact::UnjoinedPanic)];
        Self { end: execution.end, status: execution.status, node_exits: execution.has(Fact::NodeExits), panics }
    }
}

/// What the shortcuts of one test have done so far.
#[derive(Default, Debug)]
pub(crate) struct Shortcuts {
    /// How many executions have used each shortcut.
    pub(crate) uses: BTreeMap<Shortcut, u64>,
    pub(crate) retired: BTreeMap<Shortcut, Difference>,
    /// For each confirmed ending and the shortcuts that led to it, the panics of the execution without shortcuts.
    confirmed: HashMap<(Vec<Shortcut>, Ending), Panics>,
}

impl Shortcuts {
    /// The shortcuts that are not retired.
    pub(crate) fn allowed(&self) -> Vec<Shortcut> {
        Shortcut::ALL.into_iter().filter(|shortcut| !self.retired.contains_key(shortcut)).collect()
    }

    /// Runs a `schedule` with the `allowed` shortcuts. The result ends as an execution without shortcuts has ended.
    pub(crate) fn run(
        &mut self,
        runner: &mut RunQuickly<'_>,
        (schedule, limits): (&Schedule, Limits),
        allowed: &[Shortcut],
    ) -> Result<Execution, Halt> {
        let mut quick = runner(schedule, limits, allowed)?;
        let Some((&shortcut, others)) = quick.shortcuts.split_first() else { return Ok(quick) };
        quick.shortcuts.iter().for_each(|used| *self.uses.entry(*used).or_default() += 1);
        let ending = Ending::of(&quick);
        // An execution that has exceeded a limit has no verdict in any case.
        if ending == Ending::default() || matches!(quick.end, End::TimedOut | End::OutOfMemory) {
            return Ok(quick);
        }
        let key = (quick.shortcuts.clone(), ending);
        if let Some(panics) = self.confirmed.get(&key) {
            quick.facts.extend(panics.iter().flatten().cloned());
            return Ok(quick);
        }
        let limits = Limits { milliseconds: limits.milliseconds.saturating_mul(SLOWDOWN_MAX), ..limits };
        let plain = self.run(runner, (&quick.resolved(schedule), limits), others)?;
        // If a later shortcut was retired during the repetition, that one explains the difference.
        match difference(&quick, &plain) {
            Some(_) if others.iter().any(|other| self.retired.contains_key(other)) => {}
            Some(difference) => _ = self.retired.insert(shortcut, difference),
            None => _ = self.confirmed.insert(key, Ending::of(&plain).panics),
        }
        Ok(plain)
    }
}

/// Compares a `quick` execution with its `plain` repetition. The numbers of steps do not count, because they differ between builds.
fn difference(quick: &Execution, plain: &Execution) -> Option<Difference> {
    let [result, plain_result] =
        [quick, plain].map(|it| (it.end, it.status, it.has(Fact::UnjoinedPanic), it.has(Fact::NodeExits)));
    let [turns, plain_turns] = [quick, plain].map(|it| (it.totals.digest, it.totals.nanoseconds));
    // The fast build lets a library's global thread die with a node, and misses the panics of threads.
    let sees_less =
        [FactName::OutlivesNode, FactName::UnjoinedPanic].into_iter().any(|it| plain.has(it) && !quick.has(it));
    if result != plain_result && !quick.has_succeeded() && !sees_less {
        return Some(Difference::FailureDoesNotRepeat);
    }
    (result != plain_result || turns != plain_turns).then_some(Difference::OtherTurns)
}

#[cfg(test)]
mod tests {
    use super::{Difference::*, Shortcut::*, *};
    use delay_sim::wire::{Addresses, Totals};

    /// Uses every shortcut that is allowed. The function returns the status, the digest and the panic under those shortcuts.
    struct Ways(fn(&[Shortcut]) -> (i32, u64, u32), usize);

    fn run(shortcuts: &mut Shortcuts, ways: &mut Ways) -> Execution {
        let mut runner = |_: &Schedule, _, allowed: &[Shortcut]| {
            ways.1 += 1;
            let (status, digest, panic) = ways.0(allowed);
            let facts = [Fact::Panic.with(&Addresses(vec![panic]))].into_iter().collect();
            let totals = Totals { digest, ..Totals::default() };
            Ok(Execution { status, facts, totals, shortcuts: allowed.into(), ..Execution::default() })
        };
        shortcuts.run(&mut runner, (&Schedule::default(), Limits::default()), &shortcuts.allowed()).unwrap()
    }

    #[test]
    fn a_panic_gets_its_ordinary_address_once_both_builds_have_had_it() {
        let mut ways = Ways(|used| (1, 5, if used.contains(&FastBuild) { 7 } else { 70 }), 0);
        let mut shortcuts = Shortcuts::default();
        assert_eq!((run(&mut shortcuts, &mut ways).panics(), ways.1), (vec![70], 4));
        assert_eq!((run(&mut shortcuts, &mut ways).panics(), ways.1), (vec![70], 5));
        assert!(shortcuts.retired.is_empty());
    }

    #[test]
    fn only_the_shortcut_that_makes_a_difference_is_retired() {
        for (mut ways, expected) in [
            (Ways(|used| (used.contains(&FastBuild).into(), 5, 7), 0), (FastBuild, FailureDoesNotRepeat)),
            (Ways(|used| (used.contains(&KeptStart).into(), 5, 7), 0), (KeptStart, FailureDoesNotRepeat)),
            (Ways(|used| (1, used.contains(&Cores).into(), 7), 0), (Cores, OtherTurns)),
            (Ways(|used| (used.is_empty().into(), 5, 7), 0), (FastBuild, OtherTurns)),
        ] {
            let mut shortcuts = Shortcuts::default();
            assert_eq!(run(&mut shortcuts, &mut ways).status, ways.0(&[]).0);
            assert_eq!(shortcuts.retired, [expected].into());
        }
    }
}
