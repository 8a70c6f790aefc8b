"""The future of a call, and what it needs from the library."""
from __future__ import annotations

import asyncio
import concurrent.futures
import os
import threading
import time
from concurrent.futures import CancelledError
from concurrent.futures._base import CANCELLED_AND_NOTIFIED as CANCELLED
from concurrent.futures._base import FINISHED, PENDING
from concurrent.futures.process import BrokenProcessPool
from typing import Any, Callable, Generator, NamedTuple, Protocol, Sequence, TypeVar

from pylibcluster._errors import ClusterError, error_of
from pylibcluster._functions import values
from pylibcluster._functions.values import FAILURE, Data, Parts, context
from pylibcluster._library import lib, text

_Result = TypeVar("_Result")
_LOCKED = frozenset(["_condition", "_waiters", "_done_callbacks"])
_unlocked = threading.RLock()  # Guards all futures that have no lock of their own yet.
os.register_at_fork(after_in_child=getattr(_unlocked, "_at_fork_reinit"))


class WorkerFailed(ClusterError, BrokenProcessPool):
    """Workers could not start, or died or were lost whenever they ran this function."""


class RemoteTraceback(Exception):
    """The cause of an exception from a worker: its traceback there."""

    def __str__(self) -> str:
        return f"\n\"\"\"\n{self.args[0]}\"\"\""


class Request(NamedTuple):
    """All of a call but its inputs. Times are in milliseconds."""
    label: str
    key: bytes = b""
    needs: str = ""
    actor_type: str = ""
    actor: bytes = b""
    timeout: int = 0
    time_limit: int = 0
    attempts: int = 4
    slots: int = 1


class Port(Protocol):
    """The way to the library, from the program or from a call in a worker. It knows futures by their numbers."""

    lock: threading.RLock  # While it is held, no future of a small result is released.

    def submit(self, future: Future[Any], request: Request, inputs: Sequence[Parts | Future[Any]]) -> None: ...
    def put(self, value: Parts) -> int: ...
    def fetch(self, number: int, timeout: float | None) -> Data: ...
    def load(self, data: Data) -> Any: ...
    def expect(self, number: int) -> None: ...  # Somebody waits for it.
    def watch(self, number: int) -> None: ...
    def is_sent(self, number: int) -> bool: ...
    def withdraw(self, number: int) -> bool: ...
    def cancel(self, number: int) -> None: ...
    def release(self, number: int) -> None: ...


class Large:
    """A value that the library keeps as long as this object exists."""

    def __init__(self, port: Port, number: int) -> None:
        self._port, self._number = port, number
        self._data: Data | None = None

    def fetch(self, timeout: float | None) -> Data:
        if self._data is None:
            self._data = self._port.fetch(self._number, timeout)
        return self._data

    def forget_bytes(self) -> None:
        self._data = b""

    def __del__(self) -> None:
        self._port.release(self._number)


def failure_of(code: int, message: str, may_have_run: bool) -> ClusterError:
    if code in (lib.CLUSTER_E_FAILED, lib.CLUSTER_E_UNREACHABLE):
        return WorkerFailed(message, code=code, may_have_been_applied=may_have_run)
    return error_of(code, text(lib.cluster_error_name(code)), message, may_have_run)


class Future(concurrent.futures.Future[_Result]):
    """A future of the standard library that can also be awaited, and be a part of the arguments of further calls.

    A result of more than 64 KiB stays where it was made until `result` asks for it.
    """

    # Most futures end before anybody waits for them, so they get the base class' members only on demand.
    _state: str = PENDING
    _result: Any = None
    _exception: BaseException | None = None
    _data: bytes | None = None  # A small result or exception.
    _large: Large | None = None
    _is_loaded = True
    _observers: tuple[Callable[[float], object], ...] = ()
    _number = 0
    _has_key = False
    _is_method = False
    _has_lock = False

    def __init__(self, port: Port) -> None:
        self._port = port

    def __getattr__(self, name: str) -> Any:
        if name not in _LOCKED:
            raise AttributeError(f"a future has no attribute {name}; its value is `result()`")
        with _unlocked:
            if not self._has_lock:
                self.__dict__.update(_waiters=[], _done_callbacks=[], _condition=threading.Condition(), _has_lock=True)
        if self._state is PENDING:
            self._port.expect(self._number)
        return self.__dict__[name]

    def __repr__(self) -> str:
        return f"<Future {self._number} {'cancelled' if self.cancelled() else self._state.lower()}>"

    def __reduce__(self) -> tuple[Any, ...]:
        if context.futures is None:
            raise TypeError("a future can be a part of a call's arguments, but not of a result, a state or a `put`")
        return values.argument, (context.futures.setdefault(self, len(context.futures)),)

    def __await__(self) -> Generator[Any, None, _Result]:
        """Cancelling the waiting task stops the call, unless it has a key."""
        loop = asyncio.get_running_loop()
        if not self.done():
            ended = asyncio.Event()
            self.add_done_callback(lambda _: loop.is_closed() or loop.call_soon_threadsafe(ended.set))
            try:
                yield from ended.wait().__await__()
            except asyncio.CancelledError:
                if not self._has_key:
                    self.stop()
                raise
        if self.cancelled():
            raise asyncio.CancelledError
        if not self._is_loaded and self._large is not None:
            yield from loop.run_in_executor(None, self._load, None).__await__()
        return self.result()

    def result(self, timeout: float | None = None) -> _Result:
        if (problem := self.exception(timeout)) is not None:
            try:
                raise problem
            finally:
                del self, problem  # The traceback would keep them in a cycle.
        result: _Result = self._result
        return result

    def exception(self, timeout: float | None = None) -> BaseException | None:
        end = None if timeout is None else time.monotonic() + timeout
        if self._state is not FINISHED:
            super().exception(timeout)
        if not self._is_loaded:
            self._load(end - time.monotonic() if end is not None and timeout else None)
        return self._exception

    def done(self) -> bool:
        if self._state is PENDING:
            self._port.expect(self._number)
        return self._state is not PENDING

    def cancelled(self) -> bool:
        return self._state is CANCELLED

    def running(self) -> bool:
        """True once the call has gone to a copy, where it may still wait for a slot."""
        return self._state is PENDING and self._port.is_sent(self._number) and self._state is PENDING

    def cancel(self) -> bool:
        """Cancels the call if it has not begun and has no key. See `stop`."""
        if self._state is PENDING and self._port.withdraw(self._number):
            self._end(CANCELLED)
        return self._state is CANCELLED

    def stop(self) -> bool:
        """Cancels the call unless it is done, and with it the calls that it has submitted and those that have it as an
        argument. A running function gets a `KeyboardInterrupt`, and its process is killed a second later.
        A method of an actor is never interrupted, so for it this is `cancel`."""
        if self._is_method:
            return self.cancel()
        if self._state is PENDING:
            self._port.cancel(self._number)
            self._end(CANCELLED)
        return self._state is CANCELLED

    def add_progress_callback(self, observer: Callable[[float], object]) -> None:
        """Calls `observer` on a thread of the executor with the latest value of `Call.progress`."""
        self._observers += (observer,)
        if len(self._observers) == 1 and self._state is PENDING:
            self._port.watch(self._number)

    def _get_snapshot(self) -> tuple[bool, bool, Any, BaseException | None]:
        """For `asyncio.wrap_future`."""
        state = self._state
        if state is FINISHED:
            self.exception()
        return state is not PENDING, state is CANCELLED, self._result, self._exception

    def _load(self, timeout: float | None) -> None:
        """It runs on the thread that asks, because it may import modules."""
        result = None
        problem: BaseException | None = None
        try:
            data = self._data if self._large is None else self._large.fetch(timeout)
            assert data is not None
        except ClusterError as raised:
            problem = raised
        else:
            try:
                if data[:1] == FAILURE:
                    problem = self._exception_of(data)
                else:
                    result = self._port.load(data)
            except (Exception, SystemExit) as raised:  # Loading a value may raise anything.
                raised.add_note("This happened when the result of a call was loaded.")
                problem = raised
        with _unlocked:
            if not self._is_loaded:
                self._result, self._exception, self._is_loaded = result, problem, True
        if self._large is not None:
            self._large.forget_bytes()

    def _exception_of(self, failure: Data) -> BaseException:
        parts, trace = values.load(failure[1:])
        problem = self._load_exception(*parts)
        problem.__cause__ = RemoteTraceback(trace)
        return problem

    def _load_exception(self, data: bytes, summary: str, members: list[Any]) -> BaseException:
        try:
            found = self._port.load(data)
            if isinstance(found, tuple):
                kind, arguments, state = found
                if members:
                    arguments += ([self._load_exception(*member) for member in members],)
                found = kind.__new__(kind, *arguments)
                found.args = arguments
                found.__dict__.update(state)
        except Exception:  # It could not be sent, or its class is not known here.
            found = ClusterError(summary)
        problem: BaseException = found
        return problem

    def _end_with(self, data: bytes) -> None:
        self._data = data
        self._end(FINISHED, is_loaded=False)

    def _end_large(self) -> None:
        self._large = Large(self._port, self._number)
        self._end(FINISHED, is_loaded=False)

    def _fail(self, problem: BaseException) -> None:
        if isinstance(problem, CancelledError):
            self._end(CANCELLED)
        else:
            self._end(FINISHED, None, problem)

    def _end(self, state: str, result: Any = None, problem: BaseException | None = None, is_loaded: bool = True) -> None:
        with _unlocked:
            if not self._has_lock:
                if self._state is PENDING:
                    self._result, self._exception, self._is_loaded, self._state = result, problem, is_loaded, state
                return
        with self._condition:
            if self._state is not PENDING:
                return
            self._result, self._exception, self._is_loaded, self._state = result, problem, is_loaded, state
            for waiter in self._waiters:
                has_failed = problem is not None or (self._data or b"").startswith(FAILURE)
                tell = waiter.add_cancelled if state is CANCELLED else waiter.add_exception if has_failed else waiter.add_result
                tell(self)
            self._condition.notify_all()
        getattr(self, "_invoke_callbacks")()
