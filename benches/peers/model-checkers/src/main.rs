//! The same programs on other testers and on ours, side by side, in one run.
//!
//! `cargo run --release --manifest-path benches/peers/model-checkers/Cargo.toml [-- WORD]`: with a word, only the comparisons whose name has it.
//! Contestants take turns ([`measure`]), so that what else the machine does hits all of them; only ratios count.
//!
//! Spin is skipped if it is not installed, and its compile time does not count. Each sampler runs for a second, not
//! counting its start-up. With tokio's channels we have fewer scheduling points than shuttle, and with awaited sends
//! about as many. Our short searches spend most of their time on executions that check determinism and learned steps.

// What the protocols are is said once, where their counts of states are tested.
#[path = "../../../../tests/search/published_counts/actors.rs"]
mod actors;
mod measure;
#[path = "../../../../tests/search/published_counts/paxos.rs"]
mod paxos;
mod peer;
mod peers;
mod programs;
#[path = "../../../../tests/search/published_counts/register.rs"]
mod register;
mod table;

use measure::{Contestant, Work, interleaved};
use paxos::Paxos;
use peers::{
    bare, loom,
    our_channels::{Bounded, Unbounded},
    ours::{self, Order},
    shuttle, spin, stateright, traceforge,
};
use programs::Program;
use std::process::ExitCode;

/// A comparison, by name.
type Comparison = (&'static str, fn());

const COMPARISONS: [Comparison; 4] =
    [("sampling", sampling), ("traceforge", executions), ("stateright", actor_states), ("spin", channel_states)];

fn main() -> ExitCode {
    let words: Vec<String> = std::env::args().skip(1).collect();
    if let [flag, name] = &words[..] && flag == "--once" {
        return once(name);
    }
    let is_asked = |name: &str| words.is_empty() || words.iter().any(|word| name.contains(word.as_str()));
    let asked: Vec<&Comparison> = COMPARISONS.iter().filter(|(name, _)| is_asked(name)).collect();
    if asked.is_empty() {
        let names: Vec<&str> = COMPARISONS.iter().map(|(name, _)| *name).collect();
        eprintln!("no comparison is called {}: there are {}", words.join(" or "), names.join(", "));
        return ExitCode::FAILURE;
    }
    for (_, compare) in asked {
        compare();
    }
    ExitCode::SUCCESS
}

/// A fixed amount of our own work, whose instructions `.ci/slow speed` counts.
fn once(name: &str) -> ExitCode {
    match name {
        "ring" => ours::sample::<Bounded>(Program::Ring(8, 100), 400),
        "commit" => ours::sample::<Unbounded>(Program::TwoPhaseCommit(3), 10_000),
        "dpor" => ours::reduce::<Bounded>(Program::FanIn(3, 3)),
        "voting" => ours::exhaust_voting(5, true),
        _ => {
            eprintln!("no search is called {name}: there are ring, commit, dpor and voting");
            return ExitCode::FAILURE;
        }
    };
    ExitCode::SUCCESS
}

/// Complete executions per second, one core.
fn sampling() {
    let programs = [Program::PingPong(1_000), Program::Ring(8, 100), Program::TwoPhaseCommit(3), Program::FanIn(4, 25)];
    for program in programs {
        let contestants = vec![
            Contestant::sampler("ours, ss, unbounded", Some(ours::points::<Unbounded>(program)), move |n| {
                ours::sample::<Unbounded>(program, n)
            }),
            Contestant::sampler("ours, ss, awaited sends", Some(ours::points::<Bounded>(program)), move |n| {
                ours::sample::<Bounded>(program, n)
            }),
            Contestant::sampler("shuttle, tokio's channels", Some(shuttle::points::<shuttle::Tokio>(program)), {
                move |n| shuttle::sample::<shuttle::Tokio>(program, n)
            }),
            Contestant::sampler("shuttle, futures' channels", Some(shuttle::points::<shuttle::Futures>(program)), {
                move |n| shuttle::sample::<shuttle::Futures>(program, n)
            }),
            Contestant::sampler("bare loop, nothing recorded", None, move |n| bare::run(program, n)),
        ];
        table::print(&format!("Sampling {program}"), "executions", &interleaved(contestants));
    }
}

/// All executions up to equivalence, as many by either, each search from nothing; what executing the program so often costs; and the first
/// executions of a search that knows no equivalence.
///
/// A send is a scheduling point of TraceForge's. So it is of ours in the fan-in; in two-phase commit it would lead to no others.
fn executions() {
    let programs = [
        (Program::TwoPhaseCommit(3), 6),
        (Program::TwoPhaseCommit(6), 720),
        (Program::FanIn(3, 3), 1_680),
        // Longer searches of the same.
        (Program::TwoPhaseCommit(7), 5_040),
        (Program::FanIn(3, 4), 34_650),
    ];
    for (program, classes) in programs {
        let reduce = match program {
            Program::FanIn(..) => ours::reduce::<Bounded>,
            _ => ours::reduce::<Unbounded>,
        };
        let mut contestants = vec![
            Contestant::repeater("ours, dpor", classes, move || reduce(program)),
            Contestant::repeater("TraceForge, all", classes, move || traceforge::exhaust(program)),
            Contestant::sampler("bare loop, nothing recorded", None, move |n| bare::run(program, n)),
        ];
        // loom supports at most five threads.
        if !matches!(program, Program::TwoPhaseCommit(6..)) {
            contestants.push(Contestant::sampler("loom, the first", None, move |n| loom::first(program, n)));
        }
        table::print(&format!("Executions of {program}"), "executions", &interleaved(contestants));
    }
}

/// The same states: actors on a network that is a bag.
fn actor_states() {
    for clients in [2, 3] {
        let protocol = Paxos { clients, servers: 3 };
        let contestants = vec![
            Contestant::searcher("ours, ses, depth first", move || ours::exhaust_protocol(protocol, Order::Deep)),
            Contestant::searcher("ours, ses", move || ours::exhaust_protocol(protocol, Order::Bounded)),
            Contestant::searcher("stateright, depth first", move || stateright::exhaust(protocol)),
        ];
        table::print(&format!("States of Paxos, {clients} clients and 3 servers"), "states", &interleaved(contestants));
    }
}

/// The same program: tasks and channels.
fn channel_states() {
    for participants in [6, 7] {
        // Each counts other states, so whole searches are compared.
        let whole = |work: Work| Work { units: 1, each: Some(work.units), ..work };
        let ours =
            |name, reduces| Contestant::searcher(name, move || whole(ours::exhaust_voting(participants, reduces)));
        let mut contestants = vec![ours("ours, ses", true), ours("ours, every op a step", false)];
        for (name, reduces) in [("Spin, -O2 -DSAFETY", true), ("Spin, -O2 -DSAFETY -DNOREDUCE", false)] {
            match spin::Verifier::build(participants, reduces) {
                Ok(verifier) => contestants.push(Contestant::searcher(name, move || whole(verifier.exhaust()))),
                Err(error) => println!("\nSpin is left out: {}", error.trim()),
            }
        }
        let title = format!("Exhausting two-phase commit with channels, {participants} participants");
        table::print_by(&title, "states", "searches", &interleaved(contestants));
    }
}
