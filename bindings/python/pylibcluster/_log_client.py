"""A log for processes that are not its members."""
from __future__ import annotations

import asyncio
from typing import Any, Sequence

from pylibcluster._library import Arguments, copied_text, ffi, lib, listed
from pylibcluster._machine import Entry, entries_of
from pylibcluster._replica import LogHandle
from pylibcluster._runtime import Event, Runtime, opening


class LogClient(LogHandle):
    """Uses a log over the network. Its members must be opened with `serve_clients`."""

    def __init__(self, runtime: Runtime) -> None:
        self._runtime = runtime

    @classmethod
    @opening
    async def open(cls, runtime: Runtime, members: str | Sequence[str], *, cluster: int,
                   log_id: int | None = None, request_timeout: float | None = None,
                   queue_bytes_max: int = 0) -> LogClient:
        """`members` are some of the members' addresses, and `log_id` names the log if they are
        `LogHost`s. Calls wait until a member is found."""
        client = cls(runtime)

        async def open_it() -> None:
            arguments = Arguments()
            options = arguments.struct("cluster_log_client_options")
            options.cluster, options.members = cluster, arguments.chars(listed(members))
            options.log, options.is_hosted = log_id or 0, int(log_id is not None)
            options.request_timeout_ms = round((request_timeout or 0) * 1000)
            options.queue_bytes_max = queue_bytes_max
            out = ffi.new("cluster_log_client**")
            await runtime._checked_in_thread(lib.cluster_log_client_open, runtime._runtime, options, out)
            client._log = out[0]

        await runtime._open(client, open_it)
        return client

    def propose(self, command: bytes, *, timeout: float | None = None) -> asyncio.Future[bytes]:
        """Works like `Log.propose`, and also retries when the connected member is lost."""
        arguments = Arguments()
        return self._ask(lib.cluster_log_client_propose, Event.bytes, arguments.slice(command), timeout=timeout)

    def propose_once(self, key: str | bytes, command: bytes, *,
                     timeout: float | None = None) -> asyncio.Future[bytes]:
        """Works like `Log.propose_once`."""
        arguments = Arguments()
        return self._ask(lib.cluster_log_client_propose_once, Event.bytes, arguments.slice(key),
                         arguments.slice(command), timeout=timeout)

    def query(self, request: bytes, *, timeout: float | None = None) -> asyncio.Future[bytes]:
        """Works like `Log.query` at the connected member, or at another if that one is lost."""
        arguments = Arguments()
        return self._ask(lib.cluster_log_client_query, Event.bytes, arguments.slice(request), timeout=timeout)

    def append(self, data: bytes, *, timeout: float | None = None) -> asyncio.Future[int]:
        """Works like `Log.append`."""
        arguments = Arguments()
        return self._ask_number(lib.cluster_log_client_append, arguments.slice(data), timeout=timeout)

    async def read(self, start: int, end: int, *, bytes_max: int = 1 << 20,
                   timeout: float | None = None) -> list[Entry]:
        """Works like `Log.read` at the connected member."""
        read: list[Entry] = await self._ask(lib.cluster_log_client_read, entries_of, start, end, bytes_max,
                                            timeout=timeout)
        return read

    async def catch_up(self, *, timeout: float | None = None) -> tuple[int, int]:
        """Returns the range (first, end) that a linearizable read must cover."""
        reached: tuple[int, int] = await self._ask(
            lib.cluster_log_client_catch_up, lambda event: (event.a, event.b), timeout=timeout)
        return reached

    def metrics(self) -> str:
        """Returns the metrics in Prometheus' text format."""
        return copied_text(lib.cluster_log_client_metrics, self._handle())

    def _end(self, handle: Any) -> None:
        lib.cluster_log_client_close(handle)
