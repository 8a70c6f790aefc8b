"""Runs the handlers of calls between copies: coroutines as tasks, and plain functions on threads."""
from __future__ import annotations

import asyncio
import concurrent.futures
import inspect
import threading
from collections.abc import Awaitable, Callable
from typing import TYPE_CHECKING, Any, ParamSpec, TypeVar

from pylibcluster._errors import Cancelled, Closed, ClusterError, InvalidArgument
from pylibcluster._library import bytes_at, c_message, described, lib, text
from pylibcluster._loop_thread import WOULD_DEADLOCK
from pylibcluster._options import show_fields
from pylibcluster._runtime import Event, is_async, outlast_cancellation
from pylibcluster._work_calls import Body, Streams, slice_of

if TYPE_CHECKING:
    from pylibcluster._work import Work

_Given = ParamSpec("_Given")
_Value = TypeVar("_Value")


class IncomingCall(Streams):
    """A call as its handler sees it. If the caller has used `call` and not `open_call`, there is
    nothing to read, and `write` raises."""
    body: bytes
    caller: str  # The name of the calling copy.
    key: bytes  # In a call to an owner: the key. Otherwise empty, and the next two are 0.
    piece: int
    token: int  # The piece's token. Let storage refuse older ones.

    def __init__(self, work: Work, row: Any) -> None:
        super().__init__(work, row.id)
        self.body = bytes_at(row.body)
        self.caller = text(row.caller)
        self.key = bytes_at(row.key)
        self.piece = row.piece
        self.token = row.token
        self._loop = work._runtime._loop
        self._deadline: float | None = self._loop.time() + row.timeout_ms / 1000 if row.timeout_ms else None
        self._stop: threading.Event | None = None  # Only plain functions have one.
        self._is_cancelled = False
        self._nested: set[asyncio.Task[Any]] = set()

    @property
    def time_left(self) -> float | None:
        """The seconds until the caller times out. None: it has no limit."""
        return None if self._deadline is None else max(0, self._deadline - self._loop.time())

    def wait(self, timeout: float | None = None) -> bool:
        """For plain functions, which run on a thread: waits up to `timeout` seconds and returns
        whether the call was cancelled. `wait(0)` only asks."""
        return self._is_cancelled if timeout == 0 else self._stop_of_thread().wait(timeout)

    def run(self, function: Callable[_Given, Awaitable[_Value]], *arguments: _Given.args, **named: _Given.kwargs) -> _Value:
        """For plain functions: awaits `function(...)` in the event loop and returns its result, as
        in `call.run(call.read)` or `call.run(work.call, name, "handler")`. Raises `Cancelled` once
        this call is cancelled."""
        async def in_loop() -> _Value:
            task = asyncio.current_task()
            assert task is not None
            if self._is_cancelled:
                raise asyncio.CancelledError
            self._nested.add(task)
            try:
                return await function(*arguments, **named)
            finally:
                self._nested.remove(task)

        self._stop_of_thread()
        try:
            return asyncio.run_coroutine_threadsafe(in_loop(), self._loop).result()
        except concurrent.futures.CancelledError:
            raise Cancelled("nobody waits for the response", name="cancelled", may_have_been_applied=True) from None

    def _stop_of_thread(self) -> threading.Event:
        if self._work._runtime._copy:
            raise TypeError("threads are not simulated: write the handler with `async def`")
        if self._stop is None:
            raise ClusterError("a blocking call was made in a coroutine; use `await` there",
                               code=WOULD_DEADLOCK, name="would deadlock")
        return self._stop

    def _cancel(self) -> None:
        self._is_cancelled = True
        if self._stop is not None:
            self._stop.set()
        for task in self._nested:
            task.cancel()


Handler = Callable[[IncomingCall], Awaitable[Body | None] | Body | None]


class Server:
    """One handler and its open calls."""

    def __init__(self, work: Work, name: str, handler: Handler, threads_max: int) -> None:
        if not callable(handler):
            raise TypeError(f"the handler of \"{name}\" is not callable")
        if threads_max < 1:
            raise InvalidArgument(f"threads_max is {threads_max}; a handler needs at least one thread")
        self._work = work
        self._name = name
        self._handler = handler
        self._is_async = is_async(handler)
        self._threads = concurrent.futures.ThreadPoolExecutor(threads_max, f"serve {name}")
        self._open: dict[int, tuple[IncomingCall, asyncio.Task[Any]]] = {}

    def on_event(self, event: Event) -> None:
        if event.kind == lib.CLUSTER_EVENT_CALL_CANCELLED:
            self._cancel(event.a)
        elif self._work._closing is not None:
            self._fail(event.a, Closed("the called copy is closing"))
        else:
            call = IncomingCall(self._work, event.rows("cluster_incoming_call")[0])
            task = self._work._runtime._loop.create_task(self._run(call))
            self._open[event.a] = call, task
            task.add_done_callback(lambda _: self._ended(call._id))

    async def close(self) -> None:
        """Cancels the open calls, and waits for their handlers."""
        for call in self._open:
            self._fail(call, Closed("the called copy is closing"))
            self._cancel(call)
        await asyncio.gather(*(task for _, task in self._open.values()), return_exceptions=True)
        self._threads.shutdown(wait=False)

    def _cancel(self, number: int) -> None:
        call, task = self._open.get(number, (None, None))
        if call is not None and task is not None and not call._is_cancelled:
            call._cancel()
            task.cancel()

    async def _run(self, call: IncomingCall) -> None:
        if self._is_async:
            response: Any = self._handler(call)
        else:
            call._stop = threading.Event()
            response = await outlast_cancellation(call._loop.run_in_executor(
                self._threads, lambda: None if call._is_cancelled else self._handler(call)))
            if call._is_cancelled:
                if inspect.iscoroutine(response):
                    response.close()
                raise asyncio.CancelledError
            call._stop = None
        if inspect.isawaitable(response):  # A lambda may return a coroutine.
            response = await response
        result = slice_of(b"" if response is None else response)
        if self._work._work is not None:
            lib.cluster_work_respond(self._work._work, call._id, result)

    def _ended(self, number: int) -> None:
        _, task = self._open.pop(number)
        failure = Cancelled("the handler was cancelled") if task.cancelled() else task.exception()
        if failure is None:
            return
        self._fail(number, failure)
        if not isinstance(failure, ClusterError):  # A ClusterError is a response, not a mistake.
            self._work._runtime._loop.call_exception_handler(
                {"message": f"the handler \"{self._name}\" failed", "exception": failure})

    def _fail(self, number: int, failure: BaseException) -> None:
        if self._work._work is None:
            return
        if isinstance(failure, ClusterError):
            lib.cluster_work_fail(self._work._work, number, failure.code, c_message(str(failure.args[0])))
        else:
            lib.cluster_work_fail(self._work._work, number, lib.CLUSTER_E_FAILED, described(failure))


show_fields(globals())
