"""Workers that die, disagree, or are of another build, and clients that die with them."""

import json
import os
import signal
import subprocess
import sys
import time

import psutil
import pytest

import dynamo_sim as ds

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
