"""A job queue and a cron without a server: the copies of this program store the jobs and run them.

    export CLUSTER_SECRET=...                             the same everywhere: openssl rand -base64 32
    python cronq.py copy OWN COPIES                       on each machine; OWN is its address
    python cronq.py add OWN COPIES 'gzip {}' /logs/*.log  adds a job for each file
    python cronq.py every OWN COPIES 60 report 'df -h /'  adds a job each minute
    python cronq.py done OWN COPIES                       prints the results

COPIES is a list of addresses: 10.0.0.1:7400,10.0.0.2:7400,10.0.0.3:7400. A job is a shell command.
The last three use the certificate of the copy OWN, so run them where that copy was started.
"""
import asyncio
import contextlib
import json
import os
import shlex
import signal
import subprocess
import sys
import time
from typing import Awaitable, Callable

import pylibcluster as cluster
from pylibcluster import Compare, Delete, Put

QUEUES = 16  # The copies share the queues. The jobs of one queue run one after another.


def place_of(job: str) -> str:
    return f"queue/{cluster.piece_of(job, QUEUES)}/{job}"


async def run(command: str) -> bytes:
    shell = await asyncio.create_subprocess_shell(command, stdout=subprocess.PIPE,
                                                  stderr=subprocess.STDOUT, start_new_session=True)
    try:
        output, _ = await shell.communicate()
    except asyncio.CancelledError:  # Another copy takes this queue over.
        with contextlib.suppress(ProcessLookupError):
            os.killpg(shell.pid, signal.SIGKILL)
        raise
    result = {"code": shell.returncode, "output": output.decode(errors="replace")}
    return json.dumps(result).encode()


async def copy(own: str, copies: str) -> None:
    stop = asyncio.Event()
    asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, stop.set)
    async with (cluster.Runtime() as runtime,
                cluster.Node.open(runtime, f"cronq.{own}", listen=own, peers=copies) as node,
                node.work() as work):
        registry = node.registry

        @work.provide("queue", count=QUEUES)
        async def queue(piece: cluster.Piece) -> None:
            piece.ready()
            prefix = f"queue/{piece.number}/"
            while True:
                waiting = await registry.range(prefix)
                for job in sorted(waiting.keys, key=lambda job: job.created):
                    result = Put("done/" + job.key.removeprefix(prefix),
                                 await run(job.value.decode()))
                    # A copy that was cut off may have run the job as well. Only one result counts:
                    # that of the copy that removes the job from the queue.
                    await cluster.until_answered(lambda: registry.transact(
                        [Compare.modified_is(job.key, job.modified)], [Delete(job.key), result]))
                if not waiting.keys:
                    with registry.watch(prefix, start=waiting.revision + 1) as changes:
                        await anext(changes)

        @work.provide("cron")
        async def cron(piece: cluster.Piece) -> None:
            piece.ready()
            while True:
                for entry in (await registry.range("cron/", is_local=True)).keys:
                    job = json.loads(entry.value)
                    if job["next"] > time.time():
                        continue
                    name = f"{entry.key.removeprefix('cron/')}@{job['next']}"
                    job["next"] += job["every"]
                    # The transaction applies completely or not at all, so no tick is queued twice
                    # or left out.
                    await registry.transact(
                        [Compare.modified_is(entry.key, entry.modified)],
                        [Put(entry.key, json.dumps(job).encode()),
                         Put(place_of(name), job["command"].encode())])
                await asyncio.sleep(0.1)

        await stop.wait()


async def add(registry: cluster.Registry, command: str, *files: str) -> None:
    for file in files:
        await registry.put(place_of(file), command.replace("{}", shlex.quote(file)).encode())


async def every(registry: cluster.Registry, seconds: str, name: str, command: str) -> None:
    entry = {"every": int(seconds), "command": command, "next": int(time.time()) + int(seconds)}
    await registry.put(f"cron/{name}", json.dumps(entry).encode())


async def done(registry: cluster.Registry) -> None:
    async for result in registry.scan("done/"):
        print(result.key.removeprefix("done/"), result.value.decode())


async def main(action: str, own: str, copies: str, *words: str) -> None:
    if action == "copy":
        return await copy(own, copies)
    async with (cluster.Runtime(credentials=f"cronq.{own}") as runtime,
                cluster.Registry.connect(runtime, copies.split(",")) as registry):
        actions: dict[str, Callable[..., Awaitable[None]]] = {
            "add": add, "every": every, "done": done}
        await actions[action](registry, *words)


asyncio.run(main(*sys.argv[1:]))
