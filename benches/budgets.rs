//! How long searches take that cannot finish within a budget of two seconds: `cargo bench --bench budgets`.

use delay::{Checker, Mode, flip, sync::mpsc, task, time};
use std::time::{Duration, Instant};

const BUDGET: Duration = Duration::from_secs(2);

async fn senders(tasks: u32, messages: u32, room: usize) {
    let (sender, mut receiver) = mpsc::channel(room);
    for _ in 0..tasks {
        let sender = sender.clone();
        task::spawn(async move {
            for message in 0..messages {
                sender.send(message).await.expect("it is open");
            }
        });
    }
    drop(sender);
    time::sleep(BUDGET).await;
    while receiver.recv().await.is_some() {}
}

async fn run(program: &str) {
    match program {
        "many states" => senders(5, 5, 25).await,
        "100,000 steps" => senders(2, 24_000, 8).await,
        "10,000 tasks" => senders(10_000, 1, 8).await,
        _ => {
            senders(2, 10_000, 8).await;
            assert!(flip().await);
        }
    }
}

fn main() {
    let checker = Checker::new().jobs(1).budget(BUDGET);
    println!("| | default | ss | ses+ss | random |\n|---|---|---|---|---|");
    for program in ["many states", "100,000 steps", "10,000 tasks", "a late failure"] {
        let sampling = |mode| checker.mode(mode).samples(u64::MAX >> 1);
        let times = [checker, sampling(Mode::Ss), sampling(Mode::SesSs), sampling(Mode::Random)].map(|checker| {
            let began = Instant::now();
            let found = if checker.check(|| run(program)).is_failure() { ", found" } else { "" };
            format!("{:.2} s{found}", began.elapsed().as_secs_f64())
        });
        println!("| {program} | {} |", times.join(" | "));
    }
}
