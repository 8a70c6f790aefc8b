"""The workers of a `Cluster`: runs them as a job, connects to each of them, and shares out calls.

The pool follows the job's output, where each worker says that it is ready.
"""
from __future__ import annotations

import asyncio
import atexit
import contextlib
import inspect
import math
import secrets
import sys
import threading
from collections import deque
from concurrent.futures import BrokenExecutor, Future
from dataclasses import dataclass
from typing import Any, Callable, Iterable, Mapping, Sequence

from pylibcluster import _worker
from pylibcluster._client import Client
from pylibcluster._discovery import Target
from pylibcluster._errors import Cancelled, ClusterError
from pylibcluster._link import CHOOSE, CONNECT, WAIT, Link, exception_of
from pylibcluster._sending import Modules, by_value, size_of
from pylibcluster._submitter import choose_project
from pylibcluster._worker import Pickled, unpickled
from pylibcluster.api import AgentInfo, JobHandle, JobSpec

#: A batch is to take so many seconds, if its calls take as long as earlier ones.
BATCH_SECONDS = 0.1
BATCH_BYTES = 1 << 20
FAILURES_MAX = 3  # Workers that may fail to start in a row, while there are no others.
END_MAX = 10.0  # How long, in seconds, workers may take to end.
FIRST_AGENT_MAX = 5.0
SHOW_EVERY = 0.2
READY = "ready in "


class WorkerFailed(ClusterError, BrokenExecutor):
    """Workers could not start, or died whenever they ran this function."""


@dataclass(frozen=True, slots=True)
class Progress:
    done: int  # Calls that have ended, also by an exception or by being cancelled.
    total: int
    workers: int  # Workers that are ready.

    def __str__(self) -> str:
        return f"{self.done}/{self.total} done, {self.workers} workers"


@dataclass(eq=False, slots=True)
class Function:
    """A function as workers get it."""
    name: str
    data: bytes
    number: int
    chunk: int  # How many calls a worker gets at once. 0: as many as fit into `BATCH_SECONDS`.
    seconds: float = 0  # A call takes so long. 0: not known.


class Call(Future[Any]):
    def __init__(self, function: Function, arguments: Pickled) -> None:
        super().__init__()
        self.function = function
        self.arguments = arguments
        self.losses = 0  # Workers that died while they ran this call alone.
        self.is_suspect = False  # A worker died with it, so it runs alone from now on.

    def put_back(self) -> None:
        """Makes the call one that has not begun, and may be cancelled."""
        condition: threading.Condition = getattr(self, "_condition")
        with condition:
            self._state = "PENDING"


@dataclass(frozen=True)
class Plan:
    """Describes the workers."""
    target: Target
    token: str | None
    project: str
    make_job: Callable[[Sequence[AgentInfo], list[str]], JobSpec]  # Takes the agents and the command.
    pythons: tuple[str, str]  # Interpreters. The second is for machines that lack the first.
    setup: Mapping[str, Any]
    modules: Modules
    attempts: int
    shows_output: bool
    shows_progress: bool


class Pool:
    """Calls may be added from any thread. All else happens in an event loop on a thread."""

    def __init__(self, plan: Plan) -> None:
        self._plan = plan
        self._mark = f"worker {secrets.token_hex(8)}: "  # Begins what workers say to this pool.
        self._lock = threading.Lock()  # Protects the next four members.
        self._total = 0
        self.is_closing = False
        self._broken = ""  # Why no function can run any more.
        self._is_woken = False
        self._waiting: deque[Call] = deque()  # Calls are added on the right, and returned on the left.
        self._running: set[Call] = set()
        self._done = 0
        self._workers = 0
        self._failures = 0  # Workers in a row that failed to start.
        self._client: Client
        self._connected: Future[None] = Future()
        self._links: set[asyncio.Task[None]] = set()
        self._loop = asyncio.new_event_loop()
        self._news = asyncio.Event()  # Something has changed for workers without calls.
        self._over = asyncio.Event()  # There is nothing left to do.
        self._thread = threading.Thread(target=self._run, name="cluster-functions", daemon=True)
        self._thread.start()
        atexit.register(self._at_exit)
        try:
            self._connected.result()
        except BaseException:  # Also Ctrl-C.
            self.stop()
            atexit.unregister(self._at_exit)
            raise

    # Any thread may call these:

    def add(self, call: Call) -> None:
        with self._lock:
            if self.is_closing:
                raise RuntimeError("cannot schedule new futures after shutdown")
            if self._broken:
                raise WorkerFailed(self._broken)
            self._total += 1
            self._waiting.append(call)
            self._wake()

    def progress(self) -> Progress:
        return Progress(self._done, self._total, self._workers)

    def close(self, cancels: bool) -> None:
        """Ends the workers when no calls are left. Cancels those that have not begun if told so."""
        with self._lock:
            self.is_closing = True
        if cancels:
            self._call(self._cancel)
        self._call(self._on_news)

    def stop(self) -> None:
        """Ends the workers and all calls."""
        self.close(True)
        self._call(self._break, "the workers were stopped", Cancelled)

    def wait(self) -> None:
        self._thread.join()
        atexit.unregister(self._at_exit)

    def _at_exit(self) -> None:
        """Waits for functions only if somebody has asked for their end: `shutdown(wait=False)`."""
        if not self.is_closing:
            self.stop()
        self._thread.join()

    def _wake(self) -> None:
        if not self._is_woken:
            self._is_woken = True
            self._call(self._on_news)

    def _call(self, function: Any, *arguments: Any) -> None:
        try:
            self._loop.call_soon_threadsafe(function, *arguments)
        except RuntimeError:
            pass  # The loop has ended.

    # The thread of the pool calls the others:

    def _run(self) -> None:
        try:
            self._loop.run_until_complete(self._main())
        except Exception as problem:
            if not self._connected.done():
                self._connected.set_exception(problem)
            self._break(str(problem) if isinstance(problem, ClusterError) else f"{type(problem).__name__}: {problem}")
        finally:
            self._loop.close()

    def _cancel(self) -> None:
        for call in self._waiting:
            call.cancel()

    def _on_news(self) -> None:
        self._is_woken = False
        has_calls = self._waiting_calls() or bool(self._running)
        if self.is_closing and not has_calls:
            self._over.set()
        self._news.set()

    def _waiting_calls(self) -> bool:
        """Returns whether calls wait, and removes those that were cancelled from the front."""
        while self._waiting and self._waiting[0].cancelled():
            self._waiting.popleft().set_running_or_notify_cancel()
            self._done += 1
        return bool(self._waiting)

    async def _main(self) -> None:
        target = self._plan.target
        runtime = await target.open_runtime()
        try:
            client = await Client.connect(runtime, target.masters, socket=target.socket, token=self._plan.token)
            project = await choose_project(client, self._plan.project)
            self._client = client.with_project(project) if project else client
            agents = await self._agents()
            self._connected.set_result(None)
            if not self._over.is_set():
                await self._run_job(self._plan.make_job(agents, self._python(WAIT)))
        finally:
            runtime._close_without_thread()

    async def _agents(self) -> list[AgentInfo]:
        """Waits a little for the first agent of a new cluster, because its size decides that of the workers."""
        end = self._loop.time() + FIRST_AGENT_MAX
        while not (agents := await self._client.agent_api.list()) and self._loop.time() < end:
            await asyncio.sleep(0.1)
        return agents

    async def _run_job(self, spec: JobSpec) -> None:
        count = spec.stages[0].instances
        job = await self._client.job_api.submit(spec)
        ended = asyncio.create_task(self._follow(job, count > 1))
        showing = asyncio.create_task(self._show())
        await self._over.wait()
        showing.cancel()
        # The job ends with its last worker, but it would still start those that wait for room.
        if self._workers == count and not self._broken:
            await asyncio.wait({ended}, timeout=END_MAX)
        with contextlib.suppress(ClusterError):  # Workers also end with their connections.
            await self._client.job_api.stop(job.id, timeout=END_MAX)
            await asyncio.wait({ended}, timeout=END_MAX)
        for task in (ended, *self._links):
            task.cancel()
        await asyncio.gather(ended, showing, *self._links, return_exceptions=True)

    def _python(self, code: str) -> list[str]:
        first, second = self._plan.pythons
        return ["/bin/sh", "-c", CHOOSE, first, self._mark, second, "-c", code]

    def _break(self, why: str, kind: type[ClusterError] = WorkerFailed) -> None:
        """Ends all calls with an error."""
        with self._lock:
            self._broken = self._broken or why
        for call in [*self._waiting, *self._running]:
            self._end(call, kind(why))
        self._waiting.clear()
        self._running.clear()
        self._over.set()
        self._news.set()

    def _end(self, call: Call, problem: BaseException | None, result: Any = None) -> None:
        self._done += 1
        call.arguments = b""
        if not call.running() and not call.set_running_or_notify_cancel():
            return
        if problem is not None:
            call.set_exception(problem)
        else:
            call.set_result(result)

    async def _follow(self, job: JobHandle, shows_index: bool) -> None:
        """Reads the output of the workers until their job has ended."""
        try:
            await self._read_output(job, shows_index)
            info = await self._client.job_api.wait(job)
            why = f"job {job.id} {info.state}: {info.message}".removesuffix(": ")
        except Exception as problem:  # Without this task, calls would wait for ever.
            why = str(problem)
        if not self._over.is_set():
            self._break(why)

    async def _read_output(self, job: JobHandle, shows_index: bool) -> None:
        rests: dict[tuple[str, bool], bytes] = {}
        async for event in self._client.task_api.logs(job.id, follow=True, all_attempts=True):
            stream = event.task, event.standard_error
            *lines, rest = (rests.pop(stream, b"") + event.data).split(b"\n")
            if rest and event.kind == "closed":
                lines.append(rest)
            elif rest:
                rests[stream] = rest
            prefix = f"[{event.index}] " if shows_index else ""
            for line in lines:
                self._on_line(prefix + line.decode(errors="replace"), event.standard_error)
            if event.message and not self._over.is_set():
                self._print(f"cluster: {event.message}", True)

    def _on_line(self, line: str, is_error: bool) -> None:
        _, mark, told = line.partition(self._mark)
        if mark:
            if told.startswith(READY):
                link = asyncio.create_task(self._serve(told.removeprefix(READY)))
                self._links.add(link)
                link.add_done_callback(self._on_link_end)
            else:
                self._on_failure(told)
        elif self._plan.shows_output:
            self._print(line, is_error)

    def _print(self, line: str, is_error: bool) -> None:
        self._clear()
        try:
            print(line, file=sys.stderr if is_error else sys.stdout, flush=True)
        except (OSError, ValueError):
            pass  # Nobody reads it any more.

    def _on_link_end(self, link: asyncio.Task[None]) -> None:
        self._links.discard(link)
        problem = None if link.cancelled() else link.exception()
        if problem is not None:
            self._break(f"{type(problem).__name__}: {problem}")

    def _on_failure(self, why: str) -> None:
        """A worker failed to start. The job starts another one in its place."""
        self._failures += 1
        if self._workers == 0 and self._failures >= FAILURES_MAX:
            self._break(why)

    async def _serve(self, task: str) -> None:
        """Gives calls to the worker in `task` until there are no more, or the worker is gone."""
        try:
            link = Link(self._client, await self._client.exec_api.start(task, self._python(CONNECT)))
        except ClusterError as problem:
            return self._on_failure(str(problem))
        said = ""
        calls: dict[int, Call] = {}
        is_ready = False
        try:
            text = inspect.getsource(_worker).encode()
            await link.send(self._plan.setup, before=len(text).to_bytes(4, "big") + text)
            self._check_version((await link.receive())[1])
            is_ready = True
            self._workers += 1
            self._failures = 0
            functions: deque[int] = deque(maxlen=_worker.FUNCTIONS_MAX)
            while batch := await self._next_batch():
                calls.update(enumerate(batch))
                function = batch[0].function
                is_new = function.number not in functions
                if is_new:
                    functions.append(function.number)
                await link.send("batch", function.number, function.data if is_new else None,
                                [call.arguments for call in batch], function.chunk == 0)
                while calls:
                    kind, *rest = await link.receive()
                    if kind == "module":
                        await link.send("module", self._plan.modules.source_of(rest[0]))
                    else:
                        self._on_results(function, calls, *rest)
            await link.send("end", None)
            await link.receive()
        except (EOFError, ClusterError) as problem:
            said = str(problem)
        finally:
            if is_ready:
                self._workers -= 1
            await link.close()
        if not is_ready:
            self._on_failure(said or "a worker ended while it started; `cluster logs` shows its output")
        elif calls:
            await self._on_loss(task, list(calls.values()))

    def _check_version(self, version: tuple[int, int]) -> None:
        if by_value() is not None and version != sys.version_info[:2]:
            theirs, own = (".".join(map(str, one)) for one in (version, sys.version_info[:2]))
            self._break(f"the workers have Python {theirs}, and this program runs with {own}, so they cannot run its "
                        f"functions. Name another interpreter, python=\"python{own}\", or an image that has it")

    async def _next_batch(self) -> list[Call]:
        """Waits for calls. An empty list means that the worker is to end."""
        while not self._over.is_set():
            if batch := self._take_batch():
                return batch
            self._news.clear()
            await self._news.wait()
        return []

    def _take_batch(self) -> list[Call]:
        batch: list[Call] = []
        limit = size = 0
        while self._waiting_calls():
            call = self._waiting[0]
            function = call.function
            if not batch:
                limit = self._batch_size(function)
            elif function is not batch[0].function or call.is_suspect or len(batch) >= limit or size > BATCH_BYTES:
                break
            self._waiting.popleft()
            if not call.set_running_or_notify_cancel():
                self._done += 1
                continue
            batch.append(call)
            size += size_of(call.arguments)
            if call.is_suspect:
                break
        self._running.update(batch)
        return batch

    def _batch_size(self, function: Function) -> int:
        if function.chunk or not function.seconds:
            return function.chunk or 1
        # Leaves something for the other workers, also if some calls take longer than the others.
        share = math.ceil(len(self._waiting) / max(2 * self._workers, 1))
        return max(1, min(share, int(BATCH_SECONDS / function.seconds)))

    def _on_results(self, function: Function, calls: dict[int, Call], results: Iterable[tuple[int, bool, Pickled]],
                    returned: Iterable[int], seconds: float) -> None:
        for index, is_good, data in results:
            call = calls.pop(index)
            if call not in self._running:  # The pool has given it up.
                continue
            result = problem = None
            try:
                result = unpickled(data)
                if not is_good:
                    problem = exception_of(*result)
            except Exception as raised:  # Loading a value may raise anything.
                raised.add_note(f"This happened when the result of {function.name} was loaded.")
                problem = raised
            self._running.remove(call)
            self._end(call, problem, result)
        self._put_back([calls.pop(index) for index in sorted(returned)])
        # Believes in longer times at once, and in shorter ones bit by bit.
        function.seconds = max(seconds, (function.seconds + seconds) / 2, 1e-7)
        self._on_news()

    def _put_back(self, calls: Sequence[Call]) -> None:
        for call in reversed(calls):
            if call in self._running:
                self._running.remove(call)
                call.put_back()
                self._waiting.appendleft(call)

    async def _on_loss(self, task: str, calls: Sequence[Call]) -> None:
        """The worker has died with these calls. They run again, one by one, so that the one that
        ends workers is found."""
        for call in calls:
            call.losses += len(calls) == 1
            call.is_suspect = True
        if calls[0].losses < self._plan.attempts:
            self._put_back(calls)
        else:
            why = await self._why_ended(task)
            call = calls[0]
            if call in self._running:
                self._running.remove(call)
                self._end(call, WorkerFailed(f"{call.function.name} was tried {call.losses} times, and its worker died "
                                             f"each time; the last one, {task}: {why}"))
        self._on_news()

    async def _why_ended(self, task: str) -> str:
        try:
            info = await self._client.task_api.wait((await self._client.task_api.get(task)).info, timeout=END_MAX / 2)
        except ClusterError:
            return "it does not answer"
        if info.message or info.exit is None:
            return info.message or info.reason or str(info.state)
        return f"ended by signal {info.exit.signal}" if info.exit.signal else f"exited with code {info.exit.code}"

    async def _show(self) -> None:
        """Shows the progress on a terminal."""
        if not self._plan.shows_progress or not sys.stderr.isatty():
            return
        try:
            while True:
                sys.stderr.write(f"\r{self.progress()}\x1b[K")
                sys.stderr.flush()
                await asyncio.sleep(SHOW_EVERY)
        finally:
            sys.stderr.write(f"\r{self.progress()}\x1b[K\n")

    def _clear(self) -> None:
        if self._plan.shows_progress and sys.stderr.isatty():
            sys.stderr.write("\r\x1b[K")
