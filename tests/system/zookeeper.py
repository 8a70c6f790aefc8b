"""A ZooKeeper server for tests, and a client that only reads."""
from __future__ import annotations

import contextlib
import glob
import pathlib
import shutil
import socket
import struct
import subprocess
import time
from collections.abc import Iterator

PATIENCE = 120.0  # Seconds until the server must have started on a busy machine.


def why_missing() -> str:
    """Returns why there can be no server; empty if there can."""
    if not shutil.which("java"):
        return "there is no java"
    return "" if glob.glob("/usr/share/java/zookeeper-3*.jar") else "libzookeeper-java is not installed"


@contextlib.contextmanager
def server(scratch: str, host: str = "127.0.0.1") -> Iterator[str]:
    """Runs a server on this machine, and yields its address: "HOST:PORT"."""
    with socket.create_server((host, 0)) as free:
        port = free.getsockname()[1]
    pathlib.Path(f"{scratch}/zookeeper.cfg").write_text(
        f"dataDir={scratch}/zookeeper\nclientPort={port}\nclientPortAddress={host}\nadmin.enableServer=false\n",
        encoding="utf-8")
    with subprocess.Popen(["java", "-XX:TieredStopAtLevel=1", "-Dzookeeper.forceSync=no", "-cp", "/usr/share/java/*",
                           "org.apache.zookeeper.server.ZooKeeperServerMain", f"{scratch}/zookeeper.cfg"],
                          stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as process:
        try:
            deadline = time.monotonic() + PATIENCE
            while True:
                try:
                    Reader(f"{host}:{port}", 10).close()
                    break
                except (OSError, struct.error):  # It closes connections until it is ready.
                    if process.poll() is not None or time.monotonic() > deadline:
                        raise RuntimeError("ZooKeeper does not start") from None
                    time.sleep(0.2)  # poll
            yield f"{host}:{port}"
        finally:
            process.kill()


class Reader:
    """A session that reads nodes, with ZooKeeper's own protocol."""

    GET_DATA, GET_CHILDREN = 4, 8
    NO_NODE = -101

    def __init__(self, address: str, patience: float = PATIENCE) -> None:
        host, _, port = address.rpartition(":")
        self.socket = socket.create_connection((host, int(port)), patience)
        self.file = self.socket.makefile("rb")
        # Version, last change seen, timeout of the session, its id, its password.
        self.send(struct.pack(">iqiqi", 0, 0, 40_000, 0, 16) + bytes(16))
        try:
            self.receive()
        except (OSError, struct.error):
            self.close()
            raise

    def send(self, packet: bytes) -> None:
        self.socket.sendall(struct.pack(">i", len(packet)) + packet)

    def receive(self) -> bytes:
        return self.file.read(struct.unpack(">i", self.file.read(4))[0])

    def ask(self, kind: int, path: str) -> bytes | None:
        name = path.encode()
        self.send(struct.pack(">iii", 1, kind, len(name)) + name + b"\0")
        answer = self.receive()
        error = struct.unpack(">i", answer[12:16])[0]
        assert error in (0, self.NO_NODE), f"{path}: ZooKeeper's error {error}"
        return answer[16:] if error == 0 else None

    def children(self, path: str) -> list[str]:
        """Returns the sorted names of the nodes in `path`; none if it does not exist."""
        rest = self.ask(self.GET_CHILDREN, path) or bytes(4)
        names = []
        at = 4
        for _ in range(struct.unpack(">i", rest[:4])[0]):
            end = at + 4 + struct.unpack(">i", rest[at:at + 4])[0]
            names.append(rest[at + 4:end].decode())
            at = end
        return sorted(names)

    def data(self, path: str) -> bytes | None:
        """Returns the contents of a node; none if it does not exist."""
        rest = self.ask(self.GET_DATA, path)
        return None if rest is None else rest[4:4 + struct.unpack(">i", rest[:4])[0]]

    def close(self) -> None:
        self.file.close()
        self.socket.close()
