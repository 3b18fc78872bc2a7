from pathlib import Path

import pytest

import dynamo_sim as ds

SCENARIO = """{ "version": 1, "duration": "200ms", "cluster": { "nodes": 3 },
  "network": { "within_region": { "samples": { "file": "delays.csv" } } },
  "clients": [ { "name": "app", "arrival": { "open": { "rate": "200/s" } } } ] }"""


def test_results_replay_without_their_originals(tmp_path: Path) -> None:
    scenario, delays = tmp_path / "a.json", tmp_path / "delays.csv"
    scenario.write_text(SCENARIO)
    delays.write_text("1ms\n3ms\n")
    run = ds.run(scenario, seed=2, overrides={"cluster.replication.r": 1})
    axis = {"name": "r", "path": "cluster.replication.r", "values": [2, 1]}
    sweep = ds.sweep(scenario, seeds=2, overrides={"sweep.axes": [axis]})
    scenario.unlink()
    delays.unlink()
    for replay in ds.replay(run), ds.replay(run.save(tmp_path / "out")), ds.replay(sweep, setting={"r": 1}, seed=2):
        assert (replay.ok, replay.digest, replay.caveats) == (True, run.digest, [])
    with pytest.raises(ds.ScenarioError, match="no run with seed 3"):
        ds.replay(sweep, setting=0, seed=3)
