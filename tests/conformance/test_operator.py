"""Tests the statements about Mesos' operator API v1, its older endpoints and its executor API.

Each test names the statements that it covers. docs/reference/mesos.md lists what the cluster does not have.
"""
from __future__ import annotations

import base64
import json
import os
import sys
import threading
import unittest
from typing import Any

from cases import wait_for_attributes
from client import Address, Connection, Framework, Message, Response, Stream, request, task
from clusters import Cluster, main
from harness import until
from messages import JSON, PROTOBUF, Codec

EXECUTOR = os.path.join(os.path.dirname(os.path.abspath(__file__)), "executor_program.py")


def get(address: Address, path: str) -> Any:
    response = request(address, "GET", path)
    assert response.status == 200, (path, response)
    return json.loads(response.body)


class OperatorTest(unittest.TestCase):
    """The tests run once for each format."""

    codec: Codec
    cluster: Cluster
    master: Address
    agent: Address

    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = Cluster()
        wait_for_attributes(cls.cluster)
        cls.master, cls.agent = cls.cluster.http("master-1"), cls.cluster.http("agent-1")

    @classmethod
    def tearDownClass(cls) -> None:
        cls.cluster.remove()

    def framework(self, info: Message | None = None) -> Framework:
        made = Framework(self.master, self.codec, info)
        self.addCleanup(made.close)
        self.addCleanup(made.call, "TEARDOWN")
        return made

    def sleeper(self, framework: Framework, name: str, **more: Any) -> Message:
        """Returns the first status of a task that runs until it is killed."""
        offer = framework.offer()
        command = "echo hello; echo problem >&2; exec sleep 1000"
        framework.accept(offer, task(offer, name, command, **more))
        status = framework.update(name, "TASK_RUNNING")
        framework.acknowledge(status)
        return status

    def post(self, address: Address, kind: str, content: Message | None = None,
             *headers: str) -> Response:
        message: Message = {"type": kind}
        if content is not None:
            message[kind.lower()] = content
        body = self.codec.encode(message, f"{self.role(address)}.Call")
        return request(address, "POST", "/api/v1", body, f"Content-Type: {self.codec.media_type}",
                       *(headers or (f"Accept: {self.codec.media_type}",)))

    def role(self, address: Address) -> str:
        return "master" if address == self.master else "agent"

    def call(self, address: Address, kind: str, content: Message | None = None) -> Any:
        response = self.post(address, kind, content)
        self.assertEqual(response.status, 200, (kind, response.body))
        self.assertEqual(response.headers["content-type"], self.codec.media_type)
        message = self.codec.decode(response.body, f"{self.role(address)}.Response")
        self.assertEqual(message["type"], kind)
        return message[kind.lower()]

    def test_http_rules(self) -> None:
        """2 to 5, 91, 93."""
        for address in (self.master, self.agent):
            refused = request(address, "GET", "/api/v1")
            self.assertEqual((refused.status, refused.headers["allow"]), (405, "POST"))
            self.assertEqual(request(address, "POST", "/api/v1", b"{}").status, 400)
            self.assertEqual(
                request(address, "POST", "/api/v1", b"{}", "Content-Type: text/plain").status, 415)
            self.assertEqual(self.post(address, "READ_FILE").status, 400)
            self.assertEqual(self.post(address, "GET_HEALTH", None, "Accept: text/html").status, 406)
            streaming = (f"Accept: {self.codec.media_type}",
                         f"Message-Accept: {self.codec.media_type}")
            self.assertEqual(self.post(address, "GET_HEALTH", None, *streaming).status, 406)
            self.assertTrue(self.call(address, "GET_HEALTH")["healthy"])
            version = self.call(address, "GET_VERSION")["version_info"]["version"]
            self.assertRegex(version, r"^[0-9]+\.[0-9]+\.[0-9]+$")
            names = {metric["name"] for metric in self.call(address, "GET_METRICS", {})["metrics"]}
            self.assertIn("system/load_1min", names)
        volumes = {"agent_id": {"value": "any"}, "volumes": []}
        self.assertEqual(self.post(self.master, "CREATE_VOLUMES", volumes).status, 400)

    def test_state(self) -> None:
        """69, 91, 94."""
        framework = self.framework({"name": "shown"})
        labels = {"labels": [{"key": "team", "value": "ops"}]}
        self.sleeper(framework, "shown:1", labels=labels)
        state = self.call(self.master, "GET_STATE")
        shown = next(one for one in state["get_tasks"]["tasks"]
                     if one["task_id"]["value"] == "shown:1")
        self.assertEqual((shown["state"], shown["labels"]), ("TASK_RUNNING", labels))
        infos = [one["framework_info"] for one in state["get_frameworks"]["frameworks"]]
        self.assertIn(framework.id, [info["id"]["value"] for info in infos])
        agent = state["get_agents"]["agents"][0]
        self.assertEqual(agent["agent_info"]["port"], self.agent[1])

        for path in ("/state", "/master/state", "/state.json", "/master/state.json"):
            old = get(self.master, path)
            self.assertEqual(old["leader"], f"master@{self.master[0]}:{self.master[1]}")
        self.assertEqual(old["slaves"][0]["pid"], f"slave(1)@{self.agent[0]}:{self.agent[1]}")
        its = next(one for one in old["frameworks"] if one["id"] == framework.id)
        self.assertEqual((its["name"], its["tasks"][0]["id"]), ("shown", "shown:1"))
        self.assertEqual(its["tasks"][0]["labels"], labels["labels"])

        slave = old["slaves"][0]["id"]
        self.assertEqual(len(get(self.master, f"/slaves?slave_id={slave}")["slaves"]), 1)
        self.assertEqual(request(self.master, "POST", f"/slaves/{slave}").status, 200)
        self.assertEqual(len(get(self.master, "/tasks?limit=1")["tasks"]), 1)
        self.assertEqual(get(self.master, "/state-summary")["slaves"][0]["id"], slave)
        self.assertEqual(get(self.master, "/metrics/snapshot")["master/elected"], 1)
        self.assertEqual(request(self.master, "GET", "/health").status, 200)
        for path in ("/roles", "/weights", "/quota", "/flags", "/frameworks",
                     "/maintenance/schedule", "/maintenance/status"):
            get(self.master, path)
        script = request(self.master, "GET", "/version?jsonp=show").body
        self.assertTrue(script.startswith(b"show({"), script)

    def test_teardown(self) -> None:
        """39, 95."""
        framework = self.framework()
        self.sleeper(framework, "doomed")
        form = f"frameworkId={framework.id}".encode()
        self.assertEqual(request(self.master, "POST", "/master/teardown").status, 400)
        self.assertEqual(
            request(self.master, "POST", "/master/teardown", b"frameworkId=nobody").status, 400)
        self.assertEqual(request(self.master, "POST", "/master/teardown", form).status, 200)
        self.assertTrue(framework.stream.ends())
        self.assertEqual(request(self.master, "POST", "/master/teardown", form).status, 400)
        completed = get(self.master, "/frameworks")["completed_frameworks"]
        self.assertIn(framework.id, [one["id"] for one in completed])

    def test_changes(self) -> None:
        """91, 98."""
        weights = [{"role": "ops", "weight": 2.5}]
        # A new cluster answers 503 until it has a leader.
        until(lambda: self.post(self.master, "UPDATE_WEIGHTS", {"weight_infos": weights}).status
              == 200, 30, "the weights are set")
        self.assertEqual(self.call(self.master, "GET_WEIGHTS")["weight_infos"], weights)
        agent = self.call(self.master, "GET_AGENTS")["agents"][0]["agent_info"]["id"]
        for kind, is_active in (("DEACTIVATE_AGENT", False), ("REACTIVATE_AGENT", True)):
            self.assertEqual(self.post(self.master, kind, {"agent_id": agent}).status, 200)
            shown = self.call(self.master, "GET_AGENTS")["agents"][0]
            self.assertEqual(shown["active"], is_active)
        unknown = {"agent_id": {"value": "nobody"}}
        self.assertEqual(self.post(self.master, "DRAIN_AGENT", unknown).status, 400)

    def test_quota(self) -> None:
        """91, 94."""
        quota = {"role": "ops", "guarantees": {"cpus": {"value": 1.0}},
                 "limits": {"cpus": {"value": 2.0}}}

        def update(*quotas: Message, force: bool = False) -> int:
            return self.post(self.master, "UPDATE_QUOTA",
                             {"force": force, "quota_configs": list(quotas)}).status
        until(lambda: update(quota) == 200, 30, "the quota is set")
        [shown] = self.call(self.master, "GET_QUOTA")["status"]["configs"]
        self.assertEqual(shown["role"], "ops")
        self.assertEqual(get(self.master, "/quota")["configs"], [quota])
        large = {"role": "ops", "guarantees": {"cpus": {"value": 100.0}}}
        self.assertEqual((update(large), update(large, force=True)), (400, 200))
        self.assertEqual(update({"role": "ops"}), 200)

        guarantee = [{"name": "cpus", "type": "SCALAR", "scalar": {"value": 1.0}}]
        body = json.dumps({"role": "dev", "guarantee": guarantee}).encode()
        self.assertEqual(request(self.master, "POST", "/quota", body).status, 200)
        self.assertEqual(request(self.master, "POST", "/quota", body).status, 400)
        guarantee[0]["scalar"] = {"value": 1000.0}
        much = json.dumps({"role": "much", "guarantee": guarantee}).encode()
        self.assertEqual(request(self.master, "POST", "/quota", much).status, 409)
        [dev] = [one for one in get(self.master, "/roles")["roles"] if one["name"] == "dev"]
        self.assertEqual((dev["quota"]["guarantee"]["cpus"], dev["offered"]["cpus"]), (1, 0))
        self.assertEqual(get(self.master, "/quota")["infos"][0]["role"], "dev")
        self.assertEqual(request(self.master, "DELETE", "/master/quota/dev").status, 200)
        self.assertEqual(request(self.master, "DELETE", "/master/quota/dev").status, 400)

    def subscribe(self, *headers: str) -> Stream:
        connection = Connection(self.master)
        self.addCleanup(connection.close)
        connection.send("POST", "/api/v1", self.codec.encode({"type": "SUBSCRIBE"}, "master.Call"),
                        f"Content-Type: {self.codec.media_type}", *headers)
        return Stream(connection, self.codec, "master.Event")

    def test_events(self) -> None:
        """8, 92."""
        stream = self.subscribe(f"Accept: {self.codec.media_type}")
        self.assertEqual(stream.response.headers["content-type"], self.codec.media_type)
        first = stream.event()
        assert first is not None
        self.assertEqual((first["type"], first["subscribed"]["heartbeat_interval_seconds"]),
                         ("SUBSCRIBED", 15))
        self.assertEqual(len(first["subscribed"]["get_state"]["get_agents"]["agents"]), 1)
        framework = self.framework()
        stream.next("FRAMEWORK_ADDED")
        self.sleeper(framework, "watched")
        added = stream.next("TASK_ADDED")["task_added"]["task"]
        self.assertEqual(added["task_id"]["value"], "watched")

        def shows(state: str) -> Message:
            return stream.until(lambda event: event["type"] == "TASK_UPDATED"
                                and event["task_updated"]["state"] == state)
        shows("TASK_RUNNING")
        framework.call("KILL", {"task_id": {"value": "watched"}})
        shows("TASK_KILLED")
        framework.call("TEARDOWN")
        removed = stream.next("FRAMEWORK_REMOVED")["framework_removed"]["framework_info"]
        self.assertEqual(removed["id"]["value"], framework.id)

    def test_events_in_records(self) -> None:
        """92: what mesos-go sends."""
        stream = self.subscribe(f"Accept: {self.codec.media_type}", "Accept: application/recordio",
                                f"Message-Accept: {self.codec.media_type}")
        headers = stream.response.headers
        self.assertEqual((headers["content-type"], headers["message-content-type"]),
                         ("application/recordio", self.codec.media_type))
        stream.next("HEARTBEAT")

    def test_agent(self) -> None:
        """90, 93, 96, 97."""
        framework = self.framework()
        self.sleeper(framework, "served")
        for path in ("/state", "/slave(1)/state", "/slave(1)/state.json"):
            state = get(self.agent, path)
        executor = next(one for its in state["frameworks"] if its["id"] == framework.id
                        for one in its["executors"])
        self.assertEqual(executor["tasks"][0]["id"], "served")
        directory = executor["directory"]
        until(lambda: any((os.path.basename(file["path"]), file["size"]) == ("stdout", 6)
                          for file in get(self.agent, f"/files/browse.json?path={directory}")), 30, "it has written")
        output = f"/files/read?path={directory}/stdout"
        self.assertEqual(get(self.agent, f"{output}&offset=-1"), {"data": "", "offset": 6})
        self.assertEqual(get(self.agent, f"{output}&offset=1&length=4"), {"data": "ello", "offset": 1})
        self.assertEqual(request(self.agent, "GET", f"{output}&offset=x").status, 400)
        self.assertEqual(request(self.agent, "GET", "/files/read?path=/etc/passwd").status, 404)
        error = request(self.agent, "GET", f"/files/download?path={directory}/stderr")
        self.assertEqual(error.body, b"problem\n")
        read = self.call(self.agent, "READ_FILE", {"path": f"{directory}/stdout", "offset": 0})
        self.assertEqual(base64.b64decode(read["data"]), b"hello\n")
        listed = self.call(self.agent, "LIST_FILES", {"path": directory})["file_infos"]
        self.assertIn(f"{directory}/stdout", [file["path"] for file in listed])

        statistics = get(self.agent, "/monitor/statistics")
        its = next(one for one in statistics if one["framework_id"] == framework.id)
        self.assertIn("cpus_user_time_secs", its["statistics"])
        self.assertIn("container_id", get(self.agent, "/containers")[0])
        self.assertGreaterEqual(get(self.agent, "/metrics/snapshot")["slave/tasks_running"], 1)
        launched = self.call(self.agent, "GET_TASKS")["launched_tasks"]
        self.assertIn("served", [one["task_id"]["value"] for one in launched])

    def open_session(self, framework: Framework, name: str, command: str) -> tuple[Message, Stream]:
        """Runs a command in the container of the framework's task."""
        container = next(one for one in self.call(self.agent, "GET_CONTAINERS", {})["containers"]
                         if one["framework_id"]["value"] == framework.id)["container_id"]
        session = {"value": f"{name}-{self.codec.media_type[-4:]}", "parent": container}
        call = {"type": "LAUNCH_NESTED_CONTAINER_SESSION", "launch_nested_container_session": {
            "container_id": session, "command": {"value": command}}}
        connection = Connection(self.agent)
        self.addCleanup(connection.close)
        connection.send("POST", "/api/v1", self.codec.encode(call, "agent.Call"),
                        f"Content-Type: {self.codec.media_type}", "Accept: application/recordio",
                        f"Message-Accept: {self.codec.media_type}")
        return session, Stream(connection, self.codec, "agent.ProcessIO")

    def test_session(self) -> None:
        """93: a command in the container of a task."""
        framework = self.framework()
        self.sleeper(framework, "entered")
        session, stream = self.open_session(framework, "session", "echo inside; exit 3")
        output = b""
        while (message := stream.event()) is not None:
            output += base64.b64decode(message["data"]["data"])
        self.assertEqual(output, b"inside\n")
        ended = self.call(self.agent, "WAIT_CONTAINER", {"container_id": session})
        self.assertEqual(ended["exit_status"], 3 << 8)

    def test_interactive_session(self) -> None:
        """93: the command gets its input while the request with the input goes on."""
        framework = self.framework()
        self.sleeper(framework, "asked")
        session, stream = self.open_session(framework, "interactive", "read a; echo got $a; read b; exit $b")
        connection = Connection(self.agent)
        self.addCleanup(connection.close)
        connection.socket.sendall(connection.request_head(
            "POST", "/api/v1", "Content-Type: application/recordio", "Transfer-Encoding: chunked",
            f"Message-Content-Type: {self.codec.media_type}"))

        def send(content: Message) -> None:
            call = {"type": "ATTACH_CONTAINER_INPUT", "attach_container_input": content}
            record = self.codec.encode(call, "agent.Call")
            chunk = str(len(record)).encode() + b"\n" + record
            connection.socket.sendall(f"{len(chunk):x}\r\n".encode() + chunk + b"\r\n")

        def type_line(line: bytes) -> None:
            data = {"type": "STDIN", "data": base64.b64encode(line + b"\n").decode()}
            send({"type": "PROCESS_IO", "process_io": {"type": "DATA", "data": data}})
        send({"type": "CONTAINER_ID", "container_id": session})
        type_line(b"one")
        answer = stream.until(lambda message: message["type"] == "DATA")
        self.assertEqual(base64.b64decode(answer["data"]["data"]), b"got one\n")
        type_line(b"7")
        self.assertEqual(self.call(self.agent, "WAIT_CONTAINER", {"container_id": session})["exit_status"], 7 << 8)
        connection.socket.sendall(b"0\r\n\r\n")
        self.assertEqual(connection.response().status, 200)

    @staticmethod
    def executor() -> Message:
        return {"executor_id": {"value": "runner:1"},
                "command": {"value": f"exec {sys.executable} {EXECUTOR}"},
                "resources": [{"name": "cpus", "type": "SCALAR", "scalar": {"value": 0.1}},
                              {"name": "mem", "type": "SCALAR", "scalar": {"value": 64.0}}]}

    def test_executor(self) -> None:
        """58, 60, 76, 77, 81, 84 to 87, 89, 90."""
        framework = self.framework({"checkpoint": True, "failover_timeout": 60.0})
        offer = framework.offer()
        executor = self.executor()

        def task_in_executor(name: str) -> Message:
            made = task(offer, name, "", executor=executor)
            del made["command"]
            return made
        framework.accept(offer, task_in_executor("one"), task_in_executor("two"))
        for name in ("one", "two"):
            running = framework.update(name, "TASK_RUNNING")
            self.assertEqual((running["source"], running["message"], running["executor_id"]),
                             ("SOURCE_EXECUTOR", "said by the executor", {"value": "runner:1"}))
            self.assertEqual(running["labels"]["labels"], [{"key": "of", "value": "executor"}])
            self.assertEqual((running["data"], running["healthy"]), ("AAEC", True))
            framework.acknowledge(running)
        self.assertEqual(framework.offer()["executor_ids"], [{"value": "runner:1"}])

        its: Message = {"agent_id": offer["agent_id"], "executor_id": {"value": "runner:1"}}
        data = base64.b64encode(bytes(range(256))).decode()
        framework.call("MESSAGE", {**its, "data": data})
        self.assertEqual(framework.stream.next("MESSAGE")["message"], {**its, "data": data})
        finish = base64.b64encode(b"finish one").decode()
        framework.call("MESSAGE", {**its, "data": finish})
        ended = framework.update("one", "TASK_FINISHED")
        framework.acknowledge(ended)

        shown = next(one for its in get(self.agent, "/state")["frameworks"]
                     if its["id"] == framework.id for one in its["executors"])
        self.assertEqual((shown["id"], [one["id"] for one in shown["tasks"]]), ("runner:1", ["two"]))
        output = get(self.agent, f"/files/read?path={shown['directory']}/stdout&offset=0")["data"]
        for variable in ("MESOS_AGENT_ENDPOINT", "MESOS_CHECKPOINT", "MESOS_DIRECTORY",
                         "MESOS_EXECUTOR_ID", "MESOS_EXECUTOR_SHUTDOWN_GRACE_PERIOD",
                         "MESOS_FRAMEWORK_ID", "MESOS_RECOVERY_TIMEOUT", "MESOS_SANDBOX",
                         "MESOS_SLAVE_ID", "MESOS_SLAVE_PID", "MESOS_SUBSCRIPTION_BACKOFF_MAX"):
            self.assertIn(variable, output)

        framework.call("KILL", {"task_id": {"value": "two"}})
        framework.acknowledge(framework.update("two", "TASK_KILLED"))
        framework.call("SHUTDOWN", its)
        failure = framework.stream.next("FAILURE")["failure"]
        self.assertEqual(failure["executor_id"], {"value": "runner:1"})

    def test_executor_returns(self) -> None:
        """80, 87: an executor and its task survive a restart of the agent."""
        framework = self.framework({"checkpoint": True, "failover_timeout": 60.0})
        offer = framework.offer()
        made = task(offer, "lasting", "", executor=self.executor())
        del made["command"]
        framework.accept(offer, made)
        framework.acknowledge(framework.update("lasting", "TASK_RUNNING"))
        self.cluster.kill("agent-1")
        self.cluster.start("agent-1")  # At the same address.
        its: Message = {"agent_id": offer["agent_id"], "executor_id": {"value": "runner:1"}}
        finish = base64.b64encode(b"finish lasting").decode()
        has_ended = threading.Event()

        def ask() -> None:  # Messages are lost while the executor is away.
            while not has_ended.wait(0.3):
                framework.call("MESSAGE", {**its, "data": finish})
        asking = threading.Thread(target=ask)
        asking.start()
        try:
            self.assertEqual(framework.update("lasting", "TASK_FINISHED", "TASK_LOST",
                                              "TASK_FAILED")["state"], "TASK_FINISHED")
        finally:
            has_ended.set()
            asking.join()

    def test_executor_crashes(self) -> None:
        """78."""
        framework = self.framework()
        offer = framework.offer()
        made = task(offer, "orphan", "", executor=self.executor())
        del made["command"]
        framework.accept(offer, made)
        framework.acknowledge(framework.update("orphan", "TASK_RUNNING"))
        its: Message = {"agent_id": offer["agent_id"], "executor_id": {"value": "runner:1"}}
        framework.call("MESSAGE", {**its, "data": base64.b64encode(b"crash").decode()})
        seen: dict[str, Message] = {}
        while not {"FAILURE", "UPDATE"} <= seen.keys():
            event = framework.stream.event()
            assert event is not None
            seen[event["type"]] = event
        self.assertEqual(seen["FAILURE"]["failure"], {**its, "status": 7 << 8})
        status = seen["UPDATE"]["update"]["status"]
        self.assertEqual((status["state"], status["reason"]), ("TASK_FAILED", "REASON_EXECUTOR_TERMINATED"))
        self.assertEqual(status["executor_id"], {"value": "runner:1"})
        self.assertIn('"runner:1"', status["message"])

    def test_executor_rules(self) -> None:
        """84, 86, 88."""
        identity: Message = {"executor_id": {"value": "e"}, "framework_id": {"value": "f"}}

        def status(kind: str, content: Message | None = None) -> int:
            call = {**identity, "type": kind, **({kind.lower(): content} if content else {})}
            body = self.codec.encode(call, "executor.Call")
            return request(self.agent, "POST", "/api/v1/executor", body,
                           f"Content-Type: {self.codec.media_type}").status
        self.assertEqual(request(self.agent, "GET", "/api/v1/executor").status, 405)
        self.assertEqual(status("HEARTBEAT"), 202)
        self.assertEqual(status("SUBSCRIBE"), 400)
        self.assertEqual(status("MESSAGE", {"data": "AAE="}), 400)


class JsonTest(OperatorTest):
    codec = JSON


class ProtobufTest(OperatorTest):
    codec = PROTOBUF


del OperatorTest  # Only its subclasses have a format and can run.

if __name__ == "__main__":
    main()
