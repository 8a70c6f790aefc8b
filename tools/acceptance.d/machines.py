"""A cluster on three machines: network namespaces that a bridge joins, each with a master and an agent of root.

`run_apart` starts a program in namespaces of its own, so that whatever happens leaves nothing on this machine.
"""
from __future__ import annotations

import contextlib
import ctypes
import os
import pathlib
import signal
import socket
import subprocess
import sys
import tempfile
import types
import typing

import installation
import local_mesos

MACHINES = range(1, 4)
BRIDGE = "shop0"


def address(machine: int) -> str:
    return f"10.77.0.{machine}"


def ip(*arguments: str) -> str:
    return subprocess.run(["ip", *arguments], stdout=subprocess.PIPE, text=True, check=True).stdout


def run_apart(program: str, *arguments: str) -> None:
    """Runs a Python program with networks and mounts of its own, and ends it with this one."""
    spaces = ["unshare", "--net", "--mount", "--propagation", "private"]
    if subprocess.run([*spaces, "true"], check=False, stderr=subprocess.DEVNULL).returncode != 0:
        raise installation.Missing("this machine makes no namespaces for networks")
    with subprocess.Popen([*spaces, sys.executable, program, *arguments]) as process:
        try:
            code = process.wait()
        except BaseException:
            process.terminate()
            process.wait()
            raise
    if code != 0:
        raise local_mesos.Failure("the run in its own namespaces has failed, as it says above")


def prepare_namespaces() -> None:
    for path in ("/run", "/var/lib/cni"):  # Programs note there which networks and addresses are in use.
        if os.path.isdir(path):
            subprocess.run(["mount", "-t", "tmpfs", "tmpfs", path], check=True)
    ip("link", "set", "lo", "up")


def go_apart() -> None:
    """Gives this process mounts of its own, a network with only loopback, and the host name `localhost`."""
    mounts, host_name, network = 0x20000, 0x4000000, 0x40000000  # Flags of unshare(2).
    if ctypes.CDLL(None).unshare(mounts | host_name | network) != 0:
        raise installation.Missing("only root makes namespaces for networks")
    subprocess.run(["mount", "--make-rprivate", "/"], check=True)
    socket.sethostname("localhost")
    prepare_namespaces()


class Machines(local_mesos.Servers):
    """Call it only in namespaces that `run_apart` has made."""

    def __init__(self, build: pathlib.Path) -> None:
        self.program = str(build / "apps/cluster/cluster")
        self.directory = tempfile.mkdtemp(prefix="cluster-acceptance-")
        os.chmod(self.directory, 0o711)  # Tasks of other users reach their sandboxes.
        self.http = [f"{address(machine)}:5050" for machine in MACHINES]
        masters = ",".join(f"{address(machine)}:7001" for machine in MACHINES)
        own = {name: value for name, value in os.environ.items() if not name.startswith("CLUSTER_")}
        self.environment = dict(own, CLUSTER_MASTERS=masters, CLUSTER_CERTS=f"{self.directory}/certs/client-admin")
        self.commands: dict[str, list[str]] = {}
        self.processes: dict[str, subprocess.Popen[bytes]] = {}

    def __enter__(self) -> Machines:
        try:
            self._join()
            self._certify()
            self._describe()
            self.restart()
            local_mesos.until(self._is_complete, 60, "three agents have registered")
        except BaseException:
            self.remove(has_failed=True)
            raise
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None,
                 trace: types.TracebackType | None) -> None:
        self.remove(has_failed=kind is not None)

    def _join(self) -> None:
        prepare_namespaces()
        ip("link", "add", BRIDGE, "type", "bridge")
        ip("address", "add", f"{address(254)}/24", "dev", BRIDGE)
        ip("link", "set", BRIDGE, "up")
        for machine in MACHINES:
            name = f"machine-{machine}"
            ip("netns", "add", name)
            ip("link", "add", f"to-{machine}", "type", "veth", "peer", "name", "eth0", "netns", name)
            ip("link", "set", f"to-{machine}", "master", BRIDGE, "up")
            ip("-n", name, "address", "add", f"{address(machine)}/24", "dev", "eth0")
            for link in ("lo", "eth0"):
                ip("-n", name, "link", "set", link, "up")

    def _certify(self) -> None:
        def make(*arguments: str) -> None:
            subprocess.run([self.program, "certs", *arguments], cwd=self.directory, check=True,
                           stdout=subprocess.DEVNULL)
        make("init", "certs")
        make("client", "certs", "--name", "admin")
        for machine in MACHINES:
            make("member", "certs", "--id", str(machine), "--host", address(machine))
            make("agent", "certs", "--name", f"agent-{machine}", "--host", address(machine))

    def _describe(self) -> None:
        members = ",".join(f"{machine}={address(machine)}:7001" for machine in MACHINES)
        for machine in MACHINES:
            def command(kind: str, certificate: str, *arguments: str, at: int = machine) -> list[str]:
                return ["nsenter", f"--net=/run/netns/machine-{at}", self.program, kind, "--dir",
                        f"{self.directory}/{kind}-{at}", "--certs", f"{self.directory}/certs/{certificate}-{at}",
                        *arguments]
            self.commands[f"master-{machine}"] = command(
                "master", "member", "--id", str(machine), "--members", members, "--cluster-id", "5409",
                "--http", self.http[machine - 1], "--http-plain")
            self.commands[f"agent-{machine}"] = command(
                "agent", "agent-agent", "--masters", self.environment["CLUSTER_MASTERS"], "--listen",
                f"{address(machine)}:7002", "--hostname", f"agent-{machine}", "--resources", "cpus:1;mem:4096",
                "--no-cpu-quota", "--http", "off")

    def _is_complete(self) -> bool:
        if dead := [name for name in self.commands if not self.is_alive(name)]:
            raise local_mesos.Failure(f"{', '.join(dead)} did not start")
        agents = subprocess.run([self.program, "agents", "--json"], env=self.environment, check=False,
                                stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True).stdout
        return agents.count('"registered"') == len(MACHINES)

    def restart(self) -> None:
        """Starts all masters and agents that do not run."""
        for name, command in self.commands.items():
            if self.is_alive(name):
                continue
            with open(f"{self.directory}/{name}.log", "ab") as log:
                # pylint: disable-next=consider-using-with
                self.processes[name] = subprocess.Popen(command, stdout=log, stderr=log, cwd=self.directory)

    def is_alive(self, name: str) -> bool:
        return name in self.processes and self.processes[name].poll() is None

    def kill(self, name: str) -> None:
        print(f"killing {name}", flush=True)
        self.processes[name].kill()
        self.processes[name].wait()

    def remove(self, has_failed: bool) -> None:
        if has_failed:
            local_mesos.show_logs(self.directory)
        for process in self.processes.values():
            process.send_signal(signal.SIGTERM)
        local_mesos.kill_all_below(self.directory)
        for process in self.processes.values():
            process.wait()
        for machine in MACHINES:
            subprocess.run(["ip", "netns", "delete", f"machine-{machine}"], check=False)
        subprocess.run(["ip", "link", "delete", BRIDGE], check=False)
        subprocess.run(["rm", "-rf", "--one-file-system", self.directory], check=False)


def expect_nothing(directory: str) -> None:
    """Fails if something is left of a removed cluster."""
    def links() -> list[str]:
        return [line for line in ip("-brief", "link").splitlines() if not line.startswith("lo ")]

    with contextlib.suppress(local_mesos.Failure):  # The kernel removes a deleted namespace's links in the background.
        local_mesos.until(lambda: not links(), 10, "the links are gone")
    left: list[typing.Any] = [*local_mesos.processes_below(directory), *ip("netns", "list").splitlines(), *links()]
    if left or os.path.exists(directory):
        raise local_mesos.Failure(f"the machines have left something in {directory}: {left}")
