#!/usr/bin/env python3
"""Without root, the services of a project reach each other on every port, and nobody else does."""
import json
import os
import shutil
import socket
import unittest

from harness import processes_of, until
from namespaces import command, run_in_namespaces
from ordinary_user import OrdinaryUser, UserCluster

PROGRAMS = ("haproxy", "nft", "ip", "slirp4netns")
OUTSIDE = "192.0.2.1"  # An address of the test's own network namespace.

# Answers with its project and name on TCP ports 80 and 7000, and on UDP port 7000.
SERVER = """
import select, socket, sys
datagrams = socket.socket(type=socket.SOCK_DGRAM)
datagrams.bind(('', 7000))
sockets = [datagrams, socket.create_server(('', 80)), socket.create_server(('', 7000))]
while True:
    for one in select.select(sockets, [], [])[0]:
        try:
            if one is datagrams: one.sendto(sys.argv[1].encode(), one.recvfrom(9)[1])
            else:
                with one.accept()[0] as client: client.sendall(sys.argv[1].encode())
        except OSError: pass
"""
# Each argument is HOST:PORT, or HOST:PORT:udp. Datagrams always come from the same port.
CLIENT = """
import socket, sys
def ask(host, port, udp=None):
    with socket.socket(type=socket.SOCK_DGRAM if udp else socket.SOCK_STREAM) as one:
        one.settimeout(5)
        try:
            if udp: one.bind(('', 7500))
            one.connect((host, int(port)))
            if udp: one.send(b'?')
            return one.recv(100).decode() or 'refused'
        except ConnectionError: return 'refused'
        except OSError as error: return type(error).__name__
print(*(ask(*place.split(':')) for place in sys.argv[1:]))
"""
SERVICES = {
    "shop~web": (1, 'segments = ["default", "back"], publish = ["7200:80", "7200:7000/udp"]'),
    "shop~db": (2, 'segments = ["back"], internal = true'),
    "shop~cache": (1, 'ports = ["tcp=7000"], aliases = [{ name = "members", headless = true }]'),
    "shop~bridged": (2, 'mode = "bridge", ports = ["tcp=7000"]'),
    "blog~web": (2, 'mode = "cluster", hosts = { machine = "host-gateway" }'),
}


@unittest.skipUnless(os.getuid() == 0 and all(map(shutil.which, PROGRAMS)), f"needs root and {', '.join(PROGRAMS)}")
class RootlessNetworkTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.user = OrdinaryUser()
        command("ip", "address", "add", OUTSIDE, "dev", "lo")
        cls.cluster = UserCluster(cls.user, "--masters", "1", "--agents", "2")
        cls.addClassCleanup(cls.cluster.remove)
        for project in ("shop", "blog"):
            cls.cluster("projects", "create", project, check=True)
        for service, (agent, network) in SERVICES.items():
            project, name = service.split("~")
            cls.cluster("deploy", "--project", project, "-", check=True, input=f"""
                name = "{name}"
                kind = "service"
                command = {json.dumps(["/usr/bin/python3", "-Sc", SERVER, service])}
                cpus = 0.1
                mem = 64
                placement = [{{ value = "agent-{agent}" }}]
                checks = [{{ kind = "tcp", port = 7000, purpose = "readiness", interval = "1s" }}]
                deployment = {{ healthy_for = "0s" }}
                network = {{ {network} }}""")
        until(lambda: sum(row["ready"] for row in cls.cluster.json("instances")) == len(SERVICES), 30, "all are ready")

    def inside(self, service, *arguments):
        return self.cluster("exec", service, "--", *arguments, check=True).stdout.split()

    def ask(self, service, *places):
        return self.inside(service, "/usr/bin/python3", "-Sc", CLIENT, *places)

    def await_answers(self, service, answers):
        try:
            until(lambda: self.ask(service, *answers) == list(answers.values()), 10, "the routes are there")
        finally:
            self.assertEqual(dict(zip(answers, self.ask(service, *answers))), answers)

    def resolve(self, service, name):
        return self.inside(service, "getent", "ahostsv4", name)[0]

    def address_of(self, service):
        return self.inside(service, "printenv", "CLUSTER_ADDRESS")[0]

    def test_undeclared_ports_work_on_the_same_and_on_another_agent(self):
        self.await_answers("shop~web", {f"{name}:{port}": f"shop~{name}" for name in ("db", "cache", "web")
                                        for port in ("80", "7000", "7000:udp")})
        self.await_answers("shop~web", {"db:7001": "refused", "bridged:7000": "shop~bridged"})
        self.assertEqual(self.resolve("shop~web", "members"), self.address_of("shop~cache"))
        self.assertIn("shop~db reaches", self.cluster("why", "--from", "shop~db", "shop~web").stdout)

    def test_segments_and_projects_are_isolated_until_that_is_allowed(self):
        self.await_answers("shop~web", {"db:80": "shop~db", "cache:80": "shop~cache"})
        self.assertEqual(self.ask("shop~cache", "db:80", "db:7000:udp"), ["refused"] * 2)
        places = [f"{host}:7000" for host in ("cache.shop.svc", self.address_of("shop~cache"),
                                              self.resolve("shop~web", "cache"))]
        self.assertEqual(self.ask("blog~web", *places), ["refused"] * 3)
        mapped = self.cluster.json("instances", "shop~cache")[0]["ports"][0]["port"]
        self.assertEqual(self.ask("blog~web", f"machine:{mapped}"), ["refused"])
        self.assertIn("does not allow", self.cluster("why", "--from", "blog~web", "shop~cache").stdout)
        self.cluster("projects", "set", "shop", "--allow", "blog", check=True)
        self.await_answers("blog~web", dict.fromkeys(places, "shop~cache"))

    def test_published_and_mapped_ports_are_open_on_the_machine(self):
        [cache] = self.cluster.json("instances", "shop~cache")
        places = ("127.0.0.1:7200", "127.0.0.1:7200:udp", f"{cache['address']}:{cache['ports'][0]['port']}")
        until(lambda: self.user.run("/usr/bin/python3", "-Sc", CLIENT, *places).stdout.split() ==
              ["shop~web", "shop~web", "shop~cache"], 15, "the ports answer")
        self.await_answers("blog~web", {"machine:7200": "shop~web", "machine:7200:udp": "shop~web"})

    def test_a_template_lists_addresses_that_its_task_reaches(self):
        for mode in ("cluster", "host"):
            job = self.cluster.submit(f"""
                project = "shop"
                command = {json.dumps(["sh", "-c", '/usr/bin/python3 -Sc "$0" $(cat places) | grep shop~cache', CLIENT])}
                network.mode = "{mode}"
                """ + 'templates = [{ path = "/places", text = "{{#services.cache}}{{address}}:{{port}}{{/services.cache}}" }]')
            self.cluster("wait", job, check=True)

    def test_only_internal_tasks_cannot_connect_to_the_outside(self):
        self.await_answers("shop~cache", {f"{OUTSIDE}:7200": "shop~web"})
        self.await_answers("shop~db", {"web:80": "shop~web", f"{OUTSIDE}:7200": "refused", "127.1.0.1:7200": "refused"})

    def test_with_restarted_agents_old_tasks_reach_new_ones(self):
        answers = {"db:80": "shop~db", "db:7000:udp": "shop~db"}
        self.await_answers("shop~web", answers)
        before = self.address_of("shop~db")
        for agent in ("agent-1", "agent-2"):
            self.cluster.kill(agent)
        with socket.create_connection(("127.0.0.1", 7200), 10) as client:
            self.assertEqual(client.recv(100), b"shop~web")
        self.cluster.up()
        self.cluster("restart", "--wait", "shop~db", check=True)
        until(lambda: len(self.cluster.json("instances", "shop~db")) == 1, 15, "the old instance has ended")
        self.assertNotEqual(self.address_of("shop~db"), before)
        self.await_answers("shop~web", answers)

    @classmethod
    def tearDownClass(cls):
        cls.cluster("down", check=True)
        until(lambda: not processes_of(cls.cluster.directory), 10, "all processes have ended")


if __name__ == "__main__":
    run_in_namespaces("--net")
