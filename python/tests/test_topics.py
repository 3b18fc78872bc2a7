"""A topic has the same numbers in a run and in a sweep."""

import json
from pathlib import Path

import pytest

import dynamo_sim

SCENARIOS = (Path(__file__).parents[2] / "tests/data/topics/varied.jsonl").read_text().splitlines()
TOPICS = ["ring", "quorum", "clocks", "hints", "merkle", "gossip"]


@pytest.mark.parametrize("text", SCENARIOS, ids=range(len(SCENARIOS)))
def test_metrics_equal_the_shown_numbers_of_each_topic(text):
    scenario = json.loads(text)
    metrics = dynamo_sim.run(scenario).metrics
    sweep = dynamo_sim.sweep({**scenario, "show": {"metrics": TOPICS}, "sweep": {"seeds": 1}})
    columns = [column for column in sweep.summary["columns"] if column.get("asked") and "value" in column["cells"][0]]
    assert len(columns) > 10
    for column in columns:
        name = column["of"]
        expected = metrics[name] if name in metrics else metrics[f"{name}_ms"]
        assert column["cells"][0]["value"] == pytest.approx(expected, rel=1e-3, abs=1e-6), name
