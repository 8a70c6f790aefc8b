"""Provides command prefixes that keep a measured program apart from the machine.

The program gets only loopback, and all its processes end with it. A shell stays as process 1 to reap orphans.
"""
import contextlib
import os
import shlex
from collections.abc import Iterator
from pathlib import Path

from records import Failure

NAMESPACES = ["--net", "--pid", "--kill-child", "--mount-proc"]
CGROUPS = Path("/sys/fs/cgroup")


@contextlib.contextmanager
def unprivileged() -> Iterator[list[str]]:
    yield ["unshare", "--map-root-user", *NAMESPACES, "sh", "-ec",
           f'ip link set lo up; mount -t tmpfs -o ro none {CGROUPS}; '
           'unshare --map-user=65534 --map-group=65534 "$@"; exit', "sh"]


@contextlib.contextmanager
def by_itself() -> Iterator[list[str]]:
    """The program makes its own namespaces, as root."""
    require_root()
    yield []


@contextlib.contextmanager
def root_with_cgroups() -> Iterator[list[str]]:
    """The program sees new cgroups as the roots, so it cannot touch those of an installed Nomad or agent."""
    require_root()
    enter, prepare = [], ["ip link set lo up"]
    with contextlib.ExitStack() as stack:
        for line in Path("/proc/mounts").read_text(encoding="utf-8").splitlines():
            _, place, kind, options, *_ = line.split()
            if kind not in ("cgroup", "cgroup2") or not Path(place).is_relative_to(CGROUPS):
                continue
            # With cgroup v2, a group that has processes gives its children no controllers.
            parent = Path(place + own_cgroup(options) if kind == "cgroup" else place)
            group = stack.enter_context(new_cgroup(parent))
            enter.append(f"echo 0 >{shlex.quote(str(group))}/cgroup.procs")
            prepare.append(f"umount {place}; mount -t {kind} -o {options} none {place}")
            if kind == "cgroup2":
                prepare.append(f"mkdir {place}/main; echo 0 >{place}/main/cgroup.procs")
        yield ["unshare", *NAMESPACES, "sh", "-ec", "; ".join([*enter, 'exec "$@"']), "sh",
               "unshare", "--cgroup", "sh", "-ec", "; ".join([*prepare, '"$@"; exit']), "sh"]


def require_root() -> None:
    if os.geteuid() != 0:
        raise Failure("this part needs root")


def own_cgroup(mount_options: str) -> str:
    lines = (line.split(":", 2) for line in Path("/proc/self/cgroup").read_text(encoding="utf-8").splitlines())
    return next(path for _, names, path in lines if names.split(",")[0] in mount_options.split(","))


@contextlib.contextmanager
def new_cgroup(parent: Path) -> Iterator[Path]:
    group = parent / f"cluster-bench-{os.getpid()}"
    group.mkdir()
    try:
        for name in ("cpuset.cpus", "cpuset.mems"):
            if (parent / name).exists() and (group / name).exists():
                (group / name).write_bytes((parent / name).read_bytes())
        yield group
    finally:
        for folder, _, _ in os.walk(group, topdown=False):
            os.rmdir(folder)
