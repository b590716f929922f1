#!/usr/bin/env python3
"""Runs each strategy of the simulator alone on the failing programs of `cargo-delay/tests/unchanged`, and counts its schedules.

Prints the number of the first failing schedule for each program, seed and strategy, and then the counts for `docs/evaluation.md`.
The test as written, the test on several threads, late tasks and forced yields share the schedules of a strategy by turns.
"""

import argparse
import json
import os
import re
import shutil
import statistics
import subprocess
from collections import defaultdict
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

ROOT = Path(__file__).resolve().parents[2]
MODULES = ["bugs", "clusters", "conditions", "disk", "gate", "schedules", "special", "timing"]
MANIFEST = f"""
package = {{ name = "strategies", edition = "2024" }}
[dependencies]
libc = "0.2"
tempfile = "3"
tokio = {{ package = "delay-tokio", path = "{ROOT}/cargo-delay/tokio", features = ["full", "test-util"] }}
[workspace]
"""
# Without a `sometimes!` condition, `guided` would only repeat the schedules of `stratified`.
UNGUIDED = ("incidents", "faults", "sweeps", "baseline", "bounded", "stratified")
STRATEGIES = (*UNGUIDED, "guided")

# For one program: by strategy, the number of the failing schedule with each seed that had one.
Finds = dict[str, list[int]]


class Group(NamedTuple):
    arguments: str
    strategies: tuple[str, ...] = UNGUIDED


GROUPS = [
    Group("bugs:: timing::slow timing::cancelled timing::busy --max-steps=300000"),
    Group("gate::fails gate::late risks::flavor risks::short_io --skip=overflows --skip=flood --max-steps=300000"),
    Group("schedules::soon one_step_comes unlucky every_retry a_cell_is_set hash_order"),
    Group("harmless_races gate::long::races"),
    Group("conditions::stages", STRATEGIES),
    Group("disk::cuts::wrong"),
    Group("disk::errors::wrong --faults=io-error=1"),
    Group("clusters::risky overtaking node_does_not_sync"),
]


def write_package(package: Path) -> None:
    shutil.copytree(ROOT / "cargo-delay/tests/unchanged", package / "src", dirs_exist_ok=True)
    shutil.copy(ROOT / "Cargo.lock", package)
    (package / "Cargo.toml").write_text(MANIFEST)
    (package / "src/lib.rs").write_text("#![cfg(test)]\n" + "".join(f"mod {name};\n" for name in MODULES))


def measure(command: list[str], package: Path, group: Group) -> Iterator[tuple[str, dict[str, int]]]:
    """Leaves out the programs whose default schedule does not pass."""
    variables = {**os.environ, "CARGO_DELAY_STRATEGIES": ",".join(["none", *group.strategies])}
    done = subprocess.run([*command, *group.arguments.split()], cwd=package, env=variables, capture_output=True, text=True)
    results = [json.loads(line) for line in done.stdout.splitlines() if '"test-finished"' in line]
    if not results:
        raise SystemExit(f"no test has run for {group.arguments}:\n{done.stderr}")
    for result in results:
        counts = result["coverage"].partition("CARGO_DELAY_STRATEGIES is set: ")[2]
        print(f"{result['seconds']:6.2f} s  {result['name']}: {counts or 'not measured'}", flush=True)
        if counts:
            yield f"{result['binary']}::{result['name']}", {name: int(count) for name, count in re.findall(r"(\w+)=(\d+)", counts)}


def print_table(programs: dict[str, Finds], seeds: int) -> None:
    bugs = {program: finds for program, finds in programs.items() if "none" not in finds}
    print(f"\n{len(bugs)} bugs, without {len(programs) - len(bugs)} that the default schedule of a phase shows")
    print("never found:", *(bug for bug, finds in bugs.items() if not finds))
    print("\n| strategy | found | with every seed | median schedules | found by no other |\n|---|---|---|---|---|")
    for name in STRATEGIES:
        found = [finds[name] for finds in bugs.values() if name in finds]
        always = sum(len(counts) == seeds for counts in found)
        median = statistics.median_low(count for counts in found for count in counts) if found else "-"
        own = [bug for bug, finds in bugs.items() if set(finds) == {name}]
        print(f"| `{name}` | {len(found)} | {always} | {median} | {' '.join([str(len(own)), *own])} |")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("command", type=Path, help="the path of a `cargo-delay`")
    parser.add_argument("--seeds", type=int, default=3)
    parser.add_argument("--samples", type=int, default=200, help="the most schedules of one strategy")
    parser.add_argument("--tests", nargs=2, metavar=("PACKAGE", "ARGUMENTS"), help="other failing tests, in place of the project's")
    options = parser.parse_args()
    if options.tests:
        package, groups = Path(options.tests[0]), [Group(options.tests[1])]
    else:
        package, groups = ROOT / "target/strategies", GROUPS
        write_package(package)
    test = [str(options.command.resolve()), "delay", "test", "--unchanged", "--deny=risks", "--no-fail-fast", "--message-format=json", "-j1"]
    programs: dict[str, Finds] = defaultdict(dict)
    for seed in range(options.seeds):
        print(f"seed {seed}")
        for group in groups:
            for program, counts in measure([*test, f"--samples={options.samples}", f"--seed={seed}"], package, group):
                finds = programs[program]
                for name, count in counts.items():
                    finds.setdefault(name, []).append(count)
    print_table(programs, options.seeds)


main()
