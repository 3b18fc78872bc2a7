#!/usr/bin/env python3
"""Prints the labels that releases gave their metrics and that have changed since, for `plot --rename`.

Usage: scripts/released_labels.py > crates/view/src/figures/released_labels.tsv
"""

import re
import subprocess
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
TABLE = ":(glob)**/measure/metrics/*"
# The releases whose table of metrics has labels.
RELEASES = ["191f355", "a26844c", "e9d9a48", "a74fb5d", "7936451", "2f8d470", "0565096", "8be3a20", "fd6296c"]


def labels(*revision: str) -> set[tuple[str, str]]:
    """Returns the name and the label of each metric in a revision, or else in the working tree."""
    command = ["git", "grep", "-h", '" as "', *revision, "--", TABLE]
    rows = subprocess.run(command, cwd=ROOT, check=True, capture_output=True, text=True).stdout
    return set(re.findall(r'= "([^"]+)" as "([^"]+)"', rows))


def main() -> None:
    released = set().union(*(labels(release) for release in RELEASES))
    for name, label in sorted(released - labels()):
        print(f"{name}\t{label}")


if __name__ == "__main__":
    main()
