"""Results of runs."""

from __future__ import annotations

import json
import tempfile
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from csv import reader, writer
from functools import cached_property, partial
from html import escape
from io import StringIO
from pathlib import Path
from typing import Any, NamedTuple

from . import _native
from ._answer import Answer
from ._errors import ExpectationError, OutputError
from ._figures import Figure as Figure
from ._figures import Figures, Where, pairs
from ._files import MANIFEST, Files, written
from ._policies import Code
from ._screen import plain
from ._table import GUARD, Table, column_types, is_integer, is_number, numeric_columns

_Choice = str | tuple[list[str], str | None, str | None, bool, str | None, list[tuple[str, str]], bool]


class Result:
    """Judged results. `files` are those that the command line writes, by name."""

    # The policies with which this process made the runs, and with which it repeats them.
    _policies: Code | None = None

    def __init__(self, manifest: bytes, status: str, digests: list[str], files: Mapping[str, bytes]) -> None:
        self._manifest = manifest
        self.status = status
        self.digests = digests
        self.files = files

    def __str__(self) -> str:
        """The screen of the command line."""
        with self._saved() as directory:
            return plain(_native.screen(directory))

    def __getstate__(self) -> dict[str, Any]:
        """A copy makes its own figures and tables from the files."""
        return {name: value for name, value in vars(self).items() if not isinstance(value, Figures | Table)}

    @property
    def notices(self) -> list[str]:
        """Notices: what to know about the scenario before trusting the numbers."""
        return self.summary["notices"]

    @property
    def assumed_delays(self) -> list[str]:
        """The paths of the delays that the scenario assumes, on which all latencies rest."""
        parts = self.summary.get("settings", [self.summary])
        return list(dict.fromkeys(path for part in parts for path in part.get("assumed_delays", ())))

    @cached_property
    def summary(self) -> dict[str, Any]:
        """`summary.json`."""
        return json.loads(self.files["summary.json"])

    @property
    def expectations(self) -> list[dict[str, Any]]:
        """Each expectation of the scenario: its text, the value, and whether it passed (`held`; None if inconclusive)."""
        return self.summary["expect"]

    @property
    def ok(self) -> bool:
        """Whether no expectation and no step was violated, and no run failed."""
        return self.status not in ("broken", "failed")

    def raise_for_expectations(self) -> None:
        """Raises `ExpectationError` unless `ok`."""
        if not self.ok:
            broken = [expected["text"] for expected in self.expectations if expected["held"] is False]
            raise ExpectationError("; ".join(broken) or f"the status of the runs is {self.status}")

    def save(self, directory: str | Path, *, force: bool = False) -> Path:
        """Writes the files and a manifest, as the command line does.

        Raises `OutputError` if the directory holds something else, unless `force` is set.
        """
        with self._saved() as own:
            _native.save(own, Path(directory), force)
        return Path(directory)

    @contextmanager
    def _saved(self) -> Iterator[Path]:
        """A directory with the files."""
        if isinstance(self.files, Files):
            yield self.files.verified()
        else:
            with written({**self.files, MANIFEST: self._manifest}) as directory:
                yield Path(directory)

    @property
    def _is_temporary(self) -> bool:
        return not isinstance(self.files, Files) or self.files.temporary is not None

    @cached_property
    def figures(self) -> dict[str, Figure]:
        """All figures by name: the drawings of `dynamo-sim plot`."""
        with self._saved() as directory:
            return self._figures(_native.drawings(str(directory), None, [], None, None, False))

    def _figures(self, drawings: list[_native.Drawing]) -> Figures:
        return Figures({drawing.name(): Figure._of(drawing) for drawing in drawings})

    def figure(
        self,
        name: str | None = None,
        *,
        y: str | Sequence[str] | None = None,
        x: str | None = None,
        by: str | None = None,
        where: Where | None = None,
        percentile: float | str | None = None,
        window: str | None = None,
        medians: bool = False,
        tail: bool = False,
        kind: str | None = None,
        baseline: Where | None = None,
        intervals: bool = True,
    ) -> Figure:
        """One figure by its name, or of `y`, which may be a list over time and for distributions, bars and tables.

        The options are those of `dynamo-sim plot`.
        """
        if name is not None and (y, x, by, tail, kind, baseline, intervals) == (None, None, None, False, None, None, True):
            return self._figure(name, where, percentile, window, medians)
        if name is None and (y is not None or kind == "table"):
            numbers = [y] if isinstance(y, str) else list(y or [])
            return self._figure((numbers, x, by, tail, kind, pairs(baseline), intervals), where, percentile, window, medians)
        raise ValueError("specify either a figure name, or `y` with its options")

    def _figure(self, choice: _Choice, where: Where | None, percentile: float | str | None, window: str | None, medians: bool) -> Figure:
        if where or percentile is not None or medians:
            raise ValueError("`medians`, `where` and `percentile` apply only to figures of a sweep")
        with self._saved() as directory:
            return Figure._of(_Request(self.files, directory, choice, window=window).draw())

    def values(self, name: str) -> Table:
        """A number in each run, such as `ops.success in cut of region:ap`. Raises `ValueError` if it is not stored."""
        settings = [one["values"] for one in self.summary.get("settings", ())] or [self.summary["setting"]]
        text = StringIO()
        with self._saved() as directory:
            rows = [[at, *settings[at].values(), seed, value] for at, seed, value in _native.values(directory, name)]
        writer(text).writerows([["setting", *settings[0], "seed", "value"], *rows])
        return self._tidy(text.getvalue().encode())

    @cached_property
    def table(self) -> Table:
        """The terminal's table: a row for each setting, `phase`, `client` group and `measure`, with its interval.

        A percentile such as `get.latency.p99_ms` is infinite if it falls among the failed operations.
        """
        with self._saved() as directory:
            return self._tidy(_native.table(directory), ["phase", "measure"], ["approximate", "operations"])

    @cached_property
    def slices(self) -> Table:
        """All stored numbers: a row for each run, window, group or region, and metric."""
        with self._saved() as directory:
            return self._tidy(_native.slices(directory))

    @cached_property
    def series(self) -> Table:
        """The scenario's `series`: a row for each run, series and bucket."""
        with self._saved() as directory:
            return self._tidy(_native.series(directory))

    def _tidy(self, table: bytes, own_texts: Sequence[str] = (), own_integers: Sequence[str] = ()) -> Table:
        texts = [*self._texts, *self.summary.get("setting", ()), "region", "node", "step"]
        texts += [*(f"{name}_axis" for name in texts), *own_texts]
        return Table(table, texts, [*self._integers, *own_integers], self.summary.get("axes", ()))

    def page(self) -> str:
        """The HTML page of `dynamo-sim report`."""
        with self._saved() as directory:
            return _native.html(str(directory))

    @property
    def _texts(self) -> list[str]:
        """The columns of axes whose values are texts."""
        axes = self.summary.get("axes", ())
        return [axis["name"] for axis in axes if not all(map(is_number, axis["values"]))]

    @property
    def _integers(self) -> list[str]:
        """The columns of axes whose values are integers."""
        return [axis["name"] for axis in self.summary.get("axes", ()) if all(map(is_integer, axis["values"]))]

    def _table(self, name: str) -> Table:
        return Table(self.files[name], self._texts, self._integers, self.summary.get("axes", ()))

    @cached_property
    def latency(self) -> Table:
        """Latency in milliseconds by operation, outcome and quantile."""
        return self._table("latency.csv")

    @cached_property
    def tail(self) -> Table | None:
        """Where operations spent their time: a row for each setting, window, operation, band and component.

        None unless the breakdown was recorded, as with `overrides={"show.metrics": ["tail"]}`.
        """
        if "tail" not in self.summary:
            return None
        labels = [*self._texts, *self.summary.get("setting", ())]
        texts = [*labels, *(f"{name}_axis" for name in labels), "component", "node"]
        integers = [*self._integers, "failed", "operations", "largest_in"]
        return Table(self.files["tail.csv"], texts, integers, self.summary.get("axes", ()))

    @cached_property
    def staleness(self) -> Table:
        """The share of fresh reads by the time since the last write was acknowledged, with intervals."""
        return self._table("staleness.csv")


class Run(Result):
    """A single run."""

    @property
    def digest(self) -> str:
        """Names the run: equal digests are equal runs, event by event."""
        return self.digests[0]

    @property
    def seed(self) -> int:
        return self.summary["seed"]

    @property
    def metrics(self) -> dict[str, float | None]:
        """Every metric of the whole run, with its unit in its name.

        Latencies include the time that failed operations took. In `table`, those rank as the slowest instead.
        """
        return self.summary["metrics"]

    @cached_property
    def timeline(self) -> Table:
        """Headline numbers by bucket of virtual time."""
        return self._table("timeline.csv")

    @cached_property
    def history(self) -> list[dict[str, Any]] | None:
        """The operations as clients saw them, if the run kept them."""
        lines = self.files.get("history.jsonl")
        return None if lines is None else [json.loads(line) for line in lines.splitlines()]

    def __repr__(self) -> str:
        return f"<Run of {self.summary['scenario']}, seed {self.seed}: {self.status}, digest {self.digest}>"

    def _repr_html_(self) -> str:
        shown = ["get.count", "get.success", "get.latency.p50_ms", "get.latency.p99_ms", "get.latency.p999_ms"]
        shown += [name.replace("get", "put") for name in shown]
        shown += ["lost.writes", "phantom.writes", "stale.fraction"]
        rows = "".join(f"<tr><th>{name}</th><td>{escape(str(self.metrics.get(name)))}</td></tr>" for name in shown)
        return f"<p>{escape(repr(self)[1:-1])}</p><table>{rows}</table>"


def _flat(case: Mapping[str, Any]) -> dict[str, Any]:
    """A row of the table of cases with one number or text in each column."""
    row: dict[str, Any] = {}
    for name, value in case.items():
        if name in ("stale_during", "stale_in_recovery"):
            row |= {f"{name}.{part}": float(value[part]) if value else None for part in ("stale", "reads", "fraction")}
        else:
            row[name] = int(value) if isinstance(value, bool) else value
    return row


class _Request(NamedTuple):
    """A figure of a sweep that can be built again. It holds the files, so that they last as long as the figure."""

    files: Mapping[str, bytes]
    directory: Path
    choice: _Choice
    where: Where | None = None
    percentile: float | str | None = None
    window: str | None = None
    medians: bool = False

    def draw(self, where: Where | None = None, percentile: float | str | None = None) -> _native.Drawing:
        only = pairs({**(self.where or {}), **(where or {})})
        percentile = self.percentile if percentile is None else percentile
        if percentile is not None and not isinstance(self.choice, str):
            raise ValueError("`percentile` cannot be combined with `y`; include the percentile in the metric name")
        digits = None if percentile is None else str(percentile)
        found = _native.drawings(str(self.directory), self.choice, only, digits, self.window, self.medians)
        if not found:
            raise KeyError(f"these settings have no figure {self.choice}")
        if len(found) > 1:
            raise KeyError(f"multiple figures match; choose one of {', '.join(drawing.name() for drawing in found)}")
        return found[0]

    def figure(self) -> Figure:
        return Figure._of(self.draw(), self.draw)


class Sweep(Result):
    """All settings of a scenario with all seeds. Its files lie in `directory`."""

    files: Files

    def __init__(self, status: str, directory: Path | Files, temporary: tempfile.TemporaryDirectory[str] | None = None) -> None:
        """`temporary` is the directory if it goes with the sweep."""
        files = directory if isinstance(directory, Files) else Files(directory, temporary)
        super().__init__(files.manifest, status, json.loads(files.manifest)["digests"], files)

    @property
    def directory(self) -> Path:
        return self.files.directory

    def _figures(self, drawings: list[_native.Drawing]) -> Figures:
        request = partial(_Request, self.files, self.directory)
        figures = Figures({drawing.name(): Figure._of(drawing, request(drawing.name()).draw) for drawing in drawings})
        figures._by_name = lambda name: request(name).figure()
        return figures

    def _figure(self, choice: _Choice, where: Where | None, percentile: float | str | None, window: str | None, medians: bool) -> Figure:
        return _Request(self.files, self.directory, choice, where, percentile, window, medians).figure()

    @cached_property
    def runs(self) -> Table:
        """A row for each run, a column for each metric."""
        return self._table("runs.csv")

    @cached_property
    def settings(self) -> Table:
        """A row for each setting: medians over its seeds, with intervals (`.low`, `.high`, and their `.level`).

        Columns such as `pooled.get.latency.p99_ms` are percentiles of all runs together, with failures ranked last.
        Their `.approximate` is 1 if `.high` is extrapolated from the spread of the runs.
        """
        return self._table("summary.csv")

    @cached_property
    def windows(self) -> Table:
        """The same for windows of the runs: before, during and after faults, and those that the scenario names."""
        return self._table("windows.csv")

    @cached_property
    def differences(self) -> Table:
        """Differences between neighbours on an axis, seed by seed, with intervals."""
        return self._table("differences.csv")

    @cached_property
    def answer(self) -> Answer | None:
        """Which settings meet the bounds, if the scenario has any."""
        return Answer(self.summary["answer"]) if "answer" in self.summary else None

    @cached_property
    def harms(self) -> Table:
        """A row for each setting and kind of harm: its total, the runs that had any, and its share with a 95 % interval."""
        counts = ["total", "operations", "runs_with", "runs"]
        columns = ["setting", "kind", *counts, "fraction", "low", "high"]
        lines = [columns, *([str(harm[column]) for column in columns] for harm in self.summary["harms"])]
        return Table("".join(",".join(line) + "\n" for line in lines).encode(), ["kind"], counts)

    @cached_property
    def cases(self) -> Table | None:
        """The table of drills, or of other cases: a row for each. `worst` is 1 in those that the command line prints."""
        rows = [
            {"candidate": table["candidate"], **_flat(row)} for table in self.summary.get("cases", ()) for row in table["rows"]
        ]
        if not rows:
            return None
        text = StringIO()
        writer(text, lineterminator="\n").writerows([list(rows[0]), *(row.values() for row in rows)])
        integers = [name for name in rows[0] if all(isinstance(row[name], int) for row in rows)]
        return Table(text.getvalue().encode(), ["candidate", "name", "target"], integers)

    @property
    def assumptions(self) -> dict[str, dict[str, Any]]:
        """What decides the numbers of `cases`, for each `candidate`."""
        return {table["candidate"]: table["assumptions"] for table in self.summary.get("cases", ())}

    @property
    def frontier(self) -> dict[str, Any] | None:
        """The settings that no other dominates (`best`), and the `dominated` ones; None if no two settings compete."""
        return self.summary.get("frontier")

    @property
    def precision(self) -> dict[str, Any] | None:
        """The headline latencies of each setting with their intervals, if a precision was asked for."""
        return self.summary.get("precision")

    def to_parquet(self, path: str | Path, table: str = "runs") -> Path:
        """Writes a table (`runs`, `settings`, `windows`, `differences`) as Parquet, with the types of `to_pandas()`.

        It is read and written in parts, so it may be larger than memory. Needs pyarrow.
        """
        import pyarrow
        from pyarrow import compute, csv, parquet

        if Path(path).is_symlink():
            raise OutputError(f"{path}: is a link; refusing to overwrite its target")
        self.files.stored.check_output(Path(path))
        file = f"{'summary' if table == 'settings' else table}.csv"
        self.files.stored.verify(file)
        source = self.directory / file
        with source.open(encoding="utf-8") as lines:
            columns = next(reader(lines))
        kinds = {int: pyarrow.int64(), float: pyarrow.float64(), str: pyarrow.string()}
        types = {name: kinds[kind] for name, kind in column_types(columns, self._texts, self._integers).items()}
        convert = csv.ConvertOptions(column_types=types, null_values=[""], strings_can_be_null=True)
        added = numeric_columns(columns, self.summary["axes"])
        unguarded = partial(compute.replace_substring_regex, pattern=f"^{GUARD}", replacement="", max_replacements=1)
        with csv.open_csv(source, convert_options=convert) as parts:
            schema = pyarrow.schema([*parts.schema, *((name, pyarrow.float64()) for name in added)])
            with parquet.ParquetWriter(path, schema) as writer:
                for part in parts:
                    numbers = [[of[label] for label in part[axis].to_pylist()] for axis, of in added.values()]
                    cells = [unguarded(part[name]) if name in self._texts else part[name] for name in columns]
                    writer.write_batch(pyarrow.record_batch([*cells, *numbers], schema=schema))
        return Path(path)

    def __repr__(self) -> str:
        # The tables may be large, and need not be read for this.
        settings = len(self.summary["settings"])
        runs = len(self.digests) + len(self.summary.get("failed", ()))
        return f"<Sweep of {self.summary['scenario']}: {settings} settings, {runs} runs, {self.status}>"

    def _repr_html_(self) -> str:
        answer = self.answer._repr_html_() if self.answer else ""
        table = self.settings if self.cases is None else self.cases
        return f"<p>{escape(repr(self)[1:-1])}</p>{answer}{table._repr_html_()}"


class _Verdict:
    """The JSON and the screen of either kind of check."""

    def __init__(self, summary: dict[str, Any], screen: str = "") -> None:
        self.summary = summary
        self._screen = screen

    def __str__(self) -> str:
        return plain(self._screen) or repr(self)

    @property
    def status(self) -> str:
        return str(self.summary["status"])


class Check(_Verdict):
    """The result of a check over many seeds. `summary` is the JSON of `dynamo-sim check`."""

    @property
    def ok(self) -> bool:
        """Whether no seed violated anything."""
        return self.status not in ("broken", "failed")

    @property
    def failing(self) -> list[dict[str, Any]]:
        """Each failing run: its seed, what it violated, and what was drawn for it. `shrink(…, seed=…, chaos=True)` takes it."""
        return self.summary["failing"]

    @property
    def harms(self) -> list[dict[str, Any]]:
        """What went wrong for clients, asserted or not: kind, runs, cause, first seed, and the expectation that asserts it."""
        return self.summary.get("harms", [])

    @property
    def properties(self) -> list[dict[str, Any]]:
        """In how many runs each property was asserted, passed, violated and inconclusive."""
        return self.summary["properties"]

    def __repr__(self) -> str:
        seeds = self.summary["seeds"]
        kinds = ", ".join(dict.fromkeys(harm["kind"] for harm in self.harms))
        harms = f"; harms: {kinds}" if kinds else ""
        return f"<Check of {self.summary['scenario']}: {seeds['count']} seeds, {seeds['failing']} failing, {self.status}{harms}>"


class ExhaustiveCheck(_Verdict):
    """The result of trying every small story. `summary` is the JSON of `dynamo-sim check --exhaustive`."""

    @property
    def ok(self) -> bool:
        """Whether all stories were tried, and none violated an expectation."""
        return self.status == "held"

    @property
    def findings(self) -> list[dict[str, Any]]:
        """For each property in each setting: the fewest `faults` that violate it, and that `story`, which `run` takes."""
        return list(self.summary["findings"])

    def __repr__(self) -> str:
        stories = self.summary["stories"]["count"]
        return f"<ExhaustiveCheck of {self.summary['scenario']}: {stories} executions, {self.status}>"


class Prediction:
    """What the WARS model says, and what runs showed. `summary` is the JSON of `dynamo-sim predict`."""

    def __init__(self, summary: dict[str, Any], table: bytes, screen: str = "") -> None:
        self.summary = summary
        self._csv = table
        self._screen = screen

    def __str__(self) -> str:
        return plain(self._screen) or repr(self)

    @cached_property
    def table(self) -> Table:
        """A row for each number, with its standard error; `source` tells predicted from simulated."""
        values = [setting["values"] for setting in self.summary["settings"]]
        # The columns of the axes follow `setting`. One that is called like a fixed column has another name there.
        columns = dict(zip(values[0], self._csv.partition(b"\n")[0].decode().split(",")[1:], strict=False))
        axes = [column for axis, column in columns.items() if not all(is_number(of[axis]) for of in values)]
        integers = [column for axis, column in columns.items() if all(is_integer(of[axis]) for of in values)]
        return Table(self._csv, ["source", *axes], ["n", "r", "w", *integers])

    def __repr__(self) -> str:
        return f"<Prediction of {self.summary['scenario']}: {len(self.summary['settings'])} settings>"

    def _repr_html_(self) -> str:
        return self.table._repr_html_()


class Size(NamedTuple):
    """How large a scenario is."""

    nodes: int
    operations: int
    faults: int
    duration_ms: float


class Shrunk(NamedTuple):
    """The smallest scenario found that fails like the first one."""

    scenario: dict[str, Any]
    broken: str
    example: str
    before: Size
    after: Size
    runs: int
    is_smallest: bool
    """Whether nothing smaller was left to try; else the budget was spent."""
