"""Opens the results in a directory."""

from __future__ import annotations

import json
import os
from pathlib import Path

from ._errors import OutputError
from ._files import MANIFEST, Files
from ._results import Run, Sweep


def open(directory: str | os.PathLike[str]) -> Run | Sweep:
    """Opens the results of `run`, `sweep`, `merge`, `choose` or `drill`, which any release may have written.

    Nothing is simulated. `summary` has the current format, and the tables have the columns that were stored. Raises
    `OutputError` if the directory holds no such results, or a file is damaged.
    """
    path = Path(directory)
    if not (path / MANIFEST).is_file():
        raise OutputError(f"{path}: {_why_not(path)}")
    files = Files(path)
    for name in files:
        files.stored.verify(name)
    is_sweep, text = files.stored.summary()
    summary = json.loads(text)
    result: Run | Sweep
    if is_sweep:
        result = Sweep(summary["status"], files)
    else:
        result = Run(files.manifest, summary["status"], [summary["digest"]], files)
    result.summary = result.summary | summary
    return result


def _why_not(path: Path) -> str:
    if not path.is_dir():
        return "no such directory"
    if (path / "journal.partial").exists():
        return (
            "the sweep is not finished; resume it, or use `dynamo-sim merge --partial` to write results for its "
            "finished runs"
        )
    if (path / "nines.json").exists():
        return "contains `nines` estimates, not runs; read nines.json or nines.csv directly"
    below = sorted(str(found.parent) for found in path.glob(f"*/{MANIFEST}") if not found.match("shard-*/*"))
    return "contains no run or sweep results" + (f"; did you mean {' or '.join(below[:3])}?" if below else "")
