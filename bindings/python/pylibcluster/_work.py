"""Shared work: the copies of a program share out pieces of it among themselves."""
from __future__ import annotations

import asyncio
import logging
import threading
from dataclasses import dataclass
from types import TracebackType
from typing import (TYPE_CHECKING, Any, Awaitable, Callable, Coroutine, Mapping, NamedTuple,
                    TypedDict, TypeVar, Unpack, overload)

from pylibcluster._errors import Closed, ClusterError, InvalidArgument, TimedOut
from pylibcluster._handlers import Handler, Server
from pylibcluster._library import Arguments, bytes_of, c_message, c_string, check, ffi, lib, text
from pylibcluster._options import check_options, show_fields
from pylibcluster._runtime import Event, Part, is_async
from pylibcluster._work_calls import Body, OutgoingCall, Target

if TYPE_CHECKING:
    from pylibcluster._registry import Registry


class WorkOptions(TypedDict, total=False):
    """Options of this copy."""
    address: str  # Where others reach this copy's service. Any text.
    member: str  # This copy's name. Default: the node's address, or without a node a random one.
    attributes: Mapping[str, str]  # {"rack": "a"}, for `spread_over`.
    capacity: str  # "cpus:4": the total that its pieces may use.
    ttl: float  # Seconds until others replace a copy that has died. Default: 3.
    space: str  # The namespace of the keys used.
    #: A piece goes only to a copy whose version is at least that of its earlier owners. Default: 0.
    version: int


class WorkSpec(TypedDict, total=False):
    """The number of pieces of a kind and where they may run. Times are in seconds."""
    count: int  # Pieces, numbered from 0. Default: 1.
    per_member_max: int  # Maximum of pieces on one copy. 0: no limit.
    spread_over: str  # An attribute of copies. Pieces are spread evenly over its values first.
    each: str  # "cpus:1": the part of its copy's `capacity` that a piece uses.
    is_sticky: bool  # Never move pieces for balance.
    may_overlap: bool  # The next owner gets ready before the previous one must stop.
    members_min: int  # No piece starts before this many copies offer to run it.
    moves_max: int  # Moves at the same time. 0: a tenth of the pieces.
    retry_min: float  # Delay after a failure; it doubles each time. Default: 0.2.
    retry_max: float  # Maximum of that delay. Default: 30.
    start_timeout: float  # Time until `ready` must be called. Default: 300. 0: no limit.
    health_interval: float  # Time between two calls of `health`. Default: 5.
    health_timeout: float  # Time limit of a `health` call. Default: 5.


# A named tuple, because programs look up an owner for each request and a dataclass takes 3 us
# more.
class PieceOwner(NamedTuple):
    piece: int
    state: str  # "waiting": nobody has it; "starting", "ready", "stopping"
    is_self: bool
    token: int
    member: str
    address: str


@dataclass(frozen=True, slots=True)
class WorkMember:
    """A copy of the program that takes part."""
    name: str
    address: str
    is_self: bool
    is_leaving: bool
    is_coordinator: bool
    version: int = 0


@dataclass(frozen=True, slots=True)
class WorkStatus:
    is_known: bool  # This copy has heard how many pieces there are.
    count: int
    waiting: int  # The number of pieces in each state.
    starting: int
    ready: int
    stopping: int
    why: str  # The reason why most of the waiting pieces wait.


_reasons = ["moved", "leaving", "withdrawn", "unhealthy", "lost"]
_piece_states = ["waiting", "starting", "ready", "stopping"]


class Piece:
    """A piece that this copy owns for as long as its task runs."""
    kind: str
    number: int  # From 0 on.
    #: It grows from owner to owner. Use it with a `Fence`, or let storage refuse older ones.
    token: int
    former: str  # The address of the previous owner, while that copy is running.
    reason: str | None  # Why it is to stop: "moved", "leaving", "withdrawn", "unhealthy" or "lost".

    def __init__(self, work: Work, row: Any) -> None:
        self._work = work
        self._id: int = row.id
        self._stop = threading.Event()
        self._is_ready = False
        self.kind = text(row.kind)
        self.number = row.number
        self.token = row.token
        self.former = text(row.former)
        self.reason = None

    @property
    def is_held(self) -> bool:
        """True until the piece must stop."""
        return self.reason is None

    def ready(self) -> None:
        """Reports that the piece serves. Call it once everything that the piece needs is loaded."""
        self._is_ready = True
        self._work._answer(self._id, lib.CLUSTER_PIECE_READY)

    def wait(self, timeout: float | None = None) -> bool:
        """For plain functions, which run on a thread: waits up to `timeout` seconds and returns
        whether the piece must stop."""
        return self._stop.wait(timeout)


Run = Callable[[Piece], Coroutine[Any, Any, Any]] | Callable[[Piece], None]
Health = Callable[[Piece], Awaitable[Any]]
_Served = TypeVar("_Served", bound=Handler)


async def _on_thread(run: Callable[[Piece], Any], piece: Piece) -> None:
    """Runs a plain function on a thread. A thread cannot be cancelled, so this copy owns the
    piece until the function has returned."""
    if piece._work._runtime._copy:
        raise TypeError("threads are not simulated: write it with `async def`")
    await piece._work._runtime._in_own_thread(lambda: run(piece), f"{piece.kind} {piece.number}")


def _owner(row: Any) -> PieceOwner:
    return PieceOwner(row.piece, _piece_states[row.state], bool(row.is_self), row.token,
                      text(row.member), text(row.address))


def piece_of(key: str | bytes, count: int) -> int:
    """Returns the piece to which a key belongs. It is the same in every copy, version and
    language."""
    arguments = Arguments()
    return int(lib.cluster_piece_of(arguments.slice(key), count))


class WorkKind:
    """One kind of work as this copy knows it. Lookups are local and cheap."""
    name: str

    def __init__(self, work: Work, name: str, spec: WorkSpec) -> None:
        self._work = work
        self._spec = spec
        self._raw_name = c_string(name)
        self.name = name

    def owner(self, key: str | bytes) -> PieceOwner:
        """Returns the owner of the piece to which a key belongs. May be called from any thread."""
        if isinstance(key, int):
            raise TypeError(f"owner() takes a key; owner_of({key}) is who has piece {key}")
        raw = key.encode(errors="surrogateescape") if isinstance(key, str) else bytes_of(key)
        return self._owner(lib.cluster_work_owner, (ffi.from_buffer(raw), len(raw)))

    def owner_of(self, piece: int) -> PieceOwner:
        return self._owner(lib.cluster_work_owner_of, piece)

    def _owner(self, read: Any, which: Any) -> PieceOwner:
        row = ffi.new("cluster_piece_owner*")
        capacity = 256
        while True:
            texts = ffi.new("char[]", capacity)
            code = read(self._work._handle(), self._raw_name, which, row, texts, capacity)
            if code == 0:
                return _owner(row)
            if code == lib.CLUSTER_E_NOT_FOUND:  # The number of pieces is not known yet.
                return PieceOwner(0, "waiting", False, 0, "", "")
            if code != lib.CLUSTER_E_TOO_LARGE:
                check(code)
            capacity *= 16

    async def call(self, key: str | bytes, handler: str, body: Body = b"", *, timeout: float | None = None) -> bytes:
        """Works like `Work.call`, but for the owner of the key. It waits until the piece is ready,
        and follows it if it moves. A copy that has lost the piece never answers: a call that it has
        begun raises `Fenced`."""
        return await Target(self._work, key, self.name).call(handler, body, timeout)

    def open_call(self, key: str | bytes, handler: str, body: Body = b"", *,
                  timeout: float | None = None) -> OutgoingCall:
        """Works like `Work.open_call`, but for the owner of the key."""
        return Target(self._work, key, self.name).open_call(handler, body, timeout)

    def watch(self, observer: Callable[[list[PieceOwner]], None]) -> None:
        """Calls `observer` in the event loop with all pieces once they are known, and then with
        those that have changed. The list is empty if the number of pieces has only decreased."""
        def changed(event: Event) -> None:
            observer([_owner(row) for row in event.rows("cluster_piece_owner")])

        check(lib.cluster_work_watch(self._work._handle(), self._raw_name,
                                     self._work._stream(changed)))

    def status(self) -> WorkStatus:
        row = ffi.new("cluster_work_status*")
        row.size = ffi.sizeof("cluster_work_status")
        check(lib.cluster_work_read_status(self._work._handle(), self._raw_name, row))
        return WorkStatus(bool(row.is_known), row.count, row.waiting, row.starting, row.ready,
                          row.stopping, text(row.why))

    async def declare(self, *, timeout: float | None = None, **changes: Unpack[WorkSpec]) -> None:
        """Changes the settings of this kind of work. Settings that are not named keep their
        values."""
        check_options("declare()", changes, WorkSpec, "timeout")
        self._spec = self._spec.copy()
        self._spec.update(changes)
        arguments = Arguments()
        await self._work._runtime._ask(
            lib.cluster_work_declare, self._work._handle(), arguments.chars(self.name),
            _spec_struct(arguments, self._spec), arguments.call(timeout))


def _spec_struct(arguments: Arguments, spec: WorkSpec, asks_health: bool = False) -> Any:
    row = arguments.struct("cluster_work_spec")
    row.count = 1
    row.asks_health = int(asks_health)
    fields = dict(ffi.typeof("cluster_work_spec").fields)
    for name, value in spec.items():
        if isinstance(value, str):
            setattr(row, name, arguments.chars(value))
        elif name in fields:
            setattr(row, name, value)
        else:
            assert isinstance(value, (int, float))
            setattr(row, name + "_ms", round(value * 1000))
    if spec.get("start_timeout") == 0:
        row.start_timeout_ms = -1
    return row


class _Running:
    """A piece and the task that runs it."""

    def __init__(self, work: Work, piece: Piece, body: Coroutine[Any, Any, Any]) -> None:
        self._work = work
        self._piece = piece
        self._problem = ""  # The error that `health` raised.
        self._checking: asyncio.Task[None] | None = None
        self.task = work._runtime._loop.create_task(body)
        self.task.add_done_callback(self._ended)

    def stop(self, reason: str) -> None:
        if reason == "unhealthy" and not self._piece._is_ready:
            self._report("was not ready in time: say piece.ready(), or give it a longer "
                         "start_timeout")
        self._piece.reason = reason
        self._piece._stop.set()
        # When the piece is lost, this also interrupts a task that is cleaning up.
        self.task.cancel()

    def check(self, health: Health) -> None:
        async def check_it() -> None:
            try:
                await health(self._piece)
            except Exception as failure:
                self._problem = _words(failure)
                self.stop("unhealthy")
            else:
                self._work._answer(self._piece._id, lib.CLUSTER_PIECE_HEALTHY)

        self._checking = self._work._runtime._loop.create_task(check_it())

    def _ended(self, task: asyncio.Task[Any]) -> None:
        why = self._problem
        failure = None if task.cancelled() else task.exception()
        if failure is not None:
            why = _words(failure)
            # Errors of this package come from leader changes; their traces say nothing useful.
            is_ours = isinstance(failure, ClusterError)
            self._report(f"failed: {why}", None if is_ours else failure)
        elif self._piece.is_held:
            why = "its task ended, which is to go on until it is cancelled"
        del self._work._running[self._piece._id]
        answer = lib.CLUSTER_PIECE_FAILED if why else lib.CLUSTER_PIECE_STOPPED
        self._work._answer(self._piece._id, answer, why)

    def _report(self, what: str, failure: BaseException | None = None) -> None:
        context: dict[str, Any] = {"message": f"piece {self._piece.number} of "
                                              f"\"{self._piece.kind}\" {what}"}
        if failure is not None:
            context["exception"] = failure
        self._work._runtime._loop.call_exception_handler(context)


def _words(failure: BaseException) -> str:
    return f"{type(failure).__name__}: {failure}"


class Work(Part):
    """This copy's part in the shared work. Open it with `registry.work()` or `node.work()`.

        async with node.work(address="10.0.0.7:8080") as work:
            @work.provide("shard", count=64)
            async def shard(piece):
                async with load(piece.number) as data:
                    piece.ready()
                    await data.serve()         # Cancelled when the piece must stop.

            ...
            shard.owner("some key").address    # Works in any copy and asks nobody.
            await shard.call("some key", "get")    # Runs a handler of `serve` at that owner.

    At its end, `async with` calls `leave`, which hands the pieces over to other copies. `close`
    alone is faster, but the others take over only after they have noticed.
    """

    def __init__(self, registry: Registry) -> None:
        self._runtime = registry._runtime
        self._work: Any = None
        self._running: dict[int, _Running] = {}
        self._late: list[int] = []  # Pieces that were assigned during closing.
        self._tags: list[int] = []
        self._servers: list[Server] = []

    @classmethod
    async def _open(cls, registry: Registry, options: WorkOptions, node: Any = None) -> Work:
        work = cls(registry)
        arguments = Arguments()
        given = arguments.struct("cluster_work_options")
        arguments.fill(given.space, options.get("space", ""))
        given.member = arguments.chars(options.get("member"))
        given.address = arguments.chars(options.get("address"))
        given.capacity = arguments.chars(options.get("capacity"))
        attributes = options.get("attributes", {})
        given.attributes, given.attribute_count = arguments.pairs(attributes), len(attributes)
        given.ttl_ms = round(options.get("ttl", 0) * 1000)
        if not 0 <= (version := options.get("version", 0)) < 2**32:
            raise InvalidArgument(f"version is {version}; take a number from 0 to {2**32 - 1}")
        given.version = version

        # It holds `arguments`, which must outlive a caller that is cancelled.
        async def open_it(kept: Arguments = arguments) -> None:
            registry._handle()
            out = ffi.new("cluster_work**")
            function, on = (lib.cluster_work_open, registry._registry) if node is None else (
                lib.cluster_node_open_work, node)
            await work._runtime._checked_in_thread(function, on, given, out)
            work._work = out[0]

        await work._runtime._open(work, open_it, registry._inner)
        return work

    def _handle(self) -> Any:
        if self._work is None:
            raise Closed("it was closed", code=7, name="closed")
        return self._work

    def _stream(self, handler: Callable[[Event], None]) -> int:
        self._tags.append(self._runtime._stream(handler))
        return self._tags[-1]

    @overload
    def provide(self, kind: str, run: Run, *, health: Health | None = None,
                **spec: Unpack[WorkSpec]) -> WorkKind: ...

    @overload
    def provide(self, kind: str, run: None = None, *, health: Health | None = None,
                **spec: Unpack[WorkSpec]) -> Callable[[Run], WorkKind]: ...

    def provide(self, kind: str, run: Run | None = None, *, health: Health | None = None,
                **spec: Unpack[WorkSpec]) -> WorkKind | Callable[[Run], WorkKind]:
        """Offers to run pieces of a kind. Each piece that this copy gets is a task of its own that
        runs `run(piece)`.

        `run` calls `piece.ready()` once it serves and then continues until it is cancelled, which
        means that the piece must stop. Another copy may start the piece only after the task has
        ended. A task that ends earlier, or by an exception, has failed; the piece is then started
        again, on another copy if possible. A plain function runs on a thread of its own and must
        return when `piece.wait` says so.

        `health(piece)` is called periodically. If it raises, the piece has failed.
        """
        check_options("provide()", spec, WorkSpec, "health")
        if run is None:
            return lambda function: self.provide(kind, function, health=health, **spec)
        body = run

        def on_event(event: Event) -> None:
            row = event.rows("cluster_piece")[0]
            if event.kind == lib.CLUSTER_EVENT_PIECE_START:
                self._start(Piece(self, row), body)
            elif row.id not in self._running:  # The task has already ended.
                self._answer(row.id, lib.CLUSTER_PIECE_STOPPED)
            else:
                running = self._running[row.id]
                if event.kind == lib.CLUSTER_EVENT_PIECE_STOP:
                    running.stop(_reasons[row.reason])
                elif health is not None:
                    running.check(health)

        arguments = Arguments()
        tag = self._stream(on_event)
        check(lib.cluster_work_provide(self._handle(), arguments.chars(kind),
                                       _spec_struct(arguments, spec, health is not None), tag))
        return WorkKind(self, kind, spec)

    def kind(self, name: str) -> WorkKind:
        """Returns a kind of work that other copies run, to look up its owners."""
        return WorkKind(self, name, {})

    @overload
    def serve(self, name: str, handler: _Served, *, threads_max: int = 32) -> _Served: ...

    @overload
    def serve(self, name: str, handler: None = None, *, threads_max: int = 32) -> Callable[[_Served], _Served]: ...

    def serve(self, name: str, handler: Handler | None = None, *, threads_max: int = 32) -> Any:
        """Lets all copies call `handler(call)` by this name; `call` is an `IncomingCall`. It also
        works as a decorator. Calls need a work from `node.work()`.

        The handler returns the response: bytes, a text, or None for an empty one. A `ClusterError`
        reaches the caller with its class. Any other exception reaches it as a `ClusterError` with
        its text, and also goes to the event loop's exception handler.

        A coroutine runs as a task, which is cancelled when nobody waits for its response. A plain
        function runs on one of `threads_max` threads, and learns of that from `call.wait`.
        """
        if not isinstance(name, str):
            raise TypeError('a handler needs a name, as in `@work.serve("resize")`')
        if handler is None:
            return lambda function: self.serve(name, function, threads_max=threads_max)
        server = Server(self, name, handler, threads_max)
        check(lib.cluster_work_serve(self._handle(), c_string(name), self._stream(server.on_event)))
        self._servers.append(server)
        return handler

    async def call(self, member: str, handler: str, body: Body = b"", *, timeout: float | None = None) -> bytes:
        """Runs a handler at the copy with this name, which may be this one, and returns its
        response. It waits for a copy that is absent or busy, for `timeout` seconds (default: 30).
        Cancelling the caller cancels the handler.

        A handler runs at most once for each call. If an error's `may_have_been_applied` is false,
        it never ran and never will. A body and a response have up to 256 MiB each.
        """
        return await Target(self, member).call(handler, body, timeout)

    def open_call(self, member: str, handler: str, body: Body = b"", *, timeout: float | None = None) -> OutgoingCall:
        """Starts a call that has a stream of bytes in each direction, and by default no timeout."""
        return Target(self, member).open_call(handler, body, timeout)

    def _close_call(self, call: int) -> None:
        if self._work is not None:
            lib.cluster_work_close_call(self._work, call)

    def _start(self, piece: Piece, run: Run) -> None:
        if self._closing is not None:
            self._late.append(piece._id)
            return
        body = run(piece) if is_async(run) else _on_thread(run, piece)
        assert body is not None
        self._running[piece._id] = _Running(self, piece, body)

    def _answer(self, piece: int, answer: int, why: str = "") -> None:
        if self._work is not None:
            check(lib.cluster_work_answer(self._work, piece, answer, c_message(why)))

    async def members(self) -> list[WorkMember]:
        """Returns the copies that take part, as this one knows them, the oldest first."""
        def members(event: Event) -> list[WorkMember]:
            versions = ffi.cast("uint32_t*", event.handle)
            return [WorkMember(text(row.member), text(row.address), bool(row.is_self),
                               bool(row.is_leaving), bool(row.is_coordinator), versions[i])
                    for i, row in enumerate(event.rows("cluster_work_copy"))]

        found: list[WorkMember] = await self._runtime._ask_for(members, lib.cluster_work_copies,
                                                               self._handle())
        return found

    async def leave(self, *, timeout: float | None = None) -> None:
        """Hands all pieces over to other copies. Raises `TimedOut` if they have no room or if a
        piece here does not stop in time; the remaining pieces are then told to stop."""
        arguments = Arguments()
        await self._runtime._ask(lib.cluster_work_leave, self._handle(), arguments.call(timeout))

    async def _close_handle(self) -> None:
        running = list(self._running.values())
        for one in running:
            one.stop("leaving")
        await asyncio.gather(*(one.task for one in running), *(server.close() for server in self._servers),
                             return_exceptions=True)
        for piece in self._late:
            self._answer(piece, lib.CLUSTER_PIECE_STOPPED)
        work, self._work = self._work, None
        if work is not None:
            await self._runtime._in_thread(lib.cluster_work_close, work)
        for tag in self._tags:
            self._runtime._forget(tag)

    def _abandon(self) -> None:
        work, self._work = self._work, None
        if work is not None:
            lib.cluster_work_close(work)

    async def __aexit__(self, kind: type[BaseException] | None, error: BaseException | None,
                        trace: TracebackType | None) -> None:
        try:
            await self.leave()
        except TimedOut as problem:
            logging.getLogger(__name__).warning("closes although no copy has taken its work over: %s", problem)
        except ClusterError:
            pass  # The registry is gone, and this copy's lease ends by itself.
        finally:
            await self.close()


show_fields(globals())
