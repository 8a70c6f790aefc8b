"""Shared keys, watches, leases, locks and elections, on a log of their own."""
from __future__ import annotations

from dataclasses import dataclass
from types import TracebackType
from typing import Any, AsyncIterator, Mapping, Sequence, Unpack

from pylibcluster._errors import Truncated
from pylibcluster._library import Arguments, FilePath, bytes_at, check, ffi, lib
from pylibcluster._replica import LogView, address_of, log_options, member_options
from pylibcluster._options import check_options, show_fields
from pylibcluster._recipes import Lock, Turn
from pylibcluster._runtime import Event, Opening, Part, Runtime, opening
from pylibcluster._work import Work, WorkOptions


@dataclass(frozen=True, slots=True)
class KeyValue:
    key: str
    value: bytes
    created: int
    modified: int
    version: int
    lease: int | None


@dataclass(frozen=True, slots=True)
class Change:
    """A key was put or deleted. After a deletion, `now` has the key's name and the deletion's
    revision."""
    is_deleted: bool
    now: KeyValue
    before: KeyValue | None


@dataclass(frozen=True, slots=True)
class Batch:
    """Changes of complete revisions, in order. A new watch from `upto + 1` neither misses nor
    repeats a change."""
    changes: list[Change]
    upto: int


@dataclass(frozen=True, slots=True)
class RangeResult:
    keys: list[KeyValue]
    count: int
    has_more: bool
    revision: int


# Conditions and operations of transactions.
@dataclass(frozen=True, slots=True)
class Compare:
    key: str
    target: int
    relation: int
    number: int = 0
    value: bytes = b""

    @staticmethod
    def value_is(key: str, value: bytes) -> Compare:
        return Compare(key, lib.CLUSTER_COMPARE_VALUE, lib.CLUSTER_EQUAL, value=value)

    @staticmethod
    def version_is(key: str, version: int) -> Compare:
        return Compare(key, lib.CLUSTER_COMPARE_VERSION, lib.CLUSTER_EQUAL, version)

    @staticmethod
    def modified_is(key: str, revision: int) -> Compare:
        return Compare(key, lib.CLUSTER_COMPARE_MODIFIED, lib.CLUSTER_EQUAL, revision)

    @staticmethod
    def created_is(key: str, revision: int) -> Compare:
        return Compare(key, lib.CLUSTER_COMPARE_CREATED, lib.CLUSTER_EQUAL, revision)

    @staticmethod
    def lease_is(key: str, lease: int) -> Compare:
        return Compare(key, lib.CLUSTER_COMPARE_LEASE, lib.CLUSTER_EQUAL, lease)

    @staticmethod
    def exists(key: str) -> Compare:
        return Compare(key, lib.CLUSTER_COMPARE_EXISTS, lib.CLUSTER_EQUAL, 1)

    @staticmethod
    def missing(key: str) -> Compare:
        return Compare(key, lib.CLUSTER_COMPARE_EXISTS, lib.CLUSTER_EQUAL, 0)


@dataclass(frozen=True, slots=True)
class Put:
    key: str
    value: bytes
    lease: int = 0
    keeps_lease: bool = False  # Keeps the key's current lease.


@dataclass(frozen=True, slots=True)
class Delete:
    key: str = ""
    prefix: str | None = None


@dataclass(frozen=True, slots=True)
class Read:
    key: str = ""
    prefix: str | None = None


Operation = Put | Delete | Read


@dataclass(frozen=True, slots=True)
class OperationResult:
    count: int
    keys: list[KeyValue]


@dataclass(frozen=True, slots=True)
class TransactionResult:
    succeeded: bool
    revision: int
    results: list[OperationResult]


def _key_value(row: Any) -> KeyValue:
    return KeyValue(bytes_at(row.key).decode(errors="surrogateescape"), bytes_at(row.value), row.created,
                    row.modified, row.version, row.lease or None)


def _keys(event: Event) -> list[KeyValue]:
    return [_key_value(row) for row in event.rows("cluster_key_value")]


def _fill_range(arguments: Arguments, to: Any, key: str, prefix: str | None) -> None:
    to.kind = lib.CLUSTER_RANGE_KEY if prefix is None else lib.CLUSTER_RANGE_PREFIX
    arguments.fill(to.begin, key if prefix is None else prefix)


def _fill_rest(arguments: Arguments, to: Any, prefix: str, after: str) -> None:
    """Sets the range to the keys that start with `prefix` and come after the key `after`."""
    arguments.fill(to.begin, after + "\0")
    end = prefix.encode(errors="surrogateescape").rstrip(b"\xff")
    to.kind = lib.CLUSTER_RANGE_BETWEEN if end else lib.CLUSTER_RANGE_FROM
    if end:
        arguments.fill(to.end, end[:-1] + bytes([end[-1] + 1]))


def _transaction(event: Event) -> TransactionResult:
    results = [OperationResult(row.count, [_key_value(row.keys + i) for i in range(row.key_count)])
               for row in event.rows("cluster_operation_result")]
    return TransactionResult(event.flags & lib.CLUSTER_FLAG_SUCCEEDED != 0, event.a, results)


class Watch:
    """Use it as `async for batch in watch`. It ends with an exception: `Truncated` if the
    changes that come next are no longer kept (read the range, then watch from the revision after
    it), or the error that ended the registry."""

    def __init__(self, registry: Registry, handle: Any) -> None:
        self._registry = registry
        self._watch = handle
        registry._held[self] = None

    def __aiter__(self) -> AsyncIterator[Batch]:
        return self

    async def __anext__(self) -> Batch:
        def batch(event: Event) -> Batch:
            rows = event.rows("cluster_change")
            return Batch([Change(bool(row.is_deleted), _key_value(row.now),
                                 _key_value(row.before) if row.has_before else None)
                          for row in rows], event.a)

        if self._watch is None:
            raise StopAsyncIteration
        found: Batch = await self._registry._runtime._ask_for(batch, lib.cluster_watch_next,
                                                              self._watch)
        return found

    def close(self) -> None:
        watch, self._watch = self._watch, None
        self._registry._held.pop(self, None)
        if watch is not None:
            lib.cluster_watch_close(watch)

    _abandon = close

    def __enter__(self) -> Watch:
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None,
                 trace: TracebackType | None) -> None:
        self.close()


class Registry(LogView):
    """Shared keys, replicated to every member. Open it with `Registry.open` and use it with `async
    with`.

    Every member accepts every call. Reads are linearizable unless `is_local` is set. If a write
    fails with `may_have_been_applied`, its outcome is unknown.
    """

    def __init__(self, runtime: Runtime) -> None:
        self._runtime = runtime
        self._registry: Any = None
        self._is_of_node = False
        # Parts that use this registry; they are closed first.
        self._inner: list[Part] = []
        self._held: dict[Lock | Watch, None] = {}

    @classmethod
    @opening
    async def open(cls, runtime: Runtime, directory: FilePath, *, cluster: int = 0, self_id: int = 0,
                   members: Mapping[int, str] | None = None, join: str | None = None,
                   listen: str | None = None, request_timeout: float | None = None,
                   election_timeout: float | None = None, serve_clients: bool = False, priority: int | None = None,
                   label: str | None = None, addresses: Mapping[int, str] | None = None) -> Registry:
        """Opens a replica as `Log.open` does. With `serve_clients`, others may `connect` to this
        member."""
        arguments = Arguments()
        options = log_options(arguments, directory=directory, cluster=cluster, self_id=self_id,
                              members=members or {}, join=join, listen=listen,
                              request_timeout=request_timeout, election_timeout=election_timeout)
        member_options(arguments, options, priority, label, addresses)
        options.serve_clients = int(serve_clients)
        return await cls._made(runtime, lib.cluster_registry_open, options)

    @classmethod
    @opening
    async def connect(cls, runtime: Runtime, members: Sequence[str], *,
                      request_timeout: float | None = None, token: str | None = None) -> Registry:
        """Connects a process that is not a member. `members` are a cluster's masters, or members
        that were opened with `serve_clients`. `token` proves who this program is; without one, the
        runtime's certificate does.

        Everything works as with `open`, except that calls about the log raise `Unsupported`. Each
        write is applied once, however often it is sent. The connection is made at the first call.
        """
        arguments = Arguments()
        options = arguments.struct("cluster_connect_options")
        rows = ffi.new("cluster_member[]", len(members))
        for row, address in zip(rows, members):
            host, row.port = address_of(address)
            row.host = arguments.chars(host)
        options.members, options.member_count = rows, len(members)
        options.request_timeout_ms = round((request_timeout or 0) * 1000)
        options.token = arguments.chars(token)
        return await cls._made(runtime, lib.cluster_registry_connect, options)

    @classmethod
    async def _made(cls, runtime: Runtime, make: Any, options: Any) -> Registry:
        registry = cls(runtime)

        async def open_it() -> None:
            out = ffi.new("cluster_registry**")
            await runtime._checked_in_thread(make, runtime._runtime, options, out)
            registry._registry = out[0]
            registry._log = lib.cluster_registry_log(out[0])

        await runtime._open(registry, open_it)
        return registry

    @classmethod
    def _of_node(cls, runtime: Runtime, handle: Any) -> Registry:
        """Wraps a node's registry. The node closes it before itself."""
        registry = cls(runtime)
        registry._registry, registry._log = handle, lib.cluster_registry_log(handle)
        registry._is_of_node = True
        registry._siblings = []
        return registry

    def _call(self, arguments: Arguments, tag: int, function: Any, *given: Any,
              timeout: float | None, space: str, is_local: bool = False) -> None:
        self._handle()
        code = function(self._registry, *given, arguments.call(timeout, space, is_local), tag)
        if code != 0:
            self._runtime._refused(tag, code)

    async def get(self, key: str, *, is_local: bool = False, space: str = "",
                  timeout: float | None = None) -> KeyValue | None:
        arguments = Arguments()
        tag, future = self._runtime._value(_keys)
        self._call(arguments, tag, lib.cluster_registry_get, arguments.slice(key), timeout=timeout,
                   space=space, is_local=is_local)
        found: list[KeyValue] = await future
        return found[0] if found else None

    async def range(self, prefix: str = "", *, after: str = "", at: int = 0, limit: int = 0,
                    keys_only: bool = False, is_local: bool = False, space: str = "",
                    timeout: float | None = None) -> RangeResult:
        """Returns the keys that start with `prefix`, up to 1 MiB. If the result `has_more`,
        continue with `after` set to the last key, or use `scan`."""
        arguments = Arguments()
        keys = ffi.new("cluster_key_range*")
        if after:
            _fill_rest(arguments, keys, prefix, after)
        else:
            _fill_range(arguments, keys, "", prefix)
        what = arguments.struct("cluster_read_options")
        what.at, what.limit, what.bytes_max, what.keys_only = at, limit, 1 << 20, int(keys_only)

        def result(event: Event) -> RangeResult:
            return RangeResult(_keys(event), event.b, event.flags & lib.CLUSTER_FLAG_MORE != 0,
                               event.a)

        tag, future = self._runtime._value(result)
        self._call(arguments, tag, lib.cluster_registry_range, keys, what, timeout=timeout,
                   space=space, is_local=is_local)
        found: RangeResult = await future
        return found

    async def scan(self, prefix: str = "", *, at: int = 0, keys_only: bool = False,
                   space: str = "", timeout: float | None = None) -> AsyncIterator[KeyValue]:
        """Yields all keys that start with `prefix`, as they were at one revision."""
        after, has_more = "", True
        while has_more:
            found = await self.range(prefix, after=after, at=at, keys_only=keys_only, space=space,
                                     timeout=timeout)
            for key in found.keys:
                yield key
            at = at or found.revision
            after, has_more = found.keys[-1].key if found.keys else "", found.has_more

    async def put(self, key: str, value: bytes, *, lease: int = 0, space: str = "",
                  timeout: float | None = None) -> int:
        """Returns the revision of the change."""
        arguments = Arguments()
        tag, future = self._runtime._number()
        self._call(arguments, tag, lib.cluster_registry_put, arguments.slice(key),
                   arguments.slice(value), lease, timeout=timeout, space=space)
        return await future

    async def delete(self, key: str = "", *, prefix: str | None = None, space: str = "",
                     timeout: float | None = None) -> int:
        """Deletes at most 10,000 keys in one step and returns their number."""
        arguments = Arguments()
        keys = ffi.new("cluster_key_range*")
        _fill_range(arguments, keys, key, prefix)
        tag, future = self._runtime._number()
        self._call(arguments, tag, lib.cluster_registry_erase, keys, timeout=timeout, space=space)
        return await future

    async def delete_all(self, prefix: str, *, space: str = "", timeout: float | None = None) -> int:
        """Deletes all keys that start with `prefix` and returns their number. More than 10,000
        keys are deleted in several steps, which others see one by one. After an error some keys
        may be left; call it again."""
        arguments = Arguments()
        keys = ffi.new("cluster_key_range*")
        _fill_range(arguments, keys, "", prefix)
        tag, future = self._runtime._number()
        self._call(arguments, tag, lib.cluster_registry_erase_all, keys, timeout=timeout, space=space)
        return await future

    async def transact(self, when: Sequence[Compare], then: Sequence[Operation],
                       otherwise: Sequence[Operation] = (), *, space: str = "",
                       timeout: float | None = None) -> TransactionResult:
        """Applies `then` if all conditions in `when` hold, else `otherwise`. Either all of it
        applies or nothing."""
        arguments = Arguments()
        transaction = self._transaction_struct(arguments, when, then, otherwise)
        tag, future = self._runtime._value(_transaction)
        self._call(arguments, tag, lib.cluster_registry_transact, transaction, timeout=timeout,
                   space=space)
        result: TransactionResult = await future
        return result

    @classmethod
    def _transaction_struct(cls, arguments: Arguments, when: Sequence[Compare],
                            then: Sequence[Operation],
                            otherwise: Sequence[Operation] = ()) -> Any:
        transaction = arguments.struct("cluster_transaction")
        compares = arguments.array("cluster_compare", len(when))
        for to, compare in zip(compares, when):
            arguments.fill(to.key, compare.key)
            arguments.fill(to.value, compare.value)
            to.target, to.number = compare.target, compare.number
            setattr(to, "is", compare.relation)
        transaction.when, transaction.when_count = compares, len(when)
        transaction.then, transaction.then_count = cls._operations(arguments, then), len(then)
        transaction.otherwise = cls._operations(arguments, otherwise)
        transaction.otherwise_count = len(otherwise)
        return transaction

    @staticmethod
    def _operations(arguments: Arguments, operations: Sequence[Operation]) -> Any:
        rows = arguments.array("cluster_operation", len(operations))
        for to, operation in zip(rows, operations):
            if isinstance(operation, Put):
                to.kind = lib.CLUSTER_PUT
                arguments.fill(to.range.begin, operation.key)
                arguments.fill(to.value, operation.value)
                to.lease = operation.lease
                to.flags = lib.CLUSTER_KEEPS_LEASE if operation.keeps_lease else 0
            else:
                to.kind = (lib.CLUSTER_DELETE if isinstance(operation, Delete)
                           else lib.CLUSTER_READ)
                _fill_range(arguments, to.range, operation.key, operation.prefix)
        return rows

    def watch(self, prefix: str = "", *, key: str | None = None, start: int = 0, puts: bool = True,
              deletes: bool = True, wants_previous: bool = False, space: str = "") -> Watch:
        """Watches the keys that start with `prefix`, or one key, from revision `start` on. By
        default it begins with the next revision."""
        arguments = Arguments()
        keys = ffi.new("cluster_key_range*")
        _fill_range(arguments, keys, key or "", prefix if key is None else None)
        what = arguments.struct("cluster_watch_options")
        setattr(what, "from", start)
        what.no_puts, what.no_deletes = int(not puts), int(not deletes)
        what.wants_previous = int(wants_previous)
        out = ffi.new("cluster_watch**")
        self._handle()
        check(lib.cluster_registry_watch(self._registry, keys, what, arguments.call(None, space),
                                         out))
        return Watch(self, out[0])

    async def follow(self, prefix: str = "", *, space: str = "") -> AsyncIterator[Change]:
        """Yields the keys that start with `prefix` as they are now, and then each change. If it
        falls too far behind, it skips intermediate changes and continues with the current state."""
        known: dict[str, int] = {}
        while True:
            now = (await self.range(prefix, limit=1, keys_only=True, space=space)).revision
            gone = known.copy()
            try:
                async for key in self.scan(prefix, at=now, space=space):
                    if gone.pop(key.key, 0) != key.modified:
                        known[key.key] = key.modified
                        yield Change(False, key, None)
                for name in gone:
                    del known[name]
                    yield Change(True, KeyValue(name, b"", 0, now, 0, None), None)
                with self.watch(prefix, start=now + 1, space=space) as watch:
                    async for batch in watch:
                        for change in batch.changes:
                            known[change.now.key] = change.now.modified
                            if change.is_deleted:
                                del known[change.now.key]
                            yield change
            except Truncated:
                pass  # The next changes are no longer kept, so the range is read again.

    async def grant_lease(self, ttl: float, *, is_kept: bool = True,
                          timeout: float | None = None) -> int:
        """Grants a lease of `ttl` seconds and returns its id. Keys that were put with it are
        deleted when it ends. With `is_kept`, it is renewed until the registry is closed."""
        arguments = Arguments()
        tag, future = self._runtime._value(lambda event: event.a)
        self._call(arguments, tag, lib.cluster_registry_grant_lease, round(ttl * 1000),
                   int(is_kept), timeout=timeout, space="")
        lease: int = await future
        return lease

    async def renew_lease(self, lease: int, *, timeout: float | None = None) -> None:
        tag, future = self._runtime._number()
        self._call(Arguments(), tag, lib.cluster_registry_renew_lease, lease, timeout=timeout,
                   space="")
        await future

    async def revoke_lease(self, lease: int, *, timeout: float | None = None) -> None:
        tag, future = self._runtime._number()
        self._call(Arguments(), tag, lib.cluster_registry_revoke_lease, lease, timeout=timeout,
                   space="")
        await future

    async def compact(self, revision: int, *, timeout: float | None = None) -> None:
        """Discards the history before `revision`."""
        tag, future = self._runtime._number()
        self._call(Arguments(), tag, lib.cluster_registry_compact, revision, timeout=timeout,
                   space="")
        await future

    async def set_namespace(self, name: str, *, keys_max: int = 0, bytes_max: int = 0,
                            timeout: float | None = None) -> None:
        """Creates a namespace for the option `space`, or changes its limits. 0: no limit."""
        arguments = Arguments()
        tag, future = self._runtime._number()
        self._call(arguments, tag, lib.cluster_registry_set_namespace, arguments.slice(name), keys_max, bytes_max,
                   timeout=timeout, space="")
        await future

    def _turn_options(self, arguments: Arguments, ttl: float, patience: float | None, space: str,
                      is_shared: bool = False) -> Any:
        options = arguments.struct("cluster_lock_options")
        options.ttl_ms = round(ttl * 1000)
        options.patience_ms = 0 if patience is None else max(1, round(patience * 1000))
        options.is_shared = int(is_shared)
        if space:
            arguments.fill(options.space, space)
        return options

    def lock(self, name: str, *, is_shared: bool = False, ttl: float = 10,
             patience: float | None = None, space: str = "") -> Turn:
        """Waits for a lock: `async with registry.lock("name") as lock:`. Callers get it in the
        order in which they asked."""
        def ask(tag: int) -> int:
            arguments = Arguments()
            options = self._turn_options(arguments, ttl, patience, space, is_shared)
            self._handle()
            return int(lib.cluster_registry_lock(self._registry, arguments.chars(name), options,
                                                 tag))

        return Turn(self, ask)

    def election(self, name: str, value: bytes = b"", *, ttl: float = 10,
                 patience: float | None = None, space: str = "") -> Turn:
        """Waits for leadership: `async with registry.election("name", b"me") as term:`. The body
        runs while this process leads."""
        def ask(tag: int) -> int:
            arguments = Arguments()
            options = self._turn_options(arguments, ttl, patience, space)
            self._handle()
            return int(lib.cluster_registry_elect(self._registry, arguments.chars(name),
                                                  arguments.slice(value), options, tag))

        return Turn(self, ask)

    def work(self, **options: Unpack[WorkOptions]) -> Opening[Work]:
        """Takes part in sharing out the program's own work among its copies: see `Work`.
        `WorkOptions` lists the options."""
        check_options("work()", options, WorkOptions)
        return Opening(Work._open(self, options))

    async def leader(self, name: str, *, space: str = "",
                     timeout: float | None = None) -> tuple[bytes, int] | None:
        """Returns the leader's value and token, or None if nobody leads."""
        arguments = Arguments()
        tag, future = self._runtime._value(_keys)
        self._call(arguments, tag, lib.cluster_registry_leader, arguments.chars(name),
                   timeout=timeout, space=space)
        found: list[KeyValue] = await future
        return (found[0].value, found[0].modified) if found else None

    async def _close_handle(self) -> None:
        for part in reversed(self._inner.copy()):
            await part.close()
        for held in self._held.copy():
            held._abandon()
        registry, self._registry, self._log = self._registry, None, None
        if registry is not None and not self._is_of_node:
            await self._runtime._in_thread(lib.cluster_registry_close, registry)

    def _abandon(self) -> None:
        for part in reversed(self._inner):
            part._abandon()
        for held in self._held.copy():
            held._abandon()
        registry, self._registry, self._log = self._registry, None, None
        if registry is not None and not self._is_of_node:
            lib.cluster_registry_close(registry)


show_fields(globals())
