"""Workers that die, disagree, or are of another build, and clients that die with them."""

import json
import logging
import os
import runpy
import signal
import subprocess
import sys
import threading
import time
from pathlib import Path

import psutil
import pytest

import dynamo_sim as ds

dask = pytest.importorskip("dask")
distributed = pytest.importorskip("distributed")


@pytest.fixture
def client():
    with distributed.LocalCluster(n_workers=2, threads_per_worker=1, dashboard_address=None) as cluster:
        with distributed.Client(cluster) as client:
            yield client


def test_a_sweep_survives_a_worker(shop, client, tmp_path):
    died = tmp_path / "died"

    class Killer(distributed.WorkerPlugin):
        """Kills the first worker that begins its second task, however fast runs are."""

        begun = 0

        def transition(self, key, start, finish, **_):
            self.begun += finish == "executing"
            if self.begun == 2 and not died.exists():
                died.touch(exist_ok=False)
                os.kill(os.getpid(), signal.SIGKILL)

    client.register_plugin(Killer())
    got = ds.sweep(shop, seeds=300, client=client)
    assert died.exists(), "the worker died while it was needed"
    assert got.files == ds.sweep(shop, seeds=300).files


def test_workers_of_another_build_are_refused(shop, client, monkeypatch):
    monkeypatch.setattr("platform.machine", lambda: "elsewhere")
    ds.build.cache_clear()
    with pytest.raises(RuntimeError, match="elsewhere"):
        ds.sweep(shop, client=client)
    ds.build.cache_clear()


def test_runs_that_workers_disagree_about_are_not_kept(shop, client, monkeypatch, tmp_path):
    monkeypatch.setattr("dynamo_sim._cluster._play", lambda *_: (0.1, [os.urandom(8).hex()]))
    with pytest.raises(RuntimeError, match="disagree"):
        ds.sweep(shop, overrides={"sweep": None}, client=client, out=tmp_path)
    assert (tmp_path / "journal.partial").read_bytes().count(b"\n") == 1, "there is no run"


def test_a_killed_client_goes_on_where_it_stopped(shop, by_command_line, tmp_path):
    scenario, out = tmp_path / "shop.json", tmp_path / "got"
    scenario.write_text(json.dumps(shop))
    wanted = by_command_line("sweep", scenario, "--seeds", "1000")
    command = [sys.executable, "-m", "dynamo_sim.sweep", scenario, "--local", "2", "--seeds", "1000", "--out", out]

    def runs() -> int:
        journal = out / "journal.partial"
        return journal.read_bytes().count(b"\n") if journal.exists() else 0

    def wait_for(count: int) -> None:
        begun = time.monotonic()
        while runs() < count:
            assert client.poll() is None and time.monotonic() - begun < 60
            time.sleep(0.01)

    client = subprocess.Popen(command, start_new_session=True)
    try:
        wait_for(2)
        workers = psutil.Process(client.pid).children(recursive=True)
        next(one for one in workers if "spawn_main" in " ".join(one.cmdline())).kill()
        wait_for(runs() + 200)
    finally:
        os.killpg(client.pid, signal.SIGKILL)
        client.wait()
    done = runs()
    assert 200 < done < 2_000 and not (out / "manifest.json").exists()
    subprocess.run(command, check=True)
    assert {path.name: path.read_bytes() for path in out.iterdir()} == wanted


@pytest.fixture
def measured(shop, tmp_path):
    """A scenario whose delays are in `lat.csv` beside it."""
    shop["network"] = {"within_region": {"samples": {"file": "lat.csv"}}}
    (tmp_path / "lat.csv").write_text("latency_ms\n1\n")
    (tmp_path / "shop.json").write_text(json.dumps(shop))
    return tmp_path / "shop.json"


def in_process(workers):
    """A cluster whose workers are threads, so that they share what a test has patched."""
    return distributed.LocalCluster(
        n_workers=workers, threads_per_worker=1, processes=False, host="127.0.0.1", protocol="tcp", dashboard_address=None
    )


def test_a_second_sweep_sees_a_changed_data_file(measured, client):
    first = ds.sweep(measured, client=client)
    measured.with_name("lat.csv").write_text("latency_ms\n10\n")
    second = ds.sweep(measured, client=client)
    assert second.files == ds.sweep(measured).files
    assert [max(one.runs["get.latency.max_ms"]) for one in (first, second)] == [4, 40]


@pytest.mark.parametrize("there", ["latency_ms\n10\n", None])
def test_a_worker_with_other_data_says_so_and_works_once_it_has_the_right_data(measured, client, there):
    data = measured.with_name("lat.csv")

    class Changer(distributed.WorkerPlugin):
        """Changes the file after the client has read it."""

        def transition(self, key, start, finish, **_):
            if finish == "ready" and there:
                other = data.with_name(str(os.getpid()))
                other.write_text(there)
                other.replace(data)
            elif finish == "ready":
                data.unlink(missing_ok=True)

    client.register_plugin(Changer(), name="changer")
    with pytest.raises(ds.WorkerMismatchError, match=r"(?s)worker tcp://127.*lat\.csv") as kept_by_a_notebook:
        ds.sweep(measured, client=client)
    client.unregister_worker_plugin("changer")
    while client.run_on_scheduler(lambda dask_scheduler: len(dask_scheduler.tasks)):
        time.sleep(0.01)
    data.write_text("latency_ms\n1\n")
    assert ds.sweep(measured, client=client).files == ds.sweep(measured).files, kept_by_a_notebook


def test_an_adaptive_cluster_grows_to_its_maximum(shop, monkeypatch):
    from dynamo_sim import _cluster

    play, grown = _cluster._play, threading.Event()

    def slowly(wanted, jobs):
        """Each run takes 1.5 s, as a full task does, until the cluster has grown."""
        grown.wait(1.5)
        return 1.5 * len(jobs), play(wanted, jobs)[1]

    class Counter(distributed.SchedulerPlugin):
        def add_worker(self, scheduler, worker):
            if len(scheduler.workers) == 10:
                grown.set()

    monkeypatch.setattr(_cluster, "slowly", slowly, raising=False)
    monkeypatch.setattr(_cluster, "_play", lambda *task: sys.modules["dynamo_sim._cluster"].slowly(*task))
    with in_process(0) as cluster, distributed.Client(cluster) as client:
        cluster.scheduler.add_plugin(Counter())
        cluster.adapt(minimum=0, maximum=10)
        got = ds.sweep(shop, seeds=150, client=client)
    assert grown.is_set()
    assert got.files == ds.sweep(shop, seeds=150).files


def test_a_sweep_says_that_it_waits_for_a_worker(shop, monkeypatch, caplog):
    monkeypatch.setattr("dynamo_sim._cluster._WARN_AFTER", 0.1)
    with in_process(0) as cluster, distributed.Client(cluster) as client:
        # The worker comes only after the warning.
        monkeypatch.setattr(logging.getLogger("dynamo_sim"), "filters", [lambda _: cluster.scale(1) or True])
        assert ds.sweep(shop, client=client).ok
    assert caplog.text.count("has no worker") == 1


def status_of(scenario, address, monkeypatch):
    """The exit status of `python -m dynamo_sim.sweep` on a scheduler."""
    monkeypatch.setattr(sys, "argv", ["sweep", str(scenario), "--scheduler", address, "-o", str(scenario.parent / "out")])
    with pytest.raises(SystemExit) as exited:
        runpy.run_path(str(Path(ds.__file__).with_name("sweep.py")), run_name="__main__")
    return exited.value.code


def test_a_lost_scheduler_has_its_own_words_and_status(measured, monkeypatch, capsys):
    monkeypatch.setattr("dynamo_sim._cluster._WARN_AFTER", 0.1)
    with dask.config.set({"distributed.comm.timeouts.connect": "2s"}), in_process(0) as cluster:
        address = cluster.scheduler_address
        monkeypatch.setattr(logging.getLogger("dynamo_sim"), "filters", [lambda _: cluster.sync(cluster.scheduler.close)])
        assert status_of(measured, address, monkeypatch) == 5
        assert "connection to the Dask scheduler was lost" in capsys.readouterr().err
        assert status_of(measured, address, monkeypatch) == 5
        assert "cannot connect to the Dask scheduler" in capsys.readouterr().err


def test_workers_that_keep_dying_have_their_own_words_and_status(measured, client, monkeypatch, capsys):
    monkeypatch.setattr("dynamo_sim._cluster._play", lambda *_: os.kill(os.getpid(), signal.SIGKILL))
    client.cluster.scheduler.allowed_failures = 0
    assert status_of(measured, client.scheduler.address, monkeypatch) == 5
    assert "workers repeatedly died" in capsys.readouterr().err


@pytest.mark.skipif(not hasattr(os, "sched_setaffinity"), reason="needs affinity masks")
def test_threads_stay_within_the_allocation(monkeypatch):
    from dynamo_sim._play import _jobs

    monkeypatch.delenv("SLURM_CPUS_PER_TASK", raising=False)
    allowed = os.sched_getaffinity(0)
    os.sched_setaffinity(0, {min(allowed)})
    try:
        assert (_jobs(None), _jobs(3)) == (1, 3)
    finally:
        os.sched_setaffinity(0, allowed)
    monkeypatch.setattr("dynamo_sim._native.cpus", lambda: 64)
    monkeypatch.setenv("SLURM_CPUS_PER_TASK", "4")
    assert _jobs(None) == 4
