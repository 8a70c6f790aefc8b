"""The audit log has the changes that agents carry out, survives a flood, and reports its gaps."""
import http.client
import json
import ssl
import unittest
from concurrent.futures import ThreadPoolExecutor

import team_cluster
from harness import HAS_ADAPTERS, SLOWNESS, until

API = "/cluster/v1/"


class AuditTest(team_cluster.TeamTest):
    def entries(self, text):
        return until(lambda: [row for row in self.admin.json("audit") if text in row["what"] and not row["refused"]],
                     10, f"an entry has {text}")

    def test_changes_of_volumes_name_their_user(self):
        for user, prefix in ((self.alice, "shop~"), (self.admin, "")):
            user("run", "--volume", "data:data", "--", "touch", "data/file")
            user("volumes", "snapshot", "data", "monday")
            user("volumes", "backup", "data", "data.tar.zst")
            user("volumes", "restore", "--force", "data", "data.tar.zst")
            user("volumes", "copy", "data", "twin")
            user("volumes", "remove", "data")
            for action in ("snapshot", "copy", "back up", "restore", "remove"):
                self.assertEqual({row["who"] for row in self.entries(f"{action} volume {prefix}data ")}, {user.name})

    def test_each_command_has_one_entry_with_its_token(self):
        (self.alice.home / "idle.toml").write_text('name = "idle"\ncommand = ["sleep", "600"]\n')
        self.alice("submit", "idle.toml")
        until(lambda: any(task["state"] == "running" for task in self.alice.json("tasks")), 30, "it runs")
        token = self.alice("tokens", "make").stdout.strip()
        for word in ("a b\n", "a b\n", "x" * 5000):
            self.alice("exec", "--token", token, "idle", "--", "echo", word)

        until(lambda: len(self.entries("exec on task")) == 3, 10, "all are audited")
        rows = self.entries("exec on task")
        self.assertEqual([row["what"].partition(": ")[2] for row in rows], ["echo"] * 3)
        self.assertEqual({row["who"] for row in rows}, {f"alice (token {token.split('_')[1]})"})

    def test_values_and_arguments_need_the_right_exec(self) -> None:
        vera = self.invite("vera", "viewer")
        rita = self.invite("rita", "view", "run", "--project", "shop")
        common = {"env": {"A": "hunter2"}, "kill_grace": "0s", "cpus": 0.01}
        for word in ("hunter2", "hunter2b"):
            service = {"name": "db", "kind": "service", "command": ["sh", "-c", "exec sleep 600", f"-p{word}"]}
            self.alice("deploy", "--force", "-", input=json.dumps(common | service))
        self.addCleanup(self.alice, "kill", "db")
        self.alice("submit", "-", input=json.dumps(common | {"name": "dump", "shell": "true -phunter2", "schedule": "0 0 1 1 *"}))
        task = until(lambda: [one for one in self.alice.json("tasks") if one["id"].startswith("shop~db.2")
                              and one["state"] == "running"], 30, "it runs")[0]["id"]
        commands = [("job", "shop~db.2", "--file"), ("job", "shop~dump", "--file"), ("task", task, "--json"),
                    ("versions", "shop~db", "--diff", "--show-values")]
        paths = [API + "jobs/shop~db.2", API + f"tasks/jobs/{task}"]
        paths += ["/projects/shop/v2/apps", "/projects/shop/v1/scheduler/jobs"] if HAS_ADAPTERS else []
        for user, sees in ((self.alice, True), (vera, False)):
            for route in commands + paths:
                with self.subTest(user=user.name, route=route):
                    text = user.http(route)[1] if isinstance(route, str) else user(*route).stdout
                    self.assertEqual(("hunter2" in text, "(hidden)" in text), (sees, not sees), text)

        self.assertIn('"exec"', rita.refused("deploy", "-", input=rita("job", "db", "--file").stdout))
        self.assertIn('"exec"', rita.refused("export", "shop", "copy"))
        self.alice("export", "shop", "copy")
        self.assertEqual((self.alice.home / "copy/db.toml").stat().st_mode & 0o777, 0o600)

    def test_the_inputs_of_an_array_need_the_right_exec(self) -> None:
        ivy = self.invite("ivy", "view", "run", "--project", "shop")
        spec = {"name": "urls", "inputs": ["hunter3-a", "hunter3-b"], "cpus": 0.01, "shell": "false"}
        ended = self.alice("submit", "--wait", "-", input=json.dumps(spec), check=False).stdout.strip()
        waiting = self.alice("submit", "-", input=json.dumps(spec | {"name": "queued", "cpus": 5000})).stdout.strip()
        self.addCleanup(self.alice, "kill", waiting)
        task = self.alice.json("job", ended)["failed_tasks"][0]["task"]
        private = [("job", ended, "--json"), ("job", ended, "--file"), ("tasks", "--job", ended, "--json"),
                   ("tasks", "--job", waiting, "--json"), ("task", task, "--json"), ("why", task), ("why", ended),
                   ("task", f"{waiting}.main.0.1", "--json"), API + f"jobs/{ended}", API + "tasks",
                   API + f"tasks/jobs/{task}"]
        public = [("jobs", "--json"), ("events", "--job", ended, "--json"), API + "overview"]
        for user in self.alice, ivy:
            for route in private + public:
                with self.subTest(user=user.name, route=route):
                    text = user.http(route)[1] if isinstance(route, str) else user(*route).stdout
                    self.assertIn("queued" if waiting in str(route) else "urls", text)
                    self.assertEqual("hunter3" in text, user is self.alice and route in private, text)
            for search in "search=hunter3-a", "input=hunter3-a":
                self.assertEqual(ended in user.http(API + "tasks?" + search)[1], user is self.alice, search)

        self.assertIn('"exec"', ivy.refused("submit", "-", input=ivy("job", ended, "--file").stdout))

    @unittest.skipUnless(HAS_ADAPTERS, "needs the importers")
    def test_imported_files_are_private(self) -> None:
        (self.bob.home / "compose.yaml").write_text('services: {db: {image: "db:1", environment: {A: hunter2}}}')
        self.bob("import", "--dir", "jobs", "compose.yaml")
        self.assertEqual((self.bob.home / "jobs/db.toml").stat().st_mode & 0o777, 0o600)

    def test_denials_of_one_user_do_not_hide_those_of_another(self):
        for _ in range(30):
            self.assertEqual(self.bob.http(API + "roles/r/weight", {"weight": 2})[0], 403)
        self.alice.refused("roles", "r", "--weight", "2")

        until(lambda: self.admin.json("audit", "--refused", "--who", "alice"), 10, "her denial is audited")
        self.assertLess(len(self.admin.json("audit", "--refused", "--who", "bob")), 30)

    def test_export_continues_with_the_earliest_entries(self):
        rows = self.admin.json("audit")
        self.assertEqual(self.admin.json("audit", "--after", rows[0]["position"], "--limit", 2), rows[1:3])
        self.assertEqual(self.admin.json("audit", "--after", 0, "--limit", 2), rows[:2])

    def test_filters_of_the_route_mean_what_the_options_mean(self):
        self.alice("secrets", "set", "one", input="x")
        self.assertEqual(self.alice.http(API + "secrets/shop~two", {"value": "eA=="})[0], 200)
        self.bob.refused("secrets", "set", "shop~three", input="x")
        until(lambda: self.admin.json("audit", "--refused"), 10, "the denial is audited")

        for query, options in ("refused=true", ["--refused"]), ("who=alice", ["--who", "alice"]):
            rows = json.loads(self.admin.http(API + "audit?limit=20000&" + query)[1])["rows"]
            self.assertEqual({row["position"] for row in rows},
                             {row["position"] for row in self.admin.json("audit", "--limit", 20000, *options)})
        self.assertEqual(self.admin.http(API + "audit?refused")[0], 400)

    def test_flood_evicts_its_own_entries_and_exports_report_the_gap(self):
        headers = {"Authorization": "Bearer " + self.bob("tokens", "make").stdout.strip(), "X-Cluster-Request": "1",
                   "Content-Type": "application/json"}
        before = self.admin.json("audit")
        after = before[-1]["position"]
        self.assertEqual(self.admin("audit", "--after", 1).stderr, "")

        def flood(number):
            connection = http.client.HTTPSConnection(team_cluster.ADDRESS, 5050, timeout=30 * SLOWNESS,
                                                     context=ssl.create_default_context(cafile=self.bob.authority))
            self.addCleanup(connection.close)
            for _ in range(1260):
                connection.request("POST", f"{API}secrets/blog~s{number}", b'{"value": "eA=="}', headers)
                response = connection.getresponse()
                self.assertEqual(response.status, 200, response.read())

        with ThreadPoolExecutor(8) as pool:
            list(pool.map(flood, range(8)))

        rows = self.admin.json("audit")
        self.assertGreater(len(rows), 9000)
        self.assertLessEqual({row["position"] for row in before if "bob" not in row["who"]},
                             {row["position"] for row in rows})
        evicted = max(row["last_evicted"] or 0 for row in rows)
        for options in ((), ("--limit", 100000), ("--who", "nobody")):
            self.assertIn(f"the last at {evicted};", self.admin.refused("audit", "--after", after, *options))
            self.assertEqual(self.admin("audit", "--after", evicted, *options).stderr, "")
        export = self.admin("audit", "--json-lines", "--since", "1h", check=False)
        self.assertEqual((export.returncode, len(export.stdout.splitlines())), (1, len(rows)))
        page = json.loads(self.admin.http(API + "audit?limit=10000")[1])
        self.assertIn(evicted, [row.get("last_evicted") for row in page["rows"]])


if __name__ == "__main__":
    team_cluster.main()
