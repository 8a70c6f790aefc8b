"""A master, and agents on machines of their own, which are network namespaces.

Use it only in a file that calls `run_in_namespaces("--net")`.
"""
from __future__ import annotations

import json
import os
import pathlib
import shutil
import subprocess
import tempfile
import typing

from harness import PROGRAM, kill_all, processes_of, program, until
from namespaces import Networks, address, command

MASTER = f"{address(254)}:7001"
USER = 4242  # Some agents are not root.


def on(machine: int) -> list[str]:
    """Returns the beginning of a command that runs on a machine."""
    return ["nsenter", f"--net=/run/netns/h{machine}"]


class Machines:
    """The agent of machine N has the host name mN. Those of `without_root` run as another user."""

    def __init__(self, count: int, without_root: typing.Container[int] = ()) -> None:
        self.base = tempfile.mkdtemp(prefix="cluster-system-")
        os.chmod(self.base, 0o755)
        self.networks = Networks(count)
        command("ip", "address", "add", f"{address(254)}/24", "dev", "bridge0")
        if os.path.isdir("/var/lib/cni"):  # The plugins note there which addresses are in use.
            command("mount", "-t", "tmpfs", "tmpfs", "/var/lib/cni")
        self.commands = {"master": [PROGRAM, "master", "--dir", f"{self.base}/master", "--id", "1", "--members",
                                    f"1={MASTER}", "--cluster-id", "5409", "--insecure", "--http",
                                    f"{address(254)}:5050", "--http-plain"]}
        for machine in range(1, count + 1):
            directory = f"{self.base}/m{machine}"
            os.mkdir(directory)
            start = [PROGRAM]
            if machine in without_root:
                os.chown(directory, USER, USER)
                start = ["setpriv", f"--reuid={USER}", f"--regid={USER}", "--clear-groups", self.copy_programs()]
            self.commands[f"m{machine}"] = [
                *on(machine), *start, "agent", "--dir", directory, "--masters", MASTER, "--insecure", "--listen",
                f"{address(machine)}:7002", "--hostname", f"m{machine}", "--resources",
                "cpus:8;mem:4096;ports:[31000-31099]", "--no-cpu-quota", "--http", "off"]
        self.processes: dict[str, subprocess.Popen[bytes]] = {}

    def copy_programs(self) -> str:
        """Another user may not reach the build."""
        shutil.copy(os.path.join(os.path.dirname(PROGRAM), "cluster-supervisor"), self.base)
        return shutil.copy(PROGRAM, self.base)

    def start(self) -> None:
        """Starts all that do not run, and waits for the agents."""
        for name, arguments in self.commands.items():
            if name in self.processes:
                continue
            with open(f"{self.base}/{name}.log", "ab") as log:
                # pylint: disable-next=consider-using-with
                self.processes[name] = subprocess.Popen(arguments, stdout=log, stderr=log, cwd=self.base)

        def connected() -> int:
            for name, process in self.processes.items():
                if process.poll() is not None:
                    raise AssertionError(f"{name} has ended: {pathlib.Path(self.base, name + '.log').read_text('utf-8')}")
            return sum(agent["state"] == "registered" for agent in json.loads(self("agents", "--json").stdout or "[]"))

        until(lambda: connected() == len(self.commands) - 1, 30, "all agents have registered")

    def __call__(self, name: str, *arguments: str, **options: typing.Any) -> subprocess.CompletedProcess[str]:
        done: subprocess.CompletedProcess[str] = program(name, "--masters", MASTER, "--insecure", *arguments,
                                                         **options)
        return done

    def file(self, text: str) -> str:
        descriptor, path = tempfile.mkstemp(".toml", dir=self.base)
        with open(descriptor, "w", encoding="utf-8") as file:
            file.write(text)
        return path

    def deploy(self, text: str) -> None:
        self("deploy", "--wait", self.file(text), check=True, timeout=120)

    def instances(self, service: str) -> list[dict[str, typing.Any]]:
        return list(json.loads(self("instances", service, "--json", check=True).stdout))

    def kill(self, name: str) -> None:
        process = self.processes.pop(name)
        process.kill()
        process.wait()

    def end_services(self) -> None:
        def rows(*arguments: str) -> list[dict[str, typing.Any]]:
            return list(json.loads(self(*arguments, "--json", check=True).stdout))

        for service in rows("services"):
            self("kill", service["name"])
        until(lambda: not rows("services") and not rows("tasks", "--open"), 60, "all tasks have ended")

    def remove(self) -> None:
        for name in list(self.processes):
            self.kill(name)
        kill_all(processes_of(self.base))
        self.networks.remove()
        shutil.rmtree(self.base, ignore_errors=True)
