"""The tidy table, the table of operations, and values from NumPy and pandas."""

import math
from datetime import timedelta

import numpy as np
import pandas as pd
import pytest

import dynamo_sim as ds

CUT = {
    "version": 2,
    "duration": "2s",
    "cluster": {"nodes": 5},
    "clients": [{"name": "app", "rate": "200/s", "keys": 10, "mix": {"get": 1, "update": 1}}],
    "script": [{"at": "500ms", "for": "1s", "cut": [["n1", "n2"], ["n3", "n4", "n5"]]}],
}


def test_numpy_and_pandas_values_equal_plain_ones():
    def digest(r, delay):
        return ds.run(CUT, overrides={"r": r, "network.within_region": delay}).digest

    assert digest(np.int64(1), pd.Timedelta(333_333, "ns")) == digest(1, "333333ns") == digest(1, f"{1 / 3}ms")
    assert digest(1, timedelta(milliseconds=2)) == digest(1, np.timedelta64(2, "ms")) == digest(1, "2ms")
    with pytest.raises(TypeError):
        digest(object(), "2ms")


def test_sweep_takes_axes_and_show():
    sweep = ds.sweep(CUT, axes={"r": np.arange(1, 3)}, show="siblings.p90")
    assert sweep.runs["r"] == [1, 2]
    assert [row["r"] for row in sweep.table if row["measure"] == "siblings.p90"] == [1, 2]


def test_percentile_among_failures_is_infinite():
    run = ds.run(CUT, overrides={"quorum": "strict"})
    rows = {row["phase"]: row for row in run.table if row["measure"] == "get.latency.p99_ms"}
    assert rows["during"]["value"] == math.inf and rows["during"]["failure_rate"] > 0.01
    assert rows["before"]["failure_rate"] == 0


def test_operations_of_a_sweeps_run_add_up_in_every_kind_of_frame():
    sweep = ds.sweep(CUT, axes={"r": [1, 2]}, seeds=2)
    (metrics,) = (row for row in sweep.runs if (row["r"], row["seed"]) == (1, 2))
    table = ds.operations(sweep, setting={"r": 1}, seed=2)
    assert len(table) == metrics["ops.count"]
    assert table["stale"].count(1) == metrics["stale.reads"] > 0
    assert table.to_polars().to_dicts() == list(table)
    frame = table.to_pandas()
    assert frame["stale"].dtype == "Int64" and frame["stale"].sum() == metrics["stale.reads"]


def test_key_that_looks_like_a_formula_keeps_its_name():
    script = [{"at": "0s", "client": "ann", "put": {"key": "=k", "value": "v"}}]
    table = ds.operations(ds.run({"version": 2, "cluster": {"nodes": 3}, "script": script}))
    assert table["key"] == list(table.to_pandas()["key"]) == list(table.to_polars()["key"]) == ["=k"]
