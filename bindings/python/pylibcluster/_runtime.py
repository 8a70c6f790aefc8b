"""The library's threads, and the delivery of its events to the event loop."""
from __future__ import annotations

import asyncio
import concurrent.futures
import contextlib
import functools
import inspect
import itertools
import json
import logging
import os
import struct
import sys
import threading
import warnings
import weakref
from types import TracebackType
from typing import Any, Awaitable, Callable, Coroutine, Generator, Iterator, ParamSpec, Self, TypeVar

from pylibcluster._errors import ClusterError, InvalidArgument, error_of, with_reason
from pylibcluster._host_port import Dial, Dials, HostConnection, accept
from pylibcluster._library import Arguments, FilePath, check, ffi, lib, refused, text
from pylibcluster._logging import lowest_level, write_line

EVENTS_AT_ONCE = 256
_event = struct.Struct("=QiiiIQQQQQQ")
assert _event.size == ffi.sizeof("cluster_event")


def event_fields(buffer: Any, count: int) -> Iterator[tuple[int, ...]]:
    """Yields the fields of the first `count` events in the buffer."""
    return _event.iter_unpack(memoryview(buffer)[:count * _event.size])


class Event:
    """One event, with the fields of cluster/c.h. Its items are valid until its handler returns."""

    __slots__ = ("tag", "kind", "error", "outcome", "flags", "a", "b", "handle", "items", "count",
                 "item_size")

    def __init__(self, fields: tuple[int, ...]) -> None:
        (self.tag, self.kind, self.error, self.outcome, self.flags, self.a, self.b, self.handle,
         self.items, self.count, self.item_size) = fields

    def text(self) -> str:
        return self.bytes().decode(errors="replace")

    def bytes(self) -> bytes:
        return bytes(ffi.buffer(ffi.cast("char*", self.items), self.count)) if self.count else b""

    def rows(self, kind: str) -> list[Any]:
        """Returns the items as structs. Their size in the library may be larger than in this
        version."""
        return [ffi.cast(kind + "*", self.items + i * self.item_size) for i in range(self.count)]

    def failure(self) -> ClusterError:
        failure = error_of(self.error, text(lib.cluster_error_name(self.error)), self.text(),
                           self.outcome == lib.CLUSTER_MAYBE)
        failure.resume_from = self.b if self.kind == lib.CLUSTER_EVENT_WATCH_END else 0
        reason = lib.cluster_event_reason(ffi.new("cluster_event*", {
            "error": self.error, "items": ffi.cast("void*", self.items), "item_count": self.count}))
        return with_reason(failure, json.loads(text(reason)) if reason else None)


class Part:
    """Base class for whatever is opened on a runtime or on another part. It is closed only once.
    Cancelling a caller of `close` does not interrupt the closing."""

    _runtime: Runtime
    _siblings: list[Part]  # The list of open parts that contains this one while it is open.
    _closing: asyncio.Task[None] | None = None

    async def _close_handle(self) -> None:
        raise NotImplementedError

    def _abandon(self) -> None:
        """Closes the part and everything on it at once, because its simulated process has
        crashed or its runtime was dropped."""
        raise NotImplementedError

    def _begin_to_close(self) -> asyncio.Task[None]:
        async def close_handle() -> None:
            await self._close_handle()
            if self in self._siblings:
                self._siblings.remove(self)
            self._runtime._drain()

        if self._closing is None:
            self._closing = self._runtime._loop.create_task(close_handle())
        return self._closing

    async def _undo_opening(self, task: asyncio.Task[None]) -> None:
        """Has the part closed once `task` has opened it, because its caller has gone."""
        def close_if_open(_: object) -> None:
            if not task.cancelled() and task.exception() is None:
                self._begin_to_close()

        task.add_done_callback(close_if_open)

    async def close(self) -> None:
        await asyncio.shield(self._begin_to_close())

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, kind: type[BaseException] | None, error: BaseException | None,
                        trace: TracebackType | None) -> None:
        await self.close()


_Part = TypeVar("_Part", bound=Part)
_Value = TypeVar("_Value")
_Given = ParamSpec("_Given")


class Opening(Coroutine[Any, Any, _Part]):
    """Can be awaited, or used with `async with`, which also closes the result at the end."""

    def __init__(self, coroutine: Coroutine[Any, Any, _Part]) -> None:
        self._coroutine = coroutine
        self._part: _Part | None = None

    def send(self, value: Any) -> Any:
        return self._coroutine.send(value)

    def throw(self, *why: Any) -> Any:
        return self._coroutine.throw(*why)

    def close(self) -> None:
        self._coroutine.close()

    def __await__(self) -> Generator[Any, Any, _Part]:
        return self._coroutine.__await__()

    async def __aenter__(self) -> _Part:
        self._part = await self._coroutine
        return await self._part.__aenter__()

    async def __aexit__(self, kind: type[BaseException] | None, error: BaseException | None,
                        trace: TracebackType | None) -> None:
        assert self._part is not None
        await self._part.__aexit__(kind, error, trace)


def opening(open_it: Callable[_Given, Coroutine[Any, Any, _Part]]
            ) -> Callable[_Given, Opening[_Part]]:
    @functools.wraps(open_it)
    def begin(*given: _Given.args, **named: _Given.kwargs) -> Opening[_Part]:
        return Opening(open_it(*given, **named))

    return begin


def is_async(function: object) -> bool:
    return inspect.iscoroutinefunction(function) or inspect.iscoroutinefunction(getattr(function, "__call__", None))


async def outlast_cancellation(done: asyncio.Future[_Value]) -> _Value:
    """Waits for a thread's result even if this task is cancelled, because the thread cannot be."""
    while not done.done():
        with contextlib.suppress(asyncio.CancelledError):
            await asyncio.wait([done])
    return done.result()


class Guard:
    """Cancels the task that created it as soon as `failure` returns an exception. That exception
    then replaces the cancellation."""

    def __init__(self, failure: Callable[[], Awaitable[Exception]]) -> None:
        body = asyncio.current_task()
        assert body is not None
        self._body = body
        self._cancelled_before = body.cancelling()
        self.failure: Exception | None = None

        async def watch() -> None:
            self.failure = await failure()
            self._body.cancel(str(self.failure))

        self._watching = asyncio.get_running_loop().create_task(watch())

    def end(self, kind: type[BaseException] | None) -> None:
        """Ends the guard. `kind` is the type of the exception that ended the body, if any."""
        self._watching.cancel()
        if self.failure is None:
            return
        is_alone = self._body.uncancel() <= self._cancelled_before
        if is_alone and kind is not None and issubclass(kind, asyncio.CancelledError):
            raise self.failure from None


class _Reader:
    """The event loop's reference to a runtime. It keeps the runtime alive only through its open
    parts, and the queue open for as long as the loop polls it."""

    def __init__(self, runtime: Runtime) -> None:
        self._runtime = weakref.ref(runtime)
        self._kept = runtime._parts, runtime._queue

    def __call__(self) -> None:
        if (runtime := self._runtime()) is not None:
            runtime._drain()


class Runtime:
    """Threads, network and certificates for everything that is opened on it, in one event loop.

    Without options, the runtime takes the certificates of the one node that is opened on it with
    `peers` or an `Enrollment`; `managed=True` says the same. For anything else, choose one of these:
    a `secret` that all processes have (see `make_secret`); `certificate`, `key` and `authorities`,
    which name PEM files and are read again when they change; the `credentials` in a directory of
    `login`; or `insecure=True` for plain text. Use it with `async with`, or call `close`.

    `logger` receives the library's log lines in the event loop, from the level on that it has now.
    `workers_max` limits the threads that call a `ReplicatedState`; 0 selects the default.

    With `dial`, the runtime opens no port: it takes the connections of `accept`, and calls `dial`
    with a `DialRequest` for a `HostConnection`. A coroutine is cancelled after `dial_timeout`
    (default: 3 seconds), and by `close`. A plain function runs on a thread that nobody waits for.
    """

    _runtime: Any = None
    _dials: Dials | None = None

    def __init__(self, *, certificate: FilePath | None = None, key: FilePath | None = None,
                 authorities: FilePath | None = None, insecure: bool = False, managed: bool = False,
                 credentials: FilePath | None = None, logger: logging.Logger | None = None,
                 workers_max: int = 0, dial: Dial | None = None, dial_timeout: float | None = None,
                 secret: str | None = None) -> None:
        self._loop = asyncio.get_running_loop()
        self._process = os.getpid()
        self._tags = itertools.count(1)
        self._handlers: dict[int, Callable[[Event], None]] = {}
        out = ffi.new("cluster_queue**")
        check(lib.cluster_queue_open(ffi.NULL, out))
        self._queue = ffi.gc(out[0], lib.cluster_queue_close)
        arguments = Arguments()
        options = arguments.struct("cluster_runtime_options")
        options.queue = self._queue
        security = certificate, key, authorities, credentials, secret
        options.certificate, options.key, options.authorities, options.credentials, options.secret = map(
            arguments.chars, security)
        managed = managed or (not insecure and all(given is None for given in security))
        options.insecure, options.managed, options.workers_max = int(insecure), int(managed), workers_max
        if logger is not None:
            options.log_level = lowest_level(logger)
            options.log_tag = self._stream(functools.partial(write_line, logger))
        if dial is not None:
            self._dials = Dials(self, dial)
            options.dial_tag = self._stream(self._dials.start)
        if dial_timeout is not None:
            options.dial_timeout_ms = max(1, round(dial_timeout * 1000)) if dial_timeout > 0 else -1
        runtime = ffi.new("cluster_runtime**")
        # In a simulation (pylibcluster.testing), the loop has the machine's runtime.
        self._copy = getattr(self._loop, "simulated_copy", None)
        open_runtime = self._copy.open_runtime if self._copy else lib.cluster_runtime_open
        code = open_runtime(options, runtime)
        if code != 0:
            ffi.release(self._queue)
            check(code)
        self._runtime = runtime[0]
        self._events = ffi.new("cluster_event[]", EVENTS_AT_ONCE)
        self._buffer = ffi.buffer(self._events)
        self._futures: dict[int, asyncio.Future[int]] = {}
        self._parts: list[Part] = []
        self._opening: set[asyncio.Task[Any]] = set()
        self._enrolling: set[int] = set()  # The `cancel_tag` of each node that waits for its peers.
        self._closing: asyncio.Task[None] | None = None
        self._descriptor = lib.cluster_queue_descriptor(self._queue)
        self._loop.add_reader(self._descriptor, _Reader(self))
        if self._copy:
            self._copy.runtimes.append(self)

    def __del__(self, is_finalizing: Callable[[], bool] = sys.is_finalizing) -> None:
        if self._runtime is None or is_finalizing() or self._copy or self._process != os.getpid():
            return
        with contextlib.suppress(RuntimeError):  # The loop may be closed.
            self._loop.call_soon_threadsafe(self._loop.remove_reader, self._descriptor)
        if self._parts:
            # The collector may run inside a state's method, for which closing would wait.
            threading.Thread(target=self._close_handles, name="cluster-close", daemon=False).start()
        else:
            self._close_handles()
        warnings.warn("a Runtime was not closed; use `async with`, or call `close`", ResourceWarning)

    def accept(self, connection: HostConnection, listen: str | None = None) -> None:
        """Hands over an accepted connection. `listen` selects one of several logs or log hosts by
        its "host:port". Raises `NotFound` while no such log is open, and `Closed` after `close`.
        The socket is closed on every error, and the peer dials again."""
        accept(self._runtime, connection, listen)

    def _drain(self) -> None:
        # Limits the events per call, so that other tasks get a turn. The descriptor stays
        # readable.
        for _ in range(4):
            count = lib.cluster_queue_next(self._queue, self._events, _event.size, EVENTS_AT_ONCE, 0)
            for fields in event_fields(self._buffer, count):
                future = self._futures.pop(fields[0], None)
                if future is None:
                    handler = self._handlers.get(fields[0])
                    if handler is not None:
                        handler(Event(fields))
                elif not future.done():
                    if fields[2] == 0:
                        future.set_result(fields[5])
                    else:
                        future.set_exception(Event(fields).failure())
            if count < EVENTS_AT_ONCE:
                return

    def _number(self) -> tuple[int, asyncio.Future[int]]:
        """Returns a new tag and a future for the number in its event."""
        future: asyncio.Future[int] = self._loop.create_future()
        return self._tag_of(future), future

    def _tag_of(self, future: asyncio.Future[int]) -> int:
        tag = next(self._tags)
        self._futures[tag] = future
        return tag

    def _refused(self, tag: int, code: int) -> None:
        self._futures.pop(tag, None)
        self._handlers.pop(tag, None)
        check(code)

    def _value(self, make: Callable[[Event], Any]) -> tuple[int, asyncio.Future[Any]]:
        """Returns a new tag and a future for what `make` returns for its event."""
        tag = next(self._tags)
        future: asyncio.Future[Any] = self._loop.create_future()

        def end(event: Event) -> None:
            del self._handlers[tag]
            if event.error != 0:
                if not future.done():
                    future.set_exception(event.failure())
                return
            value = make(event)  # Also runs if the caller has gone: a handle must be taken.
            if not future.done():
                future.set_result(value)
            elif hasattr(value, "_abandon"):
                value._abandon()

        self._handlers[tag] = end
        return tag, future

    def _ask(self, function: Callable[..., int], *given: Any) -> asyncio.Future[int]:
        """Calls `function` with `given` and a new tag. The future yields the number in the
        event."""
        tag, future = self._number()
        code = function(*given, tag)
        if code != 0:
            self._refused(tag, code)
        return future

    def _ask_for(self, make: Callable[[Event], Any], function: Callable[..., int],
                 *given: Any) -> asyncio.Future[Any]:
        """Does the same, but the result is what `make` returns for the event."""
        tag, future = self._value(make)
        code = function(*given, tag)
        if code != 0:
            self._refused(tag, code)
        return future

    def _forget(self, tag: int) -> None:
        """Forgets the tag of a stream that has ended."""
        self._handlers.pop(tag, None)

    def _stream(self, handler: Callable[[Event], None]) -> int:
        """Returns a new tag. All events with that tag go to `handler`."""
        tag = next(self._tags)
        self._handlers[tag] = handler
        return tag

    async def close(self) -> None:
        """Closes what was opened on the runtime, the newest first, and then ends its threads."""
        if self._closing is None:
            self._closing = self._loop.create_task(self._close_all())
        await asyncio.shield(self._closing)

    async def _close_all(self) -> None:
        for tag in self._enrolling:
            lib.cluster_enrollment_cancel(self._runtime, tag)
        await asyncio.gather(*self._opening, return_exceptions=True)
        for part in reversed(self._parts.copy()):
            await part.close()
        runtime, self._runtime = self._runtime, None
        if self._dials is not None:
            self._dials.cancel()
        await self._in_thread(lib.cluster_runtime_close, runtime)
        self._drain()
        self._loop.remove_reader(self._descriptor)
        if self._copy:
            self._copy.runtimes.remove(self)
        ffi.release(self._queue)

    def _close_without_thread(self) -> None:
        """`close` needs another thread, which a program that exits cannot start."""
        self._loop.remove_reader(self._descriptor)
        self._abandon()

    def _abandon(self) -> None:
        self._close_handles()
        ffi.release(self._queue)

    def _close_handles(self) -> None:
        for part in reversed(self._parts):
            part._abandon()
        runtime, self._runtime = self._runtime, None
        if runtime is not None:
            lib.cluster_runtime_close(runtime)

    async def _open(self, part: Part, open_it: Callable[[], Awaitable[None]],
                    siblings: list[Part] | None = None) -> None:
        """Opens a part. It is closed with the runtime, or with the part that owns the list
        `siblings`. If the caller is cancelled meanwhile, it is closed as soon as it is open."""
        async def opened() -> None:
            await open_it()
            part._siblings.append(part)

        part._siblings = self._parts if siblings is None else siblings

        if self._closing is not None:
            raise error_of(lib.CLUSTER_E_CLOSED, "closed", "the runtime was closed")
        task = self._loop.create_task(opened())
        self._opening.add(task)
        task.add_done_callback(self._opening.discard)
        try:
            await asyncio.shield(task)
        except asyncio.CancelledError:
            await part._undo_opening(task)
            raise
        except InvalidArgument as failure:
            if "no security was chosen" in str(failure):
                failure.add_note("Open a node with `peers`, or give the Runtime a `secret` or certificates.")
            raise

    async def _in_thread(self, function: Callable[..., Any], *arguments: Any) -> Any:
        """Runs a blocking call on a thread, because it waits for the disk or for other threads
        to end."""
        return await self._loop.run_in_executor(None, function, *arguments)

    async def _in_own_thread(self, function: Callable[[], Any], name: str = "cluster-open") -> Any:
        """Does the same for a call that may wait for long, or for other such calls: the loop's pool
        has only a few threads. It ignores cancellation."""
        done: concurrent.futures.Future[Any] = concurrent.futures.Future()

        def body() -> None:
            try:
                done.set_result(function())
            except BaseException as failure:
                done.set_exception(failure)

        threading.Thread(target=body, name=name, daemon=True).start()
        return await outlast_cancellation(asyncio.wrap_future(done, loop=self._loop))

    async def _checked_in_thread(self, function: Callable[..., int], *arguments: Any, is_long: bool = False) -> None:
        """Runs a blocking call and raises its error. Error texts are kept per thread, so this
        reads the text there."""
        def call() -> Exception | None:
            code = function(*arguments)
            return None if code == 0 else refused(code)

        failure = await (self._in_own_thread(call) if is_long and not self._copy else self._in_thread(call))
        if failure is not None:
            raise failure

    async def __aenter__(self) -> Runtime:
        return self

    async def __aexit__(self, kind: type[BaseException] | None, error: BaseException | None,
                        trace: TracebackType | None) -> None:
        await self.close()
