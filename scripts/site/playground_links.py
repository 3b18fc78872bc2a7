"""Links that open the scenarios of a page in the playground."""

import base64
import json
import re
import shlex
import subprocess
import tempfile
import zlib
from itertools import pairwise
from pathlib import Path

COMMAND = re.compile(r"^(?:\$ )?(?:dynamo-sim|cargo run (?:--release )?--) (\w+) ([^-\s]\S*)(.*)", re.MULTILINE)
SIMULATING = {"run", "sweep", "trace"}
# These add faults, bounds or seeds of their own, so their link has the scenario alone.
OTHERS = {"check", "choose", "drill", "nines", "predict", "shrink"}


def fragment(name: str, text: str, seeds: list[str] | None = None, tab: str | None = None) -> str:
    """The end of a link, as wasm/page/link.js reads it."""
    shared = {"name": name, "text": text, "seeds": seeds, "tab": tab}
    packer = zlib.compressobj(wbits=-zlib.MAX_WBITS)
    packed = packer.compress(json.dumps(shared).encode()) + packer.flush()
    return "#run=" + base64.urlsafe_b64encode(packed).decode().rstrip("=")


def seed_range(options: dict[str, str], text: str) -> list[str] | None:
    if "--seed" in options:
        return [options["--seed"]] * 2
    if "--seeds" not in options:
        return None
    if ".." in options["--seeds"]:
        return options["--seeds"].split("..")
    first = json.loads(text).get("seed", 1)
    return [str(first), str(first + int(options["--seeds"]) - 1)]


class Scenarios:
    """The scenarios that one page can name: the examples, and the files that it has shown."""

    def __init__(self, program: Path, examples: Path) -> None:
        self.program = program
        self.texts = {re.sub(r"^ce-\d+-", "", file.stem): file.read_text() for file in examples.glob("*.json")}

    def of_json(self, name: str, text: str) -> dict[str, str]:
        """The fragment by name, if the text is a whole scenario."""
        if '"version"' not in text or self.with_overrides(text, []) is None:
            return {}
        self.texts[name] = text
        return {name: fragment(name, text)}

    def of_commands(self, block: str) -> dict[str, str]:
        """The fragment of each scenario, as the first command that names it has it."""
        found: dict[str, str] = {}
        for verb, file, rest in COMMAND.findall(block.replace("\\\n", " ")):
            name = re.sub(r"^ce-\d+-", "", Path(file).stem)
            if verb not in SIMULATING | OTHERS or name not in self.texts or name in found:
                continue
            options = list(pairwise(shlex.split(rest, comments=True)))
            overrides = [f"--set={value}" for option, value in options if option == "--set"]
            text = self.with_overrides(self.texts[name], overrides) if overrides else self.texts[name]
            if text is not None:
                seeds = seed_range(dict(options), text) if verb in SIMULATING else None
                found[name] = fragment(name, text, seeds, None if verb == "trace" else "results")
        return found

    def with_overrides(self, text: str, overrides: list[str]) -> str | None:
        """None if the playground could not run it, because it needs a file or a policy."""
        with tempfile.TemporaryDirectory() as folder:
            Path(folder, "page.jsonc").write_text(text)
            command = [str(self.program), "validate", "page.jsonc", "--expand", *overrides]
            done = subprocess.run(command, cwd=folder, capture_output=True, text=True, check=False)
        return done.stdout if done.returncode == 0 else None
