"""A node's own socket: its user can manage the whole cluster without certificates, and `doctor`
says what to do when too few members are left."""
import json
import os
import stat
import unittest

from harness import Cluster, program, until


def directory_of(daemon):
    arguments = daemon["arguments"]
    return arguments[arguments.index("--dir") + 1]


class SocketTest(unittest.TestCase):
    def setUp(self):
        self.cluster = Cluster("--masters", "3", "--agents", "1")
        self.addCleanup(self.cluster.remove)

    def test_the_owner_of_a_node_manages_its_cluster_by_the_nodes_directory(self):
        cluster = self.cluster
        leader = cluster.leader()
        daemons = cluster.daemons()
        follower = next(name for name in daemons if name.startswith("master") and name != leader)
        directory = directory_of(daemons[follower])
        mode = os.stat(directory + "/socket").st_mode
        self.assertTrue(stat.S_ISSOCK(mode))
        self.assertEqual(stat.S_IMODE(mode), 0o600)

        def ask(*arguments, by=("--socket", directory)):
            # No other setting names the cluster or a certificate.
            environment = {"PATH": os.environ["PATH"], "HOME": cluster.base}
            return program(*arguments, *by, env=environment, check=True).stdout

        self.assertIn("masters  3 of 3 answer", ask("status"))
        ask("kv", "put", "greeting", "hello")
        self.assertEqual(ask("kv", "get", "greeting", "--raw").strip(), "hello")
        self.assertEqual(len(json.loads(ask("members", "list", "--json"))), 3)
        roles = sorted(row["role"] for row in json.loads(ask("masters", "--json")))
        self.assertEqual(roles, ["follower", "follower", "leader"])
        # Uses data that only the leader has, and output that only an agent has.
        done = program("run", "--socket", directory, "--", "echo", "from afar", check=True)
        self.assertIn("from afar", done.stdout)
        task = json.loads(ask("tasks", "--json"))[0]["id"]
        self.assertIn("from afar", ask("logs", task))
        metrics = ask("metrics", by=("--master", f"unix:{directory}/socket"))
        self.assertIn('process="agent-', metrics)
        # Agents also have a socket, with their own rights.
        agent = directory_of(daemons["agent-1"])
        self.assertIn('agent:1 lacks the right "view"', program("status", "--socket", agent).stderr)
        cluster("rights", "grant", "agent:1", "view", check=True)
        self.assertIn("masters  3 of 3 answer", ask("status", by=("--socket", agent)))

    def test_a_relative_path_refers_to_the_callers_directory(self):
        folder, name = os.path.split(directory_of(self.cluster.daemons()["master-1"]))
        environment = {"PATH": os.environ["PATH"], "HOME": self.cluster.base}
        for where in (("--socket", name), ("--socket", f"./{name}/socket"),
                      ("--master", f"unix:{name}/socket")):
            for command in ("status", "masters"):
                done = program(command, *where, cwd=folder, env=environment)
                self.assertEqual(done.returncode, 0, done.stderr)
        until(lambda: "Nothing is wrong" in program("doctor", name, cwd=folder,
                                                    env=environment).stdout, 60, "a healthy cluster")

    def test_the_doctor_recommends_recovery_only_if_members_cannot_return(self):
        cluster = self.cluster
        until(lambda: "Nothing is wrong" in cluster("doctor").stdout, 60, "a healthy cluster")
        survivor = cluster.leader()
        daemons = cluster.daemons()
        others = [name for name in daemons if name.startswith("master") and name != survivor]
        for name in others:
            cluster.kill(name)
        directory = directory_of(daemons[survivor])

        done = program("doctor", directory)
        self.assertEqual(done.returncode, 1)
        first, second = done.stdout.index("Bring back any 1 of "), done.stdout.index("recover")
        self.assertLess(first, second, done.stdout)
        for name in others:
            self.assertIn(daemons[name]["endpoint"], done.stdout)
        self.assertIn(f"cluster recover {directory} --force-new-cluster", done.stdout)

        # The result is the same if no member is left.
        cluster.kill(survivor)
        done = program("doctor", *(directory_of(daemons[name]) for name in [survivor, *others]))
        self.assertIn("0 of 3 voters answer, and 2 are needed", done.stdout)
        # No member has confirmed the loss, so `doctor` suggests nothing that may lose data.
        self.assertNotIn("force-new-cluster", done.stdout)


if __name__ == "__main__":
    unittest.main()
