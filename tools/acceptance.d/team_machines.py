"""A cluster from `cluster create` and `join`, which a developer uses under a quota. This process is the laptop.

Use it only in private network and mount namespaces.
"""
from __future__ import annotations

import collections.abc
import contextlib
import copy
import http.client
import json
import os
import pathlib
import signal
import ssl
import tempfile

import bare_machines
import local_mesos
import machines
import manual_setup

LAPTOP = machines.address(254)
QUOTA = "cpus:4;mem:6GiB;disk:8GiB"


class TeamCluster(local_mesos.Servers):
    """Has master-1 to master-3 and agent-1 to agent-3. Its `environment` is that of the developer alice."""

    def __init__(self, network: bare_machines.Network) -> None:
        self.network = network
        self.program = str(network.program)
        self.directory = str(network.directory)
        self.http = [f"{network[f'master-{number}'].address}:5050" for number in machines.MACHINES]
        self.environment = self._account("alice")
        self.admin_pki = network.directory / "admin/.config/cluster/contexts/default/pki"
        as_admin = copy.copy(self)
        as_admin.environment = self._account("admin")
        self.admin = local_mesos.Operator(as_admin)

    def _account(self, name: str) -> dict[str, str]:
        home = pathlib.Path(self.directory, name)
        home.mkdir()
        return {"PATH": os.environ["PATH"], "HOME": str(home)}

    def create(self, options: str, has_ingress: bool = False, master_options: str | None = None) -> None:
        """Agents get `options`, and by default masters too. With `has_ingress`, the agents serve routes at port 80."""
        master_options = options if master_options is None else master_options
        reader = manual_setup.Reader()
        reader.type(self.network["master-1"], f"cluster create --no-agent {master_options}")
        self.admin.run("login", reader.tokens["user"])
        for number in machines.MACHINES[1:]:
            reader.type(self.network[f"master-{number}"], f"cluster join TOKEN --as master --no-agent {master_options}")
        if has_ingress:
            reader.tokens["agent"] = self.admin.run("join-tokens", "create", "--rights", "ingress", "--uses", "3").strip()
            options += " --ingress"
        for number in machines.MACHINES:
            agent = self.network[f"agent-{number}"]
            agent.uncover_cgroups()
            reader.type(agent, f"cluster join TOKEN {options}")

    def invite(self, *projects: str) -> None:
        """Makes alice a developer of these new projects, each with a quota, and logs her in."""
        for project in projects:
            team = json.loads(self.admin.run("teams", "create", project, "--limit", QUOTA, "--member", "alice", "--json"))
            if invitation := team["members"][0]["invitation"]:
                local_mesos.Operator(self).run("login", invitation)

    def await_voters(self) -> None:
        """Waits until the cluster survives the loss of a master."""
        local_mesos.until(lambda: self.admin.run("members").count(" voter ") == len(self.http), 120, "all masters vote")

    def connect(self, server: str) -> http.client.HTTPConnection:
        """Connects as the administrator."""
        context = ssl.create_default_context(cafile=self.admin_pki / "ca.pem")
        context.load_cert_chain(self.admin_pki / "cert.pem", self.admin_pki / "key.pem")
        return http.client.HTTPSConnection(server, timeout=10, context=context)

    def leader(self) -> str:
        return self.admin.leader()

    def is_alive(self, name: str) -> bool:
        node = self.network[name].node
        return node is not None and node.poll() is None

    def kill(self, name: str) -> None:
        print(f"killing {name}", flush=True)
        node = self.network[name].node
        assert node is not None
        os.killpg(node.pid, signal.SIGKILL)
        node.wait()

    def restart(self) -> None:
        """Starts the nodes that do not run."""
        for name, machine in self.network.items():
            if not self.is_alive(name):
                machine.start("cluster join")


@contextlib.contextmanager
def team_cluster(build: pathlib.Path) -> collections.abc.Iterator[TeamCluster]:
    """Boots the machines. The caller continues with `create` and `invite`."""
    program = (build / "apps/cluster/cluster").resolve()
    with tempfile.TemporaryDirectory(prefix="cluster-acceptance-") as directory:
        with bare_machines.Network(pathlib.Path(directory), program) as network:
            try:
                yield TeamCluster(network)
            except local_mesos.Failure:
                for log in sorted(network.directory.glob("**/sandbox/stderr"), key=os.path.getmtime)[-5:]:
                    print(f"--- {log.relative_to(directory)}\n{log.read_text(errors='replace')[-2000:]}")
                raise
