"""The exit codes of Catch2 programs tell ctest what was skipped: `test_skips.py SKIP_PROBE`."""
import subprocess
import sys
import unittest


def run(case):
    return subprocess.run([sys.argv[1], case], capture_output=True, text=True, timeout=60, check=False)


class Skips(unittest.TestCase):
    def test_a_skip_has_its_own_exit_code_and_a_reason(self):
        self.assertEqual(0, run("passes").returncode)
        skipped = run("skips")
        self.assertEqual(77, skipped.returncode)
        self.assertIn("skipped: needs 2 disks", skipped.stdout.splitlines())

    def test_a_failure_is_never_taken_for_a_skip(self):
        for case in ("skips and fails", "fails 77 times"):
            done = run(case)
            self.assertIn("FAILED", done.stdout)
            self.assertNotIn(done.returncode, (0, 77))


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
