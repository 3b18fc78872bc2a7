"""A policy imports like a script, and is either deterministic or refused."""

import shlex
import shutil
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

import dynamo_sim as ds

DATA = Path(__file__).parents[2] / "tests/data/python"
SHORT = {"duration": "200ms"}


@pytest.fixture(autouse=True)
def field(tmp_path, monkeypatch):
    monkeypatch.chdir(shutil.copytree(DATA, tmp_path / "field"))
    monkeypatch.setattr(sys, "path", sys.path[:])


@pytest.fixture
def library(tmp_path, monkeypatch):
    """The file of the module `library`, which is installed and does not lie beside the policy."""
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.setenv("PYTHONPATH", str(tmp_path), prepend=":")
    yield tmp_path / "library.py"
    sys.modules.pop("library", None)


def policy(head, is_strong):
    return f"{head}\nclass P:\n  def level(self, cx, request):\n    return request.among[-1 if {is_strong} else 0]\n"


def sweep(policies, **how):
    return ds.sweep("levels.json", overrides=SHORT, policies=policies, **how)


def command(arguments):
    # Like the package's `dynamo-sim`, and unlike `-m`, this does not import from the working directory.
    program = [sys.executable, Path(ds.__file__).with_name("__main__.py")]
    return subprocess.run([*program, *shlex.split(arguments)], capture_output=True, text=True)


def test_a_module_beside_the_policy_keeps_nothing_between_runs():
    in_one_file = Path("learner.py").read_text() + Path("imports.py").read_text().partition("\n")[2]
    wanted = [ds.run("levels.json", seed=seed, overrides=SHORT, policies=in_one_file).digest for seed in (1, 2, 3)]
    one, two = (sweep("imports.py", seeds=3, jobs=jobs) for jobs in (1, 2))
    assert one.digests == wanted and one.files == two.files
    assert command("--policies imports.py run levels.json --set duration=200ms -o out").returncode == 0
    assert ds.open("out").digest == wanted[0]


def test_a_text_imports_a_file_that_has_its_own_default_name():
    shutil.copy("coin.py", "policies.py")
    runs = [ds.run("levels.json", overrides=SHORT, policies=it) for it in ("from policies import P\n", "coin.py")]
    assert runs[0].digest == runs[1].digest


def test_packages_late_imports_and_files_beside_the_policy_work():
    files = {
        "mine.py": policy("import pickle, parts.count\npickle.loads(b'cparts.count\\nCalls\\n.')", "parts.count.few()"),
        "parts/count.py": "from dataclasses import dataclass\n@dataclass\nclass Calls:\n  count: 'int' = 0\n"
        "def few():\n  from . import limit\n  Calls.count += 1\n  return Calls.count <= limit.VALUE\n",
        "parts/limit.py": "import pathlib\nVALUE = int(pathlib.Path(__file__).with_suffix('.txt').read_text())\n",
        "parts/limit.txt": "10",
    }
    Path("my code/parts").mkdir(parents=True)
    for name, text in files.items():
        Path("my code", name).write_text(text)
    given = {"overrides": {**SHORT, "clients.users.mix": {"get": 1}}, "policies": "my code/mine.py"}
    for _ in range(2):
        metrics = ds.run("levels.json", **given).metrics
        assert metrics["levels.r.3"] * metrics["get.count"] == pytest.approx(10, abs=0.01)
    Path("my code/parts/limit.txt").write_text("ten")
    with pytest.raises(ds.PolicyError, match=r"ValueError.*\(parts/limit.py:2\)"):
        ds.run("levels.json", **given)


@pytest.mark.parametrize("is_beside", [True, False])
def test_runs_of_an_edited_module_are_not_joined(is_beside, library):
    module = Path("library.py") if is_beside else library
    module.write_text("SHARE = 0.25")
    Path("mine.py").write_text(policy("import library", "cx.unit() < library.SHARE"))
    stored = dict(sweep("mine.py", seeds=2, jobs=1, out="out").files)
    module.write_text("SHARE = 0.5")
    with pytest.raises(ds.OutputError if is_beside else ds.PolicyError):
        sweep("mine.py", seeds=3, jobs=1, out="out")
    more = "--policies mine.py sweep levels.json --set duration=200ms --seeds 3 -o out"
    assert command(more).returncode == (4 if is_beside else 70)
    assert ds.open("out").files == stored
    module.write_text("SHARE = 0.25")
    assert command(more).returncode == 0


# A run makes about 60 calls, so the second limit is not reached by repeating the first run.
@pytest.mark.parametrize(("verb", "limit"), [(ds.sweep, 20), (ds.sweep, 200), (ds.check, 200)])
def test_state_in_a_library_is_refused(verb, limit, library):
    library.write_text("import itertools; calls = itertools.count()")
    source = policy("import library", f"next(library.calls) > {limit}")
    with pytest.raises(ds.PolicyError, match="not deterministic"):
        verb("levels.json", overrides=SHORT, policies=source, seeds=6, jobs=1)


def test_chance_that_only_a_fault_brings_out_is_refused():
    Path("own.py").write_text(Path("late_random.py").read_text().replace("random.", "random.Random()."))
    for file in ("late_random.py", "own.py"):
        with pytest.raises(ds.PolicyError, match="not deterministic"):
            ds.drill("policy.json", "node-pause=3s", policies=file, seeds=1, jobs=1)
    ended = command("--policies late_random.py drill policy.json node-pause=3s --seeds 1")
    assert ended.returncode == 70 and "not deterministic" in ended.stderr


@pytest.mark.parametrize("head", ["import random", "from numpy import random"])
def test_a_single_run_may_use_a_global_generator_only_with_a_seed(head):
    for verb in (ds.run, ds.trace):
        with pytest.raises(ds.PolicyError, match="not deterministic"):
            verb("levels.json", overrides=SHORT, policies=policy(head, "random.random() < 0.5"))
    assert ds.run("levels.json", overrides=SHORT, policies=policy(f"{head}; random.seed(1)", "random.random() < .5")).ok


def test_a_class_is_told_how_to_become_a_file():
    with pytest.raises(TypeError, match="%%writefile"):
        ds.run("levels.json", policies=type("P", (), {}))


def test_what_python_prints_when_it_starts_does_not_disturb_workers(library):
    library.with_name("sitecustomize.py").write_text("print('Welcome to the cluster', flush=True)")
    assert len(sweep("coin.py", seeds=2, jobs=2).digests) == 2


def test_the_replay_command_of_a_comparison_works_with_a_policy():
    for out, delay in (("old", "10ms"), ("new", "20ms")):
        command(f"--policies coin.py sweep levels.json --seeds 5 --set network.client={delay} -o {out}")
    replay = shlex.split(next(row["replay"] for row in ds.compare("old", "new").rows if row["replay"]))
    # Results record the hash of the policies, and not their path.
    replay[replay.index("--policies") + 1] = "coin.py"
    assert command(shlex.join(replay[1:])).returncode == 0


def test_dask_simulates_as_many_runs_as_one_job(threaded_client, tmp_path):
    log, counts = tmp_path / "runs.log", []
    # The pause gives Dask the time to draw from `random` within a run.
    source = policy("import time", "cx.unit() < 0.5") + (
        f"  def __init__(self):\n    with open({str(log)!r}, 'a') as log: log.write('.')\n    time.sleep(0.02)\n"
    )
    for where in ({"jobs": 1}, {"client": threaded_client}):
        log.write_text("")
        sweep(source, seeds=100, **where)
        counts.append(len(log.read_text()))
    assert counts[1] == pytest.approx(counts[0], rel=0.1)


def test_on_dask_a_policy_may_use_a_global_generator_only_with_a_seed(threaded_client):
    seeded = policy("import random, time; random.seed(1)", "time.sleep(0.001) or random.random() < 0.5")
    assert sweep(seeded, seeds=6, client=threaded_client).files == sweep(seeded, seeds=6, jobs=1).files
    with pytest.raises(ds.PolicyError, match="used `random`"):
        ds.drill("policy.json", "node-pause=3s", policies="late_random.py", seeds=1, client=threaded_client)


def test_a_dask_worker_replaces_the_lost_process_of_a_policy(threaded_client):
    def kill_children():
        import psutil

        return len([child.kill() for child in psutil.Process().children()])

    sweep("coin.py", seeds=4, client=threaded_client)
    assert all(threaded_client.run(kill_children).values())
    assert len(sweep("coin.py", seeds=4, client=threaded_client).digests) == 4


def test_runs_in_threads_do_not_see_the_modules_of_each_other(threaded_client):
    Path("model.py").write_text("class Model:\n  share = 0.25\n")
    snapshot = "time.sleep(0.001) or cx.unit() < pickle.loads(pickle.dumps(model.Model())).share"
    Path("mine.py").write_text(policy("import model, pickle, time", snapshot))
    wanted = sweep("mine.py", seeds=4, jobs=1)
    assert command("--policies mine.py sweep levels.json --set duration=200ms --seeds 4 -j 2 -o out").returncode == 0
    assert ds.open("out").files == wanted.files == sweep("mine.py", seeds=4, client=threaded_client).files
    with ThreadPoolExecutor(2) as pool:
        runs = pool.map(lambda seed: ds.run("levels.json", seed=seed, overrides=SHORT, policies="mine.py"), range(1, 5))
    assert [run.digest for run in runs] == wanted.digests


@pytest.mark.parametrize(("module", "name"), [("model", "Model"), ("mine", "P")])
def test_an_unpickled_object_has_the_class_that_the_policy_sees(module, name):
    Path("model.py").write_text("class Model: pass")
    is_instance = f"isinstance(pickle.load(open('trained', 'rb')), {name})"
    Path("mine.py").write_text(policy("import pickle; from model import Model", is_instance))
    train = f"import pickle, {module}; pickle.dump({module}.{name}(), open('trained', 'wb'))"
    subprocess.run([sys.executable, "-c", train], check=True)
    for _ in range(2):
        assert ds.run("levels.json", overrides=SHORT, policies="mine.py").metrics["levels.r.3"] == 1
