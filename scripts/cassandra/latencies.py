"""Reduces a history, real or simulated, to percentiles of latency and shares of stale reads."""

import bisect
import itertools
import random
from collections import defaultdict
from math import inf

from histories import History, Measures, Operation
from simulator import Json, amount

PERCENTILES = (50, 90, 99, 99.9)
AGES_MS = (0, 5, 10, 20, 40, 80, 160)
BLOCK_S, RESAMPLES = 5, 400


def series(history: History, scenario: Json) -> dict[str, list[Operation]]:
    """The operations after the warmup as GROUP_KIND, and those of a named window as WINDOW/GROUP_KIND."""
    windows = {"": (amount(scenario.get("warmup", "0s"), "warmup"), inf)}
    for name, window in scenario.get("windows", {}).items():
        windows[f"{name}/"] = amount(window["from"], "windows"), amount(window["to"], "windows")
    found = defaultdict(list)
    for prefix, (since, until) in windows.items():
        for op in history.operations:
            if since <= op.begin < until:
                found[f"{prefix}{op.group}_{op.kind}"].append(op)
    return dict(sorted(found.items()))


def successes_ms(operations: list[Operation]) -> list[float]:
    return sorted(1000 * (op.end - op.begin) for op in operations if op.outcome == "ok")


def percentile(ascending: list[float], rank: float) -> float:
    return round(ascending[int(rank / 100 * len(ascending))], 1)


def percent(flags: list[bool]) -> float:
    return round(100 * sum(flags) / len(flags), 2)


def by_age(history: History, reads: list[Operation]) -> dict[int, list[Operation]]:
    """A read's age is the time since the newest write of its key was acknowledged."""
    newest: dict[str, list[Operation]] = defaultdict(list)
    for op in sorted((op for op in history.operations if op.kind == "put"), key=lambda op: op.end):
        if op.outcome == "ok" and (not newest[op.key] or op.version > newest[op.key][-1].version):
            newest[op.key].append(op)
    found = defaultdict(list)
    for read in reads:
        if before := bisect.bisect_left(newest[read.key], read.begin, key=lambda write: write.end):
            age_ms = 1000 * (read.begin - newest[read.key][before - 1].end)
            found[AGES_MS[bisect.bisect(AGES_MS, age_ms) - 1]].append(read)
    return found


def measures(history: History, scenario: Json) -> Measures:
    """README.md says what each name means."""
    stale = set(history.stale_reads())
    found: Measures = {}
    for name, operations in series(history, scenario).items():
        values = successes_ms(operations)
        found[f"{name}_count"] = len(operations)
        found[f"{name}_failed_percent"] = percent([op.outcome != "ok" for op in operations])
        found |= {f"{name}_p{rank}_ms": percentile(values, rank) for rank in PERCENTILES if values}
        if reads := [op for op in operations if op.kind == "get" and op.outcome == "ok"]:
            found[f"{name}_stale_percent"] = percent([op in stale for op in reads])
            if found[f"{name}_stale_percent"]:
                for age, aged in sorted(by_age(history, reads).items()):
                    found[f"{name}_stale_from_{age:03}ms"] = percent([op in stale for op in aged])
    return found


def intervals(history: History, scenario: Json) -> dict[str, list[float]]:
    """95 % intervals of the percentiles. The bootstrap draws blocks of time, since slow operations come in bursts."""
    draw, found = random.Random(1), {}
    for name, operations in series(history, scenario).items():
        grouped = itertools.groupby(operations, lambda op: op.begin // BLOCK_S)
        blocks = [values for _, block in grouped if (values := successes_ms(list(block)))]
        if "/" in name or len(blocks) < 2:
            continue
        samples = (sorted(itertools.chain(*draw.choices(blocks, k=len(blocks)))) for _ in range(RESAMPLES))
        estimates = [{rank: percentile(sample, rank) for rank in PERCENTILES} for sample in samples]
        for rank in PERCENTILES:
            ascending = sorted(estimate[rank] for estimate in estimates)
            found[f"{name}_p{rank}_ms"] = [percentile(ascending, 2.5), percentile(ascending, 97.5)]
    return found
