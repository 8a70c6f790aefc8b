"""The workers of a `Cluster`: runs them as a job, and connects each of them to the library.

It follows the job's output, where each worker says that it is ready.
"""
from __future__ import annotations

import asyncio
import contextlib
import copy
import functools
import secrets
import signal
import socket
import sys
import threading
from concurrent.futures import Future
from dataclasses import dataclass
from typing import Any, Callable, Coroutine, Mapping, Sequence

from pylibcluster._client import Client
from pylibcluster._discovery import Target
from pylibcluster._errors import ClusterError
from pylibcluster._functions import frames
from pylibcluster._functions.engine import Engine
from pylibcluster._functions.future import WorkerFailed
from pylibcluster._functions.relay import CHOOSE, CONNECT, LEFT, READY, WAIT, Relay, boot_text
from pylibcluster._functions.sending import Modules
from pylibcluster._functions.worker import DISCONNECTED
from pylibcluster._functions.workers import Workers, how_ended
from pylibcluster._library import lib
from pylibcluster._resources import Resources
from pylibcluster._submitter import choose_project
from pylibcluster.api import AgentInfo, JobHandle, JobSpec

FAILURES_MAX = 3  # Workers that may fail to start in a row, while there are no others.
END_MAX = 10.0  # How long, in seconds, workers may take to end.
FIRST_AGENT_MAX = 5.0


@dataclass(frozen=True)
class Plan:
    """Describes the workers."""
    target: Target
    token: str | None
    project: str
    make_job: Callable[[Sequence[AgentInfo], list[str]], tuple[JobSpec, Resources]]  # Takes the agents and the command.
    pythons: tuple[str, str]  # Interpreters. The second is for machines that lack the first.
    setup: Mapping[str, Any]
    modules: Modules
    shows_output: bool
    shows_progress: bool


class JobWorkers(Workers):
    """It works in an event loop on a thread of its own."""

    engine: Engine

    def __init__(self, plan: Plan) -> None:
        self._plan = plan
        self._mark = f"worker {secrets.token_hex(8)}: "  # Begins what workers say to this program.
        self._failed_starts = 0
        self._started: set[int] = set()
        self._cache_size = 0
        self._client: Client
        self._spec: JobSpec
        self._jobs: list[JobHandle] = []
        self._connected: Future[None] = Future()
        self._followers: set[asyncio.Task[Any]] = set()
        self._links: set[asyncio.Task[Any]] = set()
        self._causes: dict[int, asyncio.Future[str]] = {}
        self._loop = asyncio.new_event_loop()
        self._over = asyncio.Event()
        self._is_broken = False
        self._thread = threading.Thread(target=self._run, name="cluster-workers", daemon=True)
        self._thread.start()
        try:
            self._connected.result()
        except BaseException:  # Also Ctrl-C.
            self._soon(self._over.set)
            raise

    def finish(self) -> None:
        """Ends the workers."""
        self._soon(self._over.set)
        self._thread.join()

    def _soon(self, function: Callable[..., object], *arguments: Any) -> None:
        with contextlib.suppress(RuntimeError):  # The loop has ended.
            self._loop.call_soon_threadsafe(function, *arguments)

    def _end(self, process: int, answer: Callable[[str], None]) -> None:
        self._soon(lambda: self._causes.pop(process).add_done_callback(lambda cause: answer(cause.result())))

    def _on_question(self, process: int, subject: str, detail: Any = None) -> Any:
        if subject == "ready":
            self._failed_starts = 0
            self._started.add(process)
        if subject == "setup" and self._plan.setup["by_value"] and detail != sys.version_info[:2]:
            theirs, own = (".".join(map(str, one)) for one in (detail, sys.version_info[:2]))
            self._break(f"the workers have Python {theirs}, and this program runs with {own}, so they cannot run its "
                        f"functions. Name another interpreter, python=\"python{own}\", or an image that has it")
        return super()._on_question(process, subject, detail)

    def _break(self, why: str) -> None:
        """Ends all calls with an error."""
        self._is_broken = True
        self.engine.stop(lambda: WorkerFailed(why))
        self._soon(self._over.set)

    # The thread of the loop calls the others:

    def _run(self) -> None:
        try:
            self._loop.run_until_complete(self._main())
        except Exception as problem:
            if not self._connected.done():
                self._connected.set_exception(problem)
        finally:
            self._loop.close()

    async def _main(self) -> None:
        target = self._plan.target
        runtime = await target.open_runtime()
        try:
            client = await Client.connect(runtime, target.masters, socket=target.socket, token=self._plan.token)
            project = await choose_project(client, self._plan.project)
            self._client = client.with_project(project) if project else client
            agents, problem = await self._agents(), ""
            try:
                self._spec, need = self._plan.make_job(agents, self._python(WAIT))
                self._cache_size = int(need["mem"]) << 18  # A quarter.
            except ClusterError as refused:
                problem = str(refused)
            self.engine = Engine(functools.partial(lib.cluster_functions_open_alone, runtime._runtime),
                                 1 if problem else min(self._spec.stages[0].instances, 65536))
            try:
                super().__init__(self.engine, self._plan.setup, self._plan.modules)
                self._connected.set_result(None)
                await self._run_jobs(problem)
            finally:
                self.engine.stop()
                self.close()
                lib.cluster_functions_close(self.engine.detach())
        finally:
            runtime._close_without_thread()

    async def _agents(self) -> list[AgentInfo]:
        """Waits a little for the first agent of a new cluster, because its size decides that of the workers."""
        end = self._loop.time() + FIRST_AGENT_MAX
        while not (agents := await self._client.agent_api.list()) and self._loop.time() < end:
            await asyncio.sleep(0.1)
        return agents

    async def _run_jobs(self, problem: str) -> None:
        if problem:
            return self._break(problem)
        if not self._over.is_set():
            await self._begin(self._submit(self._spec), self._links)
        await self._over.wait()
        has_all = len(self.ready) == self._spec.stages[0].instances and not self._is_broken
        self._is_broken |= self.engine.was_stopped
        self.engine.stop()
        # A job ends with its last worker, but it would still start those that wait for room.
        if has_all and not self._is_broken:
            await self._wait(self._links)
            await self._wait(self._followers, 1)
        for job in self._jobs:
            with contextlib.suppress(ClusterError):  # Workers also end with their connections.
                await self._client.job_api.stop(job.id, timeout=END_MAX)
        await self._wait(self._followers)
        for task in (tasks := self._followers | self._links):
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)

    @staticmethod
    async def _wait(tasks: set[asyncio.Task[Any]], seconds: float = END_MAX) -> None:
        if tasks:
            await asyncio.wait(tasks, timeout=seconds)

    def _begin(self, work: Coroutine[Any, Any, None], tasks: set[asyncio.Task[Any]]) -> asyncio.Task[None]:
        async def guarded() -> None:
            try:
                await work
            except Exception as problem:  # Without this task, calls might wait for ever.
                if not self._over.is_set():
                    self._break(str(problem) if isinstance(problem, ClusterError) else f"{type(problem).__name__}: {problem}")

        task = asyncio.create_task(guarded())
        tasks.add(task)
        task.add_done_callback(tasks.discard)
        return task

    def _python(self, code: str) -> list[str]:
        first, second = self._plan.pythons
        return ["/bin/sh", "-c", CHOOSE, first, self._mark, second, "-c", code]

    async def _submit(self, spec: JobSpec) -> None:
        job = await self._client.job_api.submit(spec)
        self._jobs.append(job)
        self._begin(self._follow(job), self._followers)

    async def _follow(self, job: JobHandle) -> None:
        """Reads the output of the workers until their job has ended."""
        rests: dict[tuple[str, bool], bytes] = {}
        async for event in self._client.task_api.logs(job.id, follow=True, all_attempts=True):
            stream = event.task, event.standard_error
            *lines, rest = (rests.pop(stream, b"") + event.data).split(b"\n")
            if rest and event.kind == "closed":
                lines.append(rest)
            elif rest:
                rests[stream] = rest
            prefix = f"[{event.index}] " if self._spec.stages[0].instances > 1 else ""
            for line in lines:
                self._on_line(prefix + line.decode(errors="replace"), event.standard_error)
            if event.message and not self._over.is_set():
                self._print(f"cluster: {event.message}", True)
        info = await self._client.job_api.wait(job)
        self._jobs.remove(job)
        if info.state != "succeeded" or not (self._jobs or self._links):
            raise ClusterError(f"job {job.id} {info.state}: {info.message}".removesuffix(": "))

    def _on_line(self, line: str, is_error: bool) -> None:
        _, mark, told = line.partition(self._mark)
        if not mark:
            if self._plan.shows_output:
                self._print(line, is_error)
        elif self._over.is_set():
            pass
        elif told.startswith(READY):
            self._begin(self._serve(told.removeprefix(READY)), self._links)
        elif told != LEFT:
            self._on_failure(told)
        elif self._spec.kind == "batch":  # It has lost its connection, and its job does not replace it.
            one = copy.deepcopy(self._spec)
            one.stages[0].instances = 1
            self._begin(self._submit(one), self._links)

    def _print(self, line: str, is_error: bool) -> None:
        with contextlib.suppress(OSError, ValueError):  # Nobody reads it any more.
            if self._plan.shows_progress and sys.stderr.isatty():
                print("\r\x1b[K", end="", file=sys.stderr, flush=True)
            print(line, file=sys.stderr if is_error else sys.stdout, flush=True)

    def _on_failure(self, why: str) -> None:
        """A worker failed to start. Another one takes its place."""
        self._failed_starts += 1
        if not self.ready and self._failed_starts >= FAILURES_MAX:
            self._break(why)

    async def _serve(self, task: str) -> None:
        try:
            session = await self._client.exec_api.start(task, self._python(CONNECT))
        except ClusterError as problem:
            return self._on_failure(str(problem))
        own, theirs = socket.socketpair()
        relay = Relay(self._client, session, own)
        process = next(self._numbers)
        cause = self._causes[process] = self._loop.create_future()
        self._add(process, theirs, self._cache_size)
        end = frames.HEAD.pack(frames.END, 0, 0)
        how = ""
        try:
            await relay.run(boot_text(), lambda: end if self._over.is_set() and not self._is_broken else b"", END_MAX)
            how = "" if self._over.is_set() else await self._why_ended(task, relay.said.strip())
        finally:
            cause.set_result(how and f"{task} {how}")
        if process not in self._started and not self._over.is_set():
            self._on_failure(self.failures.pop(process, "") or f"a worker has not started: {how or relay.said.strip()}")
        self._started.discard(process)

    async def _why_ended(self, task: str, said: str) -> str:
        """Returns "" if only its connection has ended."""
        if said.removeprefix("-").isdigit():
            return "" if int(said) in (DISCONNECTED, -signal.SIGIO) else how_ended(int(said))
        try:
            info = await self._client.task_api.wait((await self._client.task_api.get(task)).info, timeout=END_MAX / 2)
        except ClusterError:
            return ""
        if info.state == "finished":
            return ""
        if info.message or info.exit is None:
            return f"has ended: {info.message or info.reason or info.state}"
        return how_ended(-info.exit.signal or info.exit.code)
