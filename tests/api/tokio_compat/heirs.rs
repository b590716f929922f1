//! A future that several tasks wait for goes on whichever of them asked last, and whatever became of that one.

use delay::{
    Checker,
    sync::mpsc,
    task,
    time::{self, Duration},
};
use futures::FutureExt;

#[test]
fn all_who_share_a_future_see_its_end() {
    let report = Checker::new().check(|| async {
        let lookup = time::sleep(Duration::from_millis(10)).map(|()| 7).shared();
        let tasks: Vec<_> = (0..3).map(|_| task::spawn(lookup.clone())).collect();
        for task in tasks {
            assert_eq!(task.await.unwrap(), 7);
        }
    });
    report.assert_passed();
}

#[test]
fn a_shared_future_goes_on_without_who_gave_it_up() {
    let report = Checker::new().check(|| async {
        let (sender, mut receiver) = mpsc::channel(1);
        let next = async move { receiver.recv().await }.boxed().shared();
        let theirs = next.clone();
        let gives_up = task::spawn(async move { time::timeout(Duration::from_millis(5), theirs).await.is_ok() });
        let waits = task::spawn(next);
        let _ = gives_up.await.unwrap();
        sender.send(3).await.unwrap();
        assert_eq!(waits.await.unwrap(), Some(3));
    });
    report.assert_passed();
}
