"""`KINDS show NAME` agrees with `KINDS list` on a cluster that teams share."""
import json

import team_cluster


class ShowTest(team_cluster.TeamTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.alice("secrets", "set", "one", input="value")
        cls.alice("run", "--schedule", "@yearly", "--name", "yearly", "--", "true")
        cls.alice("run", "--name", "batch", "--volume", "one:data:10", "--", "true")
        cls.alice("deploy", "-", input='name = "one"\nkind = "service"\ninstances = 0\nshell = "true"\n'
                  'network.ports = [80]\nexpose.host = ["shop.example.org"]\n')
        cls.alice("tokens", "make")
        cls.admin("reserve", "team-a", "--agents", "1")

    def test_every_kind_shows_the_fields_of_its_list(self):
        for kind in ("services schedules secrets volumes agents frameworks roles reservations tokens rights members masters "
                     "identities join-tokens context").split():
            with self.subTest(kind):
                row = self.admin.json(kind, "list")[0]
                key = "id" if row.get("id") else "name"
                shown = self.admin.json(kind, "show", row[key])
                [shown] = shown if kind in ("volumes", "rights") else [shown]
                self.assertEqual((list(shown), shown[key]), (list(row), row[key]))
                self.assertIn([key, str(row[key])], map(str.split, self.admin(kind, "show", row[key]).stdout.splitlines()))
                self.assertIn("absent", self.admin.refused(kind, "show", "absent"))

    def test_keys_namespaces_and_leases(self):
        self.admin("kv", "put", "--lease", "10m", "colour", "blue")
        self.assertEqual(self.admin("kv", "show", "colour").stdout, "blue\n")
        for kind, key in (("namespaces", "name"), ("leases", "lease")):
            row = self.admin.json("kv", kind)[0]
            self.assertEqual(self.admin.json("kv", kind, "show", row[key]), row)
            self.assertIn("absent", self.admin.refused("kv", kind, "show", "absent"))

    def test_jobs_and_tasks_are_shown_as_by_the_singular(self):
        self.assertEqual(self.alice.json("jobs", "show", "batch"), self.alice.json("job", "batch"))
        task = self.alice.json("tasks", "batch")[0]["id"]
        self.assertEqual(self.alice.json("tasks", "show", task), self.alice.json("task", task))

    def test_a_name_means_the_object_of_the_users_project(self):
        for kind, name in (("services", "one"), ("secrets", "one"), ("volumes", "one"), ("routes", "one"), ("schedules", "yearly")):
            with self.subTest(kind):
                self.assertIn("shop~" + name, self.alice(kind, "show", name).stdout)
                self.assertIn("shop~" + name, self.admin(kind, "show", name, "--project", "shop").stdout)
                self.assertIn(f"did you mean shop~{name}?", self.admin.refused(kind, "show", name))
                self.assertNotIn("shop", self.bob.refused(kind, "show", name))
                self.bob.refused(kind, "show", "shop~" + name)

    def test_http_deploys_a_service_without_instances(self):
        idle = {"name": "idle", "project": "shop", "kind": "service", "instances": 0, "shell": "true"}
        self.assertEqual(self.alice.http("/cluster/v1/jobs", idle)[0], 400)
        for route in ("plan", "services"):
            status, text = self.alice.http("/cluster/v1/" + route, idle)
            self.assertEqual(status, 200, text)
        self.assertEqual(self.alice.json("services", "show", json.loads(text)["name"])["instances"], 0)


if __name__ == "__main__":
    team_cluster.main()
