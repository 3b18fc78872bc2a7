"""Converts Python values, including those of NumPy and pandas, to the notation of scenarios."""

from __future__ import annotations

import json
from datetime import timedelta
from typing import Any


def _plain(value: Any) -> Any:
    """The equivalent of a value that `json` does not know. NumPy and pandas are recognised without importing them."""
    if isinstance(value, timedelta):
        # Only the Timedelta of pandas has nanoseconds.
        return f"{value // timedelta(microseconds=1) * 1000 + getattr(value, 'nanoseconds', 0)}ns"
    if getattr(getattr(value, "dtype", None), "kind", None) == "m":
        # `tolist` would drop the unit.
        if value.ndim:
            return list(value)
        return f"{value.astype('timedelta64[ns]').astype('int64')}ns"
    if hasattr(value, "tolist"):
        return value.tolist()
    if isinstance(value, range):
        return list(value)
    raise TypeError(f"a scenario cannot contain a value of type {type(value).__name__}")


def to_json(value: Any) -> str:
    """A value as JSON."""
    return json.dumps(value, default=_plain)


def to_text(value: Any) -> str:
    """A value as on the command line: JSON, but a text has no quotes."""
    text = to_json(value)
    return str(json.loads(text)) if text.startswith('"') else text
