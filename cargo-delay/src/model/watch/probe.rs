//! The model's part of the proof of a toolchain (`build/proof/mod.rs`).

use crate::build::proof::{Access, MODEL_PROBE, Observed, Probe};
use std::{io, path::Path, process::Command};

pub(super) const PROBE: Probe = Probe {
    source: MODEL_PROBE,
    pipelines: &[("delay_probe_plain", 0), ("delay_probe_optimised", 2)],
    run,
    alternative: " With `--unwatched`, delay tests run without control of std's locks and atomics.",
};

fn run(_: &Path, mut command: Command) -> io::Result<Observed> {
    let ended = command.output()?;
    if ended.stdout.is_empty() {
        return Err(io::Error::other(format!(
            "{} {}",
            ended.status,
            String::from_utf8_lossy(&ended.stderr).trim_end()
        )));
    }
    let output = String::from_utf8_lossy(&ended.stdout).into_owned();
    let access = |line: &str| match line.split_once(' ')? {
        (verb @ ("read" | "write"), address) => {
            Some(Access { address: address.parse().ok()?, is_write: verb == "write" })
        }
        _ => None,
    };
    Ok(Observed { accesses: output.lines().filter_map(access).collect(), output })
}
