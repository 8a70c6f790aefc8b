"""`cluster up` deletes no volume in a copied or restored directory, and `cluster down` asks first."""
import json
import os
import pathlib
import pty
import select
import shutil
import subprocess
import unittest

from harness import Cluster, Terminal, processes_of, program, until

DATABASE = """name = "db"
kind = "service"
ordered = true
shell = "exec sleep 1000"
volumes = ["data:data"]
deployment = { healthy_for = "0s" }
"""


def inside(directory, script):
    def run():
        done = program("exec", "--dir", directory, "db", "--", "sh", "-c", script)
        return done if done.returncode == 0 else None
    return until(run, 30, f"the instance runs `{script}`").stdout


class LocalVolumesTest(unittest.TestCase):
    def setUp(self):
        self.cluster = Cluster("--masters", "1", "--agents", "1")
        self.addCleanup(self.cluster.remove)
        self.cluster("deploy", "--wait", "-", input=DATABASE, check=True)
        inside(self.cluster.directory, "echo precious >data/file")

    def test_copies_and_restored_directories_have_their_own_data(self):
        original, copy = self.cluster.directory, self.cluster.base + "/copy"
        self.addCleanup(program, "down", "--yes", "--dir", copy)
        tasks = [task["id"] for task in self.cluster.running("db.1")]
        for option in ("-a", "-al"):
            subprocess.run(["cp", option, original, copy], check=True)
            program("up", "--dir", copy, check=True)
            self.assertEqual(inside(copy, "cat data/file; echo more >>data/file"), "precious\n")
            until(lambda: program("doctor", "--dir", copy).returncode == 0, 20, "the copy is healthy")
            program("down", "--yes", "--dir", copy, check=True)
            self.assertEqual(inside(original, "cat data/file"), "precious\n")
            self.assertEqual([task["id"] for task in self.cluster.running("db.1")], tasks)

        self.cluster("down", "--keep", check=True)
        subprocess.run(["cp", "-a", original, copy], check=True)
        shutil.rmtree(original)
        os.rename(copy, original)
        os.symlink(self.cluster.base + "/disk", original + "/agent-1/volumes/linked")
        self.assertIn("is a link to data", self.cluster("up").stderr)
        self.assertIn("keeps its volumes", self.cluster("up", "--follow-links", check=True).stdout)
        self.assertEqual(inside(original, "cat data/file"), "precious\n")

    def test_up_does_not_finish_an_interrupted_deletion_of_volumes(self):
        self.cluster("down", "--keep", check=True)
        description = pathlib.Path(self.cluster.directory, "cluster.json")
        description.write_text(json.dumps({**json.loads(description.read_text()), "is_over": True}))
        self.assertIn("has left 1 volume", self.cluster("up").stderr)
        self.assertTrue(os.path.exists(self.cluster.directory + "/agent-1/volumes/db.0.data/file"))

    def test_down_asks_on_a_terminal(self):
        for answer, code in (("\n", 1), ("y\n", 0)):
            self.assertEqual(inside(self.cluster.directory, "cat data/file"), "precious\n")
            terminal = Terminal("down", "--dir", self.cluster.directory)
            terminal.read_until(r"db\.0\.data on agent-1\s+Delete this data")
            terminal.type(answer)
            self.assertEqual(terminal.wait(), code)
        self.assertFalse(os.path.exists(self.cluster.directory))

    def test_down_asks_although_its_output_is_piped_and_tells_scripts_what_it_deleted(self):
        keyboard, terminal = pty.openpty()
        self.addCleanup(os.close, keyboard)
        self.addCleanup(os.close, terminal)
        os.write(keyboard, b"n\n")
        self.assertEqual(self.cluster("down", stdin=terminal).returncode, 1)
        screen = b""
        while b"Delete this data" not in screen:
            self.assertTrue(select.select([keyboard], [], [], 10)[0], screen)
            screen += os.read(keyboard, 4096)
        self.assertEqual(inside(self.cluster.directory, "cat data/file"), "precious\n")

        self.assertRegex(self.cluster("down", "--yes", check=True).stdout,
                         r"deleted \S+ with 1 volume:\s+db\.0\.data on agent-1")
        self.assertFalse(os.path.exists(self.cluster.directory))

    def test_down_without_a_terminal_stops_the_cluster_and_keeps_its_volumes(self) -> None:
        self.assertRegex(self.cluster("down", input="y\n", check=True).stdout,
                         r"is kept with 1 volume:\s+db\.0\.data on agent-1")
        self.assertEqual(processes_of(self.cluster.directory), [])
        self.cluster.up()
        self.assertEqual(inside(self.cluster.directory, "cat data/file"), "precious\n")


class LocalSecretsTest(unittest.TestCase):
    def test_down_deletes_secrets_only_with_consent(self) -> None:
        cluster = Cluster("--masters", "3", "--agents", "0")
        self.addCleanup(cluster.remove)
        cluster("secrets", "set", "password", input="precious", check=True)
        for _ in ("running", "stopped"):
            self.assertRegex(cluster("down", check=True).stdout, r"is kept with 1 secret:\s+password")
        cluster.up()
        self.assertEqual([one["name"] for one in cluster.json("secrets")], ["password"])
        for answer, is_kept in (("\n", True), ("y\n", False)):
            terminal = Terminal("down", "--dir", cluster.directory)
            terminal.read_until(r"password\s+Delete this data")
            terminal.type(answer)
            self.assertEqual((terminal.wait(), os.path.exists(cluster.directory)), (0, is_kept))


if __name__ == "__main__":
    unittest.main()
