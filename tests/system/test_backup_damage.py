"""Damage of a backup is found and named, and an error of S3 is never taken for it."""
import os
import shutil
import subprocess
import time
import unittest
from pathlib import Path

from harness import PROGRAM, until
from s3_server import S3Server
from test_scheduled_backups import BackupTest, mount

FILL = "[ -e data/rows ] || head -c 300000 /dev/urandom > data/rows; exec sleep 600"


class DamageTest(BackupTest):
    def back_up_once(self, project: str, *policy: str) -> str:
        """Returns a volume that has one backup, with its file."""
        name = f"{project}~db.0.data"
        self.ok("projects", "create", project)
        self.deploy("db", [mount("data")], "--project", project)
        (self.path(self.used(name)) / "rows").write_bytes(os.urandom(300_000))
        self.ok("projects", "set", project, "--backup-every", "1h", *policy)
        until(lambda: any(row["points"] for row in self.protection(name)), 30, "there is a backup")
        return name

    def states(self, name: str) -> list[str]:
        return [point["state"] for point in self.protection(name)[0]["points"]]


class HolderTest(DamageTest):
    def test_a_restore_refuses_a_damaged_backup_and_the_holder_reports_it(self) -> None:
        name = self.back_up_once("shop")
        until(lambda: self.states(name) == ["sound"], 30, "the holder has reported it")
        [point] = self.protection(name)[0]["points"]
        self.ok("projects", "set", "shop", "--no-backups")
        [file] = self.stored(name)[0].glob("*/[0-9]*/rows")
        rows, before = file.read_bytes(), file.stat()
        file.write_bytes(rows[::-1])
        os.utime(file, ns=(before.st_atime_ns, before.st_mtime_ns))

        error = self.refused("volumes", "recover", "--force", "--at", point["taken_at"], name)

        self.assertRegex(error, "damaged.*; nothing has changed")
        self.assertNotIn("may have been applied", error)
        self.assertEqual((self.path(self.used(name)) / "rows").read_bytes(), rows)
        until(lambda: self.states(name) == ["damaged"], 30, "the damage is listed")

    def test_the_copy_of_a_dead_move_goes_after_a_restore(self) -> None:
        name = self.back_up_once("blog")
        volumes = self.stored(name)[0].parent.parent
        (volumes / f"{name}.incoming/half").mkdir(parents=True)
        (volumes / f"{name},move").write_text("7 copying\n")

        self.ok("volumes", "recover", "--force", name)

        until(lambda: not (volumes / f"{name}.incoming").exists(), 30, "the copy is deleted")


class SmallHolderTest(DamageTest):
    def test_a_backup_that_does_not_fit_leaves_nothing(self) -> None:
        if subprocess.run(["unshare", "--mount", "true"], capture_output=True, check=False).returncode != 0:
            self.skipTest("mounting a small disk needs root")
        name = "shop~db.0.data"
        self.ok("projects", "create", "shop")
        self.deploy("db", [mount("data")], "--project", "shop")
        source = self.used(name)
        for number in range(19):
            (self.path(source) / str(number)).write_bytes(b"x" * (1 << 19))
        [holder] = {"agent-1", "agent-2"} - {source["hostname"]}
        volumes = Path(self.cluster.directory, holder, "volumes")
        self.cluster.kill(holder)
        agent = subprocess.Popen(["unshare", "--mount", "sh", "-c", 'mount -t tmpfs -o size=10m small "$0" && exec "$@"',
                                  volumes, PROGRAM, *self.cluster.daemons()[holder]["arguments"]], stderr=subprocess.DEVNULL)
        self.addCleanup(agent.wait)
        self.addCleanup(agent.kill)

        self.ok("projects", "set", "shop", "--backup-every", "1h")

        until(lambda: "must stay free" in (self.protection(name)[0]["problem"] or ""), 30, "the backup is refused")
        until(lambda: shutil.disk_usage(f"/proc/{agent.pid}/root{volumes}").used < 1 << 19, 30, "its draft is deleted")


@unittest.skipUnless(shutil.which("rclone"), "rclone is not installed")
class ServerTest(DamageTest):
    def setUp(self) -> None:
        self.server = S3Server()
        self.addCleanup(self.server.close)
        self.server.encrypts = self.server.locks_objects = True
        self.keys = {"PATH": os.environ["PATH"], **self.server.variables()}

    def test_an_upload_outlasts_an_outage_and_a_restore_names_the_servers_error(self) -> None:
        failures: list[float] = []

        def outage(_method: str, _key: str, query: dict[str, str]) -> int:
            if failures or "partNumber" in query:
                failures.append(time.monotonic())
            return 500 if failures and failures[-1] < failures[0] + 6 else 0

        self.deploy("dump", [mount("data")])
        self.server.fault = outage
        self.ok("volumes", "backup", "dump", "s3://backups/a [1].dump", "--", "echo", "whole", env=self.keys, timeout=120)
        self.assertTrue(failures)
        restore = ("volumes", "restore", "dump", "s3://backups/a [1].dump", "--", "cat")
        self.assertIn("whole", self.ok(*restore, env=self.keys))

        for status, suffix, text in ((403, ".dump", "403"), (500, ".manifest", "500"), (404, ".manifest", "S3 has sent 0")):
            self.server.fault = lambda _method, key, _query, code=status, end=suffix: key.endswith(end) and code
            error = self.refused(*restore, env={**self.keys, "RCLONE_LOW_LEVEL_RETRIES": "1"})
            self.assertIn(text, error)
            self.assertNotRegex(error, "empty|damaged|remove it")

    def test_only_a_changed_archive_counts_as_damaged(self) -> None:
        variables = {**self.server.variables(), "RCLONE_S3_CHUNK_SIZE": "8M", "RCLONE_S3_FORCE_PATH_STYLE": "true"}
        self.ok("secrets", "set", "s3", input="".join(f"{name}={value}\n" for name, value in variables.items()))
        self.deploy("db", [mount("data", backup={"every": "1h", "to": "s3://backups/db", "credentials_secret": "s3"})], shell=FILL)
        [point] = until(lambda: [one for row in self.protection("db") for one in row["points"]], 30, "there is a backup")
        archive = point["place"].removeprefix("s3://backups/")
        self.server.fault = lambda _method, key, _query: key == archive and 403
        self.assertIn("403", self.refused("volumes", "recover", "--force", "db"))
        self.assertNotIn("damaged", self.states("db"))

        self.server.fault = lambda *_: None
        self.server.objects[archive] = self.server.objects[archive][::-1]

        self.assertIn("damaged", self.refused("volumes", "recover", "--force", "db"))


if __name__ == "__main__":
    unittest.main()
