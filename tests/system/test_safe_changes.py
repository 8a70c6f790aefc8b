"""Dry runs change nothing, and changes that exceed capacity or quota are rejected before they do harm."""
import json
import shutil
import unittest

from harness import HAS_ADAPTERS, ClusterTest, program, until
from test_web import CHANGE, Browser, address_of


def service(name, **more):
    return json.dumps({"name": name, "kind": "service", "shell": "exec sleep 1000",
                       "deployment": {"healthy_for": "0s"}, **more})


class ChangesTest(ClusterTest):
    up = ("--masters", "1", "--agents", "2", "--agent-cpus", "2")

    def setUp(self):
        self.web = Browser(address_of(self.cluster))

    def rejected(self, text, *arguments, **options):
        done = self.cluster(*arguments, **options)
        self.assertNotEqual(done.returncode, 0, done.stdout)
        self.assertIn(text, done.stderr)


class ServicesTest(ChangesTest):
    def deploy(self, name, **more):
        self.cluster("deploy", "--wait", "-", input=service(name, **more), check=True)
        self.addCleanup(self.cluster, "kill", "--wait", name)

    def changes(self):
        return [row["what"] for row in self.cluster.json("audit")]

    def test_dry_runs_and_wrong_methods_change_nothing(self):
        self.deploy("web")
        before = self.changes()
        for path in ("services/web/remove", "services/web/restart", "jobs/web/stop"):
            self.web.post(path + "?check=1")
            self.web.post(path + "?dry_run=1", status=400)
            response = self.web.request("OPTIONS", "/cluster/v1/" + path, None, CHANGE)
            self.assertEqual((response.status, dict(response.headers)["Allow"]), (405, "POST"))
        self.web.post("services/web/scale?check=true", '{"instances": 0}')
        self.web.post("services/none/remove?check=1", status=404)
        self.web.post("services/web/promote?check=1", status=400)
        self.web.post("jobs?check=1", '{"shell": "true"}')
        self.assertEqual(self.web.post("services?check=1", service("web", mem=40))["version"], 2)
        foreign = (("DELETE", "/v2/groups/versions", 405), ("DELETE", "/v2/groups/web/tasks", 404),
                   ("DELETE", "/v2/apps/web/tasks?dryRun=1", 400), ("DELETE", "/v2/apps/web?dryrun=true", 400),
                   ("DELETE", "/v2/apps/web?dryRun=TRUE", 200), ("POST", "/v2/apps/web/restart?dryRun=true", 400),
                   ("OPTIONS", "/v2/apps/web", 405), ("DELETE", "/v1/scheduler/job/x?dryRun=true", 400),
                   ("POST", "/v1/scheduler/task/kill/x", 405), ("DELETE", "/quota/x?check=1", 400),
                   ("DELETE", "/maintenance/schedule", 405))
        for method, path, status in foreign if HAS_ADAPTERS else ():
            with self.subTest(path):
                self.assertEqual(self.web.request(method, path).status, status)
        self.assertEqual(self.changes(), before)
        self.assertEqual(self.web.post("services?check=0", service("web", mem=40)), {"name": "web", "version": 2})
        self.assertEqual(len(self.cluster.json("versions", "web")), 2)

    def test_an_option_in_the_query_is_obeyed_or_refused(self):
        self.deploy("db", ordered=True, instances=4, cpus=0.01)
        agent = self.cluster.json("agents")[0]["id"]
        before = self.changes()
        self.assertIn("no parameter 'deadline'", self.web.post(f"agents/{agent}/drain?deadline=1h", status=400)["error"])
        self.assertIn("--force", self.web.post("services/db/scale?force=0", '{"instances": 1}', 400)["error"])
        foreign = (("DELETE", "/v2/apps/none"), ("DELETE", "/v1/scheduler/job/none"), ("DELETE", "/quota/none"))
        for method, path in (("POST", "/cluster/v1/services/none/remove"), *(foreign if HAS_ADAPTERS else ())):
            with self.subTest(path):
                refused = self.web.request(method, path + "?keep-volumes", None, CHANGE)
                self.assertEqual((refused.status, "no parameter 'keep-volumes'" in refused.text), (400, True))
                plain = self.web.request(method, path, None, CHANGE)
                warned = self.web.request(method, path + "?_=1&a%0D%0Ab%22", None, CHANGE)
                self.assertEqual((warned.status, warned.text, plain.header("Warning")), (plain.status, plain.text, ""))
                self.assertEqual(warned.header("Warning"), "299 cluster \"unknown parameters are ignored: _, a''b'\"")
        self.assertEqual(self.changes(), before)

        scaled = self.web.request("POST", "/cluster/v1/services/db/scale?force=1&colour=red", '{"instances": 1}', CHANGE)

        self.assertEqual(scaled.status, 200, scaled.text)
        self.assertEqual(scaled.header("Warning"), '299 cluster "unknown parameters are ignored: colour"')
        self.assertEqual(self.web.get("services/db")["instances"], 1)

    def test_a_version_that_cannot_fit_stops_no_instance(self):
        stateful = {"ordered": True, "volumes": ["data:data:10MiB"]}
        self.deploy("db", **stateful)
        [task] = self.cluster.running("db.1")
        self.deploy("neighbour", cpus=1, placement=[f"agent is {task['agent']}"])
        self.cluster("quota", "set", "small", "--limit", "cpus:0.2", check=True)
        for more, why in (({"cpus": 64}, "lacks cpus"), ({"cpus": 1.5}, "lacks cpus:0.5"),
                          ({"placement": ["rack is none"]}, "rack"), ({"role": "small", "cpus": 0.5}, "is limited")):
            text = service("db", **stateful, **more)
            self.rejected(why, "deploy", "-", input=text)
            self.assertIn(why, self.web.post("services?check=1", text, status=400)["error"])
            self.assertIn("does not fit", self.web.post("plan", text)["summary"])
        self.rejected("lacks disk", "volumes", "grow", "db.0.data", "2000TiB")
        self.assertEqual([one["id"] for one in self.cluster.running("db.1")], [task["id"]])
        self.cluster("doctor", check=True)
        self.cluster("volumes", "grow", "--wait", "db.0.data", "20MiB", check=True)
        self.assertIn("grow volume db.0.data of db to 20 MiB", self.changes())

        huge = service("db", ordered=True, volumes=["data:data:20MiB"], cpus=64)
        self.cluster("deploy", "--force", "-", input=huge, check=True)
        self.rejected("not completely deployed", "volumes", "grow", "db.0.data", "30MiB")
        until(lambda: "db has 0 of 1" in self.cluster("doctor").stdout, 20, "doctor reports the outage")
        self.assertEqual(self.cluster("doctor").returncode, 1)
        until(lambda: "too little is free" in self.cluster("why", "db").stdout, 20, "why names the cause")
        self.cluster("rollback", "--wait", "db", check=True)

    @unittest.skipUnless(HAS_ADAPTERS, "the build has no adapters")
    def test_marathon_is_checked_only_if_it_stops_instances_first(self):
        def put(cpus, healthy):
            app = {"cmd": "exec sleep 1000", "cpus": cpus, "mem": 16,
                   "upgradeStrategy": {"minimumHealthCapacity": healthy}}
            return self.web.request("PUT", "/v2/apps/app?force=true", json.dumps(app))
        put(0.1, 0)
        self.addCleanup(self.cluster, "kill", "--wait", "app")
        until(lambda: self.cluster.running("app.1"), 20, "the app runs")
        self.assertIn("capacity for 0 of 1", put(64, 0).text)
        self.assertEqual(put(64, 1).status, 200)

    def test_requesting_nothing_does_not_bypass_a_limit(self):
        self.deploy("early", role="team/sub", mem=0)
        self.cluster("quota", "set", "team", "--limit", "cpus:0.5;mem:64", check=True)
        job = {"name": "free", "shell": "exec sleep 600", "role": "team/sub", "mem": 0}
        for command, more in (("submit", {}), ("deploy", {"name": "served", "kind": "service", "cpus": 0, "mem": 32})):
            self.cluster(command, "-", input=json.dumps(job | more), check=True)
            self.addCleanup(self.cluster, "kill", "--wait", (job | more)["name"])
        self.cluster("submit", "-", input=json.dumps(job | {"name": "daily", "schedule": "@yearly"}), check=True)
        self.rejected("must request mem", "scale", "early", "2")
        self.cluster("scale", "early", "0", check=True)
        until(lambda: self.cluster.json("quota", "show", "team")[0]["used"] == "cpus:0.2;mem:64", 20, "the defaults count")

    def test_targets_of_volumes_without_an_image(self):
        def check(target, **more):
            return program("submit", "--check", "-", input=service("db", volumes=["data:" + target], **more))
        for done in (check("/var/lib/db"), self.cluster("run", "--volume", "data:/var/lib/db", "--", "true")):
            self.assertRegex(done.stderr, r"write \./var/lib/db .*`image`")
            self.assertNotEqual(done.returncode, 0)
        for done in (check("db"), check("./var/db:1GiB"), check("/var/lib/db", image="postgres")):
            self.assertEqual((done.returncode, done.stderr), (0, ""))
        for done in (check("../db"), check("10GiB"), check("ro"), check("db", image="postgres")):
            self.assertNotEqual(done.returncode, 0, done.stdout)


class TeamsTest(ChangesTest):
    def token(self, name, *rights):
        self.cluster("rights", "grant", "local", "admin", check=True)
        self.cluster("rights", "grant", name, *rights, "--role", "b", check=True)
        return self.cluster("tokens", "make", name, check=True).stdout.strip()

    def test_a_lead_reserves_no_more_than_the_role_was_given(self):
        lead = ("--token", self.token("lena", "agents", "view"))
        self.rejected("has no quota", "reserve", "b", "--agents", "1", *lead)
        self.cluster("quota", "set", "b/own", "--limit", "cpus:2", *lead, check=True)
        self.rejected("has no quota", "reserve", "b/own", "--agents", "1", *lead)
        self.cluster("quota", "set", "b", "--guarantee", "cpus:2", check=True)
        self.cluster("reserve", "b/own", "--agents", "1", *lead, check=True)
        self.rejected("its quota is cpus:2", "reserve", "b", "--agents", "1", *lead)
        self.cluster("reserve", "b", "--agents", "1", check=True)

    def test_a_user_with_one_role(self):
        token = self.token("bob", "developer")
        self.rejected("`--role b`", "run", "--token", token, "--", "true")
        job = json.dumps({"name": "nightly", "command": "true", "schedule": "R/2099-01-01T00:00:00Z/P1D"})
        for method, path in (("POST", "iso8601"), ("PUT", "iso8601"), ("DELETE", "job/nightly")) if HAS_ADAPTERS else ():
            response = self.web.request(method, "/v1/scheduler/" + path, job, {"Authorization": "Bearer " + token})
            self.assertEqual(response.status, 204, response.text)

    def test_gone_agents_do_not_count_for_a_host_name(self):
        self.cluster.kill("agent-2")
        self.cluster("agents", "gone", "agent-2", check=True)
        shutil.rmtree(self.cluster.directory + "/agent-2")
        self.cluster.up()
        self.cluster("agents", "drain", "agent-2", check=True)


if __name__ == "__main__":
    unittest.main()
