"""What the tools around Marathon read: Mesos' endpoints, task ids, the queue and maintenance."""
import http.client
import json
import re
import time
import unittest

from harness import Cluster, until
from test_web import address_of


class ClientsTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster("--masters", "1", "--agents", "1")
        cls.addClassCleanup(cls.cluster.remove)

    def ask(self, method, path, body=None, at="master-1"):
        connection = http.client.HTTPConnection(address_of(self.cluster, at), timeout=60)
        connection.request(method, path, None if body is None else json.dumps(body),
                           {"Content-Type": "application/json"})
        response = connection.getresponse()
        text = response.read().decode()
        connection.close()
        return response.status, json.loads(text) if text.startswith(("{", "[")) else text

    def get(self, path, at="master-1"):
        return self.ask("GET", path, at=at)[1]

    def create(self, name, **fields):
        check = {"protocol": "COMMAND", "command": "true", "delaySeconds": 0, "intervalSeconds": 0.2}
        app = {"id": name, "cmd": "exec sleep 1000", "cpus": 0.1, "mem": 16, "healthChecks": [check], **fields}
        status, body = self.ask("POST", "/v2/apps", app)
        self.assertEqual(status, 201, body)
        self.addCleanup(self.ask, "DELETE", f"/v2/apps{name}")

    def tasks(self, name):
        return self.get(f"/v2/apps{name}/tasks")["tasks"]

    def settled(self, name):
        until(lambda: not self.get(f"/v2/apps{name}")["app"]["deployments"], 60, "the deployment ends")
        return self.tasks(name)

    def test_tasks_in_the_endpoints_of_mesos(self):
        last = int(re.findall(r"\d+", self.get("/slaves")["slaves"][0]["resources"]["ports"])[-1])
        self.create("/shop/web.v2", labels={"a.b": "c"}, requirePorts=True,
                    cmd='echo "$MESOS_TASK_ID $PORTS $PORT0 $PORT_HTTP_API"; exec sleep 1000',
                    portDefinitions=[{"port": last, "name": "http-api"}, {"port": 0}, {"port": last - 1}])
        [task] = self.settled("/shop/web.v2")
        self.assertEqual(task["id"], "shop_web.v2.1-main-0-1")
        self.assertEqual(task["ports"][::2], [last, last - 1])
        self.assertEqual(self.cluster("logs", task["id"], check=True).stdout,
                         f"{task['id']} {','.join(map(str, task['ports']))} {last} {last}\n")
        self.assertEqual([port["port"] for port in self.cluster.json("instances", "shop_web.v2")[0]["ports"]],
                         task["ports"])

        master, agent = ({one["name"]: one for one in self.get("/state", at)["frameworks"]}["marathon"]
                         for at in ("master-1", "agent-1"))
        self.assertEqual({master["id"], agent["id"]}, {self.get("/v2/info")["frameworkId"]})
        self.assertGreater(master["used_resources"]["cpus"], 0)
        [executor] = [one for one in agent["executors"] if one["id"] == task["id"]]
        [listed] = [one for one in master["tasks"] if one["id"] == task["id"]]
        for one in (listed, executor["tasks"][0]):
            self.assertEqual(one["name"], "web.v2.shop")
            self.assertIn({"key": "a.b", "value": "c"}, one["labels"])
            self.assertEqual(one["discovery"]["ports"]["ports"][0],
                             {"number": last, "name": "http-api", "protocol": "tcp"})
            self.assertEqual(one["statuses"][0]["container_status"]["container_id"]["value"], executor["container"])
        self.assertIn((master["id"], task["id"]),
                      [(one["framework_id"], one["executor_id"]) for one in self.get("/monitor/statistics", "agent-1")])
        tasks = self.ask("POST", "/api/v1", {"type": "GET_TASKS"})[1]["get_tasks"]["tasks"]
        self.assertIn(listed["discovery"], [one["discovery"] for one in tasks if one["task_id"]["value"] == task["id"]])
        for query in (f"task_id={task['id']}", "framework_id=jobs&task_id=shop_web.v2.1.main.0.1"):
            self.assertEqual([one["id"] for one in self.get(f"/tasks?{query}")["tasks"]], [task["id"]])

    def test_both_forms_of_an_id_kill_a_task(self):
        self.create("/ids", instances=5)
        self.settled("/ids")
        for name in ("ids.1-main-0-1", "ids.1.main.1.1"):
            self.assertEqual(self.ask("DELETE", f"/v2/apps/ids/tasks/{name}")[0], 200)
        self.cluster("kill", "ids.1-main-4-1", check=True)
        self.ask("POST", "/v2/tasks/delete", {"ids": ["ids.1-main-2-1", "ids.1.main.3.1"]})
        until(lambda: not [one for one in self.tasks("/ids") if one["id"].endswith("-1")], 60, "all five end")

    def test_a_replaced_task_leaves_the_list_before_it_ends(self):
        self.create("/lb", labels={"CLUSTER_STOP_DELAY": "1h"})
        [old] = self.settled("/lb")
        self.addCleanup(self.ask, "DELETE", f"/v2/apps/lb/tasks/{old['id']}")
        check = {"protocol": "COMMAND", "command": "test -e ready", "delaySeconds": 0, "intervalSeconds": 0.2}
        self.ask("PUT", "/v2/apps/lb", {"healthChecks": [check], "labels": {}})
        until(lambda: self.get("/v2/apps/lb")["app"]["tasksRunning"] == 2, 60, "the new task runs")
        new = "lb.2-main-0-1"
        self.assertEqual({one["id"]: one["state"] for one in self.tasks("/lb")},
                         {old["id"]: "TASK_RUNNING", new: "TASK_STARTING"})
        self.cluster("exec", new, "--", "touch", "ready", check=True)
        self.assertEqual([(one["id"], one["state"]) for one in self.settled("/lb")], [(new, "TASK_RUNNING")])
        self.assertEqual(self.get(f"/tasks?task_id={old['id']}")["tasks"][0]["state"], "TASK_RUNNING")

    def test_the_queue_has_the_reasons_of_marathon(self):
        self.create("/big", cpus=4096, mem=1e8)
        self.create("/picky", constraints=[["rack", "IS", "none"]])
        until(lambda: len(self.get("/v2/queue")["queue"]) == 2, 60, "both wait")
        big, picky = self.get("/v2/queue?embed=lastUnusedOffers")["queue"]
        self.assertEqual(big["lastUnusedOffers"][0]["reason"], ["InsufficientCpus", "InsufficientMemory"])
        self.assertEqual(picky["lastUnusedOffers"][0]["reason"], ["UnfulfilledConstraint"])
        self.assertIn({"reason": "InsufficientCpus", "declined": 1, "processed": 1},
                      big["processedOffersSummary"]["rejectSummaryLastOffers"])
        self.assertEqual(self.ask("DELETE", "/v2/queue/big/delay"), (204, ""))
        self.assertEqual(self.ask("DELETE", "/v2/queue/none/delay")[0], 404)

    def test_a_resident_app_keeps_its_volume_when_it_is_bound_to_a_host(self):
        self.create("/db", container={"volumes": [{"containerPath": "data", "persistent": {}}]})
        [old] = self.settled("/db")
        self.cluster("exec", old["id"], "--", "touch", "data/kept", check=True)
        self.assertEqual(self.ask("PUT", "/v2/apps/db", {"constraints": [["hostname", "CLUSTER", "agent-1"]]})[0], 200)
        [new] = self.settled("/db")
        self.assertNotEqual(new["id"], old["id"])
        self.cluster("exec", new["id"], "--", "test", "-e", "data/kept", check=True)

    def test_facts_about_the_cluster(self):
        self.assertEqual(self.get("/flags")["flags"]["quorum"], "1")
        self.assertTrue(self.get("/state-summary")["cluster"])
        self.assertEqual(self.get("/v2/plugins"), {"plugins": []})

    def test_machine_down_and_up(self):
        self.create("/slow", cmd="trap '' TERM; exec sleep 1000", taskKillGracePeriodSeconds=1)
        self.settled("/slow")
        machines = [{"ip": "127.0.0.1"}]
        window = {"machine_ids": machines, "unavailability": {"start": {"nanoseconds": time.time_ns() + 10**13}}}
        for attempt, waits in ((2, True), (3, False)):
            self.assertEqual(self.ask("POST", "/maintenance/schedule", {"windows": [window]})[0], 200)
            before = {one["id"] for one in self.tasks("/slow")}
            self.assertEqual(self.ask("POST", "/machine/down", machines)[0], 200)
            if waits:
                until(lambda: not self.tasks("/slow"), 30, "the task ends although it has no other place")
            self.assertEqual(self.ask("POST", "/machine/up", machines)[0], 200)
            until(lambda: {one["id"] for one in self.tasks("/slow") if "healthCheckResults" in one} - before, 60,
                  f"task {attempt} runs")
            until(lambda: not self.get("/maintenance/schedule").get("windows"), 30, "the maintenance is over")


if __name__ == "__main__":
    unittest.main()
