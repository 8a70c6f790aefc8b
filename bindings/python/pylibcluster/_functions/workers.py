"""Starts and ends worker processes when the library says so, and answers their questions."""
from __future__ import annotations

import contextlib
import fcntl
import functools
import inspect
import itertools
import json
import os
import pickle
import signal
import socket
import subprocess
import sys
import threading
from typing import Any, Callable, Iterable, Mapping

from pylibcluster._functions import frames, program, values, worker
from pylibcluster._functions.engine import FUNCTION, TYPES, Engine, EventThread
from pylibcluster._functions.sending import Modules, Pickler, by_value, main_script
from pylibcluster._library import Arguments, c_message, check, ffi, lib
from pylibcluster._runtime import Event

END_MAX = 1.0  # A process gets so many seconds to exit in order.

# Defines `serve`, which reads the worker's modules from its connection.
BOOT = """
import json, os, sys, types
def serve(source, sink):
    def read(size):
        data = b""
        while len(data) < size:
            data += os.read(source, size - len(data)) or sys.exit(75)
        return data
    for name, text in json.loads(read(int(read(8)))):
        module = sys.modules[name] = types.ModuleType(name)
        module.__package__ = name.rpartition(".")[0]
        exec(compile(text, name, "exec"), module.__dict__)
    sys.exit(module.serve(source, sink))
"""
# Otherwise each worker would hash texts differently, and start a thread of BLAS for each processor.
DEFAULT_VARIABLES = {"PYTHONHASHSEED": "1", "OMP_NUM_THREADS": "1"}


@functools.cache
def boot_text() -> bytes:
    text = json.dumps([(one.__name__, inspect.getsource(one)) for one in (values, frames, program, worker)]).encode()
    return b"%8d" % len(text) + text


def refuse_in_worker() -> None:
    if "CLUSTER_IMPORTS_MAIN" in os.environ:
        raise RuntimeError("a worker imports this program, which would start workers again: put what "
                           "begins the work below `if __name__ == \"__main__\":`")


def make_setup(pickler: Pickler, initializer: Callable[..., object] | None, initargs: Iterable[Any],
               **more: Any) -> dict[str, Any]:
    """Returns what each worker gets first."""
    if initializer is not None and not callable(initializer):
        raise TypeError("initializer must be a callable")
    return {"arguments": sys.argv.copy(), "path": sys.path.copy(), "version": sys.version_info[:2], "main": main_script(),
            "by_value": by_value() is not None, "environment": {}, "files": {},
            "initializer": initializer and values.joined(pickler.value((initializer, tuple(initargs)))), **more}


class Workers:
    def __init__(self, engine: Engine, setup: Mapping[str, Any], modules: Modules) -> None:
        self.ready: set[int] = set()
        self.failures: dict[int, str] = {}  # Why a process has not started.
        self._engine, self._setup, self._modules = engine, setup, modules
        self._numbers = itertools.count(1)
        self._events = EventThread(self._on_events)
        kept = Arguments()
        options = kept.struct("cluster_processes_options")
        options.function, options.types = kept.chars(FUNCTION.decode()), kept.chars(TYPES.decode())
        options.queue, options.are_remote = self._events.queue, not setup["is_local"]
        with engine.handle() as handle:
            check(lib.cluster_functions_use_processes(handle, options))

    def close(self) -> None:
        """Call it after the engine has stopped."""
        self._events.close()

    def _start(self) -> None:
        raise NotImplementedError

    def _end(self, process: int, answer: Callable[[str], None]) -> None:
        """Ends the process without blocking, and answers how it has ended, or "" if its call is not to blame."""
        raise NotImplementedError

    def _add(self, process: int, connection: socket.socket, cache_size: int = 0) -> None:
        with self._engine.handle() as handle:
            if handle:
                lib.cluster_functions_add_process(handle, process, connection.detach(), cache_size)
        connection.close()

    def _on_events(self, events: list[tuple[int, ...]]) -> None:
        for event in map(Event, events):
            if event.kind == lib.CLUSTER_EVENT_PROCESS_WANTED:
                self._start()
            elif event.kind == lib.CLUSTER_EVENT_PROCESS_ASKS:
                self._answer(event.a, pickle.dumps(self._on_question(event.b, *pickle.loads(event.bytes())), 5))
            elif event.kind == lib.CLUSTER_EVENT_PROCESS_ENDS:
                self.ready.discard(event.b)
                self._end(event.b, functools.partial(self._answer_end, event.a))

    def _on_question(self, process: int, subject: str, detail: Any = None) -> Any:
        if subject == "module":
            return self._modules.source_of(detail)
        if subject == "ready":
            self.ready.add(process)
        elif subject == "failed":
            self.failures[process] = detail
        return self._setup if subject == "setup" else None

    def _answer_end(self, question: int, how: str) -> None:
        self._answer(question, c_message(how))

    def _answer(self, question: int, data: bytes) -> None:
        with self._engine.handle() as handle:
            lib.cluster_functions_answer(handle, question, (ffi.from_buffer(data), len(data)))


def how_ended(code: int) -> str:
    return f"ended by signal {-code}" if code < 0 else f"exited with code {code}"


class LocalWorkers(Workers):
    """Children of this process. Each has a process group, which the kernel kills when this process ends."""

    def __init__(self, engine: Engine, setup: Mapping[str, Any], modules: Modules) -> None:
        self._children: dict[int, tuple[subprocess.Popen[bytes], int]] = {}
        self._enders: list[threading.Thread] = []
        self._environment, self._directory = DEFAULT_VARIABLES | os.environ, os.getcwd()
        super().__init__(engine, setup, modules)

    def close(self) -> None:
        super().close()
        for ender in self._enders:
            ender.join()
        while self._children:
            self._reap(*self._children.popitem()[1])

    def _start(self) -> None:
        process = next(self._numbers)
        try:
            own = self._spawn(process)
        except OSError as problem:
            self.failures[process] = str(problem)
            with self._engine.handle() as handle:
                lib.cluster_functions_add_process(handle, process, -1, 0)
        else:
            self._add(process, own)

    def _spawn(self, process: int) -> socket.socket:
        with contextlib.ExitStack() as theirs, contextlib.ExitStack() as ours:
            own, other = socket.socketpair()
            ours.enter_context(own)
            theirs.enter_context(other)
            watched, lifeline = os.pipe()
            ours.callback(os.close, lifeline)
            theirs.callback(os.close, watched)
            code = f"{BOOT}os.set_inheritable({other.fileno()}, False)\nserve({other.fileno()}, {other.fileno()})"
            own.sendall(boot_text())
            child = subprocess.Popen([sys.executable, *getattr(subprocess, "_args_from_interpreter_flags")(), "-P", "-c", code],
                                     stdin=subprocess.DEVNULL, pass_fds=(other.fileno(), watched), env=self._environment,
                                     cwd=self._directory, start_new_session=True)
            fcntl.fcntl(watched, fcntl.F_SETOWN, -child.pid)
            fcntl.fcntl(watched, fcntl.F_SETSIG, signal.SIGKILL)
            fcntl.fcntl(watched, fcntl.F_SETFL, os.O_ASYNC)
            self._children[process] = child, lifeline
            ours.pop_all()
            return own

    def _end(self, process: int, answer: Callable[[str], None]) -> None:
        def end() -> None:
            how = how_ended(self._reap(*child)) if child else ""
            answer(self.failures.pop(process, how))

        child = self._children.pop(process, None)
        self._enders = [one for one in self._enders if one.is_alive()] + [threading.Thread(target=end, daemon=True)]
        try:
            self._enders[-1].start()
        except RuntimeError:  # The interpreter is exiting.
            self._enders.pop()
            end()

    @staticmethod
    def _reap(child: subprocess.Popen[bytes], lifeline: int) -> int:
        with contextlib.suppress(subprocess.TimeoutExpired):
            child.wait(END_MAX)
        with contextlib.suppress(ProcessLookupError):
            os.killpg(child.pid, signal.SIGKILL)
        os.close(lifeline)
        return child.wait()
