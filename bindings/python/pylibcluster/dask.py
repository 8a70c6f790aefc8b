"""Runs the workers of Dask as jobs. It needs the packages `distributed` and `cryptography`.

    with DaskCluster(cpus=2, mem="4GiB") as cluster, cluster.get_client() as client:
        cluster.adapt(maximum=20)
        print(client.submit(sum, range(10)).result())
"""
from __future__ import annotations

import asyncio
import contextlib
import copy
import inspect
import json
import logging
import math
import os
import secrets
import sys
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from distributed import Scheduler, Security, SpecCluster, Status
from distributed.deploy import ProcessInterface

from pylibcluster import _dask_worker, api
from pylibcluster._client import Client
from pylibcluster._cluster import job_with_settings
from pylibcluster._discovery import find_cluster, find_token
from pylibcluster._errors import ClusterError, InvalidArgument, NoLeader, NotFound, Overloaded, TimedOut
from pylibcluster._library import listed
from pylibcluster._runtime import Runtime

__all__ = ["DaskCluster"]

_logger = logging.getLogger(__name__)
_PAUSE_MIN, _PAUSE_MAX = 1.0, 60.0  # Seconds before a worker is replaced.
_WORKER_KEYS = ("tls_ca_file", "tls_worker_cert", "tls_worker_key", "tls_client_cert", "tls_client_key")


class DaskCluster(SpecCluster):
    """A Dask scheduler in this process, with one job for each worker. It has `scale`, `adapt` and
    the other methods of Dask's `SpecCluster`."""

    def __init__(self, masters: str | Sequence[str] = (), *, n_workers: int = 0, cpus: float = 1,
                 mem: float | str = 1024, image: str = "", python: str = "",
                 settings: Mapping[str, Any] | None = None, name: str = "dask", project: str = "", host: str = "",
                 tls: bool = True, scheduler_options: Mapping[str, Any] | None = None,
                 worker_options: Mapping[str, Any] | None = None, certificates: str = "", token: str | None = None,
                 insecure: bool = False, asynchronous: bool = False) -> None:
        """`masters`, `certificates`, `token`, `insecure`: As for `Cluster`. A task needs only its identity.
        `cpus`, `mem`: The resources of each worker, which set its threads and its memory limit.
        `python`: The workers' interpreter. Default: python3 in an `image`, otherwise this one.
        `settings`: Further keys of the workers' job file, such as {"class": "best-effort"}.
        `project`: Default: CLUSTER_PROJECT, or else the user's only one.
        `host`: The scheduler's address. Default: the one from which this machine reaches the masters.
        `tls`: Dask's processes authenticate each other by a new key, which is stored as a secret.
        `scheduler_options`, `worker_options`: Arguments of Dask's `Scheduler` and `Worker`.
        """
        if isinstance(masters, int):
            raise TypeError(f"the first argument is an address; write DaskCluster(n_workers={masters})")
        file = {"name": name, "command": ["worker"], "cpus": cpus, "mem": mem,
                **({"image": image, "image_entrypoint": False} if image else {})}
        self._job = job_with_settings(file, settings or {})
        stage = self._job.stages[0]
        if self._job.kind != "batch" or stage.instances != 1:
            raise InvalidArgument("settings: each worker is a batch of one task; use n_workers, scale() or adapt()")
        stage.command.argv = [python or ("python3" if stage.settings.image else sys.executable), "-u", "-c",
                              inspect.getsource(_dask_worker)]
        # Only the Nanny gets the signal, so that its worker can still hand over its results.
        stage.settings.stop_signal = stage.settings.stop_signal or "SIGTERM"
        self._target = find_cluster(listed(masters) or "", certificates, insecure)
        self._token = find_token(token)
        self._project = project or self._job.project or os.environ.get("CLUSTER_PROJECT", "")
        self._runtime: Runtime | None = None
        self._secret = ""
        self._tls = tls
        self._workers_made = 0
        security = Security.temporary() if tls else Security()
        # An eviction counts as a failure of the functions that the worker runs.
        scheduler = {"host": host, "port": 0, "protocol": "tls" if tls else "tcp", "security": security,
                     "dashboard_address": "127.0.0.1:0", "allowed_failures": 10, **(scheduler_options or {})}
        # `death_timeout` ends a worker that starts after this process has died.
        worker: dict[str, Any]
        worker = {"nthreads": max(1, math.ceil(float(stage.resources.get("cpus", 1)))),
                  "memory_limit": int(float(stage.resources.get("mem", 0)) * 2**20), "death_timeout": 60,
                  "dashboard_address": "127.0.0.1:0", **(worker_options or {})}
        json.dumps(worker)  # Rejects options that cannot be sent.
        self.new_spec = {"cls": _WorkerJob, "options": {"cluster": self, **worker}}
        workers = {key: spec for _ in range(n_workers) for key, spec in self.new_worker_spec().items()}
        super().__init__(workers=workers, scheduler={"cls": Scheduler, "options": scheduler}, worker=self.new_spec,
                         security=security, name=name, asynchronous=asynchronous)

    def new_worker_spec(self) -> dict[str, Any]:
        # Dask would reuse the name of a worker that may still be connected.
        self._workers_made += 1
        return {f"worker-{self._workers_made}": self.new_spec}

    def _update_worker_status(self, op: str, msg: Any) -> None:
        # `SpecCluster` gives up a worker that stays away, but an evicted job only waits for room.
        super(SpecCluster, self)._update_worker_status(op, msg)

    async def _start(self) -> None:
        try:
            if self._runtime is None and self.status == Status.created:
                await self._connect()
            await super()._start()
        except BaseException:
            await self._disconnect()
            self.status: Status = Status.closed
            raise

    async def _close(self) -> None:
        try:
            await super()._close()
        finally:
            await self._disconnect()

    async def _connect(self) -> None:
        self._runtime = await self._target.open_runtime()
        client = await Client.connect(self._runtime, self._target.masters, socket=self._target.socket, token=self._token)
        project = self._project or (await client.who_am_i()).project
        self._client = client.with_project(project) if project else client
        options = self.scheduler_spec["options"]
        if not options["host"] and "interface" not in options:
            options["host"] = await self._own_address()
        if self._tls:
            await self._store_keys(project)

    async def _own_address(self) -> str:
        if self._target.is_task:
            if address := os.environ.get("CLUSTER_ADDRESS"):
                return address
            masters = Path(os.environ["CLUSTER_IDENTITY"], "masters").read_text().strip()
        else:
            masters = self._target.masters or ",".join(
                endpoint for master in await self._client.masters()
                for endpoint in (master.endpoint, *(peer.endpoint for peer in master.members)) if "/" not in endpoint)
        return _dask_worker.address_towards("//" + masters.split(",")[0]) if masters else "127.0.0.1"

    async def _store_keys(self, project: str) -> None:
        settings = self._job.stages[0].settings
        name = f"dask-{secrets.token_hex(8)}"
        if project in ("", "default"):  # There, a secret's name says which role may use it.
            role = settings.role
            if not role and self._target.is_task:
                role = (await self._client.job(os.environ["CLUSTER_JOB"])).role
            name = name if role in ("", "*") else f"{role}/{name}"
        await self._client.set_secret(name, json.dumps({key: getattr(self.security, key) for key in _WORKER_KEYS}))
        self._secret = name
        settings.secrets.append(api.SecretUse(name=name, variable=_dask_worker.KEYS_VARIABLE))

    async def _disconnect(self) -> None:
        runtime, self._runtime = self._runtime, None
        if runtime is None:
            return
        try:
            if self._secret:
                await self._client.remove_secret(self._secret, force=True)
        except ClusterError as error:
            _logger.warning("cannot remove the secret %s: %s", self._secret, error)
        finally:
            runtime._close_without_thread()


class _WorkerJob(ProcessInterface):
    """Keeps one worker running. The masters restart it after an eviction, and this object after
    other ends, so that no worker outlives the scheduler for long."""

    def __init__(self, scheduler: str, cluster: DaskCluster, **options: Any) -> None:
        super().__init__()
        self.name = options["name"]
        self._owner = cluster
        self._spec = copy.deepcopy(cluster._job)
        self._spec.stages[0].command.argv += [scheduler, json.dumps(options)]
        self._job: api.JobHandle | None = None
        self._keeper: asyncio.Task[None] | None = None

    async def start(self) -> None:
        with contextlib.suppress(NoLeader, Overloaded, TimedOut):  # `_keep` tries again.
            self._job = await self._owner._client.submit(self._spec)
        self._keeper = asyncio.create_task(self._keep())
        await super().start()

    async def _keep(self) -> None:
        client = self._owner._client
        pause = _PAUSE_MIN
        while True:
            began = asyncio.get_running_loop().time()
            try:
                with contextlib.suppress(NotFound):
                    if self._job and (job := await client.wait_job(self._job)).state == "failed":
                        _logger.warning("Dask's %s is replaced: %s; see `cluster logs %s`", self.name, job.message, job.id)
                self._job = None
                if asyncio.get_running_loop().time() - began > _PAUSE_MAX:
                    pause = _PAUSE_MIN
                await asyncio.sleep(pause)
                async with self.lock:  # `close` must learn the id.
                    self._job = await client.submit(self._spec)
            except ClusterError as error:
                _logger.warning("cannot follow or replace Dask's %s: %s", self.name, error)
                await asyncio.sleep(pause)
            pause = min(2 * pause, _PAUSE_MAX)

    async def close(self) -> None:
        async with self.lock:
            keeper, self._keeper = self._keeper, None
            if keeper is not None:
                keeper.cancel()
                await self._stop()
            await super().close()

    async def _stop(self) -> None:
        if self._job is None:
            return
        if self._owner.status == Status.running:
            await self._owner.scheduler.retire_workers(names=[self.name], close_workers=True)
        try:
            with contextlib.suppress(NotFound):
                await self._owner._client.stop_job(self._job.id)
        except ClusterError as error:
            _logger.warning("cannot stop the job %s, which will end with the scheduler: %s", self._job.id, error)
