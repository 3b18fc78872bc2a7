"""Times a run with a trivial Python policy against the same run with that policy in Rust. Fails above three times.

Usage: python scripts/policy-speed.py target/release/examples/coin, with the package installed from the same profile.
"""

import json
import os
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path
from typing import Any

import dynamo_sim as ds

POLICIES = (Path(__file__).parents[1] / "python/examples/policies.py").read_text() + """
class Fewest:
    def rank(self, cx, replicas):
        cx.shuffle(replicas)
        return sorted(replicas, key=lambda it: it.outstanding)
"""


def scenario(group: dict[str, Any], reads: dict[str, str]) -> str:
    """200,000 cheap operations, so that the policy weighs as much as it can."""
    clients = [{"name": "users", "arrival": {"open": {"rate": "2000/s"}}, **group}]
    return json.dumps({"version": 1, "duration": "100s", "cluster": {"nodes": 5, "reads": reads}, "clients": clients})


def in_rust(text: str) -> str:
    return subprocess.check_output([sys.argv[1], text], text=True).split()[-1]


def in_python(text: str) -> str:
    return ds.run(text, policies=POLICIES).digest


def timed(run: Callable[[str], str], text: str) -> tuple[float, str]:
    """The CPU-seconds of a run, and its digest."""
    before = sum(os.times()[:4])
    digest = run(text)
    return sum(os.times()[:4]) - before, digest


def main() -> int:
    coin = scenario({"levels": {"r": [1, 3], "by": "policy:Coin"}}, {})
    orders = [scenario({}, {"ask": "needed", "order": order}) for order in ("least_outstanding", "policy:Fewest")]
    ratios = []
    for method, texts in {"level": [coin, coin], "rank": orders}.items():
        rust, digest = min(timed(in_rust, texts[0]) for _ in range(3))
        python, other = min(timed(in_python, texts[1]) for _ in range(3))
        assert digest == other, "both languages simulate the same run"
        ratios.append(python / rust)
        print(f"{method}: Rust {rust:.2f} s, Python {python:.2f} s, {ratios[-1]:.2f} times")
    return int(max(ratios) > 3)


if __name__ == "__main__":
    sys.exit(main())
