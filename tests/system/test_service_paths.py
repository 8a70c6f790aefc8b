#!/usr/bin/env python3
"""The ways from tasks to services between machines: without root, under load, and beside the machines' own
networks and rules."""
from __future__ import annotations

import json
import subprocess
import time
import urllib.request

from harness import SLOWNESS, processes_of, until
from machines import on
from namespaces import address, command, run_in_namespaces
from service_probes import MachinesTest, network, placed, server

# Answers until it is killed, and notes when it has done so last.
STUBBORN = """
import os, signal, socket, time
signal.signal(signal.SIGTERM, signal.SIG_IGN)
listener = socket.create_server(('', int(os.environ['PORT_SQL'])), backlog=1000)
with open('last', 'wb', buffering=0) as last:
    while True:
        with listener.accept()[0] as client:
            if client.recv(1): os.pwrite(last.fileno(), b'%.3f' % time.time(), 0)
"""

# Opens a thousand connections a second, if the machine is fast enough.
LOAD = """
import socket, time
due = time.monotonic()
while True:
    with socket.create_connection(('busy', 5432), 20) as one:
        one.sendall(b'?')
        one.recv(1)
    due += 0.001
    time.sleep(max(0, due - time.monotonic()))  # poll
"""


class ServicePathsTest(MachinesTest):
    def test_a_private_network_needs_no_root(self) -> None:
        places = ["rootless:5432", self.serve("rootless", 3, "bridge", []),
                  "open:5432", self.serve("open", 1, "host", [])]
        self.assertEqual(self.probe("near", 3, "bridge", *places, "127.0.0.1:5432"), ["yes"] * 4 + ["refused"])
        self.assertEqual(self.probe("far", 2, "host", *places), ["yes"] * 4)
        self.waiter("neighbour", 3, "bridge")
        self.assertIn("neighbour reaches open", self.cluster("why", "--from", "neighbour", "open").stdout)

    def test_containers_share_such_a_network_and_its_program_ends_with_them(self) -> None:
        self.cluster.deploy(server("pod", 3, "bridge", []) + '''
            [[containers]]
            name = "beside"
            kind = "sidecar"
            command = ["sleep", "1000"]''')
        self.await_addresses("pod")
        self.assertEqual(self.probe("user", 1, "host", "pod:5432"), ["yes"])
        self.cluster.end_services()
        self.assertEqual(processes_of(f"{self.cluster.base}/m3/tasks"), [])

    def counted(self, service: str) -> tuple[int, int]:
        """Returns the connections and the errors."""
        with urllib.request.urlopen(f"http://{address(254)}:5050/cluster/v1/traffic", timeout=30) as answer:
            rows = [row for row in json.load(answer)["services"] if row["name"] == service]
        return (rows[0]["connections"], rows[0]["errors"]) if rows else (0, 0)

    def test_a_retransmitted_syn_is_not_another_connection(self) -> None:
        self.serve("lossy", 1, "host", [])
        # Drops every other SYN after its translation, and with it the conntrack entry.
        command(*on(2), "nft", "table ip lossy { chain output { type filter hook output priority 0; "
                "tcp dport 31000-31099 tcp flags == syn numgen inc mod 2 0 drop; }; }")
        self.addCleanup(command, *on(2), "nft", "delete table ip lossy")
        # The closed port comes last, so its error shows that the counters were read after the others.
        self.assertEqual(self.probe("user", 2, "host", "lossy:5432", "lossy:5432", "lossy:9"), ["yes", "yes", "refused"])
        until(lambda: self.counted("lossy")[1] == 1, 40, "the error is counted")
        until(lambda: self.counted("lossy")[0] >= 3, 40, "the connections are counted")
        self.assertEqual(self.counted("lossy"), (3, 1))

    def test_connections_and_errors_are_counted(self) -> None:
        self.serve("counted", 1, "host", [])
        for machine in (2, 3):  # The kernel counts on one, and HAProxy on the other.
            self.assertEqual(self.probe("user", machine, "host", *["counted:5432"] * 3), ["yes"] * 3)
        self.serve("later", 1, "host", [])  # HAProxy is reloaded for it, and forgets its counters.
        until(lambda: self.counted("counted")[0] >= 6, 40, "the connections are counted")
        self.assertEqual(self.counted("counted"), (6, 0))

        # An instance that is not ready keeps the service's address.
        path = f"{self.cluster.base}/not-ready"
        self.cluster.deploy(server("counted", 1, "host", []).replace(
            'kind = "tcp"', f'command = ["test", "!", "-e", "{path}"]\nfailures_max = 1\ngrace = "0s"'))
        with open(path, "w", encoding="utf-8"):
            pass
        until(lambda: not any(row["ready"] for row in self.cluster.instances("counted")), 30, "no instance is ready")
        for machine in (2, 3):
            self.assertEqual(self.probe("user", machine, "host", "counted:5432"), ["refused"])
        until(lambda: self.counted("counted") == (8, 2), 40, "the errors are counted")

    def test_a_killed_instance_gets_nothing_after_a_second(self) -> None:
        self.cluster.deploy("instances = 2" + server("busy", 1, "host", [], STUBBORN).replace('"1s"', '"4s"'))
        killed, other = (row["task"] for row in self.cluster.instances("busy"))
        for machine in (2, 3):
            self.cluster.deploy(placed(f"load{machine}", machine, [LOAD]) + 'kind = "service"\n' + network("host"))

        def last_of(task: str) -> float:
            return float(self.read(f"{self.sandbox(1, task)}/last") or 0)

        until(lambda: last_of(killed) and last_of(other), 30, "both instances get connections")
        self.cluster("kill", killed, check=True)
        asked = time.time()
        until(lambda: last_of(other) > asked + 4, 30, "the clients go on")
        self.assertLess(last_of(killed), asked + SLOWNESS)
        for machine in (2, 3):
            self.assertEqual(len(json.loads(self.cluster("tasks", f"load{machine}", "--json").stdout)), 1)

    def restart(self, machine: int, option: str, value: str) -> None:
        """Starts an agent with another option, until the end of the test."""
        name = f"m{machine}"
        usual = self.cluster.commands[name]

        def start(command_line: list[str]) -> None:
            self.cluster.kill(name)
            self.cluster.commands[name] = command_line
            self.cluster.start()

        at = usual.index(option) if option in usual else len(usual)
        start([*usual[:at], option, value, *usual[at + 2:]])
        self.addCleanup(start, usual)

    def test_addresses_in_use_and_a_closed_filter_are_named(self) -> None:
        self.serve("wanted", 1, "host", [])
        command(*on(2), "ip", "route", "add", "10.64.3.0/24", "dev", "eth0")
        command(*on(2), "iptables", "-P", "FORWARD", "DROP")  # As Docker does.
        self.addCleanup(command, *on(2), "iptables", "-P", "FORWARD", "ACCEPT")
        self.restart(2, "--service-addresses", "10.64.0.0/16")
        until(lambda: "on m2: the machine reaches 10.64.0.0/16 somewhere else" in self.cluster("why", "wanted").stdout,
              30, "it says why the name does not work")
        self.assertIn("the packet filter keeps other machines from tasks", self.read("m2.log"))

    def test_the_own_rules_of_a_machine_stay(self) -> None:
        own = "table inet own { chain input { type filter hook input priority 0; tcp dport 25 drop; }; }"
        command(*on(2), "nft", own)
        self.addCleanup(command, *on(2), "nft", "delete table inet own")
        listing = [*on(2), "nft", "list table inet own"]
        before = subprocess.check_output(listing)
        self.serve("beside", 2, "bridge", ["user"])
        self.assertEqual(self.probe("user", 2, "host", "beside:5432"), ["yes"])
        self.cluster.end_services()
        self.assertEqual(subprocess.check_output(listing), before)

    def test_an_instance_with_only_an_ipv6_address_is_reached(self) -> None:
        for machine in (1, 2):
            command(*on(machine), "ip", "address", "add", f"fd77::{machine}/64", "dev", "eth0", "nodad")
            self.restart(machine, "--listen", f"[fd77::{machine}]:7002")
        self.assertRegex(self.serve("six", 1, "host", ["user"]), "^fd77::1:")
        user, stranger = self.waiter("user", 2, "host"), self.waiter("stranger", 2, "host")
        self.assertEqual((user("six:5432"), stranger("six:5432")), (["yes"], ["refused"]))


if __name__ == "__main__":
    run_in_namespaces("--net")
