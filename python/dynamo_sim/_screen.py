"""What `print` shows of a result: the screen of its command."""

import re


def without_styles(screen: str) -> str:
    return re.sub(r"\x1b\[[\d;]*m", "", screen)


def plain(screen: str) -> str:
    """A screen without its colours, and without the last line break, which `print` adds."""
    return without_styles(screen).rstrip("\n")
