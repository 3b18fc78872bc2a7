"""Numbers by window and group, and over time."""

import csv
from pathlib import Path

import pytest

import dynamo_sim

EVEN = {
    "version": 1,
    "duration": "3s",
    "cluster": {"nodes": 3},
    "clients": [
        {"name": name, "mix": {"get": 1}, "arrival": {"open": {"rate": rate, "spacing": "even"}}}
        for name, rate in [("web", "40/s"), ("batch", "10/s")]
    ],
    "windows": {"late": {"from": "1s", "to": "3s"}},
    "series": ["get.count of web", "get.count of batch"],
}


def test_slices_and_series_of_a_run_are_tables():
    run = dynamo_sim.run(EVEN)
    assert run.values("get.count in late of batch")["value"] == [20]
    late = run.slices.to_pandas().query("window == 'late' and metric == 'get.count'")
    assert sorted(late["value"]) == [20, 80, 100]
    assert [row["value"] for row in run.series if row["at_ms"] == 1000] == [40, 10]
    assert set(run.figure(y="get.count", x="time", by="client").data["series"]) == {"web", "batch"}
    with pytest.raises(ValueError, match="did you mean `late`"):
        run.values("get.count in lat")


def test_series_are_the_same_through_dask(threaded_client):
    here, there = dynamo_sim.sweep(EVEN, seeds=3), dynamo_sim.sweep(EVEN, seeds=3, client=threaded_client)
    assert len(here.series) == 3 * 2 * 3
    assert here.files["series.csv"] == there.files["series.csv"]
    assert there.figure(y="get.count", x="client", window="late").data["y"] == [80, 20]


def test_each_kind_of_cell_has_the_text_of_the_screen(tmp_path):
    data = Path(__file__).parents[2] / "tests/data/numbers"
    sweep = dynamo_sim.sweep(data / "cells.json", overrides={"sweep.axes": {"cluster.hints": ["on", "off"]}})
    for row in csv.DictReader((data / "cells.csv").read_text(encoding="utf-8").splitlines()):
        table = sweep.figure(y=row["number"], kind="table").save(tmp_path / "table.md")
        assert f"| on | {row['text']}" in table.read_text(encoding="utf-8"), row["kind"]


def test_tail_has_a_row_for_each_component() -> None:
    overrides = {"network.client": "1ms", "network.within_region": "2ms", "show.metrics": ["tail"]}
    tail = dynamo_sim.run(EVEN, overrides=overrides).tail
    rows = [row for row in tail if (row["window"], row["slowest"]) == ("all", 1)]
    assert {row["component"]: row["mean_ms"] for row in rows} == {"client network": 2, "local network": 4}
    assert dynamo_sim.run(EVEN).tail is None
