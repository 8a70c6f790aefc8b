#!/usr/bin/env python3
"""A plain `cluster up` treats a laptop as one machine, and says what it lacks."""
import contextlib
import json
import os
import pathlib
import re
import shutil
import socket
import unittest

from harness import kill_all, processes_of, until
from namespaces import command, run_in_namespaces
from ordinary_user import OrdinaryUser, UserCluster
from test_task_network import write_image

PACKAGES = {"haproxy": "haproxy", "ip": "iproute2", "nft": "nftables", "skopeo": "skopeo", "slirp4netns": "slirp4netns",
            "newuidmap": "uidmap"}
needs_applications = unittest.skipUnless(shutil.which("busybox") and os.environ.get("CLUSTER_HAS_ADAPTERS") != "0",
                                         "needs busybox and the importers")


@contextlib.contextmanager
def without(*programs):
    with contextlib.ExitStack() as stack:
        for path in [os.path.realpath(shutil.which(name)) for name in programs]:
            command("mount", "--bind", "/dev/null", path)
            stack.callback(command, "umount", path)
        yield


class Laptop(UserCluster):
    def up(self):
        self.user.environment["PATH"] = "/usr/local/bin:/usr/bin:/bin"  # Debian's, without sbin.
        self.output = super().up().stdout

    def deploy(self, services, check=True, **keys):
        """Deploys the project `app`, whose services greet at the undeclared port 8080. Returns the messages."""
        image, file = pathlib.Path(self.user.home, "image"), pathlib.Path(self.user.home, "compose.yaml")
        if not image.exists():
            write_image(image, {"Cmd": ["/busybox", "nc", "-ll", "-p", "8080", "-e", "/busybox", "echo", "hello"],
                                "StopSignal": "SIGKILL"})
        services = {name: {"image": f"oci:{image}", "restart": "always", **own} for name, own in services.items()}
        file.write_text(json.dumps({"name": "app", "services": services, **keys}))
        return self("deploy", str(file), check=check).stderr

    def ask(self, client, *servers):
        return self("exec", f"app~{client}", "--", "/busybox", "sh", "-c",
                    'for name; do /busybox nc -w 5 "$name" 8080; done', "sh", *servers).stdout


def greeting_at(port):
    with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", port), 5) as client:
        return client.recv(100)


@unittest.skipUnless(os.getuid() == 0 and all(map(shutil.which, PACKAGES)), f"needs root and {', '.join(PACKAGES)}")
class LaptopTest(unittest.TestCase):
    def start(self, user, *arguments):
        cluster = Laptop(user, "--masters", "1", "--host-path", user.home, *arguments)
        self.addCleanup(cluster.remove)
        return cluster

    def test_one_agent_has_room_for_what_three_had(self):
        cluster = self.start(OrdinaryUser())
        self.assertNotIn("once that is corrected", cluster.output)
        self.assertEqual(len(cluster.json("agents")), 1)
        self.assertEqual(cluster("run", "--cpus", "3", "--", "echo", "fits").stdout, "fits\n")
        refused = cluster("run", "--set", 'volumes=["/usr/share:mnt"]', "--", "true")
        self.assertIn("`cluster up --host-path /usr/share`", refused.stderr)

    @needs_applications
    def test_57_idle_services_start_and_reach_each_other(self):
        cluster = self.start(OrdinaryUser())
        services = {f"s{number}": {"networks": ["back"], "volumes": ["shared:/data"]} for number in range(57)}
        self.assertNotIn("on agent agent-1:", cluster.deploy(services, volumes={"shared": {}},
                                                             networks={"back": {"internal": True}}))
        self.assertEqual(cluster.ask("s0", *services), "hello\n" * 57)

    @needs_applications
    def test_a_late_service_can_publish_and_all_recover_from_a_reboot(self):
        cluster = self.start(OrdinaryUser())
        cluster("down", "--keep", check=True)
        record = pathlib.Path(cluster.directory, "cluster.json")
        text, count = re.subn(r"ports:\[[^]]*\]", "ports:[21000-21015]", record.read_text())
        self.assertGreater(count, 0)
        record.write_text(text)  # The spare ports of two services would fill this range.
        cluster.up()
        cluster.deploy({"a": {}, "b": {}, "web": {"depends_on": ["a", "b"], "ports": ["7300:8080"]}})
        until(lambda: greeting_at(7300) == b"hello\n", 10, "the port is published")

        # The router ends with its last holder, and gets another site as it does after a reboot.
        for daemon in cluster.daemons():
            cluster.kill(daemon)
        kill_all(processes_of(cluster.directory))
        os.rename(cluster.directory + "/router", cluster.base + "/router")
        cluster.up()
        until(lambda: cluster.ask("web", "a", "b") == "hello\n" * 2 and greeting_at(7300), 30, "all answer again")

    @needs_applications
    def test_tasks_from_before_the_router_and_later_ones_reach_each_other(self):
        services = {"old": {"ports": ["7301:8080"]}}
        with without("nft"):
            cluster = self.start(OrdinaryUser())
            said = cluster.deploy(services)
        [before] = cluster.json("instances", "app~old")
        cluster.kill("agent-1")
        cluster.up()
        cluster.deploy({**services, "new": {"expose": ["8080"]}})
        for client in ("old", "new"):
            until(lambda: cluster.ask(client, "old", "new") == "hello\n" * 2, 15, f"{client} reaches both")
        self.assertEqual([one["task"] for one in cluster.json("instances", "app~old")], [before["task"]])
        self.assertEqual(greeting_at(7301), b"hello\n")
        self.assertRegex(said, "undeclared ports are closed.*package nftables")

    @needs_applications
    def test_deploy_says_what_is_missing(self):
        user = OrdinaryUser(subordinate_ids=False)
        with without("haproxy", "nft", "newuidmap"):
            cluster = self.start(user, "--agents", "1", "--agent-mem", "1024")
            said = cluster.deploy({name: {"mem_reservation": "600m", "networks": ["back"]} for name in "ab"},
                                  check=False, networks={"back": {"internal": True}})
        for advice in ("package haproxy", "package uidmap", "--add-subuids", "reserve 1200 MiB",
                       "no agent can run a.*package nftables"):
            self.assertRegex(said, advice)
        os.chmod("/dev/net/tun", 0o600)  # `OrdinaryUser` has made this file for the test's mount namespace.
        self.addCleanup(os.chmod, "/dev/net/tun", 0o666)
        for package, advice in (("skopeo", ""), ("slirp4netns", "chmod 666 /dev/net/tun")):
            with without(package):
                self.assertRegex(self.start(user).deploy({"a": {}}, check=False),
                                 f"no agent can run a.*package {package}.*{advice}")

    def test_sized_agents_are_three_and_a_kept_cluster_keeps_them(self):
        cluster = self.start(OrdinaryUser(), "--agent-cpus", "2", "--keep")
        cluster("down", check=True)
        self.assertIn("3 of 3 registered", cluster("up", check=True).stdout)

    def test_up_names_all_that_is_missing_at_once(self):
        user = OrdinaryUser(subordinate_ids=False)
        os.chmod("/dev/net/tun", 0o600)  # `OrdinaryUser` has made this file for the test's mount namespace.
        self.addCleanup(os.chmod, "/dev/net/tun", 0o666)
        with without(*PACKAGES):
            output = self.start(user).output
        for advice in ("apt install " + " ".join(PACKAGES.values()), "chmod 666 /dev/net/tun", "--add-subuids",
                       "down --keep --dir"):
            self.assertIn(advice, output)

    def test_without_nftables_tasks_run_with_mapped_ports(self):
        with without("nft"):
            cluster = self.start(OrdinaryUser())
            self.assertIn("projects are not isolated: nft is not installed", cluster.output)
            self.assertEqual(cluster("run", "--network", "cluster", "--", "printenv", "CLUSTER_ADDRESS").stdout,
                             "10.0.2.100\n")


if __name__ == "__main__":
    run_in_namespaces("--net")
