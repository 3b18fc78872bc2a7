"""Runs with Python policies in other processes, since threads would wait for the interpreter's lock.

These are plain subprocesses: `multiprocessing` would execute the user's script again in each of them.
"""

from __future__ import annotations

import os
import pickle
import signal
import subprocess
import sys
from collections.abc import Generator
from concurrent.futures import FIRST_COMPLETED, ThreadPoolExecutor, wait
from contextlib import suppress

from . import _native
from ._errors import PolicyError

Job = tuple[int, int]

_SERVE = "import sys; sys.path[:] = sys.argv[1:]; from dynamo_sim._processes import serve; serve()"


class Processes:
    """The worker processes of one sweep. They start when they are first needed."""

    def __init__(self, what: _native.What, planned: _native.Plan, count: int) -> None:
        self._what, self._planned, self._data, self._count = what, planned, planned.data, count
        self._workers: list[subprocess.Popen[bytes]] = []
        self._threads = ThreadPoolExecutor(max(2, count))

    def verify(self) -> None:
        """Simulates the first run of each policy in two processes. Raises `PolicyError` if they differ."""
        for job, message in self._planned.policy_probes():
            one, other = self._played([job, job], 2)
            if one != other:
                raise PolicyError(message)

    def played(self, jobs: list[Job]) -> Generator[str, None, None]:
        """Yields the runs as they end."""
        return self._played(jobs, min(self._count, len(jobs)))

    def close(self) -> None:
        """Ends the processes, also in the middle of a run."""
        for worker in self._workers:
            worker.kill()
        self._threads.shutdown()
        for worker in self._workers:
            with suppress(OSError), worker:
                pass

    def _played(self, jobs: list[Job], count: int) -> Generator[str, None, None]:
        while len(self._workers) < count:
            command = [sys.executable, "-c", _SERVE, *sys.path]
            self._workers.append(subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE))
        waiting = iter(jobs)
        busy = {self._threads.submit(self._ask, worker, next(waiting)): worker for worker in self._workers[:count]}
        while busy:
            for future in wait(busy, return_when=FIRST_COMPLETED).done:
                worker, run = busy.pop(future), future.result()
                if job := next(waiting, None):
                    busy[self._threads.submit(self._ask, worker, job)] = worker
                yield run

    def _ask(self, worker: subprocess.Popen[bytes], job: Job) -> str:
        assert worker.stdin and worker.stdout
        try:
            pickle.dump((self._what, self._data, job), worker.stdin)
            worker.stdin.flush()
            answer = pickle.load(worker.stdout)
        except (EOFError, OSError, pickle.UnpicklingError):
            ended = f"the process of setting {job[0]}, seed {job[1]} ended with status {worker.wait()}"
            raise PolicyError(f"{ended}: a policy has ended it, or it ran out of memory") from None
        if isinstance(answer, Exception):
            raise answer
        return answer


def serve() -> None:
    """A worker: answers each job on standard input with its run, until the sweep ends."""
    signal.signal(signal.SIGINT, signal.SIG_IGN)
    # What a policy reads or prints must not mix with the jobs and the runs.
    jobs, runs = os.fdopen(os.dup(0), "rb"), os.fdopen(os.dup(1), "wb")
    os.dup2(os.open(os.devnull, os.O_RDONLY), 0)
    os.dup2(2, 1)
    sys.stdout = sys.stderr
    planned = None
    with suppress(EOFError, BrokenPipeError), runs:
        while True:
            what, data, (setting, seed) = pickle.load(jobs)
            try:
                planned = planned or _native.Plan(what)
                if planned.data != data:
                    raise OSError("a data file of the scenario has changed during the sweep")
                pickle.dump(planned.play(setting, seed, _native.Stop()), runs)
            except Exception as error:
                pickle.dump(error, runs)
            runs.flush()
