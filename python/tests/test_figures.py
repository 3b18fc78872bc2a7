"""Figures as tables and as files."""

import pickle
import subprocess
import sys
from pathlib import Path

import pytest

import dynamo_sim as ds

QUORUMS = {
    "version": 1,
    "duration": "1s",
    "cluster": {"nodes": 3, "versioning": "dotted", "replication": {"quorum": "strict"}},
    "network": {"within_region": {"exponential": {"mean": "5ms"}}, "client": "0s"},
    "clients": [{"name": "users", "arrival": {"open": {"rate": "500/s"}}, "keys": {"uniform": {"count": 3}}}],
    "sweep": {"axes": [{"name": name, "path": f"cluster.replication.{name}", "values": [1, 2, 3]} for name in "rw"]},
}


@pytest.fixture(scope="module")
def sweep() -> ds.Sweep:
    return ds.sweep(QUORUMS, seeds=2)


def test_the_data_of_a_figure_joins_marks_with_their_settings(sweep: ds.Sweep) -> None:
    stale = sweep.settings["harms.stale_reads.fraction"]
    for figure in (sweep.figures["trade-off"], sweep.figure(y="harms.stale_reads.fraction", x="r")):
        assert len(figure.data) >= 9
        for row in figure.data:
            assert row["y"] == stale[row["setting"]]
            assert row["overlap"] == row["guaranteed"] == (row["r"] + row["w"] > 3)
    assert set(sweep.figure("quorums", where={"w": [1, 3]}).data["w"]) == {1, 3}


def test_a_saved_figure_is_that_of_the_command_line(sweep: ds.Sweep, tmp_path: Path) -> None:
    bound = tmp_path / "bound.csv"
    bound.write_text("series,x,y\nbound,1,1%\nbound,50,1%\n")
    saved = sweep.figures["trade-off"].save(
        tmp_path / "own.pdf",
        width="84mm",
        title=False,
        where={"w": 1},
        percentile=50,
        rename={"W=1": "ONE"},
        y_axis="log",
        reference=bound,
    )
    options = "--width 84mm --no-title --where w=1 --percentile 50 --rename W=1=ONE --y-axis log --reference bound.csv"
    command = [sys.executable, "-m", "dynamo_sim", "plot", sweep.directory, "--figure", "trade-off", "--format", "pdf"]
    subprocess.run([*command, "-o", ".", *options.split()], cwd=tmp_path, check=True)
    assert saved.read_bytes() == (tmp_path / "trade-off.pdf").read_bytes()
    with pytest.raises(ValueError, match="must end in"):
        sweep.figures["trade-off"].save(tmp_path / "own.eps")


def test_a_title_replaces_that_of_the_figure(sweep: ds.Sweep, tmp_path: Path) -> None:
    saved = sweep.figures["trade-off"].save(tmp_path / "slide.svg", title="Quorums", text=True)
    assert b">Quorums</text>" in saved.read_bytes()


def test_a_figure_is_still_a_tuple_that_can_be_pickled(sweep: ds.Sweep) -> None:
    figure = sweep.figures["trade-off-get"]
    copy = pickle.loads(pickle.dumps(sweep.figures))[figure.name]
    assert copy == ds.Figure(*figure) == (figure.name, figure.title, figure.svg)
    assert list(copy.data) == list(figure.data)


def test_a_figure_of_few_reads_is_drawn_if_it_is_asked_for() -> None:
    scenario = {
        "version": 2,
        "duration": "1s",
        "cluster": {"nodes": 3, "replication": {"r": 1, "w": 1}},
        "network": {"client": "0s", "within_region": {"exponential": {"mean": "5ms"}}},
        "clients": [{"rate": "100/s", "mix": {"write_then_read": 1}}],
    }
    sweep = ds.sweep(scenario, seeds=2)
    assert "visibility" not in sweep.figures
    assert "write_then_read" in sweep.figures["visibility"].caption


def test_a_distribution_is_a_cdf_or_a_tail(sweep: ds.Sweep) -> None:
    cdf, tail = (list(sweep.figure(y="get.latency", where={"r": 3, "w": 1}, tail=it).data["y"]) for it in (False, True))
    assert cdf == sorted(cdf) and cdf[-1] == 1
    assert tail == sorted(tail, reverse=True) and tail[-1] < 0.1


def test_medians_of_runs_are_those_of_the_table(sweep: ds.Sweep) -> None:
    rows = list(sweep.figure(y="stale.fraction", x="r", medians=True).data)
    assert len(rows) == 9
    for row in rows:
        assert row["y"] == pytest.approx(sweep.settings["stale.fraction"][row["setting"]], abs=1e-6)


def test_a_table_of_ratios_is_saved_as_latex_and_a_style_is_drawn(sweep: ds.Sweep, tmp_path: Path) -> None:
    table = sweep.figure(kind="table", y="get.latency.mean", where={"w": 1}, baseline={"r": 3})
    means = list(table.data["get.latency.mean_ms"])
    assert list(table.data["get.latency.mean_ms.ratio"]) == pytest.approx([mean / means[2] for mean in means], rel=1e-4)
    assert "\\toprule" in table.save(tmp_path / "table.tex").read_text()
    bars = sweep.figure(kind="bars", y="get.latency.mean", x="r", by="w")
    assert "#000000" not in bars.svg
    assert "#000000" in bars.save(tmp_path / "bars.svg", style={"w=2": "black"}).read_text()
    with pytest.raises(ValueError, match="only tables"):
        bars.save(tmp_path / "bars.tex")


def test_saving_refuses_only_inputs_and_stored_results(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    Path("runs.csv").write_text("n1,n2,n3\n")
    Path("curve.csv").write_text("series,x,y\nmeasured,1,5\nmeasured,2,9\n")
    Path("measured.csv").write_text("quantile,get_ms\n0.5,15\n")
    scenario = {**QUORUMS, "sweep": None, "cluster": {"nodes": 3, "placement": {"replicas": {"file": "runs.csv"}}}}
    run, sweep = ds.run(scenario), ds.sweep(scenario, seeds=1)
    run.save("r")
    figure = run.figure("latency")
    before = {path: path.read_bytes() for path in tmp_path.rglob("*.csv")}
    for write in (
        lambda: figure.save("runs.csv"),
        lambda: figure.save("r/latency.csv"),
        lambda: figure.save("curve.csv", reference="curve.csv"),
        lambda: ds.open("r").figures["latency"].save("runs.csv"),
        lambda: ds.fit(scenario, "measured.csv").figure.save("measured.csv"),
        lambda: sweep.to_parquet("runs.csv"),
        lambda: sweep.save(".", force=True),
    ):
        with pytest.raises(ds.OutputError):
            write()
    with pytest.raises(ds.ScenarioError):
        ds.sweep(scenario, seeds=1, out=".", force=True)
    assert {path: path.read_bytes() for path in tmp_path.rglob("*.csv")} == before

    Path("out").mkdir()
    for path in ("curve.csv", "out/runs.csv", "out/runs.csv"):
        assert figure.save(path).read_text().startswith("panel,series")


def test_approximate_intervals_are_marked_in_tables_data_and_image() -> None:
    scenario = Path(__file__).parents[2] / "tests/data/curves/queue.json"
    sweep = ds.sweep(scenario, overrides={"sweep.axes.rate.values": ["3500/s", "5000/s"]})
    flags = sweep.settings["pooled.get.latency.p999_ms.approximate"]
    figure = sweep.figures["tail"]
    rows = sorted(figure.data, key=lambda row: row["setting"])
    assert 1 in flags and [row["y_approximate"] for row in rows] == flags
    assert [row["y_high"] for row in rows] == pytest.approx(sweep.settings["pooled.get.latency.p999_ms.high"], rel=1e-3)
    # One more dotted bar is in the key.
    assert figure.svg.count('stroke-dasharray="2 2"') == sum(flags) + 1
