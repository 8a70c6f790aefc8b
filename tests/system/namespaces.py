"""Runs tests in their own namespaces, with networks and mounts that nobody else sees and that leave
no trace.

A test file calls `run_in_namespaces(...)` instead of `unittest.main`, which restarts the file
inside of them. If the machine does not permit that, every test of the file is skipped with the
reason.
"""
import os
import subprocess
import sys
import unittest

from log_cluster import LogCluster, Member

INSIDE = "CLUSTER_TEST_NAMESPACES"
PORT = 7000


def command(*arguments):
    done = subprocess.run(arguments, capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise AssertionError(f"{' '.join(arguments)}: {done.stdout}{done.stderr}")


def why_not(*kinds):
    """Returns the reason why this machine cannot create such namespaces, or an empty text."""
    try:
        tried = subprocess.run(["unshare", *kinds, "--propagation", "private", "mount", "-t", "tmpfs",
                                "tmpfs", "/mnt"], capture_output=True, text=True, check=False)
        if tried.returncode == 0 and "--net" in kinds:
            subprocess.run(["ip", "-V"], capture_output=True, check=True)
    except OSError as error:
        return str(error)
    return "" if tried.returncode == 0 else tried.stderr.strip() or f"exit {tried.returncode}"


def run_in_namespaces(*kinds):
    """`kinds` are options of `unshare`. "--mount" is always included."""
    if os.environ.get(INSIDE):
        if "--net" in kinds:
            command("mount", "-t", "tmpfs", "tmpfs", "/run")  # `ip netns` stores its names there.
        unittest.main(verbosity=2)
    reason = why_not("--mount", *kinds)
    if reason:
        reason = f"this machine makes no namespaces ({' '.join(kinds)} --mount): {reason}"
        for value in vars(sys.modules["__main__"]).values():
            if isinstance(value, type) and issubclass(value, unittest.TestCase):
                value.__unittest_skip__, value.__unittest_skip_why__ = True, reason
        unittest.main(verbosity=2)
    os.environ[INSIDE] = " ".join(("--mount", *kinds))
    os.execvp("unshare", ["unshare", "--mount", *kinds, "--propagation", "private", sys.executable,
                          *sys.argv])


def mac(number):
    return f"02:00:00:00:00:{number:02x}"


def address(number):
    return f"10.77.0.{number}"


class Networks:
    """Hosts 1 to `count` on one bridge, each in its own network namespace.

    `cut` loses everything that one host sends to another, by giving that neighbour an address at
    which nobody answers. A cut works in one direction, gives no error, and also affects existing
    connections.
    """

    def __init__(self, count):
        self.count = count
        command("ip", "link", "set", "lo", "up")
        command("ip", "link", "add", "bridge0", "type", "bridge")
        command("ip", "link", "set", "bridge0", "up")
        for host in range(1, count + 1):
            name = f"h{host}"
            command("ip", "netns", "add", name)
            command("ip", "link", "add", f"v{host}", "type", "veth", "peer", "name", "eth0", "address",
                    mac(host), "netns", name)
            command("ip", "link", "set", f"v{host}", "master", "bridge0", "up")
            command("ip", "-n", name, "address", "add", f"{address(host)}/24", "dev", "eth0")
            command("ip", "-n", name, "link", "set", "lo", "up")
            command("ip", "-n", name, "link", "set", "eth0", "up")
        self.heal()

    def point(self, sender, receiver, at):
        command("ip", "-n", f"h{sender}", "neigh", "replace", address(receiver), "lladdr", at, "dev",
                "eth0", "nud", "permanent")

    def cut(self, sender, receiver):
        self.point(sender, receiver, mac(254))

    def cut_both(self, one, other):
        self.cut(one, other)
        self.cut(other, one)

    def part(self, some):
        """Separates these hosts from the others."""
        for one in some:
            for other in set(range(1, self.count + 1)) - set(some):
                self.cut_both(one, other)

    def heal(self):
        hosts = range(1, self.count + 1)
        for sender in hosts:
            for receiver in hosts:
                if sender != receiver:
                    self.point(sender, receiver, mac(receiver))

    def remove(self):
        for host in range(1, self.count + 1):
            # The kernel removes the namespace itself later.
            command("ip", "link", "delete", f"v{host}")
            command("ip", "netns", "delete", f"h{host}")
        command("ip", "link", "delete", "bridge0")


class NamespacedCluster(LogCluster):
    """Places each member on its own host."""

    def place(self, count):
        self.networks = Networks(count)
        for number in range(1, count + 1):
            self.members[number] = Member(self, number, f"{address(number)}:{PORT}",
                                          prefix=("nsenter", f"--net=/run/netns/h{number}"))

    def remove(self):
        super().remove()
        self.networks.remove()
