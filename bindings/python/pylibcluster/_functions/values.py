"""Turns values into the bytes that the library carries, and back. Workers get the text of this file.

A value is a pickle, or one of these marks and what its comment says.
"""
from __future__ import annotations

import mmap
import os
import pickle
import struct
import sys
import threading
import traceback
from typing import Any, Callable, Union

BUFFERS = b"B"  # 7 zeros, a count, the sizes of a pickle and its buffers, and each of them aligned.
FAILURE = b"E"  # A pickle of an exception's parts and its traceback.
METHOD = b"M"  # A pickle of an actor's class, the method's name, whether the state is saved, and a time limit.
SMALL_MAX = 1 << 16  # The library keeps larger values where they are.
ALIGNMENT = 64

Parts = Union[bytes, list[Any]]  # A small value, or the parts of a large one.
Data = Union[bytes, bytearray, mmap.mmap]
Dumps = Callable[..., bytes]


class Context(threading.local):
    futures: dict[Any, int] | None = None  # While arguments are pickled: the futures among them, numbered.
    argument: Callable[[int], Any]  # While they are loaded: returns the value of such a future.
    is_loading = False


context = Context()


def argument(index: int) -> Any:
    return context.argument(index)


# Under its own name, loading it would import the whole package.
argument.__module__ = "cluster_values"
sys.modules.setdefault("cluster_values", sys.modules[__name__])


def dump(value: Any, dumps: Dumps = pickle.dumps) -> Parts:
    """The result shares the memory of the value's large buffers."""
    found: list[pickle.PickleBuffer] = []
    data = dumps(value, 5, buffer_callback=found.append)
    if not found:
        return data if len(data) <= SMALL_MAX else [data]
    buffers = [buffer.raw() for buffer in found]
    sizes = [len(data), *map(len, buffers)]
    parts: list[Any] = [struct.pack(f"<c7x{len(sizes) + 1}Q", BUFFERS, len(sizes), *sizes)]
    at = len(parts[0])
    for part, size in zip((data, *buffers), sizes):
        parts += bytes(-at % ALIGNMENT), part
        at += -at % ALIGNMENT + size
    return parts if at > SMALL_MAX else b"".join(parts)


def joined(parts: Parts) -> bytes:
    return parts if isinstance(parts, bytes) else b"".join(parts)


def load(data: Data) -> Any:
    """The buffers of the result share the memory of `data` if that is writable."""
    if data[:1] != BUFFERS:
        return pickle.loads(data)
    view = memoryview(bytearray(data) if isinstance(data, bytes) else data)
    count, = struct.unpack_from("<Q", view, 8)
    at = 16 + 8 * count
    parts = []
    for size in struct.unpack_from(f"<{count}Q", view, 16):
        at += -at % ALIGNMENT
        parts.append(view[at:at + size])
        at += size
    return pickle.loads(parts[0], buffers=parts[1:])


def mapped(descriptor: int, size: int) -> mmap.mmap:
    """Returns the bytes of a file. They are copied only where somebody changes them."""
    if sys.version_info >= (3, 13):
        return mmap.mmap(descriptor, size, access=mmap.ACCESS_COPY, trackfd=False)
    return mmap.mmap(descriptor, size, access=mmap.ACCESS_COPY)


def memory_file() -> int:
    """Common builds of Python lack `os.memfd_create`."""
    import ctypes
    flags = 3  # MFD_CLOEXEC | MFD_ALLOW_SEALING
    file: int = ctypes.CDLL(None, use_errno=True).memfd_create(b"cluster-value-" + os.urandom(16).hex().encode(), flags)
    if file < 0:
        raise OSError(ctypes.get_errno(), f"cannot keep a large value: {os.strerror(ctypes.get_errno())}")
    return file


def dump_failure(problem: BaseException, dumps: Callable[[Any], Parts], origin: str) -> bytes:
    trace = problem.__traceback__
    while trace is not None and trace.tb_next is not None and trace.tb_frame.f_globals.get("__package__") == __package__:
        trace = trace.tb_next
    text = origin + "".join(traceback.format_exception(type(problem), problem, trace))
    return FAILURE + pickle.dumps((_dump_exception(problem, dumps), text), 5)


def _dump_exception(problem: BaseException, dumps: Callable[[Any], Parts]) -> Any:
    """Its parts replace an exception that could be sent, but not be made again."""
    members = getattr(problem, "exceptions", ()) if any(kind.__name__ == "BaseExceptionGroup" for kind in type(problem).__mro__) else ()
    data = b""
    for form in (problem, (type(problem), problem.args[:1] if members else problem.args, problem.__dict__)):
        try:
            data = joined(dumps(form))
            again = load(data)
            if isinstance(again, tuple) or str(again) == str(problem) or dump(again.args) == dump(problem.args):
                break
        except Exception:
            data = b""
    summary = traceback.format_exception_only(type(problem), problem)[0].strip()
    return data, summary, [_dump_exception(member, dumps) for member in members]
