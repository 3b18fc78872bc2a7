"""Files and labels are the same to Python as to the program."""

import json

import pyarrow.parquet
import pytest

import dynamo_sim

SCENARIO = {
    "version": 1,
    "duration": "100ms",
    "cluster": {"nodes": 3},
    "network": {"within_region": "500µs"},
    "clients": [{"name": "users", "arrival": {"open": {"rate": "100/s"}}}],
}


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
def test_a_scenario_file_may_be_utf_8_or_utf_16(tmp_path, encoding):
    path = tmp_path / "scenario.json"
    path.write_text(json.dumps(SCENARIO, ensure_ascii=False), encoding=encoding)
    assert dynamo_sim.run(path).digest == dynamo_sim.run(SCENARIO).digest


def test_another_encoding_is_refused_with_its_line(tmp_path):
    path = tmp_path / "scenario.json"
    path.write_text('{ "version": 2,\n"about": "Проверка" }', encoding="cp1251")
    with pytest.raises(dynamo_sim.ScenarioError, match="line 2 .*UTF-8"):
        dynamo_sim.validate(path)


def test_tables_have_labels_as_they_were_written(tmp_path):
    labels = ["-hints", "+repair", "=1", "'quoted'"]
    axis = {"name": "case", "points": [{"label": label, "set": {}} for label in labels]}
    sweep = dynamo_sim.sweep({**SCENARIO, "sweep": {"axes": [axis]}})
    assert sweep.runs["case"] == labels
    assert pyarrow.parquet.read_table(sweep.to_parquet(tmp_path / "runs.parquet"))["case"].to_pylist() == labels


def test_a_file_that_extends_another_is_its_merged_form(tmp_path) -> None:
    base = {"version": 2, "duration": "1s", "cluster": {"nodes": 3}, "clients": [{"rate": "50/s"}]}
    (tmp_path / "base.json").write_text(json.dumps(base))
    (tmp_path / "own.json").write_text(json.dumps({"extends": "base.json", "cluster": {"replication": {"r": 1}}}))
    merged = {**base, "cluster": {"nodes": 3, "replication": {"r": 1}}}
    assert dynamo_sim.run(tmp_path / "own.json").digest == dynamo_sim.run(merged).digest != dynamo_sim.run(base).digest
    own = dynamo_sim.sweep(tmp_path / "own.json", seeds=2, jobs=2)
    assert list(own.runs["digest"]) == list(dynamo_sim.sweep(merged, seeds=2).runs["digest"])
