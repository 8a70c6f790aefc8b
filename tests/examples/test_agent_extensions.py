"""Runs examples/agent_extensions and agent_launcher, whose agents are extended by the programs.

Usage: test_agent_extensions.py EXTENSIONS LAUNCHER
"""
import os
import shutil
import subprocess
import sys
import unittest

from copies import DEADLINE, PROGRAMS, CopiesTest

BUSYBOX = "/bin/busybox"


class AgentExtensions(CopiesTest):
    def run_program(self, program, *arguments):
        done = subprocess.run([program, self.folder + "/agent", *arguments], timeout=DEADLINE,
                              text=True, capture_output=True, check=False)
        self.assertEqual((0, ""), (done.returncode, done.stderr))
        return done.stdout

    def test_a_task_gets_a_file_by_the_programs_own_scheme(self):
        self.assertEqual("greeter: hello from store://files/greeting\n",
                         self.run_program(PROGRAMS[0]))

    def test_a_task_runs_in_an_image_of_the_programs_own_store(self):
        if not os.path.exists(BUSYBOX) or os.geteuid() != 0:
            self.skipTest("needs /bin/busybox (package busybox-static) and the superuser")
        image = self.folder + "/images/tiny/bin"
        os.makedirs(image)
        shutil.copy(BUSYBOX, image)
        os.symlink("busybox", image + "/sh")
        os.chmod(self.folder, 0o755)
        self.assertIn("guest: hello from an image\n",
                      self.run_program(PROGRAMS[0], self.folder + "/images"))

    def test_tasks_are_functions_of_the_program(self):
        self.assertEqual("1\n2\n3\n", self.run_program(PROGRAMS[1]))


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1], verbosity=2)
