//! The programs of the benches at a small size: under the default search, and as their bench searches them.

#[path = "../../../../micro/programs/budgets.rs"]
mod budgets;
#[path = "../../../../micro/states/identical_votes.rs"]
mod identical_votes;
#[path = "../../../../micro/programs/live.rs"]
mod live;
#[path = "../../../../micro/states/locked.rs"]
mod locked;
#[path = "../../../../micro/states/lossy.rs"]
mod lossy;
#[path = "../../../../micro/states/named_votes.rs"]
mod named_votes;
#[path = "../../../../micro/states/networked.rs"]
mod networked;
#[path = "../../../../peers/model-checkers/src/peers/our_channels.rs"]
#[expect(unreachable_pub, reason = "shared with a crate that has other lints")]
mod our_channels;
#[path = "../../../../peers/model-checkers/src/programs/mod.rs"]
#[expect(unreachable_pub, reason = "shared with a crate that has other lints")]
mod peers;
#[path = "../../../../micro/programs/reduction.rs"]
mod reduction;
#[path = "../../../../micro/programs/samples.rs"]
mod samples;
#[path = "../../../../micro/programs/tasks.rs"]
mod tasks;

use super::{Case, LARGE, SMALL, bugs::PLAIN};
use delay::{Checker, Execution, Faults, Granularity, Mode, Reduction, flip};
use identical_votes::identical_votes;
use our_channels::{Bounded, Unbounded};
use peers::{Program, voting};

type Search = (&'static str, Checker);

const DEFAULT: Search = ("default", PLAIN.max_states(SMALL));
const SS: Search = ("ss", PLAIN.mode(Mode::Ss).max_delays(2).samples(5));
const RANDOM: Search = ("random", PLAIN.mode(Mode::Random).samples(10));
const DPOR: Search = ("dpor", PLAIN.reduction(Reduction::Dpor));

pub(super) fn cases() -> Vec<Case> {
    [states(), others(), beside_peers()].into_iter().flatten().flatten().collect()
}

fn under<F>(searches: &[Search], program: &str, body: impl Fn() -> F + Copy + Send + Sync + 'static) -> Vec<Case>
where
    F: Future<Output = ()> + 'static,
{
    let program = format!("benches/{program}");
    searches.iter().map(|(search, checker)| Case::new(&program, search, *checker, move || Box::pin(body()))).collect()
}

/// The benches `states` and `search`.
fn states() -> Vec<Vec<Case>> {
    let large = PLAIN.max_states(2 * LARGE);
    let (default, op) = ([("default", large)], large.granularity(Granularity::Op));
    vec![
        under(&[default[0], ("op", op), ("op live", op.execution(Execution::Live))], "states/voting", || voting(3)),
        under(&default, "states/named-votes", || named_votes::named_votes(4)),
        under(&default, "states/identical-votes", || identical_votes(4, true)),
        under(&default, "states/each-votes", || identical_votes(3, false)),
        under(&default, "states/networked", || networked::networked(4)),
        under(&[("default", large.faults(Faults::NONE.drop(1)))], "states/lossy", || lossy::lossy(3)),
        under(&default, "states/locked", || locked::locked(3)),
    ]
}

fn others() -> Vec<Vec<Case>> {
    let sampling = [DEFAULT, SS, RANDOM];
    let hybrid = ("ses+ss", PLAIN.mode(Mode::SesSs).max_states(100).max_delays(4).samples(5));
    let mut cases = vec![
        under(&[DEFAULT, SS], "samples/ring", samples::ring),
        under(&sampling, "live/fan-in", live::fan_in),
        under(&sampling, "live/ring", live::ring),
        under(&sampling, "live/two-phase", live::two_phase_commit),
        under(&[DEFAULT, DPOR], "reduction/two-phase", || reduction::two_phase(4, false)),
        under(&[DEFAULT, DPOR], "reduction/votes", || reduction::two_phase(3, true)),
        under(&[DEFAULT, DPOR], "reduction/fan-in", || reduction::fan_in(3, 2)),
        under(&[DEFAULT, SS, hybrid, RANDOM], "budgets/senders", || budgets::senders(3, 3, 4)),
        under(&[DEFAULT, SS, hybrid, RANDOM], "budgets/late-failure", || async {
            budgets::senders(2, 10, 8).await;
            assert!(flip().await, "it fails late");
        }),
    ];
    for program in tasks::PROGRAMS {
        let name = |tasks| format!("tasks/{program} {tasks}");
        cases.push(under(&[DEFAULT], &name(3), move || tasks::run(program, 3)));
        cases.push(under(&[("no delays", PLAIN.max_delays(0))], &name(50), move || tasks::run(program, 50)));
    }
    cases
}

fn beside_peers() -> Vec<Vec<Case>> {
    let programs = [Program::PingPong(5), Program::Ring(3, 3), Program::TwoPhaseCommit(3), Program::FanIn(3, 2)];
    let both = |program: Program| {
        let searches = [DEFAULT, SS, DPOR];
        [
            under(&searches, &format!("peers/{program}, unbounded"), move || program.run::<Unbounded>()),
            under(&searches, &format!("peers/{program}, bounded"), move || program.run::<Bounded>()),
        ]
    };
    programs.into_iter().flat_map(both).collect()
}
