#!/usr/bin/env python3
"""Writes the licence notices of the crates that the program depends on.

Usage: scripts/licences.py TARGET OUTPUT, where TARGET is a target triple. Fails if a crate has no licence file.
"""

import json
import subprocess
import sys
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[1]
PROGRAM = "dynamo-sim"
NOTICE_PREFIXES = ("license", "licence", "unlicense", "copying", "copyright", "notice")

Package = dict[str, Any]


def dependencies(target: str) -> list[Package]:
    """Returns the program's third-party crates, without those that only tests and build scripts use."""
    command = ["cargo", "metadata", "--locked", "--format-version", "1", "--filter-platform", target]
    metadata = json.loads(subprocess.run(command, cwd=ROOT, check=True, stdout=subprocess.PIPE).stdout)
    packages = {package["id"]: package for package in metadata["packages"]}
    edges = {node["id"]: node["deps"] for node in metadata["resolve"]["nodes"]}
    members = set(metadata["workspace_members"])

    pending = [member for member in members if packages[member]["name"] == PROGRAM]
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


def section(crate: Package) -> str:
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
        lines += ["", f"--- {file.relative_to(folder).as_posix()} ---", "", text]
    return "\n".join(lines)


def main() -> None:
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    target, output = sys.argv[1:]
    sections = [f"{PROGRAM} for {target} is built with the following third-party crates."]
    sections += [section(crate) for crate in dependencies(target)]
    Path(output).write_text("\n\n".join(sections) + "\n", encoding="utf-8", newline="\n")


if __name__ == "__main__":
    main()
