"""Calls between copies, as the caller sees them, and the streams that both ends have."""
from __future__ import annotations

import asyncio
import contextlib
from types import TracebackType
from typing import TYPE_CHECKING, Any, Self

from pylibcluster._connection import milliseconds
from pylibcluster._errors import TimedOut
from pylibcluster._library import Arguments, bytes_of, check, ffi, lib
from pylibcluster._runtime import Event

if TYPE_CHECKING:
    from pylibcluster._work import Work

Body = bytes | bytearray | memoryview | str  # Any other buffer works too.


def slice_of(body: Body) -> tuple[Any, int]:
    """Returns a cluster_slice. It copies only a buffer that is not contiguous."""
    if isinstance(body, str):
        body = body.encode(errors="surrogateescape")
    elif type(body) is not bytes:
        try:
            is_contiguous = memoryview(body).c_contiguous
        except TypeError:
            raise TypeError(f"a body or a response is bytes or a text, not {type(body).__name__}") from None
        body = body if is_contiguous else bytes_of(body)
    raw = ffi.from_buffer(body)
    return raw, len(raw)


class Target:
    """A copy's name, or a key of a kind of work."""

    def __init__(self, work: Work, to: str | bytes, kind: str | None = None) -> None:
        if not isinstance(to, (str, bytes, bytearray, memoryview)):
            raise TypeError(f"a call goes to a copy's name or to a key, not to {type(to).__name__}")
        self._work = work
        self._arguments = Arguments()
        self._request = self._arguments.struct("cluster_request")
        if kind is None:
            self._request.member = self._arguments.chars(to if isinstance(to, str) else bytes_of(to).decode())
        else:
            self._request.kind = self._arguments.chars(kind)
            self._arguments.fill(self._request.key, to)

    async def call(self, handler: str, body: Body, timeout: float | None) -> bytes:
        work, data = self._work, slice_of(body)
        handle, request = work._handle(), self._filled(handler, data, timeout)
        tag, response = work._runtime._value(Event.bytes)
        if code := lib.cluster_work_call(handle, request, tag):
            work._runtime._refused(tag, code)
        del data  # The library has its own copy, so the caller may resize the buffer.
        try:
            result: bytes = await response
        except asyncio.CancelledError:
            if work._work is not None:
                lib.cluster_work_cancel(work._work, tag)
            raise
        return result

    def open_call(self, handler: str, body: Body, timeout: float | None) -> OutgoingCall:
        out, data = ffi.new("uint64_t*"), slice_of(body)
        check(lib.cluster_work_open_call(self._work._handle(), self._filled(handler, data, timeout), out))
        return OutgoingCall(self._work, out[0])

    def _filled(self, handler: str, data: tuple[Any, int], timeout: float | None) -> Any:
        if timeout is not None and timeout <= 0:
            raise TimedOut("the time of the call was over before it began", name="timed out")
        self._request.body = data
        self._request.handler = self._arguments.chars(handler)
        self._request.timeout_ms = milliseconds(timeout)
        return self._request


def _part_of(event: Event) -> bytes | None:
    return None if event.flags & lib.CLUSTER_FLAG_ENDED else event.bytes()


class Streams:
    """A stream of bytes in each direction. `async for` yields the parts that `read` returns."""

    def __init__(self, work: Work, call: int) -> None:
        self._work = work
        self._id = call
        self._next: asyncio.Future[bytes | None] | None = None
        self._is_reading = False

    async def read(self) -> bytes:
        """Returns the next bytes that the other end has written, which need not be those of one
        write, and b"" after the last. A stream that is cut short raises instead. Cancelling a read
        loses no data."""
        if self._is_reading:
            raise RuntimeError("another task is reading from this call")
        self._is_reading = True
        try:
            while (part := await self._read_part()) == b"":
                pass
            return part or b""
        finally:
            self._is_reading = False

    async def _read_part(self) -> bytes | None:
        if self._next is None:
            self._next = self._work._runtime._ask_for(_part_of, lib.cluster_work_read, self._work._handle(), self._id)
            # Its reader may be gone for good, and asyncio would log an error that nobody has taken.
            self._next.add_done_callback(asyncio.Future.exception)
        await asyncio.wait([self._next])
        done, self._next = self._next, None
        return done.result()

    async def write(self, data: Body) -> None:
        """Returns when the other end has room for the data, so a stream of any length needs little
        memory. A write that is cancelled is still sent."""
        await self._work._runtime._ask(lib.cluster_work_write, self._work._handle(), self._id, slice_of(data))

    def __aiter__(self) -> Self:
        return self

    async def __anext__(self) -> bytes:
        if part := await self.read():
            return part
        raise StopAsyncIteration


class OutgoingCall(Streams):
    """A call from `open_call`, with a stream of bytes in each direction.

        async with shards.open_call("film/7", "store") as upload:
            for part in parts:
                await upload.write(part)
            size = await upload.response()

    Leaving the block closes the call, which cancels it unless it has ended.
    """

    def finish(self) -> None:
        """Tells the handler that nothing follows the earlier writes."""
        check(lib.cluster_work_finish(self._work._handle(), self._id))

    async def response(self) -> bytes:
        """Calls `finish`, and returns the handler's result. Call it once. A handler that writes
        waits for `read`. Cancelling it closes the call."""
        try:
            result: bytes = await self._work._runtime._ask_for(Event.bytes, lib.cluster_work_response,
                                                               self._work._handle(), self._id)
        except asyncio.CancelledError:
            self.close()
            raise
        return result

    def close(self) -> None:
        self._work._close_call(self._id)

    def __del__(self) -> None:
        runtime = self._work._runtime
        if not runtime._copy:  # The collector's timing would change a simulation.
            with contextlib.suppress(RuntimeError):  # The loop may be closed.
                runtime._loop.call_soon_threadsafe(self._work._close_call, self._id)

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, kind: type[BaseException] | None, error: BaseException | None,
                        trace: TracebackType | None) -> None:
        self.close()
