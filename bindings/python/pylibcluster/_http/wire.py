"""HTTP/1.1 for asyncio, which has no client of its own, with a pool of connections."""
from __future__ import annotations

import asyncio
import re
import urllib.parse

from pylibcluster._http.settings import Settings

#: What a lost connection or a malformed response raises.
WIRE_ERRORS = (OSError, EOFError, asyncio.LimitOverrunError)
IDLE_MAX = 16
PART_SIZE = 1 << 16


def _size(text: str, base: int) -> int:
    if not re.fullmatch("[0-9]{1,15}" if base == 10 else "[0-9a-fA-F]{1,15}", text):
        raise ConnectionError(f"the response has the invalid size {text[:20]!r}")
    return int(text, base)


class Channel:
    """One connection, and the response that it is receiving."""

    def __init__(self, origin: str, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self.origin = origin
        self.status = 0
        self.headers: dict[str, str] = {}
        self._reader, self._writer = reader, writer
        self._loop = asyncio.get_running_loop()
        self._is_complete = True
        self._unread = bytearray()

    async def ask(self, method: str, target: str, token: str = "", body: bytes = b"") -> None:
        """Sends a request, and reads the head of its response."""
        self._is_complete = False
        self._unread.clear()
        head = [f"{method} /cluster/v1/{target} HTTP/1.1", "Host: " + self.origin.partition("//")[2],
                "X-Cluster-Request: 1", f"Content-Length: {len(body)}", *[f"Authorization: Bearer {token}"] * bool(token)]
        self._writer.write("\r\n".join([*head, "", ""]).encode() + body)
        first, *lines = (await self._reader.readuntil(b"\r\n\r\n")).decode("latin-1").split("\r\n")
        if not (found := re.match(r"HTTP/1\.([01]) ([0-9]{3})", first)):
            raise ConnectionError(f"the response is not HTTP: {first[:40]!r}")
        self.status = int(found[2])
        self.headers = {name.lower(): value.strip() for name, _, value in (line.partition(":") for line in lines)}
        if found[1] == "0":
            self.headers["connection"] = "close"

    async def read_all(self) -> bytes:
        while not self._is_complete:
            self._unread += await self._read_part()
        return self._take(len(self._unread))

    async def read_line(self) -> bytes:
        """Returns no bytes at the end of the body."""
        searched = 0
        while (end := self._unread.find(b"\n", searched)) < 0 and not self._is_complete:
            searched = len(self._unread)
            self._unread += await self._read_part()
        if end < 0 and self._unread:
            raise ConnectionError("the response ends within a line")
        return self._take(end + 1)

    def is_reusable(self) -> bool:
        return (self._is_complete and self.headers.get("connection", "").lower() != "close" and
                not self._reader.at_eof() and not self._writer.is_closing())

    def is_of_this_loop(self) -> bool:
        return self._loop is asyncio.get_running_loop()

    def close(self, why: str = "the connection was closed") -> None:
        """A read that waits fails with this text."""
        if not self._loop.is_closed():
            self._reader.set_exception(ConnectionError(why))
            if not self._writer.is_closing():
                self._writer.transport.abort()

    def _take(self, size: int) -> bytes:
        taken = bytes(self._unread[:size])
        del self._unread[:size]
        return taken

    async def _read_part(self) -> bytes:
        if self.headers.get("transfer-encoding", "").lower() == "chunked":
            line = await self._reader.readuntil(b"\r\n")
            if size := _size(line.decode("latin-1").partition(";")[0].strip(), 16):
                return (await self._reader.readexactly(size + 2))[:-2]
            while await self._reader.readuntil(b"\r\n") != b"\r\n":
                pass  # Skips a trailer.
            part = b""
        elif "content-length" in self.headers:
            part = await self._reader.readexactly(_size(self.headers["content-length"], 10))
        elif part := await self._reader.read(PART_SIZE):
            return part
        self._is_complete = True
        return part


class Pool:
    def __init__(self, settings: Settings) -> None:
        self._settings = settings
        self._idle: list[Channel] = []
        self._is_closed = False

    async def take(self, origin: str) -> Channel:
        # Those of an earlier `asyncio.run` or of a parent process must not be touched.
        self._idle = [one for one in self._idle if one.is_of_this_loop()]
        for channel in [one for one in reversed(self._idle) if one.origin == origin]:
            self._idle.remove(channel)
            if channel.is_reusable():
                return channel
            channel.close()
        parts = urllib.parse.urlsplit(origin)
        tls = self._settings.tls() if parts.scheme == "https" else None
        async with asyncio.timeout(self._settings.timeout / 3):
            streams = await asyncio.open_connection(parts.hostname, parts.port or (443 if tls else 80), ssl=tls)
        return Channel(origin, *streams)

    def release(self, channel: Channel) -> None:
        """Closes the connection if its response is incomplete, which cancels the master's work."""
        if self._is_closed or not channel.is_reusable():
            channel.close()
            return
        self._idle.append(channel)
        if len(self._idle) > IDLE_MAX:
            self._idle.pop(0).close()

    def close(self) -> None:
        self._is_closed = True
        while self._idle:
            if (channel := self._idle.pop()).is_of_this_loop():
                channel.close()
