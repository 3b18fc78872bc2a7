"""Measures what a sweep costs a run and writes results/reference/scale.md. `scripts/reference.sh scale` calls it.

Times are CPU time, but compare them only with others of the same machine, and let nothing else run meanwhile.
"""

import json
import os
import subprocess
import sys
import tempfile
import time
from pathlib import Path

ROOT = Path(__file__).parents[1]
PROGRAM = ROOT / "target/release/dynamo-sim"
PAGE = ROOT / "results/reference/scale.md"

# File, settings, how many runs, and how many of them by Dask too.
CASES = {
    "tiny": ("benches/tiny.json", 1, [1_000, 10_000, 100_000], 100_000),
    "N, R, W": ("scenarios/nrw-tradeoff.json", 18, [180, 540], 180),
    "chaos": ("scenarios/chaos.json", 1, [1_000, 10_000], 10_000),
}


def measured(*arguments: object) -> tuple[float, float, float]:
    """CPU seconds, peak memory in MB and seconds of a command."""
    begun = time.monotonic()
    process = subprocess.Popen([PROGRAM, *map(str, arguments)], stdout=subprocess.DEVNULL)
    _, status, usage = os.wait4(process.pid, 0)
    process.returncode = os.waitstatus_to_exitcode(status)
    # Verdicts are no failures.
    assert process.returncode in (0, 1, 3), f"{arguments}: {process.returncode}"
    return usage.ru_utime + usage.ru_stime, usage.ru_maxrss / 1_024, time.monotonic() - begun


def size(directory: Path) -> int:
    return sum(path.stat().st_size for path in directory.iterdir())


def by_dask(file: str, seeds: str) -> None:
    """Plays a sweep on a Dask cluster of two workers, and prints what that took, in a process of its own: CPU seconds of
    client and scheduler and of all, seconds, memory in MB that the client took above its start, bytes on the loopback
    interface."""
    import resource

    import psutil
    from distributed import Client, LocalCluster

    import dynamo_sim as ds

    def used() -> list[float]:
        lines = Path("/proc/net/dev").read_text().splitlines()
        received = next(int(line.split()[1]) for line in lines if line.strip().startswith("lo:"))
        own = psutil.Process()
        times = [sum(process.cpu_times()[:2]) for process in [own, *own.children(recursive=True)]]
        return [times[0], sum(times), time.monotonic(), own.memory_info().rss / 2**20, received]

    with LocalCluster(n_workers=2, threads_per_worker=1, dashboard_address=None) as cluster, Client(cluster) as client:
        before = used()
        ds.sweep(file, seeds=int(seeds), client=client)
        after = used()
        after[3] = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss / 1_024
        print(json.dumps([now - then for now, then in zip(after, before)]))


def line(points: list[tuple[float, float]]) -> tuple[float, float]:
    """Start and slope of the line through the first and the last point."""
    (x, y), (last, end) = points[0], points[-1]
    slope = (end - y) / (last - x)
    return y - slope * x, slope


def hours(seconds: float) -> str:
    for unit, length in (("years", 8_766 * 3_600), ("days", 86_400), ("hours", 3_600), ("minutes", 60)):
        if seconds >= 2 * length:
            return f"{seconds / length:,.0f} {unit}"
    return f"{seconds:.0f} s"


def main() -> None:
    rows, laws, clusters, plans = [], [], [], []
    for name, (file, settings, counts, shared) in CASES.items():
        cpu, joined, memory, whole = [], [], [], {}
        for runs in counts:
            with tempfile.TemporaryDirectory() as place:
                shard, merged = Path(place, "shard"), Path(place, "merged")
                common = [ROOT / file, "--quiet", "--out"]
                seeds = ["--seeds", runs // settings]
                played, room, took = measured("sweep", *common, shard, *seeds, "--jobs", 2, "--shard", "1/1")
                merge, merge_room, merge_took = measured("merge", ROOT / file, shard, "--quiet", "--out", merged)
                journal, results = (shard / "runs.jsonl").stat().st_size, size(merged)
            cpu.append((runs, played))
            joined.append((runs, merge))
            memory.append((runs, merge_room))
            whole[runs] = played + merge, took + merge_took
            rows.append(
                f"| {name} | {runs:,} | {1e3 * played / runs:.2f} | {room:.0f} | {journal / runs:,.0f} "
                f"| {1e3 * merge / runs:.3f} | {merge_room:.0f} | {results / runs:,.0f} |"
            )
            print(rows[-1], file=sys.stderr)
        command = [sys.executable, __file__, "by_dask", ROOT / file, str(shared // settings)]
        own, all_cpu, took, grown, sent = json.loads(subprocess.run(command, check=True, stdout=subprocess.PIPE).stdout)
        clusters.append(
            f"| {name} | {shared:,} | {all_cpu / whole[shared][0]:.2f} | {took / whole[shared][1]:.2f} of {whole[shared][1]:.0f} s "
            f"| {grown:.0f} | {1e3 * own / shared:.2f} | {sent / shared:,.0f} |"
        )
        print(clusters[-1], file=sys.stderr)
        (start, each), (_, merge), (base, grows) = line(cpu), line(joined), line(memory)
        laws.append(
            f"| {name} | {max(start, 0):.1f} s + {1e3 * each:.2f} ms | {1e3 * merge:.3f} ms "
            f"| {base:.0f} MB + {1e3 * grows:.2f} kB |"
        )
        million, billion = 1e6 * (each + merge), 1e9 * (each + merge)
        plans.append(f"| {name} | {hours(million / 16)} | {hours(million / 1_000)} | {hours(billion / 1_000)} |")
    PAGE.write_text(
        "\n".join(
            [
                "# What a sweep costs",
                "",
                "Measured by `scripts/reference.sh scale`, which writes this page, on two cores of a shared virtual machine: compare the rows, not the",
                "machine. *Played* is `sweep --shard 1/1`, *joined* is `merge`. *Tiny* is a hundred operations on three nodes (`benches/tiny.json`), *N, R, W* is",
                "`scenarios/nrw-tradeoff.json` (34,000 operations and a judge), *chaos* is `scenarios/chaos.json` (800 operations, random faults, all properties).",
                "",
                "| case | runs | played, CPU ms a run | memory, MB | shard, bytes a run | joined, CPU ms a run | memory, MB | results, bytes a run |",
                "|---|---|---|---|---|---|---|---|",
                *rows,
                "",
                "## Cost of each run",
                "",
                "Lines through the smallest and the largest sweep.",
                "",
                "| case | CPU: start + each run | joined, each run | memory to join: start + each run |",
                "|---|---|---|---|",
                *laws,
                "",
                "## By Dask",
                "",
                "The same runs by `dynamo_sim.sweep` on two workers of this machine, without the start of the cluster, against playing and joining them by",
                "the program on two cores. Client and scheduler are one process; network is what passes between it and the workers.",
                "",
                "| case | runs | CPU, Dask / program | wall time, Dask / program | memory of the client above its start, MB | CPU of the client, ms a run | network, bytes a run |",
                "|---|---|---|---|---|---|---|",
                *clusters,
                "",
                "## More runs",
                "",
                "By these lines, if cores are as fast as those measured. One sweep has at most a million runs; a billion are a thousand sweeps.",
                "",
                "| case | a million runs, 16 cores | a million runs, 1,000 cores | a billion runs, 1,000 cores |",
                "|---|---|---|---|",
                *plans,
                "",
            ]
        )
    )


if __name__ == "__main__":
    by_dask(*sys.argv[2:]) if sys.argv[1:2] == ["by_dask"] else main()
