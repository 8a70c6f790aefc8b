"""Members of teams and roles use the APIs of Marathon and Chronos on a cluster from `cluster create`."""
import contextlib
import http.client
import http.server
import json
import socket
import ssl
import threading

import team_cluster
from harness import SLOWNESS, until
from team_cluster import ADDRESS
from test_stream_credentials import Receiver, Stream

SERVER = {"cmd": "echo $CLUSTER_PROJECT$WORD > index.html; exec busybox httpd -f -p $PORT0", "instances": 1,
          "networks": [{"mode": "host"}], "portDefinitions": [{"port": 0}], "taskKillGracePeriodSeconds": 0.1,
          "healthChecks": [{"protocol": "HTTP", "path": "/", "intervalSeconds": 1}]}
NEVER = "R/2099-01-01T02:00:00Z/PT24H"


def app(name, **fields):
    return {"id": name, "cmd": "exec sleep 600", "cpus": 0.01, "mem": 32, "instances": 0} | fields


def page_at(host, port):
    """Returns an empty text if nothing answers."""
    with contextlib.suppress(OSError), contextlib.closing(http.client.HTTPConnection(host, port, timeout=2)) as link:
        link.request("GET", "/")
        return link.getresponse().read().decode().strip()
    return ""


class MarathonTeams(team_cluster.TeamTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.rita = cls.invite("rita", "developer", "--role", "web")
        cls.rolf = cls.invite("rolf", "developer", "--role", "ops")

    def tearDown(self):
        for user in self.alice, self.bob, self.rita, self.rolf, self.admin:
            self.call(user, "DELETE", "/v2/groups?force=true")
        until(lambda: not self.admin.json("services"), 30, "all apps are gone")

    def send(self, user, method, path, body=None, *, port=5050, headers=None):
        headers = {"Content-Type": "application/json"} | (headers or {})
        if user:
            user.token = user.token or user("tokens", "make").stdout.strip()
            headers["Authorization"] = f"Bearer {user.token}"
        link = http.client.HTTPSConnection(ADDRESS, port, timeout=30 * SLOWNESS,
                                           context=ssl.create_default_context(cafile=self.admin.authority))
        link.request(method, path, None if body is None else json.dumps(body), headers)
        return link

    def call(self, *request, status=None, **options):
        with contextlib.closing(self.send(*request, **options)) as link:
            response = link.getresponse()
            text = response.read().decode()
        self.assertIn(response.status, [status] if status else range(200, 300), text)
        return json.loads(text) if text[:1] in ("{", "[") else text

    def ids(self, user, prefix="", **options):
        return [one["id"] for one in self.call(user, "GET", prefix + "/v2/apps", **options)["apps"]]

    def healthy_task(self, user, name):
        def shown():
            return self.call(user, "GET", "/v2/apps" + name)["app"]
        until(lambda: shown()["tasksHealthy"] and not shown()["deployments"], 30, f"{name} is healthy")
        return shown()["tasks"][0]

    def test_ordinary_apps_run_confined_with_their_secrets(self):
        self.alice("secrets", "set", "word", input="-secret")
        secret = {"secrets": {"s": {"source": "word"}}, "env": {"WORD": {"secret": "s"}}}
        cases = ((self.alice, secret, "shop-secret"), (self.bob, {}, "blog"), (self.rita, {"env": {"WORD": "rita"}}, "rita"))
        for user, more, _ in cases:
            self.call(user, "POST", "/v2/apps", app("/web", **SERVER, **more))

        for user, _, text in cases:
            task = self.healthy_task(user, "/web")
            fetch = ["busybox", "wget", "-qO-", f"http://127.0.0.1:{task['ports'][0]}"]
            self.assertIn(text, user("exec", "web", "--", *fetch).stdout)
            self.assertIn("confined = true", user("job", "web", "--file").stdout)
            self.call(user, "PUT", "/v2/apps/web", {"upgradeStrategy": {"maximumOverCapacity": 0.5}})
            self.assertEqual(self.healthy_task(user, "/web")["id"], task["id"])

        task = self.healthy_task(self.bob, "/web")
        port = task["ports"][0]
        self.assertEqual([one["name"] for one in self.bob.json("services")], ["blog~web"])
        self.assertIn("blog", self.bob("run", "--", "busybox", "wget", "-qO-", f"http://web:{port}").stdout)
        [marathon] = [one for one in self.call(self.admin, "GET", "/state")["frameworks"] if one["name"] == "marathon"]
        self.assertEqual(sorted(one["name"] for one in marathon["tasks"]), ["blog~web", "shop~web", "web"])
        self.assertEqual(self.call(self.alice, "POST", "/v2/tasks/delete", {"ids": [task["id"]]}), {"tasks": []})
        self.call(self.bob, "DELETE", f"/v2/apps/{task['id'].rpartition('.')[0]}/tasks/{task['id']}?scale=true")

    def check_address(self, user, name="/site", **fields):
        self.call(user, "POST", "/v2/apps", app(name, env={"WORD": "-up"}, **(SERVER | fields)))
        task = self.healthy_task(user, name)
        self.assertIn(task["host"], (ADDRESS, socket.gethostname()))
        until(lambda: page_at(ADDRESS, task["ports"][0]).endswith("-up"), 5, "it answers at its port")

    def test_the_apps_of_projects_answer_at_their_ports(self):
        self.check_address(self.alice)
        self.check_address(self.bob, cmd=SERVER["cmd"].replace("$PORT0", "80"), networks=[{"mode": "container/bridge"}],
                           container={"portMappings": [{"containerPort": 80}]})

    def test_the_apps_of_roles_and_unconfined_ones_answer_at_their_ports(self):
        self.check_address(self.rita)
        self.call(self.alice, "POST", "/v2/apps", app("/site", user="root"), status=403)
        self.check_address(self.admin, "/unconfined")

    def test_replacing_or_deleting_the_root_spares_other_teams(self):
        names = {self.alice: "/g/web", self.bob: "/g/web", self.rita: "/g/rita", self.rolf: "/g/rolf", self.admin: "/g/own"}
        for _ in range(2):
            for user, name in names.items():
                self.call(user, "PUT", "/v2/groups", {"groups": [{"id": "/g", "apps": [app(name)]}, {"id": user.name}]})

        for user in names:
            groups = self.call(user, "GET", "/v2/groups")["groups"]
            self.assertEqual({one["id"] for one in groups}, {"/g", "/" + user.name})
        everything = self.call(self.admin, "GET", "/projects/*/v2/apps")["apps"]
        self.assertEqual([one["id"] for one in everything], ["/blog~g/web", "/g/own", "/g/rita", "/g/rolf", "/shop~g/web"])
        self.assertEqual(len({one["portDefinitions"][0]["port"] for one in everything}), 5)
        self.assertEqual(self.ids(self.bob, "/projects/*"), ["/blog~g/web"])
        self.assertEqual(self.ids(self.admin, headers={"Cluster-Project": "blog"}), ["/g/web"])
        self.call(self.admin, "PUT", "/v2/apps/g/rita?force=true", {"cmd": "sleep 1"})
        for user in self.admin, self.alice, self.rolf:
            self.call(user, "DELETE", "/v2/groups?force=true")
        self.assertEqual(self.ids(self.admin, "/projects/*"), ["/blog~g/web", "/g/rita"])
        self.assertIn('role = "web"', self.rita("job", "g_rita", "--file").stdout)

    def test_dependencies_volumes_and_pods_are_in_the_project(self):
        volume = {"containerPath": "data", "mode": "RW", "persistent": {"size": 1}}
        container = {"name": "c", "resources": {"cpus": 0.01, "mem": 32}, "exec": {"command": {"shell": "exec sleep 600"}}}
        self.call(self.bob, "PUT", "/v2/groups", {"apps": [app("/front", instances=1, dependencies=["/db"]),
                                                         app("/db", instances=1, container={"volumes": [volume]})]})
        self.call(self.bob, "POST", "/v2/pods", {"id": "/pod", "containers": [container], "networks": [{"mode": "host"}]})

        until(lambda: len(self.call(self.bob, "GET", "/v2/tasks?status=running")["tasks"]) == 3, 30, "all run")
        self.assertIn("blog~db.0.data", self.bob("volumes").stdout)
        self.assertEqual(len(self.call(self.bob, "GET", "/v2/apps/db/versions")["versions"]), 1)
        for path in "/v2/pods", "/v2/deployments":
            self.assertEqual(self.call(self.alice, "GET", path), [])
        self.call(self.bob, "PUT", "/v2/apps/db?force=true", {"dependencies": ["/front"]}, status=422)

    def test_the_queue_says_that_an_app_waits_for_the_quota(self):
        for user, role in (self.alice, "team-a"), (self.rolf, "ops"):
            self.admin("quota", "set", role, "--limit", "cpus:0.3")
            self.call(user, "PUT", "/v2/apps/big", app("/big", cpus=0.2, instances=2), status=201)

            until(lambda user=user: "would exceed its limit of 0.3 cpus" in json.dumps(self.call(user, "GET", "/v2/queue")),
                  10, "the queue names it")
            self.assertEqual(len(self.call(user, "GET", "/v2/tasks")["tasks"]), 1)
            self.assertEqual(self.call(user, "GET", "/v2/info")["marathon_config"]["mesos_role"], role)
        self.assertEqual(self.call(self.bob, "GET", "/v2/queue"), {"queue": []})

    def test_events_stay_in_their_project_or_role(self):
        server = http.server.ThreadingHTTPServer(("", 0), Receiver)
        server.events = []
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        for host in ADDRESS, "127.0.0.1":
            hook = f"/v2/eventSubscriptions?callbackUrl=http://{host}:{server.server_port}/{host}"
            self.call(self.bob, "POST", hook)
            self.addCleanup(self.call, self.bob, "DELETE", hook)
        streams = {user: Stream(self.send(user, "GET", "/v2/events")) for user in (self.alice, self.bob, self.rita)}
        default, every = (Stream(self.send(self.admin, "GET", prefix + "/v2/events")) for prefix in ("", "/projects/*"))

        for user, stream in streams.items():
            self.call(user, "POST", "/v2/apps", app(user.name, instances=1))
            until(lambda stream=stream: b"deployment_info" in stream.data and b"TASK_RUNNING" in stream.data, 20, "it runs")
            self.call(user, "DELETE", "/v2/apps/" + user.name)
            until(lambda stream=stream: b"app_terminated_event" in stream.data, 20, "it ends")

        def apps_in(data):
            return {json.loads(line[5:]).get("appId") for line in data.split(b"\n")[:-1] if line.startswith(b"data:")} - {None}
        for user, stream in streams.items():
            self.assertEqual(apps_in(stream.data), {"/" + user.name})
        self.assertEqual(apps_in(default.data), {"/rita"})
        self.assertEqual(apps_in(every.data), {"/shop~alice", "/blog~bob", "/rita"})
        self.assertEqual({json.loads(body).get("appId") for _, body in server.events} - {None}, {"/bob"})
        self.assertEqual({path.lstrip("/") for path, _ in server.events}, {ADDRESS}, "the master's loopback is closed to members")
        self.assertEqual(self.call(self.alice, "GET", "/v2/eventSubscriptions"), {"callbackUrls": []})

    def test_a_new_team_inherits_no_callback(self):
        path = "/projects/lab/v2/eventSubscriptions"
        self.admin("teams", "create", "lab")
        self.call(self.admin, "POST", f"{path}?callbackUrl=http://{ADDRESS}:9/lab")

        self.admin("teams", "remove", "lab", "--volumes")
        self.admin("teams", "create", "lab")

        self.assertEqual(self.call(self.admin, "GET", path), {"callbackUrls": []})

    def test_the_project_is_no_field_of_the_info(self):
        self.assertNotIn("project", self.call(self.bob, "GET", "/v2/info"), "python3-marathon rejects unknown fields")

    def test_errors_give_advice_that_these_clients_can_follow(self):
        both = self.invite("both", "developer", "--project", "shop")
        self.admin("rights", "grant", "both", "developer", "--project", "blog")
        job = {"name": "job", "command": "true", "schedule": NEVER}
        for path, body in ("/v2/apps", app("/web")), ("/scheduler/iso8601", job):
            for user, prefix, status, advice in ((None, "", 401, "token"), (None, "/projects/blog", 401, "token"),
                                                 (both, "", 400, "/projects/NAME"),
                                                 (self.admin, "/projects/*", 400, "/projects/NAME"),
                                                 (self.admin, "/projects/none", 404, "no project none"),
                                                 (self.bob, "/projects/shop", 403, "/projects/NAME"),
                                                 (self.bob, "/projects/none", 403, "/projects/NAME"),
                                                 (self.bob, "/projects/default", 403, "/projects/NAME")):
                message = self.call(user, "POST", prefix + path, body, status=status)["message"]
                self.assertIn(advice, message)
                self.assertNotIn(" --", message)
        self.call(both, "POST", "/projects/blog/v2/apps", app("/web"))
        self.assertEqual(self.ids(both), ["/blog~web"])
        self.call(self.alice, "DELETE", "/v2/apps/blog~web", status=403)
        self.call(self.rita, "POST", "/v2/apps", app("/web"))
        self.assertIn("another name", self.call(self.rolf, "PUT", "/v2/apps/web", app("/web"), status=403)["message"])

    def test_a_role_outside_the_team_is_refused_before_any_change(self):
        for user, role in (self.bob, "team-b"), (self.rita, "web"):
            refused = self.call(user, "PUT", "/v2/apps", [app("/a"), app("/b", role="team-a")], status=403)
            self.assertIn("leave out `role`", refused["message"])
            self.assertEqual(self.ids(user), [])
            self.call(user, "PUT", "/v2/apps", [app("/a", role="*"), app("/b", role=role)])

    def test_a_new_project_inherits_no_groups(self):
        for _ in range(2):
            self.admin("projects", "create", "brief")
            self.call(self.admin, "POST", "/projects/brief/v2/groups", {"id": "/empty"}, status=201)
            self.admin("projects", "remove", "--volumes", "brief")

    def test_chronos_jobs_follow_the_parents_of_their_team(self):
        job = {"command": "echo in $CLUSTER_PROJECT", "cpus": 0.01, "mem": 32, "disk": 1}
        for user in self.alice, self.bob, self.rita:
            self.call(user, "POST", "/scheduler/iso8601", job | {"name": "first job", "schedule": NEVER})
            self.call(user, "POST", "/scheduler/dependency", job | {"name": "second", "parents": ["first job"]})

        self.call(self.bob, "PUT", "/scheduler/job/first%20job")

        until(lambda: self.call(self.bob, "GET", "/scheduler/job/second")["successCount"], 30, "the child has run")
        self.assertIn("in blog", self.bob("logs", "second").stdout)
        self.assertIn("confined = true", self.bob("job", "second", "--file").stdout)
        for user in self.alice, self.rita, self.admin:
            self.assertEqual(self.call(user, "GET", "/scheduler/graph/csv"),
                             "node,first job,fresh,idle\nnode,second,fresh,idle\nlink,first job,second\n")
        self.call(self.alice, "DELETE", "/scheduler/job/second")
        self.assertEqual([one["name"] for one in self.call(self.admin, "GET", "/projects/*/scheduler/jobs")],
                         ["blog~first job", "blog~second", "first job", "second", "shop~first job"])
        self.assertEqual(self.call(self.rolf, "GET", "/scheduler/jobs"), [])

    def test_dcos_uses_the_same_project(self):
        folder = self.base / "packages/hello"
        folder.mkdir(parents=True)
        (folder / "package.json").write_text('{"name": "hello", "version": "1"}')
        (folder / "marathon.json.mustache").write_text(json.dumps(app("/hello")))
        self.admin("apis", "enable", "--port", "5443", "--packages", folder.parent, "dcos")
        hello = {"packageName": "hello"}

        self.call(self.bob, "POST", "/package/install", hello, port=5443)
        self.call(self.admin, "POST", "/projects/shop/package/install", hello, port=5443)

        self.assertEqual(self.ids(self.bob, "/service/marathon", port=5443), ["/hello"])
        self.assertEqual(self.ids(self.admin, "/projects/shop/service/marathon", port=5443), ["/hello"])
        self.assertEqual(self.call(self.admin, "POST", "/package/list", {}, port=5443), {"packages": []})
        self.call(self.bob, "POST", "/package/uninstall", hello | {"appId": "/hello"}, port=5443)
        self.assertEqual(self.ids(self.admin, "/projects/*"), ["/shop~hello"])


if __name__ == "__main__":
    team_cluster.main()
