#!/usr/bin/env python3
"""`join`, `doctor` and `why` name what breaks the task network. Each machine has another fault."""
from __future__ import annotations

import json
import os
import pathlib
import shutil
import signal
import subprocess
import tempfile
import unittest

from harness import PROGRAM, kill_all, processes_of, program, until
from machines import on
from namespaces import Networks, address, command, mac, run_in_namespaces
from service_probes import PROGRAMS, placed

FIRST, FILTERED, CLOSED, NARROW, TAKEN, DEAD = range(1, 7)
PUBLIC = address(100 + NARROW)
# It opens only what the tutorial names.
FIREWALL = """table inet wall { chain input { type filter hook input priority 0; policy drop; iif lo accept;
    ct state established,related accept; tcp dport { 7001, 7002, 5050 } accept; udp dport 4789 accept; }; }"""
NAT = f"""table ip router {{
    chain inbound {{ type nat hook prerouting priority -100; ip daddr {PUBLIC} dnat to {address(NARROW)}; }}
    chain outbound {{ type nat hook postrouting priority 100; oif eth0 snat to {PUBLIC}; }}; }}"""


@unittest.skipUnless(os.getuid() == 0 and all(map(shutil.which, PROGRAMS)), f"needs root and {', '.join(PROGRAMS)}")
class NetworkProbes(unittest.TestCase):
    def setUp(self) -> None:
        self.base = pathlib.Path(tempfile.mkdtemp(prefix="cluster-system-"))
        self.base.chmod(0o755)
        self.addCleanup(shutil.rmtree, self.base, ignore_errors=True)
        self.networks = Networks(DEAD)
        self.addCleanup(self.networks.remove)
        self.addCleanup(lambda: kill_all(processes_of(str(self.base))))
        command("ip", "address", "add", f"{address(254)}/24", "dev", "bridge0")
        for machine in range(1, DEAD + 1):
            command(*on(machine), "nft", FIREWALL)
            command(*on(machine), "sh", "-c", "echo 1 > /proc/sys/net/ipv4/conf/all/rp_filter")
            command(*on(machine), "ip", "neigh", "replace", PUBLIC, "lladdr", mac(NARROW), "dev", "eth0")
        command(*on(FILTERED), "nft", "table inet fault { chain c { type filter hook forward priority 0; reject; }; }")
        command(*on(CLOSED), "nft", "table inet fault { chain c { type filter hook input priority 0; udp dport 4789 drop; }; }")
        command(*on(NARROW), "nft", NAT)
        command(*on(NARROW), "ip", "link", "set", "eth0", "mtu", "1300")
        command(*on(TAKEN), "ip", "link", "add", "other", "up", "type", "vxlan", "external", "dstport", "4789")

    def start(self, machine: int, *arguments: str) -> subprocess.Popen[bytes]:
        with (self.base / f"{machine}.out").open("w") as output, (self.base / f"{machine}.log").open("w") as log:
            process = self.enterContext(subprocess.Popen(
                [*on(machine), PROGRAM, *arguments, "--foreground", "--json", "--dir", f"{self.base}/m{machine}",
                 "--hostname", f"m{machine}", "--no-cpu-quota", "--agent-timeout", "10m"], stdout=output, stderr=log))
        self.addCleanup(process.kill)
        return process

    def output(self, machine: int) -> str:
        return str(until((self.base / f"{machine}.out").read_text, 60, f"machine {machine} is set up"))

    def warnings(self, machine: int) -> str:
        self.output(machine)
        lines = (self.base / f"{machine}.log").read_text().splitlines()
        return "\n".join(line for line in lines if line.startswith("cluster: warning: "))

    def cluster(self, *arguments: str, **options: object) -> str:
        return str(program(*arguments, env=os.environ | {"CLUSTER_DIR": f"{self.base}/m1"}, **options).stdout)

    def problems(self, machine: int) -> str:
        (agent,) = (one for one in json.loads(self.cluster("agents", "--json")) if one["hostname"] == f"m{machine}")
        return str(agent["problem"])

    def test_each_fault_is_named_until_it_is_repaired(self) -> None:
        self.start(FIRST, "create", "--advertise", address(FIRST))
        token = json.loads(self.output(FIRST))["tokens"]["agent"]
        self.start(FILTERED, "join", token)
        dead = self.start(DEAD, "join", token)
        self.assertEqual(self.warnings(FILTERED) + self.warnings(DEAD), "")
        dead.send_signal(signal.SIGSTOP)
        self.networks.part([DEAD])

        self.start(CLOSED, "join", token)
        self.start(TAKEN, "join", token)
        self.start(NARROW, "join", token, "--advertise", PUBLIC)
        self.assertIn("another program uses UDP port 4789", self.warnings(TAKEN))  # No task exists yet.
        for name, machine in (("web", FIRST), ("cache", FILTERED), ("db", CLOSED), ("edge", NARROW)):
            self.cluster("deploy", "-", check=True, input=placed(name, machine, ["import signal; signal.pause()"])
                         + 'kind = "service"\nnetwork.mode = "cluster"')
        self.assertIn("open UDP port 4789", self.warnings(CLOSED))

        def expect(text: str, *arguments: str) -> None:
            until(lambda: text in self.cluster(*arguments), 30, f"{arguments} says: {text}")

        expect("open UDP port 4789", "doctor")
        expect("another program uses UDP port 4789", "doctor")
        expect("open UDP port 4789", "why", "db")
        expect("open UDP port 4789", "why", "--from", "web", "db")
        expect("--network-mtu 1250", "why", "--from", "web", "edge")
        expect("mtu 1250", "exec", "edge", "--", "ip", "link")
        command(*on(CLOSED), "nft", "delete table inet fault")
        command(*on(TAKEN), "ip", "link", "delete", "other")
        expect("allow 10.112.0.0/12 in the forward chain", "why", "--from", "web", "cache")
        # The other agents report the dead one, but the leader does not hear from it either.
        until(lambda: f"{address(DEAD)}: open UDP" in (self.base / "1.log").read_text(), 30, "its probes fail")
        until(lambda: "4789" not in self.cluster("agents", "--json", check=True), 30, "no port is named any more")
        self.assertEqual([one for one in (FIRST, CLOSED) if f"at {address(one)}," in self.problems(TAKEN)], [])


if __name__ == "__main__":
    run_in_namespaces("--net")
