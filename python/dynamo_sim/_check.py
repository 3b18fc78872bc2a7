"""A check whose seeds are judged by other processes or by a Dask cluster."""

from __future__ import annotations

from collections.abc import Generator
from contextlib import closing
from queue import SimpleQueue
from typing import Any

from . import _native
from ._errors import PolicyError
from ._runner import Runner
from ._threads import started, stoppable
from ._work import Work, not_deterministic, policies_in

# With policies, one seed in so many is judged twice.
_STRIDE = 50


def distributed_check(what: _native.What, as_is: bool, jobs: int, client: Any) -> tuple[str, str]:
    """What `dynamo-sim check` prints as JSON and as text."""
    plan = stoppable(lambda _: _native.CheckPlan(what, as_is))
    threads = 1 if policies_in(plan) else jobs
    queue: SimpleQueue[bytes] = SimpleQueue()
    with (
        closing(Runner(Work(what, is_check=True, as_is=as_is), plan, jobs, client)) as runner,
        closing(_records(plan, runner)) as records,
        started(lambda stop: plan.finish(iter(queue.get, b""), threads, stop)) as total,
    ):
        try:
            for record in records:
                # It ends early only with an error.
                if total.done():
                    break
                queue.put(record)
        finally:
            queue.put(b"")
        return total.result()


def _records(plan: _native.CheckPlan, runner: Runner) -> Generator[bytes]:
    """The record of each seed. Raises `PolicyError` if a seed gives another one when it is repeated."""
    seeds, policies = plan.seeds, policies_in(plan)

    def differs(seed: int) -> str:
        return not_deterministic(policies, f"two runs with seed {seed} differ")

    sample = {}
    if policies:
        runner.probe((0, seeds[0]), differs(seeds[0]))
        sample = dict.fromkeys([seeds[0], *seeds[::-_STRIDE]], b"")
    with closing(runner.results([(0, seed) for seed in seeds])) as results:
        for seed, record in results:
            if seed in sample:
                sample[seed] = record
            yield record
    with closing(runner.repeated([(0, seed) for seed in sample])) as results:
        for seed, record in results:
            if record != sample[seed]:
                raise PolicyError(differs(seed))
