"""What `Cluster` and `Functions` have in common: an engine, its end, and ways to watch it."""
from __future__ import annotations

import atexit
import os
import pathlib
import sys
import threading
from dataclasses import dataclass
from types import TracebackType
from typing import Any, Callable, Self

from pylibcluster._errors import Cancelled
from pylibcluster._functions.calls import Caller
from pylibcluster._functions.engine import Engine, after_shutdown
from pylibcluster._functions.future import Future
from pylibcluster._functions.nested import current_call
from pylibcluster._functions.sending import Pickler
from pylibcluster._library import FilePath, lib
from pylibcluster._options import show_fields
from pylibcluster._runtime import Event

SHOW_EVERY = 0.2
BAR_WIDTH = 30


@dataclass(frozen=True, slots=True)
class Progress:
    done: int  # Calls that have ended, also by an exception or by being cancelled.
    total: int
    workers: int  # Workers that are ready; for `Functions` the slots of all copies.

    def __str__(self) -> str:
        return f"{self.done}/{self.total} done, {self.workers} workers"


class Pool:
    """Owns an engine. It does not refer to its executor, so it can end the workers when that is dropped."""

    def __init__(self, engine: Engine, pickler: Pickler, count_workers: Callable[[], int],
                 close: Callable[[], None] | None, shows_progress: bool) -> None:
        self.engine, self.pickler = engine, pickler
        self._count_workers, self._close = count_workers, close
        self._lock = threading.Lock()
        self._closer: threading.Thread | None = None
        self._has_ended = threading.Event()
        self._bar = threading.Thread(target=self._show, daemon=True) if shows_progress and sys.stderr.isatty() else None
        if self._bar is not None:
            self._bar.start()
        atexit.register(self._at_exit)

    def progress(self) -> Progress:
        with self.engine.lock:
            total, pending = self.engine.submitted, self.engine.pending.copy()
        return Progress(total - sum(not future.done() for future in pending.values()), total, self._count_workers())

    def begin_to_close(self) -> None:
        """Refuses further calls, and closes after the last one."""
        if os.getpid() != self.engine.process:
            return
        with self._lock:
            self.engine.refusal = after_shutdown
            if self._closer is None:
                self._closer = threading.Thread(target=self._finish, name="cluster-close", daemon=True)
                try:
                    self._closer.start()
                except RuntimeError:  # The interpreter is exiting.
                    self._closer.run()

    def terminate(self) -> None:
        self.engine.refusal = after_shutdown
        self.engine.cancel_unstarted()
        self.engine.stop(lambda: Cancelled("the workers were stopped"))
        self.begin_to_close()
        self.wait()

    def wait(self) -> None:
        self.engine.wait()
        self._has_ended.wait()
        if self._bar is not None:
            self._bar.join()

    def _finish(self) -> None:
        try:
            self.engine.wait()
            if self._close is not None:
                self._close()
        finally:
            self._has_ended.set()
            atexit.unregister(self._at_exit)

    def _at_exit(self) -> None:
        if os.getpid() != self.engine.process:
            return
        if not hasattr(sys, "last_exc"):  # It has not ended by an exception.
            self.begin_to_close()
        if self._closer is None:
            self.terminate()
        else:
            self.wait()

    def _show(self) -> None:
        is_last = False
        while not is_last:
            is_last = self._has_ended.wait(SHOW_EVERY)
            now = self.progress()
            bar = "#" * (BAR_WIDTH * now.done // max(now.total, 1))
            print(f"\r[{bar:<{BAR_WIDTH}}] {now}\x1b[K", end="\n" if is_last else "", file=sys.stderr, flush=True)


class PoolExecutor(Caller):
    _pool: Pool | None = None

    def _started(self) -> Pool:
        assert self._pool is not None
        return self._pool

    def _open(self) -> tuple[Engine, Pickler]:
        pool = self._pool or self._started()
        if pool.engine.refusal is not None:
            raise pool.engine.refusal()
        return pool.engine, pool.pickler

    def __reduce__(self) -> tuple[Any, ...]:
        """In a worker it stands for the running call."""
        return current_call, ()

    def shutdown(self, wait: bool = True, *, cancel_futures: bool = False) -> None:
        """Ends after the last call. Without `wait` the program ends only after that."""
        if self._pool is None or self._pool.engine.process != os.getpid():
            return
        try:
            self._pool.begin_to_close()
            if cancel_futures:
                self._pool.engine.cancel_unstarted()
            if wait:
                self._pool.wait()
        except KeyboardInterrupt:
            self.terminate_workers()
            raise

    def terminate_workers(self) -> None:
        """Ends this program's workers at once, with the functions that they run, and all its futures."""
        if self._pool is not None and self._pool.engine.process == os.getpid():
            self._pool.terminate()

    def kill_workers(self) -> None:
        self.terminate_workers()

    def progress(self) -> Progress:
        return Progress(0, 0, 0) if self._pool is None else self._pool.progress()

    def metrics(self) -> str:
        """Returns this program's counts of calls, values and slots, in Prometheus' text format."""
        return self._started().engine.metrics()

    def trace(self, file: FilePath) -> Future[None]:
        """Writes the last 65,536 calls of each copy to a file that https://ui.perfetto.dev opens."""
        engine = self._started().engine
        with open(file, "wb"):  # A wrong path fails here.
            path = pathlib.Path(file).absolute()

        def write(event: Event) -> None:
            path.write_bytes(event.bytes())

        return engine.ask(write, lib.cluster_functions_trace)

    def __enter__(self) -> Self:
        self._started()
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None,
                 trace: TracebackType | None) -> None:
        if kind is None or issubclass(kind, Exception):
            self.shutdown()
        else:  # Ctrl-C, or the program is to exit.
            self.terminate_workers()


show_fields(globals())
