#!/usr/bin/env python3
"""A real HAProxy applies the settings of routes, and no service can harm the routes of another."""

import base64
import contextlib
import http.client
import json
import os
import pathlib
import select
import signal
import socket
import unittest

from harness import ClusterTest, free_ports, until
from ingress_probes import ECHO, Ingress, deploy, self_signed
from test_discovery import HAPROXY

PROXY = "127.0.0.9"
HASH = "$2b$10$aaaaaaaaaaaaaaaaaaaaae1z6M6rss96YtTRU/aX1O6meXGmKpT2."  # The password is "secret".
SLOW_HASH = "$2b$11$aaaaaaaaaaaaaaaaaaaaaeVkFi2Rma1vrWcX/J0SNvCl7SZx44Ugy"  # So is this one.


def login(password, user="ann"):
    return {"Authorization": "Basic " + base64.b64encode(f"{user}:{password}".encode()).decode()}


@unittest.skipUnless(HAPROXY, "needs the package haproxy")
class Routes(ClusterTest):
    up = ("--masters", "1", "--agents", "1")

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.metrics, cls.tcp = free_ports(2)
        cls.access = pathlib.Path(cls.cluster.base, "access.log")
        cls.ingress = Ingress(cls.cluster, "--trusted-proxy", PROXY, "--access-log", str(cls.access),
                              "--metrics", f"127.0.0.1:{cls.metrics}")
        try:
            deploy(cls.cluster, "shop", [
                'host = ["shop.test"]',
                f'host = ["shop.test"]\npath = "/admin"\nauth = {{ ann = "{HASH}" }}',
                f'host = ["other.test"]\nauth = {{ bob = "{HASH}" }}',
                'host = ["shop.test"]\npath = "/office"\nallow_addresses = ["192.0.2.0/24"]',
                'host = ["shop.test"]\npath = "/ops"\ngroups = ["internal"]',
                'host = ["shop.test"]\npath = "/app"\nstrip_path = true',
                'host = ["files.test"]\npath = "/public"',
                'host = ["secure.test"]\nhttps_only = true',
                f'tcp = {cls.tcp}\nallow_addresses = ["127.0.0.1"]'])
            urls = ("shop.test/", "shop.test/app/", "files.test/public")
            until(lambda: all(cls.ingress.status(url) == 200 for url in urls), 30, "shop answers")
        except BaseException:
            cls.cluster.show_logs()
            cls.tearDownClass()
            raise

    @classmethod
    def tearDownClass(cls):
        cls.ingress.stop()
        super().tearDownClass()

    def answer(self, url, **options):
        return until(lambda: (seen := self.ingress.get(url, **options))["status"] == 200 and seen, 20, url + " answers")

    def test_a_path_cannot_leave_its_route(self):
        for path in ("../x", "%2e%2e/x", ".%2E%2fx", "..;a/x", "..%5cx", "..\\x", "a;%2f..%2f..%2fx", "%00", "%zz"):
            self.assertIn(self.ingress.status("files.test/public/" + path), (400, 404), path)
        for path in ("admin", "/admin", "%61dmin/", "x/../admin", "./admin", "admin;x/", "admin%2fx"):
            self.assertEqual(self.ingress.status("shop.test/" + path), 401, path)
        self.assertEqual(self.answer("files.test./public/a/../b%2Fc//d?e=/../")["path"], "/public/b%2Fc//d?e=/../")

    def test_a_stripped_prefix_is_passed_on(self):
        seen = self.answer("shop.test/app/users?a=1")
        self.assertEqual((seen["path"], seen["x-forwarded-prefix"]), ("/users?a=1", "/app"))
        self.assertEqual(self.ingress.get("shop.test/app?a=1")["location"], "/app/?a=1")
        self.assertEqual(self.ingress.get("shop.test/app")["location"], "/app/")

    def test_only_trusted_proxies_name_the_client(self):
        forged = {"X-Forwarded-For": "192.0.2.1", "X-Real-IP": "192.0.2.1", "Forwarded": "for=192.0.2.1",
                  "X-Forwarded-Host": "192.0.2.1", "X_Forwarded_For": "192.0.2.1", "X-Forwarded-Proto": "https"}
        self.assertNotIn("192.0.2.1", self.answer("shop.test/", headers=forged)["body"])
        self.assertEqual(self.ingress.status("shop.test/office", headers=forged), 403)
        self.assertEqual(self.ingress.status("secure.test/", headers=forged), 308)
        seen = self.answer("secure.test/", headers=forged, source=PROXY)
        self.assertEqual((seen["x-forwarded-for"], seen["x-forwarded-proto"]), ("192.0.2.1", "https"))
        self.answer("shop.test/office", headers={"X-Forwarded-For": f"192.0.2.1, {PROXY}"}, source=PROXY)
        for chain in ("192.0.2.1, 198.51.100.1", "192.0.2.1, unknown"):
            self.assertEqual(
                self.ingress.status("shop.test/office", headers={"X-Forwarded-For": chain}, source=PROXY), 403)
        self.answer("any/", port=self.tcp)
        self.assertEqual(self.ingress.status("any/", port=self.tcp, source=PROXY), 0)

    def test_hashing_passwords_is_limited(self):
        self.answer("shop.test/admin", headers=login("secret"))
        self.assertEqual(self.ingress.status("other.test/", headers=login("secret")), 401)
        statuses = {self.ingress.status("shop.test/admin", headers=login(str(i))) for i in range(20)}
        self.assertEqual(statuses, {401, 429})
        self.assertEqual(self.ingress.status("shop.test/admin", headers=login("secret")), 200)
        slow = deploy(self.cluster, "slow", ['path = "/a"', f'auth = {{ a = "$2b$18${"a" * 53}" }}'], check=False)
        self.assertIn("expose[1].auth.a takes so long", slow.stderr)

    def test_slow_hashes_work_and_delay_no_other_site(self) -> None:
        deploy(self.cluster, "vault", [f'host = ["vault.test"]\nauth = {{ ann = "{SLOW_HASH}", bob = "{HASH}" }}'])
        deploy(self.cluster, "heavy", [f'host = ["heavy.test"]\nauth = {{ ann = "$2b$15${"a" * 53}" }}'])
        until(lambda: self.ingress.status("heavy.test/") == 401, 20, "both routes are served")
        self.answer("vault.test/", headers=login("secret", "bob"))
        for number, wrong in enumerate(("", "secret ", "secret\nx"), 2):
            self.assertEqual(self.ingress.status("vault.test/", headers=login(wrong), source=f"127.0.0.{number}"), 401)

        waiting = []
        for guess in "abc":
            connection = http.client.HTTPConnection("127.0.0.1", self.ingress.port)
            self.enterContext(contextlib.closing(connection))
            connection.request("GET", "/", headers={"Host": "heavy.test", **login(guess)})
            waiting.append(connection.sock)
        [refused] = select.select(waiting, [], [], 20)[0]
        self.assertIn(b" 429 ", refused.recv(100))
        waiting.remove(refused)
        self.assertEqual(self.ingress.status("shop.test/"), 200)
        self.assertEqual(self.ingress.status("vault.test/", headers=login("secret")), 200)
        self.assertLess(len(select.select(waiting, [], [], 0)[0]), 2, "the slow site's checks have not ended yet")

    def test_slow_hashes_admit_nobody_until_a_killed_ingress_returns(self) -> None:
        deploy(self.cluster, "safe", [f'host = ["safe.test"]\ngroups = ["safe"]\nauth = {{ ann = "{SLOW_HASH}" }}'])
        killed = Ingress(self.cluster, "--group", "safe")
        self.addCleanup(killed.stop)
        until(lambda: killed.status("safe.test/", headers=login("wrong")) == 401, 20, "the route is served")
        killed.process.kill()
        killed.process.wait()
        meanwhile = killed.status("safe.test/", headers=login("secret"))

        restarted = Ingress(self.cluster, "--group", "safe", port=killed.port)
        self.addCleanup(restarted.stop)
        until(lambda: restarted.status("safe.test/", headers=login("secret")) == 200, 20, "the user logs in")
        self.assertEqual(meanwhile, 503)

    def test_an_ingress_serves_only_its_groups(self):
        internal = Ingress(self.cluster, "--group", "internal")
        self.addCleanup(internal.stop)
        until(lambda: internal.status("shop.test/ops") == 200, 20, "the internal route is served")
        self.assertEqual((internal.status("shop.test/"), self.ingress.status("shop.test/ops")), (404, 404))

    def test_hosts_have_an_owner(self):
        refused = deploy(self.cluster, "blog", ['host = ["shop.test"]'], 'role = "press"', check=False)
        self.assertIn("host shop.test belongs to role:* (service shop)", refused.stderr)
        deploy(self.cluster, "blog", ['path = "/blog"', 'host = ["blog.test"]\nshare_with = ["role:*"]'],
               'role = "press"')
        self.answer("any/blog")
        self.assertEqual(self.ingress.status("files.test/blog"), 404)
        self.assertIn("service blog also serves", deploy(self.cluster, "guest", ['host = ["blog.test"]']).stderr)
        self.assertIn("shares the requests for blog.test/ with blog", self.cluster("why", "guest").stdout)
        until(lambda: self.ingress.get("blog.test/").get("name") == "guest", 20, "the guest gets requests")
        deploy(self.cluster, "blog", ['host = ["blog.test"]'], 'role = "press"')
        self.assertEqual([row["service"] for row in self.cluster.json("routes") if row["problem"]], ["guest"])
        until(lambda: all(self.ingress.get("blog.test/").get("name") == "blog" for _ in range(30)), 20, "it gets none")

    def test_instances_get_http2_and_tls_beside_a_broken_route(self):
        certificate = self_signed(self.cluster.base + "/api", "api.test")
        server = pathlib.Path(self.cluster.base, "api.cfg")
        server.write_text(
            'global\n maxconn 50\nfrontend api\n mode http\n bind "127.0.0.1:$PORT_HTTP" proto h2\n'
            f' bind "127.0.0.1:$PORT_TLS" ssl crt {certificate} alpn h2,http/1.1\n'
            ' http-request return content-type text/plain lf-string "%[fc_http_major] %[ssl_fc]"\n')
        tls = f'port = "tls"\ntls_ca = {json.dumps(pathlib.Path(certificate).read_text())}\n'
        deploy(self.cluster, "api", [
            'path = "/broken"\nprotocol = "https"\ntls_ca = "-----BEGIN CERTIFICATE-----"',
            'path = "/grpc"\nprotocol = "grpc"',
            'path = "/https"\nprotocol = "https"\nport = "tls"',
            tls + 'path = "/grpcs"\nprotocol = "grpcs"',
            tls + 'path = "/wrong"\nprotocol = "https"\ntls_name = "else.test"'], command=[HAPROXY, "-f", str(server)])
        for path, body in {"grpc": "2 0", "https": "1 1", "grpcs": "2 1"}.items():
            self.assertEqual(self.answer("api.test/" + path)["body"], body)
        self.assertEqual(self.ingress.status("api.test/wrong"), 503)
        self.assertIn("invalid settings", self.ingress.get("api.test/broken")["body"])
        self.assertIn("HAProxy rejects the settings of a route", self.ingress.log.read_text())

    def test_a_dead_instance_is_avoided(self):
        deploy(self.cluster, "pair", ['path = "/pair"'], "instances = 2",
               ["sh", "-c", 'python3 -c "$0" pair; exec sleep 600', ECHO])
        ports = set()
        until(lambda: ports.add(self.answer("any/pair")["port"]) or len(ports) == 2, 20, "both instances answer")
        self.ingress.get("any/exit", port=ports.pop())  # Its task stays ready.
        self.assertEqual({self.ingress.status("any/pair") for _ in range(10)}, {200})
        active = 'haproxy_backend_active_servers{proxy="service:pair"} 1'
        until(lambda: active in self.answer("any/metrics", port=self.metrics)["body"], 5, "it is avoided")

    def test_haproxy_is_restarted_at_once(self):
        with socket.socket(socket.AF_UNIX) as control:
            control.connect(self.ingress.state + "/control.sock")
            control.sendall(b"show info\n")
            with control.makefile() as lines:
                os.kill(next(int(line[4:]) for line in lines if line.startswith("Pid:")), signal.SIGKILL)
        until(lambda: "HAProxy has exited" in self.ingress.log.read_text(), 1, "the failure is logged")
        self.answer("shop.test/")

    def test_requests_are_logged_also_after_rotation(self):
        self.access.unlink()
        self.answer('shop.test/"logged"?token=hidden')
        until(lambda: self.access.exists() and "logged" in self.access.read_text(), 10, "the request is logged")
        entry = next(json.loads(line) for line in self.access.read_text().splitlines() if "logged" in line)
        self.assertEqual([entry[key] for key in ("client", "host", "path", "status", "route")],
                         ["127.0.0.1", "shop.test", '/"logged"', 200, "service:shop"])


if __name__ == "__main__":
    unittest.main()
