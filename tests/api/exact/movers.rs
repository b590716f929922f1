//! Steps that look independent and are not.

use super::{CHECKER, finds};
use delay::{
    Checker, Faults, Reduction, announce,
    monitor::{self, Monitor},
    net::{Delivery, Network},
    spawn,
    sync::{Semaphore, mpsc},
    task::yield_now,
    time::{Duration, Instant},
};
use delay_formats::settings::splits::Splits;

/// The search alone finds it, with movers and without.
fn both_find<F: Future<Output = ()>>(checker: &Checker, body: impl Fn() -> F + Sync) {
    let search = checker.search_from(&Splits::NONE).as_if_large();
    for search in [search.reduction(Reduction::None), search] {
        finds(&search, "", || async {
            // All choices of the first state are tried.
            yield_now().await;
            body().await;
        });
    }
}

async fn no_mover() {
    drop(Semaphore::new(1).acquire().await);
}

#[derive(Hash)]
struct Objects;
impl Monitor for Objects {
    type Event = u8;
    fn on(&mut self, _: &u8) -> Result<(), String> {
        Err("heard".into())
    }
}

#[test]
fn a_reading_of_the_clock() {
    both_find(&CHECKER, || async {
        let expiry = Instant::now() + Duration::from_secs(1);
        yield_now().await;
        assert!(Instant::now() < expiry);
    });
}

#[test]
fn the_end_of_a_task_whose_result_is_dropped() {
    both_find(&CHECKER, || async {
        let (tx, rx) = mpsc::unbounded_channel::<u8>();
        let task = spawn(async move {
            yield_now().await;
            tx
        });
        no_mover().await;
        drop(task);
        assert!(rx.is_closed());
    });
}

#[test]
fn the_drop_of_a_receiver_beside_a_permit() {
    both_find(&CHECKER, || async {
        let (a, b) = mpsc::unbounded_channel::<u8>();
        let (tx, rx) = mpsc::channel(2);
        let permit = tx.reserve().await.unwrap();
        spawn(async move {
            yield_now().await;
            drop(rx);
        });
        no_mover().await;
        permit.send(a);
        assert!(!b.is_closed());
    });
}

#[test]
fn the_first_poll_of_a_child() {
    both_find(&CHECKER, || async {
        spawn(async {
            yield_now().await;
            spawn(async { announce(1u8) });
        });
        no_mover().await;
        monitor::register(Objects);
    });
}

#[test]
fn a_look_for_a_message_that_is_held_back() {
    both_find(&CHECKER.faults(Faults::NONE.delay(1)), || async {
        let net = Network::new(Delivery::Fifo);
        let mut a = net.endpoint("a");
        let _ = a.send(a.address(), 1u8).await;
        if a.try_recv().is_none() {
            yield_now().await;
            assert!(a.try_recv().is_none());
        }
    });
}

#[test]
fn a_late_reading_of_the_clock_is_learnt() {
    let report = CHECKER.as_if_large().check(|| async {
        for _ in 0..3 {
            yield_now().await;
        }
        let _ = Instant::now();
    });
    assert!(report.is_complete() && !report.sentences().contains("slower search"), "{}", report.sentences());
}
