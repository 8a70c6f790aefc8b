#!/usr/bin/env python3
"""The tutorials work as printed. tests/install/test_install.py follows the one about embedding."""
import os
import re
import shutil
import sys
import tempfile
import unittest
from pathlib import Path

from harness import PROGRAM, SLOWNESS, kill_all, processes_of, program, until
from namespaces import INSIDE, command, run_in_namespaces, why_not
from tutorial_pages import compare, follow, steps_of

DOCS = Path(__file__).resolve().parents[2] / "docs"
sys.path.insert(0, str(DOCS.parent / "tools/acceptance.d"))

from bare_machines import Network  # noqa: E402
from manual_setup import Reader  # noqa: E402


class TutorialTest(unittest.TestCase):
    def setUp(self):
        if os.environ.get(INSIDE):
            command("ip", "link", "set", "lo", "up")
        self.base = self.enterContext(tempfile.TemporaryDirectory(prefix="cluster-tutorial-"))
        os.symlink(os.path.abspath(PROGRAM), f"{self.base}/cluster")

    def tearDown(self):
        try:
            for record in list(Path(self.base).rglob("cluster.json")):
                program("down", "--dir", str(record.parent))
        finally:
            kill_all(processes_of(self.base))

    @unittest.skipUnless(shutil.which("curl"), "needs the package curl")
    def test_an_application_runs_on_a_laptop_and_leaves_only_its_job_files(self):
        follow(self, (DOCS / "start/tutorial-laptop.md").read_text(encoding="utf-8"), ["timeout", str(180 * SLOWNESS)],
               cwd=self.base, env=os.environ | {"PATH": f"{self.base}:{os.environ['PATH']}"})

        self.assertCountEqual(["broken.toml", "web.toml"], os.listdir(f"{self.base}/cluster-tutorial"))
        until(lambda: not processes_of(self.base), 10, "all processes have ended")

    @unittest.skipUnless(os.environ.get(INSIDE), "needs network namespaces")
    def test_three_machines_form_a_cluster_and_leave_nothing(self):
        """The first line of each block names the machines on which it runs."""
        reader = Reader()
        with Network(Path(self.base), Path(PROGRAM).resolve()) as network:
            for block, shown in steps_of(self, (DOCS / "start/tutorial-machines.md").read_text(encoding="utf-8")):
                where, commands = block.split("\n", 1)
                names = re.findall(r"first|second|third|laptop", where)
                self.assertTrue(names, block)
                for machine in (network[name] for name in names):
                    if "systemctl stop" in commands:  # These machines have no systemd.
                        machine.stop()
                    elif "systemctl start" in commands:
                        machine.start("cluster join")
                    else:
                        compare(self, commands, shown, reader.type(machine, commands))

            self.assertEqual([], list(Path(self.base).rglob("key.pem")))


if __name__ == "__main__":
    # In a private network, tasks of other clusters cannot take the ports of the tutorial's tasks.
    if why_not("--mount", "--net"):
        unittest.main()
    else:
        run_in_namespaces("--net")
