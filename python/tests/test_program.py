"""The `dynamo-sim` program that the wheel installs."""

import json
import os
import signal
import subprocess
import sys
import sysconfig
import time
from contextlib import contextmanager
from pathlib import Path

import pytest

import dynamo_sim as ds

INSTALLED = Path(sysconfig.get_path("scripts")) / "dynamo-sim"


@pytest.fixture(autouse=True)
def empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def installed(*arguments, text=b""):
    return subprocess.run([INSTALLED, *arguments], input=text, capture_output=True, check=False, timeout=120)


def test_it_runs_an_example_in_an_empty_folder():
    done = installed("run", "trace-replay")
    assert done.returncode == 0, done.stderr
    summary = Path("results/trace-replay/run-1/summary.json").read_bytes()
    assert summary == ds.run("trace-replay").files["summary.json"]


def test_the_module_is_the_same_program():
    usage = subprocess.check_output([sys.executable, "-m", "dynamo_sim", "--help"])
    assert usage == installed("--help").stdout and b"Usage: dynamo-sim " in usage


@pytest.mark.parametrize(
    ("status", "arguments"),
    [
        (0, ["--version"]),
        (0, ["list"]),
        (0, ["run", "trace-replay", "--format", "json", "--out", "out", "--force"]),
        (1, ["run", "trace-replay", "--set", "expect.0.equals=11", "--quiet", "--force"]),
        (2, ["run", "missing.json"]),
        (2, ["run", "--no-such-flag"]),
        (2, ["run", b"\xff.json"]),
        (4, ["run", "trace-replay", "--out", "file/below"]),
    ],
)
def test_status_and_output_are_those_of_the_native_program(status, arguments, program):
    Path("file").touch()
    wanted = subprocess.run([program, *arguments], capture_output=True, check=False)
    got = installed(*arguments)
    assert (got.returncode, got.stdout) == (status, wanted.stdout), got.stderr
    assert wanted.returncode == status and b"Traceback" not in got.stderr


@pytest.mark.skipif(sys.platform != "linux", reason="other systems refuse such file names")
def test_a_path_need_not_be_utf_8():
    assert installed("run", "trace-replay", "--out", b"caf\xe9").returncode == 0
    assert os.listdir(b".") == [b"caf\xe9"]


def test_verify_starts_a_second_process_that_imports_nothing_from_the_folder(shop):
    del shop["sweep"]
    Path("dynamo_sim.py").write_text("raise SystemExit('a file of the user was imported')")
    done = installed("replay", "-", "--verify", text=json.dumps(shop).encode())
    assert done.returncode == 0, done.stderr
    assert b"both processes" in done.stdout and ds.run(shop).digest.encode() in done.stdout


def test_the_processes_of_a_suite_import_from_where_their_parent_does():
    Path("elsewhere").mkdir()
    Path("elsewhere/own_helpers.py").touch()
    Path("policies.py").write_text("import own_helpers\nclass First:\n    def level(self, cx, request): return 1\n")
    start = "import sys; sys.path.append('elsewhere'); from dynamo_sim.__main__ import main; sys.exit(main())"
    command = [sys.executable, "-c", start, "run", "smallest", "hint-exercise", "--policies", "policies.py"]
    done = subprocess.run(command, capture_output=True, check=False)
    assert done.returncode == 0, done.stderr


def test_a_reader_may_stop_early():
    command = [INSTALLED, "trace", "quickstart"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as process:
        assert process.stdout.readline()
        process.stdout.close()
        assert (process.stderr.read(), process.wait()) == (b"", 0)


@contextmanager
def long_sweep(scenario, redirections=""):
    """A process that has begun to write a sweep."""
    Path("shop.json").write_text(json.dumps(scenario))
    command = f'exec "$0" sweep shop.json --seeds 5000 --jobs 1 --out out {redirections}'
    with subprocess.Popen(["sh", "-c", command, INSTALLED], stderr=subprocess.PIPE) as process:
        try:
            while not any(Path("out").glob("*")) and process.poll() is None:
                time.sleep(0.05)
            yield process
        finally:
            process.kill()


@pytest.mark.skipif(sys.platform != "linux", reason="it reads /proc")
def test_no_file_of_results_takes_the_place_of_a_closed_stream(shop):
    with long_sweep(shop, "<&- >&- 2>&-") as process:
        assert [os.readlink(f"/proc/{process.pid}/fd/{number}") for number in range(3)] == [os.devnull] * 3


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
def test_a_signal_ends_a_sweep_with_status_130(number, shop):
    with long_sweep(shop) as process:
        process.send_signal(number)
        _, said = process.communicate(timeout=60)
    assert process.returncode == 130 and b"interrupted" in said and b"Traceback" not in said, said
