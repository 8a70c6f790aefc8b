"""Calls and streams by name, on which the generated methods of `Client` are built."""
from __future__ import annotations

import asyncio
import contextlib
from collections.abc import AsyncIterator, Callable
from typing import Any, Self, TypeVar

from pylibcluster._errors import Closed, InvalidArgument
from pylibcluster._library import Arguments, check, ffi, lib
from pylibcluster._records import decode, encode
from pylibcluster._runtime import Event, Part, Runtime

_Value = TypeVar("_Value")


def milliseconds(timeout: float | None) -> int:
    # An expired timeout must not become 0, which means "the default".
    return 0 if timeout is None else max(1, round(min(timeout * 1000, 2**62)))


class Connection(Part):
    """Owns the handles of a client and of its streams."""

    def __init__(self, runtime: Runtime, client: Any) -> None:
        self._runtime = runtime
        self._client = client
        self.streams: set[Any] = set()
        self._siblings = runtime._parts
        self._siblings.append(self)

    def handle(self) -> Any:
        if self._client is None:
            raise Closed("the client was closed", name="closed")
        return self._client

    def cancel(self, tag: int) -> None:
        if self._client is not None:
            lib.cluster_client_cancel(self._client, tag)

    def close_stream(self, stream: Any) -> None:
        if stream in self.streams:
            self.streams.remove(stream)
            lib.cluster_stream_close(stream)

    def _release(self) -> Any:
        while self.streams:
            lib.cluster_stream_close(self.streams.pop())
        client, self._client = self._client, None
        return client

    async def _close_handle(self) -> None:
        if (client := self._release()) is not None:
            await self._runtime._in_thread(lib.cluster_client_close, client)

    def _abandon(self) -> None:
        if (client := self._release()) is not None:
            lib.cluster_client_close(client)


class Stream(AsyncIterator[_Value]):
    """Values that arrive over time: `async for event in client.logs("web", follow=True)`.

    The work begins with the first read. It ends with `aclose`, with an `async with` block, or when
    the stream is dropped. A read that is cancelled or times out loses no value.
    """

    def __init__(self, connection: Connection, kind: type[_Value], open_it: Callable[[Any], int]) -> None:
        self._connection = connection
        self._kind = kind
        self._open = open_it
        self._stream: Any = None
        self._next: asyncio.Future[bytes] | None = None
        self._is_reading = False
        self._has_ended = False

    def _request(self) -> asyncio.Future[bytes]:
        self._connection.handle()
        if self._stream is None:
            out = ffi.new("cluster_stream**")
            check(self._open(out))
            self._stream = out[0]
            self._connection.streams.add(self._stream)
        request = self._connection._runtime._ask_for(Event.bytes, lib.cluster_stream_next, self._stream)
        # Keeps asyncio from reporting an error that nobody reads any more.
        request.add_done_callback(lambda done: done.exception())
        return request

    async def __anext__(self) -> _Value:
        if self._has_ended:
            raise StopAsyncIteration
        if self._is_reading:
            raise InvalidArgument("another task is reading this stream", name="invalid argument")
        request = self._next = self._next or self._request()
        self._is_reading = True
        try:
            await asyncio.wait([request])
        finally:
            self._is_reading = False
        self._next = None
        if text := request.result():
            return decode(self._kind, text)
        await self.aclose()
        raise StopAsyncIteration

    async def aclose(self) -> None:
        """Cancels the stream's work. A read that waits raises `Closed`."""
        self._has_ended = True
        stream, self._stream = self._stream, None
        self._connection.close_stream(stream)

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *error: object) -> None:
        await self.aclose()

    def __del__(self) -> None:
        # Any thread may run this, also after the loop was closed.
        if self._stream in self._connection.streams:
            with contextlib.suppress(RuntimeError):
                self._connection._runtime._loop.call_soon_threadsafe(self._connection.close_stream, self._stream)


class Caller:
    def __init__(self, connection: Connection, token: str | None = None, project: str | None = None) -> None:
        self._connection = connection
        self._token = token
        self._project = project

    def _start(self, function: Callable[..., int], method: str, timeout: float | None, given: bytes, last: Any) -> int:
        arguments = Arguments()
        options = arguments.struct("cluster_method_options")
        options.timeout_ms, options.token = milliseconds(timeout), arguments.chars(self._token)
        options.project = arguments.chars(self._project)
        return function(self._connection.handle(), method.encode(), given, options, last)

    async def _call(self, kind: type[_Value], method: str, timeout: float | None, arguments: dict[str, object]) -> _Value:
        runtime = self._connection._runtime
        tag, result = runtime._value(Event.bytes)
        try:
            check(self._start(lib.cluster_client_call, method, timeout, encode(arguments), tag))
            return decode(kind, await result)
        except asyncio.CancelledError:
            self._connection.cancel(tag)
            raise
        finally:
            runtime._forget(tag)

    def _stream(self, kind: type[_Value], method: str, timeout: float | None,
                arguments: dict[str, object]) -> Stream[_Value]:
        given = encode(arguments)
        return Stream(self._connection, kind,
                      lambda out: self._start(lib.cluster_client_stream, method, timeout, given, out))
