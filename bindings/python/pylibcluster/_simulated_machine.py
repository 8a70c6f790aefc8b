"""Checks in a simulation that all copies apply the same entries and reach the same states."""
from __future__ import annotations

from typing import Any, Callable, Sequence

from pylibcluster._library import bytes_of
from pylibcluster._machine import Entry, StateMachine
from pylibcluster._state import ReplicatedState


def _shown(data: bytes) -> str:
    return repr(data[:200]) + ("..." if len(data) > 200 else "")


class Agreement:
    """Compares what the copies of one log have applied."""

    def __init__(self, fail: Callable[[str], None], compares_states: bool) -> None:
        self._fail = fail
        self.compares_states = compares_states
        self._applied: dict[int, tuple[int, bytes, int]] = {}
        self._states: dict[int, tuple[int, bytes, str]] = {}
        self._results: dict[int, tuple[int, bytes]] = {}

    def on_result(self, node: int, position: int, result: bytes) -> None:
        other, known = self._results.setdefault(position, (node, result))
        if known != result:
            self._fail(f"at position {position} `apply` returned {_shown(result)} on node {node} and "
                       f"{_shown(known)} on node {other}: it depends on more than the entries, or a "
                       "snapshot does not hold all of the state")

    def on_applied(self, node: int, last: int, entry: Entry) -> None:
        known_last, data, other = self._applied.setdefault(entry.position, (last, entry.data, node))
        if data != entry.data or last != known_last:
            self._fail(f"node {node} applied {_shown(entry.data)} at position {entry.position} after "
                       f"{last}, and node {other} {_shown(data)} after {known_last}")

    def on_state(self, node: int, after: int, state: bytes, how: str) -> None:
        here = f"node {node} ({how})"
        digest, known, there = self._states.setdefault(after, (hash(state), state[:201], here))
        if digest != hash(state):
            self._fail(f"after position {after} the state of {here} is {_shown(state)}, and that of "
                       f"{there} {_shown(known)}: `apply` depends on more than the entries, or "
                       "`snapshot` does not hold all of the state, or writes equal states differently")


class CheckedMachine(StateMachine):
    """Wraps the program's state machine to check it. Snapshots are prefixed with the last
    applied position."""

    def __init__(self, node: int, machine: StateMachine, agreement: Agreement) -> None:
        self._node = node
        self._machine = machine
        self._agreement = agreement
        self._last = 0

    def apply(self, entries: Sequence[Entry]) -> None:
        for entry in entries:
            self._agreement.on_applied(self._node, self._last, entry)
            self._last = entry.position
        self._machine.apply(entries)
        self._look("by its entries")

    def snapshot(self) -> bytes:
        return self._last.to_bytes(8, "little") + self._machine.snapshot()

    def restore(self, snapshot: bytes) -> None:
        self._last = int.from_bytes(snapshot[:8], "little")
        self._machine.restore(snapshot[8:])
        self._look("from a snapshot")

    def _look(self, how: str) -> None:
        if self._agreement.compares_states:
            self._agreement.on_state(self._node, self._last, self._machine.snapshot(), how)


class CheckedState:
    """Wraps the program's state to compare the results of `apply`."""

    def __init__(self, node: int, state: ReplicatedState, agreement: Agreement) -> None:
        self._node = node
        self.__wrapped__ = state
        self._agreement = agreement

    def apply(self, entry: Entry) -> bytes | None:
        result = self.__wrapped__.apply(entry)
        self._agreement.on_result(self._node, entry.position, b"" if result is None else bytes_of(result))
        return result

    def __getattr__(self, name: str) -> Any:
        return getattr(self.__wrapped__, name)
