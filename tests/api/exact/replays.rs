//! A trace counts its splits by their occasions, and so replays only if tasks have their first polls when they had them.

use super::{CHECKER, finds};
use delay::{Checker, select, sync::mpsc, task, tokio_util::sync::CancellationToken};

#[derive(Clone, Copy, Debug)]
enum Op {
    Yield,
    /// A biased `select!` whose second branch is ready.
    Select,
    /// A send to a channel of its own.
    Private,
    Send,
    Cancel,
}

/// The first task fails when its `select!` sees no cancellation.
fn tasks(programs: Vec<Vec<Op>>) {
    let (token, (sender, _receiver)) = (CancellationToken::new(), mpsc::channel(1));
    let (_senders, receivers): (Vec<_>, Vec<_>) = programs.iter().map(|_| mpsc::channel::<()>(1)).unzip();
    for (me, (ops, mut closed)) in programs.into_iter().zip(receivers).enumerate() {
        let (token, sender) = (token.clone(), sender.clone());
        task::spawn(async move {
            for op in ops {
                match op {
                    Op::Yield => task::yield_now().await,
                    Op::Select => select! {
                        biased;
                        () = token.cancelled() => {}
                        _ = closed.recv() => assert!(me != 0, "not cancelled"),
                    },
                    Op::Private => {
                        let (sender, _receiver) = mpsc::channel(1);
                        sender.send(()).await.expect("it is open");
                    }
                    Op::Send => drop(sender.send(()).await),
                    Op::Cancel => token.cancel(),
                }
            }
        });
    }
}

#[test]
fn a_task_that_starts_late_does_so_in_the_replay() {
    finds(&CHECKER, "not cancelled", || async {
        tasks(vec![vec![Op::Yield, Op::Select], vec![Op::Select], vec![Op::Private]]);
    });
}

#[test]
#[ignore = "weekly tier"]
fn traces_of_random_programs_replay() {
    let mut random = fastrand::Rng::with_seed(1);
    let ops = [Op::Yield, Op::Select, Op::Private, Op::Send, Op::Cancel];
    let mut replayed = 0;
    for _ in 0..200 {
        let count = random.usize(2..5);
        let program = |_| (0..random.usize(1..3)).map(|_| ops[random.usize(..ops.len())]).collect::<Vec<_>>();
        let mut programs: Vec<_> = (0..count).map(program).collect();
        programs[0].push(Op::Select);
        let body = || async { tasks(programs.clone()) };
        if let Some(failure) = CHECKER.max_states(300).check(body).failure {
            assert_eq!(Checker::new().replay(&failure.trace, body), failure.trace, "{programs:?}");
            replayed += 1;
        }
    }
    assert!(replayed > 100, "{replayed}");
}
