"""What can go wrong."""

from __future__ import annotations

from typing import NamedTuple


class Problem(NamedTuple):
    """One thing that is wrong with a scenario."""

    line: int | None
    column: int | None
    path: str
    message: str


class ScenarioError(ValueError):
    """A scenario that cannot run, with all of its problems."""

    def __init__(self, text: str, problems: list[tuple[int | None, int | None, str, str]]) -> None:
        super().__init__(text, problems)
        self.problems = [Problem(*problem) for problem in problems]

    def __str__(self) -> str:
        return self.args[0].rstrip()


class OutputError(OSError):
    """Results that cannot be written or read."""


class PolicyError(RuntimeError):
    """A policy that raised an exception, returned what it must not, or is not deterministic."""


class MetricError(RuntimeError):
    """A metric's function that raised an exception, or returned what it must not."""


class ClusterError(RuntimeError):
    """A Dask cluster that could not finish a sweep or a check."""


class WorkerMismatchError(ClusterError):
    """A worker with another build or other data files than the client."""


class ExpectationError(AssertionError):
    """A scenario's expectations were not met."""
