"""Runs the functions of a `Cluster` inside its tasks.

The text of this file is sent to each worker, so it uses only the standard library, of Python 3.9 or
newer. One thread runs the functions, and another one listens to the program that sent them.
"""
from __future__ import annotations

import importlib.abc
import importlib.machinery
import importlib.util
import io
import linecache
import os
import pathlib
import pickle
import queue
import re
import select
import struct
import sys
import threading
import time
import traceback
import types
from collections import deque
from typing import Any, Callable, Optional, Sequence, Union

FUNCTIONS_MAX = 16  # A worker forgets the oldest function when it gets one more.
#: Seconds after which a worker reports finished calls, and returns those that it has not begun.
REPORT_AFTER = 0.2
LARGE = 1 << 16  # Buffers of this size stay outside of pickles, so that they are not copied.
HEADER = struct.Struct("!QQ")  # The size of a message's pickle, and the number of its buffers.
MAIN = re.compile(b"__main__")  # Unlike `in`, this searches any buffer.

Files = dict[str, tuple[int, bytes]]  # The mode and the contents of each, by its relative path.
#: The text of a module, its file, whether it is a package, and the data files of a top-level package.
Source = tuple[str, str, bool, Files]
Pickled = Union[bytes, list[Any]]  # A small pickle, or a pickle followed by its out-of-band buffers.


def pickled(value: Any, dumps: Callable[..., bytes] = pickle.dumps) -> Pickled:
    """The buffers of the result share the memory of the value."""
    buffers: list[Any] = []

    def is_in_band(buffer: pickle.PickleBuffer) -> bool:
        raw = buffer.raw()
        if raw.nbytes >= LARGE:
            buffers.append(pickle.PickleBuffer(raw))
        return raw.nbytes < LARGE

    data = dumps(value, 5, buffer_callback=is_in_band)
    return [pickle.PickleBuffer(data), *buffers] if buffers or len(data) >= LARGE else data


def unpickled(value: Pickled) -> Any:
    return pickle.loads(value[0], buffers=value[1:]) if isinstance(value, list) else pickle.loads(value)


def uses_main(value: Pickled) -> bool:
    return MAIN.search(value[0] if isinstance(value, list) else value) is not None


def frames(message: Any) -> list[Any]:
    """Returns what to write: a `HEADER`, the size of each buffer in 8 bytes, the pickle, and the buffers."""
    buffers: list[pickle.PickleBuffer] = []
    data = pickle.dumps(message, 5, buffer_callback=buffers.append)
    views = [buffer.raw() for buffer in buffers]
    sizes = b"".join(view.nbytes.to_bytes(8, "big") for view in views)
    return [HEADER.pack(len(data), len(views)) + sizes + data, *views]


def is_trusted(directory: str) -> bool:
    """Returns whether a directory exists, and no other user can have written to it."""
    try:
        found = os.stat(directory)
    except OSError:
        return False
    return found.st_uid in (0, os.getuid()) and not found.st_mode & 0o022


class Link:
    """Messages over two pipes. Each is a tuple in the form of `frames`."""

    def __init__(self, source: int, sink: int) -> None:
        self._source = io.FileIO(source, "rb")
        self._sink = open(sink, "wb")
        self._writing = threading.Lock()

    def send(self, *message: Any) -> None:
        parts = frames(message)
        with self._writing:
            self._sink.writelines(parts)
            self._sink.flush()

    def receive(self) -> Any:
        size, count = HEADER.unpack(self._read(HEADER.size))
        sizes = struct.unpack(f"!{count}Q", self._read(8 * count))
        return unpickled([self._read(one) for one in (size, *sizes)])

    def has_message(self, timeout: Optional[float]) -> bool:
        return bool(select.select([self._source], [], [], timeout)[0])

    def _read(self, size: int) -> bytearray:
        data = bytearray(size)
        rest = memoryview(data)
        while rest:
            count = self._source.readinto(rest)
            if not count:
                raise EOFError
            rest = rest[count:]
        return data


def remember_lines(source: str, file: str) -> None:
    """Lets tracebacks show lines of a file that is not on this machine."""
    linecache.cache[file] = (len(source), None, source.splitlines(True), file)


def run_source(module: types.ModuleType, source: str, file: str) -> None:
    remember_lines(source, file)
    exec(compile(source, file, "exec"), module.__dict__)


def write_files(files: Files, folder: str) -> None:
    for name, (mode, data) in files.items():
        file = pathlib.Path(folder, name)
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_bytes(data)
        file.chmod(mode)


class PackageData:
    """Lets `importlib.resources` find the files of a package."""

    def __init__(self, folder: pathlib.Path) -> None:
        self._folder = folder

    def files(self) -> pathlib.Path:
        return self._folder


class ProgramModules(importlib.abc.MetaPathFinder, importlib.abc.Loader):
    """Imports the modules that belong to the program, which sends their text."""

    def __init__(self, ask: Callable[[str], Optional[Source]]) -> None:
        self._ask = ask
        self._answers: dict[str, Optional[Source]] = {}
        self._process = os.getpid()
        self._data = os.path.abspath(".packages")
        self._standard: frozenset[str] = getattr(sys, "stdlib_module_names", frozenset())

    def find_spec(self, name: str, path: Optional[Sequence[str]] = None,
                  target: Optional[types.ModuleType] = None) -> Optional[importlib.machinery.ModuleSpec]:
        package = name.partition(".")[0]
        is_within_other = name != package and self._answers.get(package) is None
        # A forked child must not write to its parent's link.
        if package in self._standard or is_within_other or os.getpid() != self._process:
            return None
        if name not in self._answers:
            answer = self._ask(name)
            if answer is not None:
                write_files(answer[3], self._data)
                answer[3].clear()
            self._answers[name] = answer
        found = self._answers[name]
        if found is None:
            return None
        spec = importlib.util.spec_from_loader(name, self, origin=self._file_of(name, found), is_package=found[2])
        assert spec is not None
        spec.has_location = True
        if spec.submodule_search_locations is not None and is_trusted(os.path.dirname(found[1])):
            spec.submodule_search_locations.append(os.path.dirname(found[1]))  # For compiled modules.
        return spec

    def exec_module(self, module: types.ModuleType) -> None:
        found = self._answers[module.__name__]
        assert found is not None
        run_source(module, found[0], found[1])

    def get_data(self, path: str) -> bytes:
        return pathlib.Path(path).read_bytes()

    def get_resource_reader(self, name: str) -> PackageData:
        return PackageData(pathlib.Path(self._data, *name.split(".")))

    def _file_of(self, name: str, found: Source) -> str:
        """Returns a `__file__` beside which the module finds the data of its package."""
        parts = name.split(".")
        is_here = is_trusted(os.path.dirname(found[1])) and os.access(found[1], os.R_OK)
        if is_here or not os.path.isdir(os.path.join(self._data, parts[0])):
            return found[1]
        file = os.path.join(self._data, *parts) + ("/__init__.py" if found[2] else ".py")
        os.makedirs(os.path.dirname(file), exist_ok=True)
        return file


class AbsentLibrary(importlib.abc.MetaPathFinder, importlib.abc.Loader):
    """Lets modules import this library on machines without it, as long as they do not use it."""

    def find_spec(self, name: str, path: Optional[Sequence[str]] = None,
                  target: Optional[types.ModuleType] = None) -> Optional[importlib.machinery.ModuleSpec]:
        if name.partition(".")[0] != "pylibcluster":
            return None
        return importlib.machinery.ModuleSpec(name, self, is_package=True)

    def exec_module(self, module: types.ModuleType) -> None:
        def refuse(*_: Any, **__: Any) -> None:
            raise ImportError(f"{module.__name__} is not installed where this worker runs. If the main program "
                              "needs it, put that part below `if __name__ == \"__main__\":`")

        def attribute(name: str) -> Any:
            if name.startswith("__"):
                raise AttributeError(name)
            return type(name, (), {"__init__": refuse})

        module.__dict__["__getattr__"] = attribute


def fresh_for_each_call(function: Any, data: bytes) -> Any:
    """Keeps calls from seeing each other's changes to a closure, an object or bound arguments. A
    module's own function has only its globals, which last as they do in `ProcessPoolExecutor`."""
    if isinstance(function, types.FunctionType) and "<" not in function.__qualname__ and not function.__closure__:
        return function
    unused = [function]
    return lambda *given, **named: (unused.pop() if unused else pickle.loads(data))(*given, **named)


class MainReader(pickle.Unpickler):
    """Imports the main script when a pickle names something in it. Even `cloudpickle` does so for some objects."""

    import_main: Callable[[], None]

    def find_class(self, module: str, name: str) -> Any:
        if module == "__main__":
            self.import_main()
        return super().find_class(module, name)


class Batch:
    """Calls of one function."""

    def __init__(self, function: int, data: Optional[bytes], calls: list[Pickled], may_return: bool) -> None:
        self.function = function
        self.data = data  # The pickled function, if it is new.
        self.waiting = deque(enumerate(calls))  # Calls that have not begun.
        self.may_return = may_return


class Worker:
    def __init__(self, link: Link, setup: dict[str, Any]) -> None:
        self._link = link
        self._setup = setup
        self._process = os.getpid()
        #: Each function, or the problem with which loading it ended.
        self._functions: dict[int, tuple[Any, bytes]] = {}
        self._batches: queue.SimpleQueue[Optional[Batch]] = queue.SimpleQueue()  # None: no more.
        self._batch = Batch(0, None, [], True)  # The latest one.
        self._lock = threading.Lock()  # Protects the next four members.
        self._finished: list[tuple[int, bool, Pickled]] = []
        self._count = 0  # Calls of the batch that were not reported yet.
        self._seconds = 0.0  # All finished calls took so long together.
        self._begun = 0.0  # When the present call began. 0: there is none.
        self._reporting = threading.Lock()  # Held until the reported results have been written.
        self._asking = threading.Lock()
        self._answers: queue.SimpleQueue[Optional[Source]] = queue.SimpleQueue()

    def serve(self) -> None:
        """Runs functions until the program says that there are no more."""
        self._prepare()
        threading.Thread(target=self._listen, name="cluster", daemon=True).start()
        self._link.send("ready", tuple(sys.version_info[:2]))
        while (batch := self._batches.get()) is not None:
            function, problem = self._function(batch)
            while True:
                try:
                    index, arguments = batch.waiting.popleft()
                except IndexError:  # The other thread may have returned the rest.
                    break
                self._begun = time.perf_counter()
                result = (False, problem) if problem else self._call(function, arguments)
                with self._lock:
                    self._seconds += time.perf_counter() - self._begun
                    self._begun = 0.0
                    self._finished.append((index, *result))
                if isinstance(result[1], list):  # The next call might change its buffers.
                    self._report()
            self._report()

    def _prepare(self) -> None:
        environment = self._setup["environment"]
        os.environ.update(environment)
        sys.path[1:1] = filter(None, environment.get("PYTHONPATH", "").split(os.pathsep))
        # On the program's own machine, all that it can import is there.
        if self._setup["version"] == sys.version_info[:2]:
            sys.path += [path for path in self._setup["path"] if path not in sys.path and is_trusted(path)]
        write_files(self._setup["files"], ".")
        importlib.invalidate_caches()
        sys.argv = self._setup["arguments"]
        if self._setup["main"] is not None:
            remember_lines(*self._setup["main"][:2])
        sys.meta_path.insert(0, ProgramModules(self._ask))
        sys.meta_path.append(AbsentLibrary())
        if isinstance(sys.stdout, io.TextIOWrapper):
            sys.stdout.reconfigure(line_buffering=True)

    def _listen(self) -> None:
        while True:
            if not self._link.has_message(REPORT_AFTER if self._count else None):
                self._report(is_late=True)
                continue
            try:
                kind, *rest = self._link.receive()
            except EOFError:  # The program has gone. Its functions are not to go on.
                os._exit(1)
            if kind == "module":
                self._answers.put(rest[0])
            elif kind == "end":
                self._batches.put(None)
            else:
                self._batch = Batch(*rest)
                self._count = len(self._batch.waiting)
                self._batches.put(self._batch)

    def _report(self, is_late: bool = False) -> None:
        if self._reporting.acquire(blocking=not is_late):
            try:
                self._send_report(is_late)
            finally:
                self._reporting.release()

    def _send_report(self, is_late: bool) -> None:
        returned = []
        with self._lock:
            waiting = self._batch.waiting
            kept = 0 if self._begun else 1  # The function may be loading, so the next call is due.
            while is_late and self._batch.may_return and len(waiting) > kept:
                try:
                    returned.append(waiting.pop()[0])
                except IndexError:  # It has just begun.
                    break
            finished, self._finished = self._finished, []
            if not finished and not returned:
                return
            self._count -= len(finished) + len(returned)
            seconds, count, self._seconds = self._seconds, len(finished), 0.0
            if is_late and self._begun:
                seconds, count = seconds + time.perf_counter() - self._begun, count + 1
        self._link.send("calls", finished, returned, seconds / max(count, 1))

    def _ask(self, module: str) -> Optional[Source]:
        with self._asking:
            self._link.send("module", module)
            return self._answers.get()

    def _function(self, batch: Batch) -> tuple[Any, bytes]:
        if batch.data is not None:
            try:
                found = fresh_for_each_call(self._loads(batch.data), batch.data), b""
            except BaseException as problem:
                found = None, self._describe(problem)
            self._functions[batch.function] = found
            if len(self._functions) > FUNCTIONS_MAX:
                del self._functions[next(iter(self._functions))]
        return self._functions[batch.function]

    def _call(self, function: Callable[..., Any], arguments: Pickled) -> tuple[bool, Pickled]:
        try:
            given, named = self._loads(arguments)
            result = function(*given, **named)
            if os.getpid() != self._process:
                raise SystemExit
            return True, self._dumps(result)
        except BaseException as problem:
            if os.getpid() != self._process:  # The function has forked, and its child must not answer.
                raise
            return False, self._describe(problem)

    def _describe(self, problem: BaseException) -> bytes:
        """Returns the exception, if it can be sent, and its traceback without this file's frame. Its
        parts replace an exception that could be sent, but not be made again."""
        trace = problem.__traceback__ and problem.__traceback__.tb_next
        text = "".join(traceback.format_exception(type(problem), problem, trace))
        data: Pickled = b""
        for form in (problem, (type(problem), problem.args, problem.__dict__)):
            try:
                data = self._dumps(form)
                unpickled(data)
                break
            except Exception:
                data = b""
        return pickle.dumps((data, text), 5)

    def _dumps(self, value: Any) -> Pickled:
        try:
            data = pickled(value)
            if not self._setup["by_value"] or not uses_main(data):
                return data
        except Exception:
            if not self._setup["by_value"]:
                raise
        return pickled(value, importlib.import_module("cloudpickle").dumps)

    def _loads(self, data: Pickled) -> Any:
        main = self._setup["main"]
        if main is None or not uses_main(data):
            return unpickled(data)
        first, buffers = (data[0], data[1:]) if isinstance(data, list) else (data, [])
        reader = MainReader(io.BytesIO(first), buffers=buffers)
        reader.import_main = lambda: self._import_main(*main)
        return reader.load()

    def _import_main(self, source: str, file: str, package: str) -> None:
        """Imports the program's main script as `multiprocessing` does it, under another name."""
        if "__mp_main__" in sys.modules:
            return
        module = types.ModuleType("__mp_main__")
        module.__dict__.update(__file__=file, __package__=package)
        before = sys.modules["__main__"]
        sys.modules["__main__"] = sys.modules["__mp_main__"] = module
        os.environ["CLUSTER_IMPORTS_MAIN"] = "1"  # A `Cluster` refuses to start meanwhile.
        try:
            run_source(module, source, file)
        except BaseException:
            sys.modules["__main__"] = before
            del sys.modules["__mp_main__"]
            raise
        finally:
            del os.environ["CLUSTER_IMPORTS_MAIN"]


def serve(source: int, sink: int) -> None:
    link = Link(source, sink)
    Worker(link, link.receive()[0]).serve()
