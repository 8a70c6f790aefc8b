"""The web shop moves into a cloud whose pool starts at zero, while orders arrive over HTTPS.

The operator's laptop is 80 ms from both clusters. A spot machine is reclaimed before the cutover, the source is lost
after its release, and both clusters back up to a bucket that allows no deletes.
"""
from __future__ import annotations

import contextlib
import http.client
import os
import pathlib
import re
import shlex
import shutil
import signal
import socket
import ssl
import sys
import tempfile
import unittest

import compose_shop
import compose_team
import delayed_link
import docker_setup
import installation
import machines
import manual_setup
import shop_images
import steps
from bare_cloud import BareCloud
from bare_machines import Machine
from local_mesos import until
from node_pools import expect
from shipped_machines import ShippedNetwork

sys.path.append(str(steps.ROOT / "tests/system"))

import acme_server  # type: ignore[import]  # noqa: E402
import s3_server  # type: ignore[import]  # noqa: E402

OUTSIDE = machines.address(254)  # It has the registry, the CA and the bucket.
HOST = "books.test"
PATIENCE = 180
NOTICE_SECONDS = 120
POOL = """name = "cloud"
provider = "bare"
idle_max = "5s"
types = [{ name = "spot", resources = "cpus:2.5;mem:4GiB", price = 1, attributes.pool_spot = "true" },
         { name = "firm", resources = "cpus:1.5;mem:4GiB", price = 3 }]
"""


class SecureCustomer(compose_shop.Customer):
    """Its `url` is the address that DNS has for the shop."""

    def __init__(self, address: str, trust: ssl.SSLContext) -> None:
        super().__init__("books", address)
        self.trust = trust
        self.rejected_certificates = 0

    def connect(self) -> http.client.HTTPConnection:
        connection = http.client.HTTPConnection(HOST)
        try:
            connection.sock = self.trust.wrap_socket(socket.create_connection((self.url, 443), 5), server_hostname=HOST)
        except ssl.SSLCertVerificationError:
            self.rejected_certificates += 1
            raise
        return connection


class Story:
    def __init__(self, network: ShippedNetwork, images: str, stack: contextlib.ExitStack) -> None:
        self.source, self.target, self.laptop = network["eu"], network["us"], network["laptop"]
        delayed_link.move_away(self.laptop, 0.08)
        self.registry = docker_setup.Registry(OUTSIDE)
        for name in ("web", "postgres", "redis"):
            compose_team.push(self.registry, images, name)
        self.options = f"--insecure-registry {self.registry.address}"
        self.cloud = stack.enter_context(BareCloud(network, self.target, self.options))
        self.bucket = s3_server.S3Server(host=OUTSIDE)
        self.bucket.allows_deletes = False
        owner = unittest.TestCase()
        stack.callback(owner.doCleanups)
        self.ca_log = network.directory / "pebble.log"
        self.ca = acme_server.AcmeServer(owner, str(network.directory), self.ca_log, 80, listen=OUTSIDE,
                                         site=self.source.address)
        self.customer = SecureCustomer(self.source.address, self.ca.trust)

    def type(self, command: str) -> None:
        print(f"$ {command}\n{self.laptop.run(command)}", flush=True)

    def doctor(self) -> str:
        return " ".join(self.laptop.attempt("cluster doctor --context us").stdout.split())

    def create(self, machine: Machine, options: str) -> None:
        shutil.copy(self.ca.certificate, machine.disk / "acme.pem")
        machine.run(f"echo {OUTSIDE} pebble.test >>/etc/hosts")
        reader = manual_setup.Reader()
        reader.type(machine, f"sudo cluster create {options} --ingress-https :443 --ingress-acme ops@example.test "
                    f"--ingress-acme-server https://pebble.test:{self.ca.port}/dir --ingress-acme-ca /var/lib/acme.pem")
        reader.type(self.laptop, f"cluster login --context {machine.name} TOKEN")

    def await_certificate(self, machine: Machine) -> str:
        return until(lambda: str(self.ca.serial(443, HOST, machine.address) or ""), PATIENCE,
                     f"{machine.name} serves HTTPS")

    def await_backups(self, when: str) -> None:
        """The second one should expire the first."""
        def count() -> int:
            return sum(name.endswith(".manifest") for name in list(self.bucket.objects))

        before = count()
        until(lambda: count() >= before + 2, PATIENCE, f"the bucket gets backups {when}")
        print(f"ok: the bucket gets backups {when}", flush=True)

    def pool_types(self) -> dict[str, str]:
        return {one["id"]: one["type"] for one in self.laptop.query("pools show cloud --context us")["machines"]}

    def open_shop(self) -> None:
        self.create(self.target, "")
        self.laptop.run("cluster agents deactivate us")  # Its agent serves only the ingress.
        self.laptop.run(f"cluster pools set --wait - <<'END'\n{POOL}END")
        self.create(self.source, f"{self.options} --resources 'cpus:8;mem:8GiB'")
        credentials = "".join(f"{name}={value}\n" for name, value in self.bucket.variables().items())
        self.laptop.run(f"cluster projects create books; cluster secrets set books~bucket <<'END'\n{credentials}END")
        self.laptop.run(shlex.join(["cluster", "deploy", *compose_shop.deploy_arguments("books", self.registry.address),
                                    str(shop_images.SHOP / "cloud.yaml")]))
        self.await_certificate(self.source)
        self.customer.start()
        self.customer.expect_more("in the source")
        self.await_backups("from the source")

    def copy_into_pool(self) -> None:
        self.laptop.run("cluster migrate books --to us --plan")
        expect(self.cloud.created, [], "the pool starts at zero")
        self.type("cluster migrate books --to us --until copy")
        expect(sorted(self.pool_types().values()), ["firm", "spot"], "the pool has grown")
        expect(self.await_certificate(self.target), self.await_certificate(self.source), "the certificate has moved")
        self.customer.expect_more("after the copy")

    def reclaim_spot_machine(self) -> None:
        [spot] = [name for name, kind in self.pool_types().items() if kind == "spot"]
        self.cloud.interrupted.add(spot)
        until(lambda: spot not in self.cloud.running() and len(self.cloud.running()) > 1, NOTICE_SECONDS,
              "the spot machine is replaced within its notice")

    def lose_source(self) -> None:
        self.type("cluster migrate books --to us --until release")
        self.source.power_off()
        self.customer.url = self.target.address
        expect("/orders/" in self.laptop.run("cluster secrets --context us"), False, "the target has ordered nothing")
        [command] = re.findall("`(cluster migrate .*?)`", self.doctor())
        self.type(f"{command} --context us")
        self.customer.expect_more("in the target")

    def verify(self) -> None:
        self.customer.is_done = True
        self.customer.join()
        self.customer.expect_own_orders()
        expect(self.customer.rejected_certificates, 0, "the customer has accepted every certificate")
        expect(self.ca_log.read_text().count("Issued certificate"), 1, "the CA has issued only one")
        [database] = self.laptop.query("instances books~db --context us")
        expect(self.pool_types()[database["hostname"]], "firm", "the database is on no spot machine")
        self.await_backups("from the target")
        until(lambda: "certificate for unknown.test fails" in self.doctor(), PATIENCE, "the target orders the rest")
        expect("migration" in self.doctor(), False, "doctor finds no unfinished migration")

    def restore_from_bucket(self) -> None:
        backup = max(name for name in list(self.bucket.objects) if name.endswith(".manifest")).removesuffix(".manifest")
        self.laptop.run("cluster exec --context us books~db -- psql -U shop -c 'DELETE FROM orders'")
        keys = " ".join(f"{name}={value}" for name, value in self.bucket.variables().items())
        self.type(f"{keys} cluster volumes restore --context us --force books~db s3://backups/{backup}")
        self.customer.expect_own_orders()


def run(build: pathlib.Path, cache: installation.Cache) -> None:
    shop_images.check_packages()
    installation.require(lego="lego", pebble="pebble", rclone="rclone")
    if os.geteuid() != 0 or not os.path.exists("/dev/net/tun"):
        raise installation.Missing("it needs root and TAP devices")
    with tempfile.TemporaryDirectory(prefix="cluster-acceptance-images-") as directory:
        machines.run_apart(__file__, str(build), shop_images.make(pathlib.Path(directory), cache))


def main() -> None:
    signal.signal(signal.SIGTERM, compose_shop.end)
    build, images = sys.argv[1:]
    machines.go_apart()
    with contextlib.ExitStack() as stack:
        directory = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="cluster-acceptance-")))
        network = ShippedNetwork(directory, pathlib.Path(build, "apps/cluster/cluster"), [80, 443], ["lego", "rclone"])
        stack.enter_context(network)
        story = Story(network, images, stack)
        for step in (story.open_shop, story.copy_into_pool, story.reclaim_spot_machine, story.lose_source, story.verify,
                     story.restore_from_bucket):
            step()


if __name__ == "__main__":
    main()
