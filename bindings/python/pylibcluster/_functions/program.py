"""Makes a worker like the program that it works for: its modules, files and variables. Workers get the text of this file."""
from __future__ import annotations

import importlib.abc
import importlib.machinery
import importlib.util
import io
import linecache
import os
import pathlib
import sys
import types
from typing import Any, Callable, Optional, Sequence

from pylibcluster._functions.values import context

Files = dict[str, tuple[int, bytes]]  # The mode and the contents of each, by its relative path.
#: The text of a module, its file, whether it is a package, and the data files of a top-level package.
Source = tuple[str, str, bool, Files]


def is_trusted(directory: str) -> bool:
    """Returns whether a directory exists, and no other user can have written to it."""
    try:
        found = os.stat(directory)
    except OSError:
        return False
    return found.st_uid in (0, os.getuid()) and not found.st_mode & 0o022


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

    def __init__(self, ask: Callable[[str], Optional[Source]], is_local: bool) -> None:
        self._ask = ask
        self._is_local = is_local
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
        if self._is_local:
            return self._local_spec(name, found)
        spec = importlib.util.spec_from_loader(name, self, origin=self._file_of(name, found), is_package=found[2])
        assert spec is not None
        spec.has_location = True
        if spec.submodule_search_locations is not None and is_trusted(os.path.dirname(found[1])):
            spec.submodule_search_locations.append(os.path.dirname(found[1]))  # For compiled modules.
        return spec

    def _local_spec(self, name: str, found: Source) -> Optional[importlib.machinery.ModuleSpec]:
        """The module keeps its place and its data, and only its text is that of the program's start."""
        if not found[1].endswith(".py"):
            return None
        loader = importlib.machinery.SourceFileLoader(name, found[1])
        setattr(loader, "exec_module", self.exec_module)
        return importlib.util.spec_from_file_location(name, found[1], loader=loader)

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


def _refuse_guarded(name: str) -> None:
    raise AttributeError(f"a worker's main script has no {name}; define it outside of `if __name__ == \"__main__\":`")


def import_main(source: str, file: str, package: str) -> types.ModuleType:
    """Imports the program's main script as `multiprocessing` does it, under another name."""
    module = types.ModuleType("__mp_main__")
    module.__dict__.update(__file__=file, __package__=package)
    before = sys.modules["__main__"]
    sys.modules["__main__"] = sys.modules["__mp_main__"] = module
    os.environ["CLUSTER_IMPORTS_MAIN"] = "1"  # Nodes and workers refuse to start meanwhile.
    try:
        run_source(module, source, file)
        module.__dict__.setdefault("__getattr__", _refuse_guarded)
    except BaseException:
        sys.modules["__main__"] = sys.modules["__mp_main__"] = before
        raise
    finally:
        del os.environ["CLUSTER_IMPORTS_MAIN"]
    return module


def prepare(setup: dict[str, Any], ask: Callable[[str], Optional[Source]]) -> None:
    environment = setup["environment"]
    os.environ.update(environment)
    sys.path[1:1] = filter(None, environment.get("PYTHONPATH", "").split(os.pathsep))
    if setup["is_local"]:
        sys.path[:] = setup["path"]
        sys.modules["multiprocessing"].current_process().authkey = setup["authkey"]  # For the proxies of managers.
    elif setup["version"] == sys.version_info[:2]:  # On the program's own machine, all that it can import is there.
        sys.path += [path for path in setup["path"] if path not in sys.path and is_trusted(path)]
    write_files(setup["files"], ".")
    importlib.invalidate_caches()
    sys.argv = setup["arguments"]
    sys.meta_path.insert(0, ProgramModules(ask, setup["is_local"]))
    sys.meta_path.append(AbsentLibrary())
    if isinstance(sys.stdout, io.TextIOWrapper):
        sys.stdout.reconfigure(line_buffering=True)

    def of_main(name: str) -> Any:
        """Imports the main script when a pickle names something in it. Even `cloudpickle` does so for some objects."""
        if not context.is_loading or name.startswith("__") or setup["main"] is None:
            raise AttributeError(f"the main program of a worker has no {name}")
        return getattr(import_main(*setup["main"]), name)

    absent = sys.modules["__main__"] = sys.modules["__mp_main__"] = types.ModuleType("__main__")
    absent.__dict__["__getattr__"] = of_main
    if setup["main"] is not None:
        remember_lines(*setup["main"][:2])
