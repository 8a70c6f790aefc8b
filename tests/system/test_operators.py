"""Operators take agents out of service, set the weights of roles, store secrets, and read the audit
log."""
import os
import signal
import unittest

from harness import Cluster, processes_of, program, until


class OperatorsTest(unittest.TestCase):
    def setUp(self):
        self.cluster = Cluster("--masters", "1", "--agents", "2", "--agent-timeout", "3s")
        self.addCleanup(self.cluster.remove)

    def agents(self):
        return {agent["id"]: agent for agent in self.cluster.json("agents")}

    def agents_of(self, job):
        return {task["agent"] for task in self.cluster.running(job)}

    def test_an_agent_is_drained_and_serves_again_and_one_that_is_gone_stays_away(self):
        service = self.cluster.submit('name = "web"\nkind = "service"\ninstances = 4\n'
                                      'cpus = 0.01\nmem = 1\ncommand = ["sleep", "1000"]\n')
        batch = self.cluster.submit('name = "sums"\ninstances = 4\ncpus = 0.01\nmem = 1\n'
                                    'command = ["sleep", "1000"]\n')
        until(lambda: len(self.agents_of(service)) == 2 and len(self.cluster.running(batch)) == 4,
              60, "both agents run something")
        drained, other = sorted(self.agents())

        said = self.cluster("agents", "drain", "--wait", "60s", drained, timeout=90, check=True)
        self.assertEqual(said.stdout, f"agent {drained} is drained\n")
        until(lambda: len(self.cluster.running(service)) == 4
              and len(self.cluster.running(batch)) == 4, 60, "all runs elsewhere")
        self.assertEqual(self.agents_of(service) | self.agents_of(batch), {other})
        # The batch allows no failures, and draining did not count as one.
        self.assertEqual(self.cluster.job(batch)["state"], "active")
        self.cluster("agents", "reactivate", drained, check=True)
        self.cluster("kill", "--wait", service, check=True)
        late = self.cluster.submit('name = "late"\nkind = "service"\ninstances = 4\n'
                                   'cpus = 0.01\nmem = 1\ncommand = ["sleep", "1000"]\n')
        until(lambda: drained in self.agents_of(late), 60, "it serves again")

        self.assertIn("is connected", self.cluster("agents", "gone", drained).stderr)
        process = self.cluster.daemons()[self.agents()[drained]["hostname"]]["pid"]
        os.kill(process, signal.SIGSTOP)
        until(lambda: self.agents()[drained]["state"] == "unreachable", 60, "it is disconnected")
        self.cluster("agents", "gone", drained, check=True)
        os.kill(process, signal.SIGCONT)
        until(lambda: self.agents_of(late) == {other} and len(self.cluster.running(late)) == 4, 60,
              "what it ran runs elsewhere")
        self.assertEqual(self.agents()[drained]["state"], "gone")
        # The agent learns it when it returns, and then ends its remaining tasks. Only the agent's
        # own process is left.
        directory = f"{self.cluster.directory}/{self.agents()[drained]['hostname']}"
        until(lambda: len(processes_of(directory)) == 1, 60, "its tasks are ended")

        self.cluster("roles", "batch", "--weight", "2.5", check=True)
        roles = {role["name"]: role["weight"] for role in self.cluster.json("roles")}
        self.assertEqual(roles, {"*": 1, "batch": 2.5})
        trail = self.cluster.json("audit")
        self.assertEqual([row["what"] for row in trail][-6:],
                         [f"drain agent {drained}", f"reactivate agent {drained}",
                          f"stop job {service}", f"submit job {late}",
                          f"declare agent {drained} gone", "weight 2.5 for role batch"])
        self.assertEqual({row["who"] for row in trail}, {"cluster:client:local"})

    def test_the_value_of_a_secret_is_nowhere_to_be_read(self):
        value = "hunter2-is-no-password"
        said = self.cluster("secrets", "set", "web/key", input=value, check=True)
        self.assertEqual(said.stdout, f"secret web/key is stored ({len(value)} bytes)\n")
        self.cluster("secrets", "set", "gone", input="x\n", check=True)
        self.cluster("secrets", "reseal", check=True)
        self.cluster("secrets", "remove", "gone", check=True)
        [secret] = self.cluster.json("secrets")
        self.assertEqual((secret["name"], secret["bytes"], secret["set_by"]),
                         ("web/key", len(value), "cluster:client:local"))
        self.assertIn("set secret web/key", [row["what"] for row in self.cluster.json("audit")])
        backup = self.cluster.directory + "/backup"
        self.cluster("backup", backup, check=True)

        files = [os.path.join(folder, name) for folder, _, names in os.walk(self.cluster.directory)
                 for name in names]
        for path in files:
            if os.path.isfile(path):
                with open(path, "rb") as file:
                    self.assertNotIn(value.encode(), file.read(), path)
        self.assertIn(backup, files)
        self.cluster("down", "--keep", check=True)
        replayed = program("log", "replay", "--json", self.cluster.directory + "/master-1",
                           check=True).stdout
        self.assertIn("web/key", replayed)
        self.assertNotIn(value, replayed)

    def test_a_wrong_request_is_refused_with_a_right_one(self):
        for arguments, why in (
                (("agents", "drain", "nobody"), "no agent is called 'nobody'"),
                (("agents", "maintain", sorted(self.agents())[0]), "--for"),
                (("roles", "a//b", "--weight", "2"), "has an empty part"),
                (("roles", "batch"), "--weight"),
                (("secrets", "set", "a//b"), "as in web/db-password"),
                (("secrets", "remove", "none"), "no secret none")):
            done = self.cluster(*arguments)
            self.assertNotEqual(done.returncode, 0, arguments)
            self.assertIn(why, done.stderr)


if __name__ == "__main__":
    unittest.main(verbosity=2)
