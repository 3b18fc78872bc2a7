"""The source of a user's policies: reading it, executing it, and saying what went wrong in it."""

from __future__ import annotations

import json
import os
import re
import shlex
import traceback
from importlib.util import decode_source
from pathlib import Path
from types import ModuleType, TracebackType
from typing import NamedTuple

from ._errors import ScenarioError
from ._modules import Sources, collect, executed
from ._threads import policy_lock

type Policies = str | os.PathLike[str] | None

# The optional methods of each kind of policy, by its required one.
_HOOKS = {"level": ["on_result"], "rank": ["on_sent", "on_response"], "place": [], "receive": [], "peers": []}
_STARTS_EXCHANGE = ["load", "start"]


class Code(NamedTuple):
    """Policies as every process gets them."""

    directory: str
    sources: Sources
    # How the commands that repeat a run begin.
    program: str
    # The required method of a kind of policy, and the name of a class of that kind.
    classes: tuple[tuple[str, str], ...]


class WrongResult(Exception):
    """A method has returned something else than it must."""

    def __init__(self, policy: object, method: str, returned: object, wanted: str) -> None:
        code = getattr(getattr(policy, method), "__code__", None)
        place = f" ({Path(code.co_filename).name}:{code.co_firstlineno})" if code else ""
        super().__init__(f"returned {returned!r:.200} from `{method}`{place}; expected {wanted}")


def read(policies: str | os.PathLike[str]) -> Code:
    """Reads a file, or takes a text of several lines. Raises `ScenarioError` unless it executes and has a policy."""
    if not isinstance(policies, str | os.PathLike):
        raise TypeError(
            "`policies` must be a file path or source code, because workers need the source and results record its "
            'hash. In a notebook, begin the cell with `%%writefile mine.py`, and pass policies="mine.py"'
        )
    given = os.fspath(policies)
    path, source = ("policies.py", given.encode()) if "\n" in given else (given, Path(given).read_bytes())
    name, directory = Path(path).resolve().name, Path(path).resolve().parent
    sources: Sources = ()
    try:
        sources = collect(directory, name, decode_source(source))
        with policy_lock():
            members = vars(executed(str(directory), sources))
    except (Exception, SystemExit) as error:
        message = described(sources, error, error.__traceback__)
        raise ScenarioError(f"{path} {message}", [(None, None, "policies", message)]) from error
    classes = [key for key in members if isinstance(members[key], type) and re.fullmatch(r"(?a)[A-Za-z]\w{0,63}", key)]
    kinds = tuple((method, key) for method in _HOOKS for key in classes if _is_of_kind(members[key], method))
    if not kinds:
        *others, last = (f"`{method}`" for method in _HOOKS)
        message = f"defines no class with a {', '.join(others)} or {last} method"
        raise ScenarioError(f"{path} {message}", [(None, None, "policies", message)])
    return Code(str(directory), sources, f"dynamo-sim --policies {shlex.quote(path)}", kinds)


def _is_of_kind(kind: type, method: str) -> bool:
    """Whether a class has `method`, or is a reconciliation policy that misspells it."""
    return hasattr(kind, method) or (method == "receive" and all(hasattr(kind, other) for other in _STARTS_EXCHANGE))


def constructed(module: ModuleType, name: str, parameters: str) -> object:
    """An instance of a class, with the keyword arguments in this JSON."""
    kind = getattr(module, name)
    if all(hasattr(kind, method) for method in _STARTS_EXCHANGE) and not any(hasattr(kind, key) for key in _HOOKS):
        raise TypeError("the class has `load` and `start`, but no `receive` method")
    known = [hook for method, hooks in _HOOKS.items() if hasattr(kind, method) for hook in hooks]
    # A policy with a misspelled method would run, and never learn anything.
    for method in dir(kind):
        if method.startswith("on_") and method not in known and callable(getattr(kind, method)):
            others = f"; it only calls `{'` and `'.join(known)}`" if known else ""
            raise TypeError(f"the simulator never calls `{method}`{others}")
    return kind(**json.loads(parameters))


def described(sources: Sources, error: BaseException, trace: TracebackType | None) -> str:
    """What a policy did wrong, with the last line of its sources that led to it."""
    files, message = dict(sources), str(error)
    frames = ((frame.f_code.co_filename, line) for frame, line in traceback.walk_tb(trace))
    lines = [f"{file}:{line}" for file, line in frames if file in files]
    if isinstance(error, SyntaxError) and error.filename in files and error.lineno:
        lines, message = [f"{error.filename}:{error.lineno}"], error.msg
    if not isinstance(error, WrongResult):
        message = f"raised {type(error).__name__}: {message}".removesuffix(": ")
    # The message goes into results, which must not depend on where objects lie in memory.
    return re.sub(r" at 0x[0-9a-fA-F]+", "", message) + (f" ({lines[-1]})" if lines else "")
