"""Lets a call in a worker submit further calls."""
from __future__ import annotations

import itertools
import os
from concurrent.futures import CancelledError
from typing import Any, Sequence

from pylibcluster._errors import Cancelled, Closed, Unsupported
from pylibcluster._functions import frames
from pylibcluster._functions.calls import Caller
from pylibcluster._functions.future import Future, Port, Request, failure_of
from pylibcluster._functions.sending import Pickler
from pylibcluster._functions.values import Data, Parts
from pylibcluster._functions.worker import Worker

_numbers = itertools.count(1)
_picklers = {True: Pickler(True), False: Pickler(False)}


class NestedPort:
    """It is a `Port` until its call ends."""

    def __init__(self, worker: Worker) -> None:
        self.lock = worker.link.writing
        self.load = worker.load
        self._link = worker.link
        self._process = os.getpid()
        self._is_open = True
        self._pending: dict[int, Future[Any]] = {}
        self._awaited: set[int] = set()
        self._released: list[int] = []
        worker.report()
        self._link.listener = worker.watcher.ident

    def send(self, kind: int, numbers: Sequence[int], data: bytes = b"") -> None:
        with self.lock:
            self._check()
            if len(self._released) >= 64 or (self._released and kind != frames.SUBMIT):
                self._link.send(frames.RELEASE, [self._released.pop() for _ in range(len(self._released))])
            self._link.send(kind, numbers, data)

    def submit(self, future: Future[Any], request: Request, inputs: Sequence[Parts | Future[Any]]) -> None:
        texts = [request.label.encode(), request.key, request.needs.encode(), request.actor_type.encode(), request.actor]
        future._number = next(_numbers)
        numbers = [future._number, *map(len, texts), request.timeout * 1000, request.time_limit * 1000, request.attempts,
                   request.slots]
        with self.lock:
            self._check()
            for one in inputs:
                value = one._data if isinstance(one, Future) else one
                if value is None:
                    numbers.append(getattr(one, "_number"))
                else:
                    size, data = self._link.refer(value)
                    numbers += 0, size
                    texts.append(data)
            self._pending[future._number] = future
            self.send(frames.SUBMIT, numbers, b"".join(texts))

    def put(self, value: Parts) -> int:
        with self.lock:
            self._check()
            number = next(_numbers)
            self.send(frames.PUT, (number, self._link.refer(value)[0]))
        return number

    def fetch(self, number: int, timeout: float | None) -> Data:
        self._check()
        numbers, data = self._link.ask(frames.LOAD, (number,))
        if numbers[0] > 0:
            raise failure_of(numbers[0], bytes(data).decode(errors="replace"), True)
        return data

    def expect(self, number: int) -> None:
        if self._is_open and number not in self._awaited:
            self._awaited.add(number)
            self.send(frames.AWAIT, (number,))

    def watch(self, number: int) -> None:
        raise Unsupported("only the program can follow the progress of calls")

    def is_sent(self, number: int) -> bool:
        return True

    def withdraw(self, number: int) -> bool:
        return self._is_open and bool(self._link.ask(frames.WITHDRAW, (number,))[0][0])

    def cancel(self, number: int) -> None:
        self.send(frames.CANCEL, (number,))

    def release(self, number: int) -> None:
        self._released.append(number)  # The collector may call this in the middle of a frame.

    def on_ended(self, number: int, code: int, is_large: int, data: bytes) -> None:
        self._awaited.discard(number)
        if (future := self._pending.pop(number, None)) is None:
            return
        if is_large:
            return future._end_large()
        if code == 0:
            future._end_with(data)
            self.release(number)
        else:
            future._fail(CancelledError() if code == Cancelled.code else failure_of(code, data.decode(errors="replace"), True))

    def value_of(self, result: Any) -> Any:
        return result.result() if isinstance(result, Future) else result

    def close(self) -> None:
        with self.lock:
            self._is_open = False
        while self._pending:
            self._pending.popitem()[1]._fail(CancelledError())

    def _check(self) -> None:
        if not self._is_open or os.getpid() != self._process:
            raise Closed("this belongs to a call that has ended, or to the parent process", name="closed")


class Call(Caller):
    """The call that a worker runs. The calls that it submits are stopped when it ends, unless they have a key or are for
    an actor. It frees its slot while it waits for them."""

    def progress(self, fraction: float) -> None:
        """Tells the callbacks of `Future.add_progress_callback`."""
        self._nested().send(frames.PROGRESS, (round(min(max(0.0, fraction), 1e9) * 1e6),))

    def _nested(self) -> NestedPort:
        worker = Worker.current
        if worker is None or worker.running < 0:
            raise RuntimeError("this process is not running a call")
        with worker.link.writing:
            port: NestedPort = worker.nested or NestedPort(worker)
            worker.nested = port
        return port

    def _open(self) -> tuple[Port, Pickler]:
        port = self._nested()
        assert Worker.current is not None
        if not Worker.current.link.is_local:
            raise Unsupported("the calls of a `Cluster` cannot submit calls; those of `Functions` can", name="unsupported")
        return port, _picklers[Worker.current.setup["main"] is not None]


_call = Call()


def current_call() -> Call:
    """Returns the call that this worker runs, to submit further calls or to report progress."""
    _call._nested()
    return _call
