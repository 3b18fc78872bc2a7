"""The examples that are built into the simulator."""

import difflib
import errno
import logging
import os

from . import _native


def example(name: str) -> str | None:
    """The text of the example of this name, or None if the name is a path. A file wins, as on the command line.

    Raises `FileNotFoundError` with a hint if there is no such file and the name resembles that of an example.
    """
    if os.path.isfile(name):
        return None
    examples = _native.examples()
    if name in examples:
        if os.path.isfile(f"{name}.json"):
            message = "using the built-in example %s; to use your file, specify %s.json"
            logging.getLogger("dynamo_sim").warning(message, name, name)
        return examples[name]
    stem = os.path.basename(name).removesuffix(".json")
    if not os.path.exists(name) and (similar := difflib.get_close_matches(stem, examples, n=1, cutoff=0.8)):
        raise FileNotFoundError(errno.ENOENT, f"No such file (did you mean the example {similar[0]!r}?)", name)
    return None
