"""The event loop of a simulated process: asyncio on simulated time. While it runs, Python's own
clocks and random numbers are simulated too."""
from __future__ import annotations

import asyncio
import contextlib
import contextvars
import gc
import heapq
import inspect
import itertools
import os
import random
import sys
import threading
import time
from collections import deque
from typing import Any, AsyncGenerator, Callable, Coroutine, Iterator

from pylibcluster._errors import Unsupported

#: The simulated date at the start: 2026-01-01.
WALL_TIME = 1_767_225_600
#: Limits the iterations at one simulated moment. A program that exceeds it keeps polling for time
#: to pass.
TURNS_MAX = 1000


class _Numbered:
    """Objects with a fixed hash, so that sets of them have the same order in each run."""
    number: int

    def __hash__(self) -> int:
        return self.number


class _Future(_Numbered, asyncio.Future[Any]):
    def __init__(self, number: int, loop: Loop) -> None:
        self.number = number
        super().__init__(loop=loop)


class _Task(_Numbered, asyncio.Task[Any]):
    def __init__(self, number: int, body: Any, **options: Any) -> None:
        self.number = number
        super().__init__(body, **options)


# Typed as `Any`, so that the type checker assumes all methods. The loop below adds those that a
# simulated process cannot use.
_EventLoop: Any = asyncio.AbstractEventLoop


class Loop(_EventLoop):  # type: ignore[misc]
    """An event loop that runs only in `turn`; simulated time passes between the calls.

    `clock` returns seconds, and `began` is its value at WALL_TIME. `report` gets the errors for
    which the program has no handler.
    """

    def __init__(self, clock: Callable[[], float], began: float,
                 report: Callable[[dict[str, Any]], None]) -> None:
        self.time = clock
        self.began = began
        self.simulated_copy: Any = None  # The runtime finds its simulated machine by this.
        self.is_over = False
        self._report = report
        self._handler: Callable[[Any, dict[str, Any]], object] | None = None
        self._ready: deque[asyncio.Handle] = deque()
        self._timers: list[tuple[float, int, asyncio.TimerHandle]] = []
        self._readers: dict[Any, asyncio.Handle] = {}
        # Keeps the tasks alive, as nothing else may refer to them.
        self._tasks: dict[_Task, None] = {}
        self._numbers = itertools.count()

    @property
    def has_ready(self) -> bool:
        return not self.is_over and bool(self._ready)

    @contextlib.contextmanager
    def _running(self) -> Iterator[None]:
        """Makes this the thread's loop. A test may itself be a task, and a thread runs one at a time."""
        outer = asyncio._get_running_loop()
        task = None if outer is None else asyncio.current_task(outer)
        if outer is not None and task is not None:
            asyncio._leave_task(outer, task)
        asyncio._set_running_loop(self)
        try:
            yield
        finally:
            asyncio._set_running_loop(outer)
            if outer is not None and task is not None:
                asyncio._enter_task(outer, task)

    def turn(self, is_awake: bool = True) -> None:
        """Runs everything that is due at this moment. If the process may be paused (not
        `is_awake`), it runs only after the library has delivered an event, which the library
        does not do during a pause."""
        with self._running():
            for _ in range(TURNS_MAX):
                ready = len(self._ready)
                for reader in list(self._readers.values()):
                    reader._run()
                is_awake = is_awake or len(self._ready) > ready
                if not is_awake:
                    return
                while self._timers and (self._timers[0][0] <= self.time()
                                        or self._timers[0][2].cancelled()):
                    self._ready.append(heapq.heappop(self._timers)[2])
                if not self._ready:
                    return
                for _ in range(len(self._ready)):
                    if self.is_over:
                        return
                    handle = self._ready.popleft()
                    if not handle.cancelled():
                        handle._run()

    def next_at(self) -> float | None:
        """Returns when the loop has something to do next if no event comes from outside."""
        if self._ready:
            return self.time() + 0.001
        return self._timers[0][0] if self._timers else None

    def close_frames(self) -> None:
        """Closes all coroutines that have not ended, after the run. Nothing that they do has an
        effect."""
        self.is_over = True
        with self._running():
            while self._tasks:
                task, _ = self._tasks.popitem()
                _close(task.get_coro())

    # The interface that asyncio requires of a loop.

    def call_soon(self, callback: Callable[..., object], *arguments: Any,
                  context: contextvars.Context | None = None) -> asyncio.Handle:
        handle = asyncio.Handle(callback, arguments, self, context)
        self._ready.append(handle)
        return handle

    def call_soon_threadsafe(self, callback: Callable[..., object], *arguments: Any,
                             context: contextvars.Context | None = None) -> asyncio.Handle:
        return self.call_soon(callback, *arguments, context=context)

    def call_later(self, delay: float, callback: Callable[..., object], *arguments: Any,
                   context: contextvars.Context | None = None) -> asyncio.TimerHandle:
        return self.call_at(self.time() + delay, callback, *arguments, context=context)

    def call_at(self, when: float, callback: Callable[..., object], *arguments: Any,
                context: contextvars.Context | None = None) -> asyncio.TimerHandle:
        handle = asyncio.TimerHandle(when, callback, arguments, self, context)
        heapq.heappush(self._timers, (when, next(self._numbers), handle))
        return handle

    def _timer_handle_cancelled(self, handle: asyncio.TimerHandle) -> None:
        pass  # The handle is removed when its time comes.

    def create_future(self) -> asyncio.Future[Any]:
        return _Future(next(self._numbers), self)

    def create_task(self, body: Any, **options: Any) -> asyncio.Task[Any]:
        task = _Task(next(self._numbers), body, loop=self, **options)
        self._tasks[task] = None
        task.add_done_callback(lambda _: self._tasks.pop(task, None))
        return task

    def run_in_executor(self, executor: Any, function: Callable[..., Any],
                        *arguments: Any) -> asyncio.Future[Any]:
        """Calls the function at once, as there are no threads."""
        future = self.create_future()
        try:
            future.set_result(function(*arguments))
        except Exception as failure:
            future.set_exception(failure)
        return future

    def add_reader(self, descriptor: Any, callback: Callable[..., object], *arguments: Any) -> None:
        """Registers the library's queues. Each iteration of `turn` polls them."""
        self._readers[descriptor] = asyncio.Handle(callback, arguments, self)

    def remove_reader(self, descriptor: Any) -> bool:
        return self._readers.pop(descriptor, None) is not None

    def add_signal_handler(self, number: int, callback: Callable[..., object],
                           *arguments: Any) -> None:
        pass  # Simulated processes get no signals.

    def remove_signal_handler(self, number: int) -> bool:
        return True

    def call_exception_handler(self, context: dict[str, Any]) -> None:
        if self.is_over:
            return
        if self._handler is not None:
            self._handler(self, context)
        else:
            self._report(context)

    def default_exception_handler(self, context: dict[str, Any]) -> None:
        self._report(context)

    def set_exception_handler(self, handler: Callable[[Any, dict[str, Any]], object] | None) -> None:
        self._handler = handler

    def get_exception_handler(self) -> Callable[[Any, dict[str, Any]], object] | None:
        return self._handler

    def get_debug(self) -> bool:
        return False

    def is_running(self) -> bool:
        return not self.is_over

    def is_closed(self) -> bool:
        return self.is_over


def _close(coroutine: Any) -> None:
    """Closes a coroutine and those that it awaits, the innermost first. A coroutine that awaits
    again in a `finally` refuses to be closed; its error would end the outer ones and leave it
    open."""
    for _ in range(TURNS_MAX):
        still_open = []
        inner = coroutine
        while inspect.iscoroutine(inner):
            if inspect.getcoroutinestate(inner) != inspect.CORO_CLOSED:
                still_open.append(inner)
            inner = inner.cr_await
        if not still_open:
            return
        with contextlib.suppress(BaseException):
            still_open[-1].close()


def unsupported(what: str) -> Unsupported:
    return Unsupported(what, code=Unsupported.code, name="unsupported")


def _unsupported(name: str) -> Callable[..., Any]:
    def refuse(*given: Any, **named: Any) -> Any:
        raise unsupported(f"loop.{name}: a simulated process has no sockets, programs and pipes of its "
                          "own; put something in their place")

    return refuse


for _name in ("create_connection", "create_server", "create_datagram_endpoint",
              "create_unix_connection", "create_unix_server", "subprocess_exec", "subprocess_shell",
              "connect_read_pipe", "connect_write_pipe", "add_writer", "getaddrinfo", "getnameinfo",
              "sock_recv", "sock_sendall", "sock_connect", "sock_accept", "run_until_complete",
              "run_forever"):
    setattr(Loop, _name, _unsupported(_name))


def _running() -> Loop | None:
    loop = asyncio._get_running_loop()
    return loop if isinstance(loop, Loop) else None


def _end_generator(generator: AsyncGenerator[Any, Any]) -> None:
    loop = _running()
    if loop is not None and not loop.is_over:
        end: Coroutine[Any, Any, None] = generator.aclose()  # type: ignore[assignment]
        loop.create_task(end)


def _refuse_sleep(loop: Loop, seconds: float) -> None:
    raise unsupported("time.sleep: there is one thread for all copies, and no time passes while it "
                      "waits; write `await asyncio.sleep`")


def _refuse_thread(loop: Loop, thread: threading.Thread) -> None:
    raise unsupported(f"{thread.name}: threads are not simulated; write it with `async def`, or use "
                      "`asyncio.to_thread`, which calls its function at once")


@contextlib.contextmanager
def simulated_modules(seed: int) -> Iterator[None]:
    """Replaces `time`, `random` and `os.urandom` by simulated ones within a simulated loop, and
    refuses calls that would block the only thread. Outside of such a loop they work as usual."""
    in_place: list[tuple[Any, str, Callable[..., Any]]] = [
        (time, "time", lambda loop: WALL_TIME + loop.time() - loop.began),
        (time, "time_ns", lambda loop: int((WALL_TIME + loop.time() - loop.began) * 1e9)),
        (time, "monotonic", lambda loop: loop.time()),
        (time, "monotonic_ns", lambda loop: int(loop.time() * 1e9)),
        (time, "perf_counter", lambda loop: loop.time()),
        (time, "perf_counter_ns", lambda loop: int(loop.time() * 1e9)),
        (time, "sleep", _refuse_sleep),
        (os, "urandom", lambda loop, size: random.randbytes(size)),
        (threading.Thread, "start", _refuse_thread),
    ]
    real = [(place, name, getattr(place, name)) for place, name, _ in in_place]
    chance = random.getstate()
    hooks = sys.get_asyncgen_hooks()
    collects = gc.isenabled()

    def replaced(old: Callable[..., Any], new: Callable[..., Any]) -> Callable[..., Any]:
        def call(*given: Any) -> Any:
            loop = _running()
            return old(*given) if loop is None else new(loop, *given)

        return call

    for place, name, new in in_place:
        setattr(place, name, replaced(getattr(place, name), new))
    random.seed(seed)
    sys.set_asyncgen_hooks(None, _end_generator)
    gc.disable()  # Collection would run finalizers at different moments in each run.
    try:
        yield
    finally:
        for place, name, old in real:
            setattr(place, name, old)
        random.setstate(chance)
        sys.set_asyncgen_hooks(*hooks)
        if collects:
            gc.enable()
