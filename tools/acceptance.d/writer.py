"""The client of a system with data, which runs as a task: `system_NAME.py write | read`.

`write` stores the numbers from 0 on, and prints each when the system has acknowledged it. `read` prints those that
the system has, on its last line. Both connect anew after every error.
"""
from __future__ import annotations

import collections.abc
import contextlib
import http.client
import itertools
import sys
import time
import typing

PAUSE = 0.05  # Seconds between two writes.
PAUSE_AFTER_ERROR = 0.5


class Client(typing.Protocol):
    """A connection to a system."""

    def create(self) -> None:
        """Makes the table, or whatever keeps the numbers, unless it exists."""

    def write(self, number: int) -> None:
        """Returns when the system has acknowledged the number. It may have got this number before."""

    def read(self) -> collections.abc.Iterable[int]:
        ...

    def close(self) -> None:
        ...


def request(server: str, method: str, path: str, body: str | None = None) -> tuple[str, str]:
    """For systems that speak HTTP. Returns the body and the header Location."""
    with contextlib.closing(http.client.HTTPConnection(server, timeout=30)) as connection:
        connection.request(method, path, body, {"Content-Type": "application/json"})
        response = connection.getresponse()
        text = response.read().decode()
    if response.status >= 400:
        raise OSError(f"{method} {path}: {response.status}: {text}")
    return text, response.getheader("Location", "")


def main(connect: collections.abc.Callable[[], Client], pause: float = PAUSE) -> None:
    number = 0
    while True:
        try:
            with contextlib.closing(connect()) as client:
                if sys.argv[1] == "read":
                    print(*client.read())
                    return
                if number == 0:
                    client.create()
                for number in itertools.count(number):
                    client.write(number)
                    print(number, flush=True)
                    time.sleep(pause)
        except Exception as error:  # Each driver has errors of its own.
            print(f"{time.strftime('%X')} at {number}: {error!r:.500}", file=sys.stderr, flush=True)
            time.sleep(PAUSE_AFTER_ERROR)
