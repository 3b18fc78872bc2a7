"""Runs a sweep from a shell: `python -m dynamo_sim.sweep FILE --local 8`, or `--scheduler tcp://…`.

Started again with the same arguments, it goes on where it was interrupted.
"""

from __future__ import annotations

import argparse
import contextlib
import importlib.util
import sys
import traceback
from pathlib import Path

if __name__ == "dynamo_sim.sweep":
    # It would take the place of the function.
    raise ImportError("`dynamo_sim.sweep` is a function, not a module; to use the command, run `python -m dynamo_sim.sweep`")

import dynamo_sim as ds
from dynamo_sim._native import Plan
from dynamo_sim._play import _what

# The exit status is that of `dynamo-sim sweep`.
STATUS = {"held": 0, "broken": 1, "inconclusive": 3, "failed": 70}
# The cluster failed, and the same command may succeed later.
CLUSTER_FAILED = 5


def assignment(text: str) -> tuple[str, str]:
    path, equals, value = text.partition("=")
    if not equals:
        raise argparse.ArgumentTypeError("expected PATH=VALUE")
    return path, value


def main() -> int:
    parser = argparse.ArgumentParser(prog="python -m dynamo_sim.sweep", description="Runs a sweep on a Dask cluster.")
    parser.add_argument("file", help="scenario file or name of an example")
    where = parser.add_mutually_exclusive_group(required=True)
    where.add_argument("--local", type=int, metavar="N", help="run with N processes on this machine")
    where.add_argument("--scheduler", metavar="ADDRESS", help="run on the workers of this Dask scheduler")
    parser.add_argument("--seeds", metavar="A..B", help="seeds to run, overriding the scenario's")
    parser.add_argument("--set", type=assignment, action="append", default=[], metavar="PATH=VALUE", help="override a field")
    parser.add_argument("--policies", metavar="FILE", help="Python file defining the policies that the scenario uses")
    parser.add_argument("--metrics", metavar="FILE", default=(), help="Python file whose @ds.metric functions become user.NAME")
    parser.add_argument("-o", "--out", metavar="DIR", help="output directory; the default is results/NAME/sweep")
    parser.add_argument("--parquet", action="store_true", help="write DIR-runs.parquet as well")
    parser.add_argument("--force", action="store_true", help="start over and overwrite existing results")
    given = parser.parse_args()
    if given.parquet and importlib.util.find_spec("pyarrow") is None:
        parser.error("--parquet requires pyarrow; run: pip install './python[parquet]'")
    if importlib.util.find_spec("distributed") is None:
        parser.error("this command requires Dask; run: pip install './python[dask]'")
    if given.local is not None and given.local < 1:
        parser.error("--local must be at least 1")
    try:
        sweep = play(given)
        if given.parquet:
            # Beside the results, which are the files that the manifest names.
            sweep.to_parquet(sweep.directory.parent / f"{sweep.directory.name}-runs.parquet")
    except (ValueError, OSError, RuntimeError) as wrong:
        print(wrong, file=sys.stderr)
        if isinstance(wrong, ds.ClusterError) and not isinstance(wrong, ds.WorkerMismatchError):
            return CLUSTER_FAILED
        if isinstance(wrong, ds.PolicyError | ds.MetricError):
            return STATUS["failed"]
        return 4 if isinstance(wrong, ds.OutputError) else 2
    except Exception:  # noqa: BLE001
        # Python's own status 1 would say that an expectation is violated.
        traceback.print_exc()
        return STATUS["failed"]
    print(f"{sweep!r}\nresults written to {sweep.directory}")
    return STATUS[sweep.status]


def play(given: argparse.Namespace) -> ds.Sweep:
    from distributed import Client, LocalCluster

    overrides = dict(given.set)
    # What is wrong with the scenario is said before a cluster starts.
    name = Plan(_what(given.file, overrides, given.seeds, policies=given.policies)).name
    with contextlib.ExitStack() as entered:
        address = given.scheduler
        try:
            if given.local:
                # Any free port, so that two sweeps on one machine do not compete for the default one.
                http = {"dashboard": False, "dashboard_address": "127.0.0.1:0"}
                local = LocalCluster(n_workers=given.local, threads_per_worker=1, scheduler_kwargs=http)
                address = entered.enter_context(local)
            client = entered.enter_context(Client(address))
        except (OSError, RuntimeError) as wrong:
            raise ds.ClusterError(f"cannot connect to the Dask scheduler: {wrong}") from wrong
        return ds.sweep(
            given.file,
            seeds=given.seeds,
            overrides=overrides,
            policies=given.policies,
            metrics=given.metrics,
            client=client,
            progress=sys.stderr.isatty(),
            out=given.out or Path("results") / name / "sweep",
            force=given.force,
        )


if __name__ == "__main__":
    sys.exit(main())
