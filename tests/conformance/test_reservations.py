"""Tests the statements about reservations and persistent volumes that clients of Mesos rely on."""
from __future__ import annotations

import json
import unittest
import urllib.parse
from typing import Any

from cases import FormatCase, Shared, in_both_formats, load
from client import Framework, Message, Response, request, task
from clusters import Cluster, main
from harness import until
from messages import JSON

SHARED = Shared()


def setUpModule() -> None:  # pylint: disable=invalid-name
    SHARED.start(agents=1, cpus=2, mem=512)


def tearDownModule() -> None:  # pylint: disable=invalid-name
    SHARED.remove()


def reserved(name: str, amount: float, role: str = "eng") -> Message:
    """A resource in the older form, which Marathon and others use."""
    labels = {"labels": [{"key": "for", "value": "test"}]}
    return {"name": name, "type": "SCALAR", "scalar": {"value": amount}, "role": role,
            "reservation": {"labels": labels}}


def volume(name: str, size: float) -> Message:
    return {**reserved("disk", size), "disk": {"persistence": {"id": name},
                                               "volume": {"container_path": "data", "mode": "RW"}}}


def volumes_in(offer: Message) -> list[Message]:
    return [one for one in offer["resources"] if "persistence" in one.get("disk", {})]


class ReservationTests(FormatCase):
    shared = SHARED

    def perform(self, framework: Framework, offer: Message, *operations: Message) -> None:
        self.assertEqual(framework.call("ACCEPT", {"offer_ids": [offer["id"]], "operations": list(operations),
                                                   "filters": {"refuse_seconds": 0.0}}).status, 202)

    def offer_with_volume(self, framework: Framework) -> Message:
        while True:
            offers: list[Message] = framework.stream.next("OFFERS")["offers"]["offers"]
            for offer in offers:
                if volumes_in(offer):
                    return offer

    def agent(self) -> Any:
        return self.state()["slaves"][0]

    def post(self, endpoint: str, **fields: Any) -> Response:
        form = {name: value if isinstance(value, str) else json.dumps(value) for name, value in fields.items()}
        return request(self.shared.address, "POST", endpoint, urllib.parse.urlencode(form).encode(),
                       "Content-Type: application/x-www-form-urlencoded")

    def test_volume(self) -> None:
        """42, 56: operations act in order, and a task finds what an earlier one has left."""
        framework = self.framework({"role": "eng"})
        offer = framework.offer()
        writer = task(offer, "writer", "echo kept > data/file")
        writer["resources"][0] = reserved("cpus", 0.1)
        writer["resources"].append(volume("db:1", 32.0))
        self.perform(framework, offer,
                     {"type": "RESERVE", "id": {"value": "op:1"},
                      "reserve": {"resources": [reserved("cpus", 0.1), reserved("disk", 32.0)]}},
                     {"type": "CREATE", "create": {"volumes": [volume("db:1", 32.0)]}},
                     {"type": "LAUNCH", "launch": {"task_infos": [writer]}})
        status = framework.stream.next("UPDATE_OPERATION_STATUS")["update_operation_status"]["status"]
        self.assertEqual((status["operation_id"], status["state"]), ({"value": "op:1"}, "OPERATION_FINISHED"))
        framework.call("ACKNOWLEDGE_OPERATION_STATUS", {
            "agent_id": status["agent_id"], "uuid": status["uuid"]["value"], "operation_id": status["operation_id"]})
        framework.acknowledge(framework.update("writer", "TASK_FINISHED"))

        offer = self.offer_with_volume(framework)
        self.assertEqual(volumes_in(offer)[0]["disk"]["persistence"]["id"], "db:1")
        reader = task(offer, "reader", "grep -q kept data/file", resources=offer["resources"])
        self.perform(framework, offer, {"type": "LAUNCH", "launch": {"task_infos": [reader]}})
        ended = framework.update("reader", "TASK_FINISHED", "TASK_FAILED", "TASK_ERROR")
        self.assertEqual(ended["state"], "TASK_FINISHED")
        framework.acknowledge(ended)

        offer = self.offer_with_volume(framework)
        self.perform(framework, offer,
                     {"type": "DESTROY", "destroy": {"volumes": volumes_in(offer)}},
                     {"type": "UNRESERVE", "unreserve": {"resources": [reserved("cpus", 0.1), reserved("disk", 32.0)]}})
        until(lambda: self.agent()["reserved_resources"] == {}, 30, "nothing is reserved any more")

    def test_shared_volume(self) -> None:
        """43: tasks use a shared volume together, and only frameworks with the capability see it."""
        shared = {**volume("files", 32.0), "shared": {}}
        held = [reserved("cpus", 0.3), reserved("mem", 96.0), reserved("disk", 32.0)]

        def launch(offer: Message, name: str, command: str) -> Message:
            return {"type": "LAUNCH", "launch": {"task_infos": [
                task(offer, name, command, resources=[reserved("cpus", 0.1), reserved("mem", 32.0), shared])]}}
        framework = self.framework({"role": "eng", "capabilities": [{"type": "SHARED_RESOURCES"}]})
        offer = framework.offer()
        waits = "until test -e data/done; do sleep 0.1; done"
        self.perform(framework, offer, {"type": "RESERVE", "reserve": {"resources": held}},
                     {"type": "CREATE", "create": {"volumes": [shared]}},
                     launch(offer, "first", waits), launch(offer, "second", waits))
        offer = self.offer_with_volume(framework)
        self.assertEqual(volumes_in(offer)[0]["shared"], {})
        self.perform(framework, offer, launch(offer, "third", "touch data/done"))
        until(lambda: self.agent()["used_resources"].get("cpus", 0) == 0, 60, "all three have seen the file")
        framework.call("TEARDOWN")

        plain = self.framework({"role": "eng"})
        offer = plain.offer()
        while not any(one.get("role") == "eng" for one in offer["resources"]):
            offer = plain.offer()
        self.assertEqual(volumes_in(offer), [])
        plain.call("TEARDOWN")
        agent = self.agent()["id"]
        self.assertEqual(self.post("/destroy-volumes", slaveId=agent, volumes=[shared]).status, 202)
        self.assertEqual(self.post("/unreserve", slaveId=agent, resources=held).status, 202)
        until(lambda: self.agent()["reserved_resources"] == {}, 30, "nothing is reserved any more")

    def test_size_of_volume(self) -> None:
        """56: a volume takes more of what is reserved, or gives it back."""
        framework = self.framework({"role": "eng"})

        def resize(offer: Message, kind: str, content: Message) -> Message:
            self.perform(framework, offer, {"type": kind, "id": {"value": kind}, kind.lower(): content})
            status = framework.stream.next("UPDATE_OPERATION_STATUS")["update_operation_status"]["status"]
            self.assertEqual(status["state"], "OPERATION_FINISHED", status)
            framework.call("ACKNOWLEDGE_OPERATION_STATUS", {
                "agent_id": status["agent_id"], "uuid": status["uuid"]["value"],
                "operation_id": status["operation_id"]})
            return self.offer_with_volume(framework)
        self.perform(framework, framework.offer(),
                     {"type": "RESERVE", "reserve": {"resources": [reserved("disk", 64.0)]}},
                     {"type": "CREATE", "create": {"volumes": [volume("db", 32.0)]}})
        offer = resize(self.offer_with_volume(framework), "GROW_VOLUME",
                       {"volume": volume("db", 32.0), "addition": reserved("disk", 16.0)})
        self.assertEqual(volumes_in(offer)[0]["scalar"]["value"], 48)
        offer = resize(offer, "SHRINK_VOLUME", {"volume": volume("db", 48.0), "subtract": {"value": 40.0}})
        self.assertEqual(volumes_in(offer)[0]["scalar"]["value"], 8)
        self.perform(framework, offer,
                     {"type": "DESTROY", "destroy": {"volumes": [volume("db", 8.0)]}},
                     {"type": "UNRESERVE", "unreserve": {"resources": [reserved("disk", 64.0)]}})
        until(lambda: self.agent()["reserved_resources"] == {}, 30, "nothing is reserved any more")

    def test_others(self) -> None:
        """42, 95: only frameworks of the role see what operators reserve for it."""
        agent = self.agent()["id"]
        resources = [reserved("cpus", 1.0, "ops")]
        self.assertEqual(self.post("/reserve", slaveId=agent).status, 400)
        self.assertEqual(self.post("/reserve", slaveId="other", resources=resources).status, 400)
        self.assertEqual(self.post("/reserve", slaveId=agent, resources=[reserved("cpus", 64.0, "ops")]).status, 409)
        self.assertEqual(self.post("/reserve", slaveId=agent, resources=resources).status, 202)
        self.assertEqual(self.agent()["reserved_resources"]["ops"]["cpus"], 1.0)

        framework = self.framework({"role": "eng"})
        self.assertEqual({one["role"] for one in framework.offer()["resources"]}, {"*"})
        offer = self.framework({"roles": ["ops/web"], "capabilities": [
            {"type": "MULTI_ROLE"}, {"type": "RESERVATION_REFINEMENT"}]}).offer()
        self.assertEqual([one["reservations"][0]["role"] for one in offer["resources"]], ["ops"])
        self.assertEqual(offer["resources"][0]["allocation_info"], {"role": "ops/web"})

        self.assertEqual(self.post("/unreserve", slaveId=agent, resources=resources).status, 202)
        self.assertEqual(self.agent()["reserved_resources"], {})

    def test_refused_operations(self) -> None:
        """56: who gave the operation an id hears why it failed, and the offer comes back."""
        framework = self.framework({"role": "eng"})
        for operation in (
                {"type": "RESERVE", "reserve": {"resources": [reserved("cpus", 64.0)]}},
                {"type": "RESERVE", "reserve": {"resources": [reserved("cpus", 1.0, "ops")]}},
                {"type": "UNRESERVE", "unreserve": {"resources": [reserved("cpus", 1.0)]}},
                {"type": "CREATE", "create": {"volumes": [volume("none", 1.0)]}},
                {"type": "DESTROY", "destroy": {"volumes": [volume("none", 1.0)]}}):
            self.perform(framework, framework.offer(), {**operation, "id": {"value": "wrong"}})
            status = framework.stream.next("UPDATE_OPERATION_STATUS")["update_operation_status"]["status"]
            self.assertEqual(status["state"], "OPERATION_ERROR")
            self.assertNotIn("uuid", status)


ReservationJsonTest, ReservationProtobufTest = in_both_formats(ReservationTests)


class StaticTest(unittest.TestCase):
    def test_static_reservation(self) -> None:
        """42, 95: what an agent reserves itself is for the role alone, and stays."""
        cluster = Cluster()
        self.addCleanup(cluster.remove)
        address = cluster.http("master-1")
        cluster.restart_agent(resources="cpus(eng):1;mem(eng):64;cpus:1;mem:256")

        def agent() -> Any:
            return json.loads(request(address, "GET", "/slaves").body)["slaves"][0]
        until(lambda: agent()["reserved_resources"].get("eng", {}).get("cpus") == 1, 60, "the agent reserves a cpu")
        self.assertEqual((agent()["resources"]["cpus"], agent()["unreserved_resources"]["cpus"]), (2, 1))
        self.assertEqual(cluster.json("agents")[0]["reserved"], {"eng": "cpus:1;mem:64"})

        plain = Framework(address, JSON)
        self.addCleanup(plain.close)
        self.assertEqual({one["role"] for one in plain.offer()["resources"]}, {"*"})
        eng = Framework(address, JSON, {"role": "eng"})
        self.addCleanup(eng.close)
        offer = eng.offer()
        self.assertEqual({one["name"]: one["scalar"]["value"] for one in offer["resources"]}, {"cpus": 1, "mem": 64})
        self.assertNotIn("reservation", offer["resources"][0])
        fixed = {"slaveId": agent()["id"], "resources": json.dumps(offer["resources"])}
        self.assertEqual(request(address, "POST", "/unreserve", urllib.parse.urlencode(fixed).encode(),
                                 "Content-Type: application/x-www-form-urlencoded").status, 400)
        eng.accept(offer, task(offer, "t", "true", resources=offer["resources"]))
        self.assertTrue(eng.update("t", "TASK_FINISHED"))


def load_tests(*_: Any) -> unittest.TestSuite:
    suite = load(ReservationJsonTest, ReservationProtobufTest)
    suite.addTests(unittest.TestLoader().loadTestsFromTestCase(StaticTest))
    return suite


if __name__ == "__main__":
    main()
