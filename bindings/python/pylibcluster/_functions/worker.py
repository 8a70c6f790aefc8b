"""A worker process: runs the calls that the library sends, one at a time on its main thread.

Workers get the text of this file and of those that it imports, so they use only the standard library, of Python 3.9
or newer. Another thread reports results and returns unstarted calls when a call takes long.
"""
from __future__ import annotations

import functools
import importlib
import os
import pickle
import queue
import signal
import sys
import threading
import time
import traceback
import types
from collections import deque
from typing import Any, Callable, Optional

from pylibcluster._functions.frames import (BEGAN, END, ENDED, QUESTION, READY, RESULTS, RUN, STATE, STOP, TIMED, Input, Link,
                                            Numbers)
from pylibcluster._functions.program import prepare
from pylibcluster._functions.values import FAILURE, METHOD, Data, Parts, context, dump, dump_failure, joined, load

DISCONNECTED, FINISHED = 75, 76  # Exit codes.
FUNCTIONS_MAX = 256
INTERRUPT_AFTER = 0.1  # A cancelled call that waits for its children ends by itself.


class Worker:
    current: Optional[Worker] = None  # That of this process.

    def __init__(self, link: Link) -> None:
        self.link = link
        link.on_frame = self._on_frame
        self.setup: dict[str, Any] = {}
        self.nested: Any = None  # The present call submits further ones through it.
        self.running = -1  # The number of the present call.
        self.watcher = threading.Thread(target=self._watch, name="cluster", daemon=True)
        self._is_fork = False
        os.register_at_fork(after_in_child=lambda: setattr(self, "_is_fork", True))
        self._tick = 0.02 if link.is_local else 0.2
        self._batches: queue.SimpleQueue[int] = queue.SimpleQueue()  # 0, or an exit code.
        self._is_busy = threading.Event()
        self._numbers = 0
        self._waiting: deque[tuple[int, list[Input]]] = deque()
        self._stopped: dict[int, float] = {}
        self._is_interrupted = False
        self._timed = -1  # This call has a time limit.
        self._batch_began = 0.0
        self._finished: list[int] = []  # For each call: when it began, how long it took, and its result's size.
        self._results: list[bytes] = []
        self._functions: dict[Input, Callable[..., Any]] = {}
        self._methods: dict[Input, Any] = {}
        self._actor: Any = None

    def serve(self) -> int:
        try:
            self._start()
        except BaseException:
            self.ask("failed", traceback.format_exc())
            return 1
        self.watcher.start()
        self.link.send(READY)
        try:
            while not (code := self.link.take(self._batches)):
                self._run_batch()
        except KeyboardInterrupt:
            if self._is_fork or not self._is_interrupted:
                raise
            return 1
        return code

    def ask(self, *question: Any) -> Any:
        """Asks the program."""
        return pickle.loads(self.link.ask(QUESTION, (), pickle.dumps(question, 5))[1] or sys.exit(DISCONNECTED))

    def dump(self, value: Any) -> Parts:
        try:
            return dump(value)
        except Exception:
            if not self.setup["by_value"]:
                raise
        return dump(value, importlib.import_module("cloudpickle").dumps)

    def load(self, data: Data) -> Any:
        if "__file__" in sys.modules["__main__"].__dict__:  # The main script has been imported.
            return load(data)
        before, context.is_loading = context.is_loading, True
        try:
            return load(data)
        finally:
            context.is_loading = before

    def report(self) -> None:
        """Sends the results so far. While a call runs, it also returns those behind it."""
        with self.link.writing:
            returned = 0
            if self.running >= 0:
                returned = len(self._waiting)
                self._waiting.clear()
            if self._finished or returned:
                self.link.send(RESULTS, [returned, *self._finished], b"".join(self._results))
                self._finished, self._results = [], []

    def _start(self) -> None:
        Worker.current = self
        signal.signal(signal.SIGINT, signal.default_int_handler)
        self.setup = self.ask("setup", tuple(sys.version_info[:2]))
        prepare(self.setup, functools.partial(self.ask, "module"))
        if self.setup["initializer"]:
            initializer, arguments = self.load(self.setup.pop("initializer"))
            initializer(*arguments)
        self.ask("ready")

    def _on_frame(self, kind: int, numbers: Numbers, data: bytes) -> None:
        if kind == RUN:
            self._on_batch(numbers, data)
        elif kind == TIMED:
            self._timed = self._numbers
        elif kind == STOP:
            self._stopped[numbers[0]] = time.monotonic()
        elif kind == ENDED:
            if (nested := self.nested) is not None:
                nested.on_ended(*numbers, data)
        else:
            code = FINISHED if kind == END else DISCONNECTED
            if self.running >= 0 or threading.current_thread() is not threading.main_thread():
                self._leave(code)
            sys.exit(code)

    def _leave(self, code: int) -> None:
        """Lets an idle worker exit in order. A function must not go on."""
        if self.running < 0:
            self._batches.put(code)
            threading.Event().wait(1)
        os._exit(code)

    def _on_batch(self, numbers: Numbers, data: bytes) -> None:
        inputs: list[Input] = []
        at = missing = 0
        for number in numbers:
            if not missing:
                inputs, missing = [], number
                self._waiting.append((self._numbers, inputs))
                self._numbers += 1
                continue
            missing -= 1
            if number < 0:
                inputs.append(self.link.values[-number])
            else:
                inputs.append(data[at:at + number])
                at += number
        self._stopped.clear()
        self._batch_began = time.monotonic()
        self._batches.put(0)
        if not self._is_busy.is_set():
            self._is_busy.set()

    def _run_batch(self) -> None:
        lock, waiting, clock = self.link.writing, self._waiting, time.monotonic_ns
        start = began = clock() // 1000
        self.running, inputs = waiting.popleft()
        while True:
            result = b"" if self.running in self._stopped else self._call(inputs)
            if self._is_interrupted:  # It may have left any module in any state.
                sys.exit(1)
            if self.nested is not None:
                self.nested.close()
                self.nested = None
            with lock:
                size, data = (len(result), result) if type(result) is bytes else self.link.refer(result)
                ended = clock() // 1000
                self._finished += began - start, ended - began, size
                self._results.append(data)
                if not waiting:
                    self.running = -1
                    return self.report()
                self.running, inputs = waiting.popleft()
            began, result = ended, b""

    def _watch(self) -> None:
        while True:
            if self.link.listener is None:
                self._is_busy.wait()
                time.sleep(self._tick)
            self.link.listen(0 if self.link.listener is None else self._tick if self._is_busy.is_set() else None)
            now = time.monotonic()
            if self.running >= 0 and now > self._batch_began + self._tick:
                self.report()
            if now > self._stopped.get(self.running, now) + INTERRUPT_AFTER and not self._is_interrupted:
                self._is_interrupted = True
                signal.pthread_kill(threading.main_thread().ident or 0, signal.SIGINT)
            if self.running < 0 and now > self._batch_began + 1:
                self._is_busy.clear()
                if time.monotonic() < self._batch_began + 1:  # A batch has just arrived.
                    self._is_busy.set()

    def _call(self, inputs: list[Input]) -> Parts:
        """The inputs are the function, its arguments, the values of the futures among them, and an actor's state."""
        try:
            if len(inputs) == 2 and type(inputs[1]) is bytes and (known := self._functions.get(inputs[0])) is not None:
                return self._result_of(known, inputs[1])
            data = [one if isinstance(one, bytes) else one.read() for one in inputs]
            is_method = data[0][:1] == METHOD
            state = data.pop() if is_method else b""
            if len(data) > 2:
                for one in data[2:]:
                    if one[:1] == FAILURE:
                        return bytes(one)
                context.argument = lambda index: load(data[2 + index])
            if is_method:
                named = self._methods.get(inputs[0]) or self._methods.setdefault(inputs[0], self.load(data[0][1:]))
                return self._call_method(data[1], state, *named)
            return self._result_of(self._function(data[0], len(data) > 2), data[1])
        except BaseException as problem:
            if self._is_fork:  # The function has forked, and its child must not answer.
                raise
            if self.running in self._stopped:
                return b""
            origin = self.setup["origin"] or os.environ.get("CLUSTER_TASK")
            return dump_failure(problem, self.dump, f"In process {os.getpid()} of {origin}:\n")
        finally:
            if len(inputs) > 2:
                context.__dict__.pop("argument", None)

    def _result_of(self, function: Callable[..., Any], arguments: Data) -> Parts:
        given, named = self.load(arguments)
        if self.running == self._timed:
            self.link.send(BEGAN)
        result = function(*given, **named)
        if isinstance(result, types.CoroutineType):
            result = importlib.import_module("asyncio").run(result)
        if self._is_fork:
            raise SystemExit
        if self.nested is not None:
            result = self.nested.value_of(result)
        return self.dump(result)

    def _function(self, data: Data, has_futures: bool) -> Any:
        """Each call gets its own closure, object or bound arguments. A module's own function has only its globals,
        which last as they do in `ProcessPoolExecutor`."""
        if isinstance(data, bytes) and (known := self._functions.get(data)) is not None:
            return known
        function = self.load(data)
        if (isinstance(function, types.FunctionType) and "<" not in function.__qualname__ and not function.__closure__
                and isinstance(data, bytes) and (not has_futures or data[2:3] == b"c")):
            if len(self._functions) >= FUNCTIONS_MAX:
                self._functions.clear()
            self._functions[data] = function
        return function

    def _call_method(self, arguments: Data, state: Data, kind: Callable[[], Any], method: Optional[str], is_saved: bool,
                     time_limit: float) -> Parts:
        if method is None:
            self.link.send(STATE)
            return self.dump(None)
        actor = kind() if not state else self.load(state) if is_saved else self._actor
        if time_limit:
            signal.setitimer(signal.ITIMER_REAL, time_limit)  # Its signal ends the process.
        try:
            return self._result_of(getattr(actor, method), arguments)
        finally:
            if time_limit:
                signal.setitimer(signal.ITIMER_REAL, 0)
            if is_saved:
                self.link.send(STATE, (), joined(self.dump(actor)))
            elif not state:
                self._actor = actor
                self.link.send(STATE, (), b"here")


def serve(source: int, sink: int) -> int:
    """Returns the exit code."""
    return Worker(Link(source, sink)).serve()
