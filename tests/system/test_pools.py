"""Node pools on `cluster up`: local machines, a provider program, and the drain of a site."""
import json
import os
import tempfile
import unittest
from pathlib import Path

from harness import Cluster, processes_of, until

# It records its input. Its only type is sold out.
PROVIDER = """#!/bin/sh
cat >"$0.$1"
case $1 in
  list) echo '{"machines": []}' ;;
  create) echo '{"error": "sold_out", "message": "none left"}'; exit 1 ;;
esac
"""

DATABASE = """name = "{}"
kind = "service"
{}
shell = "echo start >>data/starts; exec sleep 600"
deployment = {{ healthy_for = "100ms" }}
volumes = [{{ kind = "persistent", source = "data", target = "data" }}]
"""


def pool_file(name, provider="local", price=1, more=""):
    return f"""name = "{name}"
        provider = "{provider}"
        idle_max = "1s"
        attributes.cloud = "{name}"
        types = [{{ name = "small", resources = "cpus:1;mem:1GiB", price = {price} }}]
        {more}"""


class Pools(unittest.TestCase):
    def setUp(self):
        self.providers = Path(self.enterContext(tempfile.TemporaryDirectory()))
        os.environ["CLUSTER_PROVIDER_DIR"] = str(self.providers)
        self.cluster = Cluster("--masters", "1", "--agents", "0")
        self.addCleanup(self.cluster.remove)

    def set(self, *arguments, check=True, **options):
        return self.cluster("pools", "set", "--wait", "-", input=pool_file(*arguments, **options), check=check)

    def machines(self, pool):
        return self.cluster.json("pools", "show", pool)["machines"]

    def test_a_pool_grows_from_zero_and_shrinks(self):
        program = self.providers / "shop"
        program.write_text(PROVIDER)
        program.chmod(0o755)
        self.assertIn("is no name", self.set("a", f"../{self.providers.name}/shop", check=False).stderr)
        self.assertIn("did you mean machines_max", self.set("a", more="machine_max = 1", check=False).stderr)
        self.assertIn("provider true is not installed", self.set("a", "true", check=False).stderr)
        self.set("a", "shop", more='settings.region = "north"')
        self.set("b", price=2)

        self.assertEqual(self.cluster("run", "--", "echo", "hello", check=True).stdout, "hello\n")

        request = json.loads(program.with_suffix(".create").read_text())
        self.assertEqual(request["settings"], {"region": "north"})
        self.assertEqual(request["attributes"]["pool_machine"], request["machine"])
        until(lambda: not self.machines("b"), 30, "the machine is deleted")
        self.assertEqual(list(self.cluster.daemons()), ["master-1"])
        events = self.cluster("events", "--kind", "pool", check=True).stdout
        for text in ("none left", "of type small was created", "was deleted"):
            self.assertIn(text, events)
        until(lambda: self.cluster("metrics").returncode == 0, 30, "the deleted machine's agent is gone")
        self.assertIn('cluster_pool_cost_per_hour{pool="b"', self.cluster("metrics", check=True).stdout)
        self.set("c", "true", check=False)
        self.assertRegex(self.cluster("doctor").stdout, "Pool c has a problem: .*provider true is not installed")
        self.cluster("pools", "remove", "--wait", "c", check=True)
        self.cluster("pools", "remove", "--wait", "a", check=True)
        self.assertEqual([pool["spec"]["name"] for pool in self.cluster.json("pools")], ["b"])

    def test_a_removal_names_the_copies_that_it_would_delete(self) -> None:
        self.set("a")
        self.cluster("deploy", "--wait", "-", input=DATABASE.format("db", "ordered = true"), check=True)
        (machine,) = self.machines("a")
        self.cluster("volumes", "snapshot", "db.0.data", check=True)
        self.set("b", price=2)

        removal = self.cluster("pools", "remove", "--wait", "a")

        advice = f"pools remove-machine --force a {machine['id']}"
        self.assertNotEqual(removal.returncode, 0)
        self.assertRegex(removal.stderr, f"the volume copy db.0.data.*`cluster {advice}`")
        self.assertIn(advice, self.cluster("doctor").stdout)
        self.cluster(*advice.split(), "--wait", check=True)
        self.assertEqual([pool["spec"]["name"] for pool in self.cluster.json("pools")], ["b"])

    def test_a_drained_site_moves_with_its_volumes(self):
        self.set("a")
        self.set("b", price=2)
        self.cluster("deploy", "--wait", "-", input=DATABASE.format("db", "ordered = true"), check=True)
        until(lambda: "only copy of volume db.0.data" in self.machines("a")[0]["status"], 30, "the volume keeps it")

        self.cluster("agents", "drain", "--wait", "cloud=a", check=True)

        until(lambda: not self.machines("a"), 30, "the first site has no machines")
        until(lambda: self.cluster("exec", "db", "--", "cat", "data/starts").stdout == "start\n" * 2, 30,
              "the instance has its data")
        self.cluster("agents", "reactivate", "cloud=a", check=True)
        self.assertEqual(self.cluster.json("pools", "show", "a")["drained"], [])

        (machine,) = self.machines("b")
        self.cluster("down", "--keep", check=True)
        self.assertFalse(processes_of(self.cluster.directory))
        self.cluster.up()
        self.assertEqual([agent["id"] for agent in self.cluster.json("agents") if agent["state"] == "registered"],
                         [machine["agent"]])
        self.cluster("pools", "remove-machine", "--force", "b", machine["id"], check=True)
        until(lambda: machine["provider_id"] not in self.cluster.daemons(), 30, "the machine is deleted")

    @unittest.skipUnless(os.environ.get("CLUSTER_HAS_ADAPTERS") == "1", "needs adapters")
    def test_an_application_gets_one_machine_for_its_group(self):
        types = ", ".join(f'{{ name = "c{n}", resources = "cpus:{n};mem:1GiB", price = {n} }}' for n in (1, 2, 4))
        self.cluster("pools", "set", "--wait", "-", input=f'name = "a"\nprovider = "local"\ntypes = [{types}]', check=True)
        folder = self.providers / "shop"
        folder.mkdir()
        member = 'colocate = "g"\ncpus = 1\n'
        (folder / "db.toml").write_text(DATABASE.format("db", member))
        web = 'name = "web"\nkind = "service"\nshell = "exec sleep 600"\ndeployment.healthy_for = "100ms"\ndepends_on = ["db"]\n'
        (folder / "web.toml").write_text(web + member)

        self.cluster("deploy", str(folder), check=True)

        (machine,) = self.machines("a")
        self.assertEqual(machine["type"], "c2")
        self.cluster("scale", "shop~web", "3", check=True)
        until(lambda: "group g lacks room" in self.machines("a")[0]["status"], 30, "the group has outgrown its machine")
        self.cluster("pools", "remove-machine", "--wait", "a", machine["id"], check=True)
        self.assertEqual([one["type"] for one in self.machines("a")], ["c4"])
        # The new size of the group does not restart the database.
        (folder / "web.toml").write_text(web + member + "instances = 3")
        self.cluster("deploy", str(folder), check=True)
        self.assertEqual(self.cluster("exec", "shop~db", "--", "cat", "data/starts").stdout, "start\n" * 2)
        wrong = self.cluster("deploy", "-", input=web + member + 'colocate_resources = "large"')
        self.assertIn("colocate_resources: ", wrong.stderr)


if __name__ == "__main__":
    unittest.main()
