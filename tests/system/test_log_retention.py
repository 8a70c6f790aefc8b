"""Which logs an agent keeps, and what `cluster logs` prints of them."""
import json
import re
import unittest
from pathlib import Path

from harness import ClusterTest, Terminal, until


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
            found = self.cluster("logs", "frames", "--since", "1h", "--grep", "frame", check=True)
            removed = re.search(r"the logs of (\d+) tasks of frames-\w+ were removed", found.stderr)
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


if __name__ == "__main__":
    unittest.main()
