#!/usr/bin/env python3
"""Measures how many schedules of an unchanged test the simulator runs in a second, on one core.

A contestant is a git revision, `.` for the working tree, or the path of a `cargo-delay`. Contestants take turns, and ratios are to the
first. The last columns are for plain runs, each in a process of its own, and for shuttle. All tests have cargo's default profile.
"""

import argparse
import json
import os
import re
import statistics
import subprocess
import tempfile
import time
from pathlib import Path
from typing import NamedTuple

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[1]
# The count of one search. A count in parentheses is a part of the one before.
SCHEDULES = re.compile(r"(?<![(\d,])(\d[\d,]*) schedules?")
ONE_CORE = ["taskset", "--cpu-list", str(min(os.sched_getaffinity(0)))]


class Test(NamedTuple):
    package: Path
    name: str


def run(command: list[str], directory: Path, target: Path) -> str:
    """Returns all that the command prints."""
    variables = {**os.environ, "CARGO_TARGET_DIR": str(target)}
    done = subprocess.run(command, cwd=directory, env=variables, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    if done.returncode:
        raise SystemExit(f"{' '.join(command)} has failed:\n{done.stdout}")
    return done.stdout


def build_command(contestant: str, directory: Path) -> Path:
    if Path(contestant).is_file():
        return Path(contestant).resolve()
    tree = ROOT if contestant == "." else directory / "tree"
    if not tree.exists():
        run(["git", "clone", "--quiet", "--shared", str(ROOT), str(tree)], ROOT, directory)
        run(["git", "checkout", "--quiet", contestant], tree, directory)
    run(["cargo", "build", "--quiet", "--release", "--package", "cargo-delay"], tree, directory)
    return directory / "release/cargo-delay"


def explored_rate(command: Path, test: Test, target: Path, prefix: list[str]) -> float:
    options = ["--unchanged", "--message-format=json", "--budget=3s", "--exact", test.name]
    output = run([*prefix, str(command), "delay", "test", *options], test.package, target)
    result = next(json.loads(line) for line in output.splitlines() if '"test-finished"' in line)
    counts = SCHEDULES.findall(result["coverage"].partition("inconclusive")[0])
    return sum(int(count.replace(",", "")) for count in counts) / float(result["seconds"])


def plain_rate(test: Test, target: Path) -> float:
    messages = run(["cargo", "test", "--quiet", "--no-run", "--message-format=json"], test.package, target).splitlines()
    programs = (json.loads(line).get("executable") for line in messages if line.startswith("{"))
    commands = ([program, "--exact", test.name] for program in programs if program)
    command = next(it for it in commands if f"{test.name}: test" in run([*it, "--list"], test.package, target))
    runs, start = 0, time.monotonic()
    while time.monotonic() - start < 1:
        subprocess.run(command, cwd=test.package, stdout=subprocess.DEVNULL, check=True)
        runs += 1
    return runs / (time.monotonic() - start)


def shuttle_rate(target: Path) -> float:
    run(["cargo", "build", "--quiet"], HERE / "on-shuttle", target)
    return float(run([*ONE_CORE, str(target / "debug/on-shuttle")], HERE, target).split()[-1])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("contestants", nargs="+")
    parser.add_argument("--turns", type=int, default=3)
    parser.add_argument("--test", nargs=2, action="append", metavar=("PACKAGE", "NAME"), help="another test, which has to pass")
    parser.add_argument("--only-contestants", action="store_true", help="leaves out the plain runs and shuttle")
    parser.add_argument("--keep", type=Path, help="builds in this directory, and leaves it")
    options = parser.parse_args()
    own = [Test(HERE / "unchanged", name) for name in ("channels", "server", "storage")]
    tests = [Test(Path(package), name) for package, name in options.test] if options.test else own
    with tempfile.TemporaryDirectory() as scratch:
        kept = (options.keep or Path(scratch)).resolve()
        targets = [kept / re.sub(r"\W", "_", name) for name in options.contestants]
        entries = [(build_command(name, target), target) for name, target in zip(options.contestants, targets)]
        print(" | ".join([*options.contestants, *([] if options.only_contestants else ["plain", "shuttle"])]))
        for test in tests:
            # The first run builds the test, on all cores.
            for command, target in entries:
                explored_rate(command, test, target, [])
            turns = [[explored_rate(command, test, target, ONE_CORE) for command, target in entries] for _ in range(options.turns)]
            rates = [statistics.median(column) for column in zip(*turns)]
            row = f"{test.name:24}" + "".join(f"{rate:10.1f} ({rate / rates[0]:4.1f})" for rate in rates)
            if not options.only_contestants:
                row += f"{plain_rate(test, kept / 'plain'):10.1f}"
                row += f"{shuttle_rate(kept / 'plain'):10.1f}" if test == own[0] else ""
            print(row, flush=True)


main()
