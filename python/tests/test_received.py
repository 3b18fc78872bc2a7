"""A directory of results is untrusted input."""

import os
import pickle
import shutil
import tempfile

import pytest

import dynamo_sim as ds
from released import RELEASED


@pytest.fixture
def received(tmp_path):
    return shutil.copytree(RELEASED / "1aa1273/sweep", tmp_path / "received")


@pytest.mark.parametrize("kind", ["edited", "link", "pipe"])
def test_a_replaced_file_is_refused_also_after_opening(kind, received, tmp_path):
    sweep = ds.open(received)
    pickled = pickle.dumps(sweep)
    for name in [*sweep.files, "manifest.json"]:
        file = received / name
        outside = file.rename(tmp_path / "outside")
        if kind == "edited":
            file.write_bytes(outside.read_bytes() + b"\n")
        elif kind == "link":
            (tmp_path / "private").write_text("mine")
            file.symlink_to(tmp_path / "private")
        else:
            os.mkfifo(file)
        with pytest.raises(ds.OutputError):
            ds.open(received)
        with pytest.raises(ds.OutputError):
            dict(sweep.files)
        if name == "runs.csv":
            with pytest.raises(ds.OutputError):
                sweep.to_parquet(tmp_path / "runs.parquet")
        assert pickle.loads(pickled).directory != received
        outside.replace(file)


def test_a_name_in_a_pickle_is_no_path(received, tmp_path, monkeypatch):
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path))
    restore, (directory, contents) = ds.open(received).files.__reduce__()
    for name in ("../outside", str(tmp_path / "outside")):
        with pytest.raises(ds.OutputError, match="is a path"):
            restore(directory, {**contents, name: b""})
    assert not (tmp_path / "outside").exists()


def test_parquet_is_not_written_through_a_link(received, tmp_path):
    (received / "runs.parquet").symlink_to(tmp_path / "outside")
    with pytest.raises(ds.OutputError, match="is a link"):
        ds.open(received).to_parquet(received / "runs.parquet")
    assert not (tmp_path / "outside").exists()
