"""The compiled half. Its interface is not public, but for what `dynamo_sim.policy` exports."""

from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any, Generic, Literal, TypeVar

from ._metrics import Metric
from ._policies import Code

Files = list[tuple[str, bytes]]
# Name, text and directory of a scenario (no directory: the example of this name); what is set; seeds; bytes that a run may need; policies;
# the metrics to show; the user's own metrics.
What = tuple[tuple[str, str | bytes, str], tuple[tuple[str, str], ...], str | None, int, Code | None, tuple[str, ...], tuple[Metric, ...]]
# Whether `check` has drawn faults and settings, and the setting.
Which = tuple[bool, int | None]
# Whether a setting is to be chosen, the bounds, the metric to rank by, the precision, and the budget.
Goal = tuple[bool, list[str], str | None, str | None, int | None, list[tuple[str, str]]]
Sizes = tuple[int, int, int, float]

def program() -> str: ...
def main(arguments: list[str], launcher: tuple[str, list[str]]) -> int: ...
def examples() -> dict[str, str]: ...
def cpus() -> int: ...
def max_bytes() -> int: ...
def operations(
    directory: str, choice: tuple[int | None, int | None, list[tuple[str, str]]], code: Code | None, max_memory: int, stop: Stop
) -> bytes | None: ...
def replay(
    directory: str, choice: tuple[int | None, int | None, list[tuple[str, str]]], code: Code | None, max_memory: int, stop: Stop
) -> tuple[str, str | None, list[str], str] | None: ...
def schema() -> str: ...
def drawings(
    directory: str,
    choice: str | tuple[list[str], str | None, str | None, bool, str | None, list[tuple[str, str]], bool] | None,
    only: list[tuple[str, str]],
    percentile: str | None,
    window: str | None,
    medians: bool,
) -> list[Drawing]: ...
def values(directory: Path, name: str) -> list[tuple[int, int, float | None]]: ...
def slices(directory: Path) -> bytes: ...
def series(directory: Path) -> bytes: ...
def table(directory: Path) -> bytes: ...
def html(directory: str) -> str: ...
def check(what: What, as_is: bool, jobs: int, stop: Stop) -> tuple[str, str] | None: ...
def check_exhaustively(what: What, limits: tuple[int, int], jobs: int, stop: Stop) -> tuple[str, str] | None: ...
def screen(directory: Path) -> str: ...
def choose(directory: Path, require: list[str], by: str | None, code: Code | None, to: Path, force: bool) -> str: ...
def save(directory: Path, to: Path, force: bool) -> None: ...
def compare(old: tuple[str, bool], new: tuple[str, bool], tolerance: str | None) -> list[str]: ...
def drills(what: What, names: list[str]) -> tuple[str, str]: ...
def nines(
    what: What, goal: tuple[str | None, int | None], out: tuple[str, bool] | None, jobs: int, stop: Stop
) -> tuple[str, bytes, list[Drawing], list[str | None], str] | None: ...
def import_files(
    files: list[tuple[str, str | None]], given: Mapping[str, object]
) -> tuple[str, list[list[tuple[str, str, str]]], list[str]]: ...
def fit(
    what: What,
    measured: list[tuple[str, tuple[str, str | None]]],
    search: tuple[list[str], int | None, int | None],
    jobs: int,
    stop: Stop,
) -> tuple[list[str], Drawing] | None: ...
def predict(
    what: What, model: tuple[int, int, bool], after: list[str], simulate: str, jobs: int, stop: Stop
) -> tuple[str, bytes, str] | None: ...
def shrink(
    what: What, which: Which, search: tuple[str | None, int], test_in: str | None, jobs: int, stop: Stop
) -> tuple[str, str, str, tuple[Sizes, Sizes], int, bool] | None: ...
def trace(
    what: What,
    which: Which,
    only: tuple[list[str], list[str], list[str], list[str]],
    times: tuple[str | None, str | None],
    all: bool,
    stop: Stop,
) -> list[str] | None: ...

class Drawing:
    def name(self) -> str: ...
    def parts(self) -> tuple[str, str, str, bytes]: ...
    def save(self, path: str, format: str, options: Mapping[str, object]) -> list[str]: ...

class Stop:
    def set(self) -> None: ...

class Stored:
    def __init__(self, directory: Path) -> None: ...
    def names(self) -> list[str]: ...
    def file(self, name: str) -> bytes: ...
    def verify(self, name: str) -> None: ...
    def check_output(self, path: Path) -> None: ...
    def summary(self) -> tuple[bool, bytes]: ...

class Ongoing:
    def add(self, run: str) -> None: ...

class SpotCheck:
    def jobs(self) -> list[tuple[int, int]]: ...
    def verify(self, run: str) -> None: ...

class CheckPlan:
    def __init__(self, what: What, as_is: bool) -> None: ...
    @property
    def seeds(self) -> list[int]: ...
    @property
    def data(self) -> list[tuple[str, str]]: ...
    def judge(self, seeds: list[int], stop: Stop) -> list[tuple[int, bytes]] | None: ...
    def finish(self, records: Iterator[bytes], jobs: int, stop: Stop) -> tuple[str, str] | None: ...

class Plan:
    @property
    def axes_note(self) -> str | None: ...
    def __init__(self, what: What, goal: Goal | None = None) -> None: ...
    @property
    def name(self) -> str: ...
    @property
    def hash(self) -> str: ...
    @property
    def overrides(self) -> list[tuple[str, str]]: ...
    @property
    def data(self) -> list[tuple[str, str]]: ...
    @property
    def notices(self) -> list[str]: ...
    def jobs(self, ongoing: Ongoing | None = None) -> list[tuple[int, int]]: ...
    def policy_probes(self) -> list[tuple[tuple[int, int], str]]: ...
    def play(self, place: int, seed: int, stop: Stop) -> str | None: ...
    def begin(self, directory: str, force: bool) -> Ongoing: ...
    def finish(self, ongoing: Ongoing) -> str: ...
    def single(self, stop: Stop, history: bool) -> tuple[str, list[str], Files] | None: ...
    def spot_check(self, directory: str) -> SpotCheck: ...

# A count, or a name such as "local_quorum", as the scenario lists it.
_Level = TypeVar("_Level", bound=int | str, covariant=True)

class PolicyContext:
    @property
    def now(self) -> float:
        """Virtual seconds since the run began."""
    def unit(self) -> float:
        """A random number in [0, 1)."""
    def below(self, bound: int) -> int:
        """A random integer in [0, bound)."""
    def shuffle(self, items: list[Any]) -> None: ...

class Request(Generic[_Level]):
    op: Literal["get", "put", "delete"]
    key: int
    session: int
    attempt: int
    """0, or the number of its retry."""
    among: tuple[_Level, ...]
    """The levels that it may have, in the order of the scenario."""

class RequestResult(Generic[_Level]):
    request: Request[_Level]
    level: _Level
    ok: bool
    latency: float
    """Seconds since the level was chosen."""

class Replica:
    node: int
    outstanding: int
    """Reads of this coordinator that it has not answered, and that have not timed out."""

class Member:
    node: int
    region: int
    rack: int
    """Unique across all regions."""
    capacity: float

class PlacementRequest:
    partitions: int
    n: int
    """N, or the number of members if that is smaller."""
    members: list[Member]
    """The members that store data, sorted by `node`."""
    previous: list[list[int]] | None
    """The replicas of each partition before a join or leave; None at the start."""

class Peer:
    node: int
    region: int
    rack: int
    """Unique across all regions."""
    is_seed: bool
    is_suspected: bool
    """Whether the node that runs the round considers this node down."""

class Round:
    own: Peer
    """The node that runs the round."""
    number: int
    """The time divided by the period, rounded down."""
    candidates: list[Peer]
    """The other nodes that may be contacted, sorted by `node`."""

class Response:
    node: int
    latency: float
    """Seconds since the read was sent."""
    load: Load | None
    """None if the replica failed, refused or did not respond."""
    timed_out: bool

class Load:
    queue_length: int
    service_time: float
    """The seconds for which the read occupied a worker."""
