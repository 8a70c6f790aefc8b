"""Holds programs on other machines at known points, so that a scenario can check or break something meanwhile."""
from __future__ import annotations

import collections.abc
import contextlib
import http.server
import threading

import local_mesos


class Gates(http.server.ThreadingHTTPServer):
    """Answers `GET /NAME` once that gate is open."""

    def __init__(self, address: str) -> None:
        super().__init__((address, 0), Handler)
        self.url = f"http://{address}:{self.server_port}"
        self.reached: dict[str, threading.Event] = {}

    def __enter__(self) -> Gates:
        threading.Thread(target=self.serve_forever, daemon=True).start()
        return self

    def __exit__(self, *_: object) -> None:
        self.shutdown()
        self.server_close()

    def command(self, name: str) -> str:
        """Returns a shell command that waits at the gate."""
        return f"curl -fsS --noproxy '*' {self.url}/{name}"

    @contextlib.contextmanager
    def holding(self, name: str, seconds: float = 120) -> collections.abc.Iterator[None]:
        """Waits until a program is at the gate, and opens it after the block."""
        gate = local_mesos.until(lambda: self.reached.get(name), seconds, f"a program reaches the gate '{name}'")
        assert gate is not None
        yield
        gate.set()


class Handler(http.server.BaseHTTPRequestHandler):
    server: Gates

    def do_GET(self) -> None:  # pylint: disable=invalid-name
        self.server.reached.setdefault(self.path[1:], threading.Event()).wait()
        with contextlib.suppress(ConnectionError):  # The scenario may have killed the program.
            self.send_response_only(204)
            self.end_headers()
