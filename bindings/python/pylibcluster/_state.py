"""States that answer proposals, in memory or on disk. The library's threads call them."""
from __future__ import annotations

import abc
import asyncio
import contextlib
import inspect
import io
import itertools
import threading
from dataclasses import dataclass
from typing import Any, BinaryIO, Callable

from pylibcluster._errors import Closed
from pylibcluster._library import Arguments, bytes_at, bytes_of, check, described, ffi, lib
from pylibcluster._machine import Entry

BUFFER_SIZE = 256 << 10

#: Writes one view of a state to the file that it is given.
SnapshotJob = Callable[[BinaryIO], object]


class ReplicatedState(abc.ABC):
    """State in memory that answers `Log.propose`. Each start restores the newest snapshot and
    applies the entries after it.

    Threads of the library call the methods one at a time until the log is closed, so lock what the
    event loop reads. The methods may block, but must not wait for their log. A failed snapshot is
    discarded; every other exception stops this replica.
    """

    @abc.abstractmethod
    def apply(self, entry: Entry) -> bytes | None:
        """Applies one command and returns the result for its proposer; None counts as b"". It must
        be deterministic. To reject a command, return a result that says so."""

    @abc.abstractmethod
    def begin_snapshot(self) -> SnapshotJob:
        """Quickly returns a function that writes the present state. That function runs at most
        once, in parallel with `apply`, so it must own a copy or a read transaction."""

    @abc.abstractmethod
    def restore(self, snapshot: BinaryIO) -> None:
        """Replaces the state with the snapshot's."""


@dataclass(frozen=True, slots=True)
class StateCheckpoint:
    """How far a `DurableState` has come. Store both fields with the data."""

    applied_end: int = 0  # All entries before this one are applied. 0: the state is new.
    log_state: bytes = b""  # Opaque.


class DurableState(ReplicatedState):
    """State on disk. Each start resumes at its checkpoint. A snapshot includes the checkpoint, and
    `restore` replaces it together with the data, atomically and durably."""

    @abc.abstractmethod
    def checkpoint(self) -> StateCheckpoint:
        """Returns the stored checkpoint. It is called first, and after each `restore`."""

    @abc.abstractmethod
    def commit(self, checkpoint: StateCheckpoint) -> None:
        """Stores the changes since the last commit and the checkpoint in one transaction. It need
        not sync."""

    @abc.abstractmethod
    def sync(self) -> None:
        """Makes all committed transactions durable."""


class _SnapshotStream(io.RawIOBase):
    """Writes or reads a snapshot. It fails once it is closed, in case the state has kept it."""

    def __init__(self, handle: Any, writes: bool) -> None:
        self._handle = handle
        self._writes = writes
        self._lock = threading.Lock()

    def writable(self) -> bool:
        return self._writes

    def readable(self) -> bool:
        return not self._writes

    def write(self, data: Any) -> int:
        with self._lock, ffi.from_buffer(data) as raw:
            check(lib.cluster_state_write(self._handle, (raw, len(raw))))
            return len(raw)

    def readinto(self, buffer: Any) -> int:
        count = ffi.new("size_t*")
        with self._lock, ffi.from_buffer(buffer, require_writable=True) as raw:
            check(lib.cluster_state_read(self._handle, raw, len(raw), count))
        return int(count[0])

    def close(self) -> None:
        with self._lock:
            self._handle = ffi.NULL
        super().close()


class StateBridge:
    """Holds the cluster_state for a state. It must stay alive until the log is closed."""

    def __init__(self, state: Any, loop: asyncio.AbstractEventLoop) -> None:
        own = inspect.unwrap(state)  # A simulation wraps the state.
        if not isinstance(own, ReplicatedState):
            raise TypeError(f"`state` is a {type(own).__name__}; derive it from ReplicatedState or DurableState")
        self._state = state
        self._loop = loop
        self._jobs: dict[int, SnapshotJob] = {}
        self._numbers = itertools.count(1)
        self._lent: Any = None  # The latest result or checkpoint, which the library reads.
        self._callbacks: list[Any] = []
        self.table = Arguments().struct("cluster_state")
        names = ["apply", "begin_snapshot", "write_snapshot", "restore"]
        if isinstance(own, DurableState):
            names += ["checkpoint", "commit", "sync"]
        for name in names:
            if inspect.iscoroutinefunction(getattr(own, name, None)):
                raise TypeError(f"{type(own).__name__}.{name} runs on a thread; define it without `async`")
            self._set(name, self._guarded(name), lib.CLUSTER_E_FAILED)
        self._set("release_snapshot", self._release_snapshot, None)

    def _set(self, name: str, function: Callable[..., object], on_error: int | None) -> None:
        self._callbacks.append(ffi.callback(ffi.typeof(getattr(self.table, name)), function, on_error))
        setattr(self.table, name, self._callbacks[-1])

    def _guarded(self, name: str) -> Callable[..., int]:
        method = getattr(self, "_" + name)
        effect = "the snapshot is discarded" if name.endswith("snapshot") else "its replica is stopped"

        def call(context: Any, *given: Any) -> int:
            try:
                method(*given)
                return 0
            except BaseException as failure:
                if not isinstance(failure, Closed):  # Closing the log interrupts its streams.
                    with contextlib.suppress(RuntimeError):  # The loop may be closed.
                        self._loop.call_soon_threadsafe(self._loop.call_exception_handler, {
                            "message": f"a state failed in {name}; {effect}", "exception": failure})
                return int(lib.cluster_state_fail(described(failure)))

        return call

    def _lend(self, to: Any, data: bytes) -> None:
        self._lent = ffi.from_buffer(bytes_of(data))
        to.data, to.size = self._lent, len(self._lent)

    def _apply(self, entry: Any, out: Any) -> None:
        result = self._state.apply(Entry(entry.position, bytes_at(entry.data)))
        if result is not None:
            self._lend(out, result)

    def _begin_snapshot(self, out: Any) -> None:
        job = self._state.begin_snapshot()
        if not callable(job) or inspect.iscoroutinefunction(job) or inspect.isgeneratorfunction(job):
            raise TypeError("begin_snapshot must return a plain function that writes to a file")
        number = next(self._numbers)
        self._jobs[number] = job
        out[0] = ffi.cast("void*", number)

    def _write_snapshot(self, view: Any, writer: Any) -> None:
        with _SnapshotStream(writer, writes=True) as stream, io.BufferedWriter(stream, BUFFER_SIZE) as file:
            self._jobs[int(ffi.cast("uintptr_t", view))](file)

    def _release_snapshot(self, context: Any, view: Any) -> None:
        del self._jobs[int(ffi.cast("uintptr_t", view))]

    def _restore(self, reader: Any) -> None:
        with _SnapshotStream(reader, writes=False) as stream:
            self._state.restore(io.BufferedReader(stream, BUFFER_SIZE))

    def _checkpoint(self, out: Any) -> None:
        stored = self._state.checkpoint()
        out.applied_end = stored.applied_end
        self._lend(out.log_state, stored.log_state)

    def _commit(self, at: Any) -> None:
        self._state.commit(StateCheckpoint(at.applied_end, bytes_at(at.log_state)))

    def _sync(self) -> None:
        self._state.sync()
