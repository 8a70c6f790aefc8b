"""Changes of agents, roles, secrets, permissions and members print their results as JSON."""
import json
import unittest
from concurrent.futures import ThreadPoolExecutor

from harness import Cluster, free_ports


class OperatorGrammarTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster("--masters", "1", "--agents", "2")
        cls.addClassCleanup(cls.cluster.remove)

    def ask(self, line, **options):
        return json.loads(self.cluster(*line.split(), "--json", check=True, **options).stdout)

    def test_agents_roles_and_reservations(self):
        self.assertEqual(self.ask("agents drain agent-2 --wait")["service"], "drained")
        self.assertEqual(self.ask("agents remove agent-2")["state"], "gone")
        self.assertEqual(self.ask("roles list --weight 2")["name"], "list")
        self.assertEqual(self.ask("quota set list --limit cpus:1")["limit"], "cpus:1")
        self.assertEqual(self.ask("roles remove list"), {"removed": "list"})
        self.assertNotIn("list", [role["name"] for role in self.ask("roles list")])
        name = self.ask("reserve eng/search --agents 1")["name"]
        self.assertEqual([one["name"] for one in self.ask("reservations list eng")], [name])
        self.assertEqual(self.ask(f"reservations remove {name}"), {"removed": name})

    def test_secrets_tokens_and_members(self):
        self.assertEqual(self.ask("secrets set key", input="abc")["bytes"], 3)
        self.assertEqual(self.ask("secrets remove key"), {"removed": "key"})
        token = self.ask("tokens make ci")
        self.assertIn(token["id"], token["token"])
        self.assertEqual(self.ask(f"tokens remove {token['id']}"), {"removed": token["id"]})
        [member] = self.ask(f"members add 127.0.0.1:{free_ports(1)[0]}")
        self.assertEqual(len(self.ask("members")), 2)
        self.assertEqual(len(self.ask(f"masters remove {member['id']}")), 1)
        self.assertEqual(self.ask("metrics")["processes"][0]["process"], "master-1")

    def test_concurrent_edits_of_one_grant_all_take_effect(self):
        self.ask("rights grant local admin")
        first = self.ask("rights grant bob view exec --idempotency-key first")
        added = ["output", "run", "kill", "keys", "secrets"]
        edits = ["rights revoke bob exec"] + [f"rights grant bob {right}" for right in added]
        with ThreadPoolExecutor(len(edits)) as pool:
            list(pool.map(self.ask, edits))
        self.assertEqual(self.ask("rights grant bob view exec --idempotency-key first"), first)
        [grant] = [one for one in self.ask("rights") if one["id"] == "bob"]
        self.assertCountEqual(grant["rights"].split(","), ["view", *added])
        for _ in range(2):
            self.assertEqual(self.ask("rights remove bob --idempotency-key last")["rights"], "")
        self.assertTrue(self.ask("can-i kill")["is_enforced"])


if __name__ == "__main__":
    unittest.main()
