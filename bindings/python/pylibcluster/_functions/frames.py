"""A worker's connection to the library; docs/PROTOCOL.md has its frames. Workers get the text of this file."""
from __future__ import annotations

import array
import os
import queue
import select
import socket
import struct
import threading
from collections import deque
from typing import Any, Callable, Optional, Sequence, TypeVar, Union

from pylibcluster._functions.values import Data, Parts, joined, mapped, memory_file

(VALUE, RUN, DROP, ANSWER, STOP, ENDED, TIMED, READY, BEGAN, QUESTION, RESULTS, STATE, PROGRESS, SUBMIT, PUT, LOAD, CANCEL,
 WITHDRAW, RELEASE, AWAIT) = range(20)
END = 255  # A `Cluster` sends it after the library has closed.
HEAD = struct.Struct("<IIQ")  # The kind, and how many numbers and bytes follow.
PART_SIZE = 1 << 20  # Values of this size are kept in files.
FILES_MAX = 200

Numbers = Sequence[int]
Answer = tuple[Numbers, Data]
_Item = TypeVar("_Item")


class Stored:
    """A large value. Each reader gets bytes of its own."""

    def __init__(self, size: int, descriptor: Optional[int]) -> None:
        self._size = size
        self._file = None if descriptor is None else open(descriptor, "wb" if os.fstat(descriptor).st_size == 0 else "rb")
        self._data = bytearray()

    def append(self, part: bytes) -> None:
        if self._file is None:
            self._data += part
        else:
            self._file.write(part)
            self._file.flush()

    def read(self) -> Data:
        return self._data.copy() if self._file is None else mapped(self._file.fileno(), self._size)

    def __del__(self) -> None:
        if self._file is not None:
            self._file.close()


Input = Union[bytes, Stored]


class Link:
    """Any thread may call. One that needs a frame reads it itself, unless a listener does."""

    on_frame: Callable[[int, Numbers, bytes], None]  # Gets all but values and answers. It gets -1 at the end.

    def __init__(self, source: int, sink: int) -> None:
        self.is_local = source == sink
        self.listener: Optional[int] = None  # The thread that reads all frames.
        self.values: dict[int, Stored] = {}
        self.writing = threading.RLock()
        self._source, self._sink = source, sink
        self._socket = socket.socket(fileno=source) if self.is_local else None
        self._poll = select.poll()
        self._poll.register(source, select.POLLIN)
        self._reading = threading.RLock()
        self._room = memoryview(bytearray(1 << 18))
        self._input = bytearray()
        self._descriptors: deque[int] = deque()
        self._askers: deque[queue.SimpleQueue[Answer]] = deque()
        self._sent = 0

    def send(self, kind: int, numbers: Numbers = (), data: bytes = b"") -> None:
        with self.writing:
            self._write(self._sink, HEAD.pack(kind, len(numbers), len(data)) + array.array("q", numbers).tobytes() + data)

    def ask(self, kind: int, numbers: Numbers = (), data: bytes = b"") -> Answer:
        answer: queue.SimpleQueue[Answer] = queue.SimpleQueue()
        with self.writing:
            self._askers.append(answer)
            self.send(kind, numbers, data)
        return self.take(answer)

    def refer(self, value: Parts) -> tuple[int, bytes]:
        """Returns the number and the bytes that stand for a value in a frame. It sends a large one ahead."""
        if isinstance(value, bytes):
            return len(value), value
        size = sum(map(len, value))
        with self.writing:
            self._sent += 1
            if self._socket is not None and size >= PART_SIZE:
                file = memory_file()
                try:
                    for part in value:
                        self._write(file, part)
                    socket.send_fds(self._socket, [HEAD.pack(VALUE, 2, 0) + struct.pack("<qq", self._sent, size)], [file])
                finally:
                    os.close(file)
            else:
                for part in map(memoryview, value if size >= PART_SIZE else [joined(value)]):
                    for at in range(0, len(part), PART_SIZE):
                        self.send(VALUE, (self._sent, size), part[at:at + PART_SIZE].tobytes())
            return -self._sent, b""

    def take(self, items: queue.SimpleQueue[_Item]) -> _Item:
        """Waits until a frame has put something there."""
        while items.empty() and self.listener in (None, threading.get_ident()):
            if self._reading.acquire(timeout=0.01):
                try:
                    if items.empty():
                        self._read_frame()
                finally:
                    self._reading.release()
        return items.get()

    def listen(self, seconds: Optional[float]) -> None:
        """Reads the frames that have arrived, unless another thread is reading."""
        if not self._input:
            self._poll.poll(None if seconds is None else seconds * 1000)
        if self._reading.acquire(timeout=0.01 if self.listener else 0):
            try:
                while self._input or self._poll.poll(0):
                    self._read_frame()
            finally:
                self._reading.release()

    def _write(self, descriptor: int, data: Any) -> None:
        try:
            count = os.write(descriptor, data)
            while count < len(data):
                count += os.write(descriptor, memoryview(data)[count:])
        except ConnectionError:
            self.on_frame(-1, (), b"")

    def _fill(self, size: int) -> bool:
        while len(self._input) < size:
            try:
                if self._socket is None:
                    count = os.readv(self._source, [self._room])
                else:
                    count, control, _, _ = self._socket.recvmsg_into([self._room], 32, socket.MSG_CMSG_CLOEXEC)
                    self._descriptors.extend(struct.unpack("i", one[2])[0] for one in control)
            except ConnectionError:
                count = 0
            if not count:
                return False
            self._input += self._room[:count]
        return True

    def _read_frame(self) -> None:
        kind, count, size = HEAD.unpack_from(self._input) if self._fill(HEAD.size) else (-1, 0, 0)
        start = HEAD.size + 8 * count
        if not self._fill(start + size):
            return self.on_frame(-1, (), b"")
        numbers = struct.unpack_from(f"<{count}q", self._input, HEAD.size)
        data = bytes(self._input[start:start + size])
        del self._input[:start + size]
        if kind == VALUE:
            self._on_value(numbers[0], numbers[1], data)
        elif kind == DROP:
            for number in numbers:
                del self.values[number]
        elif kind == ANSWER:
            self._askers.popleft().put((numbers, self.values[-numbers[0]].read() if numbers and numbers[0] < 0 else data))
        else:
            self.on_frame(kind, numbers, data)

    def _on_value(self, number: int, size: int, part: bytes) -> None:
        if not part:
            self.values[number] = Stored(size, self._descriptors.popleft())
            return
        if number not in self.values:
            is_in_file = size >= PART_SIZE and len(self.values) < FILES_MAX
            self.values[number] = Stored(size, memory_file() if is_in_file else None)
        self.values[number].append(part)
