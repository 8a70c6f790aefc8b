"""Machines on which nothing is set up: each has its own network, processes, host name, /var/lib and home.

They have no systemd, and by default no cgroups. Use them only in private network and mount namespaces.
"""
from __future__ import annotations

import contextlib
import json
import os
import pathlib
import signal
import subprocess
import typing

from local_mesos import Failure, until
from machines import address, ip

HOME = "/var/lib/home"
# It ends when its input is closed, and the kernel then kills all processes of the machine.
INIT = """
hostname "$1"
mount --bind "$0/hosts" /etc/hosts
mount --bind "$0" /var/lib
mount -t tmpfs tmpfs /run
mount -t tmpfs -o ro tmpfs /sys/fs/cgroup
echo booted
cat
exit
"""


class Machine:
    def __init__(self, name: str, number: int, disk: pathlib.Path, program: pathlib.Path) -> None:
        self.name = name
        self.address = address(number)
        self.disk = disk
        self.has_cgroups = False
        self.log = disk / "node.log"
        self.node: subprocess.Popen[bytes] | None = None
        self.environment = {"PATH": f"{program.parent}:/usr/sbin:/usr/bin", "HOME": HOME}
        (disk / "home").mkdir(parents=True)
        (disk / "hosts").write_text(f"127.0.0.1 localhost {name}\n")
        self.power = subprocess.Popen(
            ["unshare", "--net", "--uts", "--pid", "--mount-proc", "--kill-child", "bash", "-ec", INIT, disk, name],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        if self.power.stdout is None or not self.power.stdout.readline():
            raise Failure(f"{name} does not boot")
        ip("link", "add", f"to-{number}", "type", "veth", "peer", "name", "eth0", "netns", str(self.power.pid))
        ip("link", "set", f"to-{number}", "master", "bridge0", "up")
        self.run(f"ip link set lo up; ip link set eth0 up; ip address add {self.address}/24 dev eth0\n"
                 f"ip route add default via {address(254)}")

    def _shell(self, script: str) -> list[str]:
        return ["nsenter", f"--target={self.power.pid}", "--net", "--uts", "--mount",
                f"--pid=/proc/{self.power.pid}/ns/pid_for_children",
                "bash", "-euo", "pipefail", "-c", f'sudo() {{ "$@"; }}; cd; {script}']

    def attempt(self, script: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run(self._shell(script), env=self.environment, stdin=subprocess.DEVNULL,
                              capture_output=True, text=True, timeout=300, check=False)

    def run(self, script: str) -> str:
        done = self.attempt(script)
        if done.returncode != 0:
            raise Failure(f"{self.name}$ {script}\n{done.stdout}{done.stderr}")
        return done.stdout.strip()

    def uncover_cgroups(self) -> None:
        """Makes the limits of tasks apply."""
        self.run("umount /sys/fs/cgroup")
        self.has_cgroups = True

    def query(self, words: str) -> typing.Any:
        return json.loads(self.run(f"cluster {words} --json"))

    def start(self, command: str, last_words: str = "this machine is") -> str:
        """Runs `cluster create` or `join`, which stay in the foreground. Returns the output once the node serves."""
        output = self.disk / "node.out"
        with output.open("wb") as out, self.log.open("ab") as log:
            node = self.node = subprocess.Popen(self._shell(command), env=self.environment, stdin=subprocess.DEVNULL,
                                                stdout=out, stderr=log, start_new_session=True)
        until(lambda: last_words in output.read_text() or node.poll() is not None, 120, f"{self.name} serves")
        if node.poll() is not None:
            raise Failure(f"{self.name}$ {command}\n{self.log.read_text()[-2000:]}")
        return output.read_text()

    def stop(self) -> None:
        """Stops the node as its unit would. Its tasks continue."""
        assert self.node is not None
        os.killpg(self.node.pid, signal.SIGTERM)
        self.node.wait()
        until(lambda: self.attempt("pgrep -x cluster").returncode != 0, 60, f"the node of {self.name} has stopped")

    def kill_processes(self) -> None:
        """Kills what a dead node has left, such as supervisors and tasks. The machine still takes commands."""
        children: dict[int, list[int]] = {}
        for line in subprocess.check_output(["ps", "-eo", "pid=,ppid=", "--sort=start_time"], text=True).splitlines():
            process, parent = map(int, line.split())
            children.setdefault(parent, []).append(process)
        [init] = children[self.power.pid]
        left = children[init][1:]  # The oldest one is the `cat` of INIT.
        while left:
            process = left.pop()
            left += children.get(process, [])
            with contextlib.suppress(ProcessLookupError):
                os.kill(process, signal.SIGKILL)

    def power_off(self) -> None:
        if self.power.poll() is None:
            self.power.communicate()
        if self.node is not None:
            self.node.wait()


class Network(dict[str, Machine]):
    """The machines by name. One that is named for the first time is booted."""

    def __init__(self, directory: pathlib.Path, program: pathlib.Path) -> None:
        super().__init__()
        self.directory = directory
        self.program = program
        ip("link", "add", "bridge0", "address", "02:00:00:00:00:fe", "type", "bridge")
        ip("address", "add", f"{address(254)}/24", "dev", "bridge0")
        ip("link", "set", "bridge0", "up")

    def __missing__(self, name: str) -> Machine:
        self[name] = Machine(name, len(self) + 1, self.directory / name, self.program)
        return self[name]

    def __enter__(self) -> Network:
        return self

    def __exit__(self, failure: type[BaseException] | None, *_: object) -> None:
        for machine in self.values():
            if failure is not None and machine.power.poll() is None and machine.log.exists():
                print(f"--- {machine.name}", *machine.log.read_text(errors="replace").splitlines()[-15:], sep="\n")
        for machine in self.values():
            if machine.has_cgroups:
                machine.attempt("cluster leave --yes --force")  # Its cgroups would outlast the machine.
        for machine in self.values():
            machine.power_off()
        ip("link", "delete", "bridge0")
