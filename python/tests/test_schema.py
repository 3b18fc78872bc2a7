"""Scenarios and result files against their schemas, by a validator that is not ours."""

import json
import subprocess
import sys
from pathlib import Path

import jsonschema
import pytest

import dynamo_sim as ds
from released import RELEASED

SCENARIO = RELEASED / "c970450/stored.json"
SHORT = Path(__file__).parents[2] / "tests/data/first/short.json"


@pytest.fixture(scope="module")
def validator():
    command = [sys.executable, "-m", "dynamo_sim", "schema", "--results"]
    printed = subprocess.run(command, capture_output=True, check=True)
    schema = json.loads(printed.stdout)
    kind = jsonschema.validators.validator_for(schema)
    kind.check_schema(schema)
    return kind(schema)


def test_what_is_written_fits_the_schema(validator, tmp_path):
    ds.choose(SCENARIO, require="get.latency.p50<1s", budget=5, out=tmp_path / "choose")
    ds.sweep(SCENARIO, precision="50%", budget=40, out=tmp_path / "sweep")
    ds.run(SCENARIO, overrides={"sweep": None}).save(tmp_path / "run")
    files = [*tmp_path.glob("*/summary.json"), *tmp_path.glob("*/manifest.json")]
    assert len(files) == 6
    for file in files:
        validator.validate(json.loads(file.read_text()))


def test_a_summary_with_an_unknown_status_does_not_fit(validator):
    summary = json.loads((RELEASED / "c970450/sweep/summary.json").read_text())
    assert validator.is_valid(summary)
    assert not validator.is_valid({**summary, "status": "fine"})


def test_the_schema_of_scenarios_takes_short_forms_and_refuses_near_misses():
    validator = jsonschema.Draft202012Validator(ds.schema())
    validator.check_schema(ds.schema())
    short = json.loads(SHORT.read_text())
    cluster = {"nodes": 6, "replication": {"n": {"dc1": 3, "dc2": 3}, "r": "LOCAL_QUORUM"}}
    validator.validate({**short, "cluster": cluster, "chaos": {"faults": ["crash"]}, "expect": ["no_stale_reads"]})
    validator.validate({**short, "expect": [{"metric": "put.latency.p99.99", "below": "1s"}]})
    aliases = {
        "cluster": {"nodes": 4, "regions": ["eu"], "hinted_handoff": False, "vnodes": 16, "vector_clocks": True},
        "clients": [{"rate": "1/s", "region": "eu"}],
        "script": [{"at": "1s", "partition": [["n1"], ["n2"]]}],
        "chaos": ["partition"],
    }
    validator.validate({**short, **aliases})
    validator.validate({**short, "cluster": {"nodes": 4, "versioning": "vector_clocks"}})
    for wrong in [
        {"version": 3},
        {"chaos": {"faults": ["fire"]}},
        {"cluster": {"nodes": 3, "replication": {"n": {"per_regoin": 3}}}},
        {"clients": [{"rate": "1/s"}, {"rate": "2/s"}]},
        {"clients": [{"rate": "1/s", "arrival": "closed"}]},
        {"clients": [{"count": 2}]},
        {"script": [{"at": "1s", "crash": 2}]},
        {"expect": ["no_such_property"]},
        {"sweep": {"axes": {"r": 1}}},
    ]:
        assert not validator.is_valid({**short, **wrong}), wrong


def test_every_scenario_file_that_the_program_accepts_fits_the_schema():
    validator, valid = jsonschema.Draft202012Validator(ds.schema()), 0
    for folder in ["scenarios", "examples", "benches", "tests", RELEASED]:
        for file in (Path(__file__).parents[2] / folder).rglob("*.json"):
            try:
                tree = json.loads(file.read_bytes())
            except ValueError:
                continue
            if validator.is_valid(tree):
                valid += 1
            elif isinstance(tree, dict) and tree.keys() & {"version", "extends"}:
                command = [sys.executable, "-m", "dynamo_sim", "validate", file]
                assert subprocess.run(command, capture_output=True).returncode == 2, file
    assert valid > 300


def test_short_overrides_give_the_run_of_long_ones():
    short, long, neither = (
        ds.run(SHORT, overrides={"sweep": None, "script": None, "duration": "1s", **more}).digest
        for more in [{"r": 1}, {"cluster.replication.r": 1}, {}]
    )
    assert short == long != neither
