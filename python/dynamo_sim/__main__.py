"""The `dynamo-sim` program, also as `python -m dynamo_sim`."""

import os
import signal
import sys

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
    # Suites and `replay --verify` start further processes, which must import what this one does.
    paths = [str(path) for path in sys.path]
    child = f"import sys; sys.path[:] = {paths!a}; from dynamo_sim.__main__ import main; sys.exit(main())"
    return _native.main(["dynamo-sim", *sys.argv[1:]], (sys.executable, ["-c", child]))


if __name__ == "__main__":
    sys.exit(main())
