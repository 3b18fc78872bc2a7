import os
import shutil
import subprocess
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[2]


@pytest.fixture
def shop():
    """Three nodes and a few clients, in four settings."""
    return {
        "version": 1,
        "name": "shop",
        "duration": "2s",
        "cluster": {"nodes": 3},
        "clients": [{"name": "users", "arrival": {"open": {"rate": "200/s"}}, "mix": {"get": 1, "put": 1}}],
        "sweep": {"seeds": 3, "axes": [{"name": "r", "path": "cluster.replication.r", "values": [1, 2]}]},
        "expect": [{"metric": "get.success", "at_least": 0.99}],
    }


@pytest.fixture
def program():
    """The command line, to compare with."""
    beside = ROOT / "target/release/dynamo-sim"
    found = os.environ.get("DYNAMO_SIM") or (str(beside) if beside.exists() else shutil.which("dynamo-sim"))
    if not found:
        pytest.skip("no dynamo-sim: DYNAMO_SIM names the program to compare with")
    return found


def files_of(directory: Path) -> dict[str, bytes]:
    return {path.name: path.read_bytes() for path in directory.iterdir()}


@pytest.fixture
def by_command_line(program, tmp_path):
    """Plays a scenario by the command line, and returns the files."""

    def play(command: str, scenario: Path, *more: str) -> dict[str, bytes]:
        out = tmp_path / "wanted"
        subprocess.run([program, command, str(scenario), "--quiet", "--out", str(out), *more], check=False)
        return files_of(out)

    return play


@pytest.fixture
def printed_by(program):
    """What the command line prints."""
    return lambda *arguments: subprocess.run([program, *map(str, arguments)], capture_output=True, text=True).stdout


@pytest.fixture
def threaded_client():
    """A Dask cluster of one worker process with two threads."""
    from distributed import Client, LocalCluster

    local = {"host": "127.0.0.1", "dashboard_address": "127.0.0.1:0", "worker_dashboard_address": "127.0.0.1:0"}
    with LocalCluster(n_workers=1, threads_per_worker=2, **local) as cluster, Client(cluster) as client:
        yield client
