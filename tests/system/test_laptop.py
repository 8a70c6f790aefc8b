#!/usr/bin/env python3
"""A plain `cluster up` treats a laptop as one machine, and says what it lacks."""
import contextlib
import json
import os
import pathlib
import shutil
import unittest

from namespaces import command, run_in_namespaces
from ordinary_user import OrdinaryUser, UserCluster
from test_task_network import write_image

PACKAGES = {"haproxy": "haproxy", "ip": "iproute2", "nft": "nftables", "skopeo": "skopeo", "slirp4netns": "slirp4netns",
            "newuidmap": "uidmap"}


@contextlib.contextmanager
def without(*programs):
    with contextlib.ExitStack() as stack:
        for path in [os.path.realpath(shutil.which(name)) for name in programs]:
            command("mount", "--bind", "/dev/null", path)
            stack.callback(command, "umount", path)
        yield


class Laptop(UserCluster):
    def up(self):
        self.output = super().up().stdout


@unittest.skipUnless(os.getuid() == 0 and all(map(shutil.which, PACKAGES)), f"needs root and {', '.join(PACKAGES)}")
class LaptopTest(unittest.TestCase):
    def start(self, user, *arguments):
        cluster = Laptop(user, "--masters", "1", *arguments)
        self.addCleanup(cluster.remove)
        return cluster

    def test_one_agent_has_room_for_what_three_had(self):
        cluster = self.start(OrdinaryUser())
        self.assertNotIn("once that is corrected", cluster.output)
        self.assertEqual(len(cluster.json("agents")), 1)
        self.assertEqual(cluster("run", "--cpus", "3", "--", "echo", "fits").stdout, "fits\n")
        refused = cluster("run", "--set", 'volumes=["/usr/share:/mnt"]', "--", "true")
        self.assertIn("`cluster up --host-path /usr/share`", refused.stderr)

    @unittest.skipUnless(shutil.which("busybox") and os.environ.get("CLUSTER_HAS_ADAPTERS") != "0",
                         "needs busybox and the importers")
    def test_57_idle_services_start_and_reach_each_other(self):
        user = OrdinaryUser()
        image, application = pathlib.Path(user.home, "image"), pathlib.Path(user.home, "compose.yaml")
        write_image(image, {"Cmd": ["/busybox", "nc", "-ll", "-p", "80", "-e", "/busybox", "echo", "hello"],
                            "StopSignal": "SIGKILL"})
        services = {f"s{number}": {"image": f"oci:{image}", "restart": "always", "networks": ["back"],
                                   "volumes": ["shared:/data"]} for number in range(57)}
        application.write_text(json.dumps({"name": "big", "services": services, "volumes": {"shared": {}},
                                           "networks": {"back": {"internal": True}}}))
        cluster = self.start(user, "--host-path", str(image))
        cluster("deploy", str(application), check=True)

        asked = cluster("exec", "big~s0", "--", "/busybox", "sh", "-c", 'for name; do /busybox nc "$name" 80; done',
                        "sh", *services, check=True)
        self.assertEqual(asked.stdout, "hello\n" * 57)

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
        for advice in ("apt install " + " ".join(PACKAGES.values()), "chmod 666 /dev/net/tun", "--add-subuids"):
            self.assertIn(advice, output)

    def test_without_nftables_tasks_run_with_mapped_ports(self):
        with without("nft"):
            cluster = self.start(OrdinaryUser())
            self.assertIn("projects are not isolated: nft is not installed", cluster.output)
            self.assertEqual(cluster("run", "--network", "cluster", "--", "printenv", "CLUSTER_ADDRESS").stdout,
                             "10.0.2.100\n")


if __name__ == "__main__":
    run_in_namespaces("--net")
