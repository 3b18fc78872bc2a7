"""The files of results in a directory."""

from __future__ import annotations

import json
import tempfile
from collections.abc import Iterator, Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any

from ._errors import OutputError

MANIFEST = "manifest.json"


class Files(Mapping[str, bytes]):
    """The files that a manifest names, read when they are asked for."""

    def __init__(self, directory: Path, temporary: tempfile.TemporaryDirectory[str] | None = None) -> None:
        """`temporary` is the directory if it is to be deleted with this object."""
        self.directory, self.temporary = directory, temporary
        self.manifest = (directory / MANIFEST).read_bytes()
        self._names = [name for name in json.loads(self.manifest)["files"] if (directory / name).exists()]

    def verified(self) -> Path:
        """The directory. Raises `OutputError` if it holds other results by now."""
        if (self.directory / MANIFEST).read_bytes() != self.manifest:
            raise OutputError(f"{self.directory}: has been overwritten with other results")
        return self.directory

    def __getitem__(self, name: str) -> bytes:
        if name not in self._names:
            raise KeyError(name)
        return (self.verified() / name).read_bytes()

    def __iter__(self) -> Iterator[str]:
        return iter(self._names)

    def __len__(self) -> int:
        return len(self._names)

    def __reduce__(self) -> tuple[Any, ...]:
        """A pickle holds the contents, since it may be loaded on another machine or after the directory is gone."""
        return _restored, (None if self.temporary else str(self.directory), {**self, MANIFEST: self.manifest})


def _restored(directory: str | None, contents: Mapping[str, bytes]) -> Files:
    with suppress(OSError):
        if directory and all(Path(directory, name).read_bytes() == content for name, content in contents.items()):
            return Files(Path(directory))
    temporary = written(contents)
    return Files(Path(temporary.name), temporary)


def written(contents: Mapping[str, bytes]) -> tempfile.TemporaryDirectory[str]:
    """A temporary directory with these files."""
    temporary = tempfile.TemporaryDirectory(prefix="dynamo-sim-")
    for name, content in contents.items():
        Path(temporary.name, name).write_bytes(content)
    return temporary
