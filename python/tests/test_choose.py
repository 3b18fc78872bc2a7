"""Sweeps that answer a question."""

import json
import subprocess
import sys

import pytest

import dynamo_sim as ds

QUICK = {
    "version": 1,
    "duration": "400ms",
    "cluster": {"nodes": 4, "versioning": "dotted", "replication": {"quorum": "strict"}},
    "network": {"within_region": {"exponential": {"mean": "1ms"}}},
    "clients": [
        {
            "name": "users",
            "count": 10,
            "arrival": {"open": {"rate": "500/s"}},
            "keys": {"uniform": {"count": 2}},
            "mix": {"get": 0.5, "put": 0.5},
        }
    ],
}
BOUNDS = ["get.latency.p50<9ms", "stale.reads=0"]


def contents(directory):
    return {path.name: path.read_bytes() for path in directory.iterdir()}


def test_choose_names_the_cheapest_setting_and_writes_the_files_of_the_command(tmp_path):
    file = tmp_path / "quick.json"
    file.write_text(json.dumps(QUICK))
    choice = ds.choose(file, require=BOUNDS, budget=12, jobs=2)
    assert choice.ok and choice.answer.choice.name == "N=2 R=1 W=2"
    assert "N=2 R=1 W=1" in [setting.name for setting in choice.answer.failing]
    assert sum(choice.settings["seeds"]) == len(choice.runs) < 120
    stale = next(harm for harm in choice.harms if harm["kind"] == "stale_reads")
    assert stale["total"] == sum(run["stale.reads"] for run in choice.runs if run["setting"] == 0) > 0
    assert stale["low"] < stale["fraction"] < stale["high"]
    options = [word for bound in BOUNDS for word in ("--require", bound)]
    options += ["--budget", "12", "-q", "-o", tmp_path / "command"]
    subprocess.run([sys.executable, "-m", "dynamo_sim", "choose", file, *options], check=True)
    assert contents(choice.save(tmp_path / "saved")) == contents(tmp_path / "command")


def test_workers_of_a_cluster_make_the_same_choice():
    distributed = pytest.importorskip("distributed")
    with distributed.Client(processes=False, n_workers=1, dashboard_address=None) as client:
        there = ds.choose(QUICK, require=BOUNDS, budget=12, client=client)
    assert dict(there.files) == dict(ds.choose(QUICK, require=BOUNDS, budget=12).files)


def test_a_precision_goes_on_from_a_finished_sweep(tmp_path):
    assert ds.sweep(QUICK, seeds=4, out=tmp_path).precision is None
    sweep = ds.sweep(QUICK, precision="3%", out=tmp_path)
    assert sweep.precision["settings"][0]["reached"] and len(sweep.runs) % 10 == 0
    assert dict(sweep.files) == dict(ds.sweep(QUICK, precision=0.03).files)
    assert sweep.answer is None and sweep.frontier is None


def test_a_wrong_bound_is_an_error():
    with pytest.raises(ValueError, match="expected METRIC<VALUE"):
        ds.choose(QUICK, require="get.latency.p99")


def test_choose_applies_bounds_to_a_finished_sweep():
    scenario = QUICK | {"sweep": {"seeds": 5, "axes": {"r": [1, 2]}}}
    stored = ds.sweep(scenario)
    before = contents(stored.directory)
    expected = ds.sweep(scenario, require=BOUNDS).summary["answer"]
    for source in (stored, stored.directory):
        assert ds.choose(source, require=BOUNDS).summary["answer"] == expected
    with pytest.raises(ValueError, match="budget"):
        ds.choose(stored, require=BOUNDS, budget=10)
    with pytest.raises(ValueError, match="another directory"):
        ds.choose(stored, require=BOUNDS, out=stored.directory, force=True)
    assert contents(stored.directory) == before
