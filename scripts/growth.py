#!/usr/bin/env python3
"""Searches for cliffs: draws ordinary scenarios with at most one long fault, and multiplies one of their sizes by ten.

Exits with 1 if that multiplies the CPU time of any by more than 15. Their large scenarios are kept, ready to profile.
"""

import argparse
import json
import os
import random
import resource
import signal
import subprocess
import sys
import tempfile
from dataclasses import dataclass
from pathlib import Path
from typing import Any

Json = dict[str, Any]

MOST = 15
RATE = 500
STORES = ["cassandra-4.1", "scylladb-6", "riak-3"]
VERSIONINGS = ["dotted", "vector_clock", "last_write_wins"]
KEYS: dict[str, Json] = {
    "hot": {"uniform": {"count": 3}},
    "zipf": {"zipf": {"count": 1000}},
    "many": {"uniform": {"count": 100_000}},
}
DATA: dict[str, str | Json] = {
    "blobs": "blob",
    "first blobs": {"blob": {"merge": "first"}},
    "sets": "set",
    "or-sets": {"set": {"merge": "or_set"}},
    "newest sets": {"set": {"merge": "newest"}},
    "counters": "counter",
    "newest counters": {"counter": {"merge": "newest"}},
}
MIXES: dict[str, Json] = {
    "gets": {"get": 1},
    "only puts": {"put": 1},
    "only updates": {"update": 1},
    "puts": {"get": 1, "put": 1},
    "updates": {"get": 1, "update": 1},
    "deletes": {"get": 2, "put": 2, "delete": 1},
    "removes": {"get": 2, "update": 1, "remove": 1},
}
CONTEXTS = ["last_seen", "last_seen", "last_read", "none"]
FAULTS = ["none", "none", "none", "crash", "pause", "split", "link", "skew", "join", "overload"]


@dataclass(frozen=True)
class Size:
    seconds: int = 20
    nodes: int = 5
    sessions: int = 10


TENFOLD = {"length": Size(seconds=200), "nodes": Size(nodes=50), "sessions": Size(sessions=100)}


def script(fault: str, size: Size) -> list[Json]:
    """A fault lasts from 10 % to 70 % of the run."""
    nodes = [f"n{number + 1}" for number in range(size.nodes)]
    minority = 2 * size.nodes // 5
    when = {"at": f"{size.seconds // 10}s", "for": f"{size.seconds * 6 // 10}s"}
    steps: dict[str, Json] = {
        "crash": {**when, "crash": {"nodes": "n1"}},
        "pause": {**when, "pause": {"nodes": "n2"}},
        "split": {**when, "cut": {"between": [nodes[:minority], nodes[minority:]]}},
        "link": {**when, "cut": {"between": ["n1", "n2"]}},
        "skew": {**when, "skew": {"nodes": "n1", "by": "5s"}},
        "join": {"at": when["at"], "join": {"node": f"n{size.nodes + 1}"}},
        "overload": {**when, "slow": {"nodes": "all", "storage": 5}},
    }
    return [steps[fault]] if fault in steps else []


def group(random_draws: random.Random, data: str, sessions: int, rate: int) -> tuple[Json, str]:
    """A group of clients without its name and keys, and words for it."""
    choose = random_draws.choice
    mix = choose([name for name in MIXES if name != "removes" or "blobs" not in data])
    context, loop = choose(CONTEXTS), choose(["open", "open", "closed"])
    # Closed sessions think for so long that they bring about the same load.
    arrival = {"rate": f"{rate}/s"} if loop == "open" else {"think": f"{1000 * sessions // rate}ms"}
    fields = {"count": sessions, "arrival": {loop: arrival}, "mix": MIXES[mix], "context": context, "data": DATA[data]}
    return fields, f"{mix} ({context}, {loop})"


def scenario(draw: int, size: Size) -> Json:
    random_draws = random.Random(draw)
    choose = random_draws.choice
    store, keys, data, fault = (choose(list(of)) for of in (STORES + VERSIONINGS, KEYS, DATA, FAULTS))
    level, count = choose([1, 2]), choose([1, 2, 2, 3])
    groups = [group(random_draws, data, size.sessions // count, RATE // count) for _ in range(count)]
    shared = {"keys": KEYS[keys], "key_prefix": "k"}
    work = " + ".join(words for _, words in groups)
    cluster: Json = {"nodes": size.nodes, "replication": {"r": level, "w": level}}
    if store in VERSIONINGS:
        cluster["versioning"] = store
    if fault == "join":
        cluster["spares"] = 1
    if fault == "overload":
        cluster["storage"] = {"read": "1ms", "write": "1ms", "workers": 1}
    return {
        "version": 1,
        "about": f"{store}, {keys} keys, {data}, {work}, R = W = {level}, {fault}",
        **({"store": store} if store in STORES else {}),
        "duration": f"{size.seconds}s",
        "cluster": cluster,
        "clients": [{"name": f"g{number}"} | shared | fields for number, (fields, _) in enumerate(groups)],
        "script": script(fault, size),
    }


def cost(program: str, drawn: Json, limit: int) -> float:
    """CPU-seconds, or infinity beyond the limit."""
    with tempfile.TemporaryDirectory() as folder:
        file = Path(folder, "drawn.json")
        file.write_text(json.dumps(drawn))
        run = subprocess.Popen([program, "run", file, "--quiet", "--out", Path(folder, "out")])
        resource.prlimit(run.pid, resource.RLIMIT_CPU, (limit, limit))
        _, status, used = os.wait4(run.pid, 0)
    if os.waitstatus_to_exitcode(status) == -signal.SIGKILL:
        return float("inf")
    if status != 0:
        sys.exit(f"this scenario has failed: {json.dumps(drawn)}")
    return used.ru_utime + used.ru_stime


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", help="a release build")
    parser.add_argument("first", type=int, help="the number of the first draw")
    parser.add_argument("last", type=int, help="the number of the last draw")
    parser.add_argument("--grow", choices=TENFOLD, default="length")
    parser.add_argument("--limit", type=int, default=15, help="the CPU-seconds after which a run is stopped")
    parser.add_argument("--out", type=Path, default=Path("target/growth"), help="the folder for the slow scenarios")
    asked = parser.parse_args()
    draws, slow = range(asked.first, asked.last + 1), []
    for draw in draws:
        drawn = scenario(draw, TENFOLD[asked.grow])
        small, large = (cost(asked.program, one, asked.limit) for one in (scenario(draw, Size()), drawn))
        if large > min(MOST * small, asked.limit):
            slow.append(draw)
            asked.out.mkdir(parents=True, exist_ok=True)
            (asked.out / f"{asked.grow}-{draw}.json").write_text(json.dumps(drawn))
        print(f"{draw:4} {small:5.2f} s {large:5.2f} s {large / small:4.0f} times  {drawn['about']}", flush=True)
    print(f"{len(slow)} of {len(draws)} grow too fast", *slow)
    sys.exit(bool(slow))


if __name__ == "__main__":
    main()
