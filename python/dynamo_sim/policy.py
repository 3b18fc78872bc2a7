"""What the methods of a policy are given, for type annotations. A policy needs no base class.

A class chooses levels if it has `level(cx, request)`, and may have `on_result(cx, result)`. It orders replicas if it
has `rank(cx, replicas)`, and may have `on_sent(cx, node)` and `on_response(cx, response)`. It places replicas if it has
`place(cx, request)`. It reconciles sets if it has `load(cx, entries)`, `start(cx)` and `receive(cx, message)`, and
chooses peers if it has `peers(cx, round)`.
"""

from collections.abc import Iterable
from typing import NamedTuple

from ._native import (
    Load,
    Member,
    Peer,
    PlacementRequest,
    PolicyContext,
    Replica,
    Request,
    RequestResult,
    Response,
    Round,
)

__all__ = [
    "Load",
    "Member",
    "Peer",
    "PlacementRequest",
    "PolicyContext",
    "Replica",
    "Request",
    "RequestResult",
    "Response",
    "Round",
    "Turn",
]


class Turn(NamedTuple):
    """What `receive` returns: the next message, or `None` to end the comparison, and the keys to send and request."""

    reply: bytes | None = None
    send: Iterable[bytes] = ()
    request: Iterable[bytes] = ()
