"""What released programs stored, unpacked from tests/released."""

import atexit
import shutil
import tempfile
from pathlib import Path

RELEASED = Path(tempfile.mkdtemp(prefix="released-"))
atexit.register(shutil.rmtree, RELEASED)
for archive in (Path(__file__).parents[2] / "tests/released").glob("*.tar.gz"):
    shutil.unpack_archive(archive, RELEASED, filter="data")
