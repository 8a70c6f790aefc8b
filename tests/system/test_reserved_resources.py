"""Jobs and Marathon's apps use what agents have reserved for their role."""
import http.client
import json
import unittest
from pathlib import Path

from harness import program, until
from own_agents import OwnAgentsTest
from test_web import address_of


class ReservedTest(OwnAgentsTest):
    def job(self, role, reserved, cpus=0.5, more=""):
        return self.submit(f'role = "{role}"\nreserved = "{reserved}"\ncpus = {cpus}\n{more}\n')

    def create(self, name, **fields):
        self.ask("POST", "/v2/apps", {"id": name, "cmd": "exec sleep 1000", "cpus": 0.25, "mem": 16, **fields}, 201)
        self.addCleanup(self.ask, "DELETE", f"/v2/apps/{name}?force=true")

    def test_a_quota_counts_a_reservation_once(self):
        agent, _ = self.add_agent("quota", "cpus(eng):1;mem:256")
        self.cluster("quota", "set", "eng", "--limit", "cpus:1", check=True)
        first = self.job("eng/web", "prefer", more="instances = 2")
        self.assertEqual(self.await_agents(first, 2), {agent})
        self.restart_master()
        second = self.job("eng", "prefer")
        self.await_reason(second, "it uses 1 and asks for 0.5")
        self.cluster("kill", first, check=True)
        self.assertEqual(self.await_agents(second), {agent})

    def test_only_jobs_of_the_role_that_ask_get_it(self):
        agent, _ = self.add_agent("large", "cpus(big):900;mem(big):256;cpus:100")
        self.assertIn('reserved = "prefer"', self.await_reason(self.job("big", "never", 950), "cpus and mem is unreserved"))
        self.await_reason(self.job("other", "prefer", 950), "unreserved or reserved for role other")
        self.await_reason(self.job("big", "only", 950), "too little of its cpus is reserved for role big")
        self.assertEqual(self.await_agents(self.job("big", "prefer", 950)), {agent})

    def test_dynamic_reservations_unless_they_belong_to_a_framework(self):
        agent, _ = self.add_agent("dynamic", "cpus:3;mem:256;disk:100")

        def reserve(**holder):
            parts = [{"name": name, "type": "SCALAR", "scalar": {"value": value},
                      "reservations": [{"type": "DYNAMIC", "role": "db", **holder}]}
                     for name, value in (("cpus", 1), ("mem", 32), ("disk", 10))]
            self.ask("POST", "/api/v1", {"type": "RESERVE_RESOURCES",
                                         "reserve_resources": {"agent_id": {"value": agent}, "resources": parts}}, 202)
            return parts[-1]

        reserve(labels={"labels": [{"key": "owner", "value": "cassandra"}]})
        volume = reserve(principal="kafka") | {"disk": {"persistence": {"id": "v"}, "volume": {"container_path": "v", "mode": "RW"}}}
        self.ask("POST", "/api/v1", {"type": "CREATE_VOLUMES", "create_volumes": {"agent_id": {"value": agent}, "volumes": [volume]}}, 202)
        job = self.job("db", "only")
        self.await_reason(job, "frameworks' reservations with labels or volumes")
        reserve()
        self.assertEqual(self.await_agents(job), {agent})

    def test_gangs_and_preemption(self):
        agent, _ = self.add_agent("gang", "cpus(ml):1;mem(ml):256")
        self.await_reason(self.job("ml", "only", more="gang = true\ninstances = 3"), "only what is reserved for role ml")
        gang = self.job("ml", "only", more="gang = true\ninstances = 2")
        self.assertEqual(self.await_agents(gang, 2), {agent})
        self.assertEqual(self.await_agents(self.job("ml", "only", 1, 'class = "production"')), {agent})
        self.assertEqual(self.cluster.running(gang), [])

    def test_a_job_takes_its_part_out_of_an_open_offer(self):
        agent, _ = self.add_agent("offered", "cpus(both):1;mem(both):256;ports:[]")
        connection = http.client.HTTPConnection(address_of(self.cluster), timeout=60)
        self.addCleanup(connection.close)
        call = {"type": "SUBSCRIBE", "subscribe": {"framework_info": {"user": "", "name": "idle", "role": "both"}}}
        connection.request("POST", "/api/v1/scheduler", json.dumps(call), {"Content-Type": "application/json"})
        stream = connection.getresponse()

        def offered_cpus():
            offers = json.loads(stream.read(int(stream.readline()))).get("offers", {}).get("offers", [])
            return [part["scalar"]["value"] for offer in offers if offer["agent_id"]["value"] == agent
                    for part in offer["resources"] if part["name"] == "cpus"]

        self.assertEqual(until(offered_cpus, 30, "the first offer"), [1])
        self.await_agents(self.job("both", "only", 0.25))
        self.assertEqual(until(offered_cpus, 30, "the offer of the rest"), [0.75])

    def test_accepted_resource_roles(self):
        self.create("edge", acceptedResourceRoles=["slave_public"])
        self.await_reason("edge", "reserved for role slave_public")
        [waiting] = self.get("/v2/queue?embed=lastUnusedOffers")["queue"]
        self.assertEqual({offer["reason"][0] for offer in waiting["lastUnusedOffers"]}, {"UnfulfilledRole"})
        agent, _ = self.add_agent("public", "cpus(slave_public):1;mem(slave_public):256")
        self.create("default", role="slave_public")
        self.create("both", role="slave_public", acceptedResourceRoles=["*", "slave_public"])
        self.create("private", role="slave_public", acceptedResourceRoles=["*"])
        self.create("plain")
        for name, is_public in {"edge": True, "default": True, "both": True, "private": False, "plain": False}.items():
            self.assertEqual(self.await_agents(f"{name}.1") == {agent}, is_public, name)
        self.assertNotIn("acceptedResourceRoles", self.get("/v2/apps/default")["app"])
        refusal = self.ask("POST", "/v2/apps", {"id": "x", "cmd": "x", "role": "a", "acceptedResourceRoles": ["b"]}, 422)
        self.assertIn("has b, but may have only", str(refusal))

    def test_a_service_with_volumes_returns_to_its_reservation(self):
        agent, _ = self.add_agent("stateful", "cpus(data):1;mem(data):256;disk(data):100")
        path = Path(self.cluster.base, "db.toml")
        self.addCleanup(self.cluster, "kill", "db")
        for version, reserved in enumerate(("only", "prefer"), 1):
            path.write_text(f'name = "db"\nkind = "service"\nrole = "data"\nreserved = "{reserved}"\ncpus = 1\nmem = 16\n'
                            'command = ["sleep", "1000"]\nordered = true\ndeployment.healthy_for = "0s"\n'
                            'volumes = [{kind = "persistent", source = "data", target = "data"}]\n')
            self.assertIn(agent, self.cluster("plan", "--json", str(path), check=True).stdout)
            self.cluster("deploy", str(path), check=True)
            self.assertEqual(self.await_agents(f"db.{version}"), {agent})

    def test_import(self):
        app = {"id": "a", "cmd": "x", "role": "eng"}
        pod = {"id": "a", "role": "eng",
               "containers": [{"name": "c", "exec": {"command": {"shell": "x"}}, "resources": {"cpus": 1, "mem": 16}}]}
        only = {"acceptedResourceRoles": ["eng"]}
        path = Path(self.cluster.base, "app.json")
        for definition, reserved in ((app, "prefer"), (app | only, "only"), (pod, "prefer"),
                                     (pod | {"scheduling": {"placement": only}}, "only")):
            path.write_text(json.dumps(definition))
            text = program("import", str(path), check=True).stdout
            self.assertIn('role = "eng"', text)
            self.assertIn(f'reserved = "{reserved}"', text)


if __name__ == "__main__":
    unittest.main()
