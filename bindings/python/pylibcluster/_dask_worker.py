"""The program of a worker of `DaskCluster`. It is sent as text, so workers need only Dask."""
from __future__ import annotations

import asyncio
import json
import os
import signal
import socket
import sys
import urllib.parse
from typing import Any

import dask.config
import distributed

KEYS_VARIABLE = "CLUSTER_DASK_KEYS"
# This does for the Nanny and the worker's process what `_Security` in dask.py does for the driver.
TLS_PRELOAD = """
import ssl

def dask_setup(server):
    for context in server.connection_args["ssl_context"], *(listener.ssl_context for listener in server.listeners):
        context.options |= getattr(ssl, "OP_IGNORE_UNEXPECTED_EOF", 0)
"""


def address_towards(url: str) -> str:
    """Returns the local address of the route to a host. It sends nothing."""
    family, kind, _, _, peer = socket.getaddrinfo(urllib.parse.urlsplit(url).hostname, 1, type=socket.SOCK_DGRAM)[0]
    with socket.socket(family, kind) as probe:
        probe.connect(peer)
        return str(probe.getsockname()[0])


def configure_nanny() -> None:
    """The Nanny starts the worker's process with Dask's default environment, and with one hash seed for all."""
    key = "distributed.nanny.pre-spawn-environ"
    seed = os.environ.get("PYTHONHASHSEED", "random")
    if seed != "random":  # The Nanny would replace the job's seed.
        dask.config.set({key: {**dask.config.get(key, {}), "PYTHONHASHSEED": seed}})
    if "DASK_DISTRIBUTED__WORKER__DAEMON" not in os.environ:  # A daemon may not use `multiprocessing`.
        dask.config.set({"distributed.worker.daemon": False})


async def work(scheduler: str, options: dict[str, Any]) -> None:
    if keys := os.environ.pop(KEYS_VARIABLE, ""):
        options["security"] = distributed.Security(require_encryption=True, **json.loads(keys))
        for option, key in ("preload", "distributed.worker.preload"), ("preload_nanny", "distributed.nanny.preload"):
            given = options.get(option) or dask.config.get(key)
            options[option] = [TLS_PRELOAD, *([given] if isinstance(given, str) else given)]
    if "interface" not in options:
        options.setdefault("host", address_towards(scheduler))
    if "port" in options:
        options["worker_port"] = options.pop("port")
    configure_nanny()
    nanny = await distributed.Nanny(scheduler, **{"local_directory": os.environ["CLUSTER_SANDBOX"], **options})
    stop = asyncio.Event()
    asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, stop.set)

    async def retire() -> None:
        await stop.wait()
        # Hands its results to other workers, for as long as the task's grace period allows. This fails or
        # hangs if the scheduler closes the worker at the same time.
        await nanny.scheduler.retire_workers(workers=[nanny.worker_address], close_workers=False, remove=True)

    ends = [asyncio.create_task(retire()), asyncio.create_task(nanny.finished())]
    await asyncio.wait(ends, return_when=asyncio.FIRST_COMPLETED)
    os._exit(0)  # Python would wait for the worker's process, which ends with the task.


if __name__ == "__main__":
    asyncio.run(work(sys.argv[1], json.loads(sys.argv[2])))
