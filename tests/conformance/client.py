"""A client of Mesos' HTTP APIs on plain sockets, which is strict about what it receives."""
from __future__ import annotations

import socket
import ssl
import time
from dataclasses import dataclass
from typing import Any, Callable

from messages import Codec

PATIENCE = 30.0  # Seconds.
Address = tuple[str, int]
Message = dict[str, Any]
CREDENTIALS: dict[Address, tuple[ssl.SSLContext, str]] = {}  # The CA and a token for each server with HTTPS.


@dataclass
class Response:
    status: int
    headers: dict[str, str]
    body: bytes = b""


class Connection:
    """One connection, over which requests may be sent one after another."""

    def __init__(self, address: Address) -> None:
        self.socket = socket.create_connection(address, PATIENCE)
        self.authorization: list[str] = []
        if address in CREDENTIALS:
            context, token = CREDENTIALS[address]
            self.socket = context.wrap_socket(self.socket, server_hostname=address[0])
            self.authorization = [f"Authorization: Bearer {token}"]
        self.file = self.socket.makefile("rb")

    def send(self, method: str, path: str, body: bytes = b"", *headers: str) -> None:
        self.socket.sendall(self.request_head(method, path, f"Content-Length: {len(body)}", *headers) + body)

    def request_head(self, method: str, path: str, *headers: str) -> bytes:
        lines = [f"{method} {path} HTTP/1.1", "Host: test", *headers]
        if not any(header.startswith("Authorization:") for header in headers):
            lines += self.authorization
        return "\r\n".join(lines).encode() + b"\r\n\r\n"

    def head(self) -> Response:
        status = self.file.readline().split()
        if not status:
            raise ConnectionResetError("the server closed the connection")
        headers = {}
        while line := self.file.readline().strip():
            name, _, value = line.decode().partition(":")
            headers[name.lower()] = value.strip()
        return Response(int(status[1]), headers)

    def response(self) -> Response:
        response = self.head()
        response.body = self.file.read(int(response.headers["content-length"]))
        return response

    def close(self) -> None:
        self.file.close()
        self.socket.close()


def request(address: Address, method: str, path: str, body: bytes = b"", *headers: str) -> Response:
    connection = Connection(address)
    try:
        connection.send(method, path, body, *headers)
        return connection.response()
    finally:
        connection.close()


class Stream:
    """A stream of events. Each must be one HTTP chunk with one record (statement 8)."""

    def __init__(self, connection: Connection, codec: Codec, type_name: str) -> None:
        self.connection = connection
        self.codec = codec
        self.type_name = type_name
        self.response = connection.head()
        self.skipped: list[Message] = []  # Offers and updates that nobody waited for yet.

    def chunk(self) -> bytes:
        """Returns the next chunk; an empty one at the end."""
        line = self.connection.file.readline()
        if not line:
            return b""
        data = self.connection.file.read(int(line, 16))
        end = self.connection.file.readline()
        if not end:
            raise ConnectionResetError("the server closed the connection within a chunk")
        assert end == b"\r\n"
        return data

    def event(self) -> Message | None:
        """Returns the next event; none at the end."""
        chunk = self.chunk()
        if not chunk:
            return None
        size, _, record = chunk.partition(b"\n")
        assert int(size) == len(record), f"{size!r} for {len(record)} bytes"
        return self.codec.decode(record, self.type_name)

    def until(self, wanted: Callable[[Message], Any]) -> Message:
        """Skips events until one is wanted. Skipped offers and updates are found later."""
        for event in self.skipped:
            if wanted(event):
                self.skipped.remove(event)
                return event
        deadline = time.monotonic() + PATIENCE
        while time.monotonic() < deadline:
            found = self.event()
            assert found is not None, "the stream ended"
            if wanted(found):
                return found
            if found["type"] in ("OFFERS", "UPDATE"):
                self.skipped.append(found)
        raise AssertionError("the event does not come")

    def next(self, kind: str) -> Message:
        return self.until(lambda event: event["type"] == kind)

    def ends(self) -> bool:
        """Reads until the server has closed the connection."""
        while self.event() is not None:
            pass
        return True

    def close(self) -> None:
        self.connection.close()


class Framework:
    """A subscribed framework."""

    PATH = "/api/v1/scheduler"

    def __init__(self, address: Address, codec: Codec, info: Message | None = None,
                 **subscribe: Any) -> None:
        self.address = address
        self.codec = codec
        info = {"user": "root", "name": "test", **(info or {})}
        call = {"type": "SUBSCRIBE", "subscribe": {"framework_info": info, **subscribe}}
        if "id" in info:
            call["framework_id"] = info["id"]
        connection = Connection(address)
        connection.send("POST", self.PATH, codec.encode(call, "scheduler.Call"),
                        f"Content-Type: {codec.media_type}", f"Accept: {codec.media_type}",
                        "Connection: close")
        self.stream = Stream(connection, codec, "scheduler.Event")
        self.first = self.stream.event() if self.stream.response.status == 200 else None
        self.stream_id = self.stream.response.headers.get("mesos-stream-id", "")
        subscribed = (self.first or {}).get("subscribed", {})
        self.id = subscribed.get("framework_id", {}).get("value", "")

    def call(self, kind: str, content: Message | None = None, **more: Any) -> Response:
        message = {"framework_id": {"value": self.id}, "type": kind}
        if content is not None:
            message[kind.lower()] = content
        return self.post(message, **more)

    def post(self, message: Message, stream_id: str | None = None) -> Response:
        identity = self.stream_id if stream_id is None else stream_id
        headers = [f"Mesos-Stream-Id: {identity}"] if identity else []
        return request(self.address, "POST", self.PATH,
                       self.codec.encode(message, "scheduler.Call"),
                       f"Content-Type: {self.codec.media_type}", *headers)

    def offer(self) -> Message:
        """Returns the first offer of the next event with offers."""
        offers: list[Message] = self.stream.next("OFFERS")["offers"]["offers"]
        return offers[0]

    def accept(self, offer: Message, *tasks: Message, refuse: float = 0.0) -> Response:
        operations = [{"type": "LAUNCH", "launch": {"task_infos": list(tasks)}}] if tasks else []
        return self.call("ACCEPT", {"offer_ids": [offer["id"]], "operations": operations,
                                    "filters": {"refuse_seconds": refuse}})

    def update(self, task: str, *states: str) -> Message:
        """Returns the next status of the task in one of the states. Acknowledges all before."""
        while True:
            status: Message = self.stream.next("UPDATE")["update"]["status"]
            is_wanted = status["task_id"]["value"] == task and (not states or status["state"] in states)
            if "uuid" in status and not is_wanted:
                self.acknowledge(status)
            if is_wanted:
                return status

    def acknowledge(self, status: Message) -> Response:
        return self.call("ACKNOWLEDGE", {"agent_id": status["agent_id"],
                                         "task_id": status["task_id"], "uuid": status["uuid"]})

    def events_so_far(self) -> list[Message]:
        """Returns the events that were sent before this call."""
        self.call("RECONCILE_OPERATIONS", {"operations": [{"operation_id": {"value": "now"}}]})
        events: list[Message] = []
        while (event := self.stream.event()) is not None and event["type"] != "UPDATE_OPERATION_STATUS":
            events.append(event)
        return events

    def close(self) -> None:
        self.stream.close()


def task(offer: Message, name: str, command: str, **more: Any) -> Message:
    return {"name": name, "task_id": {"value": name}, "agent_id": offer["agent_id"],
            "command": {"value": command}, "resources": [
                {"name": "cpus", "type": "SCALAR", "scalar": {"value": 0.1}},
                {"name": "mem", "type": "SCALAR", "scalar": {"value": 32.0}}], **more}
