"""Many logs in one process."""
from __future__ import annotations

import asyncio
import functools
from typing import Any, Callable, Mapping, Unpack

from pylibcluster._library import Arguments, FilePath, copied_text, ffi, lib
from pylibcluster._log import Log, positions_of
from pylibcluster._log_options import LogOptions, set_or_turn_off
from pylibcluster._options import check_options, show_fields
from pylibcluster._replica import LogHandle, peer_rows
from pylibcluster._runtime import Runtime, opening
from pylibcluster._state_waits import checked_in_own_thread


class LogHost(LogHandle):
    """Runs many logs, such as the shards of a database, on one port and one store. Logs that are
    open when it is closed keep working, and keep the port and the directory."""

    self_id: int  # This host's number in all of its logs.
    address: str  # Where it listens.

    def __init__(self, runtime: Runtime) -> None:
        self._runtime = runtime
        self._calls: set[asyncio.Future[None]] = set()  # They use the handle on other threads.

    @classmethod
    @opening
    async def open(cls, runtime: Runtime, directory: FilePath, *, listen: str, cluster: int = 0,
                   self_id: int = 0, balance_leaders: bool = True, silence_max: float | None = None,
                   beat_interval: float | None = None, store_bytes_max: int = 0,
                   transfers_max: int | None = None, transfer_bytes_per_second: int | None = None,
                   addresses: Mapping[int, str] | None = None) -> LogHost:
        """Opens the host in `directory`. An existing one knows `cluster` and `self_id`. A host
        that is silent for `silence_max` seconds counts as failed.

        `transfers_max` and `transfer_bytes_per_second` limit the copies of all logs' states, in
        each direction; 0: no limit. `addresses` are those of hosts that have moved.
        """
        host = cls(runtime)

        async def open_it() -> None:
            arguments = Arguments()
            options = arguments.struct("cluster_log_host_options")
            options.directory, options.listen = arguments.chars(directory), arguments.chars(listen)
            options.cluster, options.self = cluster, self_id
            options.keep_leaders = int(not balance_leaders)
            options.silence_max_ms = round((silence_max or 0) * 1000)
            options.beat_interval_ms = round((beat_interval or 0) * 1000)
            options.store_bytes_max = store_bytes_max
            set_or_turn_off(options, "transfers_max", transfers_max)
            set_or_turn_off(options, "transfer_bytes_per_second", transfer_bytes_per_second)
            options.addresses, options.address_count = peer_rows(arguments, addresses or {})
            out = ffi.new("cluster_log_host**")
            await runtime._checked_in_thread(lib.cluster_log_host_open, runtime._runtime, options, out)
            host._log = out[0]
            host.self_id = lib.cluster_log_host_self(out[0])
            host.address = copied_text(lib.cluster_log_host_endpoint, out[0])

        await runtime._open(host, open_it)
        return host

    @opening
    async def open_log(self, log_id: int, **options: Unpack[LogOptions]) -> Log:
        """Opens the log that has this id at all its members. A new one needs `members` or `join`."""
        return await self._open_log(options, lib.cluster_log_host_open_log, log_id)

    @opening
    async def found_log(self, log_id: int, **options: Unpack[LogOptions]) -> Log:
        """Creates a new log, like `Log.found`."""
        return await self._open_log(options, lib.cluster_log_host_found_log, log_id)

    @opening
    async def restore_log(self, log_id: int, path: FilePath, **options: Unpack[LogOptions]) -> Log:
        """Creates a log from a file of `Log.backup`, with this host as its only member."""
        return await self._open_log(options, lib.cluster_log_host_restore_log, log_id, Arguments().chars(path))

    @opening
    async def recover_log(self, log_id: int, **options: Unpack[LogOptions]) -> Log:
        """Opens a log that has lost its quorum for good, with this host as its only member."""
        return await self._open_log(options, lib.cluster_log_host_recover_log, log_id)

    async def remove_log(self, log_id: int) -> None:
        """Deletes this host's replica, which must be closed. The files of a `DurableState` are the
        caller's to delete."""
        await self._call(lib.cluster_log_host_remove_log, log_id)

    async def logs(self) -> list[int]:
        """Returns the ids of the host's logs, open or not."""
        ids: list[int] = await self._runtime._ask_for(positions_of, lib.cluster_log_host_logs, self._handle())
        return ids

    def metrics(self) -> str:
        """Returns the metrics of the shared parts in Prometheus' text format."""
        return copied_text(lib.cluster_log_host_metrics, self._handle())

    async def _open_log(self, options: LogOptions, function: Callable[..., int], *given: Any) -> Log:
        check_options("A log of a LogHost", options, LogOptions)
        return await Log(self._runtime)._open(functools.partial(self._call, function, *given), options)

    def _call(self, function: Callable[..., int], *given: Any) -> asyncio.Future[None]:
        call = checked_in_own_thread(function, self._handle(), *given)
        self._calls.add(call)
        call.add_done_callback(self._calls.discard)
        return asyncio.shield(call)

    async def _close_handle(self) -> None:
        while self._calls:
            await asyncio.wait(self._calls)
        await super()._close_handle()

    def _end(self, handle: Any) -> None:
        lib.cluster_log_host_close(handle)


show_fields(globals())
