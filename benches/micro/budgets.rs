//! How long searches take that cannot finish within a budget of two seconds: `cargo bench --bench budgets`.

use delay::{Checker, Mode, flip};
use programs::senders;
use std::time::{Duration, Instant};

#[path = "programs/budgets.rs"]
mod programs;

const BUDGET: Duration = Duration::from_secs(2);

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
