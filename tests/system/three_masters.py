"""Three masters from `cluster create` and `join`, at 127.0.0.1 to 127.0.0.3 of the test's network namespace."""
import contextlib
import http.client
import json
import shutil
import signal
import ssl
import subprocess
import tempfile
import unittest
from pathlib import Path

from harness import HAS_ADAPTERS, PROGRAM, SLOWNESS, kill_all, processes_of, until
from team_cluster import User

HOSTS = ("127.0.0.1", "127.0.0.2", "127.0.0.3")
JSON = {"Content-Type": "application/json", "Accept": "application/json"}
SUBSCRIBE = {"type": "SUBSCRIBE", "subscribe": {"framework_info": {"user": "nobody", "name": "test"}}}


def app(name):
    return {"id": name, "cmd": "sleep 600", "instances": 0}


def next_event(response):
    return json.loads(response.read(int(response.readline())))


@unittest.skipUnless(HAS_ADAPTERS, "it needs the adapters")
class ThreeMasters(unittest.TestCase):
    """The users are admin, and vera, who may only view."""

    @classmethod
    def setUpClass(cls):
        cls.base = Path(tempfile.mkdtemp(prefix="cluster-masters-"))
        cls.addClassCleanup(shutil.rmtree, cls.base, ignore_errors=True)
        cls.addClassCleanup(lambda: kill_all(processes_of(str(cls.base))))
        cls.admin, cls.nodes = User(cls.base, "admin"), {}
        tokens = cls.start(HOSTS[0], "create")["tokens"]
        for host in HOSTS[1:]:
            cls.start(host, "join", "--as", "master", tokens["master"])
        cls.admin("login", tokens["user"])
        until(lambda: cls.admin("members").stdout.count(" voter ") == 3, 90, "three voters")
        cls.vera = cls.invite("vera", "viewer")
        cls.token = cls.admin("tokens", "make").stdout.strip()

    @classmethod
    def invite(cls, name, *grant):
        user = User(cls.base, name)
        cls.admin("rights", "grant", name, *grant)
        user("login", cls.admin("join-tokens", "create", "user", name).stdout.strip())
        return user

    @classmethod
    def start(cls, host, *words, has_agent=False):
        words += () if has_agent else ("--no-agent",)
        log = cls.base / f"{host}.log"
        with log.open("a") as errors:
            node = subprocess.Popen([PROGRAM, *words, "--dir", cls.base / host, "--advertise", host, "--listen", host,
                                     "--timeout", f"{30 * SLOWNESS:.0f}s", "--foreground", "--json"],
                                    stdout=subprocess.PIPE, stderr=errors, env=cls.admin.environment)
        cls.addClassCleanup(node.communicate)
        cls.addClassCleanup(node.kill)
        cls.nodes[host] = node
        line = node.stdout.readline()
        assert line, log.read_text()
        return json.loads(line)

    def roles(self):
        """Returns the leader and a follower, once all masters agree."""
        def agreed():
            named = {self.ask(host, "/redirect", token=self.token).getheader("Location") for host in HOSTS}
            return len(named) == 1 and named.pop()
        leader = until(agreed, 30, "all masters name one leader").removeprefix("//").split(":")[0]
        return leader, next(host for host in HOSTS if host != leader)

    @contextlib.contextmanager
    def frozen(self, host):
        self.nodes[host].send_signal(signal.SIGSTOP)
        try:
            yield
        finally:
            self.nodes[host].send_signal(signal.SIGCONT)

    def ask(self, host, path, body=None, *, token=None, user=None, **options):
        """Sends a request with a token or a user's certificate, and follows no redirect."""
        context = ssl.create_default_context(cafile=self.base / HOSTS[0] / "pki/ca.pem")
        if user:
            folder = next(user.home.glob(".config/cluster/contexts/*/pki"))
            context.load_cert_chain(folder / "cert.pem", folder / "key.pem")
        if token:
            options["headers"] = {"Authorization": f"Bearer {token}"} | options.get("headers", {})
        connection = http.client.HTTPSConnection(host, 5050, context=context, timeout=40 * SLOWNESS,
                                                 source_address=("127.0.0.77", 0))
        return self.send(connection, path, body, **options)

    def send(self, connection, path, body=None, method=None, headers=None):
        self.addCleanup(connection.close)
        connection.request(method or ("GET" if body is None else "POST"), path,
                           None if body is None else json.dumps(body), JSON | (headers or {}))
        response = connection.getresponse()
        self.addCleanup(response.close)
        return response

    def assert_status(self, response, status):
        if response.status != status:
            self.fail(f"status {response.status} instead of {status}: {response.read1()}")
        return response
