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
import itertools
import json
import logging
import math
import os
import ssl
import sys
import time
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from distributed import Scheduler, Security, SpecCluster, Status
from distributed.deploy import ProcessInterface

from pylibcluster import _dask_worker, api
from pylibcluster._cluster import job_with_settings
from pylibcluster._discovery import find_cluster, find_token
from pylibcluster._errors import ClusterError, InvalidArgument
from pylibcluster._library import listed
from pylibcluster._submitter import TRANSIENT_ERRORS, Submitter

__all__ = ["DaskCluster"]

_logger = logging.getLogger(__name__)
_PAUSE_MIN, _PAUSE_MAX = 1.0, 60.0  # Seconds before a worker is replaced.
# Shares of a worker's time limit. Its successor is requested after the first, plus a part of the second. If that
# finds no room within the third, the worker gives up its own.
_RENEW_AFTER, _RENEW_SPREAD, _ROOM_WAIT = 0.5, 0.3, 0.1
_GOLDEN_RATIO = (1 + math.sqrt(5)) / 2  # The fractions of its multiples are spread evenly, however many there are.
_CHECK_INTERVAL = 0.25  # Seconds
_ABANDON_AFTER = "30s"  # It can be short, because a driver that was only suspended submits the job again.
_WORKER_KEYS = ("tls_ca_file", "tls_worker_cert", "tls_worker_key", "tls_client_cert", "tls_client_key")


class _Security(Security):
    """Dask closes connections without TLS's notice, and OpenSSL would answer that with an alert. If the alert cannot be
    sent, Python leaves the error for the thread's next connection (https://github.com/python/cpython/issues/148594).
    Dask's messages have lengths, so it notices a truncated one anyway."""

    def _get_tls_context(self, tls: Mapping[str, Any], purpose: ssl.Purpose) -> ssl.SSLContext | None:
        context: ssl.SSLContext | None = super()._get_tls_context(tls, purpose)
        if context is not None:
            context.options |= ssl.OP_IGNORE_UNEXPECTED_EOF
        return context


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
        file = {"name": name, "command": ["worker"], "cpus": cpus, "mem": mem, "abandon_after": _ABANDON_AFTER,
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
        self._submitter = Submitter(self._target, find_token(token), project or self._job.project, _logger)
        self._leaving: set[_WorkerJob] = set()  # They have successors, and no longer count for scaling.
        self._is_closing = False
        self._tls = tls
        self._workers_made = 0
        self._phases = (number * _GOLDEN_RATIO % 1 for number in itertools.count())
        security = _Security.temporary() if tls else Security()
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
            if not self._submitter.is_open and self.status == Status.created:
                await self._connect()
            await super()._start()
        except BaseException:
            await self._submitter.close()
            self.status: Status = Status.closed
            raise

    async def _close(self) -> None:
        self._is_closing = True
        try:
            await asyncio.gather(*(worker.close() for worker in self._leaving))
            await super()._close()
        finally:
            await self._submitter.close()

    async def _add_successor(self, worker: _WorkerJob) -> str:
        """Returns the successor's name, or "" if the worker is no longer wanted."""
        async with self._lock:
            if self._is_closing or self.worker_spec.pop(worker.name, None) is None:
                return ""
            [name] = spec = self.new_worker_spec()
            self.worker_spec.update(spec)
            self._leaving.add(self.workers.pop(worker.name))
        self.loop.add_callback(self._correct_state)
        return name

    async def _connect(self) -> None:
        await self._submitter.open()
        options = self.scheduler_spec["options"]
        if not options["host"] and "interface" not in options:
            options["host"] = await self._own_address()
        if self._tls:
            settings = self._job.stages[0].settings
            keys = json.dumps({key: getattr(self.security, key) for key in _WORKER_KEYS})
            settings.secrets.append(await self._submitter.store_secret("dask", settings.role, _dask_worker.KEYS_VARIABLE, keys))

    async def _own_address(self) -> str:
        if self._target.is_task:
            if address := os.environ.get("CLUSTER_ADDRESS"):
                return address
            masters = Path(os.environ["CLUSTER_IDENTITY"], "masters").read_text().strip()
        else:
            masters = self._target.masters or ",".join(
                endpoint for master in await self._submitter.client.master_api.list()
                for endpoint in (master.endpoint, *(peer.endpoint for peer in master.members)) if "/" not in endpoint)
        return _dask_worker.address_towards("//" + masters.split(",")[0]) if masters else "127.0.0.1"


class _WorkerJob(ProcessInterface):
    """Keeps one worker running. The masters restart it after an eviction, and this object after
    other ends, so that no worker outlives the scheduler for long. Before a time limit, it hands over to a successor."""

    def __init__(self, scheduler: str, cluster: DaskCluster, **options: Any) -> None:
        super().__init__()
        self.name = options["name"]
        self._owner = cluster
        self._spec = copy.deepcopy(cluster._job)
        self._spec.stages[0].command.argv += [scheduler, json.dumps(options)]
        self._submitter = cluster._submitter
        self._job = ""
        self._launches = 0
        self._launched_at = math.inf  # It is infinite while the job waits.
        self._duties: list[asyncio.Task[None]] = []

    async def start(self) -> None:
        # `_keep` tries again. Nobody would see the error of a successor.
        with contextlib.suppress(*((ClusterError,) if self._owner._leaving else TRANSIENT_ERRORS)):
            await self._submit()
        self._duties.append(asyncio.create_task(self._keep()))
        settings = self._spec.stages[0].settings
        if limits := [limit for limit in (settings.time_max, settings.stage_time_max) if limit]:
            self._duties.append(asyncio.create_task(self._hand_over(min(limits))))
        await super().start()

    async def close(self) -> None:
        async with self.lock:
            for duty in self._duties:
                if duty is not asyncio.current_task():
                    duty.cancel()
            job, self._job = self._job, ""
            if job:
                if not self._owner._is_closing:
                    await self._owner.scheduler.retire_workers(names=[self.name], close_workers=True)
                await self._submitter.stop(job)
            await super().close()
            self._owner._leaving.discard(self)

    async def _submit(self) -> None:
        self._job = await self._submitter.submit(self._spec, outage_max=0)

    async def _keep(self) -> None:
        pause = _PAUSE_MIN
        while True:
            began = time.monotonic()
            if self._job and (end := await self._submitter.follow(self._job, self._on_change)).state == "failed":
                _logger.warning("Dask's %s is replaced: %s", self.name, await self._submitter.describe_end(end))
            self._job, self._launches, self._launched_at = "", 0, math.inf
            if self in self._owner._leaving:
                return await self.close()
            if time.monotonic() - began > _PAUSE_MAX:
                pause = _PAUSE_MIN
            await asyncio.sleep(pause)
            try:
                async with self.lock:  # `close` must learn the id.
                    await self._submit()
            except ClusterError as error:
                _logger.warning("cannot replace Dask's %s: %s", self.name, error)
            pause = min(2 * pause, _PAUSE_MAX)

    def _on_change(self, job: api.JobInfo) -> None:
        if not job.counts.launched:
            self._launched_at = math.inf
        elif job.counts.launches != self._launches:
            self._launches, self._launched_at = job.counts.launches, time.monotonic()

    def _state(self) -> Any:
        """Returns the scheduler's record of this worker, or None while it is not connected."""
        scheduler = self._owner.scheduler
        return scheduler.workers.get(scheduler.aliases.get(self.name))

    async def _hand_over(self, limit: float) -> None:
        owner = self._owner
        age = limit * (_RENEW_AFTER + _RENEW_SPREAD * next(owner._phases))
        while (left := self._launched_at + age - time.monotonic()) > 0 or not self._state():
            await asyncio.sleep(max(_CHECK_INTERVAL, min(left, age)))
        if not (successor := await owner._add_successor(self)):
            return
        room_due = time.monotonic() + limit * _ROOM_WAIT
        while self._state() and not self._may_leave(successor, time.monotonic() >= room_due):
            await asyncio.sleep(_CHECK_INTERVAL)
        # It copies its results and starts no more functions. Those that run may use the rest of its time.
        await owner.scheduler.retire_workers(names=[self.name], close_workers=False, remove=False)
        retired_at = time.time()
        while (state := self._state()) and state.processing and (state.executing or state.last_seen <= retired_at):
            await asyncio.sleep(_CHECK_INTERVAL)
        await self.close()

    def _may_leave(self, name: str, is_room_due: bool) -> bool:
        if name not in self._owner.worker_spec:  # The cluster was scaled down.
            return True
        successor, running = self._owner.workers.get(name), self._owner.scheduler.running
        if successor is None or not successor._job:
            return False
        if successor._launched_at < math.inf:
            return successor._state() in running
        return is_room_due and any(other.name != self.name for other in running)
