"""Measures proposals per second from Python: three replica processes over loopback with real syncs,
and tasks in the leader's process that each wait for their result. The state is a counter.

    propose_bench.py DIR SECONDS

Prints one JSON line for each number of callers.
"""
import asyncio
import contextlib
import json
import multiprocessing
import socket
import sys
import time
from pathlib import Path
from typing import BinaryIO

import psutil
import pylibcluster as cluster

COMMAND = b"x" * 128


class Counter(cluster.ReplicatedState):
    count = 0

    def apply(self, entry: cluster.Entry) -> bytes:
        self.count += 1
        return self.count.to_bytes(8)

    def begin_snapshot(self) -> cluster.SnapshotJob:
        data = self.count.to_bytes(8)
        return lambda file: file.write(data)

    def restore(self, snapshot: BinaryIO) -> None:
        self.count = int.from_bytes(snapshot.read())


def cpu_seconds() -> float:
    own = psutil.Process()
    return float(sum(sum(one.cpu_times()[:2]) for one in [own, *own.children()]))


async def load(log: cluster.Log, callers: int, seconds: float) -> list[float]:
    latencies: list[float] = []
    end = time.perf_counter() + seconds

    async def call() -> None:
        while (asked := time.perf_counter()) < end:
            await log.propose(COMMAND)
            latencies.append(time.perf_counter() - asked)

    await asyncio.gather(*(call() for _ in range(callers)))
    return sorted(latencies)


async def run_member(directory: Path, number: int, members: dict[int, str], seconds: float) -> None:
    async with (cluster.Runtime(insecure=True) as runtime,
                cluster.Log.open(runtime, directory / str(number), cluster=1, self_id=number, members=members,
                                 state=Counter(), priority=int(number == 1)) as log):
        if number != 1:
            await asyncio.Event().wait()
        await log.propose(COMMAND)
        for callers in (1, 16, 256):
            await load(log, callers, seconds / 5)
            before = cpu_seconds()
            times = await load(log, callers, seconds)
            print(json.dumps({"bench": "python", "callers": callers, "ops_per_s": round(len(times) / seconds),
                              "p50_us": round(times[len(times) // 2] * 1e6),
                              "p99_us": round(times[len(times) * 99 // 100] * 1e6),
                              "cpu_us_per_op": round((cpu_seconds() - before) * 1e6 / len(times), 2)}))


def follow(directory: Path, number: int, members: dict[int, str]) -> None:
    asyncio.run(run_member(directory, number, members, 0))


def main() -> None:
    directory, seconds = Path(sys.argv[1]), float(sys.argv[2])
    with contextlib.ExitStack() as sockets:
        ports = [sockets.enter_context(socket.create_server(("127.0.0.1", 0))).getsockname()[1] for _ in range(3)]
    members = {number: f"127.0.0.1:{port}" for number, port in enumerate(ports, 1)}
    for number in (2, 3):  # Daemons end with this process.
        multiprocessing.get_context("spawn").Process(target=follow, args=(directory, number, members), daemon=True).start()
    asyncio.run(run_member(directory, 1, members, seconds))


if __name__ == "__main__":
    main()
