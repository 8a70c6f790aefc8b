"""Errors, waiting tasks and failed launches have typed reasons, in `--json` and over HTTP."""
import json

import team_cluster
from harness import until

API = "/cluster/v1/"


class ReasonsTest(team_cluster.TeamTest):
    def error_of(self, user, *arguments):
        done = user(*arguments, "--json", check=False)
        self.assertEqual((done.returncode != 0, done.stdout), (True, ""))
        return json.loads(done.stderr.splitlines()[-1])

    def test_command_and_route_give_the_same_error(self):
        missing = self.error_of(self.admin, "services", "show", "web")
        self.assertEqual(missing["reason"], {"name": "no_such_object", "values": {"kind": "service", "name": "web"}})
        self.assertEqual(json.loads(self.admin.http(API + "services/web")[1]), missing)

        denied = self.error_of(self.bob, "scale", "shop~web", "2")
        self.assertEqual(denied["reason"], {"name": "missing_right", "values": {"right": "run", "job": "shop~web"}})
        self.assertEqual(json.loads(self.bob.http(API + "services/shop~web/scale", {"instances": 2})[1]), denied)

    def test_other_errors_are_json_too(self):
        self.assertEqual(self.error_of(self.admin, "jobs", "--no-such-option")["code"], "invalid_argument")
        self.assertEqual(self.error_of(self.admin, "jobs", "--token", "cluster_1_2")["reason"]["name"], "invalid_token")
        self.assertNotIn("{", self.admin.refused("services", "show", "web"))

    def test_an_error_keeps_its_reason_when_a_step_adds_words(self):
        maker = self.invite("maker", "permissions", "developer")
        error = self.error_of(maker, "teams", "create", "crew", "--limit", "cpus:1")
        self.assertIn("is incomplete", error["error"])
        self.assertEqual((error["reason"]["name"], error["reason"]["values"]["right"]), ("missing_right", "agents"))

    def test_each_way_to_exceed_a_limit_has_the_same_reason(self):
        job = {"role": "tight", "cpus": 0, "mem": 16, "shell": "exec sleep 600"}
        files = {"service": job | {"name": "grows", "kind": "service", "instances": 0},
                 "schedule": job | {"name": "later", "schedule": "0 0 30 1 *"}}
        for file in files.values():
            self.assertEqual(self.admin.http(API + "services", file)[0], 200)
        self.admin("quota", "set", "tight", "--limit", "cpus:1", "--priority-max", "1")

        for path, body in (("jobs", job | {"name": "new", "priority": 2}), ("services/grows/scale", {"instances": 1}),
                           ("schedules/later/run", {})):
            with self.subTest(path):
                reason = json.loads(self.admin.http(API + path, body)[1])["reason"]
                self.assertEqual(reason, {"name": "over_role_limit", "values": {"role": "tight"}})

    def test_each_command_that_needs_a_free_volume_has_the_same_reason(self):
        self.alice("submit", "-", input=json.dumps({"name": "user", "shell": "exec sleep 600", "volumes": [
            {"kind": "persistent", "source": "busy", "target": "data"}]}))
        until(lambda: any(row["tasks"] for row in self.alice.json("volumes")), 30, "a task uses it")
        for words in ("remove", "busy"), ("backup", "busy", "busy.tar.zst"):
            self.assertEqual(self.error_of(self.alice, "volumes", *words)["reason"]["name"], "volume_in_use")

    def test_tasks_say_why_they_wait_or_could_not_start(self):
        self.admin("quota", "set", "small", "--limit", "cpus:0.1")
        cases = [({"cpus": 9000, "mem": 1}, "no_agent_fits", {"needs": "cpus:9000;mem:1"}),
                 ({"cpus": 0.2, "role": "small"}, "quota_exceeded", {"role": "small"}),
                 ({"secrets": [{"name": "absent", "variable": "A"}]}, "secret_missing", {}),
                 ({"command": ["/no such"]}, "program_not_found", {"program": "/no such"}),
                 ({"command": ["/etc/passwd"]}, "program_not_executable", {"program": "/etc/passwd"})]
        for settings, name, values in cases:
            with self.subTest(name):
                status, text = self.admin.http(API + "jobs", {"name": "j", "command": ["true"]} | settings)
                self.assertEqual(status, 200, text)
                job = json.loads(text)["id"]

                def details(rows, job=job, name=name):
                    return [row["detail"] for row in rows if row["job"] == job and (row["detail"] or {}).get("name") == name]

                detail = until(lambda: details(self.admin.json("tasks")), 30, name)[0]
                self.assertLessEqual(values.items(), detail["values"].items())
                self.assertIn(detail, details(json.loads(self.admin.http(API + "tasks")[1])["rows"]))
                self.assertIn(detail, details(json.loads(self.admin.http(API + "calls/tasks", {})[1])))


if __name__ == "__main__":
    team_cluster.main()
