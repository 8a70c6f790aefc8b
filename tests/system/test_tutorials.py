#!/usr/bin/env python3
"""The tutorials and the README's commands work as printed. tests/install/test_install.py covers embedding."""
import json
import os
import re
import shutil
import sys
import tempfile
import unittest
from pathlib import Path

from compose_projects import busybox_image
from harness import HAS_ADAPTERS, PROGRAM, SLOWNESS, kill_all, processes_of, program, until
from namespaces import INSIDE, command, run_in_namespaces, why_not
from tutorial_pages import compare, follow, steps_of

ROOT = Path(__file__).resolve().parents[2]
DOCS = Path(os.environ.get("CLUSTER_DOCS", ROOT / "docs"))  # See tests/last_release.
sys.path.insert(0, str(ROOT / "tools/acceptance.d"))

from bare_machines import Network  # noqa: E402
from manual_setup import Reader  # noqa: E402

README_BLOCKS = (DOCS.parent / "README.md").read_text(encoding="utf-8").split("```")[1::2]
# A further block of commands fails here, until a test runs it.
README_LOCAL, README_TEAM = (block.partition("\n")[2] for block in README_BLOCKS
                             if re.search(r"^(sudo )?cluster ", block, re.MULTILINE))


class TutorialTest(unittest.TestCase):
    def setUp(self):
        if os.environ.get(INSIDE):
            command("ip", "link", "set", "lo", "up")
        self.base = self.enterContext(tempfile.TemporaryDirectory(prefix="cluster-tutorial-"))
        os.symlink(os.path.abspath(PROGRAM), f"{self.base}/cluster")

    def tearDown(self):
        try:
            for record in list(Path(self.base).rglob("cluster.json")):
                program("down", "--yes", "--dir", str(record.parent))
        finally:
            kill_all(processes_of(self.base))

    @unittest.skipUnless(shutil.which("curl"), "needs the package curl")
    def test_an_application_runs_on_a_laptop_and_leaves_only_its_job_files(self):
        follow(self, (DOCS / "start/tutorial-laptop.md").read_text(encoding="utf-8"), ["timeout", str(180 * SLOWNESS)],
               cwd=self.base, env=os.environ | {"PATH": f"{self.base}:{os.environ['PATH']}"})

        self.assertCountEqual(["broken.toml", "web.toml"], os.listdir(f"{self.base}/cluster-tutorial"))
        until(lambda: not processes_of(self.base), 10, "all processes have ended")

    @unittest.skipUnless(os.environ.get(INSIDE) and HAS_ADAPTERS and shutil.which("busybox"),
                         "needs network namespaces, the adapters and busybox-static")
    def test_the_local_cluster_of_the_readme_runs_a_compose_application(self):
        os.chmod(self.base, 0o755)
        web = {"image": busybox_image(f"{self.base}/image"), "command": ["httpd", "-f"], "ports": ["8080:80"]}
        Path(self.base, "compose.yaml").write_text(json.dumps({"name": "shop", "services": {"web": web}}), encoding="utf-8")
        commands = README_LOCAL + 'echo "docker: $DOCKER_HOST"\n'  # `eval` hides a failure.
        shown = "web UI: http://...\nhello\n...http://...:8080...\ndocker: ...://...\n"

        follow(self, f"```sh\n{commands}```\n```text\n{shown}```", ["timeout", str(90 * SLOWNESS)], cwd=self.base,
               env={"HOME": self.base, "PATH": f"{self.base}:{os.environ['PATH']}"})

        self.assertEqual([], list(Path(self.base).rglob("cluster.json")))
        until(lambda: not processes_of(self.base), 10, "all processes have ended")

    @unittest.skipUnless(os.environ.get(INSIDE), "needs network namespaces")
    def test_three_machines_form_a_cluster_and_leave_nothing(self):
        """The first line of each block names the machines on which it runs. The README's team is created too."""
        reader = Reader()
        invitation = ""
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
                    if "cluster login" in commands:
                        invitation = machine.run(README_TEAM)

            self.assertIn("cluster login ", invitation)
            self.assertEqual([], list(Path(self.base).rglob("key.pem")))


if __name__ == "__main__":
    # In a private network, tasks of other clusters cannot take the ports of the tutorial's tasks.
    if why_not("--mount", "--net"):
        unittest.main()
    else:
        run_in_namespaces("--net")
