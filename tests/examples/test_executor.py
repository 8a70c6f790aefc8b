"""The example `executor` counts primes in an executor, while its agent is killed and restarted.

Usage: test_executor.py EXECUTOR CLUSTER
"""
import json
import pathlib
import sys
import unittest

from copies import PROGRAMS
from harness import kill_all
from saved_cluster import CONTEXT, SavedClusterTest


class Executors(SavedClusterTest):
    def test_tasks_and_messages_of_an_executor_survive_the_agent(self):
        self.start_cluster("--masters", "1", "--agents", "1", "--agent-cpus", "4")
        [agent] = json.loads(pathlib.Path(self.directory, "cluster.json").read_text())["agents"]
        counter = self.start("counter", PROGRAMS[0], CONTEXT, "2000000", "5")
        self.assertRegex(counter.next(), r"counter says hello: \d parts have begun")
        kill_all([agent["pid"]])
        self.cluster("up")
        line = counter.next()
        while line.startswith("counter says"):
            line = counter.next()
        self.assertEqual(("148933 primes", 0), (line, counter.end()))


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1], verbosity=2)
