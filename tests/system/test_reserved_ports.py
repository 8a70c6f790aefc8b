"""The ports that a service may not publish, in a network namespace of its own."""
import os
import shutil
import unittest

from harness import ClusterTest
from namespaces import command, run_in_namespaces


@unittest.skipUnless(all(map(shutil.which, ("haproxy", "nft"))), "needs haproxy and nftables")
class ReservedPortsTest(ClusterTest):
    up = ("--masters", "1", "--agents", "1")

    @classmethod
    def setUpClass(cls):
        command("ip", "link", "set", "lo", "up")
        super().setUpClass()

    def publish(self, port, protocol="tcp", **options):
        job_file = f'''name = "web"
            kind = "service"
            command = ["sleep", "600"]
            network = {{ mode = "cluster", publish = ["{port}:80/{protocol}"] }}'''
        return self.cluster("deploy", "--wait", "-", input=job_file, **options).stderr

    def test_the_ports_of_ssh_and_the_cluster_are_refused(self):
        self.assertIn("reserved for SSH", self.publish(22))
        self.assertIn("reserved for a master", self.publish(5050))
        for name, user in (("master-1", "a master"), ("agent-1", "an agent")):
            port = self.cluster.daemons()[name]["endpoint"].split(":")[1]
            self.assertIn(f"reserved for {user}", self.publish(port))
        self.assertIn("reserved for VXLAN", self.publish(4789, "udp"))

    def test_a_privileged_port_needs_the_right_agents(self):
        for grant in ("local admin", "ann developer host"):
            self.cluster("rights", "grant", *grant.split(), check=True)
        ann = {**os.environ, "CLUSTER_TOKEN": self.cluster("tokens", "make", "ann", check=True).stdout.strip()}

        self.assertIn('need the right "agents"', self.publish(1023, env=ann))
        self.publish(80, check=True)
        self.publish(1024, env=ann, check=True)
        self.assertIn('need the right "agents"', self.cluster("rollback", "web", env=ann).stderr)


if __name__ == "__main__":
    run_in_namespaces("--net")
