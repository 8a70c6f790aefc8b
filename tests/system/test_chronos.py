"""The commands of the page about Chronos' API, and its jobs as job files."""
from __future__ import annotations

import http.client
import json
import os
import re
import shlex
import unittest
import urllib.parse

from harness import ClusterTest, program, until
from test_web import address_of

MANUAL = os.path.join(os.path.dirname(__file__), "../../docs/reference/chronos.md")


class ChronosTest(ClusterTest):
    up = ("--masters", "1", "--agents", "1", "--agent-cpus", "2")

    def curl(self, *arguments: str) -> tuple[int, str]:
        """Does what curl does with the options that the manual uses."""
        method, body, url = "GET", None, ""
        rest = list(arguments)
        while rest:
            word = rest.pop(0)
            if word == "-X":
                method = rest.pop(0)
            elif word == "-d":
                method, body = "POST", rest.pop(0)
            else:
                url = word
        connection = http.client.HTTPConnection(address_of(self.cluster), timeout=60)
        connection.request(method, urllib.parse.urlparse(url).path, body)
        response = connection.getresponse()
        text = response.read().decode()
        connection.close()
        return response.status, text

    def test_the_leader_is_named(self) -> None:
        self.assertEqual(json.loads(self.curl("/leader")[1]), {"leader": address_of(self.cluster)})

    def test_the_commands_of_the_manual_work(self) -> None:
        with open(MANUAL, encoding="utf-8") as file:
            [block] = re.findall(r"```sh\n(.*?)```", file.read(), re.DOTALL)
        lines = block.replace("\\\n", "").splitlines()
        answers = [self.curl(*shlex.split(line)[1:]) for line in lines if line.startswith("curl ")]
        self.assertEqual([status for status, _ in answers], [204, 204, 200], answers)
        [job] = json.loads(answers[2][1])
        self.assertEqual((job["name"], job["command"]), ("hello", "echo hello"))
        [schedule] = self.cluster.json("schedules")
        self.assertEqual(schedule["name"], "hello")

        def summary() -> str:
            return self.curl("/v1/scheduler/graph/csv")[1]

        until(lambda: summary() == "node,hello,success,idle\n", 60, "the run succeeds")
        self.assertEqual(self.cluster("logs", "hello", check=True).stdout, "hello\n")

        jobs = self.curl("/scheduler/jobs")[1]
        self.assertEqual(json.loads(jobs)[0]["successCount"], 1)
        done = program("import", "-", input=jobs, check=True)
        self.assertIn('schedule = "R/2026-01-01T02:00:00Z/PT24H"', done.stdout)

        after = '{"name": "after", "command": "echo after", "parents": ["hello"]}'
        self.assertEqual(self.curl("-d", after, "/v1/scheduler/dependency")[0], 204)
        self.assertIn("link,hello,after\n", summary())
        self.assertEqual(self.curl("-X", "PUT", "/v1/scheduler/job/hello")[0], 204)
        until(lambda: "node,after,success,idle\n" in summary(), 60, "the other job follows")
        self.assertEqual(self.cluster("logs", "after", check=True).stdout, "after\n")

        self.assertEqual(self.curl("-X", "DELETE", "/v1/scheduler/job/hello")[0], 422)
        for name in ("after", "hello"):
            self.assertEqual(self.curl("-X", "DELETE", f"/v1/scheduler/job/{name}")[0], 204)
        self.assertEqual(self.cluster.json("schedules"), [])
        self.assertEqual(self.curl("-d", "{}", "/v1/scheduler/dependency")[0], 400)


if __name__ == "__main__":
    unittest.main(verbosity=2)
