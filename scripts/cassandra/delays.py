"""The delays of a scenario that are injected into the real nodes.

A delay is injected if it is written as {"shifted": {"by": MACHINE, "of": INJECTED}}. The constant is what the machine
takes by itself, and is only simulated.
"""

import copy
import math
from statistics import NormalDist
from typing import Any, NamedTuple

import plan
from simulator import Json, amount
from tools import Failure

USUAL_WORKERS = 32
PLACES = {
    "within_region": "network",
    "between_regions": "network",
    "read": "cluster.storage",
    "write": "cluster.storage",
}


class Lognormal(NamedTuple):
    """A part of a mixture. A constant has a sigma of 0."""

    weight: float
    median_s: float
    sigma: float


def mixture(delay: Any, field: str) -> list[Lognormal]:
    if not isinstance(delay, dict):
        return [Lognormal(1, amount(delay, field), 0)]
    if given := delay.get("lognormal"):
        median = amount(given["median"], field)
        if "sigma" in given:
            return [Lognormal(1, median, given["sigma"])]
        return [Lognormal(1, median, math.log(amount(given["p99"], field) / median) / NormalDist().inv_cdf(0.99))]
    if given := delay.get("mixture"):
        total = sum(part["weight"] for part in given)
        return [
            inner._replace(weight=inner.weight * part["weight"] / total)
            for part in given
            for inner in mixture(part["of"], field)
        ]
    raise Failure(f"{field}: only a constant, `lognormal` and `mixture` can be injected")


def injected(scenario: Json) -> dict[str, list[Lognormal]]:
    fields = {**scenario["network"], **scenario["cluster"]["storage"]}
    return {
        name: mixture(fields[name]["shifted"]["of"], f"{place}.{name}")
        for name, place in PLACES.items()
        if isinstance(fields.get(name), dict) and "shifted" in fields[name]
    }


def as_simulated(scenario: Json) -> Json:
    """The scenario with the rules that injected delays follow on the real cluster.

    A real node multiplies only the injected delay of a `slow` disk, and the simulator also the machine's own time, so
    it gets the factor that gives the same mean. Messages are delayed above TCP, whose timeouts never see that.
    """
    delays = {name: parts for name, parts in injected(scenario).items() if name in ("read", "write")}
    sleep = sum(one.weight * one.median_s * math.exp(one.sigma**2 / 2) for parts in delays.values() for one in parts)
    own = sum(amount(scenario["cluster"]["storage"][name]["shifted"]["by"], name) for name in delays)
    scenario = copy.deepcopy(scenario)
    for slow in (step["slow"] for step in scenario.get("script", []) if "slow" in step):
        slow["storage"] = round((own + slow.get("storage", 1) * sleep) / (own + sleep), 4)
    if delays_messages(scenario):
        scenario["network"]["connections"]["adds_round_trip"] = False
    return scenario


def delays_messages(scenario: Json) -> bool:
    return any(PLACES[name] == "network" for name in injected(scenario))


def is_timed(scenario: Json) -> bool:
    """Whether latencies can be compared, because something known takes longer than the machine does."""
    return bool(injected(scenario) or scenario["network"].get("loss"))


def refuse_the_rest(scenario: Json, version: str) -> None:
    """Refuses what only the simulator would follow, since the comparison would then blame the simulator."""
    actions = {step["action"] for step in plan.steps(scenario)}
    storage, delays = scenario["cluster"]["storage"], injected(scenario)
    if not delays.keys() & {"read", "write"} and ("slow" in actions or storage["workers"] != USUAL_WORKERS):
        raise Failure("`slow` and `workers` need an injected delay of storage; see docs/methods/cassandra.md")
    if not isinstance(storage["workers"], int):
        raise Failure("cluster.storage.workers: a real node needs a number")
    if not is_timed(scenario):
        if given := sorted(scenario["network"].keys() & {"within_region", "client"}):
            raise Failure(f"network.{given[0]}: no delay is injected; see docs/methods/cassandra.md")
        return
    if not version.startswith("4.1.") or actions - {"slow", "pause", "cut"}:
        raise Failure("delays and loss need Cassandra 4.1, and no steps but `slow`, `pause` and `cut`")
    if delays_messages(scenario) and scenario["network"].get("loss"):
        raise Failure("network.loss: TCP resends after its own round trip, which lacks the injected delay of messages")
    fields = {**scenario["network"], **storage}
    for name, place in (PLACES | {"client": "network"}).items():
        if isinstance(fields.get(name), dict) and name not in delays:
            raise Failure(f"{place}.{name}: a delay that is not injected must be a constant, the machine's own time")


def commands(delays: Json, node: Json, nodes: list[Json], slow: list[Json]) -> list[str]:
    """The lines that give Delays.java on one node all its delays, while these `slow` steps last."""

    def line(target: str, name: str, factor: float = 1) -> str:
        parts = [f"{weight} {median * factor} {sigma}" for weight, median, sigma in delays.get(name, [])]
        return " ".join(["delay", target, *parts])

    factor = math.prod(step["factor"] for step in slow if node["name"] in step["sides"][0])
    return [line(name, name, factor) for name in ("read", "write")] + [
        line(peer["address"], "within_region" if peer["region"] == node["region"] else "between_regions")
        for peer in nodes
        if peer != node
    ]
