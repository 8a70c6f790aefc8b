"""Blocking calls and streams, on which the generated methods of `SyncClient` are built."""
from __future__ import annotations

import copy
from collections.abc import Iterator
from typing import Self, TypeVar

from pylibcluster._caller import Caller, Stream
from pylibcluster._loop_thread import LoopThread

_Value = TypeVar("_Value")


class SyncStream(Iterator[_Value]):
    """Values that arrive over time: `for event in client.task_api.logs("web", follow=True)`.

    The work begins with the first read. It ends with `close`, with a `with` block, or when the
    stream is dropped. Reading can continue after Ctrl-C or a timeout.
    """

    def __init__(self, run: LoopThread, stream: Stream[_Value]) -> None:
        self._run = run
        self._stream = stream
        self._unread: list[_Value] = []  # Keeps a value that arrives together with Ctrl-C.

    def __next__(self) -> _Value:
        async def read() -> None:
            self._unread.append(await anext(self._stream))

        try:
            if not self._unread:
                self._run(read)
        except StopAsyncIteration:
            raise StopIteration from None
        return self._unread.pop(0)

    def close(self) -> None:
        """Cancels the stream's work. A read that waits in another thread raises `Closed`."""
        if self._run._is_usable():
            self._run(self._stream.aclose)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *error: object) -> None:
        self.close()


class SyncCaller:
    def __init__(self, run: LoopThread, client: Caller) -> None:
        self._run = run
        self._client = client

    def with_token(self, token: str) -> Self:
        """Returns a client on the same connections that has only the permissions of this access token."""
        return self._derived(self._client.with_token(token))

    def with_project(self, project: str) -> Self:
        """Returns a client on the same connections whose plain names, specs and lists concern this project."""
        return self._derived(self._client.with_project(project))

    def close(self) -> None:
        """Ends the calls and streams of a client that has connections of its own, also in other threads."""
        if self._run._is_usable():
            self._run(self._client.close)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *error: object) -> None:
        self.close()

    def _derived(self, client: Caller) -> Self:
        other = copy.copy(self)
        other._client = client
        return other

    def _call(self, kind: type[_Value], method: str, timeout: float | None, arguments: dict[str, object]) -> _Value:
        async def call() -> _Value:
            return await self._client._call(kind, method, timeout, arguments)

        return self._run(call)

    def _stream(self, kind: type[_Value], method: str, timeout: float | None,
                arguments: dict[str, object]) -> SyncStream[_Value]:
        return SyncStream(self._run, self._client._stream(kind, method, timeout, arguments))
