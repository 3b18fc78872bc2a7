"""Runs with Python policies in other processes, since threads would wait for the interpreter's lock.

These are plain subprocesses: `multiprocessing` would execute the user's script again in each of them.
"""

from __future__ import annotations

import os
import pickle
import signal
import subprocess
import sys
import threading
import weakref
from collections.abc import Generator
from concurrent.futures import FIRST_COMPLETED, ThreadPoolExecutor, wait
from contextlib import suppress
from queue import SimpleQueue
from typing import Any, BinaryIO

from . import _native
from ._errors import PolicyError
from ._work import Job, Work, simulate

if sys.platform == "win32":
    import msvcrt

_SERVE = "import sys; sys.path[:] = sys.argv[2:]; from dynamo_sim._processes import serve; serve(int(sys.argv[1]))"


class Processes:
    """The worker processes of one sweep or check. They start when they are needed."""

    def __init__(self, work: Work, data: list[tuple[str, str]]) -> None:
        self._work, self._data = work, data
        self._workers: list[_Worker] = []

    def results(self, jobs: list[Job], count: int) -> Generator[Any]:
        """Runs `count` jobs at a time, and yields their results as they come."""
        count = min(count, len(jobs))
        while len(self._workers) < count:
            self._workers.append(_Worker())
        waiting = ((self._work, self._data, job) for job in jobs)
        busy = {worker.thread.submit(worker.ask, *next(waiting)): worker for worker in self._workers[:count]}
        while busy:
            for future in wait(busy, return_when=FIRST_COMPLETED).done:
                worker, result = busy.pop(future), future.result()
                if request := next(waiting, None):
                    busy[worker.thread.submit(worker.ask, *request)] = worker
                yield result

    def close(self) -> None:
        """Ends the processes, also in the middle of a run."""
        while self._workers:
            self._workers.pop().close()


class ThreadProcess:
    """A process for the jobs of the calling thread. It ends with the thread, or when that turns to other work."""

    _local = threading.local()

    def __init__(self, work: Work, data: list[tuple[str, str]]) -> None:
        self._input, self._worker = (work, data), _Worker()
        self._close = weakref.finalize(self, self._worker.close)

    @classmethod
    def result(cls, work: Work, data: list[tuple[str, str]], job: Job, may_retry: bool = True) -> Any:
        own = getattr(cls._local, "own", None)
        if own is None or not own._close.alive or own._input != (work, data):
            own = cls._local.own = cls(work, data)
        try:
            return own._worker.ask(work, data, job)
        except BaseException:
            has_ended = own._worker.has_ended()
            own._close()
            # A batch system signals all processes of a job at its walltime, which is no fault of the policy.
            if not (has_ended and may_retry):
                raise
        return cls.result(work, data, job, may_retry=False)


class _Worker:
    """A process, and the thread that waits for its answers."""

    def __init__(self) -> None:
        # Answers have a pipe of their own, because anything may print to standard output, even while Python starts.
        reading, writing = os.pipe()
        self._answers = os.fdopen(reading, "rb")
        inherit: dict[str, Any]
        if sys.platform == "win32":
            handle = msvcrt.get_osfhandle(writing)
            os.set_handle_inheritable(handle, True)
            inherit = {"startupinfo": subprocess.STARTUPINFO(lpAttributeList={"handle_list": [handle]})}
        else:
            handle, inherit = writing, {"pass_fds": [writing]}
        try:
            command = [sys.executable, "-u", "-c", _SERVE, str(handle), *sys.path]
            self._process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, **inherit)
        finally:
            os.close(writing)
        self.thread = ThreadPoolExecutor(1)

    def ask(self, work: Work, data: list[tuple[str, str]], job: Job) -> Any:
        assert self._process.stdin
        try:
            pickle.dump((work, data, job), self._process.stdin)
            self._process.stdin.flush()
            answer = pickle.load(self._answers)
        except (EOFError, OSError, pickle.UnpicklingError):
            setting = "" if work.is_check else f"setting {job[0]}, "
            ended = f"the worker process for {setting}seed {job[1]} ended with status {self._process.wait()}"
            raise PolicyError(f"{ended}; either a policy terminated the process, or it ran out of memory") from None
        if isinstance(answer, Exception):
            raise answer
        return answer

    def has_ended(self) -> bool:
        return self._process.poll() is not None

    def close(self) -> None:
        with suppress(OSError), self._process, self._answers:
            self._process.kill()
            self.thread.shutdown()


def serve(pipe: int) -> None:
    """A worker: answers each job on standard input with its result in `pipe`."""
    signal.signal(signal.SIGINT, signal.SIG_IGN)
    if sys.platform == "win32":
        pipe = msvcrt.open_osfhandle(pipe, os.O_WRONLY)
    os.set_inheritable(pipe, False)
    requests: SimpleQueue[Any] = SimpleQueue()
    threading.Thread(target=_receive, args=(os.fdopen(os.dup(0), "rb"), requests), daemon=True).start()
    # A policy must not read the jobs, and what it prints goes to standard error.
    os.dup2(os.open(os.devnull, os.O_RDONLY), 0)
    os.dup2(2, 1)
    plan = None
    with suppress(BrokenPipeError), os.fdopen(pipe, "wb") as answers:
        while True:
            work, data, job = requests.get()
            try:
                plan = plan or work.plan()
                if plan.data != data:
                    raise OSError("a data file of the scenario has changed since the first run")
                pickle.dump(simulate(plan, [job], _native.Stop())[0], answers)
            except Exception as error:
                pickle.dump(error, answers)
            answers.flush()


def _receive(jobs: BinaryIO, requests: SimpleQueue[Any]) -> None:
    """Passes jobs on. The pipe closes however the parent ends, and then this process ends too, even within a run."""
    try:
        while True:
            requests.put(pickle.load(jobs))
    finally:
        os._exit(1)
