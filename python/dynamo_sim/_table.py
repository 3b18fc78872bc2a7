"""Tables of results, in plain Python until somebody wants a data frame."""

from __future__ import annotations

import csv
import io
import re
from collections.abc import Iterator, Mapping, Sequence
from functools import cached_property
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    import pandas
    import polars

# Every other column holds numbers, whatever its cells look like in one file: so any two tables of a scenario fit together.
_TEXTS = frozenset({"digest", "status", "op", "outcome", "window", "metric", "unit", "axis", "independent", "faults", "client"})
# CSV files have it before every label that a spreadsheet would take for a formula, or that begins with it.
GUARD = "'"
_COUNTS = frozenset({"setting", "versus", "seed", "seeds", "broken", "samples", "reads", "follows_gap"})


def column_types(columns: Sequence[str], texts: Sequence[str], integers: Sequence[str] = ()) -> dict[str, type]:
    """What the cells of each column are. `texts` and `integers` are the columns that hold those in this sweep."""
    return {
        name: str if name in _TEXTS or name in texts else int if name in _COUNTS or name in integers else float
        for name in columns
    }


def is_integer(cell: str) -> bool:
    """Whether a cell fits a column of 64-bit integers."""
    return re.fullmatch(r"-?[0-9]{1,19}", cell) is not None and -(2**63) <= int(cell) < 2**63


def is_number(cell: str) -> bool:
    try:
        float(cell)
    except ValueError:
        return False
    return True


def numeric_columns(columns: Sequence[str], axes: Sequence[Mapping[str, Any]]) -> dict[str, tuple[str, dict[str, float]]]:
    """A column for each axis of rates, durations or sizes: its name, the axis, and the number of each label."""
    return {
        name: (axis["name"], dict(zip(axis["values"], axis["numbers"], strict=True)))
        for axis in axes
        if "unit" in axis and axis["name"] in columns and (name := f"{axis['name']}_{axis['unit']}") not in columns
    }


class Table:
    """A table with a header; one type a column.

    Cells are numbers, texts, or None where there is no data.
    """

    def __init__(
        self, data: bytes, texts: Sequence[str] = (), integers: Sequence[str] = (), axes: Sequence[Mapping[str, Any]] = ()
    ) -> None:
        """Reads CSV. `texts` and `integers` are the columns that hold those in this sweep; `axes` are its axes."""
        self.columns, *rows = csv.reader(io.StringIO(data.decode(), newline=""))
        self._types = column_types(self.columns, texts, integers)
        cells = zip(*rows, strict=True) if rows else [()] * len(self.columns)
        self._cells: dict[str, list[Any]] = {
            name: [self._types[name](text.removeprefix(GUARD)) if text else None for text in column]
            for name, column in zip(self.columns, cells, strict=True)
        }
        for name, (axis, numbers) in numeric_columns(self.columns, axes).items():
            self.columns.append(name)
            self._types[name] = float
            self._cells[name] = [numbers[label] for label in self._cells[axis]]

    def __len__(self) -> int:
        return len(self._cells[self.columns[0]])

    def __getitem__(self, column: str) -> list[Any]:
        return self._cells[column]

    def __iter__(self) -> Iterator[dict[str, Any]]:
        """Rows, each by column."""
        for cells in zip(*self._cells.values(), strict=True):
            yield dict(zip(self.columns, cells, strict=True))

    def __repr__(self) -> str:
        return f"<Table: {len(self)} rows of {', '.join(self.columns[:6])}{', …' if len(self.columns) > 6 else ''}>"

    def to_pandas(self) -> pandas.DataFrame:
        """A pandas data frame."""
        import pandas

        kinds = {int: "Int64", float: "float64", str: "string"}
        return pandas.DataFrame(
            {name: pandas.Series(cells, dtype=kinds[self._types[name]]) for name, cells in self._cells.items()}
        )

    def to_polars(self) -> polars.DataFrame:
        """A polars data frame."""
        import polars

        kinds = {int: polars.Int64, float: polars.Float64, str: polars.String}
        return polars.DataFrame(self._cells, schema={name: kinds[self._types[name]] for name in self.columns})

    def _repr_html_(self) -> str:
        from html import escape

        shown = self.columns[:12]
        head = "".join(f"<th>{escape(name)}</th>" for name in shown)
        rows = (
            "".join(f"<td>{escape('' if row[name] is None else str(row[name]))}</td>" for name in shown)
            for row, _ in zip(self, range(20), strict=False)
        )
        body = "".join(f"<tr>{row}</tr>" for row in rows)
        return f"<table><tr>{head}</tr>{body}</table><p>{len(self)} rows, {len(self.columns)} columns</p>"


class LargeTable(Table):
    """A table that may have millions of rows. Data frames read its CSV directly, which is many times faster than Python."""

    def __init__(self, data: bytes, texts: Sequence[str], integers: Sequence[str]) -> None:
        self._data = data
        self.columns = data[: data.index(b"\n")].decode().split(",")
        self._types = column_types(self.columns, texts, integers)

    @cached_property
    def _cells(self) -> dict[str, list[Any]]:  # type: ignore[override]
        return Table(self._data, self._columns_of(str), self._columns_of(int))._cells

    def _columns_of(self, kind: type) -> list[str]:
        return [name for name in self.columns if self._types[name] is kind]

    def _guarded_columns(self) -> list[str]:
        return self._columns_of(str) if GUARD.encode() in self._data else []

    def to_pandas(self) -> pandas.DataFrame:
        """A pandas data frame."""
        import pandas

        kinds = {int: "Int64", float: "float64", str: "string"}
        # pandas parses floats much faster than nullable integers.
        parsed = {name: "string" if kind is str else "float64" for name, kind in self._types.items()}
        frame = pandas.read_csv(io.BytesIO(self._data), dtype=parsed, keep_default_na=False, na_values=[""])
        for name in self._guarded_columns():
            frame[name] = frame[name].str.removeprefix(GUARD)
        return frame.astype({name: kinds[kind] for name, kind in self._types.items()})

    def to_polars(self) -> polars.DataFrame:
        """A polars data frame."""
        import polars

        kinds = {int: polars.Int64, float: polars.Float64, str: polars.String}
        frame = polars.read_csv(self._data, schema={name: kinds[kind] for name, kind in self._types.items()})
        return frame.with_columns(polars.col(name).str.strip_prefix(GUARD) for name in self._guarded_columns())


def operation_table(data: bytes) -> Table:
    """The table of a run's operations, from the CSV of `dynamo-sim trace`."""
    texts = ["key", "name", "coordinator", "read", "written", "group", "region", "phase", "replicas", "write_id", "read_ids"]
    integers = ["size_bytes", "missed", "measured", "attempts", "stand_in", "stale", "siblings"]
    return LargeTable(data, texts, integers)
