//! A few examples under every explorer, cache and algorithm.

#[path = "../../../../../examples/protocols/tests/explorers/newest_first.rs"]
mod newest_first;
#[path = "../../../../../examples/protocols/tests/explorers/once_stable.rs"]
mod once_stable;

use super::{
    Case, SMALL,
    bugs::{Body, PLAIN},
    untimed,
};
use delay::{
    Algorithm, Cache, Checker, Execution, Faults, Fingerprints, Granularity, Mode, Reduction, Waiting,
    explorer::Explorer, net::Delivery::Unordered,
};
use delay_examples::{chain_replication, ring_election, symbolic};
use newest_first::NewestFirst;
use once_stable::OnceStable;

/// Without the random executions that follow a search: they take longer than these searches, and the default search has them.
const ALONE: Checker = PLAIN.seed(1).max_states(SMALL).probes(false);

/// A name, what may go wrong, and the body.
type Program = (&'static str, Faults, fn() -> Body);

const CORRECT: Program = ("searches/ring_election", Faults::NONE, || {
    Box::pin(ring_election::driver::election(Unordered, &[1, 2, 3], ring_election::Bug::None))
});
const BUGGY: Program = ("searches/ring_election/TrustsOrder", Faults::NONE, || {
    Box::pin(ring_election::driver::election(Unordered, &[1, 2, 3], ring_election::Bug::TrustsOrder))
});
const CRASHING: Program = ("searches/chain_replication/KeepsSent", Faults::NONE.crash(1), || {
    Box::pin(chain_replication::driver::outlasts_crashes(3, 1, chain_replication::Bug::KeepsSent))
});

pub(super) fn cases() -> Vec<Case> {
    let each = |program| [built_in(program), algorithms(program), own::<NewestFirst>(program, "newest-first")];
    let all = [CORRECT, BUGGY, CRASHING].into_iter().flat_map(each);
    all.chain([own::<OnceStable>(CRASHING, "once-stable"), concolic()]).flatten().collect()
}

/// The searches that an explorer steers.
fn steered(faults: Faults) -> Vec<(String, Checker)> {
    let base = ALONE.faults(faults);
    let ses = Cache::ALL.map(|cache| (format!("ses cache={}", cache.name()), base.mode(Mode::Ses).cache(cache)));
    let others = [
        ("ss", base.mode(Mode::Ss).max_delays(3).samples(10)),
        ("ses+ss", base.mode(Mode::SesSs).max_states(30).max_delays(4).samples(10)),
        ("portfolio", base.algorithm(Algorithm::Portfolio).max_states(100)),
    ];
    // Partial-order reduction refuses faults.
    let dpor = (faults == Faults::NONE).then_some(("dpor", base.reduction(Reduction::Dpor)));
    let others = others.into_iter().chain(dpor).map(|(search, checker)| (search.to_owned(), checker));
    ses.into_iter().chain(others).collect()
}

fn built_in((program, faults, body): Program) -> Vec<Case> {
    let with = |explorer| {
        let case = move |(search, checker): (String, Checker)| {
            Case::new(program, &format!("{search} {explorer}"), checker.explorer(explorer), body)
        };
        steered(faults).into_iter().map(case)
    };
    ["rr", "rtc", "prr", "ordered", "rtc-recv"].into_iter().flat_map(with).collect()
}

fn own<E: Explorer + Default>((program, faults, body): Program, explorer: &str) -> Vec<Case> {
    let case = |(search, checker)| Case {
        name: format!("{program}, {search} {explorer}"),
        check: Box::new(move || untimed(checker).check_with(|_| E::default(), body)),
    };
    steered(faults).into_iter().map(case).collect()
}

/// The other algorithms and settings, with the default explorer.
fn algorithms((program, faults, body): Program) -> Vec<Case> {
    use Algorithm::{Irs, Pb, Pct, Pct5000, Pctcp, Pos, Random, Sparse, Surw, Urw};
    let base = ALONE.faults(faults);
    let samplers = [Random, Irs, Pct, Pct5000, Pos, Pctcp, Urw, Surw, Sparse];
    let samplers = samplers.map(|algorithm| (algorithm.name(), base.algorithm(algorithm).samples(30)));
    let others = [
        ("pb", base.algorithm(Pb)),
        ("ses live", base.mode(Mode::Ses).execution(Execution::Live)),
        ("ses 128 bits", base.mode(Mode::Ses).fingerprints(Fingerprints::Bits128)),
        ("ses 2 delays", base.mode(Mode::Ses).max_delays(2)),
    ];
    samplers.into_iter().chain(others).map(|(search, checker)| Case::new(program, search, checker, body)).collect()
}

fn concolic() -> Vec<Case> {
    let efficient = PLAIN.algorithm(Algorithm::Concolic).granularity(Granularity::Macro).waiting(Waiting::Deny);
    let searches = [
        ("concolic", efficient),
        ("concolic simple", efficient.reduction(Reduction::None)),
        ("concolic dpor", efficient.reduction(Reduction::Dpor)),
    ];
    let both = |(search, checker)| {
        [
            Case::new("searches/symbolic/sorting", search, checker, || Box::pin(symbolic::sorting::pipeline(4))),
            Case::new("searches/symbolic/election/unordered", search, checker, || {
                Box::pin(async { symbolic::election::ring(3, Unordered) })
            }),
        ]
    };
    searches.into_iter().flat_map(both).collect()
}
