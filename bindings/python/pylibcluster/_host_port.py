"""Connections that the host program accepts and dials for a runtime."""
from __future__ import annotations

import asyncio
import dataclasses
import inspect
import socket as sockets
import sys
import threading
import weakref
from typing import TYPE_CHECKING, Any, Awaitable, Callable, Literal

from pylibcluster._errors import error_of
from pylibcluster._library import Arguments, check, described, lib, text
from pylibcluster._options import show_fields

if TYPE_CHECKING:
    from pylibcluster._runtime import Event, Runtime


@dataclasses.dataclass(frozen=True)
class HostConnection:
    """A connected stream socket after the host's handshake. The library detaches or closes it.

    `received` has the bytes that were read beyond that handshake. `peer` is whom the host has
    authenticated: a member's id, or "client" for a peer that may only be a `LogClient`. `address` is
    the peer's "host:port" for log lines.
    """

    socket: sockets.socket
    received: bytes = b""
    peer: int | Literal["client"] | None = None
    address: str | None = None


@dataclasses.dataclass(frozen=True)
class DialRequest:
    """Asks for a connection within `timeout` seconds. `member` is None if any member will do."""

    host: str
    port: int
    member: int | None
    timeout: float


Dial = Callable[[DialRequest], HostConnection | Awaitable[HostConnection]]


def accept(handle: Any, connection: HostConnection, listen: str | None) -> None:
    arguments = Arguments()
    with _socket_of(connection) as socket:
        if handle is None:
            raise error_of(lib.CLUSTER_E_CLOSED, "closed", "the runtime was closed")
        native, endpoint = _native(arguments, connection), arguments.chars(listen)
        check(lib.cluster_runtime_accept(handle, socket.detach(), native, endpoint))


def _socket_of(connection: HostConnection) -> sockets.socket:
    if not isinstance(connection, HostConnection) or not isinstance(connection.socket, sockets.socket):
        raise TypeError(f"expected a HostConnection with a socket.socket, not {connection!r}")
    return connection.socket


def _native(arguments: Arguments, connection: HostConnection) -> Any:
    ssl = sys.modules.get("ssl")
    if ssl is not None and isinstance(connection.socket, ssl.SSLSocket):
        raise TypeError("the library would bypass the encryption of an SSLSocket; hand over one end of "
                        "socket.socketpair(), and copy the bytes")
    native = arguments.struct("cluster_connection")
    arguments.fill(native.received, connection.received)
    native.address = arguments.chars(connection.address)
    if connection.peer == "client":
        native.peer = lib.CLUSTER_PEER_CLIENT
    elif isinstance(connection.peer, int) and not isinstance(connection.peer, bool):
        native.peer, native.member = lib.CLUSTER_PEER_MEMBER, connection.peer
    elif connection.peer is not None:
        raise TypeError(f"peer is {connection.peer!r}; give a member's id, \"client\" or None")
    return native


def _discard(outcome: object) -> None:
    if isinstance(outcome, HostConnection):
        outcome.socket.close()
    elif inspect.iscoroutine(outcome):
        outcome.close()


class Dials:
    """Responds to a runtime's dial events. It does not keep the runtime alive."""

    def __init__(self, runtime: Runtime, dial: Dial) -> None:
        if not callable(dial):
            raise TypeError(f"dial is {dial!r}; give a function that takes a DialRequest")
        self._runtime = weakref.ref(runtime)
        self._loop = asyncio.get_running_loop()
        self._dial = dial
        self._tasks: set[asyncio.Task[None]] = set()

    def start(self, event: Event) -> None:
        if self._handle() is None:
            return
        row, = event.rows("cluster_dial")
        request = DialRequest(text(row.host), row.port, row.member or None, row.timeout_ms / 1000)
        task = self._loop.create_task(self._respond(event.a, request))
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)

    def cancel(self) -> None:
        for task in self._tasks:
            task.cancel()

    def _handle(self) -> Any:
        runtime = self._runtime()
        return None if runtime is None else runtime._runtime

    async def _respond(self, number: int, request: DialRequest) -> None:
        try:
            is_async = inspect.iscoroutinefunction(self._dial)
            connection: Any = self._dial(request) if is_async else await self._on_thread(request)
            if inspect.isawaitable(connection):
                async with asyncio.timeout(request.timeout):
                    connection = await connection
            arguments = Arguments()
            with _socket_of(connection) as socket:
                if (handle := self._handle()) is not None:
                    native = _native(arguments, connection)
                    check(lib.cluster_dial_complete(handle, number, socket.detach(), native))
        except BaseException as failure:
            if (handle := self._handle()) is not None:
                lib.cluster_dial_fail(handle, number, described(failure))
            if not isinstance(failure, Exception):
                raise
            if not isinstance(failure, (OSError, EOFError)):  # These mean that the peer is away.
                self._loop.call_exception_handler({"message": "a dial function failed", "exception": failure})

    def _on_thread(self, request: DialRequest) -> asyncio.Future[Any]:
        """Avoids the loop's executor, where calls that hang would block opening, closing and exit."""
        future: asyncio.Future[Any] = self._loop.create_future()

        def deliver(outcome: object) -> None:
            if future.done():
                _discard(outcome)
            elif isinstance(outcome, Exception):
                future.set_exception(outcome)
            else:
                future.set_result(outcome)

        def call() -> None:
            try:
                outcome: object = self._dial(request)
            except (StopIteration, SystemExit) as failure:  # A future cannot carry these.
                outcome = RuntimeError(f"the function raised {failure!r}")
            except Exception as failure:
                outcome = failure
            try:
                self._loop.call_soon_threadsafe(deliver, outcome)
            except RuntimeError:  # The loop is closed.
                _discard(outcome)

        threading.Thread(target=call, name="cluster-dial", daemon=True).start()
        return future


show_fields(globals())
