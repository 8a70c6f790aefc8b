#!/usr/bin/env python3
"""Two ingresses get, share and renew certificates from pebble, a CA for tests, on loopback."""

import pathlib
import re
import subprocess
import unittest

from acme_server import HAS_ACME, AcmeServer
from harness import ClusterTest, free_ports, until
from ingress_probes import Ingress, deploy, self_signed
from test_discovery import HAPROXY


@unittest.skipUnless(HAPROXY and HAS_ACME, "needs haproxy, lego and pebble")
class Acme(ClusterTest):
    up = ("--masters", "1", "--agents", "1")

    def test_certificates_are_issued_once_shared_and_renewed(self):
        challenged, *ports = free_ports(3)
        ca_log = pathlib.Path(self.cluster.directory, "log", "pebble.log")
        ca = AcmeServer(self, self.cluster.base, ca_log, challenged, needs_binding=True)
        for grant in (("local", "admin"), ("edge", "viewer"), ("edge", "secrets", "--role", "cluster-acme")):
            self.cluster("rights", "grant", *grant, check=True)
        options = [*ca.options, "--token", self.cluster("tokens", "make", "edge", check=True).stdout.strip()]
        # The CA reaches only the first ingress, and only the second serves the group "more".
        first = Ingress(self.cluster, *options, "--https", f"127.0.0.1:{ports[0]}", port=challenged)
        self.addCleanup(first.stop)
        second = Ingress(self.cluster, *options, "--https", f"127.0.0.1:{ports[1]}",
                         "--group", "default", "--group", "more")
        self.addCleanup(second.stop)
        deploy(self.cluster, "shop", ['host = ["unknown.test", "shop.test"]', 'host = ["more.test"]\ngroups = ["more"]'])

        def shared():
            serials = {ca.serial(port, "shop.test") for port in ports}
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

        until(lambda: ca.serial(ports[1], "more.test"), 60, "one ingress answers the challenge of the other")
        until(lambda: "unknown.test" in first.log.read_text() + second.log.read_text(), 60, "the failure is logged")
        self.assertEqual(ca_log.read_text().count("Issued certificate"), 3)

        until(lambda: "ordering its certificate fails" in self.cluster("routes").stdout, 30, "the route shows it")
        self.assertEqual([row["host"] for row in self.cluster.json("routes") if row["certificate_problem"]],
                         ["unknown.test"])
        self.assertIn("ordering its certificate fails", self.cluster("why", "shop").stdout)
        report = " ".join(self.cluster("doctor").stdout.split())
        self.assertRegex(report, "certificate for unknown.test fails: .*acme")
        self.cluster(*re.findall("`cluster (secrets remove .*?)`", report)[0].split(), check=True)
        # Other orders may have failed once, because pebble refuses one of two simultaneous registrations of an account.
        until(lambda: (first.log.read_text() + second.log.read_text()).count("host=unknown.test attempt=1 ") == 2, 60,
              "it is ordered again")


if __name__ == "__main__":
    unittest.main()
