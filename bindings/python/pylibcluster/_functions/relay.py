"""Connections from a `Cluster` to its workers.

`exec_api.start` leads into the task of each worker. So a connection has the certificates and the
permissions of all others, and nothing listens on the network.
"""
from __future__ import annotations

import asyncio
import contextlib
import functools
import inspect
import json
import socket
from typing import Any, Callable

from pylibcluster._client import Client
from pylibcluster._errors import ClusterError
from pylibcluster._functions import frames, program, values, worker
from pylibcluster._functions.worker import DISCONNECTED, FINISHED
from pylibcluster._functions.workers import DEFAULT_VARIABLES
from pylibcluster._library import bytes_at, c_string, ffi, lib, text
from pylibcluster._runtime import Event
from pylibcluster.api import ExecSession

WRITE_MAX = 1 << 20  # The library copies this many bytes at a time.
READY = "ready in "
LEFT = "left"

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
# Runs in the task: waits for the descriptors of a connection, and runs a worker with them. It does so again if that one
# dies, and exits with 0 if the program has gone, because the job would start it again after a failure.
WAIT = BOOT + f"""
import fcntl, signal, socket
mark = sys.argv[1]
if sys.version_info < (3, 9):
    print(mark + "it needs Python 3.9 or newer, and this is " + sys.version.split()[0])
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
while True:
    print(mark + "{READY}" + os.environ["CLUSTER_TASK"], flush=True)
    try:
        link = door.accept()[0]
    except socket.timeout:
        break
    files = socket.recv_fds(link, 1, 2)[1]
    child = os.fork()
    if child == 0:
        door.close()
        link.close()
        for file in files:
            os.set_inheritable(file, False)
        serve(*files)
    for file in files:
        os.close(file)
    fcntl.fcntl(link, fcntl.F_SETOWN, child)  # SIGIO ends it with the connection, whatever it runs.
    fcntl.fcntl(link, fcntl.F_SETFL, os.O_ASYNC)
    code = os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])
    if code == {FINISHED}:
        sys.exit(0)
    try:
        link.send(b"%d" % code)
    except OSError:
        break
    link.close()
    if code in ({DISCONNECTED}, -signal.SIGIO):
        break
print(mark + "{LEFT}")
"""
# Runs by `exec_api.start`: passes its own input and output to the worker, and prints its exit code.
CONNECT = """
import os, socket, sys
os.chdir(os.environ["CLUSTER_SANDBOX"])
link = socket.socket(socket.AF_UNIX)
link.connect("worker.socket")
socket.send_fds(link, [b"x"], [0, 1])
sys.stderr.write(link.recv(16).decode())
"""
# Runs the first of two interpreters that exists.
CHOOSE = "".join(f"export {name}=${{{name}:-{value}}}\n" for name, value in DEFAULT_VARIABLES.items()) + """mark=$1 other=$2
shift 2
for python in "$0" "$other"; do
  command -v "$python" >/dev/null && exec "$python" "$@" "$mark"
done
echo "${mark}there is no $python"
exit 127"""


@functools.cache
def boot_text() -> bytes:
    text = json.dumps([(one.__name__, inspect.getsource(one)) for one in (values, frames, program, worker)]).encode()
    return b"%8d" % len(text) + text


class Relay:
    """Copies bytes between a session and a socket of the library."""

    def __init__(self, client: Client, session: ExecSession, own: socket.socket) -> None:
        self.said = ""  # The worker's exit code, or a problem.
        self._client, self._session, self._socket = client, session, own
        self._has_ended = False
        own.setblocking(False)

    async def run(self, first: bytes, last: Callable[[], bytes], patience: float) -> None:
        """Returns when either side has ended. If the library has, the worker gets `last()` and some time."""
        await self._write(first)
        up, down = asyncio.create_task(self._copy_output()), asyncio.create_task(self._copy_input())
        try:
            await asyncio.wait({up, down}, return_when=asyncio.FIRST_COMPLETED)
            if not up.done() and (data := last()):
                await self._write(data)
                await asyncio.wait({up}, timeout=patience)
        finally:
            up.cancel()
            down.cancel()
            await asyncio.wait({up, down})
            self._socket.close()
            with contextlib.suppress(ClusterError):
                await self._client.exec_api.close(self._session)

    async def _copy_input(self) -> None:
        with contextlib.suppress(OSError):
            while data := await asyncio.get_running_loop().sock_recv(self._socket, WRITE_MAX):
                await self._write(data)

    async def _copy_output(self) -> None:
        with contextlib.suppress(ClusterError):
            while not self._has_ended:
                data = await self._call(self._on_output, lib.cluster_exec_read)
                with contextlib.suppress(ConnectionError):
                    await asyncio.get_running_loop().sock_sendall(self._socket, data)

    def _on_output(self, event: Event) -> bytes:
        row = event.rows("cluster_exec_output")[0]
        self.said += bytes_at(row.error).decode(errors="replace") + text(row.message)
        self._has_ended = event.flags & lib.CLUSTER_FLAG_ENDED != 0
        return bytes_at(row.output)

    async def _write(self, data: bytes) -> None:
        """After a failure the output ends too, and says more."""
        with contextlib.suppress(ClusterError):
            await self._call(Event.bytes, lib.cluster_exec_write, (ffi.from_buffer(data), len(data)))

    async def _call(self, on_event: Callable[[Event], Any], function: Callable[..., int], *given: Any) -> Any:
        connection = self._client._connection
        return await connection._runtime._ask_for(on_event, function, connection.handle(), c_string(self._session.id), *given)
