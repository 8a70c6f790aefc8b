"""Two clusters with different CAs, as the contexts eu and us: migrations, exports, and commands for both."""
import concurrent.futures
import io
import json
import os
import pathlib
import re
import signal
import tarfile
import unittest

from harness import HAS_ADAPTERS, Cluster, program, until
from namespaces import command, run_in_namespaces
from optional_apis import enable_api

SMALL = 'cpus = 0.01\nmem = 16\nnetwork.mode = "host"\n'
SERVICE = SMALL + 'kind = "service"\ndeployment.healthy_for = "50ms"\n'
WEB = SERVICE + 'name = "web"\nshell = "exec sleep 600"\n'
DB = SERVICE + '''name = "db"
ordered = true
volumes = [{ kind = "persistent", source = "data", target = "data" }]
secrets = [{ name = "pw", variable = "PW" }]
uploads = ["greeting", "conf"]
shell = 'echo $PW $(cat greeting conf/a.toml) >> data/starts; exec sleep 600'
'''
SHARED = WEB + 'colocate = "files"\nvolumes = [{ kind = "persistent", source = "files", target = "f", shared = true }]'
REPORT = SMALL + 'name = "report"\nschedule = "0 2 29 2 *"\nshell = "true"\n'
ARCHIVE = SMALL + 'name = "archive"\nschedule = "after report"\nshell = "true"\n'


def ok(context, *arguments, **options):
    end = arguments.index("--") if "--" in arguments else len(arguments)
    return program(*arguments[:end], "--context", context, *arguments[end:], check=True, **options).stdout


def rows(context, *arguments):
    return json.loads(ok(context, *arguments, "--json"))


class TwoClusters(unittest.TestCase):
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


class MigrationTest(TwoClusters):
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
        self.assertIn("has migrated", ok("eu", "services", "--project", "shop"))
        self.assertIn("has migrated", ok("eu", "why", "shop~db"))
        self.assertNotIn("shop~", program("doctor", "--context", "eu").stdout)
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
        self.assertEqual([rows("eu", "migrations", "show", "wiki")], rows("eu", "migrations", "--project", "wiki"))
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

    def test_a_shared_volume_needs_no_colocation_to_be_found_in_the_target(self):
        self.create("loose", SHARED.replace('colocate = "files"', ""))
        ok("eu", "exec", "loose~web", "--", "sh", "-c", "echo eu > f/note")
        ok("eu", "migrate", "loose", "--to", "us")
        ok("us", "restart", "--wait", "loose~web")
        self.assertEqual(ok("us", "exec", "loose~web", "--", "cat", "f/note"), "eu\n")

    def test_the_plan_refuses_a_target_that_has_no_room(self):
        self.create("big", WEB)
        agents = [agent["id"] for agent in rows("us", "agents")]
        for agent in agents:
            ok("us", "agents", "deactivate", agent)
            self.addCleanup(ok, "us", "agents", "reactivate", agent)
        self.refused("big~web would not start", "eu", "migrate", "big", "--to", "us")
        self.assertEqual(rows("eu", "migrations", "--project", "big"), [])

    def test_a_volume_that_a_drain_has_moved_keeps_its_tasks_and_can_return(self):
        self.create("attic", SHARED.replace('colocate = "files"', ""))
        ok("eu", "exec", "attic~web", "--", "sh", "-c", "echo eu > f/note")
        first = rows("eu", "instances", "attic~web")[0]["agent"]
        second, = {agent["id"] for agent in rows("eu", "agents")} - {first}
        ok("eu", "agents", "label", first, "site=old")
        ok("eu", "agents", "drain", "--wait", "50s", "site=old")
        ok("eu", "agents", "reactivate", "site=old")
        ok("eu", "migrate", "attic", "--to", "us")
        ok("us", "exec", "attic~web", "--", "sh", "-c", "echo us >> f/note")
        ok("eu", "agents", "deactivate", second)  # So it returns to the agent with the stale copy.
        self.addCleanup(ok, "eu", "agents", "reactivate", second)
        ok("us", "migrate", "attic", "--to", "eu")
        self.assertEqual(ok("eu", "exec", "attic~web", "--", "cat", "f/note"), "eu\nus\n")

    def test_the_plan_names_what_stays_behind(self):
        self.create("news", WEB)
        self.create("reader", WEB + 'depends_on = ["news~web"]')
        job = ok("eu", "submit", "--project", "news", "-", input=SMALL + 'shell = "exec sleep 600"').strip()
        plan = ok("eu", "migrate", "news", "--to", "us", "--plan")
        self.assertIn(f"{job} does not move", plan)
        self.assertIn("another project of the source depends on news~web", plan)

    def test_the_plan_refuses_a_port_of_the_targets_master(self):
        port = self.clusters["us"].daemons()["master-1"]["endpoint"].split(":")[1]
        self.create("door", WEB.replace('network.mode = "host"', f'instances = 0\nnetwork.publish = ["{port}:80"]'))
        self.refused("reserved for a master", "eu", "migrate", "door", "--to", "us", "--plan")

    @unittest.skipUnless(HAS_ADAPTERS, "it needs the adapters")
    def test_swarm_and_ecs_services_move_with_their_records(self):
        apis = {(site, api): enable_api(self.clusters[site], api) for site in ("eu", "us") for api in ("docker", "ecs")}

        def call(site, api, *request, **options):
            status, answer = apis[site, api].request(*request, **options)
            self.assertLess(status, 300, answer)
            return answer

        def docker(site, method, path, body=None):
            return call(site, "docker", method, "/projects/stack" + path, body)

        def ecs(site, operation, **request):
            return call(site, "ecs", "POST", "/", json.dumps(request), headers={
                "content-type": "application/x-amz-json-1.1",
                "x-amz-target": "AmazonEC2ContainerServiceV20141113." + operation})

        ecs("eu", "CreateCluster", clusterName="stack")
        ecs("eu", "RegisterTaskDefinition", family="app", networkMode="host",
            containerDefinitions=[{"name": "app", "image": "oci:/missing:1", "memory": 32}])
        arn = ecs("eu", "CreateService", cluster="stack", serviceName="app", taskDefinition="app",
                  desiredCount=0)["service"]["serviceArn"]
        tags = [{"key": "team", "value": "blue"}]
        ecs("eu", "TagResource", resourceArn=arn, tags=tags)
        docker("eu", "POST", "/volumes/create", {"Name": "spare"})
        docker("eu", "POST", "/networks/create", {"Name": "back", "Driver": "overlay"})
        with tarfile.open(fileobj=(layer := io.BytesIO()), mode="w") as archive:
            archive.addfile(tarfile.TarInfo("only-here"))
        docker("eu", "POST", "/images/create?fromSrc=-&repo=own", layer.getvalue())
        secret = docker("eu", "POST", "/secrets/create", {"Name": "key", "Data": "eA=="})["ID"]
        container = {"Image": "oci:/missing:1",
                     "Secrets": [{"SecretID": secret, "SecretName": "key", "File": {"Name": "key", "Mode": 256}}]}
        docker("eu", "POST", "/services/create", {
            "Name": "web", "Mode": {"Replicated": {"Replicas": 0}},
            "TaskTemplate": {"ContainerSpec": container, "Networks": [{"Target": "back"}]}})
        until(lambda: ok("eu", "services", "--project", "stack").count("succeeded") == 2, 20, "both are deployed")

        self.assertIn('task-definition/app:1" is outside the project', ok("eu", "migrate", "stack", "--to", "us"))
        self.assertEqual(ecs("us", "ListTagsForResource", resourceArn=arn)["tags"], tags)
        self.assertIn(b"only-here", docker("us", "GET", "/images/own/get"))
        web = docker("us", "GET", "/services/web")
        docker("us", "POST", f"/services/web/update?version={web['Version']['Index']}", web["Spec"])
        late = apis["eu", "docker"].request("POST", "/projects/stack/volumes/create", {"Name": "late"})
        self.assertEqual(late[0], 403)
        self.assertIn("has migrated", late[1]["message"])

        docker("us", "DELETE", "/volumes/spare")
        docker("us", "POST", "/volumes/create", {"Name": "newer"})
        ok("us", "migrate", "stack", "--to", "eu")
        self.assertEqual([one["Name"] for one in docker("eu", "GET", "/volumes")["Volumes"]], ["newer"])

    @unittest.skipUnless(HAS_ADAPTERS, "this build deploys no folders")
    def test_exported_files_deploy_to_the_same_result(self):
        self.create("docs", DB, WEB, WEB.replace('"web"', '"idle"'), REPORT, ARCHIVE)
        ok("eu", "scale", "docs~idle", "0")
        ok("eu", "scale", "docs~web", "2")
        ok("eu", "schedules", "pause", "docs~report")
        before = rows("eu", "export", "docs", str(self.folder / "first"))
        self.assertNotIn("sesame", json.dumps(before))
        self.refused("not empty", "eu", "export", "docs", str(self.folder / "first"))
        ok("us", "projects", "create", "docs")
        ok("us", "secrets", "set", "docs~pw", input="sesame")
        ok("us", "deploy", str(self.folder / "first"))
        self.expect_starts("us", "docs", 1)
        after = rows("us", "export", "docs", str(self.folder / "second"))
        self.assertIn("instances = 2", after["files"]["web.toml"])
        self.assertIn("instances = 0", after["files"]["idle.toml"])
        self.assertEqual(before["files"], after["files"])
        self.assertEqual({one["name"]: one["paused"] for one in rows("us", "schedules", "--project", "docs")},
                         {"docs~report": True, "docs~archive": False})
        ok("us", "schedules", "resume", "docs~report")
        self.assertNotIn("paused", rows("us", "export", "docs", str(self.folder / "third"))["files"]["report.toml"])


class PermissionsTest(TwoClusters):
    def test_a_team_needs_its_project_and_the_permission_agents(self):
        ok("eu", "projects", "create", "--role", "team", "shop")
        ok("eu", "projects", "create", "other")
        ok("eu", "secrets", "set", "shop~pw", input="sesame")
        ok("eu", "deploy", "--project", "shop", "--wait", "-", input=DB, cwd=self.folder)
        scope = ("--project", "shop", "--role", "team")
        for site in ("eu", "us"):
            ok(site, "rights", "grant", "local", "admin")
            ok(site, "rights", "grant", "bob", "developer" if site == "eu" else "viewer", *scope)
            certs = self.clusters[site].directory + "/certs"
            program("certs", "client", certs, "--name", "bob", check=True)
            program("context", "add", f"bob-{site}", "--master", self.clusters[site].daemons()["master-1"]["endpoint"],
                    "--certs", certs + "/client-bob", check=True)
        if HAS_ADAPTERS:
            docker = enable_api(self.clusters["eu"], "docker")
            token = rows("bob-eu", "tokens", "make")["token"]
            self.assertEqual(docker.request("POST", "/volumes/create", {"Name": "spare"}, token)[0], 201)
        migrate = ("bob-eu", "migrate", "shop", "--to", "bob-us")
        ok("bob-eu", "export", "shop", str(self.folder / "shop"))

        self.refused("`agents` in the source, `agents` in the target, `run` in the target, `secrets` in the target",
                     *migrate, "--force")
        ok("us", "rights", "grant", "bob", "developer", *scope)
        ok("us", "rights", "grant", "bob", "agents")
        self.refused("permissions: `agents` in the source\n", *migrate, "--plan")
        self.assertEqual(rows("eu", "migrations") + rows("us", "migrations"), [])
        ok("eu", "rights", "grant", "bob", "agents")
        self.refused("the source: bob lacks", "bob-eu", "migrate", "other", "--to", "bob-us")

        for site in ("eu", "us"):  # The service has the machine's network.
            ok(site, "rights", "grant", "bob", "host", *scope)
        self.assertIn("volume shop~db.0.data", ok(*migrate, "--until", "sync"))
        if HAS_ADAPTERS:
            ok("us", "rights", "grant", "bob", "agents", "keys")
            space = re.search(r"cluster.apis/docker/shop/\w+", ok("us", "kv", "namespaces"))[0]
            put = ("bob-us", "kv", "put", "--namespace", space)
            ok(*put, "records/volumes/early", "{}")
            self.refused('"permissions"', *put, "records/containers/1", "{}")
        self.assertNotIn("warning", ok(*migrate, "--abort"))
        self.expect_starts("bob-eu", "shop", 2)
        ok(*migrate)
        self.expect_starts("bob-us", "shop", 3)
        if HAS_ADAPTERS:
            docker = enable_api(self.clusters["us"], "docker")
            token = rows("bob-us", "tokens", "make")["token"]
            self.assertEqual(docker.request("GET", "/volumes/spare", token=token)[0], 200)
            self.refused('"permissions"', *put, "records/volumes/late", "{}")


if __name__ == "__main__":
    run_in_namespaces("--net")
