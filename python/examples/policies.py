"""Three policies. Use them with `policies="policies.py"`, and name one in the scenario as "policy:NAME"."""

from collections import deque
from math import exp

from dynamo_sim.policy import PolicyContext, Replica, Request, Response


class Coin:
    """Takes the last listed level for a share of the requests, and otherwise the first."""

    def __init__(self, share: float = 0.25) -> None:
        self.share = share

    def level(self, cx: PolicyContext, request: Request[int | str]) -> int | str:
        return request.among[-1 if cx.unit() < self.share else 0]


class Adaptive:
    """The smallest R whose estimated share of stale reads is at most `stale`, for N = 3 and W = 1."""

    def __init__(self, stale: float = 0.05, lag: float = 0.1, keys: int = 100) -> None:
        self.stale, self.exposure = stale, lag / keys
        self.puts: deque[float] = deque()

    def level(self, cx: PolicyContext, request: Request[int]) -> int:
        if request.op != "get":
            self.puts.append(cx.now)
            return request.among[0]
        while self.puts and self.puts[0] < cx.now - 1:
            self.puts.popleft()
        # The chance that the key has a write that has reached only one replica.
        recent = 1 - exp(-len(self.puts) * self.exposure)
        return next(r for r in request.among if recent * (1 - r / 3) <= self.stale)


class C3:
    """The ranking of `examples/c3.rs`."""

    def __init__(self, senders: int = 30) -> None:
        self.senders = senders
        self.seen: dict[int, list[float]] = {}

    def rank(self, cx: PolicyContext, replicas: list[Replica]) -> list[Replica]:
        def score(it: Replica) -> float:
            time, service, queue = self.seen.get(it.node, (0, 0, 0))
            return time - service + service * (1 + it.outstanding * self.senders + queue) ** 3

        cx.shuffle(replicas)
        return sorted(replicas, key=score)

    def on_response(self, cx: PolicyContext, it: Response) -> None:
        if it.load:
            new = [it.latency, it.load.service_time, it.load.queue_length]
            self.seen[it.node] = [a + 0.9 * (b - a) for a, b in zip(self.seen.get(it.node, new), new, strict=True)]
