"""A user's own metrics: functions from a run's table of operations to a number, a `Ratio` or None."""

from __future__ import annotations

import functools
import hashlib
import inspect
import math
import numbers
import os
import pickle
import traceback
from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from importlib.util import decode_source
from pathlib import Path
from types import CodeType, FunctionType
from typing import Any, Literal, NamedTuple, overload

from ._errors import MetricError, ScenarioError
from ._modules import Sources, collect, executed
from ._policies import described
from ._table import Table, operation_table
from ._threads import policy_lock


class Ratio(NamedTuple):
    """A value that a sweep pools: it divides the sums over all seeds. With a denominator of 0, the run has no value."""

    numerator: float
    denominator: float


type Better = Literal["lower", "higher"] | None
type Function = Callable[[Table], float | Ratio | None]
type Metrics = Function | Iterable[Function] | Mapping[str, Function] | str | os.PathLike[str]

# The attribute in which `metric` stores a function's direction.
_BETTER = "_dynamo_sim_better"


@overload
def metric[F: Function](function: F, /) -> F: ...
@overload
def metric[F: Function](*, better: Better = None) -> Callable[[F], F]: ...
def metric(function: Function | None = None, /, *, better: Better = None) -> Any:
    """Marks a function as a metric, as a file of metrics requires. `better` is "lower" or "higher", for `compare`."""
    if better not in ("lower", "higher", None):
        raise ValueError(f'better must be "lower", "higher" or None, got {better!r}')

    def mark(marked: Function) -> Function:
        setattr(marked, _BETTER, better)
        return marked

    return mark if function is None else mark(function)


@dataclass(frozen=True)
class Metric:
    """A metric as every process gets it. Two are equal if their code is."""

    name: str
    code: str
    better: Better
    function: Function = field(compare=False, repr=False)
    # The directory and the sources, if the function comes from a file.
    file: tuple[str, Sources] | None = field(default=None, compare=False, repr=False)

    def evaluate(self, operations: bytes) -> tuple[float | None, float | None]:
        """The value for a table in CSV, and the denominator if it is a ratio."""
        try:
            value = self.function(operation_table(operations))
        except (Exception, SystemExit) as error:
            raise MetricError(self._describe(error)) from error
        parts = tuple(value) if isinstance(value, Ratio) else (value,)
        if not all(part is None or isinstance(part, numbers.Real) for part in parts):
            raise MetricError(f"returned {value!r:.200}; expected a number, a `ds.Ratio` or None")
        if None in parts:
            return None, None
        floats = [float(part) for part in parts if part is not None]
        if any(map(math.isnan, floats)):
            return None, None
        return floats[0], floats[1] if isinstance(value, Ratio) else None

    def _describe(self, error: BaseException) -> str:
        # The first frame is that of `evaluate`, so the second is in the user's file.
        frames = traceback.extract_tb(error.__traceback__)[1:]
        own = [frame for frame in frames if frame.filename == frames[0].filename]
        place = f" ({Path(own[-1].filename).name}:{own[-1].lineno})" if own else ""
        return f"raised {type(error).__name__}: {error}".removesuffix(": ") + place

    def __reduce__(self) -> tuple[Any, ...]:
        if self.file:
            return _from_sources_by_name, (*self.file, self.name)
        return _unpickled, (self.name, self.code, self.better, _pickled(self.name, self.function))


def collected(metrics: Metrics) -> tuple[Metric, ...]:
    """The metrics of a file, of functions, or of a mapping from names to functions."""
    if isinstance(metrics, str | os.PathLike):
        return _from_file(Path(metrics))
    if isinstance(metrics, Mapping):
        named = list(metrics.items())
    else:
        functions = [metrics] if callable(metrics) else list(metrics)
        named = [(getattr(function, "__name__", ""), function) for function in functions]
    names = [name for name, _ in named]
    for name, function in named:
        if not callable(function):
            raise TypeError(f"`metrics` must hold functions, got {function!r:.200}")
        if name in ("", "<lambda>") or names.count(name) > 1:
            raise ValueError('each metric needs a name of its own; pass a dict, such as metrics={"name": function}')
    return tuple(
        Metric(name, _hash(_fingerprint(function, set())), getattr(function, _BETTER, None), function)
        for name, function in named
    )


def _from_file(path: Path) -> tuple[Metric, ...]:
    source, resolved = path.read_bytes(), path.resolve()
    sources: Sources = ()
    try:
        sources = collect(resolved.parent, resolved.name, decode_source(source))
        metrics = _from_sources(str(resolved.parent), sources)
    except (Exception, SystemExit) as error:
        message = described(sources, error, error.__traceback__)
        raise ScenarioError(f"{path} {message}", [(None, None, "metrics", message)]) from error
    if not metrics:
        message = "defines no metric; put `@ds.metric` before each function"
        raise ScenarioError(f"{path} {message}", [(None, None, "metrics", message)])
    return metrics


@functools.lru_cache(maxsize=4)
def _from_sources(directory: str, sources: Sources) -> tuple[Metric, ...]:
    with policy_lock():
        members = vars(executed(directory, sources))
    code = _hash(text for _, text in sources)
    marked = {name: item for name, item in members.items() if inspect.isfunction(item) and hasattr(item, _BETTER)}
    return tuple(
        Metric(name, code, getattr(function, _BETTER), function, (directory, sources))
        for name, function in marked.items()
    )


def _from_sources_by_name(directory: str, sources: Sources, name: str) -> Metric:
    return next(found for found in _from_sources(directory, sources) if found.name == name)


def _pickled(name: str, function: Function) -> bytes:
    """A function for another process. Only cloudpickle, part of Dask, can send one from a script or notebook."""
    try:
        import cloudpickle
    except ImportError:
        if getattr(function, "__module__", "") == "__main__" or "<" in getattr(function, "__qualname__", ""):
            raise TypeError(
                f"worker processes cannot import the metric `{name}`; "
                "pass a file as `metrics`, or run: pip install cloudpickle"
            ) from None
        return pickle.dumps(function)
    return bytes(cloudpickle.dumps(function))


def _unpickled(name: str, code: str, better: Better, function: bytes) -> Metric:
    return Metric(name, code, better, pickle.loads(function))


def _hash(texts: Iterable[str]) -> str:
    return hashlib.sha256("\0".join(texts).replace("\r\n", "\n").encode()).hexdigest()


def _fingerprint(value: object, seen: set[int]) -> Iterator[str]:
    """Texts that change with a function and the helpers and plain values that it uses. Objects give their type."""
    if value is None or isinstance(value, numbers.Number | str | bytes | range):
        yield repr(value)
        return
    if id(value) in seen:
        return
    # Only the objects that contain this one are skipped, which ends cycles.
    seen = seen | {id(value)}
    yield type(value).__name__
    if isinstance(value, CodeType):
        yield from (value.co_code.hex(), *value.co_names)
    for part in _parts(value):
        yield from _fingerprint(part, seen)


def _parts(value: object) -> Iterable[object]:
    if isinstance(value, tuple | list):
        return value
    if isinstance(value, set | frozenset):
        return sorted(value, key=repr)
    if isinstance(value, dict):
        return value.items()
    if isinstance(value, functools.partial):
        return value.func, value.args, value.keywords
    if isinstance(value, CodeType):
        return value.co_consts
    if isinstance(value, FunctionType):
        used = [value.__globals__[name] for name in _names(value.__code__) if name in value.__globals__]
        own = [part for part in used if not inspect.isfunction(part) or part.__module__ == value.__module__]
        closure = [cell.cell_contents for cell in value.__closure__ or ()]
        return value.__code__, value.__defaults__, value.__kwdefaults__, closure, own
    if inspect.ismethod(value):
        return value.__func__, getattr(value.__self__, "__dict__", None)
    if callable(value) and not inspect.isclass(value) and inspect.isfunction(type(value).__call__):
        return type(value).__call__, getattr(value, "__dict__", None)
    return ()


def _names(code: CodeType) -> list[str]:
    inner = [name for constant in code.co_consts if isinstance(constant, CodeType) for name in _names(constant)]
    return [*code.co_names, *inner]
