"""Classes and memory limits on a machine, and the agent's reaction to pressure."""
import json
import tempfile
import unittest
from pathlib import Path

from harness import ClusterTest, until


def hold(mebibytes: int) -> str:
    """Returns a command that fills a buffer and then blocks."""
    return f"dd if=/dev/zero bs={mebibytes}M count=1 | sleep 600"


class ClassTest(ClusterTest):
    up = ("--masters", "1", "--agents", "1", "--agent-cpus", "2", "--agent-mem", "256", "--reclaim-after", "1s")

    def send(self, command: str, job: dict[str, object]) -> None:
        done = self.cluster(command, "-", input=json.dumps(job))
        self.assertEqual(done.returncode, 0, done.stderr)
        self.addCleanup(self.cluster, "kill", job["name"])

    def states(self, name: str) -> list[tuple[str, str]]:
        return [(task["state"], task["reason"] or "") for task in self.cluster.json("tasks") if task["id"].startswith(name)]

    def test_the_class_of_a_job_reaches_its_processes(self) -> None:
        scores = [int(self.cluster("run", *options, "--", "cat", "/proc/self/oom_score_adj").stdout)
                  for options in (["--class", "production"], [], ["--class", "best-effort"])]
        self.assertEqual(scores, sorted(set(scores)))

    def test_a_task_may_use_more_than_it_reserves(self) -> None:
        fill = ("--", "dd", "if=/dev/zero", "of=/dev/null", "bs=64M", "count=1")
        self.assertIn("raise mem_max or lower mem", self.cluster("run", "--mem", "64", "--mem-max", "48", *fill).stderr)
        self.assertIn("a number of MiB", self.cluster("run", "--mem-max", "much", *fill).stderr)
        done = self.cluster("run", "--mem", "16", "--mem-max", "1GiB", *fill)
        self.assertEqual(done.returncode, 0, done.stderr)
        if "memory" not in self.cluster.json("agents")[0]["isolation"]:
            self.skipTest("no memory limits on this machine")
        done = self.cluster("run", "--mem", "16", "--mem-max", "48", *fill)
        self.assertIn("limit of 48 MiB; give it more with --mem-max", done.stderr)

    def test_a_growing_service_evicts_best_effort_work(self) -> None:
        with tempfile.TemporaryDirectory() as directory:
            grow = Path(directory, "grow")
            self.send("deploy", {"name": "web", "kind": "service", "cpus": 1, "mem": 256,
                                 "shell": f"until [ -e {grow} ]; do sleep 0.1; done; {hold(180)}"})
            until(lambda: self.states("web") == [("running", "")], 30, "the service runs")
            self.send("submit", {"name": "filler", "class": "best-effort", "cpus": 1, "mem": 128, "shell": hold(100)})
            until(lambda: self.states("filler") == [("running", "")], 60, "it runs on reclaimed memory")
            grow.touch()
            until(lambda: ("failed", "evicted") in self.states("filler"), 30, "it is evicted")
        self.assertEqual(self.states("web"), [("running", "")])


if __name__ == "__main__":
    unittest.main()
