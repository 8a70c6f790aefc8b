#!/usr/bin/env python3
"""An application that an earlier version has deployed keeps its data and results when it is deployed again.

The tests store the specs and notes which that version made of the same Compose files."""
import hashlib
import json

from harness import until
from namespaces import run_in_namespaces
from test_image_services import ImageServicesCase
from test_web import Browser, address_of


class EarlierApplicationsTest(ImageServicesCase):
    def store_earlier(self, project, name, kind, succeeds=False, **keys):
        self.cluster("projects", "create", project, check=True)
        job = json.dumps({"name": name, "kind": kind, "cpus": 0.05, "deployment": {"healthy_for": "0s"}} | keys
                         if kind == "service" else {"name": name} | keys)
        done = self.cluster("deploy" if kind == "service" else "submit", "--project", project, "-", input=job, check=True)
        job_id = done.stdout.strip()
        until(lambda: self.cluster.job(job_id)["state"] == "succeeded" if succeeds else self.running(f"{project}~{name}"),
              30, f"{name} has started")
        note = kind if kind == "service" else f"batch {'0' * 16} {'succeeded ' * succeeds}{job_id.split('~')[-1]}"
        Browser(address_of(self.cluster)).post(f"projects/{project}", json.dumps({"notes": {"application.job." + name: note}}))

    def test_a_database_finds_the_volume_that_its_image_name_gave_it(self):
        path = "/var/lib/postgresql"
        image = self.image("postgres", path + "/data")
        volume = "db-var-lib-postgresql-" + hashlib.sha256(f"db:{path}".encode()).hexdigest()[:6]
        self.store_earlier("shop", "db", "service", image=image, colocate="volumes", volumes=[f"{volume}:{path}"])
        self.shell("shop~db", f"mkdir {path}/data; echo rows >{path}/data/table")

        self.deploy("shop", {"db": {"image": image}})

        self.assertEqual(["rows"], self.shell("shop~db.2", f"cat {path}/data/table"))

    def test_data_in_no_volume_is_given_up_only_by_force(self):
        image = self.image("vectors", "/store")
        for project, line in ("idle", "echo 1 >/pid"), ("search", "mkdir /store; echo rows >/store/table"):
            self.store_earlier(project, "db", "service", image=image)
            self.shell(project + "~db", line)

        self.deploy("idle", {"db": {"image": image}})
        done = self.deploy("search", {"db": {"image": image}}, check=False)

        self.assertRegex(done.stderr, "db has data in .*:/store")
        self.assertEqual(["rows"], self.shell("search~db.1", "cat /store/table"))
        self.cluster("deploy", "--force", self.cluster.base + "/search", check=True)

    def test_a_finished_batch_runs_again_only_after_a_change(self):
        seed = {"image": self.image("plain"), "command": ["sh", "-c", "true"]}
        self.store_earlier("seeded", "seed", "batch", succeeds=True, **seed)

        for _ in range(2):
            self.assertIn("seed: unchanged", self.deploy("seeded", {"seed": seed | {"restart": "no"}}).stderr)
        self.assertEqual([], self.cluster.json("services", "--project", "seeded"))

        done = self.deploy("seeded", {"seed": seed | {"restart": "no", "environment": {"ROWS": "2"}}})
        self.assertIn("deploying version 1", done.stderr)

    def test_a_running_batch_with_a_volume_becomes_a_service(self):
        db = {"image": self.image("plain"), "volumes": ["data:/data"]}
        self.store_earlier("nameless", "db", "batch", colocate="volumes", **db)
        self.shell("nameless~db", "echo rows >/data/table")
        [batch] = self.running("nameless~db")

        self.deploy("nameless", {"db": db | {"restart": "no"}}, volumes={"data": {}})

        self.assertEqual(["rows"], self.shell("nameless~db.1", "cat /data/table"))
        self.assertEqual([], self.running(batch.rsplit(".", 3)[0]))


if __name__ == "__main__":
    run_in_namespaces("--net")
