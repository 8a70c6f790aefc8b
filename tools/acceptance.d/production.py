"""Sets up five machines and a laptop as docs/operations/operating.md says, and takes them through the years of a cluster."""
from __future__ import annotations

import http.client
import pathlib
import re
import shutil
import tempfile
import threading
import time

import installation
import machines
from bare_machines import Machine, Network
from local_mesos import Failure, until
from manual_setup import Reader, block_of
from systemd_story import expect

LIFETIME = 20  # Certificates last this many seconds.
NODE = "/var/lib/cluster/node"
SERVICE = """
name = "web"
kind = "service"
instances = 2
shell = "echo $GREETING >index.html; exec busybox httpd -f -p 8080"
secrets = [{ name = "greeting", variable = "GREETING" }]
checks = [{ kind = "tcp", port = 8080, purpose = "readiness", interval = "1s" }]
placement = [{ attribute = "hostname", rule = "unique" }, { attribute = "hostname", rule = "like", value = "%s" }]
"""


def commands_of_manual() -> list[tuple[str, str]]:
    """Returns each machine's name and command."""
    block = block_of("docs/operations/operating.md", "cluster create")
    return re.findall(r"^([\w-]+)\$ +(.*?) *(?:#.*)?$", block, re.MULTILINE)


def answers(address: str) -> bool:
    connection = http.client.HTTPConnection(address, 8080, timeout=3)
    try:
        connection.request("GET", "/")
        return connection.getresponse().read() == b"hello\n"
    except (OSError, http.client.HTTPException):
        return False
    finally:
        connection.close()


def restore_master(machine: Machine, backup: pathlib.Path, old_master: Machine) -> None:
    """Prepares `machine` for `cluster create --secrets-key secrets.key`."""
    shutil.copy(backup, machine.disk / "home/backup")
    shutil.copy(old_master.disk / "cluster/node/pki/secrets.key", machine.disk / "home")
    machine.run(f"cluster restore backup --dir {NODE} --listen {machine.address}:7001")


class Visitor(threading.Thread):
    """Requests the page ten times a second, and tries the next worker after an error, as a load balancer does."""

    def __init__(self, workers: list[Machine]) -> None:
        super().__init__(daemon=True)
        self.workers = workers
        self.results: list[bool] = []
        self.done = threading.Event()

    def run(self) -> None:
        while not self.done.wait(0.1):
            self.results.append(any(answers(worker.address) for worker in list(self.workers)))


class Story:
    def __init__(self, network: Network) -> None:
        self.network = network
        self.masters: list[Machine] = []
        self.workers: list[Machine] = []
        self.visitor = Visitor(self.workers)
        self.laptop = network["laptop"]

    def instances(self) -> dict[str, str]:
        return {one["hostname"]: one["task"] for one in self.laptop.query("instances web") if one["ready"]}

    def expect_health(self) -> None:
        def voters() -> set[str]:
            return {one["endpoint"].split(":")[0] for one in self.laptop.query("members list")
                    if one["role"] == "voter" and one["state"] in ("leads", "up")}
        until(lambda: voters() == {one.address for one in self.masters}, 120, "all masters vote")
        until(lambda: set(self.instances()) == {one.name for one in self.workers}, 120, "each worker has an instance")
        for task in self.instances().values():
            self.laptop.run(f"cluster exec {task} -- true")

    def token(self, kind: str) -> str:
        return self.laptop.run(f"cluster join-tokens create {kind}")

    def six_commands(self) -> None:
        reader = Reader()
        commands = commands_of_manual()
        for name, command in commands:
            print(f"  {name}$ {command}", flush=True)
            creates = "create" in command
            reader.type(self.network[name], command + (f" --certificate-lifetime {LIFETIME}s" if creates else ""))
            if "login" not in command:
                (self.masters if creates or "master" in command else self.workers).append(self.network[name])
        expect("three masters, two workers and a laptop", (len(commands), len(self.masters), len(self.workers)), (6, 3, 2))
        hosts = "|".join([one.name for one in self.workers] + ["spare"])
        (self.laptop.disk / "home/web.toml").write_text(SERVICE % hosts)
        self.laptop.run("printf hello | cluster secrets set greeting; cluster deploy --wait=2m web.toml")
        self.visitor.start()
        expect("workers have no secrets key", [list(one.disk.rglob("secrets.key")) for one in self.workers], [[], []])

    def renewals(self) -> None:
        before = self.instances()
        seen: dict[Machine, set[str]] = {one: set() for one in self.masters + self.workers}

        def has_renewed() -> bool:
            for machine, certificates in seen.items():
                certificates.add((machine.disk / "cluster/node/pki/cert.pem").read_text())
            return all(len(certificates) > 3 for certificates in seen.values())
        until(has_renewed, 5 * LIFETIME, "each machine has renewed its certificate three times")
        expect("the same tasks run, and the idle laptop still has access", self.instances(), before)

    def rotation_of_the_ca(self) -> None:
        before = self.instances()
        old = self.laptop.run("cluster ca --pem")
        self.laptop.run("cluster ca rotate --wait=3m")
        expect("the old CA is dropped", old in self.laptop.run("cluster ca --pem"), False)
        expect("the same tasks run", self.instances(), before)

    def revoked_agent(self) -> None:
        stolen = self.workers.pop()
        stolen.run(f"mkdir /var/lib/thief; cp -a {NODE}/pki {NODE}/node.conf /var/lib/thief")
        [agent] = [one["id"] for one in self.laptop.query("agents") if one["hostname"] == stolen.name]
        self.laptop.run(f"cluster identities revoke {agent}")
        until(lambda: not answers(stolen.address), 60, "its task has ended")
        until(lambda: stolen.node is not None and stolen.node.poll() is not None, 60, "its node has stopped")
        thief = stolen.attempt("timeout 60 cluster node --dir /var/lib/thief")
        expect("a copy of its key is refused", ("is revoked" in thief.stderr, "agent registered" in thief.stderr),
               (True, False))
        stolen.power_off()

        spare, token = self.network["spare"], self.token("agent")
        began = time.monotonic()
        spare.start(f"cluster join {token}")
        until(lambda: answers(spare.address), 60, "the new worker serves")
        print(f"  a new machine served its first request {time.monotonic() - began:.1f} s after `join`", flush=True)
        self.workers.append(spare)

    def changed_address(self) -> None:
        worker = self.workers[0]
        worker.address = machines.address(100)
        worker.run(f"ip address flush dev eth0; ip address add {worker.address}/24 dev eth0\n"
                   f"ip route add default via {machines.address(254)}")
        until(lambda: worker.address in [one["address"] for one in self.laptop.query("instances web")], 120,
              "its instance has the new address")

    def replacement_of_all_masters(self) -> None:
        before = self.instances()
        for old in list(self.masters):
            new = self.network[f"new-{old.name}"]
            new.start(f"cluster join --as master {self.token('master')}")
            old.run("cluster leave")
            old.power_off()
            self.masters.remove(old)
            self.masters.append(new)
            self.expect_health()
        # None of the masters of its token exists any more.
        self.workers[0].stop()
        self.workers[0].start("cluster node", last_words="")
        self.laptop.run(f"""cluster run --set 'placement=[{{attribute="hostname", rule="is", """
                        f"""value="{self.workers[0].name}"}}]' -- true""")
        expect("the same tasks run", self.instances(), before)

    def restore_on_new_machines(self) -> None:
        self.visitor.done.set()
        self.visitor.join()
        expect(f"none of {len(self.visitor.results)} requests has failed so far", self.visitor.results.count(False), 0)
        first = self.network["restored-1"]
        self.laptop.run("cluster backup backup")
        for master in self.masters:
            master.power_off()

        reader = Reader()
        restore_master(first, self.laptop.disk / "home/backup", self.masters[0])
        reader.type(first, "cluster create --secrets-key secrets.key")
        self.masters = [first, self.network["restored-2"], self.network["restored-3"]]
        for master in self.masters[1:]:
            reader.type(master, "cluster join --as master TOKEN")
        for worker in self.workers:
            worker.stop()
            reader.type(worker, "cluster join TOKEN")
        reader.type(self.laptop, "cluster login TOKEN")
        self.laptop.run("cluster scale --wait=2m web 0; cluster scale --wait=2m web 2")
        expect("new instances get the restored secret", [answers(one.address) for one in self.workers], [True, True])


def run(build: pathlib.Path, _cache: installation.Cache) -> None:
    installation.require(busybox="busybox-static", ip="iproute2", pgrep="procps")
    program = build / "apps/cluster/cluster"
    if not program.exists():
        raise Failure(f"there is no {program}")
    machines.go_apart()
    with tempfile.TemporaryDirectory(prefix="cluster-production-") as directory, \
            Network(pathlib.Path(directory), program) as network:
        story = Story(network)
        for part in (story.six_commands, story.renewals, story.rotation_of_the_ca, story.revoked_agent,
                     story.changed_address, story.replacement_of_all_masters, story.restore_on_new_machines):
            print(part.__name__.replace("_", " "), flush=True)
            part()
            story.expect_health()
