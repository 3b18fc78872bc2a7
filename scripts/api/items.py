"""The public items of the crates, read from the JSON that rustdoc writes."""

import json
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

Json = Any


@dataclass(frozen=True)
class Item:
    """An item, by the crate that defines it and rustdoc's number for it there."""

    crate: str
    number: int


class Crates:
    """All crates of a folder of rustdoc's output. Follows re-exports from one into another."""

    def __init__(self, folder: Path) -> None:
        self.files = {path.stem: json.loads(path.read_text()) for path in sorted(folder.glob("dynamo_sim*.json"))}
        self.root = Item("dynamo_sim", self.files["dynamo_sim"]["root"])
        self.definitions = {
            (entry["kind"], *entry["path"]): Item(crate, int(number))
            for crate, file in self.files.items()
            for number, entry in file["paths"].items()
            if entry["crate_id"] == 0 and number in file["index"]
        }

    def find(self, crate: str, number: int) -> Item | None:
        """What a number in the JSON of `crate` refers to; None for an item of another project."""
        file = self.files[crate]
        if file["index"].get(str(number), {}).get("crate_id") == 0:
            return Item(crate, number)
        entry = file["paths"].get(str(number))
        return self.definitions.get((entry["kind"], *entry["path"])) if entry else None

    def json(self, item: Item) -> Json:
        return self.files[item.crate]["index"][str(item.number)]

    def inner(self, item: Item) -> tuple[str, Json]:
        """The kind of an item, and what rustdoc says about items of that kind."""
        return next(iter(self.json(item)["inner"].items()))

    def layer(self, item: Item) -> str:
        """The top-level module that defines an item, wherever else it is exported."""
        return self.files[item.crate]["paths"][str(item.number)]["path"][1]

    def has_attribute(self, item: Item, attribute: str) -> bool:
        return attribute in json.dumps(self.json(item)["attrs"])

    def members(self, module: Item) -> Iterator[tuple[str, Item, bool]]:
        """The names in a module, each with its item and whether the documentation hides it."""
        named, globbed = [], []
        for number in self.inner(module)[1]["items"]:
            item = Item(module.crate, number)
            kind, inner = self.inner(item)
            target = self.find(module.crate, inner["id"]) if kind == "use" else item
            if target is None:
                continue
            is_hidden = any(self.has_attribute(one, "doc(hidden)") for one in (item, target))
            if kind == "use" and inner["is_glob"]:
                globbed += [(name, one, hidden or is_hidden) for name, one, hidden in self.members(target)]
            else:
                named.append((inner["name"] if kind == "use" else self.json(item)["name"], target, is_hidden))
        yield from named
        shadowing = {name for name, _, _ in named}
        yield from (member for member in globbed if member[0] not in shadowing)

    def paths(self, module: Item, prefix: str = "", is_hidden: bool = False) -> Iterator[tuple[str, Item, bool]]:
        """Every public path below a module, but those of modules."""
        for name, item, hidden in self.members(module):
            if self.inner(item)[0] == "module":
                yield from self.paths(item, f"{prefix}{name}::", is_hidden or hidden)
            else:
                yield prefix + name, item, is_hidden or hidden
