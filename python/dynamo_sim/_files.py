"""The files of results in a directory."""

from __future__ import annotations

import os
import tempfile
from collections.abc import Iterator, Mapping
from contextlib import suppress
from pathlib import Path, PureWindowsPath
from typing import Any

from . import _native
from ._errors import OutputError

MANIFEST = "manifest.json"


class Files(Mapping[str, bytes]):
    """The files that a manifest names, read when they are asked for. Only the simulator opens them, and checks each."""

    def __init__(self, directory: Path, temporary: tempfile.TemporaryDirectory[str] | None = None) -> None:
        """`temporary` is the directory if it is to be deleted with this object."""
        self.directory, self.temporary = directory, temporary
        self.stored = _native.Stored(directory)
        self.manifest = self.stored.file(MANIFEST)
        # People delete the large files that they do not need, such as a history.
        self._names = [name for name in self.stored.names() if os.path.lexists(_within(directory, name))]

    def verified(self) -> Path:
        """The directory. Raises `OutputError` if it holds other results by now."""
        self.stored.verify(MANIFEST)
        return self.directory

    def __getitem__(self, name: str) -> bytes:
        if name not in self._names:
            raise KeyError(name)
        return self.stored.file(name)

    def __iter__(self) -> Iterator[str]:
        return iter(self._names)

    def __len__(self) -> int:
        return len(self._names)

    def __reduce__(self) -> tuple[Any, ...]:
        """A pickle holds the contents, since it may be loaded on another machine or after the directory is gone."""
        return _restored, (None if self.temporary else str(self.directory), {**self, MANIFEST: self.manifest})


def _restored(directory: str | None, contents: Mapping[str, bytes]) -> Files:
    with suppress(OSError):
        if directory:
            files = Files(Path(directory))
            if all(it == (files.manifest if name == MANIFEST else files.get(name)) for name, it in contents.items()):
                return files
    temporary = written(contents)
    return Files(Path(temporary.name), temporary)


def written(contents: Mapping[str, bytes]) -> tempfile.TemporaryDirectory[str]:
    """A temporary directory with these files."""
    temporary = tempfile.TemporaryDirectory(prefix="dynamo-sim-")
    for name, content in contents.items():
        _within(Path(temporary.name), name).write_bytes(content)
    return temporary


def _within(directory: Path, name: str) -> Path:
    """The place of a file. The rules of Windows cover both kinds of slashes, and drives."""
    if name in ("", "..") or PureWindowsPath(name).name != name:
        raise OutputError(f"{directory}: invalid file name in the results: {name!r} is a path")
    return directory / name
