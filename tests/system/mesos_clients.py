"""Clients of Mesos' streaming APIs, for the users of team_cluster.py."""
import contextlib
import http.client
import json
import socket
import ssl
import threading

from executor_probe import events
from harness import until
from team_cluster import ADDRESS


def send(user, path, body, headers=None, by_certificate=False):
    """Posts JSON or a form, and returns the connection."""
    context = ssl.create_default_context(cafile=user.authority)
    headers = {"Content-Type": "application/json", "Accept": "application/json"} | (headers or {})
    if by_certificate:
        [key] = user.home.rglob("key.pem")
        context.load_cert_chain(key.with_name("cert.pem"), key)
    else:
        user.token = user.token or user("tokens", "make").stdout.strip()
        headers["Authorization"] = f"Bearer {user.token}"
    connection = http.client.HTTPSConnection(ADDRESS, 5050, context=context)
    connection.request("POST", path, body if isinstance(body, str) else json.dumps(body), headers)
    return connection


def status_of(*request):
    with contextlib.closing(send(*request)) as connection:
        return connection.getresponse().status


def scalar(name, value, **more):
    return {"name": name, "type": "SCALAR", "scalar": {"value": value}, **more}


class EventStream(threading.Thread):
    """Collects the events of a response in `seen`, until the server or the test ends it."""

    def __init__(self, test, connection):
        super().__init__(daemon=True)
        self.connection, self.socket, self.response, self.seen = connection, connection.sock, connection.getresponse(), []
        test.assertEqual(self.response.status, 200, self.response.status == 200 or self.response.read())
        test.addCleanup(self.close)
        self.start()
        self.first = until(lambda: self.seen, 30, "the first event")[0]

    def run(self):
        with contextlib.closing(self.connection), self.response, contextlib.suppress(OSError, http.client.HTTPException):
            for event in events(self.response):
                self.seen.append(event)

    def close(self):
        with contextlib.suppress(OSError):
            socket.socket.shutdown(self.socket, socket.SHUT_RDWR)
        self.join()

    def take(self, kind):
        event = until(lambda: [one for one in self.seen if one["type"] == kind], 30, f"an event {kind}")[0]
        self.seen.remove(event)
        return event[kind.lower()]


class Framework(EventStream):
    """Has either an `id` or an `error`."""

    def __init__(self, test, user, project="", framework_id="", by_certificate=False, **info):
        info = {"name": "probe", "user": "laptop-account", "principal": "spark", "failover_timeout": 600} | info
        call = {"type": "SUBSCRIBE", "subscribe": {"framework_info": info}}
        if framework_id:
            call["framework_id"] = info["id"] = {"value": framework_id}
        if "roles" in info:
            info["capabilities"] = [{"type": "MULTI_ROLE"}]
        super().__init__(test, send(user, "/api/v1/scheduler", call, project and {"Cluster-Project": project}, by_certificate))
        self.user, self.error = user, self.first.get("error", {}).get("message")
        self.id = None if self.error else self.first["subscribed"]["framework_id"]["value"]

    def call(self, kind, **content):
        call = {"type": kind, "framework_id": {"value": self.id}, kind.lower(): content}
        status = status_of(self.user, "/api/v1/scheduler", call, {"Mesos-Stream-Id": self.response.getheader("Mesos-Stream-Id")})
        assert status == 202, status

    def offer(self):
        assert self.id, self.error
        while True:
            offer = self.take("OFFERS")["offers"][0]
            if {"type": "RESCIND", "rescind": {"offer_id": offer["id"]}} not in self.seen:
                return offer

    def launch(self, name, command="sleep 600", offer=None, before=(), resources=(), **fields):
        """Returns the first status with which the task runs or has ended."""
        offer = offer or self.offer()
        task = {"name": name, "task_id": {"value": name}, "agent_id": offer["agent_id"], "command": {"value": command, **fields},
                "resources": [scalar("cpus", 0.1), scalar("mem", 32), *resources]}
        self.call("ACCEPT", offer_ids=[offer["id"]], filters={"refuse_seconds": 0},
                  operations=[*before, {"type": "LAUNCH", "launch": {"task_infos": [task]}}])
        while True:
            status = self.take("UPDATE")["status"]
            if "uuid" in status:
                self.call("ACKNOWLEDGE", **{key: status[key] for key in ("agent_id", "task_id", "uuid")})
            if status["task_id"]["value"] == name and status["state"] != "TASK_STARTING":
                return status
