"""The cluster's own CA from the command line: revocation over HTTPS, the enrollment handshake, and a restore."""
import http.client
import json
import os
import shutil
import socket
import ssl
import subprocess
import tempfile
import unittest
from pathlib import Path

from harness import PROGRAM, SLOWNESS, free_ports, kill_all, processes_of, program, until

ADMIN_LANE, ENROLLMENT_LANE = 4, 10


class Authority(unittest.TestCase):
    def setUp(self):
        self.base = Path(tempfile.mkdtemp(prefix="cluster-ca-"))
        self.addCleanup(shutil.rmtree, self.base, ignore_errors=True)
        self.addCleanup(lambda: kill_all(processes_of(str(self.base))))
        self.environment = {"HOME": str(self.base), "PATH": os.environ["PATH"]}
        self.port, self.http_port = free_ports(2)
        self.first = self.create("first", self.port, self.http_port)
        self.call("login", json.loads(self.first.stdout.readline())["tokens"]["user"])

    def call(self, *arguments, check=True, **options):
        return program(*map(str, arguments), env=self.environment, check=check, **options)

    def create(self, name, port, http_port, *more):
        with (self.base / f"{name}.log").open("w") as log:
            node = subprocess.Popen([PROGRAM, "create", "--dir", self.base / name, "--listen", "127.0.0.1", "--no-agent",
                                     "--port", str(port), "--http-port", str(http_port), "--foreground", "--json", *more],
                                    stdout=subprocess.PIPE, stderr=log, env=self.environment)
        self.addCleanup(node.communicate)
        self.addCleanup(node.kill)
        return node

    def tls(self, folder):
        context = ssl.create_default_context(cadata=self.call("ca", "--pem").stdout)
        context.load_cert_chain(folder / "cert.pem", folder / "key.pem")
        return context

    def test_an_invitation_to_a_project_does_not_grant_the_whole_cluster(self):
        for project in ("shop", "blog"):
            self.call("projects", "create", project)
        invite = ("join-tokens", "create", "user", "carol", "--project", "shop")

        self.assertIn("--rights developer", self.call(*invite, check=False).stderr)
        self.assertNotIn("carol", self.call("join-tokens").stdout)

        self.call("login", self.call(*invite, "--rights", "developer").stdout.strip(), "--context", "carol")

        store = ("secrets", "set", "password", "--context", "carol", "--project")
        self.call(*store, "shop", input="x")
        self.assertIn("lacks the right", self.call(*store, "blog", input="x", check=False).stderr)

    def test_a_revoked_user_loses_https_connections_and_tokens(self):
        invite = ("join-tokens", "create", "user", "bob", "--rights", "viewer", "--idempotency-key", "bob")
        token = self.call(*invite).stdout.strip()
        self.assertIn("has created join token", self.call(*invite, check=False).stderr)
        self.call("login", token, "--context", "bob")
        self.call("context", "use", "default")
        self.assertRegex(self.call("join-tokens").stdout, r"user bob +1 of 1")
        self.assertIn("lacks the right", self.call("join-tokens", "create", "--context", "bob", check=False).stderr)
        self.call("tokens", "make", "--context", "bob")
        web = http.client.HTTPSConnection("127.0.0.1", self.http_port, timeout=10 * SLOWNESS,
                                          context=self.tls(self.base / ".config/cluster/contexts/bob/pki"))
        self.addCleanup(web.close)
        web.request("GET", "/metrics")
        self.assertIn(b"cluster_net_sessions", web.getresponse().read())

        self.assertIn("revoked", self.call("identities", "revoke", "bob").stdout)

        self.assertEqual(web.sock.recv(1), b"")
        web.close()
        with self.assertRaises(OSError):
            web.request("GET", "/metrics")
            web.getresponse()
        self.assertIn("is revoked", self.call("agents", "--context", "bob", check=False).stderr)
        until(lambda: "bob" not in self.call("tokens").stdout, 10, "the token is removed")
        self.assertIn("members remove 1", self.call("identities", "revoke", "1", check=False).stderr)

    def test_a_foreign_certificate_reaches_only_the_enrollment_lane(self):
        other = self.create("other", *free_ports(2))
        other.stdout.readline()

        def served(context, lane, session=None):
            with socket.create_connection(("127.0.0.1", self.port), 10 * SLOWNESS) as plain:
                with context.wrap_socket(plain, server_hostname="localhost", session=session) as stream:
                    stream.sendall(b"CLU1" + bytes([lane, 1, 0, 0]))
                    return stream.recv(8)[4:5] == bytes([lane]), stream.session

        for version in ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3:
            context = self.tls(self.base / "other/pki")
            context.maximum_version = version
            context.set_alpn_protocols(["cluster-enroll"])
            is_served, session = served(context, ENROLLMENT_LANE)
            self.assertTrue(is_served)
            for lane in range(1, ENROLLMENT_LANE):
                self.assertFalse(served(context, lane)[0], lane)
            context.set_alpn_protocols(["other"])
            with self.assertRaises(OSError):
                served(context, ADMIN_LANE, session)

    def test_a_restore_keeps_the_ca_and_needs_the_latest_secrets_key(self):
        configure = ("ca", "set", "--lifetime", "720h", "--json", "--idempotency-key", "month")
        configured = self.call(*configure).stdout
        self.call("ca", "rotate", "--wait")
        self.assertEqual(self.call(*configure).stdout, configured)
        old_key, new_key, in_use = self.base / "old.key", self.base / "new.key", self.base / "first/pki/secrets.key"
        shutil.copy(in_use, old_key)
        new_key.write_text("ab" * 32 + "\n")
        in_use.write_text(new_key.read_text() + old_key.read_text())
        self.call("secrets", "reseal")
        before = json.loads(self.call("ca", "--json").stdout)
        self.call("backup", self.base / "backup")
        self.call("ca", "rotate", "--wait")
        self.call("status")
        self.first.kill()
        port, http_port = free_ports(2)
        self.call("restore", self.base / "backup", "--dir", self.base / "new", "--listen", f"127.0.0.1:{port}")

        self.assertNotEqual(self.create("new", port, http_port, "--secrets-key", old_key).wait(30 * SLOWNESS), 0)
        self.assertIn("needs the key " + before["secrets_key"], (self.base / "new.log").read_text())
        self.assertTrue(self.create("new", port, http_port, "--secrets-key", new_key).stdout.readline())

        self.call("login", self.call("join-tokens", "create", "user", "admin", "--dir", self.base / "new").stdout.strip())
        self.assertEqual(json.loads(self.call("ca", "--json").stdout), before)
        self.assertEqual([(row["kind"], row["is_revoked"]) for row in json.loads(self.call("identities", "--json").stdout)],
                         [("master", True), ("user", False), ("master", False)])


if __name__ == "__main__":
    unittest.main()
