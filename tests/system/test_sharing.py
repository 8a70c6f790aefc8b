"""Teams that share a cluster: the commands of docs/operations/quotas-and-priorities.md, quotas, and who may change them."""
import os
import re
import subprocess
import unittest

from harness import PROGRAM, SLOWNESS, Cluster, ClusterTest, until

MANUAL = os.path.join(os.path.dirname(__file__), "../../docs/operations/quotas-and-priorities.md")


class Team:
    """Runs jobs in one role."""

    def __init__(self, cluster: Cluster, role: str) -> None:
        self.cluster = cluster
        self.role = role

    def submit(self, instances: int, cpus: float, *more: str) -> str:
        """Submits sleeping tasks. `more` has further lines of the job file. Returns the job's id."""
        return self.cluster.submit(f'role = "{self.role}"\nshell = "exec sleep 1000"\nmem = 1\n'
                                   f"instances = {instances}\ncpus = {cpus}\n" + "\n".join(more))

    def cpus(self) -> float:
        """Returns how many cpus the role and those within it hold."""
        used = next((row["used"] for row in self.cluster.json("roles") if row["name"] == self.role), "")
        amount = re.search(r"cpus:([\d.]+)", used)
        return float(amount[1]) if amount else 0

    def wait_for(self, cpus: float) -> None:
        until(lambda: self.cpus() == cpus, 30, f"{self.role} uses {cpus} cpus")


class SharingTest(ClusterTest):
    """Derive tests from this. Each should leave no job and no quota."""

    up = ("--masters", "1", "--agents", "2", "--agent-cpus", "2", "--agent-mem", "1500")

    def team(self, role: str) -> Team:
        """Returns a team whose jobs and quota are gone after the test."""
        self.addCleanup(self.cluster, "quota", "remove", role)
        self.addCleanup(self.stop_jobs)
        return Team(self.cluster, role)

    def stop_jobs(self) -> None:
        for job in self.cluster.json("jobs"):
            if job["state"] == "active":
                self.cluster("kill", job["id"])
        until(lambda: not self.cluster.json("tasks", "--open"), 30, "all tasks have ended")

    def quota(self, role: str) -> dict:
        return next(row for row in self.cluster.json("quota", "show") if row["role"] == role)

    def refusal(self, *arguments: str) -> str:
        """Runs a command that must fail, and returns what it says."""
        done = self.cluster(*arguments)
        self.assertNotEqual(done.returncode, 0, done.stdout)
        return done.stderr


class QuotaTest(SharingTest):
    def test_the_commands_of_the_manual_work(self) -> None:
        with open(MANUAL, encoding="utf-8") as file:
            manual = file.read()
        base = self.cluster.base
        for text in re.findall(r"```toml\n(.*?)```", manual, re.DOTALL):
            name = re.search(r'^name = "(.*)"', text, re.MULTILINE)
            assert name
            with open(f"{base}/{name[1]}.toml", "w", encoding="utf-8") as job:
                job.write(text)
        os.symlink(os.path.abspath(PROGRAM), f"{base}/cluster")
        environment = os.environ | {"CLUSTER_DIR": self.cluster.directory,
                                    "PATH": f"{base}:{os.environ['PATH']}"}
        # A line "cluster: ..." below a command is its error.
        commands = re.findall(r"^\$ (cluster .*)\n(cluster: )?", manual, re.MULTILINE)
        self.assertGreater(len(commands), 10)
        for command, error in commands:
            with self.subTest(command):
                done = subprocess.run(command, shell=True, cwd=base, env=environment, text=True,
                                      capture_output=True, timeout=90 * SLOWNESS, check=False)
                self.assertEqual(done.returncode != 0, error != "", done.stdout + done.stderr)
        self.stop_jobs()
        for role in ("search", "ads"):
            self.cluster("quota", "remove", role, check=True)

    def test_a_quota_is_refused_with_the_numbers(self) -> None:
        self.team("eng")
        self.assertIn("cpus:5, and the registered agents have cpus:4",
                      self.refusal("quota", "set", "eng", "--guarantee", "cpus:5"))
        self.assertIn("guaranteed cpus:2, and limited to cpus:1",
                      self.refusal("quota", "set", "eng", "--guarantee", "cpus:2", "--limit", "cpus:1"))
        self.assertIn("--limit: ", self.refusal("quota", "set", "eng", "--limit", "cpus"))
        self.assertIn("'ports' is no amount",
                      self.refusal("quota", "set", "eng", "--limit", "ports:[1-2]"))
        self.assertIn("say what to set", self.refusal("quota", "set", "eng"))
        self.cluster("quota", "set", "eng", "--guarantee", "cpus:5", "--force", check=True)
        self.cluster("quota", "set", "eng", "--limit", "gpus:0;mem:1GiB", check=True)
        row = self.quota("eng")
        self.assertEqual((row["guarantee"], row["limit"]), ("cpus:5", "gpus:0;mem:1024"))
        self.cluster("quota", "set", "eng", "--guarantee", "cpus:2", check=True)
        self.assertIn("eng itself only cpus:2",
                      self.refusal("quota", "set", "eng/a", "--guarantee", "cpus:3"))

    def test_lists_say_who_uses_what(self) -> None:
        search, ads = self.team("eng/search"), self.team("eng/ads")
        job = search.submit(2, 0.5, 'class = "batch"', "priority = 7")
        ads.submit(1, 0.25)
        search.wait_for(1)
        ads.wait_for(0.25)
        Team(self.cluster, "eng").wait_for(1.25)
        self.assertAlmostEqual(self.quota("eng")["share"], 1.25 / 4)
        row = self.cluster.job(job)
        self.assertEqual((row["role"], row["class"], row["priority"]), ("eng/search", "batch", 7))
        self.assertEqual({task["role"] for task in self.cluster.tasks(job)}, {"eng/search"})
        self.assertIn("ROLE", self.cluster("jobs", check=True).stdout.splitlines()[0])

    def test_a_role_does_not_exceed_its_limit(self) -> None:
        team = self.team("eng")
        self.cluster("quota", "set", "eng", "--limit", "cpus:1", check=True)
        job = team.submit(4, 0.5)
        team.wait_for(1)
        waiting = [task for task in self.cluster.tasks(job) if task["state"] == "waiting"]
        self.assertEqual(len(waiting), 2)
        self.cluster("quota", "set", "eng", "--limit", "none", check=True)
        team.wait_for(2)


class EvictionTest(SharingTest):
    def test_a_production_job_takes_the_place_of_batch_tasks_and_gives_it_back(self) -> None:
        ads, search = self.team("ads"), self.team("search")
        batch = ads.submit(8, 0.5)
        ads.wait_for(4)
        production = search.submit(2, 0.5, 'class = "production"')
        search.wait_for(1)
        ads.wait_for(3)
        evicted = [task for task in self.cluster.tasks(batch) if task["reason"] == "evicted"]
        self.assertEqual(len(evicted), 2)
        self.assertIn("more important", evicted[0]["why"])
        self.cluster("kill", production, check=True)
        ads.wait_for(4)
        self.assertEqual(self.cluster.job(batch)["state"], "active")  # It may fail only once.

    def test_a_role_takes_back_its_guarantee_and_no_more(self) -> None:
        ads, search = self.team("ads"), self.team("search")
        self.cluster("quota", "set", "search", "--guarantee", "cpus:2", check=True)
        ads.submit(8, 0.5)
        ads.wait_for(4)
        job = search.submit(8, 0.5)
        search.wait_for(2)
        ads.wait_for(2)
        waiting = [task for task in self.cluster.tasks(job) if task["state"] == "waiting"]
        self.assertEqual(len(waiting), 4)


class ReservationTest(SharingTest):
    def test_a_role_has_a_machine_for_itself(self) -> None:
        ads, training = self.team("ads"), self.team("training")
        batch = ads.submit(8, 0.5)
        ads.wait_for(4)
        self.addCleanup(self.cluster, "reservations", "--remove", "night")
        self.cluster("reserve", "training", "--agents", "1", "--name", "night", check=True)
        ads.wait_for(2)
        job = training.submit(4, 0.5)
        training.wait_for(2)
        agents = self.cluster.json("reservations")[0]["agents"]
        self.assertEqual([task["agent"] for task in self.cluster.tasks(job)], agents * 4)
        for command in (("agents",), ("why", batch)):
            self.assertIn("reserved for training", self.cluster(*command, check=True).stdout)
        self.assertIn("2 agents are wanted, and 1 can be reserved",
                      self.refusal("reserve", "ads", "--agents", "2", "--from", "fri 20:00"))
        self.assertIn("is no time", self.refusal("reserve", "ads", "--agents", "1", "--from", "soon"))

        self.cluster("reservations", "--remove", "night", check=True)
        self.cluster("kill", job, check=True)
        ads.wait_for(4)


if __name__ == "__main__":
    unittest.main()
