"""Default resources, and disk limits for stored data, as a member of a team meets them."""
import json
import os
import shutil
import unittest

import team_cluster
from docker_api import Registry
from harness import HAS_ADAPTERS, until

MIB = 1 << 20


class QuotaTest(team_cluster.TeamTest):
    def limit(self, amounts):
        self.admin("quota", "remove", "team-a")
        self.admin("quota", "set", "team-a", "--limit", amounts)

    def quota(self):
        return self.alice.json("quota", "show", "team-a")[0]

    def await_stored(self, mebibytes):
        until(lambda: self.quota()["stored_bytes"] // MIB == mebibytes, 30, f"{mebibytes} MiB count")

    def deploy(self, name, shell, *options, **more):
        self.addCleanup(self.alice, "services", "remove", "--wait", name, check=False)
        if "--wait" in options:
            more["deployment"] = {"healthy_for": "50ms"}
        self.alice("deploy", *options, "-", input=json.dumps({"name": name, "kind": "service", "shell": shell, **more}))

    def running(self, name):
        return [task["id"] for task in self.alice.json("tasks")
                if task["state"] == "running" and task["id"].startswith(f"shop~{name}.")]

    def test_an_update_at_a_full_quota_gets_advice_that_works(self):
        self.limit("cpus:0.3")
        job = {"name": "full", "kind": "service", "instances": 3, "cpus": 0.1, "mem": 32, "deployment": {"healthy_for": "50ms"}}
        self.addCleanup(self.alice, "services", "remove", "--wait", "full")
        self.alice("deploy", "--wait", "-", input=json.dumps(job | {"shell": "exec sleep 600"}))
        job["shell"] = "exec sleep 601"
        self.assertNotIn("healthy_min", self.alice("plan", "-", input=json.dumps(job | {"cpus": 0.2}), check=False).stdout)
        self.assertIn("healthy_min = 66", self.alice("plan", "-", input=json.dumps(job), check=False).stdout)
        self.alice("deploy", "-", input=json.dumps(job))
        until(lambda: "healthy_min = 66" in self.alice("why", "full", check=False).stdout, 20, "the advice")
        job["deployment"]["healthy_min"] = 66
        self.alice("deploy", "--wait", "-", input=json.dumps(job))

    def test_defaults_of_a_project_replace_only_what_was_not_requested(self):
        self.limit("none")
        self.assertIn("not gpus:1", self.alice.refused("projects", "set", "shop", "--default-resources", "gpus:1"))
        self.assertEqual(self.alice.http("/cluster/v1/projects/shop", {"default_resources": "cpus:0.25;mem:48MiB"})[0], 200)
        self.addCleanup(self.alice, "projects", "set", "shop", "--default-resources", "none")
        for _ in range(2):
            self.deploy("plain", "exec sleep 600", "--wait")
        self.assertEqual(len(self.alice.json("versions", "plain")), 1)
        self.assertEqual(self.quota()["used"], "cpus:0.25;mem:48")
        self.deploy("exact", "exec sleep 600", "--wait", mem=32)
        self.assertEqual(self.quota()["used"], "cpus:0.5;mem:80")
        self.assertIn("mem = 32", self.alice("job", "--file", "exact").stdout)
        self.alice("run", "--name", "once", "--cpus", "0.1", "--", "true")
        self.assertRegex(self.alice("job", "--file", "once").stdout, r"(?s)cpus = 0.1\n.*mem = 48\n")

    @unittest.skipUnless(HAS_ADAPTERS and all(map(shutil.which, ["busybox", "skopeo"])), "it needs the adapters, busybox and skopeo")
    def test_compose_needs_no_memory_limit_and_its_image_and_layer_count(self):
        self.limit("cpus:1;mem:1GiB;disk:20")
        service = {"image": Registry().image, "command": ["sleep", "600"], "stop_signal": "SIGKILL", "restart": "on-failure"}
        (self.alice.home / "compose.yaml").write_text(json.dumps({"name": "shop", "services": {"app": service}}))
        self.addCleanup(self.alice, "services", "remove", "--wait", "app", check=False)
        for _ in range(2):
            self.alice("deploy", "--wait", "compose.yaml")
        self.assertEqual(len(self.alice.json("versions", "app")), 1)
        self.assertIn("mem:128", self.quota()["used"])
        until(lambda: self.quota()["stored_bytes"] > MIB, 30, "the image counts")
        self.alice("exec", "app", "--", "busybox", "dd", "if=/dev/zero", "of=/f", "bs=1M", "count=25", check=False)
        until(lambda: "waits: role team-a is over its disk limit" in self.alice("why", "app", check=False).stdout, 30, "it waits")
        self.alice("services", "remove", "--wait", "app")
        self.await_stored(0)

    @unittest.skipUnless(HAS_ADAPTERS and all(map(shutil.which, ["busybox", "skopeo"])), "it needs the adapters, busybox and skopeo")
    def test_a_memory_limit_of_compose_counts_in_full(self) -> None:
        self.limit("mem:1GiB")
        service = {"image": Registry().image, "command": ["sleep", "600"], "stop_signal": "SIGKILL", "mem_limit": "200m"}
        (self.alice.home / "compose.yaml").write_text(json.dumps({"name": "shop", "services": {"bounded": service}}))
        self.addCleanup(self.alice, "services", "remove", "--wait", "bounded", check=False)
        self.alice("deploy", "compose.yaml")
        self.assertIn("mem:200", self.quota()["used"])

    def test_a_memory_limit_above_the_request_counts_in_full(self) -> None:
        self.limit("mem:1GiB")
        for _ in range(2):
            self.deploy("elastic", "exec sleep 600", "--wait", mem=16, mem_max=48)
        self.assertEqual(len(self.alice.json("versions", "elastic")), 1)
        self.assertIn("mem:48", self.quota()["used"])
        self.deploy("open", "exec sleep 600", "--wait", mem=16, mem_burst=True)
        self.assertIn("mem:176", self.quota()["used"])

    def test_restores_and_copies_stop_at_the_limit(self):
        def remove_volumes():
            for volume in self.alice.json("volumes"):
                self.alice("volumes", "remove", volume["name"])
            self.await_stored(0)

        self.limit("disk:40")
        self.addCleanup(remove_volumes)
        for size in (12, 6):
            self.alice("run", "--volume", "table:v", "--", "sh", "-c", f"yes | head -c {size}M >v/rows")
            self.alice("volumes", "backup", "table", f"{size}.tar.zst")
        shutil.copy(self.alice.home / "12.tar.zst", self.alice.home / "bare.tar.zst")  # It has no manifest.
        self.await_stored(6)
        self.limit("disk:10")

        for action, word in (("restore", "12.tar.zst"), ("restore", "bare.tar.zst"), ("snapshot", "now"), ("copy", "twin")):
            self.assertIn("would bring role team-a over its disk limit of 10 MiB", self.alice.refused("volumes", action, "table", word))
        self.assertEqual([one.stat().st_size for one in (self.base / "node/agent/volumes").rglob("rows")], [6 * MIB])
        self.alice("volumes", "restore", "table", "6.tar.zst")
        self.limit("disk:13")
        self.alice("volumes", "restore", "table", "bare.tar.zst")

    @unittest.skipUnless(all(map(shutil.which, ["buildah", "skopeo"])), "it needs buildah and skopeo")
    def test_a_build_must_fit_the_limit(self):
        context = self.alice.home / "large"
        context.mkdir()
        (context / "Dockerfile").write_text("FROM scratch\nCOPY data /\n")
        (context / "data").write_bytes(os.urandom(3 * MIB))
        storage = self.base / "storage.conf"
        storage.write_text(f'[storage]\ndriver = "vfs"\ngraphroot = "{self.base}/layers"\nrunroot = "{self.base}/run"\n')
        variables = {"CONTAINERS_STORAGE_CONF": str(storage), "BUILDAH_ISOLATION": "chroot"}
        self.limit("disk:2")
        self.assertIn("over its disk limit of 2 MiB", self.alice.refused("build", "large", context, variables=variables))
        self.limit("disk:20")
        self.alice("build", "large", context, variables=variables)

        def build(user, mebibytes=3):
            (context / "data").write_bytes(os.urandom(mebibytes * MIB))
            return user("build", "large", context, variables=variables).stdout.strip()

        self.limit("disk:8")
        foreign, used = build(self.bob), build(self.alice, 1)
        self.alice("run", "--image", used, "--", "/absent", check=False)
        self.await_stored(0)
        loop = [build(self.alice) for _ in range(3)]
        store = self.base / "node/agent/built-images"
        self.assertEqual({one.name[-64:] for one in store.glob("images/*")}, {one[-64:] for one in (foreign, used, *loop[1:])})
        self.assertEqual(sum(one.stat().st_size for one in store.glob("blobs/*/*")) // MIB, 10)

    def test_logs_count(self):
        self.limit("disk:2")
        self.assertIn("over its disk limit of 2 MiB", self.alice.refused("run", "--", "sh", "-c", "printf %04000000d 0; exec sleep 600"))
        self.await_stored(0)

    def test_a_team_over_its_limit_loses_only_growing_tasks_and_recovers_by_itself(self):
        def shell(script):
            return "run", "--volume", "data:v", "--", "sh", "-c", script

        self.limit("disk:10")
        self.addCleanup(self.alice, "volumes", "remove", "data")
        self.deploy("idle", "exec sleep 600", "--wait")
        [idle] = self.running("idle")
        self.alice(*shell("head -c 3M /dev/zero >v/small"))
        self.alice("volumes", "snapshot", "data", "first")
        self.await_stored(6)

        self.deploy("db", "mkdir v/once && head -c 12M /dev/zero >v/big; exec sleep 600", volumes=["data:v"])
        until(lambda: "waits: role team-a is over its disk limit" in self.alice("why", "db", check=False).stdout, 30, "it waits")
        self.assertIn("disk_quota", self.alice("why", "db", check=False).stdout)
        self.assertIn("over its disk limit", self.alice.refused("volumes", "snapshot", "data", "second"))
        self.alice.refused(*shell("head -c 12M /dev/zero >v/more"))
        self.bob(*shell("head -c 12M /dev/zero >v/more"))

        self.assertEqual(int(self.alice(*shell("wc -c <v/small; rm v/big v/more")).stdout), 3 * MIB)
        until(lambda: self.running("db"), 30, "it runs again")
        self.alice("volumes", "remove", "data.first")
        self.await_stored(3)
        self.assertEqual(self.running("idle"), [idle])


if __name__ == "__main__":
    team_cluster.main()
