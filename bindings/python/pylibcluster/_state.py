"""States that answer proposals, in memory or on disk. The library's threads call them."""
from __future__ import annotations

import abc
from dataclasses import dataclass
from pathlib import Path
from typing import BinaryIO, Callable, Iterable

from pylibcluster._library import FilePath
from pylibcluster._machine import Entry
from pylibcluster._options import show_fields

#: Writes one view of a state to the file that it is given.
SnapshotJob = Callable[[BinaryIO], object]


class ReplicatedState(abc.ABC):
    """State in memory that answers `Log.propose`. Each start restores the newest snapshot and
    applies the entries after it.

    Threads of the library call the methods one at a time until the log is closed, so lock what the
    event loop reads. The methods may block, but must not wait for their log. A failed snapshot is
    discarded; every other exception stops this replica.
    """

    @abc.abstractmethod
    def apply(self, entry: Entry) -> bytes | None:
        """Applies one command and returns the result for its proposer; None counts as b"". It must
        be deterministic. To reject a command, return a result that says so."""

    @abc.abstractmethod
    def begin_snapshot(self) -> SnapshotJob:
        """Quickly returns a function that writes the present state. That function runs at most
        once, in parallel with `apply`, so it must own a copy or a read transaction."""

    @abc.abstractmethod
    def restore(self, snapshot: BinaryIO) -> None:
        """Replaces the state with the snapshot's. A read raises if the sender is lost; a
        `DurableState` must then stay as it was, and gets another snapshot."""


@dataclass(frozen=True, slots=True)
class StateCheckpoint:
    """How far a `DurableState` has come. Store both fields with the data."""

    applied_end: int = 0  # All entries before this one are applied. 0: the state is new.
    log_state: bytes = b""  # Opaque.


class DurableState(ReplicatedState):
    """State on disk. Each start resumes at its checkpoint. A snapshot includes the checkpoint, and
    `restore` replaces it together with the data, atomically and durably."""

    @abc.abstractmethod
    def checkpoint(self) -> StateCheckpoint:
        """Returns the stored checkpoint. It is called first, and after each `restore`."""

    @abc.abstractmethod
    def commit(self, checkpoint: StateCheckpoint) -> None:
        """Stores the changes since the last commit and the checkpoint in one transaction. It need
        not sync."""

    @abc.abstractmethod
    def sync(self) -> None:
        """Makes all committed transactions durable."""


class QueryableState(abc.ABC):
    """A further base class for a state that answers `Log.query` and `LogClient.query`."""

    @abc.abstractmethod
    def answer_query(self, request: bytes) -> bytes | None:
        """Answers without changing the state. An exception goes to the caller and stops nothing; a
        `ClusterError` keeps its code."""


class SizedState(abc.ABC):
    """A further base class for a `DurableState` that knows its size."""

    @abc.abstractmethod
    def estimate_state_bytes(self) -> int:
        """Estimates the size of a copy; 0: unknown. It decides how many entries are kept for an
        absent member. It is called after each `sync`, so it must be quick."""


class DiscardableState(abc.ABC):
    """A further base class for a `DurableState` that may not fit on its disk twice."""

    @abc.abstractmethod
    def discard_outdated_state(self) -> None:
        """Makes the state new and empty, atomically and durably. It is called only for an outdated
        state that leaves no room for its replacement. `restore` reports that with the `OSError`
        ENOSPC."""


class StateFiles(abc.ABC):
    """A further base class for a `DurableState` whose files never change once they are written.
    Members then fetch only the files that they lack, and resume after a restart."""

    @abc.abstractmethod
    def transfer_directory(self) -> FilePath:
        """Names a directory on the state's file system that the log may create, fill and empty. The
        event loop calls it once, when the log is opened."""

    @abc.abstractmethod
    def link_files(self, directory: Path) -> None:
        """Creates `directory` with the state's files after the last `commit`, mostly as hard links."""

    @abc.abstractmethod
    def adopt_files(self, directory: Path) -> None:
        """Replaces the state with these files, atomically and durably. It may rename `directory`."""


class SessionStore(abc.ABC):
    """A further base class for a `DurableState` with a table for the log's sessions and keys, so
    that a commit stores only those that changed. Snapshots include the table. Once one member has
    it, all need it."""

    @abc.abstractmethod
    def put_session(self, key: bytes, value: bytes) -> None:
        """Belongs to the transaction that the next `commit` ends. An empty value deletes the record."""

    @abc.abstractmethod
    def load_sessions(self) -> Iterable[tuple[bytes, bytes]]:
        """Returns all committed keys with their values, in any order."""


show_fields(globals())
