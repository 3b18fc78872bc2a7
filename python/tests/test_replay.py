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


def test_operations_reuse_the_policies_of_a_sweep():
    policies = "class Reversed:\n    def rank(self, cx, replicas):\n        return replicas[::-1]\n"
    scenario = {
        "version": 2,
        "duration": "500ms",
        "cluster": {"nodes": 3, "reads": {"ask": "needed"}},
        "clients": [{"rate": "100/s", "mix": {"get": 1}}],
    }
    sweep = ds.sweep(scenario, seeds=1, jobs=1, policies=policies, axes={"reads.order": ["random", "policy:Reversed"]})
    counts = [len(ds.operations(sweep, setting=setting)) for setting in (0, 1)]
    assert counts == sweep.runs["ops.count"]


def test_reads_join_the_writes_that_they_returned():
    clients = [{"count": 3, "rate": "300/s", "keys": 3, "mix": {"get": 1, "put": 1, "update": 1}}]
    rows = list(ds.operations(ds.run({"version": 2, "duration": "1s", "cluster": {"nodes": 3}, "clients": clients})))
    writes = {row["write_id"]: row for row in rows if row["op"] != "get"}
    assert len(writes) == sum(row["op"] != "get" for row in rows)

    joined = [(row, writes[write]) for row in rows for write in (row["read_ids"] or "").split()]
    assert len(joined) > 100 and {write["op"] for _, write in joined} == {"put", "update"}
    assert all(read["key"] == write["key"] for read, write in joined)
    assert all(write["at_ms"] < read["at_ms"] + read["latency_ms"] for read, write in joined)
    assert all(read["read"] == write["written"] for read, write in joined if read["siblings"] == 1)
