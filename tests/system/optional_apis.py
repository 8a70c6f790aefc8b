"""Enables an optional API of a test's cluster, and sends requests to it."""
from __future__ import annotations

import http.client
import json
import socket
import ssl
from typing import Any

from harness import Cluster, free_ports, until


class Api:
    def __init__(self, info: dict[str, Any], tls: ssl.SSLContext | None = None) -> None:
        """`info` is the JSON of `cluster apis enable`."""
        self.url: str = info["urls"][0]
        self.port: int = info["port"]
        self.environment: dict[str, str] = info["environment"]
        self.tls = tls

    def request(self, method: str, path: str, body: object = None, token: str = "",
                headers: dict[str, str] | None = None) -> tuple[int, Any]:
        """Returns the status and the body, which is parsed if it is JSON."""
        sent = {"Authorization": f"Bearer {token}"} if token else {}
        if body is not None and not isinstance(body, (bytes, str)):
            body = json.dumps(body)
            sent["Content-Type"] = "application/json"
        connection = (http.client.HTTPSConnection("127.0.0.1", self.port, timeout=60, context=self.tls) if self.tls
                      else http.client.HTTPConnection("127.0.0.1", self.port, timeout=60))
        try:
            connection.request(method, path, body, sent | (headers or {}))
            response = connection.getresponse()
            data = response.read()
        finally:
            connection.close()
        try:
            return response.status, json.loads(data) if "json" in response.getheader("Content-Type", "") else data
        except ValueError:
            return response.status, data

    def is_open(self) -> bool:
        """Needs a response, because the port of a dying master still accepts connections."""
        try:
            with socket.create_connection(("127.0.0.1", self.port), timeout=10) as probe:
                probe.sendall(b"?\r\n\r\n")
                return probe.recv(4) == b"HTTP"
        except OSError:
            return False

    def wait(self) -> None:
        """Waits until another master has taken the port over from a killed one."""
        until(self.is_open, 20, "a master listens at the API's port")


def enable_api(cluster: Cluster, name: str, *arguments: str) -> Api:
    port = str(free_ports(1)[0])
    return Api(json.loads(cluster("apis", "enable", "--json", "--port", port, *arguments, name, check=True).stdout))
