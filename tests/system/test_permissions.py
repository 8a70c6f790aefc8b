"""Permissions with the real commands: certificates, tokens, refusals and the audit trail."""
import json
import subprocess
import unittest
from typing import Any

from harness import Cluster, program, until


class PermissionsTest(unittest.TestCase):
    def setUp(self) -> None:
        self.cluster = Cluster("--masters", "3", "--agents", "1")
        self.addCleanup(self.cluster.remove)
        self.authority = self.cluster.directory + "/certs"
        self.masters = ",".join(row["endpoint"] for row in self.cluster.json("masters"))

    def as_user(self, name: str, *arguments: str, **options: Any
                ) -> "subprocess.CompletedProcess[str]":
        """Runs a command with a certificate of this user."""
        return program(*arguments, "--master", self.masters, "--certs",
                       f"{self.authority}/client-{name}", **options)

    def refused(self, done: "subprocess.CompletedProcess[str]", right: str) -> None:
        self.assertEqual(done.returncode, 1, done.stdout)
        self.assertIn(f'lacks the right "{right}"', done.stderr)
        self.assertIn("cluster rights grant", done.stderr)

    def test_rights_tokens_and_refusals(self) -> None:
        for name in ("alice", "bob"):
            program("certs", "client", self.authority, "--name", name, check=True)
        # Only the owner has rights at first, and keeps them when others get some.
        self.refused(self.as_user("bob", "members", "list"), "view")
        self.assertEqual(self.cluster("can-i", "members", check=True).stdout, "yes\n")
        self.cluster("rights", "grant", "alice", "developer", "--job", "web-*", check=True)
        self.refused(self.as_user("bob", "tasks"), "view")
        self.refused(self.as_user("alice", "members", "remove", "3"), "members")

        job = f"{self.cluster.base}/web.toml"
        with open(job, "w", encoding="utf-8") as file:
            file.write('name = "web"\nkind = "service"\ncpus = 0.01\nmem = 1\n'
                       'command = ["sleep", "1000"]\n')
        web = self.as_user("alice", "submit", job, check=True).stdout.strip()
        other = self.cluster.submit('name = "other"\ncpus = 0.01\nmem = 1\n'
                                    'command = ["sleep", "1000"]\n')
        self.assertEqual([row["id"] for row in json.loads(
            self.as_user("alice", "jobs", "--json", check=True).stdout)], [web])
        self.assertIn("job or living task", self.as_user("alice", "kill", other).stderr)
        can = self.as_user("alice", "can-i", "kill", "--job", other)
        self.assertEqual(can.returncode, 1)
        self.assertIn("lacks the right", can.stdout)
        self.as_user("alice", "kill", "--wait", web, check=True)

        # Whoever may see tasks, but not their output, hears it at once.
        self.cluster("rights", "grant", "carol", "view", check=True)
        program("certs", "client", self.authority, "--name", "carol", check=True)
        until(lambda: self.cluster("logs", other).returncode == 0, 30, "the task has an output")
        self.refused(self.as_user("carol", "logs", "--follow", other), "output")
        self.refused(self.as_user("bob", "rights"), "permissions")
        nothing = self.as_user("bob", "doctor")
        self.assertEqual(nothing.returncode, 1)
        self.assertIn('lacks the right "view"', nothing.stdout)

        # A token replaces what the certificate says, on every master.
        self.cluster("rights", "grant", "ci", "keys", "view", check=True)
        token = self.cluster("tokens", "make", "ci", "--for", "1h", check=True).stdout.strip()
        self.as_user("bob", "kv", "put", "a", "1", "--token", token, check=True)
        path = f"{self.cluster.base}/token"
        with open(path, "w", encoding="utf-8") as file:
            file.write(token + "\n")
        self.as_user("bob", "jobs", "--token", path, check=True)
        self.refused(self.as_user("bob", "kill", other, "--token", path), "run")
        [row] = self.cluster.json("tokens")
        self.assertEqual(row["principal"], "ci")
        self.cluster("tokens", "remove", row["id"], check=True)
        self.assertIn("the token is not known",
                      self.as_user("bob", "jobs", "--token", token).stderr)

        # The machine of a master needs no certificate and no rights.
        program("members", "list", "--socket", self.cluster.directory + "/master-1", check=True)

        lines = self.cluster("audit", "--json-lines", check=True).stdout.splitlines()
        trail = [json.loads(line) for line in lines]
        done = {(row["who"], row["what"]) for row in trail if row["refused"] is None}
        self.assertIn(("cluster:client:alice", f"submit job {web}"), done)
        self.assertIn(("cluster:client:local", "grant admin to local"), done)
        refusals = until(lambda: [row for row in self.cluster.json("audit", "--refused")
                                  if row["what"] == f"stop job {other}"], 20, "it is recorded")
        self.assertTrue(refusals[0]["who"].startswith("ci (token "), refusals)
        self.assertEqual(refusals[0]["from"], "127.0.0.1")
        self.assertIn('the right "run"', refusals[0]["refused"])
        after = trail[-1]["position"]
        self.assertTrue(all(row["position"] > after for row in
                            self.cluster.json("audit", "--after", str(after))))

        self.assertIn("nobody could change permissions",
                      self.cluster("rights", "revoke", "local").stderr)
        self.cluster("rights", "revoke", "alice", "--job", "web-*", check=True)
        self.refused(self.as_user("alice", "jobs"), "view")

    def test_a_framework_is_removed_by_its_id(self) -> None:
        self.assertIn("no framework nobody",
                      self.cluster("frameworks", "remove", "nobody").stderr)
        self.assertIn("own framework", self.cluster("frameworks", "remove", "jobs").stderr)


if __name__ == "__main__":
    unittest.main(verbosity=2)
