"""Finds the cluster of a `Cluster`, by the rules of the command line."""
from __future__ import annotations

import json
import os
from dataclasses import dataclass
from pathlib import Path

from pylibcluster._enrollment import login
from pylibcluster._errors import InvalidArgument, NotFound
from pylibcluster._runtime import Runtime


@dataclass(frozen=True)
class Target:
    masters: str = ""
    socket: str | None = None
    certificates: str = ""  # A folder. Empty: plain text.
    context: str = ""  # A directory of `cluster login`, which replaces all of these.
    is_task: bool = False  # The library finds everything in the identity of this task.

    async def open_runtime(self) -> Runtime:
        if self.is_task:
            return Runtime()
        if self.context:
            await login(self.context)  # Renews the certificate if that is due.
            return Runtime(credentials=self.context)
        if not self.certificates:
            return Runtime(insecure=True)
        certificate, key, authorities = files = [f"{self.certificates}/{name}.pem" for name in ("cert", "key", "ca")]
        if missing := [file for file in files if not os.access(file, os.R_OK)]:
            raise InvalidArgument(f"cannot read {missing[0]}; certificates= names a folder of `cluster certs`")
        return Runtime(certificate=certificate, key=key, authorities=authorities)


def find_cluster(masters: str, certificates: str, insecure: bool) -> Target:
    if certificates and insecure:
        raise InvalidArgument("certificates= and insecure= exclude each other")
    masters = masters or os.environ.get("CLUSTER_MASTERS", "")
    if masters.startswith("unix:"):
        return Target(socket=masters.removeprefix("unix:"))
    found = Target(masters, certificates=os.environ.get("CLUSTER_CERTS", "")) if masters else _default_cluster()
    if found.masters and (certificates or insecure):
        return Target(found.masters, certificates=certificates)
    if masters and not found.certificates:
        raise InvalidArgument("masters that are named need certificates= or CLUSTER_CERTS; or insecure=True, where "
                              "they speak plain text")
    return found


def find_token(given: str | None) -> str | None:
    """Takes a token or the name of its file."""
    named = (os.environ.get("CLUSTER_TOKEN", "") if given is None else given).strip("\ufeff \t\r\n")
    if not named or named.isdigit():  # In a piece of work, the variable has the fencing token.
        return None
    if not named.startswith("cluster_") and os.path.isfile(named):
        data = Path(named).read_bytes()
        named = data.decode("utf-16" if b"\0" in data else "utf-8-sig", errors="replace").strip()
    if not named.startswith("cluster_"):
        raise InvalidArgument("a token begins with cluster_, or is the name of a file with one")
    return named


def _default_cluster() -> Target:
    home = Path(os.environ.get("HOME", "/"))
    settings = Path(os.environ.get("XDG_CONFIG_HOME") or home / ".config", "cluster")
    has_directory = bool(os.environ.get("CLUSTER_DIR"))
    name = "local" if has_directory else os.environ.get("CLUSTER_CONTEXT", "")
    if not name and os.environ.get("CLUSTER_IDENTITY"):
        return Target(is_task=True)
    if not name and os.path.isfile(settings / "current-context"):
        name = (settings / "current-context").read_text().strip()
    if name and name != "local":
        if not os.path.isdir(settings / "contexts" / name):
            raise NotFound(f"there is no context {name}; `cluster context list` shows them")
        return Target(context=str(settings / "contexts" / name))
    directory = _local_directory()
    state = Path(os.environ.get("XDG_STATE_HOME") or home / ".local/state")
    node = directory if has_directory else Path("/var/lib/cluster/node") if os.geteuid() == 0 else state / "cluster-node"
    if not os.path.exists(directory / "cluster.json") and os.path.exists(node / "socket"):
        return Target(socket=str(node))
    return _local_cluster(directory)


def _local_directory() -> Path:
    for variable, below in (("CLUSTER_DIR", ""), ("XDG_STATE_HOME", "cluster"), ("HOME", ".local/state/cluster")):
        if value := os.environ.get(variable):
            return Path(value, below).absolute()
    return Path(f"/tmp/cluster-{os.getuid()}")


def _local_cluster(directory: Path) -> Target:
    file = directory / "cluster.json"
    if not file.exists():
        raise NotFound(f"no cluster found in {directory}; start one with `cluster up`, or name its masters in "
                       "Cluster(\"HOST:PORT\") or CLUSTER_MASTERS")
    try:
        root = json.loads(file.read_bytes())
        masters = ",".join(master["endpoint"] for master in root["masters"])
        words = [word for master in root["masters"] for word in master.get("arguments", [])]
    except (OSError, ValueError, KeyError, TypeError) as problem:
        raise InvalidArgument(f"cannot read {file}, which `cluster up` writes: {problem!r}") from None
    origin = Path(words[words.index("--dir") + 1]).parent if "--dir" in words else directory
    if origin.exists() and not origin.samefile(directory):
        raise NotFound(f"{directory} is a copy of {origin} and does not run; `cluster up` makes it a cluster of its own")
    return Target(masters, certificates="" if root.get("insecure") else f"{directory}/certs/client-local")
