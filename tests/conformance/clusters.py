"""The two kinds of cluster on which every conformance test runs. CLUSTER_TEST_KIND selects "local" or "secure"."""
from __future__ import annotations

import atexit
import functools
import json
import os
import shlex
import shutil
import signal
import ssl
import sys
import tempfile
import unittest
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[2]
sys.path[1:1] = [str(ROOT / "tools/acceptance.d"), str(ROOT / "tests/system")]
import harness  # noqa: E402
from bare_machines import Network  # noqa: E402
from client import CREDENTIALS, Address  # noqa: E402
from manual_setup import Reader  # noqa: E402
from namespaces import INSIDE, address, command, run_in_namespaces, why_not  # noqa: E402


class LocalCluster(harness.Cluster):
    """A cluster from `cluster up`, with plain HTTP. It can have permissions only if it has certificates."""

    def __init__(self, *master_options: str, masters: int = 1, agents: int = 1, cpus: int = 4, mem: int = 1024,
                 has_certificates: bool = False) -> None:
        super().__init__("--masters", str(masters), "--agents", str(agents), "--agent-cpus", str(cpus), "--agent-mem",
                         str(mem), "--http-port", str(harness.free_ports(1)[0]), *master_options,
                         *([] if has_certificates else ["--insecure"]))

    @staticmethod
    def own_host() -> str:
        """Returns the address at which nodes reach this process."""
        return "127.0.0.1"

    def http(self, name: str) -> Address:
        arguments = self.daemons()[name]["arguments"]
        host, _, port = arguments[arguments.index("--http") + 1].rpartition(":")
        return host, int(port)

    def log(self, name: str) -> str:
        return Path(self.directory, f"log/{name}.log").read_text(encoding="utf-8")

    def restart_agent(self, resources: str) -> None:
        path = Path(self.directory, "cluster.json")
        description = json.loads(path.read_text(encoding="utf-8"))
        arguments = description["agents"][0]["arguments"]
        arguments[arguments.index("--resources") + 1] = resources
        path.write_text(json.dumps(description), encoding="utf-8")
        self.kill("agent-1")
        self.start("agent-1")


@functools.cache
def network() -> Network:
    """Returns the network of all secure clusters of this process."""
    if not os.environ.get(INSIDE):
        raise unittest.SkipTest(why_not("--mount", "--net") or "the file must end with clusters.main()")
    command("ip", "link", "set", "lo", "up")
    directory = tempfile.mkdtemp(prefix="cluster-conformance-")
    atexit.register(shutil.rmtree, directory, ignore_errors=True)
    return Network(Path(directory), Path(harness.PROGRAM).resolve())


class SecureCluster:
    """A machine for each node, from `cluster create` and `join`. Clients use HTTPS and the administrator's token."""

    def __init__(self, *master_options: str, masters: int = 1, agents: int = 1, cpus: int = 4, mem: int = 1024,
                 has_certificates: bool = True) -> None:
        assert has_certificates
        options = f"--no-agent {shlex.join(master_options)}"
        commands = {"master-1": f"cluster create {options}"}
        commands |= {f"master-{one + 1}": f"cluster join TOKEN --as master {options}" for one in range(1, masters)}
        commands |= {f"agent-{one + 1}": f"cluster join TOKEN --resources 'cpus:{cpus};mem:{mem}'" for one in range(agents)}
        self.machines = {name: network()[f"host-{len(network()) + 1}"] for name in commands}
        self.home = tempfile.mkdtemp(dir=network().directory)
        reader = Reader()
        for name, line in commands.items():
            reader.type(self.machines[name], line)
        self("login", reader.tokens["user"], check=True)
        harness.until(lambda: self("members").stdout.count(" voter ") == masters, 60, "all masters vote")
        context = ssl.create_default_context(cafile=f"{self.home}/.config/cluster/contexts/default/pki/ca.pem")
        token = self("tokens", "make", check=True).stdout.strip()
        CREDENTIALS.update({self.http(name): (context, token) for name in commands})

    @staticmethod
    def own_host() -> str:
        network()
        return address(254)

    def __call__(self, *arguments: str, **options: Any) -> Any:
        return harness.program(*arguments, env={"HOME": self.home}, **options)

    def json(self, *arguments: str) -> Any:
        return json.loads(self(*arguments, "--json", check=True).stdout)

    def http(self, name: str) -> Address:
        return self.machines[name].address, 5050 if name.startswith("master") else 5051

    def log(self, name: str) -> str:
        return self.machines[name].log.read_text(encoding="utf-8")

    def leader(self) -> str:
        return f"master-{self.json('status', '--wait', f'{30 * harness.SLOWNESS:.0f}s')['leader']}"

    def kill(self, name: str) -> None:
        machine = self.machines[name]
        os.killpg(machine.node.pid, signal.SIGKILL)
        machine.node.wait()
        harness.until(lambda: not machine.run(f"ss -Hltn sport = {self.http(name)[1]}"), 10, f"{name} has ended")

    def start(self, name: str, *options: str) -> None:
        self.machines[name].start(f"cluster join {shlex.join(options)}")

    def restart_agent(self, resources: str) -> None:
        self.kill("agent-1")
        self.start("agent-1", "--resources", resources)

    def remove(self) -> None:
        for machine in self.machines.values():
            machine.power_off()


Cluster = {"local": LocalCluster, "secure": SecureCluster}[os.environ.get("CLUSTER_TEST_KIND", "local")]
IS_SECURE = Cluster is SecureCluster


def main() -> None:
    if IS_SECURE:
        run_in_namespaces("--net")
    else:
        unittest.main()
