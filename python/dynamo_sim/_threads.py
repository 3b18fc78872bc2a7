"""Work in a thread of its own, so that the calling thread stays free to receive Ctrl-C."""

from __future__ import annotations

import ctypes
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import Future, wait
from contextlib import contextmanager

from . import _native

# Seconds until a thread that does not stop is left behind. Its policy may be blocked in a system call.
_PATIENCE = 2.0

_policy_lock = threading.RLock()


def policy_lock() -> threading.RLock:
    """The lock that a run with policies holds, since all threads share `sys.modules` and the global generators."""
    return _policy_lock


@contextmanager
def started[T](act: Callable[[_native.Stop], T | None]) -> Iterator[Future[T]]:
    """Runs `act` beside the block, and stops it when the block is left. `act` returns None only if it was stopped."""
    global _policy_lock
    stop = _native.Stop()
    future: Future[T] = Future()

    def work() -> None:
        try:
            result = act(stop)
            if result is None:
                raise KeyboardInterrupt
        except BaseException as error:
            future.set_exception(error)
        else:
            future.set_result(result)

    thread = threading.Thread(target=work, daemon=True)
    try:
        thread.start()
        yield future
    finally:
        stop.set()
        deadline = time.monotonic() + _PATIENCE
        try:
            while thread.ident and wait([future], 0.1).not_done and time.monotonic() < deadline:
                # The simulator looks at `stop` between events, so a policy that loops needs an exception.
                ctypes.pythonapi.PyThreadState_SetAsyncExc(ctypes.c_ulong(thread.ident), ctypes.py_object(SystemExit))
        finally:
            # A thread that is left behind, also by a second Ctrl-C, may hold the lock forever.
            if thread.ident and not future.done():
                _policy_lock = threading.RLock()


def stoppable[T](act: Callable[[_native.Stop], T | None]) -> T:
    """The result of `act`, which Ctrl-C stops."""
    with started(act) as future:
        return future.result()
