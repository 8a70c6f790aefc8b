"""Masters with the same configuration find each other, whatever happens meanwhile."""
import json
import os
import shutil
import subprocess
import tempfile
import unittest

from harness import PROGRAM, free_ports, kill_all, processes_of, program, until


class Machines:
    """Masters that are started with the same options except for their own addresses."""

    def __init__(self, count, expected=3):
        self.base = tempfile.mkdtemp(prefix="cluster-forming-")
        self.endpoints = [f"127.0.0.1:{port}" for port in free_ports(count)]
        with open(f"{self.base}/peers", "w", encoding="utf-8") as file:
            file.write("\n".join(self.endpoints) + "\n")
        with open(f"{self.base}/secret", "w", encoding="utf-8") as file:
            file.write("drawn at random, as secrets are\n")
        self.words = ["--insecure", "--expect", str(expected), "--discover",
                      f"file:{self.base}/peers", "--secret-file", f"{self.base}/secret"]
        self.processes = {}

    def directory(self, machine):
        return f"{self.base}/{machine}"

    def start(self, machine, *more):
        with open(f"{self.base}/{machine}.log", "ab") as log:
            self.processes[machine] = subprocess.Popen(
                [PROGRAM, "master", "--listen", self.endpoints[machine], "--dir",
                 self.directory(machine), *self.words, *more],
                stdout=log, stderr=log, start_new_session=True)

    def kill(self, machine):
        process = self.processes.pop(machine)
        kill_all([process.pid])
        process.wait()

    def log(self, machine):
        with open(f"{self.base}/{machine}.log", encoding="utf-8", errors="replace") as file:
            return file.read()

    def members(self):
        done = program("members", "list", "--json", "--insecure", "--master",
                       ",".join(self.endpoints))
        return json.loads(done.stdout or "[]")

    def voters_up(self):
        return [row["id"] for row in self.members() if row["role"] == "voter" and row["heard"]]

    def remove(self):
        kill_all([process.pid for process in self.processes.values()])
        for process in self.processes.values():
            process.wait()
        kill_all(processes_of(self.base))
        shutil.rmtree(self.base, ignore_errors=True)


class Forming(unittest.TestCase):
    def machines(self, count, expected=3):
        machines = Machines(count, expected)
        self.addCleanup(machines.remove)
        self.addCleanup(lambda: self.show_logs(machines))
        return machines

    def show_logs(self, machines):
        outcome = self._outcome.result
        if not outcome.errors and not outcome.failures:
            return
        for name in sorted(os.listdir(machines.base)):
            if name.endswith(".log"):
                print(f"--- {name}", *machines.log(name[:-4]).splitlines()[-25:], sep="\n")

    def test_found_a_cluster_though_each_is_killed_once_it_has_stored_something(self):
        machines = self.machines(4)
        for machine in range(4):
            machines.start(machine)
        for machine in range(4):
            until(lambda: os.path.exists(machines.directory(machine) + "/formation"), 60,
                  f"machine {machine} has stored something")
            machines.kill(machine)
            machines.start(machine)
        until(lambda: len(machines.voters_up()) == 3, 60, "three vote")
        until(lambda: len(machines.members()) == 4, 60, "the fourth has joined")
        roles = sorted(row["role"] for row in machines.members())
        self.assertEqual(roles, ["learner", "voter", "voter", "voter"])

    def test_a_machine_that_lost_its_disk_is_a_member_again(self):
        machines = self.machines(3)
        for machine in range(3):
            machines.start(machine)
        until(lambda: len(machines.voters_up()) == 3, 60, "three vote")
        machines.kill(1)
        shutil.rmtree(machines.directory(1))
        machines.start(1)
        until(lambda: machines.voters_up() == [1, 3, 4] or machines.voters_up() == [2, 3, 4] or
              machines.voters_up() == [1, 2, 4], 60, "the machine votes as a new member")

    def test_missing_machines_are_named(self):
        machines = self.machines(3)
        machines.start(0)
        machines.start(2)
        missing = machines.endpoints[1]
        until(lambda: f"missing {missing}: Connection refused" in machines.log(0), 30,
              "the log names who is missing")
        machines.start(1)
        until(lambda: len(machines.voters_up()) == 3, 60, "three vote")

    def advice(self, machines, machine):
        """Returns the advice that the node gives through its own socket."""
        done = program("status", "--socket", machines.directory(machine), "--timeout", "1s")
        return done.stderr

    def test_a_machine_with_another_secret_is_told_so_and_not_to_start_the_others(self):
        machines = self.machines(2, expected=2)
        machines.start(0)
        with open(f"{machines.base}/other", "w", encoding="utf-8") as file:
            file.write("another one that was drawn at random\n")
        machines.words[-1] = f"{machines.base}/other"
        machines.start(1)
        for machine in (0, 1):
            said = until(lambda: "another secret" in self.advice(machines, machine) and
                         self.advice(machines, machine), 30, "the reason is told")
            self.assertIn("is running", said)
            self.assertNotIn("start the node", said)

    def test_a_discovery_without_this_nodes_address(self):
        machines = self.machines(3)
        with open(f"{machines.base}/peers", "w", encoding="utf-8") as file:
            file.write(machines.endpoints[1] + "\n")
        machines.start(0)
        until(lambda: f"add {machines.endpoints[0]} to the discovery" in machines.log(0), 30,
              "the log says what is missing")
        self.assertIn(f"start the node at {machines.endpoints[1]}", self.advice(machines, 0))

    def test_no_formation_half_of_one_and_a_short_secret_are_refused(self):
        machines = self.machines(1)
        with open(f"{machines.base}/short", "w", encoding="utf-8") as file:
            file.write("short\n")
        begin = ["master", "--insecure", "--dir", machines.directory(0), "--listen",
                 machines.endpoints[0], "--expect", "3"]
        done = program(*begin[:-2])
        self.assertEqual(done.returncode, 2)
        self.assertIn("--expect", done.stderr)
        done = program(*begin)
        self.assertEqual(done.returncode, 2)
        self.assertIn("--secret-file", done.stderr)
        done = program(*begin, "--discover", machines.endpoints[0], "--secret-file",
                       f"{machines.base}/short")
        self.assertEqual(done.returncode, 2)
        self.assertIn("16", done.stderr)


if __name__ == "__main__":
    unittest.main()
