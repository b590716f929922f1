//! Runs a test beside its partner (`wire/pairs.rs`), on two threads of libtest.
//!
//! The test keeps the process [`BODY`] and the names that it has alone, so it draws the same random numbers, and its deviations also
//! apply without the partner. To all devices, the partner is only a further thread.

use super::{Scheduler, Wait};
use crate::{
    history::{
        BODY,
        races::{Moment, Past, Touch},
    },
    wire::{Fact, MAIN, MILLISECOND, PARTNER, Pair, SOCKETS, Site, Start},
};

/// The index of the process that runs the partner's function.
const PARTNER_BODY: usize = BODY + 1;

/// How far libtest has got with a pair.
#[derive(Default)]
pub(crate) struct Progress {
    /// What libtest's own thread has printed.
    output: String,
    /// How many of the two tests libtest has started.
    started: u32,
}

/// The pair of this execution. There is none if the partner's name no longer belongs to a test.
pub(crate) fn of(scheduler: &Scheduler) -> Option<&Pair> {
    scheduler.schedule.settings.pair.as_ref().filter(|_| scheduler.facts.has(Fact::HasPartner))
}

/// The name of the test, which follows `--exact` among the arguments of the binary.
fn test_name() -> String {
    std::env::args().skip_while(|word| word != "--exact").nth(1).unwrap_or_default()
}

/// Reads the `bytes` that the running process prints. Returns whether they are libtest's report that the test has failed.
pub(crate) fn hears_failure(scheduler: &mut Scheduler, bytes: &[u8]) -> bool {
    let Some(pair) = scheduler.schedule.settings.pair.as_ref().filter(|_| scheduler.current == 0) else { return false };
    let output = &mut scheduler.pair.output;
    output.push_str(&String::from_utf8_lossy(bytes));
    if output.contains("running 2 tests") {
        scheduler.facts.set_once(Fact::HasPartner, &pair.partner);
    }
    output.lines().filter_map(|line| line.strip_suffix(" --- FAILED")).any(|name| name == test_name())
}

/// Whether these `bytes` are libtest's marks for the progress of a pair. Those would land in the middle of the test's own output.
pub(crate) fn is_progress(scheduler: &Scheduler, bytes: &[u8]) -> bool {
    of(scheduler).is_some() && scheduler.current == 0 && matches!(bytes.trim_ascii(), b"." | b"1/2")
}

/// If libtest is starting one of the two tests, returns the process of that test. Both become ready with the second.
pub(super) fn add_test(scheduler: &mut Scheduler) -> Option<usize> {
    let Pair { start, partner, .. } = of(scheduler).filter(|_| scheduler.current == 0)?;
    // libtest starts its tests in the order of their names.
    let by_name = if test_name() < *partner { [BODY, PARTNER_BODY] } else { [PARTNER_BODY, BODY] };
    let by_start = if *start == Start::First { [BODY, PARTNER_BODY] } else { [PARTNER_BODY, BODY] };
    let process = *by_name.get(scheduler.pair.started as usize)?;
    scheduler.pair.started += 1;
    if scheduler.pair.started == 1 {
        scheduler.add(MAIN.to_owned(), Site::default());
        scheduler.add(PARTNER.to_owned(), Site::default());
        scheduler.processes[PARTNER_BODY].is_partner = true;
        scheduler.facts.learn(Fact::HasBody);
        (scheduler.threads, scheduler.history.log.is_open) = (1, true);
    } else {
        for process in by_start {
            scheduler.make_ready(process);
        }
    }
    Some(process)
}

/// What the running thread has to wait for before it begins, if it is the later test of a pair.
pub(crate) fn wait_before_start(scheduler: &Scheduler) -> Option<(Wait, Option<u64>)> {
    let Pair { start, gap, .. } = of(scheduler)?;
    match (start, scheduler.current) {
        (Start::InTurn, BODY) if !scheduler.processes[PARTNER_BODY].has_ended => Some((Wait::End(PARTNER_BODY), None)),
        (Start::First, PARTNER_BODY) | (Start::Second, BODY) if *gap > 0 => {
            Some((Wait::Time, Some(scheduler.clock.after(u64::from(*gap) * MILLISECOND))))
        }
        _ => None,
    }
}

/// The running process uses a word. Only a use by the other test counts as a race, because each test has had a search of its own.
pub(super) fn find_races(scheduler: &mut Scheduler, touch: Touch) {
    // One word stands for all sockets, and two tests can meet there only at a fixed port.
    if touch.address == SOCKETS && !scheduler.facts.has(Fact::Binds) {
        return;
    }
    let moment = Moment { step: scheduler.steps, process: scheduler.me().is_partner.into() };
    let log = &mut scheduler.history.log;
    scheduler.history.races.access(touch, moment, &Past::default(), log.last_step, |entry| {
        log.entries[entry as usize].meet_rival(moment.step);
    });
}
