"""The two kinds of cluster on which the clients of Mesos and Marathon run the same scenarios."""
from __future__ import annotations

import abc
import collections.abc
import contextlib
import functools
import importlib
import json
import os
import pathlib
import socket
import sys
import tempfile
import typing

import guide_machines
import installation
import local_mesos
import machines
import steps
import team_machines

TEAM = "data"


class Testbed(abc.ABC):
    """This process is the laptop. A scenario installs its software, starts its own servers, and then calls `start`."""

    laptop: str  # Tasks and nodes reach this process at this address.
    task_address: str  # Tasks listen at this address.
    cluster: local_mesos.Servers
    admin: local_mesos.Operator

    def __init__(self, build: pathlib.Path, stack: contextlib.ExitStack) -> None:
        self.build = build
        self.stack = stack

    @abc.abstractmethod
    def install(self, path: pathlib.Path, name: str) -> pathlib.Path:
        """Makes a file or directory available on all machines, and returns its path there."""

    @abc.abstractmethod
    def install_libmesos(self) -> pathlib.Path:
        """Returns its path on all machines."""

    @abc.abstractmethod
    def start(self, *options: str, as_admin: bool = False) -> None:
        """Starts three masters with `options`, and three agents."""

    @abc.abstractmethod
    def masters(self) -> list[str]:
        """Returns the addresses for clients. The first outlives the present leader, and the last does not redirect."""

    @abc.abstractmethod
    def kill_machine(self, agent_http: str) -> None:
        """Kills the agent that serves HTTP at this address, and its tasks."""

    def expect_in_quota(self, cpus: float) -> None:
        """Waits until the user's work counts with exactly so many CPUs, if the cluster has quotas."""

    def environment(self) -> dict[str, str]:
        """Returns the environment of clients."""
        return dict(os.environ, LIBPROCESS_IP=self.laptop)

    def kill_leader(self) -> None:
        self.cluster.kill(self.cluster.leader())
        self.cluster.leader()  # There is a new one.

    def followers_first(self) -> list[str]:
        """Returns the addresses of the living masters."""
        leader = self.cluster.leader()
        addresses = {f"master-{number}": one for number, one in enumerate(self.cluster.http, 1)}
        return [addresses[name] for name in sorted(addresses, key=leader.__eq__) if self.cluster.is_alive(name)]

    def start_zookeeper(self) -> str:
        """Returns the value for `--zk`."""
        sys.path.append(str(steps.ROOT / "tests/system"))
        zookeeper = importlib.import_module("zookeeper")
        if why := zookeeper.why_missing():
            raise installation.Missing(why)
        directory = self.stack.enter_context(tempfile.TemporaryDirectory(prefix="cluster-acceptance-"))
        return f"zk://{self.stack.enter_context(zookeeper.server(directory, self.laptop))}/mesos"


class Local(Testbed):
    """The cluster of `cluster up`."""

    laptop = task_address = "127.0.0.1"
    cluster: local_mesos.Cluster

    def install(self, path: pathlib.Path, name: str) -> pathlib.Path:
        return path

    def install_libmesos(self) -> pathlib.Path:
        return guide_machines.libmesos_of(self.build)

    def start(self, *options: str, as_admin: bool = False) -> None:
        self.cluster = self.stack.enter_context(local_mesos.Cluster(self.build, *options))
        self.admin = local_mesos.Operator(self.cluster)

    def masters(self) -> list[str]:
        return self.followers_first()

    def kill_machine(self, agent_http: str) -> None:
        self.cluster.kill(f"agent-{self.cluster.agent_http.index(agent_http) + 1}", with_tasks=True)


class Secure(Testbed):
    """Six machines behind firewalls, from `cluster create` and `join`. Clients use `cluster apis env mesos`."""

    laptop = team_machines.LAPTOP
    task_address = "0.0.0.0"
    cluster: team_machines.TeamCluster

    def __init__(self, build: pathlib.Path, stack: contextlib.ExitStack) -> None:
        super().__init__(build, stack)
        guide_machines.go_apart()
        self.cluster = stack.enter_context(team_machines.team_cluster(build))
        self.admin = self.cluster.admin
        self.user = local_mesos.Operator(self.cluster)
        self.agent_options: list[str] = []
        self.proxy_options: list[str] = []
        names = [f"{kind}-{number}" for kind in ("master", "agent") for number in machines.MACHINES]
        guide_machines.prepare([self.cluster.network[name] for name in names])

    def install(self, path: pathlib.Path, name: str) -> pathlib.Path:
        return guide_machines.install(path, name)

    def install_libmesos(self) -> pathlib.Path:
        return guide_machines.install_libmesos(self.build)

    def start(self, *options: str, as_admin: bool = False) -> None:
        self.cluster.create(" ".join(self.agent_options), master_options=" ".join(options))
        if as_admin:
            self.cluster.environment = self.admin.cluster.environment
        else:
            self.cluster.invite(TEAM)
        self.cluster.await_voters()

    @functools.cached_property
    def variables(self) -> dict[str, str]:
        """Starts the user's proxy."""
        variables: dict[str, str] = json.loads(self.user.run("apis", "env", "mesos", "--json", *self.proxy_options))
        self.stack.callback(self.user.run, "apis", "proxy", "--stop")
        return variables

    def masters(self) -> list[str]:
        return self.variables["MESOS_MASTER"].split(",")

    def environment(self) -> dict[str, str]:
        return self.cluster.environment | self.variables

    def kill_machine(self, agent_http: str) -> None:
        address = socket.gethostbyname(agent_http.rpartition(":")[0])
        [machine] = [one for one in self.cluster.network.values() if one.address == address]
        self.cluster.kill(machine.name)
        machine.kill_processes()

    def expect_in_quota(self, cpus: float) -> None:
        def is_counted() -> bool:
            [quota] = self.user.rows("quota", "show", TEAM)
            return f"cpus:{cpus:g}" in quota["used"].split(";")
        try:
            local_mesos.until(is_counted, 60, f"the team uses {cpus:g} CPUs of its quota")
        finally:
            print(self.user.run("quota", "show"), end="", flush=True)


KINDS: dict[str, typing.Callable[[pathlib.Path, contextlib.ExitStack], Testbed]] = {"local": Local, "secure": Secure}


@contextlib.contextmanager
def testbed(kind: str, build: pathlib.Path) -> collections.abc.Iterator[Testbed]:
    """The kind "secure" moves this process into a private network, so download everything before."""
    with contextlib.ExitStack() as stack:
        yield KINDS[kind](build, stack)
