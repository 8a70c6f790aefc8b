"""Changes of the cluster's state: agents, frameworks, roles, jobs and tasks."""
from __future__ import annotations

import json
from dataclasses import dataclass
from typing import Any, AsyncIterator, Sequence

from pylibcluster._errors import error_of
from pylibcluster._library import Arguments, ffi, lib, listed, text
from pylibcluster._options import show_fields
from pylibcluster._runtime import Event, Part, Runtime, opening


@dataclass(frozen=True, slots=True)
class RowChange:
    """A row that was added, has changed, or was removed; then `row` is None. The fields of `row` are
    those that `cluster TABLE --json` prints."""
    table: str  # "agents", "frameworks", "roles", "jobs" or "tasks".
    key: str  # Its id; FRAMEWORK/TASK for tasks.
    row: dict[str, Any] | None


@dataclass(frozen=True, slots=True)
class EventBatch:
    """Changes in their order. After each batch that is not partial, whoever applied all of them has
    exactly the state at the log's `position`."""
    changes: list[RowChange]
    cursor: str  # With it, another stream continues after this batch.
    position: int
    is_reset: bool  # Forget all rows before you apply this batch.
    is_partial: bool  # More changes follow before the state is complete.

    def apply(self, tables: dict[str, dict[str, dict[str, Any]]]) -> None:
        """Updates rows by table and key."""
        if self.is_reset:
            tables.clear()
        for change in self.changes:
            rows = tables.setdefault(change.table, {})
            if change.row is None:
                rows.pop(change.key, None)
            else:
                rows[change.key] = change.row


class EventStream(Part):
    """Use it as `async for batch in stream`. The first batches have all rows, and later ones those that
    have changed. It waits while no master leads."""

    def __init__(self, runtime: Runtime) -> None:
        self._runtime = runtime
        self._events: Any = None

    @classmethod
    @opening
    async def open(cls, runtime: Runtime, masters: str | Sequence[str], *, cursor: str = "",
                   token: str | None = None) -> EventStream:
        """`masters` are addresses of some masters. `cursor` is that of an earlier batch, or "now" for
        later changes only. `token` proves who this program is; without one, the runtime's certificate
        does."""
        arguments = Arguments()
        options = arguments.struct("cluster_events_options")
        options.masters = arguments.chars(listed(masters))
        options.cursor, options.token = arguments.chars(cursor), arguments.chars(token)
        stream = cls(runtime)

        async def open_it() -> None:
            out = ffi.new("cluster_events**")
            await runtime._checked_in_thread(lib.cluster_events_open, runtime._runtime, options, out)
            stream._events = out[0]

        await runtime._open(stream, open_it)
        return stream

    def __aiter__(self) -> AsyncIterator[EventBatch]:
        return self

    async def __anext__(self) -> EventBatch:
        if self._events is None:
            raise error_of(lib.CLUSTER_E_CLOSED, "closed", "the stream was closed")
        batch: EventBatch = await self._runtime._ask_for(self._batch, lib.cluster_events_next,
                                                         self._events)
        return batch

    @staticmethod
    def _batch(event: Event) -> EventBatch:
        [given] = event.rows("cluster_state_changes")
        changes = []
        for i in range(given.row_count):
            row = given.rows[i]
            content = text(row.row)
            changes.append(RowChange(text(row.table), text(row.key),
                                     json.loads(content) if content else None))
        return EventBatch(changes, text(given.cursor), event.a,
                          event.flags & lib.CLUSTER_FLAG_FIRST != 0,
                          event.flags & lib.CLUSTER_FLAG_MORE != 0)

    async def _close_handle(self) -> None:
        events, self._events = self._events, None
        if events is not None:
            await self._runtime._in_thread(lib.cluster_events_close, events)

    def _abandon(self) -> None:
        events, self._events = self._events, None
        if events is not None:
            lib.cluster_events_close(events)


show_fields(globals())
