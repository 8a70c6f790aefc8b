"""The exceptions of this package: one class for each error code that programs handle."""
from __future__ import annotations

from typing import Any

from pylibcluster._options import show_fields
from pylibcluster._tables import ERROR_CODES


class ClusterError(Exception):
    """A call failed. `code` is the error's number in cluster/c.h, and `name` is its name in
    words."""

    code: int = 21
    #: True if the call may have taken effect despite the error. The caller decides whether to
    #: retry.
    may_have_been_applied: bool
    #: After a watch has ended: the revision from which a new watch continues.
    resume_from: int = 0
    #: A stable name for the cause, such as "missing_right". Empty: the code says it all.
    reason: str = ""
    #: The values of that reason, such as {"right": "kill"}.
    reason_values: dict[str, str]

    def __init__(self, message: str, *, code: int | None = None, name: str = "",
                 may_have_been_applied: bool = False) -> None:
        super().__init__(message)
        if code is not None:
            self.code = code
        self.name = name
        self.reason_values = {}
        self.may_have_been_applied = may_have_been_applied

    def __str__(self) -> str:
        text = f"{self.name}: {self.args[0]}" if self.name else str(self.args[0])
        return text + (" (may have been applied)" if self.may_have_been_applied else "")


class InvalidArgument(ClusterError, ValueError):
    code = 1


class NotFound(ClusterError, LookupError):
    code = 2


class AlreadyExists(ClusterError):
    code = 3


class Fenced(ClusterError):
    """A newer writer or owner has taken over. Stop acting as one."""
    code = 4


class NoLeader(ClusterError):
    """No leader could be reached. A majority of the voters must be running."""
    code = 5


class TimedOut(ClusterError, TimeoutError):
    code = 6


class Closed(ClusterError):
    code = 7


class Overloaded(ClusterError):
    code = 8


class TooLarge(ClusterError, ValueError):
    code = 9


class Truncated(ClusterError):
    """The requested data is no longer kept."""
    code = 10


class StorageFailed(ClusterError, OSError):
    """The disk failed, is full, or holds contradictory data. This replica has stopped."""
    code = 12


class WrongCluster(ClusterError):
    code = 15


class Unsupported(ClusterError):
    code = 16


class PermissionDenied(ClusterError):
    code = 17


class Cancelled(ClusterError):
    """The operation was given up. (A cancelled task gets asyncio's own exception instead.)"""
    code = 22


class Conflict(ClusterError):
    """The object does not have the expected revision. Read it again."""
    code = 25


class ResultLost(ClusterError):
    """The proposal was applied, but its result is no longer kept."""
    code = 26


_classes: dict[int, type[ClusterError]] = {kind.code: kind for kind in (
    InvalidArgument, NotFound, Fenced, NoLeader, TimedOut, Closed, Overloaded, TooLarge, Truncated,
    StorageFailed, WrongCluster, Unsupported, Cancelled, AlreadyExists, PermissionDenied, Conflict,
    ResultLost)}
_classes.update({11: StorageFailed, 23: StorageFailed, 24: StorageFailed})


def error_of(code: int, name: str, message: str, may_have_been_applied: bool = False) -> ClusterError:
    return _classes.get(code, ClusterError)(message, code=code, name=name,
                                            may_have_been_applied=may_have_been_applied)


def with_reason(error: ClusterError, reason: Any) -> ClusterError:
    """`reason` is the decoded JSON of a typed reason, or None."""
    if isinstance(reason, dict):
        error.reason, error.reason_values = reason.get("name", ""), reason.get("values", {})
    return error


def error_named(word: str, message: str, may_have_been_applied: bool = False) -> ClusterError:
    """Takes a code as the HTTP API writes it: "not_found"."""
    return error_of(*ERROR_CODES.get(word, ERROR_CODES["failed"]), message, may_have_been_applied)


show_fields(globals())
