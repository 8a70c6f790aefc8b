#!/usr/bin/env python3
"""Three masters, each in a network namespace whose outgoing link `tc` limits."""
from __future__ import annotations

import concurrent.futures
import json
import os
import pathlib
import shutil
import subprocess
import tempfile
import unittest

from harness import PROGRAM, program, until
from machines import on
from namespaces import Networks, address, command, run_in_namespaces

HOSTS = (1, 2, 3)
MASTERS = ",".join(f"{address(host)}:7001" for host in HOSTS)
SIZE = 1_000_000


def kv(*arguments: str, value: str | None = None) -> subprocess.CompletedProcess[str]:
    done: subprocess.CompletedProcess[str] = program("kv", *arguments, "--masters", MASTERS, "--insecure",
                                                     "--timeout", "60s", input=value)
    return done


def large_value() -> str:
    return os.urandom(SIZE // 2).hex()


@unittest.skipUnless(os.getuid() == 0 and shutil.which("tc"), "needs root and tc")
class NarrowLinks(unittest.TestCase):
    def setUp(self) -> None:
        base = tempfile.mkdtemp(prefix="cluster-system-")
        self.addCleanup(shutil.rmtree, base, ignore_errors=True)
        self.addCleanup(Networks(len(HOSTS)).remove)
        command("ip", "address", "add", f"{address(254)}/24", "dev", "bridge0")
        members = ",".join(f"{host}={address(host)}:7001" for host in HOSTS)
        for host in HOSTS:
            with pathlib.Path(base, f"{host}.log").open("wb") as log:
                # pylint: disable-next=consider-using-with
                master = subprocess.Popen([*on(host), PROGRAM, "master", "--dir", f"{base}/{host}", "--id", str(host),
                                           "--members", members, "--cluster-id", "5410", "--insecure", "--http", "off"],
                                          stdout=log, stderr=log)
            self.addCleanup(master.wait)
            self.addCleanup(master.kill)
        until(lambda: kv("put", "small", "0").returncode == 0, 30, "the masters have a leader")

    def narrow(self, rate: str) -> None:
        for host in HOSTS:
            command(*on(host), "tc", "qdisc", "add", "dev", "eth0", "root", "tbf", "rate", rate, "burst", "32k",
                    "latency", "50ms")

    def sent_bytes(self) -> int:
        shown = (subprocess.check_output([*on(host), "tc", "-s", "-j", "qdisc", "show", "dev", "eth0"]) for host in HOSTS)
        return sum(int(json.loads(one)[0]["bytes"]) for one in shown)

    def put(self, key: str, value: str) -> None:
        done = kv("put", key, "-", value=value)
        self.assertEqual(done.returncode, 0, done.stderr)

    def test_a_value_that_needs_longer_than_an_election_is_stored(self) -> None:
        self.narrow("8mbit")
        value = large_value()

        self.put("large", value)
        self.put("small", "1")

        # It crosses three links at most. A busy machine may add an election, which sends it again.
        self.assertLess(self.sent_bytes(), 10 * SIZE)
        self.assertEqual(kv("get", "large").stdout.strip(), value)

    def test_an_overload_is_refused_and_costs_no_lock(self) -> None:
        self.narrow("8mbit")
        keys = [f"large/{number}" for number in range(12)]
        with subprocess.Popen([PROGRAM, "lock", "--masters", MASTERS, "--insecure", "held", "--", "sh", "-c", "echo; read _"],
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE) as lock:
            assert lock.stdout is not None
            lock.stdout.readline()

            with concurrent.futures.ThreadPoolExecutor(len(keys)) as pool:
                puts = list(pool.map(lambda key: program("kv", "put", key, "-", "--masters", MASTERS, "--insecure",
                                                         "--timeout", "19s", input=large_value()), keys))

            lock.communicate(b"\n")
        self.assertEqual(lock.returncode, 0)
        refused = [key for key, put in zip(keys, puts) if "more large values wait" in put.stderr and "may have" not in put.stderr]
        self.assertTrue(refused, [put.stderr for put in puts])
        self.assertNotEqual(kv("get", refused[0]).returncode, 0)

    def test_a_burst_of_values_is_sent_once(self) -> None:
        self.narrow("100mbit")
        count = 40

        with concurrent.futures.ThreadPoolExecutor(count) as pool:
            list(pool.map(lambda number: self.put(f"large/{number}", large_value()), range(count)))

        self.assertLess(self.sent_bytes(), 4 * count * SIZE)


if __name__ == "__main__":
    run_in_namespaces("--net")
