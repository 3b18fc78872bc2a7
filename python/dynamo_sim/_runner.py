"""Where the jobs of a sweep or a check run: in threads, in processes, or on a Dask cluster."""

from __future__ import annotations

from collections.abc import Generator
from concurrent.futures import FIRST_COMPLETED, ThreadPoolExecutor, wait
from contextlib import closing
from functools import partial
from itertools import islice
from typing import Any

from . import _native
from ._cluster import played_by
from ._errors import PolicyError
from ._processes import Processes
from ._threads import stoppable
from ._work import Job, Plan, Work, policies_in, simulate


class Runner:
    """Runs the jobs of one plan: on the workers of `client` if there is one, otherwise `count` at a time."""

    def __init__(self, work: Work, plan: Plan, count: int, client: Any) -> None:
        self._work, self._plan, self._count, self._client = work, plan, count, client
        self._processes = Processes(work, plan.data)

    def results(self, jobs: list[Job]) -> Generator[Any]:
        """Yields the results as they come. Closing the generator and then the runner stops the jobs."""
        if self._client is not None:
            return played_by(self._client, self._work, self._plan, jobs)
        if isinstance(self._plan, _native.Plan) and not policies_in(self._plan):
            return _in_threads(self._plan, jobs, self._count)
        if self._count > 1:
            return self._processes.results(jobs, self._count)
        return (stoppable(partial(simulate, self._plan, [job]))[0] for job in jobs)

    def probe(self, job: Job, message: str) -> None:
        """Runs a job twice in one process and once in another. Raises `PolicyError` if the results differ."""
        if len(set(self._processes.results([job] * 3, 2))) > 1:
            raise PolicyError(message)

    def repeated(self, jobs: list[Job]) -> Generator[Any]:
        """Runs jobs again: on the cluster, or else in new processes, where no earlier run has left anything behind."""
        self._processes.close()
        if jobs:
            yield from self._processes.results(jobs, self._count) if self._client is None else self.results(jobs)

    def verify(self, stored: _native.SpotCheck) -> None:
        """Raises `PolicyError` unless stored runs come out the same again."""
        with closing(self.repeated(stored.jobs())) as runs:
            for run in runs:
                stored.verify(run)

    def close(self) -> None:
        self._processes.close()


def _in_threads(plan: _native.Plan, jobs: list[Job], count: int) -> Generator[str]:
    stop = _native.Stop()
    waiting = iter(jobs)
    with ThreadPoolExecutor(count) as pool:

        def begin(more: int) -> set[Any]:
            return {pool.submit(plan.play, setting, seed, stop) for setting, seed in islice(waiting, more)}

        try:
            running = begin(2 * count)
            while running:
                done, running = wait(running, return_when=FIRST_COMPLETED)
                running |= begin(len(done))
                for future in done:
                    yield future.result()
        finally:
            stop.set()
