"""The cluster of the run `neighbours`, and its users. This process is their laptop."""
from __future__ import annotations

import concurrent.futures
import contextlib
import http.client
import itertools
import json
import os
import ssl
import subprocess
import time
import typing

import bare_machines
import docker_setup
import machines
import manual_setup
from local_mesos import Failure, until

API = "/cluster/v1/"
LAPTOP = machines.address(254)
PATIENCE = 60
SMALL: dict[str, object] = {"cpus": 0.1, "mem": 32, "cpu_burst": True}
JOB_HISTORY = 200  # The jobs of alice must take less than half of it.


class User:
    def __init__(self, network: bare_machines.Network, name: str, invitation: str) -> None:
        self.program, self.master, self.home = network.program, network["master"].address, network.directory / name
        self.home.mkdir()
        self.environment = {"PATH": os.environ["PATH"], "HOME": str(self.home)}
        self.run("login", invitation)
        pki = self.home / ".config/cluster/contexts/default/pki"
        self.tls = ssl.create_default_context(cafile=pki / "ca.pem")
        self.tls.load_cert_chain(pki / "cert.pem", pki / "key.pem")

    def run(self, *words: str, given: object = None, check: bool = True) -> str:
        """Returns the output, and without `check` also the errors."""
        what = f"{self.home.name}$ cluster {' '.join(words)}"
        try:
            done = subprocess.run([self.program, *words], env=self.environment, cwd=self.home, input=json.dumps(given),
                                  capture_output=True, text=True, timeout=PATIENCE, check=False)
        except subprocess.TimeoutExpired as error:
            raise Failure(f"{what} has not ended: {error.stderr!r}") from None
        if check and done.returncode != 0:
            raise Failure(f"{what}\n{done.stdout}{done.stderr}")
        return done.stdout.strip() + ("" if check else done.stderr)

    def query(self, *words: str) -> typing.Any:
        return json.loads(self.run(*words, "--json"))

    def connect(self, port: int = 5050) -> http.client.HTTPSConnection:
        return http.client.HTTPSConnection(self.master, port, timeout=PATIENCE, context=self.tls)

    def call(self, path: str, body: object = None) -> typing.Any:
        with contextlib.closing(self.connect()) as connection:
            return call(connection, path, body)


def send(connection: http.client.HTTPConnection, path: str, body: object = None, **headers: str) -> None:
    connection.request("GET" if body is None else "POST", path, None if body is None else json.dumps(body),
                       {"X-Cluster-Request": "1", "Content-Type": "application/json"} | headers)


def call(connection: http.client.HTTPConnection, path: str, body: object = None, **headers: str) -> typing.Any:
    send(connection, API + path, body, **headers)
    response = connection.getresponse()
    text = response.read().decode()
    if response.status >= 300:
        raise Failure(f"{path}: status {response.status}: {text}")
    return json.loads(text)


class Teams:
    """Bob of the team blog makes the mistakes, and alice of the team shop must not notice them."""

    def __init__(self, network: bare_machines.Network) -> None:
        self.network, self.registry, self.numbers = network, docker_setup.Registry(LAPTOP), itertools.count()
        reader = manual_setup.Reader()
        reader.type(network["master"],
                    f"cluster create --no-agent --max-services 100 --max-jobs 200 --job-history {JOB_HISTORY}")
        self.admin = User(network, "admin", reader.tokens["user"])
        reader.tokens["agent"] = self.admin.run("join-tokens", "create", "--rights", "ingress")
        self.agent = network["agent"]
        self.agent.uncover_cgroups()
        reader.type(self.agent, "cluster join TOKEN --ingress --resources 'cpus:4;mem:4GiB;disk:4GiB' "
                    f"--registry {self.registry.address} --insecure-registry {self.registry.address}")
        # The laptop reaches only the agent's ingress, so logs take the relay.
        subprocess.run(["nft", "table ip laptop { chain out { type filter hook output priority 0; "
                        f"ip daddr {self.agent.address} tcp dport != 80 tcp flags == syn drop; }}; }}"], check=True)
        self.alice, self.bob = self._found("shop", "alice"), self._found("blog", "bob")

    def _found(self, team: str, member: str) -> User:
        created = self.admin.query("teams", "create", team, "--member", member, "--limit", "cpus:1;mem:1GiB;disk:1GiB")
        return User(self.network, member, created["members"][0]["invitation"])

    def deploy(self, text: str) -> float:
        """Updates alice's service to one instance that prints and serves `text`. Returns the seconds that it took."""
        began = time.monotonic()
        self.alice.run("deploy", "--wait", "-", given=SMALL | {
            "name": "web", "kind": "service", "instances": 1, "image": self.registry.image,
            "shell": f"echo {text} | tee /tmp/index.html; exec httpd -f -p 8000 -h /tmp",
            "network": {"ports": ["http=8000"]}, "expose": {"host": ["shop.test"]}, "deployment": {"healthy_for": "0s"},
            # Without the delay, the first check races with the server, and the time has two modes.
            "checks": [{"kind": "tcp", "purpose": "readiness", "delay": "100ms", "interval": "200ms"}]})
        return time.monotonic() - began

    def check(self) -> None:
        """Fails unless alice and the administrator can do their work."""
        text = f"round-{next(self.numbers)}-ok"
        with concurrent.futures.ThreadPoolExecutor() as pool:
            for part in [pool.submit(one, text) for one in (self._serve, self._compute, self._revoke)]:
                part.result()

    def _page(self) -> str:
        with contextlib.closing(http.client.HTTPConnection(self.agent.address, timeout=PATIENCE)) as connection:
            send(connection, "/", Host="shop.test")
            return connection.getresponse().read().decode()

    def _serve(self, text: str) -> None:
        self.deploy(text)
        self.alice.run("scale", "--wait", "web", "2")
        until(lambda: self.alice.run("logs", "web").count(text) == 2, 10, "alice reads the logs of both instances")
        until(lambda: text in self._page(), 10, "the ingress serves the new version")

    def _compute(self, text: str) -> None:
        self.alice.call(f"secrets/shop~{text}", {"value": "eA=="})
        (self.alice.home / "input").write_text(text)
        self.alice.run("submit", "--wait", "-", given=SMALL | {
            "name": text, "uploads": ["input"], "shell": "cat input > $CLUSTER_RESULT"})
        for name in text, "round-0-ok":
            if self.alice.run("result", name) != name:
                raise Failure(f"the result of {name} is wrong")

    def _revoke(self, name: str) -> None:
        guest = User(self.network, name, self.admin.run("join-tokens", "create", "user", name, "--rights", "viewer"))
        guest.call("agents")
        self.admin.call(f"identities/{name}/revoke", {})

        def is_rejected() -> bool:
            with contextlib.suppress(Failure, OSError):
                guest.call("agents")
                return False
            return True

        until(is_rejected, 10, "the revoked user is rejected")
