"""An event loop on a thread of its own, for callers that block. It needs no library."""
from __future__ import annotations

import asyncio
import concurrent.futures
import inspect
import os
import threading
from collections.abc import AsyncIterable, Awaitable, Callable, Iterator
from typing import Any, ParamSpec, Self, TypeVar, overload

from pylibcluster._errors import Closed, ClusterError

_Value = TypeVar("_Value")
_Given = ParamSpec("_Given")
CLEANUP_MAX = 5  # Seconds that a cancelled task gets to end.
WOULD_DEADLOCK = 19


class _Executor(concurrent.futures.ThreadPoolExecutor):
    """Also works in `atexit` handlers, where Python's pools accept no work."""

    def submit(self, function: Callable[..., _Value], /, *arguments: Any, **named: Any) -> concurrent.futures.Future[_Value]:
        if threading.main_thread().is_alive():
            return super().submit(function, *arguments, **named)
        done: concurrent.futures.Future[_Value] = concurrent.futures.Future()
        done.set_result(function(*arguments, **named))
        return done


def _serve(loop: asyncio.AbstractEventLoop) -> None:
    loop.run_forever()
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
        ended = threading.Event()

        async def in_loop() -> Any:
            try:
                result = function(*arguments, **named)
                if inspect.isawaitable(result):
                    result = await result
                self._adopt(result)
                return result
            finally:
                ended.set()

        self._check_caller()
        with self._stopping:
            if self._is_stopped:
                raise Closed("its event loop was closed", name="closed")
            future = asyncio.run_coroutine_threadsafe(in_loop(), self._loop)
        try:
            return future.result()
        except BaseException:
            if future.cancelled() and self._is_stopped:
                raise Closed("its event loop was closed", name="closed", may_have_been_applied=True) from None
            if future.cancel():  # A signal handler has raised, as for Ctrl-C.
                ended.wait(CLEANUP_MAX)
            raise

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

    def _stop(self) -> None:
        with self._stopping:
            if not self._is_stopped:
                self._is_stopped = True
                self._loop.call_soon_threadsafe(self._loop.stop)
