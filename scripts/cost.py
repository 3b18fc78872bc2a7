#!/usr/bin/env python3
"""Measures the scenarios of benches/cost with two programs side by side: scripts/cost.py NEW OLD [ROW...]

OLD may be `-`. Times are CPU-seconds. Instructions need valgrind.
What takes the old program over a minute or 4 GB is left out.
"""

import json
import os
import re
import subprocess
import sys
import tempfile
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

BENCHES = Path(__file__).resolve().parent.parent / "benches"
VALGRIND = ["valgrind", "--tool=cachegrind", "--cache-sim=no", "--cachegrind-out-file=/dev/null"]


@dataclass
class Cost:
    seconds: float
    megabytes: float
    said: str
    operations: int = 0


def cost_of(command: list[str]) -> Cost:
    with tempfile.TemporaryFile("w+") as log:
        process = subprocess.Popen(command, stdout=log, stderr=log)
        _, status, usage = os.wait4(process.pid, 0)
        log.seek(0)
        said = log.read()
    if status != 0:
        sys.exit(f"{' '.join(command)} failed:\n{said}")
    return Cost(usage.ru_utime + usage.ru_stime, usage.ru_maxrss / 1024, said)


def run(program: list[str], name: str, *changes: str) -> Cost:
    with tempfile.TemporaryDirectory() as folder:
        sets = [word for change in changes for word in ("--set", change)]
        out = ["--max-memory", "16GiB", "--quiet", "--out", f"{folder}/run"]
        cost = cost_of([*program, "run", str(BENCHES / f"{name}.json"), *sets, *out])
        text = json.dumps(json.loads(Path(folder, "run", "summary.json").read_text()))
        cost.operations = sum(int(count) for count in re.findall(r'"(?:get|put)\.count": (\d+)', text)[:2])
        return cost


def ratio(program: str, name: str, one: str, other: str) -> str:
    first, second = (run([program], name, change).seconds for change in (one, other))
    return f"{first / second:.2f} times ({first:.2f} s, {second:.2f} s)"


def judged(name: str) -> Callable[[str], str]:
    return lambda program: ratio(program, name, "measure.judge=true", "measure.judge=false")


def idle(nodes: int, seconds: int) -> Callable[[str], str]:
    def measure(program: str) -> str:
        cost = run([program], "cost/idle", f"cluster.nodes={nodes}", f"duration={seconds}s")
        return f"{seconds / cost.seconds:.0f} virtual s a CPU-s, {cost.megabytes:.0f} MB"

    return measure


def whole(name: str, *changes: str) -> Callable[[str], str]:
    def measure(program: str) -> str:
        cost = run([program], name, *changes)
        return f"{cost.seconds:.2f} s, {cost.megabytes:.0f} MB"

    return measure


def instructions(name: str, *changes: str) -> Callable[[str], str]:
    """Of the second half alone: the first also has what every run costs."""

    def measure(program: str) -> str:
        short, long = (run([*VALGRIND, program], name, *changes, f"duration={time}") for time in ("500ms", "1s"))
        counts = [int(re.findall(r"I\s+refs:\s+([\d,]+)", it.said)[0].replace(",", "")) for it in (short, long)]
        return f"{(counts[1] - counts[0]) // (long.operations - short.operations)} instructions an operation"

    return measure


def check(program: str) -> str:
    cost = cost_of([program, "check", "--seeds", "1..1000", "-j", "1"])
    return f"{cost.seconds:.1f} s, {re.findall(r'[0-9]+ events', cost.said)[-1]}"


KEYS = "clients.app.keys.uniform.count"
ROWS: dict[str, Callable[[str], str]] = {
    "join": judged("cost/join"),
    "rolling": judged("cost/rolling"),
    "backlog": lambda program: ratio(program, "cost/backlog", "clients.app.count=1", "clients.app.count=100"),
    "idle-60": idle(60, 3600),
    "idle-300": idle(300, 300),
    "year": whole("cost/year", "duration=365d"),
    "keys": whole("cost/busy", "cluster.nodes=60", "duration=1s", f"{KEYS}=10000000"),
    "busy": instructions("cost/busy", "cluster.nodes=60", f"{KEYS}=10000"),
    "reference": instructions("reference"),
    "check": check,
}
TOO_MUCH_FOR_THE_OLD = {"year", "keys"}


def main() -> None:
    if len(sys.argv) < 3 or not set(sys.argv[3:]) <= set(ROWS):
        sys.exit(f"{__doc__}\nRows: {', '.join(ROWS)}")
    new, old, *rows = sys.argv[1:]
    for name in rows or ROWS:
        before = "" if name in TOO_MUCH_FOR_THE_OLD or old == "-" else f"; old: {ROWS[name](old)}"
        print(f"{name:10} {ROWS[name](new)}{before}", flush=True)


if __name__ == "__main__":
    main()
