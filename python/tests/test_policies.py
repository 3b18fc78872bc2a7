import json
import subprocess
import sys
from pathlib import Path

import pytest

import dynamo_sim as ds

ROOT = Path(__file__).parents[2]
EXAMPLES = ROOT / "python/examples/policies.py"
LEVELS = ROOT / "tests/data/policies/levels.json"
SHORT = {"duration": "500ms"}
BY = "clients.users.levels.by"


def coin(body):
    """A class Coin whose method `level` has this body, in line 4."""
    return f"import random; calls = []\nclass Coin:\n  def level(self, cx, request):\n    {body}\n"


def test_a_quarter_of_strong_reads_gives_the_mixture():
    run = ds.run(LEVELS, policies=EXAMPLES)
    assert run.metrics["stale.fraction"] == pytest.approx(3 / 4 * 2 / 3, abs=0.025)
    assert run.metrics["get.latency.mean_ms"] == pytest.approx(200 / 4, abs=4.5)
    assert run.status == "held"


def test_named_levels_and_results_reach_the_policy():
    source = coin("return request.among[-1] if calls else request.among[0]") + (
        "  def on_result(self, cx, it):\n"
        "    assert it.ok and it.latency == {'all': 0.2, 1: 0}[it.level] and it.request.attempt == 0\n"
        "    calls.append(it)\n"
    )
    run = ds.run(LEVELS, overrides={**SHORT, "clients.users.levels.r": ["one", "all"]}, policies=source)
    assert run.digest == ds.run(LEVELS, overrides={**SHORT, "clients.users.levels": None}).digest


@pytest.mark.parametrize(("puts", "r"), [(50, 1), (120, 2), (400, 3)])
def test_the_adaptive_policy_follows_the_rate_of_puts(puts, r):
    group = {"arrival": {"open": {"rate": f"{puts}/s", "spacing": "even"}}, "levels.r": [1, 2, 3]}
    overrides = {f"clients.users.{path}": value for path, value in group.items()}
    overrides |= {BY: "policy:Adaptive", "warmup": "1s", "duration": "2s"}
    assert ds.run(LEVELS, overrides=overrides, policies=EXAMPLES).metrics[f"levels.r.{r}"] == 1


def test_a_selection_gives_the_run_of_the_same_one_in_rust(shop):
    source = """
from collections import Counter
class Fewest:
    def __init__(self):
        self.open = Counter()
    def rank(self, cx, replicas):
        cx.shuffle(replicas)
        return sorted(replicas, key=lambda it: self.open[it.node])
    def on_sent(self, cx, node):
        self.open[node] += 1
    def on_response(self, cx, it):
        assert it.latency >= it.load.service_time == 0.01
        self.open[it.node] -= 1
"""
    shop["cluster"] |= {"reads": {"ask": "needed"}, "storage": {"read": "10ms"}}
    python, rust = (
        ds.run(shop, overrides={"sweep": None, "cluster.reads.order": order}, policies=source).digest
        for order in ("policy:Fewest", "least_outstanding")
    )
    assert python == rust
    wrong = source.replace("return sorted", "sorted")
    with pytest.raises(ds.PolicyError, match=r"returned None from `rank` \(policies.py:6\)"):
        ds.run(shop, overrides={"sweep": None, "cluster.reads.order": "policy:Fewest"}, policies=wrong)


def test_jobs_dask_and_the_command_line_give_the_same_bytes(tmp_path, threaded_client):
    # A global that outlived its run would change the next one.
    source = coin("calls.append(1); return request.among[cx.below(len(request.among)) if len(calls) < 99 else 0]")
    file = tmp_path / "mine.py"
    file.write_bytes(b"\xef\xbb\xbf" + source.replace("\n", "\r\n").encode())

    def manifest(**how):
        sweep = ds.sweep(LEVELS, seeds=4, overrides=SHORT, **how)
        return json.loads((sweep.directory / "manifest.json").read_text())

    one = manifest(policies=source, jobs=1)
    assert manifest(policies=file, jobs=3) == one
    assert manifest(policies=file, client=threaded_client) == one
    command = [sys.executable, "-m", "dynamo_sim", "sweep", LEVELS, "--seeds=4", "--set=duration=500ms", "-o", "out"]
    subprocess.run([*command, "--policies", file], check=True, cwd=tmp_path)
    assert json.loads((tmp_path / "out/manifest.json").read_text()) == one
    with pytest.raises(ds.OutputError, match="Coin"):
        manifest(policies=source + "# edited", out=tmp_path / "out")


def test_choose_check_and_trace_take_policies():
    given = {"overrides": SHORT, "policies": EXAMPLES}
    assert ds.check(LEVELS, seeds=2, as_is=True, jobs=2, **given).status == "held"
    assert {event["level"] for event in ds.trace(LEVELS, **given) if "level" in event} == {1, 3}
    axis = {"name": "share", "path": f"{BY}.policy:Coin.share", "values": [0, 0.9]}
    given["overrides"] = {**SHORT, "sweep.axes": [axis]}
    assert ds.choose(LEVELS, require="stale.fraction<30%", budget=5, jobs=2, **given).answer.choice.name == "share=0.9"


@pytest.mark.parametrize(
    ("wrong", "message"),
    [
        ("1 / 0", r"raised ZeroDivisionError: .* \(policies.py:4\)"),
        ("2", r"returned 2 from `level` \(policies.py:3\); expected one of \(1,.*"),
    ],
)
def test_a_mistake_has_its_line_time_and_seed(wrong, message):
    source = coin(f"return 1 if cx.now < 0.25 else {wrong}")
    message = rf"seed 7: policy `Coin` {message}, at 0\.25\d+ s of virtual time"
    for verb in (ds.run, ds.trace):
        with pytest.raises(ds.PolicyError, match=message):
            verb(LEVELS, seed=7, policies=source)
    with pytest.warns(UserWarning, match=message):
        assert ds.sweep(LEVELS, seeds="7..8", policies=source).status == "failed"


@pytest.mark.parametrize(
    ("source", "by", "message"),
    [
        (coin("return ("), "policy:Coin", r"SyntaxError: .* \(policies.py:4\)"),
        ("x = 1\n", "policy:Coin", "defines no class with"),
        (EXAMPLES, "policy:Con", "did you mean `Coin`"),
        (EXAMPLES, {"policy:Coin": {"shar": 1}}, "unexpected keyword argument 'shar'"),
        (coin("pass\n  def on_results(self): pass"), "policy:Coin", "never calls `on_results`"),
        (None, "policy:Coin", "unknown policy"),
    ],
)
def test_bad_source_is_refused_before_any_run(source, by, message):
    with pytest.raises(ds.ScenarioError, match=message):
        ds.validate(LEVELS, overrides={BY: by}, policies=source)


def test_a_policy_that_is_not_deterministic_is_named_though_a_fixed_level_comes_first():
    points = [{"label": "fixed", "set": {"clients.users.levels": None}}, {"label": "mine", "set": {BY: "policy:Coin"}}]
    overrides = {**SHORT, "sweep.axes": [{"name": "how", "points": points}]}
    with pytest.raises(ds.PolicyError, match="policy `Coin` is not deterministic"):
        ds.sweep(LEVELS, overrides=overrides, jobs=1, policies=coin("return random.choice(request.among)"))


def test_a_policy_that_ends_its_process_does_not_hang_the_sweep():
    with pytest.raises(ds.PolicyError, match="ended with status 9"):
        ds.sweep(LEVELS, policies=coin("import os; os._exit(9)"))


def test_a_sweep_replays_after_a_comment_was_added_to_its_policy(tmp_path):
    def command(*arguments):
        program = [sys.executable, "-m", "dynamo_sim", "--policies", "coin.py"]
        return subprocess.run([*program, *arguments], cwd=tmp_path, capture_output=True, text=True, check=False)

    file, source = tmp_path / "coin.py", coin("return request.among[0]")
    file.write_text(source)
    command("sweep", LEVELS, "--seeds=2", "--set=duration=500ms", f"--set={BY}=policy:Coin", "-o", "out")
    file.write_text(source + "# A comment.\n")
    replay = command("replay", "out")
    assert replay.returncode == 0, replay.stdout + replay.stderr
    assert "The code of policy Coin has changed." in replay.stdout

    file.write_text(coin("return request.among[-1]"))
    replay = command("replay", "out")
    assert (replay.returncode, "use the original policy code" in replay.stdout) == (1, True)
    assert "is an input to this command" in command("trace", LEVELS, "--format=csv", "-o", "coin.py").stderr
