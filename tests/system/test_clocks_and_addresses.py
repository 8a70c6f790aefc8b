"""Machines from `create` and `join` whose clocks are wrong, or whose addresses change."""
import json
import os
import shutil
import subprocess
import tempfile
import time
import unittest
from pathlib import Path

from harness import PROGRAM, SLOWNESS, kill_all, processes_of, program, until
from namespaces import run_in_namespaces

LIGHT = ("--no-cgroups", "--service-addresses", "none", "--network-range", "none", "--log-reserve", "0")
CLOCK_SHIFT = os.environ.get("CLUSTER_CLOCK_SHIFT", "")
DAY = 86400


def ip(*commands):
    for command in commands:
        subprocess.run(["ip", *command.split()], check=True)


class Machines(unittest.TestCase):
    """Machine N has a network namespace, with the address 10.9.0.N at first."""

    @classmethod
    def setUpClass(cls):
        ip("link set lo up", "link add lan address 02:00:00:00:01:00 type bridge", "addr add 10.9.0.254/24 dev lan",
           "link set lan up")
        for n in range(1, 4):
            ip(f"netns add m{n}", f"link add v{n} type veth peer name eth0 netns m{n}", f"link set v{n} master lan up",
               f"-n m{n} link set lo up", f"-n m{n} link set eth0 up")

    def setUp(self):
        self.base = Path(tempfile.mkdtemp(prefix="cluster-machines-"))
        self.addCleanup(shutil.rmtree, self.base, ignore_errors=True)
        self.addCleanup(lambda: kill_all(processes_of(str(self.base))))
        self.environment = {"HOME": str(self.base), "PATH": os.environ["PATH"]}
        self.nodes = {}
        for n in range(1, 4):
            self.set_address(n, f"10.9.0.{n}")

    def set_address(self, n, address):
        ip(f"-n m{n} addr flush dev eth0", f"-n m{n} addr add {address}/24 dev eth0")

    def set_clock(self, n, seconds):
        """Only a process that starts after the first call follows this clock."""
        (self.base / "clock").symlink_to(str(seconds))
        (self.base / "clock").rename(self.base / f"{n}.clock")

    def on(self, n, *arguments):
        clock = self.base / f"{n}.clock"
        # LD_PRELOAD splits paths at spaces.
        shifted = ["env", f"LD_PRELOAD={os.path.basename(CLOCK_SHIFT)}", f"LD_LIBRARY_PATH={os.path.dirname(CLOCK_SHIFT)}",
                   f"CLUSTER_CLOCK_LINK={clock}", "ASAN_OPTIONS=verify_asan_link_order=0"] if clock.is_symlink() else []
        return ["nsenter", f"--net=/run/netns/m{n}", *shifted, PROGRAM, *arguments, "--dir", self.base / str(n)]

    def start(self, n, *arguments):
        with (self.base / f"{n}.log").open("a") as log:
            self.nodes[n] = subprocess.Popen(self.on(n, *arguments), stdout=subprocess.PIPE, stderr=log,
                                             env=self.environment)
        self.addCleanup(self.nodes[n].communicate)
        self.addCleanup(self.nodes[n].kill)

    def set_up(self, n, *arguments):
        self.start(n, *arguments, *LIGHT, "--hostname", f"m{n}", "--foreground", "--json")
        line = self.nodes[n].stdout.readline()
        self.assertTrue(line, self.log(n))
        return json.loads(line)["tokens"]

    def stop(self, n):
        self.nodes[n].terminate()
        self.nodes[n].wait(30 * SLOWNESS)

    def log(self, n):
        return (self.base / f"{n}.log").read_text()

    def call(self, *arguments, check=True):
        return program(*map(str, arguments), env=self.environment, check=check).stdout

    def rows(self, *arguments):
        return json.loads(self.call(*arguments, "--json", check=False) or "[]")

    def await_hosts(self, kind, *hosts):
        until(lambda: sorted(row["endpoint"].split(":")[0] for row in self.rows(kind)) == sorted(hosts), 30,
              f"the {kind} are at {hosts}")

    @unittest.skipUnless(CLOCK_SHIFT, "CLUSTER_CLOCK_SHIFT is not set")
    def test_a_cluster_that_was_created_a_day_ahead_works_after_the_correction(self):
        self.set_clock(1, DAY)
        tokens = self.set_up(1, "create")
        local, backups = ("--dir", self.base / "1"), self.base / "backups"
        backups.mkdir()
        in_half_a_day = f"0 {(time.gmtime().tm_hour + 12) % 24} * * *"
        self.call("backup-schedule", "set", "--wait", backups, "--schedule", in_half_a_day, *local)
        self.assertIn("Clocks differ", self.call("doctor", *local, check=False))

        self.set_clock(1, 0)
        # This wakes the controllers, so the backup usually starts before the master has a valid certificate.
        self.call("join-tokens", "create", "agent", *local)

        until(lambda: self.log(1).count("wrote a backup") == 2, 30, "the schedule continues from the present")
        self.call("login", tokens["user"])
        self.assertEqual(self.call("run", "--", "echo", "hello"), "hello\n")
        self.stop(1)
        self.start(1, "node")
        self.call("status", "--wait", "50s")

    @unittest.skipUnless(CLOCK_SHIFT, "CLUSTER_CLOCK_SHIFT is not set")
    def test_an_agent_that_is_a_day_behind_is_reported_and_does_not_keep_renewing(self):
        tokens = self.set_up(1, "create", "--no-agent")
        self.call("login", tokens["user"])
        self.set_clock(2, 0)
        self.set_up(2, "join", tokens["agent"])

        self.set_clock(2, -DAY)

        until(lambda: (self.rows("agents")[0]["clock_offset_seconds"] or 0) < 60 - DAY, 30, "the clock is compared")
        self.assertIn("24h behind", self.call("doctor", check=False))
        until(lambda: "the clock of this machine says" in self.log(2), 30, "the agent names its clock")
        # It also asks a few times for its host name, which the master cannot resolve.
        self.assertLess(self.log(2).count("net new certificates"), 7)

    def test_a_master_that_restarts_at_another_address_is_found(self):
        tokens = self.set_up(1, "create", "--no-agent")
        self.call("login", tokens["user"])
        self.set_up(2, "join", "--as", "master", tokens["master"])

        self.stop(2)
        self.set_address(2, "10.9.0.12")
        self.start(2, "node")

        until(lambda: "members move 2 10.9.0.12:7001" in self.call("doctor", check=False), 30, "doctor has the remedy")
        self.assertIn("lost its master's address", self.log(2))
        self.await_hosts("agents", "10.9.0.12")
        self.call("members", "move", "2", "10.9.0.12:7001")
        self.assertEqual(self.call("run", "--", "echo", "hello"), "hello\n")

    def test_all_masters_move_without_a_quorum(self):
        tokens = self.set_up(1, "create", "--voters", "2", "--advertise", "10.9.0.1", "--listen", "10.9.0.1")
        self.call("login", tokens["user"])
        self.set_up(2, "join", "--voters", "2", "--as", "master", tokens["master"])
        self.set_up(3, "join", tokens["agent"], "--advertise", "10.9.0.3")
        self.call("members", "promote", "--wait", "30s", "2", check=False)
        self.assertEqual([row["role"] for row in self.rows("members")], ["voter", "voter"])
        self.call("kv", "put", "kept", "yes")
        for n in self.nodes:
            self.stop(n)
            self.set_address(n, f"10.9.0.2{n}")

        wrong = subprocess.run(self.on(1, "node", "set", "master-addresses=10.9.0.21:7001"), capture_output=True)
        self.assertIn(b"ID=HOST:PORT", wrong.stderr)
        for n in self.nodes:
            subprocess.run(self.on(n, "node", "set", "master-addresses=1=10.9.0.21:7001,2=10.9.0.22:7001"),
                           check=True, stdout=subprocess.DEVNULL)
            self.start(n, "node")

        until(lambda: self.call("context", "refresh", "default", "--masters", "10.9.0.22:7001", check=False), 30,
              "the user follows")
        self.await_hosts("members", "10.9.0.21", "10.9.0.22")
        self.await_hosts("agents", "10.9.0.21", "10.9.0.22", "10.9.0.23")
        self.assertEqual(self.call("kv", "get", "kept").strip(), "yes")
        self.assertEqual(self.call("run", "--", "echo", "hello"), "hello\n")


if __name__ == "__main__":
    run_in_namespaces("--net")
