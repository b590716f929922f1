//! The examples under the default search: each bug, and each driver without its bugs.

use super::{
    Case, LARGE, SMALL,
    bugs::{self, Body, Family, ORDERED, PLAIN, Version},
};
use delay::{
    Checker, End, Expect, Faults, Granularity,
    monitor::register,
    net::Delivery::{PerSender, Unordered},
};
use delay_examples::{
    chain_replication, dispatcher, durable_paxos, failure_detector, paxos, raft, reliable_channel, replicated_commit,
    ring_election,
    services::{
        chain,
        commit::{self, driver::Replication},
        multi_paxos::{self, driver::Links},
    },
    symbolic, timer_client, two_phase_commit, usb_driver,
};

const MACRO: Checker = PLAIN.granularity(Granularity::Macro);
const CRASH: Faults = Faults::NONE.crash(1);
const LOSS: Faults = Faults::NONE.drop(1);

pub(super) fn cases() -> Vec<Case> {
    [evaluated(), agreement(), parts(), services(), with_inputs()].into_iter().flatten().flatten().collect()
}

fn case(
    program: &str,
    environment: Checker,
    version: Version,
    body: impl Fn() -> Body + Send + Sync + 'static,
) -> Case {
    let checker = match version {
        // An expected failure is not explained, which would take many more executions.
        Version::Buggy | Version::Annotated => environment.max_states(LARGE).expect(Expect::Fail),
        Version::Correct => environment.max_states(SMALL),
    };
    Case::new(program, "default", checker, body)
}

/// One driver: correct, and with each of the bugs.
macro_rules! driver {
    ($name:literal, $environment:expr, $room:ident::{$($mutation:ident),*}, |$bug:ident| $driver:expr) => {{
        let body = |$bug: $room::Bug| -> Body { Box::pin(async move { $driver }) };
        vec![
            case(concat!("examples/", $name), $environment, Version::Correct, move || body($room::Bug::None)),
            $(case(concat!("examples/", $name, "/", stringify!($mutation)), $environment, Version::Buggy, move || {
                body($room::Bug::$mutation)
            }),)*
        ]
    }};
}

/// The rows of the evaluation. Its seeded bugs usually lie deeper than these searches go: the drivers below have smaller versions.
fn evaluated() -> Vec<Vec<Case>> {
    let of_row = |row: bugs::Row| {
        let checker = row.environment.max_states(SMALL).expect(Expect::Fail);
        let name = format!("evaluation/{}", row.name());
        let buggy = Case::new(&name, "default", checker, move || (row.body)(Version::Buggy));
        let fixed = (row.family == Family::Reported).then(|| {
            case(&format!("{name} fixed"), row.environment, Version::Correct, move || (row.body)(Version::Correct))
        });
        [buggy].into_iter().chain(fixed).collect()
    };
    bugs::all().into_iter().map(of_row).collect()
}

fn agreement() -> Vec<Vec<Case>> {
    vec![
        driver!("two_phase_commit", PLAIN, two_phase_commit::{CountsStaleVotes, CountsVotesTwice, CommitsEarly, KeepsOneTransaction}, |bug| {
            two_phase_commit::driver::commit(Unordered, 2, 2, bug).await;
        }),
        vec![case("examples/two_phase_commit/accounts", MACRO, Version::Correct, || {
            Box::pin(async { _ = two_phase_commit::accounts::transfer(100, 170).await })
        })],
        driver!("chain_replication/survives", PLAIN, chain_replication::{IndexesEmptySent, RemovesOldest, TakesFromAnybody, SilentIfEmpty}, |bug| {
            chain_replication::driver::survives(3, 1, 2, bug).await;
        }),
        driver!("chain_replication/tail", PLAIN, chain_replication::{HeadForgets, KeepsOldTail, KeepsSent}, |bug| {
            chain_replication::driver::survives(2, 1, 1, bug).await;
        }),
        driver!("chain_replication/long", PLAIN, chain_replication::{ConfirmsEarly}, |bug| {
            chain_replication::driver::survives(4, 3, 1, bug).await;
        }),
        driver!("chain_replication/crashes", PLAIN.faults(CRASH), chain_replication::{}, |bug| {
            chain_replication::driver::outlasts_crashes(3, 2, bug).await;
        }),
        driver!("paxos", PLAIN, paxos::{AcceptsLowerBallot, ForgetsAccepted}, |bug| paxos::driver::consensus(&[None, None], 1, bug).await),
        driver!("durable_paxos", MACRO, durable_paxos::{PromiseNotSynced, AcceptanceNotSynced, StoresPromisesOnly}, |bug| {
            durable_paxos::driver::consensus(1, bug);
        }),
        driver!("ring_election", PLAIN, ring_election::{SwallowsLarger}, |bug| {
            ring_election::driver::election(PerSender, &[1, 2, 3], bug).await;
        }),
        driver!("raft/elections", PLAIN.faults(CRASH.restart(1)), raft::{ForgetsVote, VoteNotStored}, |bug| raft::driver::elections(3, 2, bug).await),
        driver!("raft/replication", PLAIN, raft::{}, |bug| raft::driver::replication(3, 2, 1, bug).await),
        driver!("raft/faulty_network", PLAIN.faults(LOSS.duplicate(1).reorder(1)), raft::{}, |bug| {
            raft::driver::replication(2, 1, 1, bug).await;
        }),
        driver!("raft/membership", PLAIN, raft::{}, |bug| raft::driver::membership(2, 1, bug).await),
        driver!("raft/on_clocks", ORDERED.end(End::Body), raft::{}, |bug| raft::driver::on_clocks(2, bug).await),
        driver!("replicated_commit/single_nodes", PLAIN, replicated_commit::{SkipsLast, LeavesOthersWaiting}, |bug| {
            replicated_commit::driver::over_single_nodes(2, bug).await;
        }),
        driver!("replicated_commit/backups", PLAIN.faults(CRASH), replicated_commit::{AppliesAgain, AnswersFirst}, |bug| {
            replicated_commit::driver::over_primaries_and_backups(1, bug).await;
        }),
    ]
}

fn parts() -> Vec<Vec<Case>> {
    use reliable_channel::driver::{exactly_once, implementation, payments};
    use timer_client::driver::{ask, on_clock};
    vec![
        driver!("dispatcher", PLAIN, dispatcher::{TakesOlderMembership, ForgetsRefused, SendsAllAgain}, |bug| {
            dispatcher::driver::dispatches(2, bug);
        }),
        driver!("failure_detector/slow", MACRO.faults(CRASH), failure_detector::{CountsStalePongs, KeepsItToItself}, |bug| {
            failure_detector::driver::detects(&["n1", "n2"], bug);
        }),
        driver!("failure_detector/fast", ORDERED.faults(LOSS), failure_detector::{AsksOnce}, |bug| {
            register(failure_detector::Accuracy::default());
            failure_detector::driver::detects(&["n1", "n2"], bug);
        }),
        driver!("reliable_channel/once", ORDERED.faults(Faults::NONE.drop(2)), reliable_channel::{GivesUpSilently}, |bug| {
            exactly_once(2, bug);
        }),
        driver!("reliable_channel/payments", PLAIN.faults(LOSS.duplicate(1)), reliable_channel::{}, |bug| {
            payments(2, implementation(bug));
        }),
        driver!("timer_client/abstract", PLAIN, timer_client::{LeavesTimeout}, |bug| ask(2, timer_client::abstraction::timer, bug).await),
        driver!("timer_client/on_clock", PLAIN, timer_client::{CannotFireNow, DropsTimeout}, |bug| ask(2, on_clock, bug).await),
        driver!("usb_driver/switches", PLAIN, usb_driver::{NoChangeWhileStopping, LeavesExpiry, NoExpiryWhileStopping}, |bug| {
            usb_driver::driver::switches(2, 1, bug).await;
        }),
        driver!("usb_driver/requests", PLAIN, usb_driver::{CompletesOnCancel, PowersDownEarly}, |bug| {
            usb_driver::driver::requests(1, 1, bug).await;
        }),
        driver!("usb_driver/removal", PLAIN, usb_driver::{PurgesEarly}, |bug| usb_driver::driver::removal(1, 0, 0, bug).await),
    ]
}

fn services() -> Vec<Vec<Case>> {
    use chain::driver::{a_head_crashes, a_head_is_suspected, a_message_is_lost, a_replica_joins, get, put};
    use commit::driver::contested_transfers;
    use multi_paxos::driver::{a_promise_is_kept, two_lead, two_slots, what_was_missed_is_asked_for};
    const CHAIN: Checker = ORDERED.granularity(Granularity::Macro);
    vec![
        driver!("services/chain/crash", CHAIN, chain::{ForwardsBeforeStoring}, |bug| a_head_crashes(bug)),
        driver!("services/chain/suspicion", CHAIN, chain::{AnswersBeforeTheTail}, |bug| a_head_is_suspected(&[], get(), bug)),
        driver!("services/chain/views", CHAIN, chain::{TakesOlderViews, ForgetsView}, |bug| a_head_is_suspected(&[1], put("b"), bug)),
        driver!("services/chain/join", CHAIN, chain::{JoinsWithoutTransfer}, |bug| a_replica_joins(&[&[0], &[0, 1], &[1]], get(), bug)),
        driver!("services/chain/return", CHAIN, chain::{KeepsWhatDiffers}, |bug| a_replica_joins(&[&[1], &[1, 0], &[0]], put("b"), bug)),
        driver!("services/chain/loss", CHAIN.faults(LOSS), chain::{ForgetsTickets}, |bug| a_message_is_lost(bug)),
        driver!("services/multi_paxos/leaders", MACRO, multi_paxos::{ForgetsPromise}, |bug| two_lead(Links::Cut, [1, 1, 0], bug)),
        driver!("services/multi_paxos/slots", MACRO.faults(LOSS), multi_paxos::{CountsAnySlot}, |bug| two_slots(Links::Cut, [1, 1, 0], bug)),
        driver!("services/multi_paxos/gap", MACRO.faults(LOSS), multi_paxos::{AppliesPastGap}, |bug| two_slots(Links::All, [1, 0, 0], bug)),
        driver!("services/multi_paxos/promise", ORDERED, multi_paxos::{PromiseNotSynced}, |bug| a_promise_is_kept(bug).await),
        driver!("services/multi_paxos/catch_up", PLAIN, multi_paxos::{NoCatchUp}, |bug| what_was_missed_is_asked_for(bug).await),
        driver!("services/commit/single_nodes", ORDERED, commit::{SkipsLast, TrustsItself, FinishesBlindly, FinishesBackwards}, |bug| {
            contested_transfers(Replication::SingleNode, 1, bug).await;
        }),
        driver!("services/commit/chains", ORDERED, commit::{}, |bug| contested_transfers(Replication::Chain, 1, bug).await),
        driver!("services/commit/multi_paxos", ORDERED, commit::{}, |bug| contested_transfers(Replication::MultiPaxos, 1, bug).await),
    ]
}

fn with_inputs() -> Vec<Vec<Case>> {
    use symbolic::{commit, election::ring, figure_5::reaches_error, shortest_paths::graph, sorting::pipeline};
    vec![
        driver!("symbolic/commit", PLAIN, commit::{GivesUpAtTheDeadline}, |bug| commit::transaction(2, bug).await),
        vec![
            case("examples/symbolic/election", MACRO, Version::Correct, || Box::pin(async { ring(3, PerSender) })),
            case("examples/symbolic/election/unordered", MACRO, Version::Buggy, || {
                Box::pin(async { ring(3, Unordered) })
            }),
            case("examples/symbolic/figure_5", MACRO.end(End::Body), Version::Buggy, || {
                Box::pin(async { assert!(!reaches_error().await, "it is reached") })
            }),
            case("examples/symbolic/shortest_paths", MACRO, Version::Correct, || Box::pin(graph(3))),
            case("examples/symbolic/sorting", MACRO, Version::Correct, || Box::pin(pipeline(4))),
        ],
    ]
}
