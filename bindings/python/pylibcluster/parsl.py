"""Runs the blocks of Parsl as jobs. It needs the package `parsl`.

    executor = HighThroughputExecutor(provider=ClusterProvider(cpus=4, mem="8GiB", max_blocks=20))
    with parsl.load(Config(executors=[executor])):
        print(app(3).result())
"""
from __future__ import annotations

import asyncio
import atexit
import base64
import copy
import logging
import math
import os
import re
import shlex
import sys
import threading
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from parsl.jobs.states import JobState, JobStatus
from parsl.providers.base import ExecutionProvider

from pylibcluster import api
from pylibcluster._cluster import job_with_settings
from pylibcluster._discovery import find_cluster, find_token
from pylibcluster._errors import InvalidArgument
from pylibcluster._library import listed
from pylibcluster._loop_thread import LoopThread
from pylibcluster._submitter import ABANDON_AFTER, Submitter, has_ended, has_timed_out

__all__ = ["ClusterProvider"]

_OWN_DIRECTORY = '"$CLUSTER_SANDBOX"/parsl'
# These options of Parsl's worker pool name paths of the driver's machine, without quotes.
_PATH_OPTION = re.compile(r"--(cert_dir|logdir|logconf)[ =](/.*?)(?= +-| *$)")
_END_STATES = {"succeeded": JobState.COMPLETED, "stopped": JobState.CANCELLED}


class ClusterProvider(ExecutionProvider):
    """Gives Parsl's `HighThroughputExecutor` one job for each block. It needs no shared file system."""

    label = "libcluster"
    status_polling_interval = 1  # `status` sends no request.

    def __init__(self, masters: str | Sequence[str] = (), *, cpus: float = 1, mem: float | str = 1024, image: str = "",
                 settings: Mapping[str, Any] | None = None, worker_init: str = "", init_blocks: int = 1,
                 min_blocks: int = 0, max_blocks: int = 1, parallelism: float = 1, name: str = "parsl",
                 project: str = "", certificates: str = "", token: str | None = None, insecure: bool = False) -> None:
        """`masters`, `certificates`, `token`, `insecure`: As for `Cluster`. A task needs only its identity.
        `cpus`, `mem`: The resources of each block, from which Parsl derives its number of workers.
        `image`: It needs Bash and Parsl. Default: the agents' machines, with this program's PATH.
        `settings`: Further keys of the blocks' job file, such as {"class": "best-effort"}.
        `worker_init`: Bash commands that run before the workers.
        `init_blocks`, `min_blocks`, `max_blocks`, `parallelism`: As for Parsl's own providers.
        `project`: Default: CLUSTER_PROJECT, or else the user's only one.
        """
        file = {"name": name, "command": ["block"], "cpus": cpus, "mem": mem, "abandon_after": ABANDON_AFTER,
                **({"image": image, "image_entrypoint": False} if image else {})}
        self._job = job_with_settings(file, settings or {})
        stage = self._job.stages[0]
        if stage.instances != 1:
            raise InvalidArgument("settings: each block is a batch of one task; use init_blocks and max_blocks")
        self.init_blocks, self.min_blocks, self.max_blocks = init_blocks, min_blocks, max_blocks
        self.parallelism, self.worker_init = parallelism, worker_init
        self.nodes_per_block = 1
        self.cores_per_node = max(1, math.ceil(float(stage.resources.get("cpus", 1))))
        self.mem_per_node = float(stage.resources.get("mem", 0)) / 1024
        variables = {"PARSL_CORES": str(self.cores_per_node), "PARSL_MEMORY_GB": str(self.mem_per_node)}
        if not stage.settings.image:
            variables["PATH"] = os.pathsep.join([os.path.dirname(sys.executable), *os.get_exec_path()])
        stage.command.environment = variables | stage.command.environment
        self._submitter = Submitter(find_cluster(listed(masters) or "", certificates, insecure), find_token(token),
                                    project or self._job.project, logging.getLogger(__name__))
        self._submitting = threading.Lock()
        self._run: LoopThread | None = None
        self._statuses: dict[str, JobStatus] = {}
        self._followers: dict[str, asyncio.Task[None]] = {}
        self._secrets: dict[tuple[str, bytes], api.SecretUse] = {}

    def submit(self, command: str, tasks_per_node: int, job_name: str = "parsl.auto") -> str:
        if tasks_per_node != 1:
            raise InvalidArgument(f"a block runs its command once, not {tasks_per_node} times")
        with self._submitting:
            if self._run is None:
                self._run = LoopThread()
                atexit.register(self.close)
            return self._run(self._submit, command)

    def status(self, job_ids: Sequence[str]) -> list[JobStatus]:
        # Parsl changes the objects that it gets.
        return [copy.copy(self._statuses.get(job, JobStatus(JobState.UNKNOWN))) for job in job_ids]

    def cancel(self, job_ids: Sequence[str]) -> list[bool]:
        return self._run(self._cancel, job_ids) if self._run else [False] * len(job_ids)

    def close(self) -> None:
        """Stops the remaining blocks and removes their secrets. It is also called when the program exits."""
        run, self._run = self._run, None
        if run is not None and run._is_usable():
            atexit.unregister(self.close)
            with run:
                run(self._cancel, list(self._followers))
                run(self._submitter.close)
            self._secrets.clear()

    async def _submit(self, command: str) -> str:
        if not self._submitter.is_open:
            await self._submitter.open()
        spec = copy.deepcopy(self._job)
        stage = spec.stages[0]
        stage.command.argv = ["bash", "-c", await self._script(command, stage.settings)]
        job = await self._submitter.submit(spec)
        self._statuses[job] = JobStatus(JobState.PENDING)
        self._followers[job] = asyncio.create_task(self._follow(job))
        return job

    async def _script(self, command: str, settings: api.TaskSettings) -> str:
        """Moves the paths of the command into the sandbox, and adds their files to the secrets of `settings`."""
        paths = {option: Path(path) for option, path in _PATH_OPTION.findall(command)}
        files = {"logconf": paths["logconf"]} if "logconf" in paths else {}
        if "cert_dir" in paths:
            files |= {f"cert_dir/{file.name}": file for file in sorted(paths["cert_dir"].glob("*.key_secret"))}
        lines = [f"mkdir -p -m 700 {_OWN_DIRECTORY}/cert_dir"]
        for number, (name, file) in enumerate(files.items()):
            key = variable, content = f"CLUSTER_PARSL_FILE_{number}", file.read_bytes()
            if key not in self._secrets:
                self._secrets[key] = await self._submitter.store_secret("parsl", settings.role, variable,
                                                                        base64.b64encode(content).decode())
            settings.secrets.append(self._secrets[key])
            lines.append(f'printf %s "${variable}" | base64 -d > {_OWN_DIRECTORY}/{shlex.quote(name)}; unset {variable}')
        if not (settings.image or settings.directory or settings.uploads):
            here = shlex.quote(os.getcwd())
            lines.append(f"if [ -d {here} ]; then cd {here}; fi")
        return "\n".join([*lines, self.worker_init, _PATH_OPTION.sub(rf"--\1={_OWN_DIRECTORY}/\1", command)])

    async def _follow(self, job: str) -> None:
        def on_change(info: api.JobInfo) -> None:
            if not has_ended(info):
                self._statuses[job] = JobStatus(JobState.RUNNING if info.counts.launched else JobState.PENDING)

        end = await self._submitter.follow(job, on_change)
        state = JobState.TIMEOUT if has_timed_out(end) else _END_STATES.get(end.state, JobState.FAILED)
        self._statuses[job] = JobStatus(state, await self._submitter.describe_end(end), end.exit_code)
        del self._followers[job]

    async def _cancel(self, jobs: Sequence[str]) -> list[bool]:
        return list(await asyncio.gather(*map(self._submitter.stop, jobs)))
