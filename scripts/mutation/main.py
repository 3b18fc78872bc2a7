"""Builds a random sample of mechanical mutants into one program, and runs `check` and tests with each.

A mutant is caught if a seed or test fails, panics, or exceeds its CPU or memory limit. Those that survive `check` meet
the core's unit tests, `QUICK_TESTS` and `TESTS`. To run any other test against mutant 7, set `MUTATION=7` in
`target/mutation/tree`.
"""

import argparse
import json
import os
import random
import resource
import signal
import subprocess
import sys
from collections import Counter
from pathlib import Path

from sites import RUNTIME, Site, mutated, sites_of

WORK = Path("target/mutation")
TREE = WORK / "tree"
PROGRAM = WORK / "target/debug/dynamo-sim"
CORE = "crates/core/src/lib.rs"
WITHIN = [f"crates/core/src/{layer}" for layer in ("node", "ring", "version", "cluster", "check/checker", "measure")]
# The tests for mutants that `check` misses. Golden digests are not among them: any change fails those.
TESTS = [f"protocol::{name}::" for name in ("mechanisms", "metamorphic", "script_steps", "load", "overload")]
TESTS += ["protocol::in_flight_operations::", "protocol::rare_branches::", "checker::", "results::harms::"]
TESTS += [f"commands::check::{name}::" for name in ("exhaustive", "exit_status", "random_scenarios")]
TESTS += ["results::metrics::", "commands::sweep::shards_and_resume::", "commands::drill::table::"]
# These take seconds, so they come first.
QUICK_TESTS = ["validation::metrics::", "validation::pbs::", "commands::predict", "commands::nines::"]
CPU_SECONDS_OF_TESTS = 800
# A mutant stops after the first stage with a failing seed.
STAGES = [2, 8, 24, 64, 128]
CPU_SECONDS_PER_SEED = 1
MEMORY = 3 << 30


def arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="scripts/mutation.sh", description=__doc__)
    parser.add_argument("--sample", type=int, default=1, help="seed of the sample (default: 1)")
    parser.add_argument("--count", type=int, default=60, help="mutants in the sample (default: 60)")
    parser.add_argument("--seeds", type=int, default=200, help="seeds of `check` for each mutant (default: 200)")
    parser.add_argument("--within", nargs="+", default=WITHIN, help=f"what to mutate (default: {' '.join(WITHIN)})")
    parser.add_argument("--only", type=int, nargs="+", metavar="N", help="run only these mutants of the sample")
    parser.add_argument("--list", action="store_true", help="print the sample and stop")
    return parser.parse_args()


def files() -> list[str]:
    listed = subprocess.check_output(["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"], text=True)
    return sorted(path for path in listed.split("\0") if Path(path).is_file())


def draw_sample(options: argparse.Namespace) -> dict[int, Site]:
    paths = [path for path in files() if path.startswith(tuple(options.within)) and path.endswith(".rs")]
    paths = [path for path in paths if Path(path).stem not in ("tests", "testing", "laws", "stories")]
    sites = [site for path in paths for site in sites_of(path, Path(path).read_bytes())]
    random.Random(options.sample).shuffle(sites)
    print(f"sample {options.sample}: {min(options.count, len(sites))} of {len(sites)} mutations")
    return dict(enumerate(sites[: options.count], 1))


def copy_tree(sample: dict[int, Site]) -> None:
    """Unchanged files keep their times, so that cargo does not build them again."""
    for path in files():
        source = mutated(
            Path(path).read_bytes(), {number: site for number, site in sample.items() if site.path == path}
        )
        source += RUNTIME.encode() if path == CORE else b""
        copy = TREE / path
        if not copy.is_file() or copy.read_bytes() != source:
            copy.parent.mkdir(parents=True, exist_ok=True)
            copy.write_bytes(source)


def build(sample: dict[int, Site]) -> dict[str, str]:
    """Returns the paths of the tests' programs by name. Drops from the sample what does not compile."""
    environment = {**os.environ, "CARGO_TARGET_DIR": str(WORK.resolve() / "target")}
    while True:
        copy_tree(sample)
        targets = ["-p", "dynamo-sim", "-p", "dynamo-sim-core", "--lib", "--test", "suite"]
        command = ["cargo", "test", "--no-run", *targets, "--quiet", "--message-format", "json"]
        done = subprocess.run(command, cwd=TREE, env=environment, stdout=subprocess.PIPE, text=True, check=False)
        records = [json.loads(line) for line in done.stdout.splitlines()]
        if done.returncode == 0:
            return {it["target"]["name"]: it["executable"] for it in records if it.get("executable")}
        messages = [record.get("message") or {} for record in records]
        errors = [message for message in messages if message.get("level") == "error"]
        spans = [span for error in errors for span in error["spans"]]
        lines = {
            (span["file_name"], line) for span in spans for line in range(span["line_start"], span["line_end"] + 1)
        }
        broken = [number for number, site in sample.items() if (site.path, site.line) in lines]
        if not broken:
            sys.exit("".join(error["rendered"] for error in errors) or "the build failed")
        for number in broken:
            print(f"{number:4} does not compile   {sample.pop(number)}")


def start(command: list[str], mutant: int | None, cpu_seconds: int) -> subprocess.Popen[str]:
    def limit() -> None:
        resource.setrlimit(resource.RLIMIT_CPU, (cpu_seconds, cpu_seconds))
        resource.setrlimit(resource.RLIMIT_DATA, (MEMORY, MEMORY))
        resource.setrlimit(resource.RLIMIT_CORE, (0, 0))

    environment = {**os.environ, **({} if mutant is None else {"MUTATION": str(mutant)})}
    return subprocess.Popen(
        command,
        env=environment,
        stdout=subprocess.PIPE,
        stderr=subprocess.DEVNULL,
        text=True,
        preexec_fn=limit,
        start_new_session=True,
    )


def first_failing_test(command: list[str], mutant: int | None, slow: set[str]) -> str | None:
    """Adds to `slow` the tests that the command leaves to the slow tier."""
    with start(command, mutant, CPU_SECONDS_OF_TESTS) as tests:
        for line in tests.stdout or []:
            if line.endswith("... ignored, slow\n"):
                slow.add(line.split()[1])
            if line.endswith("... FAILED\n"):
                os.killpg(tests.pid, signal.SIGKILL)
                return line.split()[1]
    return "runs out of time or memory" if tests.returncode else None


def unmatched_filters(suite: str) -> list[str]:
    """The filters that select no test, for example because a module has moved."""
    names = subprocess.run([suite, "--list"], capture_output=True, text=True, check=True).stdout
    return [pattern for pattern in QUICK_TESTS + TESTS if pattern not in names]


def failing_test(programs: dict[str, str], mutant: int | None) -> str | None:
    """The first test that fails: of the quick tier, or else of the same modules' slow tier."""
    suite = programs["suite"]
    slow: set[str] = set()
    for command in ([programs["dynamo_sim_core"]], [suite, *QUICK_TESTS], [suite, *TESTS]):
        if failure := first_failing_test(command, mutant, slow):
            return failure
    return first_failing_test([suite, "--ignored", "--exact", *sorted(slow)], mutant, set()) if slow else None


def check(mutant: int | None, first: int, last: int) -> tuple[str | None, str]:
    """What went wrong in these seeds, if anything, and the digest of their runs."""
    command = [str(PROGRAM), "check", "--seeds", f"{first}..{last}", "--format", "json"]
    done = start(command, mutant, 10 + CPU_SECONDS_PER_SEED * (last - first + 1))
    output, _ = done.communicate()
    if done.returncode < 0:
        return "runs out of time or memory", ""
    if done.returncode not in (0, 1, 3):
        return "panics", ""
    report = json.loads(output)
    for failing in report["failing"]:
        return f"seed {failing['seed']}, {', '.join(broken['what'] for broken in failing['broken'])}", ""
    return None, report["digest"]


def main() -> None:
    options = arguments()
    sample = draw_sample(options)
    if options.list:
        print("\n".join(f"{number:4} {site}" for number, site in sample.items()))
        return
    programs = build(sample)
    if unmatched := unmatched_filters(programs["suite"]):
        sys.exit(f"no test matches {', '.join(unmatched)}")
    if failure := failing_test(programs, None):
        sys.exit(f"a test fails without a mutation: {failure}")
    ends = [end for end in STAGES if end < options.seeds] + [options.seeds]
    clean = {}
    for stage in zip([1] + [end + 1 for end in ends], ends, strict=False):
        failure, clean[stage] = check(None, *stage)
        if failure:
            sys.exit(f"the program fails without a mutation: {failure}")
    tally: Counter[str] = Counter()
    for number, site in sample.items():
        if options.only and number not in options.only:
            continue
        verdict, failure = "unchanged", None
        for stage, expected in clean.items():
            failure, digest = check(number, *stage)
            if failure:
                verdict = "check"
                break
            if digest != expected:
                verdict = "SURVIVED"
        if not failure and (failure := failing_test(programs, number)):
            verdict = "tests"
        tally[verdict] += 1
        print(f"{number:4} {verdict:9} {site}" + (f"   [{failure}]" if failure else ""), flush=True)
    print(f"of {tally.total()} mutants, check caught {tally['check']} and the tests {tally['tests']} more")
    print(f"{tally['SURVIVED'] + tally['unchanged']} survived, of which {tally['unchanged']} changed no run of check")


if __name__ == "__main__":
    main()
