"""Durability and availability from failure rates."""

from __future__ import annotations

import json
import os
from collections.abc import Mapping
from functools import cached_property
from typing import Any

from . import _native
from ._figures import Figure, Figures
from ._play import Source, _jobs, _of, _stoppable, _what
from ._policies import Policies
from ._screen import plain
from ._table import Table, is_integer, is_number


class Nines:
    """The durability and availability of each setting.

    `summary` is the JSON of `dynamo-sim nines`, and `figures` has one for each axis. `losses` has for each setting the
    likeliest way to lose data as a scenario that `trace` takes, or None if no disk is lost.
    """

    def __init__(
        self,
        summary: dict[str, Any],
        table: bytes,
        figures: Figures,
        losses: list[dict[str, Any] | None],
        screen: str = "",
    ) -> None:
        self.summary = summary
        self.figures = figures
        self.losses = losses
        self._csv = table
        self._screen = screen

    @property
    def status(self) -> str:
        """`held`, `broken` if a risk violates a limit, or `inconclusive` if an estimate or a limit is in doubt."""
        return str(self.summary["status"])

    @property
    def settings(self) -> list[dict[str, Any]]:
        """For each setting its `values`, and its estimates by metric; an inconclusive one is None.

        `loss.write_chance` is the chance to lose an acknowledged write in a year, and `loss.chance` that of losing
        data which all its owners had.
        """
        return list(self.summary["settings"])

    @cached_property
    def table(self) -> Table:
        """A row for each setting and metric, with the ends of its interval.

        `value_bias` is None, `upper_bound` or `may_be_low`. For nines, these become `lower_bound` and `may_be_high`.
        """
        values = [setting["values"] for setting in self.settings]
        texts = [axis for axis in values[0] if not all(is_number(of[axis]) for of in values)]
        integers = [axis for axis in values[0] if all(is_integer(of[axis]) for of in values)]
        return Table(self._csv, [*texts, "value_bias"], integers)

    def __str__(self) -> str:
        return plain(self._screen) or repr(self)

    def __repr__(self) -> str:
        count = len(self.settings)
        return f"<Nines of {self.summary['scenario']}: {count} setting{'' if count == 1 else 's'}, {self.status}>"

    def _repr_html_(self) -> str:
        return self.table._repr_html_()


def nines(
    scenario: Source,
    *,
    precision: float | str | None = None,
    budget: int | None = None,
    seed: int | None = None,
    overrides: Mapping[str, Any] | None = None,
    jobs: int | None = None,
    out: str | os.PathLike[str] | None = None,
    force: bool = False,
    policies: Policies = None,
) -> Nines:
    """Estimates from the scenario's `failures` how likely each setting is to lose data or its quorums.

    With a `precision` or a `budget`, simulated episodes check the losses by single disks, until either is reached; the
    other one is then "20%", or 20,000 episodes. With `out`, the files of `dynamo-sim nines` are written into that
    directory; `force` overwrites other results there. Raises `ScenarioError` and `OutputError`.
    """
    what = _what(scenario, overrides, _of(seed), policies=policies)
    goal = (None if precision is None else str(precision), budget)
    place = None if out is None else (os.fspath(out), force)
    text, table, drawings, losses, screen = _stoppable(lambda stop: _native.nines(what, goal, place, _jobs(jobs), stop))
    figures = Figures((figure.name, figure) for figure in map(Figure._of, drawings))
    scenarios = [None if loss is None else json.loads(loss) for loss in losses]
    return Nines(json.loads(text), table, figures, scenarios, screen)
