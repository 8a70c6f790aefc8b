"""Run it as: python -m pylibcluster.demo

Three copies of a program in one process form a secure cluster, share out six pieces of work, call
their owners, and continue after the leader has gone.
"""
from __future__ import annotations

import asyncio
import socket
import tempfile

import pylibcluster as cluster


def free_port() -> int:
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        return int(probe.getsockname()[1])


class Copy:
    """Stands for a copy of a program, which would normally be a process of its own."""

    def __init__(self, name: str, runtime: cluster.Runtime, node: cluster.Node, work: cluster.Work,
                 changed: asyncio.Event) -> None:
        self.name = name
        self.runtime = runtime
        self.node = node
        self.pieces: set[int] = set()
        self._changed = changed
        self.shards = work.provide("shard", self.serve, count=6)
        work.serve("name", lambda call: name)

    async def serve(self, piece: cluster.Piece) -> None:
        self.pieces.add(piece.number)
        piece.ready()
        self._changed.set()
        try:
            # A real program would keep the shard's data here until it is cancelled.
            await asyncio.Event().wait()
        finally:
            self.pieces.remove(piece.number)


async def start(name: str, folder: str, own: str, copies: list[str], secret: str,
                changed: asyncio.Event) -> Copy:
    runtime = cluster.Runtime()
    node = await cluster.Node.open(runtime, f"{folder}/{name}", listen=own, peers=copies, secret=secret)
    status = await node.serving()
    print(f"{name} is member {status.self}")
    return Copy(name, runtime, node, await node.work(member=name), changed)


async def shared_out(copies: list[Copy], changed: asyncio.Event) -> None:
    while sorted(len(copy.pieces) for copy in copies) != [6 // len(copies)] * len(copies):
        changed.clear()
        await changed.wait()
    for copy in copies:
        print(f"{copy.name} has the shards {', '.join(map(str, sorted(copy.pieces)))}")
    print((await copies[0].shards.call("apple", "name")).decode(), "answers for the key \"apple\"")


async def main() -> None:
    addresses = [f"127.0.0.1:{free_port()}" for _ in range(3)]
    secret, changed = cluster.make_secret(), asyncio.Event()
    with tempfile.TemporaryDirectory() as folder:
        copies = list(await asyncio.gather(*(
            start(name, folder, own, addresses, secret, changed)
            for name, own in zip(["ann", "bob", "eve"], addresses))))
        await shared_out(copies, changed)
        print("together they count to", await cluster.Counter(copies[0].node.registry, "n").add())

        leads = [(await copy.node.status()).is_leader for copy in copies].index(True)
        gone = copies.pop(leads)
        await gone.runtime.close()
        print(f"{gone.name}, who led, is gone")
        await shared_out(copies, changed)
        print("together they count to",
              await cluster.Counter(copies[0].node.registry, "n").add(timeout=60))
        for copy in copies:
            await copy.runtime.close()


if __name__ == "__main__":
    asyncio.run(main())
