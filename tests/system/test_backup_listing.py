"""The leader learns from the bucket which scheduled archives a volume has."""
import json
import os
import shutil
import signal
import subprocess
import unittest
from pathlib import Path

from harness import PROGRAM, program, until
from s3_server import S3Server
from test_scheduled_backups import BackupTest, mount

NAME = "shop~db.0.data"


@unittest.skipUnless(shutil.which("rclone"), "rclone is not installed")
class BucketTest(BackupTest):
    def setUp(self) -> None:
        self.server = S3Server()
        self.addCleanup(self.server.close)
        self.ok("projects", "create", "shop")
        self.ok("secrets", "set", "--project", "shop", "s3",
                input="".join(f"{name}={value}\n" for name, value in self.server.variables().items()))
        self.deploy("db", [mount("data")], "--project", "shop")
        self.source = self.used(NAME)
        (self.path(self.source) / "rows").write_text("first")
        self.schedule("1h")
        [self.first] = until(self.archives, 30, "there is a backup")

    def schedule(self, every: str) -> None:
        self.ok("projects", "set", "shop", "--backup-every", every, "--backup-keep", "1",
                "--backup-to", "s3://backups/v", "--backup-secret", "s3")

    def archives(self) -> list[str]:
        return [point["place"].removeprefix("s3://backups/") for row in self.protection(NAME) for point in row["points"]]


class RestoredMastersTest(BucketTest):
    def restore_masters(self, backup: str) -> None:
        directory = Path(self.cluster.directory)
        [master] = json.loads((directory / "cluster.json").read_text())["masters"]
        os.kill(master["pid"], signal.SIGKILL)
        restored = self.cluster.base + "/restored"
        program("restore", backup, "--dir", restored, "--listen", master["endpoint"], "--id", "1", check=True)
        with open(directory / "log/restored.log", "wb") as log:
            process = subprocess.Popen([PROGRAM, "master", "--dir", restored, "--certs", directory / "certs/member-1",
                                        "--secrets-key", directory / "certs/secrets.key", "--agent-timeout", "5s"],
                                       stdout=log, stderr=log)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)

    def test_a_lost_volume_gets_an_archive_that_the_masters_did_not_know(self) -> None:
        backup = self.cluster.base + "/masters.backup"
        self.ok("backup", backup)
        rows = self.path(self.source) / "rows"
        rows.write_text("later")
        self.schedule("1s")
        until(lambda: self.first not in self.server.objects, 30, "the known archive has expired")
        self.schedule("1h")
        self.lose(self.source)
        self.server.fault = lambda *_: 403
        self.restore_masters(backup)

        def advice() -> str:
            text = self.cluster("doctor").stdout
            self.assertNotRegex(text, "--allow-|Check the disk")
            return text

        until(lambda: "cannot be listed" in advice(), 30, "doctor names the bucket")
        self.assertIn("cannot be listed", self.refused("replace-machine", self.source["hostname"], "--allow-empty"))
        self.server.fault = lambda *_: None
        until(lambda: "--not-before" in advice(), 60, "doctor advises the replacement")
        self.assertNotIn(self.first, self.archives())
        self.ok("replace-machine", self.source["hostname"])

        self.assertEqual((self.path(self.used(NAME, but=self.source["agent"])) / "rows").read_text(), "later")


class MissingArchiveTest(BucketTest):
    def test_an_archive_that_returns_can_be_restored(self) -> None:
        self.ok("projects", "set", "shop", "--no-backups")
        (self.path(self.source) / "rows").write_text("a mistake")
        objects, self.server.objects = self.server.objects, {}

        self.assertIn("is missing", self.refused("volumes", "recover", "--force", NAME))
        until(lambda: "Check the bucket" in self.cluster("doctor").stdout, 30, "doctor names the bucket")
        self.assertEqual(self.archives(), [])
        self.server.objects = objects
        until(lambda: self.archives() == [self.first], 60, "the archive is found")
        self.ok("volumes", "recover", "--force", NAME)

        self.assertEqual((self.path(self.source) / "rows").read_text(), "first")


if __name__ == "__main__":
    unittest.main()
