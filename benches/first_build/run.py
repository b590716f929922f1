#!/usr/bin/env python3
"""Times a new user's first build under plain `cargo test`, with the README's test and the guide's profile, and searches in that build.

A contestant is a git revision, `.` for the working tree, or profile keys that replace the guide's in the working tree, such as
`opt-level = 3`. Contestants take turns. Times are CPU seconds, and ratios are to the first contestant.
"""

import argparse
import re
import resource
import shutil
import statistics
import subprocess
import tempfile
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
PROFILE = "[profile.dev.package]"


def run(command: list[str], directory: Path) -> tuple[float, str]:
    """Returns the CPU seconds of a command, and its output."""

    def spent() -> float:
        usage = resource.getrusage(resource.RUSAGE_CHILDREN)
        return usage.ru_utime + usage.ru_stime

    before = spent()
    output = subprocess.run(command, cwd=directory, check=True, stdout=subprocess.PIPE, text=True).stdout
    return spent() - before, output


def write_crate(contestant: str, crate: Path) -> None:
    tree = ROOT
    (crate / "tests").mkdir(parents=True, exist_ok=True)
    if contestant != "." and "=" not in contestant:
        tree = crate.with_name(crate.name + "-tree")
        if not tree.exists():
            run(["git", "clone", "--quiet", "--shared", str(ROOT), str(tree)], ROOT)
            run(["git", "checkout", "--quiet", contestant], tree)
    readme = (tree / "README.md").read_text()
    manifest, test = (readme.split(f"```{language}\n")[1].split("```")[0] for language in ("toml", "rust"))
    manifest = manifest.replace("../delay", str(tree))
    # Up to release 0.3, the README has the profile.
    if PROFILE not in manifest:
        manifest += PROFILE + (tree / "docs/guide/first-test.md").read_text().split(PROFILE)[1].split("```")[0]
    if "=" in contestant:
        manifest = re.sub(r"\{ opt-level.*\}", "{ " + contestant + " }", manifest)
    # The examples need these, which `delay` builds anyway, and a feature for their drivers.
    needed = 'fastrand = "2"\nserde = { version = "1", features = ["derive"] }\n'
    manifest = manifest.replace("[dev-dependencies]\n", "[dev-dependencies]\n" + needed)
    manifest += "[features]\ndefault = ['controlled']\ncontrolled = []\n"
    searches = f"[[example]]\nname = 'searches'\npath = '{Path(__file__).resolve().with_name('searches.rs')}'\n"
    (crate / "Cargo.toml").write_text(f"[package]\nname = 'user'\nedition = '2024'\n[workspace]\n{searches}{manifest}")
    (crate / "tests/replica.rs").write_text(test)
    shutil.copy(tree / "Cargo.lock", crate)


def build(crate: Path) -> float:
    shutil.rmtree(crate / "target", ignore_errors=True)
    return run(["cargo", "test", "--quiet", "--no-run", "--test", "replica", "--target-dir", "target"], crate)[0]


def print_row(name: str, turns: list[list[float]]) -> None:
    """`turns` has a row for each turn, and a column for each contestant."""
    seconds = (statistics.median(column) for column in zip(*turns))
    ratios = (statistics.median(column) for column in zip(*([time / turn[0] for time in turn] for turn in turns)))
    print(f"{name:16}" + "".join(f"{time:10.2f} ({ratio:.2f})" for time, ratio in zip(seconds, ratios)), flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("contestants", nargs="+")
    parser.add_argument("--builds", type=int, default=1, help="turns of building; 0 uses what --keep has")
    parser.add_argument("--searches", type=int, default=5, help="turns of each search")
    parser.add_argument("--keep", type=Path, help="builds in this directory, and leaves it")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as scratch:
        crates = [(options.keep or Path(scratch)).resolve() / re.sub(r"\W", "_", name) for name in options.contestants]
        for contestant, crate in zip(options.contestants, crates):
            write_crate(contestant, crate)
        print(" | ".join(options.contestants))
        if options.builds:
            print_row("first build", [[build(crate) for crate in crates] for _ in range(options.builds)])
        for crate in crates:
            run(["cargo", "build", "--quiet", "--example", "searches", "--target-dir", "target"], crate)
        program = "target/debug/examples/searches"
        for name in run([program], crates[0])[1].splitlines():
            print_row(name, [[run([program, name], crate)[0] for crate in crates] for _ in range(options.searches)])


main()
