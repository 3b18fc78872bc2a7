#!/usr/bin/env python3
"""Runs scenarios on a real Cassandra, and prints their measures beside the simulator's."""

import argparse
import json
import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

import delays
import latencies
import plan
import simulator
import tools
from histories import Event, History, Measures, Operation, measures, per_second
from simulator import Json, amount
from tools import Failure

SEEDS = [1, 2, 3]
# A cold JVM answers slowly, which the delay of speculative retries would remember for minutes.
WARM_UP_S = 10
RECORDED_STATE_EVERY_S = 5
# If this process dies, however it does, the kernel ends all that runs in the namespaces.
NAMESPACES = "setpriv --pdeathsig KILL unshare --net --pid --fork --kill-child --mount-proc".split()


class Experiment:
    """A scenario that a real cluster can follow, and what the simulator predicts for it."""

    def __init__(self, file: str, version: str) -> None:
        scenario = simulator.expand(file)
        scenario["cluster"]["membership"]["just_started"] = True
        plan.refuse_the_rest(scenario, simulator.preset(version))
        delays.refuse_the_rest(scenario, version)
        if "tokens" not in scenario["cluster"]["ring"]:
            print(f"{file} lists no tokens, so both sides get the same random ones.", file=sys.stderr)
        self.name, self.scenario = Path(file).stem, plan.with_tokens(scenario)
        self.victims, self.is_timed = plan.victims(self.scenario), delays.is_timed(scenario)
        simulated = delays.as_simulated(self.scenario)
        histories = [simulator.simulate(simulated, 1)]
        self.operations = histories[0].operations
        # A trace has only the keys that are used, and a stream needs all.
        moves_data = bool(histories[0].times("change_begins"))
        with simulator.replaying(simulated) as replay:
            histories += [simulator.simulate(simulated if moves_data else replay, seed) for seed in SEEDS[1:]]
        self.prediction: Json = {
            "predicted_by": simulator.program("--version").strip(),
            "predicted": [self.measures(history) for history in histories],
        }

    def measures(self, history: History) -> Measures:
        return measures(history, self.victims) | (latencies.measures(history, self.scenario) if self.is_timed else {})

    def cluster(self) -> Json:
        return {"nodes": plan.nodes(self.scenario), "settings": plan.settings(self.scenario), "timed": self.is_timed}

    def write_load(self, folder: Path, seconds: float) -> Json:
        """Returns the plan of a run without faults. The folder gives its name to the keyspace."""
        operations = [op for op in self.operations if op.begin <= seconds]
        options = "WITH memtable = 'delays'" if self.is_timed else ""
        folder.mkdir()
        (folder / "load.tsv").write_text(plan.load(self.scenario, operations, folder.name, options))
        healthy = {"steps": [], "loss": 0, "workers": delays.USUAL_WORKERS}
        return {"name": folder.name, "seconds": seconds, "delays": delays.injected(self.scenario), **healthy}

    def write_run(self, folder: Path) -> Json:
        run = self.write_load(folder, amount(self.scenario["duration"], "duration"))
        (folder / "predicted.json").write_text(json.dumps(self.prediction))
        return run | {
            "steps": plan.steps(self.scenario),
            "loss": self.scenario["network"].get("loss", 0),
            "workers": self.scenario["cluster"]["storage"]["workers"],
        }

    def reduce(self, folder: Path) -> Json:
        """The measures of the real run, with those that tell how it went on this machine."""
        raw = json.loads((folder / "history.json").read_text())
        history = History([Operation(*op) for op in raw["operations"]], [Event(*event) for event in raw["events"]])
        begin, end = history.fault()
        found = self.measures(history) | raw["machine"]
        if history.times("fault_ends"):
            found["length_s"] = round(end - begin, 1)
            if opened := [at for at in history.times("cql_open") if at > end]:
                found["cql_open_s"] = round(opened[-1] - end, 1)
        paused = [event.node for event in history.events if event.what == "local_pause"]
        found["local_pauses"] = sum(node not in self.victims for node in paused)
        if not self.is_timed:
            return {"victims": self.victims, "real": found, "per_second": per_second(history), **self.prediction}
        states = {node: columns(rows[::RECORDED_STATE_EVERY_S]) for node, rows in raw["states"].items()}
        return {"real": found, "intervals": latencies.intervals(history, self.scenario), "states": states}


def columns(rows: list[dict[str, int]]) -> dict[str, list[int]]:
    return {name: [row.get(name, 0) for row in rows] for name in sorted(set().union(*rows))}


def refuse_to_share(experiments: list[Experiment]) -> None:
    for experiment in experiments:
        if not experiment.is_timed or any(step["action"] != "slow" for step in plan.steps(experiment.scenario)):
            raise Failure(f"{experiment.name}: to share a cluster, it needs delays or loss, and no step but `slow`")
        if experiment.cluster() != experiments[0].cluster():
            raise Failure(f"{experiment.name}: to share a cluster, it needs the nodes and settings of the first file")


def run_for_real(cluster: Json, runs: list[Json], version: str, work: Path) -> None:
    """Leaves a history in the folder of each run that finishes."""
    jdk = tools.jdk()
    tools.compile_java(jdk / "javac", work / "classes")
    if cluster["timed"]:
        tools.compile_delays(jdk / "javac", work / "classes", version)
    programs = {
        "java": str(jdk / "java"),
        "cassandra": str(tools.jars("cassandra-all", version)),
        "driver": str(tools.jars("java-driver-core", tools.DRIVER)),
    }
    (work / "plan.json").write_text(json.dumps({**programs, **cluster, "runs": runs}))
    try:
        subprocess.run([*NAMESPACES, sys.executable, tools.HERE / "stage.py", work])
    finally:
        shutil.rmtree(work / "nodes", ignore_errors=True)


def print_table(experiment: Experiment, real: Measures) -> None:
    predicted = experiment.prediction["predicted"]
    print(f"{experiment.name:40}{'real':>10}" + "".join(f"{f'seed {seed}':>10}" for seed in SEEDS))
    for name in sorted(set(real).union(*predicted)):
        print(f"{name:40}" + "".join(f"{run.get(name, '-'):>10}" for run in [real, *predicted]))


def append(file: Path, record: Json) -> None:
    file.parent.mkdir(parents=True, exist_ok=True)
    with file.open("a") as out:
        print(json.dumps(record, separators=(",", ":")), file=out)


def predict(files: list[str], version: str, record: Path | None) -> list[Experiment]:
    """A recorded prediction is never replaced: a later program may have been corrected to the result."""
    experiments = {file: Experiment(file, version) for file in dict.fromkeys(files)}
    for experiment in experiments.values():
        if record and not (path := record / "predicted" / f"{experiment.name}.json").exists():
            append(path, experiment.prediction)
    return [experiments[file] for file in files]


def play(experiments: list[Experiment], version: str, record: Path | None) -> None:
    if len(experiments) > 1:
        refuse_to_share(experiments)
    if sys.platform != "linux" or os.geteuid() != 0:
        raise Failure("the namespaces and their firewall need Linux and root")
    first = experiments[0]
    (tools.TARGET / "runs").mkdir(parents=True, exist_ok=True)
    work = Path(tempfile.mkdtemp(prefix=f"{first.name}-", dir=tools.TARGET / "runs"))
    folders = {work / f"run{number}": experiment for number, experiment in enumerate(experiments, 1)}
    runs = [first.write_load(work / "warm_up", WARM_UP_S)] if first.is_timed else []
    runs += [experiment.write_run(folder) for folder, experiment in folders.items()]
    print(f"Starting Cassandra {version}. The predictions and the logs are in {work}.", file=sys.stderr)
    run_for_real(first.cluster(), runs, version, work)
    for folder, experiment in folders.items():
        if not (folder / "history.json").exists():
            raise Failure(f"the real run of {experiment.name} did not finish")
        run = {"cassandra": version, "driver": f"Java {tools.DRIVER}", **experiment.reduce(folder)}
        print_table(experiment, run["real"])
        if record:
            if record.is_dir():
                append(record / "measured" / f"{experiment.name}.jsonl", run)
            else:
                append(record, run | experiment.prediction)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, epilog="scripts/cassandra/README.md has the measures.")
    about = 'a file with "store": "cassandra-4.1" or "cassandra-5.0"; several with injected delays share a cluster'
    parser.add_argument("scenario", nargs="+", help=about)
    parser.add_argument("--version", default="4.1.10", choices=["4.1.10", "5.0.5"], help="of Cassandra (%(default)s)")
    about = "append each run to this file as a line of JSON, or to measured/NAME.jsonl in this directory"
    parser.add_argument("--record", type=Path, metavar="PATH", help=about)
    parser.add_argument("--predict", action="store_true", help="only predict, and start no cluster")
    arguments = parser.parse_args()
    try:
        directory = arguments.record if arguments.record and arguments.record.is_dir() else None
        experiments = predict(arguments.scenario, arguments.version, directory)
        if arguments.predict:
            if arguments.record and not directory:
                raise Failure("--predict records only into a directory")
            for experiment in experiments:
                print_table(experiment, {})
        else:
            play(experiments, arguments.version, arguments.record)
    except Failure as failure:
        sys.exit(f"error: {failure}")
    except KeyboardInterrupt:
        sys.exit(130)


if __name__ == "__main__":
    main()
