"""Parameters of job files on a real cluster: the example of the manual, schedules, and HTTP."""
from __future__ import annotations

import json
import os
import re
import unittest
import urllib.request

from harness import ClusterTest
from test_web import address_of

MANUAL = os.path.join(os.path.dirname(__file__), "../../docs/reference/jobfile.md")


def example() -> tuple[str, list[str]]:
    """Returns the job file of the manual, and the command that submits it."""
    with open(MANUAL, encoding="utf-8") as file:
        [section] = re.findall(r"\n## Parameters\n(.*?)\n## ", file.read(), re.DOTALL)
    [text] = re.findall(r"```toml\n(.*?)```", section, re.DOTALL)
    [command] = re.findall(r"^\$ cluster (.*)$", section, re.MULTILINE)
    return text, command.split()


class ParametersTest(ClusterTest):
    up = ("--masters", "1", "--agents", "1", "--agent-cpus", "2")

    def write(self, text: str, newline: str = "\n") -> str:
        path = f"{self.cluster.base}/report.toml"
        with open(path, "w", encoding="utf-8", newline=newline) as file:
            file.write(text)
        return path

    def test_the_example_of_the_manual_runs(self) -> None:
        text, [submit, file, *values] = example()
        path = self.write(text, "\r\n")
        self.assertEqual((submit, os.path.basename(path)), ("submit", file))
        self.assertIn("is right", self.cluster("submit", "--check", path, *values, check=True).stdout)
        job = self.cluster("submit", "--wait", path, *values, check=True).stdout.strip()
        self.assertRegex(job, "^report-us-")
        self.assertEqual(self.cluster("logs", job, check=True).stdout, "report of 2026-01-31 for us\n")

    def test_http_takes_parameters(self) -> None:
        text, _ = example()
        request = urllib.request.Request(
            f"http://{address_of(self.cluster)}/cluster/v1/jobs?param.date=a%20%22b%22", text.encode(),
            {"X-Cluster-Request": "1", "Content-Type": "text/plain"})
        with urllib.request.urlopen(request, timeout=60) as response:
            job = json.load(response)["id"]
        file = self.cluster("job", job, "--file", check=True).stdout
        self.assertIn('CLUSTER_PARAM_DATE = "a \\"b\\""', file)

    def test_all_runs_of_a_schedule_have_the_values_with_which_it_was_submitted(self) -> None:
        path = self.write('name = "tidy"\nschedule = "@yearly"\nshell = "echo {{what}}"\n[parameters]\nwhat = {}\n')
        self.cluster("submit", path, "-p", "what=attic", check=True)
        self.cluster("schedules", "run", "tidy", check=True)
        self.assertIn('shell = "echo attic"', self.cluster("job", "tidy", "--file", check=True).stdout)
        self.cluster("schedules", "remove", "tidy", check=True)

    def test_a_missing_or_unknown_parameter_is_named(self) -> None:
        path = self.write(example()[0])
        for command in (("submit",), ("submit", "--check"), ("deploy",), ("plan",)):
            for values, says in (((), "parameters.date has no value; add -p date=VALUE"),
                                 (("-p", "dat=1"), "no parameter dat; did you mean date?"),
                                 (("-p", "date"), "'date' is not NAME=VALUE")):
                with self.subTest(command=command, values=values):
                    done = self.cluster(*command, path, *values)
                    self.assertEqual(done.returncode, 2, done.stderr)
                    self.assertIn(says, done.stderr)


if __name__ == "__main__":
    unittest.main(verbosity=2)
