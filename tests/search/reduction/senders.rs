//! The number of senders of a channel, which one task changes while another counts.

use delay::{
    Checker, Reduction,
    sync::{broadcast, mpsc, watch},
    task,
};
use std::{
    collections::BTreeSet,
    future::pending,
    sync::{Arc, Mutex},
};

/// What a task can count while another holds on to `change(sender)`.
fn counts<S: Clone + Send + 'static>(make: fn() -> S, count: fn(&S) -> usize, change: fn(S) -> Vec<S>) -> Vec<usize> {
    let all = Arc::new(Mutex::new(BTreeSet::new()));
    let report = Checker::new().reduction(Reduction::Dpor).check(|| async {
        let (counted, all) = (make(), all.clone());
        let changed = counted.clone();
        task::spawn(async move {
            task::yield_now().await;
            let _kept = change(changed);
            pending::<()>().await;
        });
        task::spawn(async move {
            task::yield_now().await;
            let count = count(&counted);
            all.lock().expect("nobody panics").insert(count);
            pending::<()>().await;
        });
    });
    assert!(report.is_complete(), "{}", report.sentences());
    all.lock().expect("nobody panics").iter().copied().collect()
}

fn sees_both_orders<S: Clone + Send + 'static>(make: fn() -> S, count: fn(&S) -> usize) {
    assert_eq!(counts(make, count, |sender| vec![sender.clone(), sender]), [2, 3], "a clone");
    assert_eq!(counts(make, count, |_| Vec::new()), [1, 2], "a drop");
}

#[test]
fn a_count_of_senders_depends_on_clones_and_drops() {
    sees_both_orders(|| mpsc::unbounded_channel::<()>().0, mpsc::UnboundedSender::strong_count);
    sees_both_orders(|| watch::Sender::new(()), watch::Sender::sender_count);
    sees_both_orders(|| broadcast::Sender::<()>::new(1), broadcast::Sender::strong_count);
}

#[test]
fn an_upgrade_can_come_after_the_drop_that_it_kept_from_being_the_last() {
    for upgrades_first in [false, true] {
        let all = Arc::new(Mutex::new(BTreeSet::new()));
        let report = Checker::new().reduction(Reduction::Dpor).check(|| async {
            let sender = broadcast::Sender::<()>::new(1);
            let (weak, mut sender) = (sender.downgrade(), Some(sender));
            for upgrades in [upgrades_first, !upgrades_first] {
                let (all, weak, sender) = (all.clone(), weak.clone(), sender.take_if(|_| !upgrades));
                task::spawn(async move {
                    task::yield_now().await;
                    drop(sender);
                    let upgraded = upgrades.then(|| weak.upgrade());
                    all.lock().expect("no task panics").extend(upgraded.as_ref().map(Option::is_some));
                    pending::<()>().await;
                });
            }
        });
        assert!(report.is_complete(), "{}", report.sentences());
        assert_eq!(*all.lock().expect("no task panics"), [false, true].into());
    }
}
