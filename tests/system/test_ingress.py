#!/usr/bin/env python3
"""People outside the cluster reach its services through `cluster ingress`: by host and path, with
TLS, and while a new version is deployed."""
from __future__ import annotations

import http.client
import os
import socket
import ssl
import subprocess
import unittest

from harness import PROGRAM, ClusterTest, free_ports, processes_of, until
from test_discovery import HAPROXY, Load, web

SHOP = "shop.example.org"


def published(name: str, text: str, expose: str) -> str:
    """Returns the job file of a service that answers with `text`."""
    return web(text).replace('name = "web"', f'name = "{name}"') + f"\n[expose]\n{expose}\n"


@unittest.skipUnless(HAPROXY, "needs the package haproxy")
class IngressTest(ClusterTest):
    up = ("--agents", "3")

    def setUp(self) -> None:
        self.http, self.https = free_ports(2)
        self.state = self.cluster.base + "/ingress"
        self.certificate = self.cluster.base + "/certificate.pem"
        sites = self.cluster.base + "/sites"
        os.makedirs(sites, exist_ok=True)
        key = self.cluster.base + "/key.pem"
        subprocess.run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-days", "2",
                        "-subj", "/CN=" + SHOP, "-addext", "subjectAltName=DNS:" + SHOP,
                        "-keyout", key, "-out", self.certificate], check=True, capture_output=True)
        with open(sites + "/shop.pem", "w", encoding="utf-8") as site:
            for part in (self.certificate, key):
                with open(part, encoding="utf-8") as file:
                    site.write(file.read())
        with open(self.cluster.base + "/ingress.log", "ab") as log:
            process = subprocess.Popen(
                [PROGRAM, "ingress", "--dir", self.cluster.directory, "--state", self.state,
                 "--http", f"127.0.0.1:{self.http}", "--https", f"127.0.0.1:{self.https}",
                 "--certs", sites], stdout=log, stderr=log)

        def stop() -> None:
            process.terminate()
            process.wait()
            until(lambda: not processes_of(self.state), 10, "HAProxy ends with the entrance")

        self.addCleanup(stop)

    def deploy(self, text: str, *options: str) -> None:
        path = f"{self.cluster.base}/service.toml"
        with open(path, "w", encoding="utf-8") as file:
            file.write(text)
        self.cluster("deploy", *options, path, check=True, timeout=120)

    def get(self, path: str, host: str = "other.example.org", tls: bool = False) -> tuple[int, str]:
        """Returns the status of the response, and its text or where it leads."""
        connection = http.client.HTTPConnection("127.0.0.1", self.http, timeout=10)
        try:
            if tls:
                context = ssl.create_default_context(cafile=self.certificate)
                plain = socket.create_connection(("127.0.0.1", self.https), timeout=10)
                connection.sock = context.wrap_socket(plain, server_hostname=host)
            connection.request("GET", path, headers={"Host": host})
            response = connection.getresponse()
            return response.status, response.getheader("Location") or response.read().decode()
        except OSError:
            return 0, ""
        finally:
            connection.close()

    def test_requests_find_their_service(self) -> None:
        self.deploy(published("shop", "s", f'host = ["{SHOP}"]'), "--wait")
        self.deploy(published("api", "a", f'host = ["{SHOP}"]\npath = "/api"\nhttps_only = false'),
                    "--wait")
        self.deploy(published("idle", "i", 'path = "/idle"').replace(
            'kind = "http"', 'kind = "command"\ncommand = ["false"]'))
        until(lambda: self.get("/api/users", SHOP) == (200, "a"), 30, "the path leads to api")
        self.assertEqual(self.get("/", SHOP, tls=True), (200, "s"))
        self.assertEqual(self.get("/api", SHOP, tls=True), (200, "a"))
        self.assertEqual(self.get("/apis", SHOP, tls=True), (200, "s"))
        self.assertEqual(self.get("/x?y=1", SHOP), (308, f"https://{SHOP}:{self.https}/x?y=1"))
        self.assertEqual(self.get("/")[0], 404)
        until(lambda: self.get("/idle")[0] == 503, 30, "no instance is ready")

        # Only the settings change, so that no instance is replaced.
        tasks = {row["id"] for row in self.cluster.json("tasks") if row["state"] == "running"}
        self.deploy(published("api", "a", 'path = "/v2"'), "--wait")
        until(lambda: self.get("/v2") == (200, "a"), 30, "the path has changed")
        self.assertEqual(self.get("/api/users", SHOP, tls=True), (200, "s"))
        running = {row["id"] for row in self.cluster.json("tasks") if row["state"] == "running"}
        self.assertLessEqual({task for task in tasks if task.startswith("api")}, running)

    def test_a_deployment_loses_no_request(self) -> None:
        host = "127.0.0.1"  # As clients of the load call it.
        self.deploy(published("web", "1", f'host = ["{host}"]'), "--wait")
        until(lambda: self.get("/", host) == (200, "1"), 30, "the service is published")
        load = Load(self.http)
        self.addCleanup(load.stop)
        until(lambda: load.answers["1"] > 100, 30, "requests are answered")
        self.deploy(published("web", "2", f'host = ["{host}"]'), "--wait")
        until(lambda: load.answers["2"] > 100, 30, "the new version answers")
        # Another address needs a new configuration.
        self.deploy(published("more", "m", f'host = ["{host}"]\npath = "/more"'), "--wait")
        until(lambda: self.get("/more", host) == (200, "m"), 30, "the next service is published")
        load.stop()
        self.assertEqual(load.failures, [])


if __name__ == "__main__":
    unittest.main()
