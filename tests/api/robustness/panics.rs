//! Panics of the program under test: caught, attributed, never doubled.

use delay::{
    Checker, Faults, Report,
    net::{Delivery, Network},
    node::Node,
    sync::{mpsc, oneshot},
    task,
};
use std::sync::{
    Arc,
    atomic::{AtomicU32, Ordering::Relaxed},
};

fn title(report: &Report) -> String {
    let failure = report.failure.as_ref().expect("a failure was found");
    failure.violation.to_string()
}

#[test]
fn a_panic_is_attributed_to_its_task() {
    let report = Checker::new().check(|| async {
        task::spawn_named("worker", async {
            task::yield_now().await;
            panic!("out of cheese");
        });
    });
    assert_eq!(title(&report), "panic in worker: out of cheese");
}

#[test]
fn an_error_of_the_body_is_the_violation() {
    let report = Checker::new().check(|| async { Err::<(), _>("no quorum") });
    assert_eq!(title(&report), "the test body returned an error: \"no quorum\"");
}

struct Bomb;

impl Drop for Bomb {
    fn drop(&mut self) {
        panic!("in a destructor");
    }
}

#[test]
fn a_panic_in_a_destructor_is_reported() {
    let report = Checker::new().check(|| async {
        task::spawn_named("bomber", async {
            let _bomb = Bomb;
            task::yield_now().await;
        });
    });
    assert_eq!(title(&report), "panic in bomber: in a destructor");
}

#[test]
fn a_destructor_that_panics_at_the_end_of_the_execution_does_no_harm() {
    let report = Checker::new().check(|| async {
        task::spawn_named("waits", async {
            let _bomb = Bomb;
            std::future::pending::<()>().await;
        });
    });
    // The task waits for something delay does not control; the body has returned, so that is no failure.
    report.assert_passed();
}

#[test]
fn a_destructor_may_use_channels() {
    struct Farewell(mpsc::UnboundedSender<&'static str>);
    impl Drop for Farewell {
        fn drop(&mut self) {
            let _ = self.0.send("gone");
        }
    }
    let report = Checker::new().check(|| async {
        let (sender, mut receiver) = mpsc::unbounded_channel();
        // Made out here: a task may be aborted before it starts.
        let farewell = Farewell(sender);
        let handle = task::spawn_named("leaves", async move {
            let _farewell = farewell;
            std::future::pending::<()>().await;
        });
        task::yield_now().await;
        handle.abort();
        assert_eq!(receiver.recv().await, Some("gone"));
        assert!(handle.await.is_err_and(|error| error.is_cancelled()));
    });
    report.assert_passed();
}

#[test]
fn a_deadlock_says_who_waits_for_what() {
    let report = Checker::new().check(|| async {
        let (to_b, mut from_a) = mpsc::channel::<u8>(1);
        let (to_a, mut from_b) = mpsc::channel::<u8>(1);
        let a = task::spawn_named("a", async move {
            let _keep = to_b;
            from_b.recv().await
        });
        task::spawn_named("b", async move {
            let _keep = to_a;
            from_a.recv().await
        });
        let _ = a.await;
    });
    let said = title(&report);
    assert!(said.starts_with("deadlock"), "{said}");
    for line in
        ["main waits for a to end", "a waits for a message on mpsc main#2", "b waits for a message on mpsc main#1"]
    {
        assert!(said.contains(line), "{said}");
    }
    let waits = &report.failure.as_ref().expect("found").violation;
    assert!(format!("{waits:?}").contains("tests/api/robustness/panics.rs:"), "{waits:?}");
}

/// Says good-bye when it is dropped, and counts how often it began to and was through.
struct Farewell(Option<oneshot::Sender<()>>, Arc<[AtomicU32; 2]>);

impl Drop for Farewell {
    fn drop(&mut self) {
        self.1[0].fetch_add(1, Relaxed);
        let _ = self.0.take().map(|sender| sender.send(()));
        self.1[1].fetch_add(1, Relaxed);
    }
}

#[test]
fn a_destructor_may_send_after_a_crash_has_ended_the_execution() {
    let counts = Arc::<[AtomicU32; 2]>::default();
    let report = Checker::new().faults(Faults::NONE.crash(1)).check(|| {
        let counts = Arc::clone(&counts);
        async move {
            let net = Network::<()>::new(Delivery::Fifo);
            let mut inbox = net.endpoint("client");
            Node::start("answers", move || {
                let net = net.clone();
                async move {
                    let _ = net.endpoint("server").send(net.address("client"), ()).await;
                }
            });
            Node::start("waits", move || {
                let (sender, receiver) = oneshot::channel();
                let farewell = Farewell(Some(sender), Arc::clone(&counts));
                async move {
                    let _farewell = farewell;
                    task::spawn(receiver);
                    std::future::pending::<()>().await;
                }
            });
            inbox.recv().await;
        }
    });
    // The client waits for ever where its server has crashed.
    assert!(report.is_failure());
    let [begun, said] = [0, 1].map(|at| counts[at].load(Relaxed));
    assert!(begun > 0 && begun == said, "{begun} were begun, {said} said");
}

/// A second destructor that panicked would abort the process.
#[test]
fn destructors_may_send_when_a_search_leaves_their_execution() {
    let counts = Arc::<[AtomicU32; 2]>::default();
    let report = Checker::new().check(async || {
        for _ in 0..3 {
            let farewells = [(); 2].map(|()| Farewell(Some(oneshot::channel().0), Arc::clone(&counts)));
            task::spawn(async move {
                task::yield_now().await;
                drop(farewells);
            });
        }
    });
    assert!(report.is_complete(), "{}", report.sentences());
    assert_eq!(counts[0].load(Relaxed), counts[1].load(Relaxed));
}
