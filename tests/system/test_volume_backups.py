"""Damaged backups, full disks and interruptions cost neither data nor the running instance."""
import hashlib
import json
import os
import shutil
import signal
import struct
import subprocess
import tarfile
import time
import unittest
from pathlib import Path

from harness import PROGRAM, ClusterTest, kill_all, processes_of, until
from s3_server import S3Server

SERVICE = """
name = "{name}"
kind = "service"
ordered = true
instances = {instances}
shell = '''{shell}'''
volumes = ["data:data", "wal:wal"]
placement = ["hostname unique"]
cpus = 0.1
mem = 32
deployment = {{ healthy_for = "100ms" }}
"""


@unittest.skipUnless(shutil.which("zstd"), "zstd is not installed")
class BackupTest(ClusterTest):
    up = ("--masters", "1", "--agents", "2")

    def deploy(self, name, instances=1, shell="exec sleep 1000"):
        self.name = name
        self.cluster("deploy", "--wait", "-", input=SERVICE.format(name=name, instances=instances, shell=shell),
                     check=True)
        self.addCleanup(self.cluster, "kill", name)
        self.folder = Path(self.cluster.base, name)
        self.folder.mkdir()
        self.tasks = self.running()
        self.data, self.wal = self.path(f"{name}.0.data"), self.path(f"{name}.0.wal")
        self.agent = self.data.parts[-3]
        self.other = "agent-1" if self.agent == "agent-2" else "agent-2"

    def path(self, volume):
        [path] = Path(self.cluster.directory).glob(f"*/volumes/{volume}")
        return path

    def running(self):
        return sorted(row["task"] for row in self.cluster.json("instances", self.name))

    def volumes(self, *arguments, **options):
        return self.cluster("volumes", *map(str, arguments), **options)

    def background(self, *arguments, **options):
        process = self.enterContext(subprocess.Popen(
            [PROGRAM, "volumes", "--dir", self.cluster.directory, *arguments], stdout=subprocess.PIPE,
            stderr=subprocess.DEVNULL, **options))
        self.addCleanup(process.kill)
        return process

    def refused(self, reason, *arguments, **options):
        done = self.volumes(*arguments, **options)
        self.assertNotEqual(done.returncode, 0, done.stdout)
        self.assertIn(reason, done.stderr)
        self.assertNotIn("restored", done.stdout)

    def staged(self):
        return list(Path(self.cluster.directory).glob("*/volumes/creating,*"))

    def check_undisturbed(self):
        until(lambda: not self.staged(), 30, "temporary files are removed")
        until(lambda: self.running() == self.tasks, 30, "the same tasks run")
        self.assertNotIn("wait", self.cluster("why", self.name, check=True).stdout)
        for finding in self.cluster("doctor").stdout.split("\n\n"):
            # This one lists every volume.
            if not finding.startswith("No backups are scheduled"):
                self.assertNotIn(self.name, finding)

    def test_a_viewer_can_neither_read_nor_replace_data(self):
        self.deploy("guarded")
        (self.data / "rows").write_text("old")
        self.volumes("backup", "--snapshot", "guarded", self.folder, check=True)
        self.volumes("backup", "guarded", self.folder, "--", "cat", "data/rows", check=True)
        (self.data / "rows").write_text("new")
        self.cluster("rights", "grant", "local", "admin", check=True)
        self.cluster("rights", "grant", "carol", "viewer", check=True)
        token = self.cluster("tokens", "make", "carol", check=True).stdout.strip()
        (self.folder / "x").mkdir()

        for action, *arguments in (("snapshot", "guarded"), ("backup", "--snapshot", "guarded", self.folder / "x"),
                                   ("restore", "--force", "guarded", self.folder),
                                   ("restore", "guarded", self.folder, "--", "tee", "data/rows")):
            self.refused("lacks the right", action, "--token", token, *arguments)

        self.assertEqual((self.data / "rows").read_text(), "new")
        self.check_undisturbed()

    def test_a_dump_is_verified_before_the_command_runs(self):
        self.deploy("dumped")
        self.volumes("backup", "dumped", self.folder, "--", "seq", "20000", check=True)
        dump, manifest = sorted(self.folder.iterdir())
        good = dump.read_bytes()
        self.assertEqual(json.loads(manifest.read_text())["sha256"], hashlib.sha256(good).hexdigest())
        restore = ("restore", "dumped", self.folder, "--", "sh", "-c", "cat >data/rows")

        for damaged, reason in ((good[:500], "it has 500 bytes"), (b"x" + good[1:], "checksum"), (b"", "is empty")):
            dump.write_bytes(damaged)
            self.refused(reason, *restore)
        dump.write_bytes(good)
        manifest.write_text("{")
        self.refused(manifest.name, *restore)
        self.assertEqual(os.listdir(self.data), [])
        self.check_undisturbed()

        manifest.unlink()
        done = self.volumes(*restore, check=True)
        self.assertIn("has no manifest", done.stderr)
        self.assertIn(dump.name, done.stdout)
        self.assertEqual(self.cluster("exec", "dumped.0", "--", "cat", "data/rows").stdout, good.decode())
        self.refused("exit code 3", *restore[:-1], "exit 3")

    def test_good_backups_are_not_pushed_out(self):
        self.deploy("retained")
        old, future, unfinished, archive = (self.folder / f"retained.0{name}" for name in (
            "-20200101T000000Z.dump", "-20990101T000000Z.dump", "-20210101T000000Z.dump.writing",
            ".data-20200101T000000Z.tar.zst"))
        for file in (old, future, unfinished, archive):
            file.write_text("rows" * 100)

        self.refused("is empty", "backup", "--keep", 1, "retained", self.folder, "--", "true")
        self.assertEqual(len(os.listdir(self.folder)), 4)
        done = self.volumes("backup", "--keep", 1, "--snapshot", "retained.0.data", self.folder, check=True)
        self.assertIn("had files before", done.stderr)
        self.volumes("backup", "--keep", 1, "retained", self.folder, "--", "echo", "newest", check=True)

        self.assertEqual([file.exists() for file in (old, future, unfinished, archive)], [False, True, False, True])
        done = self.volumes("restore", "retained", self.folder, "--", "cat", check=True)
        self.assertIn("newest\n", done.stdout)
        self.assertIn("skipping the newer backup of 2099", done.stderr)
        self.check_undisturbed()

    def test_one_bad_archive_stops_and_changes_nothing(self):
        self.deploy("paired", 2)
        files = [self.path(f"paired.{index}.{name}") / "v" for index in (0, 1) for name in ("data", "wal")]
        saved = os.urandom(200_000)
        for file in files:
            file.write_bytes(saved)
        self.volumes("backup", "--snapshot", "paired", self.folder, check=True)
        for file in files:
            file.write_bytes(b"later")
        *_, archive, manifest = sorted(self.folder.iterdir())
        good = archive.read_bytes()
        restore = ("restore", "--force", "paired", self.folder)

        archive.write_bytes(good[:1000] + bytes(100) + good[1100:])
        self.refused("checksum", *restore)
        manifest.unlink()
        no_archives = [subprocess.check_output(["zstd"], input=text) for text in (b"hello", b"", bytes(10240))]
        for damaged in (good[:100_000], good[:-2], *no_archives):
            archive.write_bytes(damaged)
            self.refused("cannot unpack the backup of paired.1.wal", *restore)
        self.assertEqual({file.read_bytes() for file in files}, {b"later"})
        self.check_undisturbed()

        archive.write_bytes(good)
        self.volumes(*restore, check=True)
        self.assertEqual({file.read_bytes() for file in files}, {saved})
        until(lambda: len(set(self.running()) - set(self.tasks)) == 2, 30, "both instances run again")
        self.assertEqual({row["generation"] for row in self.cluster.json("volumes") if row["service"] == "paired"}, {2})

    @unittest.skipUnless(os.geteuid() == 0, "only root sets capabilities")
    def test_every_kind_of_copy_keeps_extended_attributes(self) -> None:
        self.deploy("able")
        # user::rwx, user:77:r, group::r, mask::r, other::r
        acl = struct.pack("<I" + "Ii" * 5, 2, 0x70001, -1, 0x40002, 77, 0x40004, -1, 0x40010, -1, 0x40020, -1)
        wanted = {"security.capability": struct.pack("<6I", 0x03000001, 1 << 10, 0, 0, 0, 0x3b9a0000),
                  "system.posix_acl_access": acl, "trusted.note": b"t", "user.note": b"u"}
        (self.data / "tool").write_text("program")
        os.chown(self.data / "tool", 33, 33)
        for name, value in wanted.items():
            os.setxattr(self.data / "tool", name, value)

        def check(agent: str, volume: str) -> None:
            file = Path(self.cluster.directory, agent, "volumes", volume, "tool")
            self.assertEqual({name: os.getxattr(file, name) for name in wanted}, wanted, volume)

        self.volumes("snapshot", "able.0.data", "first", check=True)
        check(self.agent, "able.0.data.first")
        self.volumes("copy", "able.0.data", "capable", "--to", self.other, check=True)
        check(self.other, "capable")
        self.volumes("backup", "--snapshot", "able", self.folder, check=True)
        (self.data / "tool").unlink()
        self.volumes("restore", "--force", "able", self.folder, check=True)
        check(self.agent, "able.0.data")
        self.volumes("move", "able.0", "--to", self.other, check=True)
        check(self.other, "able.0.data")

    def test_a_restore_fails_if_it_cannot_set_an_attribute(self) -> None:
        self.deploy("strict")
        member = tarfile.TarInfo("./tool")
        member.pax_headers = {"SCHILY.xattr.security.capability": "damaged"}
        archive = self.folder / "odd.tar.zst"
        archive.write_bytes(subprocess.check_output(["zstd"], input=member.tobuf(tarfile.PAX_FORMAT) + bytes(10240)))
        self.refused("security.capability", "restore", "--force", "strict.0.data", archive)
        self.check_undisturbed()

    def test_a_huge_header_does_not_fill_the_memory(self):
        self.deploy("headed")
        archive = self.folder / "huge.tar.zst"
        for kind in tarfile.XHDTYPE, tarfile.GNUTYPE_LONGNAME:
            header = tarfile.TarInfo("header")
            header.type, header.size = kind, 2 << 30
            archive.write_bytes(subprocess.check_output(["zstd"], input=header.tobuf(tarfile.GNU_FORMAT) + bytes(10240)))
            self.refused("memory exhausted", "restore", "--force", "headed.0.data", archive)
        self.check_undisturbed()

    def test_an_instance_starts_after_a_restore_to_a_new_disk(self):
        self.deploy("renewed")
        (self.data / "v").write_text("saved")
        self.volumes("backup", "--snapshot", "renewed", self.folder, check=True)
        for path in sorted(self.data.parent.glob("renewed.*")):
            path.rename(Path(self.cluster.base, path.name))
        until(lambda: "Volume renewed.0.data" in self.cluster("doctor").stdout, 30, "the loss is noticed")

        self.volumes("restore", "--force", "renewed", self.folder, check=True)

        until(lambda: self.cluster("exec", "renewed.0", "--", "cat", "data/v").stdout == "saved", 20, "it runs")

    def test_all_instances_are_captured_at_one_moment(self):
        # The instances pass a token back and forth, and note each turn.
        pipes = f"{self.cluster.base}/turn"
        for index in "01":
            os.mkfifo(pipes + index)
        self.deploy("relay", 2, f"exec 3<>{pipes}$CLUSTER_INDEX 4<>{pipes}$((1 - CLUSTER_INDEX)); "
                    "[ $CLUSTER_INDEX = 0 ] || echo >&4; while read _ <&3; do echo >>data/turns; echo >&4; done")
        until((self.path("relay.1.data") / "turns").exists, 30, "they take turns")

        self.volumes("snapshot", "relay", "now", check=True)

        first, second = (self.path(f"relay.{index}.data.now/turns").stat().st_size for index in (0, 1))
        self.assertIn(first - second, (0, 1))
        self.check_undisturbed()

    def test_the_agent_cleans_up_or_finishes_without_the_client(self):
        self.deploy("orphan")
        (self.data / "big").write_bytes(os.urandom(10 << 20))
        for arguments in (("backup", "--snapshot"), ("restore", "--force")):
            client = self.background(*arguments, "orphan.0.data", "-", stdin=subprocess.PIPE)
            until(self.staged, 30, "the operation has begun")
            client.kill()
            self.check_undisturbed()

        self.volumes("backup", "orphan", self.folder, "--", "seq", "500000", check=True)
        os.mkfifo(self.data / "gate")
        client = self.background("restore", "orphan", self.folder, "--", "sh", "-c",
                                 "exec 3<>data/gate >data/count; read _ <&3; wc -l")
        until((self.data / "count").exists, 30, "the command runs")
        client.kill()
        client.wait()
        with open(self.data / "gate", "r+b", buffering=0) as gate:
            gate.write(b"\n")
        self.check_undisturbed()
        self.assertEqual((self.data / "count").read_text(), "500000\n")

    def test_a_restarted_agent_resumes_paused_tasks(self):
        self.deploy("frozen")
        home = str(self.data.parents[1])
        [run] = Path(home).glob("tasks/*/frozen*/run")
        [task] = processes_of(str(run.parent / "sandbox"))
        agent = self.cluster.daemons()[self.agent]["pid"]
        # Links are made anew in each pass, so they prolong the pause.
        for number in range(3000):
            os.symlink("x", self.data / str(number))

        def is_paused():
            return ") T " in Path(f"/proc/{task}/stat").read_text()

        def stop_agent_in_pause():
            client = self.background("snapshot", "frozen")
            while client.poll() is None:
                if is_paused():
                    os.kill(agent, signal.SIGSTOP)
                    if is_paused():
                        return True
                    os.kill(agent, signal.SIGCONT)
            return False

        until(stop_agent_in_pause, 30, "the agent is stopped during a pause")
        kill_all(sorted(set(processes_of(home + "/volumes")) & set(processes_of(str(run)))))
        self.cluster.kill(self.agent)
        self.assertTrue(is_paused())
        self.cluster.up()

        self.assertFalse(is_paused())
        self.check_undisturbed()

    def test_a_move_keeps_hidden_changes_allocated_space_and_snapshots(self):
        self.deploy("mover", shell="trap 'cp -p data/next data/current; mv data/a data/c; mv data/b data/a; exit' TERM;"
                    "sleep 1000 & wait")
        for name, text in (("current", "1"), ("next", "2"), ("a/file", "1"), ("b/file", "2"), ("log", "\0" * 2**20)):
            (self.data / name).parent.mkdir(exist_ok=True)
            (self.data / name).write_text(text)
            os.utime(self.data / name, (1, 1))
        for name in ("incoming", "copying", "x.incoming"):
            self.refused("reserved", "snapshot", "mover", name)
        self.refused("reserved", "copy", "mover.0.data", "mover.0.data.incoming", "--to", self.other)
        new = Path(self.cluster.directory, self.other, "volumes/mover.0.data")
        Path(f"{new}.incoming/precious").mkdir(parents=True)
        until(lambda: time.time() > (self.data / "log").stat().st_ctime + 3, 10, "the files count as old")

        self.volumes("move", "mover.0", "--to", self.other, check=True)

        self.assertEqual([(new / name).read_text() for name in ("current", "a/file")], ["2", "2"])
        self.assertGreaterEqual((new / "log").stat().st_blocks, 2048)
        self.assertTrue(self.path("mover.0.data.incoming.replaced-*/precious").exists())
        # A service counts an instance only after `healthy_for`.
        until(lambda: self.cluster.json("services", "mover")[0]["ready"] == 1, 30, "the instance is ready")
        self.tasks = self.running()
        self.check_undisturbed()

    @unittest.skipUnless(shutil.which("rclone") and shutil.which("openssl"), "rclone or openssl is not installed")
    def test_s3_with_a_private_certificate_authority(self):
        self.deploy("private")
        certificate, key = str(self.folder / "ca.pem"), str(self.folder / "key.pem")
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=s3", "-addext",
                        "subjectAltName=IP:127.0.0.1", "-keyout", key, "-out", certificate],
                       check=True, capture_output=True)
        server = S3Server(certificate, key)
        self.addCleanup(server.close)
        server.objects["private.0-20200101T000000Z.dump.writing"] = b"half"

        self.volumes("backup", "private", "s3://backups/", "--", "echo", "rows", check=True,
                     env={"PATH": os.environ["PATH"], "AWS_CA_BUNDLE": certificate, **server.variables()})

        self.assertEqual(sorted(Path(name).suffix for name in server.objects), [".dump", ".manifest"])

    def test_what_does_not_fit_on_the_disk_is_refused(self):
        self.deploy("crowded")
        (self.data / "table").write_bytes(b"x" * (6 << 20))
        self.volumes("backup", "--snapshot", "crowded.0.data", self.folder, check=True)
        if subprocess.run(["unshare", "--mount", "true"], capture_output=True, check=False).returncode != 0:
            self.skipTest("mounting a small disk needs root")
        # Only the restarted agent sees the small disk.
        self.cluster.kill(self.agent)
        script = 'cd "$0" && mount -t tmpfs -o size=10m small "$0" && cp -a crowded* "$0" && exec "$@"'
        agent = subprocess.Popen(["unshare", "--mount", "sh", "-c", script, self.data.parent, PROGRAM,
                                  *self.cluster.daemons()[self.agent]["arguments"]], stderr=subprocess.DEVNULL)
        for cleanup in (self.cluster.up, agent.wait, agent.kill):
            self.addCleanup(cleanup)
        until(lambda: any(row["name"] == "crowded.0.data" and row["tasks"] for row in self.cluster.json("volumes")),
              30, "the agent is back")

        self.refused("6 MiB are needed", "backup", "--snapshot", "crowded", self.folder)
        self.refused("6 MiB are needed", "snapshot", "crowded")
        self.refused("6 MiB are needed", "restore", "--force", "crowded.0.data", self.folder)
        self.check_undisturbed()


if __name__ == "__main__":
    unittest.main()
