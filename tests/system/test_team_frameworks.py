"""Unchanged frameworks of Mesos belong to their caller's team, and the operator API shows each team its own."""
import http.client
import json
import ssl

import team_cluster
from executor_probe import launch_two
from harness import until
from mesos_clients import EventStream, Framework, scalar, send, status_of


def secret(name):
    return {"variables": [{"name": "WORD", "type": "SECRET", "secret": {"type": "REFERENCE", "reference": {"name": name}}}]}


def ports(first, last, **more):
    return {"name": "ports", "type": "RANGES", "ranges": {"range": [{"begin": first, "end": last}]}, **more}


class TeamFrameworkTest(team_cluster.TeamTest):
    create_options = ("--resources", "cpus:8;mem:4096;disk:1000")

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.dave = cls.invite("dave", "developer", "--role", "web")
        for role in ("team-a", "team-b", "web"):
            cls.admin("quota", "set", role, "--limit", "cpus:1;mem:1024")

    def tearDown(self):
        self.doCleanups()
        for framework in self.roles(self.admin):
            self.admin("frameworks", "remove", framework)
        until(lambda: self.admin.json("agents")[0]["tasks"] == 0, 30, "the tasks have ended")

    def roles(self, user):
        return {row["id"]: row["role"] for row in user.json("frameworks") if row["state"] != "removed" and row["id"] != "jobs"}

    def assert_runs(self, status):
        self.assertEqual(status["state"], "TASK_RUNNING", status)

    def test_a_member_runs_and_operates_a_framework(self):
        bob = self.bob
        bob("secrets", "set", "word", input="of-blog")
        self.admin("secrets", "set", "word", input="of-default")
        framework = Framework(self, bob)
        offer = framework.offer()
        self.assertEqual({one["role"] for one in offer["resources"]}, {"*"})
        self.assertEqual([one["scalar"]["value"] for one in offer["resources"] if one["name"] == "cpus"], [1])
        self.assert_runs(framework.launch("t1", "echo $WORD $CLUSTER_PROJECT; sleep 600", offer, environment=secret("word")))
        self.assertEqual(self.roles(bob), {framework.id: "team-b"})
        self.assertEqual(self.roles(self.alice), {})
        until(lambda: "of-blog blog" in bob("logs", "t1").stdout, 30, "the output")
        for user, name in ((bob, f"{framework.id}/t1"), (self.admin, "t1"), (self.admin, "blog~t1")):
            self.assertIn("of-blog", user("logs", name).stdout)
        self.assertIn("of-blog", bob("logs", "--grep", "of-").stdout)
        self.assertNotEqual(bob("exec", "t1", "--", "id", "-u").stdout.strip(), "0")
        for command in (["tasks"], ["task", "t1"], ["why", "t1"], ["top", "--once"]):
            self.assertIn("t1", bob(*command).stdout, command)
        self.assertIn("0.1", bob("quota").stdout)
        for name in ("t1", "blog~t1"):
            self.alice.refused("logs", name)
            self.alice.refused("kill", name)
        self.assertEqual(framework.launch("t2", environment=secret("default~word"))["state"], "TASK_ERROR")
        self.assertIn("run-as", framework.launch("t3", user="root")["message"])
        bob("kill", "t1")
        until(lambda: "t1" in bob("events", "--since", "1h", "--json").stdout, 30, "the event")
        self.assertEqual(status_of(self.alice, "/teardown", f"frameworkId={framework.id}"), 400)
        self.assertEqual(status_of(bob, "/teardown", f"frameworkId={framework.id}"), 200)
        self.assertEqual(self.roles(bob), {})

    def test_values_and_arguments_need_the_right_exec(self) -> None:
        guest = self.invite("guest", "viewer")
        stream = EventStream(self, send(guest, "/api/v1", {"type": "SUBSCRIBE"}))
        framework = Framework(self, self.bob)
        variables = {"variables": [{"name": "A", "value": "hunter2"}]}
        self.assert_runs(framework.launch("private", "exec sleep 600 # hunter2", environment=variables))
        executor = {"executor_id": {"value": "own"}, "command": {"value": "exec sleep 600 # hunter2", "environment": variables},
                    "resources": [scalar("cpus", 0.1), scalar("mem", 32)]}
        offer = framework.offer()
        task = {"name": "inner", "task_id": {"value": "inner"}, "agent_id": offer["agent_id"], "executor": executor,
                "resources": executor["resources"]}
        framework.call("ACCEPT", offer_ids=[offer["id"]], operations=[{"type": "LAUNCH", "launch": {"task_infos": [task]}}])
        agent = f"https://{team_cluster.ADDRESS}:5051"
        until(lambda: "(hidden)" in guest.http("/api/v1", {"type": "GET_EXECUTORS"}, agent)[1], 30, "the executor runs")
        until(lambda: "inner" in str(stream.seen), 30, "the task is announced")

        self.assertNotIn("hunter2", str(stream.seen))
        for route in ("/state",), ("/frameworks",), ("/api/v1", {"type": "GET_STATE"}), ("/api/v1", {"type": "GET_EXECUTORS"}):
            self.assertIn("hunter2", self.bob.http(*route)[1], route)
            for url in team_cluster.URL, agent:
                if (route[0], url) != ("/frameworks", agent):
                    text = guest.http(*route, url=url)[1]
                    self.assertEqual(("hunter2" in text, '"own"' in text), (False, True), (url, route, text))

    def test_frameworks_keep_their_team_and_their_names_for_roles(self):
        cases = [(self.bob, ["*"]), (self.dave, ["*"]), (self.alice, ["*", "team-a"])]
        ids = []
        for user, roles in cases:
            framework = Framework(self, user, roles=roles)
            self.assert_runs(framework.launch("kept", user="laptop-account"))
            ids.append(framework.id)
            framework.close()
        before = self.roles(self.admin)
        self.assertEqual(sorted(before.values()), ["team-a", "team-a", "team-b", "web"])
        self.node.kill()
        self.node.wait()
        self.start_node()
        for index, (user, roles) in enumerate(cases):
            self.assertIn("lacks the right", Framework(self, user, framework_id=ids[index - 1]).error)
            framework = Framework(self, user, framework_id=ids[index], roles=roles)
            self.assertIn(framework.offer()["allocation_info"]["role"], roles)
            framework.call("RECONCILE")
            self.assert_runs(framework.take("UPDATE")["status"])
        self.assertEqual(self.roles(self.admin), before)

    def test_custom_executors_run_in_the_project(self):
        context = ssl.create_default_context(cafile=self.bob.authority)
        reports = launch_two(self, lambda: http.client.HTTPSConnection(team_cluster.ADDRESS, 5050, context=context, timeout=120),
                             "*", {"Authorization": "Bearer " + self.bob("tokens", "make").stdout.strip()})
        self.assertIn(reports[0]["framework"], self.roles(self.bob))

    def test_two_teams_choose_the_same_id(self):
        for number, user in enumerate((self.alice, self.bob, self.alice)):
            framework = Framework(self, user, framework_id="etl")
            self.assertEqual(framework.id, "etl")
            self.assert_runs(framework.launch(f"e{number}"))
        self.assertEqual(self.roles(self.admin), {"framework-shop.id.etl": "team-a", "framework-blog.id.etl": "team-b"})
        self.assertEqual([task["id"] for task in json.loads(self.bob.http("/tasks?framework_id=etl")[1])["tasks"]], ["e1"])
        self.assertEqual(len(json.loads(self.bob.http("/frameworks?framework_id=etl")[1])["frameworks"]), 1)
        window = {"machine_ids": [{"ip": team_cluster.ADDRESS}], "unavailability": {"start": {"nanoseconds": 4 * 10**18}}}
        self.addCleanup(self.admin.http, "/maintenance/schedule", {})
        self.assertEqual(self.admin.http("/maintenance/schedule", {"windows": [window]})[0], 200)
        self.assertEqual(framework.take("INVERSE_OFFERS")["inverse_offers"][0]["framework_id"], {"value": "etl"})
        self.assertEqual(status_of(self.admin, "/teardown", "frameworkId=etl"), 400)
        self.assertEqual(status_of(self.bob, "/teardown", "frameworkId=etl"), 200)
        self.assertEqual(list(self.roles(self.admin)), ["framework-shop.id.etl"])

    def test_a_hung_framework_keeps_neither_the_ports_nor_its_quota(self):
        Framework(self, self.bob).offer()
        for user in (self.alice, self.bob):
            self.assertEqual(user.http("/v2/apps", {"id": "web", "cmd": "exec sleep 600", "cpus": 0.1, "mem": 32})[0], 201)
            self.addCleanup(user, "services", "remove", "web")
        for user in (self.alice, self.bob):
            until(lambda user=user: json.loads(user.http("/v2/apps/web")[1])["app"]["tasksRunning"], 40, "the app runs")

    def test_an_offer_outside_projects_yields_to_waiting_work(self):
        hung = Framework(self, self.dave)
        offer = hung.offer()
        self.alice("run", "--resources", "ports:[31900-31900]", "--", "true")
        self.assertEqual(hung.take("RESCIND")["offer_id"], offer["id"])

    def test_ports_count_in_the_quota_and_reservations_are_audited_and_hidden(self):
        def reserve(first, last):
            return {"type": "RESERVE", "reserve": {"resources": [ports(first, last, role="harbour", reservation={"principal": "spark"})]}}

        self.admin("teams", "create", "harbour")
        member = self.invite("hana", "developer", "--project", "harbour")
        framework = Framework(self, member, role="harbour")
        self.assertIn("limit of 500 ports", framework.launch("all", resources=[ports(31000, 31800)])["message"])
        self.admin("quota", "set", "harbour", "--limit", "ports:10")
        operations = [reserve(31100, 31105), reserve(31200, 31205)]
        self.assert_runs(framework.launch("few", before=operations, resources=[ports(31300, 31303)]))

        [entry] = [row for row in self.admin.json("audit") if row["what"].startswith("reserve ports")]
        self.assertEqual((entry["who"], entry["what"].split()[1]), ("hana", "ports:[31100-31105]"))
        for user in (self.admin, member, self.alice):
            for text in (user.http("/slaves")[1], user.http("/cluster/v1/agents")[1], user("agents", "--json").stdout):
                self.assertEqual("harbour" in text, user is not self.alice, text)

    def test_doctor_lists_a_team_above_the_default_for_ports(self):
        self.admin("teams", "create", "wide", "--limit", "ports:700")
        framework = Framework(self, self.admin, project="wide")
        self.assert_runs(framework.launch("many", resources=[ports(31100, 31699)]))
        self.assertNotIn("Team wide holds", self.admin("doctor", check=False).stdout)
        self.admin("quota", "set", "wide", "--unlimited", "ports")
        self.assertIn("Team wide holds 600 ports", self.admin("doctor", check=False).stdout)
        self.assertNotIn("Team wide", self.bob("doctor", check=False).stdout)

    def test_frameworks_do_not_get_the_port_of_a_tcp_route(self):
        (self.alice.home / "db.toml").write_text('name = "db"\nkind = "service"\ninstances = 0\nshell = "sleep 600"\n'
                                                 'network.ports = ["db=5432"]\nexpose.tcp = 31500\n')
        self.alice("deploy", "db.toml")
        self.addCleanup(self.alice, "services", "remove", "db")
        framework = Framework(self, self.bob)
        offer = framework.offer()
        [offered] = [one["ranges"]["range"] for one in offer["resources"] if one["name"] == "ports"]
        self.assertEqual((offered[0]["end"], offered[1]["begin"]), (31499, 31501))
        self.assertIn("expose.tcp", framework.launch("routed", offer=offer, resources=[ports(31499, 31500)])["message"])
        self.assert_runs(framework.launch("beside", resources=[ports(31501, 31501)]))

    def test_the_id_of_the_marathon_api_is_taken(self):
        self.assertIn("choose another", Framework(self, self.dave, framework_id="jobs-marathon").error)

    def test_the_header_or_the_role_selects_the_project(self):
        erin = self.invite("erin", "developer", "--project", "shop")
        self.admin("rights", "grant", "erin", "developer", "--project", "blog")
        self.assertRegex(Framework(self, erin).error, "team-b of project blog.*one of these roles.*Cluster-Project")
        for user, choice in ((erin, {"project": "blog"}), (erin, {"role": "team-b/etl"}), (erin, {"roles": ["*", "team-b"]}),
                             (self.admin, {"project": "blog"})):
            self.assertIn(Framework(self, user, **choice).id, self.roles(self.bob))
        for user, choice in ((self.admin, {"role": "team-b"}), (self.admin, {"project": "default"}), (self.dave, {"project": "default"})):
            self.assertRegex(Framework(self, user, **choice).id, r"^framework-\d+$")
        self.assertIn("belongs to role team-b", Framework(self, erin, project="blog", role="team-a").error)
        self.assertIn("give the framework the role team-b", Framework(self, self.bob, role="spark").error)
        self.assertIn("there is no project none", Framework(self, self.admin, project="none").error)
        for project in ("shop", "none", "default"):
            self.assertIn("lacks the right", Framework(self, self.bob, project=project).error)
        call = {"type": "SUBSCRIBE", "subscribe": {"framework_info": {"name": "n", "user": ""}}}
        self.assertEqual(status_of(erin, "/api/v1/scheduler", call, {"Cluster-Project": "blog.1"}), 400)

    def test_an_extra_grant_keeps_a_member_in_her_project(self):
        carol = self.invite("carol", "developer", "--project", "blog")
        self.admin("rights", "grant", "carol", "framework")
        self.assertIn("blog", carol("run", "--", "printenv", "CLUSTER_PROJECT").stdout)
        self.assertIn(Framework(self, carol).id, self.roles(self.bob))
        self.assertIn("lacks the right", Framework(self, carol, framework_id=Framework(self, self.alice).id).error)

    def test_the_principal_is_the_caller_and_reservations_keep_their_own(self):
        framework = Framework(self, self.alice, role="team-a", by_certificate=True)
        self.assertIn("alice", [one.get("principal") for one in json.loads(self.alice.http("/frameworks")[1])["frameworks"]])
        disk = scalar("disk", 10, role="team-a", reservation={"principal": "spark"})
        volume = disk | {"disk": {"persistence": {"id": "v", "principal": "spark"}, "volume": {"container_path": "data", "mode": "RW"}}}
        operations = [{"type": "RESERVE", "reserve": {"resources": [disk | {"scalar": {"value": 20}}]}},
                      {"type": "CREATE", "create": {"volumes": [volume]}}]
        self.assert_runs(framework.launch("stateful", before=operations, resources=[volume]))
        self.alice("exec", "stateful", "--", "touch", "data/file")
        self.assertEqual([row["name"] for row in self.alice.json("volumes")], ["framework-shop.team-a_x00v"])
        self.assertEqual(self.bob.json("volumes"), [])
        self.assertIn({"principal": "spark"}, [one.get("reservation") for one in framework.offer()["resources"]])
        self.alice("frameworks", "remove", framework.id)
        self.assertEqual({one["role"] for one in Framework(self, self.alice).offer()["resources"]}, {"*"})

    def test_a_reserved_volume_belongs_to_its_project(self):
        for name in ("first", "second"):
            self.admin("projects", "create", name, "--role", "lab")
        owner = Framework(self, self.admin, project="first", role="lab")
        disk = scalar("disk", 10, role="lab", reservation={"principal": "spark"})
        volume = disk | {"disk": {"persistence": {"id": "v"}, "volume": {"container_path": "data", "mode": "RW"}}}
        operations = [{"type": "RESERVE", "reserve": {"resources": [disk]}}, {"type": "CREATE", "create": {"volumes": [volume]}}]
        self.assert_runs(owner.launch("writer", before=operations, resources=[volume]))
        self.admin("exec", "first~writer", "--", "touch", "data/file")
        self.admin("frameworks", "remove", owner.id)
        until(lambda: self.admin.json("agents")[0]["tasks"] == 0, 30, "the volume is free")
        for project in ("second", "default", "first"):
            framework = Framework(self, self.admin, project=project, role="lab")
            offer = framework.offer()
            self.assertEqual("persistence" in json.dumps(offer), project == "first", project)
            if project != "first":
                self.admin("frameworks", "remove", framework.id)
        self.assert_runs(framework.launch("reader", offer=offer, resources=[volume]))
        self.admin("exec", "first~reader", "--", "test", "-e", "data/file")
        self.assertIn("volumes and secrets are kept", self.admin("projects", "remove", "first").stderr)
        self.assertIn("framework-first.", self.admin("volumes").stdout)
        self.assertIn("role lab keeps disk:10", self.admin("projects", "remove", "--volumes", "first").stderr)
        until(lambda: "framework-first." not in self.admin("volumes").stdout, 30, "the volume is deleted")

    def test_removing_a_project_ends_its_frameworks(self):
        self.admin("teams", "create", "short")
        framework = Framework(self, self.admin, project="short")
        self.assert_runs(framework.launch("doomed"))
        self.admin("projects", "remove", "short")
        self.assertEqual(self.admin.json("task", "doomed")["state"], "killed")
        self.assertIn("removed", Framework(self, self.admin, framework_id=framework.id).error)

    def test_lists_and_events_show_what_the_caller_may_see(self):
        viewer = self.invite("vera", "viewer", "--project", "blog")
        streams = [EventStream(self, send(user, "/api/v1", {"type": "SUBSCRIBE"})) for user in (self.admin, viewer)]
        for user in (self.alice, self.bob):
            user("run", "--name", f"job-of-{user.name}", "--", "true")
            self.assert_runs(Framework(self, user, name=f"of-{user.name}").launch(f"task-of-{user.name}"))
        until(lambda: all("task-of-bob" in json.dumps(one.seen) for one in streams), 30, "the events")
        self.assertIn("task-of-alice", json.dumps(streams[0].seen))
        self.assertIn("job-of-bob", json.dumps(streams[1].seen))
        self.assertNotRegex(json.dumps(streams[1].seen), "alice|shop")
        for expected, sources in {"job-of-bob": "/state /tasks /frameworks GET_STATE GET_TASKS", "task-of-bob": "/tasks GET_TASKS",
                                  "of-bob": "/state-summary GET_FRAMEWORKS", "team-b": "/roles /quota GET_ROLES GET_QUOTA",
                                  "agent-": "/slaves GET_AGENTS", "version": "GET_VERSION"}.items():
            for source in sources.split():
                request = (source,) if source.startswith("/") else ("/api/v1", {"type": source})
                text = viewer.http(*request)[1]
                self.assertIn(expected, text, source)
                self.assertNotRegex(text, "team-a" if expected == "team-b" else "alice|shop", source)
        # Simultaneous requests are answered from one view.
        for user, connection in [(user, send(user, "/tasks", "")) for user in (self.admin, self.bob, self.alice) * 5]:
            self.addCleanup(connection.close)
            self.assertEqual(b"task-of-alice" in connection.getresponse().read(), user is not self.bob)
        self.admin("rights", "grant", "vera", "viewer", "--project", "shop")
        until(lambda: not streams[1].is_alive(), 30, "the stream ends with its filter")
        self.assertTrue(streams[0].is_alive())

    def test_a_member_changes_nothing_of_the_cluster(self):
        agent = {"agent_id": {"value": self.bob.json("agents")[0]["id"]}}
        calls = {"GET_METRICS": {}, "UPDATE_WEIGHTS": {}, "UPDATE_MAINTENANCE_SCHEDULE": {"schedule": {}}, "START_MAINTENANCE": {},
                 "STOP_MAINTENANCE": {}, "REMOVE_QUOTA": {"role": "none"}, "SET_QUOTA": {"quota_request": {"role": "team-a"}},
                 "UPDATE_QUOTA": {"quota_configs": [{"role": "team-b"}]}, "DRAIN_AGENT": agent, "DEACTIVATE_AGENT": agent,
                 "MARK_AGENT_GONE": agent, "RESERVE_RESOURCES": agent, "DESTROY_VOLUMES": agent}
        for user in (self.bob, self.dave):
            self.assertEqual(user.http("/metrics/snapshot")[0], 403)
            for kind, content in calls.items():
                self.assertEqual(user.http("/api/v1", {"type": kind, kind.lower(): content})[0], 403, kind)


if __name__ == "__main__":
    team_cluster.main()
