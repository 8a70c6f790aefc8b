"""Tests the statements about offers and roles that clients of Mesos' scheduler API v1 rely on."""
from __future__ import annotations

import json
import time
import unittest
from typing import Any

from cases import FormatCase, Shared, cpus_of, in_both_formats, load
from client import Connection, Framework, Message, Stream, request, task
from clusters import Cluster, main
from harness import until
from messages import JSON, PROTOBUF

SHARED = Shared()
MULTI_ROLE: Message = {"capabilities": [{"type": "MULTI_ROLE"}]}
LONG = {"refuse_seconds": 3600.0}


def setUpModule() -> None:  # pylint: disable=invalid-name
    SHARED.start(agents=2, cpus=2, mem=512)


def tearDownModule() -> None:  # pylint: disable=invalid-name
    SHARED.remove()


def sized(offer: Message, name: str, cpus: float, command: str = "exec sleep 1000") -> Message:
    made = task(offer, name, command)
    made["resources"][0]["scalar"]["value"] = cpus
    return made


class OfferTests(FormatCase):
    shared = SHARED

    def setUp(self) -> None:
        """Waits until each agent is free, so that its first offer has everything."""
        def is_idle() -> bool:
            state = self.state()
            others = [one for one in state["frameworks"] if one["id"] != "jobs"]
            return not others and all(not agent["used_resources"].get("cpus") and agent["active"]
                                      for agent in state["slaves"])
        until(is_idle, 60, "the frameworks of earlier tests are gone")

    def offers_of_all_agents(self, framework: Framework) -> list[Message]:
        """Returns an offer of each agent, sorted by their ids."""
        offers: dict[str, Message] = {}
        while len(offers) < 2:
            for offer in framework.stream.next("OFFERS")["offers"]["offers"]:
                offers[offer["agent_id"]["value"]] = offer
        return [offers[agent] for agent in sorted(offers)]

    def offer_for(self, framework: Framework, role: str) -> Message:
        """Declines offers until there is one for the role."""
        while True:
            found = None
            for offer in framework.stream.next("OFFERS")["offers"]["offers"]:
                if offer["allocation_info"]["role"] == role and found is None:
                    found = offer
                else:
                    framework.call("DECLINE", {"offer_ids": [offer["id"]], "filters": LONG})
            if found is not None:
                return found

    def launch(self, framework: Framework, offers: list[Message], made: Message) -> None:
        framework.call("ACCEPT", {"offer_ids": [offer["id"] for offer in offers], "filters": {"refuse_seconds": 0.0},
                                  "operations": [{"type": "LAUNCH", "launch": {"task_infos": [made]}}]})

    def assert_refused(self, framework: Framework, name: str) -> None:
        refused = framework.update(name)
        self.assertEqual((refused["state"], refused["reason"]), ("TASK_LOST", "REASON_INVALID_OFFERS"))

    def test_several_offers_of_an_agent(self) -> None:
        """44."""
        framework = self.framework()
        mine, other = self.offers_of_all_agents(framework)
        self.launch(framework, [mine, other], sized(mine, "mixed", 1))
        self.assert_refused(framework, "mixed")
        mine, other = self.offers_of_all_agents(framework)
        self.launch(framework, [mine, mine], sized(mine, "twice", 1))
        self.assert_refused(framework, "twice")

        mine = framework.offer()
        self.launch(framework, [mine], sized(mine, "first", 1))
        rest = framework.offer()
        self.assertEqual((rest["agent_id"], cpus_of(rest)), (mine["agent_id"], cpus_of(mine) - 1))
        framework.call("KILL", {"task_id": {"value": "first"}})
        framework.acknowledge(framework.update("first", "TASK_KILLED"))
        freed = framework.offer()
        self.launch(framework, [rest, freed], sized(mine, "whole", cpus_of(mine), "true"))
        framework.acknowledge(framework.update("whole", "TASK_FINISHED"))

    def test_rescinded_offers(self) -> None:
        """53, 54."""
        framework = self.framework()
        held, used = self.offers_of_all_agents(framework)
        framework.call("DECLINE", {"offer_ids": [used["id"]], "filters": LONG})
        for offer in (used, held):
            self.addCleanup(self.operate, "REACTIVATE_AGENT", {"agent_id": offer["agent_id"]})
            self.operate("DEACTIVATE_AGENT", {"agent_id": offer["agent_id"]})
        self.assertEqual(framework.stream.next("RESCIND")["rescind"]["offer_id"], held["id"])
        self.assertNotIn("RESCIND", [event["type"] for event in framework.events_so_far()])
        self.launch(framework, [held], task(held, "late", "true"))
        self.assert_refused(framework, "late")

    def test_filters(self) -> None:
        """50: a filter does not hold back more than what was refused."""
        framework = self.framework()
        mine, other = self.offers_of_all_agents(framework)
        self.launch(framework, [mine], sized(mine, "small", 0.5))
        rest = framework.offer()
        framework.call("DECLINE", {"offer_ids": [rest["id"], other["id"]], "filters": LONG})
        framework.call("KILL", {"task_id": {"value": "small"}})
        framework.acknowledge(framework.update("small", "TASK_KILLED"))
        more = framework.offer()
        self.assertEqual((more["agent_id"], cpus_of(more)), (mine["agent_id"], cpus_of(mine)))
        framework.call("DECLINE", {"offer_ids": [more["id"]], "filters": LONG})
        framework.call("REVIVE")
        self.offers_of_all_agents(framework)

    def test_constraints(self) -> None:
        """55."""
        def constraints(hostname: str) -> Message:
            constraint = {"selector": {"pseudoattribute_type": "HOSTNAME"},
                          "predicate": {"text_equals": {"value": hostname}}}
            return {"role_constraints": {"*": {"groups": [{"attribute_constraints": [constraint]}]}}}
        picky = self.framework(offer_constraints=constraints("nowhere"))
        hostname = self.offers_of_all_agents(self.framework())[0]["hostname"]
        self.assertNotIn("OFFERS", [event["type"] for event in picky.events_so_far()])
        info = {"id": {"value": picky.id}, "user": "root", "name": "test"}
        self.assertEqual(picky.call("UPDATE_FRAMEWORK", {
            "framework_info": info, "offer_constraints": constraints(hostname)}).status, 200)
        for other in self.state()["frameworks"]:
            if other["id"] not in (picky.id, "jobs"):
                self.operate("TEARDOWN", {"framework_id": {"value": other["id"]}})
        self.assertEqual(picky.offer()["hostname"], hostname)

    def test_least_resources(self) -> None:
        """55: a framework gets no offers that are too small for it."""
        def least(cpus: float) -> Message:
            return {"offer_filters": {"*": {"min_allocatable_resources": {
                "quantities": [{"quantities": {"cpus": {"value": cpus}}}]}}}}
        picky = self.framework(least(64.0))
        self.assertGreaterEqual(cpus_of(self.offers_of_all_agents(self.framework(least(1.0)))[0]), 1.0)
        self.assertNotIn("OFFERS", [event["type"] for event in picky.events_so_far()])

    def test_update_framework(self) -> None:
        """40."""
        info = {"user": "root", "name": "before", "roles": ["eng", "ops"], **MULTI_ROLE}
        framework = self.framework(info)
        info["id"] = {"value": framework.id}

        def update(**changes: Any) -> int:
            suppressed = changes.pop("suppressed_roles", [])
            return framework.call("UPDATE_FRAMEWORK", {"framework_info": {**info, **changes},
                                                       "suppressed_roles": suppressed}).status
        offer = self.offer_for(framework, "eng")
        self.assertEqual(update(user="somebody"), 400)
        self.assertEqual(update(id={"value": "another"}), 400)
        self.assertEqual(update(suppressed_roles=["other"]), 400)
        self.assertEqual(update(name="after", roles=["ops"]), 200)
        framework.stream.until(lambda event: event.get("rescind", {}).get("offer_id") == offer["id"])
        # The other agent may have been offered for the old role before the update.
        framework.stream.skipped[:] = [event for event in framework.stream.skipped
                                       if event["offers"]["offers"][0]["allocation_info"] != {"role": "eng"}]
        self.assertEqual(framework.offer()["allocation_info"], {"role": "ops"})

        def names() -> list[str]:
            return [one["name"] for one in self.state()["frameworks"] if one["id"] == framework.id]
        until(lambda: names() == ["after"], 30, "the new name is stored")

    def test_several_roles(self) -> None:
        """41, 44, 52 with more than one role, of which each has its own offers and tasks."""
        info = {"roles": ["eng", "ops/web"], "failover_timeout": 60.0, **MULTI_ROLE}
        framework = self.framework(info)
        for role in ("eng", "ops/web"):
            offer = self.offer_for(framework, role)
            framework.accept(offer, task(offer, f"of {role[:3]}", "exec sleep 1000"), refuse=3600.0)
            framework.acknowledge(framework.update(f"of {role[:3]}", "TASK_RUNNING"))
            framework.call("REVIVE")
        offer = self.offer_for(framework, "eng")
        framework.accept(offer, task(offer, "of ops", "true"))
        self.assertEqual(framework.update("of ops")["reason"], "REASON_TASK_INVALID")

        shown = [one for one in self.state()["frameworks"] if one["id"] == framework.id]
        self.assertEqual({one["id"]: one["role"] for one in shown[0]["tasks"]}, {"of eng": "eng", "of ops": "ops/web"})
        self.assertEqual(len(shown), 1)

        framework.close()
        again = self.framework({**info, "id": {"value": framework.id}, "roles": ["ops/web"]})
        self.assertEqual(again.id, framework.id)
        again.call("RECONCILE", {"tasks": []})
        self.assertEqual({again.update(name)["state"] for name in ("of eng", "of ops")}, {"TASK_RUNNING"})
        for name in ("of eng", "of ops"):
            again.call("KILL", {"task_id": {"value": name}})
            again.acknowledge(again.update(name, "TASK_KILLED"))
        again.call("REVIVE")
        self.assertEqual(again.offer()["allocation_info"], {"role": "ops/web"})
        again.call("TEARDOWN")
        self.assertTrue(again.stream.ends())

    def test_maintenance(self) -> None:
        """98: whoever has tasks or offers of a machine is asked to leave it."""
        framework = self.framework()
        mine, other = self.offers_of_all_agents(framework)
        self.launch(framework, [mine], sized(mine, "resident", 0.5))
        framework.acknowledge(framework.update("resident", "TASK_RUNNING"))
        begin = {"nanoseconds": int(time.time() + 3600) * 10**9}
        period = {"start": begin, "duration": {"nanoseconds": 60 * 10**9}}
        self.addCleanup(self.operate, "UPDATE_MAINTENANCE_SCHEDULE", {"schedule": {"windows": []}})
        self.operate("UPDATE_MAINTENANCE_SCHEDULE", {"schedule": {"windows": [
            {"machine_ids": [{"hostname": one["hostname"]} for one in (mine, other)], "unavailability": period}]}})

        framework.stream.until(lambda event: event.get("rescind", {}).get("offer_id") == other["id"])
        asked: dict[str, Message] = {}
        while len(asked) < 2:
            for one in framework.stream.next("INVERSE_OFFERS")["inverse_offers"]["inverse_offers"]:
                self.assertEqual((one["unavailability"], one["framework_id"]["value"]), (period, framework.id))
                asked[one["agent_id"]["value"]] = one["id"]
        framework.stream.until(lambda event: event["type"] == "OFFERS" and all(
            offer.get("unavailability") == period for offer in event["offers"]["offers"]))

        agent = mine["agent_id"]["value"]
        framework.call("DECLINE_INVERSE_OFFERS", {"inverse_offer_ids": [asked[agent]], "filters": {"refuse_seconds": 0.1}})
        again = framework.stream.next("INVERSE_OFFERS")["inverse_offers"]["inverse_offers"][0]
        self.assertEqual(again["agent_id"]["value"], agent)
        self.operate("UPDATE_MAINTENANCE_SCHEDULE", {"schedule": {"windows": []}})
        framework.stream.until(
            lambda event: event.get("rescind_inverse_offer", {}).get("inverse_offer_id") == again["id"])

    def test_slow_reader(self) -> None:
        """38."""
        slow = self.framework()
        unknown = {"task_id": {"value": "t" * 250}, "agent_id": {"value": "a" * 250}}
        call = {"framework_id": {"value": slow.id}, "type": "RECONCILE", "reconcile": {"tasks": 5000 * [unknown]}}
        body = self.codec.encode(call, "scheduler.Call")
        calls = 0
        while request(self.shared.address, "POST", "/api/v1/scheduler", body, f"Content-Type: {self.codec.media_type}",
                      f"Mesos-Stream-Id: {slow.stream_id}").status == 202:
            calls += 1
            self.assertLess(calls, 100, "the cluster stores events without a limit")
        self.assertTrue(self.framework().offer())

    def test_compression_is_not_used(self) -> None:
        """14."""
        connection = Connection(self.shared.address)
        self.addCleanup(connection.close)
        call = {"type": "SUBSCRIBE", "subscribe": {"framework_info": {"user": "root", "name": "test"}}}
        connection.send("POST", "/api/v1/scheduler", self.codec.encode(call, "scheduler.Call"),
                        f"Content-Type: {self.codec.media_type}", f"Accept: {self.codec.media_type}",
                        "Accept-Encoding: gzip")
        stream = Stream(connection, self.codec, "scheduler.Event")
        self.assertNotIn("content-encoding", stream.response.headers)
        self.assertTrue(stream.next("SUBSCRIBED"))


OfferJsonTest, OfferProtobufTest = in_both_formats(OfferTests)


class GpuTest(unittest.TestCase):
    def test_gpus(self) -> None:
        """43. An agent offers what its option says, even on a machine without GPUs."""
        cluster = Cluster()
        self.addCleanup(cluster.remove)
        address = cluster.http("master-1")
        cluster.restart_agent(resources="cpus:2;mem:512;gpus:2")
        until(lambda: json.loads(request(address, "GET", "/slaves").body)["slaves"][0]["resources"]["gpus"] == 2,
              60, "the agent has GPUs")
        for codec in (JSON, PROTOBUF):
            plain = Framework(address, codec)
            capable = Framework(address, codec, {"capabilities": [{"type": "GPU_RESOURCES"}]})
            gpus = [one for one in capable.offer()["resources"] if one["name"] == "gpus"]
            self.assertEqual(gpus[0]["scalar"]["value"], 2)
            self.assertNotIn("OFFERS", [event["type"] for event in plain.events_so_far()])
            for framework in (plain, capable):
                framework.call("TEARDOWN")
                framework.close()


class RevocableTest(unittest.TestCase):
    def test_revocable(self) -> None:
        """43. Tasks use what others were given and do not need, if their framework knows about it."""
        cluster = Cluster()
        self.addCleanup(cluster.remove)
        address = cluster.http("master-1")
        cluster.restart_agent(resources="cpus:2;mem:512;revocable_cpus:1;revocable_mem:64")
        until(lambda: json.loads(request(address, "GET", "/slaves").body)["slaves"][0]["resources"].get(
            "cpus_revocable") == 1, 60, "the agent has revocable resources")
        for codec in (JSON, PROTOBUF):
            plain = Framework(address, codec)
            self.assertFalse([one for one in plain.offer()["resources"] if "revocable" in one])
            capable = Framework(address, codec, {"capabilities": [{"type": "REVOCABLE_RESOURCES"}]})
            offer = capable.offer()
            resources = [one for one in offer["resources"] if "revocable" in one]
            self.assertEqual({one["name"]: one["scalar"]["value"] for one in resources}, {"cpus": 1, "mem": 64})
            mixed = task(offer, "mixed", "true")
            mixed["resources"].append(resources[0])
            # The same name is a number for the task and a set for its executor.
            torn = task(offer, "torn", "true")
            torn["resources"].append({"name": "tokens", "type": "SCALAR", "scalar": {"value": 1.0}})
            torn["executor"] = {
                "executor_id": {"value": "e"}, "command": torn.pop("command"),
                "resources": [{"name": "tokens", "type": "SET", "set": {"item": ["a"]}}]}
            capable.accept(offer, mixed, torn, task(offer, "cheap", "true", resources=resources))
            self.assertIn("both revocable and non-revocable", capable.update("mixed")["message"])
            self.assertIn("different types", capable.update("torn")["message"])
            ended = capable.update("cheap", "TASK_FINISHED", "TASK_FAILED", "TASK_ERROR")
            self.assertEqual(ended["state"], "TASK_FINISHED")
            capable.acknowledge(ended)
            for framework in (plain, capable):
                framework.call("TEARDOWN")
                framework.close()


def load_tests(*_: Any) -> unittest.TestSuite:
    suite = load(OfferJsonTest, OfferProtobufTest)
    for tests in (GpuTest, RevocableTest):
        suite.addTests(unittest.TestLoader().loadTestsFromTestCase(tests))
    return suite


if __name__ == "__main__":
    main()
