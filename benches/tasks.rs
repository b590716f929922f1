//! What one execution costs a search, by the number of tasks: `cargo bench --bench tasks`. Medians of five, by turns.

use delay::{
    Checker,
    sync::{Mutex, mpsc, oneshot},
    task::{self, JoinSet},
    time,
};
use std::{
    sync::Arc,
    time::{Duration, Instant},
};

async fn run(program: &str, tasks: u64) {
    let ((sender, mut receiver), lock) = (mpsc::channel(8), Arc::new(Mutex::new(0)));
    let (mut handles, mut set) = (Vec::new(), JoinSet::new());
    let (server, mut requests) = mpsc::unbounded_channel();
    for number in 0..tasks {
        let (sender, lock) = (sender.clone(), lock.clone());
        match program {
            "yield" => handles.push(task::spawn(task::yield_now())),
            "join set" => _ = set.spawn(task::yield_now()),
            "send" => handles.push(task::spawn(async move { sender.send(()).await.expect("it is open") })),
            "request" => {
                let (reply, answer) = oneshot::channel();
                server.send(reply).expect("it is open");
                handles.push(task::spawn(async { answer.await.expect("it answers") }));
            }
            "lock" => handles.push(task::spawn(async move { *lock.lock().await += 1 })),
            _ => handles.push(task::spawn(time::sleep(Duration::from_millis(number)))),
        }
    }
    drop((sender, server));
    while receiver.recv().await.is_some() {}
    while let Some(reply) = requests.recv().await {
        reply.send(()).expect("it waits");
    }

    set.join_all().await;
    for handle in handles {
        handle.await.expect("it ends");
    }
}

fn main() {
    let checker = Checker::new().jobs(1).max_delays(0).budget(Duration::from_hours(1));
    println!("| | 1,000 tasks | 4,000 | 10,000 |\n|---|---|---|---|");
    for program in ["yield", "join set", "send", "request", "lock", "sleep"] {
        let time = |tasks| {
            let began = Instant::now();
            checker.check(|| run(program, tasks)).assert_passed();
            began.elapsed()
        };
        let turns = [(); 5].map(|()| [1_000, 4_000, 10_000].map(time));
        let medians = [0, 1, 2].map(|size| {
            let mut times = turns.map(|turn| turn[size]);
            times.sort();
            format!("{} ms", times[2].as_millis())
        });
        println!("| {program} | {} |", medians.join(" | "));
    }
}
