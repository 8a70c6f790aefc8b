"""The base of tests whose example connects to a local cluster through a saved context."""
import json
import os
import subprocess
import unittest.mock

from copies import DEADLINE, PROGRAMS, CopiesTest

CONTEXT = "lab"


class SavedClusterTest(CopiesTest):
    """The test's last argument is the program `cluster`."""

    def setUp(self) -> None:
        super().setUp()
        self.enterContext(unittest.mock.patch.dict(os.environ, XDG_CONFIG_HOME=f"{self.folder}/config"))
        self.directory = f"{self.folder}/cluster"

    def cluster(self, command: str, *arguments: str) -> str:
        return subprocess.check_output([PROGRAMS[-1], command, "--dir", self.directory, *arguments], text=True,
                                       timeout=DEADLINE)

    def start_cluster(self, *options: str) -> None:
        self.addCleanup(self.cluster, "down")
        self.cluster("up", "--http-port", self.ports[0], *options)
        masters = ",".join(master["endpoint"] for master in json.loads(self.cluster("masters", "--json")))
        subprocess.run([PROGRAMS[-1], "context", "add", CONTEXT, "--masters", masters,
                        "--certs", f"{self.directory}/certs/client-local"], check=True, timeout=DEADLINE)
