#!/usr/bin/env python3
"""Checks that `cargo test` reuses every library and program that `cargo run` has built.

Usage: scripts/shared_build.py. A failure usually means that a dev-dependency enables another feature
of a shared dependency; Cargo.toml lists such features.
"""

import json
import subprocess
import sys
from typing import Any


def artifacts(*command: str) -> list[dict[str, Any]]:
    """Runs cargo, and returns what it has built or found fresh, without test executables."""
    arguments = ["cargo", *command, "--message-format=json-render-diagnostics"]
    output = subprocess.run(arguments, stdout=subprocess.PIPE, text=True, check=True).stdout
    messages = [json.loads(line) for line in output.splitlines()]
    return [item for item in messages if item["reason"] == "compiler-artifact" and not item["profile"]["test"]]


def target(artifact: dict[str, Any]) -> tuple[str, str]:
    return artifact["package_id"], artifact["target"]["src_path"]


def main() -> None:
    program = artifacts("build")
    targets = {target(artifact) for artifact in program}
    files = {file for artifact in program for file in artifact["filenames"]}
    shared = [artifact for artifact in artifacts("test", "--no-run") if target(artifact) in targets]
    # A copy with other features is fresh too if the tests were built earlier, but it has another file name.
    rebuilt = [item["target"]["name"] for item in shared if not item["fresh"] or files.isdisjoint(item["filenames"])]
    if rebuilt or not shared:
        sys.exit(f"`cargo test` does not reuse: {', '.join(rebuilt) or 'anything'}")
    print(f"`cargo test` reuses all {len(shared)} artifacts of `cargo run`")


if __name__ == "__main__":
    main()
