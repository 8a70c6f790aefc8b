"""While orders arrive, a disk fills, the database's machine is destroyed, and then two of three masters.

Each time, the administrator runs the command that `cluster doctor` prints, and a node crashes during the recovery.
disaster_replicas.py does the same for a replicated database.
"""
from __future__ import annotations

import datetime
import os
import pathlib
import re
import shlex
import signal
import subprocess
import sys
import tempfile
import time

import compose_shop
import compose_team
import disaster_replicas
import docker_setup
import installation
import machines
import manual_setup
import shop_images
from bare_machines import Machine, Network
from local_mesos import Failure, until
from shipped_machines import ShippedNetwork

PROJECT = "books"
PATIENCE = 180


class DatedOrders(list[str]):
    """Remembers when each order was acknowledged."""

    def __init__(self) -> None:
        super().__init__()
        self.times: dict[str, float] = {}

    def append(self, order: str) -> None:
        self.times[order] = time.time()
        super().append(order)


class Site:
    def __init__(self, network: Network, registry: str) -> None:
        self.network = network
        self.registry = registry
        self.laptop = network["laptop"]
        self.reader = manual_setup.Reader()
        self.masters: list[Machine] = []
        self.customer = compose_shop.Customer(PROJECT, "")
        self.customer.acknowledged = self.orders = DatedOrders()
        self.forfeited: set[str] = set()

    def set_up(self, name: str, command: str) -> None:
        machine = self.network[name]
        subprocess.run(["mkfs.ext4", "-q", "-m0", machine.disk / "image", "2G"], check=True, stdout=subprocess.DEVNULL)
        machine.run("mkdir /var/lib/cluster; mount -o loop /var/lib/image /var/lib/cluster")
        is_master = "create" in command or "--as master" in command
        self.reader.type(machine, f"{command} --insecure-registry {self.registry}{' --ingress' * is_master}")
        if is_master:
            self.masters.append(machine)

    def await_voters(self) -> None:
        until(lambda: self.laptop.run("cluster members").count(" voter ") == 3, PATIENCE, "three masters vote")

    def database(self) -> dict[str, str]:
        return dict(self.laptop.query(f"instances {PROJECT}~db")[0])

    def advice(self, words: str) -> tuple[str, str]:
        """Returns doctor's first command with these words, and the text before it."""
        report = ""

        def ask() -> re.Match[str] | None:
            nonlocal report
            report = self.laptop.attempt("cluster doctor").stdout
            return re.search(rf"(.*)`((?:sudo )?cluster {words}[^`]*)`", report)

        try:
            found = until(ask, PATIENCE, f"doctor prints `cluster {words}`")
        finally:
            print(f"$ cluster doctor\n{report}", flush=True)
        assert found is not None
        return found[2], found[1]

    def follow(self, words: str) -> str:
        command = self.advice(words)[0]
        output = self.laptop.run(command)
        print(f"$ {command}", "" if "token" in words else output, sep="\n", flush=True)
        return output

    def destroy(self, *lost: Machine) -> None:
        self.masters = [one for one in self.masters if one not in lost]
        self.customer.url = self.masters[0].address
        for machine in lost:
            print(f"\ndestroying {machine.name}", flush=True)
            machine.run("ip link set eth0 down")
            machine.power_off()
            (machine.disk / "image").unlink()

    def crash(self, machine: Machine) -> None:
        """Kills the node and starts it again, as its unit would. Its tasks continue."""
        print(f"the node of {machine.name} crashes", flush=True)
        assert machine.node is not None
        os.killpg(machine.node.pid, signal.SIGKILL)
        machine.node.wait()
        # A process counts as dead before its last thread has ended, which frees the lock.
        holds_lock = 'grep ":$(stat -c %i /var/lib/cluster/node/node.lock) " /proc/locks'
        until(lambda: machine.attempt(holds_lock).returncode == 1, PATIENCE, "the node has ended")
        machine.start("cluster node", last_words="")
        until(lambda: machine.attempt("cluster status").returncode == 0 and any(
            one["hostname"] == machine.name and one["state"] == "registered" for one in self.laptop.query("agents")),
            PATIENCE, f"{machine.name} is back")

    def add_master(self, name: str) -> None:
        self.reader.tokens["master"] = self.follow("join-tokens create master")
        self.set_up(name, "sudo cluster join --as master TOKEN")

    def await_backup(self) -> float:
        """Waits for a backup that has all orders so far, and returns their time."""
        now = time.time()
        until(lambda: any(row.get("backed_up_at") and seconds_of(row["backed_up_at"]) > now
                          for row in self.laptop.query("volumes")), PATIENCE, "the database has a new backup")
        return now

    def expect_orders(self, when: str, lost_between: tuple[float, float] = (0, 0)) -> None:
        self.customer.expect_more(when)
        expected = set(self.orders) - self.forfeited
        rows = until(lambda: self.customer.request("GET", "/orders"), PATIENCE, "the shop lists its orders")
        missing = expected - {line.split("|")[0] for line in rows.split()}
        if wrong := sorted(one for one in missing if not lost_between[0] <= self.orders.times[one] <= lost_between[1]):
            raise Failure(f"{len(wrong)} orders are missing {when}: {wrong[:5]}")
        self.forfeited |= missing
        print(f"{len(missing)} of {len(expected)} orders are lost, none of them older than the last backup", flush=True)


def seconds_of(text: str) -> float:
    return datetime.datetime.fromisoformat(text).timestamp()


def open_shop(site: Site) -> None:
    site.set_up("first", "sudo cluster create")
    for name in ("second", "third"):
        site.set_up(name, "sudo cluster join --as master TOKEN")
    site.reader.type(site.laptop, "cluster login TOKEN")
    site.laptop.run(shlex.join(["cluster", "deploy", *compose_shop.deploy_arguments(PROJECT, site.registry),
                                *(str(shop_images.SHOP / name) for name in ("routes.yaml", "backups.yaml"))]))
    site.await_voters()
    site.customer.url = site.masters[0].address
    site.customer.start()
    site.expect_orders("after the deployment")


def fill_disk(site: Site) -> None:
    host = site.database()["hostname"]
    print(f"\na job fills the disk of {host}", flush=True)
    (site.laptop.disk / "home/export.toml").write_text(f"""
        name = "export"
        shell = "while fallocate -l 16M out/$((n += 1)); do :; done; cat /dev/zero >out/rest; true"
        volumes = ["export:out"]
        placement = [{{ attribute = "hostname", rule = "is", value = "{host}" }}]""")
    site.laptop.run("cluster submit --wait export.toml")
    site.advice("volumes remove")
    site.crash(site.network[host])
    site.follow("volumes remove")
    until(lambda: "disk is full" not in site.laptop.attempt("cluster doctor").stdout, PATIENCE, "the disk has room")
    site.expect_orders("after the full disk")


def lose_database(site: Site) -> None:
    covered = site.await_backup()
    site.customer.expect_more("after a backup")
    site.destroy(site.network[site.database()["hostname"]])
    destroyed = time.time()
    command = site.advice("replace-machine")[0]
    plan = site.laptop.run(f"""{command} &
        until cluster volumes restores --json | grep step >/dev/null; do kill -0 $!; sleep 0.1; done
        kill $! || true""")
    print(f"$ {command}\n{plan}\nthe command is interrupted", flush=True)
    site.crash(site.network[site.laptop.query("volumes restores")[0]["target_hostname"]])
    print(f"$ {command}\n{site.laptop.run(command)}", flush=True)
    [restored] = map(seconds_of, re.findall(r"restore volume \S+ as of (\S+)", plan))
    if restored < covered:
        raise Failure("an older backup than the last one was restored")
    # The response to the last order may have been under way for as long as the customer waits.
    site.expect_orders("after the machine was replaced", (restored, destroyed + 5))
    site.add_master("fourth")
    site.reader.tokens["agent"] = site.laptop.run("cluster join-tokens create agent")
    site.set_up("worker", "sudo cluster join TOKEN")
    site.await_voters()


def lose_quorum(site: Site) -> None:
    database = site.database()
    authority = site.laptop.query("ca show")["fingerprint"]
    site.destroy(*(one for one in site.masters if one.name != database["hostname"]))
    command, place = site.advice("recover")
    [survivor] = [one for one in site.network.values() if f"({one.address}:" in place]
    print(f"{survivor.name}$ {command}\n{survivor.start(command)}", flush=True)
    site.follow("replace-machine")
    site.crash(survivor)
    site.follow("replace-machine")
    site.expect_orders("after the quorum was recovered")
    agents = {one["hostname"] for one in site.laptop.query("agents") if one["state"] != "gone"}
    if (site.database()["task"], site.laptop.query("ca show")["fingerprint"], agents) != (
            database["task"], authority, {survivor.name, "worker"}):
        raise Failure("the recovery has changed the database's task, the CA or an agent")
    for name in ("fifth", "sixth"):
        site.add_master(name)
    site.await_voters()
    site.await_backup()
    try:
        until(lambda: site.laptop.attempt("cluster doctor").returncode == 0, PATIENCE, "doctor finds no problem")
    finally:
        print(site.laptop.attempt("cluster doctor").stdout, flush=True)
    site.expect_orders("with three masters again")


def run(build: pathlib.Path, cache: installation.Cache) -> None:
    shop_images.check_packages()
    if os.geteuid() != 0 or not os.path.exists("/dev/loop-control"):
        raise installation.Missing("it needs root and loop devices")
    machines.run_apart(disaster_replicas.__file__, str(build))
    with tempfile.TemporaryDirectory(prefix="cluster-acceptance-images-") as directory:
        machines.run_apart(__file__, str(build), shop_images.make(pathlib.Path(directory), cache))


def main() -> None:
    signal.signal(signal.SIGTERM, compose_shop.end)
    build, images = sys.argv[1:]
    machines.go_apart()
    with tempfile.TemporaryDirectory(prefix="cluster-acceptance-") as directory, ShippedNetwork(
            pathlib.Path(directory), pathlib.Path(build, "apps/cluster/cluster"), ports=[80]) as network:
        registry = docker_setup.Registry(machines.address(254))
        for name in ("web", "postgres", "redis"):
            compose_team.push(registry, images, name)
        site = Site(network, registry.address)
        for step in (open_shop, fill_disk, lose_database, lose_quorum):
            step(site)


if __name__ == "__main__":
    main()
