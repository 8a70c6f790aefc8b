"""The options, status and membership that the replicas of logs and registries share."""
from __future__ import annotations

import asyncio
from dataclasses import dataclass
from typing import Any, Callable, Mapping

from pylibcluster._errors import Closed, InvalidArgument
from pylibcluster._library import Arguments, FilePath, check, copied_text, ffi, lib, text
from pylibcluster._options import show_fields
from pylibcluster._runtime import Event, Part
from pylibcluster._state_waits import in_own_thread, to_the_end


@dataclass(frozen=True, slots=True)
class Member:
    id: int
    address: str
    role: str  # "voter", "witness" or "learner"
    has_joined: bool
    is_heard: bool


@dataclass(frozen=True, slots=True)
class MemberDetails(Member):
    """A member with its progress and with what it announces."""

    chosen_end: int  # It has all entries before this position. 0: unknown.
    label: str  # Empty until the member has been heard.
    priority: int


@dataclass(frozen=True, slots=True)
class Health:
    is_live: bool  # False: the replica has stopped permanently.
    is_ready: bool
    reason: str  # Why it is not ready.


@dataclass(frozen=True, slots=True)
class Status:
    self: int
    first: int
    end: int
    term: int
    leader: int | None
    is_leader: bool
    is_live: bool
    is_ready: bool
    reason: str


@dataclass(frozen=True, slots=True)
class Leadership:
    term: int
    leader: int | None
    is_self: bool


roles = ["voter", "witness", "learner"]


def address_of(text: str) -> tuple[str, int]:
    host, colon, port = text.rpartition(":")
    if not colon or not port.isdigit() or not 0 < int(port) < 65536:
        raise InvalidArgument(f"\"{text}\" is no address; write HOST:PORT", code=1)
    return host.removeprefix("[").removesuffix("]"), int(port)


def unsigned(name: str, value: int, bits: int = 64) -> int:
    if not 0 <= value < 1 << bits:
        raise InvalidArgument(f"{name} is {value}; give a number from 0 to {(1 << bits) - 1}")
    return value


def peer_rows(arguments: Arguments, members: Mapping[int, str]) -> tuple[Any, int]:
    rows = arguments.array("cluster_member", len(members))
    for row, (number, address) in zip(rows, members.items()):
        host, port = address_of(address)
        row.id, row.host, row.port = number, arguments.chars(host), port
    return rows, len(members)


def log_options(arguments: Arguments, *, directory: FilePath | None, cluster: int, self_id: int,
                members: Mapping[int, str], join: str | None, listen: str | None,
                request_timeout: float | None, election_timeout: float | None) -> Any:
    options = arguments.struct("cluster_log_options")
    options.directory = arguments.chars(directory)
    options.cluster = cluster
    options.self = self_id
    options.members, options.member_count = peer_rows(arguments, members)
    options.join = arguments.chars(join)
    if listen is not None:
        host, options.listen_port = address_of(listen)
        options.listen_host = arguments.chars(host)
    log_times(options, request_timeout, election_timeout)
    return options


def member_options(arguments: Arguments, options: Any, priority: int | None, label: str | None,
                   addresses: Mapping[int, str] | None) -> None:
    options.priority, options.has_priority = unsigned("priority", priority or 0, 32), priority is not None
    options.label = arguments.chars(label)
    options.addresses, options.address_count = peer_rows(arguments, addresses or {})


def log_times(options: Any, request_timeout: float | None, election_timeout: float | None) -> None:
    options.request_timeout_ms = round((request_timeout or 0) * 1000)
    options.election_timeout_ms = round((election_timeout or 0) * 1000)
    # A tenth of the election timeout, as in the library's defaults.
    options.heartbeat_interval_ms = round((election_timeout or 0) * 100)


def members_of(event: Event) -> list[Member]:
    found = []
    for row in event.rows("cluster_member"):
        host = ffi.string(row.host).decode()
        host = f"[{host}]" if ":" in host else host
        found.append(Member(row.id, f"{host}:{row.port}", roles[row.role], bool(row.has_joined),
                            bool(row.is_heard)))
    return found


def member_details_of(event: Event) -> list[MemberDetails]:
    details = ffi.cast("cluster_member_details*", event.handle)
    return [MemberDetails(member.id, member.address, member.role, member.has_joined, member.is_heard,
                          row.chosen_end, text(details[i].label), details[i].priority)
            for i, (member, row) in enumerate(zip(members_of(event), event.rows("cluster_member")))]


class LogHandle(Part):
    """Base class for a replica, a writer, a host or a client of a log."""

    _log: Any = None

    def _handle(self) -> Any:
        if self._log is None:
            raise Closed("it was closed", code=7, name="closed")
        return self._log

    def _ask(self, function: Any, make: Callable[[Event], Any], *given: Any,
             timeout: float | None = None) -> asyncio.Future[Any]:
        arguments = Arguments()
        tag, future = self._runtime._value(make)
        code = function(self._handle(), *given, arguments.call(timeout), tag)
        if code != 0:
            self._runtime._refused(tag, code)
        return future

    def _ask_number(self, function: Any, *given: Any,
                    timeout: float | None = None) -> asyncio.Future[int]:
        arguments = Arguments()
        tag, future = self._runtime._number()
        code = function(self._handle(), *given, arguments.call(timeout), tag)
        if code != 0:
            self._runtime._refused(tag, code)
        return future

    async def _undo_opening(self, task: asyncio.Task[None]) -> None:
        """Also waits, so that the caller can use the state and the directory again. A second
        cancellation ends only the wait."""
        await super()._undo_opening(task)
        await asyncio.wait([task])
        if self in self._siblings:
            await self.close()

    async def _close_handle(self) -> None:
        handle, self._log = self._log, None
        if handle is not None:
            await to_the_end(in_own_thread(self._end, handle))

    def _abandon(self) -> None:
        handle, self._log = self._log, None
        if handle is not None:
            self._end(handle)

    def _end(self, handle: Any) -> None:
        """Calls the handle's close function."""
        raise NotImplementedError


class LogView(LogHandle):
    """Status, membership and leadership of the log below a `Log` or a `Registry`."""

    def status(self) -> Status:
        row = ffi.new("cluster_log_status*")
        row.size = ffi.sizeof("cluster_log_status")
        check(lib.cluster_log_read_status(self._handle(), row))
        return Status(row.self, row.first, row.end, row.term, row.leader or None,
                      bool(row.is_leader), bool(row.is_live), bool(row.is_ready),
                      ffi.string(row.reason).decode(errors="replace"))

    def metrics(self) -> str:
        """Returns the metrics in Prometheus' text format."""
        return copied_text(lib.cluster_log_metrics, self._handle())

    def watch_leadership(self, observer: Callable[[Leadership], None]) -> None:
        """Calls `observer` in the event loop with the current leadership and then after each
        change."""
        def changed(event: Event) -> None:
            observer(Leadership(event.a, event.b or None, event.flags & lib.CLUSTER_FLAG_SELF != 0))

        check(lib.cluster_log_watch_leadership(self._handle(), self._runtime._stream(changed)))

    def watch_health(self, observer: Callable[[Health], None]) -> None:
        """Does the same for the replica's health."""
        def changed(event: Event) -> None:
            observer(Health(event.flags & lib.CLUSTER_FLAG_LIVE != 0, event.flags & lib.CLUSTER_FLAG_READY != 0,
                            event.text()))

        check(lib.cluster_log_watch_health(self._handle(), self._runtime._stream(changed)))

    def set_priority(self, priority: int) -> None:
        """Replaces this member's priority until it is closed. 0: it never leads."""
        check(lib.cluster_log_set_priority(self._handle(), unsigned("priority", priority, 32)))

    async def members(self) -> list[Member]:
        tag, future = self._runtime._value(members_of)
        check(lib.cluster_log_members(self._handle(), tag))
        found: list[Member] = await future
        return found

    async def member_details(self) -> list[MemberDetails]:
        """Returns the members with their labels, priorities and progress."""
        found: list[MemberDetails] = await self._runtime._ask_for(member_details_of, lib.cluster_log_members,
                                                                  self._handle())
        return found

    async def add_member(self, address: str, role: str = "learner", *, host_id: int = 0,
                         timeout: float | None = None) -> str:
        """Adds a member and returns the token with which it is opened (`join`). For a log of a
        `LogHost`, `host_id` is the new host's `self_id`."""
        arguments = Arguments()
        host, port = address_of(address)
        token: str = await self._ask(lib.cluster_log_add_host, Event.text, host_id, arguments.chars(host),
                                     port, roles.index(role), timeout=timeout)
        return token

    async def replace_member(self, old: int, new: int, *, timeout: float | None = None) -> list[Member]:
        """Completes a move: waits until the learner `new` has caught up, makes it a voter, and
        removes `old`. It can be repeated."""
        now: list[Member] = await self._ask(lib.cluster_log_replace_member, members_of, old, new,
                                            timeout=timeout)
        return now

    async def set_role(self, member: int, role: str, *, timeout: float | None = None) -> list[Member]:
        now: list[Member] = await self._ask(lib.cluster_log_set_role, members_of, member,
                                            roles.index(role), timeout=timeout)
        return now

    async def set_address(self, member: int, address: str, *, timeout: float | None = None) -> list[Member]:
        """Records a member's new address. Without a quorum, use the option `addresses`."""
        host, port = address_of(address)
        now: list[Member] = await self._ask(lib.cluster_log_set_address, members_of, member,
                                            Arguments().chars(host), port, timeout=timeout)
        return now

    async def remove_member(self, member: int, *, timeout: float | None = None) -> list[Member]:
        now: list[Member] = await self._ask(lib.cluster_log_remove_member, members_of, member,
                                            timeout=timeout)
        return now

    async def transfer_leadership(self, member: int, *, timeout: float | None = None) -> None:
        await self._ask(lib.cluster_log_transfer, lambda event: None, member, timeout=timeout)


show_fields(globals())
