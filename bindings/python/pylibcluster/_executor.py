"""An executor: a program that runs several tasks of one scheduler."""
from __future__ import annotations

import asyncio
import json
from collections import deque
from dataclasses import dataclass
from typing import Any, AsyncIterator

from pylibcluster._errors import Closed, InvalidArgument
from pylibcluster._library import Arguments, c_message, check, ffi, lib, text
from pylibcluster._options import show_fields
from pylibcluster._runtime import Event, Opening, Part, Runtime
from pylibcluster._scheduler import Message, Task, data_of, message_of, task_states


@dataclass(frozen=True, slots=True)
class Launch:
    """Begin this task, and report "running", and later its end, with `update`."""
    task: Task


@dataclass(frozen=True, slots=True)
class Kill:
    """End this task, by force after `grace` seconds, and report its end."""
    task: str
    grace: float


@dataclass(frozen=True, slots=True)
class Shutdown:
    """The executor is to end. A `Kill` follows for each of its tasks."""
    grace: float


ExecutorEvent = Launch | Kill | Shutdown | Message


def _task_of(row: Any) -> Task:
    return Task(id=text(row.id), name=text(row.name), shell=text(row.shell) or None,
                arguments=[text(row.arguments[i]) for i in range(row.argument_count)],
                resources=text(row.resources), kill_grace=row.kill_grace_ms / 1000,
                environment={text(row.environment[i].name): text(row.environment[i].value)
                             for i in range(row.environment_count)},
                labels={text(row.labels[i].name): text(row.labels[i].value)
                        for i in range(row.label_count)},
                settings=json.loads(text(row.settings) or "{}"), data=data_of(row))


class TaskExecutor(Part):
    """Runs several tasks of one scheduler in this program. The scheduler launches the program as a
    task with the setting `is_executor`, and then tasks with the setting `executor`, which is the id
    of that task. The events end when the program is to exit:

        async with cluster.TaskExecutor.open(runtime) as executor:
            async for event in executor:
                match event:
                    case cluster.Launch(task):
                        executor.update(task.id, "running")
                        ...
                    case cluster.Kill(task):
                        executor.update(task, "killed")
    """

    def __init__(self, runtime: Runtime) -> None:
        self._runtime = runtime
        self._executor: Any = None
        self._tag = 0
        self._events: deque[ExecutorEvent] = deque()
        self._news = asyncio.Event()
        self._end: asyncio.Future[int] | None = None

    @classmethod
    def open(cls, runtime: Runtime) -> Opening[TaskExecutor]:
        """Connects this program to its agent. Raises `InvalidArgument` if it was not launched as an
        executor."""
        return Opening(cls._open(runtime))

    @classmethod
    async def _open(cls, runtime: Runtime) -> TaskExecutor:
        executor = cls(runtime)
        executor._tag = runtime._stream(executor._on_event)

        async def open_it() -> None:
            out = ffi.new("cluster_executor**")
            await runtime._checked_in_thread(lib.cluster_executor_open, runtime._runtime,
                                             executor._tag, out)
            executor._executor = out[0]

        await runtime._open(executor, open_it)
        executor._end = runtime._ask(lib.cluster_executor_wait, executor._executor)
        executor._end.add_done_callback(lambda _: executor._news.set())
        return executor

    def _on_event(self, event: Event) -> None:
        if event.kind == lib.CLUSTER_EVENT_TASK_LAUNCH:
            self._events.extend(Launch(_task_of(row)) for row in event.rows("cluster_task"))
        elif event.kind == lib.CLUSTER_EVENT_TASK_KILL:
            self._events.append(Kill(event.text(), event.a / 1000))
        elif event.kind == lib.CLUSTER_EVENT_MESSAGE:
            self._events.extend(map(message_of, event.rows("cluster_message")))
        elif event.kind == lib.CLUSTER_EVENT_SHUTDOWN:
            self._events.append(Shutdown(event.a / 1000))
        self._news.set()

    def _handle(self) -> Any:
        if self._executor is None:
            raise Closed("it was closed", code=7, name="closed")
        return self._executor

    def __aiter__(self) -> AsyncIterator[ExecutorEvent]:
        return self

    async def __anext__(self) -> ExecutorEvent:
        """Raises if there is no agent any more."""
        while not self._events:
            if self._executor is None or self._end is None:
                raise StopAsyncIteration
            if self._end.done():
                self._end.result()
                raise StopAsyncIteration
            self._news.clear()
            await self._news.wait()
        return self._events.popleft()

    def update(self, task: str, state: str, *, reason: str = "", message: str = "",
               healthy: bool | None = None, data: bytes = b"") -> None:
        """Reports a task's new state, one of those of `TaskUpdate`, to the scheduler."""
        if state not in task_states:
            raise InvalidArgument(f'"{state}" is no state of a task; the states are '
                                  f'{", ".join(task_states)}', code=1)
        arguments = Arguments()
        status = arguments.struct("cluster_task_status")
        status.task, status.state = arguments.chars(task), task_states.index(state)
        status.health = 0 if healthy is None else 1 + int(healthy)
        status.reason = arguments.chars(reason)
        status.message = arguments.chars(message and c_message(message).decode())
        arguments.fill(status.data, data)
        check(lib.cluster_executor_update(self._handle(), status))

    def send(self, message: bytes) -> None:
        """Sends bytes to the scheduler, which gets them at most once."""
        check(lib.cluster_executor_send(self._handle(), Arguments().slice(message)))

    async def flush(self) -> None:
        """Waits until the agent has stored all earlier updates."""
        await self._runtime._ask(lib.cluster_executor_flush, self._handle())

    def _abandon(self) -> None:
        executor, self._executor = self._executor, None
        if executor is not None:
            lib.cluster_executor_close(executor)

    async def _close_handle(self) -> None:
        executor, self._executor = self._executor, None
        if executor is not None:
            await self._runtime._in_thread(lib.cluster_executor_close, executor)
        if self._end is not None and not self._end.done():
            self._end.cancel()
        self._runtime._forget(self._tag)
        self._news.set()


show_fields(globals())
