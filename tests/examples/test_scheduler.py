"""The example `scheduler` runs a command several times on the offers of a cluster.

Usage: test_scheduler.py SCHEDULER CLUSTER
"""
import subprocess
import sys
import unittest

from copies import DEADLINE, PROGRAMS
from saved_cluster import CONTEXT, SavedClusterTest


class Scheduler(SavedClusterTest):
    def run_on(self, context: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run([PROGRAMS[0], context, "3", "true"], capture_output=True, text=True, timeout=DEADLINE,
                              check=False)

    def test_each_run_is_reported(self) -> None:
        self.start_cluster("--masters", "1")
        done = self.run_on(CONTEXT)
        self.assertEqual((0, 3), (done.returncode, done.stdout.count("finished")), done)

    def test_an_unknown_context_is_named(self) -> None:
        done = self.run_on("nowhere")
        self.assertEqual(2, done.returncode)
        self.assertIn("there is no context 'nowhere'", done.stderr)


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
