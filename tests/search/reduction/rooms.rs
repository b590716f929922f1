//! Tasks that compete for the room of a bounded channel, which its receiver may close at any time.

use super::model::Random;
use delay::{Algorithm, Checker, Reduction, Report, Stop, sync::mpsc, task};
use std::{
    collections::BTreeSet,
    sync::{Arc, Mutex},
};

#[derive(Clone, Copy, Debug)]
enum Op {
    Yield,
    Send,
    Receive,
    Close,
}

/// A task and what it has seen so far, for each point that it got to.
type Seen = BTreeSet<(usize, Vec<Option<usize>>)>;

/// The last task has the receiver, and drops it when it ends.
fn search(checker: Checker, tasks: &[Vec<Op>]) -> (Report, Seen) {
    let all = Arc::new(Mutex::new(Seen::new()));
    let report = checker.check(|| async {
        let (sender, receiver) = mpsc::channel(1);
        let mut receiver = Some(receiver);
        for (me, ops) in tasks.iter().cloned().enumerate() {
            let (sender, all) = (sender.clone(), all.clone());
            let mut receiver = receiver.take_if(|_| me + 1 == tasks.len());
            task::spawn(async move {
                let mut seen = Vec::new();
                for op in ops {
                    match (op, &mut receiver) {
                        (Op::Send, _) => seen.push(sender.send(me).await.ok().map(|()| me)),
                        (Op::Receive, Some(receiver)) => seen.push(receiver.recv().await),
                        (Op::Close, Some(receiver)) => receiver.close(),
                        _ => task::yield_now().await,
                    }
                    all.lock().expect("nobody panics").insert((me, seen.clone()));
                }
            });
        }
    });
    let seen = all.lock().expect("nobody panics").clone();
    (report, seen)
}

/// Returns whether `dpor` says that it has visited everything.
fn compare(tasks: &[Vec<Op>]) -> bool {
    let concolic = Checker::new().algorithm(Algorithm::Concolic).max_states(1_000_000);
    let (all, expected) = search(concolic.reduction(Reduction::None), tasks);
    assert!(all.is_complete(), "{tasks:?}: {}", all.sentences());
    assert_eq!(search(concolic, tasks).1, expected, "efficient: {tasks:?}");
    ["rtc", "rr"].map(|explorer| {
        let (report, seen) = search(Checker::new().reduction(Reduction::Dpor).explorer(explorer), tasks);
        assert!(matches!(report.stop, Stop::Irreducible(_)) || seen == expected, "{explorer}: {tasks:?}");
        report.is_complete()
    }) == [true; 2]
}

#[test]
fn a_send_that_waits_and_then_fails_may_come_first() {
    compare(&[vec![Op::Yield, Op::Send], vec![Op::Send]]);
    compare(&[vec![Op::Yield, Op::Send], vec![Op::Yield, Op::Send], vec![Op::Yield]]);
}

fn compare_random(count: usize) {
    let mut random = Random(5);
    let ops = [Op::Yield, Op::Send, Op::Send, Op::Receive, Op::Close];
    let mut is_complete = || {
        let count = 2 + random.below(2);
        let task = |_| (0..=random.below(5 - count as u64)).map(|_| ops[random.below(ops.len() as u64)]).collect();
        compare(&(0..count).map(task).collect::<Vec<_>>())
    };
    let complete = (0..count).filter(|_| is_complete()).count();
    assert!(complete * 2 > count, "only {complete} programs were not refused");
}

#[test]
#[ignore = "long tier"]
fn every_task_sees_all_that_it_can() {
    compare_random(200);
}

#[test]
#[ignore = "weekly tier"]
fn so_it_does_in_many_more_programs() {
    compare_random(5_000);
}

#[test]
fn a_sender_can_look_at_the_room_before_a_dropped_receiver_frees_it() {
    let all = Arc::new(Mutex::new(BTreeSet::new()));
    let report = Checker::new().reduction(Reduction::Dpor).check(|| async {
        let ((sender, receiver), (go, mut goes)) = (mpsc::channel(1), mpsc::unbounded_channel());
        sender.send(()).await.expect("there is room");
        task::spawn(async move {
            task::yield_now().await;
            go.send(()).expect("the body waits");
            drop(receiver);
        });
        goes.recv().await;
        let room = sender.capacity();
        all.lock().expect("no task panics").insert(room);
        // Dropping the receiver of `go` would race with the send.
        std::mem::forget((goes, sender));
    });
    assert!(report.is_complete(), "{}", report.sentences());
    assert_eq!(*all.lock().expect("no task panics"), [0, 1].into());
}

#[test]
fn a_send_through_a_permit_can_come_before_a_select() {
    let all = Arc::new(Mutex::new(BTreeSet::new()));
    let report = Checker::new().reduction(Reduction::Dpor).check(|| async {
        let (sender, mut receiver) = mpsc::channel(1);
        task::spawn(async move {
            task::yield_now().await;
            let permit = sender.reserve().await.expect("the receiver stays");
            task::yield_now().await;
            permit.send(());
            std::future::pending::<()>().await;
        });
        let all = all.clone();
        task::spawn(async move {
            let has_received = delay::select! { _ = receiver.recv() => true, () = task::yield_now() => false };
            all.lock().expect("no task panics").insert(has_received);
            std::future::pending::<()>().await;
        });
    });
    assert!(report.is_complete(), "{}", report.sentences());
    assert_eq!(*all.lock().expect("no task panics"), [false, true].into());
}
