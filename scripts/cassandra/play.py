#!/usr/bin/env python3
"""Runs a scenario on a real Cassandra, and prints its measures beside the simulator's."""

import argparse
import json
import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

import plan
import simulator
import tools
from histories import Event, History, Measures, Operation, measures, per_second
from simulator import Json
from tools import Failure

SEEDS = [1, 2, 3]
# If this process dies, however it does, the kernel ends all that runs in the namespaces.
NAMESPACES = "setpriv --pdeathsig KILL unshare --net --pid --fork --kill-child --mount-proc".split()


def run_for_real(scenario: Json, load: str, version: str, work: Path) -> None:
    jdk = tools.jdk()
    tools.compile_java(jdk / "javac", work / "classes")
    instructions = {
        "java": str(jdk / "java"),
        "cassandra": str(tools.jars("cassandra-all", version)),
        "driver": str(tools.jars("java-driver-core", tools.DRIVER)),
        "seconds": plan.amount(scenario["duration"], "duration"),
        "nodes": plan.nodes(scenario),
        "settings": plan.settings(scenario),
        "steps": plan.steps(scenario),
    }
    (work / "plan.json").write_text(json.dumps(instructions))
    (work / "load.tsv").write_text(load)
    try:
        if subprocess.run([*NAMESPACES, sys.executable, tools.HERE / "stage.py", work]).returncode != 0:
            raise Failure("the real run did not finish")
    finally:
        shutil.rmtree(work / "nodes", ignore_errors=True)


def reduce_real(work: Path, victims: list[str]) -> Json:
    """The measures of the real run, with those that tell how it went on this machine."""
    raw = json.loads((work / "history.json").read_text())
    history = History([Operation(*op) for op in raw["operations"]], [Event(*event) for event in raw["events"]])
    begin, end = history.fault()
    found = measures(history, victims)
    if history.times("fault_ends"):
        found["length_s"] = round(end - begin, 1)
        if opened := [at for at in history.times("cql_open") if at > end]:
            found["cql_open_s"] = round(opened[-1] - end, 1)
    found["late_s"] = round(raw["late_s"], 2)
    found["local_pauses"] = sum(event.what == "local_pause" and event.node not in victims for event in history.events)
    return {"real": found, "per_second": per_second(history)}


def print_table(real: Measures, predicted: list[Measures]) -> None:
    print(f"{'measure':28}{'real':>10}" + "".join(f"{f'seed {seed}':>10}" for seed in SEEDS))
    for name in sorted(set(real).union(*predicted)):
        print(f"{name:28}" + "".join(f"{run.get(name, '-'):>10}" for run in [real, *predicted]))


def play(file: str, version: str, record: Path | None) -> None:
    scenario = simulator.expand(file)
    plan.refuse_the_rest(scenario, simulator.preset(version))
    if "tokens" not in scenario["cluster"]["ring"]:
        print("The scenario lists no tokens, so both sides get the same random ones.", file=sys.stderr)
    scenario = plan.with_tokens(scenario)
    victims = plan.victims(scenario)
    histories = [simulator.simulate(scenario, seed) for seed in SEEDS]
    predicted = [measures(history, victims) for history in histories]
    load = plan.load(scenario, histories[0].operations)
    if sys.platform != "linux" or os.geteuid() != 0:
        raise Failure("the namespaces and their firewall need Linux and root")
    (tools.TARGET / "runs").mkdir(parents=True, exist_ok=True)
    work = Path(tempfile.mkdtemp(prefix=f"{Path(file).stem}-", dir=tools.TARGET / "runs"))
    (work / "predicted.json").write_text(json.dumps(predicted))
    print(f"Starting Cassandra {version}. The prediction and the logs are in {work}.", file=sys.stderr)
    run_for_real(scenario, load, version, work)
    run = {"cassandra": version, "driver": f"Java {tools.DRIVER}", "victims": victims, **reduce_real(work, victims)}
    print_table(run["real"], predicted)
    if record:
        with record.open("a") as out:
            prediction = {"predicted_by": simulator.program("--version").strip(), "predicted": predicted}
            print(json.dumps(run | prediction, separators=(",", ":")), file=out)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, epilog="docs/methods/cassandra.md explains the measures.")
    parser.add_argument("scenario", help='a scenario file with "store": "cassandra-4.1" or "cassandra-5.0"')
    parser.add_argument("--version", default="4.1.10", choices=["4.1.10", "5.0.5"], help="of Cassandra (%(default)s)")
    parser.add_argument("--record", type=Path, metavar="FILE", help="append the measures to FILE, as a line of JSON")
    arguments = parser.parse_args()
    try:
        play(arguments.scenario, arguments.version, arguments.record)
    except Failure as failure:
        sys.exit(f"error: {failure}")
    except KeyboardInterrupt:
        sys.exit(130)


if __name__ == "__main__":
    main()
