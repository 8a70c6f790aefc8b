"""Loads the shared library: the package's own copy, or the system's."""
from __future__ import annotations

import contextlib
import importlib
import json
import os
import pathlib
from typing import Any, Callable, Mapping, Sequence, Union

from pylibcluster._errors import ClusterError, error_of, with_reason
from pylibcluster._native import ffi as _ffi

ffi: Any = _ffi
ABI_VERSION = 10
FilePath = Union[str, os.PathLike[str]]


def _load() -> Any:
    own = pathlib.Path(__file__).parent / "libcluster.so.1"
    name = os.environ.get("CLUSTER_LIBRARY") or (str(own) if own.exists() else "libcluster.so.1")
    # A process has one OpenSSL 3. An interpreter that brings a newer one than the system's cannot
    # import `ssl` once the library has loaded the system's.
    with contextlib.suppress(ImportError):
        importlib.import_module("ssl")
    try:
        library = ffi.dlopen(name)
    except OSError as problem:
        if "libssl" in str(problem) or "libcrypto" in str(problem):
            raise ImportError(f"pylibcluster needs OpenSSL 3, which is not installed ({problem}); run: "
                              "apt-get install libssl3 (elsewhere: dnf install openssl-libs)") from problem
        raise ImportError(f"libcluster could not be loaded: {problem}; install the package with the "
                          "library inside (pip install), or libcluster itself, or name it with "
                          "CLUSTER_LIBRARY") from problem
    if library.cluster_abi_version() < ABI_VERSION:
        raise ImportError(f"{name} has ABI {library.cluster_abi_version()}, and this package needs "
                          f"{ABI_VERSION}: install a newer libcluster")
    return library


lib: Any = _load()


def text(pointer: Any) -> str:
    return str(ffi.string(pointer).decode(errors="replace"))


def listed(addresses: str | Sequence[str]) -> str | None:
    return (addresses if isinstance(addresses, str) else ",".join(addresses)) or None


def copied_text(function: Callable[..., int], handle: Any) -> str:
    """Returns the text of a function that works like cluster_log_metrics."""
    size = function(handle, ffi.NULL, 0) + 4096  # The text may grow between the two calls.
    room = ffi.new("char[]", size)
    function(handle, room, size)
    return text(room)


def bytes_of(buffer: Any) -> bytes:
    """Returns all bytes of a buffer, whatever its items and strides. Raises `TypeError` for other
    values."""
    return buffer if type(buffer) is bytes else memoryview(buffer).tobytes()


def bytes_at(slice: Any) -> bytes:
    return bytes(ffi.buffer(slice.data, slice.size)) if slice.size else b""


def c_string(value: FilePath) -> bytes:
    """Encodes a name or a path. It refuses a NUL, at which the library would cut the text."""
    raw = os.fsencode(value) if isinstance(value, (os.PathLike, bytes)) else value.encode(errors="surrogateescape")
    if (at := raw.find(0)) >= 0:  # The text may be a secret, so the error does not show it.
        raise error_of(lib.CLUSTER_E_INVALID_ARGUMENT, "invalid argument",
                       f"a name, path or option of {len(raw)} bytes has a NUL at byte {at}; remove it")
    return raw


def c_message(message: str) -> bytes:
    """Encodes a text for people to read, which may contain anything."""
    return message.replace("\0", "\\0").encode(errors="replace")


def described(failure: BaseException) -> bytes:
    """Returns an exception as an error text for the library."""
    return c_message(f"{type(failure).__name__}: {failure}")


def refused(code: int) -> ClusterError:
    """Returns the error of a call that was refused. Nothing was started."""
    error = error_of(code, text(lib.cluster_error_name(code)), text(lib.cluster_error_text()))
    reason = lib.cluster_error_reason()
    return with_reason(error, json.loads(text(reason)) if reason else None)


def check(code: int) -> None:
    if code != 0:
        raise refused(code)


class Arguments:
    """Keeps the arguments of a call alive until it has returned. (The library copies them.)"""

    def __init__(self) -> None:
        self._kept: list[Any] = []

    def struct(self, name: str) -> Any:
        """Makes a struct and sets its `size` field."""
        made = ffi.new(name + "*")
        made.size = ffi.sizeof(name)
        self._kept.append(made)
        return made

    def array(self, name: str, count: int) -> Any:
        made = ffi.new(name + "[]", count)
        self._kept.append(made)
        return made

    def pairs(self, values: Mapping[str, str]) -> Any:
        rows = self.array("cluster_pair", len(values))
        for row, (key, value) in zip(rows, values.items()):
            row.name, row.value = self.chars(key), self.chars(value)
        return rows

    def chars(self, value: FilePath | None) -> Any:
        if value is None:
            return ffi.NULL
        kept = ffi.new("char[]", c_string(value))
        self._kept.append(kept)
        return kept

    def fill(self, to: Any, value: bytes | str) -> None:
        """Points a slice at `value`."""
        raw = value.encode(errors="surrogateescape") if isinstance(value, str) else bytes_of(value)
        kept = ffi.from_buffer(raw)
        self._kept.append(kept)
        to.data = kept
        to.size = len(raw)

    def slice(self, value: bytes | str) -> Any:
        made = ffi.new("cluster_slice*")
        self.fill(made, value)
        return made[0]

    def call(self, timeout: float | None, space: str = "", is_local: bool = False) -> Any:
        if timeout is None and not space and not is_local:
            return ffi.NULL
        made = self.struct("cluster_call")
        # An expired timeout must not become 0, which means "the default".
        made.timeout_ms = 0 if timeout is None else max(1, round(timeout * 1000))
        made.is_local = int(is_local)
        if space:
            self.fill(made.space, space)
        return made
