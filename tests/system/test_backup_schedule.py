"""The leading master writes backups regularly, to a directory or to S3."""
import json
import os
import shutil
import unittest
from pathlib import Path

from harness import ClusterTest, program, until
from s3_server import S3Server


class BackupScheduleTest(ClusterTest):
    up = ("--masters", "3", "--agents", "1")

    def schedule(self, *arguments):
        self.addCleanup(self.cluster, "backup-schedule", "remove")
        return self.cluster.json("backup-schedule", "set", "--wait", *arguments)

    def test_a_failure_is_reported(self):
        for arguments, says in ((["relative"], "absolute path"),
                                (["--schedule", "often", self.cluster.base], "cron expression"),
                                (["--wait", self.cluster.base + "/missing"], "No such file")):
            done = self.cluster("backup-schedule", "set", *arguments)
            self.assertNotEqual(done.returncode, 0)
            self.assertIn(says, done.stderr)
        self.assertIn("backup of the masters has failed", self.cluster("doctor").stdout)
        self.assertRegex(self.cluster("metrics").stdout, r"cluster_backup_failing\S* 1\n")
        self.cluster("backup-schedule", "remove", check=True)
        self.assertRegex(self.cluster.json("backup-schedule")["place"], r"/master-\d/backups$")

    @unittest.skipUnless(shutil.which("rclone"), "rclone is not installed")
    def test_credentials_for_s3_come_from_a_secret(self):
        server = S3Server()
        self.addCleanup(server.close)
        lines = "".join(f"{name}={value}\n" for name, value in server.variables().items())
        arguments = ("--keep", "1", "--credentials-secret", "s3", "s3://backups/prod/")
        self.cluster("secrets", "set", "s3", input=lines + "RCLONE_VERBOSE=1\n", check=True)
        self.assertIn("line 4 must be", self.cluster("backup-schedule", "set", *arguments).stderr)
        self.cluster("secrets", "set", "s3", input=lines, check=True)
        self.schedule(*arguments)
        latest = self.schedule(*arguments)
        self.assertEqual({"s3://backups/" + key: len(data) for key, data in server.objects.items()},
                         {latest["file"]: latest["bytes"]})

    def test_the_next_leader_continues_and_old_files_expire(self):
        directory = self.cluster.base + "/backups"
        os.mkdir(directory)
        foreign = directory + "/masters-00000000000000ff-20200101T000000Z.backup"
        shutil.copy(__file__, foreign)
        self.cluster("secrets", "set", "password", input="x", check=True)
        first = self.schedule("--schedule", "@every 1s", "--keep", "2", directory)
        self.cluster.kill(f"master-{first['master']}")
        self.addCleanup(self.cluster.up)
        until(lambda: not os.path.exists(first["file"])
              and self.cluster.json("backup-schedule")["master"] != first["master"], 30, "it expires")

        latest = self.schedule("--keep", "2", directory)
        self.assertEqual(len(os.listdir(directory)), 3)
        self.assertTrue(os.path.exists(foreign))
        [key] = latest["secrets_keys"]
        checked = json.loads(program("restore", "--json", latest["file"], check=True).stdout)
        self.assertEqual(checked["secrets_keys"], [key])
        self.assertIn(key, self.cluster("backup", directory + "/manual", check=True).stdout)


class OwnBackupsTest(ClusterTest):
    up = ("--masters", "3", "--agents", "1")

    def test_every_master_has_a_backup_from_which_the_cluster_returns(self) -> None:
        self.cluster("secrets", "set", "password", input="kept", check=True)
        directory = Path(self.cluster.directory)
        until(lambda: len(list(directory.glob("master-*/backups/*.backup"))) == 3, 90, "all have a backup")
        shown = until(lambda: (found := self.cluster.json("backup-schedule"))["file"] and found, 30, "it is shown")
        self.assertEqual(len(shown["secrets_keys"]), 1)
        self.assertIn("secrets.key", self.cluster("backup-schedule", check=True).stdout)
        [backup] = directory.glob("master-2/backups/*")
        self.assertEqual((backup.stat().st_mode & 0o777, backup.parent.stat().st_mode & 0o777), (0o600, 0o700))
        saved = shutil.copy(backup, self.cluster.base)

        for _ in range(2):
            self.cluster("secrets", "set", "password", input="lost", check=True)
            self.cluster("down", "--keep", check=True, timeout=120)
            for master in directory.glob("master-?"):
                shutil.rmtree(master)
            program("restore", saved, "--dir", str(directory / "master-1"), "--listen", "127.0.0.1:7001", check=True)
            self.cluster.up()

            done = self.cluster("run", "--set", 'secrets=[{name="password", variable="P"}]', "--", "printenv", "P",
                                check=True)
            self.assertEqual(done.stdout, "kept\n")
            self.assertEqual(len(self.cluster.json("members")), 3)


if __name__ == "__main__":
    unittest.main(verbosity=2)
