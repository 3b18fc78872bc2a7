"""Times the reference case and the two bare quorums in turn. `scripts/bench.sh --peers` builds them and runs this."""

import json
import resource
import statistics
import subprocess
import sys
import tempfile
from pathlib import Path

ROUNDS = 5


def timed(*command: str) -> tuple[str, float]:
    """The output of a command, and its CPU seconds."""
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    output = subprocess.check_output(command, text=True)
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    return output, after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime


def peer_rate(*command: str) -> float:
    operations, seconds = timed(*command)
    return int(operations) / seconds


def simulator_rate() -> float:
    with tempfile.TemporaryDirectory() as folder:
        out = Path(folder) / "run"
        _, seconds = timed("target/release/dynamo-sim", "run", "benches/reference.json", "--quiet", "--out", str(out))
        metrics: dict[str, float] = json.loads((out / "summary.json").read_text())["metrics"]
    return (metrics["get.count"] + metrics["put.count"]) / seconds


def main() -> None:
    rates: dict[str, list[float]] = {"dynamo-sim": [], "SimPy": [], "simcore": []}
    for _ in range(ROUNDS):
        rates["dynamo-sim"].append(simulator_rate())
        rates["SimPy"].append(peer_rate(sys.executable, "benches/peers/quorum.py"))
        rates["simcore"].append(peer_rate("target/peers/release/quorum-on-simcore"))

    print(f"Gets and puts per CPU-second, and the speed of dynamo-sim relative to each; medians of {ROUNDS} rounds")
    for name, rounds in rates.items():
        ratio = statistics.median(rates["dynamo-sim"]) / statistics.median(rounds)
        print(f"{name:10} {statistics.median(rounds):10,.0f} {ratio:6.2f}")


if __name__ == "__main__":
    main()
