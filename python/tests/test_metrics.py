"""A user's own metrics."""

import functools
import subprocess
import sys

import pytest

import dynamo_sim as ds

SHOP = {
    "version": 2,
    "name": "shop",
    "warmup": "200ms",
    "duration": "1s",
    "cluster": {"nodes": 3, "replication": {"r": 1, "w": 1, "quorum": "strict"}},
    "network": {"within_region": {"exponential": {"mean": "10ms"}}},
    "clients": [{"count": 5, "rate": "400/s", "keys": 3, "mix": {"get": 1, "put": 1}}],
    "sweep": {"seeds": 5, "axes": {"w": [1, 2]}},
}

FILE = """
import dynamo_sim as ds

def is_read(row):
    return row["measured"] and row["stale"] is not None

@ds.metric(better="lower")
def stale(ops):
    reads = [row["stale"] for row in ops if is_read(row)]
    return ds.Ratio(sum(reads), len(reads))
"""


def stale_metric():
    """A function that workers cannot import, like one from a notebook."""

    @ds.metric(better="lower")
    def stale(ops):
        reads = ops.to_polars().filter(op="get", outcome="ok", measured=True)
        return ds.Ratio(reads.filter(stale=True).height, reads.height)

    return stale


def assert_equals_built_in(sweep):
    def estimates(measure):
        return [row[end] for row in sweep.table if row["measure"] == measure for end in ("value", "low", "high")]

    built_in = estimates("stale.fraction")
    assert len(built_in) == 6 and all(built_in)
    assert estimates("user.stale") == pytest.approx(built_in, abs=1e-6)


@pytest.mark.parametrize("jobs", [1, 2])
def test_a_recomputed_stale_fraction_equals_the_built_in(jobs):
    sweep = ds.sweep(SHOP, metrics=[stale_metric()], jobs=jobs)
    assert_equals_built_in(sweep)
    assert sweep.digests == ds.sweep(SHOP).digests


def test_dask_workers_get_the_function(threaded_client):
    assert_equals_built_in(ds.sweep(SHOP, metrics=stale_metric(), client=threaded_client))
    with pytest.raises(ds.MetricError, match="user.broken"):
        ds.sweep(SHOP, metrics={"broken": lambda ops: 1 / 0}, client=threaded_client)


def test_processes_with_policies_get_the_function():
    policies = "class Same:\n    def rank(self, cx, replicas):\n        return replicas\n"
    overrides = {"cluster.reads.order": "policy:Same"}
    assert_equals_built_in(ds.sweep(SHOP, overrides=overrides, policies=policies, metrics=stale_metric(), jobs=2))


def test_a_sweep_resumes_after_an_exception(tmp_path):
    inner, log = stale_metric(), tmp_path / "calls"
    log.write_text("")

    def stale(ops):
        log.write_text(log.read_text() + "x")
        if len(log.read_text()) == 6:
            raise KeyError("unwell")
        return inner(ops)

    message = r"setting 1 \(w=2\), seed 3: `user.stale` raised KeyError.*test_metrics.py"
    with pytest.raises(ds.MetricError, match=message):
        ds.sweep(SHOP, metrics=stale, jobs=1, out=tmp_path / "out")
    with pytest.raises(ds.OutputError, match="user.stale"):
        ds.sweep(SHOP, out=tmp_path / "out")
    calls = len(log.read_text())
    assert_equals_built_in(ds.sweep(SHOP, metrics=stale, jobs=1, out=tmp_path / "out"))
    assert len(log.read_text()) - calls < 10


def test_a_changed_function_or_constant_is_refused(tmp_path):
    def slow(ops, limit_ms):
        return sum(ms > limit_ms for ms in ops["latency_ms"])

    def sweep(seeds, function):
        return ds.sweep(SHOP, seeds=seeds, metrics={"slow": function}, out=tmp_path)

    sweep(1, functools.partial(slow, limit_ms=5))
    for changed in (functools.partial(slow, limit_ms=6), lambda ops: slow(ops, 5)):
        with pytest.raises(ds.OutputError, match="user.slow"):
            sweep(2, changed)
    assert len(sweep(2, functools.partial(slow, limit_ms=5)).values("user.slow")) == 4


def test_shards_load_a_file_and_merge_without_it(tmp_path):
    (tmp_path / "mine.py").write_text(FILE)
    (tmp_path / "shop.json").write_text(ds._values.to_json(SHOP))

    def command(*arguments):
        subprocess.run([sys.executable, "-m", "dynamo_sim", *arguments], cwd=tmp_path, check=True, capture_output=True)

    for shard in "12":
        command("sweep", "shop.json", "--metrics", "mine.py", "--shard", f"{shard}/2", "-o", shard)
    command("merge", "shop.json", "1", "2", "-o", "merged")
    merged = ds.open(tmp_path / "merged")
    assert_equals_built_in(merged)
    whole = ds.sweep(tmp_path / "shop.json", metrics=tmp_path / "mine.py")
    assert merged.files["journal.jsonl"] == whole.files["journal.jsonl"]


def test_the_metric_reaches_figures_latex_and_compare(tmp_path):
    old, new = (ds.sweep(SHOP, overrides={"sweep.axes": [], "w": w}, metrics=stale_metric()) for w in (3, 1))
    row = next(row for row in ds.compare(old, new).rows if row["measure"] == "user.stale")
    assert (row["old"], row["verdict"]) == (0, "worse")

    sweep = ds.sweep(SHOP, metrics=stale_metric())
    assert sweep.figure(y="user.stale", x="w").data["y"] == sweep.figure(y="stale.fraction", x="w").data["y"]
    sweep.figure(y="user.stale", kind="table").save(tmp_path / "table.tex")
    value = next(row["value"] for row in sweep.table if row["measure"] == "user.stale")
    assert f"{value:.2f}"[:3] in (tmp_path / "table.tex").read_text()


def test_a_single_run_has_the_value_and_checks_limits():
    overrides = {"sweep": None, "expect": ["user.rows > 100"]}
    run = ds.run(SHOP, overrides=overrides, metrics={"rows": len, "none": lambda ops: None})
    assert run.ok and run.values("user.rows")["value"] == [len(ds.operations(run))]
    assert [row["value"] for row in run.table if row["measure"] == "user.rows"] == [len(ds.operations(run))]
    assert not any(run.values("user.none")["value"])


@pytest.mark.parametrize(
    ("metrics", "error"),
    [
        ([lambda ops: 1], ValueError),
        (["text"], TypeError),
        ({"two words": len}, ds.ScenarioError),
        ({"text": lambda ops: "1"}, ds.MetricError),
        ({"pair": lambda ops: (1, 2)}, ds.MetricError),
        ({"infinite": lambda ops: float("inf")}, ds.MetricError),
        ({"large_fraction": lambda ops: 2}, ds.MetricError),
        ({"negative": lambda ops: ds.Ratio(1, -2)}, ds.MetricError),
    ],
)
def test_invalid_metrics_are_errors(metrics, error):
    with pytest.raises(error):
        ds.run(SHOP, overrides={"sweep": None}, metrics=metrics)
