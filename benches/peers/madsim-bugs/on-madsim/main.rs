//! Searches one cluster of the evaluation with madsim, or lists the clusters if there are no arguments.
//!
//! A search prints one line: the seconds, the numbers of runs and operations, and the message of the failure if there is one.

mod bugs;

#[path = "../../../evaluation/src/programs"]
mod programs {
    mod bookkeeper_unfenced_recovery_read;
    mod chitchat_dead_node_returns;
    mod etcd_old_leader_revokes;
    pub(crate) mod held_out;
    mod kafka_empty_replica_joins;
    mod kubernetes_renewal_hangs;
    mod redpanda_sequence_wraps;
    pub(crate) mod safety;
    mod task_for_each_request;
    mod variant;
    mod zookeeper_epoch_before_history;

    use variant::Variant;
}

use bugs::{Row, Version};
use delay::Limits;
use std::{
    env,
    error::Error,
    panic,
    time::{Duration, Instant},
};

const USAGE: &str = "usage: clusters-on-madsim [PROGRAM buggy|correct limited|unlimited SEED SECONDS]";

fn main() -> Result<(), Box<dyn Error>> {
    let rows = [programs::safety::rows(), programs::held_out::rows()].concat();
    let arguments: Vec<_> = env::args().skip(1).collect();
    match arguments.as_slice() {
        [] => rows.iter().for_each(|row| println!("{}", row.name())),
        [name, version, limits, seed, seconds] => {
            let row = rows.into_iter().find(|row| row.name() == *name).ok_or("there is no such program")?;
            let version = match version.as_str() {
                "buggy" => Version::Buggy,
                "correct" => Version::Correct,
                _ => return Err(USAGE.into()),
            };
            let limits = match limits.as_str() {
                "limited" => Limits::Kept,
                "unlimited" => Limits::Lifted,
                _ => return Err(USAGE.into()),
            };
            search(row, version, limits, seed.parse()?, Duration::try_from_secs_f64(seconds.parse()?)?);
        }
        _ => return Err(USAGE.into()),
    }
    Ok(())
}

/// Between two runs, madsim leaves the clock alone.
fn search(row: Row, version: Version, limits: Limits, seed: u32, budget: Duration) {
    panic::set_hook(Box::new(|_| {}));
    let (started, mut runs, mut operations, mut failure) = (Instant::now(), 0, 0, None);
    while failure.is_none() && started.elapsed() < budget {
        let outcome = row.environment.run(limits, u64::from(seed) << 32 | runs, move || (row.body)(version));
        (runs, operations, failure) = (runs + 1, operations + outcome.operations, outcome.failure);
    }
    let seconds = started.elapsed().as_secs_f64();
    println!("{seconds} {runs} {operations} {}", failure.map_or_else(String::new, |failure| format!("{failure:?}")));
}
