"""Starts and ends worker processes when the library says so, and answers their questions."""
from __future__ import annotations

import contextlib
import functools
import itertools
import json
import os
import pickle
import select
import signal
import socket
import subprocess
import sys
import threading
import time
from typing import Any, Callable, Iterable, Mapping

from pylibcluster._functions import values
from pylibcluster._functions.engine import FUNCTION, TYPES, Engine, EventThread
from pylibcluster._functions.sending import Modules, Pickler, by_value, main_script
from pylibcluster._library import Arguments, c_message, check, ffi, lib
from pylibcluster._runtime import Event

END_MAX = 1.0  # A process gets so many seconds to exit in order.
TEMPLATE = """import json, sys
sys.path[:] = json.loads(sys.argv[1])
from pylibcluster._functions.template import fork_workers
sys.exit(fork_workers(int(sys.argv[2])))"""
# Otherwise each worker would hash texts differently, and start a thread of BLAS for each processor.
DEFAULT_VARIABLES = {"PYTHONHASHSEED": "1", "OMP_NUM_THREADS": "1"}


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
        options.function, options.types = kept.chars(FUNCTION), kept.chars(TYPES)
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

    def _add(self, process: int, connection: socket.socket | None, cache_size: int = 0) -> None:
        with self._engine.handle() as handle:
            if handle:
                lib.cluster_functions_add_process(handle, process, connection.detach() if connection else -1, cache_size)
        if connection:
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
    if code == -signal.SIGALRM:
        return "ended by SIGALRM, as at an actor's time limit"
    return f"ended by signal {-code}" if code < 0 else f"exited with code {code}"


class LocalWorkers(Workers):
    """Processes of this machine. They end with this one."""

    def __init__(self, engine: Engine, setup: Mapping[str, Any], modules: Modules, starts_at_once: bool) -> None:
        self._lifelines: dict[int, socket.socket] = {}
        self._enders: list[threading.Thread] = []
        self._environment, self._directory = DEFAULT_VARIABLES | os.environ, os.getcwd()
        self._template: tuple[subprocess.Popen[bytes], socket.socket] | None = None
        super().__init__(engine, setup, modules)
        if starts_at_once:
            self._start_template()

    def close(self) -> None:
        super().close()
        for ender in self._enders:
            ender.join()
        end = time.monotonic() + END_MAX
        for process, lifeline in self._lifelines.items():
            self._reap(lifeline, end - time.monotonic() if process in self.ready else 0)
        self._end_template()

    def _start_template(self) -> socket.socket:
        self._end_template()
        own, theirs = socket.socketpair(type=socket.SOCK_SEQPACKET)
        with theirs:
            flags = getattr(subprocess, "_args_from_interpreter_flags")()
            command = [sys.executable, *flags, "-P", "-c", TEMPLATE, json.dumps(self._setup["path"], default=str), str(theirs.fileno())]
            self._template = subprocess.Popen(command, stdin=subprocess.DEVNULL, pass_fds=[theirs.fileno()], env=self._environment,
                                              cwd=self._directory, start_new_session=True), own
        return own

    def _end_template(self) -> None:
        if self._template is not None:
            (template, requests), self._template = self._template, None
            requests.close()
            template.kill()
            template.wait()

    def _start(self) -> None:
        process = next(self._numbers)
        own = None
        try:
            requests = self._template[1] if self._template and self._template[0].poll() is None else self._start_template()
            with contextlib.ExitStack() as theirs:
                own, connection = socket.socketpair()
                theirs.enter_context(connection)
                self._lifelines[process], lifeline = socket.socketpair()
                theirs.enter_context(lifeline)
                socket.send_fds(requests, [b"x"], [connection.fileno(), lifeline.fileno()])
        except OSError as problem:
            self.failures[process] = str(problem)
        self._add(process, own)

    def _end(self, process: int, answer: Callable[[str], None]) -> None:
        def end() -> None:
            how = "" if lifeline is None else self._reap(lifeline, END_MAX)
            answer(self.failures.pop(process, how))

        lifeline = self._lifelines.pop(process, None)
        self._enders = [one for one in self._enders if one.is_alive()] + [threading.Thread(target=end, daemon=True)]
        try:
            self._enders[-1].start()
        except RuntimeError:  # The interpreter is exiting.
            self._enders.pop()
            end()

    @staticmethod
    def _reap(lifeline: socket.socket, patience: float) -> str:
        with lifeline, contextlib.suppress(OSError, ValueError):
            if patience > 0:
                poll = select.poll()
                poll.register(lifeline, select.POLLIN)
                poll.poll(patience * 1000)
            lifeline.shutdown(socket.SHUT_WR)
            lifeline.settimeout(END_MAX if patience > 0 else 0)
            return how_ended(int(lifeline.recv(16)))
        return "was killed, or could not be started"
