"""Tests the statements about the lives of tasks that clients of Mesos' scheduler API v1 rely on."""
from __future__ import annotations

import unittest
from typing import Any

from cases import FormatCase, Shared, cpus_of, in_both_formats, load, wait_for_attributes
from client import Framework, Message, task
from clusters import Cluster, main
from messages import JSON, PROTOBUF

SHARED = Shared()
SLEEP = "exec sleep 1000"


def setUpModule() -> None:  # pylint: disable=invalid-name
    SHARED.start(agents=1, cpus=4, mem=1024)


def tearDownModule() -> None:  # pylint: disable=invalid-name
    SHARED.remove()


def launch_group(framework: Framework, offer: Message, *tasks: Message, **executor: Any) -> None:
    info = {"executor_id": {"value": "default"}, "type": "DEFAULT", "framework_id": {"value": framework.id}, **executor}
    group = {"executor": info, "task_group": {"tasks": list(tasks)}}
    framework.call("ACCEPT", {"offer_ids": [offer["id"]], "filters": {"refuse_seconds": 0.0},
                              "operations": [{"type": "LAUNCH_GROUP", "launch_group": group}]})


def large_offer(framework: Framework) -> Message:
    """Skips offers of what single tasks have left."""
    while cpus_of(offer := framework.offer()) < 1:
        pass
    return offer


def ends(framework: Framework, count: int) -> dict[str, str]:
    """Returns how the next tasks end, in any order."""
    states: dict[str, str] = {}
    while len(states) < count:
        status = framework.stream.next("UPDATE")["update"]["status"]
        if status["state"] not in ("TASK_STARTING", "TASK_RUNNING"):
            states[status["task_id"]["value"]] = status["state"]
        if "uuid" in status:
            framework.acknowledge(status)
    return states


class TaskTests(FormatCase):
    shared = SHARED

    def test_group(self) -> None:
        """46, 70: the tasks of a group start together, and end together unless they finish."""
        framework = self.framework()
        offer = framework.offer()
        launch_group(framework, offer, task(offer, "server", SLEEP), task(offer, "setup", "true"))
        framework.acknowledge(framework.update("setup", "TASK_FINISHED"))
        framework.call("RECONCILE", {"tasks": [{"task_id": {"value": "server"}}]})
        self.assertNotEqual(framework.update("server")["state"], "TASK_KILLED")

        offer = large_offer(framework)
        launch_group(framework, offer, task(offer, "web", SLEEP), task(offer, "log", SLEEP), task(offer, "bad", "exit 3"))
        self.assertEqual(ends(framework, 3), {"bad": "TASK_FAILED", "web": "TASK_KILLED", "log": "TASK_KILLED"})

        offer = large_offer(framework)
        launch_group(framework, offer, task(offer, "new", "true"), task(offer, "server", "true"))
        self.assertEqual(ends(framework, 2), {"new": "TASK_ERROR", "server": "TASK_ERROR"})

    def test_group_that_does_not_fit(self) -> None:
        """46: a group starts as a whole or not at all."""
        framework = self.framework()
        offer = framework.offer()
        large = task(offer, "large", "true")
        large["resources"][0]["scalar"]["value"] = 1000.0
        launch_group(framework, offer, task(offer, "small", "true"), large)
        for name in ("small", "large"):
            refused = framework.update(name)
            self.assertEqual((refused["state"], refused["reason"]), ("TASK_ERROR", "REASON_TASK_GROUP_INVALID"))

    def test_health(self) -> None:
        """82."""
        framework = self.framework()
        offer = framework.offer()
        check = {"type": "COMMAND", "interval_seconds": 0.1, "grace_period_seconds": 0.0, "consecutive_failures": 1}
        framework.accept(offer, *(task(offer, name, SLEEP, health_check={**check, "command": {"value": command}})
                                  for name, command in (("well", "true"), ("ill", "false"))))
        ended = framework.update("ill", "TASK_KILLED", "TASK_FAILED")
        self.assertEqual((ended["state"], ended["healthy"]), ("TASK_KILLED", False))
        framework.acknowledge(ended)
        framework.call("RECONCILE", {"tasks": [{"task_id": {"value": "well"}}]})
        while not (well := framework.update("well")).get("healthy"):
            framework.acknowledge(well) if "uuid" in well else framework.call("RECONCILE", {"tasks": []})
        self.assertEqual(well["state"], "TASK_RUNNING")

    def test_command(self) -> None:
        """89: a command has Mesos' variables, and its end has Mesos' words and the task's address."""
        framework = self.framework()
        offer = framework.offer()
        variables = ("MESOS_AGENT_ENDPOINT", "MESOS_EXECUTOR_ID", "MESOS_FRAMEWORK_ID", "MESOS_SLAVE_ID")
        checks = " && ".join(f'test -n "${name}"' for name in variables)
        framework.accept(offer, task(offer, "told", f'test "$MESOS_SANDBOX" = "$PWD" && {checks}'),
                         task(offer, "fails", "exit 3"), task(offer, "dies", "kill -9 $$"))
        messages = {"told": "Command exited with status 0", "fails": "Command exited with status 3",
                    "dies": "Command terminated with signal Killed"}
        while messages:  # They end in any order.
            ended = framework.stream.next("UPDATE")["update"]["status"]
            framework.acknowledge(ended)
            name = ended["task_id"]["value"]
            if ended["state"] not in ("TASK_FINISHED", "TASK_FAILED") or name not in messages:
                continue
            self.assertEqual((ended["message"], ended["executor_id"]), (messages.pop(name), {"value": name}))
            [network] = ended["container_status"]["network_infos"]
            self.assertEqual([one["ip_address"] for one in network["ip_addresses"]],
                             [self.shared.cluster.http("agent-1")[0]])

    def test_time_limit(self) -> None:
        """83."""
        framework = self.framework()
        offer = framework.offer()
        framework.accept(offer, task(offer, "long", SLEEP, max_completion_time={"nanoseconds": 100_000_000}))
        ended = framework.update("long", "TASK_FAILED")
        self.assertEqual(ended["reason"], "REASON_MAX_COMPLETION_TIME_REACHED")


TaskJsonTest, TaskProtobufTest = in_both_formats(TaskTests)


class LostAgentTest(unittest.TestCase):
    def test_lost_agent(self) -> None:
        """79, with a framework for each format on the same agent."""
        cluster = Cluster("--agent-timeout", "10s")
        self.addCleanup(cluster.remove)
        wait_for_attributes(cluster)
        aware = {"capabilities": [{"type": "PARTITION_AWARE"}]}
        frameworks = []
        for codec, info, state in ((JSON, {}, "TASK_LOST"), (PROTOBUF, aware, "TASK_GONE")):
            framework = Framework(cluster.http("master-1"), codec, info)
            self.addCleanup(framework.close)
            offer = framework.offer()
            framework.accept(offer, task(offer, "lost", SLEEP), refuse=3600.0)
            framework.acknowledge(framework.update("lost", "TASK_RUNNING"))
            frameworks.append((framework, state))
        cluster.kill("agent-1")
        for framework, state in frameworks:
            seen: dict[str, Message] = {}
            while not {"FAILURE", "UPDATE"} <= seen.keys():
                event = framework.stream.event()
                assert event is not None
                seen[event["type"]] = event
            self.assertEqual(seen["FAILURE"]["failure"], {"agent_id": offer["agent_id"]})
            status = seen["UPDATE"]["update"]["status"]
            self.assertEqual((status["state"], status["source"], status["reason"]),
                             (state, "SOURCE_MASTER", "REASON_AGENT_REMOVED"))


def load_tests(*_: Any) -> unittest.TestSuite:
    suite = load(TaskJsonTest, TaskProtobufTest)
    suite.addTests(unittest.TestLoader().loadTestsFromTestCase(LostAgentTest))
    return suite


if __name__ == "__main__":
    main()
