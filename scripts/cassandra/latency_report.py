"""Compares the recorded runs with injected delays with their predictions, and with today's program."""

import json
import math
from collections.abc import Iterable
from dataclasses import dataclass
from statistics import mean, median

import delays
import latencies
import plan
import simulator
from histories import History, Measures, of_clients
from simulator import Json
from tools import DATA

TOLERANCE, SEEDS = 0.15, 3
# More seeds than these are shown as their median and range.
FEW_SEEDS = 5
# A series on a healthy cluster counts if it has a P99, and if injected delays rather than the machine decide it.
LEAST_OPERATIONS, LEAST_MEDIAN_MS = 500, 10
LABELS = {f"p{rank}_ms": f"P{rank}" for rank in latencies.PERCENTILES}
LABELS |= {"failed_percent": "failed, %", "stale_percent": "stale, %", "late_percent": "failed or over 1 s, %"}


def wilson(percent: float, count: float) -> list[float]:
    """The 95 % interval of a share, in per cent."""
    share, pull = percent / 100, 1.96**2 / count
    half = math.sqrt(pull * share * (1 - share) + pull**2 / 4)
    return [100 * max(0, share + pull / 2 + sign * half) / (1 + pull) for sign in (-1, 1)]


def typical(simulated: list[float]) -> float:
    """The median where there are enough seeds for one, since a single unstable run can triple a mean."""
    return median(simulated) if len(simulated) > FEW_SEEDS else mean(simulated)


@dataclass
class Comparison:
    """One measure of one series, with a value for each real run and for each seed."""

    experiment: str
    series: str
    measure: str
    count: int
    real: list[float]
    predicted: list[float]
    today: list[float]
    tolerance: float
    interval: list[float]
    is_judged: bool = True

    def place(self) -> str:
        return f"{self.experiment} {self.series}_{self.measure}"

    def error(self, simulated: list[float]) -> float:
        if not any(self.real):
            return math.inf if any(simulated) else 0
        return typical(simulated) / mean(self.real) - 1

    def accepts(self, simulated: list[float]) -> bool:
        is_inside = bool(self.interval) and self.interval[0] <= typical(simulated) <= self.interval[1]
        return is_inside or abs(self.error(simulated)) <= self.tolerance

    def number(self, value: float) -> str:
        digits = 0 if value >= 100 or value == 0 else 2 if value < 10 and self.measure.endswith("_percent") else 1
        return f"{value:,.{digits}f}"

    def extent(self, values: list[float]) -> str:
        return " to ".join(dict.fromkeys(map(self.number, [min(values), max(values)]))) if values else ""

    def series_name(self) -> str:
        window, _, rest = self.series.rpartition("/")
        group, _, kind = rest.rpartition("_")
        return f"`{group}` {kind}" + (f", {window}" if window else "")


def storage_overhead_us(access: str) -> int:
    """What a real worker takes beyond its sleep of 25 ms, by the growth of the queue in `storage-floor`.

    Between the P50 and the P90 of a burst lie 200 operations, which arrive in 2 s. Each worker serves 100 of them.
    """
    real = json.loads((DATA / "measured" / "storage-floor.jsonl").read_text().splitlines()[0])["real"]
    bursts = [name.removesuffix("_p50_ms") for name in real if name.startswith(access) and name.endswith("_p50_ms")]
    growth_ms = median(real[f"{burst}_p90_ms"] - real[f"{burst}_p50_ms"] for burst in bursts)
    return round(1000 * ((2000 + growth_ms) / 100 - 25))


class TimedExperiment:
    def __init__(self, name: str, rules: Json) -> None:
        self.name, self.rules = name, rules
        self.scenario = plan.with_tokens(simulator.expand(str(DATA / "scenarios" / f"{name}.json")))
        # Only today's runs get a calibration, which was chosen after the measurement.
        self.scenario["network"] |= rules.get("calibration", {})
        for access in delays.injected(self.scenario).keys() & {"read", "write"}:
            self.scenario["cluster"]["storage"][access]["shifted"]["by"] = f"{storage_overhead_us(access)}us"
        self.scenario = delays.as_simulated(self.scenario)
        self.runs = [json.loads(line) for line in (DATA / "measured" / f"{name}.jsonl").read_text().splitlines()]
        self.predicted: list[Measures] = json.loads((DATA / "predicted" / f"{name}.json").read_text())["predicted"]
        runs = [simulator.operations_of(self.scenario, 1)]
        if seeds := range(2, rules.get("seeds", SEEDS) + 1):
            with simulator.replaying(self.scenario) as replay:
                runs += [simulator.operations_of(replay, seed) for seed in seeds]
        self.operations = runs[0]
        histories = [History(operations, []) for operations in runs]
        self.today = [of_clients(history, []) | latencies.measures(history, self.scenario) for history in histories]

    def compare(self, series: str, measure: str) -> Comparison:
        name, count = f"{series}_{measure}", self.runs[0]["real"][f"{series}_count"]
        # Some records leave out the ages at which no read was stale.
        real = [run["real"].get(name, 0) if "stale_from" in name else run["real"][name] for run in self.runs]
        predicted, today = ([run.get(name, 0) for run in side] for side in (self.predicted, self.today))
        interval = []
        is_judged = not self.do_failures_reach(series, measure)
        if measure == "stale_percent" and any(real):
            interval = wilson(mean(real), count * len(real))
        elif measure.endswith("_ms") and (self.rules.get("stationary") or not is_judged and "/" not in series):
            interval = [mean(run["intervals"][name][end] for run in self.runs) for end in (0, 1)]
        tolerance = self.rules.get("tolerance", TOLERANCE)
        return Comparison(self.name, series, measure, count, real, predicted, today, tolerance, interval, is_judged)

    def do_failures_reach(self, series: str, measure: str) -> bool:
        """Whether the measure is a percentile that would be a failure if these ranked last, on either side."""
        if not measure.endswith("_ms"):
            return False
        name = f"{series}_failed_percent"
        # Some records lack this share, and then the simulated one decides.
        real = mean(run["real"].get(name, 0) for run in self.runs)
        today = typical([run.get(name, 0) for run in self.today])
        rank = float(measure.removeprefix("p").removesuffix("_ms"))
        return bool(max(real, today) >= 100 - rank)

    def late_share(self, group: str) -> Comparison:
        """The records count slow operations only by group, and with those of the warm-up."""
        first_fault = min((step["begin"] for step in plan.steps(self.scenario)), default=0)
        since = min(first_fault, simulator.amount(self.scenario.get("warmup", "0s"), "warmup"))
        count = sum(op.group == group and op.begin >= since for op in self.operations)
        real, predicted, today = (
            [100 * (run[f"{group}_failed"] + run[f"{group}_slow"]) / count for run in side]
            for side in ([run["real"] for run in self.runs], self.predicted, self.today)
        )
        tolerance = self.rules.get("tolerance", TOLERANCE)
        return Comparison(self.name, f"{group}_ops", "late_percent", count, real, predicted, today, tolerance, [])

    def series(self) -> list[str]:
        return [name.removesuffix("_count") for name in self.runs[0]["real"] if name.endswith("_count")]

    def percentiles(self, measure: str) -> list[Comparison]:
        medians = [self.compare(series, "p50_ms") for series in self.series()]
        counted = [row for row in medians if row.count >= LEAST_OPERATIONS and mean(row.real) >= LEAST_MEDIAN_MS]
        return [self.compare(row.series, measure) for row in counted]

    def stale(self) -> list[Comparison]:
        rows = [self.compare(series, "stale_percent") for series in self.series() if series.endswith("_get")]
        for row in rows:
            # No stale read among thousands is compatible with a predicted rare one, but not with a new kind of them.
            if any(row.predicted) and not any(row.real):
                row.interval = wilson(0, row.count * len(row.real))
        return [row for row in rows if any(row.real + row.predicted + row.today)]

    def listed(self) -> list[Comparison]:
        rows = [self.compare(series, measure) for series in self.rules["series"] for measure in self.rules["measures"]]
        groups = {row.series.rpartition("/")[2].rpartition("_")[0] for row in rows if not row.is_judged}
        return rows + [self.late_share(group) for group in sorted(groups)]


def table(head: list[str], words: int, rows: Iterable[list[str]]) -> str:
    """The first `words` columns are text, and the rest numbers. A first cell that repeats is left empty."""
    lines, above = [head, ["---"] * words + ["--:"] * (len(head) - words)], ""
    for first, *rest in rows:
        lines.append(["" if first == above else first, *rest])
        above = first
    return "\n".join(f"| {' | '.join(cells)} |" for cells in lines)


class LatencyReport:
    def __init__(self, every: int = 1) -> None:
        """With `every`, it simulates only one in so many experiments."""
        self.index = json.loads((DATA / "latency.json").read_text())
        skipped = set[str]()
        for part in ("healthy", "stressed"):
            chosen = dict(list(self.index[part].items())[::every])
            skipped |= self.index[part].keys() - chosen.keys()
            self.index[part] = chosen
        healthy = [TimedExperiment(*entry) for entry in self.index["healthy"].items()]
        # A prediction is committed before its run.
        self.pending = [name for name in self.index["stressed"] if not (DATA / "measured" / f"{name}.jsonl").exists()]
        stressed = [TimedExperiment(*entry) for entry in self.index["stressed"].items() if entry[0] not in self.pending]
        self.experiments = {experiment.name: experiment for experiment in healthy + stressed}
        self.healthy = {
            measure: [row for experiment in healthy for row in experiment.percentiles(measure)]
            for measure in ("p50_ms", "p99_ms", "p99.9_ms")
        }
        self.stale = [row for experiment in healthy for row in experiment.stale()]
        self.listed = [row for experiment in stressed for row in experiment.listed()]
        self.stressed = [row for row in self.listed if row.is_judged]
        # The P99.9 of a short run rests on a few operations, so it is summarized but not tested.
        self.rows = self.healthy["p50_ms"] + self.healthy["p99_ms"] + self.stale + self.stressed
        self.missed = {row.place(): row for row in self.rows if not row.accepts(row.today)}
        self.causes = {place: n for n, gap in enumerate(self.index["gaps"], 1) for place in gap["rows"]}
        self.causes = {place: n for place, n in self.causes.items() if place.split()[0] not in skipped}

    def faults(self) -> list[str]:
        """Gaps that have no named cause, and named gaps that are none."""
        found = [
            f"{place}: real {row.extent(row.real)}, simulated {row.extent(row.today)}, and latency.json lists no gap"
            for place, row in self.missed.items()
            if place not in self.causes
        ]
        return found + [f"{place} is listed as a gap, but is none" for place in self.causes if place not in self.missed]

    def title(self, row: Comparison) -> str:
        about = self.experiments[row.experiment].scenario["about"]
        return f"[`{row.experiment}`](../../tests/data/cassandra/scenarios/{row.experiment}.json): {about}"

    def cells(self, row: Comparison) -> list[str]:
        """Real, predicted and today. The mean of seeds that differ by more than half would hide two regimes."""

        def simulated(values: list[float]) -> str:
            shown = values if max(values) > 1.5 * min(values) and row.measure != "stale_percent" else [mean(values)]
            text = "; ".join(map(row.number, shown))
            if len(values) > FEW_SEEDS and any(values):
                text = f"{row.number(typical(values))} ({row.extent(values)})"
            return text if row.accepts(values) or not row.is_judged else f"**{text}**"

        marks = f" ‡{self.causes[row.place()]}" if row.place() in self.causes else ""
        marks += " ●" if row.experiment in self.index["corrected"] else ""
        marks += " ◆" if "calibration" in self.experiments[row.experiment].rules else ""
        return ["; ".join(map(row.number, row.real)), simulated(row.predicted), simulated(row.today) + marks]

    def summary(self) -> str:
        parts = {f"healthy cluster, short runs: {LABELS[measure]}": rows for measure, rows in self.healthy.items()}
        parts["healthy cluster: share of stale reads"] = self.stale
        for row in self.stressed:
            parts.setdefault(self.title(row), []).append(row)
        lines = []
        for name, rows in parts.items():
            error = median(abs(row.error(row.predicted)) for row in rows if any(row.real))
            predicted = sum(row.accepts(row.predicted) for row in rows)
            today = sum(row.accepts(row.today) for row in rows)
            mark = " ●" if any(row.experiment in self.index["corrected"] for row in rows) else ""
            lines.append([name, str(len(rows)), str(predicted), f"{100 * error:,.0f} %", f"{today}{mark}"])
        return table(["", "measures", "agreed as predicted", "median error of the prediction", "agree today"], 1, lines)

    def healthy_table(self) -> str:
        head = ["experiment", "series", "operations", "P50 real", "predicted", "today"]
        lines = [
            [self.title(p50), p50.series_name(), f"{p50.count:,}", *self.cells(p50), *self.cells(p99)]
            for p50, p99 in zip(self.healthy["p50_ms"], self.healthy["p99_ms"], strict=True)
        ]
        return table([*head, "P99 real", "predicted", "today"], 2, lines)

    def long_table(self, rows: list[Comparison]) -> str:
        lines = []
        for row in rows:
            real, *simulated = self.cells(row)
            label = f"{row.series_name()}: {LABELS[row.measure]}" + ("" if row.is_judged else " ○")
            lines.append([self.title(row), label, f"{row.count:,}", real, row.extent(row.interval), *simulated])
        return table(["experiment", "measure", "operations", "real", "95 % interval", "predicted", "today"], 2, lines)

    def gaps(self) -> str:
        lines = []
        for number, gap in enumerate(self.index["gaps"], 1):
            lines.append(f"{number}. {gap['cause']}")
            for row in (self.missed[place] for place in gap["rows"] if place in self.missed):
                size = f" ({100 * row.error(row.today):+,.0f} %)" if any(row.real) else ""
                values = f"real {row.number(mean(row.real))}, simulated {row.number(typical(row.today))}{size}"
                lines.append(f"   - `{row.experiment}`, {row.series_name()}, {LABELS[row.measure]}: {values}")
        return "\n".join(lines)

    def sections(self) -> dict[str, str]:
        pending = ", ".join(f"`{name}`" for name in self.pending)
        return {
            "latency_summary": self.summary() + (f"\n\nPredicted, but not measured: {pending}." if pending else ""),
            "healthy": self.healthy_table(),
            "stale": self.long_table(self.stale),
            "stressed": self.long_table(self.listed),
            "gaps": self.gaps(),
            **{f"{access}_overhead": str(storage_overhead_us(access)) for access in ("read", "write")},
        }
