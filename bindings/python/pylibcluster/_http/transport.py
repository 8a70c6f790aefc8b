"""Carries the calls and streams of a client over the route calls/METHOD."""
from __future__ import annotations

import asyncio
import json
import secrets
import urllib.parse
from collections.abc import Callable, Coroutine
from typing import Any

from pylibcluster._caller import Call, unreported
from pylibcluster._errors import ClusterError, error_named
from pylibcluster._http.masters import (NEEDS_OTHER_MASTER, PAUSE_STEP, Exchange, Masters, Request, connection_error,
                                        error_in, object_in)
from pylibcluster._http.settings import Settings
from pylibcluster._http.wire import WIRE_ERRORS
from pylibcluster._tables import METHOD_KINDS, RESUMED


async def result_of(work: asyncio.Future[bytes], timeout: float | None, exchange: Exchange) -> bytes:
    """Waits without cancelling the work."""
    await asyncio.wait([work], timeout=timeout)
    if not work.done():
        raise error_named("timed_out", f"there was no result within {timeout} s", exchange.may_have_applied)
    if work.cancelled():
        raise error_named("closed", "it was closed", exchange.may_have_applied)
    return work.result()


class HttpTransport:
    def __init__(self, settings: Settings) -> None:
        self.masters = Masters(settings)
        self.streams: set[HttpSource] = set()
        self._work: set[asyncio.Future[bytes]] = set()
        self._is_closed = False
        self._default_project = None if settings.context else ""  # None: it is not known yet.

    async def call(self, call: Call) -> bytes:
        kind, arguments = METHOD_KINDS[call.method], json.loads(call.arguments)
        if kind == "keyed" and not arguments.get("idempotency_key"):
            arguments["idempotency_key"] = "cluster-retry:" + secrets.token_hex(16)  # Masters keep such keys only briefly.
        request = Request("calls/" + call.method, json.dumps(arguments).encode(), call.token, is_change=kind != "read",
                          is_repeatable=kind == "read" or bool(arguments.get("idempotency_key")))
        return await self.post(request, call.project, call.timeout)

    def open(self, call: Call) -> HttpSource:
        return HttpSource(self, call)

    async def post(self, request: Request, project: str | None, timeout: float | None) -> bytes:
        exchange = Exchange(self.masters, request)

        async def send() -> bytes:
            request.target = await self.in_project(request.target, project)
            return await exchange.send()

        work = self.start(send)
        try:
            return await result_of(work, timeout, exchange)
        finally:
            work.cancel()
            exchange.close()

    async def in_project(self, target: str, project: str | None) -> str:
        """Adds the project to the query. None stands for that of the context's user."""
        if project is None:
            if self._default_project is None:
                user = await self.post(Request("calls/who_am_i"), "", None)
                self._default_project = object_in(user).get("project", "")
            project = self._default_project
        if not project:
            return target
        return target + ("&" if "?" in target else "?") + urllib.parse.urlencode({"project": project})

    def start(self, function: Callable[[], Coroutine[Any, Any, bytes]]) -> asyncio.Future[bytes]:
        """Starts a task that `close` cancels."""
        if self._is_closed:
            raise error_named("closed", "the client was closed")
        work = unreported(asyncio.create_task(function()))
        self._work.add(work)
        work.add_done_callback(self._work.discard)
        return work

    async def close(self) -> None:
        self._is_closed = True
        for work in self._work:
            work.cancel()
        for stream in list(self.streams):
            stream.close()
        self.masters.pool.close()
        await asyncio.gather(*self._work, asyncio.sleep(0), return_exceptions=True)  # The sockets close meanwhile.


class HttpSource:
    """Reads one JSON value per line. A stream that has failed keeps raising its error."""

    def __init__(self, transport: HttpTransport, call: Call) -> None:
        self._transport = transport
        self._call = call
        self._exchange = Exchange(transport.masters, Request("", call.arguments, call.token, is_stream=True))
        self._line: asyncio.Future[bytes] | None = None  # It outlasts a read that times out.

    def read(self) -> asyncio.Future[bytes]:
        line = self._line = self._line or self._transport.start(self._next_line)
        self._transport.streams.add(self)

        async def take() -> bytes:
            text = await result_of(line, self._call.timeout, self._exchange)
            self._line = None
            return text

        return asyncio.create_task(take())

    def close(self) -> None:
        if self._line is not None:
            self._line.cancel()
        self._exchange.close()
        self._transport.streams.discard(self)

    async def _next_line(self) -> bytes:
        exchange, method = self._exchange, self._call.method
        while True:
            if exchange.channel is None:
                exchange.request.target = await self._transport.in_project("calls/" + method, self._call.project)
                await exchange.send()
            try:
                return await self._receive()
            except ClusterError as failure:
                exchange.close()
                failure.may_have_been_applied = False  # HTTP offers only streams that read.
                if METHOD_KINDS[method] != "watch" or not isinstance(failure, NEEDS_OTHER_MASTER):
                    raise
            await asyncio.sleep(PAUSE_STEP)

    async def _receive(self) -> bytes:
        channel, request = self._exchange.channel, self._exchange.request
        assert channel is not None
        try:
            line = await channel.read_line()
        except WIRE_ERRORS as error:
            raise connection_error(channel.origin, error) from error
        value = object_in(line)
        if failure := error_in(value):
            raise failure
        if value and self._call.method in RESUMED:
            argument, field = RESUMED[self._call.method]
            request.body = json.dumps(json.loads(request.body) | {argument: value.get(field)}).encode()
        return line
