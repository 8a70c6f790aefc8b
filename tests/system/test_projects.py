"""Projects keep equal names apart. The tasks here use the machine's network."""
import json
import os
import urllib.request

from harness import ClusterTest, until
from namespaces import command, run_in_namespaces
from test_web import address_of

SMALL = 'cpus = 0.01\nmem = 16\nnetwork.mode = "host"\n'
SERVICE = SMALL + 'kind = "service"\ndeployment.healthy_for = "50ms"\n'
DATA = 'volumes = [{ kind = "persistent", source = "data", target = "data" }]\n'
DB = SERVICE + DATA + '''name = "db"
ordered = true
network.ports = [{ name = "sql", service_port = 5432 }]
templates = [{ path = "/peers", text = "{{#instances.db}}{{name}} {{port}};{{/instances.db}}" }]
secrets = [{ name = "pw", variable = "PW" }]
shell = 'echo "$CLUSTER_PROJECT $CLUSTER_SERVICE $PW" >> data/starts; cat data/starts; exec sleep 600'
'''


class ProjectsTest(ClusterTest):
    up = ("--masters", "1", "--agents", "2")

    @classmethod
    def setUpClass(cls):
        command("ip", "link", "set", "lo", "up")
        super().setUpClass()

    def ok(self, *arguments, **options):
        return self.cluster(*arguments, check=True, **options).stdout

    def refused(self, says, *arguments, **options):
        done = self.cluster(*arguments, **options)
        self.assertNotEqual(done.returncode, 0, done.stdout)
        self.assertIn(says, done.stderr)

    def names(self, *arguments):
        return sorted(row["name"] for row in self.cluster.json(*arguments))

    def create(self, project, *arguments):
        self.ok("projects", "create", project, *arguments)
        self.addCleanup(self.ok, "projects", "remove", "--volumes", project)

    def start_db(self, project, *arguments):
        self.ok("secrets", "set", "--project", project, *arguments, "pw", input="of-" + project)
        self.ok("deploy", "--project", project, *arguments, "--wait", "-", input=DB)

    def expect_starts(self, task, text):
        until(lambda: self.cluster("exec", task, "--", "cat", "data/starts").stdout == text, 20, text)

    def http(self, path, body=None):
        request = urllib.request.Request(f"http://{address_of(self.cluster, self.cluster.leader())}/cluster/v1/{path}",
                                         body and body.encode(), {"X-Cluster-Request": "1"})
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request) as response:
            return json.load(response)

    def test_equal_names_stay_apart_and_only_reads_guess(self):
        self.create("shop")
        self.start_db("shop")
        self.expect_starts("shop~db", "shop db of-shop\n")
        self.assertEqual(self.names("services"), ["shop~db"])
        until(lambda: "of-shop" in self.ok("logs", "db"), 20, "its output")
        for change in (["scale", "db", "0"], ["kill", "db"], ["exec", "db", "--", "true"]):
            self.refused("shop~db", *change)

        self.create("blog")
        self.start_db("blog")
        self.expect_starts("blog~db.0", "blog db of-blog\n")
        for db in "shop~db", "blog~db":
            port = self.ok("exec", db, "--", "printenv", "PORT_SQL").strip()
            until(lambda: self.ok("exec", db, "--", "cat", "peers") == f"db-0.db {port};", 20, "its own instance")
        self.refused("blog~db, shop~db", "logs", "db")
        self.assertIn("of-blog", self.ok("logs", "db", env={**os.environ, "CLUSTER_PROJECT": "blog"}))
        for kind, name in ("services", "db"), ("tasks", "db"), ("secrets", "pw"), ("volumes", "db.0.data"):
            self.assertEqual(self.names(kind, "--project", "blog"), ["blog~" + name])
        self.assertEqual(self.names("services", "--project", "default"), [])
        for kind in "services", "jobs", "tasks":
            self.assertEqual([row["name"] for row in self.http(kind + "?project=shop")["rows"]], ["shop~db"])
        self.assertRegex(self.ok("metrics"), r'cluster_master_project_tasks\{[^}]*project="blog"[^}]*\} 1\n')
        printed = self.ok("job", "--file", "shop~db")
        self.assertIn("nothing has changed", self.cluster("deploy", "-", input=printed).stderr)
        self.refused("but blog is selected", "deploy", "--project", "blog", "-", input=printed)

        for project in "blog", "default":
            for name in "pw", "data":
                self.refused("its own project", "deploy", "--project", project, "-",
                             input=DB.replace(f'"{name}"', f'"shop~{name}"'))
        lookalike = self.cluster.submit(SMALL + 'name = "shop~db"\nkind = "service"\nshell = "exec sleep 600"')
        self.addCleanup(self.ok, "kill", lookalike)
        until(lambda: self.cluster.running(lookalike), 20, "the job in the default project")
        self.assertEqual(len(self.cluster.json("instances", "shop~db")), 1)
        self.assertEqual(self.cluster.json("job", "shop~db")["id"], "shop~db.1")
        self.expect_starts("shop~db", "shop db of-shop\n")

    def test_data_moves_and_outlives_its_project_only_for_its_role(self):
        self.create("wiki", "--role", "docs")
        self.start_db("wiki")
        line = "wiki db of-wiki\n"
        self.expect_starts("wiki~db", line)
        backup = self.cluster.base + "/wiki.tar"
        self.ok("volumes", "backup", "--project", "wiki", "--snapshot", "db", backup)
        self.ok("volumes", "snapshot", "--project", "wiki", "db", "monday")
        self.ok("volumes", "move", "--project", "wiki", "--wait", "db.0")
        self.expect_starts("wiki~db", line * 2)

        self.ok("projects", "remove", "wiki")
        self.assertEqual(self.names("services"), [])
        self.refused("was removed", "deploy", "--project", "wiki", "-", input=DB)
        self.refused("reserved", "projects", "create", "wiki", "--role", "sales")
        self.assertEqual(self.cluster.json("projects", "create", "wiki")["role"], "docs")
        self.ok("deploy", "--project", "wiki", "--wait", "-", input=DB)
        self.expect_starts("wiki~db", line * 3)

        self.assertIn("wiki~db.0.data.monday", self.names("volumes"))
        self.ok("projects", "remove", "--volumes", "wiki")
        self.ok("projects", "create", "wiki", "--role", "sales")
        self.assertEqual(self.names("volumes") + self.names("secrets"), [])
        self.start_db("wiki")
        self.expect_starts("wiki~db", line)
        self.ok("volumes", "restore", "--project", "wiki", "--force", "db", backup)
        self.expect_starts("wiki~db", line * 2)

    def test_batches_and_schedules_refer_to_their_own_project(self):
        batch = SMALL + 'project = "etl"\n'
        self.refused("there is no project etl", "submit", "-", input=batch + 'shell = "true"')
        self.refused("no name for a project", "jobs", "--project", "E_T_L")
        self.http("projects", '{"name": "etl", "role": "data", "allow_from": ["*"]}')
        self.assertEqual(self.http("projects/etl", '{"allow": ["default"], "disallow": ["*"]}')["allow_from"], ["default"])
        self.http("jobs?project=etl", SMALL + 'name = "extract"\nschedule = "0 0 29 2 *"\nshell = "true"')
        self.cluster.submit(batch + 'name = "load"\nschedule = "after extract"\nshell = "exec sleep 600"')
        self.ok("schedules", "run", "etl~extract")
        until(lambda: "etl~load" in self.names("jobs"), 20, "the run that follows")
        submit = ("submit", "--idempotency-key", "once", "-")
        text = batch + 'name = "report"\nafter_jobs = ["extract"]\nshell = "false"\non_failure = "echo hook in $CLUSTER_PROJECT"'
        job = self.ok(*submit, input=text).strip()
        self.assertEqual(self.ok(*submit, input=text).strip(), job)
        self.assertRegex(job, "^etl~report-")
        until(lambda: "hook in etl" in self.cluster("logs", "report").stdout, 20, "the hook")

        self.http("projects/etl/remove", "{}")
        self.assertEqual(self.names("projects"), ["default"])  # It had no data.
        self.assertEqual(self.names("schedules"), [])
        self.assertNotIn("active", [row["state"] for row in self.cluster.json("jobs", "--project", "etl")])
        self.refused("there is no project etl", "retry", job)

    def test_uploads_have_the_role_of_their_job(self):
        self.create("open")
        self.create("team", "--role", "eng")
        for project, role in ("open", ""), ("team", ""), ("team", 'role = "eng/search"'):
            self.ok("submit", "--project", project, "--wait", "-",
                    input=f'{SMALL}{role}\nuploads = ["{os.path.abspath(__file__)}"]\nshell = "test -s test_projects.py"')

    def test_permissions_follow_the_role_of_the_project(self):
        def user(name, *scope):
            self.ok("rights", "grant", name, "developer", "host", *scope)
            self.addCleanup(self.ok, "rights", "revoke", name, *scope)
            return "--token", self.ok("tokens", "make", name).strip()

        self.ok("rights", "grant", "local", "admin")
        self.addCleanup(self.ok, "rights", "revoke", "local")
        owner = user("ann", "--role", "web")
        self.create("webshop", *owner)
        self.create("blog", *owner)
        self.assertEqual(self.cluster.json("projects", "show", "webshop")["role"], "web")
        self.start_db("webshop", *owner)
        self.assertEqual(self.names("secrets", *owner), ["webshop~pw"])
        member = user("bob", "--project", "blog")
        self.start_db("blog", *member)
        self.assertEqual(self.names("projects", *member), ["blog", "default"])
        for other in member, user("cy", "--role", "web/intern"), user("di", "--job", "web*"):
            self.assertEqual(self.names("services", "--project", "webshop", *other), [])
            self.refused("lacks the right", "secrets", "set", "webshop~pw", *other, input="x")
            self.refused("lacks the right", "projects", "set", "webshop", "--allow", "*", *other)
            self.refused("lacks the right", "submit", "--project", "webshop", *other, "-",
                         input=SMALL + 'role = "web/intern"\nshell = "true"')
            self.refused("to delete volumes", "projects", "remove", "--volumes", "webshop", *other)
        self.ok("projects", "remove", "webshop", *owner)
        self.assertEqual(self.cluster.json("projects", "show", "webshop")["state"], "removed")


if __name__ == "__main__":
    run_in_namespaces("--net")
