"""The replicated log: one ordered history that a majority of its members keeps on disk."""
from __future__ import annotations

import asyncio
import atexit
import functools
import weakref
from array import array
from typing import Any, AsyncIterator, Callable, Iterable, Unpack

from pylibcluster._errors import TimedOut
from pylibcluster._library import Arguments, FilePath, bytes_of, ffi, lib, refused
from pylibcluster._log_options import LogOptions, fill_settings
from pylibcluster._machine import Entry, MachineDriver, entries_of
from pylibcluster._options import check_options, show_fields
from pylibcluster._replica import LogHandle, LogView, log_options
from pylibcluster._runtime import Event, Part, Runtime, opening
from pylibcluster._state_bridge import StateBridge
from pylibcluster._state_waits import checked_in_own_thread, killed_by_interrupt, to_the_end


def positions_of(event: Event) -> list[int]:
    return list(ffi.cast("uint64_t*", event.items)[0:event.count]) if event.count else []


_logs_with_state: weakref.WeakSet[Log] = weakref.WeakSet()


@atexit.register
def _detach_states() -> None:
    """Keeps the library's threads from calling into an interpreter that is exiting."""
    with killed_by_interrupt():
        for log in list(_logs_with_state):
            if not log._runtime._loop.is_running():
                log._abandon()  # Only closing interrupts a copy that waits for another member.
            elif (handle := log._log) is not None:
                lib.cluster_log_detach_state(handle)


class Writer(LogHandle):
    """The only writer of a log until a newer one is started. From then on its appends raise
    `Fenced`."""

    term: int

    def __init__(self, log: Log, event: Event) -> None:
        self._runtime = log._runtime
        self._log = ffi.cast("cluster_writer*", event.handle)
        self._siblings = log._writers
        self._siblings.append(self)
        self.term = event.a
        if log._log is None:
            self._abandon()

    def append(self, data: bytes, *, timeout: float | None = None) -> asyncio.Future[int]:
        """Appends like `Log.append`. Entries are chosen in the order of the calls."""
        arguments = Arguments()
        return self._ask_number(lib.cluster_writer_append, arguments.slice(data), timeout=timeout)

    async def _close_handle(self) -> None:
        self._abandon()  # It does not wait.

    def _end(self, handle: Any) -> None:
        self._siblings.remove(self)
        lib.cluster_writer_close(handle)


class Log(LogView):
    """This process' replica of a log. Open it with `Log.open` and use it with `async with`."""

    def __init__(self, runtime: Runtime) -> None:
        self._runtime = runtime
        self._machine: MachineDriver | None = None
        self._state: StateBridge | None = None
        self._failure: BaseException | None = None
        self._opened = asyncio.Event()  # A machine's first events may come earlier.
        self._writers: list[Part] = []
        # Entries appended since the event loop's current iteration began.
        self._appended: list[tuple[bytes, asyncio.Future[int]]] = []

    @classmethod
    @opening
    async def open(cls, runtime: Runtime, directory: FilePath, *, cluster: int = 0, self_id: int = 0,
                   listen: str | None = None, **options: Unpack[LogOptions]) -> Log:
        """Opens the replica in `directory`. A directory belongs to one member of one cluster.

        The founders give the same `cluster` (any number) and `members` ({1: "host:port", ...}) and
        their own number. A new member gives `join`, the token from `add_member`. A restart needs
        neither.
        """
        return await cls(runtime)._open_alone("open", options, directory, cluster, self_id, listen)

    @classmethod
    @opening
    async def found(cls, runtime: Runtime, directory: FilePath, *, cluster: int = 0,
                    self_id: int = 0, listen: str | None = None, **options: Unpack[LogOptions]) -> Log:
        """Creates a new log, together with the other `members`. Later starts call `open` without
        `members`, so that a lost disk is an error and never a second log."""
        return await cls(runtime)._open_alone("found", options, directory, cluster, self_id, listen)

    @classmethod
    @opening
    async def restore(cls, runtime: Runtime, directory: FilePath, *, backup: FilePath, cluster: int = 0,
                      self_id: int = 0, listen: str | None = None, **options: Unpack[LogOptions]) -> Log:
        """Creates a log from the file `backup`, in an empty directory and with this replica as its
        only member."""
        return await cls(runtime)._open_alone("restore", options, directory, cluster, self_id, listen,
                                              Arguments().chars(backup))

    @classmethod
    @opening
    async def recover(cls, runtime: Runtime, directory: FilePath, *, cluster: int = 0,
                      self_id: int = 0, listen: str | None = None, **options: Unpack[LogOptions]) -> Log:
        """Opens a log that has lost its quorum for good, with this replica as its only member.
        Entries that this replica lacks are lost."""
        return await cls(runtime)._open_alone("recover", options, directory, cluster, self_id, listen)

    async def _open_alone(self, call: str, options: LogOptions, directory: FilePath, cluster: int, self_id: int,
                          listen: str | None, *given: Any) -> Log:
        """Opens a log without a host, with the library's function for `call`."""
        check_options(f"Log.{call}", options, LogOptions, "cluster", "self_id", "listen")
        runtime = self._runtime
        if runtime._copy:
            runtime._copy.add_checks(options, str(directory), cluster)
        opener = functools.partial(checked_in_own_thread, getattr(lib, f"cluster_log_{call}"),
                                   runtime._runtime, *given)
        return await self._open(opener, options, directory, cluster, self_id, listen)

    async def _open(self, opener: Callable[[Any, Any], asyncio.Future[None]], given: LogOptions,
                    directory: FilePath | None = None, cluster: int = 0, self_id: int = 0,
                    listen: str | None = None) -> Log:
        async def open_it() -> None:
            arguments = Arguments()
            options = log_options(
                arguments, directory=directory, cluster=cluster, self_id=self_id, listen=listen,
                members=given.get("members") or {}, join=given.get("join"),
                request_timeout=given.get("request_timeout"), election_timeout=given.get("election_timeout"))
            fill_settings(arguments, options, given)
            if (state := given.get("state")) is not None:
                self._state = StateBridge(state, self._runtime._loop)
                options.state = self._state.table
                _logs_with_state.add(self)
            if (machine := given.get("machine")) is not None:
                self._machine = MachineDriver(self, machine)
                options.has_state_machine, options.machine_tag = 1, self._machine.tag
            out = ffi.new("cluster_log**")
            try:
                await to_the_end(opener(options, out))
                self._log = out[0]
            finally:
                self._opened.set()
                if self._log is None:
                    self._runtime._forget(options.machine_tag)

        await self._runtime._open(self, open_it)
        return self

    def _handle(self) -> Any:
        if self._failure is not None:
            raise self._failure
        return super()._handle()

    def propose(self, command: bytes, *, timeout: float | None = None) -> asyncio.Future[bytes]:
        """Has the `state` of every member apply the command exactly once, and yields the result.

        It retries across changes of leader. After cancellation, or an error that
        `may_have_been_applied`, the command is applied once or never.
        """
        arguments = Arguments()
        return self._ask(lib.cluster_log_propose, Event.bytes, arguments.slice(command), timeout=timeout)

    def propose_once(self, key: str | bytes, command: bytes, *,
                     timeout: float | None = None) -> asyncio.Future[bytes]:
        """Proposes under the caller's own key. A repetition with that key, from any process and
        also after a crash, is not applied again and yields the first result."""
        arguments = Arguments()
        return self._ask(lib.cluster_log_propose_once, Event.bytes, arguments.slice(key),
                         arguments.slice(command), timeout=timeout)

    def query(self, request: bytes, *, timeout: float | None = None) -> asyncio.Future[bytes]:
        """Yields what `QueryableState.answer_query` returns after a `read_barrier`."""
        arguments = Arguments()
        return self._ask(lib.cluster_log_query, Event.bytes, arguments.slice(request), timeout=timeout)

    def append(self, data: bytes, *, timeout: float | None = None) -> asyncio.Future[int]:
        """Appends an entry. The future's result is its position, once a majority has it on disk.

        Any number of appends may be in progress. Cancelling the future does not withdraw the entry.
        """
        self._handle()
        data = bytes_of(data)
        future: asyncio.Future[int] = self._runtime._loop.create_future()
        if timeout is not None:
            self._send_one(data, future, timeout)
            return future
        if not self._appended:
            self._runtime._loop.call_soon(self._send_appended)
        self._appended.append((data, future))
        return future

    def _send_appended(self) -> None:
        """Sends all entries that were appended in one iteration of the event loop as a group.
        Tasks that wake up together thus share one call, one sync and one event."""
        appended, self._appended = self._appended, []
        if len(appended) == 1 or self._log is None:
            for data, future in appended:
                self._send_one(data, future)
            return

        def end(event: Event) -> None:
            self._runtime._forget(tag)
            if event.error in (lib.CLUSTER_E_TOO_LARGE, lib.CLUSTER_E_OVERLOADED):
                # The group may have been refused because of a single entry, so each is sent alone.
                for data, future in appended:
                    self._send_one(data, future)
                return
            positions = positions_of(event) if event.error == 0 else []
            for i, (_, future) in enumerate(appended):
                if future.done():
                    continue
                if positions:
                    future.set_result(positions[i])
                else:
                    future.set_exception(event.failure())

        whole = ffi.from_buffer(b"".join([data for data, _ in appended]))
        at = int(ffi.cast("uintptr_t", whole))
        slices = array("Q")  # The layout of cluster_slice: the address of the data, then its size.
        for data, _ in appended:
            slices.extend((at, len(data)))
            at += len(data)
        tag = self._runtime._stream(end)
        code = lib.cluster_log_append_all(self._log, ffi.from_buffer("cluster_slice[]", slices),
                                          len(appended), ffi.NULL, tag)
        if code != 0:
            self._runtime._forget(tag)
            for _, future in appended:
                future.set_exception(refused(code))

    def _send_one(self, data: bytes, future: asyncio.Future[int],
                  timeout: float | None = None) -> None:
        if future.done():
            return
        tag = self._runtime._tag_of(future)
        try:
            code = lib.cluster_log_append(self._handle(), (ffi.from_buffer(data), len(data)),
                                          Arguments().call(timeout), tag)
            if code != 0:
                self._runtime._refused(tag, code)
        except Exception as failure:
            future.set_exception(failure)

    async def append_all(self, entries: Iterable[bytes], *,
                         timeout: float | None = None) -> list[int]:
        """Appends the entries as one group. Returns their positions in the same order."""
        arguments = Arguments()
        given = list(entries)
        slices = ffi.new("cluster_slice[]", len(given))
        for to, data in zip(slices, given):
            arguments.fill(to, data)

        placed: list[int] = await self._ask(lib.cluster_log_append_all, positions_of, slices,
                                            len(given), timeout=timeout)
        return placed

    async def read(self, start: int, end: int, *, bytes_max: int = 1 << 20,
                   timeout: float | None = None) -> list[Entry]:
        """Reads entries of [start, end), up to `bytes_max` bytes but at least one entry if there
        is one."""
        read: list[Entry] = await self._ask(lib.cluster_log_read, entries_of, start, end, bytes_max,
                                            timeout=timeout)
        return read

    async def catch_up(self, *, timeout: float | None = None) -> tuple[int, int]:
        """Waits until this replica has everything that was chosen when the call was made.
        Returns (first, end): positions [first, end) can then be read here."""
        reached: tuple[int, int] = await self._ask(
            lib.cluster_log_catch_up, lambda event: (event.a, event.b), timeout=timeout)
        return reached

    async def follow(self, start: int = 1) -> AsyncIterator[Entry]:
        """Yields the entries from `start` on, each once and in order. It never ends by itself."""
        while True:
            tag, future = self._runtime._number()
            code = lib.cluster_log_wait(self._handle(), start, tag)
            if code != 0:
                self._runtime._refused(tag, code)
            end = await future
            while start < end:
                batch = await self.read(start, end)
                for entry in batch:
                    yield entry
                start = batch[-1].position + 1 if batch else end

    async def truncate(self, to: int, *, timeout: float | None = None) -> int:
        """Discards the entries before `to` at every member. Returns the first position that is
        kept."""
        return await self._ask_number(lib.cluster_log_truncate, to, timeout=timeout)

    async def take_snapshot(self, *, timeout: float | None = None) -> int:
        return await self._ask_number(lib.cluster_log_take_snapshot, timeout=timeout)

    async def read_barrier(self, *, timeout: float | None = None) -> int:
        """Waits until the state machine has applied everything that any member had chosen when
        the call was made. What is then read from the state is linearizable."""
        began = self._runtime._loop.time()
        end = await self._ask_number(lib.cluster_log_read_barrier, timeout=timeout)
        if self._machine is not None:
            left = None if timeout is None else began + timeout - self._runtime._loop.time()
            if not await self._machine.settled(left):
                raise TimedOut("the state machine is still taking a snapshot", name="timed out")
            self._handle()  # Raises if the entries were not applied.
        return end

    async def backup(self, path: FilePath, *, timeout: float | None = None) -> int:
        """Writes everything that was chosen when the call was made to a new file, for
        `restore` or `LogHost.restore_log`. Returns the position that the backup reaches."""
        arguments = Arguments()
        return await self._ask_number(lib.cluster_log_backup, arguments.chars(path), timeout=timeout)

    async def backup_local(self, path: FilePath, *, timeout: float | None = None) -> int:
        """Works like `backup`, but needs no quorum: it has what this replica holds."""
        arguments = Arguments()
        return await self._ask_number(lib.cluster_log_backup_local, arguments.chars(path), timeout=timeout)

    @opening
    async def start_writer(self, *, timeout: float | None = None) -> Writer:
        """Makes this member the leader, and starts a writer that fences all older ones."""
        writer: Writer = await self._ask(lib.cluster_log_start_writer, functools.partial(Writer, self),
                                         timeout=timeout)
        return writer

    async def _close_handle(self) -> None:
        await self._opened.wait()
        self._close_writers()
        await super()._close_handle()
        if self._machine is not None:
            self._runtime._drain()
            self._runtime._forget(self._machine.tag)
            await self._machine.settled()

    def _abandon(self) -> None:
        self._close_writers()
        super()._abandon()

    def _close_writers(self) -> None:
        for writer in self._writers.copy():
            writer._abandon()

    def _end(self, handle: Any) -> None:
        lib.cluster_log_close(handle)


show_fields(globals())
