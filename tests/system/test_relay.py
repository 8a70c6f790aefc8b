"""An agent that only the relay reaches: like one behind NAT, it has the address of another agent."""
import os
import pathlib
import subprocess
import unittest
import urllib.request

from harness import PROGRAM, ClusterTest, alive, program, until

ON = 'placement=[{ value = "agent-%d" }]\n'


class RelayTest(ClusterTest):
    up = ("--masters", "3", "--agents", "2")

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cluster = cls.cluster
        address = cluster.daemons()["agent-1"]["endpoint"]
        cluster.kill("agent-2")
        cls.addClassCleanup(cluster.start("agent-2", "--advertise", address).wait)
        until(lambda: {row["endpoint"] for row in cluster.json("agents")} == {address}, 30, "one address for both")
        job = cluster.submit('name = "hidden"\nkind = "service"\nshell = "echo hello; exec sleep 600"\n' + ON % 2)
        until(lambda: cluster("logs", job).stdout == "hello\n", 30, "the output arrives")
        cls.task = cluster.running(job)[0]["id"]

    def test_commands_reach_the_right_agent(self):
        self.assertEqual(self.cluster("run", "-i", "--set", (ON % 2).strip(), "--", "cat", input="typed").stdout, "typed")
        self.assertIn(self.task, self.cluster("top", "--json", check=True).stdout)
        sent, back = pathlib.Path(self.cluster.base, "sent"), pathlib.Path(self.cluster.base, "back")
        sent.write_bytes(os.urandom(5 << 20))
        self.cluster("cp", str(sent), f"{self.task}:file", check=True)
        self.cluster("cp", f"{self.task}:file", str(back), check=True)
        self.assertTrue(sent.read_bytes() == back.read_bytes())

    def test_later_stages_get_its_files(self):
        job = self.cluster.submit(
            f'[[stage]]\nname = "make"\nshell = "echo made > out"\noutputs = ["out"]\n{ON % 2}'
            f'[[stage]]\nname = "use"\nafter = ["make"]\nshell = "grep made inputs/make/out"\n{ON % 1}')
        until(lambda: self.cluster.job(job)["state"] != "active", 30, "the job ends")
        self.assertEqual([task["state"] for task in self.cluster.tasks(job)], ["finished"] * 2)

    def test_masters_reach_it_for_their_socket_and_the_web_api(self):
        leader = self.cluster.leader()
        self.assertEqual(program("logs", "--socket", f"{self.cluster.directory}/{leader}", self.task).stdout, "hello\n")
        arguments = self.cluster.daemons()[leader]["arguments"]
        url = f"http://{arguments[arguments.index('--http') + 1]}/cluster/v1/tasks/jobs/{self.task}/output"
        with urllib.request.urlopen(url, timeout=30) as response:
            self.assertIn(b"hello", response.read())

    def test_the_agent_applies_the_permissions_of_the_caller(self):
        authority = self.cluster.directory + "/certs"
        program("certs", "client", authority, "--name", "carol", check=True)
        self.cluster("rights", "grant", "local", "admin", check=True)
        self.cluster("rights", "grant", "carol", "view", "output", check=True)
        carol = ("--certs", authority + "/client-carol")
        self.assertEqual(self.cluster("logs", *carol, self.task).stdout, "hello\n")
        self.assertIn('lacks the right "exec"', self.cluster("exec", *carol, self.task, "--", "true").stderr)
        until(lambda: any(row["who"] == "carol" and self.task in row["what"] for row in self.cluster.json("audit")),
              10, "the audit trail names her")

    def test_when_the_leader_dies_a_command_continues_until_its_client_ends(self):
        with subprocess.Popen([PROGRAM, "exec", "--dir", self.cluster.directory, "-i", self.task, "--", "sh", "-c",
                               "echo $$; head -n1; exec sleep 600"],
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0) as client:
            try:
                command = int(client.stdout.readline())
                self.cluster.kill(self.cluster.leader())
                client.stdin.write(b"still here\n")
                self.assertEqual(client.stdout.readline(), b"still here\n")
                self.assertTrue(alive(command))
            finally:
                client.kill()
        until(lambda: not alive(command), 5, "the command ends")


if __name__ == "__main__":
    unittest.main()
