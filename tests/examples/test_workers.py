"""The example `workers` runs as a task, and finds the cluster by its identity.

Usage: test_workers.py WORKERS CLUSTER
"""
import subprocess
import sys
import tempfile
import unittest

WORKERS, CLUSTER = sys.argv[1:3]


class Workers(unittest.TestCase):
    def test_a_task_prints_the_output_of_its_workers(self):
        folder = self.enterContext(tempfile.TemporaryDirectory())

        def cluster(command, *arguments):
            return subprocess.check_output([CLUSTER, command, "--dir", f"{folder}/c", *arguments], text=True, timeout=200)

        cluster("up", "--masters", "1", "--agents", "1")
        self.addCleanup(cluster, "down")
        output = cluster("run", "--identity", "--resources", "cpus:0.1;mem:256", "--", WORKERS)
        self.assertEqual(sorted(output.split()), ["1", "4", "9"])


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
