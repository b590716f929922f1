//! Prints how many random schedules of the test `channels` shuttle runs in a second.

#[path = "../fan_out.rs"]
mod fan_out;

const SCHEDULES: u32 = 5_000;

fn main() {
    let start = std::time::Instant::now();
    shuttle::check_random(|| shuttle::future::block_on(fan_out::fan_out()), SCHEDULES as usize);
    println!("{}", f64::from(SCHEDULES) / start.elapsed().as_secs_f64());
}
