"""Tests many logs in one program with examples/many_logs.cpp.

Usage: test_many_logs.py PROGRAM
"""
import os
import subprocess
import sys
import tempfile
import unittest

from copies import PROGRAMS
from harness import free_ports

[PROGRAM] = PROGRAMS


class ManyLogs(unittest.TestCase):
    def test_each_log_keeps_its_own_state_over_a_restart(self):
        port = str(free_ports(1)[0])
        with tempfile.TemporaryDirectory(prefix="cluster_many_logs_") as folder:
            for run in (1, 2):
                done = subprocess.run([PROGRAM, os.path.join(folder, "host"), port, "7"],
                                      timeout=120, capture_output=True, text=True, check=False)
                self.assertEqual((0, ""), (done.returncode, done.stderr))
                self.assertEqual([f"account {i}: {run * i}" for i in range(1, 8)],
                                 done.stdout.splitlines())


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
