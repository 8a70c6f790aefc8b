"""Copies that call each other. Run it as: python greet.py h1:7001 h1:7001,h2:7001,h3:7001

The first argument is the copy's own address. All copies need the same CLUSTER_SECRET, such as one
from `openssl rand -base64 32`. Any number of further copies may join with the same list.
"""
import asyncio
import sys

import pylibcluster as cluster


async def main(own: str, peers: str) -> None:
    async with (cluster.Runtime() as runtime,
                cluster.Node.open(runtime, f"greet.{own}", listen=own, peers=peers) as node,
                node.work() as work):
        @work.serve("greet")
        async def greet(call: cluster.IncomingCall) -> str:
            return f"{own} greets {call.caller}"

        while True:
            for copy in await work.members():
                try:
                    print((await work.call(copy.name, "greet", timeout=5)).decode())
                except cluster.ClusterError as problem:  # That copy is gone.
                    print(problem)
            await asyncio.sleep(1)


asyncio.run(main(*sys.argv[1:]))
