"""The modules that a file of policies imports from its own directory.

They count as part of its source: results record their hash, workers get their text, and each run executes them anew.
Python's own import would execute them once in each process, so a run would depend on the runs before it.
"""

from __future__ import annotations

import ast
import builtins
import functools
import io
import os
import pickle
import sys
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from importlib.machinery import EXTENSION_SUFFIXES, PathFinder
from importlib.util import decode_source, resolve_name
from pathlib import Path
from types import CodeType, ModuleType
from typing import Any

# The path within the directory and the text of each file. The first is the file of policies.
type Sources = Sequence[tuple[str, str]]

_MAIN = "dynamo_sim_policies"


def collect(directory: Path, file: str, text: str) -> Sources:
    """A file with all that its import statements reach in `directory`, also from within functions."""
    found: dict[str, str] = {}
    waiting = [(file, text)]
    is_local = functools.cache(functools.partial(_is_local, directory))
    while waiting:
        for name in _imports(directory, *waiting.pop()):
            parts = name.split(".")
            for depth in range(len(parts) if is_local(parts[0]) else 0):
                source = _source(directory, "/".join(parts[: depth + 1]))
                if source and source[0] not in found:
                    found[source[0]] = source[1]
                    waiting.append(source)
    return ((file, text), *found.items())


def _imports(directory: Path, file: str, text: str) -> Iterator[str]:
    """The absolute names that a file imports. Some are not modules, but members of one."""
    # Errors are left to the execution, which reports them with their line if it gets there.
    with suppress(SyntaxError):
        for node in ast.walk(ast.parse(text)):
            if isinstance(node, ast.Import):
                yield from (alias.name for alias in node.names)
            elif isinstance(node, ast.ImportFrom):
                with suppress(ImportError):
                    base = resolve_name("." * node.level + (node.module or ""), _package(file))
                    members = [alias.name for alias in node.names]
                    if members == ["*"]:
                        members = sorted(path.stem for path in directory.joinpath(*base.split(".")).glob("[!._]*"))
                    yield from (base, *(f"{base}.{member}" for member in members))


def _package(file: str) -> str:
    return file.rpartition("/")[0].replace("/", ".")


def _is_local(directory: Path, name: str) -> bool:
    """Whether a top-level module lies in the directory, and can be executed many times. Compiled code cannot."""
    folder = directory / name
    if name in sys.stdlib_module_names or name in ("dynamo_sim", "__main__"):
        return False
    if not (folder / "__init__.py").is_file():
        if (directory / f"{name}.py").is_file():
            return True
        # As in Python, an installed package wins over a plain folder of its name.
        if not folder.is_dir() or getattr(PathFinder.find_spec(name), "origin", None):
            return False
    return not any(path.name.endswith(tuple(EXTENSION_SUFFIXES)) for path in folder.rglob("*"))


def _source(directory: Path, stem: str) -> tuple[str, str] | None:
    for file in (f"{stem}/__init__.py", f"{stem}.py"):
        if (directory / file).is_file():
            return file, decode_source((directory / file).read_bytes())
    return (f"{stem}/__init__.py", "") if (directory / stem).is_dir() else None


def executed(directory: str, sources: Sources) -> ModuleType:
    """A new module of the first source, which imports new modules of the others."""
    # Compiled modules, `importlib` and libraries use Python's own import.
    if directory not in sys.path:
        sys.path.append(directory)
    return _Importer(directory, sources).execute(_MAIN, *sources[0])


@functools.lru_cache(maxsize=256)
def _compiled(file: str, text: str) -> CodeType:
    return compile(text, file, "exec", dont_inherit=True)


class _Importer:
    """The modules of one run."""

    def __init__(self, directory: str, sources: Sources) -> None:
        self._directory, self._texts = directory, dict(sources[1:])
        self._main_name = Path(sources[0][0]).stem
        self._modules: dict[str, ModuleType] = {}
        self._builtins = {**vars(builtins), "__import__": self._import}

    def execute(self, name: str, file: str, text: str) -> ModuleType:
        # Dataclasses look their module up while they are defined.
        module = self._modules[name] = sys.modules[name] = ModuleType(name)
        path = os.path.join(self._directory, file)
        vars(module).update(__file__=path, __package__=_package(file), __builtins__=self._builtins)
        if file.endswith("/__init__.py"):
            module.__path__ = [os.path.dirname(path)]
        try:
            exec(_compiled(file, text), vars(module))
        except BaseException:
            del self._modules[name]
            raise
        return module

    def _file(self, name: str) -> str | None:
        stem = name.replace(".", "/")
        return next((file for file in (f"{stem}/__init__.py", f"{stem}.py") if file in self._texts), None)

    def _module(self, name: str) -> ModuleType:
        parent, _, member = name.rpartition(".")
        package = self._module(parent) if parent else None
        if (file := self._file(name)) is None:
            raise ModuleNotFoundError(f"No module named {name!r}", name=name)
        # The prefix leaves alone what the user's own script has imported under this name.
        name = f"{_MAIN}.{name}"
        if name not in self._modules:
            module = self.execute(name, file, self._texts[file])
            if package:
                setattr(package, member, module)
        return self._modules[name]

    def _own_name(self, name: str) -> str:
        """The name in `sys.modules` of a module that a pickle refers to."""
        local = name.removeprefix(f"{_MAIN}.")
        if self._file(local):
            return self._module(local).__name__
        return _MAIN if name == self._main_name and _is_local(Path(self._directory), name) else name

    @functools.cached_property
    def _pickle(self) -> ModuleType:
        """`pickle` with the classes of this run. Python's own would import second copies, which fail `isinstance`."""
        own_name = self._own_name

        class Unpickler(pickle.Unpickler):
            def find_class(self, module: str, name: str) -> Any:
                return super().find_class(own_name(module), name)

        module = ModuleType("pickle")
        vars(module).update(
            vars(pickle),
            Unpickler=Unpickler,
            load=lambda file, **options: Unpickler(file, **options).load(),
            loads=lambda data, **options: Unpickler(io.BytesIO(data), **options).load(),
        )
        return module

    def _import(
        self,
        name: str,
        globals: Mapping[str, Any] | None = None,
        locals: Mapping[str, Any] | None = None,
        fromlist: Sequence[str] | None = (),
        level: int = 0,
    ) -> ModuleType:
        name = resolve_name("." * level + name, (globals or {}).get("__package__"))
        if name == "pickle":
            return self._pickle
        top = name.partition(".")[0]
        # No import statement passes an empty list. C code does, and then expects the module in `sys.modules`.
        if fromlist in ((), []) or top in sys.stdlib_module_names or not self._file(top):
            return builtins.__import__(name, globals, locals, fromlist or ())
        module = self._module(name)
        if fromlist is None:
            return self._module(top)
        for member in getattr(module, "__all__", ()) if "*" in fromlist else fromlist:
            if not hasattr(module, member) and self._file(f"{name}.{member}"):
                self._module(f"{name}.{member}")
        return module
