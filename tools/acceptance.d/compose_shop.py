"""Two web shops from one Compose file, used during a firewall reload and while an agent and the leader die."""
from __future__ import annotations

import collections.abc
import http.client
import json
import os
import pathlib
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

PORTS = {"books": 8080, "games": 8081}


class Customer(threading.Thread):
    """Places one order after the other, and repeats each until the shop acknowledges it."""

    def __init__(self, project: str, url: str) -> None:
        super().__init__(daemon=True)
        self.project = project
        self.url = url
        self.acknowledged: list[str] = []
        self.longest_wait = 0.0
        self.last_error = ""
        self.is_done = False

    def connect(self) -> http.client.HTTPConnection:
        return http.client.HTTPConnection(self.url.removeprefix("http://"), timeout=5)

    def request(self, method: str, path: str, body: str | None = None) -> str:
        connection = self.connect()
        try:
            connection.request(method, path, body, {"Host": f"{self.project}.test"})
            response = connection.getresponse()
            text = response.read().decode()
            if response.status >= 400:
                raise OSError(f"{response.status}: {text}")
            return text
        except (OSError, http.client.HTTPException) as error:
            raise OSError(f"{method} {path}: {error}") from error
        finally:
            connection.close()

    def run(self) -> None:
        while not self.is_done:
            order = f"{self.project}-{len(self.acknowledged):05}"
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
        print(f"{self.project}: {len(self.acknowledged)} orders {when}", flush=True)

    def expect_own_orders(self) -> None:
        def is_packed() -> bool:
            rows = dict(line.split("|") for line in self.request("GET", "/orders").split())
            if missing := [order for order in self.acknowledged if order not in rows]:
                raise local_mesos.Failure(f"the shop has lost {len(missing)} acknowledged orders: {missing[:5]}")
            if foreign := [order for order in rows if not order.startswith(self.project)]:
                raise local_mesos.Failure(f"{self.project} has orders of another project: {foreign[:5]}")
            return all(rows[order] == "t" for order in self.acknowledged)

        local_mesos.until(is_packed, 30, "the worker has packed all orders")
        print(f"{self.project}: all {len(self.acknowledged)} acknowledged orders are there and packed; the longest "
              f"took {self.longest_wait:.1f} s", flush=True)


def output_of(command: str) -> str:
    return subprocess.run(command.split(), stdout=subprocess.PIPE, text=True, check=True).stdout


def deploy_arguments(project: str, images: str) -> list[str]:
    return ["--wait=5m", "--project", project, "--var", f"IMAGES={images}", "--var", f"PORT={PORTS[project]}",
            str(shop_images.SHOP / "compose.yaml")]


def deploy(shop: local_mesos.Operator, project: str, images: str, expected: str) -> str:
    """Returns the shop's URL. `expected` is the outcome for each of its services."""
    began = time.monotonic()
    output = shop.run("deploy", "--json", *deploy_arguments(project, images))
    events = [json.loads(line) for line in output.splitlines()]
    for event in events:
        print(f"  {event['name'] or project}: {event['text']}")
    if {one["name"] for one in events if one["kind"] == expected} != {"web", "worker", "db", "cache"}:
        raise local_mesos.Failure(f"not all services of {project} are {expected}:\n{output}")
    print(f"{project}: {expected} after {time.monotonic() - began:.1f} s", flush=True)
    return next(str(one["text"]) for one in events if one["kind"] == "url")


def expect_isolation(shop: local_mesos.Operator) -> None:
    for project in PORTS:
        address = shop.ready(f"{project}~db")[0]["address"]
        probe = f"import socket; s = socket.socket(); s.settimeout(3); print(s.connect_ex(('{address}', 5432)))"
        is_reached = shop.run("exec", "books~worker", "--", "python3", "-c", probe).strip() == "0"
        if is_reached != (project == "books"):
            raise local_mesos.Failure(f"books {'reaches' if is_reached else 'misses'} the database of {project}")


def use(shop: local_mesos.Operator, images: str, restart: collections.abc.Callable[[], object],
        hosts: list[str]) -> None:
    """`hosts` has, for each machine, the prefix that runs a command there."""
    cluster = shop.cluster
    customers = [Customer(project, deploy(shop, project, images, "deployed")) for project in PORTS]

    def expect_more(when: str) -> None:
        for one in customers:
            one.expect_more(when)

    for customer in customers:
        deploy(shop, customer.project, images, "unchanged")
        customer.start()
    expect_more("after the first deployment")
    expect_isolation(shop)

    for host in hosts:
        output_of(f"{host} nft flush ruleset")  # Debian's /etc/nftables.conf begins with this.
    expect_more("after a firewall reload")
    expect_isolation(shop)

    agent = shop.ready("books~db")[0]["hostname"]
    cluster.kill(agent)
    expect_more(f"without {agent}, where a database runs")
    local_mesos.until(lambda: shop.state_of(agent) == "unreachable", 60, f"{agent} is unreachable")
    local_mesos.until(lambda: len(shop.ready("books~web")) == 2, 60, "the other agents run the web servers")
    expect_more(f"after {agent} became unreachable")
    leader = cluster.leader()
    cluster.kill(leader)
    expect_more(f"without {leader}, which led")
    restart()
    local_mesos.until(lambda: shop.state_of(agent) == "registered", 60, f"{agent} is back")
    expect_more(f"after {agent} and {leader} have started again")
    for customer in customers:
        customer.is_done = True
        customer.join()

    shop.run("projects", "remove", "books")
    deploy(shop, "books", images, "deployed")
    for customer in customers:
        customer.expect_own_orders()


def run_here(build: pathlib.Path, images: str) -> None:
    def network() -> set[str]:
        return set((output_of("nft list tables") + output_of("ip -4 route show table all")).splitlines())

    before = network()
    with local_mesos.Cluster(build) as cluster:
        shop = local_mesos.Operator(cluster)
        use(shop, images, lambda: shop.run("up"), [""])
        shop.run("down", "--yes")
        processes = [pathlib.Path(f"/proc/{one}/cmdline").read_text().replace("\0", " ")
                     for one in local_mesos.processes_below(cluster.home)]
        if left := [*(network() - before), *processes]:
            raise local_mesos.Failure(f"`cluster down` has left: {left}")
        print("nothing is left on the machine", flush=True)


def run_on_machines(build: pathlib.Path, images: str) -> None:
    hosts = [f"nsenter --net=/run/netns/machine-{machine}" for machine in machines.MACHINES]

    def has_port_rules() -> bool:
        return any(f" {PORTS['books']} " in output_of(f"{host} nft list ruleset") for host in hosts)

    with machines.Machines(build) as cluster:
        shop = local_mesos.Operator(cluster)
        use(shop, images, cluster.restart, hosts)
        if not has_port_rules():
            raise local_mesos.Failure("no rule leads to the tasks of a running shop")
        for project in PORTS:
            shop.run("projects", "remove", project)
        local_mesos.until(lambda: not has_port_rules(), 60, "the rules for ports end with their services")
    machines.expect_nothing(cluster.directory)
    print("nothing is left of the machines", flush=True)


def run(build: pathlib.Path, cache: installation.Cache) -> None:
    shop_images.check_packages()
    if os.geteuid() != 0:
        raise installation.Missing("only an agent of root gives tasks a network of their own")
    with tempfile.TemporaryDirectory(prefix="cluster-acceptance-images-") as directory:
        os.chmod(directory, 0o711)
        images = shop_images.make(pathlib.Path(directory), cache)
        for where in ("one machine", "three machines"):
            print(f"\non {where}", flush=True)
            machines.run_apart(__file__, str(build), images, where)
        print("\nas a developer under a quota", flush=True)
        machines.run_apart(str(pathlib.Path(__file__).with_name("compose_team.py")), str(build), images)


def end(*_: object) -> None:
    signal.signal(signal.SIGTERM, signal.SIG_IGN)  # A second one must not interrupt the cleaning.
    sys.exit("ended by a signal")


def main() -> int:
    signal.signal(signal.SIGTERM, end)
    build, images, where = sys.argv[1:]
    machines.go_apart()  # The scenario flushes the firewall, so it must never run in the machine's own network.
    try:
        (run_here if where == "one machine" else run_on_machines)(pathlib.Path(build), images)
    except local_mesos.Failure as failure:
        print(f"on {where}: {failure}", flush=True)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
