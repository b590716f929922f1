//! The simulator's part of the proof of a toolchain (`build/proof/mod.rs`): runs the probe's default schedule, and reads its steps.

use super::rustc::LIBRARY;
use crate::build::proof::{Access, Observed, Probe, SIMULATOR_PROBE};
use delay_binaries::{code_map, hooks, own_code::OwnCode};
use delay_sim::wire::{FUNCTIONS_EXTENSION, Kind, Limits, MAP_ENV, OUTPUT_ENV, Reply, Schedule, Settings};
use std::{
    fs,
    io::{self, BufRead as _, BufReader, Write as _},
    path::Path,
    process::{Command, Stdio},
};

/// The crate of the probe that `optimise.rs` compiles.
pub(super) const HOT_CRATE: &str = "delay_probe_hot";

pub(super) const PROBE: Probe = Probe {
    source: SIMULATOR_PROBE,
    pipelines: &[("delay_probe_plain", 0), ("delay_probe_optimised", 3), (HOT_CRATE, 0)],
    run,
    alternative: "",
};

/// The probe reaches the limit on real time only if one of its waits bypasses the simulator.
fn limits() -> Limits {
    Limits { steps: 1_000_000, milliseconds: 60_000, memory: 1 << 30, is_narrated: true, ..Limits::default() }
}

fn run(executable: &Path, mut command: Command) -> io::Result<Observed> {
    let [map, output] = ["code-map", "output"].map(|extension| executable.with_extension(extension));
    let bytes = fs::read(executable)?;
    let functions = code_map::functions(&bytes)?;
    hooks::check(&bytes, &functions, LIBRARY).map_err(io::Error::other)?;
    let (owners, names) = code_map::map(&functions, &OwnCode::new(&[], [].into_iter(), |_| None));
    fs::write(&map, owners)?;
    fs::write(map.with_extension(FUNCTIONS_EXTENSION), names)?;
    fs::write(&output, "")?;

    command.env(MAP_ENV, &map).env(OUTPUT_ENV, &output).stdin(Stdio::piped()).stdout(Stdio::piped());
    let mut child = command.spawn()?;
    let (mut requests, replies) = child.stdin.take().zip(child.stdout.take()).expect("both are piped");
    let schedule = Schedule::new(Settings::new(Vec::new(), Vec::new()), 0, Vec::new());
    // If the probe has ended already, its missing output fails the proof.
    _ = requests.write_all(schedule.request(limits()).as_bytes());
    let mut accesses = Vec::new();
    for line in BufReader::new(replies).lines().map_while(Result::ok) {
        match Reply::parse(&line) {
            // The search places no delay at a step whose caller is unknown.
            Some(Reply::Event(event)) if event.kind.is_operation() && event.site.caller != 0 => {
                accesses.push(Access { address: event.address, is_write: event.kind == Kind::Write });
            }
            Some(Reply::Exit(_)) => break,
            // The simulator has not taken over, so the probe is about to sleep in real time.
            None if line.starts_with("check ") => break,
            _ => {}
        }
    }
    child.kill().and_then(|()| child.wait())?;
    Ok(Observed { output: fs::read_to_string(output)?, accesses })
}
