"""Which logs an agent keeps, and what `cluster logs` prints of them."""
import glob
import json
import re
import unittest
import urllib.error
import urllib.request
from pathlib import Path

from harness import ClusterTest, Terminal, until
from test_web import address_of


class LogRetentionTest(ClusterTest):
    up = ("--masters", "1", "--agents", "1")

    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        cls.restart_agent()

    @classmethod
    def restart_agent(cls) -> None:
        cls.cluster.kill("agent-1")
        agent = cls.cluster.start("agent-1", "--sandboxes-max", "2", "--logs-max", "1MiB")  # 16 small logs.
        cls.addClassCleanup(agent.wait)
        cls.cluster("run", "--", "true", check=True)

    def run_batch(self, name: str, more: str) -> str:
        job = self.cluster.submit(f'name = "{name}"\nmem = 16\ncpu_burst = true\n{more}\n')
        until(lambda: self.cluster.job(job)["state"] == "succeeded", 60, "it ends")
        return job

    def test_an_array_displaces_only_its_own_logs_and_a_search_counts_them(self) -> None:
        quiet = self.run_batch("quiet", 'shell = "echo payment refused"')
        self.run_batch("frames", 'array = "1-30"\nshell = "echo frame"')
        self.restart_agent()

        def is_accounted_for() -> bool:
            found = self.cluster("logs", "frames", "--since", "1h", "--grep", "frame")
            removed = re.search(r"the logs of (\d+) tasks of frames-\w+ were removed", found.stderr)
            self.assertEqual(found.returncode, 0 if removed is None else 1, found.stderr)
            lines = len(found.stdout.splitlines())
            return removed is not None and 2 < lines <= 18 and lines + int(removed[1]) == 30

        until(is_accounted_for, 20, "each log is printed or reported")
        for options in (), ("--grep", "payment"):
            kept = self.cluster("logs", f"{quiet}.main.0.1", *options, check=True)
            self.assertEqual((kept.stdout.split("] ")[-1], kept.stderr), ("payment refused\n", ""))

        self.cluster("rights", "grant", "local", "admin", check=True)
        self.cluster("rights", "grant", "bob", "view", "output", "--role", "blue", check=True)
        token = self.cluster("tokens", "make", "bob", check=True).stdout.strip()
        hidden = self.cluster("logs", "--token", token, check=True)
        self.assertEqual((hidden.stdout, hidden.stderr), ("", ""))

    def test_a_killed_service_is_searched_in_all_its_versions(self) -> None:
        def lines() -> list[str]:
            return re.findall(r"line \d", self.cluster("logs", "s", "--since", "1h", "--grep", "line").stdout)

        file = Path(self.cluster.base, "s.json")
        for line in ("line 1", "line 2"):
            file.write_text(json.dumps({"name": "s", "kind": "service", "shell": f"echo {line}; exec sleep 600",
                                        "deployment": {"healthy_for": "100ms"}}))
            self.cluster("deploy", "--wait", str(file), check=True)
            until(lambda wanted=line: wanted in lines(), 30, "it prints")
        self.cluster("kill", "s", check=True)
        until(lambda: not self.cluster.json("services"), 30, "it is removed")
        self.assertEqual(lines(), ["line 1", "line 2"])

    def test_both_streams_are_printed_each_to_its_own(self) -> None:
        task = self.run_batch("both", 'shell = "echo out; echo err >&2"') + ".main.0.1"
        for options, streams in ([], ("out\n", "err\n")), (["--stdout"], ("out\n", "")), (["--stderr"], ("err\n", "")):
            done = self.cluster("logs", task, *options, check=True)
            self.assertEqual((done.stdout, done.stderr), streams)

    def test_progress_lines_of_several_tasks_appear_at_once(self) -> None:
        gate = Path(self.cluster.base, "gate")
        run = Terminal("run", "--dir", self.cluster.directory, "-n", "2", "--", "sh", "-c",
                       rf"printf 'half\r'; until [ -e {gate} ]; do sleep 0.1; done; printf 'done\r\n'")
        self.addCleanup(run.wait)
        self.addCleanup(gate.touch)
        run.read_until(r"\[\d\] half\s+\[\d\] half")
        gate.touch()
        run.read_until(r"\[\d\] done\s+\[\d\] done")


class ReusedIdTest(ClusterTest):
    up = ("--masters", "1", "--agents", "1")

    def deploy(self, role: str, instances: int) -> None:
        self.cluster("deploy", "--wait", "-", check=True, input=json.dumps(
            {"name": "api", "kind": "service", "role": role, "instances": instances,
             "shell": f"echo {role} words; exec sleep 600", "deployment": {"healthy_for": "100ms"}}))

    def readings(self, task: str, token: str) -> list[str]:
        """Returns what a read, a search and the HTTP API show of a task."""
        texts = [self.cluster("logs", task, "--token", token, *options).stdout for options in ((), ("--grep", "words"))]
        request = urllib.request.Request(f"http://{address_of(self.cluster)}/cluster/v1/tasks/jobs/{task}/output",
                                         headers={"Authorization": "Bearer " + token})
        try:
            with urllib.request.urlopen(request, timeout=30) as response:
                texts.append(json.load(response)["data"])
        except urllib.error.HTTPError as error:
            self.assertEqual(error.code, 404)
        return re.findall(r"(\w+) words", "".join(texts))

    def test_a_job_does_not_inherit_the_logs_of_another_role(self) -> None:
        for daemon, *options in ("master-1", "--job-history", "1"), ("agent-1", "--sandboxes-max", "1"):
            self.cluster.kill(daemon)
            self.addClassCleanup(self.cluster.start(daemon, *options).wait)
        self.cluster.leader()
        for grant in ("local", "admin"), ("ann", "view", "output"), ("bob", "view", "output", "--role", "blue"):
            self.cluster("rights", "grant", *grant, check=True)
        ann, bob = (self.cluster("tokens", "make", name, check=True).stdout.strip() for name in ("ann", "bob"))
        self.deploy("red", 2)
        self.cluster("services", "remove", "--wait", "api", check=True)
        for _ in range(2):  # The masters forget the job, and the agent archives its logs.
            self.cluster("run", "--", "false")
        until(lambda: list(Path(self.cluster.directory).glob("**/task-logs/of/*/api.1.main.1.1")), 30, "it is archived")

        self.deploy("blue", 1)

        until(lambda: self.readings("api.1.main.0.1", bob) == ["blue"] * 3, 30, "bob reads the new task")
        self.assertEqual(self.readings("api.1.main.1.1", ann), ["red"] * 3)
        self.assertEqual(self.readings("api.1.main.1.1", bob), [])


class JobLifetimeTest(ClusterTest):
    up = ("--masters", "1", "--agents", "1")

    def restart(self, daemon: str, *options: str) -> None:
        self.cluster.kill(daemon)
        self.addClassCleanup(self.cluster.start(daemon, *options).wait)

    def files_of(self, name: str) -> list[str]:
        return glob.glob(f"{self.cluster.directory}/**/jobs/{name}-*", recursive=True)

    def test_files_stay_as_long_as_their_job_and_go_after_it(self) -> None:
        self.cluster("run", "--name", "model", "--output", "x", "--", "sh", "-c", "echo 42 > x", check=True)
        self.cluster("run", "--name", "bad", "--", "sh", "-c", "echo the cause; exit 1")
        self.cluster("run", "--name", "plain", "--", "true", check=True)
        self.cluster("run", "--", "true", check=True)
        self.restart("agent-1", "--sandboxes-max", "1", "--sandbox-age", "1ms", "--log-age", "1ms")
        until(lambda: not self.files_of("plain"), 90, "the agent's limits apply to other files")
        self.assertIn("the cause", self.cluster("logs", "bad", check=True).stdout)
        self.cluster("outputs", "model", "--to", f"{self.cluster.base}/got", check=True)
        self.assertEqual(Path(self.cluster.base, "got/main/x").read_text(), "42\n")

        self.restart("master-1", "--job-age", "1s")
        until(lambda: not self.cluster.json("jobs"), 30, "the jobs expire")
        self.restart("master-1")  # The agent asks when it registers, and otherwise each minute.
        until(lambda: not self.files_of("model") + self.files_of("bad"), 90, "their files are removed")


if __name__ == "__main__":
    unittest.main()
