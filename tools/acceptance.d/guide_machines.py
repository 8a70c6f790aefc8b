"""Gives bare machines what docs/start/from-mesos.md requires: names, software, and firewalls with its ports."""
from __future__ import annotations

import pathlib
import re
import shutil
import socket
import subprocess
import tempfile

import installation
import machines
import steps
from bare_machines import Machine
from local_mesos import Failure

GUIDE = steps.ROOT / "docs/start/from-mesos.md"
SOFTWARE = pathlib.Path("/opt")
LIBRARIES = pathlib.Path("/usr/local/lib")
# Like a cloud's security group, it sees packets before address translation, and the agent cannot add exceptions.
FIREWALL = """
table inet site {{
  chain arriving {{
    type filter hook prerouting priority mangle; policy drop;
    iifname != "eth0" accept
    ct state established,related accept
    {rules}
  }}
}}"""


def go_apart() -> None:
    """Enters namespaces in which only this process, and the machines that it boots, see installed software."""
    machines.go_apart()
    installation.require(nft="nftables")
    socket.sethostname("laptop")
    for path in (SOFTWARE, LIBRARIES):
        upper, work = tempfile.mkdtemp(dir="/run"), tempfile.mkdtemp(dir="/run")
        shutil.copymode(path, upper)
        subprocess.run(["mount", "-t", "overlay", "-o", f"lowerdir={path},upperdir={upper},workdir={work}", "overlay",
                        path], check=True)


def install(path: pathlib.Path, name: str) -> pathlib.Path:
    subprocess.run(["cp", "-RT", path.resolve(), SOFTWARE / name], check=True)
    subprocess.run(["chmod", "-R", "a+rX", SOFTWARE / name], check=True)
    return SOFTWARE / name


def libmesos_of(build: pathlib.Path) -> pathlib.Path:
    library = build / "src/adapters/jni/libmesos.so"
    if not library.exists():
        raise installation.Missing(f"there is no {library}: it needs a JDK when it is built")
    return library


def install_libmesos(build: pathlib.Path) -> pathlib.Path:
    (LIBRARIES / "jni").mkdir(exist_ok=True)
    return pathlib.Path(shutil.copy(libmesos_of(build), LIBRARIES / "jni"))


def firewall_rules(servers: list[Machine]) -> str:
    """Returns a rule for each row of the guide's table of ports."""
    sources = {"machines": f"ip saddr {{ {', '.join(one.address for one in servers)} }}", "machines, laptops": ""}
    rows = re.findall(r"^\| (TCP|UDP) (.*?) \| (.*?) \|", GUIDE.read_text(encoding="utf-8"), re.MULTILINE)
    if not rows:
        raise Failure(f"{GUIDE} has no table of ports")
    return "\n".join(f"{sources[source]} {protocol.lower()} dport {{ {ports.replace(' to ', '-')} }} accept"
                     for protocol, ports, source in rows)


def prepare(servers: list[Machine]) -> None:
    """Everybody resolves the names of the servers. The laptop's name is known only to itself, as on Debian."""
    names = "127.0.0.1 localhost\n" + "".join(f"{one.address} {one.name}\n" for one in servers)
    for server in servers:
        (server.disk / "hosts").write_text(names)
        server.run(f"nft -f - <<'END'{FIREWALL.format(rules=firewall_rules(servers))}\nEND")
    pathlib.Path("/run/hosts").write_text(f"{names}127.0.1.1 laptop\n", encoding="utf-8")
    subprocess.run(["mount", "--bind", "/run/hosts", "/etc/hosts"], check=True)
