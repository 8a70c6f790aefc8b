"""State machines that the event loop calls."""
from __future__ import annotations

import asyncio
import inspect
import io
from collections.abc import AsyncGenerator, Coroutine, Generator
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, Callable, Sequence

from pylibcluster._library import Arguments, bytes_at, described, lib
from pylibcluster._options import show_fields
from pylibcluster._runtime import Event
from pylibcluster._state_waits import in_own_thread

if TYPE_CHECKING:
    from pylibcluster._log import Log


@dataclass(frozen=True, slots=True)
class Entry:
    position: int
    data: bytes

    @property
    def time(self) -> float:
        """The leader's clock in seconds since 1970, the same at all members and never decreasing.
        It is 0 outside `ReplicatedState.apply`, and without the option `entry_times`."""
        return 0.0


@dataclass(frozen=True, slots=True)
class TimedEntry(Entry):
    """Carries the time, so that an `Entry` has two fields for programs that unpack or pickle it."""

    time_ms: int

    @property
    def time(self) -> float:
        return self.time_ms / 1000


def entries_of(event: Event) -> list[Entry]:
    return [Entry(row.position, bytes_at(row.data)) for row in event.rows("cluster_entry")]


def check_has_run(result: object) -> None:
    """Refuses the result of a function that has only prepared its work, which would count as done."""
    if result is None:
        return
    if inspect.iscoroutine(result):
        result.close()
    if isinstance(result, (Coroutine, Generator, AsyncGenerator, map)):
        raise TypeError(f"it returned a {type(result).__name__}, which nobody runs; do the work before returning")


class StateMachine:
    """Base class for the state that a program builds from the log. It becomes the same at every
    member. For results, large states and slow commands, use a `ReplicatedState`.

    The event loop calls `apply` with each entry once and in order. The new state may depend on
    nothing but the entries, and `apply` must not wait. An exception in `apply` or `restore` stops
    this replica, and the replica's calls then raise it.
    """

    def apply(self, entries: Sequence[Entry]) -> None:
        raise NotImplementedError

    def snapshot(self) -> bytes:
        """Returns the state, for restarts and for members that are far behind.

        It runs on a thread, while new entries wait in memory. If it raises there, as objects that
        are bound to a thread do, the event loop calls it again. A second exception discards this
        snapshot.
        """
        raise NotImplementedError

    def restore(self, snapshot: bytes) -> None:
        """Replaces the state by that of a snapshot."""
        raise NotImplementedError


class MachineDriver:
    """Passes a log's events to its `StateMachine`."""

    def __init__(self, log: Log, machine: StateMachine) -> None:
        self._log = log
        self._machine = machine
        self._loop = log._runtime._loop
        self._restored = io.BytesIO()  # The parts of a snapshot received so far.
        self._snapshot: asyncio.Task[None] | None = None
        self._held: list[tuple[Callable[[Any], object], Any]] = []  # The steps that wait for it.
        self.tag = log._runtime._stream(self._on_event)

    async def settled(self, timeout: float | None = None) -> bool:
        """Waits until all events that were delivered so far have reached the machine. Returns
        False if they have not."""
        if (snapshot := self._snapshot) is None:
            return True
        await asyncio.wait([snapshot], timeout=timeout)
        return self._snapshot is not snapshot

    def _on_event(self, event: Event) -> None:
        if event.kind == lib.CLUSTER_EVENT_APPLY:
            self._run(self._machine.apply, entries_of(event))
        elif event.kind == lib.CLUSTER_EVENT_RESTORE:
            if event.flags & lib.CLUSTER_FLAG_FIRST:  # The previous snapshot may have broken off.
                self._restored = io.BytesIO()
            self._restored.write(event.bytes())
            if event.flags & lib.CLUSTER_FLAG_LAST:
                whole, self._restored = self._restored.getvalue(), io.BytesIO()
                self._run(self._machine.restore, whole)
        elif event.kind == lib.CLUSTER_EVENT_SNAPSHOT and self._log._closing is None:
            if self._snapshot is None:
                self._run(self._begin_snapshot, event.a)
            elif self._log._log is not None:  # The library gave up the one that is running.
                lib.cluster_snapshot_fail(self._log._log, event.a, b"the previous snapshot has not ended")

    def _run(self, step: Callable[[Any], object], argument: Any) -> None:
        if self._snapshot is not None:
            self._held.append((step, argument))
        elif self._log._failure is None:
            try:
                check_has_run(step(argument))
            except BaseException as failure:
                self._log._failure = failure
                self._loop.call_exception_handler(
                    {"message": "a state machine failed; its replica is stopped", "exception": failure})
                self._log._begin_to_close()
                if not isinstance(failure, Exception):
                    raise

    def _begin_snapshot(self, number: int) -> None:
        self._snapshot = self._loop.create_task(self._take_snapshot(number))

    async def _take_snapshot(self, number: int) -> None:
        await self._log._opened.wait()
        arguments = Arguments()
        try:
            state = arguments.slice(await self._state())
            if self._log._log is not None:
                lib.cluster_snapshot_write(self._log._log, number, state)
                lib.cluster_snapshot_end(self._log._log, number, 0)
        except Exception as failure:
            self._loop.call_exception_handler(
                {"message": "a snapshot failed and is discarded", "exception": failure})
            if self._log._log is not None:
                lib.cluster_snapshot_fail(self._log._log, number, described(failure))
        held, self._held, self._snapshot = self._held, [], None
        for step, argument in held:
            self._run(step, argument)

    async def _state(self) -> Any:
        try:
            return await in_own_thread(self._machine.snapshot)
        except Exception:
            return self._machine.snapshot()


show_fields(globals())
