"""A cluster from `cluster create` that two teams share.

Its users are admin, alice (developer of the project shop, whose role is team-a) and bob (blog, team-b). A test file
ends with `team_cluster.main()`, which gives it a network namespace of its own.
"""
import json
import os
import shutil
import ssl
import subprocess
import tempfile
import unittest
import urllib.error
import urllib.request
from pathlib import Path

from harness import PROGRAM, SLOWNESS, kill_all, processes_of, program, until
from namespaces import INSIDE, command, run_in_namespaces

ADDRESS = "10.77.0.1"  # Tasks with a network of their own reach it, unlike loopback.
URL = f"https://{ADDRESS}:5050"


class User:
    """Runs `cluster` with a home of their own. A call fails the test unless it has `check=False`."""

    def __init__(self, base, name):
        self.name, self.home, self.authority = name, base / name, base / "node/pki/ca.pem"
        self.home.mkdir()
        self.environment = {"HOME": str(self.home), "PATH": os.environ["PATH"]}
        self.token = ""

    def __call__(self, *arguments, variables=None, **options):
        options = {"check": True, "cwd": self.home} | options
        return program(*map(str, arguments), env=self.environment | (variables or {}), **options)

    def json(self, *arguments, **options):
        return json.loads(self(*arguments, "--json", **options).stdout)

    def refused(self, *arguments, **options):
        """Returns the error output of a command that must fail."""
        done = self(*arguments, check=False, **options)
        assert done.returncode != 0, f"{self.name} may run {arguments}: {done.stdout}"
        return done.stderr

    def http(self, path, body=None, url=URL):
        """Returns the status and the text of the response. With a body, it sends a POST."""
        self.token = self.token or self("tokens", "make").stdout.strip()
        headers = {"Authorization": f"Bearer {self.token}", "X-Cluster-Request": "1", "Content-Type": "application/json"}
        request = urllib.request.Request(url + path, None if body is None else json.dumps(body).encode(), headers)
        https = urllib.request.HTTPSHandler(context=ssl.create_default_context(cafile=self.authority))
        try:
            response = urllib.request.build_opener(urllib.request.ProxyHandler({}), https).open(request, timeout=30 * SLOWNESS)
        except urllib.error.HTTPError as error:
            response = error
        with response:
            return response.status, response.read().decode()


class TeamTest(unittest.TestCase):
    """The tests of a class share one node, which is master and agent. Its directory is `base / "node"`."""

    create_options = ()

    @classmethod
    def prepare(cls):
        """Runs before the node starts, when `base` exists."""

    @classmethod
    def setUpClass(cls):
        assert os.environ.get(INSIDE), "the file must end with team_cluster.main()"
        cls.base = Path(tempfile.mkdtemp(prefix="cluster-teams-"))
        cls.base.chmod(0o755)
        cls.addClassCleanup(shutil.rmtree, cls.base, ignore_errors=True)
        cls.addClassCleanup(lambda: kill_all(processes_of(str(cls.base))))
        cls.admin = User(cls.base, "admin")
        cls.prepare()
        cls.tokens = cls.start_node()["tokens"]
        cls.addClassCleanup(cls.admin, "leave", "--yes", "--force", "--dir", cls.base / "node", check=False)
        cls.admin("login", cls.tokens["user"])
        cls.admin("projects", "create", "shop", "--role", "team-a")
        cls.admin("projects", "create", "blog", "--role", "team-b")
        cls.alice = cls.invite("alice", "developer", "--project", "shop")
        cls.bob = cls.invite("bob", "developer", "--project", "blog")
        until(lambda: cls.admin.json("agents"), 30, "the agent has registered")

    @classmethod
    def start_node(cls):
        """Sets `node` to the new process, and returns its report."""
        log = cls.base / "node.log"
        registry = () if "--registry" in cls.create_options else ("--registry", "127.0.0.1:5000")
        with log.open("a") as errors:
            cls.node = subprocess.Popen([PROGRAM, "create", "--dir", cls.base / "node", "--advertise", ADDRESS, *registry,
                                         *cls.create_options, "--timeout", f"{30 * SLOWNESS:.0f}s", "--foreground", "--json"],
                                        stdout=subprocess.PIPE, stderr=errors, env=cls.admin.environment)
        cls.addClassCleanup(cls.node.communicate)
        cls.addClassCleanup(cls.node.kill)
        line = cls.node.stdout.readline()
        assert line, log.read_text()
        return json.loads(line)

    @classmethod
    def invite(cls, name, *grant):
        """Returns a new user. `grant` has the arguments of `cluster rights grant NAME`."""
        user = User(cls.base, name)
        if grant:
            cls.admin("rights", "grant", name, *grant)
        user("login", cls.admin("join-tokens", "create", "user", name).stdout.strip())
        return user


def main():
    if os.environ.get(INSIDE):
        command("ip", "link", "set", "lo", "up")
        command("ip", "link", "add", "eth0", "type", "veth", "peer", "name", "peer0")
        command("ip", "address", "add", f"{ADDRESS}/24", "dev", "eth0")
        for link in ("eth0", "peer0"):
            command("ip", "link", "set", link, "up")
    run_in_namespaces("--net")
