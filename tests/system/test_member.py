"""A developer's daily work without an administrator. tests/unit/node/member_matrix_test.cpp has each request."""
import json
import re
import shlex
import shutil
import ssl
import subprocess
import sys
import unittest
from pathlib import Path

import team_cluster
from harness import HAS_ADAPTERS, PROGRAM, SLOWNESS
from optional_apis import Api

sys.path.append(str(Path(__file__).resolve().parents[2] / "tools/acceptance.d"))
from dask_cluster import stage_package  # noqa: E402
from docker_setup import Registry  # noqa: E402

SERVICE = """
name = "db"
kind = "service"
cpus = 0.1
mem = 32
ordered = true
deployment.healthy_for = "0s"
volumes = ["data:data"]
shell = "echo ready; exec sleep 600"
"""
API = "/cluster/v1/"
BUILD = Path(PROGRAM).resolve().parents[2]
FUNCTION = """
import os, pylibcluster
with pylibcluster.Cluster(workers=1, resources="cpus:0.1;mem:128") as cluster:
    print(cluster.submit(os.getenv, "CLUSTER_PROJECT").result())
"""


@unittest.skipUnless(all(map(shutil.which, ["nft", "zstd"])), "it needs nft and zstd")
class MemberTest(team_cluster.TeamTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.carol = cls.invite("carol", "developer", "--role", "team-c")
        for role in "team-a", "team-b", "team-c":
            cls.admin("quota", "set", role, "--limit", "cpus:4")
        for user, more in (cls.alice, ""), (cls.bob, ""), (cls.carol, 'role = "team-c"'):
            user("deploy", "--wait", "-", input=SERVICE + more)

    def volumes(self, user):
        return sorted(row["name"] for row in user.json("volumes"))

    def test_lists_show_only_the_own_team(self):
        commands = (["volumes"], ["top"], ["events"], ["services"], ["tasks"], ["why", "db"], ["logs", "--grep", "ready"])
        for user, own in (self.alice, "shop~db"), (self.carol, "db"):
            for command in commands:
                with self.subTest(user=user.name, command=command):
                    text = user(*command, "--json").stdout
                    self.assertIn(own, text)
                    self.assertNotIn("blog", text)
        self.assertEqual(set(re.findall("team-.", self.alice("quota", "show").stdout)), {"team-a"})
        self.alice("usage", "db")
        self.alice("plan", "-", input=SERVICE)
        self.assertNotIn("rights grant", self.alice("doctor", check=False).stdout)

    def test_every_http_list_is_filtered_or_for_the_whole_cluster(self):
        for path, methods in json.loads(self.alice("openapi").stdout)["paths"].items():
            permission = methods.get("get", {}).get("x-permission")
            if "{" in path or not permission or path in ("/events", "/events/watch", "/key-changes"):  # These wait.
                continue
            with self.subTest(path):
                status, text = self.alice.http(API + path[1:])
                self.assertEqual(status, 403 if permission["cluster_wide"] else 200, text)
                self.assertNotRegex(text, "blog|team-b")
        self.assertIn("shop~db.0.data", self.alice.http(API + "volumes")[1])

    @unittest.skipUnless(HAS_ADAPTERS and shutil.which("skopeo") and shutil.which("busybox"),
                         "it needs the adapters, skopeo and busybox")
    def test_docker_shows_the_statistics_of_own_containers(self):
        api = Api(self.admin.json("apis", "enable", "docker"), ssl.create_default_context(cafile=self.admin.authority))
        token, image = self.alice("tokens", "make").stdout.strip(), Registry().image

        def send(method, path, body=None):
            status, response = api.request(method, path, body, token)
            self.assertLess(status, 300, response)
            return response

        send("POST", "/images/create?fromImage=" + image)
        send("POST", "/containers/create?name=idle", {"Image": image, "Cmd": ["sleep", "600"]})
        self.addCleanup(send, "DELETE", "/containers/idle?force=1")
        send("POST", "/containers/idle/start")
        self.assertGreater(send("GET", "/containers/idle/stats?stream=0")["memory_stats"]["usage"], 0)
        hidden, missing = (str(api.request("GET", f"/projects/{name}/containers/json", token=token)).replace(name, "")
                           for name in ("blog", "none"))
        self.assertEqual(hidden, missing)

    @unittest.skipUnless((BUILD / "bindings/c/libcluster.so").exists() and any(Path("/usr/lib/python3/dist-packages").glob("cffi")),
                         "it needs the bindings and python3-cffi")
    def test_python_runs_functions_in_the_own_project(self):
        python = Path("/usr/bin/python3")
        variables = self.alice.environment | stage_package(BUILD, python, self.base)

        said = subprocess.check_output([python, "-c", FUNCTION], env=variables, text=True, timeout=60 * SLOWNESS)

        self.assertEqual("shop\n", said)

    def test_a_team_saves_restores_and_removes_its_volumes(self):
        for user, prefix in (self.alice, "shop~"), (self.carol, ""):
            with self.subTest(user.name):
                user("exec", "db", "--", "sh", "-c", "echo saved > data/rows")
                user("volumes", "snapshot", "db", "monday")
                user("volumes", "copy", "db.0.data.monday", "trial")
                user("volumes", "backup", "--snapshot", "db.0.data", "db.tar.zst")
                self.assertEqual([row["name"] for row in user.json("volumes", "backups")], [prefix + "db.0.data"])
                rows = self.base / f"node/agent/volumes/{prefix}trial/rows"
                rows.write_text("damaged")
                user("volumes", "restore", "trial", "db.tar.zst")
                self.assertEqual(rows.read_text(), "saved\n")
                self.assertEqual(user.http(f"{API}volumes/{prefix}trial/remove", {})[0], 200)
                for name in set(self.volumes(user)) - {prefix + "db.0.data"}:
                    user("volumes", "remove", name)
                self.assertEqual(self.volumes(user), [prefix + "db.0.data"])

    def test_volumes_of_others_can_be_neither_read_nor_replaced(self):
        dave = self.invite("dave", "developer", "--role", "team-d")
        dave("run", "--role", "team-d", "--volume", "mine:v", "--", "true")
        before = self.volumes(self.admin)
        for other in "blog~db.0.data", "db.0.data":
            self.assertIn("no connected agent has a volume", dave.refused("volumes", "backup", "--snapshot", other, "x"))
            for target in other, other + ".planted":
                self.assertIn("lacks the right", dave.refused("volumes", "copy", "--force", "mine", target))
        self.assertIn("own project", self.alice.refused("run", "--volume", "blog~data:v", "--", "true"))
        self.assertEqual(self.volumes(self.admin), before)

    def test_a_job_depends_only_on_projects_that_allow_it(self):
        def plan(name):
            return self.alice("plan", "-", input=f'{SERVICE}depends_on = ["blog~{name}"]', check=False)

        self.assertIn('lacks the right "view"', plan("db").stderr)
        self.assertEqual(plan("db").stderr, plan("none").stderr.replace("none", "db"))
        self.bob("projects", "set", "blog", "--allow", "shop")
        self.assertEqual(plan("db").returncode, 0)

    def test_a_team_removes_its_project_with_the_data(self):
        self.carol("projects", "create", "trial")
        erin = self.invite("erin", "developer", "--project", "trial")
        erin("deploy", "--wait", "-", input=SERVICE)
        self.alice.refused("projects", "remove", "--volumes", "trial")

        erin("projects", "remove", "--volumes", "trial")
        self.assertNotIn("trial~db.0.data", self.volumes(self.admin))
        self.assertEqual(self.admin.json("projects", "show", "trial")["state"], "removed")
        erin("projects", "create", "trial")

    def test_a_denial_advises_a_narrow_grant_that_helps(self):
        fred = self.invite("fred", "viewer", "--project", "shop")
        job = 'name = "report"\nshell = "true"'
        for command, grant in ((["secrets"], "secrets --project shop"), (["submit", "-"], "run --project shop"),
                               (["submit", "--project", "default", "-"], "run --job 'report-*'")):
            denial = fred.refused(*command, input=job)
            self.assertEqual(denial.strip().split("cluster rights grant fred ")[-1], grant)
            self.admin("rights", "grant", "fred", *shlex.split(grant))
            fred(*command, input=job)
        self.assertIn("but has it in project shop", denial)


@unittest.skipUnless(shutil.which("nft"), "it needs nft")
class ReservationTest(team_cluster.TeamTest):
    def test_only_its_own_team_sees_a_reservation(self):
        self.admin("reserve", "team-b", "--agents", "1", "--from", "2099-01-01", "--name", "launch")

        for command in "reservations", "agents":
            self.assertIn("team-b", self.admin(command).stdout)
            self.assertIn("team-b", self.bob(command).stdout)
            self.assertNotIn("team-b", self.alice(command, "--json").stdout)


if __name__ == "__main__":
    team_cluster.main()
