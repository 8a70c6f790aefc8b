#!/usr/bin/env python3
"""The tutorials work as printed.

All `sh` blocks of a page run in one shell. A `text` block lists lines that the block before it must
print, in this order; "..." matches anything.
"""
import os
import re
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

from harness import PROGRAM, SLOWNESS, kill_all, processes_of, program, until
from namespaces import INSIDE, command, run_in_namespaces, why_not

DOCS = Path(__file__).resolve().parents[2] / "docs"
SEPARATOR = "=== end of block ==="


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

    def follow(self, page):
        text = (DOCS / page).read_text(encoding="utf-8")
        steps = re.findall(r"```sh\n(.*?)```(?:\s*```text\n(.*?)```)?", text, re.DOTALL)
        self.assertEqual(text.count("```") // 2, sum(bool(block) for step in steps for block in step),
                         "a block is neither run nor compared")
        script = "".join(f"{commands}echo {SEPARATOR}\n" for commands, _ in steps)
        done = subprocess.run(["timeout", str(180 * SLOWNESS), "bash", "-euo", "pipefail", "-c", script],
                              cwd=self.base, env=os.environ | {"PATH": f"{self.base}:{os.environ['PATH']}"},
                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              text=True, check=False)
        print(done.stdout)
        self.assertEqual(0, done.returncode)
        for (commands, shown), output in zip(steps, done.stdout.split(SEPARATOR)[:-1], strict=True):
            remaining = iter(output.splitlines())
            for line in shown.splitlines():
                pattern = ".*".join(map(re.escape, line.split("...")))
                self.assertTrue(any(re.fullmatch(pattern, printed) for printed in remaining),
                                f"{commands}did not print {line!r}")

    @unittest.skipUnless(shutil.which("curl"), "needs the package curl")
    def test_an_application_runs_on_a_laptop_and_leaves_only_its_job_files(self):
        self.follow("tutorial-laptop.md")

        self.assertCountEqual(["broken.toml", "web.toml"], os.listdir(f"{self.base}/cluster-tutorial"))
        until(lambda: not processes_of(self.base), 10, "all processes have ended")


if __name__ == "__main__":
    # In a private network, tasks of other clusters cannot take the ports of the tutorial's tasks.
    if why_not("--mount", "--net"):
        unittest.main()
    else:
        run_in_namespaces("--net")
