"""`check`, `predict`, `shrink` and `trace` say what the command line says."""

import json

import pytest

import dynamo_sim as ds

# Two clients that overwrite each other: vector clocks lose one of the writes.
CART = {
    "version": 1,
    "name": "cart",
    "duration": "1s",
    "settle": "10s",
    "cluster": {"nodes": 3, "versioning": "vector_clock"},
    "clients": [
        {
            "name": "app",
            "count": 2,
            "arrival": {"closed": {"think": "20ms"}},
            "mix": {"update": 1},
            "keys": {"uniform": {"count": 1}},
        }
    ],
    "expect": [{"property": "no_lost_acknowledged_writes"}],
}


@pytest.fixture
def cart(tmp_path):
    path = tmp_path / "cart.json"
    path.write_text(json.dumps(CART))
    return path


def test_check(cart, printed_by):
    found = ds.check(cart, seeds="1..70", jobs=2)
    assert found.summary == json.loads(printed_by("check", cart, "--seeds", "1..70", "--format", "json"))
    assert not found.ok and found.failing[0]["broken"]
    assert found.harms[0]["kind"] == "lost_writes" and found.harms[0]["runs_with"] == len(found.failing)
    built_in = json.loads(printed_by("check", "--seeds", "1..20", "--format", "json"))
    assert ds.check(seeds="1..20").summary == built_in


def test_check_exhaustively(cart, printed_by, tmp_path):
    found = ds.check_exhaustively(cart, faults=0)
    printed = printed_by("check", cart, "--exhaustive", "--faults", "0", "-o", tmp_path, "--format", "json")
    assert found.summary["digest"] == json.loads(printed)["digest"]
    [lost] = [finding for finding in found.findings if finding["status"] == "broken"]
    assert not found.ok and lost["faults"] == 0 and not ds.run(lost["story"]).ok


def test_predict(shop, printed_by, tmp_path):
    path = tmp_path / "shop.json"
    path.write_text(json.dumps(shop))
    found = ds.predict(path, trials=10_000, after=["5ms"], all=True)
    options = ["--trials", "10000", "--after", "5ms", "--all", "--format", "json"]
    assert found.summary == json.loads(printed_by("predict", path, *options))
    table = found.table.to_pandas()
    assert set(table["source"]) == {"predicted", "simulated"} and table["value"].dtype == "float64"
    assert ds.predict(shop, trials=10_000, simulate=False).summary["settings"][0]["simulated"] is None


def test_shrink_and_trace(cart, printed_by, tmp_path):
    failing = ds.sweep(cart, seeds=10).runs
    seed = next(row["seed"] for row in failing if row["status"] == "broken")
    small = ds.shrink(cart, seed=seed, budget=200, jobs=2)
    printed_by("shrink", cart, "--seed", seed, "--budget", "200", "--out", tmp_path / "small.json")
    assert small.scenario == json.loads((tmp_path / "small.json").read_text())
    assert small.broken == "no_lost_acknowledged_writes" and small.after.operations < small.before.operations
    assert ds.run(small.scenario).ok, "it expects the failure"
    events = ds.trace(small.scenario, kinds=["operations"])
    lines = printed_by("trace", tmp_path / "small.json", "--kind", "operations", "--format", "json").splitlines()
    assert events == [json.loads(line) for line in lines] and events


def test_a_regression_test_extends_its_file(printed_by, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    racing = {"count": 8, "rate": "1000/s", "keys": 1, "mix": {"update": 1}}
    base = {"version": 2, "duration": "1s", "clients": [racing], "expect": ["lost.writes = 0"]}
    (tmp_path / "base.json").write_text(json.dumps({**base, "cluster": {"nodes": 3, "versioning": "last_write_wins"}}))
    (tmp_path / "tests").mkdir()
    ds.shrink("base.json", test="tests/lost.json")
    printed_by("shrink", tmp_path / "base.json", "--test", "--out", tmp_path / "tests/same.json")
    assert (tmp_path / "tests/lost.json").read_text() == (tmp_path / "tests/same.json").read_text()
    here = ds.shrink("base.json", test=True).scenario
    assert here["extends"] == "base.json" and "cluster" not in here
    assert not ds.run("tests/lost.json").ok and not ds.run(here).ok
    (tmp_path / "base.json").write_text(json.dumps({**base, "cluster": {"nodes": 3}}))
    assert ds.run("tests/lost.json").ok and ds.run(here).ok


def test_what_is_wrong_is_told(shop):
    with pytest.raises(ds.ScenarioError, match="2 settings"):
        ds.trace(shop)
    with pytest.raises(ds.ScenarioError, match="unknown event kind"):
        ds.trace(shop, setting=1, kinds=["operation"])
    with pytest.raises(ds.ScenarioError, match="unknown property"):
        ds.shrink(shop, setting=0, property="nothing")
    with pytest.raises(ds.ScenarioError, match="trials"):
        ds.predict(shop, trials=0)
    with pytest.raises(ValueError, match="`simulate` is off"):
        ds.predict(shop, simulate=False, ladder=True)
    with pytest.raises(ds.ScenarioError, match="start .* is after end"):
        ds.trace(shop, setting=0, start="2s", end="1s")


def test_without_a_scenario_a_run_is_one_of_check(printed_by):
    lines = printed_by("trace", "--chaos", "--seed", "3", "--to", "5s", "--format", "json").splitlines()
    assert ds.trace(seed=3, end="5s") == [json.loads(line) for line in lines] and lines
