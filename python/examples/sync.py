"""A set reconciliation policy and a peer selection policy. Use them with `policies="sync.py"`."""

from dynamo_sim.policy import PolicyContext, Round, Turn


class KeyList:
    """Sends all entries in one message."""

    def load(self, cx: PolicyContext, entries: list[tuple[bytes, bytes]]) -> None:
        self.entries = [key + digest for key, digest in entries]

    def start(self, cx: PolicyContext) -> bytes:
        return b"".join(self.entries)

    def receive(self, cx: PolicyContext, message: bytes) -> Turn:
        mine = set(self.entries)
        theirs = {message[at : at + 24] for at in range(0, len(message), 24)}
        return Turn(send=[entry[:16] for entry in mine - theirs], request=[entry[:16] for entry in theirs - mine])


class Doubling:
    """In round k, contacts the node 2^k places ahead."""

    def peers(self, cx: PolicyContext, round: Round) -> list[int]:
        others = [peer.node for peer in round.candidates]
        ahead = sorted(others, key=lambda node: node < round.own.node)
        return [ahead[(1 << round.number % len(others).bit_length()) - 1]]
