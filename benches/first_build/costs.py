#!/usr/bin/env python3
"""Measures the CPU seconds that a new user waits for, each from an empty target directory and an empty cache.

install     `cargo install`
first-test  the README's #[delay_test] under `cargo delay test`, up to its report
readme      the README's two commands, one after the other, in a fresh copy of the repository
service     `cargo test --no-run` in the project of --service, and then its build for the simulator

A contestant is a git revision, or `.` for the working tree. Contestants take turns, and ratios are to the first.
"""

import argparse
import os
import resource
import shlex
import shutil
import subprocess
import tempfile
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
COSTS = ("install", "first-test", "readme", "service")


def run(command: list[str], directory: Path, target: Path, code: int = 0) -> float:
    """Returns the CPU seconds of a command. Its output is appended to a log beside the target directory."""
    log, before = target.with_suffix(".log"), sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])
    with log.open("a") as file:
        variables = os.environ | {"CARGO_TARGET_DIR": str(target), "XDG_CACHE_HOME": str(target / "cache")}
        done = subprocess.run(command, cwd=directory, env=variables, stdout=file, stderr=file)
    if done.returncode != code:
        raise SystemExit(f"{log.read_text()}\n{shlex.join(command)} has ended with {done.returncode}")
    return sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2]) - before


class Contestant:
    def __init__(self, name: str, directory: Path) -> None:
        self.home = directory / ("working-tree" if name == "." else name)
        self.tree = self.empty("tree")
        self.delay = [str(self.home / "bin/cargo-delay"), "delay"]
        working_tree = "git ls-files -z --cached --others --exclude-standard | tar -c --null -T -"
        pack = working_tree if name == "." else f"git archive {shlex.quote(name)}"
        subprocess.run(["tar", "-x"], input=subprocess.check_output(pack, shell=True, cwd=ROOT), cwd=self.tree, check=True)

    def empty(self, name: str) -> Path:
        shutil.rmtree(self.home / name, ignore_errors=True)
        (self.home / name).mkdir(parents=True)
        return self.home / name

    def blocks(self, language: str) -> list[str]:
        return [rest.split("```")[0] for rest in (self.tree / "README.md").read_text().split(f"```{language}\n")[1:]]

    def write_crate(self, manifest: str, test: str) -> Path:
        crate = self.empty("user")
        (crate / "tests").mkdir()
        (crate / "tests/replica.rs").write_text(test)
        (crate / "Cargo.toml").write_text(f"[package]\nname = 'user'\nedition = '2024'\n[workspace]\n{manifest}")
        shutil.copy(self.tree / "Cargo.lock", crate)
        return crate

    def install(self) -> float:
        command = ["cargo", "install", "--locked", "--path", "cargo-delay", "--root", str(self.home)]
        return run(command, self.tree, self.empty("install"))

    def first_test(self) -> float:
        crate = self.write_crate(self.blocks("toml")[0].replace("../delay", str(self.tree)), self.blocks("rust")[0])
        return run([*self.delay, "test"], crate, self.empty("first-test"), code=100)

    def readme(self) -> list[float]:
        target = self.empty("readme")
        return [run(shlex.split(line, comments=True), self.tree, target) for line in self.blocks("sh")[-1].splitlines()]

    def service(self, project: Path) -> list[float]:
        plain, target = run(["cargo", "test", "--no-run"], project, self.empty("plain")), self.empty("instrumented")
        # This builds the simulator's library, which does not count.
        run([*self.delay, "list", "--unchanged"], self.write_crate("", "#[test] fn empty() {}"), target)
        return [plain, run([*self.delay, "list", "--unchanged"], project, target)]


def print_row(name: str, seconds: list[float]) -> None:
    print(f"{name:20}" + "".join(f"{time:8.0f} ({time / seconds[0]:.2f})" for time in seconds), flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("contestants", nargs="+")
    parser.add_argument("--only", choices=COSTS, action="append", help="first-test and service need an install, now or in --keep")
    parser.add_argument("--service", type=Path, help="the directory of a package with ordinary tests")
    parser.add_argument("--keep", type=Path, help="builds in this directory, and leaves it")
    options = parser.parse_args()
    chosen = options.only or COSTS
    with tempfile.TemporaryDirectory() as scratch:
        contestants = [Contestant(name, (options.keep or Path(scratch)).resolve()) for name in options.contestants]
        print(" | ".join(options.contestants))
        for name, measure in zip(COSTS, (Contestant.install, Contestant.first_test)):
            if name in chosen:
                print_row(name, [measure(contestant) for contestant in contestants])
        if "readme" in chosen:
            times = [contestant.readme() for contestant in contestants]
            print_row("the tour", [tour for tour, _ in times])
            print_row("the tour and tests", [sum(both) for both in times])
        if "service" in chosen and options.service:
            for contestant in contestants:
                print_row("plain | instrumented", contestant.service(options.service))


main()
