"""A task keeps filling the disk of a node from `cluster create`, and so takes all space that is released."""
import base64
import json
import os
import pathlib
import re
import shutil
import subprocess
import tempfile
import unittest

from harness import PROGRAM, kill_all, processes_of, program, until
from namespaces import command, run_in_namespaces

FILLER = """
name = "filler"
kind = "service"
cpus = 0.5
mem = 256
volumes = [{ kind = "persistent", source = "big", target = "v" }]
shell = "while :; do cat /dev/zero >> v/zeros 2> /dev/null; sleep 0.02; done"
"""


class FullDiskTest(unittest.TestCase):
    def setUp(self):
        command("ip", "link", "set", "lo", "up")
        self.base = pathlib.Path(tempfile.mkdtemp(prefix="cluster-system-"))
        self.addCleanup(shutil.rmtree, self.base)
        self.base.chmod(0o755)
        self.disk = self.base / "disk"
        self.disk.mkdir()
        command("mount", "-t", "tmpfs", "-o", "size=128m,mode=755", "tmpfs", str(self.disk))
        self.addCleanup(command, "umount", "--lazy", str(self.disk))
        self.addCleanup(lambda: kill_all(processes_of(str(self.base))))
        self.environment = {"PATH": os.environ["PATH"], "HOME": str(self.base)}

    def cluster(self, *arguments, check=True, **options):
        return program(*arguments, env=self.environment, check=check, **options).stdout

    def start(self, *arguments):
        with open(self.base / "log", "ab") as log:
            node = subprocess.Popen([PROGRAM, *arguments], stdout=log, stderr=log, env=self.environment)
        self.addCleanup(node.wait)
        self.addCleanup(node.kill)
        return node

    def log(self):
        return (self.base / "log").read_text()

    def create(self, *options):
        node = self.start("create", "--foreground", "--dir", f"{self.disk}/node", "--advertise", "127.0.0.1", *options)
        self.cluster("login", until(lambda: re.search(r"cluster-user-\S+", self.log()), 30, "the invitation")[0])
        return node

    def fill_disk(self):
        (self.base / "filler.toml").write_text(FILLER)
        self.cluster("deploy", str(self.base / "filler.toml"))
        until(lambda: shutil.disk_usage(self.disk).free < 1 << 16, 30, "the disk is full")

    def put(self, size, **options):
        value = base64.b64encode(os.urandom(size * 3 // 4)).decode()
        return value, self.cluster("kv", "put", "--json", "key", "-", input=value, **options)

    def remove_filler(self):
        self.cluster("services", "remove", "filler")
        until(lambda: not json.loads(self.cluster("tasks", "--open", "--json")), 30, "the task has ended")
        self.cluster("volumes", "remove", "big")

    def follow_doctor(self, words: str) -> None:
        advice = until(lambda: re.search(f"`cluster ({words}.*?)`", self.cluster("doctor", check=False)), 30, words)
        self.cluster(*advice[1].split())

    def assert_containers_run(self):
        (self.base / "job.toml").write_text('name = "after"\nisolate = ["pid"]\nshell = "true"\n')
        self.cluster("submit", "--wait", str(self.base / "job.toml"))

    def test_the_only_master_writes_more_than_its_reserve_restarts_and_removes_the_task(self):
        node = self.create()
        self.fill_disk()

        for number in range(90):
            value, stored = self.put(900_000 - number * 1000)
            if number % 2:
                self.cluster("kv", "compact", str(json.loads(stored)["revision"]))
        self.assertNotIn("no snapshot was made", self.log())
        node.kill()
        node.wait()
        self.start("node", "--dir", f"{self.disk}/node")

        self.assertTrue(self.cluster("kv", "get", "key").strip() == value)
        until(lambda: "the disk is full" in self.cluster("doctor", check=False), 30, "doctor names the disk")
        self.assertNotIn("--remove", self.cluster("doctor", check=False))
        self.follow_doctor("scale")
        self.follow_doctor("volumes remove")
        self.assert_containers_run()

    def test_the_agent_outlives_a_master_without_a_reserve_which_returns_with_free_space(self):
        node = self.create("--log-reserve", "0")
        for port in ("7011", "7021"):
            token = self.cluster("join-tokens", "create", "master").strip()
            self.start("join", token, "--as", "master", "--foreground", "--dir", f"{self.base}/{port}", "--no-agent",
                       "--advertise", "127.0.0.1", "--port", port, "--http-port", "0")
        until(lambda: self.cluster("members", "--json").count('"voter"') == 3, 60, "three masters vote")
        self.fill_disk()

        until(lambda: self.put(900_000, check=False) and "replica stopped" in self.log(), 60, "the log is full")
        until(lambda: "the agent continues" in self.log() or node.poll(), 30, "the node has noticed")
        self.assertIsNone(node.poll())
        self.assertIn("filler", self.cluster("services", "--socket", f"{self.disk}/node"))
        self.assertIn("disk full", self.cluster("doctor", f"{self.disk}/node", check=False))
        self.assertRegex(self.cluster("doctor", "--socket", f"{self.base}/7011", check=False), "Member 1 .* has stopped: disk full")
        self.remove_filler()

        def has_returned():
            kill_all(processes_of(f"{self.base}/7011"))  # The quorum now needs the first master.
            return self.put(4, check=False)[1]

        until(has_returned, 30, "the first master votes again")
        self.assert_containers_run()


if __name__ == "__main__":
    run_in_namespaces("--net")
