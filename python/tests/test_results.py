"""The same bytes as the command line, and what Python makes of them."""

import json
import re
import subprocess
import sys
from pathlib import Path

import pytest

import dynamo_sim as ds

ROOT = Path(__file__).parents[2]
SINGLE = ["one-write", "quickstart", "smallest"]


def files_of(directory: Path) -> dict[str, bytes]:
    return {path.name: path.read_bytes() for path in directory.iterdir()}


@pytest.mark.parametrize("name", SINGLE)
def test_a_run_is_that_of_the_command_line(name, by_command_line, tmp_path):
    scenario = ROOT / f"scenarios/{name}.json"
    wanted = by_command_line("run", scenario, "--seed", "3")
    run = ds.run(scenario, seed=3)
    assert files_of(run.save(tmp_path / "got")) == wanted
    assert run.digest == json.loads(wanted["summary.json"])["digest"]


def test_a_sweep_is_that_of_the_command_line(shop, by_command_line, tmp_path):
    scenario = tmp_path / "shop.json"
    scenario.write_text(json.dumps(shop))
    wanted = by_command_line("sweep", scenario, "--set", "duration=1s")
    for jobs in (1, 3):
        sweep = ds.sweep(scenario, overrides={"duration": "1s"}, jobs=jobs)
        assert files_of(sweep.save(tmp_path / f"got-{jobs}")) == files_of(sweep.directory) == wanted
    assert len(sweep.runs) == 6 and len(sweep.settings) == 2 and sweep.ok


def test_memory_does_not_grow_with_the_runs():
    # A tiny run once took 40 kB. Now columns are put together in at most 32 MB, and a run leaves some hundred bytes.
    program = """
import resource, sys, dynamo_sim as ds
tiny = { "version": 1, "duration": "100ms", "cluster": { "nodes": 3 },
  "clients": [ { "name": "users", "arrival": { "open": { "rate": "100/s" } } } ] }
assert f" {sys.argv[1]} runs" in repr(ds.sweep(tiny, seeds=int(sys.argv[1])))
print(resource.getrusage(resource.RUSAGE_SELF).ru_maxrss)
"""
    few, many = (int(subprocess.check_output([sys.executable, "-c", program, str(runs)])) for runs in (500, 4_000))
    assert many - few < 64 * 1024, f"{few} kB and {many} kB"


def test_files_stay_as_long_as_somebody_has_them(shop):
    files = ds.sweep(shop, seeds=1).files
    assert files["runs.csv"].startswith(b"setting,")


@pytest.mark.parametrize("page", ["python/README.md", "docs/python.md"])
def test_the_first_lines_of_a_page_give_a_figure(page, tmp_path, monkeypatch):
    code = re.search(r"```python\n(.*?)```", (ROOT / page).read_text(), re.DOTALL)[1]
    monkeypatch.chdir(tmp_path)
    names = {}
    exec(code, names)  # noqa: S102
    results = names.get("sweep") or names["run"]
    shown = re.search(r'figures\["([\w-]+)"\]', code)[1]
    assert results.figures[shown].svg.startswith("<svg")
    with pytest.raises(KeyError, match=shown):
        results.figures["elsewhere"]


def test_a_run_answers_questions(shop):
    run = ds.run(shop, overrides={"sweep": None}, history=True)
    assert run.seed == 1 and run.metrics["get.count"] > 100 and run.metrics["lost.writes"] == 0
    assert len(run.history) > run.metrics["ops.count"]
    assert run.expectations[0]["held"] is True
    assert "<svg" in next(iter(run.figures.values())).svg and "</html>" in run.page()
    broken = ds.run(shop, overrides={"sweep": None, "expect.0.at_least": 2})
    assert not broken.ok
    with pytest.raises(ds.ExpectationError, match="get.success"):
        broken.raise_for_expectations()


def test_tables_of_two_sweeps_fit_together(shop):
    pandas, polars = pytest.importorskip("pandas"), pytest.importorskip("polars")
    # In the second nothing is ever read, so most cells are empty.
    sweeps = [ds.sweep(shop, seeds=2), ds.sweep(shop, seeds="7..9", overrides={"clients.0.mix": {"put": 1}})]
    for table in ("runs", "settings", "windows", "latency", "staleness", "differences"):
        tables = [getattr(sweep, table) for sweep in sweeps]
        one, other = (table.to_pandas() for table in tables)
        both = pandas.concat([one, other])
        assert len(both) == len(one) + len(other)
        shared = [name for name in one if name in other]
        assert all(one[name].dtype == other[name].dtype == both[name].dtype for name in shared)
        assert len(polars.concat([table.to_polars() for table in tables], how="diagonal")) == len(both)
    runs = sweeps[0].runs
    kinds = {"setting": "Int64", "r": "Int64", "seed": "Int64", "digest": "string", "get.latency.p99_ms": "float64"}
    assert {name: str(runs.to_pandas()[name].dtype) for name in kinds} == kinds
    kinds = [polars.Int64, polars.Int64, polars.Int64, polars.String, polars.Float64]
    assert runs.to_polars().select("setting", "r", "seed", "digest", "get.latency.p99_ms").dtypes == kinds


def test_a_table_is_written_as_parquet(shop, tmp_path):
    from pyarrow import parquet

    sweep = ds.sweep(shop, seeds=2)
    for name, table in (("runs", sweep.runs), ("settings", sweep.settings)):
        written = sweep.to_parquet(tmp_path / f"{name}.parquet", name)
        assert parquet.read_table(written).to_pylist() == list(table)


def test_all_errors_come_at_once_with_their_places():
    with pytest.raises(ds.ScenarioError) as raised:
        ds.validate('{ "version": 1,\n  "duration": "x",\n  "cluster": { "nodez": 3 } }')
    places = {(problem.line, problem.path) for problem in raised.value.problems}
    assert {(2, "duration"), (3, "cluster.nodez")} <= places
    assert "did you mean `nodes`" in str(raised.value)


def test_what_is_there_is_not_overwritten(shop, tmp_path):
    run = ds.run(shop, seed=1, overrides={"sweep.axes": None})
    (tmp_path / "mine.txt").write_text("keep")
    with pytest.raises(ds.OutputError, match="unrelated files"):
        run.save(tmp_path)
    assert [path.name for path in tmp_path.iterdir()] == ["mine.txt"]
