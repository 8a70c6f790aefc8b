"""`create`, `join`, `login`, `leave` and contexts, with all machines on loopback."""
import json
import os
import shutil
import socket
import ssl
import subprocess
import tempfile
import unittest
import urllib.request
from pathlib import Path

from harness import PROGRAM, SLOWNESS, free_ports, kill_all, processes_of, program, until

LOCAL = ("--listen", "127.0.0.1", "--agent-port", "0", "--http-port", "0", "--service-addresses", "none")

# Stands in for systemd.
SYSTEMCTL = """#!/bin/sh
case $1 in
  restart) echo restart >>calls; test -e stuck || setsid -f "$PROGRAM" node --dir "$PWD/node" >log 2>&1 ;;
  start | enable | disable) echo "$1" >>calls ;;
  is-active) ! grep -qs '^cluster: ' log ;;
esac
"""


class Setup(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.base = Path(tempfile.mkdtemp(prefix="cluster-setup-"))
        cls.addClassCleanup(shutil.rmtree, cls.base, ignore_errors=True)
        cls.addClassCleanup(lambda: kill_all(processes_of(str(cls.base))))
        cls.environment = {"HOME": str(cls.base), "PATH": os.environ["PATH"]}
        cls.tokens = cls.start("first", "create", "--no-agent")[1]["tokens"]
        cls.call("login", cls.tokens["user"], check=True)

    @classmethod
    def call(cls, *arguments, variables=None, **options):
        return program(*map(str, arguments), env=cls.environment | (variables or {}), **options)

    @classmethod
    def start(cls, name, *arguments):
        """Returns the node's process and its report."""
        log = cls.base / f"{name}.log"
        with log.open("a") as errors:
            node = subprocess.Popen([PROGRAM, *arguments, "--dir", cls.base / name, "--hostname", name, *LOCAL,
                                     "--port", str(free_ports(1)[0]), "--foreground", "--json"],
                                    stdout=subprocess.PIPE, stderr=errors, env=cls.environment)
        cls.addClassCleanup(node.communicate)
        cls.addClassCleanup(node.kill)
        line = node.stdout.readline()
        assert line, log.read_text()
        return node, json.loads(line)

    def json(self, *arguments):
        return json.loads(self.call(*arguments, "--json", check=True).stdout)

    def token(self, *arguments):
        return self.call("join-tokens", "create", *arguments, check=True).stdout.strip()

    def refused(self, says, *arguments, **options):
        done = self.call(*arguments, **options)
        self.assertNotEqual(done.returncode, 0, done.stdout)
        self.assertIn(says, done.stderr)

    def test_an_agent_joins_keeps_its_options_and_leaves(self):
        directory, token = self.base / "worker", self.token()
        (self.base / "token").write_text(token + "\n")
        node, first = self.start("worker", "join", "--attribute", "rack=a7", self.base / "token")
        self.assertEqual(self.call("run", "--", "echo", "hello", check=True).stdout, "hello\n")
        self.assertEqual(self.json("join", token, "--dir", directory, "--foreground"), first | {"changed": False})

        node.terminate()
        self.assertEqual(node.wait(30 * SLOWNESS), 0)
        node, second = self.start("worker", "join", token)
        self.assertEqual(second["name"], first["name"])
        self.assertIn("a7", self.call("agents", "--json").stdout)

        self.call("deploy", "--wait", "-", input='name = "web"\nkind = "service"\nshell = "exec sleep 600"', check=True)
        self.addCleanup(self.call, "kill", "web")
        (directory / "agent/volumes/data").mkdir(parents=True)
        self.refused("volumes data", "leave", "--dir", directory)
        self.assertTrue(self.json("leave", "--dir", directory, "--yes")["changed"])
        node.wait(30 * SLOWNESS)
        self.assertFalse(directory.exists())
        self.assertFalse(processes_of(str(directory)))
        until(lambda: [row["state"] for row in self.json("agents") if row["id"] == first["name"]] == ["gone"], 20,
              "the agent is gone")
        self.assertFalse(self.json("leave", "--dir", directory)["changed"])

    def test_a_machine_leaves_only_after_its_outputs(self):
        maker = self.start("maker", "join", self.token())[1]["name"]
        self.call("run", "--name", "kept", "--output", "o", "--", "touch", "o", check=True)
        self.refused("the outputs of 1 job", "leave", "--dir", self.base / "maker")

        heir = self.start("heir", "join", self.token())[1]["name"]
        self.call("agents", "drain", "--wait=30s", maker, check=True)
        self.call("leave", "--dir", self.base / "maker", check=True)
        self.call("outputs", "kept", "--to", self.base / "kept", check=True)

        self.refused("the outputs of 1 job", "leave", "--force", "--dir", self.base / "heir")
        self.call("identities", "remove", heir, check=True)
        until(lambda: self.call("leave", "--dir", self.base / "heir").returncode == 0, 30, "a revoked machine leaves")

    def test_the_founder_can_leave_and_the_context_follows(self):
        self.addCleanup(self.call, "context", "use", "default")
        tokens = self.start("old", "create")[1]["tokens"]
        self.refused("choose another name", "login", tokens["user"])
        self.call("login", "--context", "other", variables={"CLUSTER_JOIN_TOKEN": tokens["user"]}, check=True)
        self.call("run", "--output", "o", "--", "touch", "o", check=True)
        self.start("new", "join", "--as", "master", tokens["master"])
        self.assertEqual(len(self.json("members")), 2)
        self.assertEqual(len(self.json("members", "--context", "default")), 1)

        self.refused("the outputs of", "leave", "--dir", self.base / "old")
        self.call("agents", "drain", "--wait=30s", "old", check=True)
        self.call("leave", "--dir", self.base / "old", check=True)
        self.assertEqual(self.json("status", "--wait", "60s")["leader"], 2)
        self.refused("only master", "leave", "--dir", self.base / "new")
        self.call("leave", "--dir", self.base / "new", "--yes", check=True)
        self.call("context", "remove", "other", check=True)
        self.assertEqual({row["name"]: row["current"] for row in self.json("context")},
                         {"local": True, "default": False})

    def test_a_master_whose_agent_was_declared_gone_can_start_a_new_agent(self):
        self.addCleanup(self.call, "context", "use", "default")
        node, report = self.start("both", "create")
        self.call("login", report["tokens"]["user"], "--context", "both", check=True)
        self.addCleanup(self.call, "context", "remove", "both")
        [agent] = self.json("agents")

        self.call("agents", "drain", "--wait", "30s", agent["id"], check=True)
        self.call("agents", "remove", agent["id"], check=True)
        node.terminate()
        self.assertEqual(node.wait(30 * SLOWNESS), 0)
        shutil.rmtree(self.base / "both/agent")
        again = subprocess.Popen([PROGRAM, "node", "--dir", self.base / "both"], stderr=subprocess.DEVNULL,
                                 env=self.environment)
        self.addCleanup(again.wait)
        self.addCleanup(again.terminate)

        until(lambda: sorted(row["state"] for row in self.json("agents")) == ["gone", "registered"], 30,
              "a new agent has registered")

    def test_a_second_create_changes_nothing(self):
        again = self.json("create", "--dir", self.base / "first", "--foreground")
        self.assertEqual((again["changed"], again["tokens"]), (False, {}))
        self.assertEqual(self.json("join", "--dir", self.base / "first", "--foreground"), again)
        self.refused("members move", "join", "--dir", self.base / "first", "--foreground", "--port", "1")
        self.call("login", self.tokens["user"], check=True)
        self.call("status", "--dir", self.base / "first", check=True)

    def test_a_failed_join_leaves_nothing(self):
        directory = self.base / "failed"
        with socket.create_server(("127.0.0.1", 0)) as taken:
            for says, *arguments in (
                    ("token", self.tokens["agent"][:-5]),
                    ("cluster login", self.tokens["user"]),
                    ("--as master", self.tokens["master"]),
                    ("--resources", self.tokens["agent"], "--resources", "cpus:many"),
                    ("--port", self.tokens["master"], "--as", "master", "--port", taken.getsockname()[1]),
                    ("leave --listen out", self.tokens["master"], "--as", "master", "--port", free_ports(1)[0],
                     "--advertise", "127.0.0.2"),
                    ("undone", self.tokens["agent"], "--supervisor", self.base / "missing"),
                    ("undone", self.tokens["master"], "--as", "master", "--port", free_ports(1)[0],
                     "--supervisor", self.base / "missing")):
                with self.subTest(says):
                    self.refused(says, "join", *arguments, "--dir", directory, "--foreground", *LOCAL)
                    self.assertFalse(directory.exists())
        self.assertEqual(len(self.json("members")), 1)

    def test_an_undone_join_says_that_it_has_used_the_token(self):
        join = ("join", self.token(), "--dir", self.base / "undone", "--foreground", *LOCAL)
        self.refused("counts as a use of the token", *join, "--supervisor", self.base / "missing")
        self.refused("used up", *join)

    def test_a_foreign_directory_is_neither_used_nor_deleted(self):
        directory = self.base / "foreign"
        (directory / "pki").mkdir(parents=True)
        self.refused("not empty", "create", "--dir", directory, "--foreground", *LOCAL)
        self.refused("not set up", "leave", "--dir", directory, "--yes", "--force")
        self.assertEqual(os.listdir(directory), ["pki"])

    def test_options_and_the_environment_precede_the_current_context(self):
        self.refused("no context 'x'", "jobs", "--context", "x")
        self.refused("no context 'x'", "context", "use", "x")
        self.refused("cannot name", "context", "remove", "..")
        self.refused("no context 'x'", "jobs", variables={"CLUSTER_CONTEXT": "x"})
        self.refused("no cluster found", "jobs", variables={"CLUSTER_DIR": str(self.base / "none")})
        self.call("jobs", "--context", "default", variables={"CLUSTER_MASTERS": "invalid"}, check=True)
        self.assertEqual(self.call("__complete", "cluster jobs --context d").stdout, "default\n")

    def test_a_context_can_use_an_existing_certificate(self):
        directory = self.base / "up"
        self.addCleanup(self.call, "down", "--dir", directory)
        output = self.call("up", "--dir", directory, "--masters", "1", "--agents", "0", check=True).stdout
        self.assertIn("still use the context 'default'", output)
        self.addCleanup(self.call, "context", "use", "default")
        self.addCleanup(self.call, "context", "remove", "lab")
        self.call("context", "add", "lab", *output.partition("to name them: ")[2].split()[:4], check=True)
        self.call("kv", "put", "where", "lab", check=True)
        self.assertEqual(self.call("kv", "get", "where", "--dir", directory).stdout, "lab\n")

    def test_ui_opens_a_page_with_the_clusters_certificate(self):
        done = self.call("ui", variables={"BROWSER": "echo"}, check=True)
        self.assertIn(done.stdout, done.stderr)
        self.assertTrue(done.stdout.startswith("https://127.0.0.1:"), done.stdout)
        trust = ssl.create_default_context(cadata=self.call("ca", "--pem", check=True).stdout)
        browser = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=trust))
        with browser.open(done.stdout.strip()) as page:
            self.assertEqual(page.status, 200)

    def test_the_unit_is_installed_once_and_removed(self):
        if subprocess.run(["unshare", "--mount", "test", "-d", "/etc/systemd"], capture_output=True).returncode:
            self.skipTest("needs mount namespaces and /etc/systemd")
        home = self.base / "machine"
        (home / "etc/system").mkdir(parents=True)
        for tool in ("systemctl", "journalctl"):
            (home / tool).write_text(SYSTEMCTL)
            (home / tool).chmod(0o755)

        def call(*arguments, says=""):
            """Returns the exit code, and what systemd was asked to do."""
            (home / "calls").write_text("")
            enter = 'mount -t tmpfs none /run && mkdir -p /run/systemd/system && mount --bind etc /etc/systemd && "$@"'
            done = subprocess.run(["unshare", "--mount", "sh", "-c", enter, "-", PROGRAM, *arguments, "--dir", "node"],
                                  cwd=home, env={"PATH": f"{home}:{os.environ['PATH']}", "PROGRAM": PROGRAM},
                                  capture_output=True, text=True, timeout=90 * SLOWNESS)
            self.assertIn(says, done.stderr)
            return done.returncode, (home / "calls").read_text().split()

        create = ("create", *LOCAL, "--port", str(free_ports(1)[0]), "--no-cgroups")
        unit = home / "etc/system/cluster-node.service"
        (home / "stuck").touch()
        self.assertEqual(call(*create, "--timeout", "1s", says="within --timeout 1s: "),
                         (1, ["enable", "restart", "disable"]))
        (home / "stuck").unlink()
        self.assertEqual(call(*create, "--supervisor", "missing"), (1, ["enable", "restart", "disable"]))
        self.assertFalse(unit.exists() or (home / "node").exists())
        self.assertEqual(call(*create), (0, ["enable", "restart"]))
        self.assertIn(f'node --dir "{home}/node"', unit.read_text())
        self.assertEqual(call(*create), (0, ["enable", "start"]))
        self.assertEqual(call("leave", "--yes"), (0, ["disable"]))
        self.assertFalse(unit.exists() or (home / "node").exists())


if __name__ == "__main__":
    unittest.main()
