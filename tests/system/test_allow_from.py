#!/usr/bin/env python3
"""Only the tasks that `allow_from` names connect to a service."""
from __future__ import annotations

import itertools
import json
import subprocess
import urllib.request

from harness import PROGRAM, until
from machines import MASTER, on
from namespaces import address, command, run_in_namespaces
from service_probes import PROBE, MachinesTest, network, placed, server

# Ends at its first failure.
STEADY = """
import socket, time
while True:
    with socket.create_connection(('moving', 5432), 20) as one: assert one.recv(5)
    print(flush=True)
    time.sleep(0.005)  # poll
"""


class AllowFromTest(MachinesTest):
    def test_only_allowed_tasks_connect(self) -> None:
        places = ["plain:5432", self.serve("plain", 1, "host", ["shop"]),
                  "private:5432", self.serve("private", 1, "bridge", ["shop"])]
        pretended = [f"{place}:7" for place in places]  # The value with which machines vouch.
        for machine, mode in itertools.product((1, 2), ("host", "bridge")):
            with self.subTest(machine=machine, mode=mode):
                self.assertEqual(self.probe("shop", machine, mode, *places), ["yes"] * 4)

        # The others share their machines with allowed tasks.
        self.waiter("shop", 2, "host")
        for machine, mode in itertools.product((1, 2), ("host", "bridge")):
            with self.subTest(machine=machine, mode=mode):
                self.assertEqual(self.probe("other", machine, mode, *places, *pretended), ["refused"] * 8)
        self.assertEqual(self.probe("other", 1, "host", "127.0.0.1:" + places[1].split(":")[1]), ["refused"])
        for start in ([], on(2)):
            outside = subprocess.run([*start, "python3", "-c", PROBE, places[1], places[3]], capture_output=True,
                                     text=True, check=True)
            self.assertEqual(outside.stdout.split(), ["refused"] * 2)

        # An agent that is not root cannot tell its tasks apart.
        self.assertEqual(self.probe("shop", 3, "host", *places), ["refused"] * 4)
        self.assertNotIn("yes", self.probe("shop", 3, "host", *pretended[1::2]))

        why = self.cluster("why", "plain", check=True).stdout
        self.assertIn("allow_from refuses everybody but its own instances and the tasks of shop", why)
        self.assertIn("it refuses all tasks of the agent on m3, because it has no allow_from", why)
        self.assertIn("shop reaches plain", self.cluster("why", "--from", "shop", "plain").stdout)
        self.assertIn("plain refuses private: its allow_from has only shop",
                      self.cluster("why", "--from", "private", "plain").stdout)

    def test_neighbours_on_the_bridge_are_refused(self) -> None:
        self.serve("private", 1, "bridge", ["shop"])
        task = self.cluster.instances("private")[0]["task"]
        own = json.loads(self.read(f"{self.sandbox(1, task)}/../run/network"))["ips"][0]["address"].split("/")[0]
        places = ["private:5432", f"{own}:5432", f"{own}:5432:7"]
        self.assertEqual(self.probe("shop", 1, "bridge", places[0]), ["yes"])
        self.assertEqual(self.probe("other", 1, "bridge", *places), ["refused"] * 3)

        # On many machines, packets that stay on a bridge do not pass the rules for IP.
        switch = "/proc/sys/net/bridge/bridge-nf-call-iptables"
        command(*on(1), "sh", "-c", f"[ ! -e {switch} ] || echo 0 > {switch}")
        self.addCleanup(command, *on(1), "sh", "-c", f"[ ! -e {switch} ] || echo 1 > {switch}")
        self.assertEqual(self.probe("shop", 1, "bridge", places[0]), ["yes"])
        self.assertEqual(self.probe("other", 1, "bridge", *places), ["refused"] * 3)

    def test_instances_reach_each_other(self) -> None:
        self.cluster.deploy("ordered = true\ninstances = 2" +
                            server("ring", 1, "host", ["shop"]).replace('"host",', '"host", names = true,'))
        until(lambda: "ring-1.ring" in self.read("m1/services/hosts"), 30, "the instances have addresses")
        first = min(row["task"] for row in self.cluster.instances("ring"))
        inside = self.cluster("exec", first, "--", "/usr/bin/python3", "-c", PROBE, "ring-1.ring:5432", check=True)
        self.assertEqual(inside.stdout.split(), ["yes"])
        self.assertEqual(self.probe("other", 1, "host", "ring-1.ring:5432"), ["refused"])

    def test_a_deployment_loses_no_connection(self) -> None:
        text = 'stop_delay = "2s"' + server("moving", 1, "host", ["shop"])
        self.cluster.deploy(text)
        until(lambda: " moving " in self.read("m2/services/hosts"), 30, "it has an address")
        self.cluster.deploy(placed("shop", 2, [STEADY]) + 'kind = "service"\n' + network("host"))
        client = self.cluster.instances("shop")[0]["task"]
        self.cluster.deploy(text.replace('"host"', '"bridge"').replace('""', '"5432"'))
        output = f"{self.sandbox(2, client)}/stdout"
        before = len(self.read(output))
        until(lambda: len(self.read(output)) > before + 20, 30, "the client goes on")

    def test_the_rules_need_no_daemon_and_end_with_the_tasks(self) -> None:
        # The clients run before anybody names them.
        early, stranger = self.waiter("early", 2, "host"), self.waiter("stranger", 2, "host")
        places = ["ledger:5432", self.serve("ledger", 1, "host", ["early"])]

        def expect_rules() -> None:
            self.assertEqual((early(*places), stranger(*places)), (["yes"] * 2, ["refused"] * 2))

        expect_rules()
        for name in ("master", "m1", "m2"):
            self.cluster.kill(name)
        expect_rules()
        self.cluster.start()
        expect_rules()

        # A firewall that is loaded again removes all rules.
        command(*on(1), "nft", "flush", "ruleset")
        until(lambda: stranger(places[1]) == ["refused"], 30, "the agent has made its rules again")
        expect_rules()

        self.cluster.deploy(server("ledger", 1, "host", ["stranger"]))
        until(lambda: stranger(places[0]) == ["yes"], 30, "the new client connects")
        self.assertEqual(early(places[0]), ["refused"])

        self.cluster.end_services()
        for machine in (1, 2):
            until(lambda at=machine: "guard" not in subprocess.check_output([*on(at), "nft", "list", "tables"],
                                                                            text=True), 30, "no rule is left")

    def test_an_agent_without_root_does_not_get_the_service(self) -> None:
        self.cluster("deploy", self.cluster.file(server("misplaced", 3, "host", ["shop"])), check=True)
        until(lambda: "no allow_from: the agent does not run as root" in self.cluster("why", "misplaced").stdout,
              30, "it says why it waits")

    def test_wrong_settings_are_refused(self) -> None:
        good = server("wrong", 1, "host", ["shop"])
        for text, message in (
                (good.replace('["shop"]', '["my shop"]'), "write names of services and jobs"),
                (good.replace('mode = "host"', 'mode = "cni", name = "own"'), "connections of a CNI network"),
                (good.replace(', ports = ["sql=5432"]', "").split("[[checks]]")[0], "there is no port"),
                (good.replace('kind = "service"', ""), 'allow_from is only for kind = "service"')):
            with self.subTest(message):
                self.assertIn(message, self.cluster("submit", self.cluster.file(text)).stderr)

    def test_an_entrance_connects_if_it_is_an_allowed_service(self) -> None:
        self.cluster.deploy('''
            name = "site"
            kind = "service"
            shell = "exec /usr/bin/python3 -m http.server $PORT_HTTP"
            allow_from = ["entrance"]
            network = { ports = [{ name = "http" }] }
            placement = [{ attribute = "hostname", value = "m1" }]
            expose = { path = "/" }''')
        self.cluster.deploy(f'''
            name = "entrance"
            kind = "service"
            shell = "exec {PROGRAM} ingress --masters {MASTER} --insecure --http :8080 --state $PWD/state"
            mem = 512
            placement = [{{ attribute = "hostname", value = "m2" }}]''')

        def answers() -> bool:
            try:
                with urllib.request.urlopen(f"http://{address(2)}:8080/", timeout=10):
                    return True
            except OSError:
                return False

        until(answers, 30, "the entrance reaches the site")


if __name__ == "__main__":
    run_in_namespaces("--net")
