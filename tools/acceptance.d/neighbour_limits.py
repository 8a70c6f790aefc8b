"""Has a bounded loop for each row of `cluster limits`. What a loop takes stays taken until its `Filler` is closed."""
from __future__ import annotations

import collections.abc
import concurrent.futures
import contextlib
import http.client
import os
import socket
import subprocess
import typing

from local_mesos import Failure, until
from neighbour_teams import API, JOB_HISTORY, LAPTOP, PATIENCE, SMALL, Teams, call, send

WAITING = SMALL | {"shell": "true", "placement": [{"attribute": "rack", "rule": "is", "value": "none"}]}
NEED_ADAPTERS = ("frameworks", "api_requests", "event_streams")
CONNECTIONS = 8


class Filler(contextlib.ExitStack):
    """The method `fill_NAME` reaches the limit NAME as bob, and says how far it came."""

    def __init__(self, teams: Teams, row: dict[str, typing.Any]) -> None:
        super().__init__()
        self.teams, self.admin, self.bob = teams, teams.admin, teams.bob
        self.name, self.limit, self.share = str(row["name"]), int(row["limit"]), int(row["share"])
        self.connection = self.connect()

    def connect(self, port: int = 5050) -> http.client.HTTPSConnection:
        return self.enter_context(contextlib.closing(self.bob.connect(port)))

    def used(self) -> int:
        return next(int(row["used"]) for row in self.admin.call("limits?team=blog")["shares"] if row["limit"] == self.name)

    def lower_share(self, share: int) -> None:
        self.share = share
        self.admin.run("limits", "set", f"{self.name}={share}", "--team", "blog")
        self.callback(self.admin.run, "limits", "set", f"{self.name}=default", "--team", "blog")

    def until_refused(self, step: collections.abc.Callable[[int], object], size: int = 1) -> str:
        for number in range(self.share // size + 2):
            try:
                step(number)
            except Failure as refusal:
                if f"limit {self.name}" not in str(refusal):
                    raise
                return f"refused at a share of {self.share}"
        raise Failure(f"the team has exceeded its share of {self.share} {self.name}")

    def create(self, kind: str, job: dict[str, object]) -> str:
        made = call(self.connection, f"{kind}?project=blog", {"name": f"fill-{next(self.teams.numbers)}"} | job)
        name = str(made["id" if kind == "jobs" else "name"])
        self.callback(call, self.connection, f"{kind}/{name}/{'stop' if kind == 'jobs' else 'remove'}", {})
        return name

    def flood(self, count: int, step: collections.abc.Callable[[http.client.HTTPConnection, int], object]) -> None:
        def work(first: int) -> None:
            with contextlib.closing(self.bob.connect()) as connection:
                for number in range(first, count, CONNECTIONS):
                    step(connection, number)

        with concurrent.futures.ThreadPoolExecutor(CONNECTIONS) as pool:
            list(pool.map(work, range(CONNECTIONS)))

    def follow(self, *words: str) -> str:
        """Starts more commands than the share allows."""
        self.lower_share(4)
        for _ in range(self.share + 2):
            self.callback(self.enter_context(subprocess.Popen(
                [self.bob.program, *words], env=self.bob.environment, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)).kill)
        return self.await_share()

    def await_share(self) -> str:
        until(lambda: self.used() >= self.share * 3 // 4, PATIENCE, f"the team holds its share of {self.name}")
        self.callback(lambda: expect(self.used() <= self.share, f"the team stays within its share of {self.name}"))
        return f"held at a share of {self.share}"

    def stream(self, path: str, body: object = None, port: int = 5050,
               accept: str = "application/json") -> http.client.HTTPResponse:
        connection = self.connect(port)
        send(connection, path, body, Accept=accept)
        response = self.enter_context(connection.getresponse())
        if response.status != 200:
            raise Failure(response.read().decode())
        return response

    def denied(self, *words: str) -> str:
        expect("lacks the right" in self.bob.run(*words, check=False), f"a member cannot add {self.name}")
        return "denied to members"

    def fill_services(self) -> str:
        return self.until_refused(lambda _: self.create("services", WAITING | {"kind": "service"}))

    def fill_instances(self) -> str:
        size = self.share // 4
        return self.until_refused(lambda _: self.create("services", WAITING | {"kind": "service", "instances": size}), size)

    def fill_jobs(self) -> str:
        return self.until_refused(lambda _: self.create("jobs", WAITING))

    def fill_tasks(self) -> str:
        self.lower_share(500)
        return self.until_refused(lambda _: self.create("jobs", WAITING | {"instances": 50}), 50)

    def fill_job_mib(self) -> str:
        self.lower_share(self.used() + 2)
        return self.until_refused(lambda _: self.create("jobs", WAITING | {"instances": 6000}))

    def fill_frameworks(self) -> str:
        def subscribe(_: int) -> None:  # It never answers its offers.
            events = self.stream("/api/v1/scheduler", {
                "type": "SUBSCRIBE", "subscribe": {"framework_info": {"name": "silent", "user": ""}}})
            if "SUBSCRIBED" not in (first := events.read(int(events.readline())).decode()):
                raise Failure(first)

        self.lower_share(3)
        return self.until_refused(subscribe)

    def fill_secrets(self) -> str:
        self.flood(self.share - CONNECTIONS, lambda connection, n: call(connection, f"secrets/blog~s{n}", {"value": "eA=="}))
        return self.until_refused(lambda n: call(self.connection, f"secrets/blog~last{n}", {"value": "eA=="}))

    def fill_documents(self) -> str:
        self.lower_share(self.used() + 3)
        return self.until_refused(
            lambda n: self.bob.run("submit", "-", given=WAITING | {"name": f"rare{n}", "schedule": "0 0 29 2 *"}))

    def fill_upload_mib(self) -> str:
        def upload(_: int) -> None:
            (self.bob.home / "large").write_bytes(os.urandom(1 << 20))
            self.callback(self.bob.run, "kill", self.bob.run("submit", "-", given=WAITING | {"name": "up", "uploads": ["large"]}))

        self.lower_share(3)
        return self.until_refused(upload)

    def fill_tokens(self) -> str:
        self.lower_share(5)
        return self.until_refused(lambda _: self.bob.run("tokens", "make"))

    def fill_requests(self) -> str:
        return self.follow("events", "-f")

    fill_connections = fill_requests

    def fill_http_calls(self) -> str:
        job = self.create("jobs", WAITING)
        self.callback(lambda: until(lambda: self.used() == 0, PATIENCE, "the waits have ended"))
        for _ in range(self.share + 10):
            send(self.connect(), f"{API}jobs/{job}/wait")
        return self.await_share()

    def fill_job_file_mib(self) -> str:
        self.lower_share(1)
        return self.until_refused(lambda _: self.bob.call("jobs?project=blog&check", WAITING | {"name": "x" * (1 << 20)}))

    def fill_api_requests(self) -> str:
        port = self.admin.query("apis", "enable", "docker")["port"]
        self.lower_share(4)
        return self.until_refused(lambda _: self.stream("/events", port=port))

    def fill_relays(self) -> str:
        return self.follow("logs", "-f", self.create("jobs", SMALL | {"shell": "echo up; exec sleep 600"}))

    fill_agent_relays = fill_relays

    def fill_webhooks(self) -> str:
        silent = self.enter_context(socket.create_server((LAPTOP, 0)))
        self.lower_share(2)
        for _ in range(self.share + 1):
            self.create("jobs", SMALL | {"shell": "false", "on_failure": f"http://{LAPTOP}:{silent.getsockname()[1]}/"})
        until(lambda: "URL is not called" in self.teams.network["master"].log.read_text(), PATIENCE, "a webhook is dropped")
        return f"dropped at a share of {self.share}"

    def fill_ended_jobs(self) -> str:
        self.flood(JOB_HISTORY + 50, submit_and_stop)
        expect(len(self.bob.query("jobs")) <= JOB_HISTORY, "the team has lost its oldest jobs")
        return "the history has overflowed"

    def fill_ended_job_mib(self) -> str:
        self.lower_share(3)
        for _ in range(5):
            job = call(self.connection, "jobs?project=blog", WAITING | {"name": "large", "instances": 6000})
            call(self.connection, f"jobs/{job['id']}/stop", {})
        expect(0 < self.used() <= self.share, "the team has lost its oldest large jobs")
        return "the history has overflowed"

    def fill_audit(self) -> str:
        self.flood(self.limit, change_secret)
        rows = self.admin.query("audit", "--limit", str(self.limit))
        expect(any(row["last_evicted"] for row in rows), "the audit log has overflowed")
        expect(any("shop~round-0-ok" in row["what"] for row in rows), "the other team's first entries are kept")
        return "the history has overflowed"

    # These three histories have no option, and filling them takes too long. Unit tests overflow small ones.
    def fill_ended_tasks(self) -> str:
        self.bob.run("submit", "--wait", "-", given=SMALL | {"name": "many", "shell": "true", "instances": 10})
        return "only used, not filled"

    def fill_events(self) -> str:
        self.flood(50, submit_and_stop)
        return "only used, not filled"

    def fill_receipt_mib(self) -> str:
        self.flood(200, lambda connection, n: call(connection, "secrets/blog~s0", {"value": "eA=="},
                                                   **{"Idempotency-Key": f"k{n}"}))
        return "only used, not filled"

    def fill_event_streams(self) -> str:
        streams = [self.stream("/v2/events?event_type=api_post_event", accept="text/event-stream") for _ in range(self.limit + 1)]
        with contextlib.suppress(http.client.IncompleteRead):
            until(lambda: not streams[0].read1(1 << 20), PATIENCE, "the team's oldest stream ends")
        return "the oldest stream was closed"

    def fill_agents(self) -> str:
        return self.denied("join-tokens", "create")

    def fill_roles(self) -> str:
        return self.denied("quota", "set", "blog/more", "--limit", "cpus:1")

    def fill_grants(self) -> str:
        return self.denied("rights", "grant", "friend", "view", "--project", "blog")


def expect(condition: bool, what: str) -> None:
    if not condition:
        raise Failure(f"expected that {what}")


def change_secret(connection: http.client.HTTPConnection, number: int) -> None:
    call(connection, f"secrets/blog~s{number % CONNECTIONS}", {"value": "eA=="})


def submit_and_stop(connection: http.client.HTTPConnection, number: int) -> None:
    job = call(connection, "jobs?project=blog", WAITING | {"name": f"brief-{number}"})
    call(connection, f"jobs/{job['id']}/stop", {})
