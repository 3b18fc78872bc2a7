"""The jobs of a sweep or a check, as any thread, process or Dask worker carries them out."""

from __future__ import annotations

import pickle
import random
import sys
from collections.abc import Callable, Iterable
from typing import Any, NamedTuple

from . import _native
from ._errors import PolicyError

# Setting and seed. A job of a check covers all settings of its seed, and has the setting 0.
type Job = tuple[int, int]
type Plan = _native.Plan | _native.CheckPlan


class Work(NamedTuple):
    """What another process needs to make the same plan."""

    what: _native.What
    is_check: bool = False
    as_is: bool = False

    def plan(self) -> Plan:
        return _native.CheckPlan(self.what, self.as_is) if self.is_check else _native.Plan(self.what)


def simulate(plan: Plan, jobs: list[Job], stop: _native.Stop) -> list[Any]:
    """The result of each job: a line of a sweep's journal, or a seed of a check with its record."""

    def results() -> list[Any]:
        if isinstance(plan, _native.CheckPlan):
            return plan.judge([seed for _, seed in jobs], stop) or []
        return [plan.play(setting, seed, stop) for setting, seed in jobs]

    return reproducible(policies_in(plan), results)


def policies_in(plan: Plan) -> list[str]:
    """The names of the policies that the scenario uses."""
    return [name.removeprefix("policy:") for name, _ in plan.data if name.startswith("policy:")]


def not_deterministic(policies: Iterable[str], evidence: str) -> str:
    return (
        f"policy `{'` or `'.join(policies)}` is not deterministic: {evidence}. Get time and randomness from `cx`, "
        "keep no state in libraries, and do not depend on set iteration order"
    )


def reproducible[T](policies: list[str], act: Callable[[], T]) -> T:
    """The result of `act`. Raises `PolicyError` if it depends on the global generator of `random` or NumPy."""
    if not policies:
        return act()
    before, result = _generators(), act()
    # A draw alone proves nothing: the policy may have set a seed, or another thread may have drawn.
    if _generators() != before and act() != result:
        raise PolicyError(not_deterministic(policies, "a run used `random` or `numpy.random` and was not reproducible"))
    return result


def _generators() -> object:
    numpy_state = getattr(sys.modules.get("numpy.random"), "get_state", None)
    return random.getstate(), numpy_state and pickle.dumps(numpy_state(legacy=False))
