"""A counter that survives crashes. Run it as: python counter.py h1:7001 h1:7001,h2:7001,h3:7001

The first argument is the copy's own address. All copies need the same CLUSTER_SECRET, such as one
from `openssl rand -base64 32`.
"""
import asyncio
import sys

import pylibcluster as cluster


async def main(own: str, copies: str) -> None:
    async with (cluster.Runtime() as runtime,
                cluster.Node.open(runtime, f"counter.{own}", listen=own, peers=copies) as node):
        while True:
            try:
                print(await cluster.Counter(node.registry, "count").add())
            # The leader is gone; another member takes over.
            except cluster.ClusterError as problem:
                print(problem)
            await asyncio.sleep(0.2)


asyncio.run(main(*sys.argv[1:]))
