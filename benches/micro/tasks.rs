//! What one execution costs a search, by the number of tasks: `cargo bench --bench tasks`. Medians of five, by turns.

use delay::Checker;
use programs::{PROGRAMS, run};
use std::time::{Duration, Instant};

#[path = "programs/tasks.rs"]
mod programs;

fn main() {
    let checker = Checker::new().jobs(1).max_delays(0).budget(Duration::from_hours(1));
    println!("| | 1,000 tasks | 4,000 | 10,000 |\n|---|---|---|---|");
    for program in PROGRAMS {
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
