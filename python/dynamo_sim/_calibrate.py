"""From the files of a cluster to a model that matches its latencies."""

from __future__ import annotations

import json
import os
import warnings
from collections.abc import Iterable, Mapping
from typing import Any, NamedTuple

from . import _native
from ._figures import Figure
from ._play import Source, _jobs, _of, _stoppable, _what
from ._table import Table
from ._values import to_text

type File = str | os.PathLike[str]


class Finding(NamedTuple):
    """One line of the account of an import."""

    subject: str
    text: str
    source: str
    """The file and line or the option that gave it; for an assumption, the option or file that would."""


class Imported(NamedTuple):
    """A scenario from the files of a cluster, with an account of what it rests on."""

    scenario: dict[str, Any]
    taken: list[Finding]
    assumed: list[Finding]
    not_simulated: list[Finding]
    unknown_delays: list[str]
    """The delays that had to be assumed, as `fit` takes them."""


class Calibration:
    """A scenario beside measured latencies. `summary` is the JSON of `dynamo-sim fit`.

    `scenario` is the best fit. `range` has the fits that are equally good as the axis `fit`, for `sweep`.
    """

    def __init__(
        self,
        scenario: dict[str, Any],
        summary: dict[str, Any],
        table: Table,
        figure: Figure,
        with_range: dict[str, Any] | None = None,
    ) -> None:
        self.scenario = scenario
        self.range = with_range or scenario
        self.summary = summary
        self.table = table
        self.figure = figure

    @property
    def warnings(self) -> list[str]:
        """What the fit has missed, and what the measurements leave open."""
        return [warning["text"] for warning in self.summary["warnings"]]

    @property
    def notes(self) -> list[str]:
        """What else to know about the numbers."""
        return list(self.summary["notes"])

    @property
    def advice(self) -> str | None:
        """The measurement that would narrow the forecasts most, if they are wide."""
        advice: str | None = self.summary.get("advice")
        return advice

    def __repr__(self) -> str:
        largest = max(abs(error) for error in self.table["error"])
        head = f"<Calibration of {self.summary['scenario']}: largest error {largest:.0%}>"
        warnings = [f"warning: {text}" for text in self.warnings]
        advice = [f"to narrow the forecasts, {self.advice}"] if self.advice else []
        return "\n".join([head, *warnings, *(f"note: {text}" for text in self.notes), *advice])


def _file(file: File, number: int) -> tuple[str, str | None]:
    """A text with a line break is the content of a file, and anything else its path."""
    if isinstance(file, str) and "\n" in file:
        return f"<text {number}>", file
    return os.fspath(file), None


def import_files(
    *files: File,
    store: str | None = None,
    keyspace: str | None = None,
    table: str | None = None,
    nodes: int | None = None,
    copies: int | None = None,
    level: str | None = None,
    write_level: str | None = None,
    rate: str | float | None = None,
    reads: float | None = None,
    value_size: str | None = None,
    round_trip: str | None = None,
    remote_round_trip: str | None = None,
    overrides: Mapping[str, Any] | None = None,
) -> Imported:
    """Writes a scenario from `cassandra.yaml`, CQL and the output of `nodetool`, each a path or a pasted text.

    The keywords are the options of `dynamo-sim import`. Raises `ScenarioError`. Issues a `UserWarning` if the
    replication may not meet a local consistency level.
    """
    options = {
        "store": store,
        "keyspace": keyspace,
        "table": table,
        "nodes": nodes,
        "copies": copies,
        "level": level,
        "write_level": write_level,
        "rate": None if rate is None else str(rate),
        "reads": reads,
        "value_size": value_size,
        "round_trip": round_trip,
        "remote_round_trip": remote_round_trip,
        "overrides": [(path, to_text(value)) for path, value in (overrides or {}).items()],
    }
    text, lists, unknown = _native.import_files([_file(file, number) for number, file in enumerate(files, 1)], options)
    taken, assumed, not_simulated, problems = ([Finding(*finding) for finding in findings] for findings in lists)
    for problem in problems:
        warnings.warn(f"{problem.subject}: {problem.text}; use {problem.source}", stacklevel=2)
    return Imported(json.loads(text), taken, assumed, not_simulated, unknown)


def fit(
    scenario: Source,
    measured: File | list[File] | Mapping[str, File],
    *,
    free: str | Iterable[str] = (),
    samples: int | None = None,
    budget: int | None = None,
    seed: int | None = None,
    overrides: Mapping[str, Any] | None = None,
    jobs: int | None = None,
) -> Calibration:
    """Adjusts the `free` delays until the simulated latencies match the measured ones. Without any, it only compares.

    `measured` is a path or a pasted text, a list of them, or a dict from labels such as "get" or "level:one" to
    them. `free` takes paths of delays, "network" and "storage". `budget` limits the evaluations. Raises
    `ScenarioError`.
    """
    if isinstance(measured, Mapping):
        labelled = list(measured.items())
    else:
        labelled = [("", file) for file in ([measured] if isinstance(measured, str | os.PathLike) else measured)]
    files = [(label, _file(file, number)) for number, (label, file) in enumerate(labelled, 1)]
    what = _what(scenario, overrides, _of(seed))
    search = (free.split(",") if isinstance(free, str) else list(free), samples, budget)
    done = _stoppable(lambda stop: _native.fit(what, files, search, _jobs(jobs), stop))
    (text, with_range, summary, rows), drawing = done
    table, figure = Table(rows.encode(), ["series"]), Figure._of(drawing)
    return Calibration(json.loads(text), json.loads(summary), table, figure, json.loads(with_range))
