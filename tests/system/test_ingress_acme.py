#!/usr/bin/env python3
"""Two ingresses get, share and renew certificates from pebble, a CA for tests, on loopback."""

import http.client
import json
import os
import pathlib
import shutil
import socket
import socketserver
import ssl
import struct
import subprocess
import threading
import unittest

from harness import ClusterTest, free_ports, until
from ingress_probes import Ingress, deploy, self_signed
from test_discovery import HAPROXY


def resolve(query):
    """Gives every name the address 127.0.0.1, except for those with "unknown"."""
    question = query[12:query.index(0, 12) + 5]
    found = question.endswith(b"\0\1\0\1") and b"unknown" not in question
    record = struct.pack("!HHHIH4B", 0xC00C, 1, 1, 0, 4, 127, 0, 0, 1)
    return query[:2] + struct.pack("!5H", 0x8580, 1, found, 0, 0) + question + record * found


class UdpResolver(socketserver.DatagramRequestHandler):
    def handle(self):
        self.wfile.write(resolve(self.rfile.read()))


class TcpResolver(socketserver.StreamRequestHandler):
    def handle(self):
        response = resolve(self.rfile.read(int.from_bytes(self.rfile.read(2), "big")))
        self.wfile.write(len(response).to_bytes(2, "big") + response)


@unittest.skipUnless(HAPROXY and shutil.which("lego") and shutil.which("pebble"), "needs haproxy, lego and pebble")
class Acme(ClusterTest):
    up = ("--masters", "1", "--agents", "1")

    def start_ca(self, challenge_port):
        """Returns the options for ingresses."""
        directory, management, dns = free_ports(3)
        for kind, handler in ((socketserver.UDPServer, UdpResolver), (socketserver.TCPServer, TcpResolver)):
            server = self.enterContext(kind(("127.0.0.1", dns), handler))
            threading.Thread(target=server.serve_forever, args=(0.05,)).start()
            self.addCleanup(server.shutdown)
        certificate = self_signed(self.cluster.base + "/pebble", "pebble.test")
        settings = pathlib.Path(self.cluster.base, "pebble.json")
        settings.write_text(json.dumps({"pebble": {
            "listenAddress": f"127.0.0.1:{directory}", "managementListenAddress": f"127.0.0.1:{management}",
            "certificate": certificate, "privateKey": certificate + ".key", "httpPort": challenge_port}}))
        self.ca_log = pathlib.Path(self.cluster.directory, "log", "pebble.log")
        with self.ca_log.open("wb") as log:
            pebble = self.enterContext(subprocess.Popen(
                ["pebble", "-config", str(settings), "-dnsserver", f"127.0.0.1:{dns}"], stdout=log, stderr=log,
                env={"PATH": os.environ["PATH"], "PEBBLE_VA_NOSLEEP": "1", "PEBBLE_WFE_NONCEREJECT": "0"}))
        self.addCleanup(pebble.kill)

        def load_root():
            connection = http.client.HTTPSConnection(
                "127.0.0.1", management, context=ssl.create_default_context(cafile=certificate))
            self.addCleanup(connection.close)
            try:
                connection.request("GET", "/roots/0")
            except ConnectionError:
                return False
            self.trust = ssl.create_default_context(cadata=connection.getresponse().read().decode())
            return True

        until(load_root, 30, "pebble answers")
        return ["--acme", "ops@example.test", "--acme-server", f"https://127.0.0.1:{directory}/dir",
                "--acme-ca", certificate]

    def serial(self, port, host):
        """Returns the serial number of a certificate that the CA has issued for this host."""
        try:
            with self.trust.wrap_socket(socket.create_connection(("127.0.0.1", port), 5), server_hostname=host) as tls:
                return tls.getpeercert()["serialNumber"]
        except OSError:
            return None

    def test_certificates_are_issued_once_shared_and_renewed(self):
        challenged, *ports = free_ports(3)
        options = self.start_ca(challenged)
        for grant in (("local", "admin"), ("edge", "viewer"), ("edge", "secrets", "--role", "cluster-acme")):
            self.cluster("rights", "grant", *grant, check=True)
        options += ["--token", self.cluster("tokens", "make", "edge", check=True).stdout.strip()]
        # The CA reaches only the first ingress, and only the second serves the group "more".
        first = Ingress(self.cluster, *options, "--https", f"127.0.0.1:{ports[0]}", port=challenged)
        self.addCleanup(first.stop)
        second = Ingress(self.cluster, *options, "--https", f"127.0.0.1:{ports[1]}",
                         "--group", "default", "--group", "more")
        self.addCleanup(second.stop)
        deploy(self.cluster, "shop", ['host = ["unknown.test", "shop.test"]', 'host = ["more.test"]\ngroups = ["more"]'])

        def shared():
            serials = {self.serial(port, "shop.test") for port in ports}
            return serials.pop() if len(serials) == 1 else None

        issued = until(shared, 60, "both ingresses have the certificate")
        self.assertEqual(first.status("shop.test/"), 308)

        # Replaces it by one that is due, because its lifetime is over.
        name = next(row["name"] for row in self.cluster.json("secrets") if row["name"].endswith("certificates/shop.test"))
        own = self_signed(self.cluster.base + "/old", "shop.test")
        due = subprocess.run(["openssl", "x509", "-in", own, "-signkey", own + ".key", "-days", "0"],
                             check=True, capture_output=True, text=True).stdout
        self.cluster("secrets", "set", name, input=due + pathlib.Path(own + ".key").read_text(), check=True)
        until(lambda: shared() not in (None, issued), 60, "it is renewed")

        until(lambda: self.serial(ports[1], "more.test"), 60, "one ingress answers the challenge of the other")
        until(lambda: "unknown.test" in first.log.read_text() + second.log.read_text(), 60, "the failure is logged")
        self.assertEqual(self.ca_log.read_text().count("Issued certificate"), 3)


if __name__ == "__main__":
    unittest.main()
