#!/usr/bin/env python3
"""Times every command and output format on a small input and on one ten times as large: scripts/commands.py NEW [OLD]

Prints a Markdown table of CPU-seconds and peak memory, and how many times as fast NEW is as OLD on the large input.
Each figure is from one execution with one thread, so use an idle machine. Peak memory is never below this script's own.
`--seed` draws other inputs.

`--python` and `--rust` add `run`, `sweep` and `check` as library calls. Give each once for NEW, and again for OLD.
`cargo bench --bench library --no-run` builds the program for `--rust`, and prints its path.
"""

import argparse
import json
import os
import random
import re
import shlex
import statistics
import subprocess
import sys
import tempfile
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from pathlib import Path

SIZES = (1, 10)
REGIONS = ["dub", "iad", "syd"]
# The exit statuses of a command that finished: passed, violated and inconclusive.
VERDICTS = (0, 1, 3)
RESULT_FORMATS = "text json csv junit markdown"
VERDICT_FORMATS = "text json junit markdown"

LIBRARY_CALL = """
import sys
import dynamo_sim as ds
call, file, seeds = sys.argv[1:]
if call == "table":
    print(ds.run(file).table)
elif call == "metric":
    print(ds.run(file, metrics={"size": lambda operations: len(operations)}))
else:
    print(ds.run(file) if call == "run" else getattr(ds, call)(file, seeds=int(seeds), jobs=1))
"""


@dataclass
class Cost:
    seconds: float
    megabytes: float


@dataclass
class Side:
    """One version: the command line of each of its interfaces, and the directory that it works in."""

    programs: dict[str, list[str]]
    directory: Path


def scenario(draw: random.Random, milliseconds: int) -> dict[str, object]:
    """Returns three regions with three client groups, a slow node, a crash and a cut."""
    keys = draw.randrange(400, 900)
    slow, crashed = draw.sample(range(1, 10), 2)
    tenth = milliseconds // 10
    return {
        "version": 2,
        "duration": f"{milliseconds}ms",
        "settle": "2s",
        "cluster": {
            "nodes": 9,
            "regions": REGIONS,
            "storage": {"read": {"exponential": {"mean": f"{draw.randrange(150, 400)}us"}}, "write": "500us"},
        },
        "network": {
            "within_region": {"lognormal": {"median": f"{draw.randrange(200, 500)}us", "p99": "2ms"}},
            "between_regions": {"lognormal": {"median": f"{draw.randrange(10, 20)}ms", "p99": "40ms"}},
        },
        "clients": [
            {
                "name": name,
                "count": draw.randrange(5, 30),
                "location": f"region:{region}",
                "rate": f"{rate}/s",
                "keys": {"zipf": {"count": keys}},
                "mix": mix,
            }
            for name, region, rate, mix in [
                ("web", REGIONS[0], 600, {"get": 9, "update": 1}),
                ("mobile", REGIONS[1], 300, {"get": 4, "update": 1, "delete": 0.1}),
                ("batch", REGIONS[2], 100, {"get": 1, "update": 1}),
            ]
        ],
        "script": [
            {"name": "slow", "at": f"{tenth}ms", "for": f"{tenth}ms", "slow": {"nodes": f"n{slow}", "storage": 4}},
            {"name": "down", "at": f"{3 * tenth}ms", "for": f"{2 * tenth}ms", "crash": f"n{crashed}"},
            {
                "name": "split",
                "at": f"{6 * tenth}ms",
                "for": f"{tenth}ms",
                "cut": {"between": [f"region:{region}" for region in draw.sample(REGIONS, 2)]},
            },
        ],
    }


def script(draw: random.Random, count: int) -> Iterator[dict[str, object]]:
    for index in range(count):
        key = f"k{draw.randrange(100)}"
        action = {"get": {"key": key}} if draw.random() < 0.7 else {"put": {"key": key, "value": f"v{index}"}}
        yield {"at": f"{index * 10}ms", "client": f"c{index % 5}", **action}


def spread(draw: random.Random, groups: int, regions: int) -> dict[str, object]:
    """Returns client groups that share one load across regions of three nodes, with a crash."""
    names = [f"r{index}" for index in range(regions)]
    group = {"rate": f"{2000 / groups}/s", "keys": draw.randrange(100, 300), "mix": {"get": 4, "update": 1}}
    return {
        "version": 2,
        "duration": "1s",
        "cluster": {"nodes": 3 * regions, "regions": names},
        "network": {"between_regions": f"{draw.randrange(10, 20)}ms"},
        "clients": [
            {"name": f"g{index}", "location": f"region:{names[index % regions]}", **group} for index in range(groups)
        ],
        "script": [{"at": "300ms", "for": "300ms", "crash": "n2"}],
    }


def register_history(draw: random.Random, count: int) -> Iterator[str]:
    """Yields a linearizable history in EDN, in which each read overlaps a write."""
    for value in range(1, count // 2):
        seen = value - draw.randrange(2) or "nil"
        yield f"{{:process 0, :type :invoke, :f :write, :value {value}}}"
        yield "{:process 1, :type :invoke, :f :read, :value nil}"
        yield f"{{:process 0, :type :ok, :f :write, :value {value}}}"
        yield f"{{:process 1, :type :ok, :f :read, :value {seen}}}"


def requests(draw: random.Random, count: int) -> Iterator[str]:
    yield "at_us,op,key,size_bytes"
    for row in range(count):
        operation = draw.choice(["get", "get", "put"])
        yield f"{row * 100},{operation},item{draw.randrange(count):x},{draw.randrange(50, 4000)}"


def nodetool_status(draw: random.Random, nodes_per_region: int) -> Iterator[str]:
    for number, region in enumerate(REGIONS):
        yield f"Datacenter: {region}\n===============\nStatus=Up/Down\n|/ State=Normal/Leaving/Joining/Moving"
        yield "--  Address  Load  Tokens  Owns  Host ID  Rack"
        for node in range(1, nodes_per_region + 1):
            host = f"00000000-0000-4000-8000-{number:06}{node:06}"
            yield f"UN  10.0.{number}.{node}  {draw.randrange(80, 120)} GB  16  ?  {host}  r{node % 3}"


def write_inputs(directory: Path, seed: int, size: int) -> None:
    def write(name: str, lines: Iterable[str]) -> None:
        with open(directory / name, "w") as file:
            file.writelines(f"{line}\n" for line in lines)

    draw = random.Random(seed)
    short = scenario(random.Random(seed), 250)
    steady = {name: value for name, value in short.items() if name != "script"}
    small = {"version": 2, "cluster": {"nodes": 5}}
    delays = {"network": {"within_region": {"exponential": {"mean": f"{draw.randrange(1, 4)}ms"}}}}
    axes = [{"name": name, "path": name, "values": [1, 2]} for name in "rw"]
    write_times = [f"{300 + 50 * step}us" for step in range(2 * size)]
    write_axis = {"name": "write", "path": "cluster.storage.write", "values": write_times}
    client_delays = [f"{100 + 10 * step}us" for step in range(10 * size)]
    delay_axis = {"name": "delay", "path": "network.client", "values": client_delays}
    failures = {"disk": {"afr": 0.03, "replaced_after": "8h"}, "data": "10TB"}
    wide = {"nodes": 12 * size, "regions": REGIONS}
    scenarios = {
        "long": scenario(random.Random(seed), 2000 * size),
        "traced": scenario(random.Random(seed), 500 * size),
        "short": short,
        "steady": steady,
        "seeds": {**short, "sweep": {"axes": axes}},
        "settings": {**short, "sweep": {"axes": [axes[0], write_axis]}},
        "script": {**small, "script": list(script(draw, 500 * size))},
        "replayed": {**small, "duration": "1s", "clients": [{"arrival": {"trace": {"file": "requests.csv"}}}]},
        "plain": {**small, **delays, "duration": "1s", "clients": [{"rate": "100/s", "mix": {"write_then_read": 1}}]},
        "nines": {**small, "cluster": wide, "network": short["network"], "failures": failures},
        "groups": spread(random.Random(seed), 20 * size, 2),
        "regions": spread(random.Random(seed), 2 * size, 2 * size),
        "grid": {**small, "duration": "50ms", "clients": [{"rate": "200/s"}], "sweep": {"axes": [*axes, delay_axis]}},
    }
    directory.mkdir(parents=True)
    for name, content in scenarios.items():
        write(f"{name}.json", [json.dumps(content)])
    write("register.edn", register_history(draw, 6000 * size))
    write("requests.csv", requests(draw, 20_000 * size))
    write("status.txt", nodetool_status(draw, 6 * size))
    write("latencies.csv", ["op,latency_ms", *(f"get,{2 + draw.gammavariate(4, 1.5):.3f}" for _ in range(500 * size))])


def stored_results(size: int) -> dict[str, str]:
    """Returns the commands whose results other commands read, by the directory that they write."""
    return {
        "one-run": "run long.json --history",
        "many-seeds": f"sweep seeds.json --seeds {size} -j 1",
        "many-settings": "sweep settings.json --seeds 2 -j 1",
        "many-groups": "run groups.json",
        "many-regions": "run regions.json",
        "large-grid": "sweep grid.json --seeds 1 -j 1",
        "shard": "sweep settings.json --seeds 2 --shard 1/1 -j 1",
    }


def commands(size: int) -> Iterator[tuple[str, str]]:
    """Yields the name and the command of each line of the table. Its first word may name a library's interface."""

    def formats(name: str, command: str, names: str) -> Iterator[tuple[str, str]]:
        return ((f"{name}, {format}", f"{command} --format {format}") for format in names.split())

    choose = "choose plain.json --axis r=1,2 --require 'get.latency.p50<100ms'"
    yield from formats("run", "run long.json -o out", RESULT_FORMATS)
    yield "run with a history", "run long.json --history -o out"
    for name in ["groups", "regions"]:
        yield f"run of {name}", f"run {name}.json -o out"
        yield f"report of {name}", f"report many-{name} -o out/report.html"
    yield "sweep of a grid", "sweep grid.json --seeds 1 -j 1 -o out"
    yield "report of a grid", "report large-grid -o out/report.html"
    yield "run with a threshold", "run long.json --show 'get.slower_than(50ms)' -o out"
    yield "run of a script", "run script.json -o out"
    yield "run of a trace", "run replayed.json -o out"
    yield from formats("sweep of seeds", f"sweep seeds.json --seeds {size} -j 1 -o out", RESULT_FORMATS)
    yield "sweep of settings", "sweep settings.json --seeds 2 -j 1 -o out"
    yield "sweep of a shard", "sweep settings.json --seeds 2 --shard 1/1 -j 1 -o out"
    yield from formats("merge", "merge settings.json shard -o out", RESULT_FORMATS)
    yield from formats("choose", f"{choose} --seeds {5 * size} -j 1 -o out", RESULT_FORMATS)
    yield from formats("drill", f"drill plain.json node-down --seeds {size} -j 1 -o out", RESULT_FORMATS)
    yield from formats("check", f"check short.json --seeds {2 * size} -j 1", VERDICT_FORMATS)
    yield "check of the built-in profile", f"check --seeds {2 * size} -j 1"
    yield "check, exhaustive", f"check steady.json --exhaustive --faults 1 --budget {30 * size} -j 1 -o out"
    yield "shrink", f"shrink plain.json --set r=1 --set w=1 --property regular --budget {20 * size} -j 1 -o out/s.json"
    yield from formats("compare of seeds", "compare many-seeds many-seeds", VERDICT_FORMATS)
    yield "compare of settings", "compare many-settings many-settings"
    yield "report of a run", "report one-run -o out/report.html"
    yield "report of a sweep", "report many-settings -o out/report.html"
    yield "report, text", "report many-settings --text"
    yield "plot of a run", "plot one-run -o out"
    yield "plot of settings, csv", "plot many-settings --figure overview,latency-get --format csv -o out"
    yield from formats("plot of seeds", "plot many-seeds -o out", "svg png pdf csv markdown latex")
    yield "replay", "replay one-run"
    yield from formats("trace", "trace traced.json", "text json perfetto edn csv")
    yield "trace, html", "trace traced.json --format html -o out/trace.html"
    yield from formats("trace of the slowest", "trace traced.json --slowest 1", "svg png mermaid")
    yield from formats("history", "history register.edn", "text json")
    yield "history of a run", "history one-run/history.jsonl --budget 1000"
    yield "history to jsonl", "history register.edn --to jsonl"
    yield "history to edn", "history one-run/history.jsonl --to edn"
    yield from formats("predict", f"predict plain.json --trials {20_000 * size} --seeds {size} -j 1", "text json csv")
    yield from formats("nines", "nines nines.json -j 1 -o out", "text json csv")
    yield from formats("fit", "fit plain.json --measured latencies.csv -j 1", "text json csv")
    yield "import", "import status.txt -o out/cluster.json"
    yield "validate of a script", "validate script.json"
    yield "validate of a trace", "validate replayed.json"
    for command in ["example --all", "schema", "list", "completions bash"]:
        yield f"{command.split()[0]}, which has no input", command
    for interface in ["Python", "Rust"]:
        yield f"run from {interface}", f"{interface} run long.json 1"
        yield f"sweep from {interface}", f"{interface} sweep seeds.json {size}"
        yield f"check from {interface}", f"{interface} check short.json {2 * size}"
    yield "table of groups from Python", "Python table groups.json 1"
    yield "own metric from Python", "Python metric long.json 1"


def execute(command: list[str], directory: Path) -> Cost:
    with tempfile.TemporaryFile("w+") as log:
        process = subprocess.Popen(command, cwd=directory, stdout=subprocess.DEVNULL, stderr=log)
        _, status, usage = os.wait4(process.pid, 0)
        process.returncode = os.waitstatus_to_exitcode(status)
        log.seek(0)
        errors = log.read()
    if process.returncode not in VERDICTS or errors.startswith("Traceback"):
        raise ChildProcessError(f"{shlex.join(command)} ended with status {process.returncode}:\n{errors}")
    bytes_per_unit = 1 if sys.platform == "darwin" else 1024
    return Cost(usage.ru_utime + usage.ru_stime, usage.ru_maxrss * bytes_per_unit / 1e6)


def measure(side: Side, size: int, command: str) -> Cost | None:
    """Returns the cost of a command, or `None` if the side lacks its interface."""
    words = shlex.split(command)
    program = side.programs.get(words.pop(0) if words[0] in ("Python", "Rust") else "binary")
    if program is None:
        return None
    directory = side.directory / str(size)
    for name, storing in stored_results(size).items():
        if any(word.split("/")[0] == name for word in words) and not (directory / name).exists():
            execute([*program, *storing.split(), "-o", name], directory)
    with tempfile.TemporaryDirectory(dir=directory) as out:
        return execute(program + [re.sub(r"^out\b", Path(out).name, word) for word in words], directory)


def print_table(sides: list[Side], only: str) -> None:
    columns = ["small, s", "large, s", "time grows", "small, MB", "large, MB", "memory grows"]
    if len(sides) == 2:
        columns += ["old small, s", "old large, s", "old large, MB", "times as fast"]
    print(f"| command | {' | '.join(columns)} |\n|---|{'--:|' * len(columns)}")
    speedups: dict[str, float] = {}
    for lines in zip(*map(commands, SIZES), strict=True):
        name = lines[0][0]
        if not re.search(only, name):
            continue
        sized = list(zip(SIZES, lines, strict=True))
        costs = []
        for side in sides:
            try:
                costs += [cost for size, (_, line) in sized if (cost := measure(side, size, line))]
            except ChildProcessError as error:
                if side is sides[0]:
                    raise
                print(f"OLD may lack this feature: {error}", file=sys.stderr)
        if not costs:
            continue
        small, large, *old = costs
        cells = [f"{small.seconds:.3f}", f"{large.seconds:.3f}", f"{large.seconds / small.seconds:.1f}"]
        cells += [f"{small.megabytes:.0f}", f"{large.megabytes:.0f}", f"{large.megabytes / small.megabytes:.1f}"]
        if old:
            speedups[name] = old[1].seconds / large.seconds
            cells += [f"{cost.seconds:.3f}" for cost in old] + [f"{old[1].megabytes:.0f}", f"{speedups[name]:.2f}"]
        print(f"| {name} | {' | '.join(cells)} |", flush=True)
    if speedups:
        median, lowest = statistics.median(speedups.values()), min(speedups, key=speedups.__getitem__)
        print(f"\nThe median line is {median:.2f} times as fast. The lowest ratio is {speedups[lowest]:.2f}: {lowest}.")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("new", help="a dynamo-sim binary")
    parser.add_argument("old", nargs="?", help="the binary to compare it with")
    parser.add_argument("--python", action="append", default=[], help="an interpreter that has the package")
    parser.add_argument("--rust", action="append", default=[], help="the program of benches/library.rs")
    parser.add_argument("--seed", type=int, default=1, help="the seed of the inputs")
    parser.add_argument("--only", default="", metavar="REGEX", help="time only the lines whose name matches")
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory() as root:
        sides = []
        for index, binary in enumerate(filter(None, [arguments.new, arguments.old])):
            side = Side({"binary": [os.path.abspath(binary)]}, Path(root, str(index)))
            if index < len(arguments.python):
                side.programs["Python"] = [os.path.abspath(arguments.python[index]), "-c", LIBRARY_CALL]
            if index < len(arguments.rust):
                side.programs["Rust"] = [os.path.abspath(arguments.rust[index])]
            for size in SIZES:
                write_inputs(side.directory / str(size), arguments.seed, size)
            sides.append(side)
        print_table(sides, arguments.only)


if __name__ == "__main__":
    main()
