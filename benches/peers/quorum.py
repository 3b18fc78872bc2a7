"""A bare quorum on SimPy, with the workload of quorum.rs. Prints the number of completed operations.

Messages are timeouts with callbacks, which spares SimPy a process for each.
"""

import random
from functools import partial

import simpy

NODES = 100
SESSIONS = 200
KEYS = 10_000
REPLICAS = 3
QUORUM = 2
MEAN_DELAY_S = 0.001
TIMEOUT_S = 1.0
DURATION_S = 2.0


class Session:
    def __init__(self, environment: simpy.Environment, tables: list[dict[int, int]]) -> None:
        self.environment = environment
        self.tables = tables
        self.operation = 0
        self.completed = 0
        self.begin_operation()

    def message(self) -> simpy.Event:
        return self.environment.timeout(random.expovariate(1 / MEAN_DELAY_S))

    def begin_operation(self) -> None:
        self.operation += 1
        self.answers = 0
        self.newest = 0

        key = random.randrange(KEYS)
        is_write = random.random() < 0.5
        for offset in range(REPLICAS):
            table = self.tables[(key + offset) % NODES]
            self.message().callbacks.append(partial(self.at_replica, table, self.operation, key, is_write))
        self.environment.timeout(TIMEOUT_S).callbacks.append(partial(self.on_timeout, self.operation))

    def at_replica(self, table: dict[int, int], operation: int, key: int, is_write: bool, _: simpy.Event) -> None:
        version = table.get(key, 0)
        if is_write:
            version = max(version, operation)
            table[key] = version
        self.message().callbacks.append(partial(self.on_response, operation, version))

    def on_response(self, operation: int, version: int, _: simpy.Event) -> None:
        if operation != self.operation:
            return
        self.answers += 1
        self.newest = max(self.newest, version)
        if self.answers == QUORUM:
            self.completed += 1
            self.begin_operation()

    def on_timeout(self, operation: int, _: simpy.Event) -> None:
        if operation == self.operation:
            self.begin_operation()


def main() -> None:
    random.seed(1)
    environment = simpy.Environment()
    tables: list[dict[int, int]] = [{} for _ in range(NODES)]
    sessions = [Session(environment, tables) for _ in range(SESSIONS)]
    environment.run(until=DURATION_S)
    print(sum(session.completed for session in sessions))


if __name__ == "__main__":
    main()
