//! The cluster on turmoil, under random incidents. Usage: sockets-on-turmoil SEED SECONDS
//!
//! Prints the seconds, the number of schedules, and the first failure if there is one.

#[path = "../case.rs"]
mod case;
#[cfg(feature = "openraft")]
#[path = "../openraft.rs"]
mod openraft;
#[cfg_attr(feature = "openraft", expect(dead_code, reason = "only its protocol is used"))]
#[path = "../raft.rs"]
mod raft;
#[path = "../workload.rs"]
mod workload;

mod platform {
    pub use turmoil::{
        fs::shim::std::fs::{File, OpenOptions, sync_dir},
        net::{TcpListener, TcpStream},
    };
}

use case::{Case, IS_OPENRAFT, NAMES, serve};
use fastrand::Rng;
use raft::{Bug, Config};
use std::{
    cell::RefCell,
    collections::BTreeMap,
    panic,
    sync::OnceLock,
    time::{Duration, Instant},
};
use turmoil::Sim;

/// Five times turmoil's default, which makes its schedules faster.
const TICK: Duration = Duration::from_millis(5);

/// A workload without faults takes about this many ticks.
const WORKLOAD_TICKS: u32 = 200;

/// The first panic of any task, or turmoil's error.
static FAILURE: OnceLock<String> = OnceLock::new();

fn start(bug: Bug, random: &mut Rng) -> Sim<'static> {
    let mut sim = turmoil::Builder::new()
        .rng_seed(random.u64(..))
        .tcp_capacity(4096)
        .tick_duration(TICK)
        .simulation_duration(Duration::from_secs(600))
        .max_message_latency(Duration::from_millis(1 << random.u32(..7)))
        .build();
    let (servers, on_elected) = (case::servers(), workload::one_leader_in_a_term());
    for (id, &name) in (0..).zip(NAMES) {
        let config =
            Config { id, servers: servers.clone(), dir: "/".into(), bug, seed: 0, on_elected: on_elected.clone() };
        let seeds = RefCell::new(random.fork());
        sim.host(name, move || {
            let config = Config { seed: seeds.borrow_mut().u64(..), ..config.clone() };
            async move {
                serve(platform::TcpListener::bind("0.0.0.0:7000").await?, config).await;
                Ok(())
            }
        });
    }
    if IS_OPENRAFT {
        let servers = servers.clone();
        sim.client("start", async move {
            workload::await_start(&servers).await;
            Ok(())
        });
        sim.run().unwrap();
    }
    sim.client("test", async move {
        workload::run(&servers).await;
        Ok(())
    });
    sim
}

/// Runs one schedule. Its faults are 20 to 320 ms apart on average, and each lasts 5 to 1,280 ms.
fn run(Case { bug, mut partitions, mut crashes }: Case, seed: u64) -> turmoil::Result {
    let mut random = Rng::with_seed(seed);
    let mut sim = start(bug, &mut random);
    // If faults always began at once, short gaps would use up the limits before the first request.
    let first = if random.bool() { 0 } else { random.u32(..WORKLOAD_TICKS) };
    let gap = 4 << random.u32(..5);
    let (mut held, mut down) = (BTreeMap::new(), BTreeMap::new());
    for tick in 0.. {
        if tick >= first && partitions + crashes > 0 && random.u32(..gap) == 0 {
            let (a, end) = (random.usize(..NAMES.len()), tick + (1 << random.u32(..9)));
            if random.u32(..partitions + crashes) < crashes {
                crashes -= 1;
                sim.crash(NAMES[a]);
                down.insert(a, end);
            } else {
                partitions -= 1;
                // Some links or all. `Sim::partition` would lose TCP segments for good, where a real network sends them again.
                for b in (1..=random.usize(1..NAMES.len())).map(|distance| (a + distance) % NAMES.len()) {
                    sim.hold(NAMES[a], NAMES[b]);
                    held.insert((a.min(b), a.max(b)), end);
                }
            }
        }
        held.extract_if(.., |_, end| *end <= tick).for_each(|((a, b), _)| sim.release(NAMES[a], NAMES[b]));
        down.extract_if(.., |_, end| *end <= tick).for_each(|(a, _)| sim.bounce(NAMES[a]));
        if sim.step()? || FAILURE.get().is_some() {
            break;
        }
    }
    Ok(())
}

fn main() {
    let [seed, budget] =
        [1, 2].map(|at| std::env::args().nth(at).and_then(|it| it.parse().ok()).expect("usage: SEED SECONDS"));
    let (case, mut seeds) = (Case::from_variables(), Rng::with_seed(seed));
    panic::set_hook(Box::new(|info| _ = FAILURE.set(info.payload_as_str().unwrap_or("a panic").to_owned())));
    let (began, mut schedules) = (Instant::now(), 0);
    while began.elapsed().as_secs() < budget && FAILURE.get().is_none() {
        schedules += 1;
        let seed = seeds.u64(..);
        if let Ok(Err(error)) = panic::catch_unwind(|| run(case, seed)) {
            _ = FAILURE.set(error.to_string());
        }
    }
    println!("{} {schedules} {}", began.elapsed().as_secs_f64(), FAILURE.get().map_or("", String::as_str));
}
