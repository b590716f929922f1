//! Known programs of threads, with the outcomes that they are known to have.

use super::{CHECKER, finds, passes};
use delay::{
    Checker, Execution, Granularity, Mode, Time,
    stdlib::{
        hint,
        sync::{
            Arc, Barrier, Condvar, LazyLock, Mutex, Once, OnceLock, RwLock,
            atomic::{AtomicBool, AtomicUsize, Ordering::SeqCst},
            mpsc,
        },
        thread,
    },
};
use delay_formats::settings::splits::Splits;
use std::{collections::BTreeSet, fmt::Debug, time::Duration};

pub(crate) const UNPROBED: Checker = CHECKER.search_from(&Splits::NONE);
const MOMENT: Duration = Duration::from_millis(1);

/// Exactly these under test, however it is executed; and one of them on real threads.
#[track_caller]
fn has_outcomes<T: Ord + Debug + Send, const N: usize>(expected: [T; N], body: impl Fn() -> T + Sync) {
    let expected = BTreeSet::from(expected);
    for checker in [UNPROBED, UNPROBED.execution(Execution::Live), CHECKER] {
        let found = std::sync::Mutex::new(BTreeSet::new());
        let report = passes(&checker, || async {
            let outcome = body();
            delay::task::yield_now().await;
            found.lock().unwrap().insert(outcome);
        });
        assert!(
            !report.sentences().contains("still open") && !report.sentences().contains("does not see"),
            "{}",
            report.sentences()
        );
        assert_eq!(found.into_inner().unwrap(), expected);
    }
    assert!(expected.contains(&body()));
}

fn both<T: Send>(f: impl Fn(usize) -> T + Sync) -> [T; 2] {
    let f = &f;
    thread::scope(|scope| [0, 1].map(|me| scope.spawn(move || f(me))).map(|thread| thread.join().unwrap()))
}

#[test]
fn updates_get_lost() {
    has_outcomes([2, 3, 4], || {
        let count = AtomicUsize::new(0);
        both(|_| (0..2).for_each(|_| count.store(count.load(SeqCst) + 1, SeqCst)));
        count.into_inner()
    });
    has_outcomes([1, 2], || {
        let count = Mutex::new(0);
        both(|_| {
            let seen = *count.lock().unwrap();
            *count.lock().unwrap() = seen + 1;
        });
        count.into_inner().unwrap()
    });
}

#[test]
fn stores_are_not_buffered() {
    has_outcomes([[false, true], [true, false], [true, true]], || {
        let flags: [AtomicBool; 2] = Default::default();
        both(|me| {
            flags[me].store(true, SeqCst);
            flags[1 - me].load(SeqCst)
        })
    });
}

fn peterson(is_polite: bool) -> usize {
    let (wants, turn, count): ([AtomicBool; 2], AtomicUsize, AtomicUsize) = Default::default();
    both(|me| {
        wants[me].store(true, SeqCst);
        turn.store(if is_polite { 1 - me } else { me }, SeqCst);
        while wants[1 - me].load(SeqCst) && turn.load(SeqCst) != me {
            hint::spin_loop();
        }
        count.store(count.load(SeqCst) + 1, SeqCst);
        wants[me].store(false, SeqCst);
    });
    count.into_inner()
}

#[test]
#[ignore = "weekly tier"]
fn petersons_lock_excludes() {
    has_outcomes([2], || peterson(true));
    finds(&UNPROBED, "both", || async { assert_eq!(peterson(false), 2, "both") });
}

#[test]
fn a_spin_that_gives_up_has_all_its_rounds() {
    has_outcomes([0, 1, 2, 3, 4, 5], || {
        let flag = AtomicBool::new(false);
        thread::scope(|scope| {
            scope.spawn(|| flag.store(true, SeqCst));
            (0..5).take_while(|_| !flag.load(SeqCst)).inspect(|_| thread::yield_now()).count()
        })
    });
}

#[test]
fn a_spin_in_vain_is_a_deadlock_and_one_without_a_hint_is_cut() {
    let spin = |pause: fn()| async move {
        let flag = AtomicBool::new(false);
        while !flag.load(SeqCst) {
            pause();
        }
    };
    finds(&UNPROBED, "deadlock", || spin(hint::spin_loop));
    let report = UNPROBED.max_steps(20).check(|| spin(|| ()));
    assert!(report.failure.is_none() && !report.is_complete(), "{}", report.sentences());
}

#[test]
fn locks_in_two_orders_deadlock() {
    finds(&UNPROBED, "held by right", || async {
        let locks = Arc::new([Mutex::new(()), Mutex::new(())]);
        let threads = [("left", 0), ("right", 1)].map(|(name, first)| {
            let locks = Arc::clone(&locks);
            thread::Builder::new()
                .name(name.to_owned())
                .spawn(move || drop((locks[first].lock(), locks[1 - first].lock())))
        });
        for thread in threads {
            thread.unwrap().join().unwrap();
        }
    });
}

#[test]
fn reading_twice_beside_a_writer_deadlocks() {
    finds(&UNPROBED, "deadlock", || async {
        let lock = RwLock::new(());
        both(|me| if me == 0 { drop((lock.read(), lock.read())) } else { drop(lock.write()) });
    });
}

#[test]
fn a_wake_up_is_lost_unless_its_flag_is_locked() {
    let hand_over = |locks: bool| {
        let (flag, lock, condvar): (AtomicBool, Mutex<()>, Condvar) = Default::default();
        thread::scope(|scope| {
            scope.spawn(|| drop(condvar.wait_while(lock.lock().unwrap(), |()| !flag.load(SeqCst))));
            let _guard = locks.then(|| lock.lock());
            flag.store(true, SeqCst);
            condvar.notify_one();
        });
    };
    has_outcomes([()], || hand_over(true));
    finds(&UNPROBED, "condvar", || async { hand_over(false) });
}

#[test]
fn channels_keep_each_senders_order() {
    for bound in [0, 1, 9] {
        has_outcomes([vec![1, 2, 3], vec![1, 3, 2], vec![3, 1, 2]], || {
            let (first, receiver) = mpsc::sync_channel(bound);
            let second = first.clone();
            thread::spawn(move || (first.send(1), first.send(2)));
            thread::spawn(move || second.send(3));
            receiver.into_iter().collect::<Vec<_>>()
        });
    }
}

#[test]
fn a_rendezvous_happens_for_both_or_neither() {
    for is_tried in [false, true] {
        has_outcomes([(false, false), (true, true)], || {
            let (sender, receiver) = mpsc::sync_channel(0);
            let other = thread::spawn(move || receiver.recv_timeout(MOMENT).is_ok());
            (if is_tried { sender.try_send(()).is_ok() } else { sender.send(()).is_ok() }, other.join().unwrap())
        });
    }
}

#[test]
fn two_unparks_may_be_one() {
    let park = |times| {
        let other = thread::spawn(move || (0..times).for_each(|_| thread::park()));
        (0..times).for_each(|_| other.thread().unpark());
        other.join().unwrap();
    };
    has_outcomes([()], || park(1));
    finds(&UNPROBED, "park token", || async { park(2) });
}

#[test]
fn once_is_once() {
    static ONE: LazyLock<usize> = LazyLock::new(|| 1);
    has_outcomes([[(0, 1); 2], [(1, 1); 2]], || {
        let (first, once, calls) = (OnceLock::new(), Once::new(), AtomicUsize::new(0));
        both(|me| {
            once.call_once(|| _ = calls.fetch_add(*ONE, SeqCst));
            (*first.get_or_init(|| me), calls.load(SeqCst))
        })
    });
}

#[test]
fn a_barrier_waits_for_all() {
    has_outcomes([[(true, 2), (false, 2)], [(false, 2), (true, 2)]], || {
        let (barrier, count) = (Barrier::new(2), AtomicUsize::new(0));
        both(|_| {
            count.fetch_add(1, SeqCst);
            (barrier.wait().is_leader(), count.load(SeqCst))
        })
    });
}

#[test]
fn a_caught_panic_poisons() {
    has_outcomes([false, true], || {
        let lock = Mutex::new(());
        let fail = || {
            let _guard = lock.lock();
            std::panic::resume_unwind(Box::new(()));
        };
        both(|me| if me == 0 { lock.lock().is_err() } else { std::panic::catch_unwind(fail).is_err() })[0]
    });
}

#[test]
fn sleeps_and_timeouts_take_virtual_time() {
    let body = || async {
        let (is_set, condvar) = (Mutex::new(false), Condvar::new());
        let blocks = async {
            thread::scope(|scope| {
                scope.spawn(|| {
                    thread::sleep(2 * MOMENT);
                    *is_set.lock().unwrap() = true;
                    condvar.notify_all();
                });
                let (_guard, how) =
                    condvar.wait_timeout_while(is_set.lock().unwrap(), 3 * MOMENT, |is_set| !*is_set).unwrap();
                assert!(!how.timed_out(), "late");
            });
        };
        delay::join!(delay::time::sleep(MOMENT), blocks);
    };
    passes(&CHECKER.time(Time::Ordered), body);
    finds(&UNPROBED, "late", body);
}

#[test]
fn tasks_that_were_learnt_race_on_an_atomic() {
    finds(&UNPROBED, "lost", || async {
        let count = Arc::new(AtomicUsize::new(0));
        let tasks = [Arc::clone(&count), Arc::clone(&count)].map(|count| {
            delay::spawn(async move { delay::flip().await.then(|| count.store(count.load(SeqCst) + 1, SeqCst)) })
        });
        let added = futures::future::join_all(tasks).await.into_iter().filter_map(Result::unwrap).count();
        assert!(added < 2 || count.load(SeqCst) == 2, "lost");
    });
}

#[test]
fn what_outlives_an_execution_is_refused() {
    static COUNT: AtomicUsize = AtomicUsize::new(0);
    let captured = Mutex::new(());
    finds(&CHECKER, "outlives an execution", || async { COUNT.store(1, SeqCst) });
    finds(&CHECKER, "outlives an execution", || async { drop(captured.lock()) });
}

#[test]
fn a_spin_lock_excludes() {
    has_outcomes([2], || {
        let (is_locked, count) = (AtomicBool::new(false), AtomicUsize::new(0));
        both(|_| {
            while is_locked.swap(true, SeqCst) {
                (0..3).for_each(|_| hint::spin_loop());
            }
            count.store(count.load(SeqCst) + 1, SeqCst);
            is_locked.store(false, SeqCst);
        });
        count.into_inner()
    });
}

#[test]
fn a_task_blocks_while_its_futures_are_pending() {
    passes(&CHECKER, || async {
        let ((sender, mut receiver), lock) = (delay::sync::mpsc::channel(1), Arc::new(Mutex::new(())));
        let theirs = Arc::clone(&lock);
        thread::spawn(move || drop((theirs.lock(), sender.try_send(7))));
        let mut message = std::pin::pin!(receiver.recv());
        let locks_first = std::future::poll_fn(|cx| {
            drop(lock.lock());
            message.as_mut().poll(cx)
        });
        assert_eq!(locks_first.await, Some(7));
    });
}

#[test]
fn each_kind_of_search_finds_a_race() {
    let modes = [Mode::Ss, Mode::SesSs, Mode::Random].map(|mode| UNPROBED.mode(mode));
    let others = [UNPROBED.jobs(2), UNPROBED.granularity(Granularity::Op), UNPROBED.granularity(Granularity::Macro)];
    for checker in modes.iter().chain(&others) {
        finds(checker, "lost", || async {
            let count = AtomicUsize::new(0);
            both(|_| count.store(count.load(SeqCst) + 1, SeqCst));
            assert_eq!(count.into_inner(), 2, "lost");
        });
    }
}

#[test]
fn a_real_scope_reports_the_panics_that_no_join_has() {
    let fail = || std::panic::resume_unwind(Box::new(()));
    assert!(thread::scope(|scope| scope.spawn(fail).join()).is_err());
    assert!(std::panic::catch_unwind(|| thread::scope(|scope| drop(scope.spawn(fail)))).is_err());
}

mod glob {
    use delay::*;
    use std::sync::Arc;

    #[delay_test]
    async fn std_is_still_std() {
        drop(Arc::new(stdlib::sync::Mutex::new(())).lock());
    }
}

#[test]
fn an_update_is_repeated_until_it_is_not_lost() {
    has_outcomes([(1, Err(2), 2), (4, Ok(1), 8)], || {
        let word = AtomicUsize::new(1);
        thread::scope(|scope| {
            let doubling = scope.spawn(|| word.update(SeqCst, SeqCst, |old| old * 2));
            let added = word.try_update(SeqCst, SeqCst, |old| (old == 1).then_some(old + 3));
            (doubling.join().unwrap(), added, word.load(SeqCst))
        })
    });
}
