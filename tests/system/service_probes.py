"""Services that answer, and tasks that try to connect to them, on machines in network namespaces."""
from __future__ import annotations

import json
import os
import shutil
import typing
import unittest

from harness import until
from machines import Machines
from namespaces import command

PROGRAMS = ("haproxy", "nft", "iptables", "slirp4netns", "setpriv")

SERVER = """
import os, socket
port = int(os.environ.get('OWN_PORT') or os.environ['PORT_SQL'])
listener = socket.create_server(('', port), backlog=100, family=socket.AF_INET6, dualstack_ipv6=True)
while True:
    with listener.accept()[0] as client: client.sendall(b'hello')
"""

# Prints "yes" or "refused" for each place, or whatever else has happened.
PROBE = """
import socket, sys
def probe(place):
    host, port, *service_class = place.split(':')
    with socket.socket() as one:
        one.settimeout(3 if service_class else 20)
        if service_class: one.setsockopt(socket.IPPROTO_IP, socket.IP_TOS, int(service_class[0]) << 2)
        try:
            one.connect((host, int(port)))
            return 'yes' if one.recv(5) else 'refused'
        except (ConnectionRefusedError, ConnectionResetError): return 'refused'
        except OSError as error: return type(error).__name__
print(*map(probe, sys.argv[1:]), flush=True)
"""

# Probes whatever the file `ask` of its sandbox names.
WAITER = f"""
import os, subprocess, sys, time
while True:
    if os.path.exists('ask'):
        places = open('ask').read().split()
        os.remove('ask')
        with open('draft', 'w') as out: subprocess.run([sys.executable, '-c', {PROBE!r}, *places], stdout=out)
        os.rename('draft', 'answer')
    time.sleep(0.05)  # poll
"""


def placed(name: str, machine: int, arguments: list[str]) -> str:
    return f'''
name = "{name}"
command = {json.dumps(["/usr/bin/python3", "-c", *arguments])}
cpus = 0.1
mem = 64
kill_grace = "1s"
placement = [{{ attribute = "hostname", value = "m{machine}" }}]
'''


def server(name: str, machine: int, mode: str, allow_from: list[str], script: str = SERVER) -> str:
    return placed(name, machine, [script]) + f'''
kind = "service"
allow_from = {json.dumps(allow_from)}
env = {{ OWN_PORT = "{5432 if mode == "bridge" else ""}" }}
network = {{ mode = "{mode}", ports = ["sql=5432"] }}

[[checks]]
kind = "tcp"
purpose = "readiness"
interval = "200ms"
'''


def network(mode: str) -> str:
    return f'network = {{ mode = "{mode}", names = true }}\n'


@unittest.skipUnless(os.getuid() == 0 and all(shutil.which(name) for name in PROGRAMS),
                     f"needs root and {', '.join(PROGRAMS)}")
class MachinesTest(unittest.TestCase):
    """Three machines. The agent of the third one is not root."""

    cluster: Machines

    @classmethod
    def setUpClass(cls) -> None:
        # Most machines let everybody open this device. Only these tests see the new one.
        command("mount", "-t", "tmpfs", "-o", "mode=755", "tmpfs", "/dev/net")
        command("mknod", "-m", "666", "/dev/net/tun", "c", "10", "200")
        cls.cluster = Machines(3, without_root=[3])
        cls.addClassCleanup(cls.cluster.remove)
        cls.cluster.start()
        features = cls.cluster("agents", "--features", check=True).stdout
        for feature in ("allow_from", "network.bridge"):
            lines = [line for line in features.splitlines() if feature in line]
            if sum("yes" in line.split() for line in lines) < 2:
                raise unittest.SkipTest("\n".join(lines))

    def tearDown(self) -> None:
        self.cluster.start()
        self.cluster.end_services()

    def serve(self, name: str, machine: int, mode: str, allow_from: list[str]) -> str:
        """Returns the machine's address and port of the instance."""
        self.cluster.deploy(server(name, machine, mode, allow_from))
        self.await_addresses(name)
        instance = self.cluster.instances(name)[0]
        return f"{instance['address']}:{instance['ports'][0]['port']}"

    def await_addresses(self, name: str) -> None:
        for number in (1, 2, 3):
            until(lambda at=number: f" {name} " in self.read(f"m{at}/services/hosts"), 30, "it has addresses")

    def read(self, path: str) -> str:
        try:
            with open(os.path.join(self.cluster.base, path), encoding="utf-8") as file:
                return file.read()
        except FileNotFoundError:
            return ""

    def sandbox(self, machine: int, task: str) -> str:
        tasks = f"{self.cluster.base}/m{machine}/tasks"
        return f"{tasks}/{os.listdir(tasks)[0]}/{task}/sandbox"

    def probe(self, name: str, machine: int, mode: str, *places: str) -> list[str]:
        """Connects from a new job, once and at its very beginning."""
        path = self.cluster.file(placed(name, machine, [PROBE, *places]) + network(mode))
        job = self.cluster("submit", path, check=True).stdout.strip()

        def ended() -> list[dict[str, str]]:
            tasks = json.loads(self.cluster("tasks", "--job", job, "--json", check=True).stdout)
            return [task for task in tasks if task["state"] in ("finished", "failed")]

        task = until(ended, 90, f"{job} has ended")[0]
        self.assertEqual(task["state"], "finished", task)
        return self.cluster("logs", task["id"], check=True).stdout.split()

    def waiter(self, name: str, machine: int, mode: str) -> typing.Callable[..., list[str]]:
        """Starts a service that connects when the returned function is called, without any daemon."""
        self.cluster.deploy(placed(name, machine, [WAITER]) + 'kind = "service"\n' + network(mode))
        sandbox = self.sandbox(machine, self.cluster.instances(name)[0]["task"])

        def ask(*places: str) -> list[str]:
            with open(f"{sandbox}/question", "w", encoding="utf-8") as file:
                file.write(" ".join(places))
            os.rename(f"{sandbox}/question", f"{sandbox}/ask")
            answer: str = until(lambda: self.read(f"{sandbox}/answer"), 60, f"{name} answers")
            os.remove(f"{sandbox}/answer")
            return answer.split()

        return ask
