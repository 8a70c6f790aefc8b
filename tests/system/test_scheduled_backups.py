"""The cluster backs up volumes by their policy, and restores them after a mistake or the loss of their machine."""
import json
import os
import shutil
import subprocess
import time
import unittest
from datetime import datetime
from pathlib import Path
from typing import Any

from harness import PROGRAM, ClusterTest, kill_all, processes_of, program, until
from s3_server import S3Server

OFTEN = {"every": "1s", "keep": 2}
# At any moment, the log has as many lines as the table, or one more.
WRITER = "while :; do echo >> wal/rows; echo >> data/rows; sleep 0.02; done"


def mount(name: str, **more: Any) -> dict[str, Any]:
    return {"kind": "persistent", "source": name, "target": name, **more}


class BackupTest(ClusterTest):
    up = ("--masters", "1", "--agents", "2")

    def ok(self, *arguments: str, **options: Any) -> str:
        return self.cluster(*arguments, check=True, **options).stdout

    def refused(self, *arguments: str, **options: Any) -> str:
        done = self.cluster(*arguments, **options)
        self.assertNotEqual(done.returncode, 0, done.stdout)
        return done.stderr

    def deploy(self, name: str, volumes: list[dict[str, Any]], *options: str, wait: bool = True, **more: Any) -> None:
        job = {"name": name, "kind": "service", "ordered": True, "shell": "exec sleep 600", "volumes": volumes,
               "cpus": 0.1, "mem": 16, "deployment": {"healthy_for": "10ms"}, **more}
        self.ok("deploy", *(["--wait"] if wait else []), *options, "-", input=json.dumps(job))
        self.addCleanup(self.cluster, "kill", *options, name)

    def used(self, volume: str, but: str = "") -> dict[str, Any]:
        return until(lambda: [row for row in self.cluster.json("volumes") if row["agent"] != but
                              and (row["name"], row["state"]) == (volume, "in use")], 30, f"a task uses {volume}")[0]

    def path(self, row: dict[str, Any]) -> Path:
        return Path(self.cluster.directory, row["hostname"], "volumes", row["name"])

    def protection(self, name: str) -> list[dict[str, Any]]:
        return self.cluster.json("volumes", "protection", name)

    def next_backup(self, volume: str) -> dict[str, Any]:
        """Returns the volume's row once a backup has everything that was written before this call."""
        now = time.time()
        return until(lambda: [row for row in self.protection(volume) if row["backed_up_at"] and
                              datetime.fromisoformat(row["backed_up_at"].replace("Z", "+00:00")).timestamp() > now],
                     30, f"a backup of {volume}")[0]

    def stored(self, volume: str) -> list[Path]:
        return list(Path(self.cluster.directory).glob(f"*/volumes/backups,/{volume}"))

    def lose(self, row: dict[str, Any]) -> None:
        self.cluster.kill(row["hostname"])
        kill_all(processes_of(f"{self.cluster.directory}/{row['hostname']}"))


class PolicyTest(BackupTest):
    def test_a_team_schedules_restores_and_deletes_its_own_backups(self) -> None:
        self.ok("rights", "grant", "local", "admin")
        tokens = {}
        for project in ("shop", "blog"):
            self.ok("projects", "create", project, "--role", project)
            self.ok("rights", "grant", project, "developer", "--project", project)
            tokens[project] = ("--project", project, "--token", self.ok("tokens", "make", project).strip())
        self.ok("quota", "set", "shop", "--limit", "cpus:1;mem:100;disk:100")
        own, other, name = tokens["shop"], tokens["blog"], "shop~db.0.data"
        self.deploy("db", [mount("data", size_max="20MiB"), mount("cache", size_max="1MiB", backup={"disabled": True})], *own)
        table = self.path(self.used(name)) / "table"
        table.write_bytes(first := os.urandom(4 << 20))
        self.assertIn(f"No backups are scheduled for 1 volume: {name}.", self.cluster("doctor").stdout)

        self.ok("projects", "set", "shop", "--backup-every", "1s", "--backup-keep", "100", *own[2:])
        before = self.next_backup(name)["backed_up_at"]
        self.ok("projects", "set", "shop", "--backup-every", "1h", "--backup-keep", "100")
        self.assertNotIn(name, self.cluster("doctor").stdout)
        self.assertIn("BACKUP AGE", self.ok("volumes", *own))
        self.assertIn(f'cluster_volume_backup_failing{{volume="{name}",process="master-1"}} 0', self.ok("metrics"))
        with table.open("r+b") as file:
            for page in range(0, 1000, 100):
                file.seek(page << 12)
                file.write(os.urandom(1 << 12))
        self.ok("projects", "set", "shop", "--backup-every", "1s", "--backup-keep", "100")
        *later, full = [point["sent_bytes"] / len(first) for point in self.next_backup(name)["points"]]
        self.assertGreater(full, 1)
        self.assertLess(max(later), 0.03)
        self.assertEqual(self.protection("shop~db.0.cache")[0]["points"], [])

        self.assertEqual(self.cluster.json("volumes", "protection", name, *other), [])
        self.refused("volumes", "recover", "--force", name, *other)
        self.assertIn("--force", self.refused("volumes", "recover", "db", *own))
        self.assertIn("up to that time", self.refused("volumes", "recover", "db", "--at", "2001-01-01T00:00:00Z", *own))
        self.ok("volumes", "recover", "--force", "--at", before, "db", *own)
        self.assertEqual(table.read_bytes(), first)
        self.assertEqual(self.used(name)["generation"], 2)
        [kept] = table.parent.parent.glob(f"{name}.replaced-*/table")
        self.assertNotEqual(kept.read_bytes(), first)

        self.ok("projects", "set", "shop", "--backup-every", "1h", "--backup-keep", "1")
        [[store]] = [list(one.iterdir()) for one in self.stored(name)]
        until(lambda: len(set(os.listdir(store)) - {"draft"}) == 1, 30, "older backups are deleted")
        self.ok("projects", "set", "shop", "--no-backups")
        self.ok("volumes", "remove-backups", "db", *own)
        until(lambda: not self.stored(name), 30, "all backups are deleted")

    def test_the_next_owner_of_a_name_inherits_no_backups(self) -> None:
        self.ok("rights", "grant", "local", "admin")
        self.ok("projects", "create", "wiki")
        self.deploy("db", [mount("data", backup={"every": "1h"})], "--project", "wiki")
        until(lambda: any(row["points"] for row in self.protection("wiki~db")), 30, "there is a backup")
        self.ok("projects", "remove", "--volumes", "wiki")
        self.ok("projects", "create", "wiki", "--role", "other")
        self.ok("rights", "grant", "heir", "developer", "--project", "wiki")
        heir = ("wiki~db.0.data", "--token", self.ok("tokens", "make", "heir").strip())

        self.assertEqual(self.cluster.json("volumes", "protection", *heir), [])
        self.refused("volumes", "recover", "--force", *heir)
        self.ok("volumes", "remove-backups", "wiki~db.0.data")

    def test_doctor_says_why_backups_fail(self) -> None:
        self.deploy("lonely", [mount("data", backup={"every": "1h", "to": "nowhere"})])
        until(lambda: "lonely.0.data has no backup on another machine: agent nowhere" in self.cluster("doctor").stdout,
              30, "doctor names the volume")


@unittest.skipUnless(shutil.which("rclone"), "rclone is not installed")
class BucketTest(BackupTest):
    def setUp(self) -> None:
        self.server = S3Server()
        self.addCleanup(self.server.close)
        self.server.encrypts, self.server.allows_deletes = True, False
        self.ok("secrets", "set", "s3", input="".join(f"{name}={value}\n" for name, value in self.server.variables().items()))
        self.keys = {"PATH": os.environ["PATH"], **self.server.variables()}

    def test_an_encrypted_bucket_without_deletes_takes_volumes_and_masters(self) -> None:
        self.deploy("db", [mount("data", backup={**OFTEN, "to": "s3://backups/db", "credentials_secret": "s3"})])
        first = self.used("db.0.data")
        (self.path(first) / "table").write_bytes(rows := os.urandom(300_000))
        self.assertIsNone(self.next_backup("db.0.data")["problem"])
        self.lose(first)

        self.ok("agents", "gone", "--allow-empty", first["agent"])
        self.ok("volumes", "recover", "--force", "--agent", first["agent"])

        self.assertEqual((self.path(self.used("db.0.data")) / "table").read_bytes(), rows)
        self.server.allows_deletes = True
        oldest = self.next_backup("db.0.data")["points"][1]["place"].removeprefix("s3://backups/")
        until(lambda: oldest + ".manifest" not in self.server.objects, 30, "an expired archive is deleted")
        self.server.allows_deletes = False
        self.ok("backup-schedule", "set", "s3://backups/masters/", "--credentials-secret", "s3", "--wait")

    def test_an_interrupted_upload_is_aborted_and_never_restored(self) -> None:
        self.deploy("dump", [mount("data")])
        data, place = self.path(self.used("dump.0.data")), "s3://backups/dump/"
        self.ok("volumes", "backup", "dump", place, "--", "echo", "whole", env=self.keys)
        for is_killed in (False, True):
            script = "head -c 1000000 /dev/zero; until rm data/end; do sleep 0.1; done; exit 3"
            client = subprocess.Popen([PROGRAM, "volumes", "backup", "--dir", self.cluster.directory, "dump", place,
                                       "--", "sh", "-c", script], env=self.keys, stderr=subprocess.DEVNULL)
            self.addCleanup(client.kill)
            [key] = until(lambda: list(self.server.parts), 30, "the upload has begun")
            if is_killed:
                client.kill()
            (data / "end").touch()
            self.assertNotEqual(client.wait(), 0)
            until(lambda: not self.server.parts, 30, "no upload is open")

        until(lambda: key in self.server.objects, 30, "rclone has completed the truncated file")
        self.assertIn("whole", self.ok("volumes", "restore", "dump", place, "--", "cat", env=self.keys))
        self.server.allows_deletes = True
        self.ok("volumes", "backup", "dump", place, "--", "echo", "next", env=self.keys)
        self.assertNotIn(key, self.server.objects)


class SilentMachineTest(BackupTest):
    up = ("--masters", "3", "--agents", "3")

    def test_volumes_and_groups_leave_a_lost_machine_which_keeps_its_stale_data(self) -> None:
        self.ok("rights", "grant", "local", "admin")  # Agents need a permission to read from each other.
        for agent in ("agent-2", "agent-3"):
            self.ok("agents", "deactivate", agent)
        self.deploy("db", [mount("data", backup=OFTEN), mount("wal", backup=OFTEN)], shell=WRITER)
        self.deploy("web", [mount("uploads", shared=True, backup=OFTEN)], ordered=False, colocate="site")
        self.deploy("cache", [mount("pages")], ordered=False, colocate="site")
        for agent in ("agent-2", "agent-3"):
            self.ok("agents", "reactivate", agent)
        first = self.used("db.0.data")
        (self.path(self.used("uploads")) / "photo").write_text("cat")
        self.next_backup("uploads")
        self.cluster.kill(self.cluster.leader())
        written = (self.path(first) / "rows").stat().st_size
        holder = self.next_backup("db.0.data")["points"][0]["place"]
        [third] = {row["id"] for row in self.cluster.json("agents")} - {holder, first["agent"]}
        self.lose(first)
        last = (self.path(first) / "rows").read_text()

        until(lambda: "--allow-empty" in self.refused("volumes", "recover", "uploads"), 30, "the cache has no backup")
        self.ok("volumes", "recover", "db.0.wal", "--to", third)
        done = self.cluster("volumes", "recover", "--allow-empty", "--agent", "agent-1", check=True)
        self.assertIn("pages has no backup", done.stderr)
        self.assertNotIn("db.0", done.stdout)
        returned = self.cluster.start("agent-1")
        self.addCleanup(returned.wait)
        self.addCleanup(returned.kill)

        second, uploads, pages = (self.used(name, first["agent"]) for name in ("db.0.data", "uploads", "pages"))
        self.assertEqual((second["agent"], second["generation"], pages["agent"]), (third, 2, uploads["agent"]))
        self.assertEqual((self.path(uploads) / "photo").read_text(), "cat")
        self.ok("scale", "--wait", "db", "0")
        table, log = ((self.path(second).with_name(name) / "rows").stat().st_size for name in ("db.0.data", "db.0.wal"))
        self.assertGreaterEqual(table, written)
        self.assertIn(log - table, (0, 1, 2))  # It was interrupted twice.
        until(lambda: {row["name"] for row in self.cluster.json("volumes", "--agent", "agent-1") if row["stale"]}
              == {"db.0.data", "db.0.wal", "uploads"}, 30, "the old copies are stale")
        self.assertEqual((self.path(first) / "rows").read_text(), last)


class GoneMachineTest(BackupTest):
    up = ("--masters", "1", "--agents", "3")

    def test_an_empty_successor_does_not_push_out_the_backups(self) -> None:
        self.deploy("db", [mount("data", backup={**OFTEN, "keep": 1})], shell="touch data/new; exec sleep 600")
        first = self.used("db.0.data")
        (self.path(first) / "table").write_text("rows")
        self.next_backup("db.0.data")
        self.lose(first)
        self.ok("agents", "gone", "--allow-empty", first["agent"])
        self.next_backup("db.0.data")

        self.assertIn("choose --id", self.refused("volumes", "recover", "--force", "db"))
        self.ok("volumes", "recover", "--force", "--agent", first["agent"])

        self.assertEqual((self.path(self.used("db.0.data")) / "table").read_text(), "rows")
        self.assertNotIn("empty volume", self.ok("why", "db"))
        self.assertIn("no volume with a backup", self.ok("volumes", "recover", "--force", "--agent", first["agent"]))


class ReplicasTest(BackupTest):
    up = ("--masters", "1", "--agents", "3")

    def test_instances_go_back_together_or_get_a_copy_of_a_survivor(self) -> None:
        def expect(*texts: str) -> None:
            until(lambda: all(self.cluster("exec", f"db.{i}", "--", "cat", "data/table").stdout == text
                              for i, text in enumerate(texts)), 30, f"the instances have {texts}")

        def write(text: str) -> None:
            for name in names:
                (self.path(self.used(name)) / "table").write_text(text)

        self.ok("rights", "grant", "local", "admin")  # Agents need a permission to read from each other.
        self.deploy("db", [mount("data", backup={"every": "2s", "keep": 50})], instances=2, placement=[{"rule": "unique"}])
        names = ("db.1.data", "db.0.data")
        write("old")
        moment = [self.next_backup(name)["backed_up_at"] for name in names][-1]
        write("wrong")

        self.assertIn("choose --replicas", self.refused("volumes", "recover", "--force", "--at", moment, "db"))
        self.ok("volumes", "recover", "--force", "--replicas", "all", "--at", moment, "db.0")
        expect("old", "old")

        self.lose(self.used("db.0.data"))
        self.ok("exec", "db.1", "--", "sh", "-c", "printf ahead >data/table")
        until(lambda: "--replicas" in self.refused("volumes", "recover", "db.0"), 30, "it needs a decision")
        self.ok("volumes", "recover", "--replicas", "copy", "db.0")
        expect("ahead", "ahead")


class RestoredMastersTest(BackupTest):
    def test_they_adopt_later_backups_and_forget_deleted_ones(self) -> None:
        def numbers(volume: str) -> set[str]:
            return {path.name for store in self.stored(volume) for path in store.glob("*/[0-9]*")}

        def listed(volume: str) -> set[str]:
            return {str(round(datetime.fromisoformat(point["taken_at"].replace("Z", "+00:00")).timestamp() * 1000))
                    for row in self.protection(volume) for point in row["points"]}

        def back_up(every: str, keep: int = 3) -> None:
            self.ok("projects", "set", "shop", "--backup-every", every, "--backup-keep", str(keep))

        self.ok("projects", "create", "shop")
        self.deploy("db", [mount("data")], "--project", "shop")
        name, backup = "shop~db.0.data", self.cluster.base + "/masters.backup"
        table = self.path(self.used(name)) / "table"
        table.write_text("old")
        back_up("1h", keep=1)
        known = until(lambda: listed(name), 30, "there is a backup")
        self.ok("backup", backup)
        table.write_text("new")
        self.deploy("later", [mount("data", backup={"every": "1h"})])
        back_up("1s")
        until(lambda: not known & numbers(name) and listed("later.0.data"), 30, "the first backup has expired")
        back_up("1h")
        real = until(lambda: (found := listed(name)) == numbers(name) and len(found) == 3 and found, 30, "the backups rest")

        [master] = json.loads(Path(self.cluster.directory, "cluster.json").read_text())["masters"]
        self.cluster.kill("master-1")
        restored = self.cluster.base + "/restored"
        program("restore", backup, "--dir", restored, "--listen", master["endpoint"], "--id", "1", check=True)
        with open(self.cluster.directory + "/log/restored.log", "wb") as log:
            process = subprocess.Popen([PROGRAM, "master", "--dir", restored, "--certs", self.cluster.directory + "/certs/member-1"],
                                       stdout=log, stderr=log)
        self.addClassCleanup(process.wait)
        self.addClassCleanup(process.kill)

        # A backup may have been under way when the policy changed.
        until(lambda: listed(name) == numbers(name) and len(listed(name)) >= 3, 30, "the list agrees with the holder")
        self.assertGreaterEqual(len(real & numbers(name)), 2)
        until(lambda: listed("later.0.data") == numbers("later.0.data") != set(), 30, "a forgotten volume has its backup")
        self.assertEqual(listed("later.0"), listed("later.0.data"))
        self.assertEqual(listed("later"), listed("later.0.data"))
        table.write_text("wrong")
        until(lambda: self.cluster("volumes", "recover", "--force", name).returncode == 0, 30, "the volume is restored")
        self.assertEqual(table.read_text(), "new")


class StaleCopyTest(BackupTest):
    def test_an_archive_that_replaces_a_stale_copy_becomes_the_newest_generation(self) -> None:
        self.deploy("db", [mount("data")])
        first, file = self.used("db.0.data"), self.cluster.base + "/db.tar.zst"
        self.ok("volumes", "move", "db.0.data")
        second = self.used("db.0.data", first["agent"])
        (self.path(second) / "table").write_text("rows")
        self.ok("volumes", "backup", "--snapshot", "db.0.data", file)
        until(lambda: any(row["stale"] for row in self.cluster.json("volumes")), 30, "the old copy is marked")
        restore = ("volumes", "restore", "--force", "db.0.data", file)
        self.assertIn("keeps its copy on agent", self.cluster(*restore, "--agent", first["agent"], check=True).stderr)
        self.ok("agents", "deactivate", first["agent"])
        self.lose(second)
        self.ok("agents", "gone", "--allow-empty", second["agent"])
        until(lambda: "--agent chooses an earlier copy" in self.refused(*restore), 30, "the instance has no agent")

        self.ok(*restore, "--agent", first["agent"])

        self.ok("agents", "reactivate", first["agent"])
        until(lambda: self.cluster("exec", "db", "--", "cat", "data/table").stdout == "rows", 30, "it runs on the backup")
        self.assertGreater(self.used("db.0.data")["generation"], second["generation"])
        self.assertNotIn("empty volume", self.ok("why", "db"))


class EmptySuccessorTest(BackupTest):
    def test_an_archive_ends_the_notice_of_an_empty_volume(self) -> None:
        self.deploy("db", [mount("data")])
        first, file = self.used("db.0.data"), self.cluster.base + "/db.tar.zst"
        (self.path(first) / "table").write_text("rows")
        self.ok("volumes", "backup", "--snapshot", "db.0.data", file)
        self.lose(first)
        self.ok("agents", "gone", "--allow-empty", first["agent"])
        until(lambda: self.cluster("exec", "db", "--", "true").returncode == 0, 30, "it runs elsewhere")
        self.assertIn("empty volume", self.ok("why", "db"))

        self.ok("volumes", "restore", "--force", "db.0.data", file)

        self.assertEqual((self.path(self.used("db.0.data")) / "table").read_text(), "rows")
        until(lambda: "empty volume" not in self.ok("why", "db"), 30, "the notice ends")


if __name__ == "__main__":
    unittest.main()
