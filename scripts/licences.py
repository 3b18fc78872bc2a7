#!/usr/bin/env python3
"""Writes the licence notices of the crates that the program depends on.

Usage: scripts/licences.py TARGET OUTPUT [PACKAGE], where TARGET is a target triple, and PACKAGE is the workspace member
to describe instead of the program. Fails if a dependency has no licence file.
"""

import html
import json
import re
import subprocess
import sys
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[1]
PROGRAM = "dynamo-sim"
PLAYGROUND = "dynamo-sim-wasm"
NOTICE_PREFIXES = ("license", "licence", "unlicense", "copying", "copyright", "notice")

Package = dict[str, Any]


def dependencies(target: str, root: str) -> list[Package]:
    """Returns the program's third-party crates, without those that only tests and build scripts use."""
    command = ["cargo", "metadata", "--locked", "--format-version", "1", "--filter-platform", target]
    metadata = json.loads(subprocess.run(command, cwd=ROOT, check=True, stdout=subprocess.PIPE).stdout)
    packages = {package["id"]: package for package in metadata["packages"]}
    edges = {node["id"]: node["deps"] for node in metadata["resolve"]["nodes"]}
    members = set(metadata["workspace_members"])

    pending = [member for member in members if packages[member]["name"] == root]
    reached = set(pending)
    while pending:
        for edge in edges[pending.pop()]:
            is_normal = any(kind["kind"] is None for kind in edge["dep_kinds"])
            if is_normal and edge["pkg"] not in reached:
                reached.add(edge["pkg"])
                pending.append(edge["pkg"])

    crates = [packages[package_id] for package_id in reached - members]
    return sorted(crates, key=lambda crate: (crate["name"], crate["version"]))


def notice_files(folder: Path, declared: str | None) -> list[Path]:
    """Returns a crate's declared licence file, its top-level notices, and those in folders such as `.licenses`."""
    files = {folder / declared} if declared else set()
    for entry in folder.iterdir():
        if entry.name.lower().lstrip(".").startswith(NOTICE_PREFIXES):
            files.update(entry.rglob("*") if entry.is_dir() else [entry])
    return sorted(file for file in files if file.is_file())


def npm_dependencies(folder: Path) -> list[Package]:
    """Returns the installed packages that a page bundles, described like crates."""
    packages = []
    for path, locked in json.loads((folder / "package-lock.json").read_text())["packages"].items():
        name = path.rpartition("node_modules/")[2]
        if name and not locked.get("dev") and "esbuild" not in name:
            described = {"name": name, "version": locked["version"], "license": locked["license"], "repository": None}
            packages.append(described | {"manifest_path": folder / path / "package.json", "license_file": None})
    return packages


def standard_library(seen: dict[str, str]) -> str:
    """Formats the notices of Rust's standard library, which Rust ships as a page."""
    sysroot = subprocess.run(["rustc", "--print", "sysroot"], check=True, stdout=subprocess.PIPE, text=True).stdout
    page = Path(sysroot.strip(), "share/doc/rust/COPYRIGHT-library.html").read_text(encoding="utf-8")
    title = "the Rust standard library"
    page = re.sub(r"(?s)<pre>(.*?)</pre>", lambda block: once(block[1], title, seen), page)
    lines = (line.strip() for line in html.unescape(re.sub(r"<[^>]*>", "", page)).splitlines())
    return "\n".join(["=" * 80, *filter(None, lines)])


def once(text: str, owner: str, seen: dict[str, str]) -> str:
    """Returns a notice, or a reference to it if it has been printed. Most crates ship the same Apache licence."""
    words = " ".join(text.split())
    if words in seen:
        return f"(the same text as above, for {seen[words]})"
    seen[words] = owner
    return text


def section(crate: Package, seen: dict[str, str]) -> str:
    """Formats a crate's name, licence expression, source and notices."""
    title = f"{crate['name']} v{crate['version']}"
    folder = Path(crate["manifest_path"]).parent
    files = notice_files(folder, crate["license_file"])
    if not files:
        sys.exit(f"{title} has no licence file in {folder}")

    lines = ["=" * 80, title]
    for label, field in [("Licence", "license"), ("Source", "repository")]:
        if crate[field]:
            lines.append(f"{label}: {crate[field]}")
    for file in files:
        text = file.read_text(encoding="utf-8", errors="replace").strip("\n")
        lines += ["", f"--- {file.relative_to(folder).as_posix()} ---", "", once(text, title, seen)]
    return "\n".join(lines)


def main() -> None:
    if len(sys.argv) not in (3, 4):
        sys.exit(__doc__)
    target, output, root = [*sys.argv[1:], PROGRAM][:3]
    packages = dependencies(target, root)
    if root == PLAYGROUND:
        packages += npm_dependencies(ROOT / "wasm" / "page")
    seen: dict[str, str] = {}
    sections = [f"{PROGRAM} for {target} is built with the following third-party packages."]
    sections += [section(package, seen) for package in packages]
    sections.append(standard_library(seen))
    Path(output).write_text("\n\n".join(sections) + "\n", encoding="utf-8", newline="\n")


if __name__ == "__main__":
    main()
