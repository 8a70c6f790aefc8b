#!/usr/bin/env python3
"""A task reaches another service as db:5432, wherever that runs, and through deployments and
failures of the cluster itself."""
from __future__ import annotations

import collections.abc
import contextlib
import os
import shutil
import socket
import subprocess
import unittest
import unittest.mock

from harness import Cluster, ClusterTest, processes_of, until

HAPROXY = shutil.which("haproxy") or shutil.which("haproxy", path="/usr/sbin")
NFT = shutil.which("nft") or shutil.which("nft", path="/usr/sbin")

# Tells who answers, once for each connection, and says nothing before it is asked.
SERVER = """
import os, socketserver
class Handler(socketserver.StreamRequestHandler):
    def handle(self):
        for line in self.rfile:
            self.wfile.write((os.environ['CLUSTER_TASK'] + '\\\\n').encode())
class Server(socketserver.ThreadingTCPServer):
    allow_reuse_address = True
    request_queue_size = 100
Server(('127.0.0.1', int(os.environ['PORT_SQL'])), Handler).serve_forever()
"""

DB = f'''
name = "db"
kind = "service"
instances = 2
command = ["python3", "-c", """{SERVER}"""]
cpus = 0.1
mem = 32
stop_delay = "2s"
network = {{ mode = "host", ports = ["sql=5432"] }}

[[checks]]
kind = "tcp"
purpose = "readiness"
interval = "200ms"
'''

# Asks once, without a retry.
ASK = ("import socket; to = socket.create_connection(('db', 5432), 10); "
       "to.sendall(b'?\\n'); print(to.recv(100).decode())")

# Asks over a new connection each time, and over one that lasts.
CLIENT = """
import collections, socket, sys, time
def connect():
    end = time.monotonic() + 60
    while True:
        try:
            connection = socket.create_connection(('db', 5432), timeout=10)
            connection.sendall(b'?\\\\n')
            if connection.recv(100): return connection
        except OSError as error:
            if time.monotonic() > end: raise
        time.sleep(0.05)  # poll
lasting = connect()
print('connected', flush=True)
answers = collections.Counter()
while True:
    connection = socket.create_connection(('db', 5432), timeout=10)
    connection.sendall(b'?\\\\n')
    answer = connection.recv(100)
    if not answer: sys.exit('a new connection has ended')
    answers[answer.decode().strip()] += 1
    connection.close()
    try:  # It ends with its instance.
        lasting.sendall(b'?\\\\n')
        if not lasting.recv(100): lasting = connect()
    except OSError:
        lasting = connect()
    if sum(answers.values()) % 20 == 0: print(' '.join(sorted(answers)), flush=True)
    time.sleep(0.01)  # poll
"""


def client(name: str, network: str) -> str:
    return f'''
name = "{name}"
command = ["python3", "-c", """{CLIENT}"""]
cpus = 0.1
mem = 32
attempts = 1
network = {{ {network} }}
'''


@unittest.skipUnless(HAPROXY, "needs haproxy")
class NamesTest(ClusterTest):
    up = ("--agents", "3")

    def output(self, job: str) -> str:
        tasks = self.cluster.tasks(job)
        return self.cluster("logs", tasks[0]["id"]).stdout if tasks else ""

    def deploy(self, text: str) -> None:
        path = f"{self.cluster.base}/service.toml"
        with open(path, "w", encoding="utf-8") as file:
            file.write(text)
        self.cluster("deploy", "--wait", path, check=True, timeout=120)

    def answers_of(self, job: str) -> int:
        """Returns how often the client has said that everything was answered."""
        state = self.cluster.job(job)
        self.assertEqual(state["state"], "active", self.output(job))
        return self.output(job).count("\n")

    def test_a_client_keeps_its_service(self) -> None:
        # The name reaches a task that started before the service existed.
        plain = self.cluster.submit(client("plain", 'mode = "host", names = true'))
        jobs = [plain]
        features = self.cluster("agents", "--features", check=True).stdout
        has_bridge = any("network.bridge" in line and "yes" in line for line in features.splitlines())
        if has_bridge:
            jobs.append(self.cluster.submit(client("private", 'mode = "bridge"')))
        until(lambda: self.cluster.running(plain), 30, "the client runs")
        self.deploy(DB)

        def go_on(what: str) -> None:
            for job in jobs:
                before = self.answers_of(job)
                until(lambda: self.answers_of(job) > before + 1, 40, f"{job} goes on {what}")

        go_on("with two instances")
        why = self.cluster("why", "db", check=True).stdout
        self.assertIn("tasks of the cluster reach it at db:5432", why)
        self.assertIn("reaches db\n", self.cluster("why", "--from", plain, "db", check=True).stdout)
        self.deploy(DB.replace("mem = 32", "mem = 33"))
        go_on("after a deployment")
        self.cluster("scale", "--wait", "db", "5", check=True, timeout=120)
        go_on("after it grew")

        # Names and connections do not need the masters or the agents.
        for name in self.cluster.daemons():
            self.cluster.kill(name)
        hosts = subprocess.run(["pgrep", "-f", f"haproxy.*{self.cluster.directory}"],
                               capture_output=True, text=True, check=False).stdout.split()
        self.assertTrue(hosts, "haproxy runs on")
        self.cluster.up()
        go_on("after all daemons were killed")

    def test_an_instance_is_reached_before_it_is_ready(self) -> None:
        path = f"{self.cluster.base}/ring.toml"
        text = DB.replace('name = "db"', 'name = "ring"\nordered = true').replace("instances = 2", "instances = 1")
        with open(path, "w", encoding="utf-8") as file:
            file.write(text.replace('kind = "tcp"', 'command = ["false"]'))
        self.cluster("deploy", path, check=True)
        ask = ("import socket; to = socket.create_connection(('ring-0.ring.cluster', 5432), 10); "
               "to.sendall(b'?\\n'); print(to.recv(100).decode())")

        def answer() -> str:
            return self.cluster("run", "--set", "network.names=true", "--", "python3", "-c", ask).stdout

        until(lambda: "ring.1." in answer(), 60, "the instance answers by its name")


def rules_of(table: str) -> str:
    """Returns a table of the kernel's packet filter; empty: there is none."""
    if NFT is None:
        return ""
    return subprocess.run([NFT, "list", "table", "ip", table], capture_output=True, text=True,
                          check=False).stdout


def can_change_rules() -> bool:
    return NFT is not None and subprocess.run([NFT, "--check", "add", "table", "ip", "test"],
                                              capture_output=True, check=False).returncode == 0


def traces_of(block: str) -> str:
    """Returns what still leads to a block of addresses."""
    if os.getuid() != 0:
        return ""
    left = rules_of("cluster-" + block.split("/", maxsplit=1)[0])
    for command, trace in ((["iptables-save", "-t", "nat"], "CLUSTER-" + block.split("/", maxsplit=1)[0]),
                           (["ip", "route", "show", "table", "local"], block)):
        output = subprocess.run(command, capture_output=True, text=True, check=False).stdout
        left += "".join(line + "\n" for line in output.splitlines() if trace in line)
    return left


@contextlib.contextmanager
def agent_with(cluster: Cluster, addresses: str) -> collections.abc.Iterator[None]:
    agent = cluster.start("agent-1", "--service-addresses", addresses)
    try:
        yield
    finally:
        agent.kill()
        agent.wait()


@unittest.skipUnless(HAPROXY, "needs haproxy")
class EndTest(unittest.TestCase):
    def deploy(self) -> tuple[Cluster, str, str]:
        """Returns the cluster, the block of its agent's addresses, and that of the service."""
        cluster = Cluster("--agents", "1")
        self.addCleanup(cluster.remove)
        path = f"{cluster.base}/db.toml"
        with open(path, "w", encoding="utf-8") as file:
            file.write(DB)
        cluster("deploy", "--wait", path, check=True, timeout=120)
        name = f"{cluster.directory}/agent-1/services/hosts"
        until(lambda: os.path.exists(name), 30, "the service has an address")
        with open(name, encoding="utf-8") as file:
            return cluster, file.readline().split()[1], file.readline().split()[0]

    def test_an_agent_gets_other_addresses(self) -> None:
        cluster, block, _ = self.deploy()
        cluster.kill("agent-1")

        def has_new_address() -> bool:
            with open(f"{cluster.directory}/agent-1/services/hosts", encoding="utf-8") as file:
                return "127.60.0.1 db " in file.read()

        def haproxy_runs() -> bool:
            return subprocess.run(["pgrep", "-f", f"haproxy.*{cluster.directory}"], check=False,
                                  stdout=subprocess.DEVNULL).returncode == 0

        with agent_with(cluster, "127.60.0.0/20"):
            until(has_new_address, 60, "the service has an address of the new block")
            self.assertEqual(traces_of(block), "")
        self.assertTrue(haproxy_runs(), "it does not need the agent")
        with agent_with(cluster, "none"):
            until(lambda: not haproxy_runs(), 30, "nothing leads to services any more")
            until(lambda: not os.path.exists(f"{cluster.directory}/agent-1/services/instances"), 30,
                  "templates do not name instances of long ago")

    def test_a_new_task_reaches_a_ready_service_although_its_agent_is_slow_to_route(self) -> None:
        cluster = Cluster("--masters", "1", "--agents", "1")
        self.addCleanup(cluster.remove)
        with open(f"{cluster.base}/haproxy", "w", encoding="utf-8") as file:
            file.write(f'#!/bin/sh\nsleep 4\nexec {HAPROXY} "$@"\n')
        os.chmod(file.name, 0o755)
        cluster.kill("agent-1")
        with unittest.mock.patch.dict(os.environ, PATH=f"{cluster.base}:{os.environ['PATH']}"):
            cluster.up()
        with open(f"{cluster.base}/db.toml", "w", encoding="utf-8") as file:
            file.write(DB)
        cluster("deploy", "--wait", file.name, check=True, timeout=120)
        done = cluster("run", "--set", "network.names=true", "--", "python3", "-c", ASK)
        self.assertIn("db.1.", done.stdout, done.stderr)

    def test_agents_of_one_machine_carry_out_allow_from_together(self) -> None:
        cluster = Cluster("--agents", "2")
        self.addCleanup(cluster.remove)
        features = cluster("agents", "--features", check=True).stdout.splitlines()
        if not all(any(name in line and "yes" in line.split() for line in features)
                   for name in ("allow_from", "network.bridge")):
            self.skipTest("needs agents of root")
        path = f"{cluster.base}/db.toml"
        with open(path, "w", encoding="utf-8") as file:
            file.write('allow_from = ["shop"]' + DB.replace("instances = 2", "instances = 1"))
        cluster("deploy", "--wait", path, check=True, timeout=120)
        tables = []
        for number, agent in enumerate(cluster.json("agents"), 1):
            directory = f"{cluster.directory}/agent-{number}"
            tables.append(f"cluster-guard-{os.stat(directory).st_dev}-{os.stat(directory).st_ino}")
            for mode in ("host", "bridge"):  # The second kind reaches 127.0.0.1 through HAProxy.
                settings = ("--set", f'network={{ mode = "{mode}", names = true }}',
                            "--set", f'placement=[{{ attribute = "agent", value = "{agent["id"]}" }}]')
                with self.subTest(agent=number, mode=mode):
                    allowed = cluster("run", "--name", "shop", *settings, "--", "python3", "-c", ASK)
                    self.assertIn("db.1.", allowed.stdout, allowed.stderr)
                    other = cluster("run", "--name", "other", *settings, "--", "python3", "-c", ASK)
                    self.assertIn("ConnectionRefusedError", other.stderr)

        def present() -> list[str]:
            listed = subprocess.check_output([str(NFT), "list", "tables"], text=True).split()
            return [table for table in tables if table in listed]

        self.assertEqual(present(), tables)
        cluster.kill("agent-1")
        cluster("down", check=True, timeout=60)
        self.assertEqual(present(), [])

    def test_nothing_is_left(self) -> None:
        cluster, block, address = self.deploy()

        def answers() -> bool:
            try:
                with socket.create_connection((address, 5432), timeout=10) as connection:
                    connection.sendall(b"?\n")
                    return bool(connection.recv(100))
            except OSError:
                return False

        until(answers, 30, "the service answers at its address")
        table = "cluster-" + block.split("/")[0]
        has_kernel = rules_of(table) != ""
        if has_kernel:
            until(lambda: f"{address} . tcp . 5432 : goto tcp-2" in rules_of(table), 30,
                  "the kernel leads to both instances")
        else:
            self.assertFalse(os.getuid() == 0 and can_change_rules())
        # Also if the agent cannot clean up by itself.
        cluster.kill("agent-1")
        cluster("down", check=True, timeout=60)
        self.assertEqual(processes_of(cluster.directory), [])
        self.assertEqual(traces_of(block), "")


if __name__ == "__main__":
    unittest.main()
