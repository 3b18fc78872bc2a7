"""The `dynamo-sim` program, also as `python -m dynamo_sim`."""

import os
import signal
import sys

# The import is absolute because this file also runs as a script.
from dynamo_sim import _native


def main() -> int:
    """Runs the command line, which takes over the signals and the standard streams of this process."""
    # A closed standard stream would pass its descriptor to the next file that is opened, and output would end up there.
    for descriptor in range(3):
        try:
            os.fstat(descriptor)
        except OSError:
            os.open(os.devnull, os.O_RDWR)
    # The program calls a handler that it finds, and Python's would raise KeyboardInterrupt after the program has ended.
    if signal.getsignal(signal.SIGINT) is signal.default_int_handler:
        signal.signal(signal.SIGINT, signal.SIG_DFL)
    # The second process of `replay --verify` runs this file. With `-m` it would import from the working directory.
    return _native.main(["dynamo-sim", *sys.argv[1:]], (sys.executable, [__file__]))


if __name__ == "__main__":
    sys.exit(main())
