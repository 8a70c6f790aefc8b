"""Runs pebble, an ACME server for tests, on loopback."""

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

from harness import free_ports, until
from ingress_probes import self_signed

HAS_ACME = shutil.which("lego") and shutil.which("pebble")


def resolve(query, address):
    """Gives every name this address, except for those with "unknown"."""
    question = query[12:query.index(0, 12) + 5]
    found = question.endswith(b"\0\1\0\1") and b"unknown" not in question
    record = struct.pack("!HHHIH", 0xC00C, 1, 1, 0, 4) + socket.inet_aton(address)
    return query[:2] + struct.pack("!5H", 0x8580, 1, found, 0, 0) + question + record * found


class UdpResolver(socketserver.DatagramRequestHandler):
    def handle(self):
        self.wfile.write(resolve(self.rfile.read(), self.server.site))


class TcpResolver(socketserver.StreamRequestHandler):
    def handle(self):
        response = resolve(self.rfile.read(int.from_bytes(self.rfile.read(2), "big")), self.server.site)
        self.wfile.write(len(response).to_bytes(2, "big") + response)


class AcmeServer:
    def __init__(self, test, base, log_path, challenge_port, needs_binding=False, listen="127.0.0.1", site="127.0.0.1"):
        """The server ends with the test. Ingresses need its `options`. It finds all hosts at `site`."""
        directory, management, dns = free_ports(3)
        for kind, handler in ((socketserver.UDPServer, UdpResolver), (socketserver.TCPServer, TcpResolver)):
            server = test.enterContext(kind(("127.0.0.1", dns), handler))
            server.site = site
            threading.Thread(target=server.serve_forever, args=(0.05,)).start()
            test.addCleanup(server.shutdown)
        certificate = self_signed(base + "/pebble", "pebble.test")
        settings = pathlib.Path(base, "pebble.json")
        binding, key = pathlib.Path(base, "binding"), "k" * 64
        binding.write_text(f"customer\r\n{key}\r\n")
        settings.write_text(json.dumps({"pebble": {
            "externalAccountBindingRequired": needs_binding, "externalAccountMACKeys": {"customer": key},
            "listenAddress": f"{listen}:{directory}", "managementListenAddress": f"127.0.0.1:{management}",
            "certificate": certificate, "privateKey": certificate + ".key", "httpPort": challenge_port}}))
        with log_path.open("wb") as log:
            pebble = test.enterContext(subprocess.Popen(
                ["pebble", "-config", str(settings), "-dnsserver", f"127.0.0.1:{dns}"], stdout=log, stderr=log,
                env={"PATH": os.environ["PATH"], "PEBBLE_VA_NOSLEEP": "1", "PEBBLE_WFE_NONCEREJECT": "0"}))
        test.addCleanup(pebble.kill)

        def load_root():
            connection = http.client.HTTPSConnection(
                "127.0.0.1", management, context=ssl.create_default_context(cafile=certificate))
            test.addCleanup(connection.close)
            try:
                connection.request("GET", "/roots/0")
            except ConnectionError:
                return False
            self.trust = ssl.create_default_context(cadata=connection.getresponse().read().decode())
            return True

        until(load_root, 30, "pebble answers")
        self.port, self.certificate = directory, certificate
        self.options = ["--acme", "ops@example.test", "--acme-server", f"https://127.0.0.1:{directory}/dir",
                        "--acme-ca", certificate, *(["--acme-eab", str(binding)] if needs_binding else [])]

    def serial(self, port, host, address="127.0.0.1"):
        """Returns the serial number of a certificate that the CA has issued for this host."""
        try:
            with self.trust.wrap_socket(socket.create_connection((address, port), 5), server_hostname=host) as tls:
                return tls.getpeercert()["serialNumber"]
        except OSError:
            return None
