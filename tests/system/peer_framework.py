"""A framework of Mesos whose tasks listen like Spark's executors. The file is their program, too.

A task binds to its offer's host name, at a random TCP port and at its offered port. It then connects to its driver, and
calls the peers that the driver names.
"""
import base64
import http.client
import json
import os
import socket
import sys
import threading
import uuid
from pathlib import Path

PYTHON = "/usr/bin/python3"


def in_background(work, *arguments):
    threading.Thread(target=work, args=arguments, daemon=True).start()


def ask(host, port, protocol="tcp", source=None):
    """Returns the name of the task that answers, or "refused"."""
    with socket.socket(type=socket.SOCK_DGRAM if protocol == "udp" else socket.SOCK_STREAM) as link:
        link.settimeout(10)
        if source:
            link.bind(tuple(source))
        try:
            link.connect((host, port))
            if protocol == "udp":
                link.send(b"?")
            return link.recv(100).decode()
        except ConnectionRefusedError:
            return "refused"
        except TimeoutError:
            return "silent"


def listen(name, host, port):
    stream, datagrams = socket.create_server((host, port)), socket.socket(type=socket.SOCK_DGRAM)
    datagrams.bind(stream.getsockname())

    def accept():
        while True:
            with stream.accept()[0] as link:
                link.sendall(name.encode())

    def receive():
        while True:
            datagrams.sendto(name.encode(), datagrams.recvfrom(100)[1])

    in_background(accept)
    in_background(receive)
    return stream.getsockname()[1]


def hold(host, port, count):
    """Returns how many local ports so many simultaneous connections have."""
    links = [socket.create_connection((host, port)) for _ in range(count)]
    return len({link.getsockname() for link in links})


def work(driver, driver_port, name, host, port):
    with socket.create_connection((driver, int(driver_port))).makefile("rw") as link:
        print(json.dumps([name, host, listen(name, host, int(port)), listen(name, host, 0)]), file=link, flush=True)
        for line in link:
            verb, *arguments = json.loads(line)
            print(json.dumps({"ask": ask, "listen": listen, "hold": hold}[verb](*arguments)), file=link, flush=True)
    threading.Event().wait()


def post(connection, path, call, headers=None):
    connection.request("POST", path, json.dumps(call),
                       {"Content-Type": "application/json", "Accept": "application/json"} | (headers or {}))
    response = connection.getresponse()
    if connection.sock:
        connection.sock.close()  # The response keeps it open while it needs it.
    assert response.status < 300, response.read()
    return response


def events(response):
    while length := response.readline().strip():
        yield json.loads(response.read(int(length)))


def execute():
    def call(kind, content):
        ids = {f"{one}_id": {"value": os.environ[f"MESOS_{one.upper()}_ID"]} for one in ("framework", "executor")}
        return post(http.client.HTTPConnection(os.environ["MESOS_AGENT_ENDPOINT"]), "/api/v1/executor",
                    ids | {"type": kind, kind.lower(): content})

    for event in events(call("SUBSCRIBE", {})):
        if event["type"] == "LAUNCH":
            task = event["launch"]["task"]
            in_background(work, *json.loads(base64.b64decode(task["data"])))
            call("UPDATE", {"status": {"task_id": task["task_id"], "state": "TASK_RUNNING", "source": "SOURCE_EXECUTOR",
                                       "uuid": base64.b64encode(uuid.uuid4().bytes).decode()}})


def command_of(*arguments):
    return {"shell": False, "value": PYTHON, "arguments": [PYTHON, "-c", Path(__file__).read_text(), *map(str, arguments)]}


class Peer:
    """The driver's end of a task. A call runs a function of this file there."""

    def __init__(self, driver):
        with driver.accept()[0] as link:
            link.settimeout(driver.gettimeout())
            self.link = link.makefile("rw")
        self.name, self.host, self.port, self.random_port = json.loads(self.link.readline())

    def __call__(self, *call):
        print(json.dumps(call), file=self.link, flush=True)
        return json.loads(self.link.readline())


class Framework:
    """`statuses` has the latest status of each task. It declines all offers while it has nothing to launch."""

    SMALL = tuple({"name": name, "type": "SCALAR", "scalar": {"value": value}} for name, value in (("cpus", 0.1), ("mem", 64)))

    def __init__(self, connect, token, role):
        self.connect, self.role, self.id = connect, role, None
        self.token, self.headers = {"Authorization": f"Bearer {token}"}, {}
        self.statuses, self.wanted = {}, []
        self.subscribe()

    def subscribe(self):
        info = {"user": "", "name": "peers", "role": self.role, "failover_timeout": 600} | ({"id": self.id} if self.id else {})
        call = {"type": "SUBSCRIBE", "subscribe": {"framework_info": info}} | ({"framework_id": self.id} if self.id else {})
        stream = post(self.connect(), "/api/v1/scheduler", call, self.token)
        self.headers = self.token | {"Mesos-Stream-Id": stream.getheader("Mesos-Stream-Id")}
        self.id = next(events(stream))["subscribed"]["framework_id"]
        in_background(self.follow, stream)

    def call(self, kind, content):
        post(self.connect(), "/api/v1/scheduler", {"type": kind, "framework_id": self.id, kind.lower(): content}, self.headers).close()

    def follow(self, stream):
        try:
            for event in events(stream):
                for offer in event.get("offers", {}).get("offers", []):
                    is_wanted = self.wanted and self.wanted[0][0] == offer["hostname"]
                    self.call("ACCEPT", {"offer_ids": [offer["id"]], "filters": {"refuse_seconds": 3},
                                         "operations": [self.wanted.pop(0)[1](offer)] if is_wanted else []})
                if status := event.get("update", {}).get("status"):
                    self.statuses[status["task_id"]["value"]] = status
                    if "uuid" in status:
                        self.call("ACKNOWLEDGE", {key: status[key] for key in ("agent_id", "task_id", "uuid")})
        except (OSError, http.client.HTTPException):
            stream.close()  # The master has ended.

    def launch(self, host, tasks, is_group=False):
        """`tasks` has the name, the port and the other fields of each task."""
        def operation(offer):
            infos = [{"name": name, "task_id": {"value": name}, "agent_id": offer["agent_id"], **fields, "resources": [
                *self.SMALL, {"name": "ports", "type": "RANGES", "ranges": {"range": [{"begin": port, "end": port}]}}]}
                for name, port, fields in tasks]
            if not is_group:
                return {"type": "LAUNCH", "launch": {"task_infos": infos}}
            executor = {"type": "DEFAULT", "executor_id": {"value": "group"}, "framework_id": self.id, "resources": self.SMALL}
            return {"type": "LAUNCH_GROUP", "launch_group": {"executor": executor, "task_group": {"tasks": infos}}}

        self.wanted.append((host, operation))
        self.call("REVIVE", {})


if __name__ == "__main__":
    if sys.argv[1:]:
        work(*sys.argv[1:])
    else:
        execute()
