"""The history of a run, real or simulated, and the measures that both are reduced to."""

import bisect
import itertools
from collections import Counter, defaultdict
from dataclasses import dataclass
from math import inf
from typing import NamedTuple

Measures = dict[str, float]


class Operation(NamedTuple):
    """Times are seconds of the run. A version is the time at which its write was sent, and 0 for an initial value."""

    begin: float
    end: float
    group: str
    kind: str
    key: str
    size: int
    outcome: str
    version: float
    coordinator: str


class Event(NamedTuple):
    """What a node did, by the names of `dynamo-sim trace`. An amount counts hints or bytes."""

    at: float
    what: str
    node: str = ""
    peer: str = ""
    amount: int = 1


@dataclass
class History:
    operations: list[Operation]
    events: list[Event]

    def times(self, what: str) -> list[float]:
        return sorted(event.at for event in self.events if event.what == what)

    def total(self, what: str) -> int:
        return sum(event.amount for event in self.events if event.what == what)

    def fault(self) -> tuple[float, float]:
        """When the first fault begins and the last one ends; infinity if that never happens."""
        return min(self.times("fault_begins"), default=inf), max(self.times("fault_ends"), default=inf)

    def stale_reads(self) -> list[Operation]:
        """The reads that return less than a write that was acknowledged before they were sent."""
        done = sorted((op for op in self.operations if op.outcome == "ok"), key=lambda op: op.end)
        writes = defaultdict(list)
        for op in done:
            if op.kind == "put":
                writes[op.key].append(op)
        newest = {key: list(itertools.accumulate((op.version for op in ops), max)) for key, ops in writes.items()}

        def is_stale(read: Operation) -> bool:
            before = bisect.bisect_left(writes[read.key], read.begin, key=lambda op: op.end)
            return before > 0 and read.version < newest[read.key][before - 1]

        return [op for op in done if op.kind == "get" and is_stale(op)]


def measures(history: History, victims: list[str]) -> Measures:
    """README.md says what each name means."""
    found = {**of_nodes(history, victims), **of_clients(history, victims)}
    return {name: round(value, 1) for name, value in found.items() if abs(value) != inf}


def of_nodes(history: History, victims: list[str]) -> Measures:
    begin, end = history.fault()
    command = min(history.times("change_begins"), default=inf)
    found: Measures = {}

    def span(name: str, times: list[float], zero: float) -> None:
        if times:
            found[f"{name}_first_s"], found[f"{name}_last_s"] = min(times) - zero, max(times) - zero

    def verdicts(what: str, since: float) -> list[float]:
        first: dict[tuple[str, str], float] = {}
        for event in sorted(history.events):
            # A node that joins learns who is down when it first gossips, which says nothing about the detector.
            if event.at >= command:
                break
            if event.what == what and event.peer in victims and event.node not in victims and event.at >= since:
                first.setdefault((event.node, event.peer), event.at)
        return list(first.values())

    span("down", verdicts("suspected", begin), begin)
    if later_faults := history.times("fault_begins")[1:]:
        span("down_later", verdicts("suspected", later_faults[-1]), later_faults[-1])
    span("up", verdicts("trusted", end - 2), end)
    found["hints"], found["hints_delivered"] = history.total("hint_stored"), history.total("hint_delivered")
    span("replay", [at for at in history.times("hint_delivered") if at > end - 2], end)
    if deliveries := [event for event in history.events if event.what == "hint_delivered" and event.at > end - 2]:
        found["replay_bulk_s"] = bulk_seconds(deliveries)
    if arrivals := history.times("range_arrived"):
        found["stream_wait_s"], found["stream_s"] = arrivals[0] - command, arrivals[-1] - arrivals[0]
        found["stream_MB"] = history.total("range_arrived") / 1e6
    return found


def bulk_seconds(deliveries: list[Event]) -> float:
    """The longest time that a holder spent delivering hints. Pauses over 2 s are waits for a scan, and do not count."""
    by_holder: dict[str, list[float]] = {}
    for event in deliveries:
        by_holder.setdefault(event.node, []).append(event.at)
    gaps = ([later - earlier for earlier, later in itertools.pairwise(sorted(times))] for times in by_holder.values())
    return max(sum(gap for gap in of_holder if gap <= 2) for of_holder in gaps)


def of_clients(history: History, victims: list[str]) -> Measures:
    begin, end = history.fault()
    found: Measures = {}
    stale = history.stale_reads()
    for group in sorted({op.group for op in history.operations}):
        mine = [op for op in history.operations if op.group == group]
        failed = [op for op in mine if op.outcome != "ok"]
        found[f"{group}_failed"] = len(failed)
        for outcome, count in Counter(op.outcome for op in failed).items():
            found[f"{group}_{outcome}"] = count
        if failed:
            found[f"{group}_failing_s"] = max(op.begin for op in failed) - begin
        found[f"{group}_slow"] = sum(op.outcome == "ok" and op.end - op.begin > 1 for op in mine)
        if during := [op.outcome != "ok" for op in mine if begin <= op.begin < end]:
            found[f"{group}_failed_percent"] = 100 * sum(during) / len(during)
        found[f"{group}_stale"] = sum(op.group == group for op in stale)
        found[f"{group}_stale_after"] = sum(op.group == group and op.begin >= end for op in stale)
    served = [op.begin for op in history.operations if op.coordinator in victims and op.outcome == "ok"]
    if after := [at for at in served if at >= end]:
        found["clients_back_s"] = min(after) - end
    return found


def per_second(history: History) -> dict[str, list[int]]:
    """Failed operations and stale reads by the second in which they were sent, and hints that wait at its end."""
    seconds = range(int(max(op.begin for op in history.operations)) + 1)
    failed = Counter(int(op.begin) for op in history.operations if op.outcome != "ok")
    stale = Counter(int(op.begin) for op in history.stale_reads())
    hints: Counter[int] = Counter()
    for event in history.events:
        hints[int(event.at)] += event.amount * {"hint_stored": 1, "hint_delivered": -1}.get(event.what, 0)
    return {
        "failed": [failed[second] for second in seconds],
        "stale": [stale[second] for second in seconds],
        "hints": list(itertools.accumulate(hints[second] for second in seconds)),
    }
