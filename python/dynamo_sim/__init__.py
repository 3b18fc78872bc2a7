"""Scenarios of a Dynamo-style key-value cluster, simulated and measured.

    import dynamo_sim as ds

    run = ds.run("quickstart", seed=7)
    run.metrics["get.latency.p999_ms"]
    ds.sweep("nrw-tradeoff").runs.to_pandas()

A scenario is a path, the name of an example, JSON text, or a dict. The same scenario, overrides and seed give the same bytes
as the command line.
"""

from . import _native, policy
from ._answer import Answer, SettingFit
from ._build import build
from ._calibrate import Calibration, Finding, Imported, fit, import_files
from ._compare import Changes, compare
from ._errors import (
    ClusterError,
    ExpectationError,
    MetricError,
    OutputError,
    PolicyError,
    Problem,
    ScenarioError,
    WorkerMismatchError,
)
from ._metrics import Ratio, metric
from ._nines import Nines, nines
from ._open import open as open  # Not in `__all__`, where `import *` would hide the built-in function.
from ._play import (
    Source,
    check,
    check_exhaustively,
    choose,
    drill,
    predict,
    run,
    schema,
    shrink,
    sweep,
    trace,
    validate,
)
from ._replay import Replay, operations, replay
from ._results import Check, ExhaustiveCheck, Figure, Prediction, Result, Run, Shrunk, Size, Sweep
from ._table import Table

__version__ = _native.program().split()[1]
__all__ = [
    "Answer",
    "Calibration",
    "Changes",
    "Check",
    "ClusterError",
    "ExpectationError",
    "ExhaustiveCheck",
    "Figure",
    "Finding",
    "Imported",
    "MetricError",
    "Nines",
    "OutputError",
    "PolicyError",
    "Prediction",
    "Problem",
    "Ratio",
    "Replay",
    "Result",
    "Run",
    "ScenarioError",
    "SettingFit",
    "Shrunk",
    "Size",
    "Source",
    "Sweep",
    "Table",
    "WorkerMismatchError",
    "build",
    "check",
    "check_exhaustively",
    "choose",
    "compare",
    "drill",
    "fit",
    "import_files",
    "metric",
    "nines",
    "operations",
    "policy",
    "predict",
    "replay",
    "run",
    "schema",
    "shrink",
    "sweep",
    "trace",
    "validate",
]
