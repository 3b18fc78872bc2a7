#!/usr/bin/env python3
"""Runs drawn scenarios with two programs, and lists each metric that differs although the run's digest is the same.

Such a change is a corrected result, or a bug. Either way the changelog must name it.
"""

import argparse
import json
import re
import subprocess
import sys
import tempfile
from collections import defaultdict
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

# JSON has null for a time that never ended and for too few samples.
Value = float | str | None
MISSING = "missing"


@dataclass
class Change:
    seed: int
    column: str
    old: Value
    new: Value

    def size(self) -> float:
        """As a share of the greater value; 1 if one of the two is no number."""
        if isinstance(self.old, int | float) and isinstance(self.new, int | float):
            return abs(self.new - self.old) / max(abs(self.new), abs(self.old))
        return 1


def run(program: str, seed: int) -> tuple[str, dict[str, Value]]:
    """The digest and the metrics of the scenario and the faults that `check` draws for a seed."""
    with tempfile.TemporaryDirectory() as folder:
        command = [program, "run", "--chaos", "--seed", str(seed), "--quiet", "--out", f"{folder}/out"]
        done = subprocess.run(command, capture_output=True, text=True, check=False)
        # Verdicts are no failures.
        if done.returncode not in (0, 1, 3):
            sys.exit(f"{' '.join(command)}: {done.stderr}")
        summary = json.loads(Path(folder, "out/summary.json").read_text())
    return summary["digest"], summary["metrics"]


def changes(programs: list[str], seed: int) -> list[Change] | None:
    """None if the two programs simulate different runs."""
    (old_digest, old), (new_digest, new) = (run(program, seed) for program in programs)
    pairs = {column: (old.get(column, MISSING), new.get(column, MISSING)) for column in old | new}
    differing = [Change(seed, column, *pair) for column, pair in pairs.items() if pair[0] != pair[1]]
    return differing if old_digest == new_digest else None


def family(column: str) -> str:
    """All percentiles of a distribution share a line, and so do all times of `fresh_at`."""
    return re.sub(r"\(.*\)", "(…)", re.sub(r"\.p\d+", ".p…", column))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("programs", nargs=2, metavar="PROGRAM", help="the old program, then the new one")
    parser.add_argument("--seeds", type=int, default=1000, help="scenarios to draw (default: 1000)")
    options = parser.parse_args()
    with ThreadPoolExecutor(4) as pool:
        runs = list(pool.map(lambda seed: changes(options.programs, seed), range(1, options.seeds + 1)))
    compared = [own for own in runs if own is not None]
    by_family: defaultdict[str, list[Change]] = defaultdict(list)
    for change in (change for own in compared for change in own):
        by_family[family(change.column)].append(change)
    print(f"{len(compared)} of {len(runs)} runs have the same digest, and {len(by_family)} metrics differ in them")
    for name, own in sorted(by_family.items()):
        most, count = max(own, key=Change.size), len({change.seed for change in own})
        print(f"{name:40} {count:5} runs, most with `run --chaos --seed {most.seed}`: {most.old} to {most.new}")
    if not compared:
        sys.exit("nothing was compared")


if __name__ == "__main__":
    main()
