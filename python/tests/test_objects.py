"""Results print, pickle, and open from a directory."""

import json
import pickle
import shutil
import tempfile
from pathlib import Path

import pytest

import dynamo_sim as ds
from released import RELEASED

STORED = sorted(path.parent for path in RELEASED.glob("*/*/summary.json"))


def test_a_pickle_outlives_its_results_and_their_directory(shop, tmp_path):
    out = tmp_path / "out"
    results = [ds.run(shop, overrides={"sweep": None}), ds.sweep(shop, seeds=1), ds.sweep(shop, seeds=1, out=out)]
    assert results[0].figures, "figures that were drawn must not get in the way"
    wanted, pickled = [(dict(one.files), str(one), repr(one)) for one in results], pickle.dumps(results)
    assert pickle.loads(pickled)[2].directory == out
    del results
    shutil.rmtree(out)
    copies = pickle.loads(pickled)
    assert [(one.files, str(one), repr(one)) for one in copies] == wanted
    assert copies[0].figures["latency"].save(tmp_path / "latency.svg").exists()
    for number, copy in enumerate(copies):
        assert ds.open(copy.save(tmp_path / str(number))).summary == copy.summary


@pytest.mark.parametrize("verb", ["run", "sweep", "check", "predict", "nines"])
def test_print_shows_the_screen_of_the_command(verb, shop, printed_by, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("COLUMNS", "100")
    Path("shop.json").write_text(json.dumps({**shop, "sweep": None, "duration": "500ms"}))
    scenario = RELEASED / "a1474f7/failing.json" if verb == "nines" else "shop.json"
    options = {"sweep": {"seeds": 2}, "check": {"seeds": 2}, "predict": {"trials": 1000}}.get(verb, {})
    shown = str(pickle.loads(pickle.dumps(getattr(ds, verb)(scenario, **options))))
    screen = printed_by(verb, scenario, *(f"--{name}={value}" for name, value in options.items()))
    assert "\n" in shown and shown in screen


@pytest.mark.parametrize("directory", STORED, ids=lambda path: str(path.relative_to(RELEASED)))
def test_the_results_of_each_release_open(directory, tmp_path):
    result, stored = ds.open(directory), json.loads((directory / "summary.json").read_text())
    is_run = directory.name in ("run", "set", "stranded-run") or "chaos" in str(directory.relative_to(RELEASED))
    assert isinstance(result, ds.Run if is_run else ds.Sweep)
    assert result.status == stored["status"] and stored["scenario"] in repr(result)
    # A choice begins with its answer, and does not name its scenario.
    assert ("cheapest setting" if directory.name == "choose" else stored["scenario"]) in str(result)
    members = {name: getattr(result, name) for name in dir(result) if name[0] != "_" and name != "figures"}
    assert result.digests == (members["runs"]["digest"] if "runs" in members else [stored["digest"]])
    assert (result.save(tmp_path) / "manifest.json").read_bytes() == (directory / "manifest.json").read_bytes()


@pytest.mark.parametrize(
    ("name", "hint"),
    [("", "did you mean"), ("shard-1-of-2", "merge"), ("interrupted", "resume"), ("nines", "csv"), ("x", "no such")],
)
def test_a_directory_without_finished_runs_gets_a_hint(name, hint):
    with pytest.raises(ds.OutputError, match=hint):
        ds.open(RELEASED / "a1474f7" / name)


def test_overwritten_or_edited_results_are_refused(shop, tmp_path):
    first, _ = (ds.sweep(shop, seeds=seeds, out=tmp_path) for seeds in (1, 2))
    with pytest.raises(ds.OutputError, match="overwritten"):
        len(first.runs)
    (tmp_path / "runs.csv").write_text("setting\n")
    with pytest.raises(ds.OutputError, match="runs.csv"):
        ds.open(tmp_path)


def test_a_comparison_names_no_temporary_directory(shop):
    old, new = (ds.sweep(shop, seeds=5, overrides={"network.client": delay}) for delay in ("10ms", "20ms"))
    changes = ds.compare(old, new)
    assert any(row["replay"] for row in changes.rows)
    assert tempfile.gettempdir() not in f"{changes} {changes.summary} {changes.markdown} {changes.junit}"
