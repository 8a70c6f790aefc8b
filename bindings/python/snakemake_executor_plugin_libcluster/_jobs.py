"""Turns Snakemake's jobs into batches, and follows them on a thread of its own."""
from __future__ import annotations

import asyncio
import logging
import math
import tomllib
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from snakemake_interface_common.exceptions import WorkflowError

from pylibcluster import ClusterError, api
from pylibcluster._cluster import job_with_settings
from pylibcluster._discovery import find_cluster, find_token
from pylibcluster._loop_thread import LoopThread
from pylibcluster._submitter import Submitter

MEM_DEFAULT = 1024  # MiB
END_MAX = 15  # Seconds
RULE_KEYS = {"command": "shell", "shell": "shell", "cpus": "threads", "mem": "mem_mb"}


def _amount(job: Any, resource: str) -> float:
    value = job.resources.get(resource) or 0
    if not isinstance(value, (int, float)) or value < 0:
        raise WorkflowError(f"the resource {resource} of {job.name} is {value!r}; write a positive number")
    return value


class Jobs:
    def __init__(self, file: str | None, variables: Mapping[str, str], logger: logging.Logger) -> None:
        """`variables` often have credentials, so jobs get them as secrets."""
        try:
            self._settings = tomllib.loads(Path(file).read_text()) if file else {}
            for key in RULE_KEYS.keys() & self._settings.keys():
                raise ValueError(f"remove {key}, and set {RULE_KEYS[key]} in the rules")
            sample = job_with_settings({"command": ["job"]}, self._settings)
            if sample.kind != "batch" or sample.stages[0].instances != 1 or sample.settings.abandon_after:
                raise ValueError("each job is a batch of one task, without abandon_after")
        except (OSError, ValueError) as error:
            raise WorkflowError(f"--libcluster-settings {file}: {error}") from None
        self.has_image = bool(sample.stages[0].settings.image)
        self._empty_variables = {name: "" for name, value in variables.items() if not value}
        self._is_open = True
        self._submission: asyncio.Task[str] | None = None
        self._outcomes: dict[str, asyncio.Task[str]] = {}
        self._run = LoopThread()
        try:
            self._submitter = Submitter(find_cluster("", "", False), find_token(None), sample.project, logger)
            self._run(self._submitter.open)
            self._secrets = [self._run(self._submitter.store_secret, "snakemake", sample.stages[0].settings.role, name, value)
                             for name, value in variables.items() if value]
        except ClusterError as error:
            raise WorkflowError(f"cannot use the cluster: {error}") from None

    def submit(self, job: Any, command: list[str], directory: str, variables: dict[str, str]) -> str:
        """Returns the id of the batch."""
        file = {"command": ["job"], "cpus": job.threads or 1,
                "mem": math.ceil(_amount(job, "mem_mib") or _amount(job, "mem_mb") / 1.048576) or MEM_DEFAULT,
                **({"image_entrypoint": False} if self.has_image else {})}
        try:
            spec = job_with_settings(file, self._settings)
            spec.name = self._settings.get("name") or f"snakemake-{job.name}"[:60]
            stage = spec.stages[0]
            stage.command.argv = command
            stage.command.environment = variables | self._empty_variables | stage.command.environment
            stage.settings.directory = stage.settings.directory or directory
            stage.settings.time_max = 60 * _amount(job, "runtime") or stage.settings.time_max
            stage.settings.secrets += self._secrets
            if gpus := _amount(job, "gpu"):
                stage.resources = {**stage.resources, "gpus": gpus}
            return self._run(self._submit, spec)
        except ClusterError as error:
            raise WorkflowError(f"cannot submit a job of {job.name}: {error}") from None

    def take_outcome(self, job: str) -> str | None:
        """Returns None until the batch has ended, then "" for a success or else the reason."""
        return self._outcomes.pop(job).result() if self._outcomes[job].done() and self._is_open else None

    def close(self) -> None:
        """Stops the batches that have not ended."""
        if self._is_open:
            self._is_open = False
            with self._run:
                self._run(self._close)

    async def _submit(self, spec: api.JobSpec) -> str:
        async def submit() -> str:
            job = await self._submitter.submit(spec)
            self._outcomes[job] = asyncio.create_task(self._follow(job))
            return job

        self._submission = asyncio.create_task(submit())
        return await asyncio.shield(self._submission)  # After Ctrl-C, `close` must still learn the id.

    async def _follow(self, job: str) -> str:
        end = await self._submitter.follow(job)
        return "" if end.state == "succeeded" else await self._submitter.describe_end(end)

    async def _close(self) -> None:
        if self._submission:
            await asyncio.wait([self._submission], timeout=END_MAX)
        if active := {job: outcome for job, outcome in self._outcomes.copy().items() if not outcome.done()}:
            await asyncio.gather(*map(self._submitter.stop, active))
            await asyncio.wait(active.values(), timeout=END_MAX)  # Until then they may write their outputs.
        await self._submitter.close()
