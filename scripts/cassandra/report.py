#!/usr/bin/env python3
"""Writes results/reference/cassandra.md and its figure from the recorded runs and the simulator. Needs no Cassandra."""

import argparse
import json
import sys
from dataclasses import dataclass
from statistics import mean
from string import Template

import figure
import plan
import simulator
from histories import History, Measures, measures, per_second
from simulator import Json
from tools import HERE, ROOT, Failure

DATA = ROOT / "tests" / "cassandra"
# Every experiment shows these, if it has them. A measure of clients has the name of its group in front.
OF_CLIENTS = {"failed": "failed", "slow": "succeeded after over 1 s", "stale": "stale reads"}
OF_NODES = {
    "down_last_s": "marked down by all, s",
    "hints": "hints",
    "hints_delivered": "hints delivered",
    "replay_last_s": "last hint, s",
    "stream_wait_s": "wait before streaming, s",
    "stream_s": "streaming, s",
    "stream_MB": "streamed, MB",
}


@dataclass
class Row:
    experiment: str
    measure: str
    label: str
    real: list[float]
    predicted: list[float]
    simulated: list[float]

    def agrees(self) -> bool:
        if self.measure.endswith("_stale"):
            pairs = zip(self.real, self.simulated, strict=True)
            return all(abs(one - other) <= 10 or max(one, other) <= 2 * min(one, other) for one, other in pairs)
        real, simulated = mean(self.real), mean(self.simulated)
        slack = max(0.25 * real, 10 if self.measure.endswith(("_failed", "_slow")) else 0)
        return abs(simulated - real) <= slack or min(self.real) <= simulated <= max(self.real)


@dataclass
class Experiment:
    """The recorded runs of a scenario, and a simulated one beside each."""

    name: str
    scenario: Json
    runs: list[Json]
    histories: list[History]

    @staticmethod
    def read(name: str) -> "Experiment":
        scenario = plan.with_tokens(simulator.expand(str(DATA / "scenarios" / f"{name}.json")))
        runs = [json.loads(line) for line in (DATA / "measured" / f"{name}.jsonl").read_text().splitlines()]
        # How long a node takes to open its port for clients depends on the machine, so each run gives its own time.
        delays = [run["real"].get("cql_open_s") for run in runs]
        histories = {}
        for delay in dict.fromkeys(delays):
            if delay:
                scenario["cluster"]["membership"]["admits_clients_after"] = f"{delay}s"
            histories[delay] = simulator.simulate(scenario, seed=1)
        return Experiment(name, scenario, runs, [histories[delay] for delay in delays])

    def rows(self) -> list[Row]:
        real: list[Measures] = [run["real"] for run in self.runs]
        predicted: list[Measures] = self.runs[0]["predicted"]
        simulated = [measures(history, self.runs[0]["victims"]) for history in self.histories]
        groups = [group["name"] for group in self.scenario["clients"]]
        labels = {f"{group}_{name}": f"`{group}`: {label}" for name, label in OF_CLIENTS.items() for group in groups}
        if not any(name in real[0] for name in labels):
            labels = {f"{group}_failed_percent": f"`{group}`: failed during the fault, %" for group in groups}
        rows = []
        for name, label in (labels | OF_NODES).items():
            values = [[run.get(name, 0) for run in runs] for runs in (real, predicted, simulated)]
            # The runs of other drivers come from another generator, which recorded fewer measures.
            measured = any(name in run for run in real) or "per_second" in self.runs[0]
            repeats = name == "hints_delivered" and all(run.get(name) == run.get("hints") for run in real + simulated)
            if measured and not repeats and any(map(any, values)):
                rows.append(Row(self.name, name, label, *values))
        return rows


def number(value: float) -> str:
    return f"{value:,}" if isinstance(value, int) else f"{value:.1f}"


def extent(values: list[float]) -> str:
    return " to ".join(dict.fromkeys([number(min(values)), number(max(values))]))


class Page:
    def __init__(self) -> None:
        self.index = json.loads((DATA / "experiments.json").read_text())
        self.experiments = {name: Experiment.read(name) for name in self.index["known"] + self.index["predicted"]}
        self.rows = [row for experiment in self.experiments.values() for row in experiment.rows()]
        self.causes = {place: n for n, miss in enumerate(self.index["misses"], 1) for place in miss["rows"]}

    def is_corrected(self, row: Row) -> bool:
        return row.experiment in self.index["corrected"].get(row.measure, [])

    def agrees(self, row: Row) -> bool:
        if row.agrees() or row.measure != "replay_last_s":
            return row.agrees()
        # The last hint follows the phases of timers of 10 s, so the spread is that of all outages of one node.
        alike = [other for other in self.rows if other.measure == row.measure and self.is_corrected(other)]
        spread = [value for other in alike for value in other.real]
        return min(spread) <= mean(row.simulated) <= max(spread)

    def faults(self) -> list[str]:
        """Misses that have no named cause, and named misses that are none."""
        missed = {f"{row.experiment} {row.measure}": row for row in self.rows if not self.agrees(row)}
        found = [
            f"{place}: real {extent(row.real)}, simulated {extent(row.simulated)}, and no miss of that name is listed"
            for place, row in missed.items()
            if place not in self.causes
        ]
        return found + [f"{place} is listed as a miss, but is none" for place in self.causes if place not in missed]

    def table(self, names: list[str]) -> str:
        lines = ["| experiment | measure | real | predicted | simulated |", "|---|---|--:|--:|--:|"]
        for experiment in map(self.experiments.__getitem__, names):
            versions = ", ".join(dict.fromkeys(run["cassandra"] for run in experiment.runs))
            link = f"[{experiment.scenario['about']}](../../tests/cassandra/scenarios/{experiment.name}.json)"
            title = f"{link}. Cassandra {versions}, {experiment.runs[0]['driver']}"
            for row in (row for row in self.rows if row.experiment == experiment.name):
                simulated = extent(row.simulated)
                if not self.agrees(row):
                    simulated = f"**{simulated}** †{self.causes.get(f'{row.experiment} {row.measure}', '')}"
                label = row.label + " ●" * self.is_corrected(row)
                cells = [title, label, "; ".join(map(number, row.real)), extent(row.predicted), simulated]
                lines.append(f"| {' | '.join(cells)} |")
                title = ""
        return "\n".join(lines)

    def text(self) -> str:
        counts = {}
        for part in ("known", "predicted"):
            rows = [row for row in self.rows if row.experiment in self.index[part]]
            counts[f"{part}_agree"] = f"{sum(map(self.agrees, rows))} of {len(rows)}"
            counts[f"{part}_count"] = str(len(self.index[part]))
        return Template((HERE / "page.md").read_text()).substitute(
            counts,
            known=self.table(self.index["known"]),
            predicted=self.table(self.index["predicted"]),
            misses="\n".join(f"{n}. {miss['cause']}" for n, miss in enumerate(self.index["misses"], 1)),
        )

    def figure(self) -> str:
        experiment = self.experiments[self.index["figure"]]
        courses = {"real": experiment.runs[0]["per_second"], "simulated": per_second(experiment.histories[0])}
        return figure.draw(experiment.scenario["about"], experiment.histories[0].fault(), courses)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--check", action="store_true", help="write nothing, and fail if a file would differ")
    check = parser.parse_args().check
    page = Page()
    faults = page.faults()
    for name, content in {"cassandra.md": page.text(), "cassandra.svg": page.figure()}.items():
        path = ROOT / "results" / "reference" / name
        if not check:
            path.write_text(content, encoding="utf-8")
        elif path.read_text(encoding="utf-8") != content:
            faults.append(f"{path} would differ; run this script without --check")
    if faults:
        raise Failure("\n".join(faults))
    print(f"{sum(map(page.agrees, page.rows))} measures agree, and {len(page.causes)} are known misses")


if __name__ == "__main__":
    try:
        main()
    except Failure as failure:
        sys.exit(str(failure))
