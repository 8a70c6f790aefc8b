"""Masters of the previous release are replaced by this version, one at a time and under load."""
import json
import os
import re
import secrets
import shutil
import signal
import subprocess
import tempfile
import unittest

from harness import PROGRAM, SLOWNESS, Submitter, free_ports, kill_all, processes_of, program, until

PREVIOUS = os.environ.get("CLUSTER_PREVIOUS", "")
MEMBERS = (1, 2, 3)
# The newest format of the cluster's state that each version reads.
FORMAT = {PREVIOUS: 12, PROGRAM: 13}


class Masters:
    """Three masters, each of which runs one of the two versions."""

    def __init__(self):
        self.base = tempfile.mkdtemp(prefix="cluster-upgrade-")
        self.endpoints = [f"127.0.0.1:{port}" for port in free_ports(len(MEMBERS))]
        self.processes = {}
        self.secrets_key = f"{self.base}/secrets.key"
        with open(self.secrets_key, "w", encoding="ascii") as file:
            file.write(secrets.token_hex(32))

    def log(self, member):
        return f"{self.base}/{member}.log"

    def start(self, member, version):
        members = ",".join(f"{i}={endpoint}" for i, endpoint in zip(MEMBERS, self.endpoints))
        with open(self.log(member), "ab") as log:
            self.processes[member] = subprocess.Popen(
                [version, "master", "--insecure", "--id", str(member), "--members", members,
                 "--cluster-id", "c0ffee", "--dir", f"{self.base}/{member}", "--snapshot-entries",
                 "20", "--digest-interval", "1s", "--election-timeout", "1s", "--secrets-key",
                 self.secrets_key],
                stdout=log, stderr=log, start_new_session=True)

    def stop(self, member):
        self.processes[member].send_signal(signal.SIGTERM)
        self.processes[member].wait(timeout=60 * SLOWNESS)

    def ask(self, command, *arguments, endpoints=None, patience=60):
        return program(command, "--master", ",".join(endpoints or self.endpoints), "--insecure",
                       "--timeout", f"{patience * SLOWNESS:.0f}s", *arguments, timeout=90)

    def submit(self, text):
        path = f"{self.base}/job.toml"
        with open(path, "w", encoding="utf-8") as file:
            file.write(text)
        done = self.ask("submit", path)
        if done.returncode != 0:
            raise AssertionError(done.stderr)
        return done.stdout.strip()

    def json(self, command, *arguments):
        return json.loads(self.ask(command, "--json", *arguments).stdout or "null")

    def metric(self, member, name):
        """Returns a metric of this master, or none if it does not answer."""
        told = self.ask("metrics", endpoints=[self.endpoints[MEMBERS.index(member)]])
        found = re.findall(rf'^{name}\{{process="master-{member}"\}} (\d+)$', told.stdout,
                           re.MULTILINE)
        return int(found[0]) if found else None

    def format_of(self, member):
        return until(lambda: self.metric(member, "cluster_registry_format"), 60, "it says so")

    def comparisons_of(self, member):
        return self.metric(member, "cluster_registry_digest_checks_total")

    def remove(self):
        kill_all(processes_of(self.base))
        for process in self.processes.values():
            process.wait(timeout=30 * SLOWNESS)
        shutil.rmtree(self.base, ignore_errors=True)


class UpgradeTest(unittest.TestCase):
    def test_three_masters_are_upgraded_one_by_one_under_load_and_nothing_is_lost(self):
        self.upgrade_from(PREVIOUS)

    def test_doctor_names_the_masters_of_an_earlier_release(self) -> None:
        masters = Masters()
        self.addCleanup(masters.remove)
        for member in MEMBERS:
            masters.start(member, PREVIOUS if member == 2 else PROGRAM)

        def findings() -> str:
            done = program("doctor", "--insecure", "--master", ",".join(masters.endpoints))
            return done.stdout if done.returncode != 0 else ""

        until(lambda: "still runs as member 2 " in findings(), 60, "doctor reports the earlier master")

    def upgrade_from(self, old):
        masters = Masters()
        self.addCleanup(masters.remove)
        self.addCleanup(self.show, masters)
        for member in MEMBERS:
            masters.start(member, old)
        masters.json("status", "--wait", f"{60 * SLOWNESS:.0f}s")
        until(lambda: masters.format_of(1) == FORMAT[old], 120, "all have their format")
        submitter = Submitter(masters.submit)
        submitter.start()
        self.addCleanup(submitter.join)
        self.addCleanup(submitter.over.set)

        def goes_on(count=5):
            before = len(submitter.acknowledged)
            until(lambda: len(submitter.acknowledged) >= before + count, 120, "jobs are submitted")

        def compares(member):
            """Waits for two comparisons. With them, the masters report the formats that they
            read, so they have agreed on one afterwards."""
            until(lambda: masters.comparisons_of(member) is not None, 60, "it is up")
            known = masters.comparisons_of(member) or 0
            until(lambda: (masters.comparisons_of(member) or 0) >= known + 2, 60, "comparisons")

        goes_on()
        for member in MEMBERS[:-1]:
            masters.stop(member)
            masters.start(member, PROGRAM)
            goes_on()
            # Two versions work together with the features that both have.
            compares(member)
            self.assertEqual(masters.format_of(member), FORMAT[old])
        masters.stop(MEMBERS[-1])
        goes_on()
        compares(MEMBERS[0])
        self.assertEqual(masters.format_of(MEMBERS[0]), FORMAT[old])
        # The master may return to its old version, because the state's format has not changed.
        masters.start(MEMBERS[-1], old)
        compares(MEMBERS[-1])
        self.assertEqual(masters.format_of(MEMBERS[-1]), FORMAT[old])
        self.assertIsNone(masters.processes[MEMBERS[-1]].poll())
        goes_on()
        masters.stop(MEMBERS[-1])
        masters.start(MEMBERS[-1], PROGRAM)
        for member in MEMBERS:
            until(lambda m=member: masters.format_of(m) == FORMAT[PROGRAM], 120,
                  "all have the newer format")
        stored = masters.ask("secrets", "set", "token", "--file", masters.secrets_key)
        self.assertEqual(stored.returncode, 0, stored.stderr)
        goes_on()

        # From here on, a version with an earlier format can no longer read the state.
        for member in (1, 3):
            masters.stop(member)
            masters.start(member, old)
            code = masters.processes[member].wait(timeout=60 * SLOWNESS)
            with open(masters.log(member), encoding="utf-8", errors="replace") as file:
                said = file.read()
            self.assertEqual(code, 1, said[-2000:])
            self.assertRegex(said, rf"the cluster's state is of format {FORMAT[PROGRAM]}, and this program reads up "
                                   rf"to format {FORMAT[old]}: start version \S+ or a later one here")
            masters.start(member, PROGRAM)
            goes_on()

        submitter.over.set()
        submitter.join()
        known = {row["id"] for row in masters.json("jobs")}
        self.assertGreater(len(submitter.acknowledged), 30)
        self.assertEqual([job for job in submitter.acknowledged if job not in known], [])
        masters.json("status", "--wait", f"{60 * SLOWNESS:.0f}s")
        digests = until(lambda: self.equal_digests(masters), 60, "all have one state")
        self.assertEqual(len(digests), 1)

    def equal_digests(self, masters):
        """Returns the digests of the masters' states, or None if the masters have not applied
        the same entries yet."""
        rows = masters.json("masters") or []
        if len(rows) != len(MEMBERS) or len({row.get("applied") for row in rows}) != 1:
            return None
        return {row["digest"] for row in rows}

    def show(self, masters):
        for member in MEMBERS:
            with open(masters.log(member), encoding="utf-8", errors="replace") as file:
                print(f"--- {member}", *file.read().splitlines()[-25:], sep="\n")


if __name__ == "__main__":
    unittest.main()
