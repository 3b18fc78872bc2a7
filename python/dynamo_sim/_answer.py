"""Which settings of a sweep meet its bounds."""

from __future__ import annotations

from html import escape
from typing import Any, NamedTuple


class SettingFit(NamedTuple):
    """The verdict on one setting."""

    setting: int
    name: str
    fit: str
    """`meets`, `undecided` or `fails`."""
    seeds: int
    text: str
    """The bounds that it breaks, that are open, or that single runs violate."""
    bounds: list[dict[str, Any]]
    """For each bound its `fit`, its `value` with `low` and `high`, `violated_runs` and a `note`.

    A percentile is of all runs together; where failures reach it, `failed` has their share in place of a value.
    """


class Answer:
    """The settings by verdict, each list cheapest first. `summary` is the `answer` of `summary.json`."""

    def __init__(self, summary: dict[str, Any]) -> None:
        self.summary = summary
        self.statement: str = summary["statement"]
        self.warnings: list[str] = summary.get("warnings", [])
        self.bounds: list[str] = [bound["text"] for bound in summary["bounds"]]
        self.settings = [SettingFit(*(one[field] for field in SettingFit._fields)) for one in summary["settings"]]
        self.meeting = [one for one in self.settings if one.fit == "meets"]
        self.undecided = [one for one in self.settings if one.fit == "undecided"]
        self.failing = [one for one in self.settings if one.fit == "fails"]

    @property
    def choice(self) -> SettingFit | None:
        """The setting to take; None if none meets the bounds, or if only the load varies."""
        return next((one for one in self.meeting if one.setting in self.summary["best"]), None)

    def __repr__(self) -> str:
        return f"<Answer: {'; '.join([self.statement, *self.warnings])}>"

    def _repr_html_(self) -> str:
        rows = ((one.name, one.fit, str(one.seeds), one.text) for one in self.settings)
        body = "".join("<tr>" + "".join(f"<td>{escape(cell)}</td>" for cell in row) + "</tr>" for row in rows)
        head = "<tr><th>setting</th><th>verdict</th><th>seeds</th><th></th></tr>"
        below = "".join(f"<br>{escape(line)}" for line in [*self.warnings, "; ".join(self.bounds)])
        return f"<p><b>{escape(self.statement)}</b>{below}</p><table>{head}{body}</table>"
