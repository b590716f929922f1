//! Searches one cluster of the scoreboard with madsim, or lists the clusters if there are no arguments.
//!
//! A search prints one line: the seconds, the number of runs, and the message of the failure if there is one.

mod bugs;

#[path = "../../../examples/evaluation/src/programs"]
mod programs {
    mod bookkeeper_unfenced_recovery_read;
    mod chitchat_dead_node_returns;
    mod etcd_old_leader_revokes;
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
use std::{
    env,
    error::Error,
    panic,
    time::{Duration, Instant},
};

const USAGE: &str = "usage: clusters-on-madsim [PROGRAM buggy|correct SEED SECONDS]";

fn main() -> Result<(), Box<dyn Error>> {
    let (rows, arguments) = (programs::safety::rows(), env::args().skip(1).collect::<Vec<_>>());
    match arguments.as_slice() {
        [] => rows.iter().for_each(|row| println!("{}", row.name())),
        [name, version, seed, seconds] => {
            let row = rows.into_iter().find(|row| row.name() == *name).ok_or("there is no such program")?;
            let version = match version.as_str() {
                "buggy" => Version::Buggy,
                "correct" => Version::Correct,
                _ => return Err(USAGE.into()),
            };
            search(row, version, seed.parse()?, Duration::try_from_secs_f64(seconds.parse()?)?);
        }
        _ => return Err(USAGE.into()),
    }
    Ok(())
}

/// Between two runs, madsim leaves the clock alone.
fn search(row: Row, version: Version, seed: u32, budget: Duration) {
    panic::set_hook(Box::new(|_| {}));
    let (started, mut runs, mut outcome) = (Instant::now(), 0, Ok(()));
    while outcome.is_ok() && started.elapsed() < budget {
        outcome = row.environment.run(u64::from(seed) << 32 | runs, move || (row.body)(version));
        runs += 1;
    }
    let seconds = started.elapsed().as_secs_f64();
    println!("{seconds} {runs} {}", outcome.err().map_or_else(String::new, |failure| format!("{failure:?}")));
}
