"""The source of a user's policies: reading it, executing it, and saying what went wrong in it."""

from __future__ import annotations

import json
import os
import re
import shlex
import sys
import traceback
from importlib.util import decode_source
from pathlib import Path
from types import ModuleType, TracebackType
from typing import NamedTuple, TypeAlias

from ._errors import ScenarioError

Policies: TypeAlias = str | os.PathLike[str] | None

# The optional methods of each kind of policy, by its required one.
_HOOKS = {"level": ["on_result"], "rank": ["on_sent", "on_response"]}


class Code(NamedTuple):
    """Policies as every process gets them."""

    # The file without its directory, as messages name it.
    name: str
    text: str
    # How the commands that repeat a run begin.
    program: str
    # The names of the classes of each kind.
    levels: tuple[str, ...]
    selections: tuple[str, ...]


class WrongResult(Exception):
    """A method has returned something else than it must."""

    def __init__(self, policy: object, method: str, returned: object, wanted: str) -> None:
        code = getattr(getattr(policy, method), "__code__", None)
        place = f" ({Path(code.co_filename).name}:{code.co_firstlineno})" if code else ""
        super().__init__(f"returned {returned!r:.200} from `{method}`{place}, and not {wanted}")


def read(policies: str | os.PathLike[str]) -> Code:
    """Reads a file, or takes a text of several lines. Raises `ScenarioError` unless it executes and has a policy."""
    if not isinstance(policies, str | os.PathLike):
        raise TypeError("`policies` is the path of a file or its text, because results record a hash of the source")
    given = os.fspath(policies)
    path, source = ("policies.py", given.encode()) if "\n" in given else (given, Path(given).read_bytes())
    name = Path(path).name
    try:
        text = decode_source(source)
        members = vars(executed(name, text))
    except (Exception, SystemExit) as error:
        message = described(name, error, error.__traceback__)
        raise ScenarioError(f"{path} {message}", [(None, None, "policies", message)]) from error
    classes = [key for key in members if isinstance(members[key], type) and re.fullmatch(r"(?a)[A-Za-z]\w{0,63}", key)]
    levels, selections = (tuple(key for key in classes if hasattr(members[key], method)) for method in _HOOKS)
    if not levels and not selections:
        message = "has no class with a method `level` or `rank`"
        raise ScenarioError(f"{path} {message}", [(None, None, "policies", message)])
    return Code(name, text, f"dynamo-sim --policies {shlex.quote(path)}", levels, selections)


def executed(name: str, text: str) -> ModuleType:
    """A new module with this source."""
    module = ModuleType("dynamo_sim_policies")
    # Dataclasses look their module up while they are defined.
    sys.modules[module.__name__] = module
    exec(compile(text, name, "exec", dont_inherit=True), vars(module))
    return module


def constructed(module: ModuleType, name: str, parameters: str) -> object:
    """An instance of a class, with the keyword arguments in this JSON."""
    kind = getattr(module, name)
    known = [hook for method, hooks in _HOOKS.items() if hasattr(kind, method) for hook in hooks]
    # A policy with a misspelled method would run, and never learn anything.
    for method in dir(kind):
        if method.startswith("on_") and method not in known and callable(getattr(kind, method)):
            raise TypeError(f"the simulator never calls `{method}`, only `{'` and `'.join(known)}`")
    return kind(**json.loads(parameters))


def described(name: str, error: BaseException, trace: TracebackType | None) -> str:
    """What a policy did wrong, with the last line of the file `name` that led to it."""
    lines = [line for frame, line in traceback.walk_tb(trace) if frame.f_code.co_filename == name]
    message = str(error)
    if isinstance(error, SyntaxError) and error.filename == name and error.lineno:
        lines, message = [error.lineno], error.msg
    if not isinstance(error, WrongResult):
        message = f"raised {type(error).__name__}: {message}".removesuffix(": ")
    # The message goes into results, which must not depend on where objects lie in memory.
    return re.sub(r" at 0x[0-9a-fA-F]+", "", message) + (f" ({name}:{lines[-1]})" if lines else "")
