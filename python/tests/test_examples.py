"""The examples are known by name, in any folder."""

import json
from pathlib import Path

import pytest

import dynamo_sim as ds

SCENARIOS = Path(__file__).parents[2] / "scenarios"
# This example reads a data file.
NAME = "trace-replay"
FILE = SCENARIOS / f"{NAME}.json"


@pytest.fixture(autouse=True)
def empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def test_an_example_gives_the_results_of_its_file():
    assert ds.run(NAME).files == ds.run(FILE).files
    assert ds.sweep(NAME, seeds=2).files == ds.sweep(FILE, seeds=2).files
    assert ds.validate(NAME) == ds.validate(FILE)
    assert ds.trace(NAME) == ds.trace(FILE) != []
    assert ds.check(NAME, seeds=2, as_is=True).properties == ds.check(FILE, seeds=2, as_is=True).properties


def test_an_example_is_predicted():
    by_name, by_file = (ds.predict(it, trials=1000, simulate=False) for it in ("pbs-wan", SCENARIOS / "pbs-wan.json"))
    assert by_name.summary == by_file.summary


def test_a_shrunk_example_runs_without_the_example():
    small = ds.shrink(NAME, overrides={"expect": [{"metric": "ops.count", "at_most": 1}]}, budget=100)
    assert ds.run(small.scenario).metrics["ops.count"] == small.after.operations == 2


def test_workers_need_no_files_for_an_example():
    distributed = pytest.importorskip("distributed")
    local = distributed.LocalCluster(n_workers=1, threads_per_worker=1, dashboard_address=None)
    with local, distributed.Client(local) as client:
        assert ds.sweep(NAME, seeds=3, client=client).files == ds.sweep(FILE, seeds=3).files


def test_a_file_wins_over_an_example_and_a_folder_does_not(shop):
    del shop["sweep"]
    Path("smallest").write_text(json.dumps(shop))
    assert ds.run("smallest").digest == ds.run(shop).digest
    Path(NAME).mkdir()
    assert ds.run(NAME).digest == ds.run(FILE).digest


def test_a_file_of_the_same_stem_is_pointed_out(caplog):
    Path(f"{NAME}.json").write_text("{}")
    assert ds.run(NAME).ok
    assert f"to use your file, specify {NAME}.json" in caplog.text


def test_a_path_object_is_never_an_example():
    with pytest.raises(FileNotFoundError):
        ds.run(Path(NAME))


@pytest.mark.parametrize("name", ["quikstart", "scenarios/quickstart.json"])
def test_a_missing_file_names_a_similar_example(name):
    with pytest.raises(FileNotFoundError, match="did you mean the example 'quickstart'"):
        ds.run(name)
