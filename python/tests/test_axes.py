"""The column of an axis has the type of its values."""

import pytest

import dynamo_sim as ds


@pytest.mark.parametrize(
    ("labels", "kind"),
    [(["1", "2"], int), (["-1", "2"], int), (["1", "2.5"], float), (["1", str(2**63)], float), (["1", "all"], str)],
)
def test_an_axis_has_one_type_in_every_table_and_library(labels, kind, shop, tmp_path):
    polars, parquet = pytest.importorskip("polars"), pytest.importorskip("pyarrow.parquet")
    points = [{"label": label, "set": {"cluster.replication.r": r}} for r, label in enumerate(labels, 1)]
    sweep = ds.sweep(shop, seeds=2, overrides={"duration": "200ms", "sweep.axes": [{"name": "x", "points": points}]})
    assert sweep.settings["x"] == [kind(label) for label in labels]
    in_pandas, in_polars, in_parquet = {
        int: ("Int64", polars.Int64, "int64"),
        float: ("float64", polars.Float64, "double"),
        str: ("string", polars.String, "string"),
    }[kind]
    for name in ("runs", "settings", "windows", "latency", "staleness"):
        table = getattr(sweep, name)
        assert str(table.to_pandas()["x"].dtype) == in_pandas, name
        assert table.to_polars()["x"].dtype == in_polars, name
    for name in ("runs", "settings", "windows"):
        written = parquet.read_table(sweep.to_parquet(tmp_path / f"{name}.parquet", name))
        assert str(written["x"].type) == in_parquet, name


def test_an_integer_axis_of_a_prediction_holds_integers(shop):
    table = ds.predict(shop, trials=1000, simulate=False, overrides={"sweep.axes.0.name": "quorum"}).table
    assert {repr(value) for value in table["quorum"]} == {"1", "2"}


def test_an_axis_named_like_a_column_of_a_prediction_gets_another_name(shop):
    table = ds.predict(shop, trials=1000, simulate=False, all=True).table
    assert {repr(value) for value in table["r_axis"]} == {"1", "2"}
    assert set(table["r"]) == {1, 2, 3}


def test_an_axis_of_durations_has_a_numeric_column_after_the_others(shop, tmp_path):
    parquet = pytest.importorskip("pyarrow.parquet")
    axes = [{"name": "delay", "path": "network.within_region", "values": ["500us", "2ms"]}]
    sweep = ds.sweep(shop, seeds=2, overrides={"duration": "200ms", "sweep.axes": axes})
    assert sweep.settings["delay"] == ["500us", "2ms"]
    assert (sweep.settings.columns[-1], sweep.settings["delay_ms"]) == ("delay_ms", [0.5, 2.0])
    assert str(sweep.latency.to_pandas()["delay_ms"].dtype) == "float64"
    assert "delay_ms" not in sweep.differences.columns
    written = parquet.read_table(sweep.to_parquet(tmp_path / "runs.parquet"))
    assert written["delay_ms"].to_pylist() == sweep.runs["delay_ms"] == [0.5, 0.5, 2.0, 2.0]


def test_axes_take_what_a_file_takes(shop):
    points = [{"label": "fast", "set": {"r": 1, "w": 1}}, {"label": "safe", "set": {"r": 2, "w": 2}}]
    listed = ds.sweep(shop, seeds=1, overrides={"duration": "200ms"}, axes=[{"name": "quorum", "points": points}])
    assert listed.settings["quorum"] == ["fast", "safe"]

    scenario = {"version": 2, "duration": "200ms", "cluster": {"nodes": 4}, "clients": [{"rate": "100/s"}]}
    scenario["network"] = {"between_regions": "10ms"}
    regions = ds.sweep(scenario, seeds=1, axes={"cluster.regions": [["a"], ["a", "b"]]})
    assert len(set(regions.digests)) == 2
