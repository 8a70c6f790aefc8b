"""Connections from a `Cluster` to its workers.

`exec_api.start` leads into the task of each worker. So a connection has the certificates and the
permissions of all others, and nothing listens on the network.
"""
from __future__ import annotations

import contextlib
import struct
from typing import Any, Callable

from pylibcluster._client import Client
from pylibcluster._errors import ClusterError
from pylibcluster._library import c_string, ffi, lib, text
from pylibcluster._runtime import Event
from pylibcluster._worker import HEADER, Pickled, frames, unpickled
from pylibcluster.api import ExecSession

WRITE_MAX = 1 << 20  # The library copies this many bytes at a time.

# Runs in the task: waits for the descriptors of a connection, and then runs _worker.py.
WAIT = """
import os, socket, sys, types
if sys.version_info < (3, 9):
    print(sys.argv[1] + "it needs Python 3.9 or newer, and this is " + sys.version.split()[0])
    sys.exit(1)
os.chdir(os.environ["CLUSTER_SANDBOX"])
if os.path.exists("worker.socket"):
    os.unlink("worker.socket")
mask = os.umask(0o177)
door = socket.socket(socket.AF_UNIX)
door.bind("worker.socket")
os.umask(mask)
door.listen(1)
door.settimeout(60)
print(sys.argv[1] + "ready in " + os.environ["CLUSTER_TASK"], flush=True)
try:
    link = door.accept()[0]
except socket.timeout:
    print("The program of this worker has not connected to it, so it is no longer needed.")
    sys.exit(0)  # After a failure the job would start another one.
door.close()
os.unlink("worker.socket")
files = socket.recv_fds(link, 1, 2, socket.MSG_CMSG_CLOEXEC)[1]
with open(files[0], "rb", 0, closefd=False) as source:
    text = b""
    size = int.from_bytes(source.read(4), "big")
    while len(text) < size:
        text += source.read(size - len(text)) or sys.exit(1)
worker = sys.modules["cluster_worker"] = types.ModuleType("cluster_worker")
exec(compile(text, "cluster_worker.py", "exec"), worker.__dict__)
worker.serve(*files)
"""
# Runs by `exec_api.start`: passes its own input and output to the worker, and waits for its end.
CONNECT = """
import os, socket
os.chdir(os.environ["CLUSTER_SANDBOX"])
link = socket.socket(socket.AF_UNIX)
link.connect("worker.socket")
socket.send_fds(link, [b"x"], [0, 1])
link.recv(1)
"""
# Runs the first of two interpreters that exists.
CHOOSE = """mark=$1 other=$2; shift 2
for python in "$0" "$other"; do
  command -v "$python" >/dev/null && exec "$python" "$@" "$mark"
done
echo "${mark}there is no $python"
exit 127"""


class RemoteTraceback(Exception):
    """The cause of an exception from a worker: its traceback there."""

    def __str__(self) -> str:
        return f"\n\"\"\"\n{self.args[0]}\"\"\""


def exception_of(data: Pickled, trace: str) -> BaseException:
    try:
        found = unpickled(data)
        if isinstance(found, tuple):
            kind, arguments, state = found
            found = kind.__new__(kind, *arguments)
            found.__dict__.update(state)
        problem: BaseException = found
    except Exception:  # It could not be sent, or its class is not known here.
        problem = ClusterError(trace.strip().rpartition("\n")[2])
    problem.__cause__ = RemoteTraceback(trace)
    return problem


class Link:
    """The connection to one worker: messages as those of `_worker.Link`. When the worker has gone,
    the methods raise an `EOFError` or a `ClusterError`."""

    def __init__(self, client: Client, session: ExecSession) -> None:
        self._client = client
        self._session = session
        self._unfilled = memoryview(bytearray())  # The rest of the buffer that is being read.
        self._ahead = bytearray()  # Output that has arrived beyond that buffer.
        self._has_ended = False
        self._errors = ""

    async def send(self, *message: Any, before: bytes = b"") -> None:
        for part in map(memoryview, (before, *frames(message))):
            for at in range(0, len(part), WRITE_MAX):
                data = ffi.from_buffer(part[at:at + WRITE_MAX])
                await self._call(Event.bytes, lib.cluster_exec_write, (data, len(data)))

    async def receive(self) -> Any:
        size, count = HEADER.unpack(await self._read(HEADER.size))
        sizes = struct.unpack(f"!{count}Q", await self._read(8 * count))
        return unpickled([await self._read(one) for one in (size, *sizes)])

    async def close(self) -> None:
        """Ends the worker."""
        with contextlib.suppress(ClusterError):
            await self._client.exec_api.close(self._session)

    async def _read(self, size: int) -> bytearray:
        data = bytearray(size)
        known = min(size, len(self._ahead))
        memoryview(data)[:known] = memoryview(self._ahead)[:known]
        del self._ahead[:known]
        self._unfilled = memoryview(data)[known:]
        while self._unfilled:
            if self._has_ended:
                raise EOFError(self._errors.strip())
            await self._call(self._on_output, lib.cluster_exec_read)
        return data

    def _on_output(self, event: Event) -> None:
        """Copies from the library's memory straight into the buffer that the result will use."""
        row = event.rows("cluster_exec_output")[0]
        output = memoryview(ffi.buffer(row.output.data, row.output.size))
        size = min(len(output), len(self._unfilled))
        self._unfilled[:size] = output[:size]
        self._unfilled = self._unfilled[size:]
        self._ahead += output[size:]
        self._errors += ffi.buffer(row.error.data, row.error.size)[:].decode(errors="replace") + text(row.message)
        self._has_ended = event.flags & lib.CLUSTER_FLAG_ENDED != 0

    async def _call(self, on_event: Callable[[Event], object], function: Callable[..., int], *given: Any) -> None:
        connection = self._client._connection
        await connection._runtime._ask_for(on_event, function, connection.handle(), c_string(self._session.id), *given)
