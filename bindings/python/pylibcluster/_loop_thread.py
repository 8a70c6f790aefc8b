"""An event loop on a thread of its own, for callers that block. It needs no library."""
from __future__ import annotations

import asyncio
import concurrent.futures
import inspect
import math
import os
import queue
import threading
import time
from collections.abc import AsyncIterable, Awaitable, Callable, Coroutine, Iterator
from typing import Any, ParamSpec, Self, TypeVar, overload

from pylibcluster._errors import Closed, ClusterError

_Value = TypeVar("_Value")
_Given = ParamSpec("_Given")
CLEANUP_MAX = 5  # Seconds that a cancelled task gets to end.
SIGNAL_INTERVAL = 0.2  # A signal that another thread receives does not interrupt a wait.
WOULD_DEADLOCK = 19


class _Executor(concurrent.futures.ThreadPoolExecutor):
    """Also works after the main thread has ended, as in `atexit` handlers. Python's pools then accept no work."""

    def submit(self, function: Callable[..., _Value], /, *arguments: Any, **named: Any) -> concurrent.futures.Future[_Value]:
        if threading.main_thread().is_alive():
            return super().submit(function, *arguments, **named)
        done: concurrent.futures.Future[_Value] = concurrent.futures.Future()
        done.set_running_or_notify_cancel()

        def work() -> None:
            try:
                done.set_result(function(*arguments, **named))
            except BaseException as error:
                done.set_exception(error)

        try:
            threading.Thread(target=work).start()
        except RuntimeError:  # Some versions of Python start no threads at exit.
            work()
        return done


class _BlockingCall:
    """A task for which another thread waits. An exception may interrupt that thread at any point."""

    def __init__(self) -> None:
        self.task: asyncio.Task[Any] | None = None
        self._ends: queue.SimpleQueue[object] = queue.SimpleQueue()

    def start(self, function: Callable[[], Coroutine[Any, Any, Any]]) -> None:
        self.task = asyncio.create_task(function())
        self.task.add_done_callback(self._ends.put)

    def cancel(self) -> None:
        if self.task is None or not self.task.cancel():
            self._ends.put(None)

    def wait(self, timeout: float = math.inf) -> None:
        deadline = time.monotonic() + timeout
        while time.monotonic() < deadline:
            try:
                self._ends.get(timeout=SIGNAL_INTERVAL)
                return
            except queue.Empty:
                continue


def _serve(loop: asyncio.AbstractEventLoop) -> None:
    while True:
        try:
            loop.run_forever()
            break
        except (SystemExit, KeyboardInterrupt):
            continue  # A task has raised it, and passes it on to its caller.
    if tasks := asyncio.all_tasks(loop):
        for task in tasks:
            task.cancel()
        loop.run_until_complete(asyncio.wait(tasks, timeout=CLEANUP_MAX))
    loop.run_until_complete(asyncio.sleep(0))  # Tasks that have just ended wake their callers.
    loop.close()


class LoopThread:
    def __init__(self) -> None:
        self._process = os.getpid()
        self._is_stopped = False
        self._stopping = threading.RLock()  # No call is queued behind the loop's end.
        self._closers: list[Callable[[], Awaitable[object]]] = []
        self._loop = asyncio.new_event_loop()
        self._loop.set_default_executor(_Executor())
        self._thread = threading.Thread(target=_serve, args=[self._loop], name="cluster-python", daemon=True)
        self._thread.start()

    @overload
    def __call__(self, function: Callable[_Given, Awaitable[_Value]], *arguments: _Given.args,
                 **named: _Given.kwargs) -> _Value: ...

    @overload
    def __call__(self, function: Callable[_Given, _Value], *arguments: _Given.args, **named: _Given.kwargs) -> _Value: ...

    def __call__(self, function: Callable[..., Any], *arguments: Any, **named: Any) -> Any:
        async def in_loop() -> Any:
            result = function(*arguments, **named)
            if inspect.isawaitable(result):
                result = await result
            self._adopt(result)
            return result

        self._check_caller()
        call = _BlockingCall()
        try:
            if self._post(call.start, in_loop):
                call.wait()
        except BaseException:  # A signal handler has raised, as for Ctrl-C.
            if self._post(call.cancel):
                call.wait(CLEANUP_MAX)
            raise
        if call.task is None or call.task.cancelled() and self._is_stopped:
            raise Closed("its event loop was closed", name="closed", may_have_been_applied=call.task is not None)
        if call.task.cancelled():
            raise concurrent.futures.CancelledError
        return call.task.result()

    def each(self, items: AsyncIterable[_Value]) -> Iterator[_Value]:
        """Yields the items that `async for` would yield."""
        iterator = self(items.__aiter__)
        while True:
            try:
                yield self(iterator.__anext__)
            except StopAsyncIteration:
                return

    def close(self) -> None:
        """Closes what was opened, and ends the calls of other threads. In a forked child it does nothing."""
        if not self._is_usable():
            return
        self._check_caller()
        try:
            for closer in reversed(self._closers):
                self(closer)
        except Closed:
            pass  # Another thread was faster.
        self._stop()
        self._thread.join()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *error: object) -> None:
        self.close()

    def _adopt(self, result: object) -> None:
        """Lets a subclass add a closer for the result of a call."""

    def _is_usable(self) -> bool:
        return not self._is_stopped and os.getpid() == self._process

    def _check_caller(self) -> None:
        if os.getpid() != self._process:
            raise Closed("this object belongs to the parent process; make a new one after fork()", name="closed")
        if threading.current_thread() is self._thread:
            raise ClusterError("a blocking call was made in its own event loop; use `await` there",
                               code=WOULD_DEADLOCK, name="would deadlock")

    def _post(self, function: Callable[..., object], *arguments: object) -> bool:
        with self._stopping:
            if not self._is_stopped:
                self._loop.call_soon_threadsafe(function, *arguments)
            return not self._is_stopped

    def _stop(self) -> None:
        with self._stopping:
            if not self._is_stopped:
                self._is_stopped = True
                self._loop.call_soon_threadsafe(self._loop.stop)
