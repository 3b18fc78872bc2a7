"""What the methods of a policy are given, for type annotations. A policy needs no base class.

A class chooses levels if it has `level(cx, request)`, and may have `on_result(cx, result)`. It orders replicas if it
has `rank(cx, replicas)`, and may have `on_sent(cx, node)` and `on_response(cx, response)`. It places replicas if it has
`place(cx, request)`.
"""

from ._native import Load, Member, PlacementRequest, PolicyContext, Replica, Request, RequestResult, Response

__all__ = ["Load", "Member", "PlacementRequest", "PolicyContext", "Replica", "Request", "RequestResult", "Response"]
