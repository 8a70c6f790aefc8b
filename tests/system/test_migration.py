"""Two clusters with different CAs, as the contexts eu and us: migrations, exports, and commands for both."""
import concurrent.futures
import json
import os
import pathlib
import signal
import unittest

from harness import HAS_ADAPTERS, Cluster, program, until
from namespaces import command, run_in_namespaces

SMALL = 'cpus = 0.01\nmem = 16\nnetwork.mode = "host"\n'
SERVICE = SMALL + 'kind = "service"\ndeployment.healthy_for = "50ms"\n'
WEB = SERVICE + 'name = "web"\nshell = "exec sleep 600"\n'
DB = SERVICE + '''name = "db"
ordered = true
volumes = [{ kind = "persistent", source = "data", target = "/data" }]
secrets = [{ name = "pw", variable = "PW" }]
uploads = ["greeting", "conf"]
shell = 'echo $PW $(cat greeting conf/a.toml) >> data/starts; exec sleep 600'
'''
SHARED = WEB + 'colocate = "files"\nvolumes = [{ kind = "persistent", source = "files", target = "/f", shared = true }]'
REPORT = SMALL + 'name = "report"\nschedule = "0 2 29 2 *"\nshell = "true"\n'
ARCHIVE = SMALL + 'name = "archive"\nschedule = "after report"\nshell = "true"\n'


def ok(context, *arguments, **options):
    end = arguments.index("--") if "--" in arguments else len(arguments)
    return program(*arguments[:end], "--context", context, *arguments[end:], check=True, **options).stdout


def rows(context, *arguments):
    return json.loads(ok(context, *arguments, "--json"))


class MigrationTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        command("ip", "link", "set", "lo", "up")
        cls.clusters = {}
        for name in ("eu", "us"):
            cluster = cls.clusters[name] = Cluster("--masters", "1", "--agents", "2")
            cls.addClassCleanup(cluster.remove)
            cls.folder = pathlib.Path(cls.clusters["eu"].base)
            os.environ["XDG_CONFIG_HOME"] = str(cls.folder)
            program("context", "add", name, "--master", cluster.daemons()["master-1"]["endpoint"],
                    "--certs", cluster.directory + "/certs/client-local", check=True)
        (cls.folder / "greeting").write_text("hello")
        (cls.folder / "conf").mkdir()
        (cls.folder / "conf/a.toml").write_text("!")

    def refused(self, says, context, *arguments, **options):
        done = program(*arguments, "--context", context, **options)
        self.assertNotEqual(done.returncode, 0, done.stdout)
        self.assertIn(says, done.stderr + done.stdout)

    def create(self, project, *jobs):
        program("projects", "--context", "eu", "create", project, check=True)
        ok("eu", "secrets", "set", "--project", project, "pw", input="sesame")
        for job in jobs:
            wait = [] if "schedule" in job else ["--wait"]
            ok("eu", "deploy", "--project", project, *wait, "-", input=job, cwd=self.folder)

    def expect_starts(self, context, project, count):
        read = ("exec", "--context", context, f"{project}~db", "--", "cat", "data/starts")
        until(lambda: program(*read).stdout == "sesame hello!\n" * count, 20, f"{count} starts in {context}")

    def test_two_operators_move_a_project_and_it_returns(self):
        self.create("shop", DB, SHARED, REPORT, ARCHIVE)
        ok("eu", "exec", "shop~web", "--", "sh", "-c", "echo eu > f/note")
        self.assertIn("volume shop~db.0.data", ok("eu", "migrate", "shop", "--to", "us", "--plan"))
        self.assertEqual(rows("eu", "migrations", "--project", "shop"), [])
        with concurrent.futures.ThreadPoolExecutor() as pool:
            list(pool.map(lambda to: ok("eu", "migrate", "shop", "--to", to), ["us", self.clusters["us"].directory]))
        self.expect_starts("us", "shop", 2)
        self.assertEqual(len(rows("us", "schedules", "--project", "shop")), 2)
        self.assertEqual(rows("eu", "projects", "show", "shop")["state"], "migrated")
        for change in (["scale", "db", "1"], ["schedules", "run", "report"], ["deploy", "-"]):
            self.refused("has migrated", "eu", *change, "--project", "shop", input=WEB)
        self.refused("migrate it back", "eu", "migrate", "shop", "--to", "us", "--abort")

        ok("us", "exec", "shop~web", "--", "sh", "-c", "echo us >> f/note")
        ok("us", "schedules", "remove", "shop~archive")
        ok("us", "migrate", "shop", "--to", "eu")
        self.expect_starts("eu", "shop", 3)
        self.assertEqual(ok("eu", "exec", "shop~web", "--", "cat", "f/note"), "eu\nus\n")
        self.assertEqual(len(rows("eu", "schedules", "--project", "shop")), 1)
        self.assertIn("shop~db.0.data", ok("us", "volumes"))
        ok("us", "projects", "remove", "--volumes", "shop")
        self.assertNotIn("shop", ok("us", "volumes") + ok("us", "migrations"))

    def test_aborts_before_and_after_the_start(self):
        self.create("blog", DB)
        migrate = ("eu", "migrate", "blog", "--to", "us")
        ok(*migrate, "--until", "sync")
        ok(*migrate, "--abort")
        self.expect_starts("eu", "blog", 2)
        self.assertNotIn("blog", ok("us", "volumes") + ok("us", "projects") + ok("us", "secrets"))
        ok(*migrate, "--until", "start")
        self.expect_starts("us", "blog", 3)
        ok(*migrate, "--abort")
        self.expect_starts("eu", "blog", 4)
        ok(*migrate)
        self.expect_starts("us", "blog", 5)
        ok(*migrate, "--abort", "--force")
        self.assertEqual(rows("us", "instances", "--project", "blog"), [])
        self.expect_starts("eu", "blog", 5)

    def test_a_lost_link_stops_and_deletes_nothing(self):
        self.create("wiki", DB)
        ok("eu", "migrate", "wiki", "--to", "us", "--until", "copy")
        master = self.clusters["us"].daemons()["master-1"]["pid"]
        os.kill(master, signal.SIGSTOP)
        try:
            self.refused("the target", "eu", "migrate", "wiki", "--to", "us", "--timeout", "300ms")
            listed = program("services", "--context", "us,eu", "--project", "wiki", "--json", "--timeout", "1s")
        finally:
            os.kill(master, signal.SIGCONT)
        self.assertEqual((listed.returncode, [row["context"] for row in json.loads(listed.stdout)]), (1, ["eu"]))
        self.expect_starts("eu", "wiki", 1)
        ok("eu", "migrate", "wiki", "--to", "us")
        self.expect_starts("us", "wiki", 2)

    def test_settings_reach_only_the_clusters_that_are_named(self):
        path = self.folder / "web.toml"
        path.write_text(WEB)
        token = dict(os.environ, CLUSTER_TOKEN=rows("eu", "tokens", "make")["token"])
        self.refused("no context 'su'", "eu,su", "deploy", path)
        self.refused("its own address and credentials", "eu,us", "deploy", path, env=token)
        self.refused("several contexts", "eu,us", "secrets", "set", "pw", input="x")
        self.assertEqual(rows("eu,us", "services", "--project", "default"), [])
        elsewhere = dict(os.environ, CLUSTER_DIR=self.clusters["eu"].directory)
        ok("eu", "deploy", "--context", "us", str(path), env=elsewhere)
        self.assertEqual([row["context"] for row in rows("eu,us", "services", "web")], ["eu", "us"])
        self.assertEqual(len({one["cluster"] for one in rows("eu,us", "status")}), 2)

        self.create("mail")
        ok("eu", "secrets", "set", "unrelated", input="x")
        ok("us", "projects", "create", "mail")
        self.refused("of its own", "eu", "migrate", "mail", "--to", "us", "--force")
        self.refused("same cluster", "eu", "migrate", "mail", "--to", "eu")
        ok("us", "projects", "remove", "--volumes", "mail")
        ok("eu", "migrate", "mail", "--to", "us", env=token)
        self.assertNotIn("unrelated", ok("us", "secrets"))

    def test_the_plan_refuses_a_target_that_may_miss_data_or_has_no_room(self):
        self.create("loose", SHARED.replace('colocate = "files"', ""))
        self.refused("without the volume loose~files", "eu", "migrate", "loose", "--to", "us")
        self.create("big", WEB)
        agents = [agent["id"] for agent in rows("us", "agents")]
        for agent in agents:
            ok("us", "agents", "deactivate", agent)
            self.addCleanup(ok, "us", "agents", "reactivate", agent)
        self.refused("big~web would not start", "eu", "migrate", "big", "--to", "us")
        self.assertEqual(rows("eu", "migrations", "--project", "big"), [])

    @unittest.skipUnless(HAS_ADAPTERS, "this build deploys no folders")
    def test_exported_files_deploy_to_the_same_result(self):
        self.create("docs", DB, WEB, REPORT, ARCHIVE)
        ok("eu", "scale", "docs~web", "2")
        before = rows("eu", "export", "docs", str(self.folder / "first"))
        self.assertNotIn("sesame", json.dumps(before))
        self.refused("not empty", "eu", "export", "docs", str(self.folder / "first"))
        ok("us", "projects", "create", "docs")
        ok("us", "secrets", "set", "docs~pw", input="sesame")
        ok("us", "deploy", str(self.folder / "first"))
        self.expect_starts("us", "docs", 1)
        after = rows("us", "export", "docs", str(self.folder / "second"))
        self.assertIn("instances = 2", after["files"]["web.toml"])
        self.assertEqual(before["files"], after["files"])


if __name__ == "__main__":
    run_in_namespaces("--net")
