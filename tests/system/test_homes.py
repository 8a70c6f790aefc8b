"""An agent keeps its connections to its home master when the leader dies, and survives its home."""
import re
import shutil
import subprocess
import unittest

import team_cluster
import three_masters
from harness import until

AGENT = "127.0.0.4"
SERVICE = '''
name = "{0}"
kind = "service"
shell = "echo I am {0} | tee index.html; exec busybox httpd -f -p $PORT_HTTP"
cpus = 0.1
mem = 32
network = {{ mode = "host", names = true, ports = ["http=8000"] }}
expose.host = ["{0}.test"]
checks = [{{ kind = "tcp", purpose = "readiness", interval = "200ms" }}]
'''


def host_of(master):
    return three_masters.HOSTS[master - 1]


@unittest.skipUnless(all(map(shutil.which, ("haproxy", "busybox"))), "needs haproxy and busybox")
class Homes(three_masters.ThreeMasters):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.base.chmod(0o755)  # Tasks run as another user.
        token = cls.admin("join-tokens", "create", "agent", "--rights", "ingress").stdout.strip()
        cls.start(AGENT, "join", token, "--no-cgroups", "--network-range", "none", "--ingress-http", ":8080",
                  has_agent=True)
        cls.deploy("first")
        (cls.task,) = (task["id"] for task in cls.admin.json("tasks"))

    @classmethod
    def deploy(cls, name):
        (cls.admin.home / "service.toml").write_text(SERVICE.format(name))
        cls.admin("deploy", "--wait", "service.toml")

    def metric(self, name, process="(?!master-)"):
        """Returns the value of a process, by default of the agent."""
        text = self.admin("metrics", check=False).stdout
        found = re.search(rf'^cluster_{name}{{process="{process}.*}} (\d+)$', text, re.M)
        self.assertTrue(found, f"no {name} in {text}")
        return int(found[1])

    def connections(self):
        """Returns those from the agent to the masters. Its metrics omit the one that watches for revocations."""
        masters = self.admin("members").stdout.split()
        rows = map(str.split, subprocess.check_output(["ss", "-Htnp", "state", "established"], text=True).splitlines())
        return {(row[2], row[3]) for row in rows if row[3] in masters and f"pid={self.nodes[AGENT].pid}," in row[-1]}

    def setUp(self):
        """Makes the master lead that is neither the agent's home nor its standby."""
        self.standby = until(lambda: self.metric("agent_standby"), 60, "the agent has a standby")
        self.home = self.metric("agent_home")
        (self.leader,) = {1, 2, 3} - {self.home, self.standby}
        self.admin("members", "transfer", self.leader)
        until(lambda: self.metric("master_mirror_polls", f"master-{self.home}"), 30, "the home serves discovery")

    def assert_agent_works(self, name):
        """The first task still runs, and finds a new service by its name. So does the ingress."""
        self.deploy(name)
        fetch = ("exec", self.task, "--", "busybox", "wget", "-qO-", f"http://{name}:8000/")
        until(lambda: self.admin(*fetch, check=False).stdout == f"I am {name}\n", 30, f"the task reaches {name}")
        routed = ["busybox", "wget", "-qO-", "-Y", "off", "--header", f"Host: {name}.test", f"http://{AGENT}:8080/"]
        until(lambda: subprocess.run(routed, capture_output=True, text=True, check=False).stdout == f"I am {name}\n",
              30, f"the ingress routes to {name}")
        self.assertEqual(self.admin("logs", self.task).stdout, "I am first\n")

    def test_a_frozen_home_is_replaced_by_the_standby(self):
        with self.frozen(host_of(self.home)):
            self.assert_agent_works("thaw")
        self.assertEqual(self.metric("agent_home"), self.standby)
        self.assertEqual(self.metric("master_agents_lost_total", f"master-{self.leader}"), 0)

    def test_the_death_of_the_leader_causes_no_handshake(self):
        self.assert_agent_works("before")
        # The count of handshakes would include those of this test's commands.
        dials, registrations = self.metric("net_dialed_total"), self.metric("agent_registrations_total")
        connections = self.connections()

        self.nodes[host_of(self.leader)].kill()
        self.assert_agent_works("after")

        self.assertGreater(self.metric("agent_registrations_total"), registrations)
        self.assertEqual(self.metric("net_dialed_total"), dials)
        self.assertTrue(connections)
        self.assertLessEqual(self.connections(), connections)


if __name__ == "__main__":
    team_cluster.main()
