"""Confined tasks of frameworks and of Marathon are reached at their machines' host names, within their teams.

Machine 1 is master and agent, and has a name. The host name of machine 2 is its second address. Machine 3 is outside
the task network. The test's own network is a laptop.
"""
import base64
import http.client
import http.server
import itertools
import json
import os
import shlex
import shutil
import socket
import ssl
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from harness import HAS_ADAPTERS, PROGRAM, SLOWNESS, kill_all, processes_of, until
from machines import on
from namespaces import Networks, address, command, run_in_namespaces
from peer_framework import Framework, Peer, ask, command_of, in_background
from probe_image import write_probe_image
from team_cluster import User
from test_confinement import StandIn

HOSTS = {1: "m1", 2: address(102), 3: "m3"}
LAPTOP, STRANGER = address(254), address(253)
DRIVER_PORT = 7077
CLOSED_PORT = 31999  # The firewall admits the agents' other ports.
PROGRAMS = ("nft", "ip", "iptables", "busybox", "skopeo")
FIREWALL = f"""table inet wall {{
    chain input {{ type filter hook input priority 0; policy drop; iif lo accept; ct state established,related accept;
        tcp dport {{ 7001, 5050, {DRIVER_PORT} }} accept; udp dport 4789 accept;
        meta l4proto {{ tcp, udp }} th dport {{ 31000-{CLOSED_PORT - 1}, 61952-65535 }} accept; }}
    chain forward {{ type filter hook forward priority 0; policy drop; iifname cluster0 accept; oifname cluster0 accept; }}; }}"""


def python_on(machine, code):
    return subprocess.Popen([*on(machine), sys.executable, "-uc", "from peer_framework import *\n" + code],
                            cwd=Path(__file__).parent, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)


def ask_from(machine, *arguments):
    return python_on(machine, f"print(ask{arguments!r})").communicate()[0].strip()


def places_of(peer):
    return [(peer.host, peer.port), (peer.host, peer.port, "udp"), (peer.host, peer.random_port)]


@unittest.skipUnless(HAS_ADAPTERS and os.getuid() == 0 and all(map(shutil.which, PROGRAMS)),
                     f"needs the APIs of Mesos, root and {', '.join(PROGRAMS)}")
class FrameworkNetwork(unittest.TestCase):
    ports = itertools.count(31100)

    @classmethod
    def setUpClass(cls):
        cls.base = Path(tempfile.mkdtemp(prefix="cluster-system-"))
        cls.base.chmod(0o755)
        cls.addClassCleanup(shutil.rmtree, cls.base, ignore_errors=True)
        cls.addClassCleanup(lambda: kill_all(processes_of(str(cls.base))))
        cls.make_machines()
        cls.driver = cls.enterClassContext(socket.create_server((LAPTOP, DRIVER_PORT)))
        cls.driver.settimeout(30 * SLOWNESS)
        cls.admin, cls.nodes = User(cls.base, "admin"), {}
        cls.tokens = cls.start(1)["tokens"]
        cls.start(2)
        cls.admin("login", cls.tokens["user"])
        cls.admin("projects", "create", "shop", "--role", "team")
        cls.ann, cls.carol = cls.invite("ann", "--role", "web"), cls.invite("carol", "--project", "shop")
        cls.web, cls.second = cls.subscribe(cls.ann, "web"), cls.subscribe(cls.ann, "web")
        cls.other = cls.subscribe(cls.invite("eve", "--role", "other"), "other")
        cls.peers = cls.launch(cls.web, 1, "a", "b") + cls.launch(cls.web, 2, "c") + cls.launch(cls.second, 2, "d")

    @classmethod
    def make_machines(cls):
        Networks(len(HOSTS))
        for one in (LAPTOP, STRANGER):
            command("ip", "address", "add", f"{one}/24", "dev", "bridge0")
        command(*on(2), "ip", "address", "add", f"{HOSTS[2]}/24", "dev", "eth0")
        (cls.base / "hosts").write_text(f"127.0.0.1 localhost\n{address(1)} m1\n{address(3)} m3\n")
        command("mount", "--bind", str(cls.base / "hosts"), "/etc/hosts")
        if os.path.isdir("/var/lib/cni"):
            command("mount", "-t", "tmpfs", "tmpfs", "/var/lib/cni")
        for machine in HOSTS:
            command(*on(machine), "nft", FIREWALL)
            command(*on(machine), "sh", "-c", "echo 1 > /proc/sys/net/ipv4/conf/all/rp_filter")

    @classmethod
    def start(cls, machine, *options):
        verb = ["create"] if machine == 1 else ["join", cls.tokens["agent"]]
        log = cls.base / f"{machine}.log"
        with log.open("a") as errors:
            cls.nodes[machine] = node = cls.enterClassContext(subprocess.Popen(
                [*on(machine), PROGRAM, *verb, "--dir", cls.base / ("node" if machine == 1 else f"m{machine}"), "--foreground",
                 "--json", "--advertise", address(machine), "--hostname", f"m{machine}", "--attribute", f"hostname={HOSTS[machine]}",
                 "--resources", "cpus:8;mem:4096", "--no-cpu-quota", "--timeout", f"{30 * SLOWNESS:.0f}s",
                 "--registry", f"{LAPTOP}:5000", "--insecure-registry", f"{LAPTOP}:5000", *options],
                stdout=subprocess.PIPE, stderr=errors, env=cls.admin.environment))
        cls.addClassCleanup(node.kill)
        line = node.stdout.readline()
        assert line, log.read_text()
        return json.loads(line)

    @classmethod
    def invite(cls, name, *scope):
        user = User(cls.base, name)
        cls.admin("rights", "grant", name, "developer", *scope)
        user("login", cls.admin("join-tokens", "create", "user", name).stdout.strip())
        return user

    @classmethod
    def subscribe(cls, user, role):
        context = ssl.create_default_context(cafile=user.authority)
        return Framework(lambda: http.client.HTTPSConnection(address(1), 5050, timeout=30 * SLOWNESS, context=context),
                         user("tokens", "make").stdout.strip(), role)

    @classmethod
    def status(cls, framework, name, state="TASK_RUNNING"):
        def reached():
            status = framework.statuses.get(name, {"state": "TASK_STAGING"})
            assert status["state"] in (state, "TASK_STAGING", "TASK_STARTING", "TASK_RUNNING"), status
            return status["state"] == state and status
        return until(reached, 30, f"{name} is {state}")

    @classmethod
    def accept(cls, count):
        """Returns the next tasks when both agents know them."""
        peers = sorted((Peer(cls.driver) for _ in range(count)), key=lambda peer: peer.name)
        for peer in peers:
            cls.addClassCleanup(peer.link.close)
            until(lambda peer=peer: all(ask_from(one, peer.host, peer.port) == peer.name for one in (1, 2)), 10,
                  f"the agents' machines reach {peer.name}")
        return peers

    @classmethod
    def launch(cls, framework, machine, *names, kind="command", port=None):
        tasks = []
        for name in names:
            arguments = [LAPTOP, DRIVER_PORT, name, HOSTS[machine], port or next(cls.ports)]
            fields = {"command": command_of(*arguments)}
            if kind == "executor":
                fields = {"executor": {"executor_id": {"value": "own"}, "resources": Framework.SMALL, "command": command_of()},
                          "data": base64.b64encode(json.dumps(arguments).encode()).decode()}
            tasks.append((name, arguments[-1], fields))
        framework.launch(HOSTS[machine], tasks, kind == "group")
        for name in names:
            assert "confined" not in cls.status(framework, name).get("message", "")
        return cls.accept(len(names))

    def check_mesh(self, peers):
        for server in peers:
            # The first datagram only asks the firewall.
            with socket.socket(type=socket.SOCK_DGRAM) as first:
                first.sendto(b"?", (server.host, server.port))
            for place in places_of(server):
                self.assertEqual(ask(*place), server.name, place)
                for client in peers:
                    self.assertEqual(client("ask", *place), server.name, (client.name, place))

    def test_peers_and_their_driver_reach_offered_and_random_ports(self):
        self.check_mesh(self.peers)
        for client, server, protocol in itertools.product(self.peers, self.peers, ("tcp", "udp")):
            self.assertEqual(client("ask", server.host, server.port, protocol, [client.host, 0]), server.name)

    def test_a_task_has_14_random_ports_and_many_connections(self):
        for peer in self.launch(self.web, 1, "even", "odd"):
            self.assertEqual(peer("hold", *places_of(self.peers[2])[0], 100), 100)
            for _ in range(13):
                self.assertEqual(self.peers[2]("ask", peer.host, peer("listen", "more", "0.0.0.0", 0)), "more")

    def test_a_port_that_was_not_offered_is_private(self):
        first, neighbour = self.peers[:2]
        place = (first.host, first("listen", "private", first.host, 4040))
        self.assertEqual((first("ask", *place), neighbour("ask", *place)), ("private", "refused"))

    def test_a_driver_on_a_machine_of_the_cluster(self):
        with python_on(1, f"print(listen('driver', 'm1', {DRIVER_PORT})); sys.stdin.read()") as driver:
            driver.stdout.readline()
            for peer in self.peers:
                self.assertEqual(peer("ask", "m1", DRIVER_PORT), "driver")
                self.assertEqual(ask_from(1, peer.host, peer.random_port), peer.name)
        self.assertEqual(ask_from(1, "127.0.1.1", self.peers[0].random_port), "a")

    def test_other_teams_are_refused(self):
        [foreign] = self.launch(self.other, 1, "foreign")
        for peer in self.peers:
            for place in (places_of(peer)[0], places_of(peer)[2]):
                self.assertEqual(foreign("ask", *place), "refused", place)
        self.assertEqual(foreign("ask", *places_of(self.peers[2])[1]), "refused")
        for peer in self.peers[1:3]:
            uris = [{"value": f"http://{peer.host}:{peer.random_port}/file"}]
            self.other.launch("m1", [(peer.name, next(self.ports), {"command": {"value": "true", "uris": uris}})])
            self.assertIn("cannot download from", self.status(self.other, peer.name, "TASK_FAILED")["message"])

    def test_a_framework_of_a_project(self):
        shop = self.subscribe(self.carol, "*")
        self.addCleanup(shop.call, "SUPPRESS", {})
        peers = self.launch(shop, 1, "p") + self.launch(shop, 2, "q")
        self.check_mesh(peers)
        for own, foreign in itertools.product(peers, self.peers):
            self.assertEqual({own("ask", foreign.host, foreign.port), foreign("ask", own.host, own.port),
                              foreign("ask", own.host, own.random_port)}, {"refused"})

    def test_jobs_of_the_same_role_are_admitted(self):
        call = ("--network", "cluster", "--", "busybox", "nc", address(1), self.peers[0].random_port)
        self.assertEqual(self.admin("run", "--role", "web", *call).stdout.strip(), "a")
        self.assertIn("refused", self.admin.refused("run", "--role", "other", *call))

    def test_a_host_that_the_task_never_called_reaches_only_offered_ports(self):
        peer = self.peers[0]
        self.assertEqual([ask(peer.host, port, source=(STRANGER, 0)) for port in (peer.port, peer.random_port)], ["a", "refused"])

    def test_the_firewall_decides_about_other_machines(self) -> None:
        [peer] = self.launch(self.web, 2, "walled", port=CLOSED_PORT)
        self.assertEqual((ask(peer.host, peer.port), self.peers[0]("ask", peer.host, peer.port)), ("silent", "walled"))

    def test_tasks_of_executors_and_groups(self):
        peers = self.launch(self.web, 2, "early", kind="executor") + self.launch(self.web, 2, "late", kind="executor")
        self.check_mesh(peers + self.launch(self.web, 1, "left", "right", kind="group"))

    def test_containers(self):
        StandIn.layout = self.base / "image"
        write_probe_image(StandIn.layout)
        registry = self.enterContext(http.server.ThreadingHTTPServer((LAPTOP, 5000), StandIn))
        in_background(registry.serve_forever)
        self.addCleanup(registry.shutdown)
        for mode in ("HOST", "BRIDGE"):
            port = next(self.ports)
            docker = {"image": "probe:1", "network": mode, "port_mappings": [{"host_port": port, "container_port": 80}]}
            line = f"exec nc -ll -p {port if mode == 'HOST' else 80} -e /bin/echo -n {mode}"
            self.web.launch("m1", [(mode, port, {"command": {"value": line}, "container": {"type": "DOCKER", "docker": docker}})])
            self.status(self.web, mode)
            until(lambda port=port, mode=mode: {ask("m1", port), *(one("ask", "m1", port) for one in self.peers)} == {mode}, 10,
                  f"all reach the container with the network {mode}")

    def test_a_udp_client_follows_a_port_to_its_next_task(self):
        port = next(self.ports)
        for name in ("old", "new"):
            self.launch(self.web, 2, name, port=port)
            self.assertEqual(self.peers[0]("ask", HOSTS[2], port, "udp", ["m1", 5555]), name)
            self.web.call("KILL", {"task_id": {"value": name}})
            self.status(self.web, name, "TASK_KILLED")

    def test_apps_of_marathon(self):
        line = shlex.join(command_of(LAPTOP, DRIVER_PORT)["arguments"]) + " $CLUSTER_TASK $HOST $PORT0"
        for user in (self.ann, self.carol):
            for name, machine in (("x", "m1"), ("y", "m1"), ("z", "m2")):
                status, text = user.http("/v2/apps", {"id": name, "cmd": line, "cpus": 0.1, "portDefinitions": [{"port": 0}],
                                                      "constraints": [["hostname", "IS", machine]]})
                self.assertEqual(status, 201, text)
            apps = self.accept(3)
            for server in apps:
                place = (server.host, server.port)
                self.assertEqual([ask(*place)] + [client("ask", *place) for client in apps], [server.name] * 4)
                if user is self.carol:
                    self.assertEqual(self.peers[0]("ask", *place), "refused")

    def test_the_framework_hears_of_an_agent_outside_the_task_network(self):
        self.start(3, "--network-range", "none")
        self.web.launch("m3", [("bridged", next(self.ports), {"command": {"value": "sleep 600"}})])
        self.assertRegex(self.status(self.web, "bridged")["message"], "confined to a bridge.*--network-range none")

    def test_routes_outlast_the_leader_and_the_agents(self):
        for machine in (1, 2):
            self.nodes[machine].kill()
            self.nodes[machine].wait()
        self.check_mesh(self.peers)
        for machine in (1, 2):
            self.start(machine)
        for framework in (self.web, self.second, self.other):
            framework.subscribe()
        self.check_mesh(self.peers + self.launch(self.web, 2, "afterwards"))


if __name__ == "__main__":
    run_in_namespaces("--net")
