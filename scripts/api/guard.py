#!/usr/bin/env python3
"""Writes Rust that compiles only while the API of a released commit keeps its shape.

Usage: scripts/api/guard.py COMMIT > tests/released/api.rs

It covers the documented API, and the hidden paths that tests/compat/old_paths.rs lists.
Rustdoc's JSON is not stable; this reads that of Rust 1.100.
"""

import os
import re
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

from items import Crates, Item, Json
from spelling import Speller, is_named

ROOT = Path(__file__).resolve().parents[2]
# The traits of std that programs rely on.
TRAITS = (
    "Clone Copy Debug Default Display Eq Error From FromStr Hash Iterator Ord PartialEq PartialOrd Send Sync"
).split()


def documented(commit: str) -> Crates:
    with tempfile.TemporaryDirectory() as checkout:
        archive = subprocess.check_output(["git", "archive", commit], cwd=ROOT)
        subprocess.run(["tar", "x"], input=archive, cwd=checkout, check=True)
        flags = "-Z unstable-options --output-format json --document-hidden-items"
        environment = {**os.environ, "RUSTC_BOOTSTRAP": "1", "RUSTDOCFLAGS": flags, "CARGO_TARGET_DIR": "target"}
        subprocess.run(["cargo", "doc", "--no-deps", "--lib", "--quiet"], cwd=checkout, env=environment, check=True)
        return Crates(Path(checkout, "target/doc"))


def old_paths() -> set[str]:
    """The hidden paths that every build has."""
    lists = re.findall(r"\.\nresolve! \{(.*?)\}", (ROOT / "tests/compat/old_paths.rs").read_text(), re.DOTALL)
    entries = re.findall(r"([\w:]+): ([^;]*);", "".join(lists))
    return {f"{module}::{name}" for module, names in entries for name in names.split()}


def free_to_grow(crates: Crates, items: dict[str, Item]) -> Iterator[Item]:
    """The listed types. A re-export is refused, since it would free a type of another layer unnoticed."""
    for path in Path(__file__).with_name("free-to-grow.txt").read_text().splitlines():
        if not path.startswith("#"):
            assert path in items, f"free-to-grow.txt: there is no {path}"
            layer = crates.layer(items[path])
            assert path.startswith(f"{layer}::"), f"free-to-grow.txt: {path} only re-exports a type of `{layer}`"
            yield items[path]


class Guard:
    def __init__(self, crates: Crates) -> None:
        self.crates = crates
        listed = old_paths()
        paths = sorted(crates.paths(crates.root), key=lambda one: (one[2], len(one[0]), one[0]))
        self.kept = [(path, item) for path, item, is_hidden in paths if not is_hidden or path in listed]
        self.names: dict[Item, str] = {}
        for path, item in self.kept:
            self.names.setdefault(item, path)
        self.free_to_grow = set(free_to_grow(crates, {path: item for path, item, _ in paths}))
        for path, item, is_hidden in paths:
            assert is_hidden or item not in self.free_to_grow, f"{path} is documented, so it cannot be free to grow"

    def lines(self) -> Iterator[str]:
        for path, item in self.kept:
            if path != self.names[item]:
                yield self.alias(item, path)
        for item, path in sorted(self.names.items(), key=lambda entry: entry[1]):
            yield from self.shape(item, path)

    def shape(self, item: Item, path: str) -> Iterator[str]:
        kind, inner = self.crates.inner(item)
        speller = self.speller(item)
        if kind in ("struct", "enum"):
            yield from self.data_type(item, path)
        elif kind == "function":
            yield self.function(speller, path, inner)
        elif kind == "constant":
            yield check(speller, f"let _: {speller.type(inner['type'])} = {path};")
        elif kind == "type_alias":
            own = instance(path, speller.declare(inner["generics"]))
            yield check(speller, f"let _: &{speller.type(inner['type'])} = any::<&{own}>();")
        elif kind == "trait":
            yield self.trait(item, path, inner)

    def alias(self, item: Item, path: str) -> str:
        """An item is guarded under one path, so its other paths must not come to mean another item."""
        (kind, inner), speller = self.crates.inner(item), self.speller(item)
        if kind in ("struct", "enum", "type_alias"):
            parameters = speller.declare(inner["generics"])
            own, guarded = (instance(one, parameters) for one in (path, self.names[item]))
            return check(speller, f"let _: Option<&{guarded}> = any::<Option<&{own}>>();")
        return "\n".join([f"use dynamo_sim::{path} as _;", *self.shape(item, path)])

    def speller(self, item: Item) -> Speller:
        return Speller(self.crates, self.names, item.crate)

    def parts(self, item: Item, numbers: list[int]) -> Iterator[tuple[str, str, Json]]:
        for part in (Item(item.crate, number) for number in numbers if number is not None):
            yield self.crates.json(part)["name"], *self.crates.inner(part)

    def data_type(self, item: Item, path: str) -> Iterator[str]:
        kind, inner = self.crates.inner(item)
        speller = self.speller(item)
        own = instance(path, speller.declare(inner["generics"]))
        may_grow = item in self.free_to_grow
        if kind == "struct":
            arms = [self.arm(speller, item, path, may_grow)]
        else:
            variants = [Item(item.crate, number) for number in inner["variants"]]
            arms = [self.arm(speller, one, f"{path}::{self.crates.json(one)['name']}", may_grow) for one in variants]
            if may_grow or self.crates.has_attribute(item, "non_exhaustive"):
                arms.append("_ => {}")
        yield check(speller, f"match any::<&{own}>() {{ {' '.join(arms)} }}")
        traits = []
        for _, _, block in self.parts(item, inner["impls"]):
            if block["trait"] is None:
                yield from self.associated(item, block)
            elif not (block["blanket_impl"] or block["is_negative"] or speller.generics):
                is_own = block["for"].get("resolved_path", {}).get("id") == item.number
                is_generic = self.speller(item).declare(block["generics"])
                is_ours = self.crates.find(item.crate, block["trait"]["id"]) in self.names
                if is_own and not is_generic and (is_ours or block["trait"]["path"].split("::")[-1] in TRAITS):
                    traits.append(speller.path(block["trait"]))
        if traits := sorted(filter(is_named, traits)):
            yield f"implements!({path}: {' + '.join(traits)});"

    def arm(self, speller: Speller, item: Item, path: str, may_grow: bool) -> str:
        """An arm of a `match` that names all fields of a struct or a variant, and states their types."""
        shape = self.crates.inner(item)[1]["kind"]
        is_open = may_grow or self.crates.has_attribute(item, "non_exhaustive")
        if isinstance(shape, str):
            return f"{path}{' { .. }' * is_open} => {{}}"
        inner = next(iter(shape.values()))
        is_tuple = isinstance(inner, list)
        is_open |= None in inner if is_tuple else inner["has_stripped_fields"]
        patterns, types = [], ""
        for name, _, json in self.parts(item, inner if is_tuple else inner["fields"]):
            variable = f"_{name}" if is_tuple else identifier(name)
            patterns.append(f"{name}: {variable}" if is_tuple else variable)
            types += f" is::<{speller.type(json)}>({variable});"
        return f"{path} {{ {', '.join(patterns + ['..'] * is_open)} }} => {{{types} }}"

    def associated(self, item: Item, block: Json) -> Iterator[str]:
        for name, kind, inner in self.parts(item, block["items"]):
            speller = self.speller(item)
            speller.declare(block["generics"])
            speller.self_type = speller.type(block["for"])
            path = f"<{speller.self_type}>::{identifier(name)}"
            if kind == "function":
                yield self.function(speller, path, inner)
            elif kind == "assoc_const":
                spelled = speller.type(inner["type"])
                if item in self.free_to_grow:
                    spelled = re.sub(r"; \d+\]", "; _]", spelled)
                yield check(speller, f"let _: {spelled} = {path};")

    def function(self, speller: Speller, path: str, json: Json) -> str:
        """A call with arguments of the released types."""
        path = instance(path, speller.declare(json["generics"]))
        types = [speller.type(one) for _, one in json["sig"]["inputs"]]
        parameters = [f"_{at}: {one}" for at, one in enumerate(types) if is_named(one)]
        arguments = [f"_{at}" if is_named(one) else f"any::<{one}>()" for at, one in enumerate(types)]
        call, output = f"{path}({', '.join(arguments)})", speller.type(json["sig"]["output"])
        if "impl " in call or not is_named(" ".join(speller.generics + speller.predicates)):
            return f"// Not guarded, since a bound names a type without a released path: {path}"
        if is_named(output):
            return check(speller, call, ", ".join(parameters), output)
        return check(speller, f"let _: {'_' if 'impl ' in output else output} = {call};", ", ".join(parameters))

    def trait(self, item: Item, path: str, json: Json) -> str:
        """One implementation with all methods, and one with only those that are required."""
        required: list[str] = []
        provided: list[str] = []
        for name, kind, inner in self.parts(item, json["items"]):
            speller = self.speller(item)
            speller.is_in_closure = True
            if kind == "function":
                inputs = [f"{one if one == 'self' else '_'}: {speller.type(of)}" for one, of in inner["sig"]["inputs"]]
                text = f"fn {name}({', '.join(inputs)}) -> {speller.type(inner['sig']['output'])} {{ any() }}"
                (provided if inner["has_body"] else required).append(text)
            elif kind == "assoc_type":
                required.append(f"type {name} = u8;")
            else:
                required.append(f"const {name}: {speller.type(inner['type'])} = any();")
        provided = [text for text in provided if is_named(text.replace("_:", ""))]
        if not is_named(" ".join(required).replace("_:", "")):
            return f"// Not guarded, since a method names a type without a released path: {path}"
        supertraits = self.speller(item).bounds(json["bounds"])
        return "\n".join(
            f"const _: () = {{ struct Own<T>(T); impl<T> {path} for Own<T> where Self: {supertraits} "
            f"{{ {' '.join(methods)} }} }};"
            for methods in ([required, required + provided] if provided else [required])
        )


def identifier(name: str) -> str:
    return f"r#{name}" if name in ("for", "in", "where", "type", "as", "match", "if") else name


def instance(path: str, parameters: list[str]) -> str:
    return f"{path}::<{', '.join(parameters)}>" if parameters else path


def check(speller: Speller, body: str, parameters: str = "", output: str = "()") -> str:
    generics = ", ".join(["'a", *speller.generics])
    returns = f" -> {output}" * (output != "()")
    predicates = f" where {', '.join(speller.predicates)}" * bool(speller.predicates)
    return f"fn f<{generics}>({parameters}){returns}{predicates} {{ {body} }}"


def write(commit: str, crates: Crates) -> None:
    print(f"// Generated by `scripts/api/guard.py {commit}`. If a line does not compile, mend the API, not the line.")
    in_prelude = r"std::(?:marker|clone|default|convert|iter|cmp(?!::Ordering)|ops(?=::Fn))::"
    for number, line in enumerate(Guard(crates).lines()):
        print(re.sub(in_prelude, "", line).replace("fn f<", f"fn f{number}<"))


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    write(sys.argv[1], documented(sys.argv[1]))
