"""Sends a request to whichever master leads, and repeats it where that is safe."""
from __future__ import annotations

import asyncio
import json
import math
import ssl
import time
from dataclasses import dataclass
from typing import Any

from pylibcluster._errors import Closed, ClusterError, NoLeader, error_named, with_reason
from pylibcluster._http.settings import Settings, origin_of
from pylibcluster._http.wire import WIRE_ERRORS, Channel, Pool

MASTERS_AGE_MAX = 10  # After these seconds, the next call asks for the list of masters again.
PAUSE_STEP = 0.025
PAUSE_MAX = 0.5
NEEDS_OTHER_MASTER = (NoLeader, Closed)


def object_in(text: bytes) -> dict[str, Any]:
    """Returns an empty object if the text is none."""
    try:
        value = json.loads(text)
    except ValueError:
        return {}
    return value if isinstance(value, dict) else {}


def error_in(body: dict[str, Any]) -> ClusterError | None:
    message, code = body.get("error"), body.get("code")
    if not isinstance(message, str) or not isinstance(code, str):
        return None
    if message.startswith("there is no POST "):
        return error_named("unsupported", "the master is older than this client: " + message)
    return with_reason(error_named(code, message, bool(body.get("may_have_applied"))), body.get("reason"))


def is_untrusted(error: Exception) -> bool:
    """Says whether one side has rejected the other's certificate."""
    return isinstance(error, ssl.SSLCertVerificationError) or isinstance(error, ssl.SSLError) and "ALERT" in str(error)


def connection_error(origin: str, error: Exception) -> ClusterError:
    if is_untrusted(error):
        return error_named("permission", f"{origin}: {error}; check the certificates, or run `cluster context refresh`")
    why = "it has closed the connection" if isinstance(error, EOFError) else str(error) or "it does not respond"
    return error_named("no_leader", f"{origin}: {why}")


class Masters:
    """The addresses of the masters, and the connections to them."""

    def __init__(self, settings: Settings) -> None:
        self.settings = settings
        self.pool = Pool(settings)
        self._current = settings.urls[0]  # It has responded last.
        self._others: list[str] = []  # It has named these.
        self._probed_at = -math.inf

    def known(self) -> list[str]:
        return list(filter(self.settings.allows, dict.fromkeys([self._current, *self._others, *self.settings.urls])))

    def is_fresh(self) -> bool:
        return time.monotonic() - self._probed_at < MASTERS_AGE_MAX

    async def learn(self, origin: str) -> None:
        """Makes a master that responds the current one, and notes the others that it names."""
        others = object_in(await self.probe(origin, self.settings.timeout / 3)).get("other_masters")
        self._current, self._probed_at = origin, time.monotonic()
        if others and isinstance(others, list):
            self._others = [*(origin_of(str(one)) for one in others), origin]

    async def probe(self, origin: str, timeout: float) -> bytes:
        async with asyncio.timeout(timeout):
            channel = await self.pool.take(origin)
            try:
                await channel.ask("GET", "session")
                return await channel.read_all()
            finally:
                self.pool.release(channel)


@dataclass(repr=False)
class Request:
    target: str  # Below /cluster/v1/, with the query.
    body: bytes = b""
    token: str | None = None  # That of `with_token`.
    is_change: bool = False
    is_repeatable: bool = True
    is_stream: bool = False


class Exchange:
    """One request with its repetitions. Its owner must close it."""

    def __init__(self, masters: Masters, request: Request) -> None:
        self.request = request
        self.may_have_applied = False
        self.channel: Channel | None = None
        self._masters = masters
        self._settings = masters.settings
        self._watch: asyncio.Task[None] | None = None
        self._untried: list[str] = []
        self._was_served = False  # The master has held the request for a while, and was alive meanwhile.

    async def send(self) -> bytes:
        """Returns the body of the response. That of a stream is left in `channel`."""
        deadline = time.monotonic() + self._settings.timeout
        self._untried = []
        untrusted = set()
        count = 0
        while True:
            origin, *self._untried = self._untried or self._masters.known()
            try:
                # A probe finds a dead master while the request is certainly not applied.
                if count > 0 or not self.request.is_repeatable or not self._masters.is_fresh():
                    await self._masters.learn(origin)
                return await self._attempt(origin)
            except ClusterError as error:
                failure, may_pass = error, isinstance(error, NEEDS_OTHER_MASTER)
            except WIRE_ERRORS as error:
                if is_untrusted(error):
                    untrusted.add(origin)
                failure, may_pass = connection_error(origin, error), not untrusted.issuperset(self._masters.known())
            self.close()
            if self._was_served:
                self._was_served, deadline = False, time.monotonic() + self._settings.timeout
            is_safe = self.request.is_repeatable or not self.may_have_applied
            if not may_pass or not is_safe or time.monotonic() > deadline:
                failure.may_have_been_applied = self.may_have_applied
                raise failure
            await asyncio.sleep(min(count * PAUSE_STEP, PAUSE_MAX))
            count += 1

    def close(self) -> None:
        if self._watch is not None:
            self._watch.cancel()
        if self.channel is not None:
            self._masters.pool.release(self.channel)
        self._watch = self.channel = None

    async def _attempt(self, origin: str) -> bytes:
        token = self._settings.token_for(self.request.token)
        channel = self.channel = await self._masters.pool.take(origin)
        self._watch = asyncio.create_task(self._watch_master(channel))
        earlier, self.may_have_applied = self.may_have_applied, self.request.is_change
        await channel.ask("POST", self.request.target, token, self.request.body)
        if channel.status == 200:
            return b"" if self.request.is_stream else await channel.read_all()
        failure = self._refusal(channel, await channel.read_all())
        self.may_have_applied = earlier or self.request.is_change and failure.may_have_been_applied
        raise failure

    def _refusal(self, channel: Channel, text: bytes) -> ClusterError:
        if channel.status == 307:
            leader = origin_of(channel.headers.get("location", ""))
            if not self._settings.allows(leader):
                return error_named("protocol", f"{channel.origin} redirects to an address without TLS")
            self._untried.insert(0, leader)
        if failure := error_in(object_in(text)):
            return failure
        message = f"{channel.origin} responds with status {channel.status}: {text[:200]!r}"
        if channel.status >= 500:  # A proxy has lost its master.
            return error_named("no_leader", message, True)
        return error_named("too_large" if channel.status == 413 else "protocol", message)

    async def _watch_master(self, channel: Channel) -> None:
        """Ends a request whose master has stopped responding without closing the connection."""
        timeout = self._settings.timeout
        try:
            while True:
                await asyncio.sleep(timeout / 5)
                await self._masters.probe(channel.origin, timeout / 3 if self.request.is_repeatable else timeout)
                self._was_served = True
        except (ClusterError, OSError, EOFError, asyncio.LimitOverrunError):
            channel.close("it does not respond")
