"""Tests the statements about Mesos' scheduler API v1 that clients rely on, in JSON and in protobuf.

Each test names the statements that it covers. docs/reference/mesos.md lists what the cluster does not have.
"""
from __future__ import annotations

import json
import unittest
from typing import Any

from cases import packed_ip, wait_for_attributes
from client import Connection, Framework, Message, Stream, request, task
from clusters import IS_SECURE, Cluster, main
from harness import until
from messages import JSON, PROTOBUF, Codec

TERMINAL = ("TASK_FINISHED", "TASK_FAILED", "TASK_KILLED", "TASK_ERROR", "TASK_LOST")
AWARE: Message = {"capabilities": [{"type": "PARTITION_AWARE"}]}
SUBSCRIBE: Message = {"type": "SUBSCRIBE", "subscribe": {"framework_info": {"user": "u", "name": "n"}}}


class SchedulerTest(unittest.TestCase):
    """The tests run once for each format."""

    codec: Codec
    cluster: Cluster
    address: tuple[str, int]

    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = Cluster()
        cls.address = cls.cluster.http("master-1")
        wait_for_attributes(cls.cluster)

    @classmethod
    def tearDownClass(cls) -> None:
        cls.cluster.remove()

    def framework(self, info: Message | None = None, **more: Any) -> Framework:
        made = Framework(self.address, self.codec, info, **more)
        self.addCleanup(made.close)
        if made.id:
            self.addCleanup(made.call, "TEARDOWN")
        return made

    def post(self, message: Message, *headers: str) -> int:
        body = self.codec.encode(message, "scheduler.Call")
        return request(self.address, "POST", "/api/v1/scheduler", body, *headers).status

    def test_http_rules(self) -> None:
        """1 to 6."""
        path = "/master/api/v1/scheduler"
        refused = request(self.address, "GET", path)
        self.assertEqual((refused.status, refused.headers["allow"]), (405, "POST"))
        kind = f"Content-Type: {self.codec.media_type}"
        self.assertEqual(self.post(SUBSCRIBE), 400)
        self.assertEqual(self.post(SUBSCRIBE, "Content-Type: text/plain"), 415)
        self.assertEqual(self.post(SUBSCRIBE, kind, "Accept: text/html"), 406)
        self.assertEqual(request(self.address, "POST", path, b"\xff{", kind).status, 400)
        self.assertEqual(self.post({"type": "KILL", "framework_id": {"value": "f"}}, kind), 400)
        self.assertEqual(self.post({"framework_id": {"value": "f"}}, kind), 400)

    def test_subscription(self) -> None:
        """7 to 9, 11, 22 to 25, 27."""
        framework = self.framework()
        headers = framework.stream.response.headers
        self.assertEqual(headers["content-type"], self.codec.media_type)
        self.assertEqual(headers["transfer-encoding"], "chunked")
        self.assertNotIn("content-length", headers)
        self.assertTrue(0 < len(framework.stream_id) <= 128)
        assert framework.first is not None
        subscribed = framework.first["subscribed"]
        self.assertEqual(framework.first["type"], "SUBSCRIBED")
        self.assertEqual(subscribed["heartbeat_interval_seconds"], 15)
        master = subscribed["master_info"]
        self.assertEqual(master["port"], self.address[1])
        self.assertEqual(master["ip"], packed_ip(self.address))
        self.assertRegex(master["version"], r"^[0-9]+\.[0-9]+\.[0-9]+$")
        self.assertEqual(framework.stream.event(), {"type": "HEARTBEAT"})
        self.assertNotEqual(self.framework({"id": {"value": ""}}).id, framework.id)
        own = self.framework({"id": {"value": "my own: id"}})
        self.assertEqual(own.id, "my own: id")

    def test_calls_need_the_stream(self) -> None:
        """21, 30 to 32, 35."""
        first = self.framework({"failover_timeout": 60.0})
        self.assertEqual(first.call("REVIVE").status, 202)
        self.assertEqual(first.call("REVIVE", stream_id="").status, 400)
        self.assertEqual(first.call("REVIVE", stream_id="wrong").status, 400)
        second = self.framework({"id": {"value": first.id}, "failover_timeout": 60.0})
        error = first.stream.next("ERROR")
        self.assertEqual(error["error"]["message"], "Framework failed over")
        self.assertTrue(first.stream.ends())
        self.assertEqual(second.id, first.id)
        self.assertEqual(first.call("REVIVE").status, 400)
        self.assertEqual(second.call("REVIVE").status, 202)
        second.close()
        unknown = {"framework_id": {"value": "nobody"}, "type": "REVIVE"}
        refused = second.post(unknown)
        self.assertEqual((refused.status, refused.body), (400, b"Framework cannot be found"))

    def test_invalid_frameworks_get_an_error(self) -> None:
        """24, 28, 37."""
        infos: list[Message] = [{"role": "a b"}, {"roles": ["a"]}, {"failover_timeout": -1.0}]
        for info in infos:
            refused = self.framework(info)
            self.assertEqual(refused.stream.response.status, 200)
            assert refused.first is not None
            self.assertEqual(refused.first["type"], "ERROR")
            self.assertTrue(refused.stream.ends())
        mixed: Message = {**SUBSCRIBE, "framework_id": {"value": "x"}}
        self.assertEqual(self.post(mixed, f"Content-Type: {self.codec.media_type}"), 400)
        refused = self.framework(suppressed_roles=["other"])
        assert refused.first is not None
        self.assertEqual(refused.first["type"], "ERROR")

    def test_teardown(self) -> None:
        """26, 39."""
        framework = self.framework()
        self.assertEqual(framework.call("TEARDOWN").status, 202)
        self.assertTrue(framework.stream.ends())
        self.assertEqual(framework.call("TEARDOWN").status, 400)
        again = self.framework({"id": {"value": framework.id}})
        assert again.first is not None
        self.assertIn("Framework has been removed", again.first["error"]["message"])
        self.assertTrue(again.stream.ends())

    def test_offers(self) -> None:
        """41, 42, 48, 49, 51, 52."""
        old = self.framework()
        offer = old.offer()
        self.assertEqual(offer["framework_id"]["value"], old.id)
        self.assertEqual(offer["url"]["path"], "/slave(1)")
        self.assertNotIn("allocation_info", offer)
        self.assertEqual({one["role"] for one in offer["resources"]}, {"*"})
        self.assertEqual(old.call("DECLINE", {"offer_ids": [offer["id"], {"value": "no"}],
                                              "filters": {"refuse_seconds": 3600.0}}).status, 202)
        new = self.framework({"roles": ["ops"], "capabilities": [
            {"type": "MULTI_ROLE"}, {"type": "RESERVATION_REFINEMENT"}]})
        offer = new.offer()
        self.assertEqual(offer["allocation_info"], {"role": "ops"})
        self.assertEqual({one["allocation_info"]["role"] for one in offer["resources"]}, {"ops"})
        new.accept(offer, refuse=3600.0)
        self.assertEqual(new.call("SUPPRESS").status, 202)
        self.assertEqual(old.call("REVIVE").status, 202)
        self.assertNotEqual(old.offer()["id"], offer["id"])

    def test_command_task(self) -> None:
        """45 to 47, 57, 59, 62 to 66, 68."""
        framework = self.framework()
        offer = framework.offer()
        good: Message = task(offer, "good:1", "echo $GREETING; test $GREETING = hello")
        good["command"]["environment"] = {"variables": [{"name": "GREETING", "value": "hello"}]}
        good["resources"].append({"name": "gpus", "type": "SCALAR", "scalar": {"value": 0.0}})
        both = task(offer, "both", "true", executor={
            "executor_id": {"value": "e"}, "command": {"value": "true"}})
        self.assertEqual(framework.accept(offer, good, both).status, 202)
        refused = framework.update("both")
        self.assertEqual((refused["state"], refused["reason"], refused["source"]),
                         ("TASK_ERROR", "REASON_TASK_INVALID", "SOURCE_MASTER"))
        self.assertNotIn("uuid", refused)
        ended = framework.update("good:1", *TERMINAL)
        self.assertEqual(ended["state"], "TASK_FINISHED")
        self.assertEqual(ended["agent_id"], offer["agent_id"])
        self.assertEqual(framework.acknowledge({**ended, "uuid": "AAAA"}).status, 400)
        self.assertEqual(framework.acknowledge(ended).status, 202)
        self.assertEqual(framework.acknowledge(ended).status, 202)

        framework.accept(offer, task(offer, "late", "true"))
        late = framework.update("late")
        self.assertEqual((late["state"], late["reason"]), ("TASK_LOST", "REASON_INVALID_OFFERS"))

    def test_kill_and_reconcile(self) -> None:
        """70 to 74."""
        framework = self.framework(AWARE)
        offer = framework.offer()
        framework.accept(offer, task(offer, "sleeper", "exec sleep 1000"))
        running = framework.update("sleeper", "TASK_RUNNING")
        framework.acknowledge(running)
        for tasks in ([], [{"task_id": {"value": "sleeper"}}]):
            self.assertEqual(framework.call("RECONCILE", {"tasks": tasks}).status, 202)
            known = framework.update("sleeper")
            self.assertEqual((known["state"], known["reason"], known["source"]),
                             ("TASK_RUNNING", "REASON_RECONCILIATION", "SOURCE_MASTER"))
            self.assertNotIn("uuid", known)
        framework.call("RECONCILE", {"tasks": [
            {"task_id": {"value": "none"}, "agent_id": {"value": "nowhere"}},
            {"task_id": {"value": "gone"}, "agent_id": offer["agent_id"]}]})
        unknown = framework.update("none")
        self.assertEqual((unknown["state"], unknown["agent_id"]), ("TASK_UNKNOWN", {"value": "nowhere"}))
        self.assertEqual(framework.update("gone")["state"], "TASK_GONE")
        framework.call("KILL", {"task_id": {"value": "none"}})
        self.assertEqual(framework.update("none")["state"], "TASK_UNKNOWN")
        self.assertEqual(framework.call("KILL", {"task_id": {"value": "sleeper"}}).status, 202)
        self.assertEqual(framework.update("sleeper", *TERMINAL)["state"], "TASK_KILLED")

    def test_failover(self) -> None:
        """20, 33, 34, 36, 67."""
        info = {"failover_timeout": 600.0}
        framework = self.framework(info)
        offer = framework.offer()
        framework.accept(offer, task(offer, "survivor", "exec sleep 1000"))
        running = framework.update("survivor", "TASK_RUNNING")
        framework.close()
        again = self.framework({**info, "id": {"value": framework.id}, "name": "renamed"})
        self.assertEqual(again.id, framework.id)
        repeated = again.update("survivor", "TASK_RUNNING")
        self.assertEqual(repeated["uuid"], running["uuid"])
        again.call("RECONCILE", {"tasks": []})
        self.assertEqual(again.update("survivor")["state"], "TASK_RUNNING")

    def test_calls_without_effect(self) -> None:
        """56, 61, 76: what the cluster does not have responds as Mesos does."""
        framework = self.framework()
        offer = framework.offer()
        agent = offer["agent_id"]
        for kind, content in (
                ("REQUEST", {"requests": []}),
                ("ACCEPT_INVERSE_OFFERS", {"inverse_offer_ids": []}),
                ("DECLINE_INVERSE_OFFERS", {"inverse_offer_ids": []}),
                ("MESSAGE", {"agent_id": agent, "executor_id": {"value": "e"}, "data": "AAE="}),
                ("SHUTDOWN", {"agent_id": agent, "executor_id": {"value": "e"}})):
            self.assertEqual(framework.call(kind, content).status, 202, kind)
        reserve = {"type": "RESERVE", "id": {"value": "op"}, "reserve": {"resources": []}}
        framework.call("ACCEPT", {"offer_ids": [offer["id"]], "operations": [reserve]})
        status = framework.stream.next("UPDATE_OPERATION_STATUS")["update_operation_status"]["status"]
        self.assertEqual((status["operation_id"], status["state"]), ({"value": "op"}, "OPERATION_ERROR"))

    def test_calls_on_one_connection(self) -> None:
        """13: pipelined calls are answered in order."""
        framework = self.framework()
        connection = Connection(self.address)
        self.addCleanup(connection.close)
        for kind in ("SUPPRESS", "REVIVE", "KILL"):
            body = self.codec.encode({"framework_id": {"value": framework.id}, "type": kind},
                                     "scheduler.Call")
            connection.send("POST", "/api/v1/scheduler", body,
                            f"Content-Type: {self.codec.media_type}",
                            f"Mesos-Stream-Id: {framework.stream_id}")
        self.assertEqual([connection.response().status for _ in range(3)], [202, 202, 400])


class JsonTest(SchedulerTest):
    codec = JSON

    def test_lenient_json(self) -> None:
        """10, 12."""
        framework = self.framework()
        body = json.dumps({"framework_id": {"value": framework.id}, "type": "DECLINE", "extra": 1,
                           "decline": {"offer_ids": {"value": "7"},
                                       "filters": {"refuse_seconds": "1.5"}}}).encode()
        empty_credential = [] if IS_SECURE else ["Authorization: Basic Og=="]
        response = request(self.address, "POST", "/api/v1/scheduler", body,
                           "Content-Type: application/json", *empty_credential,
                           f"Mesos-Stream-Id: {framework.stream_id}")
        self.assertEqual(response.status, 202)

    def test_version(self) -> None:
        """18."""
        version = json.loads(request(self.address, "GET", "/version").body)["version"]
        self.assertRegex(version, r"^[0-9]+\.[0-9]+\.[0-9]+$")


class ProtobufTest(SchedulerTest):
    codec = PROTOBUF


class LeaderTest(unittest.TestCase):
    """Three masters."""

    def assert_forwards(self, follower: tuple[str, int], leader: tuple[str, int]) -> None:
        place = f"{leader[0]}:{leader[1]}"
        moved = request(follower, "GET", "/redirect")
        self.assertEqual((moved.status, moved.headers["location"]), (307, f"//{place}"))
        for path in ("/v2/apps", "/v1/scheduler/jobs", "/state"):
            self.assertEqual(request(follower, "GET", path).status, 200, path)
        self.assertEqual(json.loads(request(follower, "GET", "/state").body)["pid"], f"master@{place}")
        connection = Connection(follower)
        self.addCleanup(connection.close)
        connection.send("POST", "/api/v1", b'{"type": "SUBSCRIBE"}', "Content-Type: application/json")
        self.assertTrue(Stream(connection, JSON, "master.Event").next("SUBSCRIBED"))

    def test_redirect_and_new_leader(self) -> None:
        """15 to 17, 20, 75, 99. Followers redirect schedulers, and forward the other APIs."""
        cluster = Cluster(masters=3)
        self.addCleanup(cluster.remove)
        address = cluster.http
        masters = ("master-1", "master-2", "master-3")

        def leader() -> tuple[str, int]:
            name = cluster.leader()
            other = next(one for one in masters if one != name and one not in dead)
            while True:
                moved = request(address(other), "POST", "/api/v1/scheduler?x=1")
                if moved.status == 307:
                    break
                self.assertEqual(moved.status, 503)
            host, port = address(name)
            self.assertEqual(moved.headers["location"], f"//{host}:{port}/api/v1/scheduler?x=1")
            self.assert_forwards(address(other), (host, port))
            return host, port

        dead: list[str] = []
        info = {"failover_timeout": 600.0}
        framework = Framework(leader(), JSON, info)
        self.addCleanup(framework.close)
        offer = framework.offer()
        framework.accept(offer, task(offer, "survivor", "exec sleep 1000"))
        framework.acknowledge(framework.update("survivor", "TASK_RUNNING"))
        old = leader()
        dead.append(cluster.leader())
        cluster.kill("agent-1")
        cluster.kill(dead[0])
        self.assertTrue(framework.stream.ends())
        # Some clients ask a dead leader for ever, so nobody is sent there once its death is known.
        other = address(next(name for name in masters if name not in dead))
        dead_place = f"//{old[0]}:{old[1]}"
        places: list[str] = []
        while not places or places[-1] in ("", dead_place):
            places.append(request(other, "GET", "/redirect").headers.get("location", ""))
        self.assertNotIn(dead_place, places[places.index(""):] if "" in places else [])

        again = Framework(leader(), JSON, {**info, "id": {"value": framework.id}})
        self.addCleanup(again.close)
        self.assertEqual(again.id, framework.id)
        # Only the agent knows the task's state, and nobody is told until it is back.
        tasks = [{"task_id": {"value": "survivor"}}, {"task_id": {"value": "unknown"}}]
        again.call("RECONCILE", {"tasks": tasks})
        self.assertEqual(again.stream.next("UPDATE")["update"]["status"]["task_id"], {"value": "unknown"})
        cluster.start("agent-1")

        def states() -> list[str]:
            again.call("RECONCILE", {"tasks": tasks})
            told = [event["update"]["status"] for event in again.events_so_far() if event["type"] == "UPDATE"]
            return [status["state"] for status in told if status["task_id"]["value"] == "survivor"]
        self.assertEqual(until(states, 30, "the agent is back")[0], "TASK_RUNNING")


del SchedulerTest  # Only its subclasses have a format and can run.

if __name__ == "__main__":
    main()
