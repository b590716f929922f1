//! A report names the fault, and shows what that fault has made possible.

use delay::{
    Checker, Faults, Payload, Time, announce, invariant,
    linearizability::{KeyValue, KeyValueOp, Linearizable, Returned, invoke, ret},
    monitor,
    net::{Delivery, Network},
    node::Node,
    observe, task,
    time::{Duration, Instant, sleep, sleep_until},
};
use delay_formats::coverage::Corner;
use delay_harness::harness::failure;

const CHECKER: Checker = Checker::new().budget(Duration::from_hours(1)).time(Time::Ordered);

/// Returns the failure report of `body` with each run of spaces collapsed, so that assertions do not depend on column widths.
fn report<F: Future<Output = ()>>(checker: Checker, body: impl Fn() -> F + Send + Sync) -> String {
    let text = failure::report(&checker.check(body).failure.expect("it fails"), "found", None);
    text.lines().map(|line| line.split_whitespace().collect::<Vec<_>>().join(" ") + "\n").collect()
}

/// A server lets a write wait for the lease of the last read, but keeps that lease only in memory.
async fn forgotten_lease() {
    type Model = KeyValue<u8, u8>;
    const LEASE: Duration = Duration::from_millis(300);
    monitor::register(Linearizable::new(Model::default()));
    invariant("always", |seen| {
        seen.under::<bool>("").all(|(_, is_true)| *is_true).then_some(()).ok_or_else(String::new)
    });
    let net = Network::with_payload(Delivery::PerSender, Payload::visible());
    let (address, own) = (net.address("server"), net.clone());
    Node::start("server", move || {
        let mut port = own.endpoint("server");
        async move {
            let mut leased = Instant::now();
            loop {
                let letter = port.recv().await;
                observe("is healthy", true);
                match letter.message {
                    "read" => leased = Instant::now() + LEASE,
                    "write" => sleep_until(leased).await,
                    _ => {}
                }
                _ = port.send(letter.from, "done").await;
            }
        }
    });
    let (mut ada, mut bob) = (net.endpoint("ada"), net.endpoint("bob"));
    task::spawn_named("bob", async move {
        sleep(LEASE / 6).await;
        invoke::<Model>("bob", KeyValueOp::Put(0, 2));
        _ = bob.send(address, "write").await;
        bob.recv().await;
        ret::<Model>("bob", Returned::Done);
    });
    task::spawn_named("ada", async move {
        for request in ["ping"; 12].into_iter().chain(["read"]) {
            _ = ada.send(address, request).await;
            ada.recv().await;
        }
        sleep(LEASE / 3).await;
        invoke::<Model>("ada", KeyValueOp::Get(0));
        ret::<Model>("ada", Returned::Value(None));
    });
}

#[test]
fn a_crash_is_told_with_the_write_that_it_lets_through() {
    let text = report(CHECKER.faults(Faults::NONE.crash(1).restart(1)).max_delays(1), forgotten_lease);
    let marked: Vec<_> = text.lines().filter(|line| line.starts_with('>')).collect();
    assert!(marked.iter().any(|line| line.contains("server receives \"write\"")), "{text}");
    assert!(marked.iter().all(|line| !line.contains("ping")) && !text.contains("is healthy"), "{text}");
    assert!(
        text.contains("why: a fault crashes server in step") && text.contains("(at 50ms and not at 300ms)"),
        "{text}"
    );
    assert!(text.contains("1 deviation") && !text.replace("max_delays", "").contains(" delays"), "{text}");
}

#[test]
fn a_wait_in_a_join_has_the_line_of_the_macro() {
    let text = report(CHECKER, || async {
        let handles = [(); 2].map(|()| task::spawn(std::future::pending::<()>()));
        announce(line!() + 2);
        let [one, other] = handles;
        _ = delay::try_join!(one, other);
    });
    let line = text.split("announces ").nth(1).and_then(|rest| rest.split(' ').next()).expect("it is announced");
    let wait = text.lines().find(|line| line.starts_with("main waits")).unwrap_or_default();
    assert_eq!(wait.matches(&format!("explanations.rs:{line}")).count(), 2, "{text}");
}

#[test]
fn a_join_of_handles_leaves_no_gap_in_a_claim() {
    let has_gap = |of_handles: bool| {
        let report = CHECKER.max_states(2).check(|| async move {
            let [one, other] = [(); 2].map(|()| task::spawn(task::yield_now()));
            if of_handles {
                _ = delay::join!(one, other);
            } else {
                _ = delay::join!(biased; one, async { other.await.is_ok() },);
            }
        });
        report.coverage.has_met(Corner::Together)
    };
    assert_eq!([has_gap(true), has_gap(false)], [false, true]);
}
