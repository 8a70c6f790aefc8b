"""The settings of a node from `create` or `join`, and what `--resources` detects."""
import json
import os
import re
import socket
import subprocess
import unittest
import urllib.error
import urllib.request
from pathlib import Path

import team_cluster
from harness import PROGRAM, SLOWNESS, until
from team_cluster import ADDRESS

ROOT = Path(__file__).resolve().parents[2]
LIGHT = ("--no-cgroups", "--service-addresses", "none", "--network-range", "none")

# Stands in for systemd, with a node that fails if its settings have the word "fatal".
SYSTEMCTL = """#!/bin/sh
case $1 in
  restart)
    test -e pid && kill "$(cat pid)" && flock alive rm pid
    grep -q fatal node/node.conf ||
      setsid -f flock -o alive sh -c 'echo $$ >pid; exec "$PROGRAM" node --dir "$PWD/node"' >log 2>&1 ;;
  is-active) ! grep -q fatal node/node.conf ;;
esac
"""

# Each struct of options, with its header and the name of its variable in the table of settings.
STRUCTS = {"NodeOptions": ("node", "node"), "AgentOptions": ("agent", "agent"), "GatewayOptions": ("gateway", "gateway"),
           "OidcProvider": ("gateway", "oidc"), "TaskNetworkOptions": ("task_network", "network"),
           "ConfinementOptions": ("confinement", "confinement"), "ClusterSizeLimits": ("size_limits", "limits"),
           "IngressOptions": ("ingress_options", "ingress"), "AcmeOptions": ("ingress_options", "acme")}
WITHOUT_SETTING = {
    "it is code of the host program": """node.machine_providers agent.images agent.download_schemes agent.estimate_unused
        agent.find_gpus agent.output_sink agent.launcher gateway.read_job gateway.read_job_with ingress.on_listening""",
    "it describes the program and its own files": "node.version agent.version confinement.program confinement.hidden_paths",
    "it is made from other settings": "node.gateway node.agent_gateway agent.resources agent.reserved",
    "the commands and units rely on its default": "node.leads_tasks node.opens_socket agent.cgroup_root",
    "a daemon's directory and certificate are its identity": "node.token agent.initial_id",
    "only tests need other timings": "agent.retry_min agent.retry_max agent.register_timeout agent.stop_timeout agent.seed",
    "it only labels an embedder's cluster in Mesos' tools": "gateway.cluster_name",
}


class Table(unittest.TestCase):
    def test_each_member_of_the_options_has_a_setting_or_a_reason(self):
        table = "".join(path.read_text() for path in (ROOT / "src/node/features/all/settings").glob("*.cpp")
                        if path.name != "node_checks.cpp")
        unset = set()
        for struct, (header, variable) in STRUCTS.items():
            text = re.sub(r"//.*|friend .*", "", (ROOT / f"include/cluster/{header}.hpp").read_text())
            body = text.partition(f"struct {struct} {{")[2].partition("\n};")[0]
            self.assertTrue(body, struct)
            for declaration in body.split(";")[:-1]:
                member = re.split(r"[={]", declaration)[0].split()[-1]
                if not re.search(rf"\b{variable}(\.|->){member}\b", table):
                    unset.add(f"{variable}.{member}")
        self.assertEqual(unset, set(" ".join(WITHOUT_SETTING.values()).split()),
                         "add a row in src/node/features/all/settings, or a reason to WITHOUT_SETTING")


def offer_of(agent):
    return dict(part.split(":") for part in agent["resources"].split(";"))


def plain_status(port, token=None):
    request = urllib.request.Request(f"http://{ADDRESS}:{port}/metrics", headers={"Authorization": f"Bearer {token}"} if token else {})
    try:
        response = urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=30 * SLOWNESS)
    except urllib.error.HTTPError as error:
        response = error
    with response:
        return response.status


class Settings(team_cluster.TeamTest):
    create_options = (*LIGHT, "--offer-timeout", "5m", "--hostname", "first")

    def set(self, *words, node="node"):
        return self.admin.json("node", "set", "--dir", self.base / node, *words)

    def setting(self, name):
        [row] = self.admin.json("node", "settings", name, "--dir", self.base / "node")
        return row["value"], row["source"], row["needs_restart"]

    def agent(self, name):
        return next(row for row in self.admin.json("agents") if row["hostname"] == name)

    def join(self, name, *options):
        """Runs an agent until it has registered, and returns its row and its log."""
        with subprocess.Popen([PROGRAM, "join", self.tokens["agent"], "--dir", self.base / name, "--hostname", name, *LIGHT,
                               "--agent-port", "0", "--foreground", *options], env=self.admin.environment, text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.PIPE) as node:
            try:
                row = node.stdout.readline() and self.agent(name)
            finally:
                node.terminate()
            log = node.communicate()[1]
        self.assertTrue(row, log)
        return row, log

    def test_a_setting_is_shown_changed_and_reset(self):
        self.assertEqual(self.setting("offer-timeout"), ("5m", "set", False))
        self.assertEqual(self.set("logs-max=2GiB", "attribute=a=[1,2]", "attribute=b=-x", "agent-http-port=5051"),
                         {"changed": True, "running": True, "restarted": False, "needs_restart": True})
        self.assertEqual(self.setting("logs-max"), ("2GiB", "set", True))
        self.assertEqual(self.setting("attribute")[0], ["a=[1,2]", "b=-x"])
        said = self.admin("node", "set", "logs-max=2048MiB", "--dir", self.base / "node").stdout
        self.assertRegex(said, f"nothing has changed.*kill {self.node.pid}")

        self.assertFalse(self.set("logs-max=", "attribute=", "agent-http-port=")["needs_restart"])
        self.assertEqual(self.setting("logs-max"), ("1GiB", "default", False))

    def test_values_with_which_the_node_would_not_work_are_not_stored(self):
        before = (self.base / "node/node.conf").read_text()
        self.enterContext(socket.create_server((ADDRESS, 6000)))
        for words, says in {
                "ofer-timeout=1s": "did you mean offer-timeout", "offer-timeout": "NAME=VALUE", "offer-timeout=soon": "soon",
                "voters=1 voters=3": "one value", "expect=3": "join token", "no-cgroups=maybe": "true or false",
                "ping-interval=1m": "shorter", "log-reserve=1": "64MiB", "zk=nowhere": "--zk", "supervisor=gone": "gone",
                "network-range=x": "x", "service-addresses=x": "block", "blocked-range=x": "x", "dns=x": "--dns",
                "resources=cpus:0;mem:0;disk:0;gpus:0;ports:[]": "no resources", "oidc-name=nick": "--oidc-issuer",
                "agent-http-port=6000": "--agent-http-port", f"dns={ADDRESS}:6000": "--dns", "http-port=7002": "twice",
                "http=10.77.0.9:5050": "cannot listen", "http-plain=true http-login=false": "HTTPS",
                "port=7100": "members move", "listen=127.0.0.1": "members move"}.items():
            with self.subTest(words):
                self.assertIn(says, self.admin.refused("node", "set", "job-history=5", *words.split(), "--dir", self.base / "node"))
                self.assertEqual((self.base / "node/node.conf").read_text(), before)

    def test_a_password_is_neither_shown_nor_readable(self):
        self.join("secret")  # An agent stores the address, and does not connect to it.
        done = self.admin("node", "set", "zk=zk://me:hunter2@127.0.0.1:2181/mesos", "--dir", self.base / "secret")
        self.assertIn("has no master", done.stderr)
        self.assertIn("the node is stopped", done.stdout)
        for form in ((), ("--json",)):
            self.assertIn("zk://***@127.0.0.1", self.admin("node", "settings", "--dir", self.base / "secret", *form).stdout)
        self.assertEqual((self.base / "secret/node.conf").stat().st_mode & 0o077, 0)

    def test_agents_advertise_their_http_port_and_run_without_the_default_one(self):
        self.assertEqual(self.agent("first")["attributes"]["http"], f"{ADDRESS}:5051")
        self.assertNotIn("http", self.join("second")[0]["attributes"])
        self.set("agent-http-port=5052", node="second")
        self.assertRegex(self.join("second")[0]["attributes"]["http"], ":5052$")

    def test_resources_that_no_role_lists_are_detected(self):
        whole = offer_of(self.agent("first"))
        cpus = json.dumps([{"name": "cpus", "type": "SCALAR", "scalar": {"value": 0}}])
        for text, differences in {"ports(*):[31000-41000]": {"ports": "[31000-41000]"}, cpus: {"cpus": None},
                                  "cpus(eng):77; disk :0;exports:1": {"cpus": "77", "disk": None, "exports": "1"}}.items():
            with self.subTest(text):
                self.assertEqual(offer_of(self.join("partial", "--resources", text)[0]),
                                 {name: value for name, value in (whole | differences).items() if value})

    def test_an_earlier_agent_keeps_its_offer_until_it_opts_in(self):
        # This leaves the directory as release 1.0 does.
        self.assertNotIn("keeps its offer", self.join("old", "--resources", "cpus:1", "--detect-resources=false")[1])
        self.set("detect-resources=", node="old")
        for _ in range(2):
            row, log = self.join("old")
            self.assertEqual(offer_of(row), {"cpus": "1", "ports": "[31000-32000]"})
            self.assertIn("keeps its offer", log)
        for value in ("true", ""):
            self.set(f"detect-resources={value}", node="old")
            self.assertEqual(offer_of(self.join("old")[0]), offer_of(self.agent("first")) | {"cpus": "1"})

    def test_a_service_is_restarted_and_a_failed_change_is_undone(self):
        if subprocess.run(["unshare", "--mount", "test", "-d", "/etc/systemd"], capture_output=True).returncode:
            self.skipTest("needs mount namespaces and /etc/systemd")
        home = self.base / "machine"
        (home / "etc/system").mkdir(parents=True)
        for tool in ("systemctl", "journalctl"):
            (home / tool).write_text(SYSTEMCTL)
            (home / tool).chmod(0o755)

        def call(*arguments):
            enter = 'mount -t tmpfs none /run && mkdir -p /run/systemd/system && mount --bind etc /etc/systemd && "$@"'
            return subprocess.run(["unshare", "--mount", "sh", "-c", enter, "-", PROGRAM, *arguments, "--dir", "node"],
                                  cwd=home, env={"PATH": f"{home}:{os.environ['PATH']}", "PROGRAM": PROGRAM},
                                  capture_output=True, text=True, timeout=90 * SLOWNESS)

        self.assertEqual(call("join", self.tokens["agent"], "--hostname", "unit", "--agent-port", "0", *LIGHT).returncode, 0)
        self.assertIn("has restarted", call("node", "set", "attribute=rack=a7").stdout)
        self.assertEqual(self.agent("unit")["attributes"]["rack"], "a7")
        for command in (("node", "set", "attribute=rack=fatal"), ("join", "--attribute=rack=fatal")):
            self.assertIn("the former ones are stored again", call(*command).stderr)
            until(lambda: call("node", "set", "attribute=rack=a7").stdout == "nothing has changed\n", 30, "it runs as before")


class PlainHttp(team_cluster.TeamTest):
    create_options = (*LIGHT, "--http-plain")

    def test_plain_http_needs_a_token(self):
        token = self.admin("tokens", "make").stdout.strip()
        for port in (5050, 5051):
            self.assertEqual(plain_status(port, token), 200)
            self.assertIn(plain_status(port), (401, 403))

        grants = self.admin.json("rights")
        for grant in sorted(grants, key=lambda row: "admin" in row["rights"]):
            scope = [f"--{name}={grant[name]}" for name in ("project", "role", "job") if grant.get(name)]
            self.admin("rights", "revoke", grant["principal"], *scope, "--dir", self.base / "node")
        self.assertEqual(self.admin.json("rights"), [])
        for port in (5050, 5051):
            self.assertIn(plain_status(port), (401, 403))


if __name__ == "__main__":
    team_cluster.main()
