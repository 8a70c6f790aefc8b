"""Calls of Marathon's API, and servers that run beside a cluster."""
from __future__ import annotations

import collections.abc
import contextlib
import json
import os
import pathlib
import subprocess
import typing
import urllib.request

import local_mesos
import testbeds

OPENER = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def fetch(url: str, method: str = "GET", body: object = None) -> str:
    """Raises OSError for a status from 400 on."""
    data = None if body is None else json.dumps(body).encode()
    with OPENER.open(urllib.request.Request(url, data, method=method), timeout=30) as response:
        return str(response.read().decode())


def call(bed: testbeds.Testbed, path: str, method: str = "GET", body: object = None) -> typing.Any:
    return json.loads(fetch(f"http://{bed.masters()[0]}{path}", method, body))


def settle(bed: testbeds.Testbed) -> None:
    local_mesos.until(lambda: not call(bed, "/v2/deployments"), 180, "the deployments end")


@contextlib.contextmanager
def server(directory: str, *command: str) -> collections.abc.Iterator[None]:
    """Runs a program with its home and its log in the directory."""
    environment = {"PATH": os.environ["PATH"], "HOME": directory}
    with pathlib.Path(directory, f"{os.path.basename(command[0])}.log").open("w", encoding="utf-8") as log:
        with subprocess.Popen(command, cwd=directory, env=environment, stdout=log, stderr=log) as process:
            try:
                yield
            finally:
                process.kill()
