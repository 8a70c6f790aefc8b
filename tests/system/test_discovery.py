#!/usr/bin/env python3
"""Clients find the instances of services: through DNS with dig, and through HAProxy, which loses no
request while the service is deployed."""
from __future__ import annotations

import collections
import http.client
import json
import os
import re
import shutil
import subprocess
import threading
import unittest
from collections.abc import Callable
from typing import Any

from harness import PROGRAM, ClusterTest, free_ports, until

HERE = os.path.dirname(os.path.abspath(__file__))
HAPROXY = shutil.which("haproxy") or shutil.which("haproxy", path="/usr/sbin")
CONFIGURATION = os.path.join(HERE, "../../share/haproxy/haproxy.cfg")

# Answers each request with its version, after a moment, so that some requests are always under way.
SERVER = """
import http.server, os, threading
class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = 'HTTP/1.1'
    def do_GET(self):
        threading.Event().wait(0.02)
        self.send_response(200)
        self.send_header('Content-Length', '1')
        self.end_headers()
        self.wfile.write(os.environ['TEXT'].encode())
    def log_message(self, *what): pass
class Server(http.server.ThreadingHTTPServer):
    request_queue_size = 100
Server(('127.0.0.1', int(os.environ['PORT_HTTP'])), Handler).serve_forever()
"""


def web(text: str) -> str:
    return f'''
name = "web"
kind = "service"
instances = 3
command = ["python3", "-c", """{SERVER}"""]
env = {{ TEXT = "{text}" }}
cpus = 0.1
mem = 32
stop_delay = "4s"
network = {{ ports = [{{ name = "http" }}] }}

[[checks]]
kind = "http"
purpose = "readiness"
interval = "200ms"
'''


class Load:
    """Sends requests without a pause, each over a connection of its own or over a lasting one."""

    def __init__(self, port: int) -> None:
        self.port = port
        self.answers: collections.Counter[str] = collections.Counter()
        self.failures: list[str] = []
        self.is_over = threading.Event()
        self.threads = [threading.Thread(target=self.run, args=(lasts,), daemon=True)
                        for lasts in (True, True, False, False)]
        for thread in self.threads:
            thread.start()

    def run(self, lasts: bool) -> None:
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=30)
        while not self.is_over.is_set():
            try:
                connection.request("GET", "/")
                response = connection.getresponse()
                text = response.read().decode()
                if response.status == 200:
                    self.answers[text] += 1
                else:
                    self.failures.append(f"status {response.status}")
            except (OSError, http.client.HTTPException) as error:
                self.failures.append(repr(error))
                connection.close()
            if not lasts:
                connection.close()
        connection.close()

    def stop(self) -> None:
        self.is_over.set()
        for thread in self.threads:
            thread.join()


class DiscoveryTest(ClusterTest):
    # One test kills the master. Meanwhile the cluster of another test could take the usual port.
    up = ("--masters", "1", "--agents", "2", "--http-port", str(free_ports(1)[0]))

    def start(self, command: list[str], **environment: str) -> subprocess.Popen[str]:
        process = subprocess.Popen(command, stdout=subprocess.PIPE, text=True,
                                   env={**os.environ, **environment})

        def stop() -> None:
            process.terminate()
            process.wait()
            assert process.stdout is not None
            process.stdout.close()

        self.addCleanup(stop)
        return process

    def serve_dns(self) -> str:
        """Starts `cluster dns`, and returns where it listens."""
        process = self.start([PROGRAM, "dns", "--dir", self.cluster.directory, "--listen",
                              "127.0.0.1:0"])
        assert process.stdout is not None
        found = re.search(r"127\.0\.0\.1:\d+", process.stdout.readline())
        assert found is not None
        return found.group()

    def deploy(self, text: str) -> None:
        path = f"{self.cluster.base}/service.toml"
        with open(path, "w", encoding="utf-8") as file:
            file.write(text)
        self.cluster("deploy", "--wait", path, check=True, timeout=120)

    def instances(self, service: str) -> list[dict[str, Any]]:
        output = self.cluster("instances", "--json", service, check=True).stdout
        rows: list[dict[str, Any]] = json.loads(output)
        return rows

    def test_http(self) -> None:
        self.deploy('''
name = "few"
kind = "service"
instances = 2
command = ["sleep", "1000"]
cpus = 0.01
mem = 1
deployment = { healthy_for = "0s" }
''')
        arguments = self.cluster.daemons()["master-1"]["arguments"]
        connection = http.client.HTTPConnection(arguments[arguments.index("--http") + 1])
        self.addCleanup(connection.close)
        path = "/cluster/v1/services/few/instances"

        def answer() -> dict[str, Any]:
            response = connection.getresponse()
            page: dict[str, Any] = json.loads(response.read())
            self.assertEqual(response.status, 200, page)
            return page

        connection.request("GET", path)
        first = answer()
        self.assertEqual(first["instances"], self.instances("few"))
        self.assertEqual(len(first["instances"]), 2)
        # The next response comes when something has changed.
        connection.request("GET", f"{path}?cursor={first['cursor']}&wait=60s")
        self.cluster("scale", "few", "1", check=True)
        self.assertEqual(len(answer()["instances"]), 1)

    @unittest.skipUnless(shutil.which("dig"), "needs dig of the package bind9-dnsutils")
    def test_dns(self) -> None:
        service = '''
name = "Many"
kind = "service"
instances = 15
command = ["sleep", "1000"]
cpus = 0.01
mem = 1
network = { ports = [{ name = "main" }] }
'''
        self.deploy(service)
        places = {f"{row['address']}:{port['port']}" for row in self.instances("Many")
                  for port in row["ports"] if row["ready"]}
        self.assertEqual(len(places), 15)
        host, port = self.serve_dns().split(":")

        def dig(*question: str) -> list[str]:
            done = subprocess.run(["dig", f"@{host}", "-p", port, "+tries=5", *question],
                                  capture_output=True, text=True, check=True)
            return done.stdout.splitlines()

        until(lambda: dig("+short", "many.cluster") == ["127.0.0.1"], 30, "the service has a name")
        # 15 records do not fit into a small datagram, so dig asks again over TCP.
        for size in ("+noedns", "+bufsize=4096"):
            records = dig("+short", size, "_main._tcp.many.cluster", "SRV")
            self.assertEqual({record.split()[2] for record in records},
                             {place.split(":")[1] for place in places})
            target = records[0].split()[3]
            self.assertEqual(dig("+short", target), ["127.0.0.1"])
        self.assertEqual(dig("+short", "1.many.cluster"), ["127.0.0.1"])
        unknown = "\n".join(dig("none.cluster"))
        self.assertIn("status: NXDOMAIN", unknown)
        self.assertIn("SOA", unknown)
        self.assertIn("status: REFUSED", "\n".join(dig("example.com")))

        # Without masters, the last known instances stay.
        self.cluster.kill("master-1")
        self.assertEqual(dig("+short", "many.cluster"), ["127.0.0.1"])
        self.cluster.up()
        self.cluster("kill", "Many", check=True)
        until(lambda: "status: NXDOMAIN" in "\n".join(dig("many.cluster")), 60, "the name is gone")

    def test_an_agent_answers(self) -> None:
        """An agent with --dns answers without certificates or a list of masters for it."""
        dig = shutil.which("dig") or ""
        if not dig:
            self.skipTest("needs dig of the package bind9-dnsutils")
        port = str(free_ports(1)[0])
        agent = self.cluster.daemons()["agent-2"]
        self.cluster.kill("agent-2")
        self.start([PROGRAM, *agent["arguments"], "--dns", "127.0.0.1:" + port])

        def code() -> str:
            done = subprocess.run([dig, "@127.0.0.1", "-p", port, "+tries=1", "x.cluster"],
                                  capture_output=True, text=True, check=False)
            found = re.search(r"status: (\w+)", done.stdout)
            return found.group(1) if found else ""

        until(lambda: code() == "NXDOMAIN", 60, "the agent knows the services")

    @unittest.skipUnless(HAPROXY, "needs the package haproxy")
    def test_haproxy_loses_no_request(self) -> None:
        assert HAPROXY is not None
        port = free_ports(1)[0]
        self.deploy(web("1"))
        self.start([HAPROXY, "-db", "-q", "-f", CONFIGURATION], SERVICE="web",
                   LISTEN=f"127.0.0.1:{port}", CLUSTER_DNS=self.serve_dns())

        def answers() -> bool:
            try:
                connection = http.client.HTTPConnection("127.0.0.1", port, timeout=5)
                connection.request("GET", "/")
                return connection.getresponse().status == 200
            except OSError:
                return False
            finally:
                connection.close()

        until(answers, 60, "HAProxy knows the instances")
        load = Load(port)

        def sees(text: str) -> Callable[[], bool]:
            before = load.answers[text]
            return lambda: load.answers[text] > before + 100

        try:
            until(sees("1"), 60, "version 1 answers")
            self.deploy(web("2"))
            until(sees("2"), 60, "version 2 answers")
            self.cluster("rollback", "--wait", "web", check=True, timeout=120)
            until(sees("1"), 60, "version 1 answers again")
        finally:
            load.stop()
        self.assertEqual(load.failures, [])


if __name__ == "__main__":
    unittest.main()
