"""The ingress of `create` and `join`, its permission, and routes in Compose files."""
import http.client
import json
import os
import shutil
import signal
import socket
import subprocess
import unittest

import team_cluster
from acme_server import HAS_ACME, AcmeServer
from docker_api import Registry
from harness import HAS_ADAPTERS, PROGRAM, processes_of, until

DOOR = """name = "door"
kind = "service"
command = ["busybox", "httpd", "-f", "-p", "8000"]
network.ports = ["http=8000"]
"""


def status(port, host="shop.test"):
    connection = http.client.HTTPConnection("127.0.0.1", port, 10)
    try:
        connection.request("GET", "/", headers={"Host": host})
        return connection.getresponse().status
    except OSError:
        return 0
    finally:
        connection.close()


@unittest.skipUnless(HAS_ADAPTERS and all(map(shutil.which, ("haproxy", "busybox", "skopeo"))),
                     "needs the adapters, haproxy, busybox and skopeo")
class NodeIngress(team_cluster.TeamTest):
    create_options = ("--ingress",)

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.registry = Registry()

    def setUp(self):
        self.deploy({"host": "shop.test", "port": 8000})

    def deploy(self, *routes):
        web = {"image": self.registry.image, "command": "httpd -f -p 8000 -h /www", "init": True, "expose": [8000],
               "x-cluster": {"expose": routes}}
        (self.alice.home / "compose.yaml").write_text(json.dumps({"services": {"web": web}}))
        return [json.loads(line) for line in self.alice("deploy", "compose.yaml", "--json").stdout.splitlines()]

    def start(self, name, *arguments):
        """Returns the process and the file with its output."""
        log = self.base / f"{name}.log"
        with log.open("w") as output:
            process = self.enterContext(subprocess.Popen([PROGRAM, *arguments], stdout=output, stderr=output,
                                                         env=self.admin.environment))
        self.addCleanup(process.terminate)
        return process, log

    def join(self, name, *arguments):
        node, log = self.start(name, "join", *arguments, "--dir", self.base / name, "--agent-port", "0", "--foreground")
        self.addCleanup(self.admin, "leave", "--yes", "--dir", self.base / name, check=False)
        until(lambda: "this machine is" in log.read_text() or node.poll() is not None, 30, "it has joined")
        self.assertIsNone(node.poll(), log.read_text())
        return node, log

    def ingress_token(self):
        return self.admin("join-tokens", "create", "agent", "--rights", "ingress").stdout.strip()

    def test_a_deployment_warns_before_it_drops_a_route(self):
        kept = {"host": "SHOP.test"}
        self.assertNotIn("warning", [event["kind"] for event in self.deploy(kept, {"host": "old.test"})])
        until(lambda: status(80, "old.test") == 200, 30, "the route serves")

        first, *others = self.deploy(kept)

        self.assertEqual(first["kind"], "warning")
        self.assertIn("removes the route old.test/", first["text"])
        self.assertNotIn("warning", [event["kind"] for event in others])
        until(lambda: (status(80, "old.test"), status(80)) == (404, 200), 30, "only that route is gone")
        self.assertEqual([event["kind"] for event in self.deploy(kept)], ["unchanged", "url"])
        moved = self.alice("job", "web", "--file").stdout.replace("SHOP.test", "new.test")
        self.assertIn("removes the route shop.test/", self.alice("deploy", "-", input=moved).stderr)

    def test_the_ports_of_an_ingress_are_reserved_and_its_failures_are_shown(self):
        def shows(text):
            return all(text in self.admin(command, check=False).stdout for command in ("routes", "doctor"))

        self.deploy({"host": "shop.test", "groups": ["side"]}, {"tcp": 9301, "groups": ["side"]})
        with socket.create_server(("127.0.0.1", 9301)):
            node, _ = self.join("side", self.ingress_token(), "--ingress-http", ":8080", "--ingress-group", "side")
            until(lambda: shows("another program listens at port 9301"), 30, "the closed port is shown")
            self.assertNotIn("port 9301", self.bob("doctor", check=False).stdout)
        node.terminate()
        node.wait()
        for line, user in (('network.publish = ["8080:8000"]', "an ingress"), ("expose.tcp = 8080", "an ingress"),
                           ("expose.tcp = 5050", "a master"), ('network.publish = ["5051:8000"]', "an agent")):
            self.assertIn(f"reserved for {user}", self.bob.refused("deploy", "-", input=DOOR + line))

        with socket.create_server(("127.0.0.1", 8080)):
            self.start("side", "node", "--dir", self.base / "side")
            until(lambda: shows(":8080 is down: cannot listen"), 30, "the ingress is shown as down")

    def test_a_proxy_that_has_hung_takes_changes_again(self):
        _, log = self.join("slow", self.ingress_token(), "--ingress-http", ":86")
        until(lambda: status(86) == 200, 30, "it serves")
        proxies = processes_of(str(self.base / "slow/ingress"))
        self.assertTrue(proxies)
        for pid in proxies:
            os.kill(pid, signal.SIGSTOP)
        try:
            self.deploy({"host": "late.test"})
            until(lambda: "haproxy does not answer" in log.read_text(), 60, "the change fails")
        finally:
            for pid in proxies:
                os.kill(pid, signal.SIGCONT)
        until(lambda: status(86, "late.test") == 200, 30, "it has the new route")
        self.assertNotIn("HAProxy has exited", log.read_text())

    def test_an_invited_agent_serves_across_restarts_and_may_do_nothing_else(self):
        node, _ = self.join("edge", self.ingress_token(), "--ingress-http", ":81")
        until(lambda: status(81) == 200, 30, "it serves")
        self.alice("secrets", "set", "password", input="x")
        own = ("--socket", self.base / "edge")
        self.assertNotIn("password", self.admin("secrets", *own).stdout)
        for request in ("services", "instances", "audit", "secrets set other", "secrets remove shop~password"):
            self.assertIn("lacks the right", self.admin.refused(*request.split(), *own, input="x"))

        node.terminate()
        self.assertEqual((node.wait(), status(81)), (0, 0))
        with socket.create_server(("127.0.0.1", 81)):
            node, log = self.start("edge", "node", "--dir", self.base / "edge")
            until(lambda: "the ingress cannot start" in log.read_text(), 30, "the node runs without the port")
        self.deploy({"host": "new.test"})
        until(lambda: status(81, "new.test") == 200, 30, "it serves again")

        node.kill()
        node.wait()
        self.assertEqual(status(81, "new.test"), 200)
        node, _ = self.join("edge", "--ingress=false")
        until(lambda: status(81) == 0, 30, "the proxy of the killed node has ended")
        node.terminate()
        node.wait()
        self.join("edge", "--ingress-http", ":85")
        until(lambda: status(85, "new.test") == 200, 30, "an option turns it on again")
        self.assertIn("nothing has changed", self.admin("join", "--ingress", "--dir", self.base / "edge").stdout)

    def test_other_agents_wait_for_an_admin(self):
        operator = self.invite("olga", "operator")
        self.assertIn('"permissions"', operator.refused("join-tokens", "create", "agent", "--rights", "ingress"))
        self.admin.refused("join-tokens", "create", "agent", "--rights", "admin")
        _, log = self.join("plain", self.tokens["agent"], "--ingress-http", ":82")
        self.assertIn("warning: the ingress serves nothing yet", log.read_text())
        _, alone = self.start("alone", "ingress", "--socket", self.base / "plain", "--http", ":83")
        until(lambda: 'lacks the right' in alone.read_text(), 30, "it names the reason")
        self.assertNotIn("publishing", alone.read_text())
        self.assertEqual((status(82), status(83)), (0, 0))

        warning = next(line for line in log.read_text().splitlines() if "nothing yet" in line)
        advice = warning.rpartition(": cluster ")[2].split()
        self.assertEqual(advice[-1], "ingress")
        self.admin.refused(*advice, "--socket", self.base / "plain")
        self.admin(*advice)

        until(lambda: status(82) == status(83) == 200 and "publishing" in alone.read_text(), 30, "both serve")

    def test_join_rejects_an_ingress_that_cannot_work(self):
        until(lambda: status(80) == 200, 30, "the master has the port")
        for option, reason in (("--ingress", "cannot listen"), ("--ingress-https=:443", "--ingress-certs")):
            self.assertIn(reason, self.admin.refused("join", self.tokens["agent"], option, "--dir", self.base / "never",
                                                     "--agent-port", "0", "--foreground"))
        self.assertFalse((self.base / "never").exists())

    @unittest.skipUnless(HAS_ACME, "needs lego and pebble")
    def test_the_permission_suffices_for_acme(self):
        ca = AcmeServer(self, str(self.base), self.base / "pebble.log", 84)
        options = [f"--ingress-{word[2:]}" if word.startswith("--") else word for word in ca.options]
        node, _ = self.join("secure", self.ingress_token(), "--ingress-http", ":84", "--ingress-https", ":444", *options)
        until(lambda: ca.serial(444, "shop.test"), 60, "it has a certificate")

        node.kill()
        node.wait()
        self.admin("leave", "--yes", "--dir", self.base / "secure")
        until(lambda: status(84) == 0, 30, "leaving has ended the proxy")
        until(lambda: "ingress" not in self.admin("rights").stdout, 30, "its grant is removed")


@unittest.skipUnless(all(map(shutil.which, ("haproxy", "busybox"))), "needs haproxy and busybox")
class PublishedBefore(team_cluster.TeamTest):
    def test_the_ingress_gets_its_port_from_a_service_that_had_it_first(self):
        self.bob("deploy", "--wait", "-", input=DOOR + 'network.publish = ["8090:8000"]')
        until(lambda: status(8090) == 404, 30, "the service has the port")
        self.node.terminate()
        self.node.wait()
        with (self.base / "node/node.conf").open("a") as options:
            options.write("--ingress-http=:8090\n")

        node = self.enterContext(subprocess.Popen([PROGRAM, "node", "--dir", self.base / "node"], stderr=subprocess.DEVNULL))
        self.addCleanup(node.terminate)
        self.addCleanup(self.admin, "leave", "--yes", "--force", "--dir", self.base / "node", check=False)

        until(lambda: "reserved for the ingress" in self.bob("why", "door", check=False).stdout, 30, "the agent has closed it")


if __name__ == "__main__":
    team_cluster.main()
