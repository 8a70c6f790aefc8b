"""An ordered service on a real cluster: whatever dies, each instance finds its own data again, and no
volume ever has two writers."""
import glob
import os
import re
import unittest

from harness import ClusterTest, kill_all, processes_of, program, until

MANUAL = os.path.join(os.path.dirname(__file__), "../../docs/applications/stateful-services.md")

# Writes its number and version to its volume, and notes if another task holds the lock there.
INSTANCE = """
import fcntl, os, signal
os.chdir("data")
lock = open("lock", "w")
try:
    fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
except OSError:
    open("second-writer", "w").close()
with open("starts", "a") as starts:
    starts.write(os.environ["CLUSTER_INDEX"] + " " + os.environ["CLUSTER_VERSION"] + "\\n")
signal.pause()
"""

SERVICE = """
name = "db"
kind = "service"
instances = 3
ordered = true
command = ["python3", "{program}"]
env = {{ RELEASE = "{release}" }}
volumes = ["data:data:64MiB"]
cpus = 0.1
mem = 32

[deployment]
healthy_for = "300ms"
"""


class StateTest(ClusterTest):
    up = ("--masters", "3", "--agents", "3")

    def write(self, name: str, text: str) -> str:
        path = f"{self.cluster.base}/{name}"
        with open(path, "w", encoding="utf-8") as file:
            file.write(text)
        return path

    def deploy(self, release: int, *arguments: str) -> None:
        instance = self.write("instance.py", INSTANCE)
        path = self.write("db.toml", SERVICE.format(program=instance, release=release))
        self.cluster("deploy", *arguments, path, timeout=90, check=True)

    def volumes(self) -> dict[str, str]:
        """Returns the directories of the volumes by their names. Each is on one machine only."""
        found = glob.glob(self.cluster.directory + "/agent-*/volumes/db.*.data")
        by_name = {os.path.basename(path): path for path in found}
        self.assertEqual(len(by_name), len(found), found)
        return by_name

    def starts(self, number: int) -> list[str]:
        with open(self.volumes()[f"db.{number}.data"] + "/starts", encoding="utf-8") as file:
            return file.read().splitlines()

    def check_data(self, version: int) -> None:
        self.assertEqual(sorted(self.volumes()), [f"db.{number}.data" for number in range(3)])
        for number in range(3):
            until(lambda: self.starts(number)[-1] == f"{number} {version}", 30, "the new version has started")
            starts = self.starts(number)
            self.assertEqual(starts[0], f"{number} 1")
            self.assertEqual({line.split()[0] for line in starts}, {str(number)})
        for path in self.volumes().values():
            self.assertFalse(os.path.exists(path + "/second-writer"), path)

    def service(self) -> dict:
        return self.cluster.json("services", "db")[0]

    def is_deployed(self, version: int) -> bool:
        row = self.service()
        return (row["version"], row["deployment"], row["ready"]) == (version, "succeeded", 3)

    def volume(self, name: str) -> dict:
        return next(row for row in self.cluster.json("volumes") if row["name"] == name)

    def test_the_example_of_the_manual_is_right(self) -> None:
        examples = []
        for page in (MANUAL, os.path.join(os.path.dirname(MANUAL), "backups.md")):
            with open(page, encoding="utf-8") as file:
                examples += re.findall(r"```toml\n(.*?)```", file.read(), re.DOTALL)
        self.assertEqual(len(examples), 3)
        for example in examples:
            done = program("submit", "--check", self.write("example.toml", example), check=True)
            self.assertIn("is right", done.stdout)

    def test_instances_keep_their_data(self) -> None:
        self.deploy(1, "--wait")
        self.check_data(1)

        # A machine fails with everything on it, and comes back.
        machine = os.path.relpath(self.volumes()["db.1.data"], self.cluster.directory).split("/")[0]
        kill_all(processes_of(f"{self.cluster.directory}/{machine}"))
        self.cluster.up()
        until(lambda: len(self.starts(1)) == 2 and self.is_deployed(1), 60, "instance 1 is back")
        self.check_data(1)

        self.deploy(2, "--wait")
        self.check_data(2)

        # The leading master dies during a deployment.
        self.deploy(3)
        self.cluster.kill(self.cluster.leader())
        self.cluster.leader()
        until(lambda: self.is_deployed(3), 90, "the next leader has completed the deployment")
        self.check_data(3)
        self.cluster.up()

        self.check_backup()
        self.check_commands()

    def check_backup(self) -> None:
        refused = self.cluster("volumes", "backup", "db.1.data", self.cluster.base)
        self.assertNotEqual(refused.returncode, 0)
        self.assertIn("--force", refused.stderr)

        saved = self.starts(1)
        archive = f"{self.cluster.base}/db.tar.zst"
        self.cluster("volumes", "backup", "--force", "db.1.data", archive, timeout=60, check=True)
        until(lambda: len(self.starts(1)) == len(saved) + 1 and self.is_deployed(3), 60,
              "instance 1 runs again after the backup")

        # The instance starts with the data of the backup, and what was there stays.
        done = self.cluster("volumes", "restore", "--force", "db.1.data", archive, timeout=60, check=True)
        [replaced] = re.findall(r"db\.1\.data\.replaced-\w+", done.stdout)
        until(lambda: len(self.starts(1)) == len(saved) + 1 and self.is_deployed(3), 60,
              "instance 1 runs again after the restore")
        self.check_data(3)
        self.assertEqual(self.volume(replaced)["state"], "unused")
        self.cluster("volumes", "remove", replaced, check=True)

        refused = self.cluster("volumes", "restore", "--force", "db.1.data", f"{self.cluster.base}/db.toml")
        self.assertEqual(refused.returncode, 2)
        self.assertIn("no tar archive", refused.stderr)

    def check_commands(self) -> None:
        row = self.volume("db.0.data")
        self.assertEqual((row["service"], row["instance"], row["state"]), ("db", 0, "in use"))
        self.assertEqual(row["bytes_max"], 64 << 20)
        agent = row["agent"]
        plan = self.cluster("plan", "--drain", agent, check=True).stdout
        self.assertIn("cannot run elsewhere", plan)

        self.cluster("agents", "drain", "--wait", "60s", agent, timeout=90, check=True)
        self.assertEqual(self.volume("db.0.data")["state"], "needed")
        self.assertRegex(self.cluster("why", "db", check=True).stdout,
                         rf"waits for agent {agent} \(agent-\d\), which has its volume db.0.data")
        refused = self.cluster("volumes", "remove", "db.0.data")
        self.assertNotEqual(refused.returncode, 0)
        self.assertIn("cluster scale db 0", refused.stderr)
        self.cluster("agents", "reactivate", agent, check=True)
        until(lambda: self.is_deployed(3), 60, "instance 0 is back")

        self.cluster("scale", "--wait", "db", "2", timeout=90, check=True)
        until(lambda: self.volume("db.2.data")["state"] == "kept", 30, "nobody needs the volume")
        self.cluster("volumes", "remove", "db.2.data", check=True)
        self.assertNotIn("db.2.data", self.volumes())

        # A removed service leaves its volumes to the next one of this name.
        self.cluster("kill", "db", check=True)
        until(lambda: not self.cluster.json("services"), 60, "the service is removed")
        self.deploy(4, "--wait")
        self.assertGreater(len(self.starts(0)), 3)
        until(lambda: os.path.exists(self.volumes()["db.2.data"] + "/starts") and self.starts(2), 30, "db.2 has started")
        self.assertEqual(len(self.starts(2)), 1)


if __name__ == "__main__":
    unittest.main()
