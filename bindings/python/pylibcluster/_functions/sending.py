"""Prepares what workers get: functions, values, and the text of the program's modules."""
from __future__ import annotations

import contextlib
import functools
import importlib
import io
import operator
import os
import pickle
import re
import sys
import types
import warnings
from importlib.machinery import ModuleSpec
from importlib.util import decode_source
from pathlib import Path
from typing import Any, Callable, Collection, Sequence

from pylibcluster._functions.program import Files, Source
from pylibcluster._functions.values import Parts, dump

PACKAGE_DATA_MAX = 64 << 20
FUNCTIONS_MAX = 1024
MAIN = re.compile(b"__main__")  # Unlike `in`, this searches any buffer.


@functools.cache
def by_value() -> Any:
    """Returns the package `cloudpickle`, which sends functions of the main program and lambdas by
    value, or None if it is not installed."""
    try:
        return importlib.import_module("cloudpickle")
    except ImportError:
        return None


def main_script() -> tuple[str, str, str] | None:
    """Returns the text of the main program, its file and its package. Interactive ones have none."""
    main = sys.modules["__main__"]
    file = Path(getattr(main, "__file__", None) or "")
    if file.suffix != ".py" or not file.is_file():
        return None
    # Without `cloudpickle`, values of the main program's classes come back under this name.
    sys.modules.setdefault("__mp_main__", main)
    return decode_source(file.read_bytes()), str(file), getattr(main, "__package__", None) or ""


@functools.cache
def _dumps_naming_main() -> Callable[..., bytes]:
    """Otherwise a lambda would take along other classes than those that its arguments name."""
    def reducer_override(pickler: Any, value: Any) -> Any:
        if isinstance(value, (type, types.FunctionType)) and value.__module__ == "__main__":
            with contextlib.suppress(AttributeError):
                if operator.attrgetter(value.__qualname__)(sys.modules["__main__"]) is value:
                    return NotImplemented
        return by_value().Pickler.reducer_override(pickler, value)

    def dumps(value: Any, protocol: int, **more: Any) -> bytes:
        file = io.BytesIO()
        kind(file, protocol, **more).dump(value)
        return file.getvalue()

    kind = type("Pickler", (by_value().Pickler,), {"reducer_override": reducer_override})
    return dumps


class Pickler:
    """`names_main`: workers import the main script, so what it defines is sent by its name."""

    def __init__(self, names_main: bool) -> None:
        self._names_main = names_main
        self._functions: dict[Any, bytes] = {}

    def function(self, function: Callable[..., Any]) -> Parts:
        if type(function) is not types.FunctionType and not (
                type(function) is types.BuiltinFunctionType and isinstance(function.__self__, types.ModuleType)):
            return self.value(function)
        if (known := self._functions.get(function)) is not None:
            return known
        if function.__module__ == "__main__" and not self._names_main:
            return self.value(function)
        try:
            pickle.dumps(function)
        except Exception:  # It has no global name.
            return self.value(function)
        if len(self._functions) >= FUNCTIONS_MAX:
            self._functions.clear()
        # It is the same in the program and in its workers, as calls with a key require.
        module = "__main__" if function.__module__ == "__mp_main__" else function.__module__
        return self._functions.setdefault(function, b"\x80\x04c" + f"{module}\n{function.__qualname__}\n.".encode())

    def value(self, value: Any, dumps: Callable[..., bytes] = pickle.dumps) -> Parts:
        problem: Exception | None = None
        try:
            data = dump(value, dumps)
            if self._names_main or not MAIN.search(data if isinstance(data, bytes) else data[min(2, len(data) - 1)]):
                return data
        except Exception as raised:  # Values may raise anything.
            problem = raised
        if (cloudpickle := by_value()) is not None:
            return dump(value, _dumps_naming_main() if self._names_main else cloudpickle.dumps)
        problem = problem or TypeError("an interactive program has no file from which workers can import this")
        problem.add_note("Lambdas, closures and the functions of an interactive program need: pip install cloudpickle")
        raise problem


def _find(name: str) -> ModuleSpec | None:
    """Finds a module as `import` does, but without importing its package."""
    spec = getattr(sys.modules.get(name), "__spec__", None)
    if isinstance(spec, ModuleSpec):
        return spec
    package = name.rpartition(".")[0]
    path: Sequence[str] | None = None
    if package:
        found = _find(package)
        if found is None or found.submodule_search_locations is None:
            return None
        path = list(found.submodule_search_locations)
    specs = (finder.find_spec(name, path) for finder in sys.meta_path)
    try:
        return next(filter(None, specs), None)
    except (KeyError, ModuleNotFoundError):  # It is a folder without an `__init__.py`, in a package that is not imported here.
        spec = ModuleSpec(name, None, is_package=True)
        spec.submodule_search_locations = [os.path.join(folder, name.rpartition(".")[2]) for folder in path or []]
        return spec


class Modules:
    """The modules that workers get from the program. Each is read once, so all workers run one version:
    those that are imported when the pool starts are read then, and the others on their first use."""

    def __init__(self, installed: Collection[str], with_data: bool) -> None:
        self._with_data = with_data
        self._installed = installed
        self._read = functools.cache(lambda file: decode_source(Path(file).read_bytes()))
        self._sources: dict[str, Source | None] = {}
        for name in list(sys.modules):
            with contextlib.suppress(Exception):  # The workers then need their own copy.
                if (spec := self._spec_of(name)) is not None and str(spec.origin).endswith(".py"):
                    self._read(spec.origin)

    def source_of(self, name: str) -> Source | None:
        """Returns None if workers must have the module themselves. Those are all that are installed
        here, except the packages in `installed`, and all that are not written in Python."""
        if name not in self._sources:
            self._sources[name] = None
            with contextlib.suppress(Exception):  # It cannot be read, or a customized import fails here.
                self._sources[name] = self._load(name)
        return self._sources[name]

    def _spec_of(self, name: str) -> ModuleSpec | None:
        package = name.partition(".")[0]
        spec = None if package in sys.stdlib_module_names else _find(name)
        if spec is None or spec.name.partition(".")[0] == "pylibcluster":
            return None
        places = [spec.origin] if spec.has_location and spec.origin else list(spec.submodule_search_locations or [])
        is_installed = any({"site-packages", "dist-packages"} & set(place.split(os.sep)) for place in places)
        return None if is_installed and package not in self._installed else spec

    def _load(self, name: str) -> Source | None:
        if (spec := self._spec_of(name)) is None:
            return None
        is_package = spec.submodule_search_locations is not None
        data = {} if "." in name or not self._with_data else _data_of(name, list(spec.submodule_search_locations or []))
        if not spec.has_location:  # A folder without an `__init__.py`.
            return ("", f"<{name}>", True, data) if is_package else None
        file = str(spec.origin)
        return (self._read(file), file, is_package, data) if file.endswith(".py") else None


def _data_of(package: str, folders: Sequence[str]) -> Files:
    """Reads the files of a package and its subpackages that are neither modules nor hidden."""
    files: dict[str, Path] = {}
    for folder in folders:
        for place, below, names in os.walk(folder):
            below[:] = [name for name in below if not name.startswith(".") and name != "__pycache__"]
            for file in (Path(place, name) for name in names if not name.startswith(".")):
                if file.suffix not in (".py", ".pyc", ".so") and file.is_file() and os.access(file, os.R_OK):
                    files.setdefault(str(package / file.relative_to(folder)), file)
    if sum(file.stat().st_size for file in files.values()) > PACKAGE_DATA_MAX:
        warnings.warn(f"workers do not get the data files of the package {package}, which have over "
                      f"{PACKAGE_DATA_MAX >> 20} MiB; install it there, or name those that they need in files=")
        return {}
    return {name: (file.stat().st_mode & 0o777, file.read_bytes()) for name, file in files.items()}


def read_files(paths: Sequence[str | Path]) -> Files:
    """Reads files, and whole directories, for the workers' directories. Each is there under its last
    name. A relative path also stays as it is, and wins if the two collide."""
    by_path: Files = {}
    by_name: Files = {}
    for given in map(Path, paths):
        path = given.resolve(strict=True)
        for file in sorted(path.rglob("*")) if path.is_dir() else [path]:
            if file.is_file() and "__pycache__" not in file.parts:
                content = file.stat().st_mode & 0o777, file.read_bytes()
                by_name[str(file.relative_to(path.parent))] = content
                if not given.is_absolute() and ".." not in given.parts:
                    by_path[str(given / file.relative_to(path))] = content
    folders = {str(folder) for name in by_path for folder in Path(name).parents}
    return {name: content for name, content in by_name.items()
            if name not in folders and not any(str(folder) in by_path for folder in Path(name).parents)} | by_path
