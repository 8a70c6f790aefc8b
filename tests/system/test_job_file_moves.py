"""Outputs and the logs of failures leave with a drain or a pool's machine, on a cluster with TLS and permissions."""
import os
import unittest
import urllib.request
from pathlib import Path

from harness import Cluster, until

PIPELINE = """name = "night"
role = "a"
[[stage]]
name = "make"
instances = 2
cpus = 0.1
shell = "echo made in attempt $CLUSTER_ATTEMPT > n; echo other > scratch"
outputs = ["n"]
[[stage]]
name = "use"
after = ["make"]
shell = "cat inputs/make/1/n; test $CLUSTER_ATTEMPT = 2"
"""
MADE = "made in attempt 1\n"


class JobFileMoves(unittest.TestCase):
    def start(self, agents):
        self.cluster = Cluster("--masters", "1", "--agents", str(agents))
        self.addCleanup(self.cluster.remove)
        for grant in ("local admin", "ann developer --role a", "bob developer --role b"):
            self.ok("rights", "grant", *grant.split())
        self.ann, self.bob = ({**os.environ, "CLUSTER_TOKEN": self.ok("tokens", "make", name).strip()}
                              for name in ("ann", "bob"))
        return {row["hostname"]: row["id"] for row in self.cluster.json("agents")}

    def ok(self, *arguments, **options):
        return self.cluster(*arguments, check=True, **options).stdout

    def get(self, path, user):
        arguments = self.cluster.daemons()["master-1"]["arguments"]
        request = urllib.request.Request(f"http://{arguments[arguments.index('--http') + 1]}/cluster/v1/{path}",
                                         headers={"Authorization": "Bearer " + user["CLUSTER_TOKEN"]})
        with urllib.request.urlopen(request, timeout=30) as response:
            return response.read().decode()

    def fail_pipeline(self):
        done = self.cluster("submit", "--wait", "-", input=PIPELINE, env=self.ann)
        self.assertEqual(done.returncode, 1, done.stderr)
        return done.stdout.split()[0]

    def check_files(self, job):
        got = Path(self.cluster.base, "got")
        self.ok("outputs", job, "--to", str(got), env=self.ann)
        self.assertEqual([file.read_text() for file in got.glob("make/*/*")], [MADE] * 2)
        self.ok("cp", f"{job}.make.0.1:n", str(got), env=self.ann)
        self.assertEqual(self.ok("logs", f"{job}.use.0.1", env=self.ann), MADE)
        self.assertIn(MADE.strip(), self.get(f"tasks/jobs/{job}.use.0.1/output", self.ann))
        self.assertNotEqual(self.cluster("logs", f"{job}.use.0.1", env=self.bob).returncode, 0)

    def test_files_follow_two_drains_and_serve_a_retry(self):
        agents = self.start(3)
        first, second, third = (agents[f"agent-{i}"] for i in (1, 2, 3))
        for agent in (second, third):
            self.ok("agents", "drain", "--wait=30s", agent)
        job = self.fail_pipeline()
        files = f"the outputs and failure logs of job {job}"

        self.assertIn(f"{files} would be lost", self.ok("plan", "--drain", first))
        self.assertIn(job, self.get(f"agents/{first}/drain-status", self.ann))
        self.assertNotIn(job, self.get(f"agents/{first}/drain-status", self.bob))
        self.assertIn(f"{files} would be lost", self.cluster("agents", "drain", "--wait=30s", first, check=True).stderr)
        self.assertIn(f"{files} are lost: no other agent", " ".join(self.cluster("doctor").stdout.split()))
        self.assertNotEqual(self.cluster("agents", "drain", "--move-volumes", "--wait=300ms", first).returncode, 0)

        for source, target in ((first, second), (second, third)):
            self.ok("agents", "reactivate", target)
            if source == second:
                self.assertIn(f"{files} move", self.ok("plan", "--drain", source))
            self.assertEqual(self.cluster("agents", "drain", "--wait=30s", source, check=True).stderr, "")
        self.assertEqual(self.ok("logs", job, "--grep", "made").count(MADE), 1)
        self.ok("cp", f"{job}.make.0.1:scratch", self.cluster.base)
        for name in ("agent-1", "agent-2"):
            self.cluster.kill(name)
            self.ok("agents", "gone", agents[name])

        self.check_files(job)
        self.ok("retry", "--wait", job, env=self.ann)
        self.assertEqual(self.ok("logs", f"{job}.use.0.2"), MADE)

    def test_a_pool_shrinks_to_zero_and_its_files_stay(self):
        self.ok("agents", "deactivate", self.start(1)["agent-1"])
        self.ok("pools", "set", "--wait", "-", input="""name = "p"
            provider = "local"
            idle_max = "1s"
            types = [{ name = "small", resources = "cpus:2;mem:1GiB" }]""")
        job = self.fail_pipeline()

        until(lambda: not self.cluster.json("pools", "show", "p")["machines"], 60, "the machine is deleted")

        self.check_files(job)


if __name__ == "__main__":
    unittest.main()
