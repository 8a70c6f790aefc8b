"""Each HTTP request needs its right, whichever API it belongs to."""
from __future__ import annotations

import http.client
import json
import time
import unittest
from dataclasses import dataclass

from harness import HAS_ADAPTERS, STRANGER, Cluster, until
from test_web import Browser, address_of

RIGHTS = ("view", "output", "run", "kill", "framework", "agents", "members", "permissions")
SERVICE = ('{"name": "x", "kind": "service", "command": ["sleep", "1000"], "cpus": 0.01, "mem": 1,'
           ' "instances": 1}')
SERVICE_ACTIONS = ("rollback", "pause", "resume", "promote", "cancel", "restart", "remove")

# Mesos ignores the rest of a path, so these must not change which right is needed.
MISLEADING_ENDINGS = ("/health", "/version", "/redirect", "/api/v1/scheduler", "/files/read")


@dataclass
class Request:
    right: str
    method: str
    path: str
    body: str = ""


def requests(framework: str, task: str, agent: str, job: str) -> list[Request]:
    """Returns requests that work or fail for another reason than a missing right."""
    web, of_task = "/cluster/v1/", f"/cluster/v1/tasks/{framework}/{task}"
    subscribe = {"type": "SUBSCRIBE",
                 "subscribe": {"framework_info": {"user": "nobody", "name": "table"}}}
    native = [
        *(Request("view", "GET", web + path) for path in (
            "overview", "agents", "frameworks", "jobs", "tasks", "roles", "audit", "changes",
            "services", "services/none", f"why/{job}", f"jobs/{job}", f"agents/{agent}",
            f"tasks/{framework}/{task}")),
        Request("output", "GET", of_task + "/output"),
        Request("output", "GET", of_task + "/files"),
        Request("run", "POST", web + "jobs", '{"name": "x", "shell": "true"}'),
        Request("run", "POST", web + "services", SERVICE),
        Request("run", "POST", web + "plan", SERVICE),
        Request("view", "POST", f"{web}plan?drain={agent}"),
        Request("run", "POST", web + "services/x/scale", '{"instances": 2}'),
        *(Request("run", "POST", f"{web}services/x/{action}") for action in SERVICE_ACTIONS),
        Request("run", "POST", f"{web}jobs/{job}/scale", '{"instances": 1}'),
        Request("agents", "POST", f"{web}agents/{agent}/activate"),
        Request("agents", "POST", web + "roles/web/weight", '{"weight": 2}'),
        Request("agents", "POST", web + "roles/web/quota", '{"limit": "cpus:2"}'),
        Request("permissions", "POST", web + "grants", '{"principal": "zoe", "rights": ["view"]}'),
        Request("permissions", "POST", web + "grants/zoe/remove"),
        Request("permissions", "POST", web + "tokens", '{"principal": "zoe"}'),
        Request("permissions", "POST", web + "tokens/none/remove"),
        Request("kill", "POST", of_task + "/kill"),
        Request("run", "POST", f"{web}jobs/{job}/stop"),
        Request("view", "GET", "/metrics")]
    return native if not HAS_ADAPTERS else native + [
        *(Request("view", "GET", path) for path in (
            "/state", "/master/tasks", "/slaves", "/frameworks", "/metrics/snapshot")),
        *(Request("view", "GET", "/v2/" + path) for path in (
            "apps", "groups", "pods", "tasks", "deployments", "queue", "info", "leader", "events")),
        Request("run", "POST", "/v2/apps", "{}"),
        Request("run", "PUT", "/v2/apps/web", "{}"),
        Request("run", "DELETE", "/v2/apps/web"),
        Request("run", "PUT", "/v2/groups/shop", "{}"),
        Request("run", "POST", "/v2/pods", "{}"),
        Request("run", "DELETE", "/v2/deployments/x"),
        Request("view", "GET", "/v2/eventSubscriptions"),
        Request("run", "POST", "/v2/eventSubscriptions?callbackUrl=none"),
        Request("members", "DELETE", "/v2/leader"),
        Request("kill", "DELETE", "/v2/apps/web/tasks"),
        Request("kill", "POST", "/v2/tasks/delete", '{"ids": ["x"]}'),
        *(Request("view", "GET", "/v1/scheduler/" + path) for path in ("jobs", "jobs/search", "graph/csv")),
        Request("run", "POST", "/v1/scheduler/iso8601", '{"name": "x", "command": "true"}'),
        Request("run", "PUT", "/v1/scheduler/job/none"),
        Request("run", "DELETE", "/v1/scheduler/task/kill/none"),
        Request("view", "POST", "/api/v1", '{"type": "GET_AGENTS"}'),
        Request("framework", "POST", "/api/v1/scheduler", json.dumps(subscribe)),
        *(Request("view", "GET", "/state" + ending) for ending in MISLEADING_ENDINGS),
    ]


class HttpRightsTest(unittest.TestCase):
    def status(self, address: str, request: Request, token: str) -> int:
        connection = http.client.HTTPConnection(address, timeout=60)
        headers = {"X-Cluster-Request": "1", "Content-Type": "application/json", **STRANGER}
        if token:
            headers["Authorization"] = "Bearer " + token
        connection.request(request.method, request.path, request.body, headers)
        status = connection.getresponse().status
        connection.close()  # Subscriptions last until then.
        return status

    def test_every_request_and_principal(self) -> None:
        cluster = Cluster("--masters", "1", "--agents", "1")
        self.addCleanup(cluster.remove)
        job = cluster.submit('name = "web"\nkind = "service"\ncpus = 0.01\nmem = 1\n'
                             'command = ["sleep", "1000"]\n')
        [row] = until(lambda: [task for task in cluster.json("tasks")
                               if task["state"] == "running"], 60, "the task runs")
        cluster("rights", "grant", "local", "admin", check=True)
        tokens = {"": ""}
        for right in RIGHTS:
            others = [other for other in RIGHTS if other != right]
            for name, granted in ((f"only-{right}", [right]), (f"without-{right}", others)):
                cluster("rights", "grant", name, *granted, check=True)
                tokens[name] = cluster("tokens", "make", name, check=True).stdout.strip()
        address = address_of(cluster)
        for request in requests(row["framework"], row["id"], row["agent"], job):
            with self.subTest(request.method + " " + request.path):
                self.assertEqual(self.status(address, request, ""), 401, "nobody")
                without = self.status(address, request, tokens["without-" + request.right])
                self.assertEqual(without, 403, "everything but " + request.right)
                only = self.status(address, request, tokens["only-" + request.right])
                self.assertNotIn(only, (401, 403), "only " + request.right)
        # Everybody may ask what they may do, but learns nothing about others.
        for path in ("grants", "tokens"):
            for name, token in tokens.items():
                with self.subTest(path + " of " + (name or "nobody")):
                    response = Browser(address, is_owner=False).request(
                        "GET", "/cluster/v1/" + path,
                        headers={"Authorization": "Bearer " + token} if token else {})
                    self.assertEqual(response.status, 200, response.text)
                    seen = {row["principal"] for row in json.loads(response.text)["rows"]}
                    if name in ("only-permissions", *(f"without-{right}" for right in RIGHTS
                                                      if right != "permissions")):
                        self.assertLessEqual(set(tokens) - {""}, seen)
                    else:
                        self.assertEqual(seen, {name} if name else set())
        for path, status in (("access?right=view", 200), ("access?right=view&principal=zoe", 401)):
            self.assertEqual(Browser(address, is_owner=False).request("GET", "/cluster/v1/" + path).status, status)

    @unittest.skipUnless(HAS_ADAPTERS, "needs the APIs of Mesos")
    def test_the_rest_of_a_path_gives_no_right_on_an_agent(self) -> None:
        cluster = Cluster("--masters", "1", "--agents", "1")
        self.addCleanup(cluster.remove)
        cluster("rights", "grant", "local", "admin", check=True)
        cluster("rights", "grant", "reader", "output", check=True)
        token = cluster("tokens", "make", "reader", check=True).stdout.strip()
        agent = address_of(cluster, "agent-1")
        until(lambda: self.status(agent, Request("", "GET", "/state"), "") == 401, 30,
              "the agent refuses strangers")
        for path in ("/state", "/flags", "/files/debug", "/slave(1)/containers"):
            for ending in MISLEADING_ENDINGS:
                self.assertEqual(self.status(agent, Request("", "GET", path + ending), ""), 401,
                                 path + ending)
        self.assertEqual(self.status(agent, Request("", "GET", "/files/debug"), token), 200)
        self.assertEqual(self.status(agent, Request("", "GET", "/state/files/read"), token), 403)
        kill = '{"type": "KILL_CONTAINER", "kill_container": {"container_id": {"value": "x"}}}'
        for path in ("/api/v1", "/api/v1/files/api/v1"):
            self.assertEqual(self.status(agent, Request("", "POST", path, kill), token), 403, path)
        # A large body needs `exec` in addition to the right of its call.
        cluster("rights", "grant", "shell", "exec", check=True)
        padded = Request("", "POST", "/api/v1", '{"type": "GET_STATE"}' + " " * 70_000)
        for name, status in (("shell", 403), ("local", 200)):
            own = cluster("tokens", "make", name, check=True).stdout.strip()
            self.assertEqual(self.status(agent, padded, own), status, name)
        for path in ("/health", "/version", "/slave(1)/health"):
            self.assertEqual(self.status(agent, Request("", "GET", path), ""), 200, path)

    def test_nobody_gets_in_after_the_first_grant_or_a_restart(self) -> None:
        cluster = Cluster("--masters", "1", "--agents", "0")
        self.addCleanup(cluster.remove)
        address = address_of(cluster)
        paths = ["/metrics", "/cluster/v1/metrics/history"]
        paths += ["/flags", "/metrics/snapshot"] if HAS_ADAPTERS else []

        def is_refused(path: str) -> bool:
            try:
                status = self.status(address, Request("", "GET", path), "")
            except OSError:
                return False
            self.assertIn(status, (401, 503), path)
            return status == 401

        cluster("rights", "grant", "local", "admin", check=True)
        self.assertEqual([path for path in paths if not is_refused(path)], [])
        cluster.kill("master-1")
        for path in paths:
            with cluster.start("master-1") as master:
                deadline = time.monotonic() + 120
                try:
                    while not is_refused(path):  # Without a pause, to be the first who asks.
                        self.assertLess(time.monotonic(), deadline, "the master does not answer")
                        self.assertIsNone(master.poll(), "the master has exited")
                finally:
                    master.kill()


if __name__ == "__main__":
    unittest.main()
