"""Sweeps and checks on the workers of a Dask cluster.

A run is a function of text, overrides, data files and seed, so a task is a list of runs, and what a lost worker had played is
played elsewhere. A task is named by its content: who asks for the same again gets what is there already. Workers find files
that a scenario names under the same path.
"""

from __future__ import annotations

import functools
import hashlib
import itertools
import logging
import time
from collections.abc import Generator
from typing import TYPE_CHECKING, Any, NamedTuple

from . import _native
from ._build import build
from ._errors import ClusterError, MetricError, PolicyError, ScenarioError, WorkerMismatchError
from ._processes import ThreadProcess
from ._work import Plan, Work, policies_in, simulate

if TYPE_CHECKING:
    from distributed import Client, Future

_log = logging.getLogger("dynamo_sim")

# Seconds of work in a task: enough that handing it out costs little, few enough that a lost one does too.
_TASK = 2.0
# One task in so many is played by two workers, who must agree.
_CHECKED = 100
# Tasks in flight. An adaptive cluster asks for one thread per 5 s of submitted work, so it only grows while each thread has
# more than that ahead of it. The minimum lets it request many batch jobs at once, since each request waits in a queue.
_TASKS_PER_THREAD = 16
_TASKS_MIN = 128
# Seconds without any worker until the first warning, and between warnings.
_WARN_AFTER = 5.0
_WARN_EVERY = 300.0

_RESUME = "Retry the call; a sweep resumes from the runs in its output directory"


class _Input(NamedTuple):
    """Everything but setting and seed that decides a run, as the client sees it."""

    work: Work
    # Name and hash of each data file.
    data: tuple[tuple[str, str], ...]
    build: str


def _worker_name() -> str:
    from distributed import get_worker

    return f"worker {get_worker().address}"


@functools.lru_cache(maxsize=4)
def _plan(wanted: _Input) -> Plan:
    """Loads the scenario on a worker, which must see what the client sees."""
    if build() != wanted.build:
        raise WorkerMismatchError(
            f"{_worker_name()} has {build()}, but the client has {wanted.build}; install the same build everywhere"
        )
    advice = "every worker needs the client's data files at the same path, and they must not change during the runs"
    try:
        planned = wanted.work.plan()
    except ScenarioError as wrong:
        raise WorkerMismatchError(f"{_worker_name()} cannot load the scenario; {advice}\n{wrong}") from None
    if other := sorted({name for name, _ in set(planned.data) ^ set(wanted.data)}):
        raise WorkerMismatchError(f"{_worker_name()} and the client have different data in {', '.join(other)}; {advice}")
    return planned


def _play(wanted: _Input, jobs: list[tuple[int, int]]) -> tuple[float, list[Any]]:
    """Plays runs on a worker. Returns the seconds that they took, and the runs."""
    planned, stop = _plan(wanted), _native.Stop()
    begun = time.perf_counter()
    if policies_in(planned):
        # Dask draws from `random` at any time. That would change the draws of a policy, or count as one of them.
        runs = [ThreadProcess.result(wanted.work, planned.data, job) for job in jobs]
    else:
        runs = simulate(planned, jobs, stop)
    return time.perf_counter() - begun, runs


def _lost_scheduler() -> ClusterError:
    return ClusterError(f"the connection to the Dask scheduler was lost, or the tasks were cancelled. {_RESUME}")


class _Tasks:
    """The tasks of one sweep that are in flight, and the workers that are there to run them."""

    def __init__(self, client: Client, wanted: _Input) -> None:
        from distributed import as_completed

        self._client, self._wanted = client, wanted
        # Dask queues the tasks of one large group at the scheduler, from where new workers get them immediately.
        self._group = f"dynamo-sim-{_hash(wanted)}"
        self._numbers = itertools.count()
        self._finished = as_completed(loop=client.loop)
        self._workers: dict[str, int] = {}
        self._look_at = 0.0
        self._warn_at = time.monotonic() + _WARN_AFTER
        self.in_flight: set[Future] = set()
        self.has_policies = wanted.work.what[4] is not None
        self.has_metrics = bool(wanted.work.what[6])

    def threads(self) -> int:
        """The threads of all workers. Warns while there are none."""
        if self._client.status != "running":
            raise _lost_scheduler()
        now = time.monotonic()
        if now >= self._look_at:
            self._workers, self._look_at = self._client.nthreads(), now + 1
            if self._workers:
                self._warn_at = now + _WARN_AFTER
            elif now >= self._warn_at:
                self._warn_at = now + _WARN_EVERY
                _log.warning(
                    "the Dask cluster has no workers; waiting for one to start. Batch jobs may still be queued, or may "
                    "have reached their walltime; `cluster.adapt` replaces expired jobs, but `cluster.scale` does not"
                )
        return sum(self._workers.values())

    def submit(self, batch: list[tuple[int, int]]) -> None:
        """Submits one task, or now and then two copies of it to different workers."""
        number, workers = next(self._numbers), list(self._workers)
        submit = functools.partial(self._client.submit, _play, self._wanted, batch)
        key = (self._group, _hash(batch))
        if number % _CHECKED or len(workers) < 2:
            tasks = [submit(key=key)]
        else:
            # Each time two others.
            first = number // _CHECKED % len(workers)
            pair = enumerate((workers[first:] + workers[:first])[:2])
            tasks = [submit(key=(*key, copy), workers=[worker], allow_other_workers=True) for copy, worker in pair]
        self.in_flight.update(tasks)
        self._finished.update(tasks)

    def take(self) -> tuple[str | None, float, list[str]]:
        """Waits for a task. Returns its name if it is one of two copies, its seconds, and its runs."""
        from distributed import TimeoutError as DaskTimeoutError

        while not self._finished.has_ready():
            self.threads()
            time.sleep(0.01)
        task, timeout = next(self._finished), _WARN_AFTER
        while not task.cancelled():
            try:
                took, runs = task.result(timeout)
            except DaskTimeoutError:
                if task.status == "error":
                    raise
                # The result was lost with its worker, or the network is slow.
                self.threads()
                timeout *= 2
                continue
            self.in_flight.remove(task)
            task.release()
            _, name, *copy = task.key
            return name if copy else None, took, runs
        raise _lost_scheduler()

    def release(self) -> None:
        """Drops all tasks. A notebook's traceback would keep them running, and their errors cached for the next sweep."""
        for task in self.in_flight:
            task.release()


def _hash(content: object) -> str:
    return hashlib.sha256(repr(content).encode()).hexdigest()[:32]


def _runs(tasks: _Tasks, left: list[tuple[int, int]]) -> Generator[str, None, None]:
    jobs = iter(left)

    def fill(count: int, size: int) -> None:
        while len(tasks.in_flight) < count and (batch := list(itertools.islice(jobs, size))):
            tasks.submit(batch)

    fill(max(1, tasks.threads()), 1)
    seconds, count = 0.0, 0
    played: dict[str, list[str]] = {}
    while tasks.in_flight:
        name, took, runs = tasks.take()
        if name and name not in played:
            played[name] = runs
        elif name and played.pop(name) != runs:
            why = "one of the machines may be faulty; a sweep has already stored its runs, so restart it with `force`"
            if tasks.has_metrics:
                why = f"a metric's function is not deterministic, or {why}"
            if tasks.has_policies:
                why = f"a policy is not deterministic or imports different code on each worker, or {why}"
            raise ClusterError(f"two workers disagree about task {name}: {why}")
        else:
            yield from runs
        # The runs so far say how many make a task: a power of two, so that tasks of a later sweep have the same content.
        seconds, count, size = seconds + took, count + len(runs), 1
        while size < 1_024 and 2 * size * seconds <= _TASK * count:
            size *= 2
        fill(max(_TASKS_MIN, _TASKS_PER_THREAD * tasks.threads()), size)


def played_by(
    client: Client, work: Work, planned: Plan, left: list[tuple[int, int]]
) -> Generator[str, None, None]:
    """Hands runs to the workers of a client, and yields them as they end. Raises `ClusterError`."""
    from concurrent.futures import CancelledError

    from distributed import KilledWorker

    tasks = _Tasks(client, _Input(work, tuple(planned.data), build()))
    try:
        yield from _runs(tasks, left)
    except (ClusterError, MetricError, PolicyError, ScenarioError):
        raise
    except KilledWorker as killed:
        why = "workers repeatedly died on the same runs, possibly by exceeding their memory limit or walltime"
        raise ClusterError(f"{why}; the last worker was {killed.last_worker.address}. {_RESUME}") from killed
    except Exception as wrong:
        # Dask reports a lost scheduler in many ways, depending on the call that notices it.
        if isinstance(wrong, CancelledError) or client.status != "running":
            raise _lost_scheduler() from wrong
        raise ClusterError(f"the Dask cluster failed: {type(wrong).__name__}: {wrong}. {_RESUME}") from wrong
    finally:
        tasks.release()
