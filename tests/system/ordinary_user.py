"""Runs commands as a user without privileges, on a machine that looks like a laptop.

The accounts exist only in the test's mount namespace, so the test file must end with
`run_in_namespaces("--net")`. Other programs run under `unshare --mount --net`.
"""
import atexit
import ctypes
import functools
import itertools
import os
import shutil
import stat
import subprocess
import tempfile
from pathlib import Path

from harness import SLOWNESS, Cluster
from namespaces import INSIDE, command

CLONE_NEWNS = 0x20000
NUMBERS = itertools.count()
ID_FILES = (Path("/etc/subuid"), Path("/etc/subgid"))


@functools.cache
def prepare_machine():
    """Gives this mount namespace its own /etc and /dev/net/tun. Returns the directory for homes."""
    if not os.environ.get(INSIDE):
        if ctypes.CDLL(None, use_errno=True).unshare(CLONE_NEWNS) != 0:
            raise OSError(ctypes.get_errno(), "ordinary users need a mount namespace")
        command("mount", "--make-rprivate", "/")
    # podman names an image by its path, in which the underscores of mkdtemp can be invalid.
    base = f"{tempfile.gettempdir()}/cluster-users-{os.urandom(4).hex()}"
    os.mkdir(base)
    atexit.register(shutil.rmtree, base, ignore_errors=True)
    os.chmod(base, 0o755)
    changes = base + "/etc"
    os.mkdir(changes)
    command("mount", "-t", "tmpfs", "tmpfs", changes)
    for name in ("upper", "work"):
        os.mkdir(f"{changes}/{name}", 0o755)
    # In a container these are mounts, which an overlay does not show.
    for path in filter(os.path.ismount, ("/etc/hosts", "/etc/hostname", "/etc/resolv.conf")):
        shutil.copy(path, changes + "/upper")
    command("mount", "-t", "overlay", "overlay", "-o",
            f"lowerdir=/etc,upperdir={changes}/upper,workdir={changes}/work", "/etc")
    command("umount", "--lazy", changes)
    for file in ID_FILES:
        file.write_text("")
    if os.path.isdir("/dev/net"):
        command("mount", "-t", "tmpfs", "-o", "mode=755", "tmpfs", "/dev/net")
        os.mknod("/dev/net/tun", stat.S_IFCHR, os.makedev(10, 200))
        os.chmod("/dev/net/tun", 0o666)
    command("ip", "link", "set", "lo", "up")
    return base


def append_line(path, line):
    with open(path, "a", encoding="utf-8") as file:
        file.write(line + "\n")


class OrdinaryUser:
    """A new account with a home and an XDG_RUNTIME_DIR, which are deleted when the program ends."""

    def __init__(self, subordinate_ids=True):
        number = next(NUMBERS)
        self.name = f"laptop{number}"
        # All numbers differ, so that a test notices if user and group ids are confused.
        self.uid, self.gid = 4712 + number, 5712 + number
        self.first_subuid, self.first_subgid = 300_000 + number * 200_000, 400_000 + number * 200_000
        self.home = f"{prepare_machine()}/{self.name}"
        for directory in (self.home, self.home + "/run"):
            os.mkdir(directory, 0o700)
            self.give(directory)
        append_line("/etc/passwd", f"{self.name}:x:{self.uid}:{self.gid}::{self.home}:/bin/sh")
        append_line("/etc/group", f"{self.name}:x:{self.gid}:")
        if subordinate_ids:
            self.add_subordinate_ids()
        inherited = {name: value for name, value in os.environ.items() if not name.startswith("XDG_")}
        self.environment = {**inherited, "HOME": self.home, "USER": self.name, "LOGNAME": self.name,
                            "XDG_RUNTIME_DIR": self.home + "/run"}
        # Keyword arguments for `subprocess`, `harness.program` and `harness.Terminal`.
        self.options = {"user": self.uid, "group": self.gid, "extra_groups": [], "env": self.environment,
                        "cwd": self.home}

    def add_subordinate_ids(self):
        for file, first in zip(ID_FILES, (self.first_subuid, self.first_subgid)):
            append_line(file, f"{self.name}:{first}:65536")

    def give(self, path):
        """Makes this user the owner of a file or a tree."""
        command("chown", "-hR", f"{self.uid}:{self.gid}", str(path))

    def run(self, *arguments, timeout=60, check=False, **options):
        """Runs a program until it exits. Its output is text."""
        done = subprocess.run(arguments, capture_output=True, text=True, timeout=timeout * SLOWNESS, check=False,
                              **{**self.options, **options})
        if check and done.returncode != 0:
            raise AssertionError(f"{arguments}: exit {done.returncode}\n{done.stdout}{done.stderr}")
        return done


class UserCluster(Cluster):
    """A local cluster whose programs all run as `user`."""

    def __init__(self, user, *up_arguments):
        self.user = user
        super().__init__(*up_arguments)

    def up(self):
        os.chown(self.base, self.user.uid, self.user.gid)
        return super().up()

    def __call__(self, command, *arguments, **options):
        return super().__call__(command, *arguments, **{**self.user.options, **options})

    def start(self, name, *more_arguments):
        return super().start(name, *more_arguments, **self.user.options)
