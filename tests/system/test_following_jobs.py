"""`run --detach`, `wait`, the filters of `jobs`, and the commands that show the cause of a failure."""
import http.client
import json
import unittest
import urllib.request
from pathlib import Path

from harness import HAS_ADAPTERS, ClusterTest, Terminal, until
from test_web import address_of

SWEEP = """
name = "sweep"
array = "1-5"
running_max = 1
keep_going = true
shell = 'case $CLUSTER_INPUT in 2|3) echo part $CLUSTER_INPUT; printf "bad\\033[2J value" >&2; exit 4; esac'
"""
SERVICE = 'name = "shop"\nkind = "service"\ndeployment = { healthy_for = "%s", rollback = false }\nshell = "%s"\n'


class FollowingJobs(ClusterTest):
    up = ("--masters", "1", "--agents", "1", "--agent-cpus", "2")

    def detach(self, name, script, *options):
        return self.cluster("run", "--detach", "--name", name, *options, "--", "sh", "-c", script, check=True).stdout.strip()

    def terminal(self, command, *arguments):
        terminal = Terminal(command, "--dir", self.cluster.directory, *arguments)
        self.addCleanup(terminal.wait)
        self.addCleanup(terminal.process.kill)
        return terminal

    def test_wait_has_the_states_and_the_first_bad_code(self):
        good, bad = self.detach("good", "true"), self.detach("bad", "echo sorry; exit 7")
        done = self.cluster("wait", bad, "good")
        self.assertEqual((done.returncode, done.stdout), (7, "failed\nsucceeded\n"))
        self.assertIn("exited with code 7\n  | sorry\n", done.stderr)
        self.assertEqual(self.cluster.json("wait", good)["state"], "succeeded")
        self.assertIn("did you mean 'good'", self.cluster("wait", "godo").stderr)
        followed = self.cluster("logs", "-f", bad, check=True)
        self.assertEqual(followed.stdout, "sorry\n")
        self.assertIn("exited with code 7", followed.stderr)

    def test_a_job_that_fits_nowhere_says_so_and_outlasts_the_wait(self):
        file = Path(self.cluster.base, "huge.toml")
        file.write_text('name = "huge"\ncpus = 64\nshell = "true"', encoding="utf-8")
        self.terminal("submit", "--wait", str(file)).read_until("waiting: needs cpus:64")
        done = self.cluster("wait", "--timeout", "1s", "huge")
        self.assertEqual((done.returncode, done.stdout), (1, ""))
        second = self.detach("huge", "true", "--cpus", "64")
        self.assertIn("several jobs", self.cluster("wait", "huge").stderr)
        self.cluster("kill", second, check=True)
        self.assertEqual(self.cluster("wait", second).stdout, "stopped\n")

    def test_detach_takes_no_option_of_the_program(self):
        self.assertEqual(self.cluster("run", "--name", "never", "-d", "-i", "--", "cat").returncode, 2)
        self.assertEqual(self.cluster.json("jobs", "--name", "never"), [])
        self.assertEqual(self.cluster("run", "ls", "-d", check=True).stdout, ".\n")
        job = self.cluster("run", "-d", "echo", "-n", "2", check=True).stdout.strip()
        self.cluster("wait", job, check=True)
        self.assertEqual(self.cluster("logs", job, check=True).stdout, "2")

    def test_a_failed_sweep_shows_its_failed_tasks(self):
        done = self.cluster("submit", "--wait", "-", input=SWEEP)
        job, = done.stdout.split()
        self.assertEqual(done.returncode, 4)
        for text in done.stderr, self.cluster("why", "sweep", check=True).stdout:
            self.assertRegex(text, r'main.2.1 \(input "3"\) failed .*\n  \| part 3\n  \| bad \[2J value\n')
        self.assertEqual([one["standard_output"] for one in self.cluster.json("why", job)["failures"]], [["part 2"], ["part 3"]])
        self.assertEqual(self.cluster("logs", "sweep", check=True).stdout, f"[{job}.main.1.1] part 2\n[{job}.main.2.1] part 3\n")

    def test_the_results_of_a_batch_that_has_failed_in_part_are_a_failure(self) -> None:
        text = 'name = "half"\narray = "1-2"\nkeep_going = true\nshell = "echo ok >$CLUSTER_RESULT; test $CLUSTER_INPUT = 1"'
        self.cluster("submit", "--wait", "-", input=text)
        done = self.cluster("result", "half", "--json")
        self.assertEqual((done.returncode, [row["input"] for row in json.loads(done.stdout)]), (1, ["1"]))
        self.assertIn("1 of 2 tasks succeeded", done.stderr)

    def test_a_download_is_whole_or_breaks_off(self) -> None:
        job = self.detach("large", "head -c 40000000 /dev/zero; truncate -s 500M file")
        self.cluster("wait", job, check=True)
        url = f"http://{address_of(self.cluster)}/cluster/v1/tasks/jobs/{job}.main.0.1/download?path="
        with urllib.request.urlopen(url + "stdout", timeout=60) as rotated:
            self.assertEqual(len(rotated.read()), 40_000_000)
        with urllib.request.urlopen(url + "file", timeout=60) as download:
            next(Path(self.cluster.directory).glob(f"agent-1/**/{job}*/sandbox/file")).unlink()
            self.assertRaises((http.client.IncompleteRead, ConnectionResetError), download.read)

    def test_a_time_limit_shows_the_task_that_it_interrupts(self):
        jobs = [self.detach("hung", "echo stuck; exec sleep 600", "--cpus", "0.1", "--set", f"{limit}=5s")
                for limit in ("job_time_max", "stage_time_max")]
        for job in jobs:
            for text in self.cluster("wait", job).stderr, self.cluster("why", job).stdout:
                self.assertRegex(text, r"main.0.1 was killed .*\n  \| stuck\n")

    def test_a_job_that_never_started_is_not_called_slow(self):
        job = self.detach("unfit", "true", "--cpus", "64", "--set", "job_time_max=1s")
        self.assertIn("(job_time_max), and no task started", self.cluster("wait", job).stderr)

    def test_the_own_project_is_no_advice_for_an_ended_job(self):
        self.cluster("projects", "create", "lab", check=True)
        for _ in range(2):
            self.cluster("run", "--project", "lab", "--name", "over", "--", "true", check=True)
        self.assertIn("has ended\n", self.cluster("kill", "--project", "lab", "over").stderr)

    def test_why_advises_no_agent_during_a_retry_delay(self):
        job = self.detach("later", "false", "--cpus", "1.1", "--attempts", "2", "--set", "retry_delay=5m")
        self.addCleanup(self.cluster, "kill", job)
        until(lambda: "starts again in" in self.cluster("why", job).stdout, 30, "the delay")
        other = self.detach("wide", "exec sleep 600", "--cpus", "1.1")
        self.addCleanup(self.cluster, "kill", "--wait", other)
        until(lambda: "and 1 run" in self.cluster("why", other).stdout, 30, "a full agent")
        self.assertEqual(self.cluster.json("why", job)["changes"], [])

    def test_why_advises_no_agent_at_the_limit_of_a_role(self):
        self.cluster("quota", "set", "few", "--limit", "cpus:1.5", check=True)
        job = self.detach("limited", "exec sleep 600", "-n", "2", "--cpus", "1.1", "--role", "few")
        self.addCleanup(self.cluster, "kill", "--wait", job)
        until(lambda: "would exceed" in self.cluster("why", job).stdout, 30, "the limit")
        self.assertNotIn("add an agent", self.cluster("why", job).stdout)

    def test_why_knows_a_schedule_before_its_first_run(self):
        self.cluster("submit", "-", input='name = "leap"\nschedule = "0 0 29 2 *"\nshell = "true"', check=True)
        self.assertIn("has no run yet", self.cluster("why", "leap", check=True).stdout)

    def test_logs_has_the_failed_task_before_its_hook(self):
        job = self.cluster("submit", "--wait", "-", input='shell = "echo cause; false"\non_failure = "echo hook"').stdout.strip()
        self.assertEqual(self.cluster("logs", job, check=True).stdout, f"[{job}.main.0.1] cause\n[{job}.on-failure.0.1] hook\n")

    def test_logs_of_a_batch_has_all_tasks_unless_a_person_reads_it(self):
        job = self.detach("pair", "echo same", "-n", "2")
        self.cluster("wait", job, check=True)
        self.assertEqual(self.cluster("logs", "pair", check=True).stdout,
                         f"[{job}.main.0.1] same\n[{job}.main.1.1] same\n")
        self.terminal("logs", "pair").read_until(r"(?s)--all-tasks.*\nsame")

    def test_a_failing_version_shows_beside_the_healthy_one(self):
        self.cluster("deploy", "--wait", "-", input=SERVICE % ("0s", "echo fine; exec sleep 600"), check=True)
        self.addCleanup(self.cluster, "kill", "shop")
        failed = self.cluster("deploy", "--wait", "-", input=SERVICE % ("1m", "echo no database; false"))
        self.assertIn("| no database", failed.stderr)
        self.assertIn("| no database", self.cluster("why", "shop").stdout)
        until(lambda: (done := self.cluster("logs", "shop")).stdout == "fine\n" and "| no database" in done.stderr, 30, "both")
        self.assertIn("is a service", self.cluster("wait", "shop").stderr)

    def test_jobs_are_filtered_and_only_a_terminal_has_a_default_limit(self):
        def ids(*options):
            return [row["id"] for row in self.cluster.json("jobs", "--name", "many", *options)]

        first, *others = [self.detach("many", "true", "--cpus", "64") for _ in range(52)]
        self.cluster("kill", "--wait", *others, check=True)
        self.assertEqual(ids("--state", "active,failed"), [first])
        self.assertEqual(ids("--state", "stopped", "--since", "1h", "--limit", "1"), others[-1:])
        self.assertEqual(self.cluster("jobs", "--name", "many").stdout.count("many-"), 52)
        self.assertIn(first, self.terminal("jobs", "--name", "many").read_until("1 earlier job"))
        self.terminal("jobs", "--name", "many", "--all").read_until(others[0])
        self.assertIn("the states are active", self.cluster("jobs", "--state", "done").stderr)


class LongQueues(ClusterTest):
    up = ("--masters", "1", "--agents", "1")

    def submit(self, name, size):
        return self.cluster.submit(f'name = "{name}"\n{size}\nresources = "cpus:1000"\nshell = "true"\n')

    def get(self, path):
        with urllib.request.urlopen(f"http://{address_of(self.cluster)}/{path}", timeout=60) as page:
            return json.load(page)

    def warning(self, query=""):
        with urllib.request.urlopen(f"http://{address_of(self.cluster)}/cluster/v1/tasks?limit=1{query}", timeout=60) as page:
            return page.headers["Warning"]

    def test_a_list_says_how_many_waiting_tasks_it_omits(self):
        small = self.submit("small", "instances = 3")
        self.assertEqual(self.cluster("tasks", check=True).stderr, "")
        self.assertIsNone(self.warning())
        self.submit("large", "instances = 10000")
        done = self.cluster("tasks", "--json")
        self.assertEqual((done.returncode, len(json.loads(done.stdout))), (1, 10000))
        for query, omitted in (("", 3), ("&state=running", 0), ("&job=" + small, 0)):
            with urllib.request.urlopen(f"http://{address_of(self.cluster)}/cluster/v1/tasks?limit=1{query}") as page:
                self.assertEqual(json.load(page)["omitted"], omitted, query)
        self.assertIn("only 10000 of 10003 waiting tasks are listed", done.stderr)
        self.assertIn("only 10000 of 10003 waiting tasks", self.warning("&state=waiting"))
        self.assertEqual(self.cluster("tasks", "small", check=True).stderr, "")
        self.assertIsNone(self.warning("&job=" + small))
        array = self.submit("array", 'array = "1-1000000"')
        self.assertIn(" of 1000000 waiting tasks", self.cluster("tasks", "array").stderr)
        self.assertIn(" of 1000000 waiting tasks", self.warning("&job=" + array))

        # The demand includes jobs without any listed task, but not their later stages.
        self.cluster.submit("""name = "graph"
stage = [{ name = "map", instances = 5, resources = "cpus:2000", shell = "true" },
         { name = "reduce", after = ["map"], resources = "cpus:3000", shell = "true" }]""")
        for demand in (self.cluster.json("demand"), self.get("cluster/v1/demand")):
            self.assertEqual({row["cpus"]: row["tasks"] for row in demand["waiting"]}, {1000: 1010003, 2000: 5})

        if not HAS_ADAPTERS:
            return
        for name, count in (("front", 10000), ("back", 4)):
            service = f'name = "{name}"\nkind = "service"\ninstances = {count}\nresources = "cpus:1000"\nshell = "true"\n'
            self.cluster("deploy", "-", input=service, check=True)
        until(lambda: sorted(app["count"] for app in self.get("v2/queue")["queue"]) == [4, 10000], 30, "both are queued")


class ForgottenJobs(ClusterTest):
    up = ("--masters", "1", "--agents", "1")

    def test_a_service_has_no_failure_of_an_earlier_one_with_its_name(self):
        self.cluster.kill("master-1")
        self.addClassCleanup(self.cluster.start("master-1", "--job-history", "1").wait)
        self.assertIn("| broken", self.cluster("deploy", "--wait", "-", input=SERVICE % ("1m", "echo broken; false")).stderr)
        self.cluster("kill", "--wait", "shop", check=True)
        self.cluster("run", "--", "true", check=True)
        until(lambda: not self.cluster.json("jobs", "--name", "shop"), 30, "it is forgotten")
        self.cluster("deploy", "--wait", "-", input=SERVICE % ("0s", "exec sleep 600"), check=True)
        for name in "shop", "shop.1":
            self.assertNotIn("fail", self.cluster("why", name, check=True).stdout)


if __name__ == "__main__":
    unittest.main()
