"""A member of a team under a quota runs best-effort work on what another team's service leaves idle."""
import json

import team_cluster
from harness import until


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
        self.assertRegex(self.admin("metrics").stdout, r"cluster_master_cpus_reclaimed\S* +1\n")


if __name__ == "__main__":
    team_cluster.main()
