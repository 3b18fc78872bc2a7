"""What `print` shows of a result: the screen of its command."""

import re


def plain(screen: str) -> str:
    """A screen without its colours, and without the last line break, which `print` adds."""
    return re.sub(r"\x1b\[[\d;]*m", "", screen).rstrip("\n")
