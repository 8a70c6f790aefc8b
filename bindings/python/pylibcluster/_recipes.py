"""Locks, elections, counters and ticks, built on shared keys."""
from __future__ import annotations

import asyncio
import time
from types import TracebackType
from typing import TYPE_CHECKING, Any, AsyncIterator, Awaitable, Callable, Sequence, TypeVar

from pylibcluster._errors import Cancelled, ClusterError, InvalidArgument
from pylibcluster._library import Arguments, ffi, lib
from pylibcluster._options import show_fields
from pylibcluster._runtime import Event, Guard

if TYPE_CHECKING:
    from pylibcluster._registry import Compare, Operation, Registry

_Answer = TypeVar("_Answer")


class LeaseLost(Cancelled):
    """The lease that a lock or an election depended on was lost."""


class Lock:
    """A lock that is held, or an election that was won. `lost()` returns when this process must
    stop acting as the holder."""
    #: Grows from holder to holder. Use it with a `Fence`, or let storage refuse older ones.
    token: int
    lease: int  # Keys that are put with this lease disappear together with the lock.

    def __init__(self, registry: Registry, event: Event) -> None:
        self._registry = registry
        self._lock: Any = ffi.cast("cluster_lock*", event.handle)
        self.token = event.a
        self.lease = event.b
        self._loss = registry._runtime._ask_for(lambda _: None, lib.cluster_lock_loss, self._lock)
        self._loss.add_done_callback(lambda loss: loss.cancelled() or loss.exception())
        registry._held[self] = None

    async def lost(self) -> None:
        try:
            await asyncio.shield(self._loss)
        except ClusterError:
            pass  # The registry was closed, so the lock is lost as well.

    async def release(self) -> None:
        if self._lock is None:
            return
        try:
            await self._registry._runtime._ask(lib.cluster_lock_release, self._lock)
        finally:
            self._abandon()

    def _abandon(self) -> None:
        lock, self._lock = self._lock, None
        self._registry._held.pop(self, None)
        if lock is not None:
            lib.cluster_lock_close(lock)


class Turn:
    """`async with registry.lock("name") as lock:` waits for its turn. If the lease is lost
    inside the block, the body is cancelled and the block raises `LeaseLost`."""

    def __init__(self, registry: Registry, ask: Callable[[int], int]) -> None:
        self._registry = registry
        self._ask = ask
        self._lock: Lock | None = None
        self._guard: Guard | None = None

    async def acquire(self) -> Lock:
        """Waits for the lock without `async with`. The caller must watch `lost` and call
        `release`."""
        runtime = self._registry._runtime
        tag, future = runtime._value(lambda event: Lock(self._registry, event))
        code = self._ask(tag)
        if code != 0:
            runtime._refused(tag, code)
        try:
            lock: Lock = await future
            return lock
        except asyncio.CancelledError:
            if self._registry._registry is not None:
                lib.cluster_registry_cancel(self._registry._registry, tag)
            raise

    async def __aenter__(self) -> Lock:
        lock = self._lock = await self.acquire()

        async def loss() -> Exception:
            await lock.lost()
            return LeaseLost("the lease was lost: another one may hold it by now",
                             name="lease lost")

        self._guard = Guard(loss)
        return lock

    async def __aexit__(self, kind: type[BaseException] | None, error: BaseException | None,
                        trace: TracebackType | None) -> None:
        assert self._guard is not None and self._lock is not None
        lock, self._lock = self._lock, None
        if self._guard.failure is not None:
            lock._abandon()
        self._guard.end(kind)
        await lock.release()


class Fence:
    """Lets only the newest owner of something write its data in the registry. Locks, elections and
    shared work need this protection, because an earlier owner may not know yet that it was
    replaced.

        fence = await cluster.Fence.claim(node.registry, f"shard/{piece.number}", piece.token)
        await fence.write([cluster.Put("shard/7/count", b"8")])

    The key `name` holds the token. Both calls may be repeated after an error that
    `may_have_been_applied`: see `until_answered`.
    """
    name: str
    token: int

    def __init__(self, registry: Registry, name: str, token: int, space: str) -> None:
        self._registry = registry
        self._space = space
        self.name = name
        self.token = token

    @classmethod
    async def claim(cls, registry: Registry, name: str, token: int, *, space: str = "",
                    timeout: float | None = None) -> Fence:
        """Blocks writes with older tokens from now on. Read the protected data after this call.
        Raises `Fenced` if a newer owner has claimed the fence."""
        arguments = Arguments()
        tag, future = registry._runtime._number()
        registry._call(arguments, tag, lib.cluster_fence_claim, arguments.slice(name), token,
                       timeout=timeout, space=space)
        await future
        return cls(registry, name, token, space)

    async def write(self, operations: Sequence[Operation], when: Sequence[Compare] = (), *,
                    timeout: float | None = None) -> bool:
        """Applies all operations if every condition in `when` holds; otherwise it applies none
        and returns False. Raises `Fenced` if a newer owner has claimed the fence: then stop."""
        arguments = Arguments()
        transaction = self._registry._transaction_struct(arguments, when, operations)
        tag, future = self._registry._runtime._value(
            lambda event: event.flags & lib.CLUSTER_FLAG_SUCCEEDED != 0)
        self._registry._call(arguments, tag, lib.cluster_fence_write, arguments.slice(self.name),
                             self.token, transaction, timeout=timeout, space=self._space)
        succeeded: bool = await future
        return succeeded


class Counter:
    """A number that is stored under a key. A missing key counts as 0."""

    def __init__(self, registry: Registry, key: str) -> None:
        self._registry = registry
        self._key = key

    async def add(self, delta: int = 1, *, timeout: float | None = None) -> int:
        """Adds `delta` and returns the new number. After an error that `may_have_been_applied`,
        it may have been added."""
        from pylibcluster._registry import Compare, Put

        while True:
            number, modified = await self._read(timeout)
            put = Put(self._key, str(number + delta).encode(), keeps_lease=True)
            added = await self._registry.transact([Compare.modified_is(self._key, modified)], [put],
                                                  timeout=timeout)
            if added.succeeded:
                return number + delta

    async def get(self, *, timeout: float | None = None) -> int:
        return (await self._read(timeout))[0]

    async def _read(self, timeout: float | None) -> tuple[int, int]:
        now = await self._registry.get(self._key, timeout=timeout)
        try:
            return (int(now.value), now.modified) if now else (0, 0)
        except ValueError:
            raise InvalidArgument(f"the value of \"{self._key}\" is no number", code=1) from None


async def ticks(registry: Registry, name: str, every: float) -> AsyncIterator[float]:
    """Yields a time every `every` seconds, for periodic work that one copy at a time does:

        async for due in cluster.ticks(registry, "nightly", every=86400):
            await report(due)

    Ticks come in order, and late rather than never. A tick counts as done when the next one is
    requested. If a copy dies before that, the copy that asks next gets the same tick again.
    """
    from pylibcluster._registry import Compare, Put

    key = f"ticks/{name}"
    while True:
        last = await until_answered(lambda: registry.get(key))
        number = int(last.value) + 1 if last else int(time.time() // every) + 1
        await asyncio.sleep(number * every - time.time())
        yield number * every
        is_next = Compare.modified_is(key, last.modified if last else 0)
        put = Put(key, str(number).encode())
        await until_answered(lambda: registry.transact([is_next], [put]))


async def until_answered(ask: Callable[[], Awaitable[_Answer]]) -> _Answer:
    """Repeats a call while the leadership changes. Use it only for calls that are safe to repeat:
    reads, and transactions whose conditions no longer hold once they were applied.

        await cluster.until_answered(lambda: registry.transact([Compare.missing(key)], [...]))
    """
    while True:
        try:
            return await ask()
        except ClusterError as failure:
            if failure.code not in (lib.CLUSTER_E_NO_LEADER, lib.CLUSTER_E_TIMED_OUT,
                                    lib.CLUSTER_E_UNREACHABLE):
                raise
            await asyncio.sleep(0.05)


show_fields(globals())
