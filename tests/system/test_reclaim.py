"""Best-effort work runs on what services leave idle, also under a quota and across a failover."""
import json
import re
from pathlib import Path

import team_cluster
from harness import ClusterTest, until


class ReclaimTest(team_cluster.TeamTest):
    create_options = ("--resources", "cpus:2;mem:512", "--reclaim-after", "1s")

    def test_a_best_effort_job_runs_on_a_fully_reserved_agent(self) -> None:
        self.admin("quota", "set", "team-a", "--limit", "cpus:1;mem:256")
        web = {"name": "web", "kind": "service", "shell": "exec sleep 600", "cpus": 2, "mem": 512}
        self.bob("deploy", "--wait", "-", input=json.dumps(web))
        work = {"name": "work", "class": "best-effort", "instances": 3, "shell": "exec sleep 600", "cpus": 0.5, "mem": 64}
        self.alice("submit", "-", input=json.dumps(work))

        until(lambda: sum(task["state"] == "running" for task in self.alice.json("tasks")) == 2, 30, "two tasks run")
        self.assertIn("would exceed its limit", self.alice("why", "work", check=False).stdout)
        self.assertRegex(self.admin("status").stdout, r"cpus +2 of 2 reserved, [\d.]+ used, 1 reclaimed")
        agent = self.admin.json("agents")[0]
        self.assertEqual((agent["mem_used"], agent["mem_reclaimed"]), (512, 128))
        self.assertGreaterEqual(agent["mem_reclaimable"], 128)
        metrics = self.admin("metrics").stdout
        for name, value in (("cpus_reclaimed", 1), ("cpus_reserved", 2), ("memory_reserved_bytes", 512 << 20)):
            self.assertEqual(float(re.search(rf"(?m)^cluster_master_{name}\S* +(\S+)$", metrics)[1]), value, name)


class ManualTest(ClusterTest):
    up = (*ClusterTest.up, "--agent-cpus", "1")

    def test_the_example_runs_its_program(self) -> None:
        page = Path(__file__).resolve().parents[2] / "docs/operations/mixed-workloads.md"
        render = Path(self.cluster.base, "render")
        render.write_text('#!/bin/sh\necho "frame $1"\nexec sleep 600\n', encoding="utf-8")
        render.chmod(0o755)
        job = self.cluster.submit(page.read_text(encoding="utf-8").split("```toml")[1].split("```")[0])
        until(lambda: "frame 0" in self.cluster("logs", job).stdout, 30, "the first task prints")


class FailoverTest(ClusterTest):
    up = ("--masters", "3", "--agents", "1", "--agent-cpus", "2", "--reclaim-after", "1s")

    def deploy(self, name: str, cpus: float, *options: str) -> None:
        service = {"name": name, "kind": "service", "shell": "exec sleep 600", "cpus": cpus,
                   "deployment": {"healthy_for": "0s"}}
        self.cluster("deploy", *options, "-", input=json.dumps(service), check=True)

    def running(self, job: str) -> set[str]:
        return {task["id"] for task in self.cluster.running(job)}

    def test_borrowers_survive_and_the_next_leader_lends_the_rest(self) -> None:
        self.deploy("web", 2, "--wait")
        job = self.cluster.submit('name = "work"\nclass = "best-effort"\ninstances = 2\ncpus = 0.5\nshell = "exec sleep 600"')
        until(lambda: len(self.running(job)) == 2, 30, "the borrowers run")
        borrowers = self.running(job)
        self.deploy("late", 0.5)  # It would gain nothing by preempting them.

        self.cluster.kill(self.cluster.leader())
        self.cluster.leader()

        self.cluster("run", "--class", "best-effort", "--cpus", "0.5", "--", "true", check=True)
        self.assertEqual(self.running(job), borrowers)
        [agent] = self.cluster.json("agents")
        self.assertEqual((agent["cpus_used"], agent["cpus_reclaimed"]), (2, 1))
        self.assertIn("too little is free of cpus", self.cluster("why", "late").stdout)


if __name__ == "__main__":
    team_cluster.main()
