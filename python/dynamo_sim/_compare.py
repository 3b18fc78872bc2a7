"""Whether new results are worse than old ones."""

from __future__ import annotations

import json
import os
from contextlib import ExitStack
from typing import Any

from . import _native
from ._results import Result
from ._screen import plain


class Changes:
    """The comparison of two results. `summary`, `markdown` and `junit` are what `dynamo-sim compare` prints."""

    def __init__(self, summary: str, text: str, markdown: str, junit: str) -> None:
        self.summary: dict[str, Any] = json.loads(summary)
        self.markdown, self.junit = markdown, junit
        self._text = plain(text)

    @property
    def status(self) -> str:
        """`broken` if any row is worse, otherwise `inconclusive` if any is undecided, otherwise `held`."""
        return self.summary["status"]

    @property
    def ok(self) -> bool:
        """Whether no row is worse or undecided."""
        return self.status == "held"

    @property
    def rows(self) -> list[dict[str, Any]]:
        """Each `measure` of each `setting`, with its `old` and `new` value, its `verdict` and the `worst_seed`."""
        return self.summary["rows"]

    def __repr__(self) -> str:
        return self._text

    def _repr_markdown_(self) -> str:
        return self.markdown


def compare(
    old: Result | str | os.PathLike[str], new: Result | str | os.PathLike[str], *, tolerance: float | str | None = None
) -> Changes:
    """Compares two runs, sweeps or drills, or their directories. Nothing is simulated.

    To be worse or better, one value must exceed the other by the `tolerance`, by default "5%". Raises `OutputError` if
    results cannot be read, and `ScenarioError` if they have no setting in common.
    """
    with ExitStack() as stack:

        def located(side: Result | str | os.PathLike[str]) -> tuple[str, bool]:
            if isinstance(side, Result):
                return os.fspath(stack.enter_context(side._saved())), side._is_temporary
            return os.fspath(side), False

        return Changes(*_native.compare(located(old), located(new), None if tolerance is None else str(tolerance)))
