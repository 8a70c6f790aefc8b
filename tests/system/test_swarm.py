"""Docker's Swarm API on the wire, without running tasks. `tools/acceptance swarm` uses the real clients."""
import unittest

from harness import HAS_ADAPTERS, ClusterTest, until
from namespaces import command, run_in_namespaces
from optional_apis import enable_api


def spec_of(name, networks=(), **container):
    return {"Name": name, "TaskTemplate": {"ContainerSpec": {"Image": "oci:/missing:one", **container},
                                           "Networks": [{"Target": one} for one in networks],
                                           "Placement": {"Constraints": ["node.labels.planet==mars"]}}}


@unittest.skipUnless(HAS_ADAPTERS, "it needs the adapters")
class SwarmTest(ClusterTest):
    up = ("--masters", "1", "--agents", "1")

    @classmethod
    def setUpClass(cls):
        command("ip", "link", "set", "lo", "up")
        super().setUpClass()
        cls.api = enable_api(cls.cluster, "docker")

    def call(self, method, path, body=None, status=200, token=""):
        got, answer = self.api.request(method, path, body, token)
        self.assertEqual(got, status, answer)
        return answer

    def test_an_update_needs_the_current_version_and_can_be_undone(self):
        self.call("POST", "/services/create", spec_of("web"), 201)
        self.call("POST", "/services/create", spec_of("web"), 409)
        first = self.call("GET", "/services/web")
        tasks = until(lambda: self.call("GET", "/tasks"), 20, "a task waits")
        self.assertEqual([(one["Slot"], one["Status"]["State"]) for one in tasks], [(1, "pending")])
        self.call("POST", "/services/web/update?version=1&rollback=previous", {}, 400)
        for status in 200, 409:
            self.call("POST", "/services/web/update?version=1", spec_of("web", Env=["A=b"]), status)
        self.call("POST", "/services/web/update?version=2&rollback=previous", {})
        self.assertEqual(self.call("GET", "/services/" + first["ID"][:8])["Spec"], first["Spec"])
        self.cluster("scale", "web", "4", check=True)
        self.assertEqual(self.call("GET", "/services/web")["Spec"]["Mode"], {"Replicated": {"Replicas": 4}})
        self.call("DELETE", "/services/web")
        self.assertNotEqual(self.call("POST", "/services/create", spec_of("web"), 201)["ID"], first["ID"])

    def test_tasks_are_listed_behind_a_long_queue(self) -> None:
        queue = self.cluster.submit('name = "queue"\ninstances = 10000\ncpus = 64\nshell = "true"')
        self.addCleanup(self.cluster, "kill", "--wait", queue)
        wanted = set()
        for name in ("late", "later"):
            wanted.add(self.call("POST", "/services/create", spec_of(name), 201)["ID"])
            self.addCleanup(self.call, "DELETE", "/services/" + name)
        until(lambda: wanted <= {task["ServiceID"] for task in self.call("GET", "/tasks")}, 20, "both are listed")

    def test_node_labels_are_those_of_the_agent(self):
        path = "/nodes/" + self.call("GET", "/nodes")[0]["ID"]
        self.cluster("agents", "label", "agent-1", "a=1", "b=2", check=True)
        self.cluster("agents", "label", "--remove", "a", "agent-1", check=True)
        self.cluster.kill("agent-1")
        until(lambda: self.call("GET", path)["Status"]["State"] != "ready", 20, "the agent is away")
        self.cluster.up()
        node = self.call("GET", path)
        self.assertEqual(node["Status"]["State"], "ready")
        self.assertEqual(node["Spec"]["Labels"], {"b": "2"})
        wanted = {"Labels": {"c": ""}, "Role": "manager", "Availability": "pause"}
        for spec, status in ({"Labels": {"hostname": "x"}}, 400), ({"Role": "leader"}, 400), (wanted, 200), ({}, 409):
            self.call("POST", f"{path}/update?version={node['Version']['Index']}", spec, status)
        self.assertEqual(self.call("GET", path)["Spec"], wanted)

    def test_values_and_arguments_need_the_right_exec(self) -> None:
        self.cluster("projects", "create", "private", "--role", "private", check=True)
        tokens = {}
        for user, rights in ("dev", "developer host"), ("guest", "viewer"):
            self.cluster("rights", "grant", user, *rights.split(), "--project", "private", check=True)
            tokens[user] = self.cluster("tokens", "make", user, check=True).stdout.strip()
        values = {"Env": ["A=hunter2"], "Args": ["-phunter2"], "Healthcheck": {"Test": ["CMD", "ping", "-phunter2"]}}
        self.call("POST", "/services/create", spec_of("db", **values), 201, tokens["dev"])
        self.call("POST", "/services/db/update?version=1", spec_of("db", Dir="/", **values), token=tokens["dev"])
        task = until(lambda: self.call("GET", "/tasks", token=tokens["dev"]), 20, "a task waits")[0]["ID"]
        for path in "/services", "/services/db", "/tasks", "/tasks/" + task:
            seen = {user: str(self.call("GET", path, token=token)) for user, token in tokens.items()}
            self.assertEqual(["hunter2" in text for text in seen.values()], [True, False], seen)
            self.assertIn("A=(hidden)", seen["guest"])

    def test_with_permissions_teams_have_their_own_objects(self):
        self.cluster("rights", "grant", "local", "admin", check=True)
        tokens = {}
        for user, project, rights in ("ann", "a", "developer host"), ("bob", "b", "developer host"), ("eve", "a", "viewer"):
            self.cluster("projects", "create", project, "--role", project)
            self.cluster("rights", "grant", user, *rights.split(), "--project", project, check=True)
            tokens[user] = self.cluster("tokens", "make", user, check=True).stdout.strip()
        for token in tokens["ann"], tokens["bob"]:
            self.call("POST", "/networks/create", {"Name": "back", "Driver": "overlay"}, 201, token)
            secret = self.call("POST", "/secrets/create", {"Name": "key", "Data": "aGk="}, 201, token)["ID"]
            spec = spec_of("db", ["back"], Secrets=[{"SecretID": secret, "SecretName": "key"}],
                           Mounts=[{"Type": "volume", "Source": "data", "Target": "/data"}])
            self.call("POST", "/services/create", spec, 201, token)
        self.assertNotIn("Data", self.call("GET", "/secrets/key", token=tokens["eve"])["Spec"])
        self.call("GET", "/services/db/logs?stdout=1", status=403, token=tokens["eve"])
        self.call("DELETE", "/services/db", status=403, token=tokens["eve"])
        self.call("DELETE", "/services/db", token=tokens["ann"])
        for path in "/networks/back", "/secrets/key", "/volumes/data":
            for user, status in ("eve", 403), ("ann", 204), ("bob", 409):
                self.call("DELETE", path, status=status, token=tokens[user])


if __name__ == "__main__":
    run_in_namespaces("--net")
