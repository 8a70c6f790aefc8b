#!/usr/bin/env python3
"""The web UI of a cluster with its own CA: HTTPS, login links, and the routes of the CA."""
import http.client
import json
import os
import ssl
import subprocess
import tempfile
import unittest
from pathlib import Path

from harness import PROGRAM, free_ports, program, until
from test_web import Browser


class ManagedWebTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.base = Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="cluster-system-")))
        cls.environment = {**os.environ, "XDG_CONFIG_HOME": str(cls.base)}
        port, http_port = free_ports(2)
        cls.address = f"127.0.0.1:{http_port}"
        node = cls.enterClassContext(subprocess.Popen(
            [PROGRAM, "create", "--foreground", "--json", "--no-agent", "--dir", cls.base / "node", "--listen", "127.0.0.1",
             "--advertise", "127.0.0.1", "--port", str(port), "--http-port", str(http_port), "--log-level", "warning"],
            stdout=subprocess.PIPE, env=cls.environment))
        cls.addClassCleanup(node.kill)
        program("login", json.loads(node.stdout.readline())["tokens"]["user"], env=cls.environment, check=True)

    def browser(self):
        return Browser(self.address, ssl.create_default_context(cafile=self.base / "node/pki/ca.pem"), is_owner=False)

    def log_in(self):
        url = program("ui", "--print", "--context", "default", env=self.environment, check=True).stdout.strip()
        self.assertTrue(url.startswith(f"https://{self.address}/"), url)
        browser, link = self.browser(), url.partition(self.address)[2]
        self.assertEqual(browser.request("GET", link).header("Location"), "/ui/")
        return browser, link

    def test_a_link_logs_in_once(self):
        browser, link = self.log_in()
        self.assertEqual(browser.get("session")["principal"], "admin")
        path, _, code = link.partition("=")
        other = self.browser()
        # A session must not prolong itself either.
        for used in (code, browser.cookies["cluster-session"], ""):
            self.assertIn("problem=", other.request("GET", f"{path}={used}").header("Location"))
        other.post("session", json.dumps({"token": code}), status=401)
        other.get("agents", status=401)

    def test_the_code_of_a_link_is_no_token(self) -> None:
        url = program("ui", "--print", "--context", "default", env=self.environment, check=True).stdout.strip()
        code = url.partition("code=")[2]
        first, second = self.browser(), self.browser()
        self.assertEqual(first.request("GET", "/cluster/v1/agents", headers={"Authorization": f"Bearer {code}"}).status, 401)
        first.cookies["cluster-session"] = code
        first.get("agents", status=401)
        first.post("session", json.dumps({"token": code}))
        first.get("agents")
        second.post("session", json.dumps({"token": code}), status=401)
        self.assertIn("problem=", second.request("GET", url.partition(self.address)[2]).header("Location"))

    def test_a_revoked_user_loses_its_open_connection(self):
        admin, _ = self.log_in()
        self.assertIn("BEGIN CERTIFICATE", admin.get("ca")["certificates"])
        token = admin.post("join-tokens", json.dumps({"kind": "user", "user": "bob", "rights": ["view"]}))["token"]
        program("login", token, "--context", "bob", env=self.environment, check=True)
        identity, tls = self.base / "cluster/contexts/bob/pki", self.browser().tls
        tls.load_cert_chain(identity / "cert.pem", identity / "key.pem")
        connection = http.client.HTTPSConnection(self.address, context=tls, timeout=60)
        self.addCleanup(connection.close)

        def is_served():
            try:
                connection.request("GET", "/cluster/v1/status")
                response = connection.getresponse()
                return bool(response.read()) and response.status == 200
            except OSError:
                return False

        self.assertTrue(is_served())
        Browser(self.address, tls).post("join-tokens", status=403)
        self.assertEqual([one["name"] for one in admin.post("identities/bob/revoke")], ["bob"])
        until(lambda: not is_served(), 10, "bob is locked out")


if __name__ == "__main__":
    unittest.main()
