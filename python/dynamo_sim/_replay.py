"""Repeating a stored run."""

from __future__ import annotations

import os
from collections.abc import Callable, Mapping
from contextlib import ExitStack
from typing import Any

from . import _native
from ._play import MAX_MEMORY, _stoppable
from ._policies import Policies, read
from ._results import Result
from ._screen import without_styles
from ._table import Table, operation_table
from ._values import to_text


class Replay:
    """A stored run that was simulated again. `caveats` say why it may differ, such as another build."""

    def __init__(self, digest: str, stored_digest: str | None, caveats: list[str], text: str) -> None:
        self.digest, self.stored_digest, self.caveats = digest, stored_digest, caveats
        self._text = without_styles(text)

    @property
    def ok(self) -> bool:
        """Whether it has the digest of the stored run."""
        return self.digest == self.stored_digest

    def __repr__(self) -> str:
        return self._text


def replay(
    results: Result | str | os.PathLike[str],
    *,
    seed: int | None = None,
    setting: int | Mapping[str, Any] | None = None,
    policies: Policies = None,
    max_memory: int = MAX_MEMORY,
) -> Replay:
    """Repeats a run from its results or their directory, with its seed, overrides and data files.

    In a sweep, `setting` is a number or values by axis, like `{"r": 1}`, and `seed` is by default the first. `policies`
    are by default those that made the results, unless these were opened from a directory. Raises
    `OutputError` if the results cannot be read, and `ScenarioError` if the run, a data file or a policy is missing.
    """
    return Replay(*_repeat(_native.replay, results, seed, setting, policies, max_memory))


def operations(
    results: Result | str | os.PathLike[str],
    *,
    seed: int | None = None,
    setting: int | Mapping[str, Any] | None = None,
    policies: Policies = None,
    max_memory: int = MAX_MEMORY,
) -> Table:
    """A row for each operation of a run, or of one run of a sweep, with the columns of `dynamo-sim trace --format csv`.

    The run is simulated again. The arguments and errors are those of `replay`; a digest that differs from the stored
    one raises `ScenarioError`.
    """
    return operation_table(_repeat(_native.operations, results, seed, setting, policies, max_memory))


def _repeat(
    simulate: Callable[..., Any],
    results: Result | str | os.PathLike[str],
    seed: int | None,
    setting: int | Mapping[str, Any] | None,
    policies: Policies,
    max_memory: int,
) -> Any:
    values = [(axis, to_text(value)) for axis, value in setting.items()] if isinstance(setting, Mapping) else []
    choice = (seed, None if isinstance(setting, Mapping) else setting, values)
    own_code = results._policies if isinstance(results, Result) else None
    code = own_code if policies is None else read(policies)
    with ExitStack() as stack:
        path = os.fspath(stack.enter_context(results._saved()) if isinstance(results, Result) else results)
        return _stoppable(lambda stop: simulate(path, choice, code, max_memory, stop))
