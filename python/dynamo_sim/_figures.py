"""Figures: shown by a notebook, saved for a paper, or taken as a table."""

from __future__ import annotations

import csv
import io
import warnings
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import suppress
from functools import cached_property
from pathlib import Path
from typing import Any, NamedTuple

from . import _native
from ._table import Table, is_integer, is_number

Where = Mapping[str, object]
"""The value, or a list of values, that a setting must have on each of these axes."""
Redraw = Callable[[Where | None, float | str | None], _native.Drawing]
"""Builds a figure of a sweep again, for other settings or another percentile."""

_FORMATS = ("pdf", "svg", "png", "csv", "md", "tex")
_TEXTS = ("panel", "series", "x_label", "y_label")
_FLOATS = ("x", "x_low", "x_high", "y", "y_low", "y_high", "marked_failure_rate")


def pairs(where: Where | None) -> list[tuple[str, str]]:
    """Axes and values as `--where` has them."""
    return [
        (axis, str(value).lower() if isinstance(value, bool) else str(value))
        for axis, values in (where or {}).items()
        for value in (values if isinstance(values, Iterable) and not isinstance(values, str) else [values])
    ]


class _Picture(NamedTuple):
    name: str
    title: str
    svg: str


class Figure(_Picture):
    """A drawing, which a notebook shows. `caption` has its title and notes as one paragraph."""

    caption: str
    _csv: bytes
    _drawing: _native.Drawing | None = None
    _redraw: Redraw | None = None

    @classmethod
    def _of(cls, drawing: _native.Drawing, redraw: Redraw | None = None) -> Figure:
        title, svg, caption, table = drawing.parts()
        figure = cls(drawing.name(), title, svg)
        figure.caption, figure._csv, figure._drawing, figure._redraw = caption, table, drawing, redraw
        return figure

    def __getstate__(self) -> dict[str, Any]:
        """The native drawing cannot be pickled, so a copy has only the picture and the data."""
        return {name: value for name, value in vars(self).items() if name not in ("_drawing", "_redraw")}

    def _repr_svg_(self) -> str:
        return self.svg

    @cached_property
    def data(self) -> Table:
        """A row for each mark, or the rows of a table, as `plot --format csv` writes them."""
        header, *rows = csv.reader(io.StringIO(self._csv.decode(), newline=""))
        cells = {name: [row[at] for row in rows if row[at]] for at, name in enumerate(header)}
        texts = [name for name in header if name in _TEXTS or not all(map(is_number, cells[name]))]
        integers = [name for name in header if name not in _FLOATS and all(map(is_integer, cells[name]))]
        return Table(self._csv, texts, integers)

    def save(
        self,
        path: str | Path,
        *,
        width: str | None = None,
        height: str | None = None,
        font_size: str | None = None,
        title: bool | str = True,
        text: bool = False,
        where: Where | None = None,
        percentile: float | str | None = None,
        rename: Mapping[str, str] | None = None,
        style: Mapping[str, str] | None = None,
        x_axis: str | None = None,
        y_axis: str | None = None,
        reference: str | Path | Sequence[str | Path] = (),
    ) -> Path:
        """Writes a PDF, SVG, PNG or CSV file by the ending of `path`, and of a table also `.md` or `.tex`.

        The options are those of `dynamo-sim plot`. `title` is a new title, or `False` for `--no-title`.

        Raises `ValueError` for a wrong option, and `KeyError` if `where` leaves no data for the figure. Raises
        `OutputError` if the file cannot be written, belongs to stored results, or is one of the figure's inputs.
        """
        ending, drawing = Path(path).suffix[1:].lower(), self._drawing
        if ending not in _FORMATS:
            raise ValueError(f"{path}: the file name must end in one of .{', .'.join(_FORMATS)}")
        if drawing is None:
            raise ValueError("a copied or pickled figure cannot be redrawn; get the figure from its results instead")
        if where or percentile is not None:
            if self._redraw is None:
                raise ValueError("`where` and `percentile` apply only to figures of a sweep")
            drawing = self._redraw(where, percentile)
        options = {
            "width": width,
            "height": height,
            "font_size": font_size,
            "has_title": bool(title),
            "title": title if isinstance(title, str) else None,
            "text": text,
            "rename": [f"{old}={new}" for old, new in (rename or {}).items()],
            "style": [f"{label}={words}" for label, words in (style or {}).items()],
            "x_axis": x_axis,
            "y_axis": y_axis,
            "references": [reference] if isinstance(reference, str | Path) else list(reference),
        }
        for notice in drawing.save(str(path), ending, options):
            warnings.warn(notice, stacklevel=2)
        return Path(path)


class Figures(dict[str, Figure]):
    """Figures by name. There is none for what did not happen, such as stale reads."""

    _by_name: Callable[[str], Figure] | None = None
    """Draws a figure that has so little data that it must be asked for."""

    def __getstate__(self) -> dict[str, Any]:
        """A copy has no results to draw from."""
        return {}

    def __missing__(self, name: str) -> Figure:
        if self._by_name is not None:
            with suppress(KeyError):
                return self._by_name(name)
        raise KeyError(f"these results have no figure {name}; available: {', '.join(self)}")
