#!/usr/bin/env python3
"""A Compose application moves with its volumes to a site whose pool has no machine yet."""
import json
import os
import shutil
import unittest
from pathlib import Path

from harness import Cluster, ClusterTest, until
from namespaces import command, run_in_namespaces

POOL = """name = "b"
provider = "local"
attributes.cloud = "b"
types = [{ name = "medium", resources = "cpus:4;mem:4GiB" }]
"""

# It continues the numbers in a file. Printing a number acknowledges it.
COUNTER = """touch {0}; n=$(wc -l <{0})
while :; do n=$((n + 1)); echo $n >>{0}; echo $n; sleep 0.1; done"""


@unittest.skipUnless(all(map(shutil.which, ("buildah", "busybox", "nft"))),
                     "needs buildah, busybox-static, nftables")
class SiteDrain(ClusterTest):
    @classmethod
    def setUpClass(cls):
        command("ip", "link", "set", "lo", "up")
        cls.cluster = Cluster("--agents", "3")
        base = cls.cluster.base
        os.chmod(base, 0o755)
        os.makedirs(f"{base}/files/bin")
        shutil.copy(shutil.which("busybox"), f"{base}/files/bin")
        for name in ("sh", "cat", "sleep", "touch", "true", "wc"):
            os.symlink("busybox", f"{base}/files/bin/{name}")
        cls.image = f"oci:{base}/image:1"
        for step in (("from", "--name", "c", "scratch"), ("copy", "c", f"{base}/files", "/"),
                     ("config", "--env", "PATH=/bin", "--stop-signal", "SIGKILL", "c"), ("commit", "c", cls.image)):
            command("buildah", "--root", f"{base}/b", "--runroot", f"{base}/r", "--storage-driver", "vfs", *step)
        command("chmod", "-R", "a+rX", f"{base}/image")

    def ok(self, *arguments, **options):
        return self.cluster(*arguments, check=True, **options).stdout

    def test_an_application_arrives_with_its_data(self):
        volumes = {"db": "data", "web": "files", "worker": "files"}
        services = {name: {"image": self.image, "restart": "always", "volumes": [f"{volume}:/v"],
                           "command": ["sh", "-c", COUNTER.format(f"/v/{name}").replace("$", "$$")],
                           "healthcheck": {"test": "true", "start_interval": "200ms"}}
                    for name, volume in volumes.items()}
        compose = Path(self.cluster.base, "compose.yaml")
        compose.write_text(json.dumps({"name": "shop", "services": services, "volumes": {"data": {}, "files": {}}}))
        self.ok("rights", "grant", "local", "admin")  # Permissions are enforced from now on.
        self.ok("deploy", str(compose))
        self.ok("run", "--volume", "data:v", "--", "sh", "-c", "echo idle >v/note")
        old_tasks = [task["id"] for task in self.cluster.json("tasks", "--open")]
        for agent in self.cluster.json("agents"):
            self.ok("agents", "label", agent["id"], "cloud=a")

        self.assertEqual(self.cluster("agents", "drain", "--wait", "100ms", "cloud=a").returncode, 1)
        until(lambda: "no other agent is in service" in self.cluster("why", "shop~db").stdout, 30, "it says why")
        self.assertCountEqual([task["id"] for task in self.cluster.json("tasks", "--open")], old_tasks)
        self.cluster.kill(self.cluster.leader())
        self.cluster.leader()
        self.ok("pools", "set", "-", input=POOL)
        self.ok("agents", "drain", "--wait", "90s", "cloud=a", timeout=120)

        (machine,) = self.cluster.json("pools", "show", "b")["machines"]
        current = [(one["name"], one["agent"], one["role"] is not None)
                   for one in self.cluster.json("volumes") if one["state"] != "left over"]
        self.assertCountEqual(current, [(name, machine["agent"], True) for name in ("data", "shop~data", "shop~files")])
        for name in volumes:
            (old,) = [task for task in old_tasks if task.startswith(f"shop~{name}.")]
            (new,) = until(lambda: [task["id"] for task in self.cluster.json("tasks", "--open")
                                    if task["id"].startswith(f"shop~{name}.")], 30, "it starts")
            first = int(until(lambda: self.cluster("logs", new).stdout.split(), 30, "it writes")[0])
            self.assertGreater(first, int(self.ok("logs", old).split()[-1]))
        self.ok("agents", "reactivate", "cloud=a")
        self.assertEqual(self.ok("run", "--volume", "data:v", "--", "cat", "v/note"), "idle\n")


if __name__ == "__main__":
    run_in_namespaces("--net")
