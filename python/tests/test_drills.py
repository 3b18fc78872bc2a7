"""Drills are a sweep."""

import json
import subprocess
import sys

import pytest

import dynamo_sim as ds

CLUSTER = {
    "version": 1,
    "duration": "1s",
    "cluster": {"nodes": 3, "versioning": "dotted", "replication": {"quorum": "strict"}},
    "clients": [{"name": "users", "arrival": {"open": {"rate": "20/s"}}}],
}


def test_drills_give_the_runs_of_the_command(tmp_path):
    file = tmp_path / "cluster.json"
    file.write_text(json.dumps(CLUSTER))
    drills = ds.drill(file, "node-down=5s")
    assert list(drills.runs["drill"]) == ["none", "node-down"]
    command = ["drill", file, "node-down=5s", "-q", "-o", tmp_path / "command"]
    subprocess.run([sys.executable, "-m", "dynamo_sim", *command], check=True)
    assert drills.files["runs.csv"] == (tmp_path / "command" / "runs.csv").read_bytes()


def test_the_table_of_drills_is_the_stored_one():
    drills = ds.drill(CLUSTER, "node-down=5s", overrides={"cluster.replication.r": 3, "cluster.replication.w": 3})
    assert drills.cases is not None
    assert list(drills.cases["name"]) == ["none", "node-down"]
    # Every operation needs all three nodes.
    assert [round(share, 1) for share in drills.cases["failed_fraction"]] == [0, 1]
    assert [assumed["closed_clients"] for assumed in drills.assumptions.values()] == [False]
    assert drills.assumed_delays == []


def test_a_bound_must_hold_in_every_drill():
    bound = "get.success in during>=80%"
    assert ds.drill(CLUSTER, "node-down=5s", require=bound).ok
    assert not ds.drill(CLUSTER, "node-down=5s", require=bound, overrides={"cluster.replication.r": 3}).ok


def test_an_unknown_drill_is_refused():
    with pytest.raises(ds.ScenarioError, match="did you mean"):
        ds.drill(CLUSTER, "node-dwn")
