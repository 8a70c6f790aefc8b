"""Submits and follows the jobs of a framework's driver: Dask, Parsl or Snakemake."""
from __future__ import annotations

import asyncio
import contextlib
import dataclasses
import logging
import math
import os
import re
import secrets
import time
from collections.abc import AsyncIterator, Callable

from pylibcluster import api
from pylibcluster._client import Client
from pylibcluster._discovery import Target
from pylibcluster._errors import ClusterError, NoLeader, NotFound, Overloaded, TimedOut
from pylibcluster._runtime import Runtime

ABANDON_AFTER = "2m"
# The other times are in seconds.
OUTAGE_MAX = 300
POLL_INTERVAL = 3
REPEAT_INTERVAL = 300  # For equal warnings.
WATCHES_MAX = 64  # Each takes a place in the leader's queue of requests, so further jobs are polled.
LAST_LINES, LAST_BYTES = 20, 8192
TRANSIENT_ERRORS = (NoLeader, Overloaded, TimedOut)


def has_ended(job: api.JobInfo) -> bool:
    return job.state not in ("active", "stopping")


def has_timed_out(job: api.JobInfo) -> bool:
    return job.cause is not None and job.cause.reason == "time_limit"


async def choose_project(client: Client, given: str) -> str:
    """Chooses as the command line does. The result is empty if nothing names a project."""
    return given or os.environ.get("CLUSTER_PROJECT", "") or (await client.access_api.who_am_i()).project


class Submitter:
    """All methods belong to one event loop."""

    client: Client

    def __init__(self, target: Target, token: str | None, project: str, logger: logging.Logger) -> None:
        self._target, self._token, self._logger = target, token, logger
        self._project = project
        self._runtime: Runtime | None = None
        self._secrets: list[str] = []
        self._watches = 0
        self._asked_at = -math.inf
        self._warned_at: dict[str, float] = {}

    @property
    def is_open(self) -> bool:
        return self._runtime is not None

    async def open(self) -> None:
        self._runtime = await self._target.open_runtime()
        try:
            client = await Client.connect(self._runtime, self._target.masters, socket=self._target.socket, token=self._token)
            self._project = await choose_project(client, self._project)
        except BaseException:
            await self.close()
            raise
        self.client = client.with_project(self._project) if self._project else client

    async def close(self) -> None:
        runtime, self._runtime = self._runtime, None
        if runtime is None:
            return
        try:
            while self._secrets:
                with contextlib.suppress(NotFound):
                    await self.client.secret_api.remove(self._secrets[-1], force=True)
                self._secrets.pop()
        except ClusterError as error:
            self._logger.warning("cannot remove the secret %s: %s", ", ".join(self._secrets), error)
        finally:
            runtime._close_without_thread()

    async def store_secret(self, prefix: str, role: str, variable: str, value: str) -> api.SecretUse:
        """Stores a value for the tasks of a role, until `close`."""
        name = f"{prefix}-{secrets.token_hex(8)}"
        if self._project in ("", "default"):  # There, a secret's name says which role may use it.
            if not role and self._target.is_task:
                role = (await self.client.job_api.get(os.environ["CLUSTER_JOB"])).role
            name = name if role in ("", "*") else f"{role}/{name}"
        await self.client.secret_api.set(name, value)
        self._secrets.append(name)
        return api.SecretUse(name=name, variable=variable)

    async def submit(self, spec: api.JobSpec, outage_max: float = OUTAGE_MAX) -> str:
        """Starts exactly one job, also across an outage of the masters, and returns its id."""
        stem = re.sub(r"[^A-Za-z0-9_]+", "-", spec.name)[:40].strip("-_") or "job"
        spec = dataclasses.replace(spec, id=f"{stem}-{secrets.token_hex(6)}")
        end = time.monotonic() + outage_max
        while True:
            try:
                return (await self.client.job_api.submit(spec)).id
            except TRANSIENT_ERRORS as error:
                if time.monotonic() > end:
                    raise
                self._warn(error.name, f"cannot submit the job {spec.id} yet: {error}")
                await asyncio.sleep(POLL_INTERVAL)

    async def stop(self, job: str) -> bool:
        try:
            with contextlib.suppress(NotFound):
                await self.client.job_api.stop(job)
        except ClusterError as error:
            self._logger.warning("cannot stop the job %s: %s", job, error)
            return False
        return True

    async def follow(self, job: str, on_change: Callable[[api.JobInfo], object] | None = None) -> api.JobInfo:
        """Returns the job when it has ended, and logs why it waits. Only with `on_change` does this count as a
        client for `abandon_after`."""
        info = api.JobInfo(id=job)

        async def explain() -> None:
            while True:
                await asyncio.sleep(POLL_INTERVAL)
                if info.counts.waiting and time.monotonic() >= self._asked_at + POLL_INTERVAL:
                    await self._explain(job)
                    await asyncio.sleep(10 * POLL_INTERVAL)  # Other jobs get their turn.

        explaining = asyncio.create_task(explain())
        try:
            while not has_ended(info):
                try:
                    async for info in self._states(job, may_poll=on_change is None):
                        if on_change:
                            on_change(info)
                except NotFound:
                    return api.JobInfo(id=job, state=api.JobState.FAILED, message="the masters no longer know it")
                except ClusterError as error:
                    self._warn(error.name, f"cannot follow the job {job} at present: {error}")
                if not has_ended(info):
                    await asyncio.sleep(POLL_INTERVAL)
            return info
        finally:
            explaining.cancel()

    async def describe_end(self, job: api.JobInfo) -> str:
        """Says how a job has ended, with the last lines of the task that failed."""
        text = f"job {job.id} {job.state}: {job.message}".removesuffix(": ")
        if job.cause is None or job.state != "failed":
            return text
        output = b""
        with contextlib.suppress(ClusterError):
            async for event in self.client.task_api.logs(job.cause.task, tail=LAST_LINES):
                output = (output + event.data)[-LAST_BYTES:]
        return f"{text}; see `cluster logs {job.id}`\n{output.decode(errors='replace')}".rstrip()

    async def _states(self, job: str, may_poll: bool) -> AsyncIterator[api.JobInfo]:
        if may_poll and self._watches >= WATCHES_MAX:
            yield await self.client.job_api.get(job)
            return
        self._watches += 1
        try:
            async with self.client.job_api.watch(job) as states:
                async for info in states:
                    yield info
        finally:
            self._watches -= 1

    async def _explain(self, job: str) -> None:
        self._asked_at = time.monotonic()
        with contextlib.suppress(ClusterError):
            for task in await self.client.task_api.list(job=job, open_only=True, allow_missing=True):
                if task.why:
                    self._warn(task.detail.name, f"job {job} waits: {task.why}")

    def _warn(self, kind: str, text: str) -> None:
        if time.monotonic() >= self._warned_at.get(kind, -math.inf) + REPEAT_INTERVAL:
            self._warned_at[kind] = time.monotonic()
            self._logger.warning(text)
