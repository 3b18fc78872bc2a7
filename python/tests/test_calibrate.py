"""From the files of a cluster to a fitted model."""

from pathlib import Path

import pytest

import dynamo_sim as ds

FILES = Path(__file__).parents[2] / "tests" / "data" / "import" / "files"


def test_paths_and_pasted_texts_make_a_scenario_that_runs():
    imported = ds.import_files(FILES / "cassandra.yaml", (FILES / "ring.txt").read_text(), level="one", rate=200)
    assert imported.scenario["cluster"]["hints"]["window"] == "90min"
    assert imported.scenario["cluster"]["ring"]["tokens"]["n1"] == [-(2**63), 0]
    assert ds.Finding("load", "200/s in total", "--rate") in imported.taken
    assert "--round-trip" in [finding.source for finding in imported.assumed]
    assert imported.unknown_delays == ["network", "storage"]
    assert ds.run(imported.scenario).metrics["ops.success"] == 1


def test_a_local_level_warns_if_replication_ignores_data_centres():
    schema = "CREATE KEYSPACE app WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 3};\n"
    with pytest.warns(UserWarning) as caught:
        ds.import_files(FILES / "status.txt", schema, level="local_quorum")
    assert any("2 replicas in East" in str(warning.message) for warning in caught)


def test_a_fit_gives_a_scenario_a_table_and_a_figure():
    scenario = ds.import_files(FILES / "tablehistograms.txt", overrides={"warmup": "0s"}).scenario
    measured = {"get": "50%,4ms\n95%,7ms\n"}
    before = ds.fit(scenario, measured, samples=4000)
    assert "deviates from the measurements" in before.warnings[0] and "for `get`" in before.warnings[0]
    after = ds.fit(scenario, measured, free="network", samples=4000)
    assert after.table["measured_ms"] == [4, 7]
    assert max(map(abs, after.table["error"])) < 0.1
    assert "quantiles" in after.scenario["network"]["within_region"]
    assert "sweep" not in after.scenario
    assert len(after.range["sweep"]["axes"][0]["points"]) == 9
    assert "budget of 1" in ds.fit(scenario, measured, free="network", samples=4000, budget=1).warnings[0]
    assert "<svg" in after.figure.svg
    assert "the fit covers percentiles up to P95" in repr(after)


def test_other_files_are_refused_with_what_is_read():
    with pytest.raises(ds.ScenarioError, match="import accepts cassandra"):
        ds.import_files("Dear\ndiary")
    with pytest.raises(ds.ScenarioError, match=r"missing\.txt"):
        ds.fit("smallest", "missing.txt")
