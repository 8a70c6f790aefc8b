"""Calls and streams by name, on which the generated methods of clients are built. It needs no library."""
from __future__ import annotations

import asyncio
import copy
from collections.abc import AsyncIterator
from dataclasses import dataclass
from typing import Protocol, Self, TypeVar

from pylibcluster._errors import InvalidArgument
from pylibcluster._records import decode, encode

_Value = TypeVar("_Value")


@dataclass(frozen=True)
class Call:
    method: str
    arguments: bytes  # JSON.
    timeout: float | None = None
    token: str | None = None
    project: str | None = None


class Source(Protocol):
    """The values of one stream."""

    def read(self) -> asyncio.Future[bytes]:
        """Yields the JSON of the next value, or no bytes at the end."""

    def close(self) -> None: ...


class Transport(Protocol):
    """Carries calls through the library, or over HTTP."""

    async def call(self, call: Call) -> bytes: ...

    def open(self, call: Call) -> Source: ...

    async def close(self) -> None: ...


class Stream(AsyncIterator[_Value]):
    """Values that arrive over time: `async for event in client.task_api.logs("web", follow=True)`.

    The work begins with the first read. It ends with `aclose`, with an `async with` block, or when
    the stream is dropped. A read that is cancelled or times out loses no value.
    """

    def __init__(self, source: Source, kind: type[_Value]) -> None:
        self._source = source
        self._kind = kind
        self._loop: asyncio.AbstractEventLoop | None = None  # That of the reads.
        self._next: asyncio.Future[bytes] | None = None
        self._is_reading = False
        self._has_ended = False

    async def __anext__(self) -> _Value:
        if self._has_ended:
            raise StopAsyncIteration
        if self._is_reading:
            raise InvalidArgument("another task is reading this stream", name="invalid argument")
        self._loop = asyncio.get_running_loop()
        request = self._next = self._next or unreported(self._source.read())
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
        self._source.close()

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *error: object) -> None:
        await self.aclose()

    def __del__(self) -> None:
        # Any thread may run this.
        if self._loop is not None and not self._has_ended:
            try:
                self._loop.call_soon_threadsafe(self._source.close)
            except RuntimeError:
                pass  # The loop was closed.


def unreported(future: asyncio.Future[_Value]) -> asyncio.Future[_Value]:
    """Keeps asyncio from reporting an error that nobody reads any more."""
    future.add_done_callback(lambda done: done.cancelled() or done.exception())
    return future


class Caller:
    _owns_connection = False

    def __init__(self, connection: Transport, token: str | None = None, project: str | None = None) -> None:
        self._connection = connection
        self._token = token
        self._project = project

    def with_token(self, token: str) -> Self:
        """Returns a client on the same connections that has only the permissions of this access token."""
        return self._derived(token or "", self._project)

    def with_project(self, project: str) -> Self:
        """Returns a client on the same connections whose plain names, specs and lists concern this
        project. Results have qualified names such as "shop~web"."""
        return self._derived(self._token, project)

    async def close(self) -> None:
        """Ends the calls and streams of a client that has connections of its own. Others end with
        the node or the client that they came from."""
        if self._owns_connection:
            await self._connection.close()

    def _derived(self, token: str | None, project: str | None) -> Self:
        other = copy.copy(self)
        other._token, other._project, other._owns_connection = token, project, False
        return other

    async def _call(self, kind: type[_Value], method: str, timeout: float | None, arguments: dict[str, object]) -> _Value:
        call = Call(method, encode(arguments), timeout, self._token, self._project)
        return decode(kind, await self._connection.call(call))

    def _stream(self, kind: type[_Value], method: str, timeout: float | None,
                arguments: dict[str, object]) -> Stream[_Value]:
        return Stream(self._connection.open(Call(method, encode(arguments), timeout, self._token, self._project)), kind)
