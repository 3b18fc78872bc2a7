"""Playing scenarios."""

from __future__ import annotations

import json
import os
import tempfile
import warnings
from collections.abc import Iterable, Mapping, Sequence
from contextlib import closing
from pathlib import Path
from typing import Any, TypeAlias

from . import _native
from ._check import distributed_check
from ._examples import example
from ._files import MANIFEST
from ._metrics import Metrics, collected
from ._policies import Policies, read
from ._results import Check, ExhaustiveCheck, Prediction, Run, Shrunk, Size, Sweep
from ._runner import Runner
from ._threads import stoppable as _stoppable
from ._values import to_json, to_text
from ._work import Work, policies_in, reproducible

Source: TypeAlias = str | os.PathLike[str] | Mapping[str, Any]
Seeds: TypeAlias = int | str | range | None

MAX_MEMORY = 4 << 30


def _read(scenario: Source | None) -> tuple[str, str | bytes, str]:
    """Name, text and directory of a scenario; a worker may have another working directory. None is the profile of `check`."""
    if scenario is None:
        return "@check", "", os.getcwd()
    if isinstance(scenario, Mapping):
        return "scenario.json", to_json(scenario), os.getcwd()
    if isinstance(scenario, str) and scenario.lstrip("\ufeff").lstrip().startswith(("{", "//", "/*")):
        return "scenario.json", scenario, os.getcwd()
    if isinstance(scenario, str) and (text := example(scenario)) is not None:
        return scenario, text, ""
    path = Path(scenario)
    with path.open("rb") as file:
        # One byte past the limit is enough for the simulator to refuse the file.
        return str(path), file.read(_native.max_bytes() + 1), str(path.parent.resolve())


def _seeds(seeds: Seeds) -> str | None:
    if isinstance(seeds, range):
        if seeds.step != 1 or not seeds:
            raise ValueError("seeds must be a non-empty range with step 1")
        return f"{seeds.start}..{seeds.stop - 1}"
    return None if seeds is None else str(seeds)


def _what(
    scenario: Source | None,
    overrides: Mapping[str, Any] | None,
    seeds: str | None,
    max_memory: int = MAX_MEMORY,
    policies: Policies = None,
    show: str | Iterable[str] = (),
    metrics: Metrics = (),
) -> _native.What:
    """What is to be played, here or on a worker."""
    changes = tuple((path, to_text(value)) for path, value in (overrides or {}).items())
    code = None if policies is None else read(policies)
    return _read(scenario), changes, seeds, max_memory, code, tuple(_names(show)), collected(metrics)


def _of(seed: int | None) -> str | None:
    return None if seed is None else f"{seed}..{seed}"


def _plan(what: _native.What, goal: _native.Goal | None = None) -> _native.Plan:
    """Planning constructs the policies, so Ctrl-C must be able to stop it too."""
    return _stoppable(lambda _: _native.Plan(what, goal))


def _classes(what: _native.What) -> list[str]:
    """The names of all policies in the source."""
    return list(dict.fromkeys(name for _, name in what[4].classes)) if what[4] else []


def _jobs(jobs: int | None) -> int:
    if jobs:
        return jobs
    # Slurm enforces an allocation only where it is configured to.
    allocated = os.environ.get("SLURM_CPUS_PER_TASK", "")
    return min(_native.cpus(), int(allocated)) if allocated.isdecimal() and int(allocated) else _native.cpus()


def _threads(jobs: int | None, policies: Policies) -> int:
    """With policies, more threads than one would only wait for each other."""
    return _jobs(jobs) if policies is None else 1


def validate(scenario: Source, *, overrides: Mapping[str, Any] | None = None, policies: Policies = None) -> list[str]:
    """Checks a scenario without running it, and returns its notices.

    Raises `ScenarioError` with everything that is wrong.
    """
    return _plan(_what(scenario, overrides, None, policies=policies)).notices


def schema() -> dict[str, Any]:
    """The JSON Schema of scenarios."""
    return json.loads(_native.schema())


def run(
    scenario: Source,
    *,
    seed: int | None = None,
    overrides: Mapping[str, Any] | None = None,
    policies: Policies = None,
    metrics: Metrics = (),
    history: bool = False,
    max_memory: int = MAX_MEMORY,
) -> Run:
    """Simulates a single run.

    `overrides` are values by path, like `{"cluster.replication.r": 1}`. With `history` the result has every operation.
    `max_memory` is in bytes. `policies` is a Python file, or its text, with the classes that the scenario names as
    "policy:NAME"; see `dynamo_sim.policy`. `metrics` are as in `sweep`. Raises `ScenarioError`, `PolicyError` and
    `MetricError`.
    """
    what = _what(scenario, overrides, _of(seed), max_memory, policies=policies, metrics=metrics)
    planned = _plan(what)
    if len(planned.jobs()) != 1:
        raise ValueError(f"expected a single run, got {len(planned.jobs())}; use `sweep`, or select one with `seed` and `overrides`")
    status, digests, pairs = _stoppable(lambda stop: reproducible(policies_in(planned), lambda: planned.single(stop, history)))
    files = dict(pairs)
    result = Run(files.pop(MANIFEST), status, digests, files)
    result._policies = what[4]
    return result


def sweep(
    scenario: Source,
    *,
    seeds: Seeds = None,
    overrides: Mapping[str, Any] | None = None,
    policies: Policies = None,
    metrics: Metrics = (),
    jobs: int | None = None,
    client: Any = None,
    progress: bool = False,
    max_memory: int = MAX_MEMORY,
    out: str | os.PathLike[str] | None = None,
    force: bool = False,
    require: str | Iterable[str] = (),
    by: str | None = None,
    precision: float | str | None = None,
    budget: int | None = None,
    axes: Mapping[str, Iterable[Any]] | Sequence[Mapping[str, Any]] | None = None,
    show: str | Iterable[str] = (),
) -> Sweep:
    """Runs all settings of a scenario with all seeds.

    `seeds` is how many, a range, or a text like "1..20". `jobs` is the number of threads, by default one for each CPU
    that the process may use; with a Dask `client` its workers simulate the runs instead. `progress` shows a bar if tqdm is
    installed. The results do not depend on how the runs are distributed.

    `axes` adds axes or replaces their values, like `{"r": [1, 2]}`, and `show` adds metrics or topics, as `--axis` and
    `--show` do. A list of axes, written as in a file, replaces those of the scenario.

    Runs are written into the directory `out` as they end, by default a temporary one. A sweep that was interrupted there
    resumes; `force` starts over and overwrites the directory. Raises `ScenarioError`, `OutputError` and
    `ClusterError`.

    `require` and `by` are as in `choose`. With a `precision` like 0.02 or "2%", seeds are added until the headline latencies
    are known that well, up to `budget` seeds. If `out` holds the same sweep with fewer seeds, its runs are reused.

    `metrics` are functions that take a run's `operations` and return a number, a `Ratio` or None. Results have each as
    `user.NAME`. A dict gives them other names, and a path loads the functions of that file that are marked with `metric`.
    An exception in one raises `MetricError`.

    With `policies`, as in `run`, `jobs` are processes. A policy that is not deterministic raises `PolicyError`, and one
    that fails ends only its run, with a warning.
    """
    if axes is not None and not isinstance(axes, Mapping):
        overrides, axes = {**(overrides or {}), "sweep.axes": axes}, None
    what = _what(scenario, overrides, _seeds(seeds), max_memory, policies=policies, show=show, metrics=metrics)
    goal = (False, _names(require), by, None if precision is None else str(precision), budget, _axes(axes))
    return _swept(what, goal, jobs, client, progress, out, force)


def choose(
    scenario: Source | Sweep,
    *,
    require: str | Iterable[str] = (),
    by: str | None = None,
    budget: int | None = None,
    seeds: Seeds = None,
    overrides: Mapping[str, Any] | None = None,
    policies: Policies = None,
    metrics: Metrics = (),
    jobs: int | None = None,
    client: Any = None,
    progress: bool = False,
    max_memory: int = MAX_MEMORY,
    out: str | os.PathLike[str] | None = None,
    force: bool = False,
) -> Sweep:
    """Finds the first setting that meets all bounds, and gives seeds only to those that may. The result has an `answer`.

    `require` are bounds like "get.latency.p999<20ms"; they replace the scenario's expectations. A scenario without axes is
    tried with the usual N, R and W. Settings are ordered by cost, or by the metric or axis `by`. To meet the bounds
    takes `budget` seeds, by default 80. The other arguments and the errors are those of `sweep`.

    Given a finished `Sweep` or its directory, it applies the bounds to those runs and simulates nothing.
    """
    source = scenario.directory if isinstance(scenario, Sweep) else scenario
    if isinstance(source, str | os.PathLike) and os.path.isfile(os.path.join(source, MANIFEST)):
        if budget is not None or seeds is not None or overrides or metrics:
            raise ValueError("budget, seeds, overrides and metrics require a scenario, because a finished sweep is not simulated again")
        return _choose_stored(Path(source), _names(require), by, policies, out, force)
    what = _what(source, overrides, _seeds(seeds), max_memory, policies=policies, metrics=metrics)
    return _swept(what, (True, _names(require), by, None, budget, []), jobs, client, progress, out, force)


def _choose_stored(
    directory: Path,
    bounds: list[str],
    by: str | None,
    policies: Policies,
    out: str | os.PathLike[str] | None,
    force: bool,
) -> Sweep:
    temporary = None
    if out is None:
        temporary = tempfile.TemporaryDirectory(prefix="dynamo-sim-")
        out = temporary.name
    if Path(out).resolve() == directory.resolve():
        raise ValueError(f"out: {out} contains the input sweep; choose another directory")
    code = None if policies is None else read(policies)
    status = _native.choose(directory, bounds, by, code, Path(out), force)
    return Sweep(status, Path(out), temporary)


def drill(
    scenario: Source,
    names: str | Iterable[str] = (),
    *,
    require: str | Iterable[str] = (),
    seeds: Seeds = None,
    overrides: Mapping[str, Any] | None = None,
    policies: Policies = None,
    metrics: Metrics = (),
    jobs: int | None = None,
    client: Any = None,
    progress: bool = False,
    max_memory: int = MAX_MEMORY,
    out: str | os.PathLike[str] | None = None,
    force: bool = False,
) -> Sweep:
    """Rehearses restarts, outages and changes of members on the scenario's cluster, as a sweep with the axis `drill`.

    `names` are drills like "node-down" or "region-down=10min", by default all that apply. The bounds `require` must hold
    in each. The other arguments and the errors are those of `sweep`.
    """
    own = _what(scenario, overrides, _seeds(seeds), max_memory, policies=policies, metrics=metrics)
    name, text = _stoppable(lambda _: _native.drills(own, [names] if isinstance(names, str) else list(names)))
    what = ((name, text, own[0][2] or os.getcwd()), (), *own[2:])
    return _swept(what, (False, _names(require), None, None, None, []), jobs, client, progress, out, force)


def _names(names: str | Iterable[str]) -> list[str]:
    return [names] if isinstance(names, str) else list(names)


def _axes(axes: Mapping[str, Any] | None) -> list[tuple[str, str]]:
    """Each path with its values, as for `--axis`."""
    return [(path, values if isinstance(values, str) else _axis_values(values)) for path, values in (axes or {}).items()]


def _axis_values(values: Iterable[Any]) -> str:
    listed = json.loads(to_json(list(values)))
    if any(value is None or isinstance(value, list) for value in listed):
        return to_json(listed)
    return ",".join(map(to_text, listed))


def _swept(
    what: _native.What,
    goal: _native.Goal,
    jobs: int | None,
    client: Any,
    progress: bool,
    out: str | os.PathLike[str] | None,
    force: bool,
) -> Sweep:
    planned = _plan(what, goal)
    if planned.axes_note:
        warnings.warn(planned.axes_note, stacklevel=3)
    # Workers know nothing of the goal, so they get the overrides that it stands for.
    what = (what[0], tuple(planned.overrides), *what[2:])
    place = None
    if out is None:
        place = tempfile.TemporaryDirectory(prefix="dynamo-sim-")
        out = place.name
    directory = Path(out)
    runner, ongoing = Runner(Work(what), planned, _jobs(jobs), client), None
    try:
        if not force:
            runner.verify(planned.spot_check(str(directory)))
        for job, message in planned.policy_probes():
            runner.probe(job, message)
        ongoing = planned.begin(str(directory), force)
        while left := planned.jobs(ongoing):
            with closing(runner.results(left)) as runs:
                for one in _watched(runs, len(left), progress):
                    ongoing.add(one)
        runner.verify(planned.spot_check(str(directory)))
        status = planned.finish(ongoing)
    finally:
        # A notebook keeps the traceback of an interruption, and with it this frame: the directory would stay locked.
        del ongoing
        runner.close()
    swept = Sweep(status, directory, place)
    swept._policies = what[4]
    if what[4] and (failed := swept.summary.get("failed")):
        first = "setting {setting}, seed {seed}: {because}".format(**failed[0])
        warnings.warn(f"{len(failed)} of the runs failed and have no metrics; first failure: {first}", stacklevel=3)
    return swept


def _watched(runs: Iterable[str], total: int, progress: bool) -> Iterable[str]:
    if not progress:
        return runs
    try:
        from tqdm.auto import tqdm
    except ImportError:
        return runs
    return tqdm(runs, total=total, unit="run")


def check(
    scenario: Source | None = None,
    *,
    seeds: Seeds = None,
    overrides: Mapping[str, Any] | None = None,
    policies: Policies = None,
    as_is: bool = False,
    jobs: int | None = None,
    client: Any = None,
    max_memory: int = MAX_MEMORY,
) -> Check:
    """Looks for seeds that violate a property, by default 1 to 1000.

    Each seed draws faults, and without a scenario the cluster's settings too; `as_is` leaves a scenario as it is. `jobs`,
    `client` and `policies` are as in `sweep`, and the result does not depend on where the seeds run. Raises
    `ScenarioError`, `PolicyError` and `ClusterError`.
    """
    what = _what(scenario, overrides, _seeds(seeds), max_memory, policies=policies)
    if client is None and policies is None:
        text, screen = _stoppable(lambda stop: _native.check(what, as_is, _jobs(jobs), stop))
    else:
        text, screen = distributed_check(what, as_is, _jobs(jobs), client)
    return Check(json.loads(text), screen)


def check_exhaustively(
    scenario: Source,
    *,
    faults: int = 3,
    budget: int = 200_000,
    overrides: Mapping[str, Any] | None = None,
    policies: Policies = None,
    jobs: int | None = None,
) -> ExhaustiveCheck:
    """Tries every small story on one key, and finds the fewest faults that violate each property.

    A story has at most `faults` faults, and each setting gets at most `budget` stories. Raises `ScenarioError` and
    `PolicyError`, and `ValueError` for a negative limit.
    """
    if faults < 0 or budget < 1:
        raise ValueError("`faults` must be at least 0, and `budget` at least 1")
    what = _what(scenario, overrides, _seeds(None), policies=policies)
    search = (what, (faults, budget), _threads(jobs, policies))
    found = _stoppable(lambda stop: reproducible(_classes(what), lambda: _native.check_exhaustively(*search, stop)))
    text, screen = found
    return ExhaustiveCheck(json.loads(text), screen)


def predict(
    scenario: Source,
    *,
    trials: int = 1_000_000,
    seed: int = 1,
    after: Iterable[str] = ("1ms", "10ms", "100ms"),
    all: bool = False,
    simulate: bool = True,
    ladder: bool = False,
    seeds: Seeds = None,
    overrides: Mapping[str, Any] | None = None,
    jobs: int | None = None,
) -> Prediction:
    """Predicts latency and staleness by the WARS model (Bailis et al. 2012), beside simulated runs unless `simulate` is off.

    `after` are times after an ack for which the share of fresh reads is asked; `all` predicts every R and W up to N;
    `ladder` simulates variants between the model and the scenario. Raises `ScenarioError`, and `ValueError` for a
    `ladder` that is not simulated.
    """
    if ladder and not simulate:
        raise ValueError("`ladder` simulates variants, but `simulate` is off")
    what = _what(scenario, overrides, _seeds(seeds))
    played = "ladder" if ladder else "scenario" if simulate else "nothing"
    model = (trials, seed, all)
    text, table, screen = _stoppable(lambda stop: _native.predict(what, model, list(after), played, _jobs(jobs), stop))
    return Prediction(json.loads(text), table, screen)


def shrink(
    scenario: Source | None = None,
    *,
    seed: int | None = None,
    setting: int | None = None,
    chaos: bool = False,
    property: str | None = None,
    budget: int = 3_000,
    test: bool | str | os.PathLike[str] = False,
    overrides: Mapping[str, Any] | None = None,
    policies: Policies = None,
    jobs: int | None = None,
) -> Shrunk:
    """Makes a failing run as small as it can be while it still fails, in at most `budget` runs.

    `chaos` adds the faults that `check` draws for the seed; without a scenario it is the built-in profile of
    `check`, which always has them. `property` is the one to keep, by default the first violated expectation. Raises
    `ScenarioError`, also if nothing is violated.

    `test` makes it a regression test, which extends the scenario if that is a file. `True` gives one for the current
    directory, and a path writes it to that new file.
    """
    what = _what(scenario, overrides, _of(seed), policies=policies)
    which = (chaos or scenario is None, setting)
    path = None if isinstance(test, bool) else os.fspath(test)
    test_in = None if test is False else os.path.dirname(path or "")
    search = (what, which, (property, budget), test_in, _threads(jobs, policies))
    found = _stoppable(lambda stop: reproducible(_classes(what), lambda: _native.shrink(*search, stop)))
    text, broken, example, (before, after), runs, is_smallest = found
    if path is not None:
        with open(path, "x", encoding="utf-8") as file:
            file.write(text)
    return Shrunk(json.loads(text), broken, example, Size(*before), Size(*after), runs, is_smallest)


def trace(
    scenario: Source | None = None,
    *,
    seed: int | None = None,
    setting: int | None = None,
    chaos: bool = False,
    keys: Iterable[str] = (),
    nodes: Iterable[str] = (),
    ops: Iterable[str] = (),
    kinds: Iterable[str] = (),
    start: str | None = None,
    end: str | None = None,
    all: bool = False,
    overrides: Mapping[str, Any] | None = None,
    policies: Policies = None,
) -> list[dict[str, Any]]:
    """What happens in a run, event by event, as far as it is about these keys, nodes, operations and kinds of events.

    `chaos` adds the faults that `check` draws for the seed; without a scenario it is the built-in profile of
    `check`, which always has them. `start` and `end` are virtual times like "1500ms"; `all` adds gossip and other
    background. Raises `ScenarioError`.
    """
    what = _what(scenario, overrides, _of(seed), policies=policies)
    only = (list(keys), list(nodes), list(ops), list(kinds))
    which = (chaos or scenario is None, setting)
    lines = _stoppable(lambda stop: reproducible(_classes(what), lambda: _native.trace(what, which, only, (start, end), all, stop)))
    return [json.loads(line) for line in lines]
