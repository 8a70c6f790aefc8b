"""A web shop that was written for Docker Compose: imported, deployed and used while an agent and the leader die."""
from __future__ import annotations

import collections.abc
import http.client
import ipaddress
import os
import pathlib
import re
import shlex
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import time

import installation
import local_mesos
import machines
import shop_images


class Customer(threading.Thread):
    """Places one order after the other, and repeats each until the shop acknowledges it."""

    def __init__(self, shop: local_mesos.Operator) -> None:
        super().__init__(daemon=True)
        self.shop = shop
        self.addresses: list[tuple[str, int]] = []
        self.acknowledged: list[str] = []
        self.longest_wait = 0.0
        self.last_error = ""
        self.is_done = False

    def request(self, method: str, path: str, body: str | None = None) -> str:
        """Asks one of the instances, and another one next time if this fails."""
        if not self.addresses:
            self.addresses = [(one["address"], one["ports"][0]["port"]) for one in self.shop.ready("web")]
        if not self.addresses:
            raise OSError("no instance of web is ready")
        connection = http.client.HTTPConnection(*self.addresses[0], timeout=5)
        try:
            connection.request(method, path, body)
            response = connection.getresponse()
            text = response.read().decode()
            if response.status >= 400:
                raise OSError(f"{response.status}: {text}")
            return text
        except (OSError, http.client.HTTPException) as error:
            self.addresses.pop(0)
            raise OSError(f"{method} {path}: {error}") from error
        finally:
            connection.close()

    def run(self) -> None:
        while not self.is_done:
            order = f"order-{len(self.acknowledged):05}"
            began = time.monotonic()
            while not self.is_done:
                try:
                    self.request("POST", f"/orders/{order}", "a book")
                    self.acknowledged.append(order)
                    break
                except OSError as error:
                    self.last_error = str(error)
                    time.sleep(0.2)
            self.longest_wait = max(self.longest_wait, time.monotonic() - began)
            time.sleep(0.1)

    def expect_more(self, when: str) -> None:
        count = len(self.acknowledged)
        try:
            local_mesos.until(lambda: len(self.acknowledged) >= count + 5, 60, f"orders pass {when}")
        except local_mesos.Failure as failure:
            raise local_mesos.Failure(f"{failure}; the last error was: {self.last_error}") from None
        print(f"{len(self.acknowledged)} orders {when}", flush=True)


class Traces:
    """What the cluster's agents have added to the machine's network."""

    def __init__(self, cluster: local_mesos.Cluster, shop: local_mesos.Operator) -> None:
        self.home = cluster.home
        # The addresses that agents give to services: "# 198.19.32.0/20" stands above their names.
        self.blocks = [ipaddress.ip_network(file.read_text().split()[1])
                       for file in pathlib.Path(cluster.home).glob("agent-*/services/hosts")]
        self.ports = {port["port"] for service in ("cache", "db", "web") for one in shop.ready(service)
                      for port in one["ports"]}
        if not self.blocks or not self.ports or not self.left():
            raise local_mesos.Failure("a running shop has no addresses, ports or rules of the packet filter")

    def is_own(self, line: str) -> bool:
        addresses = [ipaddress.ip_address(one) for one in re.findall(r"\b(?:\d{1,3}\.){3}\d{1,3}\b", line)]
        ports = re.findall(r"--dports? (\d+)", line)
        return any(one in block for one in addresses for block in self.blocks) or any(
            int(port) in self.ports for port in ports)

    def left(self) -> list[str]:
        found = [pathlib.Path(f"/proc/{one}/cmdline").read_text().replace("\0", " ")
                 for one in local_mesos.processes_below(self.home)]
        for command in ("iptables-save", "nft list ruleset", "ip route show table all"):
            if shutil.which(command.split()[0]) is not None:
                output = subprocess.run(command.split(), stdout=subprocess.PIPE, stderr=subprocess.DEVNULL,
                                        text=True, check=True).stdout
                found += [line for line in output.splitlines() if self.is_own(line)]
        return found


def import_and_deploy(shop: local_mesos.Operator, images: str) -> None:
    file = str(shop_images.SHOP / "compose.yaml")
    output = shop.run("import", "--dir", "jobs", "--var", f"IMAGES={images}", file, errors=subprocess.STDOUT)
    print(output, end="", flush=True)
    commands = re.findall(r"^  cluster (.*)", output, re.MULTILINE)
    if not commands:
        raise local_mesos.Failure("`cluster import` does not say how to start the jobs")
    for command in commands:
        shop.run(*shlex.split(command))
    for service, count in (("db", 1), ("cache", 1), ("worker", 1), ("web", 2)):
        local_mesos.until(lambda: len(shop.ready(service)) == count, 60, f"{service} is ready")


def use(shop: local_mesos.Operator, restart: collections.abc.Callable[[], object]) -> None:
    """Places orders while an agent and the leading master are killed, and looks for them afterwards."""
    cluster = shop.cluster
    customer = Customer(shop)
    customer.start()
    customer.expect_more("after the first deployment")

    agent = shop.ready("db")[0]["hostname"]
    cluster.kill(agent)
    customer.expect_more(f"without {agent}, where the database runs")
    local_mesos.until(lambda: shop.state_of(agent) == "unreachable", 60, f"{agent} is unreachable")
    local_mesos.until(lambda: len(shop.ready("web")) == 2, 60, "the other agents run the web servers")
    customer.expect_more(f"after {agent} became unreachable")
    leader = cluster.leader()
    cluster.kill(leader)
    customer.expect_more(f"without {leader}, which led")
    restart()
    local_mesos.until(lambda: shop.state_of(agent) == "registered", 60, f"{agent} is back")
    customer.expect_more(f"after {agent} and {leader} have started again")
    customer.is_done = True
    customer.join()

    def is_packed() -> bool:
        rows = dict(line.split("|") for line in customer.request("GET", "/orders").split())
        missing = [order for order in customer.acknowledged if order not in rows]
        if missing:
            raise local_mesos.Failure(f"the shop has lost {len(missing)} acknowledged orders: {missing[:5]}")
        return all(rows[order] == "t" for order in customer.acknowledged)

    local_mesos.until(is_packed, 30, "the worker has packed all orders")
    print(f"all {len(customer.acknowledged)} acknowledged orders are there and packed; the longest took "
          f"{customer.longest_wait:.1f} s", flush=True)


def run_here(build: pathlib.Path, images: str) -> None:
    with local_mesos.Cluster(build) as cluster:
        shop = local_mesos.Operator(cluster)
        import_and_deploy(shop, images)
        traces = Traces(cluster, shop)
        use(shop, lambda: shop.run("up"))
        shop.run("down")
        if left := traces.left():
            raise local_mesos.Failure("`cluster down` has left:\n" + "\n".join(left))
        print("nothing is left on the machine", flush=True)


def run_on_machines(build: pathlib.Path, images: str) -> None:
    """Call it only in namespaces of its own."""
    with machines.Machines(build) as cluster:
        shop = local_mesos.Operator(cluster)
        import_and_deploy(shop, images)
        use(shop, cluster.restart)
        if not cluster.mapped_ports():
            raise local_mesos.Failure("no rule leads to the tasks of a running shop")
        for service in ("web", "worker", "cache", "db"):
            shop.run("kill", service)
        local_mesos.until(lambda: not cluster.mapped_ports(), 60, "the rules for ports end with their tasks")
    machines.expect_nothing(cluster.directory)
    print("nothing is left of the machines", flush=True)


def run(build: pathlib.Path, _: installation.Cache) -> None:
    shop_images.check_packages()
    if os.geteuid() != 0:
        raise installation.Missing("only an agent of root gives tasks a network of their own")
    with tempfile.TemporaryDirectory(prefix="cluster-acceptance-images-") as directory:
        os.chmod(directory, 0o711)
        images = shop_images.make(pathlib.Path(directory))
        print("\non one machine, with `cluster up`", flush=True)
        run_here(build, images)
        print("\non three machines", flush=True)
        machines.run_apart(__file__, str(build), images)


def end(*_: object) -> None:
    signal.signal(signal.SIGTERM, signal.SIG_IGN)  # A second one must not interrupt the cleaning.
    sys.exit("ended by a signal")


def main() -> int:
    signal.signal(signal.SIGTERM, end)
    try:
        run_on_machines(pathlib.Path(sys.argv[1]), sys.argv[2])
    except local_mesos.Failure as failure:
        print(f"on three machines: {failure}", flush=True)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
