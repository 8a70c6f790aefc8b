"""The library's scheduler as a `Port` of this program. A thread of its own ends the futures, so any other may wait for them."""
from __future__ import annotations

import contextlib
import itertools
import logging
import os
import threading
import time
import weakref
from concurrent.futures import CancelledError
from concurrent.futures._base import FINISHED
from typing import Any, Callable, Iterator, Sequence

from pylibcluster._errors import Closed, ClusterError
from pylibcluster._functions import values
from pylibcluster._functions.future import Future, Request, failure_of
from pylibcluster._functions.values import Data, Parts
from pylibcluster._library import Arguments, bytes_at, check, copied_text, ffi, lib, refused
from pylibcluster._runtime import EVENTS_AT_ONCE, Event, event_fields

FUNCTION = "python"  # All calls are of this function. Their first argument is the real one.
TYPES = "pickle 1"
END_TAG = 2**63
WAIT_SLICE = 0.1  # A wait in the library does not see Ctrl-C.
WITHDRAW_MAX = 2.0  # For asking copies to give calls back.
REQUESTS_MAX = 1024


_engines: weakref.WeakSet[Engine] = weakref.WeakSet()


def after_shutdown() -> Exception:
    return RuntimeError("cannot schedule new futures after shutdown")


def _refuse_in_child() -> None:
    for engine in _engines:
        engine.refusal = lambda: Closed("this object belongs to the parent process; make a new one after fork()", name="closed")


os.register_at_fork(after_in_child=_refuse_in_child)


class EventThread:
    """Passes the events of a queue to `handle`, in batches."""

    def __init__(self, handle: Callable[[list[tuple[int, ...]]], None]) -> None:
        out = ffi.new("cluster_queue**")
        check(lib.cluster_queue_open(ffi.NULL, out))
        self.queue = ffi.gc(out[0], lib.cluster_queue_close)
        self.thread = threading.Thread(target=self._run, args=[handle], name="cluster-functions", daemon=True)
        self.thread.start()

    def close(self) -> None:
        lib.cluster_queue_post(self.queue, END_TAG)
        if threading.current_thread() is not self.thread:
            self.thread.join()

    def _run(self, handle: Callable[[list[tuple[int, ...]]], None]) -> None:
        room = ffi.new("cluster_event[]", EVENTS_AT_ONCE)
        buffer, size = ffi.buffer(room), ffi.sizeof("cluster_event")
        while True:
            events = list(event_fields(buffer, lib.cluster_queue_next(self.queue, room, size, EVENTS_AT_ONCE, -1)))
            handle(events)
            if any(event[0] == END_TAG for event in events):
                return


def _rows_of(value: Any) -> list[tuple[Any, ...]]:
    if not isinstance(value, Future):
        return [((ffi.from_buffer(part), len(part)), 0, index > 0) for index, part in enumerate(value)]
    return [((ffi.NULL, 0), value._number)] if value._data is None else _rows_of([value._data])


class Engine:
    """`open_it` gets the options and the place for the handle."""

    def __init__(self, open_it: Callable[[Any, Any], int], slots: int = -1, resources: str | None = None,
                 memory_max: int = 0) -> None:
        self.lock = threading.RLock()
        self.load = values.load
        self.process = os.getpid()
        self.submitted = 0
        self.was_stopped = False
        self.pending: dict[int, Future[Any]] = {}
        self.refusal: Callable[[], Exception] | None = None  # Makes the exception of later submissions.
        self._changed = threading.Condition(self.lock)
        self._users = 0
        self._tags = itertools.count(1)
        self._requests: dict[Request, tuple[Any, Arguments]] = {}
        self._answers: dict[int, tuple[Future[Any], Callable[[Event], Any]]] = {}
        self._large: weakref.WeakSet[Any] = weakref.WeakSet()
        self._why_stopped: Callable[[], Exception] | None = None
        self._events = EventThread(self._on_events)
        arguments = Arguments()
        options = arguments.struct("cluster_functions_options")
        options.slots, options.resources, options.memory_max = slots, arguments.chars(resources), memory_max
        options.queue = self._events.queue
        out = ffi.new("cluster_functions**")
        if code := open_it(options, out):
            problem = refused(code)
            self._events.close()
            raise problem
        self._handle: Any = out[0]
        _engines.add(self)

    @contextlib.contextmanager
    def handle(self) -> Iterator[Any]:
        """Keeps the handle open. It is NULL afterwards, which the library refuses."""
        with self.lock:
            self._users += 1
            handle = self._handle
        try:
            yield handle
        finally:
            with self.lock:
                self._users -= 1
                self._changed.notify_all()

    def submit(self, future: Future[Any], request: Request, inputs: Sequence[Parts | Future[Any]]) -> None:
        future._number = tag = next(self._tags)
        with self.lock:
            how = self._requests.get(request) or self._submission(request)
            while True:
                if self.refusal is not None:
                    raise self.refusal()
                rows: list[tuple[Any, ...]] = []
                for one in inputs:
                    if isinstance(one, bytes):
                        rows.append(((ffi.from_buffer(one), len(one)),))
                    else:
                        rows += _rows_of(one)
                try:
                    self.pending[tag] = future
                    code = lib.cluster_functions_submit(self._handle, how[0], rows, len(rows), [tag])
                except BaseException:  # Ctrl-C.
                    self.pending.pop(tag, None)
                    lib.cluster_functions_cancel(self._handle, tag)
                    raise
                if code == 0:
                    self.submitted += 1
                    return
                del self.pending[tag]
                if code != lib.CLUSTER_E_OVERLOADED:
                    break
                self._changed.wait(WAIT_SLICE)
        problem = refused(code)
        ended = (one for one in inputs if isinstance(one, Future) and one._data is None and one._large is None and one.done())
        future._fail(next((one._exception or CancelledError() for one in ended), problem))

    def put(self, value: Parts) -> int:
        if self.refusal is not None:
            raise self.refusal()
        number = ffi.new("uint64_t*")
        slices = [row[0] for row in _rows_of(value)]
        with self.handle() as handle:
            check(lib.cluster_functions_put(handle, slices, len(slices), number))
        return int(number[0])

    def fetch(self, number: int, timeout: float | None) -> Data:
        end = time.monotonic() + (1e9 if timeout is None else timeout)
        value = ffi.new("cluster_value*")
        with self.handle() as handle:
            if not handle or os.getpid() != self.process:
                raise Closed("this large value has ended with its executor", name="closed")
            while True:
                check(lib.cluster_functions_get(handle, number, int(WAIT_SLICE * 1000), value))
                if not value.is_pending:
                    return bytes_at(value.bytes) if value.descriptor < 0 else values.mapped(value.descriptor, value.bytes.size)
                if time.monotonic() > end:
                    raise TimeoutError

    def expect(self, number: int) -> None:
        if os.getpid() != self.process:
            raise Closed("this future belongs to the parent process", name="closed")

    def watch(self, number: int) -> None:
        self._use(lib.cluster_functions_watch, number, number)

    def is_sent(self, number: int) -> bool:
        return bool(self._use(lib.cluster_functions_is_sent, number))

    def withdraw(self, number: int) -> bool:
        return bool(self._use(lib.cluster_functions_withdraw, number))

    def cancel(self, number: int) -> None:
        self._use(lib.cluster_functions_cancel, number)

    def release(self, number: int) -> None:
        if os.getpid() == self.process:
            self._use(lib.cluster_functions_release, [number], 1)

    def ask(self, make: Callable[[Event], Any], function: Callable[..., int], *given: Any) -> Future[Any]:
        """Calls a function that takes a tag. The result is what `make` returns for its event."""
        future: Future[Any] = Future(self)
        tag = next(self._tags)
        with self.lock:
            if not self._handle:
                raise Closed("it was closed", name="closed")
            check(function(self._handle, *given, tag))
            self._answers[tag] = future, make
        return future

    def metrics(self) -> str:
        with self.handle() as handle:
            return copied_text(lib.cluster_functions_metrics, handle) if handle else ""

    def cancel_unstarted(self) -> None:
        end = time.monotonic() + WITHDRAW_MAX
        for future in reversed(self.pending.copy().values()):
            if time.monotonic() < end or not future.running():
                future.cancel()

    def wait(self) -> None:
        """Waits for all calls, and fetches the large results that the program can still ask for."""
        if threading.current_thread() is self._events.thread:
            raise RuntimeError("a callback of a future cannot wait for its executor")
        with self.lock:
            self._changed.wait_for(lambda: not self.pending and not self._answers)
            results = list(self._large)
        for large in results:
            with contextlib.suppress(ClusterError):
                large.fetch(None)

    def stop(self, why: Callable[[], Exception] | None = None) -> None:
        """Ends all calls, by default with `Closed`."""
        with self.lock:
            self.was_stopped = True
            self._why_stopped = self._why_stopped or why
            self.refusal = self.refusal or why or after_shutdown
        self._use(lib.cluster_functions_stop)

    def detach(self) -> Any:
        """Returns the handle, which the caller closes. Call `stop` first."""
        with self.lock:
            handle, self._handle = self._handle, ffi.NULL
            self._changed.wait_for(lambda: self._users == 0)
        self._events.close()
        for future in [*self.pending.copy().values(), *(future for future, _ in self._answers.values())]:
            future._fail(Closed("its executor was closed", name="closed", may_have_been_applied=True))
        with self.lock:
            self.pending.clear()
            self._answers.clear()
            self._changed.notify_all()
        return handle

    def _use(self, function: Callable[..., Any], *given: Any) -> Any:
        with self.handle() as handle:
            return function(handle, *given)

    def _submission(self, request: Request) -> tuple[Any, Arguments]:
        if len(self._requests) >= REQUESTS_MAX:
            self._requests.clear()
        kept = Arguments()
        how = kept.struct("cluster_submission")
        how.function, how.types = kept.chars(request.actor_type or FUNCTION), kept.chars(TYPES)
        how.label, how.needs = kept.chars(request.label), kept.chars(request.needs or None)
        kept.fill(how.key, request.key)
        if request.actor_type:
            kept.fill(how.actor, request.actor)
        how.timeout_ms, how.time_limit_ms = request.timeout, request.time_limit
        how.attempts_max, how.slots, how.never_waits = request.attempts, request.slots, 1
        return self._requests.setdefault(request, (how, kept))

    def _on_events(self, events: list[tuple[int, ...]]) -> None:
        ended, small = [], []
        done, more, unpack, cast = lib.CLUSTER_EVENT_DONE, lib.CLUSTER_FLAG_MORE, ffi.unpack, ffi.cast
        for fields in events:
            tag, kind, error, _, flags, _, _, _, items, count, _ = fields
            future = self.pending.get(tag)
            try:
                if future is None or kind != done:
                    self._on_other(future, Event(fields))
                    continue
                ended.append(tag)
                if flags & more:
                    future._end_large()
                    with self.lock:
                        self._large.add(future._large)
                    continue
                small.append(tag)
                if error:
                    future._fail(self._failure_of(Event(fields)))
                else:
                    future._end_with(unpack(cast("char*", items), count))
            except BaseException:
                logging.getLogger("concurrent.futures").exception("exception calling a callback of %r", future)
        future = None
        with self.lock:
            lib.cluster_functions_release(self._handle, small, len(small))
            for tag in ended:
                self.pending.pop(tag, None)
            self._changed.notify_all()

    def _failure_of(self, event: Event) -> BaseException:
        if event.error == lib.CLUSTER_E_CANCELLED:
            return CancelledError()
        if event.error == lib.CLUSTER_E_CLOSED and self._why_stopped is not None:
            return self._why_stopped()
        return failure_of(event.error, event.text(), event.outcome == lib.CLUSTER_MAYBE)

    def _on_other(self, future: Future[Any] | None, event: Event) -> None:
        for observer in () if future is None else future._observers:
            observer(event.b / 1e6)
        with self.lock:
            asked = self._answers.pop(event.tag, None)
        if asked is not None and event.error:
            asked[0]._fail(event.failure())
        elif asked is not None:
            try:
                asked[0]._end(FINISHED, asked[1](event))
            except OSError as problem:
                asked[0]._fail(problem)
