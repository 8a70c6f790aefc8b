"""The work that each system does. Every workload checks its results."""
from __future__ import annotations

import contextlib
import dataclasses
import os
import pathlib
import time
from collections.abc import Callable

import numpy
import psutil
from systems import NODES, System, echo

SHARERS = 100
CHILDREN = 100
SHUFFLERS = 12  # Each sends a block to each.
FLOATS_OF_MB = 125_000


@dataclasses.dataclass
class Workload:
    # Does what is not measured for this size, and returns the rest.
    prepare: Callable[[System, int], Callable[[], object]]
    size: int
    quick_size: int
    is_data: bool = False  # The size is in MB. Otherwise it counts calls.
    can_repeat: bool = True


def expect(found: object, right: object) -> None:
    if found != right:
        raise RuntimeError(f"a wrong result: {found!s:.200} instead of {right!s:.200}")


def empty(system: System, calls: int) -> Callable[[], object]:
    return lambda: expect(system.map(echo, range(calls)), list(range(calls)))


def round_trip(system: System, calls: int, node: int | None = None) -> Callable[[], object]:
    return lambda: expect([system.gather([system.submit(echo, index, node=node)])[0] for index in range(calls)],
                          list(range(calls)))


def remote_round_trip(system: System, calls: int) -> Callable[[], object]:
    return round_trip(system, calls, node=1)


def nested(system: System, calls: int) -> Callable[[], object]:
    parents = max(calls // CHILDREN, 1)
    return lambda: expect(system.map(system.parent, [CHILDREN] * parents), [sum(range(CHILDREN))] * parents)


def actor(system: System, calls: int) -> Callable[[], object]:
    first = system.count(1)[0] + 1
    return lambda: expect(sorted(system.count(calls)), list(range(first, first + calls)))


def sum_of_share(array: numpy.ndarray, index: int) -> float:
    return float(array.reshape(SHARERS, -1)[index].sum())


def shared(system: System, megabytes: int) -> Callable[[], object]:
    array = numpy.arange(megabytes * FLOATS_OF_MB, dtype=float)
    right = [sum_of_share(array, index) for index in range(SHARERS)]

    def work() -> None:
        value = system.put(array)
        expect(system.gather([system.submit(sum_of_share, value, index, node=index % len(NODES))
                              for index in range(SHARERS)]), right)

    return work


def block(floats: int, value: int) -> numpy.ndarray:
    return numpy.full(floats, float(value))


def sum_of_blocks(*blocks: numpy.ndarray) -> float:
    return float(sum(one.sum() for one in blocks))


def result(system: System, megabytes: int) -> Callable[[], object]:
    floats = megabytes * FLOATS_OF_MB
    return lambda: expect(sum_of_blocks(*system.gather([system.submit(block, floats, 3, node=1)])), 3 * floats)


def shuffle(system: System, megabytes: int) -> Callable[[], object]:
    floats, ends = megabytes * FLOATS_OF_MB // SHUFFLERS**2, range(SHUFFLERS)
    values = [[sender * SHUFFLERS + receiver for sender in ends] for receiver in ends]

    def work() -> None:
        blocks = [[system.submit(block, floats, value, node=sender % len(NODES)) for sender, value in enumerate(row)]
                  for row in values]
        sums = [system.submit(sum_of_blocks, *row, node=receiver % len(NODES)) for receiver, row in enumerate(blocks)]
        expect(system.gather(sums), [floats * sum(row) for row in values])

    return work


def hold(folder: str, index: int) -> int:
    """Notes its process, and returns once a node has been killed."""
    pathlib.Path(folder, str(os.getpid())).touch()
    while not pathlib.Path(folder, "killed").exists():
        time.sleep(0.005)
    return index


def killed(system: System, calls: int) -> Callable[[], object]:
    folder = pathlib.Path("holders").absolute()
    folder.mkdir()
    futures = [system.submit(hold, str(folder), index) for index in range(calls)]
    victims: list[psutil.Process] = []
    deadline = time.monotonic() + 60
    while not any((folder / str(process.pid)).exists() for process in victims):
        if time.monotonic() > deadline:
            raise RuntimeError("the last node has got no call")
        time.sleep(0.05)
        victims = system.processes(NODES[-1])

    def work() -> None:
        for process in victims:
            with contextlib.suppress(psutil.NoSuchProcess):
                process.kill()
        (folder / "killed").touch()
        expect(system.gather(futures), list(range(calls)))

    return work


# `nested` leaves many processes of Ray behind, and `killed` only two nodes, so these come last.
WORKLOADS = {"empty": Workload(empty, 2000, 200), "round_trip": Workload(round_trip, 50, 10),
             "remote_round_trip": Workload(remote_round_trip, 50, 10), "actor": Workload(actor, 1000, 200),
             "shared": Workload(shared, 100, 10, is_data=True), "result": Workload(result, 100, 10, is_data=True),
             "shuffle": Workload(shuffle, 1000, 50, is_data=True), "nested": Workload(nested, 10_000, 500),
             "killed": Workload(killed, 6, 6, can_repeat=False)}
