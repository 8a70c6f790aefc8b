"""Docker's own engine from Debian's packages, for a run that has called `machines.go_apart`."""
from __future__ import annotations

import contextlib
import os
import pathlib
import subprocess
import tempfile
from typing import Iterator

import docker_setup
import installation
import local_mesos

# The engine writes a key to /etc/docker, and containerd creates a directory in /opt.
START = """mkdir -p /etc/docker && mount -t tmpfs tmpfs /etc/docker && mount -t tmpfs tmpfs /opt &&
           dockerd "$@"; exit"""


def install(cache: installation.Cache) -> str:
    """Returns a PATH with the engine and its clients."""
    installation.require(runc="runc", iptables="iptables")
    return (f"{docker_setup.install(cache)}:{cache.debian('docker.io')}/usr/sbin:"
            f"{cache.debian('containerd')}/usr/bin:/usr/sbin:/usr/bin")


@contextlib.contextmanager
def running(path: str) -> Iterator[dict[str, str]]:
    """Yields the environment for clients. All containers end with the engine's PID namespace."""
    with tempfile.TemporaryDirectory(prefix="cluster-acceptance-dockerd-") as directory:
        home = pathlib.Path(directory)
        environment = {"PATH": path, "HOME": directory, "DOCKER_HOST": f"unix://{home}/socket"}
        command = ["unshare", "--pid", "--kill-child", "--mount-proc", "sh", "-c", START, "sh",
                   "--host", environment["DOCKER_HOST"], "--data-root", f"{home}/data",
                   "--cgroup-parent", home.name, "--dns", "127.0.0.1"]
        with (home / "dockerd.log").open("w") as log:
            engine = subprocess.Popen(command, env=environment, cwd=home, stdout=log, stderr=log)

        def version() -> str:
            if engine.poll() is not None:
                local_mesos.show_logs(directory)
                raise local_mesos.Failure("Docker's engine has exited")
            return subprocess.run(["docker", "version", "--format", "{{.Server.Version}}"],
                                  env=environment, capture_output=True, text=True,
                                  check=False).stdout.strip()

        try:
            print("Docker", local_mesos.until(version, 60, "Docker's engine answers"), flush=True)
            yield environment
        finally:
            engine.kill()
            engine.wait()
            local_mesos.until(lambda: not local_mesos.processes_below(directory), 30,
                              "Docker's engine ends")
            local_mesos.until(lambda: remove_cgroups(home.name), 30, "Docker's containers end")


def remove_cgroups(parent: str) -> bool:
    """Raises OSError while one of them has processes."""
    for path, _, _ in os.walk("/sys/fs/cgroup", topdown=False):
        if parent in path.split("/"):
            os.rmdir(path)
    return True
