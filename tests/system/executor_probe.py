"""A framework of Mesos whose custom executors report what their agent lets them do. The file is their program, too."""
import base64
import contextlib
import http.client
import json
import os
import sys
import time
import uuid
from pathlib import Path

JSON = {"Content-Type": "application/json", "Accept": "application/json"}
EXECUTOR_MEM, TASK_MEM = 32, 96
OTHER_PATHS = ("/state", "/metrics", "/files/browse?path=/", "/api/v1")


def post(connection, path, call, headers=None):
    connection.request("POST", path, json.dumps(call), JSON | (headers or {}))
    response = connection.getresponse()
    if connection.sock:
        connection.sock.close()  # The response keeps it open while it needs it.
    return response


def events(response):
    while length := response.readline().strip():
        yield json.loads(response.read(int(length)))


def call_agent(endpoint, framework, executor, call, path="/api/v1/executor"):
    ids = {"framework_id": {"value": framework}, "executor_id": {"value": executor}}
    return post(http.client.HTTPConnection(endpoint), path, ids | call)


def execute(other):
    endpoint, framework, own = (os.environ[f"MESOS_{name}"] for name in ("AGENT_ENDPOINT", "FRAMEWORK_ID", "EXECUTOR_ID"))
    subscribe = {"type": "SUBSCRIBE", "subscribe": {}}
    for event in events(call_agent(endpoint, framework, own, subscribe)):
        if event["type"] == "SHUTDOWN":
            sys.exit()
        if event["type"] == "LAUNCH":
            _ = b"x" * (TASK_MEM // 2 << 20)  # This needs the task's memory, beside the executor's own.
            seen = {"endpoint": endpoint, "framework": framework, "network": os.readlink("/proc/self/ns/net"),
                    "token": os.environ.get("MESOS_EXECUTOR_AUTHENTICATION_TOKEN", "")[::-1],  # Lists show this report.
                    "as_other": call_agent(endpoint, framework, other, subscribe).status,
                    "other_paths": {call_agent(endpoint, framework, own, {}, path).status for path in OTHER_PATHS}}
            status = {"task_id": event["launch"]["task"]["task_id"], "state": "TASK_RUNNING", "source": "SOURCE_EXECUTOR",
                      "uuid": base64.b64encode(uuid.uuid4().bytes).decode(), "message": json.dumps(seen, default=list)}
            call_agent(endpoint, framework, own, {"type": "UPDATE", "update": {"status": status}})


def launch_two(test, connect, role, headers, **info):
    """Returns the reports of the executors "a" and "b", which run until the end of the test."""
    stream = post(connect(), "/api/v1/scheduler", {"type": "SUBSCRIBE", "subscribe": {"framework_info": {
        "user": "", "name": "probe", "role": role, **info}}}, headers)
    test.addCleanup(stream.close)
    test.assertEqual(stream.status, 200, stream.status == 200 or stream.read())
    headers = headers | {"Mesos-Stream-Id": stream.getheader("Mesos-Stream-Id")}
    framework, reports, unlaunched = None, {}, [("a", "b"), ("b", "a")]

    def resources(mem):
        return [{"name": name, "type": "SCALAR", "scalar": {"value": value}} for name, value in (("cpus", 0.1), ("mem", mem))]

    def call(kind, **content):
        with post(connect(), "/api/v1/scheduler", {"type": kind, "framework_id": framework, **content}, headers) as response:
            test.assertEqual(response.status, 202)

    for event in events(stream):
        if event["type"] == "SUBSCRIBED":
            framework = event["subscribed"]["framework_id"]
            test.addCleanup(call, "TEARDOWN")
        elif event["type"] == "OFFERS" and unlaunched:
            offer = event["offers"]["offers"][0]
            tasks = [{"name": own, "task_id": {"value": f"in-{own}"}, "agent_id": offer["agent_id"], "resources": resources(TASK_MEM),
                      "executor": {"executor_id": {"value": own}, "resources": resources(EXECUTOR_MEM), "command": {
                          "shell": False, "value": "/usr/bin/python3",
                          "arguments": ["/usr/bin/python3", "-c", Path(__file__).read_text(), other]}}} for own, other in unlaunched]
            unlaunched = []
            call("ACCEPT", accept={"offer_ids": [offer["id"]], "operations": [{"type": "LAUNCH", "launch": {"task_infos": tasks}}]})
        elif event["type"] == "UPDATE":
            status = event["update"]["status"]
            test.assertIn(status["state"], ("TASK_STAGING", "TASK_STARTING", "TASK_RUNNING"), status.get("message"))
            if "uuid" in status:
                call("ACKNOWLEDGE", acknowledge={key: status[key] for key in ("agent_id", "task_id", "uuid")})
            if status["state"] == "TASK_RUNNING":
                seen = json.loads(status["message"])
                reports[status["task_id"]["value"]] = seen | {"token": seen["token"][::-1], "url": offer["url"]}
            if len(reports) == 2:
                break
    return reports["in-a"], reports["in-b"]


if __name__ == "__main__":
    while True:
        with contextlib.suppress(OSError, ValueError, http.client.HTTPException):  # The agent restarts.
            execute(sys.argv[1])
        time.sleep(0.1)  # poll
