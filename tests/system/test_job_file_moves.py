"""Outputs and the logs of failures leave with a drain or a pool's machine, on a cluster with TLS and permissions."""
import json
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
        for options, code in (((), 1), (("--keep-volumes",), 0)):
            done = self.cluster("agents", "drain", "--wait", first, *options)
            self.assertEqual(done.returncode, code, done.stderr)
            self.assertIn(f"{files} would be lost", done.stderr)
        self.assertIs(json.loads(self.get(f"agents/{first}/drain-status", self.ann))["is_complete"], False)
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

    def test_the_originals_serve_again_when_their_copies_are_lost(self):
        agents = self.start(2)
        first, second = agents["agent-1"], agents["agent-2"]
        self.ok("agents", "deactivate", second)
        job = self.fail_pipeline()
        self.ok("agents", "drain", "--wait=30s", first)

        self.cluster.kill("agent-2")
        until(lambda: {"disconnected", "unreachable"} & {row["state"] for row in self.cluster.json("agents")}, 30,
              "the loss is noticed")
        self.ok("outputs", job, "--to", str(Path(self.cluster.base, "early")), env=self.ann)
        self.assertIn(f"{job} would be lost", self.ok("plan", "--drain", first))
        self.assertEqual(self.cluster("agents", "drain", "--wait=300ms", first).returncode, 1)
        self.ok("agents", "gone", second)
        until(lambda: "no other agent" in self.get(f"agents/{first}/drain-status", self.ann), 30, "the originals count")

        self.check_files(job)
        self.ok("agents", "reactivate", first)
        self.assertIn(f"{job} would be lost", self.ok("plan", "--drain", first))
        self.ok("retry", "--wait", job, env=self.ann)
        self.assertEqual(self.ok("logs", f"{job}.use.0.2"), MADE)

    def test_an_earlier_copy_serves_when_the_original_and_the_latest_are_lost(self):
        agents = self.start(3)
        first, second, third = (agents[f"agent-{i}"] for i in (1, 2, 3))
        for agent in (second, third):
            self.ok("agents", "drain", "--wait=30s", agent)
        job = self.fail_pipeline()
        for source, target in ((first, second), (second, third)):
            self.ok("agents", "reactivate", target)
            self.ok("agents", "drain", "--wait=30s", source)

        for name in ("agent-1", "agent-3"):
            self.cluster.kill(name)
            self.ok("agents", "gone", agents[name])
        until(lambda: "no other agent" in self.get(f"agents/{second}/drain-status", self.ann), 30, "its copies count")

        self.check_files(job)
        self.ok("agents", "reactivate", second)
        self.ok("retry", "--wait", job, env=self.ann)
        self.assertEqual(self.ok("logs", f"{job}.use.0.2"), MADE)

    def test_a_download_delivers_what_is_left_and_names_the_rest(self):
        gone = self.start(2)["agent-1"]
        self.ok("agents", "deactivate", "agent-2")
        self.ok("run", "--name", "part", "-n", "3", "--cpus", "0.1", "--output", "o", "--", "touch", "o")
        self.ok("agents", "reactivate", "agent-2")
        self.cluster.kill("agent-1")
        self.ok("agents", "gone", gone)
        self.ok("retry", "--wait", "part", "--stage", "main", "--index", "1")

        done = self.cluster("outputs", "part", "--to", self.cluster.base)

        self.assertEqual(done.returncode, 1)
        self.assertEqual(os.listdir(Path(self.cluster.base, "main")), ["1"])
        self.assertIn("--index 0 --index 2`", done.stderr)
        self.ok(*done.stderr.split("`")[1].split()[1:], "--wait")
        self.ok("outputs", "part", "--to", str(Path(self.cluster.base, "all")))

    def test_a_download_omits_only_the_links_that_leave_the_outputs(self):
        self.start(1)
        self.ok("run", "--name", "links", "--output", "o", "--", "sh", "-c",
                "mkdir o; cd o; echo d > d; ln -s ../o/d in; ln -s $PWD absolute; ln -s ../.. up")

        done = self.cluster("outputs", "links", "--to", self.cluster.base)

        self.assertEqual(done.returncode, 1)
        self.assertIn("left out 2 links", done.stderr)
        got = {file.name: file.read_text() for file in Path(self.cluster.base, "main/o").iterdir()}
        self.assertEqual(got, {"d": "d\n", "in": "d\n"})

    def test_a_task_that_removes_its_log_still_shows_it(self):
        self.start(1)

        done = self.cluster("run", "--", "sh", "-c", "echo early; rm stdout stderr; echo cause; exit 3")

        self.assertEqual((done.returncode, done.stdout), (3, "early\ncause\n"))

    def test_a_log_that_is_no_file_is_not_awaited(self):
        self.start(1)

        done = self.cluster("run", "--", "sh", "-c", "rm stdout; mkfifo stdout; exit 3")

        self.assertIn("not a plain file", done.stderr)
        self.assertNotIn("trying again", done.stderr)

    def test_a_pool_shrinks_to_zero_and_its_files_stay(self):
        self.ok("agents", "deactivate", self.start(1)["agent-1"])
        self.ok("pools", "set", "--wait", "-", input="""name = "p"
            provider = "local"
            idle_max = "1s"
            types = [{ name = "small", resources = "cpus:2;mem:1GiB" }]""")
        job = self.fail_pipeline()

        until(lambda: not self.cluster.json("pools", "show", "p")["machines"], 60, "the machine is deleted")

        self.check_files(job)

    def test_the_last_machine_of_a_pool_leaves_after_the_download(self) -> None:
        self.start(0)
        self.ok("pools", "set", "--wait", "-", input="""name = "p"
            provider = "local"
            idle_max = "1s"
            types = [{ name = "small", resources = "cpus:2;mem:1GiB" }]""")
        self.ok("run", "--name", "made", "--role", "a", "--output", "n", "--", "sh", "-c", "echo 5 > n", env=self.ann)
        until(lambda: "which nobody has downloaded" in str(self.cluster.json("pools", "show", "p")), 30, "the machine is kept")

        self.ok("outputs", "made", "--to", self.cluster.base + "/got", env=self.ann)

        until(lambda: not self.cluster.json("pools", "show", "p")["machines"], 60, "the machine is deleted")


if __name__ == "__main__":
    unittest.main()
