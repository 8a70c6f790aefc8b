"""Runs podman with runc and Docker's defaults, in the mount and network namespaces of a test."""
import functools
import json
import os
import shutil
import subprocess
import tempfile
from pathlib import Path

from harness import SLOWNESS
from namespaces import command
from ordinary_user import prepare_machine

DOCKER_CAPABILITIES = ("AUDIT_WRITE CHOWN DAC_OVERRIDE FOWNER FSETID KILL MKNOD NET_BIND_SERVICE NET_RAW SETFCAP "
                       "SETGID SETPCAP SETUID SYS_CHROOT").split()
# podman's default ulimits need CAP_SYS_RESOURCE, which test machines may lack.
CONFIGURATION = f"""
[containers]
default_capabilities = {json.dumps(DOCKER_CAPABILITIES)}
default_sysctls = ["net.ipv4.ping_group_range=0 65535", "net.ipv4.ip_unprivileged_port_start=0"]
default_ulimits = ["nofile=1024:1024", "nproc=4096:4096"]
env = []
http_proxy = false
init_path = "{shutil.which('tini-static')}"
log_driver = "k8s-file"
[engine]
runtime = "runc"
cgroup_manager = "cgroupfs"
events_logger = "file"
"""


@functools.cache
def hide_machine_state():
    """podman keeps locks, caches and addresses outside of its storage."""
    prepare_machine()
    for path in ("/dev/shm", "/var/lib"):
        command("mount", "-t", "tmpfs", "tmpfs", path)


class Podman:
    """Has a storage of its own. `user` is an `OrdinaryUser`, or None for root."""

    def __init__(self, user=None):
        hide_machine_state()
        self.directory = tempfile.mkdtemp(prefix="podman-")
        Path(self.directory, "containers.conf").write_text(CONFIGURATION)
        self.options = dict(user.options) if user else {"env": os.environ}
        self.options["env"] = {**self.options["env"], "CONTAINERS_CONF": self.directory + "/containers.conf"}
        if user:
            user.give(self.directory)

    def __call__(self, *arguments, check=True):
        storage = ("--root", self.directory + "/storage", "--runroot", self.directory + "/run",
                   "--storage-driver", "overlay")
        done = subprocess.run(["podman", *storage, *arguments], capture_output=True, text=True, check=False,
                              stdin=subprocess.DEVNULL, timeout=60 * SLOWNESS, **self.options)
        if check and done.returncode != 0:
            raise AssertionError(f"podman {' '.join(arguments)}: exit {done.returncode}\n{done.stdout}{done.stderr}")
        return done

    def pull(self, image):
        return self("pull", "--quiet", image).stdout.strip()

    def remove(self):
        self("rm", "--all", "--force", "--time", "0", check=False)
        self("system", "migrate", check=False)  # It ends the process that holds a user's namespaces.
        subprocess.run(["umount", "--lazy", self.directory + "/storage/overlay"], capture_output=True, check=False)
        shutil.rmtree(self.directory, ignore_errors=True)
